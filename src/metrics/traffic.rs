//! The highest traffic of tables and indexes: on demand, they serve twice as much of it at once, half an hour later.

use crate::limits;
use crate::ordered::OrderedMap;
use crate::table::{TableOrIndex, WarmThroughput};
use std::collections::VecDeque;

/// How many minutes after it twice the traffic of a minute is served.
const DOUBLED_AFTER: u64 = 30;
/// Half units in a minute for each unit a second.
const HALVES_A_MINUTE: u64 = 2 * 60;

/// The minutes of much traffic that are younger than half an hour, oldest first, by table or index.
#[derive(Clone, Debug, Default)]
pub struct Traffic(OrderedMap<TableOrIndex, VecDeque<(u64, WarmThroughput)>>);

/// What follows from half units that were consumed in a minute.
fn doubled(halves: u64) -> u64 {
    halves.saturating_mul(2) / HALVES_A_MINUTE
}

impl Traffic {
    /// Takes in what was read and written in a minute that is over, in half units. Traffic that even a new table serves twice of changes
    /// nothing.
    pub fn note(&mut self, minute: u64, place: TableOrIndex, [reads, writes]: [u64; 2]) {
        let served = WarmThroughput {
            read: doubled(reads),
            write: doubled(writes),
        };
        if served.read <= limits::WARM_READ_UNITS && served.write <= limits::WARM_WRITE_UNITS {
            return;
        }
        let known = self.0.get_or_insert_with(place, VecDeque::new);
        // What an earlier minute has reached is not reached again.
        known.push_back((minute, served));
        // Nobody has asked for a while: of what is due, the most is enough.
        while let (Some((_, oldest)), Some((next, _))) = (known.front().copied(), known.get(1))
            && next.saturating_add(DOUBLED_AFTER) <= minute
        {
            known.pop_front();
            if let Some((_, served)) = known.front_mut() {
                *served = crate::table::grown(*served, oldest);
            }
        }
    }

    /// The minutes of the traffic that is not due yet.
    pub fn minutes_mut(&mut self) -> impl Iterator<Item = &mut u64> {
        self.0.iter_mut().flat_map(|(_, known)| known).map(|(minute, _)| minute)
    }

    /// Whether any traffic is half an hour old.
    pub fn is_due(&self, minute: u64) -> bool {
        let mut firsts = self.0.values().filter_map(VecDeque::front);
        firsts.any(|(noted, _)| noted.saturating_add(DOUBLED_AFTER) <= minute)
    }

    /// What tables and indexes serve from now on, as their traffic has reached half of it at least half an hour ago. Each is told once.
    pub fn take_due(&mut self, minute: u64) -> Vec<(TableOrIndex, WarmThroughput)> {
        let mut due = Vec::new();
        self.0.retain(|place, known| {
            while let Some((_, served)) = known
                .front()
                .copied()
                .filter(|(noted, _)| noted.saturating_add(DOUBLED_AFTER) <= minute)
            {
                known.pop_front();
                due.push((*place, served));
            }
            !known.is_empty()
        });
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::TableId;

    const PLACE: TableOrIndex = TableOrIndex {
        table: TableId(3),
        index: None,
    };

    /// So many reads and writes a second, for a minute.
    fn consumed(reads: u64, writes: u64) -> [u64; 2] {
        [reads * HALVES_A_MINUTE, writes * HALVES_A_MINUTE]
    }

    fn due(traffic: &mut Traffic, minute: u64) -> Vec<(u64, u64)> {
        assert_eq!(traffic.is_due(minute), !traffic.clone().take_due(minute).is_empty());
        let due = traffic.take_due(minute).into_iter();
        due.map(|(_, served)| (served.read, served.write)).collect()
    }

    #[test]
    fn twice_the_traffic_is_served_half_an_hour_later() {
        let mut traffic = Traffic::default();
        traffic.note(100, PLACE, consumed(6_000, 2_000));
        assert_eq!(due(&mut traffic, 1_000), [], "that is what a new table serves");
        traffic.note(100, PLACE, consumed(50_000, 0));
        traffic.note(101, PLACE, consumed(100, 3_000));
        assert_eq!(due(&mut traffic, 129), []);
        assert_eq!(due(&mut traffic, 130), [(100_000, 0)]);
        assert_eq!(due(&mut traffic, 131), [(200, 6_000)]);
        assert_eq!(due(&mut traffic, 1_000), []);
    }

    #[test]
    fn as_long_as_nobody_asks_the_most_is_kept() {
        let mut traffic = Traffic::default();
        for minute in 0..10_000 {
            traffic.note(minute, PLACE, consumed(20_000 - minute, 10_000 + minute));
            assert!(traffic.0.get(&PLACE).is_some_and(|known| known.len() <= 31));
        }
        let most = due(&mut traffic, 10_100).into_iter();
        assert_eq!(
            most.reduce(|most, next| (most.0.max(next.0), most.1.max(next.1))),
            Some((40_000, 39_998))
        );
    }
}
