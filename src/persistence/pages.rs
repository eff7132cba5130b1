//! The stored pages of a table's rows, in key order, with dirty flags.

use crate::store::page::PagePlace;
use crate::value::key::OrderedBytes;

/// The target size of a page.
pub const PAGE_BYTES: usize = 256 * 1024;
/// A smaller run of dirty pages is merged with the next page.
const PAGE_BYTES_MIN: u32 = 64 * 1024;

/// A stored page.
#[derive(Clone, Debug)]
pub struct RowPage {
    /// Its first key. A page covers the keys up to the next page; the first page also covers all lower keys.
    pub first: OrderedBytes,
    /// Its location in the storage.
    pub place: PagePlace,
    /// Whether one of its rows has changed since it was written.
    is_dirty: bool,
}

impl RowPage {
    pub fn new(first: OrderedBytes, place: PagePlace) -> Self {
        RowPage {
            first,
            place,
            is_dirty: false,
        }
    }
}

/// All pages of a table.
#[derive(Clone, Debug, Default)]
pub struct Pages(Vec<RowPage>);

/// Adjacent pages that a checkpoint treats alike.
#[derive(Clone, Debug)]
pub enum PageRun {
    /// Clean pages, which stay as stored.
    Keep(Vec<RowPage>),
    /// The rows in this half-open key range are rewritten.
    Write(Option<OrderedBytes>, Option<OrderedBytes>),
}

impl Pages {
    /// Marks the page that covers `key`.
    pub fn mark_dirty(&mut self, key: &[u8]) {
        let above = self.0.partition_point(|page| page.first.as_bytes() <= key);
        if let Some(page) = self.0.get_mut(above.saturating_sub(1)) {
            page.is_dirty = true;
        }
    }

    /// Appends a page. Returns false if it is out of key order.
    #[must_use]
    pub fn push(&mut self, page: RowPage) -> bool {
        let follows = self.0.last().is_none_or(|last| last.first < page.first);
        self.0.push(page);
        follows
    }

    pub fn all(&self) -> &[RowPage] {
        &self.0
    }

    /// The plan of a checkpoint. Without pages, everything is written.
    pub fn runs(&self) -> Vec<PageRun> {
        let mut runs = Vec::new();
        let mut rest = self.0.as_slice();
        while let Some(run) = rest.chunk_by(|a, b| a.is_dirty == b.is_dirty).next() {
            let dirty = run.first().filter(|page| page.is_dirty);
            let is_small = dirty.is_some() && run.iter().map(|page| page.place.bytes).sum::<u32>() < PAGE_BYTES_MIN;
            rest = rest.get(run.len() + usize::from(is_small)..).unwrap_or_default();
            runs.push(match dirty {
                None => PageRun::Keep(run.to_vec()),
                Some(page) => {
                    let from = (!runs.is_empty()).then(|| page.first.clone());
                    PageRun::Write(from, rest.first().map(|next| next.first.clone()))
                }
            });
        }
        if runs.is_empty() {
            runs.push(PageRun::Write(None, None));
        }
        runs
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
                is_dirty: false,
            });
            assert!(follows);
        }
        pages
    }

    fn written(pages: &Pages) -> Vec<(Option<u8>, Option<u8>)> {
        let first = |key: &Option<OrderedBytes>| key.as_ref().and_then(|key| key.as_bytes().first().copied());
        let runs = pages.runs();
        let written = runs.iter().filter_map(|run| match run {
            PageRun::Keep(_) => None,
            PageRun::Write(from, to) => Some((first(from), first(to))),
        });
        written.collect()
    }

    #[test]
    fn only_pages_with_changes_are_written() {
        let mut pages = pages(&[100_000; 4]);
        assert_eq!(written(&pages), []);
        pages.mark_dirty(&[25]);
        assert_eq!(written(&pages), [(Some(20), Some(30))]);
        pages.mark_dirty(&[3]);
        assert_eq!(written(&pages), [(None, Some(30))]);
        pages.mark_dirty(&[200]);
        assert_eq!(written(&pages), [(None, Some(30)), (Some(40), None)]);
    }

    #[test]
    fn a_small_page_is_merged_with_the_next() {
        let mut pages = pages(&[100_000, 9, 100_000, 100_000]);
        pages.mark_dirty(&[20]);
        assert_eq!(written(&pages), [(Some(20), Some(40))]);
    }

    #[test]
    fn without_pages_everything_is_written() {
        assert_eq!(written(&Pages::default()), [(None, None)]);
    }
}
