//! Storage for the actors of one kind, indexed by id. It records which of them may have been modified.

use crate::replica::{Replica, ReplicaId};

/// The id of an actor of type `T`.
pub trait SlotId<T>: Copy {
    fn index(self) -> usize;
}

impl SlotId<Replica> for ReplicaId {
    fn index(self) -> usize {
        self.0 as usize
    }
}

/// All replicas. A mirror among them has no log or rows of its own (see `fast_path`).
pub type Replicas = Slots<Replica>;

/// Ids are assigned in sequence and never reused, so a stopped actor leaves an empty slot.
#[derive(Clone, Debug)]
pub struct Slots<T> {
    actors: Vec<Option<T>>,
    accesses: AccessOrder,
}

/// A doubly linked list of the slots, in the order of their last mutable access.
#[derive(Clone, Debug, Default)]
struct AccessOrder {
    links: Vec<Link>,
    newest: Option<u32>,
    /// Counts the accesses.
    version: u64,
    /// The version at which an actor last started, or all were accessed.
    all: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Link {
    version: u64,
    older: Option<u32>,
    newer: Option<u32>,
}

impl AccessOrder {
    fn link(&mut self, slot: Option<u32>) -> Option<&mut Link> {
        self.links.get_mut(slot? as usize)
    }

    #[inline(never)]
    fn record(&mut self, index: usize) {
        let Some(link) = self.links.get_mut(index) else { return };
        self.version += 1;
        link.version = self.version;
        let slot = Some(index as u32);
        let newest = std::mem::replace(&mut self.newest, slot);
        if newest == slot {
            return;
        }
        let (older, newer) = (std::mem::replace(&mut link.older, newest), link.newer.take());
        if let Some(link) = self.link(older) {
            link.newer = newer;
        }
        if let Some(link) = self.link(newer) {
            link.older = older;
        }
        if let Some(link) = self.link(newest) {
            link.newer = slot;
        }
    }

    fn record_all(&mut self) {
        self.version += 1;
        self.all = self.version;
    }
}

impl<T> Default for Slots<T> {
    fn default() -> Self {
        Slots {
            actors: Vec::new(),
            accesses: AccessOrder::default(),
        }
    }
}

impl<T> Slots<T> {
    #[inline]
    pub fn get(&self, id: impl SlotId<T>) -> Option<&T> {
        self.actors.get(id.index())?.as_ref()
    }
    #[inline]
    pub fn get_mut(&mut self, id: impl SlotId<T>) -> Option<&mut T> {
        let actor = self.actors.get_mut(id.index())?.as_mut()?;
        self.accesses.record(id.index());
        Some(actor)
    }
    pub fn push(&mut self, id: impl SlotId<T>, actor: T) {
        assert_eq!(id.index(), self.actors.len(), "actors start in id order");
        self.actors.push(Some(actor));
        self.accesses.links.push(Link::default());
        self.accesses.record_all();
    }
    /// Sets the content of an existing slot, and returns its previous content.
    pub fn replace(&mut self, id: impl SlotId<T>, actor: Option<T>) -> Option<T> {
        self.accesses.record(id.index());
        std::mem::replace(self.actors.get_mut(id.index())?, actor)
    }
    pub fn remove(&mut self, id: impl SlotId<T>) -> Option<T> {
        self.replace(id, None)
    }
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.actors.iter().flatten()
    }
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.accesses.record_all();
        self.actors.iter_mut().flatten()
    }

    /// Increases with every mutable access.
    pub fn version(&self) -> u64 {
        self.accesses.version
    }

    /// Visits the actors that were accessed mutably after `version`. Returns false if that does not cover all changes, because an actor
    /// has started or stopped, or all were accessed.
    pub fn visit_modified(&self, version: u64, mut visit: impl FnMut(&T)) -> bool {
        let mut next = self.accesses.newest;
        while let Some(slot) = next
            && let Some(link) = self.accesses.links.get(slot as usize)
            && link.version > version
        {
            let Some(Some(actor)) = self.actors.get(slot as usize) else {
                return false;
            };
            visit(actor);
            next = link.older;
        }
        self.accesses.all <= version
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    impl SlotId<usize> for usize {
        fn index(self) -> usize {
            self
        }
    }

    proptest! {
        #[test]
        fn visits_exactly_the_actors_accessed_since_any_version(accesses in proptest::collection::vec(0usize..6, 0..30)) {
            let mut slots: Slots<usize> = Slots::default();
            (0usize..6).for_each(|id| slots.push(id, id));
            let mut versions = Vec::new();
            for id in &accesses {
                versions.push(slots.version());
                slots.get_mut(*id);
            }
            for (at, version) in versions.into_iter().enumerate() {
                let mut visited = Vec::new();
                prop_assert!(slots.visit_modified(version, |id| visited.push(*id)));
                crate::sort::ascending(&mut visited);
                let expected: Vec<usize> = (0..6).filter(|id| accesses.iter().skip(at).any(|own| own == id)).collect();
                prop_assert_eq!(visited, expected);
            }
        }
    }
}
