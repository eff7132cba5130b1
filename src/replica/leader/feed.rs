//! Feeds the readers of the log (propagators, shard chains, sweepers): keeps how far each one is, and sends what comes next.

use super::Leader;
use crate::replica::core::Core;
use crate::replica::{ActorId, ENTRIES_PER_MESSAGE_MAX, Entries, Feed, Outbox, Reply, SequenceNumber, Subscribed};

/// An actor that reads the log.
#[derive(Clone, Debug)]
pub(super) struct Subscriber {
    pub actor: ActorId,
    /// Sent to it up to here.
    pub sent: SequenceNumber,
    /// Needed by it no more up to here.
    pub done: SequenceNumber,
}

/// Most entries that are on their way to one subscriber. What it has not worked off stays in the log.
const FEED_WINDOW: u64 = 1024;

impl Leader {
    #[inline(never)]
    pub(super) fn on_subscribe(
        &mut self,
        core: &mut Core,
        from: ActorId,
        after: Option<SequenceNumber>,
        out: &mut impl Outbox,
    ) {
        // A reader may have subscribed to this replica under an earlier ballot, and again under this one. It takes the answer that it hears
        // first, so it is fed from the earlier place.
        let known = self.subscribers.iter().position(|known| known.actor == from);
        if let Some(at) = known.filter(|_| after.is_some()) {
            self.subscribers.swap_remove(at);
        }
        if known.is_none() || after.is_some() {
            // A reader may have more than a new leader has applied.
            self.add_subscriber(from, after.unwrap_or(core.applied));
        }
        self.readers.came(from);
        // The last reader of a closed log may start at its end, and then never reports progress.
        self.tell_if_drained(core, out);
        if after.is_some() {
            self.feed(core, self.subscribers.len() - 1, out);
            // Perhaps nothing is written any more that would set the timer.
            return self.arm(out);
        }
        let subscribed = Subscribed {
            ballot: core.promised,
            position: core.applied,
            rows: core.state.rows.clone(),
        };
        out.reply(from, Reply::Feed(Feed::Subscribed(Box::new(subscribed))));
    }

    /// Keeps the log after `position` for a reader, and feeds it from there.
    pub(in crate::replica) fn add_subscriber(&mut self, actor: ActorId, position: SequenceNumber) {
        self.subscribers.push(Subscriber {
            actor,
            sent: position,
            done: position,
        });
    }

    #[inline(never)]
    pub(super) fn on_unsubscribe(&mut self, core: &mut Core, from: ActorId, out: &mut impl Outbox) {
        self.subscribers.retain(|subscriber| subscriber.actor != from);
        self.readers.leave(from);
        core.log.trim(self.trimmable(core));
        self.tell_if_drained(core, out);
    }

    /// Sends a subscriber what it has not been sent, as far as its window allows.
    #[inline(never)]
    pub(super) fn feed(&mut self, core: &Core, at: usize, out: &mut impl Outbox) {
        let Some(subscriber) = self.subscribers.get_mut(at) else {
            return;
        };
        let window = SequenceNumber(subscriber.done.0 + FEED_WINDOW);
        while subscriber.sent < core.applied.min(window) {
            let from = subscriber.sent.next();
            let entries = if from == core.applied {
                core.log.get(from).cloned().into_iter().collect()
            } else {
                core.log.slice(from, core.applied.min(window), ENTRIES_PER_MESSAGE_MAX)
            };
            let Some(last) = entries.last() else {
                unreachable!("the log holds what a subscriber still needs");
            };
            subscriber.sent = last.sequence;
            out.reply(subscriber.actor, Reply::Feed(Feed::Entries(Entries::from(entries))));
        }
    }

    #[inline(never)]
    pub(super) fn on_fed(
        &mut self,
        core: &mut Core,
        from: ActorId,
        position: SequenceNumber,
        missing: Option<SequenceNumber>,
        out: &mut impl Outbox,
    ) {
        let Some(at) = self.subscribers.iter().position(|known| known.actor == from) else {
            return;
        };
        if let Some(subscriber) = self.subscribers.get_mut(at) {
            subscriber.done = subscriber.done.max(position);
            if let Some(missing) = missing {
                subscriber.sent = missing.previous().max(subscriber.done);
            }
        }
        self.feed(core, at, out);
        core.log.trim(self.trimmable(core));
        self.tell_if_drained(core, out);
    }
}
