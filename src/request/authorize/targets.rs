//! The targets of a plan: each action that it performs on a resource, with the part of the request that asks for it.
//!
//! As on AWS, a batch of items is one target for each table. Each action of a transaction and each statement is a target of its own.

use super::Request;
use crate::request::named::{resource, table_named};
use crate::request::plan::backup::named as named_backup;
use crate::request::plan::{Action, Control, Get, Plan, RestoreSource, Source, Walk, Work, Write};
use crate::request::respond::{MemberReply, Reply};
use crate::request::{Concern, Operation};
use crate::table::{Backup, BackupId, Catalog, Label, Origin, Part, ResourceArn, Table, Tag, Uuid, bare_name};
use crate::value::flat::{Map, View};

/// The action of a PartiQL read.
pub(super) const SELECT: &str = "PartiQLSelect";

/// One action on one resource.
pub(super) struct Target<'a> {
    pub(super) table: &'a Table,
    /// The action, without its prefix.
    pub(super) action: &'static str,
    pub(super) resource: Resource,
    pub(super) usage: Usage,
    /// The encoded keys of the rows that it names, or prefixes that hold their partition keys.
    pub(super) keys: Vec<&'a [u8]>,
    /// The structures of the request that hold its parameters.
    pub(super) members: Vec<Map<'a>>,
}

/// What of a table is accessed.
#[derive(Clone, Copy)]
pub(super) enum Resource {
    /// The table itself or one of its indexes.
    Rows(Source),
    /// A stream, by its label. Only the table's latest stream has a policy.
    Stream {
        label_ms: u64,
        is_latest: bool,
    },
    Backup(BackupId),
}

/// What an action does with items.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Usage {
    /// Reads within known partitions.
    Read,
    /// Reads all partitions.
    Scan,
    /// Writes or checks.
    Write,
    /// Nothing.
    Control,
}

impl Resource {
    /// False if the policy that is evaluated is attached to another resource. It can deny access then, but not grant it.
    pub(super) fn owns_policy(self) -> bool {
        match self {
            Resource::Rows(_) => true,
            Resource::Stream { is_latest, .. } => is_latest,
            Resource::Backup(_) => false,
        }
    }
}

impl<'a> Target<'a> {
    fn row(action: &'static str, usage: Usage, table: &'a Table, key: &'a [u8], members: Option<Map<'a>>) -> Self {
        Target {
            table,
            action,
            resource: Resource::Rows(Source::Table),
            usage,
            keys: vec![key],
            members: members.into_iter().collect(),
        }
    }

    pub(super) fn policy(&self) -> Option<&'a str> {
        let slot = match self.resource {
            Resource::Rows(_) | Resource::Backup(_) => &self.table.policy,
            Resource::Stream { .. } => &self.table.stream_policy,
        };
        slot.document.as_deref()
    }

    /// An index has the tags of its table. A stream has none.
    pub(super) fn tags(&self) -> &'a [Tag] {
        match self.resource {
            Resource::Rows(_) | Resource::Backup(_) => &self.table.tags,
            Resource::Stream { .. } => &[],
        }
    }

    pub(super) fn arn(&self, origin: &Origin) -> String {
        let table = self.table;
        let index = match self.resource {
            Resource::Stream { label_ms, .. } => return origin.stream(&table.name, label_ms),
            Resource::Backup(id) => return origin.backup(&table.name, id),
            Resource::Rows(Source::Table) => None,
            Resource::Rows(Source::Local(position)) => table.local_indexes.get(position).map(|index| &index.name),
            Resource::Rows(Source::Global(id) | Source::Vector(id)) => {
                let mut indexes = table.fed_indexes();
                indexes.find(|index| index.id == id).map(|index| index.name)
            }
        };
        index.map_or_else(|| origin.table(&table.name), |index| origin.index(&table.name, index))
    }
}

/// All targets of a request. They come from the plan wherever it has them: it knows what is accessed, however the request names it.
pub(super) fn targets<'a>(request: &Request<'a>, plan: &'a Plan, catalog: &'a Catalog) -> Vec<Target<'a>> {
    let operation = request.operation;
    let top = Map::read(request.tree).ok();
    let is_statement = operation.concern() == Concern::Statements;
    let read_action = match operation.concern() {
        Concern::Statements => SELECT,
        Concern::Parts => Operation::GetItem.name(),
        Concern::Table | Concern::Stream | Concern::Account => operation.name(),
    };
    let read =
        |get: &'a Get, members| Target::row(read_action, Usage::Read, &get.table, get.key.bytes.as_bytes(), members);
    let write = |write: &'a Write, members| {
        let action = write_action(operation, write);
        Target::row(action, Usage::Write, &write.table, write.key.bytes.as_bytes(), members)
    };
    let walk = |walk: &'a Walk| {
        let is_scan = operation == Operation::Scan || walk.hashes.start() != walk.hashes.end();
        Target {
            table: &walk.table,
            action: read_action,
            resource: Resource::Rows(walk.source),
            usage: if is_scan { Usage::Scan } else { Usage::Read },
            keys: if is_scan {
                Vec::new()
            } else {
                vec![walk.range.from.as_bytes()]
            },
            members: top.into_iter().collect(),
        }
    };
    // If the request had fewer parts than the plan, no target must get lost.
    let parts = || {
        parts(top, &plan.reply)
            .into_iter()
            .map(Some)
            .chain(std::iter::repeat(None))
    };
    match &plan.work {
        Work::Get(get) => vec![read(get, top)],
        Work::Write(one) => vec![write(one, top)],
        Work::BatchGet(gets) if is_statement => gets.iter().zip(parts()).map(|(get, part)| read(get, part)).collect(),
        Work::BatchWrite(writes) if is_statement => {
            writes.iter().zip(parts()).map(|(one, part)| write(one, part)).collect()
        }
        Work::BatchGet(gets) => by_table(gets.iter().map(|get| read(get, None)), top),
        Work::BatchWrite(writes) => by_table(writes.iter().map(|one| write(one, None)), top),
        Work::TransactGet(gets) => {
            let gets = gets.iter().zip(parts());
            gets.filter_map(|(get, part)| Some(read(get.as_ref().ok()?, part)))
                .collect()
        }
        Work::TransactWrite(transaction) => {
            let writes = transaction.actions.iter().zip(parts());
            writes
                .filter_map(|(one, part)| Some(write(one.as_ref().ok()?, part)))
                .collect()
        }
        Work::Walk(one) => vec![walk(one)],
        Work::Walks(walks) => by_table(walks.iter().map(walk), None),
        Work::Shard(_) | Work::Control(_) | Work::Answer => {
            let target = controlled(request, &plan.work, catalog).map(|(table, resource)| Target {
                table,
                action: operation.name(),
                resource,
                usage: Usage::Control,
                keys: Vec::new(),
                members: top.into_iter().collect(),
            });
            target.into_iter().collect()
        }
    }
}

fn write_action(operation: Operation, write: &Write) -> &'static str {
    let (in_transaction, as_statement) = match write.action {
        Action::Put(_) | Action::Replace(_) | Action::Migrate(_) => (Operation::PutItem.name(), "PartiQLInsert"),
        Action::Update { .. } => (Operation::UpdateItem.name(), "PartiQLUpdate"),
        Action::Delete | Action::Expire { .. } => (Operation::DeleteItem.name(), "PartiQLDelete"),
        Action::Check => ("ConditionCheckItem", SELECT),
    };
    match operation.concern() {
        Concern::Parts => in_transaction,
        Concern::Statements => as_statement,
        Concern::Table | Concern::Stream | Concern::Account => operation.name(),
    }
}

/// The structures in a list of the request; none for another value.
pub(super) fn structures<'a>(list: Option<View<'a>>) -> Vec<Map<'a>> {
    let Some(View::L(list)) = list else { return Vec::new() };
    list.iter()
        .filter_map(|element| structure(element.view().ok()))
        .collect()
}

pub(super) fn structure(value: Option<View<'_>>) -> Option<Map<'_>> {
    match value {
        Some(View::M(members)) => Some(members),
        Some(_) | None => None,
    }
}

pub(super) fn member<'a>(members: Map<'a>, name: &str) -> Option<View<'a>> {
    members.get(name.as_bytes())?.view().ok()
}

/// The structure that is set in a union such as `{"Put": {…}}`.
fn variant<'a>(union: Map<'a>, names: &[&str]) -> Map<'a> {
    let found = names.iter().find_map(|name| structure(member(union, name)));
    found.unwrap_or(union)
}

/// The statements or transaction actions of a request, in the order of the plan's work.
fn parts<'a>(top: Option<Map<'a>>, reply: &Reply) -> Vec<Map<'a>> {
    let list = |name| structures(top.and_then(|top| member(top, name)));
    if let Reply::StatementBatch(batch) = reply {
        // A statement that failed in planning has no work.
        let statements = list("Statements").into_iter().zip(&batch.members);
        let planned = statements.filter(|(_, reply)| !matches!(reply, MemberReply::Failed(_)));
        return planned.map(|(statement, _)| statement).collect();
    }
    let actions = list("TransactItems").into_iter();
    let actions = actions.map(|union| variant(union, &["Get", "Put", "Update", "Delete", "ConditionCheck"]));
    actions.chain(list("TransactStatements")).collect()
}

/// Merges the targets of each table, and adds the table's entries in the `RequestItems` of `batch`.
fn by_table<'a>(targets: impl Iterator<Item = Target<'a>>, batch: Option<Map<'a>>) -> Vec<Target<'a>> {
    let mut merged: Vec<Target<'a>> = Vec::new();
    for target in targets {
        match merged.iter_mut().find(|known| known.table.id == target.table.id) {
            Some(known) => known.keys.extend(target.keys),
            None => merged.push(target),
        }
    }
    let entries = batch.and_then(|batch| structure(member(batch, "RequestItems")));
    for (name, entry) in entries.iter().flat_map(Map::iter) {
        let name = bare_name(std::str::from_utf8(name).unwrap_or_default());
        if let Some(target) = merged.iter_mut().find(|target| target.table.name.as_str() == name) {
            let entry = entry.view().ok();
            let writes = structures(entry).into_iter();
            let writes = writes.map(|union| variant(union, &["PutRequest", "DeleteRequest"]));
            target.members.extend(writes.chain(structure(entry)));
        }
    }
    merged
}

/// The resource of an operation that accesses no items; `None` if it belongs to no existing table.
fn controlled<'a>(request: &Request<'a>, work: &'a Work, catalog: &'a Catalog) -> Option<(&'a Table, Resource)> {
    const TABLE: Resource = Resource::Rows(Source::Table);
    // A later table of the same name has nothing to do with the backups and jobs of an earlier one.
    let existing = |name: &str, uuid: Uuid| catalog.get(name).filter(|table| table.uuid == uuid);
    let backup = |backup: &Backup| {
        let table = existing(backup.table.name.as_str(), backup.table.uuid)?;
        Some((&**table, Resource::Backup(backup.id)))
    };
    let table: &Table = match work {
        Work::Control(Control::Of(table, _)) => table,
        Work::Control(Control::Restore(restore)) => match &restore.source {
            RestoreSource::Table(table, _) => table,
            RestoreSource::Backup(source) => return backup(source),
            // The source region has authorized it.
            RestoreSource::Copy(..) => return None,
        },
        Work::Control(Control::CancelTransfer(id)) => {
            let job = catalog.transfer(*id)?;
            existing(job.table.as_str(), job.uuid)?
        }
        Work::Control(Control::Create(_) | Control::Import(_)) => return None,
        _ => match request.member("BackupArn") {
            Some(arn) => return backup(named_backup(arn, catalog, request.origin).ok()?),
            None => catalog.get(table_named(request.tree)?)?,
        },
    };
    let latest_ms = table.stream.map(|stream| stream.enabled_ms);
    let label_ms = if request.operation.concern() == Concern::Stream {
        // The same lookup as in planning, which accepts more than well-formed ARNs.
        let stream = resource(request.tree).and_then(|arn| catalog.stream(arn));
        stream.map(|stream| stream.label_ms)
    } else {
        // Only operations on policies are about a table's stream. `StreamArn` names a Kinesis destination here.
        let arn = request
            .member("ResourceArn")
            .and_then(|arn| ResourceArn::parse(arn).ok());
        latest_ms.filter(|latest| arn.is_some_and(|arn| arn.part == Part::Stream(&Label(*latest).to_string())))
    };
    let index = request.member("IndexName").and_then(|name| table.global_index(name));
    let resource = match (label_ms, index) {
        (Some(label_ms), _) => Resource::Stream {
            label_ms,
            is_latest: latest_ms == Some(label_ms),
        },
        (None, Some(index)) => Resource::Rows(Source::Global(index.id)),
        (None, None) => TABLE,
    };
    Some((table, resource))
}
