//! The progress and the retries of background jobs.

/// A job has failed after so many consecutive failures.
const FAILURES_MAX: u32 = 5;
/// The delay stops doubling at 1,024 times the first.
const DOUBLINGS_MAX: u32 = 10;

/// The kind of a background job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobKind {
    /// Merges runs.
    Merge,
    /// Builds an index or a restored table.
    Backfill,
    /// Deletes expired items.
    Ttl,
}

/// Whether a job makes progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobState {
    /// Its last attempt has not failed.
    Running,
    /// It waits for its next attempt.
    Retrying,
    /// It keeps failing. It is still retried, because the storage may recover.
    Failed,
}

/// An incomplete job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobStatus {
    /// Its kind.
    pub kind: JobKind,
    /// The name of its table.
    pub table: String,
    /// The name of its index, if it works on one.
    pub index: Option<String>,
    /// The work so far, in the unit of `total`.
    pub done: u64,
    /// An estimate of all its work; 0 if that is unknown.
    pub total: u64,
    /// See [`Backoff::failures`].
    pub failures: u32,
}

impl JobStatus {
    /// The state that follows from its failures.
    pub fn state(&self) -> JobState {
        match self.failures {
            0 => JobState::Running,
            1..FAILURES_MAX => JobState::Retrying,
            _ => JobState::Failed,
        }
    }
}

/// Exponential backoff on any monotonic clock, such as microseconds or a count of commits. A success resets it to the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Backoff {
    /// The consecutive failures.
    pub failures: u32,
    /// When the next attempt is due.
    pub retry_at: u64,
}

impl Backoff {
    /// Records a failure. The delay starts at `first_delay`, and doubles with each further failure.
    pub fn fail(&mut self, now: u64, first_delay: u64) {
        self.retry_at = now.saturating_add(first_delay << self.failures.min(DOUBLINGS_MAX));
        self.failures = self.failures.saturating_add(1);
    }

    /// Whether an attempt is due.
    pub fn is_due(&self, now: u64) -> bool {
        now >= self.retry_at
    }
}
