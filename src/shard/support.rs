//! The features that a spread database leaves out. Requests for them are rejected, and a database that uses one already does not split.

use super::node::Node;
use crate::cluster::Cluster;
use crate::error::Error;
use crate::error::spread::{SpreadFault, Unsupported};
use crate::executor::Request;
use crate::request::Operation;
use crate::request::plan::{Control, ExportSpan, Plan, RecoveryChange, TableAsk, Work};
use crate::table::{Annotation, KinesisStatus, Progress, TransferKind};
use crate::value::flat::Map;

/// Planning may reject these for another reason first, which would hide the cause.
fn of_request(request: Request<'_>) -> Option<Unsupported> {
    let has = |member: &[u8]| Map::read(request.tree).is_ok_and(|members| members.get(member).is_some());
    Some(match request.operation {
        Operation::CreateBackup | Operation::RestoreTableFromBackup => Unsupported::Backups,
        Operation::RestoreTableToPointInTime => Unsupported::PointInTimeRecovery,
        Operation::ExportTableToPointInTime => Unsupported::Exports,
        Operation::ImportTable | Operation::StartBulkPutItems => Unsupported::Transfers,
        Operation::EnableKinesisStreamingDestination => Unsupported::Kinesis,
        Operation::UpdateTableReplicaAutoScaling => Unsupported::AutoScaling,
        Operation::CreateGlobalTable => Unsupported::GlobalTables,
        Operation::UpdateTable if has(b"ReplicaUpdates") || has(b"GlobalTableWitnessUpdates") => {
            Unsupported::GlobalTables
        }
        _ => return None,
    })
}

fn of_work(work: &Work) -> Option<Unsupported> {
    let Work::Control(Control::Of(_, ask)) = work else {
        return None;
    };
    match ask {
        TableAsk::Recovery(Some(RecoveryChange::On(_))) => Some(Unsupported::PointInTimeRecovery),
        TableAsk::Export(export) if matches!(export.1, ExportSpan::Incremental { .. }) => {
            Some(Unsupported::IncrementalExports)
        }
        TableAsk::Replicas(_) => Some(Unsupported::GlobalTables),
        TableAsk::Annotate(change) if matches!(**change, Annotation::Insights { mode: Some(_), .. }) => {
            Some(Unsupported::ContributorInsights)
        }
        _ => None,
    }
}

/// Passes a plan through, unless its request needs a feature that is left out.
pub fn check(node: &Node, request: Request<'_>, planned: Result<Plan, Error>) -> Result<Plan, Error> {
    let is_denied = matches!(planned, Err(Error::AccessDeniedException(_)));
    let is_missing = |feature: &Unsupported| !(feature.is_archived() && node.settings.has_archive);
    let of_plan = || of_work(&planned.as_ref().ok()?.work).filter(is_missing);
    match of_request(request).filter(is_missing).or_else(of_plan) {
        Some(feature) if !is_denied => Err(Error::invalid(SpreadFault::Requested(feature))),
        Some(_) | None => planned,
    }
}

fn in_use(cluster: &Cluster, has_archive: bool) -> Option<Unsupported> {
    let catalog = cluster.latest_catalog();
    let tables = || catalog.after(None);
    let has_kinesis = tables()
        .flat_map(|table| &table.kinesis)
        .any(|known| known.status != KinesisStatus::Disabled);
    let is_running = |is_export| {
        let mut jobs = catalog.transfers().iter();
        jobs.any(|job| (job.kind == TransferKind::Export) == is_export && !matches!(job.progress, Progress::Ended(_)))
    };
    let has_partitions = cluster
        .layout()
        .iter()
        .any(|(_, partitions)| partitions.all().len() > 1);
    let uses = [
        (
            !has_archive && !catalog.recoveries().is_empty(),
            Unsupported::PointInTimeRecovery,
        ),
        (!has_archive && !catalog.backups().is_empty(), Unsupported::Backups),
        (!has_archive && is_running(true), Unsupported::Exports),
        (is_running(false), Unsupported::Transfers),
        (
            tables().any(|table| table.global.is_some() || table.sync.is_some() || !table.owed.is_empty()),
            Unsupported::GlobalTables,
        ),
        (tables().any(|table| table.scaling.is_some()), Unsupported::AutoScaling),
        (has_kinesis, Unsupported::Kinesis),
        (
            tables().any(|table| table.is_observed()),
            Unsupported::ContributorInsights,
        ),
        (has_partitions, Unsupported::SimulatedPartitions),
    ];
    uses.into_iter()
        .find_map(|(is_used, feature)| is_used.then_some(feature))
}

/// Checks that the database uses no feature that is left out, and logs the one that it finds. One that has split never does.
pub fn check_database(node: &Node, cluster: &Cluster) -> Result<(), Error> {
    if node.is_split() {
        return Ok(());
    }
    let version = cluster.latest_catalog().version();
    let cached = node.conflict.get().filter(|(checked, _)| *checked == version);
    let conflict = cached.map_or_else(|| in_use(cluster, node.settings.has_archive), |(_, conflict)| conflict);
    let known = node.conflict.replace(Some((version, conflict)));
    let Some(feature) = conflict else { return Ok(()) };
    let error = Error::invalid(SpreadFault::InUse(feature));
    if known.is_none_or(|(_, known)| known != conflict) {
        node.warn(&error);
    }
    Err(error)
}
