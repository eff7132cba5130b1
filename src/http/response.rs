//! Writes a response as a tree.

use crate::value::flat::{Tag, Writer};

/// Room for the status and the headers.
pub(super) const HEAD_BYTES: usize = 512;

/// Status, headers and body. The length is for the host to say.
pub(super) struct Response<'a> {
    /// The HTTP status.
    pub status: u16,
    /// Names in lower case, in groups.
    pub headers: [&'a [(&'a str, &'a str)]; 4],
    /// The body.
    pub body: Vec<u8>,
}

impl Response<'_> {
    /// The response tree: M {status, headers, body}. It reuses the body's buffer, because a fragmented memory may have no second one.
    pub fn write_flat(self) -> Vec<u8> {
        let mut writer = Writer::appending(Vec::with_capacity(HEAD_BYTES));
        let tree = writer.open(Tag::M, 3);
        writer.text(b"status");
        writer.scalar(Tag::N, self.status.to_string().as_bytes());
        writer.text(b"headers");
        let headers = writer.open(Tag::M, self.headers.iter().map(|group| group.len()).sum());
        for (name, value) in self.headers.into_iter().flatten() {
            writer.text(name.as_bytes());
            writer.scalar(Tag::S, value.as_bytes());
        }
        writer.close(headers);
        writer.text(b"body");
        writer.tag(Tag::B);
        writer.varint(self.body.len());
        let mut writer = writer.prepend_to(self.body);
        writer.close(tree);
        writer.into_bytes()
    }
}
