//! Gives a deadline to the program that a kubeconfig runs for its credentials. kube has none: it
//! waits for the program on the thread that builds the client.

use std::collections::BTreeMap;
use std::io::{IsTerminal, stdin};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use std::{fs, thread};

use kube::config::{AuthInfo, ExecInteractiveMode};
use kube::{Client, Config};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::request::describe_error;

const PROGRAM_TIMEOUT: Duration = Duration::from_secs(10);

/// On a terminal, the program may ask the user to log in.
const INTERACTIVE_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a program that timed out is not started again. A run has several clients.
const RESTART_DELAY: Duration = Duration::from_secs(60);

/// When each program last timed out.
static TIMED_OUT: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());

/// Returns the program that provides this user's credentials. Its arguments may be secret.
pub(super) fn find(user: &AuthInfo) -> Option<String> {
    match (&user.auth_provider, &user.exec) {
        (Some(provider), _) => Some(provider.config.get("cmd-path").unwrap_or(&provider.name).clone()),
        (None, exec) => exec.as_ref().map(|exec| exec.command.clone().unwrap_or_default()),
    }
}

/// Builds a client whose credentials come from `program`.
pub(super) async fn build_client(config: Config, program: &str) -> Result<Client, String> {
    let may_ask =
        config.auth_info.exec.as_ref().is_some_and(|exec| exec.interactive_mode != Some(ExecInteractiveMode::Never));
    let limit = if may_ask && stdin().is_terminal() { INTERACTIVE_TIMEOUT } else { PROGRAM_TIMEOUT };
    let late = format!("its credential program `{program}` did not finish within {}", humantime::format_duration(limit));
    let last_timeout = TIMED_OUT.lock().get(program).copied();
    if last_timeout.is_some_and(|at| at.elapsed() < RESTART_DELAY) {
        return Err(late);
    }

    // A new thread has no other children than the program.
    let (sender, built) = oneshot::channel();
    let mut builder = BuilderThread { proc_folder: Arc::default(), built };
    let proc_folder = Arc::clone(&builder.proc_folder);
    let runtime = Handle::current();
    let started = thread::Builder::new().spawn(move || {
        let _runtime = runtime.enter();
        if let Ok(folder) = fs::canonicalize("/proc/thread-self") {
            let _ = proc_folder.set(folder);
        }
        let _ = sender.send(Client::try_from(config).map_err(|error| describe_error(&error)));
    });
    started.map_err(|error| error.to_string())?;

    let Ok(built) = timeout(limit, &mut builder.built).await else {
        TIMED_OUT.lock().insert(program.to_owned(), Instant::now());
        return Err(late);
    };
    built.map_err(|error| error.to_string())?.map_err(|why| format!("{why} (its credential program is `{program}`)"))
}

/// Kills the program when nobody waits for it any more. It would keep runner's stderr open, and
/// whoever reads that would wait too.
struct BuilderThread {
    proc_folder: Arc<OnceLock<PathBuf>>,
    built: oneshot::Receiver<Result<Client, String>>,
}

impl Drop for BuilderThread {
    fn drop(&mut self) {
        let is_running = matches!(self.built.try_recv(), Err(oneshot::error::TryRecvError::Empty));
        // A /proc of another PID namespace has other numbers for the same processes.
        let own = PathBuf::from(format!("/proc/{}", std::process::id()));
        if let Some(folder) = self.proc_folder.get().filter(|folder| is_running && folder.starts_with(&own)) {
            for pid in list_descendants(folder).into_iter().filter_map(Pid::from_raw) {
                let _ = kill_process(pid, Signal::KILL);
            }
        }
    }
}

/// Lists the processes below the thread with this folder in `/proc`, parents first.
fn list_descendants(thread: &Path) -> Vec<i32> {
    let children = fs::read_to_string(thread.join("children")).unwrap_or_default();
    let mut found = Vec::new();
    for child in children.split_whitespace().filter_map(|pid| pid.parse::<i32>().ok()) {
        found.push(child);
        let threads = fs::read_dir(format!("/proc/{child}/task")).into_iter().flatten().flatten();
        found.extend(threads.flat_map(|thread| list_descendants(&thread.path())));
    }
    found
}
