//! A simulated file for tests, with a volatile cache, I/O errors and a quota.

use super::File;
use oorandom::Rand32;
use std::cell::RefCell;

const SECTOR_BYTES: usize = 512;

#[derive(Debug, PartialEq, Eq)]
pub enum Fault {
    Io,
    Quota,
}

#[derive(Debug)]
enum Pending {
    Write(u64, Vec<u8>),
    Resize(u64),
}

#[derive(Debug)]
pub struct Disk {
    /// The file as reads see it.
    pub cache: Vec<u8>,
    durable: Vec<u8>,
    pending: Vec<Pending>,
    random: Rand32,
    /// If present, it receives a crash image after every write, resize and flush.
    pub images: Option<Vec<Vec<u8>>>,
    /// The percentage of writes, resizes and flushes that fail.
    pub failure_percent: u32,
    /// The process is killed after this many writes, resizes and flushes: later ones have no effect.
    pub calls_left: u32,
    pub quota: u64,
    pub flushes: usize,
    pub bytes_read: usize,
}

impl Disk {
    pub fn new(seed: u64, bytes: Vec<u8>) -> RefCell<Disk> {
        RefCell::new(Disk {
            cache: bytes.clone(),
            durable: bytes,
            pending: Vec::new(),
            random: Rand32::new(seed),
            images: None,
            failure_percent: 0,
            calls_left: u32::MAX,
            quota: u64::MAX,
            flushes: 0,
            bytes_read: 0,
        })
    }

    /// The file after a power failure: each pending change is applied, lost or torn, in any order.
    fn crash_image(&mut self) -> Vec<u8> {
        let (mut image, random) = (self.durable.clone(), &mut self.random);
        let mut pending: Vec<_> = self.pending.iter().collect();
        while !pending.is_empty() {
            let change = pending.remove(random.rand_range(0..pending.len() as u32) as usize);
            match (change, random.rand_range(0..5)) {
                (_, 0) => {}
                (Pending::Resize(size), _) => image.resize(*size as usize, 0),
                (Pending::Write(offset, bytes), 1) => {
                    for (sector, part) in bytes.chunks(SECTOR_BYTES).enumerate() {
                        let offset = offset + (sector * SECTOR_BYTES) as u64;
                        let cut = random.rand_range(0..part.len() as u32) as usize;
                        match random.rand_range(0..4) {
                            0 => image.write(offset, &part[..cut]).unwrap(),
                            1 => image.write(offset, &vec![0xa5; part.len()]).unwrap(),
                            _ => image.write(offset, part).unwrap(),
                        }
                    }
                }
                (Pending::Write(offset, bytes), _) => image.write(*offset, bytes).unwrap(),
            }
        }
        image
    }

    pub fn lose_power(&mut self) {
        self.durable = self.crash_image();
        self.cache = self.durable.clone();
        self.pending.clear();
    }

    /// Starts a call, and decides whether it fails.
    fn start(&mut self) -> Result<bool, Fault> {
        self.calls_left = self.calls_left.checked_sub(1).ok_or(Fault::Io)?;
        Ok(self.random.rand_range(0..100) < self.failure_percent)
    }

    fn finish(&mut self, fails: bool) -> Result<(), Fault> {
        if let Some(mut images) = self.images.take() {
            images.push(self.crash_image());
            self.images = Some(images);
        }
        if fails { Err(Fault::Io) } else { Ok(()) }
    }

    fn check_quota(&self, size: u64) -> Result<(), Fault> {
        let fits = size <= self.quota.max(self.cache.len() as u64);
        if fits { Ok(()) } else { Err(Fault::Quota) }
    }
}

impl File for &RefCell<Disk> {
    type Error = Fault;

    fn size(&self) -> Result<u64, Fault> {
        Ok(self.borrow().cache.len() as u64)
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> Result<(), Fault> {
        let mut disk = self.borrow_mut();
        disk.bytes_read += buffer.len();
        disk.cache.read(offset, buffer).unwrap();
        Ok(())
    }

    /// A failed write applies half of its bytes.
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), Fault> {
        let mut disk = self.borrow_mut();
        disk.check_quota(offset + bytes.len() as u64)?;
        let fails = disk.start()?;
        let bytes = if fails { &bytes[..bytes.len() / 2] } else { bytes };
        disk.cache.write(offset, bytes).unwrap();
        disk.pending.push(Pending::Write(offset, bytes.to_vec()));
        disk.finish(fails)
    }

    fn resize(&mut self, size: u64) -> Result<(), Fault> {
        let mut disk = self.borrow_mut();
        disk.check_quota(size)?;
        let fails = disk.start()?;
        if !fails {
            disk.cache.resize(size as usize, 0);
            disk.pending.push(Pending::Resize(size));
        }
        disk.finish(fails)
    }

    /// A failed flush loses any part of the pending changes, and the next one does not retry them.
    fn flush(&mut self) -> Result<(), Fault> {
        let mut disk = self.borrow_mut();
        let fails = disk.start()?;
        if fails {
            disk.lose_power();
        }
        disk.durable = disk.cache.clone();
        disk.pending.clear();
        disk.flushes += 1;
        disk.finish(fails)
    }
}
