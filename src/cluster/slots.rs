//! Storage for the actors of one kind, indexed by id.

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
pub struct Slots<T>(Vec<Option<T>>);

impl<T> Default for Slots<T> {
    fn default() -> Self {
        Slots(Vec::new())
    }
}

impl<T> Slots<T> {
    #[inline]
    pub fn get(&self, id: impl SlotId<T>) -> Option<&T> {
        self.0.get(id.index())?.as_ref()
    }
    #[inline]
    pub fn get_mut(&mut self, id: impl SlotId<T>) -> Option<&mut T> {
        self.0.get_mut(id.index())?.as_mut()
    }
    pub fn push(&mut self, id: impl SlotId<T>, actor: T) {
        assert_eq!(id.index(), self.0.len(), "actors start in id order");
        self.0.push(Some(actor));
    }
    /// Sets the content of an existing slot, and returns its previous content.
    pub fn replace(&mut self, id: impl SlotId<T>, actor: Option<T>) -> Option<T> {
        std::mem::replace(self.0.get_mut(id.index())?, actor)
    }
    pub fn remove(&mut self, id: impl SlotId<T>) -> Option<T> {
        self.replace(id, None)
    }
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().flatten()
    }
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().flatten()
    }
}
