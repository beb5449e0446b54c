//! Runs runner's own commands as separate processes, as they would run on another node.

use std::ffi::OsString;
use std::io::Seek as _;
use std::path::PathBuf;
use std::process::Stdio;

use runner_core::Failure;
use runner_core::pipeline::Interrupt;
use runner_core::terms::Outcome;
use runner_report::{ColorChoice, Printer};
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Command;

use crate::cli::invocation::active_profile::DEMO_VARIABLE;
use crate::cli::invocation::context::{Context, Output};

/// Whether the user sees a command's messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Messages {
    Shown,
    /// Only with `--verbose`, or after the command has failed.
    Folded,
}

/// Starts this program again, with other arguments.
pub(super) struct Children {
    program: PathBuf,
    /// The demo's own options for output format, colour and verbosity.
    global: Vec<OsString>,
    cache: PathBuf,
    interrupt: Interrupt,
    printer: Printer,
    is_verbose: bool,
}

impl Children {
    /// Keeps compiled plugins in `cache`, as they would stay behind in the user's own cache folder.
    pub(super) fn new(context: &Context, cache: PathBuf, interrupt: Interrupt) -> Result<Self, Failure> {
        let program = std::env::current_exe()
            .map_err(|e| Failure::new(Outcome::RolledBack, format!("cannot find this program's executable: {e}")))?;
        let mut global: Vec<OsString> = vec!["--color".into()];
        global.push(match context.global.color {
            ColorChoice::Auto => "auto".into(),
            ColorChoice::Always => "always".into(),
            ColorChoice::Never => "never".into(),
        });
        if context.global.output == Output::Json {
            global.extend(["--output".into(), "json".into()]);
        }
        global.extend((0..context.global.verbose).map(|_| "--verbose".into()));
        Ok(Self { program, global, cache, interrupt, printer: context.printer, is_verbose: context.global.verbose > 0 })
    }

    /// Runs a command to its end and returns its exit status, or `None` if a signal ended it. The command inherits
    /// stdout if `stdout` is true.
    ///
    /// Passes each interrupt on once, and waits until the command has cleaned up. The command has its own process
    /// group, so that it does not receive the terminal's signals as well: it would take the one that is passed on for a
    /// second interrupt.
    pub(super) async fn run(&self, args: Vec<OsString>, stdout: bool, messages: Messages) -> Result<Option<u8>, Failure> {
        let cannot =
            |e: std::io::Error| Failure::new(Outcome::RolledBack, format!("cannot run {}: {e}", self.program.display()));
        let mut command = Command::new(&self.program);
        command.args(args).args(&self.global).stdin(Stdio::null()).process_group(0);
        command.stdout(if stdout { Stdio::inherit() } else { Stdio::null() });
        let mut folded = tempfile::tempfile().map_err(cannot)?;
        if messages == Messages::Folded && !self.is_verbose {
            command.stderr(folded.try_clone().map_err(cannot)?);
        }
        // The demo must not use the settings of the user's own cluster.
        let foreign = |name: &str| name.starts_with("ETCDCTL_") || (name.starts_with("RUNNER_") && name != "RUNNER_LOG");
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(foreign)) {
            command.env_remove(name);
        }
        command.env("RUNNER_CACHE_DIR", &self.cache).env(DEMO_VARIABLE, "1");
        let mut child = command.spawn().map_err(cannot)?;
        let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
        let tell = || {
            // The child has not been waited for, so the id still belongs to it. If it has just ended, the signal does
            // nothing.
            let _ = pid.map(|pid| kill_process(pid, Signal::TERM));
        };
        let (mut undo, mut leave) = (false, false);
        loop {
            tokio::select! {
                ended = child.wait() => {
                    let status = ended.map_err(cannot)?;
                    if undo {
                        return Err(Failure::interrupted());
                    }
                    if !status.success() {
                        folded.rewind().map_err(cannot)?;
                        std::io::read_to_string(folded).map_err(cannot)?.lines().for_each(|line| self.printer.say(line));
                    }
                    return Ok(status.code().and_then(|code| u8::try_from(code).ok()));
                }
                () = self.interrupt.undo.cancelled(), if !undo => { undo = true; tell(); }
                () = self.interrupt.leave.cancelled(), if !leave => { leave = true; tell(); }
            }
        }
    }
}
