//! Query, Scan and SearchVectors. A page visits shards in hash order and carries its counts along, so it ends where one database would
//! end it.

use super::map::{HashRange, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::request::Forward;
use super::retry::Retry;
use crate::cluster::local;
use crate::error::Error;
use crate::executor::Request;
use crate::replica::offer_nearest;
use crate::request::plan::{Outcome, Source, Walk, Walked, Work};
use crate::table::stored_vector;
use crate::value::key::PartitionHash;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::rc::Rc;

/// Where a page continues: a walk of the plan, and a hash within it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Position {
    walk: usize,
    hash: u64,
}

impl Position {
    fn start(walks: &[Walk], walk: usize) -> Option<Self> {
        let hash = walks.get(walk)?.hashes.start().0;
        Some(Position { walk, hash })
    }
}

/// Continues a page for as long as the receiver owns its position. The reply has the new counts, and only the new rows.
#[derive(Debug, Serialize, Deserialize)]
pub struct ContinuePage {
    request: Forward,
    /// The position is valid only in a plan against this version.
    catalog: u64,
    position: Position,
    counts: Walked,
}

impl ContinuePage {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<(Walked, Option<Position>)> {
        node.check_owner([self.position.hash])?;
        if node.definitions().version != self.catalog {
            return Err(Fault::Ahead(ByteBuf::from(node.definitions().bytes.clone())));
        }
        let plan = node.executor().plan(self.request.into_request()?.as_request())?;
        let walks = match plan.work {
            Work::Walk(walk) => vec![Rc::unwrap_or_clone(walk)],
            Work::Walks(walks) => walks,
            _ => return Err(Error::InternalServerError.into()),
        };
        let mut page = Box::new(self.counts);
        let next = advance(node, &walks, self.position, &mut page).await?;
        if let Some(search) = walks.first().and_then(|walk| walk.search.as_ref()) {
            let nearest = std::mem::take(&mut page.nearest).into_sorted(&search.query);
            page.rows = nearest.into_iter().map(|(_, entry)| entry).collect();
        }
        Ok((*page, next))
    }
}

/// Continues a page on the local rows. Returns the position on another shard, unless the page is complete.
async fn advance(node: &Node, walks: &[Walk], mut at: Position, page: &mut Box<Walked>) -> Reply<Option<Position>> {
    node.check_owner([at.hash])?;
    node.record_load(at.hash);
    while let Some(walk) = walks.get(at.walk) {
        let end = walk.hashes.end().0;
        if at.hash <= end {
            let Some(served) = node.fence.served.get().filter(|served| served.contains(at.hash)) else {
                return Ok(Some(at));
            };
            let part = HashRange {
                first: at.hash,
                last: end.min(served.last),
            };
            let own = Walk {
                hashes: PartitionHash(part.first)..=PartitionHash(part.last),
                range: walk.range.clone().intersection(part.keys()),
                consistent: true,
                ..walk.clone()
            };
            let counts = std::mem::take(page);
            let Outcome::Walked(walked) = node.execute(|cluster| local::submit_page(cluster, own, counts)).await?
            else {
                return Err(Error::InternalServerError.into());
            };
            *page = walked;
            if page.last.is_some() {
                break;
            }
            if part.last < end {
                at.hash = part.last + 1;
                continue;
            }
        }
        let Some(next) = Position::start(walks, at.walk + 1) else {
            break;
        };
        if !walk.is_continuation || page.evaluated_bytes > 0 {
            page.ended_bytes.push(page.evaluated_bytes);
        }
        at = next;
    }
    Ok(None)
}

/// Adds the reply of another shard to a page.
fn append(walks: &[Walk], page: &mut Walked, mut reply: Walked) -> Result<(), Error> {
    if let Some(walk) = walks.first()
        && let (Some(search), Source::Vector(id)) = (&walk.search, walk.source)
    {
        let entries = walk.table.fed_index(id).map(|index| walk.table.entry_table(&index));
        for entry in std::mem::take(&mut reply.rows) {
            let key = entries.as_ref().and_then(|table| table.row_key(entry.attributes()));
            let key = key.filter(|_| stored_vector(entry.attributes(), &search.attribute).is_some());
            offer_nearest(
                search,
                key.ok_or(Error::InternalServerError)?.bytes.as_bytes(),
                &entry,
                page,
            );
        }
    }
    page.rows.append(&mut reply.rows);
    page.ended_bytes.append(&mut reply.ended_bytes);
    page.fetched_bytes.append(&mut reply.fetched_bytes);
    (page.matched, page.scanned, page.last) = (reply.matched, reply.scanned, reply.last);
    (page.evaluated_bytes, page.fetched_units_bytes) = (reply.evaluated_bytes, reply.fetched_units_bytes);
    Ok(())
}

/// Reads one page.
pub async fn page(node: &Rc<Node>, request: Request<'_>, walks: &[Walk]) -> Reply<Outcome> {
    let (catalog, mut retry) = (node.definitions().version, Retry::new(node));
    let (mut page, mut next) = (Box::<Walked>::default(), Position::start(walks, 0));
    while let Some(position) = next {
        let owner = node.map().owner(position.hash);
        let step = if owner == node.number() {
            advance(node, walks, position, &mut page).await
        } else {
            let message = ContinuePage {
                request: Forward::new(node, request),
                catalog,
                position,
                counts: Walked {
                    matched: page.matched,
                    scanned: page.scanned,
                    evaluated_bytes: page.evaluated_bytes,
                    fetched_units_bytes: page.fetched_units_bytes,
                    ..Walked::default()
                },
            };
            let reply = node.call(owner, message).await;
            reply.and_then(|(reply, next)| Ok(append(walks, &mut page, reply).map(|()| next)?))
        };
        match step {
            Ok(position) => (next, retry) = (position, Retry::new(node)),
            Err(fault @ Fault::Ahead(_)) => return Err(fault),
            Err(fault) => retry.after(node, fault).await?,
        }
    }
    Ok(Outcome::Walked(page))
}
