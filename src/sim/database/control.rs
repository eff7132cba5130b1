//! The control-plane workload: tables, indexes, streams, TTL, PITR, auto scaling, backups, restores and imports.

use super::audit::{self, adopt_restored};
use super::client::Response;
use super::item::{CAPACITY_UNITS, Index, Item, KEYS, table_definition};
use super::model::{BackupModel, PointInTime, Setting, Source, StreamModel, TABLE_NAMES, TableModel, TableNumber};
use super::register::{Outcome, Register, WriteId};
use super::report::{Checked, ensure, finding};
use super::run::{Request, Run};
use super::timeline::{Tick, Window, seconds};
use crate::cluster::backup::jobs;
use crate::error::Error;
use crate::request::Operation;
use crate::table::Ending;
use crate::time::Span;
use crate::transfer::ImportReader;
use serde_json::{Value, json};

const BACKUPS_MAX: usize = 2;
/// The minimum write capacity of auto scaling.
pub(super) const SCALING_MIN_UNITS: u64 = CAPACITY_UNITS / 2;

pub(super) enum ControlRequest {
    /// Changes settings of a table, or creates it.
    Table {
        id: WriteId,
        table: TableNumber,
        settings: Vec<Setting>,
    },
    /// Creates or deletes a backup.
    Backup { id: WriteId, backup: usize },
    /// The table appears when the host has fed the items.
    Import { id: WriteId, table: TableNumber },
    /// Changes nothing that the model knows.
    Other,
}

/// Sends a request that changes settings, unless a change of one of them is open.
fn change(
    run: &mut Run<'_>,
    table: TableNumber,
    changes: &[(Setting, u64)],
    operation: Operation,
    body: &Value,
) -> Checked {
    let (id, tick) = (run.new_id(), run.timeline.tick());
    let model = &mut run.model.tables[table];
    if (changes.iter()).any(|(setting, _)| model.setting(*setting).open().is_some()) {
        return Ok(());
    }
    for (setting, value) in changes {
        model.setting_mut(*setting).invoke(id, *value, tick);
    }
    let settings = changes.iter().map(|(setting, _)| *setting).collect();
    let request = ControlRequest::Table { id, table, settings };
    run.watch_next_groups();
    run.send(tick, operation, body, Request::Control(request))
}

/// An existing table, its name, and whether a setting of it is off.
fn draw_toggle(run: &mut Run<'_>, setting: Setting) -> Option<(TableNumber, &'static str, bool)> {
    let number = run.dice.choose(run.model.existing())?;
    let table = &run.model.tables[number];
    Some((number, table.name, table.setting(setting).known()? == 0))
}

/// Adds a table with an unused name to the model.
fn new_table(run: &mut Run<'_>, is_provisioned: bool) -> Option<(TableNumber, &'static str)> {
    let tick = run.timeline.tick();
    let is_importing = |name: &str| {
        run.in_flight.values().any(|(request, _)| {
            matches!(request, Request::Control(ControlRequest::Import { table, .. }) if run.model.tables[*table].name == name)
        })
    };
    let is_free = |name: &&str| run.model.named(name, tick).is_none() && !is_importing(name);
    let name = run.dice.choose(TABLE_NAMES.into_iter().filter(is_free))?;
    run.model.tables.push(TableModel::new(name, is_provisioned));
    Some((run.model.tables.len() - 1, name))
}

fn stream_specification(is_enabled: bool) -> Value {
    match is_enabled {
        true => json!({"StreamEnabled": true, "StreamViewType": "NEW_AND_OLD_IMAGES"}),
        false => json!({"StreamEnabled": false}),
    }
}

pub(super) fn create_table(run: &mut Run<'_>) -> Checked {
    let is_provisioned = run.dice.one_in(3);
    let Some((table, name)) = new_table(run, is_provisioned) else {
        return Ok(());
    };
    let mut indexes: Vec<Index> = Index::ALL.into_iter().filter(|_| run.dice.one_in(2)).collect();
    if run.has_similar_indexes() {
        indexes.extend(Index::SIMILAR.into_iter().filter(|_| run.dice.one_in(3)));
    }
    let mut body = table_definition(name, &indexes, is_provisioned);
    let mut changes = vec![(Setting::Exists, 1)];
    changes.extend(indexes.iter().map(|index| (Setting::Index(*index), 1)));
    if !run.dice.one_in(3) {
        body["StreamSpecification"] = stream_specification(true);
        changes.push((Setting::Stream, 1));
    }
    if run.options.history_days.is_some() {
        changes.push((Setting::Pitr, 1));
    }
    change(run, table, &changes, Operation::CreateTable, &body)
}

pub(super) fn delete_table(run: &mut Run<'_>) -> Checked {
    let Some((table, name, _)) = draw_toggle(run, Setting::Exists) else {
        return Ok(());
    };
    let body = json!({"TableName": name});
    change(run, table, &[(Setting::Exists, 0)], Operation::DeleteTable, &body)
}

pub(super) fn toggle_index(run: &mut Run<'_>) -> Checked {
    let index = match run.has_similar_indexes() && !run.dice.one_in(3) {
        true => run.dice.pick(Index::SIMILAR),
        false => run.dice.pick(Index::GLOBAL),
    };
    let Some((table, name, is_off)) = draw_toggle(run, Setting::Index(index)) else {
        return Ok(());
    };
    let body = match is_off {
        true => json!({"TableName": name, "AttributeDefinitions": index.attribute_definitions(),
            "GlobalSecondaryIndexUpdates": [{"Create": index.definition(run.model.tables[table].is_provisioned)}]}),
        false => json!({"TableName": name, "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": index.name()}}]}),
    };
    let changes = [(Setting::Index(index), u64::from(is_off))];
    change(run, table, &changes, Operation::UpdateTable, &body)
}

pub(super) fn toggle_stream(run: &mut Run<'_>) -> Checked {
    let Some((table, name, is_off)) = draw_toggle(run, Setting::Stream) else {
        return Ok(());
    };
    let body = json!({"TableName": name, "StreamSpecification": stream_specification(is_off)});
    let changes = [(Setting::Stream, u64::from(is_off))];
    change(run, table, &changes, Operation::UpdateTable, &body)
}

pub(super) fn toggle_ttl(run: &mut Run<'_>) -> Checked {
    let Some((table, name, is_off)) = draw_toggle(run, Setting::Ttl) else {
        return Ok(());
    };
    let body = json!({"TableName": name, "TimeToLiveSpecification": {"Enabled": is_off, "AttributeName": "expires"}});
    let changes = [(Setting::Ttl, u64::from(is_off))];
    change(run, table, &changes, Operation::UpdateTimeToLive, &body)
}

pub(super) fn toggle_pitr(run: &mut Run<'_>) -> Checked {
    let Some((table, name, is_off)) = draw_toggle(run, Setting::Pitr) else {
        return Ok(());
    };
    let specification = match is_off {
        true => json!({"PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": 1}),
        false => json!({"PointInTimeRecoveryEnabled": false}),
    };
    let body = json!({"TableName": name, "PointInTimeRecoverySpecification": specification});
    let changes = [(Setting::Pitr, u64::from(is_off))];
    change(run, table, &changes, Operation::UpdateContinuousBackups, &body)
}

pub(super) fn set_auto_scaling(run: &mut Run<'_>) -> Checked {
    let provisioned = (run.model.existing()).filter(|table| run.model.tables[*table].is_provisioned);
    let Some(table) = run.dice.choose(provisioned) else {
        return Ok(());
    };
    let maximum = CAPACITY_UNITS + run.dice.below(CAPACITY_UNITS);
    let body = json!({"TableName": run.model.tables[table].name, "IsRegional": true,
        "ProvisionedWriteCapacityAutoScalingUpdate": {"MinimumUnits": SCALING_MIN_UNITS, "MaximumUnits": maximum,
            "Tags": [{"Key": "maximum", "Value": maximum.to_string()}],
            "SuspendedState": {"ScheduledScalingSuspended": maximum % 2 == 1},
            "ScalingPolicyUpdate": {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": 70.0}}}});
    let changes = [(Setting::AutoScaling, maximum)];
    change(run, table, &changes, Operation::UpdateTableReplicaAutoScaling, &body)
}

pub(super) fn existing_backups(run: &Run<'_>) -> Vec<(usize, String)> {
    let backups = run.model.backups.iter().enumerate();
    let existing = backups.filter(|(_, backup)| backup.exists.known() == Some(1));
    (existing.filter_map(|(at, backup)| Some((at, backup.arn.clone()?)))).collect()
}

/// Creates a backup, or deletes one if there are enough.
pub(super) fn back_up(run: &mut Run<'_>) -> Checked {
    back_up_one_of(run, run.model.existing().collect())
}

/// The same, with a backup of one of these tables.
pub(super) fn back_up_one_of(run: &mut Run<'_>, tables: Vec<TableNumber>) -> Checked {
    let (id, tick) = (run.new_id(), run.timeline.tick());
    let existing = existing_backups(run);
    let (backup, value, operation, body) = if existing.len() >= BACKUPS_MAX {
        let Some((backup, arn)) = run.dice.choose(existing) else {
            return Ok(());
        };
        (backup, 0, Operation::DeleteBackup, json!({"BackupArn": arn}))
    } else {
        let Some(table) = run.dice.choose(tables) else {
            return Ok(());
        };
        let name = format!("backup-{id}");
        let body = json!({"TableName": run.model.tables[table].name, "BackupName": name});
        run.model.backups.push(BackupModel {
            name,
            arn: None,
            exists: Register::new(0),
            table,
            // The response narrows this down.
            taken: PointInTime {
                window: Window {
                    start: tick,
                    end: Tick::MAX,
                },
                second: u64::MAX,
            },
            items: None,
        });
        (run.model.backups.len() - 1, 1, Operation::CreateBackup, body)
    };
    run.model.backups[backup].exists.invoke(id, value, tick);
    let request = ControlRequest::Backup { id, backup };
    run.send(tick, operation, &body, Request::Control(request))
}

/// Restores a backup, or a table to a second of its PITR window.
pub(super) fn restore(run: &mut Run<'_>) -> Checked {
    let backups = existing_backups(run);
    let (origin, source, operation, mut body) = match run.dice.choose(backups).filter(|_| run.dice.one_in(2)) {
        Some((backup, arn)) => (
            run.model.backups[backup].table,
            Source::Backup(backup),
            Operation::RestoreTableFromBackup,
            json!({"BackupArn": arn}),
        ),
        None => {
            let Some((origin, name, false)) = draw_toggle(run, Setting::Pitr) else {
                return Ok(());
            };
            let Some(pitr) = audit::pitr_window(&mut run.node.probe(), name)? else {
                return Ok(());
            };
            let second = pitr.earliest + run.dice.below(pitr.latest - pitr.earliest + 1);
            (
                origin,
                Source::Pitr(origin, audit::point_in_time(run, second, pitr)),
                Operation::RestoreTableToPointInTime,
                json!({"SourceTableName": name, "RestoreDateTime": second}),
            )
        }
    };
    let Some((table, name)) = new_table(run, run.model.tables[origin].is_provisioned) else {
        return Ok(());
    };
    run.model.tables[table].source = Some(source);
    run.model.tables[table].is_restored = true;
    body["TargetTableName"] = json!(name);
    change(run, table, &[(Setting::Exists, 1)], operation, &body)
}

pub(super) fn import(run: &mut Run<'_>) -> Checked {
    let Some((table, name)) = new_table(run, false) else {
        return Ok(());
    };
    let (id, tick) = (run.new_id(), run.timeline.tick());
    let body = json!({"S3BucketSource": {"S3Bucket": "imports"}, "InputFormat": "DYNAMODB_JSON",
        "TableCreationParameters": table_definition(name, &[Index::GlobalAll], false)});
    let request = ControlRequest::Import { id, table };
    run.send(tick, Operation::ImportTable, &body, Request::Control(request))
}

/// Does the host's part of an import.
fn complete_import(run: &mut Run<'_>, id: WriteId, table: TableNumber) -> Checked {
    if run.node.variation.is_some() && run.dice.one_in(2) {
        // The start and the end of the job are then in different batches.
        run.node.begin_commit(run.timeline.tick(), &mut run.coverage)?;
    }
    let (tick, now) = (run.timeline.tick(), run.timeline.now());
    let (region, table) = (&mut run.node.database.region, &mut run.model.tables[table]);
    let job = jobs::start_next(region.cluster_mut());
    let job = job.and_then(|job| Some((job.id, ImportReader::start(&mut region.executor, job.id)?)));
    let (job, mut lines) = job.ok_or_else(|| finding!("an import does not start", "{}", table.name))?;
    for key in (0..KEYS).filter(|_| run.dice.one_in(2)) {
        let item = Item {
            id,
            expires: None,
            padding: 1,
        };
        let line = format!("{}\n", json!({"Item": item.json(key)}));
        let fed = lines.feed(line.as_bytes());
        ensure!(fed == Ok(true), "an import rejects an item", "{fed:?}");
        table.item_mut(key).assume(Some(item), tick);
    }
    lines.end_object();
    let ending = Ending {
        counts: lines.counts(),
        ..Ending::default()
    };
    run.model.imports.push((tick, job, ending.counts));
    lines.finish(region, now, job, ending);
    table.setting_mut(Setting::Exists).assume(1, tick);
    table.setting_mut(Setting::Index(Index::GlobalAll)).assume(1, tick);
    if run.options.history_days.is_some() {
        table.setting_mut(Setting::Pitr).invoke(id, 1, tick);
    }
    table.is_imported = true;
    run.coverage.hit("import");
    Ok(())
}

/// Makes a change that is stored and touches no item.
pub(super) fn touch(run: &mut Run<'_>) -> Checked {
    let (name, tick) = (format!("Empty{}", run.new_id()), run.timeline.tick());
    let body = table_definition(&name, &[], false);
    run.send(
        tick,
        Operation::CreateTable,
        &body,
        Request::Control(ControlRequest::Other),
    )
}

pub(super) fn receive(run: &mut Run<'_>, request: ControlRequest, window: Window, response: &Response) -> Checked {
    // Which changes a table accepts in which state is the subject of the API tests. Here a rejected change must have no effect.
    let outcome = match response {
        Ok(_) => Outcome::Applied,
        Err(Error::InternalServerError) => Outcome::Unknown,
        Err(_) => Outcome::Rejected,
    };
    let mut is_consistent = true;
    match (request, response) {
        (ControlRequest::Table { id, table, settings }, _) => {
            let model = &mut run.model.tables[table];
            for setting in &settings {
                is_consistent &= model.setting_mut(*setting).resolve(id, outcome, window.end);
            }
            let Ok(response) = response else { return Ok(()) };
            let is_enabling = (model.setting(Setting::Stream).version(id)).is_some_and(|version| version.value == 1);
            if let Some(arn) = response["TableDescription"]["LatestStreamArn"]
                .as_str()
                .filter(|_| is_enabling)
            {
                let stream = StreamModel {
                    arn: arn.to_owned(),
                    ..StreamModel::default()
                };
                model.streams.insert(id, stream);
            }
            if model.source.is_some() {
                let mut probe = run.node.probe();
                // Index replicas that a fault has left behind catch up.
                probe.wait(Span::from_ms(60_000));
                adopt_restored(run, &mut probe, table)?;
            }
            run.coverage.hit(match settings[0] {
                Setting::Exists => "table created or deleted",
                Setting::Stream => "stream enabled or disabled",
                Setting::Ttl => "TTL enabled or disabled",
                Setting::Pitr => "PITR enabled or disabled",
                Setting::AutoScaling => "auto scaling configured",
                Setting::Index(_) => "GSI created or deleted",
            });
        }
        (ControlRequest::Backup { id, backup }, _) => {
            let backup = &mut run.model.backups[backup];
            is_consistent = backup.exists.resolve(id, outcome, window.end);
            let created = response.as_ref().ok();
            if let Some(arn) = created.and_then(|body| body["BackupDetails"]["BackupArn"].as_str()) {
                backup.arn = Some(arn.to_owned());
                let second = seconds(run.timeline.now());
                backup.taken = PointInTime { window, second };
            }
        }
        (ControlRequest::Import { id, table }, Ok(_)) => complete_import(run, id, table)?,
        (ControlRequest::Import { .. } | ControlRequest::Other, _) => {}
    }
    ensure!(is_consistent, "a rejected change took effect", "{window:?}");
    Ok(())
}
