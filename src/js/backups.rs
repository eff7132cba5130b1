//! The exports by which the host runs backup requests and exports on the archive (`pkg-config/src/database/archive/operations.ts`).

use super::engine::Engine;
use super::transfers::{ExportJob, describe};
use crate::cluster::Ticket;
use crate::error::backup::NoBackup;
use crate::error::{Error, Unavailable};
use crate::region::Region;
use crate::shard::RowImage;
use crate::store::Corrupt;
use crate::store::records::{self, Record};
use crate::store::value::Encoding;
use crate::table::{Counts, TableId, TransferId};
use crate::transfer::{BackupRequests, BackupValue, ExportWriter, LastImages};
use serde::Serialize;
use wasm_bindgen::prelude::*;

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
enum Job {
    Request {
        ticket: u32,
        prefix: Option<String>,
    },
    Upload {
        backups: Vec<BackupValue>,
        history_days: Option<u32>,
    },
    Export {
        id: String,
        description: String,
    },
}

fn to_js(value: &impl Serialize) -> JsValue {
    serde_wasm_bindgen::to_value(value).unwrap_or(JsValue::UNDEFINED)
}

fn next_job(requests: &mut BackupRequests, region: &mut Region) -> Option<Job> {
    if let Some((Ticket(ticket), prefix)) = requests.take() {
        return Some(Job::Request { ticket, prefix });
    }
    let shard = region.shard.get()?;
    if shard.take_upload() {
        let catalog = region.cluster().latest_catalog();
        return Some(Job::Upload {
            backups: catalog
                .backups()
                .iter()
                .filter_map(|own| BackupValue::of(own))
                .collect(),
            history_days: catalog.recoveries().values().map(|recovery| recovery.days).max(),
        });
    }
    let export = shard.take_export()?;
    Some(Job::Export {
        id: export.id.to_string(),
        description: describe(&export)?,
    })
}

impl Engine {
    fn with_requests<T>(&mut self, act: impl FnOnce(&mut BackupRequests, &mut Region) -> T) -> T {
        let requests = self.database.backup_requests.get_or_insert_default();
        act(requests, &mut self.database.region)
    }
}

#[wasm_bindgen]
impl Engine {
    /// The next job, or `undefined`. From the first call on, backup requests wait for the host.
    #[wasm_bindgen(js_name = takeBackupJob, unchecked_return_type = "host.BackupJob | undefined")]
    pub fn take_backup_job(&mut self) -> JsValue {
        to_js(&self.with_requests(next_job))
    }

    /// See [`BackupRequests::plan`].
    #[wasm_bindgen(js_name = planBackupRequest, unchecked_return_type = "host.BackupStep | undefined")]
    pub fn plan_backup_request(&mut self, ticket: u32, records: &[u8]) -> JsValue {
        to_js(&self.with_requests(|requests, region| requests.plan(region, Ticket(ticket), records)))
    }

    /// See [`BackupRequests::create`].
    #[wasm_bindgen(js_name = createBackup, unchecked_return_type = "host.BackupValue | undefined")]
    pub fn create_backup(&mut self, ticket: u32, mark: u32, items: f64, bytes: f64) -> JsValue {
        let (items, bytes) = (items as u64, bytes as u64);
        let counts = Counts { items, bytes };
        to_js(&self.with_requests(|requests, region| requests.create(region, Ticket(ticket), mark, counts)))
    }

    /// Completes a request. `failure` is `gap` or `unavailable` with a message, `exists` with a table name, or empty.
    #[wasm_bindgen(js_name = finishBackupRequest)]
    pub fn finish_backup_request(&mut self, ticket: u32, failure: &str, message: String) {
        let result = match failure {
            "" => Ok(()),
            "gap" => Err(Error::InvalidRestoreTimeException(NoBackup::NotArchived { message })),
            "exists" => Err(Error::TableAlreadyExistsException { table: message }),
            _ => Err(Error::ServiceUnavailable(Unavailable::Shard { message })),
        };
        self.with_requests(|requests, region| requests.finish(region, Ticket(ticket), result));
    }

    /// Reports whether the local backups and PITR history were pinned in the archive.
    #[wasm_bindgen(js_name = endBackupUpload)]
    pub fn end_backup_upload(&self, has_succeeded: bool) {
        if let Some(shard) = self.database.region.shard.get() {
            shard.end_upload(has_succeeded);
        }
    }

    /// When PITR was enabled for a table of a database that has split.
    #[wasm_bindgen(js_name = recoverySince)]
    pub fn recovery_since(&self, table: u32) -> Option<f64> {
        let catalog = self.database.region.executor.shared_catalog.as_ref()?;
        Some(catalog.recovery(TableId(table))?.since_ms as f64)
    }

    /// A selector for the first shard of an export.
    #[wasm_bindgen(js_name = imageSelector)]
    pub fn image_selector(&self) -> ImageSelector {
        ImageSelector(LastImages::default())
    }

    /// The writer of an export from the archive. `definitions` has the record of its table.
    #[wasm_bindgen(js_name = startArchivedExport)]
    pub fn start_archived_export(&self, id: &str, definitions: &[u8]) -> Option<ExportJob> {
        let catalog = self.database.region.executor.shared_catalog.as_ref()?;
        let (export, mut writer) = (catalog.transfer(TransferId::parse(id)?)?, None);
        let read = records::read(definitions, Encoding::Tagged, &mut |record| {
            if let Record::Table(table) = record {
                writer = Some(ExportWriter::without_rows(export, table.into()));
            }
            Ok(())
        });
        read.ok().and(writer).map(ExportJob)
    }
}

fn images(piece: &[u8]) -> Result<Vec<RowImage>, JsValue> {
    postcard::from_bytes(piece).map_err(|_| super::snapshot::corrupt(Corrupt::Undecodable))
}

/// See [`LastImages`].
#[wasm_bindgen]
pub struct ImageSelector(LastImages);

#[wasm_bindgen]
impl ImageSelector {
    /// Notes the keys in a piece of the log.
    ///
    /// # Errors
    /// A JS `Error` if it cannot be decoded.
    pub fn note(&mut self, piece: &[u8], number: u32) -> Result<(), JsValue> {
        (images(piece)?.iter()).for_each(|image| self.0.note(&image.row.key, number));
        Ok(())
    }

    /// See [`LastImages::write`].
    ///
    /// # Errors
    /// The same.
    pub fn write(&self, job: &mut ExportJob, piece: &[u8], number: u32) -> Result<Vec<u8>, JsValue> {
        Ok(self.0.write(&mut job.0, images(piece)?, number))
    }

    /// See [`LastImages::advance`].
    pub fn advance(&mut self) -> bool {
        self.0.advance()
    }
}
