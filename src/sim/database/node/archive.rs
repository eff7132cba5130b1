//! Readers outside the process: an archive holds the segments of a checkpoint, and another process pins them.

use super::Node;
use crate::database::Outcome;
use crate::probe::reached;
use crate::runs::Location;
use crate::sim::database::report::{Checked, ensure};

impl Node {
    fn has_outside_readers(&self) -> bool {
        self.variation.is_some_and(|variation| variation.has_outside_readers)
    }

    /// After a root: the archive may begin to read it, or complete an earlier one.
    pub(super) fn move_hold(&mut self) {
        let holds = self.has_outside_readers() && self.process.decide(4) == 0;
        let inventory = &mut self.database.journal.inventory;
        let held = u64::from(holds) * (inventory.next_checkpoint() - 1);
        if std::mem::replace(&mut inventory.held, held) > held {
            self.database.collect_garbage();
        }
    }

    /// Deletes the segments that no other process has pinned.
    pub(super) fn delete_unpinned(&mut self, mut segments: Vec<Location>) -> Checked<Outcome> {
        let held = 1..=self.database.journal.inventory.held;
        reached("collection beside an archive", || !held.is_empty());
        let needed = segments.iter().find(|segment| held.contains(&segment.name.checkpoint));
        ensure!(needed.is_none(), "a segment of the archive is deleted", "{needed:?}");
        let is_pinned = self.has_outside_readers() && self.process.decide(8) == 0;
        let pinned = (segments.first().filter(|_| is_pinned)).map(|oldest| oldest.name.checkpoint);
        segments.retain(|segment| Some(segment.name.checkpoint) > pinned);
        self.delete_segments(&segments)?;
        Ok(pinned.map_or(Outcome::Done, Outcome::Pinned))
    }
}
