//! Lets a merge pass damaged blocks.
//!
//! Their key range leaves the merge, and becomes a *retained* run below it, which keeps the original segment. Nothing is copied, so a later
//! merge recovers every entry if the bytes turn out to be intact. Older entries in that range move below the retained run, which may
//! replace them. Newer ones are merged as usual.

use super::run::Bounds;
use super::scan::readable_from;
use super::tiers::Tier;
use super::{Run, Runs, Segment, Sums, Unread};
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

/// `None` for a read that has failed.
fn unless_failed<T>(read: Result<T, Unread>) -> Result<Option<T>, Unread> {
    match read {
        Err(Unread::Failed) => Ok(None),
        Ok(_) | Err(Unread::Miss) => read.map(Some),
    }
}

impl Tier {
    /// Removes the damage at its position. Returns the tiers to insert below it; none if there is no damage.
    pub fn pass_damage(&mut self) -> Result<Vec<Tier>, Unread> {
        for (at, input) in self.inputs.iter().enumerate().rev() {
            let end = readable_from(input, self.position.clone())?;
            if end > self.position {
                return self.retain(at, end);
            }
        }
        Ok(Vec::new())
    }

    /// The same for the whole first segment of an input. A damaged segment stays stored, so copying its readable entries takes space. This
    /// avoids that, unless merging its range would free more.
    pub fn pass_segment(&mut self, damaged: usize) -> Result<Vec<Tier>, Unread> {
        let input = self.inputs.get(damaged).ok_or(Unread::Failed)?;
        let end = input.segments().first().ok_or(Unread::Failed)?.end();
        let end = input.clip(KeyRange::all()).before(end.as_bytes()).to.unwrap_or(end);
        let gain_from = |key: &OrderedBytes| {
            let all = self.sums_from(key.as_bytes())?;
            let copied = input.sums_from(key.as_bytes())?.gross_bytes;
            Ok(all.gross_bytes.wrapping_sub(all.bytes).wrapping_sub(copied))
        };
        match unless_failed(gain_from(&self.position).and_then(|gain| Ok(gain > gain_from(&end)?)))? {
            Some(true) => Ok(Vec::new()),
            Some(false) | None => self.retain(damaged, end),
        }
    }

    /// Reads the sums that an earlier release has not stored. The position may lie within a damaged block of one input, whose sums
    /// follow from those of the others.
    fn measure_inputs(&mut self) -> Result<(), Unread> {
        let (mut rest, mut damaged) = (self.sums - self.output.sums(), None);
        for input in &mut self.inputs {
            match input.sums_from(self.position.as_bytes()) {
                Ok(sums) => (input.sums, rest) = (sums, rest - sums),
                Err(Unread::Failed) if damaged.is_none() => damaged = Some(input),
                Err(cause) => return Err(cause),
            }
        }
        if let Some(input) = damaged {
            input.sums = rest;
        }
        Ok(())
    }

    /// Removes the keys below `end` from the input `damaged`, and from all older ones.
    fn retain(&mut self, damaged: usize, mut end: OrderedBytes) -> Result<Vec<Tier>, Unread> {
        self.has_exact_sums = false;
        if std::mem::take(&mut self.lacks_input_sums) {
            self.measure_inputs()?;
        }
        let mut tiers = vec![Tier::new(Run::default())];
        for (at, input) in self.inputs.iter_mut().enumerate().take(damaged + 1).rev() {
            end = readable_from(input, end)?;
            let range = input.clip(KeyRange::starting_at(&self.position).before(end.as_bytes()));
            if range.is_empty() {
                continue;
            }
            let removed = input.split_off(range, &end, at == damaged)?;
            self.sums = self.sums - removed.sums();
            if at == damaged {
                tiers.push(Tier::new(removed));
            } else if let Some(older) = tiers.first_mut() {
                // Their own merge frees their segments.
                older.sums = older.sums + removed.sums();
                older.position.clone_from(&self.position);
                older.inputs.insert(0, removed);
            }
        }
        Ok(tiers)
    }
}

impl Run {
    /// Keeps the keys from `end` on, and returns `range`, which lies before them.
    fn split_off(&mut self, range: KeyRange, end: &OrderedBytes, is_retained: bool) -> Result<Run, Unread> {
        let (rest_sums, rest_range) = (self.sums_from(end.as_bytes())?, self.clip(KeyRange::starting_at(end)));
        let (mut removed, mut rest) = (Run::default(), Run::default());
        let rest_excess = self.bounds.as_ref().map_or_else(Sums::default, |bounds| bounds.excess);
        let (mut excess, mut is_covered) = (rest_excess + rest_sums, false);
        for segment in self.segments().iter().skip(self.position(range.from.as_bytes())) {
            if is_covered {
                excess = excess - segment.sums;
            } else {
                removed.push(Rc::clone(segment));
            }
            is_covered = segment.end() >= *end;
            if segment.last >= *end {
                rest.push(Rc::clone(segment));
            }
        }
        if rest_range.to.is_some() || rest.sums() != rest_sums {
            let bounds = Bounds {
                range: rest_range,
                excess: rest_excess,
                is_retained: self.is_retained(),
            };
            rest.restrict(bounds, rest_sums);
        }
        let bounds = Bounds {
            range,
            excess,
            is_retained,
        };
        removed.restrict(bounds, self.sums - rest_sums);
        *self = rest;
        Ok(removed)
    }
}

impl Runs {
    /// Whether a merge has passed damage that no later one could read either.
    pub fn has_retained(&self) -> bool {
        self.runs().any(Run::is_retained)
    }

    /// The number of tiers up to the newest retained run. The output of its merge follows.
    pub(super) fn retained_tiers(&self) -> usize {
        let newest = self.tiers.iter().rposition(|tier| tier.output.is_retained());
        newest.map_or(0, |at| at + 1)
    }

    /// Whether they are the result of a full merge that has passed damage, so that another one would free nothing.
    pub fn is_merged_around_damage(&self) -> bool {
        match self.tiers.split_at_checked(self.retained_tiers()) {
            Some((below @ [_, ..], [merged])) => {
                (below.iter()).all(|tier| tier.output.is_retained() || tier.output.bytes() <= merged.output.bytes())
            }
            Some(_) | None => false,
        }
    }

    /// After a forward scan has failed with `rest` left: the end of the unreadable range, and whether the storage has returned wrong bytes,
    /// as opposed to none.
    pub fn end_of_failure(&self, rest: &KeyRange) -> Option<(OrderedBytes, bool)> {
        let pager = &self.segments().next()?.pager;
        let is_damaged = pager.attempt.borrow().failed.iter().all(|read| read.is_damaged);
        let mut scan = self.scan(rest, true, 0).skipping_damage();
        // Only the gap before that entry matters.
        let _ = scan.next_entry();
        Some((scan.gaps().last()?.range.to.clone()?, is_damaged))
    }

    /// For salvage: the keys from `from` to the end of the next segment of the largest run. That segment comes with them if it is intact,
    /// and no other has an entry among them.
    ///
    /// # Errors
    /// [`Unread::Miss`]
    pub fn next_reusable(&self, from: &OrderedBytes) -> Result<(KeyRange, Option<Rc<Segment>>), Unread> {
        let (mut others, mut range) = (self.clone(), KeyRange::starting_at(from));
        let outputs = Rc::make_mut(&mut others.tiers).iter_mut().map(|tier| &mut tier.output);
        let largest = outputs.filter(|run| !run.is_retained()).max_by_key(|run| run.bytes());
        let largest = largest.map(std::mem::take).unwrap_or_default();
        let Some(segment) = largest.segments().get(largest.position(from.as_bytes())) else {
            return Ok((range, None));
        };
        range.to = Some(segment.end());
        let is_reusable = segment.sums.count == segment.sums.entries
            && (segment.pager.compresses.get() || segment.bytes == segment.stored_bytes)
            && unless_failed(others.scan(&range, true, 0).next_entry())? == Some(None)
            && unless_failed(segment.load())?.is_some();
        Ok((range, is_reusable.then(|| Rc::clone(segment))))
    }
}
