//! The answer to a question that runner may be unable to look into.

/// Yes, no or unknown. A guard must say what it does for each of the three.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact {
    /// It was seen to be so.
    Yes,
    /// It was seen not to be so.
    No,
    /// Nobody has told.
    Unknown,
}

impl From<bool> for Fact {
    fn from(is_true: bool) -> Self {
        if is_true { Self::Yes } else { Self::No }
    }
}

impl From<Option<bool>> for Fact {
    fn from(answer: Option<bool>) -> Self {
        answer.map_or(Self::Unknown, Self::from)
    }
}
