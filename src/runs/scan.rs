//! Reads a key range of several runs as one sequence. A scan keeps its position across misses.

use super::block::Block;
use super::head::{HASH_BYTES, Head};
use super::{Entry, Run, Segment, Unread, read_all};
use crate::bytes;
use crate::value::key::{KeyRange, OrderedBytes};
use std::cmp::Ordering;
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

/// The rows of one partition key may all be in a small run, so each run reads ahead for them in full, up to this size.
const COLLECTION_AHEAD_BYTES: usize = 256 * 1024;

/// An iterator over the merged entries of runs, including tombstones.
#[derive(Debug)]
pub struct Scan {
    /// Newest first.
    cursors: Vec<Cursor>,
    is_forward: bool,
    /// The key of the last entry returned; empty before the first.
    last: Vec<u8>,
    /// Present if damaged blocks are skipped.
    gaps: Option<Vec<Gap>>,
}

/// The keys of one run that could not be read.
#[derive(Debug)]
pub struct Gap {
    /// Their range.
    pub range: KeyRange,
    /// The number of entries in the damaged block or segment.
    pub entries: i64,
    /// The position of the run, newest first.
    age: usize,
    /// Absent if the head itself is damaged.
    head: Option<Rc<Head>>,
}

#[derive(Debug)]
struct Cursor {
    run: Run,
    age: usize,
    /// The keys that are not in `blocks` yet.
    range: KeyRange,
    /// Each with the positions of its unread entries. Holding them keeps them readable, whatever the cache evicts.
    blocks: VecDeque<(Rc<Block>, Range<usize>)>,
    ahead_bytes: usize,
    /// The number of blocks that the last miss has requested.
    requested: usize,
    /// Whether its first entry was returned last.
    is_consumed: bool,
}

impl Scan {
    /// Scans runs, newest first, each within its own range. A miss requests about `ahead_bytes` of the largest run, and as many keys of the
    /// others.
    pub(super) fn new(runs: Vec<(Run, KeyRange)>, is_forward: bool, ahead_bytes: usize) -> Scan {
        let largest = runs.iter().map(|(run, _)| run.bytes()).max().unwrap_or(0).max(1);
        let cursors = runs.into_iter().enumerate().map(|(age, (run, range))| Cursor {
            ahead_bytes: ((ahead_bytes as u64 * run.bytes().min(1 << 40) / largest) as usize)
                .max(single_hash(&range).map_or(0, |_| ahead_bytes.min(COLLECTION_AHEAD_BYTES))),
            run,
            age,
            range,
            blocks: VecDeque::new(),
            requested: 0,
            is_consumed: false,
        });
        Scan {
            cursors: cursors.collect(),
            is_forward,
            last: Vec::new(),
            gaps: None,
        }
    }

    /// Makes a forward scan continue after damaged blocks.
    #[must_use]
    pub fn skipping_damage(mut self) -> Scan {
        self.gaps = Some(Vec::new());
        self
    }

    /// The damage that was skipped so far.
    pub fn gaps(&self) -> &[Gap] {
        self.gaps.as_deref().unwrap_or_default()
    }

    /// Whether a skipped block may have a newer entry for the last key.
    pub fn may_be_outdated(&self) -> bool {
        let age = self
            .cursors
            .iter()
            .find(|cursor| cursor.is_consumed)
            .map_or(0, |cursor| cursor.age);
        let may_have = |gap: &Gap| {
            gap.range.contains(&self.last) && gap.head.as_ref().is_none_or(|head| head.may_have(&self.last))
        };
        self.gaps().iter().any(|gap| gap.age < age && may_have(gap))
    }

    /// The key of the last entry returned.
    pub fn last_key(&self) -> Option<&[u8]> {
        Some(self.last.as_slice()).filter(|last| !last.is_empty())
    }

    /// The next key's newest value, with the size that its oldest entry replaces; `None` at the end.
    ///
    /// # Errors
    /// [`Unread`]. The call can be repeated.
    pub fn next_entry(&mut self) -> Result<Option<Entry<'_>>, Unread> {
        let is_forward = self.is_forward;
        let gaps = &mut self.gaps;
        let filled = read_all(
            self.cursors
                .iter_mut()
                .map(|cursor| cursor.advance(is_forward, gaps.as_mut())),
        );
        if filled == Err(Unread::Miss) {
            // Otherwise each run would stop the scan at a different key.
            for cursor in &mut self.cursors {
                cursor.read_ahead(is_forward);
            }
        }
        filled?;
        self.cursors.retain(|cursor| !cursor.blocks.is_empty());
        let first = if is_forward { Ordering::Less } else { Ordering::Greater };
        let keys = self
            .cursors
            .iter()
            .filter_map(|cursor| Some(cursor.entry(is_forward)?.key));
        let Some(key) = keys.reduce(|best, key| if bytes::compare(key, best) == first { key } else { best }) else {
            return Ok(None);
        };
        self.last.clear();
        self.last.extend_from_slice(key);
        for cursor in &mut self.cursors {
            cursor.is_consumed = cursor
                .entry(is_forward)
                .is_some_and(|entry| bytes::equal(entry.key, &self.last));
        }
        let consumed = self.cursors.iter().filter(|cursor| cursor.is_consumed);
        let entries = consumed.filter_map(|cursor| cursor.entry(is_forward));
        Ok(entries.reduce(|newer, older| Entry {
            replaced: older.replaced,
            ..newer
        }))
    }
}

/// Whether a key at or above `last` can be below `to`, apart from `last` itself.
fn has_room_after(last: &[u8], to: Option<&OrderedBytes>) -> bool {
    to.is_none_or(|to| last < to.as_bytes() && to.as_bytes().strip_prefix(last) != Some(&[0]))
}

/// The partition hash of a range that lies within one.
fn single_hash(range: &KeyRange) -> Option<&[u8]> {
    let hash = range.from.as_bytes().get(..HASH_BYTES)?;
    range.to.as_ref()?.as_bytes().starts_with(hash).then_some(hash)
}

impl Cursor {
    fn entry(&self, is_forward: bool) -> Option<Entry<'_>> {
        let (block, unread) = self.blocks.front()?;
        block.entry(if is_forward { unread.start } else { unread.end - 1 })
    }

    /// Moves to the next entry. Afterwards, `blocks` is empty only at the end.
    fn advance(&mut self, is_forward: bool, mut gaps: Option<&mut Vec<Gap>>) -> Result<(), Unread> {
        if std::mem::take(&mut self.is_consumed)
            && let Some((_, unread)) = self.blocks.front_mut()
        {
            let _ = if is_forward { unread.next() } else { unread.next_back() };
            if unread.start == unread.end {
                self.blocks.pop_front();
            }
        }
        while self.blocks.is_empty() && !self.range.is_empty() {
            match (self.take_block(is_forward), gaps.as_deref_mut()) {
                (Err(Unread::Failed), Some(gaps)) => gaps.extend(self.skip_damage()),
                (taken, _) => taken?,
            }
        }
        // Blocks that were read ahead may not be cached, and would be gone after this round.
        let mut requested = std::mem::take(&mut self.requested);
        while requested > 0 && self.has_next_block(is_forward) {
            self.take_block(is_forward)?;
            requested -= 1;
        }
        Ok(())
    }

    /// The segment with the next keys.
    fn segment(&self, is_forward: bool) -> Option<(usize, Rc<Segment>)> {
        let at = if is_forward {
            self.run.position(self.range.from.as_bytes())
        } else {
            let before = self
                .run
                .segments_before(|last| has_room_after(last, self.range.to.as_ref()));
            before.min(self.run.segments().len().checked_sub(1)?)
        };
        Some((at, Rc::clone(self.run.segments().get(at)?))).filter(|_| !self.range.is_empty())
    }

    /// The block of that segment with the next keys.
    fn block_position(&self, head: &Head, is_forward: bool) -> usize {
        if is_forward {
            return head.position(self.range.from.as_bytes());
        }
        let before = head.partition_point(|last| has_room_after(last, self.range.to.as_ref()));
        before.min(head.blocks.len() - 1)
    }

    /// Whether the next block is in memory. It requests nothing.
    fn has_next_block(&self, is_forward: bool) -> bool {
        let head = self.segment(is_forward).and_then(|(_, segment)| segment.cached_head());
        head.is_some_and(|head| {
            let handle = head.blocks.get(self.block_position(&head, is_forward));
            handle.is_some_and(|handle| handle.block.borrow().strong_count() > 0)
        })
    }

    /// Whether the range lies within one partition hash, which the segment lacks.
    fn is_filtered(&self, head: &Head) -> bool {
        single_hash(&self.range).is_some_and(|hash| !head.may_have_hash(hash))
    }

    /// Moves the keys of the next block from `range` to `blocks`.
    fn take_block(&mut self, is_forward: bool) -> Result<(), Unread> {
        let Some((position, segment)) = self.segment(is_forward) else {
            self.range = KeyRange::nothing();
            return Ok(());
        };
        let head = segment.head()?;
        let mut passed = 0..head.blocks.len();
        if !self.is_filtered(&head) {
            let at = self.block_position(&head, is_forward);
            let block = segment.block(&head, at)?;
            let end = (self.range.to.as_ref()).map_or(block.len(), |to| block.position(to.as_bytes()));
            let unread = block.position(self.range.from.as_bytes())..end;
            if !unread.is_empty() {
                self.blocks.push_back((block, unread));
            }
            passed = at..at + 1;
        }
        let last_of = |at: usize| head.blocks.get(at).map(|block| head.last(block));
        let range = std::mem::replace(&mut self.range, KeyRange::nothing());
        if is_forward {
            self.range = range.after(last_of(passed.end - 1).unwrap_or_default());
            return Ok(());
        }
        let earlier_segment = position.checked_sub(1).and_then(|at| self.run.segments().get(at));
        let earlier = passed.start.checked_sub(1).and_then(last_of);
        if let Some(last) = earlier.or(earlier_segment.map(|segment| segment.last.as_bytes())) {
            self.range = range.before(&[last, &[0]].concat());
        }
        Ok(())
    }

    /// Passes the block or segment that [`Cursor::take_block`] has failed to read.
    fn skip_damage(&mut self) -> Option<Gap> {
        let (_, segment) = self.segment(true)?;
        let head = segment.cached_head();
        let block = head.as_ref().and_then(|head| {
            let handle = head.blocks.get(self.block_position(head, true))?;
            Some((head.last(handle), head.sums(handle)))
        });
        let (last, sums) = block.unwrap_or((segment.last.as_bytes(), segment.sums));
        let rest = self.range.clone().after(last);
        let range = std::mem::replace(&mut self.range, rest).before(&[last, &[0]].concat());
        Some(Gap {
            range,
            entries: sums.entries,
            age: self.age,
            head,
        })
    }

    /// Requests the next blocks, unless this cursor still holds many. It stops at a head that is not in memory, and requests that.
    fn read_ahead(&mut self, is_forward: bool) {
        let held: usize = self.blocks.iter().skip(1).map(|(block, _)| block.bytes.len()).sum();
        let Some((mut position, _)) = self.segment(is_forward).filter(|_| 2 * held < self.ahead_bytes) else {
            return;
        };
        let next = |at: usize| if is_forward { at + 1 } else { at.wrapping_sub(1) };
        let is_passed = |last: &[u8]| !is_forward && last < self.range.from.as_bytes();
        let mut bytes = 0;
        self.requested = 0;
        while let Some(segment) = self.run.segments().get(position)
            && !is_passed(segment.last.as_bytes())
            && let Some(head) = segment.head().ok().filter(|head| !self.is_filtered(head))
        {
            let mut at = self.block_position(&head, is_forward);
            while let Some(block) = head.blocks.get(at) {
                // The scan may start near the end of its first block.
                let is_first = self.requested == 0;
                bytes += block.range.len() / if is_first { 4 } else { 1 };
                if is_passed(head.last(block)) || is_first && !self.blocks.is_empty() && bytes >= self.ahead_bytes {
                    return;
                }
                segment.prefetch(&head, at);
                self.requested += 1;
                if bytes >= self.ahead_bytes || is_forward && !has_room_after(head.last(block), self.range.to.as_ref())
                {
                    return;
                }
                at = next(at);
            }
            position = next(position);
        }
    }
}
