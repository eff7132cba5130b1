//! The follower's part: keeps the log in order, acknowledges entries, and applies those that the leader has committed.

use super::core::{Accepted, Core};
use super::election::Candidacy;
use super::{ActorId, Early, Entries, Entry, Event, Outbox, Progress, SequenceNumber, ToLeader};
use crate::canary::{Canary, is_in};
use std::rc::Rc;

/// What a follower has besides log and state.
#[derive(Clone, Debug, Default)]
pub(super) struct Follower {
    /// Entries that came before the one before them.
    early: Early<SequenceNumber, Rc<Entry>>,
    /// Whether it wants to lead.
    pub candidacy: Candidacy,
}

impl Follower {
    pub(super) fn on_append(
        &mut self,
        core: &mut Core,
        from: ActorId,
        entries: &Entries,
        progress: Progress,
        out: &mut impl Outbox,
    ) {
        let mut gap = false;
        for entry in entries.as_slice() {
            match core.accept(entry) {
                Accepted::Held => {
                    while let Some(next) = self.early.take(core.verified.next())
                        && core.accept(&next) == Accepted::Held
                    {}
                }
                Accepted::Known => {}
                Accepted::Early => gap |= self.early.keep(entry.sequence, Rc::clone(entry)),
            }
        }
        core.learn(progress);
        if gap {
            out.trace(Event::LogGap { last: core.verified });
        }
        let last = match is_in(Canary::AcknowledgeAll) {
            true => core.log.last(),
            false => core.verified,
        };
        let appended = ToLeader::Appended {
            ballot: core.promised,
            last,
            applied: core.applied,
            gap,
            lacks_rows: !core.has_rows,
        };
        out.tell(from, appended.into());
    }
}
