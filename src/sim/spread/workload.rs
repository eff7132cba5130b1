//! The actions of the clients, and the checks of their responses.

use super::audit;
use super::client::{Client, body_of};
use super::model::{ACCOUNT_COUNT, ACCOUNTS, ITEMS, Transfer, fate_of, id_of};
use crate::error::Error;
use crate::request::Operation;
use crate::sim::database::client::{list, take_list};
use crate::sim::database::item::{
    Index, Item, Items, KEYS, KEYS_PER_COLLECTION, Key, key_json, number, parse_key, parse_number, table_definition,
};
use crate::sim::database::report::{Checked, ensure};
use crate::sim::history::{Act, Fate};
use crate::time::Span;
use serde_json::{Value, json};

const CONFLICT: &str = "TransactionConflictException";
const CONDITION_FAILED: &str = "ConditionalCheckFailedException";
const CANCELED: &str = "TransactionCanceledException";
const IN_PROGRESS: &str = "TransactionInProgressException";
const NOT_FOUND: &str = "ResourceNotFoundException";
const INVALID: &str = "ValidationException";

/// A retry reaches its shard well within the ten minutes of its token.
const RETRY_WINDOW: Span = Span::from_ms(240_000);

#[derive(Clone, Copy, Debug)]
pub enum Action {
    Write,
    Get,
    BatchGet,
    BatchWrite,
    Select,
    Statements,
    Query,
    Scan,
    Transfer,
    Replay,
    TransactGet,
    ReadStream,
    ToggleIndex,
    ScratchTable,
    Verify,
    Bookmark,
}

/// With their usual weights.
pub const ACTIONS: [(Action, u64); 16] = [
    (Action::Write, 10),
    (Action::Get, 8),
    (Action::BatchGet, 3),
    (Action::BatchWrite, 6),
    (Action::Select, 2),
    (Action::Statements, 4),
    (Action::Query, 5),
    (Action::Scan, 1),
    (Action::Transfer, 18),
    (Action::Replay, 5),
    (Action::TransactGet, 6),
    (Action::ReadStream, 1),
    (Action::ToggleIndex, 2),
    (Action::ScratchTable, 2),
    (Action::Verify, 1),
    (Action::Bookmark, 2),
];

pub async fn create_tables(mut client: Client<'_, '_>) -> Checked {
    let mut items = table_definition(ITEMS, &[Index::Local, Index::GlobalAll], false);
    items["StreamSpecification"] = json!({"StreamEnabled": true, "StreamViewType": "NEW_AND_OLD_IMAGES"});
    let created = client.ok(Operation::CreateTable, &items).await?;
    client.model().stream_arn = created["TableDescription"]["LatestStreamArn"].clone();
    client
        .ok(Operation::CreateTable, &table_definition(ACCOUNTS, &[], false))
        .await?;
    let ttl = json!({"TableName": ITEMS, "TimeToLiveSpecification": {"Enabled": true, "AttributeName": "expires"}});
    client.ok(Operation::UpdateTimeToLive, &ttl).await.map(drop)
}

/// Executes actions until the clients together have executed those of the scenario.
pub async fn run(mut client: Client<'_, '_>, actions: &[(Action, u64)]) -> Checked {
    let client = &mut client;
    while client.model().actions < client.world.scenario.actions {
        client.model().actions += 1;
        // Every run writes, whichever actions it has left out.
        let action = client.dice.weighted(actions).filter(|_| !client.dice.one_in(5));
        match action.unwrap_or(Action::Write) {
            Action::Write => write(client).await?,
            Action::Get => get(client).await?,
            Action::BatchGet => batch_get(client).await?,
            Action::BatchWrite => batch_write(client).await?,
            Action::Select => select(client).await?,
            Action::Statements => statements(client).await?,
            Action::Query => query(client).await?,
            Action::Scan => drop(scan(client).await?),
            Action::Transfer => transfer(client).await?,
            Action::Replay => replay(client).await?,
            Action::TransactGet => drop(transact_get(client).await?),
            Action::ReadStream => audit::sample_stream(client).await?,
            Action::ToggleIndex => toggle_index(client).await?,
            Action::ScratchTable => scratch_table(client).await?,
            Action::Verify => audit::verify(client).await?,
            Action::Bookmark => client.world.host.borrow_mut().take_bookmark(),
        }
        let pause_ms = if client.dice.one_in(30) {
            5_000
        } else {
            client.world.profile.pause_ms
        };
        let pause = Span::from_micros(client.dice.below(pause_ms * 1_000));
        client.sleep(pause).await;
    }
    Ok(())
}

/// Between one and `count_max` different keys.
fn draw_keys(client: &mut Client<'_, '_>, count_max: u64) -> Vec<Key> {
    let (first, stride) = (client.dice.below(KEYS), client.dice.pick([1, 5, 7, 11]));
    (0..=client.dice.below(count_max))
        .map(|at| (first + at * stride) % KEYS)
        .collect()
}

fn draw_item(client: &mut Client<'_, '_>) -> Item {
    let (world, mut model) = (client.world, client.model());
    let expires = world.profile.has_ttl && client.dice.one_in(3);
    model.last_id += 1;
    Item {
        id: model.last_id,
        expires: expires.then(|| client.now().whole_ms() / 1_000 + client.dice.below(4)),
        padding: (world.scenario.item_bytes * model.actions / world.scenario.actions) as usize,
    }
}

fn with_capacity(mut body: Value) -> Value {
    body["ReturnConsumedCapacity"] = json!("INDEXES");
    body
}

/// A Put or an Update of an item, or a Delete. Returns its name, its parameters, and the id that its condition requires.
fn draw_write(client: &mut Client<'_, '_>, key: Key, item: Option<Item>) -> (&'static str, Value, Option<Option<u64>>) {
    let (name, mut body) = match item {
        Some(item) if client.dice.one_in(3) => ("Put", json!({"TableName": ITEMS, "Item": item.json(key)})),
        Some(item) => ("Update", item.update(ITEMS, key)),
        None => ("Delete", json!({"TableName": ITEMS, "Key": key_json(key)})),
    };
    let mut model = client.model();
    let condition = client.dice.one_in(4).then(|| model.latest.get(&key).copied().flatten());
    if let Some(expected) = condition {
        body["ConditionExpression"] = json!(expected.map_or("attribute_not_exists(id)", |_| "id = :expected"));
        if let Some(id) = expected {
            body["ExpressionAttributeValues"][":expected"] = number(id);
        }
        body["ReturnValuesOnConditionCheckFailure"] = json!("ALL_OLD");
        model.conditions.extend(item.map(|item| (item.id, expected)));
    }
    (name, body, condition)
}

async fn write(client: &mut Client<'_, '_>) -> Checked {
    let key = client.dice.below(KEYS);
    let item = (!client.dice.one_in(8)).then(|| draw_item(client));
    let (name, mut body, condition) = draw_write(client, key, item);
    body["ReturnValues"] = json!("ALL_OLD");
    body["ReturnItemCollectionMetrics"] = json!("SIZE");
    let operation = match name {
        "Put" => Operation::PutItem,
        "Update" => Operation::UpdateItem,
        _ => Operation::DeleteItem,
    };
    let act = client.model().begin(true, &[(key, id_of(item))]);
    let response = client
        .request(operation, &with_capacity(body), &[CONFLICT, CONDITION_FAILED])
        .await?;
    let mut model = client.model();
    match &response {
        Ok(response) => {
            let old = id_of(Item::parse_optional(response.get("Attributes"))?);
            ensure!(
                condition.is_none_or(|id| id == old),
                "a write ignores its condition",
                "{item:?}"
            );
            model.replace(act, key, old, id_of(item));
        }
        Err(Error::ConditionalCheckFailedException { .. }) => {
            let old = id_of(Item::parse_optional(body_of(&response).get("Item"))?);
            ensure!(
                condition.is_some_and(|id| id != old),
                "a true condition fails",
                "{item:?}"
            );
            model.see(act, key, old);
        }
        Err(_) => {}
    }
    model.end(act, fate_of(&response));
    Ok(())
}

/// Ends a strongly consistent read of `keys`. An item that does not change meanwhile must be returned exactly once.
fn end_read(client: &Client<'_, '_>, act: Act, keys: &[Key], found: &[Value]) -> Checked<Items> {
    let (items, mut model) = (Item::parse_all(found)?, client.model());
    ensure!(
        items.keys().all(|key| keys.contains(key)),
        "a read returns another item",
        "{keys:?}: {items:?}"
    );
    keys.iter()
        .for_each(|key| model.see(act, *key, id_of(items.get(key).copied())));
    model.end(act, Fate::Done);
    Ok(items)
}

async fn get(client: &mut Client<'_, '_>) -> Checked {
    let (key, act) = (client.dice.below(KEYS), client.model().begin(false, &[]));
    let body = with_capacity(json!({"TableName": ITEMS, "Key": key_json(key), "ConsistentRead": true}));
    if let Ok(response) = client.request(Operation::GetItem, &body, &[]).await? {
        end_read(client, act, &[key], response.get("Item").cloned().as_slice())?;
    }
    Ok(())
}

async fn batch_get(client: &mut Client<'_, '_>) -> Checked {
    let (mut keys, act) = (draw_keys(client, 6), client.model().begin(false, &[]));
    let requested: Vec<Value> = keys.iter().copied().map(key_json).collect();
    let body = with_capacity(json!({"RequestItems": {ITEMS: {"Keys": requested, "ConsistentRead": true}}}));
    if let Ok(response) = client.request(Operation::BatchGetItem, &body, &[]).await? {
        keys.retain(|key| !list(&response["UnprocessedKeys"][ITEMS]["Keys"]).contains(&key_json(*key)));
        end_read(client, act, &keys, list(&response["Responses"][ITEMS]))?;
    }
    Ok(())
}

async fn batch_write(client: &mut Client<'_, '_>) -> Checked {
    let (mut requests, mut puts) = (Vec::new(), Vec::new());
    for key in draw_keys(client, 5) {
        let item = (!client.dice.one_in(8)).then(|| draw_item(client));
        // A delete stays in doubt, because the response does not say which version it has deleted.
        let act = client.model().begin(true, &[(key, id_of(item))]);
        puts.extend(item.map(|_| (act, requests.len())));
        requests.push(match item {
            Some(item) => json!({"PutRequest": {"Item": item.json(key)}}),
            None => json!({"DeleteRequest": {"Key": key_json(key)}}),
        });
    }
    let body = with_capacity(json!({"RequestItems": {ITEMS: requests}, "ReturnItemCollectionMetrics": "SIZE"}));
    if let Ok(response) = client.request(Operation::BatchWriteItem, &body, &[CONFLICT]).await? {
        let unprocessed = list(&response["UnprocessedItems"][ITEMS]);
        for (act, _) in puts.into_iter().filter(|(_, at)| !unprocessed.contains(&requests[*at])) {
            client.model().end(act, Fate::Done);
        }
    }
    Ok(())
}

fn collection_of(key: Key) -> impl Iterator<Item = Key> {
    (0..KEYS).filter(move |other| other / KEYS_PER_COLLECTION == key / KEYS_PER_COLLECTION)
}

/// A PartiQL SELECT of several item collections.
async fn select(client: &mut Client<'_, '_>) -> Checked {
    let firsts = [0, 6, 14].map(|offset| offset + 2 * client.dice.below(3));
    let act = client.model().begin(false, &[]);
    let body = with_capacity(json!({
        "Statement": format!("SELECT * FROM {ITEMS} WHERE pk IN [?, ?, ?]"),
        "Parameters": firsts.map(|key| key_json(key)["pk"].take()),
        "ConsistentRead": true,
    }));
    if let Ok(response) = client.request(Operation::ExecuteStatement, &body, &[]).await? {
        let keys: Vec<Key> = firsts.into_iter().flat_map(collection_of).collect();
        end_read(client, act, &keys, list(&response["Items"]))?;
    }
    Ok(())
}

/// A batch of PartiQL updates, which other shards execute as compare-and-sets.
async fn statements(client: &mut Client<'_, '_>) -> Checked {
    let (mut statements, mut acts) = (Vec::new(), Vec::new());
    for key in draw_keys(client, 4) {
        let (item, mut text, mut parameters) = (draw_item(client), format!("UPDATE {ITEMS}"), Vec::new());
        for (name, value) in item.attributes() {
            text += &value
                .as_ref()
                .map_or(format!(" REMOVE {name}"), |_| format!(" SET {name} = ?"));
            parameters.extend(value);
        }
        text += " WHERE pk = ? AND sk = ?";
        parameters.extend([key_json(key)["pk"].take(), number(key)]);
        let mut model = client.model();
        if let Some(expected) = model
            .latest
            .get(&key)
            .copied()
            .flatten()
            .filter(|_| client.dice.one_in(2))
        {
            text += " AND id = ?";
            parameters.push(number(expected));
            model.conditions.insert(item.id, Some(expected));
        }
        statements.push(json!({"Statement": text, "Parameters": parameters}));
        acts.push(model.begin(true, &[(key, Some(item.id))]));
    }
    let body = with_capacity(json!({"Statements": statements}));
    if let Ok(response) = client.request(Operation::BatchExecuteStatement, &body, &[]).await? {
        for (act, result) in acts.into_iter().zip(list(&response["Responses"])) {
            let code = result["Error"]["Code"].as_str();
            ensure!(code != Some("ValidationError"), "a request fails", "{body}: {result}");
            let fate = match code {
                None => Fate::Done,
                Some("InternalServerError") => Fate::Unknown,
                Some(_) => Fate::Refused,
            };
            client.model().end(act, fate);
        }
    }
    Ok(())
}

async fn query(client: &mut Client<'_, '_>) -> Checked {
    let index = client.dice.choose(Index::ALL).filter(|_| !client.dice.one_in(4));
    let (key, global) = (client.dice.below(KEYS), index.filter(|index| *index != Index::Local));
    let value = global.map_or(
        key_json(key)["pk"].take(),
        |_| json!({"S": format!("k{}", 1 + key % 6)}),
    );
    let mut body = with_capacity(json!({
        "TableName": ITEMS,
        "KeyConditionExpression": format!("{} = :key", global.map_or("pk", Index::name)),
        "ExpressionAttributeValues": {":key": value},
        "ConsistentRead": global.is_none(),
        "ScanIndexForward": client.dice.one_in(2),
        "Limit": 1 + client.dice.below(4),
    }));
    if let Some(index) = index {
        body["IndexName"] = json!(index.name());
        client.await_indexes().await?;
    }
    let act = client.model().begin(false, &[]);
    let expected: &[&str] = if index == Some(Index::GlobalInclude) {
        &[INVALID, NOT_FOUND]
    } else {
        &[]
    };
    let Some(found) = client.pages(Operation::Query, body, expected).await? else {
        return Ok(());
    };
    if index.is_none() {
        return end_read(client, act, &collection_of(key).collect::<Vec<_>>(), &found).map(drop);
    }
    // An item may move within an index between two pages, so only the entries that are returned are checked.
    let mut model = client.model();
    for entry in &found {
        let (key, id) = (parse_key(entry)?, parse_number(&entry["id"]));
        match global {
            Some(_) => model.see_stale(act, key, id),
            None => model.see(act, key, id),
        }
    }
    model.end(act, Fate::Done);
    Ok(())
}

/// Scans all segments of the table. `None` if that fails.
pub async fn scan(client: &mut Client<'_, '_>) -> Checked<Option<Items>> {
    let (segments, limit) = (1 + client.dice.below(3), client.dice.pick([3, 8, 100]));
    let (act, mut found) = (client.model().begin(false, &[]), Vec::new());
    for segment in 0..segments {
        let body = json!({
            "TableName": ITEMS, "ConsistentRead": true, "Limit": limit, "Segment": segment, "TotalSegments": segments,
        });
        match client.pages(Operation::Scan, with_capacity(body), &[]).await? {
            Some(items) => found.extend(items),
            None => return Ok(None),
        }
    }
    end_read(client, act, &(0..KEYS).collect::<Vec<_>>(), &found).map(Some)
}

fn account_key(account: usize) -> Value {
    json!({"pk": {"S": format!("account{account}")}, "sk": number(0)})
}

/// Moves an amount between two accounts and writes items, in one transaction. With a token, it is retried while it is in doubt.
async fn transfer(client: &mut Client<'_, '_>) -> Checked {
    let count = ACCOUNT_COUNT as u64;
    let (from, amount) = (client.dice.below(count), 1 + client.dice.below(1_000) as i64);
    let to = (from + 1 + client.dice.below(count - 1)) % count;
    let amounts = [(from as usize, -amount), (to as usize, amount)];
    let update = |(account, amount): (usize, i64)| {
        json!({"Update": {
            "TableName": ACCOUNTS,
            "Key": account_key(account),
            "UpdateExpression": "ADD balance :amount",
            "ExpressionAttributeValues": {":amount": {"N": amount.to_string()}},
        }})
    };
    let (mut actions, mut writes) = (amounts.map(update).to_vec(), Vec::new());
    for key in draw_keys(client, 2) {
        let item = draw_item(client);
        let (name, body, _) = draw_write(client, key, Some(item));
        actions.insert(
            client.dice.below(actions.len() as u64 + 1) as usize,
            json!({name: body}),
        );
        writes.push((key, Some(item.id)));
    }
    let item = client.model().last_id;
    client.model().transfers.push(Transfer { item, amounts });
    let mut body = with_capacity(json!({"TransactItems": actions, "ReturnItemCollectionMetrics": "SIZE"}));
    let has_token = client.dice.one_in(2);
    if has_token {
        body["ClientRequestToken"] = json!(format!("token-{item}"));
    }
    let (act, sent, mut fate) = (client.model().begin(true, &writes), client.now(), Fate::Refused);
    for _ in 0..4 {
        let response = client
            .request(Operation::TransactWriteItems, &body, &[CANCELED, IN_PROGRESS])
            .await?;
        // An earlier attempt that is in doubt may still commit after this one has failed.
        fate = Some(fate_of(&response))
            .filter(|new| *new != Fate::Refused)
            .unwrap_or(fate);
        if fate != Fate::Unknown || !has_token || client.now() > sent + RETRY_WINDOW {
            break;
        }
        client.hit("retry of a transaction in doubt");
    }
    let mut model = client.model();
    model.end(act, fate);
    if fate == Fate::Done {
        writes.iter().for_each(|(key, id)| model.confirm(*key, *id, false));
        model.latest.extend(writes);
        model.replayable.extend(has_token.then_some((sent, body)));
    }
    Ok(())
}

/// Repeats a committed transaction, which must be neither evaluated nor applied again.
async fn replay(client: &mut Client<'_, '_>) -> Checked {
    let body = {
        let (model, now) = (client.model(), client.now());
        let recent = model.replayable.iter().filter(|(sent, _)| now < *sent + RETRY_WINDOW);
        client.dice.choose(recent).map(|(_, body)| body.clone())
    };
    if let Some(body) = body {
        client.hit("retry of a committed transaction");
        drop(
            client
                .request(Operation::TransactWriteItems, &body, &[IN_PROGRESS])
                .await?,
        );
    }
    Ok(())
}

/// Reads all balances and some items. `None` if that fails.
pub async fn transact_get(client: &mut Client<'_, '_>) -> Checked<Option<Vec<i64>>> {
    let (keys, act) = (draw_keys(client, 3), client.model().begin(true, &[]));
    let accounts = (0..ACCOUNT_COUNT).map(|account| (ACCOUNTS, account_key(account)));
    let gets = keys.iter().map(|key| (ITEMS, key_json(*key))).chain(accounts);
    let gets: Vec<Value> = gets
        .map(|(table, key)| json!({"Get": {"TableName": table, "Key": key}}))
        .collect();
    let body = with_capacity(json!({"TransactItems": gets}));
    let Ok(mut response) = client.request(Operation::TransactGetItems, &body, &[CANCELED]).await? else {
        return Ok(None);
    };
    let mut items = take_list(&mut response, "Responses");
    let balance = |account: Value| account["Item"]["balance"]["N"].as_str()?.parse().ok();
    let accounts = items.split_off(keys.len().min(items.len())).into_iter();
    let balances: Vec<i64> = accounts.map(|account| balance(account).unwrap_or(0)).collect();
    ensure!(
        balances.iter().sum::<i64>() == 0,
        "a read sees part of a transfer",
        "{balances:?}"
    );
    let found: Vec<Value> = items.iter().filter_map(|item| item.get("Item").cloned()).collect();
    end_read(client, act, &keys, &found)?;
    Ok(Some(balances))
}

async fn toggle_index(client: &mut Client<'_, '_>) -> Checked {
    let (index, mut body) = (Index::GlobalInclude, json!({"TableName": ITEMS}));
    client.await_indexes().await?;
    let Ok(described) = client.request(Operation::DescribeTable, &body, &[]).await? else {
        return Ok(());
    };
    if list(&described["Table"]["GlobalSecondaryIndexes"]).len() > 1 {
        body["GlobalSecondaryIndexUpdates"] = json!([{"Delete": {"IndexName": index.name()}}]);
    } else {
        body["GlobalSecondaryIndexUpdates"] = json!([{"Create": index.definition(false)}]);
        body["AttributeDefinitions"] = json!([index.attribute_definition()]);
    }
    // Another client may be changing it too.
    let expected = [INVALID, NOT_FOUND, "ResourceInUseException", "LimitExceededException"];
    if client.request(Operation::UpdateTable, &body, &expected).await?.is_ok() {
        client.hit("GSI created or deleted");
    }
    Ok(())
}

/// Polls DescribeTable after a change with an unknown outcome, as AWS's waiters do. Returns whether the table becomes ACTIVE, or gone.
async fn await_table(client: &mut Client<'_, '_>, table: &Value, exists: bool) -> Checked<bool> {
    for _ in 0..4 {
        match client.request(Operation::DescribeTable, table, &[NOT_FOUND]).await? {
            Ok(described) if described["Table"]["TableStatus"] == "ACTIVE" => return Ok(exists),
            Ok(_) => client.hit("table in transition"),
            Err(error) if error.name() == NOT_FOUND => return Ok(!exists),
            Err(_) => {}
        }
    }
    Ok(false)
}

/// Creates, fills and deletes a table. Each change must be in effect on all shards once it is acknowledged, or DescribeTable shows it.
async fn scratch_table(client: &mut Client<'_, '_>) -> Checked {
    let (item, free_name) = (draw_item(client), client.model().free_name.take());
    let name = free_name.unwrap_or(format!("scratch{}", item.id));
    let (definition, table) = (
        table_definition(&name, &[Index::GlobalAll], false),
        json!({"TableName": name}),
    );
    if client.request(Operation::CreateTable, &definition, &[]).await?.is_err()
        && !await_table(client, &table, true).await?
    {
        return Ok(());
    }
    let (keys, mut written) = (draw_keys(client, 4), Vec::new());
    for key in &keys {
        let put = json!({"TableName": name, "Item": item.json(*key)});
        written.extend(
            client
                .request(Operation::PutItem, &put, &[])
                .await?
                .map(|_| item.json(*key)),
        );
    }
    let scan = json!({"TableName": name, "ConsistentRead": true});
    if let Some(found) = client.pages(Operation::Scan, scan, &[]).await? {
        let is_own = |found: &Value| keys.iter().any(|key| *found == item.json(*key));
        let is_exact = written.iter().all(|item| found.contains(item)) && found.iter().all(is_own);
        ensure!(is_exact, "a new table has other items than were written", "{found:?}");
    }
    client.await_indexes().await?;
    if client.request(Operation::DeleteTable, &table, &[]).await?.is_ok() || await_table(client, &table, false).await? {
        let get = json!({"TableName": name, "Key": key_json(client.dice.below(KEYS))});
        let response = client.request(Operation::GetItem, &get, &[NOT_FOUND]).await?;
        ensure!(response.is_err(), "a deleted table is read", "{name}");
        client.hit("table deleted");
        // A write in doubt could arrive in the next table of that name.
        client.model().free_name = (written.len() == keys.len()).then_some(name);
    }
    Ok(())
}
