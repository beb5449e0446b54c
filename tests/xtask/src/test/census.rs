//! Counts the etcd processes of a running test. runner detaches them, so they are known only by the test's folders.

use std::{
    fs,
    path::Path,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

/// The variable that names the file in which the harness lists a test's folders.
pub(super) const LIST_VARIABLE: &str = "RUNNER_TEST_SCRATCHES";

const INTERVAL: Duration = Duration::from_secs(2);

/// Returns the result of `run`, and the highest number of etcd processes that ran in the listed folders meanwhile.
pub(super) fn count_during<T>(list: &Path, run: impl FnOnce() -> T) -> (T, usize) {
    let (running, ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        let counter = scope.spawn(move || {
            let mut peak = 0;
            while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                peak = peak.max(count_members(&fs::read_to_string(list).unwrap_or_default()));
            }
            peak
        });
        let result = run();
        drop(running);
        (result, counter.join().expect("counting does not panic"))
    })
}

fn count_members(folders: &str) -> usize {
    // A process may end between two reads.
    let read = |process: &Path, file: &str| fs::read_to_string(process.join(file)).unwrap_or_default();
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path());
    let members = processes.filter(|process| read(process, "comm") == "etcd\n");
    let command_lines = members.map(|member| read(&member, "cmdline"));
    command_lines.filter(|command_line| folders.lines().any(|folder| command_line.contains(folder))).count()
}
