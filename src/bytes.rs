//! Compares bytes eight at a time.
//!
//! `core` compares slices with `memcmp`. On wasm, that is a call and a loop over single bytes. Keys and names are compared in
//! every request, so they are compared here.

use std::cmp::Ordering;

/// The order of two runs of bytes. Wasm cannot reverse a word's bytes in one instruction, so it finds the first difference instead.
#[inline]
pub fn compare(one: &[u8], two: &[u8]) -> Ordering {
    let shared = common_length(one, two);
    match (one.get(shared), two.get(shared)) {
        (Some(own), Some(other)) => own.cmp(other),
        _ => one.len().cmp(&two.len()),
    }
}

/// The length of their common prefix.
pub fn common_length(one: &[u8], two: &[u8]) -> usize {
    let length = one.len().min(two.len());
    let (one, two) = (&one[..length], &two[..length]);
    let Some((last, other_last)) = one.last_chunk().zip(two.last_chunk()) else {
        return one.iter().zip(two).take_while(|(a, b)| a == b).count();
    };
    let difference = |a: &[u8; 8], b: &[u8; 8]| u64::from_le_bytes(*a) ^ u64::from_le_bytes(*b);
    for (at, (word, other)) in one.as_chunks().0.iter().zip(two.as_chunks().0).enumerate() {
        if word != other {
            return 8 * at + difference(word, other).trailing_zeros() as usize / 8;
        }
    }
    length - 8 + difference(last, other_last).trailing_zeros() as usize / 8
}

/// Whether two runs of bytes are the same.
#[inline(always)]
pub fn equal(one: &[u8], two: &[u8]) -> bool {
    one.len() == two.len() && same(one, two)
}

/// The same of two runs that are equally long. The last bytes are compared twice where they do not fill a word.
#[inline]
fn same(one: &[u8], two: &[u8]) -> bool {
    debug_assert_eq!(one.len(), two.len(), "lengths are told apart before");
    if let (Some(last), Some(other)) = (one.last_chunk::<8>(), two.last_chunk::<8>()) {
        let (words, _) = one.as_chunks::<8>();
        let (others, _) = two.as_chunks::<8>();
        last == other && words.iter().zip(others).all(|(word, other)| word == other)
    } else if let (Some(last), Some(other)) = (one.last_chunk::<4>(), two.last_chunk::<4>()) {
        last == other && one.first_chunk::<4>() == two.first_chunk::<4>()
    } else {
        one.iter().eq(two)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Few different bytes, so that much is alike.
    fn bytes(count_max: usize) -> impl Strategy<Value = Vec<u8>> {
        proptest::collection::vec(0u8..3, 0..count_max)
    }

    proptest! {
        #[test]
        fn runs_compare_as_slices_do(start in bytes(20), one in bytes(12), two in bytes(12)) {
            let (one, two) = ([start.clone(), one].concat(), [start, two].concat());
            prop_assert_eq!(compare(&one, &two), one.cmp(&two));
            prop_assert_eq!(equal(&one, &two), one == two);
            prop_assert_eq!(common_length(&one, &two), one.iter().zip(&two).take_while(|(a, b)| a == b).count());
            prop_assert!(equal(&one, &one.clone()));
        }

        #[test]
        fn one_other_byte_is_seen_wherever_it_is(one in proptest::collection::vec(any::<u8>(), 1..40), at in any::<prop::sample::Index>()) {
            let mut two = one.clone();
            if let Some(byte) = two.get_mut(at.index(one.len())) {
                *byte ^= 1;
            }
            prop_assert!(!equal(&one, &two));
            prop_assert_eq!(compare(&one, &two), one.cmp(&two));
        }
    }
}
