//! State that the host stores beside the rows: cached responses, and the outbox of offline sync. Each entry must last from the next batch on.

use super::Node;
use crate::probe::reached;
use crate::sim::database::report::{Checked, ensure};
use crate::sim::database::storage::Recovered;
use crate::store::answer::{KeptAnswer, Outcome, Sender};

const CLIENT: Sender = Sender(1);
const ENTRY_BYTES: usize = 32;

impl Node {
    /// Before a commit: may add entries, with the number of the next batch.
    pub(super) fn cache_response(&mut self) {
        let has_clients = self.variation.is_some_and(|variation| variation.has_remote_clients);
        if has_clients && self.process.decide(4) == 0 {
            let number = self.database.last_batch() + 1;
            let response = KeptAnswer {
                sender: CLIENT,
                number,
                answered: 0,
                outcome: Outcome::Done(number.to_le_bytes().to_vec()),
            };
            self.database.journal.dedup.insert(response, None);
            // A line is a change, whereas a response has to wait for one.
            let has_line = self.process.decide(4) == 0;
            if has_line {
                (self.database.region.sync.state.get_mut()).apply(format!("{number}write{number}").as_bytes());
            }
            self.responses.push((number, has_line));
        }
    }

    /// An upper bound of the stored size of these entries.
    pub fn response_bytes(&self) -> usize {
        self.responses.len() * ENTRY_BYTES
    }

    pub(super) fn check_responses(&mut self, recovered: &Recovered) -> Checked {
        self.responses.retain(|(number, _)| *number <= recovered.last_group);
        let outbox = String::from_utf8_lossy(&recovered.region.sync.state.borrow().text()).into_owned();
        for (number, has_line) in &self.responses {
            reached("cached response after a restart", || true);
            let (found, expected) = (
                recovered.journal.dedup.get(CLIENT, *number),
                Outcome::Done(number.to_le_bytes().to_vec()),
            );
            ensure!(
                found == Some(&expected),
                "a cached response is lost",
                "{number}: {found:?}"
            );
            let line = outbox.lines().nth(*number as usize);
            ensure!(
                !has_line || line == Some(&format!("write{number}")),
                "a line of the outbox is lost",
                "{number}: {line:?}"
            );
        }
        Ok(())
    }
}
