//! Finds the members that run now, whatever has started them: an operator, a script, or a container engine.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::options::{Described, read_start};
use super::unit_file::list_unit_names;
use crate::process_proof::is_trusted;
use crate::process_table::{arguments_of, list_ids, same_dir};
use crate::systemd::systemctl;

/// Returns each running etcd with its process id, if it uses this machine's network and has its data where its options say. A
/// process that this user may not read is left out. So is another user's, unless a unit has started it: that user would choose
/// where runner sends a password.
pub async fn find_processes() -> Vec<(u32, Described)> {
    let mut found = Vec::new();
    for pid in list_ids().map(|pid| pid.as_raw_nonzero().get().unsigned_abs()) {
        let folder = PathBuf::from(format!("/proc/{pid}"));
        // Its options are read only afterwards, because they can name any file.
        if is_member(&folder) && (is_trusted(&folder, None) || is_main_process(pid).await) {
            found.extend(describe_process(&folder).map(|described| (pid, described)));
        }
    }
    found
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

async fn is_main_process(pid: u32) -> bool {
    for unit in list_unit_names().await.1 {
        if systemctl::show(&unit).await.is_ok_and(|unit| unit.main_pid == Some(pid)) {
            return true;
        }
    }
    false
}

fn describe_process(folder: &Path) -> Option<Described> {
    let command = arguments_of(folder)?;
    let (_, arguments) = command.split_first()?;
    let variables = fs::read(folder.join("environ")).ok()?;
    let env: BTreeMap<String, String> = String::from_utf8_lossy(&variables)
        .split('\0')
        .filter_map(|variable| variable.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    let described = read_start(arguments, &env, &fs::read_link(folder.join("cwd")).ok()?).ok()?;
    // In a container, the same path may be another directory.
    same_dir(folder, &described.member.data_dir, &described.member.data_dir).then_some(described)
}
