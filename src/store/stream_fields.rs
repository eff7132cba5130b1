//! The tagged fields that follow the positional definition of a stream, in its record and in its frame of a snapshot.
//!
//! ```text
//! field 2 := uuid:16                                  the `TableId` in its event IDs; absent in streams of releases up to 0.8.0
//! ```

use crate::fields::{self, Decoder, Encoder, FieldError};
use crate::table::{ChangeStream, Uuid};

const TABLE_UUID: u64 = 2;

pub(super) fn write(stream: &ChangeStream) -> Vec<u8> {
    let mut out = Encoder::default();
    if let Some(uuid) = stream.table_uuid {
        out.uint(TABLE_UUID);
        out.bytes(&uuid.bytes());
    }
    out.0
}

/// Returns the optional fields of later releases.
pub(super) fn read(mut input: Decoder<'_>, stream: &mut ChangeStream) -> Result<Vec<u8>, FieldError> {
    let mut unknown = Encoder::default();
    while let Some((tag, content)) = input.field()? {
        if tag == TABLE_UUID {
            let bytes = content.0.try_into().map_err(|_| FieldError::Malformed)?;
            stream.table_uuid = Some(Uuid::from_random(bytes));
        } else {
            fields::skip(tag)?;
            unknown.uint(tag);
            unknown.bytes(content.0);
        }
    }
    Ok(unknown.0)
}
