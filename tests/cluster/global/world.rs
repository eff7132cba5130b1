//! A host for several stored regions, in which the test decides what is delivered and what is stored.

use crate::door::{START, json};
use crate::journal::Owner;
use serde_json::Value;
use snowglobe::cluster::{Network, Ticket};
use snowglobe::error::Error;
use snowglobe::executor::Response;
use snowglobe::global::Batch;
use snowglobe::region::{ClockStart, Region, RegionOptions};
use snowglobe::request::Operation;
use snowglobe::table::Origin;
use snowglobe::time::{Span, Time};
use std::collections::VecDeque;

pub const NAMES: [&str; 3] = ["eu-west-1", "eu-west-2", "eu-central-1"];
pub const A: usize = 0;
pub const B: usize = 1;
pub const C: usize = 2;

pub const TABLE: &str = r#"{"TableName":"Things","BillingMode":"PAY_PER_REQUEST",
    "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}],"KeySchema":[{"AttributeName":"id","KeyType":"HASH"}]}"#;

const TICK: Span = Span::from_ms(10);

pub struct Site {
    pub owner: Owner,
    pub is_open: bool,
    /// While false, nothing is stored.
    pub stores: bool,
    /// While true, batches from and to this region wait.
    pub is_cut: bool,
    responses: Vec<(Ticket, Result<Value, Error>)>,
}

pub struct World {
    pub sites: Vec<Site>,
    pub now: Time,
    /// Between regions.
    pub latency: Span,
    /// Within each region, from the next opening on.
    pub network: Network,
    pub lost: i32,
    in_flight: VecDeque<(usize, usize, Time, Batch)>,
}

fn options(site: usize, network: Network, start: Time) -> RegionOptions {
    RegionOptions {
        origin: Origin::new(NAMES[site], "000000000000"),
        seed: site as u64,
        network,
        clock: ClockStart {
            start,
            goes_on: false,
            ..ClockStart::default()
        },
        ..RegionOptions::default()
    }
}

impl World {
    /// Three regions. The first has the table.
    pub fn new() -> Self {
        let site = |site| Site {
            owner: Owner::new(options(site, Network::default(), START)),
            is_open: true,
            stores: true,
            is_cut: false,
            responses: Vec::new(),
        };
        let mut world = World {
            sites: [A, B, C].map(site).into(),
            now: START,
            latency: Span::ZERO,
            network: Network::default(),
            lost: 0,
            in_flight: VecDeque::new(),
        };
        world.join();
        world.ok(A, Operation::CreateTable, TABLE);
        world
    }

    /// With an eventually consistent replica in B.
    pub fn eventual() -> Self {
        let mut world = World::new();
        world.update_replica(A, "Create", B);
        world
    }

    /// With a STRONG table in all three.
    pub fn strong() -> Self {
        let mut world = World::new();
        let updates =
            r#""ReplicaUpdates":[{"Create":{"RegionName":"eu-west-2"}},{"Create":{"RegionName":"eu-central-1"}}]"#;
        world.update(A, &format!(r#""MultiRegionConsistency":"STRONG",{updates}"#));
        world
    }

    /// With a STRONG table in A and B, whose witness is C.
    pub fn witnessed() -> Self {
        let mut world = World::new();
        let updates = r#""ReplicaUpdates":[{"Create":{"RegionName":"eu-west-2"}}],
            "GlobalTableWitnessUpdates":[{"Create":{"RegionName":"eu-central-1"}}]"#;
        world.update(A, &format!(r#""MultiRegionConsistency":"STRONG",{updates}"#));
        world
    }

    fn open(&self) -> Vec<usize> {
        (0..self.sites.len()).filter(|site| self.sites[*site].is_open).collect()
    }

    pub fn region(&mut self, site: usize) -> &mut Region {
        &mut self.sites[site].owner.door.region
    }

    fn pair(&mut self, one: usize, other: usize) -> [&mut Region; 2] {
        let sites = self.sites.get_disjoint_mut([one, other]).unwrap();
        sites.map(|site| &mut site.owner.door.region)
    }

    fn join(&mut self) {
        let open = self.open();
        for site in &open {
            self.region(*site).executor.mark_persisted();
            if *site != open[0] {
                let [region, first] = self.pair(*site, open[0]);
                region.global.join(&first.global);
            }
        }
        self.run();
    }

    /// Loses everything that is not stored, and opens these regions at the time `now`.
    pub fn crash(&mut self, open: &[usize]) {
        self.in_flight.clear();
        for (number, site) in self.sites.iter_mut().enumerate() {
            (site.is_open, site.stores, site.is_cut) = (open.contains(&number), true, false);
            site.responses.clear();
            if site.is_open {
                site.owner = site.owner.reopen(options(number, self.network, self.now));
            }
        }
        self.join();
    }

    /// Does everything that takes no time.
    pub fn run(&mut self) {
        while self.coordinate() | self.store() | self.deliver() {}
        if self.sites.iter().all(|site| site.is_open) {
            let backlogs = [A, B, C].map(|site| {
                let region = self.region(site);
                region.global.backlog(&mut region.executor)
            });
            let in_flight = self.in_flight.iter().map(|(.., batch)| batch.oldest());
            let horizon = in_flight.chain(backlogs).min().unwrap();
            for site in [A, B, C] {
                self.region(site).global.forget_versions(horizon);
            }
        }
    }

    fn coordinate(&mut self) -> bool {
        let (now, open) = (self.now, self.open());
        for site in &open {
            self.region(*site).settle_global(now);
            for other in open.iter().filter(|other| *other != site) {
                let [local, remote] = self.pair(*site, *other);
                local.coordinate(now, remote);
            }
        }
        let due = open.iter().filter(|site| {
            let region = self.region(**site);
            region.global.needs_coordination(&region.executor)
        });
        due.count() > 0
    }

    fn store(&mut self) -> bool {
        let mut has_stored = false;
        for site in self.sites.iter_mut().filter(|site| site.is_open && site.stores) {
            let region = &mut site.owner.door.region;
            let mark = region.global.storage_mark(&mut region.executor);
            site.owner.save();
            if let Some(mark) = mark {
                site.owner.door.region.global.mark_stored(mark);
                has_stored = true;
            }
        }
        has_stored
    }

    fn deliver(&mut self) -> bool {
        let (now, open) = (self.now, self.open());
        for from in &open {
            for to in open.iter().filter(|to| *to != from) {
                let sender = &mut self.sites[*from].owner.door.region;
                while let Some(batch) = sender.global.take_batch(&mut sender.executor, NAMES[*to]) {
                    self.in_flight.push_back((*from, *to, now + self.latency, batch));
                }
            }
        }
        let mut has_delivered = false;
        for (from, to, due, batch) in std::mem::take(&mut self.in_flight) {
            let is_behind = self.in_flight.iter().any(|other| (other.0, other.1) == (from, to));
            if now < due || is_behind || self.sites[from].is_cut || self.sites[to].is_cut {
                self.in_flight.push_back((from, to, due, batch));
            } else {
                self.lost += self.region(to).receive_batch(now, &batch);
                has_delivered = true;
            }
        }
        has_delivered
    }

    /// How many rows a region has sent that are not delivered.
    pub fn rows_in_flight(&self, from: usize) -> usize {
        let sent = self.in_flight.iter().filter(|message| message.0 == from);
        sent.map(|(.., batch)| batch.rows()).sum()
    }

    pub fn advance_ms(&mut self, ms: u64) {
        let end = self.now + Span::from_ms(ms);
        while self.now < end {
            self.now = end.min(self.now + TICK);
            self.run();
        }
    }

    /// Sends a request, and does not wait for its response.
    pub fn begin(&mut self, site: usize, operation: Operation, body: &str) -> Response {
        let door = &mut self.sites[site].owner.door;
        door.now = self.now;
        door.begin(operation, body)
    }

    pub fn finish(&mut self, site: usize, answer: Response) -> Result<Value, Error> {
        self.run();
        let ticket = match answer {
            Response::Done(tree) => return Ok(json(&tree)),
            Response::Failed(error) => return Err(error),
            Response::Pending(ticket) => ticket,
        };
        for _ in 0..2_000 {
            let Site { owner, responses, .. } = &mut self.sites[site];
            while let Some((ticket, result)) = owner.door.region.next_completion() {
                responses.push((ticket, result.map(|tree| json(&tree))));
            }
            if let Some(at) = responses.iter().position(|response| response.0 == ticket) {
                return responses.remove(at).1;
            }
            self.advance_ms(10);
        }
        panic!("the request gets no response");
    }

    pub fn call(&mut self, site: usize, operation: Operation, body: &str) -> Result<Value, Error> {
        let answer = self.begin(site, operation, body);
        self.finish(site, answer)
    }

    pub fn ok(&mut self, site: usize, operation: Operation, body: &str) -> Value {
        self.call(site, operation, body)
            .unwrap_or_else(|error| panic!("{body}: {error}"))
    }

    pub fn update(&mut self, site: usize, fields: &str) {
        self.ok(
            site,
            Operation::UpdateTable,
            &format!(r#"{{"TableName":"Things",{fields}}}"#),
        );
    }

    pub fn update_replica(&mut self, site: usize, action: &str, region: usize) {
        let region = NAMES[region];
        self.update(
            site,
            &format!(r#""ReplicaUpdates":[{{"{action}":{{"RegionName":"{region}"}}}}]"#),
        );
    }

    pub fn put(&mut self, site: usize, id: &str, value: u32) {
        self.ok(site, Operation::PutItem, &put(id, value));
    }

    /// The value of an item, by a consistent read.
    pub fn get(&mut self, site: usize, id: &str) -> Option<u32> {
        let response = self.ok(site, Operation::GetItem, &get(id));
        response["Item"]["v"]["N"].as_str().map(|value| value.parse().unwrap())
    }

    /// The table's description; null if the region has no table.
    pub fn describe(&mut self, site: usize) -> Value {
        let response = self.call(site, Operation::DescribeTable, r#"{"TableName":"Things"}"#);
        response.map_or(Value::Null, |response| response["Table"].clone())
    }

    /// The regions that a table lists as active replicas.
    pub fn replicas(&mut self, site: usize) -> Vec<usize> {
        let table = self.describe(site);
        let replicas = table["Replicas"].as_array().cloned().unwrap_or_default();
        assert!(
            replicas.iter().all(|replica| replica["ReplicaStatus"] == "ACTIVE"),
            "{table}"
        );
        let is_listed = |site: &usize| replicas.iter().any(|replica| replica["RegionName"] == NAMES[*site]);
        [A, B, C].into_iter().filter(is_listed).collect()
    }
}

pub fn put(id: &str, value: u32) -> String {
    format!(r#"{{"TableName":"Things","Item":{{"id":{{"S":"{id}"}},"v":{{"N":"{value}"}}}}}}"#)
}

pub fn get(id: &str) -> String {
    format!(r#"{{"TableName":"Things","Key":{{"id":{{"S":"{id}"}}}},"ConsistentRead":true}}"#)
}
