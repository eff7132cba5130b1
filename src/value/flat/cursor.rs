//! Reads flat bytes from front to back: bytes, lengths, texts, and whole values without looking inside.

use super::{Malformed, Tag, ValueRef};

/// A reading position in flat bytes.
#[derive(Clone, Copy, Debug)]
pub struct Cursor<'a> {
    rest: &'a [u8],
}

// Each is a few instructions and would otherwise be a call in places: inlined they saved every put 3 % for 2 KB.
impl<'a> Cursor<'a> {
    /// Starts at the first of `bytes`.
    pub fn new(bytes: &'a [u8]) -> Self {
        Cursor { rest: bytes }
    }

    /// What has not been read yet.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// True once everything has been read.
    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    /// Reads one byte.
    #[inline(always)]
    pub fn byte(&mut self) -> Result<u8, Malformed> {
        let (first, rest) = self.rest.split_first().ok_or(Malformed)?;
        self.rest = rest;
        Ok(*first)
    }

    /// Reads a tag.
    #[inline(always)]
    pub fn tag(&mut self) -> Result<Tag, Malformed> {
        Tag::from_byte(self.byte()?).ok_or(Malformed)
    }

    /// Reads `length` bytes.
    #[inline(always)]
    pub fn take(&mut self, length: usize) -> Result<&'a [u8], Malformed> {
        let (taken, rest) = self.rest.split_at_checked(length).ok_or(Malformed)?;
        self.rest = rest;
        Ok(taken)
    }

    /// Reads a LEB128 number below 2^32.
    #[inline(always)]
    pub fn varint(&mut self) -> Result<usize, Malformed> {
        let first = self.byte()?;
        if first < 0x80 {
            return Ok(usize::from(first));
        }
        // On a copy, so that the caller's cursor can stay in registers.
        let mut copy = *self;
        let value = copy.long_varint(first);
        *self = copy;
        value
    }

    /// The rest of a LEB128 number that starts with `first`. Out of line: nearly all lengths are below 128.
    #[cold]
    #[inline(never)]
    fn long_varint(&mut self, first: u8) -> Result<usize, Malformed> {
        let mut value = u32::from(first & 0x7f);
        for shift in [7u32, 14, 21, 28] {
            let byte = self.byte()?;
            let bits = u32::from(byte & 0x7f);
            if shift == 28 && bits > 0x0f {
                return Err(Malformed);
            }
            value |= bits << shift;
            if byte < 0x80 {
                // One number has one form, so that equal values are equal bytes.
                if byte == 0 {
                    return Err(Malformed);
                }
                return usize::try_from(value).map_err(|_| Malformed);
            }
        }
        Err(Malformed)
    }

    /// Reads a length and that many bytes.
    #[inline(always)]
    pub fn text(&mut self) -> Result<&'a [u8], Malformed> {
        let length = self.varint()?;
        self.take(length)
    }

    /// Reads a collection's length and everything it covers, without looking inside.
    #[inline(always)]
    pub fn collection(&mut self) -> Result<Collection<'a>, Malformed> {
        let (header, rest) = self.rest.split_first_chunk::<4>().ok_or(Malformed)?;
        self.rest = rest;
        let length = usize::try_from(u32::from_le_bytes(*header)).map_err(|_| Malformed)?;
        let mut body = Cursor::new(self.take(length)?);
        let count = body.varint()?;
        // Every element takes at least one byte, so a count past the bytes is a lie that must not size anything.
        if count > body.rest.len() {
            return Err(Malformed);
        }
        Ok(Collection { count, body })
    }

    /// Reads one value, without looking inside collections.
    #[inline(always)]
    pub fn value(&mut self) -> Result<ValueRef<'a>, Malformed> {
        // Most values are short texts and numbers.
        if let [tag, length, ..] = self.rest
            && matches!(*tag, 0x03..=0x05)
            && *length < 0x80
        {
            let bytes = self.take(2 + usize::from(*length))?;
            return Ok(ValueRef::trusted(bytes));
        }
        let mut copy = *self;
        let value = copy.any_value();
        *self = copy;
        value
    }

    #[inline(never)]
    fn any_value(&mut self) -> Result<ValueRef<'a>, Malformed> {
        let start = self.rest;
        match self.tag()? {
            Tag::Null | Tag::False | Tag::True | Tag::NullFalse | Tag::NoDatatype | Tag::ManyDatatypes => {}
            Tag::S | Tag::N | Tag::B | Tag::Time => {
                self.text()?;
            }
            Tag::Ss | Tag::Ns | Tag::Bs | Tag::L | Tag::M | Tag::Attributes => {
                self.collection()?;
            }
            Tag::Attribute => {
                self.value_inside_attribute()?;
            }
        }
        let length = start.len() - self.rest.len();
        let bytes = start.get(..length).ok_or(Malformed)?;
        Ok(ValueRef::trusted(bytes))
    }

    /// The value behind an `Attribute` tag; the tag does not nest, so the walk cannot recurse.
    fn value_inside_attribute(&mut self) -> Result<(), Malformed> {
        match self.rest.first().copied().and_then(Tag::from_byte) {
            None | Some(Tag::Attribute | Tag::Attributes | Tag::Time) => Err(Malformed),
            Some(_) => self.value().map(|_| ()),
        }
    }
}

/// The inside of a collection: how many elements it says it has, and their bytes.
#[derive(Clone, Copy, Debug)]
pub struct Collection<'a> {
    /// Number of elements announced.
    pub count: usize,
    /// Reads the elements.
    pub body: Cursor<'a>,
}
