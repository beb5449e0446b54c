//! Gives a running process a slow disk, by tracing it and holding each of its threads before an `fdatasync`.

use std::collections::VecDeque;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace::{self, Options};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

/// How long the tracer sleeps if no thread has stopped.
const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// The disk is slow until this is dropped.
pub struct SlowDisk {
    is_over: Arc<AtomicBool>,
    tracer: Option<JoinHandle<()>>,
}

impl SlowDisk {
    /// Adds this delay to each `fdatasync` of the process. Needs the right to trace that process.
    pub fn start(process: u32, delay: Duration) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&is_over);
        Self { is_over, tracer: Some(thread::spawn(move || trace(process, delay, &flag))) }
    }
}

impl Drop for SlowDisk {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        let _ = self.tracer.take().map(JoinHandle::join);
    }
}

/// The kernel lets the process go on when this thread ends.
fn trace(process: u32, delay: Duration, is_over: &AtomicBool) {
    for task in fs::read_dir(format!("/proc/{process}/task")).expect("the process runs").flatten() {
        let thread = Pid::from_raw(task.file_name().to_string_lossy().parse().expect("a thread's id"));
        let options = Options::PTRACE_O_TRACESYSGOOD | Options::PTRACE_O_TRACECLONE;
        ptrace::seize(thread, options).and_then(|()| ptrace::interrupt(thread)).expect("the process can be traced");
    }

    let mut held: VecDeque<(Instant, Pid)> = VecDeque::new();
    while !is_over.load(Ordering::Relaxed) {
        if let Some((_, thread)) = held.pop_front_if(|(since, _)| since.elapsed() >= delay) {
            let _ = ptrace::syscall(thread, None);
        }
        // Other threads of the test have children, too.
        let flags = WaitPidFlag::__WALL | WaitPidFlag::__WNOTHREAD | WaitPidFlag::WNOHANG;
        match waitpid(None, Some(flags)) {
            Ok(WaitStatus::PtraceSyscall(thread)) if is_about_to_sync(thread) => held.push_back((Instant::now(), thread)),
            Ok(WaitStatus::PtraceSyscall(thread) | WaitStatus::PtraceEvent(thread, ..)) => _ = ptrace::syscall(thread, None),
            Ok(WaitStatus::Stopped(thread, signal)) => _ = ptrace::syscall(thread, signal),
            _ => thread::sleep(POLL_INTERVAL),
        }
    }
}

fn is_about_to_sync(thread: Pid) -> bool {
    // The kernel presets this result, which tells a call's beginning from its end.
    let preset = -(Errno::ENOSYS as i64);
    ptrace::getregs(thread)
        .is_ok_and(|it| it.orig_rax.cast_signed() == libc::SYS_fdatasync && it.rax.cast_signed() == preset)
}
