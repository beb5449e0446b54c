//! Fails or kills runner at one of its system calls that change the node, so that a test can try each of them in turn.
//!
//! The program is traced, because it makes some of these calls without the C library. Only its own threads are traced, and not
//! the programs that it starts.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::process::{Command, Stdio};

use nix::errno::Errno;
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use crate::{Scratch, is_full_tier};

/// The standard tier tries one call of so many.
const DEFAULT_STRIDE: usize = 13;
/// So many calls are tried at the same time. Most of a try is spent waiting for etcd.
const LANES: usize = 2;

const CHANGING_CALLS: [(i64, &str); 15] = [
    (libc::SYS_mkdir, "mkdir"),
    (libc::SYS_mkdirat, "mkdir"),
    (libc::SYS_rename, "rename"),
    (libc::SYS_renameat, "rename"),
    (libc::SYS_renameat2, "rename"),
    (libc::SYS_link, "link"),
    (libc::SYS_linkat, "link"),
    (libc::SYS_unlink, "unlink"),
    (libc::SYS_unlinkat, "unlink"),
    (libc::SYS_rmdir, "rmdir"),
    (libc::SYS_fsync, "fsync"),
    (libc::SYS_fdatasync, "fsync"),
    (libc::SYS_ftruncate, "truncate"),
    (libc::SYS_pidfd_send_signal, "signal"),
    (libc::SYS_vfork, "spawn"),
];

/// What happens at the chosen call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeFault {
    /// The call is not made, and returns an I/O error.
    Fail,
    /// The program is killed before the call.
    Kill,
}

/// How a program ended that had a fault.
#[derive(Debug)]
pub struct Struck {
    /// The fault and the call, or `None` if the program made fewer calls.
    pub call: Option<String>,
    /// Its exit status, or `None` if it was killed.
    pub code: Option<i32>,
    /// Its standard error.
    pub stderr: String,
}

/// Calls `attempt` with each fault and the numbers of the calls, until `attempt` returns false because there is no such call.
pub fn try_each_call(attempt: impl AsyncFn(NodeFault, usize) -> bool + Sync) {
    try_each_call_with(&[NodeFault::Fail, NodeFault::Kill], attempt);
}

/// As [`try_each_call`], with only these faults. A command with many calls needs a test for each fault to end in time.
pub fn try_each_call_with(faults: &[NodeFault], attempt: impl AsyncFn(NodeFault, usize) -> bool + Sync) {
    let (stride, lanes) = if is_full_tier() { (LANES, LANES) } else { (DEFAULT_STRIDE, 1) };
    let starts = (0..lanes).flat_map(|lane| faults.iter().map(move |fault| (*fault, lane + 1)));
    crate::at_once(starts, async |(fault, first)| {
        let mut number = first;
        while attempt(fault, number).await {
            number += stride;
        }
        assert!(number > first, "no call was seen");
    });
}

/// Runs the command to its end, with the fault at its call of this number. The first call has the number 1.
pub async fn strike(command: Command, fault: NodeFault, number: usize) -> Struck {
    tokio::task::spawn_blocking(move || trace(&command, fault, number)).await.expect("the tracer does not panic")
}

#[expect(clippy::zombie_processes, reason = "the tracer waits for the process")]
fn trace(command: &Command, fault: NodeFault, number: usize) -> Struck {
    let scratch = Scratch::new();
    let stderr = scratch.join("stderr");
    let mut child = hold_back(command).stderr(File::create(&stderr).unwrap()).spawn().expect("a shell starts");
    let program = Pid::from_raw(child.id().cast_signed());
    let options = Options::PTRACE_O_TRACESYSGOOD | Options::PTRACE_O_TRACECLONE | Options::PTRACE_O_EXITKILL;
    ptrace::seize(program, options).and_then(|()| ptrace::interrupt(program)).expect("a child can be traced");

    let (mut count, mut call, mut failing) = (0, None, BTreeSet::new());
    let code = loop {
        // Other threads of the test have children, too.
        let status = waitpid(None, Some(WaitPidFlag::__WALL | WaitPidFlag::__WNOTHREAD)).expect("the program is there");
        drop(child.stdin.take());
        let (thread, signal) = match status {
            WaitStatus::Exited(thread, code) if thread == program => break Some(code),
            WaitStatus::Signaled(thread, ..) if thread == program => break None,
            WaitStatus::Stopped(thread, signal) => (thread, Some(signal)),
            WaitStatus::PtraceEvent(thread, ..) => (thread, None),
            WaitStatus::PtraceSyscall(thread) => (thread, None),
            _ => continue,
        };
        // A thread may be killed at any moment, and its registers are gone then.
        if let (WaitStatus::PtraceSyscall(_), Ok(registers)) = (status, ptrace::getregs(thread)) {
            if failing.remove(&thread) {
                let _ = ptrace::setregs(thread, user_regs_struct { rax: encode(Errno::EIO), ..registers });
            } else if let Some(name) = name_change(thread, &registers) {
                count += 1;
                if count == number {
                    call = Some(format!("{fault:?} at call {number} ({name})"));
                    // No call has the highest number, so the kernel does nothing.
                    let _ = ptrace::setregs(thread, user_regs_struct { orig_rax: u64::MAX, ..registers });
                    match fault {
                        NodeFault::Fail => drop(failing.insert(thread)),
                        NodeFault::Kill => kill(program, Signal::SIGKILL).expect("it was not waited for yet"),
                    }
                }
            }
        }
        // Stopping at each call is slow, and has no use after the fault.
        let is_done = call.is_some() && failing.is_empty();
        let _ = if is_done { ptrace::cont(thread, signal) } else { ptrace::syscall(thread, signal) };
    };
    Struck { call, code, stderr: fs::read_to_string(stderr).unwrap() }
}

/// Returns a command that becomes the given one when its input is closed, so that the tracer misses no call.
fn hold_back(command: &Command) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", r#"read -r _; exec "$@" < /dev/null > /dev/null"#, "sh"]);
    shell.arg(command.get_program()).args(command.get_args()).stdin(Stdio::piped());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    if let Some(folder) = command.get_current_dir() {
        shell.current_dir(folder);
    }
    shell
}

fn encode(error: Errno) -> u64 {
    (-(error as i64)).cast_unsigned()
}

/// Returns the name of the call that the thread is about to make, if that call changes the node or starts a program.
fn name_change(thread: Pid, registers: &user_regs_struct) -> Option<&'static str> {
    // The kernel presets this result, which tells a call's beginning from its end.
    if registers.rax != encode(Errno::ENOSYS) {
        return None;
    }
    let has = |flags: u64, flag: i32| flags & u64::from(flag.unsigned_abs()) != 0;
    match registers.orig_rax.cast_signed() {
        libc::SYS_openat => has(registers.rdx, libc::O_CREAT).then_some("create"),
        libc::SYS_clone => (!has(registers.rdi, libc::CLONE_THREAD)).then_some("spawn"),
        libc::SYS_clone3 => {
            let flags = ptrace::read(thread, std::ptr::without_provenance_mut(usize::try_from(registers.rdi).ok()?)).ok()?;
            (!has(flags.cast_unsigned(), libc::CLONE_THREAD)).then_some("spawn")
        }
        call => CHANGING_CALLS.iter().find(|(number, _)| *number == call).map(|(_, name)| *name),
    }
}
