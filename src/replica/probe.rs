//! Loads the stored rows that a message needs, before it is delivered. So its handler never sees a miss.

use super::{Message, Replica, State, ToLeader, walk};
use crate::request::plan::{Get, Walk, Write};
use crate::rows::Rows;
use crate::runs::{Unread, read_all};
use std::ops::ControlFlow;

impl Replica {
    /// Succeeds unless the message needs blocks that are not in memory. A damaged block is left to the handler, which fails the request.
    /// Walks are not probed: they are suspended instead.
    ///
    /// # Errors
    /// [`Unread::Miss`]
    pub fn probe(&self, message: &Message, collection_bytes_max: u64) -> Result<(), Unread> {
        let state = &self.core.state;
        let write = |write: &Write| ignoring_damage(state.probe_write(write, collection_bytes_max));
        let get = |get: &Get| ignoring_damage(state.rows.probe(get.key.bytes.as_bytes()));
        match message {
            Message::Get { get: own, .. } => get(own),
            Message::Measure { .. } => read_all(state.trees().map(Rows::measure).map(ignoring_damage)),
            Message::ToLeader(message) => match message {
                ToLeader::Write { write: own, .. } => write(own),
                ToLeader::WriteMany { writes, .. } => read_all(writes.iter().map(|(_, own)| write(own))),
                ToLeader::Prepare { prepare, .. } => read_all(prepare.actions.iter().map(|(_, own)| write(own))),
                ToLeader::Look { gets, .. } => read_all(gets.iter().map(|(_, own)| get(own))),
                ToLeader::Split(at) => {
                    let bases = state.trees().filter_map(Rows::base);
                    read_all(bases.map(|base| ignoring_damage(base.measure(at.0))))
                }
                ToLeader::Appended { .. }
                | ToLeader::Decide { .. }
                | ToLeader::Subscribe { .. }
                | ToLeader::Readers(_)
                | ToLeader::Swap { .. }
                | ToLeader::Fill(_)
                | ToLeader::Unsubscribe
                | ToLeader::Fed { .. }
                | ToLeader::IndexWrite(_)
                | ToLeader::Tick => Ok(()),
            },
            Message::Walk { .. }
            | Message::Append { .. }
            | Message::Commit { .. }
            | Message::Superseded { .. }
            | Message::Install(_)
            | Message::Election(_) => Ok(()),
        }
    }

    /// Requests the blocks at the start of a walk.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn probe_walk(&self, walk: &Walk) -> Result<(), Unread> {
        let Some(rows) = self.core.state.source(walk.source) else {
            return Ok(());
        };
        let ahead_bytes = walk::ahead_bytes(rows, walk, 0);
        let scanned = rows.scan(&walk.range, walk.forward, ahead_bytes, |_| ControlFlow::Break(()));
        scanned.map(drop).map_err(|interrupted| interrupted.cause)
    }
}

fn ignoring_damage(read: Result<(), Unread>) -> Result<(), Unread> {
    read.or_else(|cause| if cause == Unread::Miss { Err(cause) } else { Ok(()) })
}

impl State {
    fn probe_write(&self, write: &Write, collection_bytes_max: u64) -> Result<(), Unread> {
        let row = self.rows.probe(write.key.bytes.as_bytes());
        self.probe_limit(write, collection_bytes_max).and(row)
    }

    /// Loads what the size check of the write's item collection needs.
    pub(super) fn probe_limit(&self, write: &Write, collection_bytes_max: u64) -> Result<(), Unread> {
        if self.locals.is_empty() || self.rows.base().is_none() {
            return Ok(());
        }
        let range = write.table.collection(&write.key.bytes);
        range.map_or(Ok(()), |range| self.probe_collection(&range, collection_bytes_max))
    }
}
