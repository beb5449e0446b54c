//! Reads the members that run now. A process has its options as etcd has got them, whatever has started it.

use std::fs;
use std::path::{Path, PathBuf};

use super::command_line::Variables;
use super::options::{Described, Locate, read_start};
use crate::process_proof::is_trusted;
use crate::process_table::{arguments_of, list_ids, same_dir};

/// Returns each running etcd with its process id, if it uses this machine's network and has its data where its options say. A
/// process that this user may not read is left out. So is another user's: that user would choose where runner sends a password.
pub fn find_processes() -> Vec<(u32, Described)> {
    // The options are read only afterwards, because they can name any file.
    let trusted = list_etcds().filter(|pid| is_trusted(&locate_process(*pid), None));
    trusted.filter_map(|pid| Some((pid, describe_process(pid)?))).collect()
}

/// Lists the processes in this machine's network that call themselves an etcd member. That proves nothing yet.
pub(super) fn list_etcds() -> impl Iterator<Item = u32> {
    list_ids().map(|pid| pid.as_raw_nonzero().get().unsigned_abs()).filter(|pid| is_member(&locate_process(*pid)))
}

fn is_member(folder: &Path) -> bool {
    let command = arguments_of(folder).unwrap_or_default();
    let Some((program, arguments)) = command.split_first() else { return false };
    // A word that is no flag makes etcd a gateway or a proxy.
    Path::new(program).ends_with("etcd")
        && arguments.first().is_none_or(|it| it.is_empty() || it.starts_with('-'))
        && fs::read_link(folder.join("ns/net"))
            .is_ok_and(|theirs| fs::read_link("/proc/self/ns/net").is_ok_and(|own| own == theirs))
}

pub(super) fn locate_process(pid: u32) -> PathBuf {
    format!("/proc/{pid}").into()
}

/// Returns the process's control group in each hierarchy.
pub(super) fn list_control_groups(pid: u32) -> Vec<String> {
    let text = fs::read_to_string(locate_process(pid).join("cgroup")).unwrap_or_default();
    text.lines().filter_map(|line| line.splitn(3, ':').nth(2)).map(str::to_owned).collect()
}

/// Describes a process that sees its data at the same path as this machine does.
pub(super) fn describe_process(pid: u32) -> Option<Described> {
    let folder = locate_process(pid);
    let start = fs::read_link(folder.join("cwd")).ok()?;
    let described = read_process(pid, &|path| Ok(start.join(path)))?;
    same_dir(&folder, &described.member.data_dir, &described.member.data_dir).then_some(described)
}

pub(super) fn read_process(pid: u32, locate: Locate<'_>) -> Option<Described> {
    let folder = locate_process(pid);
    let variables: Variables = String::from_utf8_lossy(&fs::read(folder.join("environ")).ok()?)
        .split('\0')
        .filter_map(|variable| variable.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    read_start(arguments_of(&folder)?.split_first()?.1, &variables, locate).ok()
}
