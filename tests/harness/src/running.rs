//! Finds, ends and restarts an etcd that the test did not start itself, by its data directory.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result, bail};
use rustix::process::{Pid, Signal, kill_process};

use crate::{SOON, eventually};

/// The processes with this data directory among their arguments: the id, and the program with its arguments.
pub fn running_on(data_dir: &Path) -> Vec<(u32, Vec<String>)> {
    running_with(&format!("--data-dir={}", data_dir.display()))
}

/// The same for the processes with this argument.
pub fn running_with(argument: &str) -> Vec<(u32, Vec<String>)> {
    let wanted = argument.to_owned();
    let read = |entry: std::fs::DirEntry| {
        let id = entry.file_name().to_str()?.parse().ok()?;
        let line = std::fs::read(entry.path().join("cmdline")).ok()?;
        let line = String::from_utf8_lossy(&line).into_owned();
        Some((id, line.split_terminator('\0').map(str::to_owned).collect::<Vec<_>>()))
    };
    let entries = std::fs::read_dir("/proc").expect("/proc").flatten();
    entries.filter_map(read).filter(|(_, arguments)| arguments.contains(&wanted)).collect()
}

/// Sends this signal to the only etcd on this data directory, and waits until it has released its ports. Returns its
/// arguments without the program.
///
/// # Errors
/// If no etcd runs there, or several do.
pub async fn end(data_dir: &Path, signal: Signal) -> Result<Vec<String>> {
    let mut running = running_on(data_dir);
    let Some((process, mut arguments)) = running.pop().filter(|_| running.is_empty()) else {
        bail!("not one etcd on {}, but {}", data_dir.display(), running.len());
    };
    kill_process(Pid::from_raw(i32::try_from(process)?).context("a process id")?, signal)?;
    gone(process).await;
    Ok(arguments.split_off(1))
}

/// Waits until every etcd on this data directory has ended by itself.
pub async fn ended(data_dir: &Path) {
    for (process, _) in running_on(data_dir) {
        gone(process).await;
    }
}

/// Waits until at most a zombie is left of the process. A killed process first loses its command line, and loses its
/// ports only when the kernel has freed its memory, which for a large database takes a second.
async fn gone(process: u32) {
    let folder = PathBuf::from(format!("/proc/{process}"));
    let gone = async || {
        let Ok(stat) = std::fs::read_to_string(folder.join("stat")) else { return Ok(()) };
        let dead = stat.rsplit_once(") ").is_some_and(|(_, fields)| fields.starts_with('Z'));
        let threads = std::fs::read_dir(folder.join("task")).map_or(0, Iterator::count);
        if dead && threads <= 1 { Ok(()) } else { Err("it runs") }
    };
    eventually("etcd's end", SOON, gone).await;
}

/// Starts this program with these arguments, and appends its output to the log. The caller must wait for it at some
/// time, or a zombie is left.
///
/// # Errors
/// If the program does not exist, or the log cannot be written.
pub fn begin(program: &Path, arguments: &[String], log: &Path) -> Result<Child> {
    let log = std::fs::OpenOptions::new().append(true).create(true).open(log)?;
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stderr(log.try_clone()?).stdout(log);
    Ok(command.spawn()?)
}
