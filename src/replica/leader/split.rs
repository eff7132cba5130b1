//! The leader's part in splits: closes the log, hands over both halves, and says when nobody needs the log any more.

use super::Leader;
use crate::replica::core::Core;
use crate::replica::log::Change;
use crate::replica::{ActorId, Ballot, Entries, Outbox, ToAdmin};
use crate::time::Time;
use crate::value::key::PartitionHash;

impl Leader {
    /// Closes the partition, to be cut at a hash.
    #[cold]
    pub(super) fn on_split(&mut self, core: &mut Core, at: PartitionHash, out: &mut impl Outbox) {
        // The admin actor asks again until it is done.
        if !self.is_open() || core.members.is_changing() {
            return;
        }
        // From here on requests are given back, and go to the halves once there are any.
        self.is_closed = true;
        self.serves = Ballot::NONE;
        let entry = self.append(core, None, Change::Split(at));
        self.replicate(core, Entries::One(entry), out);
    }

    /// The entry that closes the log is applied: both halves go to the admin actor. It may have them already, from an earlier leader.
    pub(super) fn hand_over_halves(&mut self, core: &mut Core, out: &mut impl Outbox) {
        if let Some(at) = core.state.split {
            self.is_over = true;
            self.lease = Time::default();
            let split = ToAdmin::Halves {
                partition: core.partition,
                at,
                halves: Box::new(core.state.split(at)),
                last: core.applied,
            };
            out.reply(ActorId::Admin, split.into());
            self.tell_if_drained(core, out);
        }
    }

    /// Tells the admin actor once everybody who reads the log has worked it off.
    #[inline]
    pub(super) fn tell_if_drained(&self, core: &Core, out: &mut impl Outbox) {
        if self.is_closed {
            self.look_if_drained(core, out);
        }
    }

    #[cold]
    fn look_if_drained(&self, core: &Core, out: &mut impl Outbox) {
        let is_through = |reader: &super::Subscriber| reader.done >= core.log.last();
        if core.state.split.is_some() && self.readers.are_back() && self.subscribers.iter().all(is_through) {
            let partition = core.partition;
            out.reply(ActorId::Admin, ToAdmin::Drained { partition }.into());
        }
    }
}
