//! The subset of Amazon Ion's text format that items need: written as AWS exports tables, and read as ImportTable accepts it.
//!
//! | Attribute | In Ion |
//! |---|---|
//! | S, BOOL, NULL | string, bool, null |
//! | N | decimal: `103.`, `6d2` |
//! | B | blob |
//! | L, M | list, struct |
//! | SS, NS, BS | a list with the annotation `$dynamodb_SS`, `$dynamodb_NS`, `$dynamodb_BS` |

use crate::request::wire;
use crate::value::Item;
use crate::value::flat::{Malformed, Map, Tag, Texts, ValueRef, View, Writer};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// The nesting limit, which is above that of an item.
const LEVELS_MAX: usize = 40;

/// Writes an item as a struct.
pub fn write_item(item: &Item, out: &mut Vec<u8>) {
    let written = write_struct(item.attributes(), out);
    debug_assert!(written.is_ok(), "a stored item is well formed");
}

fn write_struct(map: Map<'_>, out: &mut Vec<u8>) -> Result<(), Malformed> {
    out.push(b'{');
    for (at, (name, value)) in map.iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        write_name(name, out);
        out.push(b':');
        write_value(value, out)?;
    }
    out.push(b'}');
    Ok(())
}

fn write_value(value: ValueRef<'_>, out: &mut Vec<u8>) -> Result<(), Malformed> {
    match value.view()? {
        View::Null => out.extend_from_slice(b"null"),
        View::Bool(true) => out.extend_from_slice(b"true"),
        View::Bool(false) => out.extend_from_slice(b"false"),
        View::S(text) => wire::write_text(text, out),
        View::N(text) => write_decimal(text, out),
        View::B(bytes) => write_blob(bytes, out),
        View::Ss(set) => write_set(b"$dynamodb_SS::", set, wire::write_text, out),
        View::Ns(set) => write_set(b"$dynamodb_NS::", set, write_decimal, out),
        View::Bs(set) => write_set(b"$dynamodb_BS::", set, write_blob, out),
        View::L(list) => {
            out.push(b'[');
            for (at, value) in list.iter().enumerate() {
                if at > 0 {
                    out.push(b',');
                }
                write_value(value, out)?;
            }
            out.push(b']');
        }
        View::M(map) => write_struct(map, out)?,
    }
    Ok(())
}

fn write_set(annotation: &[u8], set: Texts<'_>, write: fn(&[u8], &mut Vec<u8>), out: &mut Vec<u8>) {
    out.extend_from_slice(annotation);
    out.push(b'[');
    for (at, member) in set.iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        write(member, out);
    }
    out.push(b']');
}

/// An integer needs a point to be a decimal, and is written without trailing zeros.
fn write_decimal(text: &[u8], out: &mut Vec<u8>) {
    if text.iter().any(|byte| matches!(byte, b'.' | b'e' | b'E')) {
        out.extend(text.iter().map(|byte| match byte {
            b'e' | b'E' => b'd',
            byte => *byte,
        }));
        return;
    }
    let zeros = text.iter().rev().take_while(|byte| **byte == b'0').count();
    let digits = text.len() - zeros;
    if zeros == 0 || digits == 0 {
        out.extend_from_slice(text);
        out.push(b'.');
    } else {
        out.extend_from_slice(text.get(..digits).unwrap_or_default());
        out.extend_from_slice(format!("d{zeros}").as_bytes());
    }
}

fn write_blob(bytes: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(b"{{");
    out.extend_from_slice(STANDARD.encode(bytes).as_bytes());
    out.extend_from_slice(b"}}");
}

/// Field names are unquoted where that is unambiguous.
fn write_name(name: &[u8], out: &mut Vec<u8>) {
    let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    let is_bare = name.iter().all(is_word) && name.first().is_some_and(|byte| !byte.is_ascii_digit());
    if is_bare && !matches!(name, b"null" | b"true" | b"false" | b"nan") {
        out.extend_from_slice(name);
    } else {
        wire::write_text(name, out);
    }
}

/// Reads a line `$ion_1_0 {Item: {...}}`. Returns the item in the form of a request; `None` if the line has none.
///
/// # Errors
/// A message with the byte offset.
pub fn read_line(line: &[u8]) -> Result<Option<Vec<u8>>, String> {
    let Some(fields) = read_fields(line)? else {
        return Ok(None);
    };
    let fields = Map::read(&fields).map_err(|Malformed| "malformed")?;
    let item = fields.get(b"Item").filter(|_| fields.len() == 1);
    let item = item.ok_or("a line must contain only an Item")?;
    Ok(Some(item.bytes().to_vec()))
}

/// Reads a line with an item and an optional condition. Returns them as the fields of a request; `None` for an empty line.
///
/// # Errors
/// As [`read_line`].
pub fn read_fields(line: &[u8]) -> Result<Option<Vec<u8>>, String> {
    let mut reader = Reader { text: line, at: 0 };
    let read = reader.line();
    read.map_err(|cause| format!("{cause} at byte {} of the line", reader.at))
}

struct Reader<'a> {
    text: &'a [u8],
    at: usize,
}

type SyntaxError = &'static str;

impl<'a> Reader<'a> {
    fn line(&mut self) -> Result<Option<Vec<u8>>, SyntaxError> {
        if self.rest().starts_with(b"$ion_1_0") {
            self.at += b"$ion_1_0".len();
        }
        if self.peek().is_none() {
            return Ok(None);
        }
        self.expect(b'{')?;
        let mut writer = Writer::new();
        let open = writer.open_uncounted(Tag::M);
        let mut count = 0;
        while !self.accept(b'}') {
            let name = self.name()?;
            self.expect(b':')?;
            writer.text(&name);
            match name.as_slice() {
                b"Item" | b"ExpressionAttributeValues" => {
                    self.expect(b'{')?;
                    self.fields(Tag::Attributes, &mut writer, LEVELS_MAX)?;
                }
                b"ConditionExpression" | b"ExpressionAttributeNames" => self.value(&mut writer, 2)?,
                _ => return Err("unexpected field"),
            }
            count += 1;
            self.comma(b'}')?;
        }
        writer.close_counted(open, count);
        match self.peek() {
            None => Ok(Some(writer.into_bytes())),
            Some(_) => Err("unexpected data after the item"),
        }
    }

    fn rest(&self) -> &'a [u8] {
        self.text.get(self.at..).unwrap_or_default()
    }

    /// The next byte that is not whitespace.
    fn peek(&mut self) -> Option<u8> {
        self.at += self.rest().iter().take_while(|byte| byte.is_ascii_whitespace()).count();
        self.rest().first().copied()
    }

    fn accept(&mut self, byte: u8) -> bool {
        let is_there = self.peek() == Some(byte);
        self.at += usize::from(is_there);
        is_there
    }

    fn expect(&mut self, byte: u8) -> Result<(), SyntaxError> {
        match (self.accept(byte), byte) {
            (true, _) => Ok(()),
            (false, b':') => Err("expected a colon"),
            (false, b'{') => Err("expected a struct"),
            (false, _) => Err("expected a closing bracket"),
        }
    }

    /// Skips a comma. A trailing comma is allowed.
    fn comma(&mut self, closing: u8) -> Result<(), SyntaxError> {
        if self.accept(b',') || self.peek() == Some(closing) {
            Ok(())
        } else {
            Err("expected a comma")
        }
    }

    fn fields(&mut self, tag: Tag, writer: &mut Writer, levels: usize) -> Result<(), SyntaxError> {
        let open = writer.open_uncounted(tag);
        let mut count = 0;
        while !self.accept(b'}') {
            let name = self.name()?;
            self.expect(b':')?;
            writer.text(&name);
            self.value(writer, levels)?;
            count += 1;
            self.comma(b'}')?;
        }
        writer.close_counted(open, count);
        Ok(())
    }

    fn value(&mut self, writer: &mut Writer, levels: usize) -> Result<(), SyntaxError> {
        let levels = levels.checked_sub(1).ok_or("nested too deeply")?;
        match self.peek().ok_or("missing value")? {
            b'{' if self.rest().starts_with(b"{{") => writer.scalar(Tag::B, &self.blob()?),
            b'{' => {
                self.at += 1;
                self.fields(Tag::M, writer, levels)?;
            }
            b'[' => {
                self.at += 1;
                let open = writer.open_uncounted(Tag::L);
                let mut count = 0;
                while !self.accept(b']') {
                    self.value(writer, levels)?;
                    count += 1;
                    self.comma(b']')?;
                }
                writer.close_counted(open, count);
            }
            b'"' | b'\'' => writer.scalar(Tag::S, &self.quoted()?),
            b'-' | b'0'..=b'9' => writer.scalar(Tag::N, &self.number()?),
            _ => match self.word()? {
                b"true" => writer.tag(Tag::True),
                b"false" => writer.tag(Tag::False),
                b"null" => {
                    // It may be a typed null.
                    if self.rest().starts_with(b".") {
                        self.at += 1;
                        self.word()?;
                    }
                    writer.tag(Tag::Null);
                }
                b"$dynamodb_SS" => self.set(Tag::Ss, Reader::quoted, writer)?,
                b"$dynamodb_NS" => self.set(Tag::Ns, Reader::number, writer)?,
                b"$dynamodb_BS" => self.set(Tag::Bs, Reader::blob, writer)?,
                word => writer.scalar(Tag::S, word),
            },
        }
        Ok(())
    }

    fn set(
        &mut self,
        tag: Tag,
        member: fn(&mut Reader<'a>) -> Result<Vec<u8>, SyntaxError>,
        writer: &mut Writer,
    ) -> Result<(), SyntaxError> {
        if !self.accept(b':') || !self.accept(b':') || !self.accept(b'[') {
            return Err("expected a list after the set annotation");
        }
        let open = writer.open_uncounted(tag);
        let mut count = 0;
        while !self.accept(b']') {
            self.peek();
            writer.text(&member(self)?);
            count += 1;
            self.comma(b']')?;
        }
        writer.close_counted(open, count);
        Ok(())
    }

    fn name(&mut self) -> Result<Vec<u8>, SyntaxError> {
        match self.peek() {
            Some(b'"' | b'\'') => self.quoted(),
            _ => self.word().map(<[u8]>::to_vec),
        }
    }

    fn word(&mut self) -> Result<&'a [u8], SyntaxError> {
        let is_word = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$');
        let length = self.rest().iter().take_while(is_word).count();
        let word = self.rest().get(..length).unwrap_or_default();
        self.at += length;
        if word.is_empty() {
            Err("invalid value")
        } else {
            Ok(word)
        }
    }

    /// A decimal, an integer or a float, as DynamoDB writes numbers.
    fn number(&mut self) -> Result<Vec<u8>, SyntaxError> {
        let is_of_number =
            |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.' | b'_' | b':');
        let length = self.rest().iter().take_while(is_of_number).count();
        let text = self.rest().get(..length).unwrap_or_default();
        let mut number = Vec::with_capacity(length);
        for (at, byte) in text.iter().enumerate() {
            match byte {
                b'0'..=b'9' | b'+' | b'-' => number.push(*byte),
                b'.' if text.get(at + 1).is_some_and(u8::is_ascii_digit) => number.push(b'.'),
                b'.' | b'_' => {}
                b'd' | b'D' | b'e' | b'E' => number.push(b'e'),
                _ => return Err("invalid number"),
            }
        }
        self.at += length;
        if number.is_empty() {
            Err("invalid number")
        } else {
            Ok(number)
        }
    }

    fn blob(&mut self) -> Result<Vec<u8>, SyntaxError> {
        let inside = self.rest().strip_prefix(b"{{").ok_or("invalid blob")?;
        let length = inside
            .iter()
            .position(|byte| *byte == b'}')
            .ok_or("unterminated blob")?;
        let text = inside.get(..length).unwrap_or_default();
        let packed: Vec<u8> = text
            .iter()
            .copied()
            .filter(|byte| !byte.is_ascii_whitespace())
            .collect();
        let bytes = STANDARD.decode(packed).map_err(|_| "invalid base64")?;
        self.at += 2 + length;
        if !self.rest().starts_with(b"}}") {
            return Err("unterminated blob");
        }
        self.at += 2;
        Ok(bytes)
    }

    /// A string, or a symbol in quotes.
    fn quoted(&mut self) -> Result<Vec<u8>, SyntaxError> {
        let quote = match self.rest().first() {
            Some(quote @ (b'"' | b'\'')) => *quote,
            _ => return Err("invalid string"),
        };
        self.at += 1;
        let mut text = Vec::new();
        loop {
            let plain = self
                .rest()
                .iter()
                .take_while(|byte| !matches!(**byte, b'\\' | b'\n') && **byte != quote);
            let length = plain.count();
            text.extend_from_slice(self.rest().get(..length).unwrap_or_default());
            self.at += length;
            match self.rest().first() {
                Some(b'\\') => self.escape(&mut text)?,
                Some(byte) if *byte == quote => {
                    self.at += 1;
                    return Ok(text);
                }
                _ => return Err("unterminated string"),
            }
        }
    }

    fn escape(&mut self, text: &mut Vec<u8>) -> Result<(), SyntaxError> {
        const UNKNOWN: SyntaxError = "invalid escape sequence";
        let escaped = *self.rest().get(1).ok_or(UNKNOWN)?;
        self.at += 2;
        let digits = match escaped {
            b'x' => 2,
            b'u' => 4,
            b'U' => 8,
            _ => 0,
        };
        if digits == 0 {
            text.push(match escaped {
                b'n' => b'\n',
                b'r' => b'\r',
                b't' => b'\t',
                b'b' => 0x08,
                b'f' => 0x0c,
                b'a' => 0x07,
                b'v' => 0x0b,
                b'0' => 0,
                b'"' | b'\'' | b'\\' | b'/' | b'?' => escaped,
                _ => return Err(UNKNOWN),
            });
            return Ok(());
        }
        let mut code = self.hexadecimal(digits).ok_or(UNKNOWN)?;
        // A pair of surrogates is one character.
        if (0xd800..0xdc00).contains(&code) && self.rest().starts_with(b"\\u") {
            self.at += 2;
            let low = self
                .hexadecimal(4)
                .filter(|low| (0xdc00..0xe000).contains(low))
                .ok_or(UNKNOWN)?;
            code = 0x1_0000 + ((code - 0xd800) << 10) + (low - 0xdc00);
        }
        let character = char::from_u32(code).ok_or(UNKNOWN)?;
        text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        Ok(())
    }

    fn hexadecimal(&mut self, digits: usize) -> Option<u32> {
        let text = std::str::from_utf8(self.rest().get(..digits)?).ok()?;
        let code = u32::from_str_radix(text, 16).ok()?;
        self.at += digits;
        Some(code)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::{Operation, wire};

    /// The item of a line, in DynamoDB's JSON.
    fn read(line: &str) -> Result<String, String> {
        let tree = read_line(line.as_bytes())?.ok_or("nothing")?;
        let mut json = Vec::new();
        wire::write_body(&tree, &mut json).map_err(|_| "malformed")?;
        Ok(String::from_utf8(json).unwrap())
    }

    #[test]
    fn items_round_trip() {
        let item = r#"{"a b":{"S":"x\n\"é"},"n":{"N":"103"},"k":{"N":"-200"},"f":{"N":"0.5"},"z":{"N":"0"},"b":{"B":"AQI="},"l":{"L":[{"NULL":true},{"BOOL":false}]},"m":{"M":{"null":{"S":""}}},"ss":{"SS":["a","b"]},"ns":{"NS":["1","20"]},"bs":{"BS":["AQ=="]}}"#;
        let request = format!(r#"{{"TableName":"t","Item":{item}}}"#);
        let tree = wire::read_body(Operation::PutItem, request.as_bytes()).unwrap();
        let sent = Map::read(&tree).unwrap().get(b"Item").unwrap();
        let mut text = b"$ion_1_0 {Item:".to_vec();
        write_struct(Map::read(sent.bytes()).unwrap(), &mut text).unwrap();
        text.push(b'}');
        let text = String::from_utf8(text).unwrap();
        assert_eq!(
            text,
            r#"$ion_1_0 {Item:{"a b":"x\n\"é",n:103.,k:-2d2,f:0.5,z:0.,b:{{AQI=}},l:[null,false],m:{"null":""},ss:$dynamodb_SS::["a","b"],ns:$dynamodb_NS::[1.,2d1],bs:$dynamodb_BS::[{{AQ==}}]}}"#
        );
        let back = item.replace("\"-200\"", "\"-2e2\"").replace("\"20\"", "\"2e1\"");
        assert_eq!(read(&text), Ok(back));
    }

    #[test]
    fn alternative_syntax_is_accepted() {
        let item = read(
            r"{ 'Item' : { id : 'a' , n : 1_000 , e : 1e3 , t : null.string , s : word , u : '\u00e9\ud83d\ude00' , } }",
        );
        assert_eq!(
            item.as_deref(),
            Ok(
                r#"{"id":{"S":"a"},"n":{"N":"1000"},"e":{"N":"1e3"},"t":{"NULL":true},"s":{"S":"word"},"u":{"S":"é😀"}}"#
            )
        );
        assert_eq!(
            read_line(b" $ion_1_0 "),
            Err("expected a struct at byte 1 of the line".to_owned())
        );
        assert_eq!(read_line(b"$ion_1_0 "), Ok(None));
    }

    #[test]
    fn syntax_errors_report_their_offset() {
        for (line, told) in [
            ("{Item:{a:2020-01-01T}}", "invalid number at byte 9"),
            ("{Item:{a:\"b}}", "unterminated string at byte 13"),
            ("{Item:{a:1 b:2}}", "expected a comma at byte 11"),
            ("{Item:{}, Other:1}", "unexpected field at byte 16"),
            ("{Item:{a:{{?}}}}", "invalid base64 at byte 9"),
            ("{Item:{}} x", "unexpected data after the item at byte 10"),
        ] {
            assert_eq!(read(line), Err(format!("{told} of the line")), "{line}");
        }
        let deep = format!("{{Item:{{a:{}", "[".repeat(100));
        assert!(read(&deep).unwrap_err().starts_with("nested too deeply"));
    }
}
