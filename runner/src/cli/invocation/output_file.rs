//! Keeps a flag that names a result from replacing another kind of file, such as a policy.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use runner_core::Failure;

/// A kind of result, known by its first bytes.
pub(crate) struct OutputKind {
    name: &'static str,
    start: &'static [u8],
}

pub(crate) const JUNIT: OutputKind = OutputKind { name: "a JUnit report", start: b"<?xml" };
pub(crate) const COMPONENT: OutputKind = OutputKind { name: "a component", start: b"\0asm" };
pub(crate) const BUNDLE: OutputKind = OutputKind { name: "a bundle", start: b"\x1f\x8b" };
pub(crate) const METRICS: OutputKind = OutputKind { name: "a file of metrics", start: b"# HELP " };

impl OutputKind {
    /// Fails if a file is at this path that is neither empty nor an earlier result of this kind.
    pub(crate) fn check_replaceable(&self, path: &Path) -> Result<(), Failure> {
        let mut start = Vec::new();
        let mut read = || File::open(path)?.take(self.start.len() as u64).read_to_end(&mut start);
        if !path.is_file() || (read().is_ok() && (start.is_empty() || start == self.start)) {
            return Ok(());
        }
        Err(Failure::bad_input(format!("{} exists, and is not {}; it was left as it is", path.display(), self.name))
            .hint("name another file for the result"))
    }
}
