//! Answers that may be asked for again.
//!
//! One tab of a browser has a database open, and the other tabs send it their calls. If it is closed before it has answered, the next owner
//! gets the same calls again. It must not carry out a second time what has happened: so the answer of a write is stored with its changes.

use crate::ordered::OrderedMap;
use crate::store::answer::{KeptAnswer, Outcome, Sender};
use crate::store::records::RecordWriter;
use std::collections::VecDeque;

/// How many senders are remembered. They draw a new id whenever they are opened, so most of them are gone.
const SENDERS_MAX: usize = 100;

/// The answers that are kept.
#[derive(Debug, Default)]
pub struct KeptAnswers {
    senders: OrderedMap<Sender, Answers>,
    /// Counts the answers that were kept.
    kept: u64,
    /// Those that no group has.
    unstored: Vec<KeptAnswer>,
}

#[derive(Debug, Default)]
struct Answers {
    answers: VecDeque<KeptAnswer>,
    /// When the last one came, as [`KeptAnswers::kept`] counts.
    last: u64,
}

impl KeptAnswers {
    /// Keeps an answer, in the place of an earlier one to the same call.
    pub fn keep(&mut self, answer: KeptAnswer) {
        // Writes that are refused make no group, however many there are.
        self.unstored.retain(|other| answer.leaves(other));
        self.unstored.push(answer.clone());
        self.replay(answer);
    }

    /// Takes in an answer that is stored.
    pub fn replay(&mut self, answer: KeptAnswer) {
        self.kept += 1;
        let known = self.senders.get_or_insert_with(answer.sender, Answers::default);
        known.last = self.kept;
        known.answers.retain(|other| answer.leaves(other));
        known.answers.push_back(answer);
        if self.senders.len() > SENDERS_MAX {
            let oldest = self.senders.iter().min_by_key(|(_, answers)| answers.last);
            if let Some(sender) = oldest.map(|(sender, _)| *sender) {
                self.senders.remove(&sender);
            }
        }
    }

    /// What a call came to; `None` if it was not carried out, or has changed nothing.
    pub fn get(&self, sender: Sender, number: u64) -> Option<&Outcome> {
        let answers = &self.senders.get(&sender)?.answers;
        let answer = answers.iter().find(|answer| answer.number == number)?;
        Some(&answer.outcome)
    }

    /// Writes those that no group has.
    pub(super) fn take(&mut self, out: &mut RecordWriter) {
        for answer in std::mem::take(&mut self.unstored) {
            out.answer(&answer);
        }
    }

    /// Writes all of them, the oldest first.
    pub(super) fn write(&self, out: &mut RecordWriter) {
        let mut senders: Vec<&Answers> = self.senders.values().collect();
        crate::sort::by(&mut senders, |a, b| a.last.cmp(&b.last));
        for answer in senders.iter().flat_map(|sender| &sender.answers) {
            out.answer(answer);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(sender: u64, number: u64, answered: u64) -> KeptAnswer {
        KeptAnswer {
            sender: Sender(sender),
            number,
            answered,
            outcome: Outcome::Done(vec![number as u8]),
        }
    }

    #[test]
    fn an_answer_is_kept_until_its_sender_has_it() {
        let mut kept = KeptAnswers::default();
        for number in 1..=3 {
            kept.keep(answer(7, number, 0));
        }
        kept.keep(answer(7, 4, 2));
        assert_eq!(kept.get(Sender(7), 2), None);
        assert_eq!(kept.get(Sender(7), 3), Some(&Outcome::Done(vec![3])));
        assert_eq!(kept.get(Sender(8), 3), None);
    }

    #[test]
    fn what_is_not_stored_is_forgotten_likewise() {
        let mut kept = KeptAnswers::default();
        for number in 1..=1_000 {
            kept.keep(answer(7, number, number - 1));
        }
        kept.keep(answer(8, 1, 0));
        assert_eq!(kept.unstored, [answer(7, 1_000, 999), answer(8, 1, 0)]);
    }

    #[test]
    fn those_who_are_silent_longest_are_forgotten() {
        let mut kept = KeptAnswers::default();
        for sender in 0..=SENDERS_MAX as u64 {
            kept.keep(answer(0, sender + 1, 0));
            kept.keep(answer(sender, 1_000, 0));
        }
        assert_eq!(kept.get(Sender(1), 1_000), None);
        assert!(kept.get(Sender(0), 1_000).is_some());
        assert!(kept.get(Sender(SENDERS_MAX as u64), 1_000).is_some());
    }
}
