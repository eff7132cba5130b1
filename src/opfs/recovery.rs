//! Reads the committed state of a file, and distinguishes an interrupted commit from damage. It never writes.

use super::Error;
use super::directory::Directory;
use super::file::File;
use super::format::{self, Change, HEADER_BYTES, Header};
use super::space::{Blob, Space, bytes_of};
use crate::checksum::crc32c;

/// The directory log, and the repairs that an interrupted write has made necessary.
#[derive(Debug, Default)]
pub struct Log {
    /// Its `len` is the end of the last committed record.
    pub blob: Blob,
    /// The length in the header. Damage before it cannot be mistaken for an interrupted commit.
    pub sealed: u32,
    /// The number of bytes after the last committed record that may not be zero.
    pub torn: u32,
    /// The copy of the header that may be invalid or refer to another log. The other copy is durable.
    pub stale_header: Option<u32>,
}

/// Whether no header has been written yet, apart from an interrupted first attempt.
pub fn is_new<F: File>(file: &F) -> Result<bool, F::Error> {
    Ok(file.size()? <= HEADER_BYTES as u64)
}

pub fn recover<F: File>(file: &F) -> Result<(Log, Directory, Space), Error<F::Error>> {
    let size = file.size()?;
    let mut log = read_headers(file, size)?;
    if bytes_of(log.blob.end()) > size || log.blob.capacity() > size {
        return Err(Error::Damaged(TRUNCATED));
    }
    let directory = replay(file, size, &mut log)?;
    let mut used = log.blob.extents.clone();
    for (_, blob) in directory.entries("") {
        if bytes_of(blob.end()) > size {
            return Err(Error::Damaged(TRUNCATED));
        }
        used.extend_from_slice(&blob.extents);
    }
    let space = Space::around(used).ok_or(Error::Damaged("two values overlap"))?;
    Ok((log, directory, space))
}

const TRUNCATED: &str = "the file is truncated";
const CORRUPT_LOG: &str = "the directory log is corrupt";

/// The first copy is written first, so it takes precedence.
fn read_headers<F: File>(file: &F, size: u64) -> Result<Log, Error<F::Error>> {
    let read = |copy| {
        let mut bytes = [0; HEADER_BYTES];
        if bytes_of(copy) + HEADER_BYTES as u64 <= size {
            file.read(bytes_of(copy), &mut bytes)?;
        }
        Ok::<_, F::Error>(format::decode_header(&bytes))
    };
    let (blob, stale_header) = match (read(0)?, read(1)?) {
        (Header::Newer, _) | (_, Header::Newer) => return Err(Error::Newer),
        (Header::Valid(first), Header::Valid(second)) if first == second => (first, None),
        (Header::Valid(first), Header::Valid(_) | Header::Invalid) => (first, Some(1)),
        (Header::Invalid, Header::Valid(second)) => (second, Some(0)),
        (Header::Invalid, Header::Invalid) => return Err(Error::Damaged("the file has no valid header")),
    };
    Ok(Log {
        sealed: blob.len,
        blob,
        torn: 0,
        stale_header,
    })
}

/// A commit starts only when the previous one is durable, so only the last record can be incomplete.
fn replay<F: File>(file: &F, size: u64, log: &mut Log) -> Result<Directory, Error<F::Error>> {
    let bytes = log.blob.read(file, 0, log.blob.capacity() as u32)?;
    let written = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let (mut directory, mut end, sealed) = (Directory::default(), 0, log.sealed as usize);
    while let Some((body, next)) = format::record_at(&bytes, end) {
        let changes = format::decode_changes(body).ok_or(Error::Damaged(CORRUPT_LOG))?;
        if next >= written && next > sealed && !has_data(file, size, &changes)? {
            break;
        }
        changes.into_iter().for_each(|change| directory.apply(change));
        end = next;
    }
    if end < sealed || (end + 1..written).any(|position| format::frame_at(&bytes, position).is_some()) {
        return Err(Error::Damaged(CORRUPT_LOG));
    }
    log.blob.len = end as u32;
    log.torn = written.saturating_sub(end) as u32;
    Ok(directory)
}

/// Whether the data that was flushed together with a record has reached the file.
fn has_data<F: File>(file: &F, size: u64, changes: &[Change]) -> Result<bool, F::Error> {
    for Change { value, unflushed, .. } in changes {
        let Some(blob) = value.as_ref().filter(|_| unflushed.len > 0) else {
            continue;
        };
        if bytes_of(blob.end()) > size
            || blob.capacity() > size
            || crc32c(&[&blob.read(file, blob.len - unflushed.len, unflushed.len)?]) != unflushed.checksum
        {
            return Ok(false);
        }
    }
    Ok(true)
}
