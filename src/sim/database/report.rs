//! The input and the output of a run: which steps to execute, which check failed, and which states were reached.

use crate::sim::shrink::{RUNS_MAX, fewer};
use std::collections::BTreeMap;
use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;

/// What to simulate.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// Decides the options and what each step does.
    pub seed: u64,
    /// The steps to execute.
    pub steps: Steps,
    /// The size of the block cache, with loads that complete at once. `None` lets the seed decide both.
    pub cache_bytes: Option<usize>,
    /// Leaves out the seed's variation of limits and options. A regression seed then keeps its meaning when that is widened.
    pub is_plain: bool,
    /// Receives a line for each request, response and fault.
    pub print: Option<fn(&str)>,
}

impl Scenario {
    pub(super) fn log(&self, line: impl FnOnce() -> String) {
        if let Some(print) = self.print {
            print(&line());
        }
    }
}

/// Step numbers in ascending order, written as `1,4-9,12`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Steps(pub Vec<u32>);

impl Steps {
    /// The steps from 1 to `count`.
    pub fn first(count: u32) -> Self {
        Steps((1..=count).collect())
    }

    /// Leaves out steps for as long as the rest still `fails`.
    #[must_use]
    pub fn shrink(&self, mut fails: impl FnMut(&Steps) -> bool) -> Steps {
        let mut runs = 0;
        let mut best = self.0.clone();
        loop {
            let smaller = fewer(&best, |steps| {
                runs += 1;
                runs <= RUNS_MAX && fails(&Steps(steps.to_vec()))
            });
            if smaller.len() == best.len() {
                return Steps(best);
            }
            best = smaller;
        }
    }
}

impl fmt::Display for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range = |range: &[u32]| match range {
            [first, .., last] => format!("{first}-{last}"),
            single => single.iter().map(u32::to_string).collect(),
        };
        let ranges: Vec<String> = self.0.chunk_by(|a, b| a + 1 == *b).map(range).collect();
        f.write_str(&ranges.join(","))
    }
}

impl FromStr for Steps {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        let mut steps = Vec::new();
        for range in text.split(',').filter(|range| !range.is_empty()) {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            steps.extend(first.parse::<u32>()?..=last.parse()?);
        }
        Ok(Steps(steps))
    }
}

/// A failed check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Names the check. Shrinking keeps it the same.
    pub check: &'static str,
    /// What was expected and what was found.
    pub detail: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.check, self.detail)
    }
}

pub(in crate::sim) type Checked<T = ()> = Result<T, Finding>;

/// Returns a [`Finding`] unless the condition holds.
macro_rules! ensure {
    ($holds:expr, $check:expr, $($detail:tt)+) => {
        let holds: bool = $holds;
        if !holds {
            return Err($crate::sim::database::report::finding!($check, $($detail)+));
        }
    };
}

/// A [`Finding`] with a formatted detail.
macro_rules! finding {
    ($check:expr, $($detail:tt)+) => {
        $crate::sim::database::Finding { check: $check, detail: format!($($detail)+) }
    };
}

pub(in crate::sim) use {ensure, finding};

/// How often runs reached each state of interest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage(BTreeMap<&'static str, u64>);

impl Coverage {
    pub(in crate::sim) fn hit(&mut self, state: &'static str) {
        *self.0.entry(state).or_default() += 1;
    }

    pub(in crate::sim) fn hit_if(&mut self, is_reached: bool, state: &'static str) {
        if is_reached {
            self.hit(state);
        }
    }

    /// How often a state was reached.
    pub fn count(&self, state: &str) -> u64 {
        self.0.get(state).copied().unwrap_or(0)
    }

    /// The same with each state counted once.
    #[must_use]
    pub fn distinct(&self) -> Coverage {
        Coverage(self.0.keys().map(|state| (*state, 1)).collect())
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Coverage) {
        for (state, count) in &other.0 {
            *self.0.entry(state).or_default() += count;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrunk_steps_round_trip_as_text() {
        let needed = [3, 4, 5, 40];
        let small = Steps::first(100).shrink(|steps| needed.iter().all(|step| steps.0.contains(step)));
        assert_eq!(small.to_string(), "3-5,40");
        assert_eq!("3-5,40".parse(), Ok(small));
    }
}
