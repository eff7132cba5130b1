//! Lets a simulator lower the engine's limits, and count the rare states that it reaches. WebAssembly has neither.

/// A limit at which work stops, and continues later. Simulated data is too small to reach its usual value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The bytes that a merge step reads.
    MergeStep,
    /// The bytes that a flush or a merge writes before it yields.
    Slice,
    /// The segments above which a run gets larger blocks.
    LargeRun,
    /// The trees that one merge step advances together.
    JointTrees,
    /// The small segments that one step packs.
    PackedSegments,
    /// The stored rows that a backfill reads at once.
    BackfillSlice,
    /// The rows in memory that a backfill reads at once.
    BackfillBatch,
    /// The rows that a backfill reads before it is paced.
    UnbudgetedRows,
    /// The rows that one TTL sweep deletes.
    SweptRows,
    /// The segments that one checkpoint encrypts.
    EncryptedSegments,
    /// The rows that a verification reads at once.
    VerifiedRows,
    /// The deleted keys after which a scan tries to skip the rest.
    DeletedKeys,
    /// The bytes that a request reads without a round.
    DirectBytes,
}

#[cfg(not(target_arch = "wasm32"))]
pub use native::Probes;
#[cfg(not(target_arch = "wasm32"))]
pub(crate) use native::{limit, reached, unrecorded};

#[cfg(not(target_arch = "wasm32"))]
mod native {
    use super::Limit;
    use std::cell::RefCell;

    thread_local! {
        static LIMITS: RefCell<Vec<(Limit, usize)>> = const { RefCell::new(Vec::new()) };
        static REACHED: RefCell<Option<Vec<&'static str>>> = const { RefCell::new(None) };
    }

    /// Applies to the engines of this thread, until it is dropped.
    #[derive(Debug)]
    pub struct Probes(());

    impl Probes {
        /// Lowers these limits, and starts to record states.
        pub fn start(limits: Vec<(Limit, usize)>) -> Probes {
            LIMITS.set(limits);
            REACHED.set(Some(Vec::new()));
            Probes(())
        }

        /// The states that were reached since the last call, each once.
        pub fn take_reached(&self) -> Vec<&'static str> {
            REACHED.replace(Some(Vec::new())).unwrap_or_default()
        }
    }

    impl Drop for Probes {
        fn drop(&mut self) {
            LIMITS.take();
            REACHED.take();
        }
    }

    /// The value of a limit.
    pub(crate) fn limit(limit: Limit, usual: usize) -> usize {
        let lowered = LIMITS.with_borrow(|limits| limits.iter().find(|(own, _)| *own == limit).copied());
        lowered.map_or(usual, |(_, value)| value.min(usual))
    }

    /// Runs an audit, whose own work reaches no state.
    pub(crate) fn unrecorded<T>(audit: impl FnOnce() -> T) -> T {
        let states = REACHED.take();
        let result = audit();
        REACHED.set(states);
        result
    }

    /// Records a state if it `holds`, which must have no side effects.
    pub(crate) fn reached(state: &'static str, holds: impl FnOnce() -> bool) {
        let is_new = |states: &Option<Vec<&str>>| states.as_ref().is_some_and(|states| !states.contains(&state));
        if REACHED.with_borrow(is_new) && holds() {
            REACHED.with_borrow_mut(|states| states.get_or_insert_default().push(state));
        }
    }
}

#[cfg(target_arch = "wasm32")]
#[inline(always)]
pub(crate) const fn limit(_: Limit, usual: usize) -> usize {
    usual
}

#[cfg(target_arch = "wasm32")]
#[inline(always)]
pub(crate) fn reached(_: &'static str, _: impl FnOnce() -> bool) {}
