//! The history of one item of a global table since the regions last converged, and the two consistency models that it is checked against.

use super::super::register::WriteId;
use super::super::timeline::{Tick, Timeline};
use std::collections::BTreeSet;

/// The write that an item comes from; `None` if there is no item.
pub(super) type State = Option<WriteId>;

/// A request that was not rejected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Event {
    pub region: usize,
    pub invoked: Tick,
    /// When its response was stored and could be sent; `None` for a write with an unknown outcome.
    pub acknowledged: Option<Tick>,
    /// What it read, or replaced.
    pub read: Option<State>,
    pub wrote: Option<State>,
    /// True if all regions were open, so that it was ordered after everything that any of them had stored.
    pub has_all_clocks: bool,
}

#[derive(Debug, Default)]
pub(super) struct History {
    pub initial: State,
    pub events: Vec<Event>,
}

impl History {
    /// EVENTUAL: the last writer wins. A value may remain only if no acknowledged write began after its own write had ended.
    pub fn allows_last_writer(&self, last: State, timeline: &Timeline) -> bool {
        let writes = || self.events.iter().filter(|event| event.wrote.is_some());
        // A delete that found no item writes nothing.
        let effective = || writes().filter(|write| write.acknowledged.is_some() && write.read != write.wrote);
        let supersedes = |later: &Event, earlier: &Event| {
            let is_ordered = |ended: Tick| {
                let is_later_by_clock = timeline.reading(later.invoked) > timeline.high_water(ended);
                later.invoked > ended && (later.region == earlier.region || later.has_all_clocks || is_later_by_clock)
            };
            later.read == earlier.wrote && earlier.wrote != Some(None) || earlier.acknowledged.is_some_and(is_ordered)
        };
        let is_last = |write: &Event| !effective().any(|later| supersedes(later, write));
        (last == self.initial && effective().next().is_none())
            || writes().any(|write| write.wrote == Some(last) && is_last(write))
    }

    /// STRONG: one order of all requests, consistent with real time, explains all responses and ends in `last`.
    pub fn is_linearizable(&self, last: State) -> bool {
        let is_seen = |state: State| state == last || self.events.iter().any(|event| event.read == Some(state));
        // A write with an unknown outcome whose value was never seen may as well not have happened.
        let matters = |event: &&Event| event.acknowledged.is_some() || event.wrote.is_some_and(is_seen);
        let events: Vec<&Event> = self.events.iter().filter(matters).collect();
        let mut visited = BTreeSet::new();
        let mut stack = vec![((0..events.len()).collect::<Vec<_>>(), self.initial)];
        while let Some((remaining, state)) = stack.pop() {
            let Some(first_end) = remaining.iter().filter_map(|at| events[*at].acknowledged).min() else {
                if state == last || remaining.iter().any(|at| events[*at].wrote == Some(last)) {
                    return true;
                }
                continue;
            };
            for next in &remaining {
                let event = events[*next];
                if event.invoked < first_end && event.read.is_none_or(|read| read == state) {
                    let rest = remaining.iter().copied().filter(|at| at != next).collect();
                    let successor = (rest, event.wrote.unwrap_or(state));
                    if visited.insert(successor.clone()) {
                        stack.push(successor);
                    }
                }
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(invoked: Tick, acknowledged: Option<Tick>, read: Option<State>, wrote: Option<State>) -> Event {
        Event {
            region: 0,
            invoked,
            acknowledged,
            read,
            wrote,
            has_all_clocks: true,
        }
    }

    fn history(events: &[Event]) -> History {
        History {
            initial: None,
            events: events.to_vec(),
        }
    }

    #[test]
    fn a_value_that_was_read_cannot_be_taken_back() {
        let unknown = event(1, None, None, Some(Some(7)));
        assert!(history(&[unknown]).is_linearizable(None));
        let read = history(&[unknown, event(2, Some(3), Some(Some(7)), None)]);
        assert!(read.is_linearizable(Some(7)));
        assert!(!read.is_linearizable(None));
    }

    #[test]
    fn a_read_may_miss_only_a_concurrent_write() {
        let write = event(1, Some(3), Some(None), Some(Some(7)));
        assert!(history(&[write, event(2, Some(5), Some(None), None)]).is_linearizable(Some(7)));
        assert!(!history(&[write, event(4, Some(5), Some(None), None)]).is_linearizable(Some(7)));
    }

    #[test]
    fn an_earlier_writer_must_not_win() {
        let writes = [(1, 2, 7), (3, 6, 8), (4, 5, 9)];
        let writes = history(&writes.map(|(start, end, id)| event(start, Some(end), Some(None), Some(Some(id)))));
        let allowed = [None, Some(7), Some(8), Some(9)].map(|last| writes.allows_last_writer(last, &Timeline::new()));
        assert_eq!(allowed, [false, false, true, true]);
    }
}
