//! Simulates an unusable KMS key.
//!
//! Until the fault is removed, tables that are encrypted with the key are inaccessible and reject item reads and writes. No new or
//! existing table can be given the key.

use super::actions;
use crate::error::key::{KeyFault, KeyTrouble};
use crate::error::{AccessFault, Error};
use crate::request::plan::{Control, Plan, TableAsk, Work};
use crate::request::respond::{Reply, Shown};
use crate::table::{Annotation, Encryption, Origin, Table, Uuid};
use crate::time::Time;
use xxhash_rust::xxh3::xxh3_128;

/// An unusable KMS key.
#[derive(Clone, Debug)]
pub struct LostKey {
    /// A key id, an alias or an ARN.
    pub key: String,
    /// Why it is unusable.
    pub trouble: KeyTrouble,
    /// When it became unusable.
    pub since: Time,
}

impl LostKey {
    /// Rejects a plan that needs the key. DescribeTable still succeeds, and reports the table as inaccessible.
    pub(super) fn check(&self, plan: &mut Plan, origin: &Origin, now: Time) -> Result<(), Error> {
        if let Some(encryption) = requested_encryption(&plan.work).filter(|encryption| self.matches(encryption, origin))
        {
            let name = encryption.key.as_deref().filter(|name| name.starts_with("alias/"));
            return Err(self.error(name, origin, now));
        }
        let is_lost = |table: &Table| {
            let encryption = table.encryption.as_ref();
            encryption.is_some_and(|encryption| self.matches(encryption, origin))
        };
        let actions = actions(&plan.work).unwrap_or_default();
        if actions.iter().any(|action| is_lost(action.table())) {
            return Err(self.error(None, origin, now));
        }
        let Work::Control(Control::Of(table, ask)) = &plan.work else {
            return Ok(());
        };
        if !is_lost(table) {
            return Ok(());
        }
        let needs_key = match ask {
            TableAsk::TimeToLive(_) | TableAsk::BackUp(_) | TableAsk::BulkPut(_) => true,
            TableAsk::Annotate(change) => matches!(**change, Annotation::Insights { .. }),
            TableAsk::Update(change) => change.encryption.is_some(),
            TableAsk::Describe
            | TableAsk::Delete
            | TableAsk::Replicas(_)
            | TableAsk::Kinesis(_)
            | TableAsk::Scale(_)
            | TableAsk::Recovery(_)
            | TableAsk::Export(_) => false,
        };
        if needs_key {
            return Err(self.error(None, origin, now));
        }
        if let Reply::Table(_, shown @ Shown::Whole, _) = &mut plan.reply {
            *shown = Shown::Inaccessible {
                since_ms: self.since.whole_ms(),
            };
        }
        Ok(())
    }

    fn matches(&self, encryption: &Encryption, origin: &Origin) -> bool {
        origin.encryption_key(encryption.key.as_deref()) == origin.encryption_key(Some(&self.key))
    }

    /// The error names the key by its ARN, except that the alias of a deleted key no longer resolves.
    fn error(&self, alias: Option<&str>, origin: &Origin, now: Time) -> Error {
        let arn = match (alias, self.trouble) {
            (Some(alias), KeyTrouble::Deleted) => {
                format!("arn:aws:kms:{}:{}:{alias}", origin.region, origin.account)
            }
            _ => origin.encryption_key(Some(&self.key)),
        };
        let request = xxh3_128(format!("{arn} {}", now.micros()).as_bytes());
        let fault = KeyFault {
            trouble: self.trouble,
            arn,
            request: Uuid::from_random(request.to_be_bytes()).to_string(),
        };
        match self.trouble {
            KeyTrouble::Denied => Error::AccessDeniedException(AccessFault::Key(fault)),
            KeyTrouble::Disabled | KeyTrouble::PendingDeletion | KeyTrouble::Deleted => Error::invalid(fault),
        }
    }
}

/// The encryption settings in a CreateTable or UpdateTable request.
fn requested_encryption(work: &Work) -> Option<&Encryption> {
    match work {
        Work::Control(Control::Create(spec)) => spec.encryption.as_ref(),
        Work::Control(Control::Of(_, TableAsk::Update(change))) => change.encryption.as_ref()?.as_ref(),
        _ => None,
    }
}
