//! Passes the actions and events of a database to `pkg-config/src/database/owner/output.ts`, which builds their objects. Building them from
//! here would cross the boundary for each field, twice per commit.

use super::paging::figures;
use crate::database::{Action, Batches, Event, Output};
use wasm_bindgen::prelude::*;

/// The variants of [`Action`] and [`Event`].
#[wasm_bindgen]
pub enum OutputKind {
    Claim = "claim",
    Commit = "commit",
    Unload = "unload",
    ListLeftovers = "listLeftovers",
    Load = "load",
    Yield = "yield",
    ReportUnreadable = "reportUnreadable",
    WriteSegment = "writeSegment",
    CommitRoot = "commitRoot",
    ListGarbage = "listGarbage",
    DeleteGarbage = "deleteGarbage",
    Reserve = "reserve",
    Space = "space",
    Unblocked = "unblocked",
    Committed = "committed",
    Staged = "staged",
    Rejected = "rejected",
    Outage = "outage",
    Checkpointed = "checkpointed",
    CheckpointFailed = "checkpointFailed",
    TrimDue = "trimDue",
}

#[wasm_bindgen]
extern "C" {
    /// It copies what it keeps, and never calls the module.
    #[wasm_bindgen(typescript_type = "host.OutputDecoder")]
    pub type OutputDecoder;

    #[wasm_bindgen(method)]
    fn action(this: &OutputDecoder, kind: OutputKind, id: f64, figures: &[f64], value: &[u8]) -> JsValue;
    #[wasm_bindgen(method)]
    fn event(this: &OutputDecoder, kind: OutputKind, job: f64, flag: bool) -> JsValue;
}

pub(super) fn to_js(output: &Output, decoder: &OutputDecoder) -> JsValue {
    match output {
        Output::Action(id, action) => {
            let (kind, figures, value) = flatten(action);
            decoder.action(kind, *id as f64, &figures, value)
        }
        Output::Event(event) => {
            let (kind, job, flag) = match *event {
                Event::Committed { job } => (OutputKind::Committed, job, false),
                Event::Staged { job } => (OutputKind::Staged, job, false),
                Event::Rejected { job } => (OutputKind::Rejected, job, false),
                Event::Outage { is_final } => (OutputKind::Outage, 0, is_final),
                Event::Checkpointed { job, is_unfinished } => {
                    (OutputKind::Checkpointed, job.unwrap_or(0), is_unfinished)
                }
                Event::CheckpointFailed => (OutputKind::CheckpointFailed, 0, false),
                Event::Space { is_full } => (OutputKind::Space, 0, is_full),
                Event::Unblocked => (OutputKind::Unblocked, 0, false),
                Event::TrimDue => (OutputKind::TrimDue, 0, false),
            };
            decoder.event(kind, job as f64, flag)
        }
    }
}

fn flatten(action: &Action) -> (OutputKind, Vec<f64>, &[u8]) {
    match action {
        Action::Claim => (OutputKind::Claim, Vec::new(), &[]),
        Action::Commit { batches: None, job } => (OutputKind::Commit, numbers(&[job.unwrap_or(0)]), &[]),
        Action::Commit {
            batches: Some(batches),
            job,
        } => flatten_batches(OutputKind::Commit, job.unwrap_or(0), batches),
        Action::Unload { batches } => flatten_batches(OutputKind::Unload, 0, batches),
        Action::ListLeftovers { checkpoint, commits } => (
            OutputKind::ListLeftovers,
            numbers(&[*checkpoint, u64::from(*commits)]),
            &[],
        ),
        Action::Load { patience_ms } => (OutputKind::Load, numbers(patience_ms.as_slice()), &[]),
        Action::Reserve { bytes } => (OutputKind::Reserve, numbers(&[*bytes]), &[]),
        Action::Yield => (OutputKind::Yield, Vec::new(), &[]),
        Action::ReportUnreadable => (OutputKind::ReportUnreadable, Vec::new(), &[]),
        Action::WriteSegment { location, value } => (OutputKind::WriteSegment, figures(*location).to_vec(), value),
        Action::CommitRoot {
            generation,
            batch,
            commits,
            value,
        } => (
            OutputKind::CommitRoot,
            numbers(&[*generation, *batch, u64::from(*commits)]),
            value,
        ),
        Action::ListGarbage { retained: None } => (OutputKind::ListGarbage, Vec::new(), &[]),
        Action::ListGarbage {
            retained: Some(retained),
        } => {
            let mut all = numbers(&retained.roots);
            all.push(retained.batch as f64);
            (OutputKind::ListGarbage, all, &[])
        }
        Action::DeleteGarbage { segments } => (
            OutputKind::DeleteGarbage,
            segments.iter().copied().flat_map(figures).collect(),
            &[],
        ),
    }
}

fn flatten_batches(kind: OutputKind, job: u64, batches: &Batches) -> (OutputKind, Vec<f64>, &[u8]) {
    let figures = numbers(&[job, batches.first, batches.last, batches.checkpointed]);
    (kind, figures, batches.value.as_deref().unwrap_or_default())
}

#[inline(never)]
fn numbers(integers: &[u64]) -> Vec<f64> {
    integers.iter().map(|integer| *integer as f64).collect()
}
