//! Loads the stored rows that a message needs, before it is delivered. So its handler never sees a miss.

use super::{Message, Replica, State, ToLeader};
use crate::request::plan::{Get, Source, Write};
use crate::rows::Rows;
use crate::runs::{Unread, read_all};

impl Replica {
    /// Succeeds unless the message needs blocks that are not in memory. A damaged block is left to the handler, which fails the request.
    /// Walks are not probed: they stall with their progress instead.
    ///
    /// # Errors
    /// [`Unread::Miss`]
    pub fn probe(&self, message: &Message, collection_bytes_max: u64) -> Result<(), Unread> {
        let state = &self.core.state;
        let write = |write: &Write| self.probe_write(write, collection_bytes_max);
        let get = |get: &Get| ignoring_damage(state.rows.probe(get.key.bytes.as_bytes()));
        match message {
            Message::Get { get: own, .. } => get(own),
            Message::Measure { .. } => self.probe_statistics(),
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

    /// As [`Replica::probe`], for a write.
    ///
    /// # Errors
    /// [`Unread::Miss`]
    pub fn probe_write(&self, write: &Write, collection_bytes_max: u64) -> Result<(), Unread> {
        let row = ignoring_damage(self.rows().probe(write.key.bytes.as_bytes()));
        ignoring_damage(self.core.state.probe_limit(write, collection_bytes_max)).and(row)
    }

    /// As [`Replica::probe`], for its item count and size.
    ///
    /// # Errors
    /// [`Unread::Miss`]
    pub fn probe_statistics(&self) -> Result<(), Unread> {
        read_all(self.core.state.trees().map(Rows::measure).map(ignoring_damage))
    }

    /// The tree that a walk reads.
    pub fn source(&self, source: Source) -> Option<&Rows> {
        self.core.state.source(source)
    }
}

fn ignoring_damage(read: Result<(), Unread>) -> Result<(), Unread> {
    read.or_else(|cause| if cause == Unread::Miss { Err(cause) } else { Ok(()) })
}

impl State {
    /// Loads what the size check of the write's item collection needs.
    pub(super) fn probe_limit(&self, write: &Write, collection_bytes_max: u64) -> Result<(), Unread> {
        if self.locals.is_empty() || self.rows.base().is_none() {
            return Ok(());
        }
        let range = write.table.collection(&write.key.bytes);
        range.map_or(Ok(()), |range| self.probe_collection(&range, collection_bytes_max))
    }
}
