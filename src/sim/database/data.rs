//! The data-plane workload: reads, writes and transactions, and what their responses mean for the model.

use super::client::{Response, list};
use super::item::{Item, KEYS, KEYS_PER_COLLECTION, Key, key_json, parse_key};
use super::model::{ItemWrite, Setting, TableNumber, Transaction};
use super::register::{Outcome, WriteId};
use super::report::{Checked, ensure, finding};
use super::run::{Request, Run};
use super::timeline::{Tick, Window, seconds};
use crate::error::Error;
use crate::limits::TOKEN_LIFE_MS;
use crate::request::Operation;
use crate::time::Span;
use serde_json::{Value, json};
use std::ops::Range;

/// A retry is sent only while its token is certain to be valid when it arrives.
const RETRY_PERIOD: Span = Span::from_ms(TOKEN_LIFE_MS - 120_000);

pub(super) enum DataRequest {
    /// The first attempt of a write, or a retry of a transaction that is known not to have been applied.
    Write { id: WriteId, writes: Vec<ItemWrite> },
    /// A retry of a transaction that was applied or may have been: its failure says nothing about the earlier attempt.
    Retry { id: WriteId, writes: Vec<ItemWrite> },
    Read {
        table: TableNumber,
        keys: Vec<Key>,
        is_consistent: bool,
    },
}

/// Draws up to `count` writes to different items that have no write in flight.
fn draw_writes(run: &mut Run<'_>, id: WriteId, count: u64) -> Vec<ItemWrite> {
    let mut writes: Vec<ItemWrite> = Vec::new();
    for _ in 0..count {
        let Some(table) = run.dice.choose(run.model.existing()) else {
            break;
        };
        let key = run.dice.below(KEYS);
        let lifetime = run.dice.pick([10, 100, 100_000]);
        let expires = seconds(run.timeline.now()) + run.dice.below(lifetime) - 2;
        let padding_max = if run.profile.has_large_items { 40_000 } else { 40 };
        let item = Item {
            id,
            expires: run.dice.one_in(5).then_some(expires),
            padding: run.dice.below(padding_max) as usize,
        };
        let value = (!run.dice.one_in(6)).then_some(item);
        let is_repeated = writes.iter().any(|write| (write.table, write.key) == (table, key));
        if !is_repeated && run.model.tables[table].item(key).open().is_none() {
            writes.push(ItemWrite { table, key, value });
        }
    }
    writes
}

fn send_writes(run: &mut Run<'_>, id: WriteId, writes: Vec<ItemWrite>, operation: Operation, body: &Value) -> Checked {
    let tick = run.timeline.tick();
    for write in &writes {
        let register = run.model.tables[write.table].item_mut(write.key);
        register.invoke(id, write.value, tick);
    }
    run.send(tick, operation, body, Request::Data(DataRequest::Write { id, writes }))
}

/// A write as an operation, as the name of a transaction's action, and as the parameters of either.
fn action(run: &Run<'_>, write: ItemWrite, is_update: bool) -> (Operation, &'static str, Value) {
    let table = run.model.tables[write.table].name;
    match write.value {
        None => (
            Operation::DeleteItem,
            "Delete",
            json!({"TableName": table, "Key": key_json(write.key)}),
        ),
        Some(item) if is_update => (Operation::UpdateItem, "Update", item.update(table, write.key)),
        Some(item) => (
            Operation::PutItem,
            "Put",
            json!({"TableName": table, "Item": item.json(write.key)}),
        ),
    }
}

pub(super) fn write(run: &mut Run<'_>) -> Checked {
    let id = run.new_id();
    let writes = draw_writes(run, id, 1);
    let Some(write) = writes.first() else { return Ok(()) };
    let is_update = run.dice.one_in(3);
    let (operation, _, mut body) = action(run, *write, is_update);
    if run.dice.one_in(8) {
        body["ConditionExpression"] = json!("attribute_exists(pk)");
    }
    send_writes(run, id, writes, operation, &body)
}

pub(super) fn batch_write(run: &mut Run<'_>) -> Checked {
    let id = run.new_id();
    let writes = draw_writes(run, id, 10);
    send_batch(run, id, writes)
}

/// Puts small items. No write may be in flight.
pub(super) fn put_all(run: &mut Run<'_>, table: TableNumber, keys: Range<Key>) -> Checked {
    let id = run.new_id();
    let value = Some(Item {
        id,
        expires: None,
        padding: 0,
    });
    send_batch(run, id, keys.map(|key| ItemWrite { table, key, value }).collect())
}

fn send_batch(run: &mut Run<'_>, id: WriteId, writes: Vec<ItemWrite>) -> Checked {
    if writes.is_empty() {
        return Ok(());
    }
    let mut tables = json!({});
    for write in &writes {
        let requests = &mut tables[run.model.tables[write.table].name];
        let request = match write.value {
            Some(item) => json!({"PutRequest": {"Item": item.json(write.key)}}),
            None => json!({"DeleteRequest": {"Key": key_json(write.key)}}),
        };
        *requests = list(requests).iter().cloned().chain([request]).collect();
    }
    let body = json!({"RequestItems": tables});
    send_writes(run, id, writes, Operation::BatchWriteItem, &body)
}

pub(super) fn transact(run: &mut Run<'_>) -> Checked {
    let id = run.new_id();
    let mut writes = draw_writes(run, id, 4);
    // The first action is an update that never expires, so a read of it tells whether the transaction was applied.
    let Some(first) = writes.first_mut() else { return Ok(()) };
    first.value = Some(Item {
        id,
        expires: None,
        padding: 0,
    });
    let mut actions = Vec::new();
    for write in &writes {
        let is_update = actions.is_empty() || run.dice.one_in(2);
        let (_, name, mut parameters) = action(run, *write, is_update);
        if run.dice.one_in(16) {
            parameters["ConditionExpression"] = json!("attribute_exists(pk)");
        }
        actions.push(json!({name: parameters}));
    }
    let mut body = json!({"TransactItems": actions});
    let has_token = !run.dice.one_in(4);
    if has_token {
        body["ClientRequestToken"] = json!(format!("token-{id}"));
    }
    let transaction = Transaction {
        writes: writes.clone(),
        retry: has_token.then(|| body.clone()),
    };
    run.model.transactions.insert(id, transaction);
    send_writes(run, id, writes, Operation::TransactWriteItems, &body)
}

/// Sends one of the latest transactions again with its token, whatever became of it.
pub(super) fn retry_transaction(run: &mut Run<'_>) -> Checked {
    retry_one_of(run, 4, RETRY_PERIOD)
}

/// The time at which the token of the latest transaction that has one was sent.
pub(super) fn latest_token(run: &Run<'_>) -> Option<Tick> {
    let (id, transaction) = run
        .model
        .transactions
        .iter()
        .rfind(|(_, transaction)| transaction.retry.is_some())?;
    let write = transaction.writes.first()?;
    Some(run.model.tables[write.table].item(write.key).version(*id)?.invoked)
}

/// Retries one of the `latest` transactions, unless it was sent longer than `period` ago.
pub(super) fn retry_one_of(run: &mut Run<'_>, latest: usize, period: Span) -> Checked {
    let is_in_flight = |id: WriteId| {
        run.in_flight.values().any(|(request, _)| match request {
            Request::Data(DataRequest::Write { id: sent, .. } | DataRequest::Retry { id: sent, .. }) => *sent == id,
            Request::Data(DataRequest::Read { .. }) | Request::Control(_) => false,
        })
    };
    let retryable = run.model.transactions.iter().rev().filter_map(|(id, transaction)| {
        let has_tables = (transaction.writes.iter()).all(|write| run.model.tables[write.table].exists());
        let body = (transaction.retry.as_ref()).filter(|_| has_tables && !is_in_flight(*id))?;
        Some((*id, &transaction.writes, body))
    });
    let Some((id, writes, body)) = run.dice.choose(retryable.take(latest)) else {
        return Ok(());
    };
    let (writes, body) = (writes.clone(), body.clone());
    let register = |write: &ItemWrite| run.model.tables[write.table].item(write.key);
    match register(&writes[0]).version(id).copied() {
        None if writes.iter().all(|write| register(write).open().is_none()) => {
            run.coverage.hit("retry of a transaction that was not applied");
            // An item that may have expired does not show that by itself.
            for write in &writes {
                run.model.tables[write.table].item_mut(write.key).withdraw(id);
            }
            send_writes(run, id, writes, Operation::TransactWriteItems, &body)
        }
        Some(attempt) if run.timeline.age(attempt.invoked) < period => {
            (run.coverage).hit_if(
                run.timeline.age(attempt.invoked) > RETRY_PERIOD,
                "retry just before its token expires",
            );
            (run.coverage).hit_if(attempt.invoked < run.opened, "retry of a transaction after a restart");
            let (tick, request) = (run.timeline.tick(), DataRequest::Retry { id, writes });
            run.send(tick, Operation::TransactWriteItems, &body, Request::Data(request))
        }
        Some(_) | None => Ok(()),
    }
}

pub(super) fn read(run: &mut Run<'_>) -> Checked {
    let Some(table) = run.dice.choose(run.model.existing()) else {
        return Ok(());
    };
    let (name, key) = (run.model.tables[table].name, run.dice.below(KEYS));
    let is_consistent = !run.dice.one_in(4);
    let (operation, keys, mut body) = match run.dice.below(8) {
        0 => (Operation::Scan, 0..KEYS, json!({})),
        1 | 2 => {
            let first = key - key % KEYS_PER_COLLECTION;
            let values = json!({":pk": key_json(key)["pk"]});
            let body = json!({"KeyConditionExpression": "pk = :pk", "ExpressionAttributeValues": values});
            (Operation::Query, first..first + KEYS_PER_COLLECTION, body)
        }
        _ => (Operation::GetItem, key..key + 1, json!({"Key": key_json(key)})),
    };
    body["TableName"] = json!(name);
    body["ConsistentRead"] = json!(is_consistent);
    let request = DataRequest::Read {
        table,
        keys: keys.collect(),
        is_consistent,
    };
    let tick = run.timeline.tick();
    run.send(tick, operation, &body, Request::Data(request))
}

pub(super) fn receive(run: &mut Run<'_>, request: DataRequest, window: Window, response: &Response) -> Checked {
    match request {
        DataRequest::Write { id, writes } => {
            let outcome = outcome(run, writes.iter().map(|write| write.table), window, response)?;
            if let (Err(Error::ConditionalCheckFailedException { .. }), [write]) = (response, &writes[..]) {
                resolve(run, id, *write, outcome, window.end)?;
                return check_read(run, write.table, write.key, None, window);
            }
            for write in writes {
                let outcome = match response {
                    Ok(body) if is_unprocessed(run, write, body) => Outcome::Unknown,
                    Ok(_) | Err(_) => outcome,
                };
                resolve(run, id, write, outcome, window.end)?;
            }
        }
        DataRequest::Retry { id, writes } => {
            if outcome(run, writes.iter().map(|write| write.table), window, response)? == Outcome::Applied {
                for write in writes {
                    resolve(run, id, write, Outcome::Applied, window.end)?;
                }
            }
        }
        DataRequest::Read {
            table,
            keys,
            is_consistent,
        } => {
            outcome(run, [table].into_iter(), window, response)?;
            let Ok(body) = response else { return Ok(()) };
            let items = match body.get("Item") {
                Some(item) => Item::parse_all(std::slice::from_ref(item))?,
                None => Item::parse_all(list(&body["Items"]))?,
            };
            let start = if is_consistent { window.start } else { 0 };
            for key in keys {
                check_read(run, table, key, items.get(&key).copied(), Window { start, ..window })?;
            }
        }
    }
    Ok(())
}

fn is_unprocessed(run: &Run<'_>, write: ItemWrite, response: &Value) -> bool {
    let requests = list(&response["UnprocessedItems"][run.model.tables[write.table].name]);
    let mut keys =
        (requests.iter()).flat_map(|request| [&request["PutRequest"]["Item"], &request["DeleteRequest"]["Key"]]);
    keys.any(|key| !key.is_null() && parse_key(key) == Ok(write.key))
}

fn resolve(run: &mut Run<'_>, id: WriteId, write: ItemWrite, outcome: Outcome, tick: Tick) -> Checked {
    let register = run.model.tables[write.table].item_mut(write.key);
    ensure!(
        register.resolve(id, outcome, tick),
        "a rejected write was visible",
        "{write:?}"
    );
    run.coverage
        .hit_if(outcome == Outcome::Unknown, "write with an unknown outcome");
    Ok(())
}

fn check_read(run: &mut Run<'_>, table: TableNumber, key: Key, read: Option<Item>, window: Window) -> Checked {
    let table = &mut run.model.tables[table];
    let explains = table.explanation(read, seconds(run.timeline.now()), &run.timeline);
    ensure!(
        table.item_mut(key).read(window, explains),
        "a read is not linearizable",
        "{} key {key} is {read:?} in {window:?}; possible: {:?}",
        table.name,
        table.item(key).candidates(window).collect::<Vec<_>>()
    );
    Ok(())
}

/// Classifies a response, and rejects errors that the workload gives no cause for.
fn outcome(
    run: &mut Run<'_>,
    mut tables: impl Iterator<Item = TableNumber>,
    window: Window,
    response: &Response,
) -> Checked<Outcome> {
    match response {
        Ok(_) => {
            tables.for_each(|table| run.model.tables[table].is_usable = true);
            Ok(Outcome::Applied)
        }
        Err(Error::InternalServerError) => Ok(Outcome::Unknown),
        Err(Error::ResourceNotFoundException(_)) => {
            let may_be_missing = |table: TableNumber| {
                let table = &run.model.tables[table];
                !table.is_usable || table.setting(Setting::Exists).may_be(0, window)
            };
            ensure!(
                tables.any(may_be_missing),
                "an existing table is not found",
                "{window:?}"
            );
            // A write may have been committed just before its table was deleted.
            Ok(if window.end > window.start + 1 {
                Outcome::Unknown
            } else {
                Outcome::Rejected
            })
        }
        Err(
            Error::ConditionalCheckFailedException { .. }
            | Error::TransactionCanceledException { .. }
            | Error::TransactionConflictException
            | Error::TransactionInProgressException
            | Error::ServiceUnavailable(_)
            | Error::ProvisionedThroughputExceededException { .. }
            | Error::ThrottlingException { .. },
        ) => Ok(Outcome::Rejected),
        Err(error) => Err(finding!("a valid request is rejected", "{window:?}: {error}")),
    }
}
