//! The plan of a run: what goes wrong, and after which request. It is drawn before the run and counts requests, not time. So it means the
//! same when a part of it is left out, which is how a failing run is made smaller.
//!
//! People read and write it as text: `31 kill leader; 31+4 wait 3000; 40 heal; 52-250 skip`.

use crate::cluster::{Purpose, Random};
use std::fmt;
use std::str::FromStr;

/// What goes wrong in a run, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The faults.
    pub steps: Vec<Step>,
    /// Requests that are left out, from one number to another, both included.
    pub skipped: Vec<(u32, u32)>,
}

/// A fault and its moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The number of the request that it follows on, counted from one.
    pub after: u32,
    /// How many messages are delivered between the two.
    pub messages: u32,
    /// What happens.
    pub blow: Blow,
}

/// Something that goes wrong, or is mended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blow {
    /// Processes end.
    Kill(Whom),
    /// All processes that were ended start again.
    Restart,
    /// Processes handle nothing.
    Pause(Whom),
    /// All processes that were paused go on.
    Resume,
    /// Nothing arrives at a replica from the others of its partition, nor from it at them.
    Cut(Whom),
    /// Nothing arrives from it.
    CutFrom(Whom),
    /// Nothing arrives at it.
    CutTo(Whom),
    /// Links and clocks are right again.
    Heal,
    /// Its messages take so many milliseconds more.
    Slow(Whom, u32),
    /// Its clock is so many sixteenths of the allowed skew off.
    Skew(Whom, i32),
    /// It leads, by a planned hand-over.
    Promote(Whom),
    /// A block of its disk is damaged.
    Corrupt(Whom),
    /// A zone is lost, until everything starts again.
    LoseZone(u8),
    /// The partition is split.
    Split,
    /// The transaction coordinator is lost.
    LoseCoordinator,
    /// The network becomes that of another number.
    Network(u32),
    /// So many milliseconds pass.
    Wait(u32),
}

/// Whom a blow strikes. All but the last three are members of the partition that the request is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whom {
    /// Its leader.
    Leader,
    /// The first of the others.
    Follower,
    /// The last of the others.
    Other,
    /// All of them.
    Partition,
    /// The leader of a partition of the global index.
    Index,
    /// The leader of the transaction coordinator's ledger.
    Ledger,
    /// All replicas of a zone.
    Zone(u8),
}

/// After so long all partitions are well again, with copies in place of what was replaced.
const RECOVERED_MS: u32 = 30_000;

/// How many networks [`Blow::Network`] can name.
pub const NETWORKS: u32 = 5;

impl Plan {
    /// The plan of a seed, for so many requests.
    pub fn draw(seed: u64, requests: u32) -> Self {
        let mut random = Random::new(seed, Purpose::Faults);
        let calmness = 2 + random.below(40);
        let mut steps = Vec::new();
        let mut after = 1 + random.below(20) as u32;
        // Whoever loses two disks at once loses data.
        let mut has_damage = false;
        while after < requests {
            let messages = if random.below(2) == 0 {
                0
            } else {
                random.below(60) as u32
            };
            let mut blow = Blow::draw(&mut random);
            if let Blow::Corrupt(_) = blow
                && std::mem::replace(&mut has_damage, true)
            {
                blow = Blow::Wait(3_000);
            }
            steps.push(Step { after, messages, blow });
            if random.below(30) == 0 {
                steps.extend(Plan::leap(after));
            }
            // Faults that meet are the ones that nobody thinks of.
            after += match random.below(3) {
                0 => 0,
                1 => random.below(4) as u32,
                _ => random.below(calmness) as u32,
            };
        }
        Plan {
            steps,
            skipped: Vec::new(),
        }
    }

    /// Clocks leap as far as they may, the worst way round, while the leader is cut off.
    fn leap(after: u32) -> impl Iterator<Item = Step> {
        let blows = [
            Blow::Skew(Whom::Leader, 16),
            Blow::Skew(Whom::Follower, -16),
            Blow::Skew(Whom::Other, -16),
            Blow::Wait(3_000),
            Blow::Cut(Whom::Leader),
            Blow::Skew(Whom::Leader, -16),
            Blow::Skew(Whom::Follower, 16),
            Blow::Skew(Whom::Other, 16),
            Blow::Wait(5_000),
        ];
        let messages = 0;
        blows.into_iter().map(move |blow| Step { after, messages, blow })
    }

    /// A plan in which one member is lost at a time, and is back before the next. No request may fail then.
    pub fn gentle(seed: u64, requests: u32) -> Self {
        let mut random = Random::new(seed, Purpose::Faults);
        let mut steps = Vec::new();
        let mut after = 1 + random.below(20) as u32;
        while after < requests {
            let whom = Whom::draw_one(&mut random);
            let (blow, mended) = match random.below(4) {
                0 => (Blow::Kill(whom), Blow::Restart),
                1 => (Blow::Pause(whom), Blow::Resume),
                2 => (Blow::Cut(whom), Blow::Heal),
                _ => (Blow::Promote(Whom::Follower), Blow::Heal),
            };
            let messages = random.below(60) as u32;
            steps.push(Step { after, messages, blow });
            after += random.below(20) as u32;
            for blow in [Blow::Wait(12_000), mended, Blow::Wait(RECOVERED_MS)] {
                let messages = 0;
                steps.push(Step { after, messages, blow });
            }
            after += 1 + random.below(20) as u32;
        }
        Plan {
            steps,
            skipped: Vec::new(),
        }
    }

    /// True if a request is left out.
    pub fn skips(&self, request: u32) -> bool {
        self.skipped.iter().any(|(from, to)| (*from..=*to).contains(&request))
    }

    /// The faults that follow on a request.
    pub fn after(&self, request: u32) -> impl Iterator<Item = Step> + use<'_> {
        self.steps.iter().copied().filter(move |step| step.after == request)
    }
}

impl Blow {
    pub(super) fn draw(random: &mut Random) -> Self {
        match random.below(40) {
            0..7 => Blow::Kill(Whom::draw(random)),
            7..12 => Blow::Restart,
            12..14 => Blow::Pause(Whom::draw(random)),
            14..17 => Blow::Resume,
            17..20 => Blow::Cut(Whom::draw(random)),
            20 => Blow::CutFrom(Whom::draw(random)),
            21 => Blow::CutTo(Whom::draw(random)),
            22..25 => Blow::Heal,
            25..27 => Blow::Slow(Whom::draw(random), [5, 300, 2_000, 6_000][random.below(4) as usize]),
            27..29 => Blow::Skew(Whom::draw(random), random.below(33) as i32 - 16),
            29..32 => Blow::Promote(if random.below(2) == 0 {
                Whom::Follower
            } else {
                Whom::Other
            }),
            32 => match random.below(4) {
                0 => Blow::LoseCoordinator,
                1 => Blow::Corrupt(Whom::draw_one(random)),
                2 => Blow::LoseZone(random.below(3) as u8),
                _ => Blow::Split,
            },
            33 => Blow::Network(random.below(u64::from(NETWORKS)) as u32),
            _ => Blow::Wait([100, 1_000, 3_000, 5_000, 12_000][random.below(5) as usize]),
        }
    }
}

impl Whom {
    fn draw_one(random: &mut Random) -> Self {
        match random.below(6) {
            0..2 => Whom::Leader,
            2 => Whom::Follower,
            3 => Whom::Other,
            4 => Whom::Index,
            _ => Whom::Ledger,
        }
    }

    fn draw(random: &mut Random) -> Self {
        match random.below(20) {
            0..9 => Whom::Leader,
            9..12 => Whom::Follower,
            12..14 => Whom::Other,
            14 => Whom::Partition,
            15..17 => Whom::Index,
            17 => Whom::Ledger,
            _ => Whom::Zone(random.below(3) as u8),
        }
    }
}

impl fmt::Display for Whom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Whom::Leader => "leader",
            Whom::Follower => "follower",
            Whom::Other => "other",
            Whom::Partition => "partition",
            Whom::Index => "index",
            Whom::Ledger => "ledger",
            Whom::Zone(0) => "zone-a",
            Whom::Zone(1) => "zone-b",
            Whom::Zone(_) => "zone-c",
        })
    }
}

impl fmt::Display for Blow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Blow::Kill(whom) => write!(f, "kill {whom}"),
            Blow::Restart => f.write_str("restart"),
            Blow::Pause(whom) => write!(f, "pause {whom}"),
            Blow::Resume => f.write_str("resume"),
            Blow::Cut(whom) => write!(f, "cut {whom}"),
            Blow::CutFrom(whom) => write!(f, "cut-from {whom}"),
            Blow::CutTo(whom) => write!(f, "cut-to {whom}"),
            Blow::Heal => f.write_str("heal"),
            Blow::Slow(whom, ms) => write!(f, "slow {whom} {ms}"),
            Blow::Skew(whom, by) => write!(f, "skew {whom} {by}"),
            Blow::Promote(whom) => write!(f, "promote {whom}"),
            Blow::Corrupt(whom) => write!(f, "corrupt {whom}"),
            Blow::LoseZone(zone) => write!(f, "lose {}", Whom::Zone(*zone)),
            Blow::Split => f.write_str("split"),
            Blow::LoseCoordinator => f.write_str("lose-coordinator"),
            Blow::Network(number) => write!(f, "network {number}"),
            Blow::Wait(ms) => write!(f, "wait {ms}"),
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let steps = self.steps.iter().map(|Step { after, messages, blow }| match messages {
            0 => format!("{after} {blow}"),
            _ => format!("{after}+{messages} {blow}"),
        });
        let skipped = self.skipped.iter().map(|(from, to)| format!("{from}-{to} skip"));
        f.write_str(&steps.chain(skipped).collect::<Vec<_>>().join("; "))
    }
}

/// A part of a plan that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadPlan(pub String);

impl FromStr for Whom {
    type Err = BadPlan;
    fn from_str(text: &str) -> Result<Self, BadPlan> {
        let all = [
            Whom::Leader,
            Whom::Follower,
            Whom::Other,
            Whom::Partition,
            Whom::Index,
            Whom::Ledger,
            Whom::Zone(0),
            Whom::Zone(1),
            Whom::Zone(2),
        ];
        let mut all = all.into_iter();
        all.find(|whom| whom.to_string() == text)
            .ok_or_else(|| BadPlan(text.to_owned()))
    }
}

impl FromStr for Blow {
    type Err = BadPlan;
    fn from_str(text: &str) -> Result<Self, BadPlan> {
        let bad = || BadPlan(text.to_owned());
        let words: Vec<&str> = text.split_whitespace().collect();
        let number = |word: &str| word.parse::<u32>().map_err(|_| bad());
        Ok(match words.as_slice() {
            ["kill", whom] => Blow::Kill(whom.parse()?),
            ["restart"] => Blow::Restart,
            ["pause", whom] => Blow::Pause(whom.parse()?),
            ["resume"] => Blow::Resume,
            ["cut", whom] => Blow::Cut(whom.parse()?),
            ["cut-from", whom] => Blow::CutFrom(whom.parse()?),
            ["cut-to", whom] => Blow::CutTo(whom.parse()?),
            ["heal"] => Blow::Heal,
            ["slow", whom, ms] => Blow::Slow(whom.parse()?, number(ms)?),
            ["skew", whom, by] => Blow::Skew(whom.parse()?, by.parse().map_err(|_| bad())?),
            ["promote", whom] => Blow::Promote(whom.parse()?),
            ["corrupt", whom] => Blow::Corrupt(whom.parse()?),
            ["lose", zone] => match zone.parse()? {
                Whom::Zone(zone) => Blow::LoseZone(zone),
                _ => return Err(bad()),
            },
            ["split"] => Blow::Split,
            ["lose-coordinator"] => Blow::LoseCoordinator,
            ["network", which] => Blow::Network(number(which)?),
            ["wait", ms] => Blow::Wait(number(ms)?),
            _ => return Err(bad()),
        })
    }
}

impl FromStr for Plan {
    type Err = BadPlan;
    fn from_str(text: &str) -> Result<Self, BadPlan> {
        let mut plan = Plan::default();
        for part in text.split(';').map(str::trim).filter(|part| !part.is_empty()) {
            let bad = || BadPlan(part.to_owned());
            let number = |text: &str| text.parse::<u32>().map_err(|_| bad());
            let (moment, blow) = part.split_once(' ').ok_or_else(bad)?;
            if blow.trim() == "skip" {
                let (from, to) = moment.split_once('-').unwrap_or((moment, moment));
                plan.skipped.push((number(from)?, number(to)?));
                continue;
            }
            let (after, messages) = moment.split_once('+').unwrap_or((moment, "0"));
            plan.steps.push(Step {
                after: number(after)?,
                messages: number(messages)?,
                blow: blow.parse()?,
            });
        }
        Ok(plan)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_read_as_it_is_written() {
        for seed in 0..50 {
            let mut plan = Plan::draw(seed, 250);
            plan.skipped = vec![(3, 3), (200, 250)];
            assert_eq!(plan.to_string().parse(), Ok(plan));
        }
        assert_eq!("31 hurt leader".parse::<Plan>(), Err(BadPlan("hurt leader".to_owned())));
    }
}
