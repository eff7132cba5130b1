//! The progress of a compaction or a cleanup, as in `pkg-config/src/database/shared-log/compaction.ts`. Any engine may take its next step.

use super::store::{Engine, Progress};
use crate::database::Job;
use crate::time::Time;

/// For so many seconds, a step keeps other instances from starting the cleanup.
const CLAIM_SECONDS: u32 = 3_600;

pub(super) struct Compaction {
    /// The steps that are left, last first.
    jobs: Vec<Job>,
    is_cleanup: bool,
    unmerged: Option<String>,
    /// The date of its first step, and the epoch of that engine.
    began: (Time, u64),
    /// Whether the engines have reported that no earlier deletion is left.
    pub is_erased: bool,
    /// The payloads that neither the table nor a backup had at its first step.
    pub obsolete: Vec<String>,
    /// The epoch of the engine that is taking a step.
    pub running: Option<u64>,
}

impl Compaction {
    pub fn new(job: Job) -> Self {
        Compaction {
            // One checkpoint deletes the inputs of the merges, and the next the slots. Only then does a commit move the deadline.
            jobs: vec![Job::Commit, Job::Checkpoint, Job::Checkpoint, job],
            is_cleanup: job == Job::Cleanup,
            unmerged: None,
            began: (Time::default(), 0),
            is_erased: true,
            obsolete: Vec::new(),
            running: None,
        }
    }

    pub fn job(&self) -> Job {
        self.jobs.last().copied().unwrap_or(Job::Commit)
    }

    pub fn has_begun(&self) -> bool {
        self.unmerged.is_some()
    }

    /// After the request for its job, and before the commit.
    pub fn prepare(&mut self, engine: &mut Engine) {
        let database = &mut engine.database;
        if self.is_cleanup {
            database.postpone_cleanup(CLAIM_SECONDS);
        }
        if matches!(self.job(), Job::Compact | Job::Cleanup) {
            if !self.has_begun() {
                self.began = (database.region.date(), engine.epoch);
            }
            database.resume_compaction(self.unmerged.clone());
        } else if self.job() == Job::Commit && database.cleanup_due().is_some() {
            let (date, epoch) = self.began;
            database.finish_compaction(self.is_erased, (epoch != engine.epoch).then_some(date));
        }
        self.running = Some(engine.epoch);
    }

    /// Takes the end of the checkpoint of a step.
    pub fn note(&mut self, progress: Progress) {
        let merges = self.job() != Job::Checkpoint;
        if merges {
            self.unmerged = Some(progress.unmerged);
            self.is_erased &= progress.is_erased;
        }
        self.jobs.pop_if(|_| !merges || !progress.is_unfinished);
        self.running = None;
    }
}
