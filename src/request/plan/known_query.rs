//! A cached Query plan. Only its key range, its filter's values and its limit are computed again.

use super::walk::{Target, key_range};
use super::work::{Walk, Work};
use super::{Plan, Reply};
use crate::expression::OtherValues;
use crate::request::respond::WalkReply;
use crate::value::flat::{Tag, ValueRef};
use crate::value::{Layer, admit};
use std::rc::Rc;

#[derive(Debug)]
pub(super) struct KnownQuery {
    reply: WalkReply,
}

impl KnownQuery {
    /// `None` for legacy KeyConditions, and for a filter that cannot be rebound.
    pub fn of(reply: &WalkReply) -> Option<Self> {
        let filter = reply.walk.filter.as_ref();
        let can_rebind = filter.is_none_or(|filter| !filter.looks_into_values());
        (can_rebind && reply.key_expression.is_some()).then(|| KnownQuery { reply: reply.clone() })
    }

    /// The plan for a request's ExclusiveStartKey, and for its values and Limit if those differ. `None` if any is invalid.
    #[inline(never)]
    pub fn plan(
        &self,
        start: Option<ValueRef<'_>>,
        values: Option<&OtherValues<'_>>,
        limit: Option<ValueRef<'_>>,
        layer: Layer,
    ) -> Option<Plan> {
        let (mut walk, mut reply) = (Walk::clone(&self.reply.walk), self.reply.clone());
        let keys = reply.key_expression.as_mut()?;
        if let Some(values) = values {
            *keys = keys.with_values(values)?;
            if let Some(filter) = &mut walk.filter {
                *filter = filter.with_values(values)?;
            }
        }
        let start = match start.filter(|start| start.tag() != Ok(Tag::Null)) {
            Some(start) => Some(admit::admit_key(start.bytes(), layer).ok()?),
            None => None,
        };
        let target = Target::of(&self.reply.walk)?;
        let found = key_range(&target, &keys.clauses().ok()?, false, start.as_ref(), walk.forward).ok()?;
        if let Some(limit) = limit {
            walk.limit = Some(read_limit(limit)?);
        }
        (walk.hashes, walk.range) = (found.hash..=found.hash, found.range);
        reply.walk = Rc::new(walk);
        Some(Plan {
            work: Work::Walk(Rc::clone(&reply.walk)),
            reply: Reply::Walk(reply),
        })
    }
}

/// A positive integer of up to nine digits, which is always a valid Limit.
fn read_limit(value: ValueRef<'_>) -> Option<usize> {
    match value.bytes() {
        [tag, 1..=9, digits @ ..] if *tag == Tag::N as u8 => digits.iter().try_fold(0, |limit, digit| {
            Some(limit * 10 + char::from(*digit).to_digit(10)? as usize).filter(|limit| *limit > 0)
        }),
        _ => None,
    }
}
