//! The runs of one tree, and the policy that decides which of them are merged.
//!
//! Compaction is size-tiered: four adjacent runs of one size class become one. All runs are merged when a share of their content is
//! obsolete, which bounds the stored size. A merge is incremental, and its position is stored, so it survives a restart.

use super::head::KeyHashes;
use super::run::{BOUNDS, PLAIN_LENGTHS};
use super::{Run, Scan, Segment, SegmentPool, Sums, Unread, Value, read_all};
use crate::bytes;
use crate::fields::{self, Decoder, Encoder, FieldError};
use crate::value::key::{KeyRange, OrderedBytes};
use std::ops::Range;
use std::rc::Rc;

pub(super) const FANOUT: usize = 4;
/// All runs are merged once one in so many entries or bytes is obsolete.
const OBSOLETE_SHARE: i64 = 6;
/// The same if compression saves at least this share. Those merges cost more CPU time, and free less space.
const COMPRESSED_OBSOLETE_SHARE: i64 = 4;

const RUN: u64 = 1;
const INPUT: u64 = 3;
const POSITION: u64 = 5;
const INPUT_SUMS: u64 = 10;

/// The runs of a tree. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Runs {
    /// Oldest first.
    pub(super) tiers: Rc<Vec<Tier>>,
    /// The net count and size that the merges of this process have found to be misstated, and have taken out of the sums.
    pub(super) misstated: [i64; 2],
}

/// One run, or a merge in progress. Its output has the keys below `position`, and its inputs have the rest.
#[derive(Clone, Debug)]
pub(super) struct Tier {
    pub output: Run,
    /// Oldest first.
    pub inputs: Vec<Run>,
    pub position: OrderedBytes,
    pub sums: Sums,
    /// Set if an earlier release has stored the position without the sums of each input.
    pub lacks_input_sums: bool,
    /// Whether the sums of its inputs are exact. After damage, and therefore after a restart, they may be estimates.
    pub has_exact_sums: bool,
}

fn plus([count, bytes]: [i64; 2], [more_count, more_bytes]: [i64; 2]) -> [i64; 2] {
    [count.wrapping_add(more_count), bytes.wrapping_add(more_bytes)]
}

impl Tier {
    pub fn new(run: Run) -> Tier {
        Tier {
            sums: run.sums(),
            output: run,
            inputs: Vec::new(),
            position: OrderedBytes::new(&[]),
            lacks_input_sums: false,
            has_exact_sums: false,
        }
    }

    /// Whether it is one run, with all entries of its segments.
    pub fn is_plain(&self) -> bool {
        self.inputs.is_empty() && self.output.bounds.is_none()
    }

    /// The sums of the entries that are not merged yet.
    pub fn input_sums(&self) -> Sums {
        self.inputs.iter().map(Run::sums).sum()
    }

    /// The runs that cover a key, oldest first.
    fn runs_for(&self, key: &[u8]) -> &[Run] {
        if self.inputs.is_empty() || key < self.position.as_bytes() {
            std::slice::from_ref(&self.output)
        } else {
            &self.inputs
        }
    }

    /// Its inputs, newest first, each with the part of `range` that is not merged yet.
    pub fn unmerged(&self, range: &KeyRange) -> impl Iterator<Item = (Run, KeyRange)> {
        self.inputs.iter().rev().map(move |input| {
            let from = range.from.clone().max(self.position.clone());
            (input.clone(), KeyRange { from, ..range.clone() })
        })
    }

    pub fn sums_from(&self, key: &[u8]) -> Result<Sums, Unread> {
        let mut sums = Sums::default();
        if !self.inputs.is_empty() && key < self.position.as_bytes() {
            sums = self.sums - self.output.sums();
        }
        let runs = self.runs_for(key).iter();
        read_all(runs.map(|run| run.sums_from(key).map(|own| sums = sums + own)))?;
        Ok(sums)
    }
}

impl Runs {
    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.tiers.is_empty()
    }

    /// All runs, including the inputs and outputs of merges.
    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        let runs = self
            .tiers
            .iter()
            .flat_map(|tier| std::iter::once(&tier.output).chain(&tier.inputs));
        runs.filter(|run| !run.is_empty())
    }

    /// All segments.
    pub fn segments(&self) -> impl Iterator<Item = &Rc<Segment>> {
        self.runs().flat_map(Run::segments)
    }

    /// Their size before compression.
    pub fn bytes(&self) -> u64 {
        self.runs().map(Run::bytes).sum()
    }

    /// The sums of all entries.
    pub fn sums(&self) -> Sums {
        self.tiers.iter().map(|tier| tier.sums).sum()
    }

    /// The net count and size that only a flush may change, also if the stored entries contradict each other.
    pub fn balance(&self) -> [i64; 2] {
        plus(self.sums().net(), self.misstated)
    }

    /// Whether a merge has found entries that misstate what they replace. A write was then lost, or has come from another tree.
    pub fn has_mismatch(&self) -> bool {
        self.misstated != [0; 2]
    }

    /// Records the part of a tier's sums that the output of its complete merge lacks.
    pub(super) fn note_misstated(&mut self, sums: Sums) {
        self.misstated = plus(self.misstated, sums.net());
    }

    /// Whether [`Runs::sums`] are those of all entries in its segments: it has no incomplete merge, and none has passed damage.
    pub fn is_settled(&self) -> bool {
        self.tiers.iter().all(Tier::is_plain)
    }

    /// The net count and size from `key` on. It reads one block of each run.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn sums_from(&self, key: &[u8]) -> Result<Sums, Unread> {
        let mut sums = Sums::default();
        read_all(
            self.tiers
                .iter()
                .map(|tier| tier.sums_from(key).map(|own| sums = sums + own)),
        )?;
        Ok(sums)
    }

    /// Adds the newest run.
    pub fn push(&mut self, run: Run) {
        if !run.is_empty() {
            Rc::make_mut(&mut self.tiers).push(Tier::new(run));
        }
    }

    /// These runs, followed by those of `newer`.
    #[must_use]
    pub fn below(&self, newer: &Runs) -> Runs {
        let tiers = self.tiers.iter().chain(newer.tiers.iter());
        Runs {
            tiers: Rc::new(tiers.cloned().collect()),
            misstated: plus(self.misstated, newer.misstated),
        }
    }

    /// Calls `read` with the value of a key, if it has one. If the caller `caches` the result, the block need not stay in memory.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn get<T>(
        &self,
        key: &[u8],
        caches: impl Fn() -> bool,
        read: impl Fn(Value<'_>) -> T,
    ) -> Result<Option<T>, Unread> {
        let (hashes, mut unread) = (KeyHashes::of(key), None);
        for run in self.tiers.iter().rev().flat_map(|tier| tier.runs_for(key).iter().rev()) {
            let Some(segment) = run.segments().get(run.position(key)).filter(|_| run.covers(key)) else {
                continue;
            };
            // Older runs are probed too, so that their heads load concurrently.
            let Ok(head) = segment.head().inspect_err(|cause| unread = unread.or(Some(*cause))) else {
                continue;
            };
            if !head.may_have(hashes) {
                continue;
            }
            let (at, is_batch) = (head.position(key), segment.pager.has_requests());
            if unread.is_none() && segment.pager.is_local() && caches() {
                let mut found = None;
                segment.find_directly(&head, at, key, &mut |value| found = Some(read(value)));
                if found.is_some() {
                    return Ok(found);
                }
            }
            let block = segment.block(&head, at);
            // Among many keys, some filter has a false positive, which would cost them all another round.
            if is_batch && matches!(block, Err(Unread::Miss)) {
                unread = unread.or(Some(Unread::Miss));
                continue;
            }
            if let Some(cause) = unread {
                return Err(cause);
            }
            let block = block?;
            let entry = (block.entry(block.position(key))).filter(|entry| bytes::equal(entry.key, key));
            if let Some(value) = entry.and_then(|entry| entry.value) {
                return Ok(Some(read(value)));
            }
            // Absent keys are not cached, so a client that polls one needs the block again.
            segment.note_read(&head, at, &block);
            if entry.is_some() {
                return Ok(None);
            }
        }
        unread.map_or(Ok(None), Err)
    }

    /// Starts a scan. On a miss it reads about `ahead_bytes` ahead.
    pub fn scan(&self, range: &KeyRange, is_forward: bool, ahead_bytes: usize) -> Scan {
        let tiers = self.tiers.iter().rev();
        let runs = tiers.flat_map(|tier| tier.unmerged(range).chain([(tier.output.clone(), range.clone())]));
        Scan::new(runs.collect(), is_forward, ahead_bytes)
    }

    /// Whether more than one in `share` of its entries or bytes is obsolete.
    pub fn is_obsolete(&self, share: i64) -> bool {
        self.is_obsolete_after(0, share)
    }

    /// The same, but counts only what the tiers from `first` on have replaced.
    fn is_obsolete_after(&self, first: usize, share: i64) -> bool {
        let (all, newer): (_, Sums) = (self.sums(), self.tiers.iter().skip(first).map(|tier| tier.sums).sum());
        newer.entries.saturating_sub(newer.count) > all.entries / share
            || newer.gross_bytes.saturating_sub(newer.bytes) > all.gross_bytes / share
    }

    /// Starts the merges that are due, or one of all runs if `is_forced`. Returns the tier whose merge should continue: the newest, which is
    /// the smallest. If the tree `is_shared`, its oldest run is merged only to drop obsolete entries, because the others would keep a copy.
    pub fn plan_merge(&mut self, is_forced: bool, is_shared: bool, unit_bytes: u64) -> Option<usize> {
        let merging = self.tiers.iter().rposition(|tier| !tier.inputs.is_empty());
        // Runs that a merge has retained for damaged blocks must not trigger the next merge.
        let retained = self.retained_tiers();
        let (idle, unsettled) = (merging.map_or(0, |at| at + 1).max(retained), retained + retained.min(1));
        let is_compressed = || {
            let saved = self
                .segments()
                .map(|segment| i64::from(segment.bytes - segment.stored_bytes));
            saved.sum::<i64>() >= self.bytes().cast_signed() / COMPRESSED_OBSOLETE_SHARE
        };
        let is_due = is_forced
            || self.is_obsolete_after(unsettled, COMPRESSED_OBSOLETE_SHARE)
            || self.is_obsolete_after(unsettled, OBSOLETE_SHARE) && !is_compressed();
        let start = if merging.is_none() && is_due && self.tiers.len() + retained > 1 {
            Some(0)
        } else {
            self.full_class(idle.max(is_shared.into()), unit_bytes)
        };
        start
            .inspect(|start| self.start_merge(*start..self.tiers.len()))
            .or(merging)
    }

    /// The same without `is_forced`, but leaves out the tiers that have a segment of an earlier checkpoint than `first`.
    pub fn plan_merge_from(&mut self, first: u64, unit_bytes: u64) -> Option<usize> {
        let is_earlier = |segment: &Rc<Segment>| segment.location().is_some_and(|place| place.name.checkpoint < first);
        let has_earlier = |tier: &Tier| {
            let mut runs = std::iter::once(&tier.output).chain(&tier.inputs);
            runs.any(|run| run.segments().iter().any(is_earlier))
        };
        let Some(last) = self.tiers.iter().rposition(has_earlier) else {
            return self.plan_merge(false, false, unit_bytes);
        };
        let merging = (self.tiers.iter().rposition(|tier| !tier.inputs.is_empty())).filter(|at| *at > last);
        let idle = (merging.unwrap_or(last) + 1).max(self.retained_tiers());
        let start = self.full_class(idle, unit_bytes);
        start
            .inspect(|start| self.start_merge(*start..self.tiers.len()))
            .or(merging)
    }

    /// Starts a merge of these tiers. None of them may be in a merge already.
    pub(super) fn start_merge(&mut self, range: Range<usize>) {
        let (tiers, start) = (Rc::make_mut(&mut self.tiers), range.start);
        let inputs: Vec<Run> = tiers.drain(range).map(|tier| tier.output).collect();
        tiers.insert(
            start,
            Tier {
                sums: inputs.iter().map(Run::sums).sum(),
                has_exact_sums: inputs.iter().all(|run| run.bounds.is_none()),
                inputs,
                ..Tier::new(Run::default())
            },
        );
    }

    /// The oldest tier with an incomplete merge, which is the largest.
    pub fn oldest_merge(&self) -> Option<usize> {
        self.tiers.iter().position(|tier| !tier.inputs.is_empty())
    }

    /// The bytes that its incomplete merges have written, and those of their remaining inputs.
    pub fn merge_progress(&self) -> (u64, u64) {
        let merging = self.tiers.iter().filter(|tier| !tier.inputs.is_empty());
        merging.fold((0, 0), |(output, input), tier| {
            (
                output + tier.output.bytes(),
                input + tier.inputs.iter().map(Run::bytes).sum::<u64>(),
            )
        })
    }

    /// The input by which its merges are behind schedule. Each should end before the newer runs have a quarter of its size, which bounds both
    /// the runs and the obsolete data. A late merge counts as at least `least_bytes`.
    pub fn merge_lag(&self, least_bytes: u64) -> u64 {
        let (mut newer, mut lag) = (0, 0);
        for tier in self.tiers.iter().rev() {
            let (output, input) = (tier.output.bytes(), tier.inputs.iter().map(Run::bytes).sum::<u64>());
            let late = (FANOUT as u64 * newer).saturating_sub(output).min(input);
            if late > 0 {
                lag += late.max(least_bytes);
            }
            newer += output + input;
        }
        lag
    }

    /// The first tier of the smallest size class that is full. A tier counts as at least as large as any newer one, so that small runs below
    /// a large one are merged too.
    fn full_class(&self, first: usize, unit_bytes: u64) -> Option<usize> {
        let (mut class, mut members) = (0, 0);
        for (at, tier) in self.tiers.iter().enumerate().skip(first).rev() {
            let own = (tier.output.bytes() / unit_bytes.max(1)).max(1).ilog(FANOUT as u64);
            if own > class {
                if members >= FANOUT {
                    return Some(at + 1);
                }
                (class, members) = (own, 0);
            }
            members += 1;
        }
        (members >= FANOUT).then_some(first)
    }

    /// Appends one field with this tag for each tier. All segments must be stored.
    pub fn write(&self, tag: u64, out: &mut Encoder) {
        for tier in self.tiers.iter() {
            out.field(tag, |out| {
                tier.output.write(RUN, out);
                for input in &tier.inputs {
                    input.write(INPUT, out);
                }
                if !tier.inputs.is_empty() {
                    out.field(POSITION, |out| {
                        out.bytes(tier.position.as_bytes());
                        tier.sums.write(out);
                    });
                    if !tier.lacks_input_sums {
                        out.field(INPUT_SUMS, |out| {
                            tier.inputs.iter().for_each(|input| input.sums.write(out))
                        });
                    }
                }
            });
        }
    }

    /// Adds a tier from the content of its field.
    ///
    /// # Errors
    /// [`FieldError`]
    pub fn read_tier(&mut self, mut input: Decoder<'_>, pool: &mut SegmentPool) -> Result<(), FieldError> {
        let (mut tier, mut lengths) = (Tier::new(Run::default()), None);
        while let Some((tag, mut content)) = input.field()? {
            match tag {
                PLAIN_LENGTHS => lengths = Some(content),
                RUN => tier = Tier::new(Run::read(content, lengths.take(), pool)?),
                INPUT => tier.inputs.push(Run::read(content, lengths.take(), pool)?),
                BOUNDS => tier
                    .inputs
                    .last_mut()
                    .unwrap_or(&mut tier.output)
                    .read_bounds(content)?,
                POSITION => {
                    (tier.position, tier.sums) = (OrderedBytes::new(content.bytes()?), Sums::read(&mut content)?);
                    tier.lacks_input_sums = true;
                }
                INPUT_SUMS => {
                    for input in &mut tier.inputs {
                        input.sums = Sums::read(&mut content)?;
                    }
                    tier.lacks_input_sums = false;
                }
                _ => fields::skip(tag)?,
            }
        }
        if tier.inputs.is_empty() {
            tier.sums = tier.output.sums();
        }
        Rc::make_mut(&mut self.tiers).push(tier);
        Ok(())
    }
}
