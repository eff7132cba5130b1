//! The entry points of a restore from an archive, into one region or the root of a spread database.

use super::{Database, Freshness};
use crate::cluster::Network;
use crate::cluster::fill::Command;
use crate::error::Error;
use crate::executor::{CallResult, Caller, InputKind, MemoryEstimate, Request};
use crate::region::Region;
use crate::request::Operation;
use crate::request::policy::Environment;
use crate::shard::Input;
use crate::time::Time;

impl Database {
    /// Writes rows: see [`crate::executor::restore`]. Before the first split, they are at most one batch.
    #[inline(never)]
    pub fn restore_rows(&mut self, now: Time, rows: &[u8]) -> CallResult {
        self.restore_step(now, Input::RestoreRows(rows), |region| {
            let caller = Caller {
                origin: region.executor.origin().clone(),
                principal: None,
                environment: Environment::default(),
                input: InputKind::RestoredRows,
            };
            let request = Request {
                caller: Some(&caller),
                ..Request::new(Operation::BatchWriteItem, rows)
            };
            // With simulated latency, followers and indexes would lag when the database becomes available.
            let network = *region.cluster().network();
            if network.is_instant() || !region.catalog().is_restoring() {
                return region.handle(now, request);
            }
            region.cluster_mut().set_network(Network::default());
            let result = region.handle(now, request);
            region.cluster_mut().set_network(network);
            result
        })
    }

    /// Executes an encoded [`Command`]. It is throttled while requests are in its way.
    #[inline(never)]
    pub fn restore_command(&mut self, now: Time, command: &[u8]) -> CallResult {
        let Some(command) = Command::decode(command) else {
            return CallResult::rejected(Error::InternalServerError);
        };
        self.restore_step(now, Input::Restore(&command), |region| {
            region.step(now);
            let has_requests = region.cluster().pending() > 0 || !region.scheduler.is_empty();
            let has_split = region.executor.shared_catalog.is_some();
            if has_split || region.cluster().is_stalled() || has_requests && command.begins_database() {
                return CallResult::rejected(Error::ThrottlingException { reasons: Vec::new() });
            }
            let result = region.cluster_mut().without_latency(|cluster| command.apply(cluster));
            region.step(now);
            CallResult {
                response: result.map(|()| Vec::new()).into(),
                is_write: true,
                may_be_stale: false,
            }
        })
    }

    fn restore_step(
        &mut self,
        now: Time,
        input: Input<'_>,
        unsplit: impl FnOnce(&mut Region) -> CallResult,
    ) -> CallResult {
        self.response = Freshness::default();
        let region = &mut self.region;
        if let Err(error) = region.executor.check_resources(MemoryEstimate::Delete) {
            return CallResult::rejected(error);
        }
        match region.shard.get_mut().filter(|shard| shard.is_split()) {
            Some(shard) => shard.handle(&mut region.executor, &mut region.live, now, input),
            None => unsplit(region),
        }
    }
}
