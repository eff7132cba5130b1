//! Freezes the types of messages and of the stored state. `postcard` is positional, so any change but an addition breaks other releases.

use super::map::ShardMap;
use super::message::{Envelope, Fault, Kind, trace_messages};
use super::relay::{Relayed, Single};
use super::rows::RowResult;
use super::state::{Meta, Role};
use super::{backfill, rollback, split, transaction, verify};
use serde::de::DeserializeOwned;
use serde_reflection::{ContainerFormat, Format, Tracer, TracerConfig};

const RELEASED: &str = include_str!("../../tests/released/spread-schema.txt");
const EMPTY_ITEM: &[u8] = &[0x20, 1, 0, 0, 0, 0];

pub struct Schema {
    tracer: Tracer,
    lines: Vec<String>,
}

impl Schema {
    /// An enum must be added before the types that contain it.
    pub fn add<T: DeserializeOwned>(&mut self, name: &str) {
        match self.tracer.trace_simple_type::<T>().unwrap() {
            (Format::TypeName(_), _) => {}
            (format, _) => self.lines.push(format!("{name} = {}", json(&format))),
        }
    }
}

fn json(format: &impl serde::Serialize) -> String {
    serde_json::to_string(format).unwrap().replace('"', "")
}

/// One line for each struct, enum variant and message.
fn current() -> Vec<String> {
    let config = TracerConfig::default().default_borrowed_bytes_value(EMPTY_ITEM);
    let mut schema = Schema {
        tracer: Tracer::new(config),
        lines: Vec::new(),
    };
    macro_rules! add {
        ($($type:ty),*) => { $(schema.add::<$type>("");)* };
    }
    add!(
        Single,
        Relayed,
        Fault,
        Kind,
        RowResult,
        Role,
        split::Stage,
        backfill::Progress,
        verify::CompareStep,
        verify::Compared
    );
    add!(Envelope, Meta, ShardMap, split::Intent, rollback::Stamp);
    add!(
        transaction::Decision,
        transaction::Locks,
        transaction::tokens::TokenValue
    );
    trace_messages(&mut schema);
    for (name, format) in schema.tracer.registry().unwrap() {
        match format {
            ContainerFormat::Enum(variants) => {
                let line = |(index, variant)| format!("{name} {index}: {}", json(&variant));
                schema.lines.extend(variants.into_iter().map(line));
            }
            format => schema.lines.push(format!("{name}: {}", json(&format))),
        }
    }
    schema.lines
}

#[test]
fn released_types_are_unchanged() {
    let current = current();
    let changed: Vec<&str> = RELEASED
        .lines()
        .filter(|line| !current.iter().any(|own| own == line))
        .collect();
    assert!(changed.is_empty(), "these must not change:\n{}", changed.join("\n"));
    let new: Vec<String> = (current
        .into_iter()
        .filter(|line| !RELEASED.lines().any(|own| own == line)))
    .collect();
    assert!(new.is_empty(), "append these to spread-schema.txt:\n{}", new.join("\n"));
}
