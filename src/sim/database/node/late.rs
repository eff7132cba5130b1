//! The writes that were in flight when an owner without a lock was replaced. They may arrive after its successor has opened the storage.

use super::Node;
use crate::database::{Action, RootId};
use crate::probe::reached;
use crate::sim::database::report::{Checked, Coverage, ensure};
use crate::sim::database::storage::{StoredCheckpoint, ValueKey};

#[derive(Default)]
pub(super) struct LateWrites {
    batch: Option<(ValueKey, Vec<u8>)>,
    pub root: Option<StoredCheckpoint>,
}

impl Node {
    pub fn has_late_writes(&self) -> bool {
        self.variation.is_some_and(|variation| variation.has_late_writes)
    }

    /// A root in flight that has no changes of its own.
    fn pending_root(&self) -> Option<StoredCheckpoint> {
        self.process.background.iter().find_map(|(_, action)| {
            let Action::CommitRoot {
                generation,
                batch,
                commits: false,
                value,
            } = action
            else {
                return None;
            };
            Some((
                RootId {
                    generation: *generation,
                    batch: *batch,
                },
                value.clone(),
            ))
        })
    }

    /// Continues the checkpoint until its root is in flight.
    pub fn approach_root(&mut self, coverage: &mut Coverage) -> Checked {
        while self.pending_root().is_none() && self.step_checkpoint(coverage)? {}
        Ok(())
    }

    /// Before a crash.
    pub(super) fn delay_writes(&mut self) {
        if !self.has_late_writes() {
            return;
        }
        if self.process.batch_action.is_some() {
            self.late.batch = Some(((self.epoch, self.database.last_batch()), self.process.value.clone()));
        }
        self.late.root = self.pending_root().or(self.late.root.take());
    }

    /// After a batch of this owner, which has fenced the earlier ones. Recovery must ignore the late batch.
    pub(super) fn deliver_late_batch(&mut self) {
        if let Some((key, value)) = self.late.batch.take() {
            reached("late batch of a fenced owner", || true);
            self.storage.put_group(key, &value);
        }
    }

    /// Until this owner has a root, the late one would become current. It must lead to the same rows.
    pub(super) fn check_late_root(&mut self) -> Checked {
        let Some(root) = self.late.root.clone() else {
            return Ok(());
        };
        reached("late root of a fenced owner", || true);
        let expected = self.recovered(&self.storage, false)?;
        let found = self.recovered(&self.storage.with_checkpoint(root), true)?;
        ensure!(
            found == expected,
            "a late root changes the stored rows",
            "{found:?}, not {expected:?}"
        );
        Ok(())
    }
}
