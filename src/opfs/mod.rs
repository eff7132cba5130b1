//! A key-value store in a single file, for the browser's origin private file system (OPFS).
//!
//! Values occupy extents, and a checksummed log records the directory. A commit never overwrites committed bytes: it writes
//! its data to free space, and then appends one record. docs/internals/storage-format.md describes the format and the protocol.

mod directory;
#[cfg(test)]
mod faulty_disk;
mod file;
mod format;
mod recovery;
mod space;
#[cfg(test)]
mod tests;

pub use file::{File, OutOfRange};

use crate::checksum::crc32c;
use crate::ordered::OrderedMap;
use directory::Directory;
use format::{Change, Unflushed};
use recovery::Log;
use space::{BLOCK_BYTES, Blob, Fit, Space, bytes_of};

/// A commit with at most this much data needs one flush. A larger one flushes its data first, which bounds what `open` verifies.
const SINGLE_FLUSH_BYTES: usize = 64 << 10;
/// The minimum room for records in a new log.
const LOG_ROOM_BYTES: u64 = 64 << 10;
/// The capacity of an appended value doubles, in steps up to this size.
const APPEND_STEP_BYTES: u32 = 1 << 20;
/// `reclaim` tolerates this much free space, plus a quarter of the space in use.
const SLACK_BLOCKS: u32 = (1 << 20) / BLOCK_BYTES;
/// The limit for a value and for the log. Their capacity then fits in 32 bits.
const BLOB_BYTES_MAX: u64 = 1 << 30;

/// The reason that an operation failed. Committed data stays valid.
#[derive(Debug, PartialEq, Eq)]
pub enum Error<E> {
    /// The host's error.
    File(E),
    /// The file is corrupt, as described.
    Damaged(&'static str),
    /// The file has a later format version.
    Newer,
    /// A value, the directory or the file exceeds the limits of the format.
    TooLarge,
}

impl<E> From<E> for Error<E> {
    fn from(error: E) -> Self {
        Error::File(error)
    }
}

/// A put, or a delete if there is no value.
pub type Operation<'a> = (&'a str, Option<&'a [u8]>);

/// An open store. Every write is atomic, and durable when it returns.
#[derive(Debug)]
pub struct Store<F> {
    file: F,
    log: Log,
    directory: Directory,
    space: Space,
    /// Whether the file has failed to grow for the current write.
    is_full: bool,
}

/// A change and the bytes that it adds to the end of the value.
struct Write<'a> {
    key: &'a str,
    value: Option<Blob>,
    bytes: &'a [u8],
    is_append: bool,
}

impl<F: File> Store<F> {
    /// Opens a store, or creates one in an empty file. It does not change a file that it rejects.
    pub fn open(mut file: F) -> Result<Self, Error<F::Error>> {
        if recovery::is_new(&file)? {
            file.write(0, &format::encode_header(&Blob::default()))?;
            file.flush()?;
            file.resize(bytes_of(space::FIRST_BLOCK))?;
        }
        let (log, directory, space) = recovery::recover(&file)?;
        // A terminated process may have left its last commit in the operating system's cache.
        file.flush()?;
        let mut store = Store {
            file,
            log,
            directory,
            space,
            is_full: false,
        };
        // Reading must work on a full disk. The next write retries the repair and reports its error.
        let _ = store.seal().and_then(|()| store.trim());
        Ok(store)
    }

    /// Reads up to `len` bytes of a value from `offset`. `None` if the key does not exist.
    pub fn read(&self, key: &str, offset: u32, len: u32) -> Result<Option<Vec<u8>>, Error<F::Error>> {
        let read = |blob: &Blob| blob.read(&self.file, offset, len.min(blob.len.saturating_sub(offset)));
        Ok(self.directory.get(key).map(read).transpose()?)
    }

    /// The keys that begin with `prefix`, in byte order.
    pub fn list(&self, prefix: &str) -> impl Iterator<Item = &str> {
        let keys = self.directory.entries(prefix).iter().map(|(key, _)| key.as_str());
        keys.take_while(move |key| key.starts_with(prefix))
    }

    /// Applies all operations or none. A batch of deletes needs no new space.
    pub fn batch(&mut self, operations: &[Operation<'_>]) -> Result<(), Error<F::Error>> {
        self.fitting(|store, fit| store.try_batch(operations, fit))
    }

    /// Runs a write. If the file cannot grow, repeats it with a tight fit, and then with the spare capacity of other values.
    fn fitting(
        &mut self,
        write: impl Fn(&mut Self, Fit) -> Result<(), Error<F::Error>>,
    ) -> Result<(), Error<F::Error>> {
        let mut fit = Fit::Roomy;
        loop {
            self.is_full = false;
            let result = write(self, fit);
            if !self.is_full || fit == Fit::Tight && !self.free_spare_capacity()? {
                return result;
            }
            fit = Fit::Tight;
        }
    }

    /// Returns whether any value had some. Otherwise an append could keep the space that a deletion has freed for other writes.
    fn free_spare_capacity(&mut self) -> Result<bool, Error<F::Error>> {
        // Those blocks hold no data, so a new log may use them even before the commit.
        let (mut space, mut trimmed) = (self.space.clone(), Vec::new());
        for (key, blob) in self.directory.entries("") {
            let mut blob = blob.clone();
            let spare = blob.split_off_spare();
            if !spare.extents.is_empty() {
                space.release(&spare);
                trimmed.push((key.clone(), blob));
            }
        }
        if trimmed.is_empty() {
            return Ok(false);
        }
        let writes = trimmed.iter().map(|(key, blob)| Write {
            key,
            value: Some(blob.clone()),
            bytes: &[],
            is_append: true,
        });
        self.commit(space, &writes.collect::<Vec<_>>()).map(|()| true)
    }

    fn try_batch(&mut self, operations: &[Operation<'_>], fit: Fit) -> Result<(), Error<F::Error>> {
        let last_per_key: OrderedMap<_, _> = operations.iter().copied().collect();
        let (mut space, mut writes) = (self.space.clone(), Vec::new());
        for (key, value) in last_per_key {
            if value.is_some() || self.directory.get(key).is_some() {
                let blob = value.map(|bytes| grown(&mut space, Blob::default(), bytes.len() as u64, fit));
                writes.push(Write {
                    key,
                    value: blob.transpose()?,
                    bytes: value.unwrap_or_default(),
                    is_append: false,
                });
            }
        }
        if writes.is_empty() {
            return Ok(());
        }
        self.commit(space, &writes)
    }

    /// Appends to a value, creating it if necessary.
    pub fn append(&mut self, key: &str, bytes: &[u8]) -> Result<(), Error<F::Error>> {
        self.fitting(|store, fit| store.try_append(key, bytes, fit))
    }

    fn try_append(&mut self, key: &str, bytes: &[u8], fit: Fit) -> Result<(), Error<F::Error>> {
        let mut space = self.space.clone();
        let blob = self.directory.get(key).cloned().unwrap_or_default();
        let write = Write {
            key,
            value: Some(grown(&mut space, blob, bytes.len() as u64, fit)?),
            bytes,
            is_append: true,
        };
        self.commit(space, &[write])
    }

    /// Does one step of shrinking the file: moves its last value, or the log, into free space. Returns false if there is too
    /// little free space to justify it, or if the holes are too small.
    pub fn reclaim(&mut self) -> Result<bool, Error<F::Error>> {
        let (end, free) = (self.space.end(), self.space.free());
        let is_sparse = free > (end - free) / 4 + SLACK_BLOCKS;
        let log_bytes = log_capacity(self.directory.bytes(), self.directory.bytes());
        let fits = |bytes: u64| {
            let mut space = self.space.clone();
            grown::<()>(&mut space, Blob::default(), bytes, Fit::Roomy).is_ok() && space.end() == end
        };
        if self.log.blob.capacity() > 2 * log_bytes || (is_sparse && self.log.blob.end() == end && fits(log_bytes)) {
            self.commit(self.space.clone(), &[])?;
            return Ok(true);
        }
        let last = self.directory.entries("").iter().find(|(_, blob)| blob.end() == end);
        let Some((key, blob)) = last.filter(|(_, blob)| is_sparse && fits(blob.len.into())) else {
            return Ok(false);
        };
        let (key, bytes) = (key.clone(), blob.read(&self.file, 0, blob.len)?);
        self.batch(&[(&key, Some(&bytes))])?;
        Ok(true)
    }

    /// Records the end of the log in the header, so that damage to the last commit is detected too. Call it before closing.
    pub fn seal(&mut self) -> Result<(), Error<F::Error>> {
        self.repair()?;
        if self.log.sealed < self.log.blob.len {
            self.publish(self.log.blob.clone())?;
        }
        self.repair()
    }

    /// `space` is a copy with the allocations of `writes`. It replaces the store's only on success, so a failure leaks nothing.
    /// Without writes, this compacts the log.
    fn commit(&mut self, mut space: Space, writes: &[Write<'_>]) -> Result<(), Error<F::Error>> {
        self.repair()?;
        let result = self.persist(&mut space, writes).map(|changes| {
            for (change, write) in changes.into_iter().zip(writes) {
                if let Some(replaced) = self.directory.get(write.key).filter(|_| !write.is_append) {
                    space.release(replaced);
                }
                self.directory.apply(change);
            }
            self.space = space;
        });
        // The outcome is decided. If the clean-up fails, the next commit repeats it.
        let _ = self.repair().and_then(|()| self.trim());
        result
    }

    /// Writes the data and the record durably. The directory is unchanged.
    fn persist(&mut self, space: &mut Space, writes: &[Write<'_>]) -> Result<Vec<Change>, Error<F::Error>> {
        let is_small = writes.iter().map(|write| write.bytes.len()).sum::<usize>() <= SINGLE_FLUSH_BYTES;
        let (mut changes, mut body) = (Vec::new(), Vec::new());
        self.grow(space)?;
        for Write { key, value, bytes, .. } in writes {
            if let Some(blob) = value {
                blob.write(&mut self.file, blob.len - bytes.len() as u32, bytes)?;
            }
            let checked = if is_small { *bytes } else { &[] };
            let unflushed = Unflushed {
                len: checked.len() as u32,
                checksum: crc32c(&[checked]),
            };
            format::push_change(&mut body, key, value.as_ref(), unflushed);
            let (key, value) = ((*key).to_owned(), value.clone());
            changes.push(Change { key, value, unflushed });
        }
        // The log always has room to delete every key, so a full disk cannot prevent that.
        let reserve = self.directory.bytes_after(&changes);
        let end = self.log.blob.len;
        let record = format::encode_record(end as usize, &body);
        if writes.is_empty() || u64::from(end) + record.len() as u64 + reserve > self.log.blob.capacity() {
            self.compact(space, &body, reserve)?;
            return Ok(changes);
        }
        if !is_small {
            self.file.flush()?;
        }
        self.log.torn = record.len() as u32;
        self.log.blob.write(&mut self.file, end, &record)?;
        self.file.flush()?;
        self.log.blob.len += std::mem::take(&mut self.log.torn);
        Ok(changes)
    }

    /// Commits `body` by replacing the log with a snapshot of the directory, followed by that record.
    fn compact(&mut self, space: &mut Space, body: &[u8], reserve: u64) -> Result<(), Error<F::Error>> {
        let mut bytes = self.directory.snapshot();
        if !body.is_empty() {
            bytes.extend_from_slice(&format::encode_record(bytes.len(), body));
        }
        let capacity = log_capacity(reserve.max(bytes.len() as u64), reserve);
        let mut log = grown(space, Blob::default(), capacity, Fit::Roomy)?;
        log.len = bytes.len() as u32;
        // The zeros erase earlier records, and allocate the disk space for later ones.
        bytes.resize(log.capacity() as usize, 0);
        self.grow(space)?;
        log.write(&mut self.file, 0, &bytes)?;
        self.file.flush()?;
        let replaced = self.log.blob.clone();
        self.publish(log)?;
        space.release(&replaced);
        Ok(())
    }

    /// Switches to a durable log by writing the first copy of the header. `repair` then writes the second.
    fn publish(&mut self, log: Blob) -> Result<(), F::Error> {
        self.log.stale_header = Some(0);
        self.file.write(0, &format::encode_header(&log))?;
        self.file.flush()?;
        self.log = Log {
            sealed: log.len,
            blob: log,
            torn: 0,
            stale_header: Some(1),
        };
        Ok(())
    }

    /// Removes every reference to free space from the file: a failed commit's record or header, or the header of a replaced
    /// log. It must succeed before free space is reused or truncated.
    fn repair(&mut self) -> Result<(), Error<F::Error>> {
        let Log {
            blob,
            sealed,
            torn,
            stale_header,
        } = &self.log;
        if *torn == 0 && stale_header.is_none() {
            return Ok(());
        }
        blob.write(&mut self.file, blob.len, &vec![0; *torn as usize])?;
        if let Some(copy) = stale_header {
            let (len, extents) = (*sealed, blob.extents.clone());
            let header = format::encode_header(&Blob { len, extents });
            self.file.write(bytes_of(*copy), &header)?;
        }
        self.file.flush()?;
        (self.log.torn, self.log.stale_header) = (0, None);
        Ok(())
    }

    fn grow(&mut self, space: &Space) -> Result<(), F::Error> {
        if space.end() > self.space.end() {
            let resized = self.file.resize(bytes_of(space.end()));
            self.is_full = resized.is_err();
            resized?;
        }
        Ok(())
    }

    /// Returns the free space at the end of the file to the host.
    fn trim(&mut self) -> Result<(), Error<F::Error>> {
        let size = bytes_of(self.space.end());
        if self.file.size()? != size {
            self.file.resize(size)?;
        }
        Ok(())
    }
}

/// Room for the initial records, for the reserve, and for at least as much again, so that compaction takes amortized constant
/// time per commit.
fn log_capacity(initial: u64, reserve: u64) -> u64 {
    initial + 2 * reserve + LOG_ROOM_BYTES
}

/// Lengthens a blob, and allocates the space that it lacks.
fn grown<E>(space: &mut Space, mut blob: Blob, added: u64, fit: Fit) -> Result<Blob, Error<E>> {
    let len = u64::from(blob.len) + added;
    if len > BLOB_BYTES_MAX {
        return Err(Error::TooLarge);
    }
    let missing = len.saturating_sub(blob.capacity()) as u32;
    if missing > 0 {
        let step = match fit {
            Fit::Roomy => blob.len.min(APPEND_STEP_BYTES),
            Fit::Tight => 0,
        };
        space.extend(&mut blob, missing.max(step), fit).ok_or(Error::TooLarge)?;
    }
    blob.len = len as u32;
    Ok(blob)
}
