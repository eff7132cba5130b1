//! Keys of the Key Management Service that a caller has taken from tables.
//!
//! Whatever reads or writes items of a table that is encrypted with such a key is refused, and the table is inaccessible, until the key
//! is given back. No table can get the key meanwhile, neither a new one nor one that exists.

use super::action::actions;
use crate::error::key::{KeyFault, KeyTrouble};
use crate::error::{AccessFault, Error};
use crate::request::plan::{Control, Plan, TableAsk, Work};
use crate::request::respond::{Reply, Shown};
use crate::table::{Annotation, Encryption, Origin, Table, Uuid};
use crate::time::Time;
use xxhash_rust::xxh3::xxh3_128;

/// A key that cannot be used.
#[derive(Clone, Debug)]
pub struct LostKey {
    /// An identifier, an alias or an ARN.
    pub key: String,
    /// What is wrong with it.
    pub trouble: KeyTrouble,
    /// Since when.
    pub since: Time,
}

impl LostKey {
    /// Refuses a plan that needs the key. A table that is encrypted with it can still be described, as inaccessible.
    pub(super) fn keep_from(&self, plan: &mut Plan, origin: &Origin, now: Time) -> Result<(), Error> {
        if let Some(encryption) = asked(&plan.work).filter(|encryption| self.is_of(encryption, origin)) {
            let name = encryption.key.as_deref().filter(|name| name.starts_with("alias/"));
            return Err(self.refusal(name, origin, now));
        }
        let is_lost = |table: &Table| {
            let encryption = table.encryption.as_ref();
            encryption.is_some_and(|encryption| self.is_of(encryption, origin))
        };
        let actions = actions(&plan.work).unwrap_or_default();
        if actions.iter().any(|action| is_lost(action.table)) {
            return Err(self.refusal(None, origin, now));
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
            return Err(self.refusal(None, origin, now));
        }
        if let Reply::Table(_, shown @ Shown::Whole, _) = &mut plan.reply {
            *shown = Shown::Inaccessible {
                since_ms: self.since.whole_ms(),
            };
        }
        Ok(())
    }

    fn is_of(&self, encryption: &Encryption, origin: &Origin) -> bool {
        origin.encryption_key(encryption.key.as_deref()) == origin.encryption_key(Some(&self.key))
    }

    /// What is answered. It names the key by its ARN. Only if the key is deleted, it names the alias that was asked for, because nothing is
    /// behind that any more.
    fn refusal(&self, alias: Option<&str>, origin: &Origin, now: Time) -> Error {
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

/// The encryption that a table is to have.
fn asked(work: &Work) -> Option<&Encryption> {
    match work {
        Work::Control(Control::Create(spec)) => spec.encryption.as_ref(),
        Work::Control(Control::Of(_, TableAsk::Update(change))) => change.encryption.as_ref()?.as_ref(),
        _ => None,
    }
}
