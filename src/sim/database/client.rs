//! Sends JSON requests to a region, and reads a private copy of a region for the checks.

use super::report::{Checked, ensure, finding};
use super::storage::Disk;
use crate::cluster::{Network, Ticket};
use crate::error::Error;
use crate::executor;
use crate::region::Region;
use crate::request::{Operation, tree, wire};
use crate::time::{Span, Time};
use serde_json::{Value, json};

pub(in crate::sim) type Response = Result<Value, Error>;

/// What a call returned.
pub(in crate::sim) enum Sent {
    Done(Response),
    Pending(Ticket),
}

pub(in crate::sim) fn send(region: &mut Region, now: Time, operation: Operation, body: &Value) -> Sent {
    let tree = match body.get("IsRegional") {
        // The package's own parameter for auto scaling is not part of the HTTP protocol.
        Some(_) => tree::encode(body).map_err(|_| Error::InternalFailure),
        None => wire::read_body(operation, body.to_string().as_bytes()),
    };
    match tree.map_or_else(executor::Response::Failed, |tree| region.call(now, operation, &tree)) {
        executor::Response::Done(tree) => Sent::Done(decode(Ok(tree))),
        executor::Response::Failed(error) => Sent::Done(Err(error)),
        executor::Response::Pending(ticket) => Sent::Pending(ticket),
    }
}

pub(in crate::sim) fn decode(result: Result<Vec<u8>, Error>) -> Response {
    let mut body = Vec::new();
    wire::write_body(&result?, &mut body).map_err(|_| Error::InternalFailure)?;
    serde_json::from_slice(&body).map_err(|_| Error::InternalFailure)
}

/// The elements of a JSON array; none if it is missing.
pub(in crate::sim) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Removes the elements of a JSON array from a response.
pub(in crate::sim) fn take_list(response: &mut Value, field: &str) -> Vec<Value> {
    match response.get_mut(field).map(Value::take) {
        Some(Value::Array(elements)) => elements,
        _ => Vec::new(),
    }
}

/// A request that takes longer hangs.
pub(in crate::sim) const REQUEST_TIMEOUT: Span = Span::from_ms(120_000);

/// A private copy of a region without latency. Its clock stands still while it is read, and reading it does not change the run.
pub(in crate::sim) struct Probe {
    pub region: Region,
    disk: Disk,
}

impl Probe {
    pub fn new(mut region: Region, disk: &Disk) -> Self {
        disk.unstall(&mut region);
        region.cluster_mut().set_network(Network::default());
        let disk = disk.clone();
        Probe { region, disk }
    }

    /// A probe of a copy of this region.
    pub fn sibling(&self, region: Region) -> Probe {
        Probe::new(region, &self.disk)
    }

    fn step(&mut self, now: Time) {
        self.region.step(now);
        self.disk.unstall(&mut self.region);
    }

    pub fn wait(&mut self, span: Span) {
        self.step(self.region.now() + span);
    }

    pub fn call(&mut self, operation: Operation, body: &Value) -> Checked<Response> {
        let start = self.region.now();
        let sent = send(&mut self.region, start, operation, body);
        self.disk.unstall(&mut self.region);
        let ticket = match sent {
            Sent::Done(response) => return Ok(response),
            Sent::Pending(ticket) => ticket,
        };
        loop {
            while let Some((completed, result)) = self.region.next_completion() {
                if completed == ticket {
                    return Ok(decode(result));
                }
            }
            let next = self.region.next_deadline().unwrap_or(Time::MAX);
            ensure!(
                next < start + REQUEST_TIMEOUT,
                "a request hangs",
                "{operation:?} {body}"
            );
            self.step(next);
        }
    }

    /// A request that must succeed.
    pub fn ok(&mut self, operation: Operation, body: &Value) -> Checked<Value> {
        let response = self.call(operation, body)?;
        response.map_err(|error| finding!("a healthy database rejects a request", "{operation:?} {body}: {error}"))
    }

    /// The description of a table, if it exists.
    pub fn describe(&mut self, table: &str) -> Checked<Option<Value>> {
        match self.call(Operation::DescribeTable, &json!({"TableName": table}))? {
            Ok(mut response) => Ok(Some(response["Table"].take())),
            Err(Error::ResourceNotFoundException(_)) => Ok(None),
            Err(error) => Err(finding!("a healthy database rejects a request", "{table}: {error}")),
        }
    }

    /// Waits until a new table is ACTIVE, and describes it.
    pub fn await_active(&mut self, table: &str) -> Checked<Value> {
        for _ in 0..120 {
            match self.describe(table)? {
                Some(description) if description["TableStatus"] == "ACTIVE" => return Ok(description),
                Some(_) | None => self.wait(Span::from_ms(1_000)),
            }
        }
        Err(finding!("a table does not become ACTIVE", "{table}"))
    }

    /// All items of a table or an index.
    pub fn scan(&mut self, table: &str, index: Option<&str>) -> Checked<Vec<Value>> {
        let mut request = match index {
            Some(index) => json!({"TableName": table, "IndexName": index, "Limit": 16}),
            None => json!({"TableName": table, "ConsistentRead": true, "Limit": 16}),
        };
        let mut items = Vec::new();
        loop {
            let mut page = self.ok(Operation::Scan, &request)?;
            items.append(&mut take_list(&mut page, "Items"));
            match page.get_mut("LastEvaluatedKey") {
                Some(key) => request["ExclusiveStartKey"] = key.take(),
                None => return Ok(items),
            }
        }
    }
}
