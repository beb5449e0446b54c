//! A mistake in a file: where it is, what is wrong, what to do about it.

use std::fmt;
use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::invisible::reveal;
use runner_core::message::Message;
use runner_core::text::one_line;

/// The most characters of a path or a message that are shown. A sentence about a value of usual length fits.
const MOST: usize = 1_000;

/// A place in a file. Both numbers count from 1; the column counts characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    /// The line.
    pub line: u64,
    /// The column.
    pub column: u64,
}

/// A mistake in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The file.
    pub file: PathBuf,
    /// The place in the file, or `None` if the mistake concerns the file as a whole.
    pub location: Option<Location>,
    /// The path of the value, for example `spec.plugins[1].grants.http`; empty if the mistake concerns no single value.
    pub path: String,
    /// What is wrong, in one sentence.
    pub what: String,
    /// What to do about it, one line for each hint.
    pub hints: Vec<Message>,
}

impl Location {
    /// The beginning of a file.
    pub(crate) const START: Self = Self { line: 1, column: 1 };
}

impl Diagnostic {
    /// Creates a diagnostic about the file as a whole.
    pub fn of_file(file: &Path, what: impl Into<String>) -> Self {
        Self { file: file.to_owned(), location: None, path: String::new(), what: what.into(), hints: Vec::new() }
    }

    /// Sets the location.
    #[must_use]
    pub fn at(mut self, location: Location) -> Self {
        self.location = Some(location);
        self
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<Message>) -> Self {
        self.hints.push(hint.into());
        self
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.file.display())?;
        if let Some(Location { line, column }) = self.location {
            write!(f, ":{line}:{column}")?;
        }
        // Keys and values come from the file: they may be of any length and contain terminal control sequences.
        if !self.path.is_empty() {
            write!(f, ": {}", one_line(&reveal(&self.path), MOST))?;
        }
        write!(f, ": {}", one_line(&reveal(&self.what), MOST))
    }
}

impl std::error::Error for Diagnostic {}

impl From<Diagnostic> for Problem {
    fn from(diagnostic: Diagnostic) -> Self {
        Self { message: diagnostic.to_string().into(), hints: diagnostic.hints }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_file_says_moves_no_cursor_and_fills_no_screen() {
        let mut diagnostic = Diagnostic::of_file(Path::new("a.yaml"), format!("unknown key `{}`", "x".repeat(5_000)));
        diagnostic.path = "loca\u{1b}[2J\u{1b}]0;owned\u{7}l".to_owned();
        let text = diagnostic.at(Location::START).to_string();
        assert!(text.starts_with("a.yaml:1:1: local: unknown key `xxx"), "{text}");
        assert!(text.chars().count() < 1_100 && text.ends_with('…'), "{}", text.len());
    }
}
