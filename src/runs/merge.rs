//! Advances the merge of one tier by one segment.

use super::tiers::Tier;
use super::{Pager, RunWriter, Runs, Scan, Segment, Unread};
use crate::value::key::KeyRange;
use std::rc::Rc;

/// One step of a merge. It changes the runs only when it completes.
#[derive(Debug)]
pub struct Merge {
    tier: usize,
    scan: Scan,
    writer: RunWriter,
    /// The input that it may still read. Deletions produce no output, and would otherwise make a step unbounded.
    budget_bytes: usize,
}

impl Merge {
    /// Starts a step in the tier that [`Runs::plan_merge`] has returned.
    pub fn new(runs: &Runs, tier: usize, pager: &Rc<Pager>, has_filters: bool) -> Merge {
        let all = KeyRange::all();
        let inputs = runs.tiers.get(tier).into_iter().flat_map(|tier| tier.unmerged(&all));
        let segment_bytes = pager.cache.sizes.segment_bytes;
        Merge {
            tier,
            scan: Scan::new(inputs.collect(), true, segment_bytes / 2),
            writer: RunWriter::new(pager, has_filters),
            budget_bytes: 8 * segment_bytes,
        }
    }

    /// Continues the step. Once it is complete, the runs have its output, if there is any, and have dropped the segments that it consumed.
    ///
    /// # Errors
    /// [`Unread`]. After a miss, the call can be repeated.
    pub fn run(&mut self, runs: &mut Runs) -> Result<Option<Rc<Segment>>, Unread> {
        let (segment, is_done) = loop {
            let Some(entry) = self.scan.next_entry()? else {
                break (self.writer.finish(), true);
            };
            if let Some(segment) = self.writer.add(&entry) {
                break (Some(segment), false);
            }
            let Some(left) = self
                .budget_bytes
                .checked_sub(entry.key.len() + entry.replaced.unwrap_or(0) as usize)
            else {
                break (self.writer.finish(), false);
            };
            self.budget_bytes = left;
        };
        let tiers = Rc::make_mut(&mut runs.tiers);
        if let Some(tier) = tiers.get_mut(self.tier) {
            if let Some(segment) = &segment {
                tier.output.push(Rc::clone(segment));
            }
            match self.scan.last_key().filter(|_| !is_done) {
                Some(last) => {
                    tier.position = KeyRange::all().after(last).from;
                    for input in &mut tier.inputs {
                        *input = input.without(|key| key <= last);
                    }
                    tier.inputs.retain(|input| !input.is_empty());
                }
                None => tier.inputs.clear(),
            }
            if tier.inputs.is_empty() {
                *tier = Tier::new(tier.output.clone());
            }
        }
        tiers.retain(|tier| !tier.output.is_empty() || !tier.inputs.is_empty());
        Ok(segment)
    }
}
