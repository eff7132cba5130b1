//! What a call of another tab came to, as it is stored.

/// Who sends calls: a number that each tab draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sender(pub u64);

/// The answer of one call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptAnswer {
    /// Who has sent it.
    pub sender: Sender,
    /// The sender counts its calls.
    pub number: u64,
    /// It has the answers of all calls up to this one, which need not be kept any longer.
    pub answered: u64,
    /// What it came to.
    pub outcome: Outcome,
}

/// What a call came to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It was begun, and may have happened.
    Begun,
    /// The response, a flat tree.
    Done(Vec<u8>),
    /// The error, a flat tree.
    Failed(Vec<u8>),
}
