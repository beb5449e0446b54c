//! Whether root may run a program that runner has found by itself.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use runner_core::Problem;
use rustix::fs::Mode;

/// The number of components in `/proc/PID/root`, which is a container's root.
const CONTAINER_ROOT_COMPONENTS: usize = 4;

/// Fails if runner is root, and another user could replace the program. `flag` is the one with which an operator names the program.
pub(super) fn check_irreplaceable(program: &Path, flag: &str) -> Result<(), Problem> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    // The links of a container cannot be followed from outside.
    let is_in_container = program.starts_with("/proc");
    let target = if is_in_container { None } else { program.canonicalize().ok() };
    let paths = program.ancestors().chain(target.iter().flat_map(|target| target.ancestors()));
    let mut paths = paths.filter(|path| !is_in_container || path.components().count() > CONTAINER_ROOT_COMPONENTS);
    let is_open = |found: Metadata| is_replaceable(&found) || (is_in_container && found.is_symlink());
    match paths.find(|path| path.symlink_metadata().is_ok_and(is_open)) {
        None => Ok(()),
        Some(path) => Err(Problem::new(format!(
            "runner does not run {} as root, because another user can change {}",
            program.display(),
            path.display()
        ))
        .hint(format!("give a program that you trust as {flag}, such as one from the archive of etcd's release"))),
    }
}

fn is_replaceable(found: &Metadata) -> bool {
    let mode = Mode::from_raw_mode(found.mode());
    let is_writable = mode.contains(Mode::WOTH) || (mode.contains(Mode::WGRP) && found.gid() != 0);
    // A link's mode means nothing. In a sticky folder, only its owner can replace an entry.
    let is_protected = found.is_symlink() || (found.is_dir() && mode.contains(Mode::SVTX));
    found.uid() != 0 || (is_writable && !is_protected)
}
