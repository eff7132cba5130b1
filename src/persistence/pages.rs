//! The pages of a table's rows, in key order, with a mark on those whose rows have changed since.

use crate::store::page::PagePlace;
use crate::value::key::OrderedBytes;

/// Rows are gathered into pages of about this size.
pub const PAGE_BYTES: usize = 256 * 1024;
/// Pages that have become smaller are joined with the next.
const PAGE_BYTES_MIN: u32 = 64 * 1024;

/// A stored page.
#[derive(Clone, Debug)]
pub struct RowPage {
    /// The key of its first row. It covers all keys up to the next page's, the first page those before it too.
    pub first: OrderedBytes,
    /// Where it is.
    pub place: PagePlace,
    /// True if a row of it has changed.
    pub is_changed: bool,
}

/// All pages of a table.
#[derive(Clone, Debug, Default)]
pub struct Pages(Vec<RowPage>);

/// What a checkpoint does with neighbouring pages.
#[derive(Clone, Debug)]
pub enum Stretch {
    /// They stay as they are stored.
    Keep(Vec<RowPage>),
    /// The rows of these keys are written anew: from the first key on, up to the second.
    Write(Option<OrderedBytes>, Option<OrderedBytes>),
}

impl Pages {
    /// Notes that a row has changed.
    pub fn mark(&mut self, key: &[u8]) {
        let behind = self.0.partition_point(|page| page.first.as_bytes() <= key);
        if let Some(page) = self.0.get_mut(behind.saturating_sub(1)) {
            page.is_changed = true;
        }
    }

    /// Adds the page that follows. False if it does not: its keys are not above those of the page before.
    #[must_use]
    pub fn push(&mut self, page: RowPage) -> bool {
        let follows = self.0.last().is_none_or(|last| last.first < page.first);
        self.0.push(page);
        follows
    }

    /// All of them.
    pub fn all(&self) -> &[RowPage] {
        &self.0
    }

    /// What a checkpoint has to do. Without pages, everything is to be written.
    pub fn stretches(&self) -> Vec<Stretch> {
        let mut stretches = Vec::new();
        let mut at = 0;
        while let Some(page) = self.0.get(at) {
            let from = at;
            if !page.is_changed {
                at += self.run(from, |page| !page.is_changed);
                stretches.push(Stretch::Keep(self.0.get(from..at).unwrap_or_default().to_vec()));
                continue;
            }
            at += self.run(from, |page| page.is_changed);
            let bytes: u32 = self
                .0
                .get(from..at)
                .unwrap_or_default()
                .iter()
                .map(|page| page.place.bytes)
                .sum();
            if bytes < PAGE_BYTES_MIN {
                at = (at + 1).min(self.0.len());
            }
            let first = (from > 0).then(|| page.first.clone());
            stretches.push(Stretch::Write(first, self.0.get(at).map(|next| next.first.clone())));
        }
        if stretches.is_empty() {
            stretches.push(Stretch::Write(None, None));
        }
        stretches
    }

    /// How many pages from `from` on are alike.
    fn run(&self, from: usize, alike: impl Fn(&RowPage) -> bool) -> usize {
        self.0.iter().skip(from).take_while(|page| alike(page)).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pages(bytes: &[u32]) -> Pages {
        let mut pages = Pages::default();
        for (number, bytes) in bytes.iter().enumerate() {
            let follows = pages.push(RowPage {
                first: OrderedBytes::new(&[10 * (number as u8 + 1)]),
                place: PagePlace {
                    term: 1,
                    number: number as u64,
                    bytes: *bytes,
                    crc32c: 0,
                },
                is_changed: false,
            });
            assert!(follows);
        }
        pages
    }

    fn written(pages: &Pages) -> Vec<(Option<u8>, Option<u8>)> {
        let first = |key: &Option<OrderedBytes>| key.as_ref().and_then(|key| key.as_bytes().first().copied());
        let stretches = pages.stretches();
        let written = stretches.iter().filter_map(|stretch| match stretch {
            Stretch::Keep(_) => None,
            Stretch::Write(from, to) => Some((first(from), first(to))),
        });
        written.collect()
    }

    #[test]
    fn only_pages_with_changes_are_written() {
        let mut pages = pages(&[100_000; 4]);
        assert_eq!(written(&pages), []);
        pages.mark(&[25]);
        assert_eq!(written(&pages), [(Some(20), Some(30))]);
        pages.mark(&[3]);
        assert_eq!(written(&pages), [(None, Some(30))]);
        pages.mark(&[200]);
        assert_eq!(written(&pages), [(None, Some(30)), (Some(40), None)]);
    }

    #[test]
    fn a_page_that_has_become_small_takes_in_the_next() {
        let mut pages = pages(&[100_000, 9, 100_000, 100_000]);
        pages.mark(&[20]);
        assert_eq!(written(&pages), [(Some(20), Some(40))]);
    }

    #[test]
    fn without_pages_everything_is_written() {
        assert_eq!(written(&Pages::default()), [(None, None)]);
    }
}
