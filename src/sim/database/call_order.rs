//! Checks the scheduler against a region in memory, which executes the same requests in call order.
//!
//! No request is awaited. Rounds complete in random order, fail, or stay in flight, while commits, checkpoints and splits continue.

use super::client::{self, Probe, Response, Sent};
use super::dice::Dice;
use super::node::{Node, corrupt};
use super::report::{Checked, Coverage, Scenario, ensure, finding};
use crate::cluster::Ticket;
use crate::database::Job;
use crate::error::Error;
use crate::executor::{HostMemory, MemoryEstimate};
use crate::region::{Region, RegionOptions};
use crate::request::Operation;
use crate::runs::{Cache, Round, Sizes};
use crate::time::Time;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::rc::Rc;

const TABLES: [&str; 2] = ["Left", "Right"];
const PARTITION_KEYS: u64 = 8;
const SORT_KEYS: u64 = 6;

/// Never full. Its size limits only the reads and writes that are loading.
#[derive(Debug)]
struct Memory(u64);

impl HostMemory for Memory {
    fn has_free(&self, _: MemoryEstimate) -> bool {
        true
    }
    fn limit_bytes(&self) -> u64 {
        self.0
    }
}

struct Call {
    /// `None` for a marker, whose response is the contents of a fork.
    request: Option<(Operation, Value)>,
    response: Option<Response>,
    /// Whether a round has failed while it was pending.
    has_failed_read: bool,
}

struct Run<'s> {
    scenario: &'s Scenario,
    options: RegionOptions,
    dice: Dice,
    node: Node,
    calls: Vec<Call>,
    /// The position of each pending call.
    pending: BTreeMap<Ticket, usize>,
    rounds: Vec<Rc<Round>>,
    /// The table contents after each trial recovery.
    recovered: Vec<Value>,
    coverage: Coverage,
}

/// Runs a scenario.
///
/// # Errors
/// The first check that fails.
pub fn run_call_order(scenario: &Scenario) -> Checked<Coverage> {
    let mut dice = Dice::new(scenario.seed, 0);
    let (block_bytes, segment_bytes) = dice.pick([(1, 256), (128, 1_024), (512, 8_192)]);
    let options = RegionOptions {
        seed: scenario.seed,
        partitions: dice.pick([1, 3]),
        is_paced: true,
        memory: Rc::new(Memory(dice.pick([1, 2 << 20, u64::MAX]))),
        cache: Some(Cache::new(
            dice.pick([0, 4_000, 20_000]),
            Sizes {
                block_bytes,
                segment_bytes,
            },
        )),
        ..RegionOptions::default()
    };
    let (rounds_per_step, has_failures) = (dice.pick([2, 4, 12]), dice.one_in(2));
    let mut run = Run {
        scenario,
        node: Node::new(options.clone()),
        options,
        dice,
        calls: Vec::new(),
        pending: BTreeMap::new(),
        rounds: Vec::new(),
        recovered: Vec::new(),
        coverage: Coverage::default(),
    };
    run.fill()?;
    for step in &scenario.steps.0 {
        run.dice = Dice::new(scenario.seed, *step);
        run.step()?;
        for _ in 0..run.dice.below(rounds_per_step) {
            let fails = has_failures && run.dice.one_in(20);
            run.complete_round(fails)?;
        }
    }
    run.mark()?;
    while run.complete_round(false)? {}
    ensure!(run.pending.is_empty(), "a request hangs", "{:?}", run.pending);
    run.compare()?;
    Ok(run.coverage)
}

impl Run<'_> {
    fn fill(&mut self) -> Checked {
        for table in TABLES {
            self.send(Operation::CreateTable, definition(table));
            for number in 0..PARTITION_KEYS * SORT_KEYS {
                let item = item(number, &mut self.dice);
                self.send(Operation::PutItem, json!({ "TableName": table, "Item": item }));
            }
        }
        self.store()
    }

    fn store(&mut self) -> Checked {
        self.node.wanted = Some(self.dice.pick([Job::Checkpoint, Job::Checkpoint, Job::Compact]));
        self.node.flush(0, &mut self.dice, &mut self.coverage)?;
        while self.node.step_checkpoint(&mut self.coverage)? {}
        Ok(())
    }

    fn step(&mut self) -> Checked {
        let region = &mut self.node.database.region;
        match self.dice.below(40) {
            0..3 => {
                self.coverage
                    .hit_if(!region.scheduler.is_empty(), "checkpoint beside queued writes");
                self.store()?;
                let recovered = self.node.storage.recover(self.options.clone()).map_err(corrupt)?;
                self.recovered
                    .push(contents(&mut self.node.probe_of(recovered.region))?);
            }
            3 => self.mark()?,
            4 => {
                let is_cancelled = self
                    .dice
                    .choose(self.pending.keys())
                    .is_some_and(|ticket| region.cancel(*ticket));
                self.coverage.hit_if(is_cancelled, "cancelled write");
            }
            5 => {
                if let Some(partition) = self.dice.partition(region.cluster()) {
                    self.coverage
                        .hit_if(region.cluster_mut().split(partition).is_ok(), "split");
                    region.step(Time::default());
                }
            }
            _ => {
                let (operation, body) = request(&mut self.dice);
                self.send(operation, body);
            }
        }
        self.collect()
    }

    fn send(&mut self, operation: Operation, body: Value) {
        self.scenario
            .log(|| format!("call {}: {operation:?} {body}", self.calls.len()));
        let region = &mut self.node.database.region;
        let response = match client::send(region, Time::default(), operation, &body) {
            Sent::Done(response) => {
                self.coverage
                    .hit_if(!region.scheduler.is_empty(), "read that overtakes a write");
                Some(response)
            }
            Sent::Pending(ticket) => self.pending.insert(ticket, self.calls.len()).and(None),
        };
        self.calls.push(Call {
            request: Some((operation, body)),
            response,
            has_failed_read: false,
        });
    }

    fn mark(&mut self) -> Checked {
        let response = match self.node.database.region.push_marker() {
            Some(ticket) => self.pending.insert(ticket, self.calls.len()).and(None),
            None => Some(Ok(contents(&mut self.node.probe())?)),
        };
        self.calls.push(Call {
            request: None,
            response,
            has_failed_read: false,
        });
        Ok(())
    }

    /// Returns false if no round is in flight.
    fn complete_round(&mut self, fails: bool) -> Checked<bool> {
        self.collect()?;
        let Some(at) = self.dice.choose(0..self.rounds.len()) else {
            return Ok(false);
        };
        let round = self.rounds.swap_remove(at);
        if fails {
            for read in &round.reads {
                round.supply(read, &[], false);
            }
            self.coverage.hit("failed read");
            for at in self.pending.values() {
                self.calls
                    .get_mut(*at)
                    .into_iter()
                    .for_each(|call| call.has_failed_read = true);
            }
        } else {
            self.node.storage.disk.supply(&round);
        }
        self.node.database.resume(&round);
        self.collect().map(|()| true)
    }

    fn collect(&mut self) -> Checked {
        let mut is_paused = true;
        while is_paused {
            is_paused = self.node.database.region.run_queued();
            self.rounds
                .extend(std::iter::from_fn(|| self.node.database.next_round()));
            while let Some((ticket, result)) = self.node.database.region.next_completion() {
                let call = self.pending.remove(&ticket).and_then(|at| self.calls.get_mut(at));
                let call = call.ok_or_else(|| finding!("a request completes twice", "{ticket:?}"))?;
                call.response = Some(match call.request {
                    Some(_) => client::decode(result),
                    None => Ok(contents(&mut self.node.probe())?),
                });
            }
        }
        Ok(())
    }

    /// Replays the calls that have not failed for a read or been cancelled.
    fn compare(&mut self) -> Checked {
        let mut reference = self.node.probe_of(Region::new(RegionOptions {
            cache: None,
            ..self.options.clone()
        }));
        let mut recovered = self.recovered.iter().peekable();
        let filled = TABLES.len() * (1 + PARTITION_KEYS * SORT_KEYS) as usize;
        for (at, call) in self.calls.iter().enumerate() {
            let Call { request, response, .. } = call;
            let has_no_effect = match response {
                Some(Err(Error::Unreadable { .. })) => self.coverage.count("failed read") > 0,
                Some(Err(Error::InternalServerError)) => self.coverage.count("cancelled write") > 0,
                Some(_) | None => false,
            };
            let expected = match request {
                _ if has_no_effect => continue,
                Some((operation, body)) => reference.call(*operation, body)?,
                None => Ok(contents(&mut reference)?),
            };
            let is_estimate = match (response, &expected) {
                (Some(Ok(own)), Ok(expected)) => call.has_failed_read && without_sizes(own) == without_sizes(expected),
                _ => false,
            };
            ensure!(
                response.as_ref() == Some(&expected) || is_estimate,
                "a result is not that of call order",
                "call {at}, {request:?}: {response:?} instead of {expected:?}"
            );
            if at + 1 >= filled && recovered.peek().is_some() && !request.as_ref().is_some_and(|(own, _)| own.is_read())
            {
                let state = contents(&mut reference)?;
                while recovered.next_if(|found| **found == state).is_some() {}
            }
        }
        ensure!(
            recovered.peek().is_none(),
            "a crash keeps no prefix",
            "{:?}",
            recovered.peek()
        );
        Ok(())
    }
}

/// A table's description estimates these if it cannot read the block at a partition boundary.
fn without_sizes(value: &Value) -> Value {
    let is_size = |name: &str| ["ItemCount", "TableSizeBytes", "IndexSizeBytes"].contains(&name);
    match value {
        Value::Object(members) => (members.iter().filter(|(name, _)| !is_size(name)))
            .map(|(name, member)| (name.clone(), without_sizes(member)))
            .collect(),
        Value::Array(items) => items.iter().map(without_sizes).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => value.clone(),
    }
}

fn contents(probe: &mut Probe) -> Checked<Value> {
    let scan = |table| {
        let page = probe.call(
            Operation::Scan,
            &json!({ "TableName": table, "ProjectionExpression": "v" }),
        )?;
        page.map_err(|error| finding!("a scan fails", "{error}"))
    };
    TABLES.into_iter().map(scan).collect()
}

fn definition(table: &str) -> Value {
    let schema = |hash, range| json!([{ "AttributeName": hash, "KeyType": "HASH" }, { "AttributeName": range, "KeyType": "RANGE" }]);
    let index = |name, hash| json!([{ "IndexName": name, "KeySchema": schema(hash, "v"), "Projection": { "ProjectionType": "ALL" } }]);
    let attributes = ["p", "s", "g", "v"].map(|name| json!({ "AttributeName": name, "AttributeType": "N" }));
    json!({
        "TableName": table,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": attributes,
        "KeySchema": schema("p", "s"),
        "GlobalSecondaryIndexes": index("Global", "g"),
        "LocalSecondaryIndexes": index("Local", "p"),
    })
}

fn number(value: u64) -> Value {
    json!({ "N": value.to_string() })
}

fn key(at: u64) -> Value {
    json!({ "p": number(at % PARTITION_KEYS), "s": number(at / PARTITION_KEYS % SORT_KEYS) })
}

fn item(at: u64, dice: &mut Dice) -> Value {
    with(
        key(at),
        json!({ "g": number(dice.below(3)), "v": number(dice.below(1 << 30)) }),
    )
}

fn with(mut object: Value, more: Value) -> Value {
    if let (Value::Object(own), Value::Object(more)) = (&mut object, more) {
        own.extend(more);
    }
    object
}

fn request(dice: &mut Dice) -> (Operation, Value) {
    let (table, at) = (dice.pick(TABLES), dice.below(PARTITION_KEYS * SORT_KEYS));
    let (keys, limit) = ([at, at + 7, at + 20], 1 + dice.below(30));
    let keyed = |table, at| json!({ "TableName": table, "Key": key(at) });
    let add = json!({ "UpdateExpression": "ADD v :v", "ConditionExpression": "attribute_exists(v)", "ExpressionAttributeValues": { ":v": number(limit) } });
    let old = json!({ "ReturnValues": "ALL_OLD" });
    let page = json!({ "TableName": table, "Limit": limit });
    let is_forward = dice.one_in(2);
    let query = |condition, values| {
        let own = json!({ "KeyConditionExpression": condition, "ExpressionAttributeValues": values, "ScanIndexForward": is_forward });
        with(page.clone(), own)
    };
    let hash = number(at % PARTITION_KEYS);
    let (operation, body) = match dice.below(34) {
        0..4 => (
            Operation::PutItem,
            with(json!({ "TableName": table, "Item": item(at, dice) }), old),
        ),
        4..7 => (Operation::UpdateItem, with(with(keyed(table, at), add), old)),
        7..9 => (Operation::DeleteItem, with(keyed(table, at), old)),
        9..11 => {
            let puts = keys.map(|at| json!({ "PutRequest": { "Item": item(at, dice) } }));
            (Operation::BatchWriteItem, json!({ "RequestItems": { table: puts } }))
        }
        11..13 => {
            let updates = keys.map(|at| json!({ "Update": with(keyed(dice.pick(TABLES), at), add.clone()) }));
            (Operation::TransactWriteItems, json!({ "TransactItems": updates }))
        }
        13..18 => (Operation::GetItem, keyed(table, at)),
        18..20 => (
            Operation::BatchGetItem,
            json!({ "RequestItems": { table: { "Keys": keys.map(key) } } }),
        ),
        20..22 => {
            let gets = keys.map(|at| json!({ "Get": keyed(dice.pick(TABLES), at) }));
            (Operation::TransactGetItems, json!({ "TransactItems": gets }))
        }
        22..25 => (
            Operation::Query,
            query("p = :p AND s < :s", json!({ ":p": hash, ":s": number(limit % 8) })),
        ),
        25 => (
            Operation::Query,
            with(query("p = :p", json!({ ":p": hash })), json!({ "IndexName": "Local" })),
        ),
        26 => (
            Operation::Query,
            with(
                query("g = :g", json!({ ":g": number(at % 3) })),
                json!({ "IndexName": "Global" }),
            ),
        ),
        27 => (Operation::Scan, with(page, json!({ "ExclusiveStartKey": key(at) }))),
        28..30 => (
            Operation::Scan,
            with(page, json!({ "Segment": at % 4, "TotalSegments": 4 })),
        ),
        30..32 => {
            let statement = format!(
                "SELECT * FROM \"{table}\" WHERE p IN {:?}",
                keys.map(|at| at % PARTITION_KEYS)
            );
            (
                Operation::ExecuteStatement,
                json!({ "Statement": statement, "Limit": limit }),
            )
        }
        32 => return (Operation::DescribeTable, json!({ "TableName": table })),
        _ => {
            return (
                Operation::UpdateTable,
                json!({ "TableName": table, "DeletionProtectionEnabled": is_forward }),
            );
        }
    };
    (operation, with(body, json!({ "ReturnConsumedCapacity": "INDEXES" })))
}
