//! Tests that need their own process: for signal handlers, or for environment variables.

use std::process::{Command, Stdio};

/// Set in a process that runs only one test.
const ALONE: &str = "RUNNER_TEST_IN_ITS_OWN_PROCESS";

/// Whether the calling test has its own process with these variables. If it has not, the same test is run to its end in
/// a new process; then this returns `false`, and the caller has nothing more to do.
///
/// Call it first in a test: `if !in_a_process_of_its_own(&[]) { return }`. It must be called on the test's own thread,
/// whose name tells which test to run again. Panics if the test fails there.
pub fn in_a_process_of_its_own(variables: &[(&str, &str)]) -> bool {
    if std::env::var_os(ALONE).is_some() {
        return true;
    }
    let mut command = Command::new(std::env::current_exe().expect("a test program"));
    command.args(["--exact", &this_test(), "--include-ignored"]).envs(variables.iter().copied()).env(ALONE, "1");
    let ended = command.stdin(Stdio::null()).output().expect("it can be started");
    let said = String::from_utf8_lossy(&ended.stdout);
    assert!(ended.status.success() && said.contains("1 passed"), "{said}");
    false
}

/// The calling test's name in the form that `--exact` takes. It must be called on the test's own thread, which has that
/// name.
pub(crate) fn this_test() -> String {
    let thread = std::thread::current();
    thread.name().filter(|name| *name != "main").expect("the test's own thread, named after the test").to_owned()
}
