//! Salvages a copy of the storage, usually after a flipped bit. The result must be intact, and differ only in what it reports as lost.

use super::audit::pitr_window;
use super::client::Probe;
use super::contents::read_table;
use super::dice::Dice;
use super::model::TABLE_NAMES;
use super::node::{Node, corrupt};
use super::report::{Checked, Coverage, ensure};
use super::run::Run;
use super::subscriptions::records;
use super::timeline::seconds;
use crate::cluster::paging;
use crate::persistence::{Loss, StoredPart, stored_parts};
use crate::probe::unrecorded;
use crate::region::RegionOptions;
use crate::rows::Row;
use crate::store::token::{StoredToken, Tokens};
use crate::table::Table;
use crate::time::{Span, Time};
use serde_json::Value;
use std::rc::Rc;

pub(super) fn check(run: &mut Run<'_>, dice: &mut Dice) -> Checked {
    if run.node.storage.root().is_none() {
        return Ok(());
    }
    let mut options = RegionOptions {
        pauses_sweeps: true,
        ..run.recovery_options()
    };
    let starts_era = run.timeline.set_back_seconds() == 0 && dice.one_in(2);
    if starts_era {
        // The whole PITR history then belongs to an earlier era.
        options.clock.skew_max = Some(Span::ZERO);
        options.clock.start = Time::from_micros(options.clock.start.micros() - 2_000_000 - dice.below(8_000_000));
    }
    let is_monotonic = run.timeline.set_back_seconds() == 0 && !starts_era;
    let paced = RegionOptions {
        is_paced: true,
        ..options.clone()
    };
    unrecorded(|| {
        let mut salvaged = run.node.copy(paced.clone())?;
        let is_damaged = !dice.one_in(4);
        if is_damaged {
            flip_bit(&salvaged, dice);
            // The cache would hide it.
            salvaged.reopen(paced)?;
        }
        let losses = salvaged.salvage()?;
        ensure!(
            is_damaged || losses.is_empty(),
            "salvage reports a loss without damage",
            "{losses:?}"
        );
        salvaged.reopen(options.clone())?;
        salvaged.unstall();
        salvaged.verify()?;
        let mut intact = run.node.copy(options)?;
        intact.unstall();
        check_rows(&intact, &salvaged, &losses, &mut run.coverage)?;
        check_history(run, &intact, &salvaged, &losses, is_monotonic)?;
        // Records and tokens that have expired can return when the clock is set back.
        if is_monotonic {
            check_records(&intact, &salvaged, &losses, &mut run.coverage)?;
            check_tokens(run, &intact, &salvaged, &losses)?;
        }
        Ok(())
    })
}

/// Prefers tokens and logs, which have few segments.
fn flip_bit(node: &Node, dice: &mut Dice) {
    let mut parts = stored_parts(&node.database.region);
    parts.retain(|part| !part.segments.is_empty());
    let weight = |part: &StoredPart| match (part.table.as_str(), part.name.as_str()) {
        (Tokens::TABLE, _) | (_, "PITR history") => 24,
        (_, "stream" | "items") => 4,
        _ => 1,
    };
    let weighted: Vec<_> = parts.iter().map(|part| (part, weight(part))).collect();
    let segments = dice.weighted(&weighted).into_iter().flat_map(|part| &part.segments);
    if let Some(location) = dice.choose(segments.filter_map(|segment| segment.location())) {
        (node.storage.disk).damage(location.name, dice.below(location.bytes.into()) as usize);
    }
}

fn has_lost_items(losses: &[Loss], name: &str) -> bool {
    (losses.iter()).any(|loss| matches!(loss, Loss::Items { table, .. } if table == name))
}

fn tables(node: &Node) -> Checked<Vec<(&Rc<Table>, Vec<Row>)>> {
    let stored = node.database.journal.stored_rows();
    (stored.map(|(table, rows)| Ok((table, read_table(&node.storage.disk, table, rows)?)))).collect()
}

fn check_rows(intact: &Node, salvaged: &Node, losses: &[Loss], coverage: &mut Coverage) -> Checked {
    let (before, after) = (tables(intact)?, tables(salvaged)?);
    ensure!(before.len() == after.len(), "salvage loses a table", "{losses:?}");
    for ((table, expected), (_, found)) in before.into_iter().zip(after) {
        let is_damaged = has_lost_items(losses, table.name.as_str());
        coverage.hit_if(is_damaged, "salvage that loses items");
        let is_reported = |row: &Row| {
            losses.contains(&Loss::Outdated(
                table.name.to_string(),
                table.key_of(row.item().attributes()),
            ))
        };
        ensure!(
            found == expected || is_damaged && found.iter().all(|row| expected.contains(row) || is_reported(row)),
            "salvage changes items that it does not report",
            "{}: {found:?}, not {expected:?}, with {losses:?}",
            table.name
        );
    }
    Ok(())
}

fn items_at(probe: &Probe, table: &str, second: u64) -> Checked<Option<Vec<Value>>> {
    let Some(mut view) = probe.region.at(second).map(|view| probe.sibling(view)) else {
        return Ok(None);
    };
    // A view has only the tables whose history covers its second.
    view.describe(table)?.map(|_| view.scan(table, None)).transpose()
}

fn check_records(intact: &Node, salvaged: &Node, losses: &[Loss], coverage: &mut Coverage) -> Checked {
    let (mut before, mut after) = (intact.probe(), salvaged.probe());
    for name in TABLE_NAMES {
        let (expected, found) = (records(&mut before, name)?, records(&mut after, name)?);
        let is_damaged = (losses.iter()).any(|loss| matches!(loss, Loss::Records(table, _) if table == name));
        coverage.hit_if(is_damaged, "salvage that loses stream records");
        ensure!(
            found == expected || is_damaged && found.is_subset(&expected),
            "salvage changes stream records that it does not report",
            "{name}: {found:?}, not {expected:?}"
        );
    }
    Ok(())
}

fn check_history(run: &mut Run<'_>, intact: &Node, salvaged: &Node, losses: &[Loss], is_monotonic: bool) -> Checked {
    let (mut before, mut after) = (intact.probe(), salvaged.probe());
    for name in TABLE_NAMES {
        let (Some(whole), Some(left)) = (pitr_window(&mut before, name)?, pitr_window(&mut after, name)?) else {
            continue;
        };
        let is_damaged = (losses.iter()).any(|loss| matches!(loss, Loss::History(table, _) if table == name));
        run.coverage.hit_if(is_damaged, "salvage that loses PITR history");
        let check = "salvage changes PITR history that it does not report";
        ensure!(
            is_damaged || !is_monotonic || left.earliest == whole.earliest,
            check,
            "{name}: {left:?} of {whole:?}"
        );
        // A second that the clock has repeated may stand for another occurrence afterwards.
        let ticks = run.timeline.end_of_second(left.earliest);
        let is_repeated = ticks.start != ticks.end || !is_monotonic && left.earliest >= seconds(after.region.date());
        if has_lost_items(losses, name) || is_repeated {
            continue;
        }
        let (found, expected) = (
            items_at(&after, name, left.earliest)?,
            items_at(&before, name, left.earliest)?,
        );
        ensure!(
            found == expected || !is_monotonic && (found.is_none() || expected.is_none()),
            check,
            "{name} at {left:?}, with {losses:?}: {found:?}, not {expected:?}"
        );
    }
    Ok(())
}

fn token(node: &Node, name: &str) -> Checked<Option<StoredToken>> {
    let region = &node.database.region;
    let find = || paging::tokens(region.cluster()).find(name, region.now());
    node.storage.disk.read(node.pager().as_ref(), find).map_err(corrupt)
}

fn check_tokens(run: &Run<'_>, intact: &Node, salvaged: &Node, losses: &[Loss]) -> Checked {
    for id in run.model.transactions.keys() {
        let name = format!("TransactWriteItems/token-{id}");
        ensure!(
            token(salvaged, &name)? == token(intact, &name)? || has_lost_items(losses, Tokens::TABLE),
            "salvage changes a token that it does not report",
            "{name}"
        );
    }
    Ok(())
}
