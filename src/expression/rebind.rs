//! Binds an expression to other values, without parsing or checking it again. Plans that are kept use this.

use super::ast::{Arena, Node, Operand};
use super::bind::Bindings;
use super::condition::Condition;
use super::function::{Function, Type};
use super::key_condition::BoundKeyConditions;
use super::update::Update;
use crate::limits;
use crate::value::admit::{AdmittedValue, admit_value};
use crate::value::flat::Map;
use crate::value::{self, Layer};
use std::rc::Rc;

/// Values in place of those that an expression was bound to: under the same placeholders, and of the same types.
#[derive(Debug)]
pub struct OtherValues<'a>(Vec<(&'a [u8], AdmittedValue<'a>)>);

impl<'a> OtherValues<'a> {
    /// Admits `sent` in place of `known`. None if more than the values' contents differs, or if something is wrong with them.
    pub fn read(known: Map<'_>, sent: Map<'a>, layer: Layer) -> Option<Self> {
        if known.len() != sent.len() {
            return None;
        }
        let mut bytes = 0;
        let mut values = Vec::with_capacity(sent.len());
        for ((key, value), (known_key, known_value)) in sent.iter().zip(known.iter()) {
            let value = admit_value(value.bytes(), layer).ok()?;
            if key != known_key || Type::of(value.get()) != Type::of(known_value.unmarked()) {
                return None;
            }
            bytes += value.size_bytes;
            values.push((key, value));
        }
        // Together with the names, larger ones may be too large. The request then goes through all stages, which look at that.
        (values.len() == known.len() && bytes <= limits::ITEM_SIZE_BYTES_MAX).then_some(OtherValues(values))
    }

    /// The bindings of an expression with these values instead of its own.
    pub(super) fn bind(&self, arena: &Arena, bound: &Bindings) -> Option<Bindings> {
        bound.with_values(arena.values.iter().map(|placeholder| {
            // Of a placeholder that is there twice, the last one counts.
            let mut values = self.0.iter().rev();
            let (_, value) = values.find(|(key, _)| *key == placeholder.as_bytes())?;
            Some(value.get())
        }))
    }
}

impl Condition {
    /// The same condition with other values; `None` if they reverse the bounds of a BETWEEN. Not for one that
    /// [`Condition::looks_into_values`].
    pub fn with_values(&self, values: &OtherValues<'_>) -> Option<Self> {
        let bindings = values.bind(&self.ast.arena, &self.bindings)?;
        let literal = |id| match self.ast.arena.operand(id)? {
            Operand::Value(value) => bindings.value(*value),
            Operand::Path(_) | Operand::Call(..) | Operand::Sum(..) => None,
        };
        for node in &self.ast.arena.nodes {
            if let Node::Between(_, lower, upper) = node
                && let (Some(lower), Some(upper)) = (literal(*lower), literal(*upper))
                && value::compare(lower, upper)?.is_gt()
            {
                return None;
            }
        }
        Some(Condition {
            ast: Rc::clone(&self.ast),
            bindings: Rc::new(bindings),
        })
    }

    /// True if its validity depends on a value that [`Condition::with_values`] does not check: the name of a type.
    pub fn looks_into_values(&self) -> bool {
        let mut operands = self.ast.arena.operands.iter();
        operands.any(|operand| matches!(operand, Operand::Call(Function::AttributeType, _)))
    }
}

impl BoundKeyConditions {
    /// See [`Condition::with_values`].
    pub fn with_values(&self, values: &OtherValues<'_>) -> Option<Self> {
        self.0.with_values(values).map(BoundKeyConditions)
    }
}

impl Update {
    /// The same update with other values.
    pub fn with_values(&self, values: &OtherValues<'_>) -> Option<Self> {
        let bindings = values.bind(&self.0.ast.arena, &self.0.bindings)?;
        Some(Update::of_parts(
            Rc::clone(&self.0.ast),
            bindings,
            Rc::clone(&self.0.targets),
        ))
    }
}
