//! The progress of a single owner's cleanup that takes several checkpoints. It is stored, because an owner may run only a few of them.

use crate::fields::{Decoder, Encoder};
use crate::persistence::TreeId;

const TAG: u64 = 2;

/// It stays true under an earlier release, which continues every merge that has begun.
#[derive(Debug)]
pub(super) struct Progress {
    /// The start of the cleanup, in epoch seconds.
    pub began: u64,
    /// Whether the cleanup erases all deleted data.
    pub erases: bool,
    /// The trees whose merge of all runs has begun in a stored checkpoint, or was not needed. The others include any new backup or
    /// restored table, which may share old runs.
    pub merged: Vec<TreeId>,
}

impl Progress {
    /// Reads its field. Without a valid one, the cleanup starts over.
    pub fn read(mut input: Decoder<'_>) -> Option<Progress> {
        let (_, mut content) = input.field().ok()?.filter(|(tag, _)| *tag == TAG)?;
        let (began, erases, mut merged) = (content.uint().ok()?, content.uint().ok()? > 0, Vec::new());
        while !content.0.is_empty() {
            merged.push([content.u32().ok()?, content.u32().ok()?, content.u32().ok()?]);
        }
        Some(Progress { began, erases, merged })
    }

    pub fn write(&self, out: &mut Encoder) {
        out.field(TAG, |out| {
            out.uint(self.began);
            out.uint(self.erases.into());
            for number in self.merged.as_flattened() {
                out.uint((*number).into());
            }
        });
    }
}
