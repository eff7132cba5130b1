//! Upgrades in a storage with a quota. The first write that does not fit fails one, and leaves the storage as it was.

use super::{ACTIONS_MAX, DAY_MS, Run, Writes, request};
use crate::database::{AttemptState, Job};
use crate::sim::database::client::{self, Sent};
use crate::sim::database::dice::Dice;
use crate::sim::database::report::{Checked, ensure, finding};
use crate::time::Span;

const STEPS_BETWEEN: u64 = 12;

impl Run<'_> {
    /// After each step: may run an attempt, or several that fail in a row.
    pub(super) fn step_attempt(&mut self, step: u32) -> Checked {
        let variation = self.variation.filter(|variation| variation.dice(20, 0).one_in(2));
        let Some(mut dice) = variation.map(|variation| variation.dice(21, step)) else {
            return Ok(());
        };
        let mut is_due = dice.one_in(STEPS_BETWEEN);
        while is_due {
            is_due = !self.upgrade(&mut dice)? && dice.one_in(2);
        }
        Ok(())
    }

    /// Returns whether its changes are stored.
    fn upgrade(&mut self, dice: &mut Dice) -> Checked<bool> {
        self.scenario.log(|| "  attempt".to_owned());
        self.coverage.hit_if(self.node.is_full(), "attempt in a full storage");
        self.node.begin_attempt(0, None, &mut self.coverage)?;
        if !self.node.is_in_attempt() {
            ensure!(
                !self.node.has_outage(),
                "a full storage causes an outage",
                "in an attempt"
            );
            return Ok(false);
        }
        let (root, reserve) = (self.node.storage.root(), self.node.storage.reserve);
        let writes = self.draw_upgrade(dice);
        let replaces = writes.keys().any(|key| self.items.contains_key(key));
        self.send_all(&writes, dice)?;
        let ending = dice.below(6);
        let crash_after = (ending == 0).then(|| dice.below(12));
        let mut continues = ending > 2 || ending == 0;
        if continues {
            continues = self.node.publish(0, crash_after, &mut self.coverage)?;
        }
        let is_published = self.node.storage.root() != root;
        let has_failed = self.node.attempt() == AttemptState::Failed;
        self.coverage.hit_if(has_failed, "attempt that exceeds the quota");
        self.scenario
            .log(|| format!("  ending {ending}: {:?}", self.node.attempt()));
        if is_published {
            writes.into_iter().for_each(|(key, payload)| self.apply(key, payload));
        } else {
            // Otherwise the leftovers may fill the storage.
            if ending % 2 == 1 {
                self.node.discard(None, &mut self.coverage)?;
            }
            let held = self.node.storage.reserve;
            ensure!(
                held >= reserve,
                "an attempt releases the reserve",
                "{held} of {reserve}"
            );
            self.obsolete.extend(writes.into_values().flatten());
        }
        if is_published && replaces {
            let due = self.node.copy(self.options.clone())?.database.cleanup_due();
            let is_pending = due.is_some_and(|due| due <= self.timeline.now() + Span::from_ms(DAY_MS));
            ensure!(is_pending, "an attempt loses the deadline of its deletions", "{due:?}");
        }
        if !continues || !is_published {
            self.reopen(Writes::new())?;
            self.node.check_leftovers(&mut self.coverage)?;
        }
        Ok(is_published)
    }

    /// It converts or deletes a share of the items, and may add others.
    fn draw_upgrade(&mut self, dice: &mut Dice) -> Writes {
        let (share, mut writes) = (dice.pick([1, 1, 4, 1_000]), self.puts(dice.pick([0, 2, 40, 150])));
        let keys: Vec<String> = self.items.keys().filter(|_| dice.one_in(share)).cloned().collect();
        for key in keys {
            let payload = self.puts(1).into_values().flatten().next();
            writes.insert(key, payload.filter(|_| !dice.one_in(4)));
        }
        writes
    }

    /// Until the attempt fails, it accepts every write.
    fn send_all(&mut self, writes: &Writes, dice: &mut Dice) -> Checked {
        for (key, payload) in writes {
            let (operation, body) = request(key, payload.as_deref());
            let mut response = match client::send(&mut self.node.database.region, self.timeline.now(), operation, &body)
            {
                Sent::Done(response) => Some(response),
                Sent::Pending(_) => None,
            };
            for _ in 0..ACTIONS_MAX {
                if response.is_some() && dice.one_in(3) {
                    break;
                }
                self.node.step(&mut self.coverage)?;
                if self.node.attempt() != AttemptState::Running {
                    return Ok(());
                }
                let completed = self.node.database.region.next_completion();
                response = response.or(completed.map(|(_, result)| client::decode(result)));
            }
            let response = response.ok_or_else(|| finding!("a request hangs", "{key} in an attempt"))?;
            ensure!(response.is_ok(), "a write fails in an attempt", "{key}: {response:?}");
            if dice.one_in(24) {
                self.node.database.request(Job::Checkpoint)?;
            }
        }
        Ok(())
    }
}
