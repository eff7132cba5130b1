//! The checks of the quiescent database, and its destruction.

use super::client::Client;
use super::host::{ROOT, parse_hash};
use super::model::ITEMS;
use super::network::{Call, DELAY_MS_MAX};
use super::workload;
use crate::request::Operation;
use crate::sim::database::client::{list, take_list};
use crate::sim::database::item::{Index, Item, KEYS, key_json};
use crate::sim::database::report::{Checked, ensure, finding};
use crate::sim::database::streams::Contents;
use crate::time::Span;
use serde_json::{Value, json};

/// Long enough for the last item to expire, and for a sweep.
const TTL_WAIT: Span = Span::from_ms(15_000);
const DESTROY_ATTEMPTS_MAX: u32 = 100;

/// Waits for the last delayed message, and for the work that it causes.
async fn settle(client: &Client<'_, '_>) -> Checked {
    client.sleep(Span::from_ms(DELAY_MS_MAX + 1_000)).await;
    client.await_quiescence().await
}

async fn list_shards(client: &mut Client<'_, '_>) -> Checked<Value> {
    let reply = client.call(Call::ListShards, || "ListShards".to_owned()).await?;
    let bytes = reply.map_err(|error| finding!("a request fails", "ListShards: {error}"))?;
    Ok(serde_json::from_slice(&bytes).unwrap_or_default())
}

pub async fn check(mut client: Client<'_, '_>) -> Checked {
    let client = &mut client;
    settle(client).await?;
    // This loads every shard, so that TTL runs on all of them.
    list_shards(client).await?;
    client.sleep(TTL_WAIT).await;
    client.await_quiescence().await?;
    let shards = list_shards(client).await?;
    check_shards(client, list(&shards))?;

    let items = workload::scan(client).await?.unwrap_or_default();
    let expired = items.values().find(|item| item.expires.is_some());
    ensure!(expired.is_none(), "an expired item remains", "{expired:?}");
    let balances = workload::transact_get(client).await?;
    let balances = balances.ok_or_else(|| finding!("a lock remains", "TransactGetItems is canceled"))?;
    let stream = read_stream(client).await?;
    client.model().check(&stream, &items, &balances)?;
    check_indexes(client).await?;
    verify(client).await
}

/// A verification finds no problem, whatever runs beside it.
pub async fn verify(client: &mut Client<'_, '_>) -> Checked {
    match client.call(Call::Verify, || "Verify".to_owned()).await? {
        Ok(bytes) => {
            let findings: Value = serde_json::from_slice(&bytes).unwrap_or_default();
            ensure!(
                findings["problems"] == json!([]),
                "a verification reports a problem",
                "{findings}"
            );
            client.hit("indexes verified");
        }
        Err(error) => {
            ensure!(client.has_faults(), "a request fails", "Verify: {error}");
        }
    }
    Ok(())
}

/// After one shard is restored, a read returns the current item or names that shard. Undoing the restore repairs the database,
/// unless that is a second rollback.
pub async fn check_rollback(mut client: Client<'_, '_>) -> Checked {
    let read_all = async |client: &mut Client<'_, '_>| {
        let mut responses = Vec::new();
        for key in 0..KEYS {
            let body = json!({"TableName": ITEMS, "Key": key_json(key)});
            responses.push(client.send(Operation::GetItem, &body).await?);
        }
        Checked::Ok(responses)
    };
    let expected = read_all(&mut client).await?;
    let before = client.world.host.borrow().bookmarked_revisions();
    let Some(shard) = client.world.host.borrow_mut().restore_bookmark() else {
        return Ok(());
    };
    let names_shard = |message: String| message.contains(&format!("Shard {shard} ")) && message.contains("rolled back");
    let restored = read_all(&mut client).await?;
    for (found, expected) in restored.iter().zip(&expected) {
        if found.as_ref().is_err_and(|error| names_shard(error.to_string())) {
            client.hit("rollback detected");
        } else {
            ensure!(
                found == expected,
                "a rollback is not detected",
                "shard {shard}: {found:?}"
            );
        }
    }
    client.sleep(Span::from_ms(DELAY_MS_MAX)).await;
    let after = client.world.host.borrow().bookmarked_revisions();
    // No shard had seen a lost revision, so none could detect the restore. One has since seen a revision that undoing it loses.
    let is_second_rollback = restored == expected
        && (before.zip(after))
            .is_some_and(|(before, after)| before.seen <= after.loaded && after.seen > before.current);
    client.world.host.borrow_mut().restore_bookmark();
    let found = read_all(&mut client).await?;
    for (found, expected) in found.iter().zip(&expected) {
        ensure!(
            found == expected
                || is_second_rollback && found.as_ref().is_err_and(|error| names_shard(error.to_string())),
            "undoing a restore does not help",
            "shard {shard}, {before:?}, then {after:?}: {found:?}"
        );
    }
    if !is_second_rollback {
        return verify(&mut client).await;
    }
    let reply = client.call(Call::Verify, || "Verify".to_owned()).await?;
    let bytes = reply.map_err(|error| finding!("a request fails", "Verify: {error}"))?;
    let findings: Value = serde_json::from_slice(&bytes).unwrap_or_default();
    for problem in list(&findings["problems"]) {
        ensure!(
            names_shard(problem.to_string()),
            "a verification reports a problem",
            "{findings}"
        );
        client.hit("second rollback");
    }
    Ok(())
}

/// The shards are idle, cover all hashes and have one catalog, and no other object has storage.
fn check_shards(client: &Client<'_, '_>, shards: &[Value]) -> Checked {
    let mut next = Some(0);
    for shard in shards {
        let [first, last] = ["from", "to"].map(|name| shard[name].as_str().and_then(parse_hash));
        ensure!(first == next && next.is_some(), "a hash has no owner", "{shards:?}");
        ensure!(shard["isIdle"] == true, "a shard stays busy", "{shard}");
        next = last.and_then(|last| last.checked_add(1));
        client.hit("shard");
    }
    ensure!(next.is_none(), "a hash has no owner", "{shards:?}");
    let objects = &client.world.host.borrow().objects;
    let catalog = |number| Some(objects.get(number)?.routing()?.catalog);
    for number in objects.keys() {
        let is_listed = shards.iter().any(|shard| shard["number"] == *number);
        ensure!(is_listed, "an orphan shard remains", "{number}");
        ensure!(
            catalog(number) == catalog(&ROOT),
            "a shard lacks the catalog",
            "{number}"
        );
    }
    Ok(())
}

/// Each index equals the projection of the table, and the counts show no rows that a split has left behind.
async fn check_indexes(client: &mut Client<'_, '_>) -> Checked {
    let body = json!({"TableName": ITEMS});
    let items = client
        .pages(Operation::Scan, body.clone(), &[])
        .await?
        .unwrap_or_default();
    let table = client.ok(Operation::DescribeTable, &body).await?["Table"].take();
    ensure!(
        table["ItemCount"] == items.len(),
        "a count is wrong",
        "{} items: {table}",
        items.len()
    );
    for index in Index::ALL {
        let mut described = ["LocalSecondaryIndexes", "GlobalSecondaryIndexes"]
            .iter()
            .flat_map(|name| list(&table[name]));
        let Some(described) = described.find(|described| described["IndexName"] == index.name()) else {
            ensure!(index == Index::GlobalInclude, "an index is missing", "{table}");
            continue;
        };
        let is_active = described.get("IndexStatus").is_none_or(|status| status == "ACTIVE");
        ensure!(is_active, "an index does not become ACTIVE", "{described}");
        let scan = json!({"TableName": ITEMS, "IndexName": index.name()});
        let found = client.pages(Operation::Scan, scan, &[]).await?.unwrap_or_default();
        let expected: Vec<Value> = items.iter().filter_map(|item| index.project(item)).collect();
        let extra = found.iter().find(|entry| !expected.contains(entry));
        let missing = expected.iter().find(|entry| !found.contains(entry));
        ensure!(
            extra.or(missing).is_none() && found.len() == expected.len(),
            "an index differs from its table",
            "{index:?} has {extra:?} and lacks {missing:?}"
        );
        ensure!(
            described["ItemCount"] == found.len(),
            "a count is wrong",
            "{} entries: {described}",
            found.len()
        );
    }
    Ok(())
}

/// The shards of the stream; none if the request fails.
async fn stream_shards(client: &mut Client<'_, '_>) -> Checked<Vec<Value>> {
    let (mut body, mut shards) = (json!({"StreamArn": client.model().stream_arn}), Vec::new());
    while let Ok(mut response) = client.request(Operation::DescribeStream, &body, &[]).await? {
        let description = &mut response["StreamDescription"];
        shards.append(&mut take_list(description, "Shards"));
        match description.get("LastEvaluatedShardId") {
            Some(last) => body["ExclusiveStartShardId"] = last.clone(),
            None => break,
        }
    }
    Ok(shards)
}

/// The records of a stream shard, up to the first request that fails.
async fn stream_records(client: &mut Client<'_, '_>, shard: &Value) -> Checked<Vec<Value>> {
    let arn = client.model().stream_arn.clone();
    let body = json!({"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"});
    let response = client.request(Operation::GetShardIterator, &body, &[]).await?;
    let (mut iterator, mut records) = (response.unwrap_or_default()["ShardIterator"].take(), Vec::new());
    while !iterator.is_null() {
        let body = json!({"ShardIterator": iterator, "Limit": 20});
        let mut page = client
            .request(Operation::GetRecords, &body, &[])
            .await?
            .unwrap_or_default();
        if list(&page["Records"]).is_empty() {
            break;
        }
        records.append(&mut take_list(&mut page, "Records"));
        iterator = page["NextShardIterator"].take();
    }
    Ok(records)
}

/// Reads one stream shard during the run. Its records must still be there at the end.
pub async fn sample_stream(client: &mut Client<'_, '_>) -> Checked {
    let shards = stream_shards(client).await?;
    if let Some(shard) = client.dice.choose(shards) {
        let records = stream_records(client, &shard).await?;
        client.model().delivered.extend(records);
    }
    Ok(())
}

async fn read_stream(client: &mut Client<'_, '_>) -> Checked<Contents> {
    let mut contents = Contents::default();
    for shard in stream_shards(client).await? {
        contents.add_shard(&shard)?;
        for record in stream_records(client, &shard).await? {
            contents.add(&record, shard["ShardId"].as_str().unwrap_or_default())?;
            if record.get("userIdentity").is_some() {
                client.hit("expiry");
            }
            let is_same = |other: &Value| other["eventID"] == record["eventID"] && *other == record;
            client.model().delivered.retain(|delivered| !is_same(delivered));
        }
    }
    let changed = client.model().delivered.pop();
    ensure!(
        changed.is_none(),
        "a stream record changes or disappears",
        "{changed:?}"
    );
    Ok(contents)
}

/// Starts splits with large items, and destroys the database during them.
pub async fn destroy(mut client: Client<'_, '_>) -> Checked {
    for _ in 0..client.dice.below(6) {
        let item = Item {
            id: 1,
            expires: None,
            padding: client.world.scenario.item_bytes as usize * 2,
        };
        let body = json!({"TableName": ITEMS, "Item": item.json(client.dice.below(KEYS))});
        drop(client.send(Operation::PutItem, &body).await?);
    }
    for _ in 0..DESTROY_ATTEMPTS_MAX {
        let is_done = client.call(Call::Destroy, || "Destroy".to_owned()).await?.is_ok();
        if is_done || !client.world.host.borrow().objects.contains_key(&ROOT) {
            client.hit("database destroyed");
            return Ok(());
        }
        client.sleep(Span::from_ms(5_000)).await;
    }
    Err(finding!("a request fails", "Destroy"))
}

/// Destroys the database after half of the actions.
pub async fn destroy_early(client: Client<'_, '_>) -> Checked {
    while client.model().actions < client.world.scenario.actions / 2 {
        client.sleep(Span::from_ms(100)).await;
    }
    destroy(client).await
}

pub async fn check_erased(client: Client<'_, '_>) -> Checked {
    settle(&client).await?;
    let objects = &client.world.host.borrow().objects;
    ensure!(
        objects.is_empty(),
        "storage remains after destroy",
        "{:?}",
        objects.keys()
    );
    Ok(())
}
