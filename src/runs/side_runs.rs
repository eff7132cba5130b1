//! Places the [versions](super::versions) of a joint step above each tree's merge.
//!
//! They extend the side run of the same set of trees, so the number of runs does not grow with the steps. A run then has the same segments
//! in all of its trees, which lets [packing](super::packing) replace them once.

use super::tiers::Tier;
use super::versions::Trees;
use super::{Merge, Run, Segment};
use crate::canary::{Canary, is_in};
use crate::ordered::OrderedMap;
use crate::probe::reached;
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// One step's extension of a side run.
#[derive(Clone, Debug)]
pub(super) struct SideRun {
    pub run: Run,
    /// The last segment of the run that it extends.
    follows: Option<Rc<Segment>>,
}

/// The last segments of the tiers above a merge that its next step may extend. They end before its position, and so do those below them,
/// so none has a newer entry for a key of that step.
pub(super) fn open_ends<'a>(above: &'a [Tier], position: &'a OrderedBytes) -> impl Iterator<Item = &'a Rc<Segment>> {
    above.iter().map_while(move |tier| {
        (tier.output.segments().last())
            .filter(|last| (tier.is_plain() || is_in(Canary::ExtendMergingRun)) && last.last < *position)
    })
}

/// Gives each run to the members in its set.
pub(super) fn distribute(runs: &[(Trees, Run)], members: &mut [Merge]) {
    let mut holders = OrderedMap::<usize, Trees>::new();
    for (at, member) in members.iter().enumerate() {
        for end in &member.open_ends {
            *holders.get_or_insert_with(end.address(), || 0) |= 1 << at;
        }
    }
    for (trees, run) in runs {
        let first = members.get(trees.trailing_zeros() as usize);
        let mut ends = first.into_iter().flat_map(|member| &member.open_ends);
        let side = SideRun {
            run: run.clone(),
            follows: ends.find(|end| holders.get(&end.address()) == Some(trees)).cloned(),
        };
        for (_, member) in members.iter_mut().enumerate().filter(|(at, _)| trees >> at & 1 == 1) {
            member.side_runs.push(side.clone());
        }
    }
}

/// Adds the side runs of a step that began at `position` to the tiers above its merge, which start at `first`.
pub(super) fn add_side_runs(tiers: &mut Vec<Tier>, first: usize, runs: &[SideRun], position: &OrderedBytes) {
    reached("side run below a merge of newer runs", || {
        tiers.iter().skip(first).any(|tier| !tier.inputs.is_empty())
    });
    let ends: Vec<usize> =
        (open_ends(tiers.get(first..).unwrap_or_default(), position).map(Segment::address)).collect();
    let mut new = Vec::new();
    for SideRun { run, follows } in runs {
        let at = (follows.as_ref()).and_then(|last| ends.iter().position(|end| *end == last.address()));
        match at.and_then(|at| tiers.get_mut(first + at)) {
            Some(tier) => {
                (run.segments().iter()).for_each(|segment| tier.output.push(Rc::clone(segment)));
                tier.sums = tier.output.sums();
            }
            None => new.push(run),
        }
    }
    for run in new.into_iter().rev() {
        tiers.insert(first, Tier::new(run.clone()));
    }
}
