//! Puts stretches of ordinary steps into attempts. Nothing of one counts as stored before its root, so the audit after a crash expects
//! exactly the state before it or after it.

use super::super::data;
use super::super::dice::Dice;
use super::super::forks;
use super::super::report::Checked;
use super::Run;
use crate::database::Job;

const STEPS_BETWEEN: u64 = 16;
const STEPS_INSIDE: u64 = 6;

impl Run<'_> {
    /// After each step: may begin an attempt, or end one.
    pub(super) fn step_attempt(&mut self, step: u32) -> Checked {
        let has_attempts = |variation: &super::Variation| !variation.is_shared && variation.dice(20, 0).one_in(2);
        let Some(mut dice) = self.node.variation.filter(has_attempts).map(|own| own.dice(21, step)) else {
            return Ok(());
        };
        if !self.node.is_in_attempt() {
            if !dice.one_in(STEPS_BETWEEN) {
                return Ok(());
            }
            self.begin_attempt(&mut dice)?;
        }
        if self.node.is_in_attempt() && dice.one_in(STEPS_INSIDE) {
            self.end_attempt(&mut dice)?;
        }
        Ok(())
    }

    fn begin_attempt(&mut self, dice: &mut Dice) -> Checked {
        // An upgrade usually follows an opening.
        if dice.one_in(2) {
            self.restart()?;
        }
        self.node.is_failing = false;
        if self.node.is_writing() {
            self.flush()?;
        }
        let (tick, crash_after) = (self.timeline.tick(), dice.one_in(12).then(|| dice.below(6)));
        self.log(|| format!("tick {tick}: an attempt begins"));
        if !self.node.begin_attempt(tick, crash_after, &mut self.coverage)? {
            return self.crash_attempt();
        }
        self.collect()
    }

    fn end_attempt(&mut self, dice: &mut Dice) -> Checked {
        // A discard deletes the segments that they read.
        forks::release(self)?;
        if dice.one_in(2) {
            self.node.wanted = Some(Job::Checkpoint);
            data::write(self)?;
            self.flush()?;
            while !dice.one_in(6) && self.node.step_checkpoint(&mut self.coverage)? {}
        }
        let (tick, ending) = (self.timeline.tick(), dice.below(10));
        self.log(|| format!("tick {tick}: the attempt ends in way {ending}"));
        let (node, coverage) = (&mut self.node, &mut self.coverage);
        let continues = match ending {
            0..3 => node.publish(tick, None, coverage)?,
            3..5 => node.publish(tick, Some(dice.below(16)), coverage)?,
            5..8 => !node.fail_attempt(tick, dice, coverage)?,
            8 => {
                node.discard(dice.one_in(3).then(|| dice.below(3)), coverage)?;
                false
            }
            _ => {
                self.drain()?;
                self.flush()?;
                self.node.check_not_kept(&mut self.coverage)?;
                false
            }
        };
        if continues && !self.node.is_in_attempt() {
            self.collect()?;
            return self.try_recovery();
        }
        self.crash_attempt()
    }

    fn crash_attempt(&mut self) -> Checked {
        forks::release(self)?;
        self.node.crash(&mut self.dice, &mut self.coverage);
        let tick = self.timeline.tick();
        self.reopen(tick, false, false)?;
        self.node.check_leftovers(&mut self.coverage)
    }

    /// A checkpoint of an attempt that fails is retried, as any other.
    pub(super) fn fail_staged_checkpoint(&mut self) -> Checked {
        self.node.wanted = Some(Job::Checkpoint);
        data::write(self)?;
        self.flush()?;
        while !self.dice.one_in(3) && self.node.step_checkpoint(&mut self.coverage)? {}
        self.node.is_failing = true;
        let has_failed = self.node.step_checkpoint(&mut self.coverage)?;
        self.coverage.hit_if(has_failed, "failed checkpoint of an attempt");
        self.node.is_failing = false;
        Ok(())
    }

    /// Before the final checks.
    pub(super) fn publish_attempt(&mut self) -> Checked {
        if self.node.is_in_attempt() {
            self.node.publish(self.timeline.tick(), None, &mut self.coverage)?;
        }
        match self.node.is_in_attempt() {
            true => self.crash_attempt(),
            false => self.collect(),
        }
    }
}
