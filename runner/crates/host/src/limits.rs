//! The limits of components and of plugin calls, and the meters that enforce them.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wasmtime::ResourceLimiter;

use super::text;

/// Largest component file, in bytes. Python's components are the largest known kind, and start at 18 MB.
pub const MAX_SIZE: u64 = 128 << 20;

/// The limits of one plugin call. Every number can be changed; each default comes with its reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Limits {
    /// Processor time. Only the thread that runs the guest counts, so a busy machine does not use it up. 1 s by
    /// default: a Rust guest needs less than a millisecond and a Python guest about ten for a hundred members.
    pub cpu: Duration,
    /// Wall-clock time, including the time that the guest waits in host calls. 10 s by default: longer than a good
    /// plugin takes on a loaded machine, shorter than an operator's patience.
    pub wall: Duration,
    /// Linear memory in bytes, for all memories of the component together. 128 MiB by default: a Python guest starts
    /// with about 30 MiB.
    pub memory: u64,
    /// Handles (members, clusters, streams) that exist at the same time. 10 000 by default: enough for a script that
    /// leaves the handles of a hundred members to its garbage collector for a hundred rounds.
    pub handles: usize,
    /// Bytes across the boundary, for both directions together. 16 MiB by default: a notifier gets a few hundred KiB at
    /// most.
    pub bytes: u64,
    /// Findings of one check, or problems of one set of settings. 256 by default: more than an operator reads.
    pub findings: usize,
    /// Log lines that are shown. 200 by default; further lines are counted, not shown.
    pub log_lines: usize,
    /// Bytes of log text that are shown. 64 KiB by default; further lines are counted, not shown.
    pub log_bytes: usize,
}

/// A limit that was reached. It ends the call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Hit {
    #[error("the processor time is used up")]
    Cpu,
    #[error("too many bytes crossed the boundary")]
    Bytes,
    #[error("too many findings were returned")]
    Findings,
    #[error("too many questions were asked")]
    Questions,
}

/// Counts the calls and bytes that cross the boundary in one plugin call. The call's streams and requests share the meter,
/// and all of them run in the call's own task.
#[derive(Debug, Default)]
pub(super) struct Meter {
    limit: u64,
    /// Calls into the host, without the calls to WASI.
    pub(super) host_calls: AtomicU64,
    /// Bytes handed to the guest.
    pub(super) bytes_in: AtomicU64,
    /// Bytes taken from the guest.
    pub(super) bytes_out: AtomicU64,
    /// Questions to the capability provider, each of which is kept for the record.
    questions: AtomicUsize,
}

/// The memory of one call: its linear memories, and its tables, whose entries take host memory.
#[derive(Debug)]
pub(super) struct Memory {
    limit: u64,
    now: u64,
    /// The memory in use before the last growth that was granted. wasmtime asks before it tries to grow, and reports if
    /// that failed.
    before: u64,
    /// The most memory that was in use.
    pub(super) peak: u64,
    /// The total that the guest wanted when it was refused.
    pub(super) refused: Option<u64>,
}

/// Most entries that one table of functions may have: ten times what a large guest has, and a MiB of host memory.
pub(super) const TABLE_ELEMENTS: usize = 1 << 17;

/// How many bytes an entry of a table counts for. No entry takes more in wasmtime (`vm/table.rs`).
const TABLE_ELEMENT_BYTES: u64 = 16;

/// Most questions that one call may ask the capability provider: a hundred for each of a hundred members. Each is kept
/// for the record with its answer, about 300 bytes even for an empty answer, and the limit on bytes across the boundary
/// does not count that.
const MOST_QUESTIONS: usize = 10_000;

impl Default for Limits {
    fn default() -> Self {
        Self {
            cpu: Duration::from_secs(1),
            wall: Duration::from_secs(10),
            memory: 128 << 20,
            handles: 10_000,
            bytes: 16 << 20,
            findings: 256,
            log_lines: 200,
            log_bytes: 64 << 10,
        }
    }
}

impl Limits {
    /// Describes the limit that was hit, as the end of a sentence that begins with the plugin's name.
    pub(super) fn sentence(&self, hit: Hit) -> String {
        match hit {
            Hit::Cpu => format!("used more than its {:?} of processor time; `limits.cpu` sets this limit", self.cpu),
            Hit::Bytes => format!("moved more than its {} to and from the host", text::bytes(self.bytes)),
            Hit::Findings => format!("returned more than {} findings", self.findings),
            Hit::Questions => format!("made more than {MOST_QUESTIONS} capability requests"),
        }
    }
}

impl Meter {
    pub(super) fn new(limits: &Limits) -> Self {
        Self { limit: limits.bytes, ..Self::default() }
    }

    /// Returns how many bytes may still cross the boundary.
    pub(super) fn left(&self) -> usize {
        usize::try_from(self.limit.saturating_sub(self.count_bytes())).unwrap_or(usize::MAX)
    }

    /// Counts bytes that are handed to the guest.
    pub(super) fn give(&self, bytes: usize) -> Result<(), Hit> {
        self.add(&self.bytes_in, bytes)
    }

    /// Counts bytes that came from the guest.
    pub(super) fn take(&self, bytes: usize) -> Result<(), Hit> {
        self.add(&self.bytes_out, bytes)
    }

    pub(super) fn count_host_call(&self) {
        self.host_calls.fetch_add(1, Relaxed);
    }

    /// Counts a question, whatever its size and whether or not it is permitted.
    pub(super) fn question(&self) -> Result<(), Hit> {
        let earlier = self.questions.fetch_add(1, Relaxed);
        if earlier >= MOST_QUESTIONS { Err(Hit::Questions) } else { Ok(()) }
    }

    fn add(&self, counter: &AtomicU64, bytes: usize) -> Result<(), Hit> {
        counter.store(counter.load(Relaxed).saturating_add(bytes as u64), Relaxed);
        if self.count_bytes() > self.limit { Err(Hit::Bytes) } else { Ok(()) }
    }

    fn count_bytes(&self) -> u64 {
        self.bytes_in.load(Relaxed).saturating_add(self.bytes_out.load(Relaxed))
    }
}

impl Memory {
    pub(super) fn new(limits: &Limits) -> Self {
        Self { limit: limits.memory, now: 0, before: 0, peak: 0, refused: None }
    }

    /// Replaces `current` bytes by `desired` bytes, and returns whether the limit allows it. A guest may ask for any
    /// number, so nothing here may overflow.
    fn grow(&mut self, current: u64, desired: u64) -> bool {
        let wanted = self.now.saturating_sub(current).saturating_add(desired);
        self.before = self.now;
        if wanted > self.limit {
            self.refused = Some(wanted);
            return false;
        }
        self.now = wanted;
        self.peak = self.peak.max(wanted);
        true
    }

    /// Takes back the last growth that was granted, because the allocation failed.
    fn give_back(&mut self) {
        self.now = self.before;
    }
}

impl ResourceLimiter for Memory {
    // WebAssembly allows a growth to be refused with `false`: a guest with a garbage collector may still free memory
    // itself.
    fn memory_growing(&mut self, current: usize, desired: usize, _: Option<usize>) -> wasmtime::Result<bool> {
        Ok(self.grow(current as u64, desired as u64))
    }

    fn memory_grow_failed(&mut self, _: wasmtime::Error) -> wasmtime::Result<()> {
        self.give_back();
        Ok(())
    }

    fn table_growing(&mut self, current: usize, desired: usize, _: Option<usize>) -> wasmtime::Result<bool> {
        let bytes = |entries: usize| (entries as u64).saturating_mul(TABLE_ELEMENT_BYTES);
        Ok(desired <= TABLE_ELEMENTS && self.grow(bytes(current), bytes(desired)))
    }

    fn table_grow_failed(&mut self, _: wasmtime::Error) -> wasmtime::Result<()> {
        self.give_back();
        Ok(())
    }

    // Components made by today's tools have at most a handful of each.
    fn instances(&self) -> usize {
        100
    }

    fn tables(&self) -> usize {
        20
    }

    fn memories(&self) -> usize {
        20
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_counted_over_all_memories() {
        let mut memory = Memory::new(&Limits { memory: 300, ..Limits::default() });
        assert!(memory.memory_growing(0, 100, None).unwrap());
        assert!(memory.memory_growing(0, 100, None).unwrap());
        assert!(memory.memory_growing(100, 200, None).unwrap());
        assert!(!memory.memory_growing(100, 101, None).unwrap());
        assert_eq!((memory.peak, memory.refused), (300, Some(301)));
    }

    #[test]
    fn no_number_that_a_guest_can_ask_for_gets_around_the_limit() {
        let limit = 128 << 20;
        let mut memory = Memory::new(&Limits { memory: limit, ..Limits::default() });
        assert!(memory.memory_growing(0, 64 << 10, None).unwrap());
        assert!(memory.memory_growing(0, 100 << 20, None).unwrap());
        let had = memory.now;
        // wasmtime clamps what a 64-bit memory asks for to the last whole page.
        for desired in [usize::MAX - 65_535, usize::MAX, (limit + 1) as usize] {
            assert!(!memory.memory_growing(100 << 20, desired, None).unwrap(), "{desired}");
            assert_eq!(memory.now, had, "{desired}");
        }
        assert!(!memory.memory_growing(0, 100 << 20, None).unwrap(), "the second large one does not fit");
    }

    #[test]
    fn what_was_not_to_be_had_is_given_back() {
        let mut memory = Memory::new(&Limits { memory: 300, ..Limits::default() });
        assert!(memory.memory_growing(0, 200, None).unwrap());
        assert!(memory.memory_growing(200, 250, None).unwrap());
        memory.memory_grow_failed(wasmtime::Error::msg("no memory")).unwrap();
        assert!(memory.memory_growing(0, 100, None).unwrap());
        assert!(!memory.memory_growing(0, 1, None).unwrap());
    }

    #[test]
    fn tables_are_counted_too() {
        let mut memory = Memory::new(&Limits { memory: 1 << 20, ..Limits::default() });
        assert!(!memory.table_growing(0, TABLE_ELEMENTS, None).unwrap());
        assert!(memory.table_growing(0, 1 << 15, None).unwrap());
        assert!(memory.memory_growing(0, 512 << 10, None).unwrap());
        assert!(!memory.table_growing(0, 1, None).unwrap());
    }

    #[test]
    fn questions_are_counted_whatever_they_weigh() {
        let meter = Meter::new(&Limits::default());
        assert!((0..MOST_QUESTIONS).all(|_| meter.question().is_ok()));
        assert_eq!(meter.question(), Err(Hit::Questions));
    }

    #[test]
    fn both_directions_share_one_budget() {
        let meter = Meter::new(&Limits { bytes: 10, ..Limits::default() });
        meter.give(6).unwrap();
        meter.take(4).unwrap();
        assert_eq!(meter.take(1), Err(Hit::Bytes));
        assert_eq!((meter.bytes_in.into_inner(), meter.bytes_out.into_inner()), (6, 5));
    }
}
