//! What a region was before each recent write. Copies share everything that has not changed since, so that one costs microseconds.

use super::touched::{Touched, differs};
use super::{Call, Event};
use crate::region::{Answer, Region};
use crate::table::TableId;
use crate::time::{Span, Time};
use std::collections::VecDeque;

/// How far replicas and indexes may be behind. AWS names no figure; it is "usually one second or less".
const BEHIND_MAX: Span = Span::from_ms(1_000);
/// How many writes they may be behind.
const MOMENTS_MAX: usize = 64;

/// The region before a write.
#[derive(Debug)]
struct Moment {
    /// The number of the write.
    request: u32,
    at: Time,
    /// What it wrote to.
    tables: Vec<TableId>,
    region: Region,
}

/// The recent moments, the oldest first.
#[derive(Debug, Default)]
pub struct Past {
    moments: VecDeque<Moment>,
}

impl Past {
    /// Keeps a region as it is before a request.
    pub fn keep(&mut self, region: Region, at: Time, request: u32, tables: Vec<TableId>) {
        if self.moments.len() == MOMENTS_MAX {
            self.moments.pop_front();
        }
        self.moments.push_back(Moment {
            request,
            at,
            tables,
            region,
        });
    }

    /// The moments that a read may show now.
    fn recent(&mut self, now: Time) -> impl DoubleEndedIterator<Item = &mut Moment> {
        while self.moments.front().is_some_and(|moment| moment.at + BEHIND_MAX <= now) {
            self.moments.pop_front();
        }
        self.moments.iter_mut()
    }

    /// The answer as of before a request; none if that is too long ago.
    pub fn answer(&mut self, call: Call<'_>, request: u32) -> Option<Answer> {
        let moment = self.recent(call.now).find(|moment| moment.request == request)?;
        match moment.answer(call) {
            answer @ Answer::Done(_) => Some(answer),
            Answer::Failed(_) | Answer::Pending(_) => None,
        }
    }

    /// The moments whose answers are no other's, nor the present one. Of moments with the same answer the latest counts.
    pub fn differing(&mut self, call: Call<'_>, touched: &Touched, present: &[u8]) -> Vec<Event> {
        let mut seen = vec![Answer::Done(present.to_vec())];
        let mut events = Vec::new();
        for moment in self.recent(call.now).rev() {
            if !moment.tables.iter().any(|table| touched.tables.contains(table)) {
                continue;
            }
            let answer = moment.answer(call);
            if matches!(answer, Answer::Done(_)) && seen.iter().all(|other| differs(other, &answer)) {
                events.push(Event::OlderThan(moment.request));
                seen.push(answer);
            }
        }
        events
    }
}

impl Moment {
    fn answer(&mut self, call: Call<'_>) -> Answer {
        // No time passes there.
        Call { now: self.at, ..call }.on(&mut self.region)
    }
}
