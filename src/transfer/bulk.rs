//! Lines of a bulk operation's objects as requests of PutItem.

use super::ion;
use crate::request::inputs::{InputFormat, StartBulkPutItems};
use crate::request::{Operation, tree, wire};
use crate::table::Transfer;
use crate::value::flat::{Map, Tag, Writer};

/// What a line may have.
pub const MEMBERS: [&[u8]; 4] = [
    b"Item",
    b"ConditionExpression",
    b"ExpressionAttributeNames",
    b"ExpressionAttributeValues",
];

/// The request that puts the item of a line; nothing for a line that is none.
pub fn request(transfer: &Transfer, line: &[u8]) -> Option<Vec<u8>> {
    let asked = tree::decode::<StartBulkPutItems<'_>>(&transfer.request).ok()?;
    let given = match asked.input_s3_configuration.input_format {
        InputFormat::Ion => ion::read_members(line).ok()??,
        InputFormat::DynamodbJson | InputFormat::Csv => wire::read_body(Operation::PutItem, line).ok()?,
    };
    let members = Map::read(&given).ok()?;
    members.get(b"Item")?;
    let mut request = Writer::new();
    let open = request.open_uncounted(Tag::M);
    request.text(b"TableName");
    request.scalar(Tag::S, transfer.table.as_str().as_bytes());
    request.text(b"ReturnValuesOnConditionCheckFailure");
    request.scalar(Tag::S, b"ALL_OLD");
    let mut count = 2;
    for (name, value) in members.iter() {
        if !MEMBERS.contains(&name) {
            return None;
        }
        request.text(name);
        request.copy(value);
        count += 1;
    }
    request.close_counted(open, count);
    Some(request.into_bytes())
}
