//! Buffers messages that arrive out of order. A receiver that needs strict order requests the missing one once for each gap, not
//! once for each message after it.
//!
//! Nothing is dropped, because a lossless network has no retransmission timers. The sender retains all that is unacknowledged, so its
//! limit bounds the buffer too.

use crate::ordered::OrderedQueue;

/// Things that wait for the one before them; `K` names the place at which each is next.
#[derive(Clone, Debug)]
pub struct Early<K, V> {
    waiting: OrderedQueue<K, V>,
}

impl<K: Ord + Copy, V> Early<K, V> {
    /// Nothing is early.
    pub fn new() -> Self {
        Early {
            waiting: OrderedQueue::default(),
        }
    }
    /// Keeps what is next at `place`. True if this shows a gap that was not known: the sender should be asked to fill it.
    pub fn keep(&mut self, place: K, thing: V) -> bool {
        let is_new = self.is_empty();
        match self.waiting.get_mut(&place) {
            Some(earlier) => *earlier = thing,
            None => self.waiting.insert(place, thing),
        }
        is_new
    }
    /// What is next at `place`, if it came early. Things for earlier places came twice and are forgotten.
    pub fn take(&mut self, place: K) -> Option<V> {
        loop {
            let first = *self.waiting.keys().next().filter(|first| **first <= place)?;
            let thing = self.waiting.remove(&first);
            if first == place {
                return thing;
            }
        }
    }
    /// True while a gap is known.
    pub fn is_empty(&self) -> bool {
        self.waiting.keys().len() == 0
    }
}

impl<K: Ord + Copy, V> Default for Early<K, V> {
    fn default() -> Self {
        Early::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_is_reported_once_and_drains_in_order() {
        let mut early = Early::new();
        assert!(early.keep(3, 'c'));
        assert!(!early.keep(4, 'd'));
        assert!(!early.keep(2, 'b'));
        assert_eq!(early.take(1), None);
        assert_eq!(early.take(3), Some('c'), "what is behind the place is forgotten");
        assert_eq!(early.take(4), Some('d'));
        assert!(early.is_empty());
    }
}
