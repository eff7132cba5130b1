//! Live scans that are opened around a storage outage. Their updates must add up to the result of a new one.

use super::{Commit, Node};
use crate::database::{Action, Job};
use crate::error::Error;
use crate::executor::Request;
use crate::live::LiveId;
use crate::persistence::Mode;
use crate::probe::reached;
use crate::region::Region;
use crate::request::{Operation, wire};
use crate::sim::database::client::{decode, list};
use crate::sim::database::dice::Dice;
use crate::sim::database::model::TABLE_NAMES;
use crate::sim::database::report::{Checked, Coverage, ensure, finding};
use crate::sim::database::timeline::Tick;
use serde_json::{Value, json};

/// The live scans of a process.
#[derive(Default)]
pub(super) struct LiveScans {
    open: Vec<LiveScan>,
    /// Counts the decisions about their reads, which do not disturb those about checkpoints.
    decisions: u32,
    /// Whether a root has been stored since the last of them was opened.
    has_new_root: bool,
}

struct LiveScan {
    id: LiveId,
    request: Value,
    /// `None` before the first update.
    items: Option<Vec<Value>>,
}

impl LiveScan {
    fn apply(&mut self, update: &Value) -> Checked {
        let items = self.items.get_or_insert_default();
        if update["IsWhole"] == true {
            items.clear();
        }
        for change in list(&update["Changes"]) {
            let number = |field: &str| change[field].as_u64().unwrap_or_default() as usize;
            let range = number("At")..number("At") + number("Removed");
            ensure!(range.end <= items.len(), "a live update does not fit", "{change}");
            items.splice(range, list(&change["Items"]).iter().cloned());
        }
        ensure!(update["Count"] == items.len(), "a live update does not fit", "{update}");
        Ok(())
    }
}

impl Node {
    /// Opens a live scan of most tables. One with a `Limit` reads again after each change.
    pub fn open_live_scans(&mut self, dice: &mut Dice) -> Checked {
        for table in TABLE_NAMES {
            let mut request = json!({"TableName": table});
            if dice.one_in(3) {
                request["Limit"] = json!(1 + dice.below(8));
            }
            if !dice.one_in(3) {
                self.open_live_scan(request);
            }
        }
        self.process.live.has_new_root = false;
        self.poll_live_scans()
    }

    /// `None` if the table does not exist.
    fn open_live_scan(&mut self, request: Value) -> Option<LiveId> {
        let tree = wire::read_body(Operation::Scan, request.to_string().as_bytes()).ok()?;
        let Region { live, executor, .. } = self.database.readable().ok()?;
        let scan = Request::new(Operation::Scan, &tree);
        let (id, items) = (live.open(executor, scan).ok()?, None);
        self.process.live.open.push(LiveScan { id, request, items });
        Some(id)
    }

    /// Takes the updates. The blocks of an outage's read-only view arrive late, so that a root can be stored meanwhile.
    pub(super) fn poll_live_scans(&mut self) -> Checked {
        let live = &mut self.process.live;
        if live.open.is_empty() {
            return Ok(());
        }
        live.decisions += 1;
        let mut dice = Dice::new(self.process.now as u64, live.decisions);
        if dice.one_in(if live.has_new_root { 2 } else { 20 }) {
            self.load_views();
        }
        // The first scan of a table gets the view's rows, whereas earlier scans have their own.
        if self.process.live.has_new_root && self.database.fallback.is_active() {
            self.process.live.has_new_root = false;
            for table in TABLE_NAMES {
                self.open_live_scan(json!({"TableName": table}));
            }
        }
        self.take_live_updates().map(drop)
    }

    fn load_views(&mut self) {
        // The regions share a pager, and a view would discard the misses of a stall that has no round yet.
        if self.database.fallback.is_active() && !self.database.region.cluster().is_stalled() {
            for view in self.database.fallback.regions() {
                self.storage.disk.unstall(view);
            }
        }
    }

    /// Returns whether there was any.
    fn take_live_updates(&mut self) -> Checked<bool> {
        let mut has_updates = false;
        while let Some((id, update)) = self.database.fallback.next_live(&mut self.database.region) {
            has_updates = true;
            let open = &mut self.process.live.open;
            let at = (open.iter().position(|scan| scan.id == id))
                .ok_or_else(|| finding!("a closed live query gets an update", "{id:?}"))?;
            match decode(update.and_then(|mut update| update.next_part(usize::MAX))) {
                Ok(update) => open[at].apply(&update)?,
                Err(error) => {
                    let is_deleted = matches!(error, Error::ResourceNotFoundException(_));
                    let may_fail = self.variation.is_some_and(|own| own.has_wrong_reads);
                    ensure!(is_deleted || may_fail, "a live query fails", "{error}");
                    open.remove(at);
                }
            }
        }
        Ok(has_updates)
    }

    pub(super) fn note_root_for_live_scans(&mut self) {
        self.process.live.has_new_root = true;
        reached("root during an outage, while a live query reads", || {
            self.database.fallback.is_active() && self.process.live.open.iter().any(|scan| scan.items.is_none())
        });
    }

    /// Begins a commit by checkpoint, and fails its root. The retry stores that root again before the outage ends.
    pub fn fail_root(&mut self, tick: Tick, coverage: &mut Coverage) -> Checked {
        self.commit(Job::Rewrite(Mode::Routine), tick, coverage)?;
        while self.process.commit == Commit::Running {
            let is_root = |(_, action): &(_, Action)| matches!(action, Action::CommitRoot { .. });
            self.is_failing = self.process.background.iter().any(is_root);
            if !self.write_checkpoint(coverage)? {
                break;
            }
        }
        Ok(())
    }

    /// Compares each live scan with a new one, and closes both. Those from before an outage get no updates until it ends.
    pub fn close_live_scans(&mut self) -> Checked {
        if self.process.live.open.is_empty() || self.database.fallback.is_active() {
            return Ok(());
        }
        self.complete_live_scans()?;
        let old: Vec<_> = (self.process.live.open.iter())
            .map(|scan| (scan.id, scan.request.clone()))
            .collect();
        let pairs: Vec<_> = (old.into_iter())
            .map(|(id, request)| (id, self.open_live_scan(request)))
            .collect();
        self.complete_live_scans()?;
        let scans = std::mem::take(&mut self.process.live.open);
        let items = |id| Some(&scans.iter().find(|scan| Some(scan.id) == id)?.items);
        for (old, new) in pairs {
            let Some((old, new)) = items(Some(old)).zip(items(new)) else {
                continue;
            };
            ensure!(new.is_some(), "a live query hangs", "without its first result");
            ensure!(
                old == new,
                "a live query differs from a new one",
                "{old:?}, not {new:?}"
            );
            reached("live query compared after an outage", || true);
        }
        for scan in scans {
            self.database.fallback.close_live(&mut self.database.region, scan.id);
        }
        Ok(())
    }

    fn complete_live_scans(&mut self) -> Checked {
        while self.take_live_updates()? | self.unstall() {}
        Ok(())
    }
}
