//! Recordings of runs: what the plugins were asked and answered, written beside the run's journal, and replayed later.

pub use format::{FORMAT, Limited};
pub use read::{Recorded, RecordedPlugin, Recording, read, read_with_contexts};
pub use replay::{Replayed, replay, replay_with_context};
pub use scenarios::{scenarios, write_scenarios};
pub use write::FileRecorder;

mod change;
mod format;
mod plain_words;
mod read;
mod replay;
mod scenarios;
mod write;
