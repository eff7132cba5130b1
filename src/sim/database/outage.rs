//! Checks the reads during a storage outage: they return exactly the state that a crash would leave.

use super::client::{Probe, list};
use super::model::TABLE_NAMES;
use super::report::{Checked, ensure};
use super::run::Run;
use serde_json::Value;

pub(super) fn check(run: &mut Run<'_>) -> Checked {
    let Some(mut view) = run.node.outage_view() else {
        return Ok(());
    };
    let mut stored = run.node.probe_of(run.recover()?.region);
    for table in TABLE_NAMES {
        let (read, expected) = (contents(&mut view, table)?, contents(&mut stored, table)?);
        ensure!(
            read == expected,
            "a read during an outage differs from the stored state",
            "{table}: {read:?}, not {expected:?}"
        );
    }
    run.coverage.hit("read during a storage outage");
    Ok(())
}

/// The items of a table and of each of its GSIs. Those with a TTL are left out: only the recovered copy deletes them.
fn contents(probe: &mut Probe, table: &str) -> Checked<Option<Vec<Vec<Value>>>> {
    let Some(description) = probe.describe(table)? else {
        return Ok(None);
    };
    let mut items = probe.scan(table, None)?;
    let expiring: Vec<Value> = items.extract_if(.., |item| item.get("expires").is_some()).collect();
    let has_ttl = |entry: &Value| (expiring.iter()).any(|item| item["pk"] == entry["pk"] && item["sk"] == entry["sk"]);
    let mut all = vec![items];
    for index in list(&description["GlobalSecondaryIndexes"]) {
        let mut entries = probe.scan(table, index["IndexName"].as_str())?;
        entries.retain(|entry| !has_ttl(entry));
        all.push(entries);
    }
    Ok(Some(all))
}
