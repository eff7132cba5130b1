//! Rewrites adjacent small segments as one, in all trees that share them.
//!
//! Each joint step adds a small segment to every side run, and the catalog lists it for every tree that has the run. With 30 backups,
//! those would outnumber the other segments by 30 to 1.

use super::tiers::Tier;
use super::{Merge, Pager, Run, Runs, Segment};
use crate::ordered::OrderedSet;
use crate::probe::{Limit, limit};
use crate::sort;
use std::rc::Rc;

/// A step reads at most so many segments. While a merge still extends the run, it waits for as many, so that it rewrites few of them twice.
const PACKED_SEGMENTS: usize = 16;
/// A segment is small below this share of the packed size.
const SMALL_SHARE: u32 = 4;

/// Adjacent segments of a run.
#[derive(Debug)]
pub struct Stretch {
    run: Run,
    has_filters: bool,
}

/// Half a segment, so that the writer ends none early.
fn packed_bytes(pager: &Pager) -> u32 {
    (pager.cache.sizes.segment_bytes.min(pager.segment_bytes.get()) / 2) as u32
}

fn is_small(segment: &Segment) -> bool {
    segment.bytes < packed_bytes(&segment.pager) / SMALL_SHARE && segment.damaged_at.get().is_none()
}

/// Each listing of a small segment with the one that follows it, as sorted addresses.
struct Links(Vec<(usize, Option<usize>)>);

impl Links {
    fn new(trees: &[(Runs, bool)]) -> Links {
        let mut links = Vec::new();
        for tier in trees.iter().flat_map(|(runs, _)| runs.tiers.iter()) {
            for segments in tier.inputs.iter().chain([&tier.output]).map(Run::segments) {
                for (at, segment) in segments.iter().enumerate().filter(|(_, segment)| is_small(segment)) {
                    let next = segments.get(at + 1).filter(|_| tier.is_plain());
                    links.push((segment.address(), next.map(Segment::address)));
                }
            }
        }
        sort::ascending(&mut links);
        Links(links)
    }

    fn of(&self, segment: &Rc<Segment>) -> &[(usize, Option<usize>)] {
        let start = |address| self.0.partition_point(|(own, _)| *own < address);
        (self.0.get(start(segment.address())..start(segment.address() + 1))).unwrap_or_default()
    }

    /// Whether both are small, and no tree has one without the other. Such a tree would keep its segment as a second copy.
    fn connect(&self, first: &Rc<Segment>, second: &Rc<Segment>) -> bool {
        is_small(first) && is_small(second) && {
            let links = self.of(first);
            links.len() == self.of(second).len() && links.iter().all(|(_, next)| *next == Some(second.address()))
        }
    }
}

impl Stretch {
    /// Those that are worth packing, each once. `trees` has the runs of all trees that share segments, and whether they have filters.
    #[cold]
    pub fn find_all(trees: &[(Runs, bool)]) -> Vec<Stretch> {
        let (links, mut found, mut stretches) = (Links::new(trees), OrderedSet::new(), Vec::new());
        let count_max = limit(Limit::PackedSegments, PACKED_SEGMENTS);
        for (runs, has_filters) in trees {
            let is_growing = runs.oldest_merge().is_some();
            let plain = runs.tiers.iter().filter(|tier| tier.is_plain());
            for mut rest in plain.flat_map(|tier| tier.output.segments().chunk_by(|a, b| links.connect(a, b))) {
                while let [first, _, ..] = rest {
                    let mut room = packed_bytes(&first.pager);
                    let fitting = rest.iter().take(count_max).map_while(|segment| {
                        room = room.checked_sub(segment.bytes)?;
                        Some(Rc::clone(segment))
                    });
                    let run: Run = fitting.collect();
                    let count = run.segments().len();
                    rest = rest.get(count.max(1)..).unwrap_or_default();
                    let is_complete = count == count_max || !rest.is_empty() || !is_growing;
                    if is_complete && found.insert(first.address()) {
                        let has_filters = *has_filters;
                        stretches.push(Stretch { run, has_filters });
                    }
                }
            }
        }
        stretches
    }

    /// The step that packs it.
    pub fn into_step(self) -> Option<Merge> {
        let pager = Rc::clone(&self.run.segments().first()?.pager);
        let mut runs = Runs::default();
        runs.push(self.run);
        runs.start_merge(0..1);
        let mut merge = Merge::new(&runs, 0, &pager, self.has_filters)?;
        (merge.is_packing, merge.budget_bytes) = (true, usize::MAX);
        Some(merge)
    }
}

impl Merge {
    /// The segments that it packs, if it is such a step.
    pub fn packed_segments(&self) -> &[Rc<Segment>] {
        let input = self.tier.inputs.first().filter(|_| self.is_packing);
        input.map_or(&[], Run::segments)
    }

    /// Once it is complete: the segment with all their entries. In a fragmented memory, the step may end before that.
    pub fn packed_output(&self) -> Option<&Rc<Segment>> {
        self.output.as_ref().filter(|_| self.is_packing && self.is_last)
    }
}

impl Runs {
    /// Puts `packed` in the place of these segments, if a run has them.
    #[cold]
    pub fn replace_segments(&mut self, segments: &[Rc<Segment>], packed: &Rc<Segment>) {
        let find = |tier: &Tier| {
            let start = tier.output.position(segments.first()?.last.as_bytes());
            let own = tier.output.segments().get(start..start + segments.len())?;
            let is_same = own
                .iter()
                .map(Segment::address)
                .eq(segments.iter().map(Segment::address));
            (is_same && tier.is_plain()).then_some(start)
        };
        let Some((at, start)) = (self.tiers.iter().enumerate()).find_map(|(at, tier)| Some((at, find(tier)?))) else {
            return;
        };
        let Some(tier) = Rc::make_mut(&mut self.tiers).get_mut(at) else {
            return;
        };
        let own = tier.output.segments().iter();
        let run: Run = (own.clone().take(start).chain([packed]))
            .chain(own.skip(start + segments.len()))
            .cloned()
            .collect();
        (packed.pager).check_step(run.sums() == tier.sums, "a packed segment has the entries of its parts");
        tier.output = run;
    }
}
