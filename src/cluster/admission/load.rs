//! The load of a key range: whether it is too much for one partition for long, and where half of it lies on either side.

use super::bucket::{Flow, millionths};
use crate::request::capacity::Units;
use crate::time::{Span, Time};
use crate::value::key::PartitionHash;

/// What share of a partition's capacity is too much for long, in percent.
const HOT_PERCENT: u64 = 80;
/// For how long.
const HOT_FOR: Span = Span::from_ms(60_000);
/// Most hashes that a sample keeps.
const SAMPLE_HASHES_MAX: usize = 64;

/// What a key range has used since it was last below the limit.
#[derive(Clone, Debug, Default)]
pub(super) struct Load {
    since: Time,
    /// In millionths of half units, as buckets count.
    used: i64,
    sample: Sample,
}

impl Load {
    /// Counts what was used at a hash, of what a partition may use. Returns where the range is to be cut, once it has been hot for long
    /// enough; then it begins anew.
    pub fn count(&mut self, hash: PartitionHash, units: Units, partition: Flow, now: Time) -> Option<PartitionHash> {
        let limit = Flow {
            per_second: partition.per_second * HOT_PERCENT / 100,
            ..partition
        };
        if units == Units::NONE {
            return None;
        }
        let mut lasted = now.micros().saturating_sub(self.since.micros());
        if self.used <= limit.within(lasted) {
            self.begin(now);
            lasted = 0;
        }
        self.used = self.used.saturating_add(millionths(units));
        self.sample.add(hash, units.halves());
        if lasted < HOT_FOR.micros() {
            return None;
        }
        let at = self.sample.middle();
        self.begin(now);
        at
    }

    /// Takes note of what was refused at a hash. A cut would serve it, too.
    pub fn miss(&mut self, hash: PartitionHash, units: Units) {
        self.sample.add(hash, units.halves());
    }

    fn begin(&mut self, now: Time) {
        self.since = now;
        self.used = 0;
        self.sample.0.clear();
    }
}

/// The hashes that were asked for, in order, and how much of each. When they are too many, neighbours become one.
#[derive(Clone, Debug, Default)]
struct Sample(Vec<(PartitionHash, u64)>);

impl Sample {
    fn add(&mut self, hash: PartitionHash, weight: u64) {
        match self.0.binary_search_by_key(&hash, |(known, _)| *known) {
            Ok(at) => {
                if let Some((_, known)) = self.0.get_mut(at) {
                    *known = known.saturating_add(weight);
                }
            }
            Err(at) => {
                self.0.insert(at, (hash, weight));
                if self.0.len() > SAMPLE_HASHES_MAX {
                    self.join_lightest();
                }
            }
        }
    }

    /// Makes one of the two neighbours that weigh least, the first of several. The heavier one gives the hash.
    fn join_lightest(&mut self) {
        let sums = self.0.windows(2).map(weigh).enumerate();
        let Some((at, sum)) = sums.min_by_key(|(_, sum)| *sum) else {
            return;
        };
        let (hash, weight) = self.0.remove(at + 1);
        if let Some(kept) = self.0.get_mut(at) {
            *kept = (if weight > kept.1 { hash } else { kept.0 }, sum);
        }
    }

    /// The first hash of the upper part, if the load is cut in two parts that are as equal as can be. The cut lies right beside the heavier
    /// neighbour: so a hash that has most of the load ends up alone. `None` if all load is on one hash.
    fn middle(&self) -> Option<PartitionHash> {
        let total = weigh(&self.0);
        let mut below = 0u64;
        let cuts = self.0.windows(2).filter_map(|pair| match pair {
            [(lower, weight), (upper, other)] => {
                below = below.saturating_add(*weight);
                let at = if weight >= other {
                    PartitionHash(lower.0 + 1)
                } else {
                    *upper
                };
                Some((below.abs_diff(total.saturating_sub(below)), at))
            }
            _ => None,
        });
        cuts.min_by_key(|(difference, _)| *difference).map(|(_, at)| at)
    }
}

fn weigh(hashes: &[(PartitionHash, u64)]) -> u64 {
    hashes.iter().fold(0, |sum, (_, weight)| sum.saturating_add(*weight))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::runtime::random::{Purpose, Random};

    const WRITES: Flow = Flow {
        per_second: 1_000,
        seconds: 1,
    };
    const START: Time = Time::from_micros(1_893_456_000_000_000);

    /// Uses units in each of some seconds, one hash after the other. Returns the first cut, and the second of it.
    fn used(load: &mut Load, seconds: std::ops::Range<u64>, hashes: &[(u64, usize)]) -> Option<(u64, PartitionHash)> {
        for second in seconds {
            for (hash, units) in hashes {
                let now = START + Span::from_ms(second * 1_000);
                if let Some(at) = load.count(PartitionHash(*hash), Units::whole(*units), WRITES, now) {
                    return Some((second, at));
                }
            }
        }
        None
    }

    #[test]
    fn a_minute_above_the_limit_is_too_much() {
        let hashes = [(10, 450), (20, 450)];
        assert_eq!(used(&mut Load::default(), 0..60, &hashes), None);
        assert_eq!(
            used(&mut Load::default(), 0..100, &hashes),
            Some((60, PartitionHash(11)))
        );
        assert_eq!(used(&mut Load::default(), 0..1_000, &[(10, 400), (20, 400)]), None);
    }

    #[test]
    fn a_pause_begins_the_minute_anew_and_quiet_hours_before_do_not_count() {
        let mut load = Load::default();
        assert_eq!(used(&mut load, 0..3_600, &[(10, 1), (30, 1)]), None);
        assert_eq!(used(&mut load, 3_600..3_650, &[(10, 500), (20, 500)]), None);
        let again = used(&mut load, 3_670..3_800, &[(10, 500), (20, 500)]);
        assert_eq!(again, Some((3_730, PartitionHash(11))));
    }

    #[test]
    fn a_hash_with_most_of_the_load_is_set_apart_and_never_cut() {
        let cut = |hashes: &[(u64, usize)]| used(&mut Load::default(), 0..100, hashes).map(|(_, at)| at.0);
        let hashes = [(10, 100), (20, 100), (30, 900), (40, 50), (50, 50)];
        assert_eq!(cut(&hashes), Some(30));
        assert_eq!(cut(&hashes[2..]), Some(31));
        assert_eq!(cut(&hashes[2..3]), None, "it is alone");
        assert_eq!(cut(&[(30, 600), (u64::MAX, 400)]), Some(31));
        assert_eq!(cut(&[(30, 400), (u64::MAX, 600)]), Some(u64::MAX));
    }

    #[test]
    fn half_of_the_load_lies_on_either_side_however_many_hashes_there_are() {
        let mut random = Random::new(7, Purpose::Reads);
        for heavy in [0, 10] {
            let mut sample = Sample::default();
            // The hashes above a quarter are used three times as often as those below, and one of them more than that.
            let mut weights = std::collections::BTreeMap::new();
            for _ in 0..20_000 {
                let quarter = 1 << 62;
                let mut hash = random.below(quarter);
                if random.below(4) > 0 {
                    hash = quarter + random.below(3 * quarter);
                }
                for (hash, weight) in [(hash, 10), (quarter * 2, heavy)] {
                    if weight > 0 {
                        sample.add(PartitionHash(hash), weight);
                        *weights.entry(hash).or_insert(0) += weight;
                    }
                }
                assert!(sample.0.len() <= SAMPLE_HASHES_MAX);
            }
            let at = sample.middle().unwrap();
            let below: u64 = weights.range(..at.0).map(|(_, weight)| weight).sum();
            let total: u64 = weights.values().sum();
            let percent = below * 100 / total;
            assert!((45..=55).contains(&percent) || at.0 >> 62 == 2, "{percent} at {}", at.0);
        }
    }
}
