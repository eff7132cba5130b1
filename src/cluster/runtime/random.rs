//! Pseudorandom numbers derived from the region's seed. Each purpose has its own sequence, so that enabling the
//! simulated network, for example, does not change table ids.

use oorandom::Rand64;

/// Selects a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Message latency, loss and reordering.
    Network = 1,
    /// Which replica serves a read.
    Reads = 2,
    /// Table ids.
    Tables = 3,
    /// HTTP request ids.
    Requests = 4,
    /// A simulated workload.
    Workload = 5,
    /// Faults in a simulation.
    Faults = 6,
}

/// A seeded pseudorandom number generator.
#[derive(Clone, Debug)]
pub struct Random(Rand64);

impl Random {
    /// The start of the sequence for a purpose.
    pub fn new(seed: u64, purpose: Purpose) -> Self {
        Random(Rand64::new((u128::from(seed) << 8) | purpose as u128))
    }
    /// Resumes a sequence at a [`Random::position`].
    pub fn at(seed: u64, purpose: Purpose, position: [u64; 2]) -> Self {
        let (_, increment) = Random::new(seed, purpose).0.state();
        let [high, low] = position.map(u128::from);
        Random(Rand64::from_state((high << 64 | low, increment)))
    }
    /// The generator's state.
    pub fn position(&self) -> [u64; 2] {
        let (state, _) = self.0.state();
        [(state >> 64) as u64, state as u64]
    }
    /// 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0.rand_u64()
    }
    /// A number below `bound`, or zero if `bound` is zero.
    pub fn below(&mut self, bound: u64) -> u64 {
        match bound {
            0 | 1 => 0,
            _ => self.0.rand_range(0..bound),
        }
    }
    /// A number in `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        match high.checked_sub(low) {
            None | Some(0) => low,
            Some(u64::MAX) => self.bits(),
            Some(span) => low + self.below(span + 1),
        }
    }
    /// True with the given probability. Consumes no randomness if that is 0 or 1.
    pub fn happens(&mut self, millionths: u32) -> bool {
        match millionths {
            0 => false,
            MILLION.. => true,
            _ => self.below(u64::from(MILLION)) < u64::from(millionths),
        }
    }
    /// 128 random bits.
    pub fn bytes(&mut self) -> [u8; 16] {
        let (high, low) = (u128::from(self.bits()), u128::from(self.bits()));
        (high << 64 | low).to_be_bytes()
    }
}

/// A probability of 1, in millionths.
pub const MILLION: u32 = 1_000_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sequence_follows_from_seed_and_purpose() {
        let draw = |seed, purpose| {
            let mut random = Random::new(seed, purpose);
            (random.bits(), random.below(100), random.between(5, 7))
        };
        assert_eq!(draw(1, Purpose::Reads), draw(1, Purpose::Reads));
        assert_ne!(draw(1, Purpose::Reads), draw(2, Purpose::Reads));
        assert_ne!(draw(1, Purpose::Reads), draw(1, Purpose::Tables));
    }

    #[test]
    fn a_sequence_resumes_at_its_position() {
        let mut random = Random::new(9, Purpose::Tables);
        random.bits();
        let mut again = Random::at(9, Purpose::Tables, random.position());
        assert_eq!(random.bytes(), again.bytes());
    }

    #[test]
    fn numbers_stay_within_their_bounds() {
        let mut random = Random::new(7, Purpose::Network);
        let mut seen = [false; 3];
        for _ in 0..200 {
            let number = random.between(5, 7);
            assert!((5..=7).contains(&number));
            seen[(number - 5) as usize] = true;
        }
        assert_eq!(seen, [true; 3]);
        assert_eq!(random.between(9, 9), 9);
        assert_eq!(random.below(0), 0);
    }

    #[test]
    fn certainty_and_impossibility_draw_nothing() {
        let mut random = Random::new(7, Purpose::Network);
        let mut other = random.clone();
        assert!(!random.happens(0));
        assert!(random.happens(MILLION));
        assert_eq!(random.bits(), other.bits());
    }
}
