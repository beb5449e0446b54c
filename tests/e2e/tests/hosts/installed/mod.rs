//! Tests of what stays on a node after `init` or a join: its unit or manifest, and its journal.

#[cfg(target_arch = "x86_64")]
mod faults;
mod founding;
mod leave;
mod lost_starter;
mod machine;
mod outages;
mod recover;
mod replace;
mod restarts;

/// Whether the data has been moved aside whole: beside its directory, or else within it.
#[cfg(target_arch = "x86_64")]
pub(super) fn has_archive(data_dir: &std::path::Path) -> bool {
    let list = |folder: &std::path::Path| std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut archives = list(data_dir.parent().unwrap()).chain(list(data_dir)).filter(|path| path != data_dir);
    archives.any(|archive| archive.join("member/snap/db").exists() && archive.join("member/wal").exists())
}
