//! A region with its journal and its storage. It makes the calls that `pkg-config/src/persistence` makes, one storage write at a time, so
//! that a crash can fall between any two.

use super::client::Probe;
use super::dice::Dice;
use super::report::{Checked, Coverage, Finding, ensure, finding};
use super::storage::{Storage, StoredCheckpoint};
use super::timeline::Tick;
use crate::cluster::{ImageVersion, paging};
use crate::persistence::{Checkpoint, CheckpointOptions, CheckpointStep, Fallback, Journal, Mode, Verification};
use crate::region::{Region, RegionOptions};
use crate::runs::{Pager, Unread};
use crate::store::snapshot::{SnapshotReader, SnapshotWriter};
use crate::store::{Corrupt, group};
use std::rc::Rc;

pub(in crate::sim) struct Node {
    pub region: Region,
    pub storage: Storage,
    pub journal: Journal,
    pub fallback: Fallback,
    writer: Writer,
    /// Every response and read up to this tick reflects stored state: in strict mode, it has been acknowledged.
    pub stored: Tick,
    /// True while the storage rejects writes.
    pub is_failing: bool,
    /// True if a checkpoint is to start with the next group.
    pub wants_checkpoint: bool,
    /// What the next checkpoint does with existing runs.
    pub mode: Mode,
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
    has_found_leftovers: bool,
    roots: u64,
}

/// The versions of the region and of its subscriptions.
type Revision = (ImageVersion, u64);

struct Group {
    /// `None` if a checkpoint commits the changes instead.
    value: Option<Vec<u8>>,
    tick: Tick,
    /// True if a write of it was reported as failed but reached the storage.
    has_landed: bool,
}

pub(in crate::sim) fn corrupt(cause: Corrupt) -> Finding {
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
            mode: Mode::Routine,
        };
        node.begin_term(0);
        node
    }

    fn begin_term(&mut self, last_group: u64) {
        self.pager().iter().for_each(|pager| self.storage.disk.attach(pager));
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
    pub fn outage_view(&mut self) -> Option<Probe> {
        let group = self.writer.in_flight.as_ref()?;
        if group.has_landed || !self.fallback.is_active() {
            return None;
        }
        let view = self.fallback.readable(&mut self.region).ok()?.fork();
        Some(Probe::new(view, &self.storage.disk, self.pager()))
    }

    pub fn pager(&self) -> Option<Rc<Pager>> {
        paging::pager(self.region.cluster()).cloned()
    }

    /// A private copy of the region.
    pub fn probe(&self) -> Probe {
        self.probe_of(self.region.fork())
    }

    /// A probe of another region on this storage.
    pub fn probe_of(&self, region: Region) -> Probe {
        self.storage.probe(region)
    }

    /// Loads blocks until the region is no longer stalled. Returns whether it was.
    pub fn unstall(&mut self) -> bool {
        let pager = self.pager();
        self.storage.disk.unstall(&mut self.region, pager.as_ref())
    }

    /// Checks every stored block, and compares the stored indexes with their tables.
    pub fn verify(&self) -> Checked {
        let mut verification = Verification::new(&self.region);
        let run = || verification.run().then_some(()).ok_or(Unread::Miss);
        self.storage.disk.read(self.pager().as_ref(), run).map_err(corrupt)?;
        let problems = verification.problems;
        ensure!(problems.is_empty(), "verification fails", "{problems:?}");
        Ok(())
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
        let has_backlog = writer.checkpoint.is_none() && Journal::has_backlog(&self.region);
        if std::mem::replace(&mut writer.taken, version) != version || has_backlog {
            if self.journal.needs_checkpoint(&self.region) {
                return self.commit_by_checkpoint(tick);
            }
            let mut records = self
                .journal
                .writer(group::ROOM_BYTES, self.region.executor.unpersisted_bytes());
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
                    value: Some(group::seal(writer.term, writer.last_group, records).map_err(corrupt)?),
                    tick,
                    has_landed: false,
                });
                if writer.checkpoint.is_none() && (std::mem::take(&mut self.wants_checkpoint) || has_backlog) {
                    self.start_checkpoint()?;
                }
                return Ok(());
            }
            if has_backlog {
                self.start_checkpoint()?;
            }
        }
        // What the options of this process add, such as `history`, is stored only with its first group.
        if self.writer.has_taken_group {
            self.stored = tick;
        }
        Ok(())
    }

    fn commit_by_checkpoint(&mut self, tick: Tick) -> Checked {
        self.region.global.track_changes(&mut self.region.executor);
        self.journal.mark_persisted(&self.region);
        self.region.executor.mark_persisted();
        self.writer.last_group += 1;
        self.fallback
            .capture(&self.journal, &self.region, self.writer.last_group as u32);
        self.writer.in_flight = Some(Group {
            value: None,
            tick,
            has_landed: false,
        });
        self.start_checkpoint()
    }

    /// Completes the write of the group in flight. If the storage fails, the region rejects writes until a retry succeeds.
    pub fn finish_commit(&mut self, dice: &mut Dice, coverage: &mut Coverage) -> Checked {
        if self.is_failing && self.writer.in_flight.is_some() {
            self.interrupt_write(dice, coverage);
            self.fallback
                .set_failure(&mut self.region, Some("the storage fails".to_owned()));
            coverage.hit("failed storage write");
        } else if let Some(group) = self.writer.in_flight.take() {
            let key = (self.writer.term, self.writer.last_group);
            match &group.value {
                Some(value) => self.storage.put_group(key, value),
                None => {
                    while self.write_checkpoint(false, coverage)? {}
                    coverage.hit("commit by checkpoint");
                }
            }
            self.stored = group.tick;
            self.fallback.mark_stored(self.writer.last_group as u32);
            self.fallback.set_failure(&mut self.region, None);
        }
        Ok(())
    }

    /// Stores all changes. The storage must work.
    pub fn flush(&mut self, tick: Tick, dice: &mut Dice, coverage: &mut Coverage) -> Checked {
        self.finish_commit(dice, coverage)?;
        self.begin_commit(tick)?;
        self.finish_commit(dice, coverage)
    }

    /// Leaves nothing, a prefix or all of the group in flight in the storage.
    fn interrupt_write(&mut self, dice: &mut Dice, coverage: &mut Coverage) {
        let key = (self.writer.term, self.writer.last_group);
        let Some(Group {
            value: Some(value),
            has_landed,
            ..
        }) = &mut self.writer.in_flight
        else {
            return;
        };
        match dice.below(4) {
            0 => {
                *has_landed = true;
                self.storage.put_group(key, value);
            }
            1 => {
                let length = dice.below(value.len() as u64) as usize;
                self.storage.put_group(key, &value[..length]);
                coverage.hit("torn group");
            }
            _ => {}
        }
    }

    fn start_checkpoint(&mut self) -> Checked {
        let writer = &mut self.writer;
        writer.checkpoint = None;
        if !std::mem::replace(&mut writer.has_found_leftovers, true) {
            self.storage.find_leftovers(&mut self.journal.inventory);
        }
        self.storage.delete_garbage(&mut self.journal.inventory);
        let options = CheckpointOptions {
            epoch: writer.term,
            mode: std::mem::take(&mut self.mode),
            ..CheckpointOptions::default()
        };
        let checkpoint = self.journal.begin_checkpoint(&mut self.region, options);
        writer.checkpoint = Some((checkpoint.map_err(corrupt)?, writer.last_group));
        Ok(())
    }

    /// Writes the next segment or the root of a checkpoint, between two groups. Returns false if there was nothing to write.
    pub fn step_checkpoint(&mut self, coverage: &mut Coverage) -> Checked<bool> {
        if self.writer.in_flight.is_some() {
            return Ok(false);
        }
        if self.is_failing && self.writer.checkpoint.take().is_some() {
            coverage.hit("checkpoint abandoned");
            return Ok(true);
        }
        self.write_checkpoint(true, coverage)
    }

    fn write_checkpoint(&mut self, keeps_previous: bool, coverage: &mut Coverage) -> Checked<bool> {
        let pager = self.pager();
        let writer = &mut self.writer;
        let Some((mut checkpoint, group)) = writer.checkpoint.take() else {
            return Ok(false);
        };
        let inventory = &mut self.journal.inventory;
        let step = self
            .storage
            .disk
            .read(pager.as_ref(), || match checkpoint.step(inventory) {
                Ok(CheckpointStep::Load) => Err(Unread::Miss),
                step => Ok(step),
            });
        if let CheckpointStep::Write(location, value) = step.flatten().map_err(corrupt)? {
            self.storage.put_segment(location, value);
            writer.checkpoint = Some((checkpoint, group));
            return Ok(true);
        }
        let generation = (writer.term << 20) + writer.roots;
        writer.roots += 1;
        let root = checkpoint.root(generation, group, inventory).map_err(corrupt)?;
        self.storage.put_root(
            StoredCheckpoint {
                generation,
                root,
                group,
            },
            keeps_previous,
        );
        coverage.hit("checkpoint");
        coverage.hit_if(writer.last_group > group, "checkpoint during writes");
        coverage.hit_if(self.region.cluster().is_stalled(), "checkpoint during a stall");
        coverage.hit_if(
            paging::is_building(self.region.cluster()),
            "checkpoint during a backfill",
        );
        self.journal
            .finish_checkpoint(checkpoint, keeps_previous, &mut self.region, &mut self.fallback);
        self.storage.delete_garbage(&mut self.journal.inventory);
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
        let (mut writer, mut snapshot) = (SnapshotWriter::new(self.region.image()), Vec::new());
        let mut write_all = || loop {
            writer.prepare()?;
            if writer.write_next(&mut snapshot) != Ok(true) {
                return Ok(());
            }
        };
        self.storage
            .disk
            .read(self.pager().as_ref(), &mut write_all)
            .map_err(corrupt)?;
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
        while self.write_checkpoint(false, coverage)? {}
        self.stored = tick;
        Ok(())
    }
}
