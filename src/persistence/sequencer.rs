//! Orders the stored commit batches for replay, and discards those of fenced writers.

use crate::store::value::Encoding;
use crate::store::{Corrupt, compressed, group};

/// The records of a commit batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// Their bytes.
    pub content: Vec<u8>,
    /// Their encoding.
    pub encoding: Encoding,
}

impl Batch {
    /// Its length before compression.
    pub fn plain_bytes(&self) -> usize {
        match self.encoding {
            Encoding::Positional => self.content.len(),
            Encoding::Tagged => compressed::plain_bytes(&self.content),
        }
    }

    /// A batch in the encoding that this release writes.
    pub fn new(content: Vec<u8>) -> Batch {
        let encoding = Encoding::Tagged;
        Batch { content, encoding }
    }
}

/// Collects the values of a journal, in any order, and releases each batch once no further value can affect it.
///
/// A writer's first batch names the last batch that it recovered. Whatever earlier writers stored after that one is void: it was never
/// acknowledged.
#[derive(Debug, Default)]
pub struct BatchSequencer {
    /// The writer epoch, number and content of each complete batch that is not released yet.
    batches: Vec<(u64, u64, Batch)>,
    /// The writer epoch and first batch number of each value. A value proves that the batch before its first was stored.
    values: Vec<(u64, u64)>,
    /// Each writer epoch whose first batch was found, and the last batch that it recovered.
    fences: Vec<(u64, u64)>,
    /// The writer epoch and number of the last batch that was released.
    last: (u64, u64),
}

impl BatchSequencer {
    /// For the batches that follow number `last`.
    pub fn after(last: u64) -> Self {
        BatchSequencer {
            last: (0, last),
            ..BatchSequencer::default()
        }
    }

    /// Adds a journal value, with the writer epoch and the first batch number from its key.
    ///
    /// # Errors
    /// [`Corrupt`] if it is not a journal value of this format.
    pub fn add(&mut self, epoch: u64, first: u64, value: &[u8]) -> Result<(), Corrupt> {
        for (number, content) in group::groups(epoch, first, value)? {
            let (content, encoding) = (content.to_vec(), Encoding::of(value));
            if let Some(last) = group::opened_after(&content, encoding) {
                self.fences.push((epoch, last));
            }
            self.batches.push((epoch, number, Batch { content, encoding }));
        }
        self.values.push((epoch, first));
        Ok(())
    }

    /// The next batches, in order. If a batch was stored twice, the first copy counts.
    ///
    /// `unread` is the lowest first batch number of the values that are still to be added, or `u64::MAX` after the last. Those neither contain
    /// nor void an earlier batch, because a writer's first batch follows the one that it names.
    ///
    /// # Errors
    /// [`Corrupt::MissingGroup`] if there is a gap.
    pub fn release(&mut self, unread: u64) -> Result<Vec<Batch>, Corrupt> {
        crate::sort::by(&mut self.batches, |a, b| (a.0, a.1).cmp(&(b.0, b.1)));
        let is_void =
            |epoch: u64, number: u64| (self.fences.iter()).any(|(later, last)| *later > epoch && number > *last);
        let mut contents = Vec::new();
        for (epoch, number, content) in std::mem::take(&mut self.batches) {
            let (last_epoch, last) = self.last;
            if number >= unread {
                self.batches.push((epoch, number, content));
            } else if number > last && !is_void(epoch, number) {
                // An earlier writer's batch cannot build on that of a later one.
                if number != last + 1 || epoch < last_epoch {
                    return Err(Corrupt::MissingGroup { number: last + 1 });
                }
                contents.push(content);
                self.last = (epoch, number);
            }
        }
        let number = self.last() + 1;
        if unread == u64::MAX && (self.values.iter()).any(|(epoch, first)| *first > number && !is_void(*epoch, *first))
        {
            return Err(Corrupt::MissingGroup { number });
        }
        Ok(contents)
    }

    /// The number of the last batch that was released.
    pub fn last(&self) -> u64 {
        self.last.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::records::RecordWriter;

    /// The writer epoch, the first batch number and the bytes of a journal value.
    type Value = (u64, u64, Vec<u8>);

    /// Up to four writers that overlap, retry, and lose values.
    fn journal(random: &mut oorandom::Rand64) -> Vec<Value> {
        let (mut values, mut next) = (Vec::new(), 1);
        for epoch in 1..=random.rand_range(1..5) {
            let opened = next - 1 - random.rand_range(0..3).min(next - 1);
            next = opened + 1;
            for _ in 0..random.rand_range(1..4) {
                let first = (next - random.rand_range(0..2)).max(opened + 1);
                next = first + random.rand_range(1..4);
                let mut value = Vec::new();
                for number in first..next {
                    let mut records = RecordWriter::new();
                    if number == opened + 1 {
                        records.opened(opened);
                    }
                    records.dropped(crate::table::TableId((epoch * 100 + number) as u32));
                    group::append(epoch, number, &records.into_bytes(), &mut value).unwrap();
                }
                match random.rand_range(0..12) {
                    0 => {}
                    1 => values.push((epoch, first, Vec::new())),
                    _ => values.push((epoch, first, value)),
                }
            }
        }
        values
    }

    fn replay(values: &[Value], is_incremental: bool) -> Option<Vec<Batch>> {
        let (mut sequencer, mut batches) = (BatchSequencer::default(), Vec::new());
        for (at, (epoch, first, value)) in values.iter().enumerate() {
            sequencer.add(*epoch, *first, value).unwrap();
            if let Some(unread) = values[at + 1..]
                .iter()
                .map(|value| value.1)
                .min()
                .filter(|_| is_incremental)
            {
                batches.extend(sequencer.release(unread).ok()?);
                assert!(sequencer.batches.iter().all(|batch| batch.1 >= unread));
            }
        }
        batches.extend(sequencer.release(u64::MAX).ok()?);
        Some(batches)
    }

    #[test]
    fn releasing_batches_early_changes_no_result() {
        let mut outcomes = [0; 2];
        for seed in 0..20_000 {
            let values = journal(&mut oorandom::Rand64::new(seed));
            let whole = replay(&values, false);
            assert_eq!(replay(&values, true), whole, "seed {seed}");
            outcomes[usize::from(whole.is_some())] += 1;
        }
        assert!(outcomes.iter().all(|count| *count > 1_000), "{outcomes:?}");
    }
}
