//! The hidden state of a replica: numbered lines of text that the journal commits together with the rows. Only the host reads them.

use crate::store::Corrupt;
use crate::store::records::RecordWriter;

/// The host reuses free slots, and its limit on the outbox keeps them far below this.
const SLOTS_MAX: usize = 1 << 22;

/// The lines, by slot. A free slot is empty.
#[derive(Debug, Default)]
pub struct SyncState {
    slots: Vec<Vec<u8>>,
    /// The slots that were set since the last commit batch.
    changed: Vec<usize>,
    /// The bytes that they had before.
    obsolete: usize,
}

impl SyncState {
    /// Whether the database is a replica.
    pub fn exists(&self) -> bool {
        !self.slots.is_empty()
    }

    /// Applies a stored record, and returns the length of the line that it replaces.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] for a slot that no host uses.
    pub fn load(&mut self, slot: usize, line: Vec<u8>) -> Result<usize, Corrupt> {
        while self.slots.len() <= slot && slot < SLOTS_MAX {
            self.slots.push(Vec::new());
        }
        Ok(std::mem::replace(self.slots.get_mut(slot).ok_or(Corrupt::Undecodable)?, line).len())
    }

    /// Applies changes of the form `(slot:decimal line '\n')*`. No line starts with a digit.
    pub(crate) fn apply(&mut self, changes: &[u8]) {
        for mut line in changes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            let mut slot = 0;
            while let [digit @ b'0'..=b'9', rest @ ..] = line {
                (slot, line) = (slot * 10 + usize::from(digit - b'0'), rest);
            }
            let Ok(replaced) = self.load(slot, line.to_vec()) else {
                unreachable!("the outbox is bounded");
            };
            self.obsolete += replaced;
            self.changed.push(slot);
        }
    }

    /// All slots, each with a line feed.
    pub fn text(&self) -> Vec<u8> {
        let mut text = Vec::new();
        for line in &self.slots {
            text.extend_from_slice(line);
            text.push(b'\n');
        }
        text
    }

    /// Writes what has changed since the last commit batch.
    pub fn write_changes(&mut self, out: &mut RecordWriter) {
        for slot in &self.changed {
            out.sync_state(*slot, self.slots.get(*slot).map_or(&[], Vec::as_slice));
        }
        out.tally.obsolete += self.obsolete as u64;
        self.mark_persisted();
    }

    /// Marks the current lines as stored.
    pub fn mark_persisted(&mut self) {
        (self.changed, self.obsolete) = (Vec::new(), 0);
    }

    /// Writes all lines to a checkpoint, which directly follows a commit batch.
    pub fn write_all(&self, out: &mut RecordWriter) {
        for (slot, line) in self.slots.iter().enumerate().filter(|(_, line)| !line.is_empty()) {
            out.sync_state(slot, line);
        }
    }
}
