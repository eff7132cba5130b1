//! The part of idempotency tokens in a checkpoint: expired ones are dropped, and recent ones go to the catalog or to a run.

use super::tree::TreeJob;
use super::{FlushedTree, Loss, Mode};
use crate::cluster::paging;
use crate::region::Region;
use crate::rows::{Base, Rows};
use crate::runs::{Pager, Segment, Slice, Unread};
use crate::store::records::{RecordWriter, RunsOf};
use crate::store::token::{Generation, StoredToken, Tokens, is_live};
use std::rc::Rc;

/// Tokens up to this share of a segment stay in the catalog, where earlier releases can read them and a lookup needs no block.
const CATALOG_SHARE: usize = 16;
/// The newer generation takes all flushes until the older one has expired. So each spans the life of a token.
const GENERATIONS: usize = 2;

/// Writes the valid tokens that `older` lacks, to a commit batch or a catalog.
pub fn write_tokens(tokens: &Rows, older: &Rows, region: &Region, out: &mut RecordWriter) {
    for change in tokens.changes_since(older) {
        match (StoredToken::read(change.row, region.now()), region.shard.get()) {
            (Some(token), Some(shard)) if shard.is_split() => {
                let (key, value) = crate::shard::encode_token(token);
                out.shard_state(&key, &value);
            }
            (Some(token), _) => out.token(&token),
            (None, _) => {}
        }
    }
}

#[derive(Debug)]
pub(super) struct TokenJob {
    /// The recent tokens when it began.
    image: Rows,
    /// Those of them that stay in memory.
    kept: Rows,
    /// Each with its [`Generation::newest_ms`].
    generations: Vec<(u64, TreeJob)>,
}

impl TokenJob {
    /// Also writes the tokens that stay in the catalog.
    pub fn new(region: &Region, pager: &Rc<Pager>, mode: Mode, catalog: &mut RecordWriter) -> Option<TokenJob> {
        let (tokens, now) = (paging::tokens(region.cluster()), region.now());
        let (mut kept, mut bytes, mut recent_ms) = (Rows::default(), 0, 0);
        for change in tokens.recent.overlay(None) {
            if let Some(token) = StoredToken::read(change.row, now) {
                bytes += change.row.key().len() + change.row.size_bytes();
                recent_ms = token.committed_ms.max(recent_ms);
                kept.replace(None, Some(change.row.clone()));
            }
        }
        let mut flushed = (bytes > pager.cache.sizes.segment_bytes / CATALOG_SHARE).then(|| std::mem::take(&mut kept));
        write_tokens(&kept, &Rows::default(), region, catalog);

        let mut live = tokens.generations.iter().filter(|old| is_live(old.newest_ms, now));
        let mut generations = Vec::new();
        loop {
            let old = live.next();
            let added = flushed.take_if(|_| old.is_none() || generations.len() + 1 == GENERATIONS);
            let (newest_ms, base) = match (old, &added) {
                (Some(old), None) => (old.newest_ms, Rc::clone(&old.base)),
                (Some(old), Some(_)) => (old.newest_ms.max(recent_ms), Rc::clone(&old.base)),
                (None, Some(_)) => (recent_ms, Base::empty(pager)),
                (None, None) => break,
            };
            let mut job = TreeJob::new(added.unwrap_or_default().above(&base).into(), true)?;
            if mode == Mode::Salvage {
                job.salvage(None);
            }
            generations.push((newest_ms, job));
        }
        Some(TokenJob {
            image: tokens.recent.clone(),
            kept,
            generations,
        })
    }

    pub fn trees(&mut self) -> impl Iterator<Item = &mut TreeJob> {
        self.generations.iter_mut().map(|(_, job)| job)
    }

    /// Produces at most one segment. Returns `None` when it is done.
    pub fn work(&mut self, slice: &mut Slice, losses: &mut Vec<Loss>) -> Result<Option<Option<Rc<Segment>>>, Unread> {
        for tree in self.trees() {
            if let Some(segment) = tree.work(slice, losses)? {
                return Ok(Some(segment));
            }
        }
        Ok(None)
    }

    /// Adds its trees, once the work is done.
    pub fn flushed(&mut self, trees: &mut Vec<FlushedTree>) {
        for job in self.trees() {
            trees.push(FlushedTree {
                id: [0; 3],
                table: Tokens::TABLE.to_owned(),
                is_backup: false,
                is_shared: false,
                index: None,
                has_filters: true,
                bytes: job.flushed_bytes(),
                base: Rc::downgrade(job.successor()),
            });
        }
    }

    /// Writes its runs to the catalog.
    pub fn list(&mut self, catalog: &mut RecordWriter) {
        for (newest_ms, job) in &mut self.generations {
            catalog.runs(RunsOf::Tokens, |out| {
                out.uint(*newest_ms);
                job.successor().write(None, out);
            });
        }
    }

    /// Installs the generations, and frees the flushed and expired tokens, also among those that the journal has `persisted`.
    pub fn finish(mut self, tokens: &mut Tokens, persisted: &mut Rows) {
        for recent in [&mut tokens.recent, persisted] {
            let all = std::mem::replace(recent, self.kept.clone());
            for change in all.changes_since(&self.image) {
                recent.replace(None, change.after.cloned());
            }
        }
        tokens.generations.clear();
        for (newest_ms, job) in &mut self.generations {
            let (newest_ms, base) = (*newest_ms, Rc::clone(job.successor()));
            tokens.generations.push(Generation { newest_ms, base });
        }
    }
}
