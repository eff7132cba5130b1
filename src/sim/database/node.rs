//! A region with its journal and its storage. It makes the calls that `pkg-config/src/persistence` makes, one storage write at a time, so
//! that a crash can fall between any two.

use super::dice::Dice;
use super::report::{Checked, Coverage, Finding, finding};
use super::storage::{Storage, StoredCheckpoint};
use super::timeline::Tick;
use crate::cluster::ImageVersion;
use crate::persistence::{Checkpoint, Fallback, Journal};
use crate::region::{Region, RegionOptions};
use crate::store::records::RecordWriter;
use crate::store::snapshot::{SnapshotReader, SnapshotWriter};
use crate::store::{Corrupt, group};

pub(super) struct Node {
    pub region: Region,
    pub storage: Storage,
    pub journal: Journal,
    fallback: Fallback,
    writer: Writer,
    /// Every response and read up to this tick reflects stored state: in strict mode, it has been acknowledged.
    pub stored: Tick,
    /// True while the storage rejects writes.
    pub is_failing: bool,
    /// True if a checkpoint is to start with the next group.
    pub wants_checkpoint: bool,
}

/// The state of one process's writer.
#[derive(Default)]
struct Writer {
    term: u64,
    last_group: u64,
    has_taken_group: bool,
    /// The state that the last group has.
    taken: Revision,
    in_flight: Option<Group>,
    /// With the last group that it contains.
    checkpoint: Option<(Checkpoint, u64)>,
    next_page: u64,
    roots: u64,
}

/// The versions of the region and of its subscriptions.
type Revision = (ImageVersion, u64);

struct Group {
    value: Vec<u8>,
    tick: Tick,
    /// True if a write of it was reported as failed but reached the storage.
    has_landed: bool,
}

pub(super) fn corrupt(cause: Corrupt) -> Finding {
    finding!("stored data does not open", "{cause}")
}

impl Node {
    pub fn new(options: RegionOptions) -> Self {
        let mut node = Node {
            region: Region::new(options),
            storage: Storage::default(),
            journal: Journal::new(),
            fallback: Fallback::default(),
            writer: Writer::default(),
            stored: 0,
            is_failing: false,
            wants_checkpoint: false,
        };
        node.begin_term(0);
        node
    }

    fn begin_term(&mut self, last_group: u64) {
        self.region.executor.mark_persisted();
        self.writer = Writer {
            term: self.writer.term + 1,
            last_group,
            taken: self.revision(),
            ..Writer::default()
        };
        self.fallback = Fallback::new(&self.region, last_group as u32);
        self.is_failing = false;
    }

    fn revision(&self) -> Revision {
        (self.region.image_version(), self.journal.subscriptions.revision())
    }

    /// A copy of the region that serves reads during an outage. None without an outage, or if the failed write has reached the storage.
    pub fn outage_view(&mut self) -> Option<Region> {
        let group = self.writer.in_flight.as_ref()?;
        if group.has_landed || !self.fallback.is_active() {
            return None;
        }
        Some(self.fallback.readable(&mut self.region).ok()?.fork())
    }

    pub fn is_writing(&self) -> bool {
        self.writer.in_flight.is_some()
    }

    /// Whether a response of that tick may be sent in strict mode.
    pub fn has_stored(&self, tick: Tick) -> bool {
        tick <= self.stored || (!self.is_writing() && self.writer.taken == self.revision())
    }

    /// Takes the changes since the last group as the next one, unless a group is in flight.
    pub fn begin_commit(&mut self, tick: Tick) -> Checked {
        if self.is_writing() {
            return Ok(());
        }
        let version = self.revision();
        let writer = &mut self.writer;
        if std::mem::replace(&mut writer.taken, version) != version {
            let mut records = RecordWriter::behind(group::ROOM_BYTES, self.region.executor.unpersisted_bytes());
            if !writer.has_taken_group {
                records.opened(writer.last_group);
            }
            self.region.global.track_changes(&mut self.region.executor);
            let has_changed = self.journal.write_batch(&self.region, &mut records).map_err(corrupt)?;
            self.region.executor.mark_persisted();
            if has_changed {
                writer.has_taken_group = true;
                writer.last_group += 1;
                self.fallback
                    .capture(&self.journal, &self.region, writer.last_group as u32);
                writer.in_flight = Some(Group {
                    value: group::seal(writer.term, writer.last_group, records).map_err(corrupt)?,
                    tick,
                    has_landed: false,
                });
                if writer.checkpoint.is_none() && std::mem::take(&mut self.wants_checkpoint) {
                    self.start_checkpoint()?;
                }
                return Ok(());
            }
        }
        // What the options of this process add, such as `history`, is stored only with its first group.
        if writer.has_taken_group {
            self.stored = tick;
        }
        Ok(())
    }

    /// Completes the write of the group in flight. If the storage fails, the region rejects writes until a retry succeeds.
    pub fn finish_commit(&mut self, dice: &mut Dice, coverage: &mut Coverage) {
        if self.is_failing && self.writer.in_flight.is_some() {
            self.interrupt_write(dice, coverage);
            self.fallback
                .set_failure(&mut self.region, Some("the storage fails".to_owned()));
            coverage.hit("failed storage write");
        } else if let Some(group) = self.writer.in_flight.take() {
            let key = (self.writer.term, self.writer.last_group);
            self.storage.put_group(key, &group.value);
            self.stored = group.tick;
            self.fallback.mark_stored(self.writer.last_group as u32);
            self.fallback.set_failure(&mut self.region, None);
        }
    }

    /// Stores all changes. The storage must work.
    pub fn flush(&mut self, tick: Tick, dice: &mut Dice, coverage: &mut Coverage) -> Checked {
        self.finish_commit(dice, coverage);
        self.begin_commit(tick)?;
        self.finish_commit(dice, coverage);
        Ok(())
    }

    /// Leaves nothing, a prefix or all of the group in flight in the storage.
    fn interrupt_write(&mut self, dice: &mut Dice, coverage: &mut Coverage) {
        let key = (self.writer.term, self.writer.last_group);
        let Some(group) = &mut self.writer.in_flight else {
            return;
        };
        match dice.below(4) {
            0 => {
                group.has_landed = true;
                self.storage.put_group(key, &group.value);
            }
            1 => {
                let length = dice.below(group.value.len() as u64) as usize;
                self.storage.put_group(key, &group.value[..length]);
                coverage.hit("torn group");
            }
            _ => {}
        }
    }

    fn start_checkpoint(&mut self) -> Checked {
        let writer = &mut self.writer;
        let checkpoint = self
            .journal
            .begin_checkpoint(&self.region, writer.term, writer.next_page);
        writer.checkpoint = Some((checkpoint.map_err(corrupt)?, writer.last_group));
        Ok(())
    }

    /// Writes the next page or the root of a checkpoint, between two groups. Returns false if there was nothing to write.
    pub fn step_checkpoint(&mut self, coverage: &mut Coverage) -> Checked<bool> {
        let writer = &mut self.writer;
        if writer.in_flight.is_some() {
            return Ok(false);
        }
        let Some((mut checkpoint, group)) = writer.checkpoint.take() else {
            return Ok(false);
        };
        if self.is_failing {
            coverage.hit("checkpoint abandoned");
        } else if let Some((number, page)) = checkpoint.next_page().map_err(corrupt)? {
            self.storage.put_page((writer.term, number), page);
            writer.next_page = number + 1;
            writer.checkpoint = Some((checkpoint, group));
        } else {
            let generation = (writer.term << 20) + writer.roots;
            writer.roots += 1;
            self.storage.put_root(StoredCheckpoint {
                generation,
                root: checkpoint.root(generation, group).map_err(corrupt)?,
                group,
                pages: checkpoint.pages().map(|page| (page.term, page.number)).collect(),
            });
            self.journal.finish_checkpoint(checkpoint);
            coverage.hit("checkpoint");
            coverage.hit_if(writer.last_group > group, "checkpoint during writes");
        }
        Ok(true)
    }

    /// Kills the process. [`Node::reopen`] has to follow.
    pub fn crash(&mut self, dice: &mut Dice, coverage: &mut Coverage) {
        self.interrupt_write(dice, coverage);
        if let Some(group) = self.writer.in_flight.take().filter(|group| group.has_landed) {
            self.stored = group.tick;
        }
        coverage.hit_if(self.writer.checkpoint.is_some(), "crash during a checkpoint");
        if dice.one_in(8) && self.storage.lose_current_checkpoint() {
            coverage.hit("recovery from the spare checkpoint");
        }
    }

    pub fn reopen(&mut self, options: RegionOptions) -> Checked {
        let recovered = self.storage.recover(options).map_err(corrupt)?;
        self.region = recovered.region;
        self.journal = recovered.journal;
        self.begin_term(recovered.last_group);
        Ok(())
    }

    /// Replaces the database by a snapshot of it, restored into an empty storage.
    pub fn restore_snapshot(&mut self, options: RegionOptions, tick: Tick, coverage: &mut Coverage) -> Checked {
        let snapshot = SnapshotWriter::new(self.region.image()).write_all().map_err(corrupt)?;
        let mut restore = Region::restore(options);
        let mut reader = SnapshotReader::new();
        reader.feed(&snapshot, &mut restore).map_err(corrupt)?;
        reader.finish().map_err(corrupt)?;
        self.region = restore.finish().map_err(|_| corrupt(Corrupt::Undecodable))?;
        self.storage = Storage::default();
        self.journal = Journal::new();
        self.journal.mark_persisted(&self.region);
        self.begin_term(1);
        self.start_checkpoint()?;
        while self.step_checkpoint(coverage)? {}
        self.stored = tick;
        Ok(())
    }
}
