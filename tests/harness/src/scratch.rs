//! A folder for one test, of which nothing is left afterwards.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

use process_wrap::std::{ChildWrapper, CommandWrap, ProcessSession};
use tempfile::TempDir;

/// A temporary folder with a watchdog.
///
/// When it is dropped, or when the test process ends in any way (even by `kill -9`), every process whose command line
/// names the folder is killed and the folder is removed. Therefore everything that a test starts must have the folder's
/// path in its arguments. `RUNNER_KEEP_SCRATCH=1` keeps the folder (but not the processes) for a look after a failure.
pub struct Scratch {
    path: PathBuf,
    watchdog: Box<dyn ChildWrapper>,
}

/// The watchdog waits for the end of its standard input, which comes when the test process is gone. grep reads the
/// folder's name from its standard input: if it were an argument, grep would find itself. There are several passes,
/// because a dying process may have forked. The lines on the watchdog's standard input are names of cgroups, which can
/// be removed once no process runs in them.
const WATCHDOG: &str = r#"
groups=
while read -r line; do groups="$groups $line"; done
pass=0
while [ $pass -lt 50 ]; do
  found=$(printf '%s\n' "$SCRATCH" | grep -alsF -f - /proc/[0-9]*/cmdline)
  # Not its status: that is an error as soon as one process has ended meanwhile.
  [ -n "$found" ] || break
  for line in $found; do
    process=${line#/proc/}
    kill -9 "${process%/cmdline}"
  done
  # What was in the middle of a write ends when that is done.
  [ $pass = 0 ] || sleep 0.1
  pass=$((pass + 1))
done
for group in $groups; do
  for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/*; do
    pass=0
    while [ -d "$hierarchy/$group" ] && [ $pass -lt 50 ]; do
      find "$hierarchy/$group" -depth -type d -exec rmdir {} + || sleep 0.1
      pass=$((pass + 1))
    done
  done
done
[ -n "$KEEP" ] || rm -rf "$SCRATCH"
"#;

impl Scratch {
    /// Creates the folder and starts its watchdog.
    pub fn new() -> Self {
        Self::new_in(&std::env::temp_dir())
    }

    /// As [`Scratch::new`], in this folder.
    pub fn new_in(parent: &Path) -> Self {
        let path = TempDir::with_prefix_in("runner-test-", parent).expect("a temporary folder").keep();
        let path = path.canonicalize().expect("it was just made");
        let watchdog = watch(&path).expect("sh runs");
        // `cargo xtask test --record` counts the members in these folders.
        if let Some(list) = env::var_os("RUNNER_TEST_SCRATCHES") {
            let mut list = fs::File::options().create(true).append(true).open(list).expect("the list can be opened");
            list.write_all(format!("{}\n", path.display()).as_bytes()).expect("the list can be written");
        }
        Self { path, watchdog }
    }

    /// The folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Makes the watchdog remove the cgroup with this name from every hierarchy at the end, including the cgroups in
    /// it.
    pub(crate) fn ends_with_control_group(&mut self, name: &str) {
        let watchdog = self.watchdog.stdin().as_mut().expect("it reads until the end");
        writeln!(watchdog, "{name}").expect("it reads until the end");
    }

    /// A path in the folder.
    pub fn join(&self, name: impl AsRef<Path>) -> PathBuf {
        self.path.join(name)
    }

    /// Writes a file in the folder, creates missing folders, and returns the file's path.
    pub fn write(&self, name: impl AsRef<Path>, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.join(name);
        fs::create_dir_all(path.parent().expect("a path in the folder")).expect("the folder can be written");
        fs::write(&path, content).expect("the folder can be written");
        path
    }
}

impl Default for Scratch {
    fn default() -> Self {
        Self::new()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(self.watchdog.stdin().take());
        let _ = self.watchdog.wait();
    }
}

fn watch(path: &Path) -> io::Result<Box<dyn ChildWrapper>> {
    let mut command = Command::new("sh");
    command.args(["-c", WATCHDOG]).current_dir("/");
    command.env("SCRATCH", path).env("KEEP", env::var_os("RUNNER_KEEP_SCRATCH").unwrap_or_default());
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    // The watchdog has its own session, so that Ctrl-C ends the tests but not the watchdog.
    CommandWrap::from(command).wrap(ProcessSession).spawn()
}
