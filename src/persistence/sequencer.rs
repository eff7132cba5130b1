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

/// Collects the values of a journal, in any order.
///
/// A writer's first batch names the last batch that it recovered. Whatever earlier writers stored after that one is void: it was never
/// acknowledged.
#[derive(Debug, Default)]
pub struct BatchSequencer {
    /// The writer epoch, number and content of each complete batch.
    batches: Vec<(u64, u64, Batch)>,
    /// The writer epoch and first batch number of each value. A value proves that the batch before its first was stored.
    values: Vec<(u64, u64)>,
}

impl BatchSequencer {
    /// Adds a journal value, with the writer epoch and the first batch number from its key.
    ///
    /// # Errors
    /// [`Corrupt`] if it is not a journal value of this format.
    pub fn add(&mut self, epoch: u64, first: u64, value: &[u8]) -> Result<(), Corrupt> {
        for (number, content) in group::groups(epoch, first, value)? {
            let (content, encoding) = (content.to_vec(), Encoding::of(value));
            self.batches.push((epoch, number, Batch { content, encoding }));
        }
        self.values.push((epoch, first));
        Ok(())
    }

    /// The contents of the batches after number `after`, in order, and the number of the last. If a batch was stored twice, the first copy
    /// counts.
    ///
    /// # Errors
    /// [`Corrupt::MissingGroup`] if there is a gap.
    pub fn order(mut self, after: u64) -> Result<(Vec<Batch>, u64), Corrupt> {
        crate::sort::by(&mut self.batches, |a, b| (a.0, a.1).cmp(&(b.0, b.1)));
        let fences: Vec<(u64, u64)> = (self.batches.iter())
            .filter_map(|(epoch, _, batch)| Some((*epoch, group::opened_after(&batch.content, batch.encoding)?)))
            .collect();
        let is_void = |epoch: u64, number: u64| fences.iter().any(|(later, last)| *later > epoch && number > *last);
        let mut contents = Vec::new();
        let mut last = after;
        for (epoch, number, content) in self.batches {
            if number <= last || is_void(epoch, number) {
                continue;
            }
            if number != last + 1 {
                return Err(Corrupt::MissingGroup { number: last + 1 });
            }
            contents.push(content);
            last = number;
        }
        if (self.values.into_iter()).any(|(epoch, first)| first > last + 1 && !is_void(epoch, first)) {
            return Err(Corrupt::MissingGroup { number: last + 1 });
        }
        Ok((contents, last))
    }
}
