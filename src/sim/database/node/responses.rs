//! The deduplication cache must keep each response from the next batch on. Otherwise a retry would execute a write twice.

use super::Node;
use crate::persistence::Journal;
use crate::probe::reached;
use crate::sim::database::report::{Checked, ensure};
use crate::store::answer::{KeptAnswer, Outcome, Sender};

const CLIENT: Sender = Sender(1);

impl Node {
    /// Before a commit: may cache a response, whose number is that of the next batch.
    pub(super) fn cache_response(&mut self) {
        let has_clients = self.variation.is_some_and(|variation| variation.has_remote_clients);
        if has_clients && self.process.decide(8) == 0 {
            let number = self.database.last_batch() + 1;
            let response = KeptAnswer {
                sender: CLIENT,
                number,
                answered: 0,
                outcome: Outcome::Done(number.to_le_bytes().to_vec()),
            };
            self.database.journal.dedup.insert(response, None);
            self.responses.push(number);
        }
    }

    /// After a recovery up to this batch.
    pub(super) fn check_responses(&mut self, journal: &Journal, batch: u64) -> Checked {
        self.responses.retain(|number| *number <= batch);
        for number in &self.responses {
            reached("cached response after a restart", || true);
            let (found, expected) = (
                journal.dedup.get(CLIENT, *number),
                Outcome::Done(number.to_le_bytes().to_vec()),
            );
            ensure!(
                found == Some(&expected),
                "a cached response is lost",
                "{number}: {found:?}"
            );
        }
        Ok(())
    }
}
