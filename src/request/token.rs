//! ClientRequestToken: by it, a transaction that is sent twice is known to be the same.

use super::Operation;
use crate::value::Layer;
use crate::value::flat::{Map, ValueRef, View};
use crate::value::number;
use xxhash_rust::xxh3::xxh3_128;

/// A digest of what a request means, by which a token is compared. Different contents practically never have the same digest, and nobody
/// gains anything by making two that have. Digests are stored, so the way they are computed must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ContentDigest(pub [u8; 16]);

impl ContentDigest {
    /// The digest of one member of a request's tree: the member that says what is to be done. What the answer is to show is not
    /// part of the content.
    ///
    /// Programs write the members of maps and sets in the order that their language keeps them in, which may change from one
    /// attempt to the next, and numbers in more than one way. All of these are the same content.
    pub fn of(tree: &[u8], member: &str) -> Self {
        let members = Map::read(tree).ok();
        let value = members.and_then(|members| members.get(member.as_bytes()));
        ContentDigest(value.map_or(0, digest).to_be_bytes())
    }

    /// The digest of all members of a request's tree.
    pub fn of_all(tree: &[u8]) -> Self {
        ContentDigest(ValueRef::read(tree).map_or(0, digest).to_be_bytes())
    }
}

/// The digest of a value that has passed validation, so that it is not nested deep.
fn digest(value: ValueRef<'_>) -> u128 {
    let kind = value.unmarked().bytes().first().copied().unwrap_or_default();
    let content = match value.view() {
        Ok(View::N(text)) => digest_of_number(text),
        Ok(View::Ns(members)) => sum(members.iter().map(digest_of_number)),
        Ok(View::Ss(members) | View::Bs(members)) => sum(members.iter().map(xxh3_128)),
        Ok(View::M(map)) => sum(map.iter().map(|(name, value)| join(xxh3_128(name), digest(value)))),
        Ok(View::L(list)) => list.iter().fold(0, |before, element| join(before, digest(element))),
        Ok(View::S(text) | View::B(text)) => xxh3_128(text),
        Ok(View::Null | View::Bool(_)) | Err(_) => 0,
    };
    join(u128::from(kind), content)
}

fn digest_of_number(text: &[u8]) -> u128 {
    match number::canonical(text, Layer::Older) {
        Ok(canonical) => xxh3_128(&canonical),
        Err(_) => xxh3_128(text),
    }
}

/// The digest of two things in this order.
fn join(first: u128, second: u128) -> u128 {
    let mut both = [0; 32];
    let (head, tail) = both.split_at_mut(16);
    head.copy_from_slice(&first.to_be_bytes());
    tail.copy_from_slice(&second.to_be_bytes());
    xxh3_128(&both)
}

/// The digest of things in any order.
fn sum(digests: impl Iterator<Item = u128>) -> u128 {
    digests.fold(0, u128::wrapping_add)
}

/// A token and the content it came with. Every operation has tokens of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Token {
    /// The operation.
    pub operation: Operation,
    /// The token as sent.
    pub text: String,
    /// What it came with.
    pub content: ContentDigest,
}

impl Token {
    /// The name under which it is stored.
    pub fn name(&self) -> String {
        format!("{}/{}", self.operation.name(), self.text)
    }
}
