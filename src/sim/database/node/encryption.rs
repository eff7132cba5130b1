//! Opens a copy of the storage with a key, which encrypts it in place.
//!
//! The host compacts until no checkpoint is unfinished, and then records that no plaintext is left. No later opening looks for any.

use super::Node;
use crate::cluster::{Network, paging};
use crate::database::{Job, Ownership};
use crate::persistence::stored_parts;
use crate::probe::unrecorded;
use crate::region::RegionOptions;
use crate::runs::Cache;
use crate::sim::database::contents;
use crate::sim::database::dice::Dice;
use crate::sim::database::report::{Checked, Coverage, ensure, finding};
use crate::time::Time;

/// A checkpoint may encrypt only one segment.
const CHECKPOINTS_MAX: u64 = 20_000;
const ACTIONS_MAX: u64 = 100_000;

impl Node {
    /// Afterwards the copy must have the same rows, and no value that was written without the key.
    pub fn check_encryption(&self, options: &RegionOptions, dice: &mut Dice, coverage: &mut Coverage) -> Checked {
        let Some(sizes) = self.pager().map(|pager| pager.cache.sizes) else {
            return Ok(());
        };
        let mut options = RegionOptions {
            network: Network::default(),
            // Backfills stay where the root has left them.
            is_paced: true,
            cache: Some(Cache::new(dice.pick([0, usize::MAX]), sizes)),
            ..options.clone()
        };
        options.clock.start = self.database.region.now();
        unrecorded(|| {
            let mut copy = self.copy(options.clone())?;
            copy.count_plaintext(coverage);
            copy.has_key = true;
            if !copy.encrypt(&options, dice, coverage)? {
                coverage.hit("encryption that a full storage stops");
                copy.storage.quota = copy.storage.quota.map(|quota| 4 * quota);
                let has_ended = copy.encrypt(&options, dice, coverage)?;
                ensure!(
                    has_ended,
                    "an encryption fails",
                    "with {} bytes free",
                    copy.storage.free()
                );
            }
            copy.storage.check_encrypted(&self.storage)?;
            copy.reopen(options)?;
            copy.verify()?;
            let before = contents::recover(&self.storage, sizes, false, Time::default())?;
            // The opening completes the deletion of a table.
            for (id, rows) in contents::recover(&copy.storage, sizes, false, Time::default())? {
                let is_same = before.iter().all(|(other, old)| *other != id || *old == rows);
                ensure!(is_same, "an encryption changes the stored rows", "{id:?}");
            }
            Ok(())
        })
    }

    fn count_plaintext(&self, coverage: &mut Coverage) {
        let mut parts = stored_parts(&self.database.region);
        parts.retain(|part| {
            let mut locations = part.segments.iter().filter_map(|segment| segment.location());
            locations.any(|location| !location.is_encrypted)
        });
        for (name, state) in [
            ("stream", "encryption of a stream"),
            ("PITR history", "encryption of PITR history"),
            ("backup ", "encryption of a backup"),
        ] {
            coverage.hit_if(parts.iter().any(|part| part.name.starts_with(name)), state);
        }
        let mut bases = self.database.journal.stored_rows().filter_map(|(_, rows)| rows.base());
        let is_merging = bases.any(|base| base.parts().0.oldest_merge().is_some());
        let is_building = paging::is_building(self.database.region.cluster());
        coverage.hit_if(!parts.is_empty() && is_merging, "encryption during a merge");
        coverage.hit_if(!parts.is_empty() && is_building, "encryption during a backfill");
    }

    fn open_with_key(&mut self, options: &RegionOptions, dice: &mut Dice) -> Checked {
        self.storage.reserve = 0;
        self.ownership = dice.pick([Ownership::Locked, Ownership::Fenced]);
        self.reopen(options.clone())?;
        // The host does that before it compacts. The consumers of a table's log would otherwise hold its old rows.
        self.database.region.cluster_mut().complete_restore();
        if dice.one_in(3) {
            // Each checkpoint makes a catalog obsolete, and has to delete more than that.
            let deleted_bytes = dice.pick([2_000, 1 << 30]) + 4 * self.database.journal.catalogue_bytes as u64;
            self.database.limit_checkpoints(20_000, deleted_bytes);
        }
        Ok(())
    }

    /// Returns false if the compaction is rejected. The database then opens with a warning.
    fn encrypt(&mut self, options: &RegionOptions, dice: &mut Dice, coverage: &mut Coverage) -> Checked<bool> {
        let (mut crashes, mut ignored) = (dice.below(3), Coverage::default());
        self.open_with_key(options, dice)?;
        for _ in 0..CHECKPOINTS_MAX {
            let crash_after = (crashes > 0 && dice.one_in(3)).then(|| dice.below(24));
            let (job, mut actions) = (self.database.request(Job::Compact)?, 0);
            while Some(actions) != crash_after && self.step(&mut ignored)? {
                actions += 1;
                ensure!(
                    actions < ACTIONS_MAX,
                    "background work does not end",
                    "in an encryption"
                );
            }
            if Some(actions) == crash_after {
                crashes -= 1;
                coverage.hit("crash during an encryption");
                self.crash(dice, &mut ignored);
                self.open_with_key(options, dice)?;
            } else if self.take_compacted() {
                return Ok(true);
            } else if self.process.rejected == job {
                return Ok(false);
            }
        }
        Err(finding!("an encryption does not end", "{CHECKPOINTS_MAX} checkpoints"))
    }
}
