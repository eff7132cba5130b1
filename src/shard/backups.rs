//! The root's part in the backups, PITR and exports of a database that has split. Their rows are in the archive, which the host reads.

use super::Shard;
use super::catalog::Definitions;
use super::map::ROOT;
use super::node::Node;
use super::publication;
use crate::error::Error;
use crate::table::{Catalog, Ending, Progress, Transfer, TransferId};
use std::rc::Rc;

/// The upload of the local backups and PITR history, which precedes the first split.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Upload {
    #[default]
    Idle,
    Requested,
    Running,
    Succeeded,
}

/// The jobs that the host has taken. They are not stored, so a restart repeats them.
#[derive(Debug, Default)]
pub struct HostJobs {
    upload: Upload,
    is_exporting: bool,
}

/// Has the host pin the local backups and PITR history in the archive. Returns a catalog whose backups and history are there.
pub async fn upload(node: &Node) -> Result<Catalog, Error> {
    let catalog = Catalog::clone(node.executor().cluster.latest_catalog());
    if !node.settings.has_archive || catalog.backups().is_empty() && catalog.recoveries().is_empty() {
        return Ok(catalog);
    }
    node.host_jobs.borrow_mut().upload = Upload::Requested;
    let result = node.wait(|| match node.host_jobs.borrow().upload {
        Upload::Requested | Upload::Running => None,
        Upload::Idle => Some(Err(Error::InternalServerError)),
        Upload::Succeeded => Some(Ok(())),
    });
    result.await.map(|()| catalog)
}

/// In the root, the oldest export that has not ended.
pub fn unfinished_export(node: &Node) -> Option<Rc<Transfer>> {
    if !(node.settings.has_archive && node.number() == ROOT && node.is_active()) {
        return None;
    }
    // They end in order.
    let definitions = node.definitions();
    let newest_first = definitions.catalog.transfers().iter().rev();
    let unfinished = newest_first.take_while(|job| !matches!(job.progress, Progress::Ended(_)));
    unfinished.last().cloned()
}

fn publish_ending(node: &Node, id: TransferId, ending: Ending) -> Option<()> {
    let current = node.definitions();
    let job = current.catalog.transfer(id).filter(|_| node.is_active())?;
    let mut catalog = Catalog::clone(&current.catalog);
    catalog.set_transfer(job.at(Progress::Ended(Rc::new(ending))), node.date().whole_ms());
    let (tables, streams) = (catalog.after(None), catalog.streams().iter());
    let next = Definitions::new(
        current.version + 1,
        current.counters.as_ref()?,
        tables,
        streams,
        &catalog,
    );
    let table = catalog.get(job.table.as_str()).map(|table| table.name.clone());
    publication::begin(node, next.ok()?, table.as_slice()).ok()
}

impl Shard {
    /// Whether [`Shard::take_upload`] or [`Shard::take_export`] has a job.
    pub fn has_archive_job(&self) -> bool {
        let jobs = self.node.host_jobs.borrow();
        jobs.upload == Upload::Requested || !jobs.is_exporting && unfinished_export(&self.node).is_some()
    }

    /// Whether the host is to pin the local backups and PITR history now.
    pub fn take_upload(&self) -> bool {
        let upload = &mut self.node.host_jobs.borrow_mut().upload;
        let is_requested = *upload == Upload::Requested;
        if is_requested {
            *upload = Upload::Running;
        }
        is_requested
    }

    /// After a failure, the split is retried with backoff. A step must follow.
    pub fn end_upload(&self, has_succeeded: bool) {
        self.node.host_jobs.borrow_mut().upload = if has_succeeded { Upload::Succeeded } else { Upload::Idle };
    }

    /// The next export. One runs at a time, which bounds their memory.
    pub fn take_export(&self) -> Option<Rc<Transfer>> {
        let is_exporting = &mut self.node.host_jobs.borrow_mut().is_exporting;
        unfinished_export(&self.node).filter(|_| !std::mem::replace(is_exporting, true))
    }

    /// Stores the result of an export. A step must follow.
    pub fn end_export(&self, id: TransferId, ending: Ending) {
        let node = Rc::clone(&self.node);
        self.node.spawn(async move {
            node.until(|| !node.fence.holds_all()).await;
            publish_ending(&node, id, ending);
            node.host_jobs.borrow_mut().is_exporting = false;
        });
    }
}
