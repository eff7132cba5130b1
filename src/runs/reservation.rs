//! Temporary memory for work that spans storage calls. Reservations bound how many databases do such work at a time.

use std::cell::Cell;
use std::rc::Rc;

/// The memory of the process.
pub trait Budget {
    /// Reserves so many bytes. After `None`, the work waits for a [`Round`](super::Round) without reads, and tries again.
    fn reserve(&self, bytes: u64) -> Option<Rc<Reservation>>;
    /// Whether so many adjacent bytes are free.
    fn has_range(&self, bytes: u64) -> bool;
}

/// It lasts until it is dropped.
#[derive(Debug)]
pub struct Reservation {
    /// The estimated peak of the work.
    pub bytes: u64,
    /// The first call of [`Reservation::idle_ms`] since the last progress. So the clock is read only under contention.
    idle_since_ms: Cell<Option<u64>>,
}

impl Reservation {
    /// A reservation that no budget knows yet.
    #[must_use]
    pub fn new(bytes: u64) -> Rc<Reservation> {
        Rc::new(Reservation {
            bytes,
            idle_since_ms: Cell::new(None),
        })
    }

    /// Records progress, if there is a reservation.
    pub fn renew(reservation: Option<&Reservation>) {
        if let Some(reservation) = reservation {
            reservation.idle_since_ms.set(None);
        }
    }

    /// How long it has been observed without progress.
    pub fn idle_ms(&self, now_ms: u64) -> u64 {
        let since_ms = self.idle_since_ms.get().unwrap_or(now_ms);
        self.idle_since_ms.set(Some(since_ms));
        now_ms.saturating_sub(since_ms)
    }
}
