//! Compares a whole database with the model while no request is in flight: after a reopen, or once background work has finished.

use super::client::{Probe, list};
use super::control::SCALING_MIN_UNITS;
use super::item::{Index, Item, Items, KEYS, parse_key};
use super::model::{PointInTime, Setting, Source, TABLE_NAMES, TableNumber};
use super::register::Register;
use super::report::{Checked, ensure, finding};
use super::run::Run;
use super::streams;
use super::timeline::{Tick, Window, seconds};
use crate::cluster::SWEEP_STEP;
use crate::cluster::backup;
use crate::probe::{Limit, limit};
use crate::request::Operation;
use crate::time::Span;
use serde_json::{Value, json};

const DAY_SECONDS: u64 = 86_400;
/// An import is certain to be listed for so long.
const IMPORT_RETENTION: Span = Span::from_ms(89 * DAY_SECONDS * 1000);
/// An item is deleted within this time after it has expired, if the cluster is healthy.
const EXPIRY_DELAY_SECONDS: u64 = 60;
/// With transient states, a restored or imported table is ACTIVE within this time.
const CREATING_SECONDS_MAX: u64 = 30;

pub(super) struct Audit<'r, 's> {
    run: &'r mut Run<'s>,
    probe: Probe,
    /// The probe has the state of this tick.
    tick: Tick,
    is_reopened: bool,
}

impl<'r, 's> Audit<'r, 's> {
    pub fn after_reopen(run: &'r mut Run<'s>, probe: Probe, stored: Tick) -> Self {
        Audit {
            is_reopened: true,
            ..Audit::at_rest(run, probe, stored)
        }
    }

    pub fn at_rest(run: &'r mut Run<'s>, probe: Probe, tick: Tick) -> Self {
        Audit {
            run,
            probe,
            tick,
            is_reopened: false,
        }
    }

    pub fn check(mut self) -> Checked {
        let mut tables = Vec::new();
        for name in TABLE_NAMES {
            let description = self.probe.describe(name)?;
            let Some(table) = self.run.model.named(name, self.tick) else {
                ensure!(description.is_none(), "a deleted table exists", "{name}");
                continue;
            };
            self.settle(table, Setting::Exists, u64::from(description.is_some()))?;
            tables.extend(description.map(|description| (table, description)));
        }
        for (table, description) in &tables {
            if self.run.model.tables[*table].source.is_some() {
                adopt_restored(self.run, &mut self.probe, *table)?;
            }
            self.check_settings(*table, description)?;
            self.check_items(*table)?;
        }
        self.check_transactions()?;
        self.check_imports()?;
        for table in 0..self.run.model.tables.len() {
            streams::check(self.run, &mut self.probe, table, self.is_reopened)?;
        }
        for (table, _) in &tables {
            self.check_pitr(*table)?;
        }
        // Last, because restores move the probe's clock.
        self.check_backups()
    }

    fn settle(&mut self, table: TableNumber, setting: Setting, value: u64) -> Checked {
        let table = &mut self.run.model.tables[table];
        ensure!(
            settle(table.setting_mut(setting), value, self.tick),
            "a table setting is wrong",
            "{setting:?} of {} is {value} at tick {}: {:?}",
            table.name,
            self.tick,
            table.setting(setting).versions()
        );
        Ok(())
    }

    fn check_settings(&mut self, table: TableNumber, description: &Value) -> Checked {
        let name = self.run.model.tables[table].name;
        ensure!(
            description["TableStatus"] == "ACTIVE",
            "a table does not become ACTIVE",
            "{description}"
        );
        // With a low limit, a restored table counts as large, and stays CREATING until its backfill is complete.
        let may_be_creating = self.is_reopened && (self.run.node.variation).is_some_and(|own| own.has_low_limits);
        self.run.model.tables[table].is_usable = !may_be_creating;
        for index in list(&description["GlobalSecondaryIndexes"]) {
            ensure!(
                index["IndexStatus"] == "ACTIVE",
                "an index does not become ACTIVE",
                "{name}: {index}"
            );
        }
        for index in Index::with_similar() {
            self.settle(table, Setting::Index(index), u64::from(has_index(description, index)))?;
        }

        let has_stream = description["StreamSpecification"]["StreamEnabled"] == true;
        self.settle(table, Setting::Stream, u64::from(has_stream))?;
        if has_stream {
            let arn = description["LatestStreamArn"].as_str().unwrap_or_default();
            streams::identify(&mut self.run.model.tables[table], arn)?;
        }

        let ttl = (self.probe).ok(Operation::DescribeTimeToLive, &json!({"TableName": name}))?;
        let has_ttl = ttl["TimeToLiveDescription"]["TimeToLiveStatus"] == "ENABLED";
        self.settle(table, Setting::Ttl, u64::from(has_ttl))?;

        if self.run.model.tables[table].is_provisioned {
            // An update without changes is the only request that describes a table without replicas.
            let request = json!({"TableName": name, "IsRegional": true, "ReplicaUpdates": [{"RegionName": "here"}]});
            let scaling = self.probe.ok(Operation::UpdateTableReplicaAutoScaling, &request)?;
            let replica = &scaling["TableAutoScalingDescription"]["Replicas"][0];
            let target = &replica["ReplicaProvisionedWriteCapacityAutoScalingSettings"];
            let maximum = target["MaximumUnits"].as_u64();
            let is_suspended = target["SuspendedState"]["ScheduledScalingSuspended"] == true;
            ensure!(
                maximum.is_none_or(|units| target["Tags"][0]["Value"] == units.to_string().as_str()
                    && is_suspended == (units % 2 == 1)),
                "a scalable target has lost its tags or its suspended state",
                "{name} has {target}"
            );
            self.settle(table, Setting::AutoScaling, maximum.unwrap_or(0))?;
            let units = description["ProvisionedThroughput"]["WriteCapacityUnits"].as_u64();
            ensure!(
                maximum.is_none() || self.is_reopened || (Some(SCALING_MIN_UNITS)..=maximum).contains(&units),
                "capacity is outside the auto scaling range",
                "{name} has {units:?} write units, and a maximum of {maximum:?}"
            );
        }
        Ok(())
    }

    fn check_items(&mut self, number: TableNumber) -> Checked {
        let Run {
            model,
            timeline,
            coverage,
            ..
        } = &mut *self.run;
        let name = model.tables[number].name;
        let scanned = self.probe.scan(name, None)?;
        let items = Item::parse_all(&scanned)?;
        let now = PointInTime {
            window: Window::at(self.tick),
            second: seconds(timeline.now()),
        };
        let check = match self.is_reopened {
            true => "an item is wrong after a reopen",
            false => "an item is wrong",
        };
        model.check_state(check, (number, now), &items, timeline)?;

        let table = &mut model.tables[number];
        for key in 0..KEYS {
            let read = items.get(&key).copied();
            let explains = table.explanation(read, now.second, timeline);
            let register = table.item_mut(key);
            let is_unacknowledged = register.versions().last().is_some_and(|last| last.applied.is_none());
            coverage.hit_if(is_unacknowledged && self.is_reopened, "write in doubt at a crash");
            ensure!(register.settle(read, self.tick, explains), check, "{name} key {key}");
        }

        if !self.is_reopened && table.setting(Setting::Ttl).known() == Some(1) {
            let is_overdue = |item: &&Item| item.expires.is_some_and(|at| at + EXPIRY_DELAY_SECONDS < now.second);
            let overdue = items.values().find(is_overdue);
            ensure!(overdue.is_none(), "an expired item stays", "{name}: {overdue:?}");
        }

        for index in Index::with_similar() {
            if table.setting(Setting::Index(index)).known() == Some(1) {
                check_index(&mut self.probe, name, index, &scanned)?;
            }
        }
        Ok(())
    }

    /// A transaction that was in doubt is now in all of its tables or in none.
    fn check_transactions(&self) -> Checked {
        let model = &self.run.model;
        for (id, transaction) in &model.transactions {
            let writes = (transaction.writes.iter()).filter(|write| model.tables[write.table].exists());
            let versions: Vec<_> = writes
                .map(|write| model.tables[write.table].item(write.key).version(*id))
                .collect();
            let is_applied = versions.iter().flatten().any(|version| version.applied.is_some());
            ensure!(
                !is_applied || versions.iter().all(Option::is_some),
                "a transaction is partly applied",
                "{:?}: {versions:?}",
                transaction.writes
            );
        }
        Ok(())
    }

    /// An import that has completed keeps its result.
    fn check_imports(&self) -> Checked {
        let catalog = self.probe.region.cluster().latest_catalog();
        for (tick, id, counts) in &self.run.model.imports {
            let job = catalog.transfer(*id);
            let ending = job.and_then(|job| job.ending(None));
            ensure!(
                ending.is_some_and(|ending| ending.failure.is_none() && ending.counts == *counts)
                    || self.run.timeline.age(*tick) > IMPORT_RETENTION,
                "the result of an import is lost",
                "{job:?}"
            );
        }
        Ok(())
    }

    fn check_pitr(&mut self, table: TableNumber) -> Checked {
        let name = self.run.model.tables[table].name;
        let window = pitr_window(&mut self.probe, name)?;
        if self.is_reopened && self.run.options.history_days.is_some() {
            ensure!(window.is_some(), "a table setting is wrong", "{name} has no history");
            // The option hides whether a change that was in doubt has been stored.
            let pitr = self.run.model.tables[table].setting_mut(Setting::Pitr);
            if pitr.may_be(0, Window::at(self.tick)) {
                pitr.assume(1, self.run.opened);
            }
        } else {
            self.settle(table, Setting::Pitr, u64::from(window.is_some()))?;
        }
        let Some(window) = window else { return Ok(()) };

        let timeline = &self.run.timeline;
        let versions = self.run.model.tables[table].setting(Setting::Pitr).versions();
        let enabled = versions
            .last()
            .and_then(|version| version.applied)
            .unwrap_or(Tick::MAX - 1);
        let now = seconds(timeline.now());
        // History that had expired does not return when the clock is set back.
        let retained = seconds(timeline.high_water(Tick::MAX - 1)).max(now) - DAY_SECONDS;
        // The option enables PITR once a restored table is ACTIVE, which a paced backfill delays.
        let model = &self.run.model.tables[table];
        let may_start_later = limit(Limit::UnbudgetedRows, usize::MAX) < usize::MAX && model.is_restored;
        // So do transient states, also for an imported table.
        let delay = u64::from(model.is_restored || model.is_imported) * CREATING_SECONDS_MAX;
        ensure!(
            may_start_later || window.earliest <= (seconds(timeline.high_water(enabled)) + delay).max(retained),
            "the PITR window is too short",
            "{name}: {window:?}, enabled by tick {enabled}"
        );

        for _ in 0..3 {
            // Mostly a second next to an event: long waits would otherwise take all draws.
            let event = self.run.dice.below(self.run.timeline.tick() as u64) as Tick;
            let second = seconds(self.run.timeline.reading(event)) + self.run.dice.below(3) - 1;
            if window.earliest <= now {
                self.check_view(table, second.clamp(window.earliest, now), window)?;
            }
        }
        Ok(())
    }

    /// Checks the read-only view of a second.
    fn check_view(&mut self, table: TableNumber, second: u64, window: PitrWindow) -> Checked {
        let name = self.run.model.tables[table].name;
        let view = self.probe.region.at(second);
        let mut view = self
            .probe
            .sibling(view.ok_or_else(|| finding!("the PITR window is too short", "{name} at {second}"))?);
        let items = Item::parse_all(&view.scan(name, None)?)?;
        let then = point_in_time(self.run, second, window);
        (self.run.model).check_state("PITR returns wrong items", (table, then), &items, &self.run.timeline)?;
        self.run
            .coverage
            .hit_if(then.window.end < self.run.opened, "PITR read across a restart");
        if items.values().any(|item| item.expires.is_some()) {
            view.wait(SWEEP_STEP + SWEEP_STEP);
            let later = Item::parse_all(&view.scan(name, None)?)?;
            ensure!(later == items, "a view of the past changes", "{name} at {second}");
        }
        Ok(())
    }

    fn check_backups(&mut self) -> Checked {
        let listed = self.probe.ok(Operation::ListBackups, &json!({}))?;
        for number in 0..self.run.model.backups.len() {
            let backup = &mut self.run.model.backups[number];
            let mut summaries = list(&listed["BackupSummaries"]).iter();
            let summary = summaries.find(|summary| summary["BackupName"] == backup.name.as_str());
            ensure!(
                settle(&mut backup.exists, u64::from(summary.is_some()), self.tick),
                "the list of backups is wrong",
                "{backup:?}"
            );
            let Some(arn) = summary.and_then(|summary| summary["BackupArn"].as_str()) else {
                continue;
            };
            backup.arn = Some(arn.to_owned());
            let target = format!("Restored{number}");
            let request = json!({"BackupArn": arn, "TargetTableName": target});
            self.probe.ok(Operation::RestoreTableFromBackup, &request)?;
            read_restored(self.run, &mut self.probe, &target, Source::Backup(number))?;
            self.run
                .coverage
                .hit_if(self.is_reopened, "backup restored after a restart");
        }
        Ok(())
    }
}

fn settle(register: &mut Register<u64>, value: u64, tick: Tick) -> bool {
    register.settle(value, tick, |version| version.value == value)
}

pub(super) fn has_index(description: &Value, index: Index) -> bool {
    let lists = ["LocalSecondaryIndexes", "GlobalSecondaryIndexes"].map(|field| list(&description[field]));
    lists
        .into_iter()
        .flatten()
        .any(|known| known["IndexName"] == index.name())
}

/// Checks that an index has exactly the projections of its table's items.
pub(super) fn check_index(probe: &mut Probe, table: &str, index: Index, items: &[Value]) -> Checked {
    let mut expected: Vec<Value> = items.iter().filter_map(|item| index.project(item)).collect();
    let mut found = probe.scan(table, Some(index.name()))?;
    for entries in [&mut expected, &mut found] {
        entries.sort_by_key(|entry| parse_key(entry).ok());
    }
    let ids = |entries: &[Value]| -> Vec<String> {
        let id = |entry: &Value| format!("{}: {}", entry["sk"]["N"], entry["id"]["N"]).replace('"', "");
        entries.iter().map(id).collect()
    };
    ensure!(
        found == expected,
        "an index differs from its table",
        "{index:?} of {table} has {:?}, expected {:?}",
        ids(&found),
        ids(&expected)
    );
    Ok(())
}

/// The seconds to which a table can be restored.
#[derive(Clone, Copy, Debug)]
pub(super) struct PitrWindow {
    pub earliest: u64,
    pub latest: u64,
}

pub(super) fn pitr_window(probe: &mut Probe, table: &str) -> Checked<Option<PitrWindow>> {
    let response = probe.call(Operation::DescribeContinuousBackups, &json!({"TableName": table}))?;
    let response = response.unwrap_or_default();
    let description = &response["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"];
    let second = |field: &str| description[field].as_f64().map(|second| second as u64);
    let seconds = second("EarliestRestorableDateTime").zip(second("LatestRestorableDateTime"));
    Ok(seconds.map(|(earliest, latest)| PitrWindow { earliest, latest }))
}

/// The states that PITR may return for a second.
pub(super) fn point_in_time(run: &Run<'_>, second: u64, pitr: PitrWindow) -> PointInTime {
    let mut window = run.timeline.end_of_second(second);
    if second == pitr.earliest {
        // The first second stands for the moment at which PITR was enabled.
        window.start = run.timeline.end_of_second(second - 1).start;
    }
    PointInTime { window, second }
}

/// Reads a restored table and checks it against its source.
fn read_restored(run: &mut Run<'_>, probe: &mut Probe, name: &str, source: Source) -> Checked<(Value, Items)> {
    let description = probe.await_active(name)?;
    let scanned = probe.scan(name, None)?;
    let items = Item::parse_all(&scanned)?;
    for index in Index::with_similar().filter(|index| has_index(&description, *index)) {
        check_index(probe, name, index, &scanned)?;
    }
    match source {
        Source::Pitr(table, then) => {
            (run.model).check_state("PITR returns wrong items", (table, then), &items, &run.timeline)?;
            run.coverage.hit("PITR restore");
        }
        Source::Backup(number) => {
            let backup = &run.model.backups[number];
            let state = (backup.table, backup.taken);
            match &backup.items {
                None => (run.model).check_state("a backup has wrong items", state, &items, &run.timeline)?,
                Some(first) => {
                    ensure!(*first == items, "a backup changes", "{backup:?} has {items:?}");
                }
            }
            run.model.backups[number].items = Some(items.clone());
        }
    }
    Ok((description, items))
}

/// Checks a restored table, and enters its items and indexes into the model.
pub(super) fn adopt_restored(run: &mut Run<'_>, probe: &mut Probe, number: TableNumber) -> Checked {
    let table = &mut run.model.tables[number];
    let (name, Some(source)) = (table.name, table.source.take()) else {
        return Ok(());
    };
    let (description, items) = read_restored(run, probe, name, source)?;
    let has_pitr = pitr_window(probe, name)?.is_some();
    let table = &mut run.model.tables[number];
    let Some(created) = table.setting(Setting::Exists).versions().last().copied() else {
        return Ok(());
    };
    for (key, item) in items {
        table.item_mut(key).assume(Some(item), created.invoked);
    }
    for index in Index::with_similar() {
        let value = u64::from(has_index(&description, index));
        table.setting_mut(Setting::Index(index)).assume(value, created.invoked);
    }
    if has_pitr {
        // The `history` option takes effect when the table becomes ACTIVE.
        table.setting_mut(Setting::Pitr).invoke(created.id, 1, created.invoked);
    }
    Ok(())
}

/// After all retention periods and two checkpoints, the storage holds little more than the live items and their indexes.
pub(super) fn check_storage_size(run: &mut Run<'_>, mut probe: Probe) -> Checked {
    /// Definitions, shard lists and page entries of a table, a backup or an import.
    const OVERHEAD_BYTES: usize = 1_000;
    let cluster = probe.region.cluster();
    let backups = backup::list(cluster).map(|(backup, _)| backup.counts.bytes as usize * 2 + OVERHEAD_BYTES);
    let mut live = backups.sum::<usize>()
        + (cluster.catalog().len() + cluster.latest_catalog().transfers().len()) * OVERHEAD_BYTES;
    for number in run.model.existing() {
        let table = &run.model.tables[number];
        let definition = probe.region.catalog().get(table.name);
        let indexes = definition.map_or(0, |own| own.local_indexes.len() + own.fed_indexes().count());
        live += (1 + indexes) * json!(probe.scan(table.name, None)?).to_string().len();
        // An item that has expired within the last day is in the stream and in the PITR history.
        let items = table.items.iter().filter_map(|item| item.known().flatten());
        let expiring = items.filter(|item| item.expires.is_some());
        live += expiring.map(|item| 2 * (item.padding + 200)).sum::<usize>();
    }
    live += run.node.response_bytes();
    let stored = run.node.storage.bytes();
    ensure!(
        stored <= 2 * live,
        "the storage does not shrink",
        "{stored} bytes are stored for {live} live bytes"
    );
    Ok(())
}
