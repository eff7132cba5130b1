//! The requests that need the archive's bucket. They wait here while the host does their I/O.
//!
//! The bucket is the only list of archived backups. The host [takes](BackupRequests::take) a request, has it
//! [planned](BackupRequests::plan) against the backups that it has read, performs the resulting [`Step`], and
//! [finishes](BackupRequests::finish) it.

use crate::cluster::Ticket;
use crate::cluster::backup::archived;
use crate::error::Error;
use crate::executor::{CallResult, Completed, Freshness, MemoryEstimate, OwnedRequest, Request};
use crate::region::Region;
use crate::request::plan::{Control, Outcome, Plan, TableAsk, Work};
use crate::request::respond::respond;
use crate::request::{Operation, string_member};
use crate::store::records::RecordWriter;
use crate::table::{Backup, BackupId, BackupKind, Catalog, Counts, TableStatistics, bare_name};
use crate::time::Time;
use serde::Serialize;
use serde_bytes::ByteBuf;
use std::rc::Rc;

/// Beyond this number or this total size, requests are throttled.
const WAITING_MAX: usize = 256;
const WAITING_BYTES_MAX: usize = 1 << 20;
/// The tickets of the cluster are far below these, and those of a shard above.
const FIRST_TICKET: u32 = 3 << 29;

/// The waiting requests of a database with an archive.
#[derive(Debug, Default)]
pub struct BackupRequests {
    waiting: Vec<Waiting>,
    last_ticket: u16,
    last_created_ms: u64,
}

#[derive(Debug)]
struct Waiting {
    ticket: Ticket,
    request: OwnedRequest,
    is_taken: bool,
    plan: Option<Plan>,
    /// For the response, if its step succeeds.
    outcome: Outcome,
}

/// The I/O that a valid and authorized request needs.
#[derive(Debug, Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum Step {
    /// Upload all changes, and store the result of [`BackupRequests::create`] for the table of this name.
    Create { table: String },
    /// Delete the backup with this key.
    Delete { key: String },
    /// Start to fill a new table from the table of this id, in the backup with this key or at a time.
    Restore {
        table: u32,
        backup: Option<String>,
        at_ms: u64,
        target: String,
        definition: ByteBuf,
    },
}

/// A backup as the bucket stores it, apart from its cut.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupValue {
    key: String,
    expires_at: Option<u64>,
    record: ByteBuf,
}

/// The system backups of one millisecond have the same id.
fn key_of(id: BackupId, rows: u32) -> String {
    format!("{id}-{rows}")
}

impl BackupValue {
    /// Encodes a backup. No data can make that fail.
    pub fn of(backup: &Backup) -> Option<Self> {
        let mut out = RecordWriter::new();
        out.backup(backup, None).ok()?;
        Some(BackupValue {
            key: key_of(backup.id, backup.rows.0),
            expires_at: backup.expires_ms(),
            record: ByteBuf::from(out.into_bytes()),
        })
    }
}

fn catalog_of(region: &Region) -> &Catalog {
    region.executor.shared_catalog.as_ref().unwrap_or(region.catalog())
}

/// The table name and the id in a request's `BackupArn`.
fn named_backup(request: Request<'_>) -> Option<(&str, BackupId)> {
    let arn = string_member(request.tree, "BackupArn")?;
    Some((bare_name(arn), BackupId::parse(arn.rsplit_once('/')?.1)?))
}

/// Whether a request names a backup in the primary storage.
fn is_local(region: &Region, request: Request<'_>) -> bool {
    let (named, mut backups) = (named_backup(request), catalog_of(region).backups().iter());
    backups.any(|backup| named == Some((backup.table.name.as_str(), backup.id)))
}

fn needs_bucket(region: &Region, request: Request<'_>) -> bool {
    let shared = region.executor.shared_catalog.as_ref();
    match request.operation {
        // A local backup may also have been uploaded, for a split that has not happened yet.
        Operation::CreateBackup | Operation::ListBackups | Operation::DeleteBackup => true,
        Operation::DescribeBackup | Operation::RestoreTableFromBackup => !is_local(region, request),
        Operation::RestoreTableToPointInTime => shared.is_some(),
        Operation::DeleteTable => shared.is_some_and(|catalog| {
            let table = string_member(request.tree, "TableName").and_then(|name| catalog.get(name));
            table.is_some_and(|table| catalog.recovery(table.id).is_some())
        }),
        _ => false,
    }
}

impl BackupRequests {
    /// Makes a request wait for the host, if it needs the bucket.
    #[inline(never)]
    pub fn intercept(&mut self, region: &Region, request: Request<'_>) -> Option<CallResult> {
        if !needs_bucket(region, request) {
            return None;
        }
        let sizes = self.waiting.iter().map(|own| own.request.as_request().tree.len());
        if self.waiting.len() >= WAITING_MAX || sizes.sum::<usize>() > WAITING_BYTES_MAX {
            return Some(CallResult::rejected(Error::ThrottlingException { reasons: Vec::new() }));
        }
        self.last_ticket = self.last_ticket.wrapping_add(1);
        let ticket = Ticket(FIRST_TICKET | u32::from(self.last_ticket));
        self.waiting.push(Waiting {
            ticket,
            request: OwnedRequest::new(request),
            is_taken: false,
            plan: None,
            outcome: Outcome::Answered,
        });
        Some(CallResult::pending(ticket, !request.operation.is_read()))
    }

    /// Whether [`BackupRequests::take`] has a request.
    pub fn has_new(&self) -> bool {
        self.waiting.last().is_some_and(|own| !own.is_taken)
    }

    /// The next request, with the key prefix of the backups that planning needs, if any.
    pub fn take(&mut self) -> Option<(Ticket, Option<String>)> {
        let own = self.waiting.iter_mut().find(|own| !own.is_taken)?;
        own.is_taken = true;
        let request = own.request.as_request();
        let prefix = match request.operation {
            Operation::ListBackups => Some(String::new()),
            _ => named_backup(request).map(|(_, id)| id.to_string()),
        };
        Some((own.ticket, prefix))
    }

    /// Validates and authorizes a request. Without a step, it is complete.
    pub fn plan(&mut self, region: &mut Region, ticket: Ticket, records: &[u8]) -> Option<Step> {
        let own = self.waiting.iter_mut().find(|own| own.ticket == ticket)?;
        match own.plan(region, records) {
            Ok(Some(step)) => return Some(step),
            Ok(None) => self.finish(region, ticket, Ok(())),
            Err(error) => self.finish(region, ticket, Err(error)),
        }
        None
    }

    /// The backup of a [`Step::Create`], once its cut is known. Without one, the request is complete.
    pub fn create(&mut self, region: &mut Region, ticket: Ticket, mark: u32, counts: Counts) -> Option<BackupValue> {
        let own = self.waiting.iter_mut().find(|own| own.ticket == ticket)?;
        let Work::Control(Control::Of(table, ask)) = &own.plan.as_ref()?.work else {
            return None;
        };
        // The cut may lack a table that was deleted meanwhile.
        if catalog_of(region).get(table.name.as_str()).map(|current| current.id) != Some(table.id) {
            let (table, is_deletion) = (table.name.to_string(), matches!(ask, TableAsk::Delete));
            let result = is_deletion.then_some(()).ok_or(Error::TableNotFoundException { table });
            self.finish(region, ticket, result);
            return None;
        }
        let (name, kind, mark) = match ask {
            TableAsk::BackUp(name) => (Rc::clone(name), BackupKind::User, mark),
            _ => (Backup::system_name(table), BackupKind::System, 0),
        };
        // Backups are listed by time, and a clock may stand still.
        let (date_ms, next_ms) = (region.date().whole_ms(), self.last_created_ms + 1);
        // Ids ascend, unless the clock was set back.
        self.last_created_ms = if next_ms > date_ms + 1000 {
            date_ms
        } else {
            date_ms.max(next_ms)
        };
        let created_ms = self.last_created_ms;
        let backup = Rc::new(Backup {
            id: BackupId { created_ms, mark },
            name,
            kind,
            table: Rc::clone(table),
            counts,
            rows: table.id,
        });
        own.outcome = Outcome::Backup(Rc::clone(&backup));
        BackupValue::of(&backup)
    }

    /// Completes a request with the result of its I/O, unless it is complete.
    pub fn finish(&mut self, region: &mut Region, ticket: Ticket, result: Result<(), Error>) {
        let Some(at) = self.waiting.iter().position(|own| own.ticket == ticket) else {
            return;
        };
        let own = self.waiting.remove(at);
        let call = result.map_or_else(CallResult::rejected, |()| own.execute(region, region.now()));
        let pending = &mut region.executor.pending;
        match call.response.finished() {
            Ok(result) => pending.completed.push_back(Completed {
                ticket,
                result,
                is_write: call.is_write,
                freshness: Freshness::default(),
            }),
            Err(execution) => pending.redirect(execution, ticket),
        }
    }
}

impl Waiting {
    fn plan(&mut self, region: &mut Region, records: &[u8]) -> Result<Option<Step>, Error> {
        let request = self.request.as_request();
        let view = archived::with_backups(catalog_of(region), records)?;
        let plan = match is_local(region, request) {
            true => region.executor.plan(request)?,
            false => region.executor.plan_against(request, &view)?,
        };
        if !request.operation.is_read() {
            region.executor.admit_work(&plan.work, MemoryEstimate::Delete)?;
        }
        let step = match &plan.work {
            Work::Control(Control::Of(table, _)) => Some(Step::Create {
                table: table.name.to_string(),
            }),
            Work::Control(Control::DeleteBackup(rows)) => named_backup(request).map(|(_, id)| Step::Delete {
                key: key_of(id, rows.0),
            }),
            Work::Control(Control::Restore(restore)) => {
                let (table, mut out) = (
                    archived::restored_table(*restore.clone(), &view, region.date())?,
                    RecordWriter::new(),
                );
                let source = out
                    .table(&table)
                    .ok()
                    .and(table.restoring.clone())
                    .ok_or(Error::InternalServerError)?;
                let (target, statistics) = (table.name.to_string(), TableStatistics::empty(&table));
                self.outcome = Outcome::Table(Rc::new(table), Box::new(statistics));
                Some(Step::Restore {
                    table: source.source.id.0,
                    backup: source.backup.map(|id| key_of(id, source.source.id.0)),
                    at_ms: source.at_ms,
                    target,
                    definition: ByteBuf::from(out.into_bytes()),
                })
            }
            _ => None,
        };
        self.plan = Some(plan);
        Ok(step)
    }

    fn execute(mut self, region: &mut Region, now: Time) -> CallResult {
        let request = self.request.as_request();
        let Some(plan) = self.plan else {
            return CallResult::rejected(Error::InternalServerError);
        };
        if let Outcome::Table(table, _) = &mut self.outcome
            && let Some(created) = catalog_of(region).get(table.name.as_str())
        {
            let table = Rc::make_mut(table);
            (table.uuid, table.created_ms, table.on_demand_since_ms) =
                (created.uuid, created.created_ms, created.on_demand_since_ms);
        }
        match request.operation {
            Operation::DeleteTable => region.handle(now, request),
            Operation::DeleteBackup if is_local(region, request) => region.handle(now, request),
            _ => CallResult {
                response: respond(plan.reply, self.outcome, region.executor.memory()).into(),
                is_write: !request.operation.is_read(),
                may_be_stale: false,
            },
        }
    }
}
