//! Exports and imports, as far as they are records: which there are, what may be begun, and how they end. The host moves the data.

use super::{Admin, BackupEffect, Effect, Output};
use crate::cluster::message::{ActorId, ControlMessage, RequestId};
use crate::error::Error;
use crate::error::backup::NoBackup;
use crate::error::resource::{Busy, Exceeded};
use crate::error::transfer::NoTransfer;
use crate::features::Feature;
use crate::limits;
use crate::request::plan::{ExportSpan, Outcome, TransferAsk};
use crate::request::token::ContentDigest;
use crate::table::{
    CANCELLED, Ending, Failure, Progress, Recovery, Second, Table, TableName, TableSpec, Transfer, TransferId,
    TransferKind, Uuid,
};
use crate::value::flat::{Map, View};
use std::rc::Rc;

/// How long a token of a caller is known.
const TOKEN_KEPT_MS: u64 = 8 * 60 * 60 * 1000;
/// The tier of a bulk operation that names none.
const STANDARD: &[u8] = b"STANDARD";
/// Ours: AWS's is not recorded.
const CANCELLED_SENTENCE: &str = "The bulk operation was cancelled";
/// Changes are exported of so much time, at least and at most.
const INCREMENT_MS_MIN: u64 = 15 * 60 * 1000;
const INCREMENT_MS_MAX: u64 = 24 * 60 * 60 * 1000;
/// A caller's "now" is rounded to milliseconds and the clock's is truncated, so the former can be ahead by this much.
const ROUNDING_MS: u64 = 1;

/// The seconds of a table's past that an export is about, counted from the epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exported {
    /// The table at the end of a second, or as it is now if that second has not ended.
    At(u64),
    /// What has changed from the beginning of one second to that of another.
    Between(u64, u64),
}

impl Admin {
    /// ExportTableToPointInTime.
    #[inline(never)]
    pub(super) fn export(
        &mut self,
        request: RequestId,
        table: &Rc<Table>,
        asked: TransferAsk,
        span: ExportSpan,
        out: &mut Output<'_>,
    ) {
        Feature::Transfers.assert_built();
        let now_ms = out.runtime.date().whole_ms();
        if let Some(known) = self.known(TransferKind::Export, &asked, now_ms).cloned() {
            return if ContentDigest::of_all(&known.request) == ContentDigest::of_all(&asked.request) {
                answer(request, known, out);
            } else {
                out.fail(request, Error::ExportConflictException);
            };
        }
        match exported(table, self.catalog.recovery(table.id), span, now_ms) {
            Err(error) => out.fail(request, error),
            Ok((exported, until_ms)) => {
                let (Exported::At(from @ to) | Exported::Between(from, to)) = exported;
                if let Some(cause) = [from, to]
                    .iter()
                    .find_map(|second| super::backups::ambiguity(table.id, *second, out))
                {
                    let cause = NoTransfer::History(Box::new(cause));
                    return out.fail(request, Error::InvalidExportTimeException(cause));
                }
                let of = (table.name.clone(), table.uuid);
                let transfer = self.begin(TransferKind::Export, of, asked, until_ms, out);
                out.effects.push(Effect::Backup(BackupEffect::Export(
                    transfer.id,
                    Rc::clone(table),
                    exported,
                )));
                answer(request, transfer, out);
            }
        }
    }

    /// ImportTable. Its name is not reserved: the import that is ready first gets it.
    #[inline(never)]
    pub(super) fn import(&mut self, request: RequestId, asked: TransferAsk, name: TableName, out: &mut Output<'_>) {
        Feature::Transfers.assert_built();
        if self.catalog.get(name.as_str()).is_some() {
            let table = name.to_string();
            return out.fail(request, Error::ResourceInUseException(Busy::TableExists { table }));
        }
        let now_ms = out.runtime.date().whole_ms();
        if let Some(known) = self.known(TransferKind::Import, &asked, now_ms).cloned() {
            // Another prefix is no conflict to AWS, another table is.
            return if known.table == name {
                answer(request, known, out);
            } else {
                out.fail(request, Error::ImportConflictException);
            };
        }
        let uuid = Uuid::from_random(self.random.bytes());
        let transfer = self.begin(TransferKind::Import, (name, uuid), asked, now_ms, out);
        answer(request, transfer, out);
    }

    /// StartBulkPutItems.
    #[inline(never)]
    pub(super) fn put_in_bulk(
        &mut self,
        request: RequestId,
        table: &Rc<Table>,
        asked: TransferAsk,
        out: &mut Output<'_>,
    ) {
        Feature::Transfers.assert_built();
        let now_ms = out.runtime.date().whole_ms();
        if let Some(known) = self.known(TransferKind::BulkPut, &asked, now_ms).cloned() {
            return if ContentDigest::of_all(&known.request) == ContentDigest::of_all(&asked.request) {
                answer(request, known, out);
            } else {
                out.fail(request, Error::IdempotentParameterMismatchException);
            };
        }
        let is_active = |known: &&Rc<Transfer>| {
            known.kind == TransferKind::BulkPut && !matches!(known.progress, Progress::Ended(_))
        };
        let active: Vec<_> = self.catalog.transfers().iter().filter(is_active).collect();
        if active.iter().any(|known| known.uuid == table.uuid) {
            let table = table.name.to_string();
            return out.fail(request, Error::ResourceInUseException(Busy::BulkOperation { table }));
        }
        let tier = member(&asked.request, b"PerformanceTier").unwrap_or(STANDARD);
        let of_tier = active
            .iter()
            .filter(|known| member(&known.request, b"PerformanceTier").unwrap_or(STANDARD) == tier);
        let limit = limits::BULK_OPERATIONS_MAX;
        if of_tier.count() >= limit {
            return out.fail(request, Error::exceeded(Exceeded::BulkOperations { limit }));
        }
        let of = (table.name.clone(), table.uuid);
        let transfer = self.begin(TransferKind::BulkPut, of, asked, now_ms, out);
        answer(request, transfer, out);
    }

    /// CancelBulkOperation: the host stops when it looks.
    pub(super) fn cancel_transfer(&mut self, request: RequestId, id: TransferId, out: &mut Output<'_>) {
        Feature::Transfers.assert_built();
        if let Some(known) = self.catalog.transfer(id).cloned() {
            match known.progress {
                // Nobody has begun it, so there is nobody to end it.
                Progress::Waiting => {
                    let failure = Some(Failure {
                        code: CANCELLED.into(),
                        message: CANCELLED_SENTENCE.into(),
                    });
                    let at_ms = out.runtime.date().whole_ms();
                    let ending = Ending {
                        at_ms,
                        failure,
                        ..Ending::default()
                    };
                    self.note_transfer(known.at(Progress::Ended(Rc::new(ending))), out);
                }
                Progress::Running => self.note_transfer(known.at(Progress::Cancelling), out),
                Progress::Cancelling | Progress::Ended(_) => {}
            }
        }
        let outcome = Box::new(Outcome::Answered);
        out.send(ActorId::Router, ControlMessage::Backups { request, outcome });
    }

    /// The job that was begun with the same token.
    fn known(&self, kind: TransferKind, asked: &TransferAsk, now_ms: u64) -> Option<&Rc<Transfer>> {
        let token = token_of(&asked.request)?;
        let mut recent = self.catalog.transfers().iter().rev();
        recent.find(|known| {
            known.kind == kind
                && known.id.created_ms + TOKEN_KEPT_MS > now_ms
                && token_of(&known.request) == Some(token)
        })
    }

    fn begin(
        &mut self,
        kind: TransferKind,
        (table, uuid): (TableName, Uuid),
        asked: TransferAsk,
        until_ms: u64,
        out: &mut Output<'_>,
    ) -> Rc<Transfer> {
        let mut id = TransferId {
            created_ms: out.runtime.date().whole_ms(),
            mark: self.random.bits() as u32,
        };
        // Those of one millisecond are in the order in which they were begun, too.
        if let Some(last) = self.catalog.transfers().last().map(|last| last.id)
            && last >= id
        {
            id = match last.mark.checked_add(1) {
                Some(mark) => TransferId { mark, ..last },
                None => TransferId {
                    created_ms: last.created_ms + 1,
                    mark: 0,
                },
            };
        }
        let TransferAsk { request, origin } = asked;
        let transfer = Rc::new(Transfer {
            id,
            kind,
            origin,
            table,
            uuid,
            request,
            until_ms,
            progress: Progress::Waiting,
            moved: Rc::default(),
        });
        self.note_transfer(Rc::clone(&transfer), out);
        transfer
    }

    /// A new table that is to be filled, before anything of it is there.
    pub(in crate::cluster) fn filled_table(&mut self, spec: TableSpec, out: &Output<'_>) -> Table {
        self.new_table(spec, out.runtime.date())
    }

    /// The table that an import makes, before anything of it is there.
    pub(in crate::cluster) fn imported_table(&mut self, spec: TableSpec, uuid: Uuid, out: &Output<'_>) -> Table {
        Table {
            uuid,
            ..self.new_table(spec, out.runtime.date())
        }
    }

    /// Takes in a job, or what has become of it.
    pub(in crate::cluster) fn note_transfer(&mut self, transfer: Rc<Transfer>, out: &mut Output<'_>) {
        self.catalog.set_transfer(transfer, out.runtime.date().whole_ms());
        self.tell_router(out);
    }

    /// Lets every job fail that the host has not ended: it is gone.
    pub(in crate::cluster) fn settle_transfers(&mut self, out: &mut Output<'_>) {
        let now_ms = out.runtime.date().whole_ms();
        let under_way = |transfer: &&Rc<Transfer>| !matches!(transfer.progress, Progress::Ended(_));
        let lost: Vec<_> = self.catalog.transfers().iter().filter(under_way).cloned().collect();
        for transfer in lost {
            self.note_transfer(transfer.settled(now_ms), out);
        }
    }
}

fn answer(request: RequestId, transfer: Rc<Transfer>, out: &mut Output<'_>) {
    let outcome = Box::new(Outcome::Transfer(transfer));
    out.send(ActorId::Router, ControlMessage::Backups { request, outcome });
}

/// The token that came with a request.
fn token_of(request: &[u8]) -> Option<&[u8]> {
    member(request, b"ClientToken")
}

/// A text that came with a request.
fn member<'a>(request: &'a [u8], name: &[u8]) -> Option<&'a [u8]> {
    match Map::read(request).ok()?.get(name)?.view() {
        Ok(View::S(text)) => Some(text),
        Ok(_) | Err(_) => None,
    }
}

/// What an export is of, if that is kept, and the end of it as descriptions show it.
fn exported(
    table: &Table,
    recovery: Option<&Recovery>,
    span: ExportSpan,
    now_ms: u64,
) -> Result<(Exported, u64), Error> {
    let refused = |cause| Err(Error::InvalidExportTimeException(cause));
    if let ExportSpan::Incremental { from_ms, to_ms } = span {
        // The table may have been created while the clock was ahead.
        if from_ms < table.created_ms && recovery.is_none_or(|recovery| from_ms < recovery.since_ms) {
            let from = Second(from_ms / 1000).to_string();
            return refused(NoTransfer::FromBeforeTable { from });
        }
        if let Some(to_ms) = to_ms {
            if to_ms > now_ms + ROUNDING_MS {
                let to = Second(to_ms / 1000).to_string();
                return refused(NoTransfer::ToInFuture { to });
            }
            check_length(from_ms, to_ms)?;
        }
    }
    let Some(recovery) = recovery else {
        let table = table.name.to_string();
        return Err(Error::PointInTimeRecoveryUnavailableException(NoBackup::RecoveryOff {
            table,
        }));
    };
    // Unlike a restore, an export reaches the present.
    let second = |asked_ms: u64| match asked_ms.min(now_ms) / 1000 {
        _ if asked_ms > now_ms + ROUNDING_MS => Err(NoTransfer::Time),
        second if second >= recovery.earliest(now_ms) => Ok(second),
        _ if asked_ms < table.created_ms => Err(NoTransfer::Time),
        _ => Err(NoTransfer::BeforeWindow),
    };
    let second = |asked_ms| second(asked_ms).map_err(Error::InvalidExportTimeException);
    Ok(match span {
        ExportSpan::Full(asked_ms) => {
            let at_ms = asked_ms.unwrap_or(now_ms);
            (Exported::At(second(at_ms)?), at_ms)
        }
        ExportSpan::Incremental { from_ms, to_ms } => {
            let until_ms = to_ms.unwrap_or(now_ms);
            check_length(from_ms, until_ms)?;
            let (from, to) = (second(from_ms)?, second(until_ms)?);
            // History has whole seconds. A period that ends in the current one includes it, so that no acknowledged write is missing.
            let reaches_present = to == now_ms / 1000 && to_ms != Some(to * 1000);
            (Exported::Between(from, to + u64::from(reaches_present)), until_ms)
        }
    })
}

fn check_length(from_ms: u64, to_ms: u64) -> Result<(), Error> {
    let cause = match to_ms.saturating_sub(from_ms) {
        ..INCREMENT_MS_MIN => NoTransfer::TooShort,
        INCREMENT_MS_MIN..=INCREMENT_MS_MAX => return Ok(()),
        _ => NoTransfer::TooLong,
    };
    Err(Error::InvalidExportTimeException(cause))
}
