//! Limits for the code that reads an input: its time, its memory, and no panic.

use std::any::Any;
use std::collections::HashMap;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// The longest time for an input, without the waits for a free core: all inputs are at most 2 MB.
pub(super) const TIME: Duration = Duration::from_secs(20);

/// How often the waits are read. The kernel forgets those of a thread that has ended.
const SAMPLING_INTERVAL: Duration = Duration::from_secs(1);

/// The most memory for an input, in kilobytes: 2 MB of YAML become a tree of small nodes, with places and a message.
pub(super) const MEMORY: u64 = 512 * 1024;

/// Runs a function on its own thread. Fails if it takes too much time or memory, or panics.
pub(super) fn bounded<T: Send + 'static>(feed: impl FnOnce() -> T + Send + 'static) -> Result<T, String> {
    let (tell, told) = channel();
    let before = resident();
    // The stack is as large as that of the runner's main thread, so that deep recursion is found by this test too.
    let thread = std::thread::Builder::new().stack_size(8 << 20).spawn(move || {
        let fed = catch_unwind(AssertUnwindSafe(feed)).map_err(|panic| format!("it panicked: {}", words(&*panic)));
        let _ = tell.send(fed);
    });
    let thread = thread.map_err(|e| format!("no thread: {e}"))?;
    let fed = match receive_in_time(&told) {
        Ok(fed) => fed?,
        Err(RecvTimeoutError::Timeout) => return Err(format!("it hangs: it was not through after {TIME:?}")),
        Err(RecvTimeoutError::Disconnected) => return Err("its thread died".to_owned()),
    };
    let _ = thread.join();
    let taken = resident().saturating_sub(before);
    if taken > MEMORY {
        return Err(format!("it took {} MB", taken / 1024));
    }
    Ok(fed)
}

/// Waits for [`TIME`], which stands still while the machine's load keeps a thread from running. Parsers start threads of their own.
fn receive_in_time<T>(told: &Receiver<T>) -> Result<T, RecvTimeoutError> {
    let (mut spent, mut before) = (Duration::ZERO, read_waits_for_core());
    while spent < TIME {
        let start = Instant::now();
        match told.recv_timeout(SAMPLING_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {}
            received => return received,
        }
        let waits = read_waits_for_core();
        let growth = waits.iter().map(|(task, wait)| wait.saturating_sub(before.get(task).copied().unwrap_or_default()));
        spent = (spent + start.elapsed()).saturating_sub(growth.max().unwrap_or_default());
        before = waits;
    }
    Err(RecvTimeoutError::Timeout)
}

/// Returns how long each thread has waited for a core, if the kernel tells (`scheduler/sched-stats.rst`).
fn read_waits_for_core() -> HashMap<PathBuf, Duration> {
    let read = |task: fs::DirEntry| {
        let statistics = fs::read_to_string(task.path().join("schedstat")).ok()?;
        Some((task.path(), Duration::from_nanos(statistics.split(' ').nth(1)?.parse().ok()?)))
    };
    fs::read_dir("/proc/self/task").into_iter().flatten().flatten().filter_map(read).collect()
}

/// Returns the most memory that this process has had since the last call, in kilobytes, or 0 if the kernel does not
/// tell.
fn resident() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let most = line.and_then(|l| l.trim().trim_end_matches("kB").trim().parse().ok()).unwrap_or_default();
    // Writing 5 resets the maximum (proc(5), clear_refs).
    let _ = fs::write("/proc/self/clear_refs", "5");
    most
}

fn words(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without words")
}
