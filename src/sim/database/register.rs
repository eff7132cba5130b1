//! The model of one value, such as an item or a table setting: all its versions in order.
//!
//! The workload has at most one write to a register in flight, so the order of the versions is known. What can be unknown is whether a
//! write took effect: after a server error, or when a crash preceded its response.

use super::timeline::{Tick, Window};

/// Identifies a write. Zero stands for a state that no request of the workload wrote.
pub(super) type WriteId = u64;

/// What a response says about a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Applied,
    Rejected,
    Unknown,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Version<T> {
    pub id: WriteId,
    pub value: T,
    /// It cannot have taken effect earlier.
    pub invoked: Tick,
    /// It had taken effect by then; `None` if it may never have.
    pub applied: Option<Tick>,
}

#[derive(Clone, Debug)]
pub(super) struct Register<T> {
    versions: Vec<Version<T>>,
    /// The write that is in flight, or that may still take effect.
    open: Option<WriteId>,
}

impl<T: Copy + PartialEq> Register<T> {
    pub fn new(value: T) -> Self {
        let mut register = Register {
            versions: Vec::new(),
            open: None,
        };
        register.assume(value, 0);
        register
    }

    /// Adds a version that was observed and not written.
    pub fn assume(&mut self, value: T, tick: Tick) {
        self.versions.push(Version {
            id: 0,
            value,
            invoked: tick,
            applied: Some(tick),
        });
    }

    pub fn versions(&self) -> &[Version<T>] {
        &self.versions
    }

    pub fn version(&self, id: WriteId) -> Option<&Version<T>> {
        self.versions.iter().rfind(|version| version.id == id)
    }

    pub fn open(&self) -> Option<WriteId> {
        self.open
    }

    /// The current value, unless a write is open.
    pub fn known(&self) -> Option<T> {
        let last = self.versions.last().filter(|_| self.open.is_none());
        last.map(|version| version.value)
    }

    pub fn invoke(&mut self, id: WriteId, value: T, tick: Tick) {
        assert!(self.open.is_none(), "one write to a register is in flight");
        self.open = Some(id);
        self.versions.push(Version {
            id,
            value,
            invoked: tick,
            applied: None,
        });
    }

    /// Records the response to the open write. Returns false if it was rejected although a read has seen it.
    #[must_use]
    pub fn resolve(&mut self, id: WriteId, outcome: Outcome, tick: Tick) -> bool {
        if self.open != Some(id) || outcome == Outcome::Unknown {
            return true;
        }
        self.open = None;
        if outcome == Outcome::Rejected {
            return self.versions.pop().is_some_and(|version| version.applied.is_none());
        }
        self.confirm(self.versions.len() - 1, tick);
        true
    }

    /// Removes a write that was in doubt, and is now known not to have taken effect.
    pub fn withdraw(&mut self, id: WriteId) {
        self.versions
            .retain(|version| version.id != id || version.applied.is_some());
    }

    fn confirm(&mut self, at: usize, tick: Tick) {
        self.versions[at].applied.get_or_insert(tick);
    }

    /// The versions that may have been current at some tick of a window, with their positions.
    pub fn candidates(&self, window: Window) -> impl Iterator<Item = (usize, &Version<T>)> {
        let is_applied = |version: &Version<T>| version.applied.is_some_and(|tick| tick <= window.start);
        let first = self.versions.iter().rposition(is_applied).unwrap_or(0);
        let versions = self.versions.iter().enumerate().skip(first);
        versions.take_while(move |(_, version)| version.invoked <= window.end)
    }

    pub fn may_be(&self, value: T, window: Window) -> bool {
        self.candidates(window).any(|(_, version)| version.value == value)
    }

    fn matching(&self, window: Window, explains: impl Fn(&Version<T>) -> bool) -> Vec<usize> {
        let candidates = self.candidates(window).filter(|(_, version)| explains(version));
        candidates.map(|(at, _)| at).collect()
    }

    /// Checks a strongly consistent read. A version that alone explains it has taken effect.
    #[must_use]
    pub fn read(&mut self, window: Window, explains: impl Fn(&Version<T>) -> bool) -> bool {
        let matching = self.matching(window, explains);
        if let [only] = matching[..] {
            self.confirm(only, window.end);
        }
        !matching.is_empty()
    }

    /// Checks the value at a tick when no write is in flight, and decides the fate of the open write by it.
    #[must_use]
    pub fn settle(&mut self, value: T, tick: Tick, explains: impl Fn(&Version<T>) -> bool) -> bool {
        let matching = self.matching(Window::at(tick), explains);
        let Some(last) = matching.last() else { return false };
        self.open = None;
        self.versions.truncate(last + 1);
        if matching.len() == 1 {
            self.confirm(*last, tick);
        }
        if self.versions[*last].applied.is_none() || self.versions[*last].value != value {
            self.assume(value, tick);
        }
        true
    }

    /// A crash: only what was committed by tick `stored` is left.
    pub fn crash(&mut self, stored: Tick) {
        self.versions.retain(|version| version.invoked <= stored);
        for version in &mut self.versions {
            version.applied = version.applied.filter(|tick| *tick <= stored);
        }
        self.open = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written() -> Register<u8> {
        let mut register = Register::new(0);
        register.invoke(1, 10, 1);
        assert!(register.resolve(1, Outcome::Applied, 2));
        register.invoke(2, 20, 3);
        register
    }

    #[test]
    fn a_stale_read_is_rejected() {
        let mut register = written();
        assert!(!register.read(Window::at(4), |version| version.value == 0));
        assert!(register.read(Window::at(4), |version| version.value == 20));
        assert!(!register.read(Window::at(5), |version| version.value == 10));
        assert!(!register.resolve(2, Outcome::Rejected, 6));
    }

    #[test]
    fn a_crash_may_lose_only_writes_that_were_not_stored() {
        for (value, is_possible) in [(0, false), (10, true), (20, true)] {
            let mut register = written();
            register.crash(3);
            assert_eq!(register.settle(value, 3, |version| version.value == value), is_possible);
        }
    }
}
