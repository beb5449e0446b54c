//! Finds the members that run now, whatever has started them: an operator, a script, or a container engine.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::options::{Described, read_start};
use crate::process_table::{arguments_of, list_ids, same_dir};

/// `UID_MIN` of login.defs(5). Root and the users of services have lower ids.
const FIRST_LOGIN_UID: u32 = 1000;

/// Returns each running etcd with its process id, if it uses this machine's network and has its data where its options say. A
/// process of another person, or one that this user may not read, is left out.
pub fn find_processes() -> Vec<(u32, Described)> {
    let ids = list_ids().map(|pid| pid.as_raw_nonzero().get().unsigned_abs());
    ids.filter_map(|pid| Some((pid, describe_process(Path::new(&format!("/proc/{pid}")))?))).collect()
}

fn describe_process(folder: &Path) -> Option<Described> {
    let command = arguments_of(folder)?;
    let (program, arguments) = command.split_first()?;
    // A word that is no flag makes etcd a gateway or a proxy.
    let is_member =
        Path::new(program).ends_with("etcd") && arguments.first().is_none_or(|it| it.is_empty() || it.starts_with('-'));
    if !is_member || fs::read_link(folder.join("ns/net")).ok()? != fs::read_link("/proc/self/ns/net").ok()? {
        return None;
    }

    // Any user can start a program named etcd, and would then choose where runner sends a password.
    let owner = fs::metadata(folder).ok()?.uid();
    if owner >= FIRST_LOGIN_UID && owner != rustix::process::geteuid().as_raw() {
        return None;
    }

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
