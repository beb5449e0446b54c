//! Recordings of runs: what the plugins were asked and answered, written beside the run's journal, and replayed later.

pub use format::{FORMAT, Limited};
pub use read::{Recorded, RecordedPlugin, Recording, read};
pub use replay::{Replayed, replay};
pub use scenarios::scenarios;
pub use write::FileRecorder;

mod change;
mod format;
mod plain_words;
mod read;
mod replay;
mod scenarios;
mod write;
