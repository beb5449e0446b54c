//! Refuses directories whose disk is not mounted yet: the mount would hide what is written now.

use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::text::join_for_shell;

use crate::data_dir::{Directories, wal_dir::is_mount_point};
use crate::installation::quote;
use crate::systemd::systemctl;

/// The longest name of a unit (systemd.unit(5)).
const MAX_UNIT_NAME_LENGTH: usize = 255;

/// Checks the mount points in fstab, of which systemd knows only after its next reload.
pub(super) fn check_fstab(dirs: &Directories) -> Result<(), Problem> {
    check_table(&std::fs::read_to_string("/etc/fstab").unwrap_or_default(), dirs)
}

/// Checks the mount units that `RequiresMountsFor=` would start.
pub(super) async fn check_units(dirs: &Directories) -> Result<(), Problem> {
    for path in unmounted_ancestors(dirs) {
        let name = unit_name(path);
        if name.len() > MAX_UNIT_NAME_LENGTH {
            continue;
        }
        let unit = systemctl::show(&name).await?;
        if !unit.file.is_empty() && !unit.is_masked && unit.active != "active" {
            return Err(refuse_unmounted(
                path,
                &name,
                &format!("systemctl start {}", join_for_shell(std::slice::from_ref(&name))),
            ));
        }
    }
    Ok(())
}

fn check_table(table: &str, dirs: &Directories) -> Result<(), Problem> {
    let entries = table.lines().filter(|line| !line.trim_start().starts_with('#'));
    let points = entries.filter_map(|line| line.split_whitespace().nth(1)).filter(|point| point.starts_with('/'));
    let points: Vec<PathBuf> = points.map(|point| point.replace("\\040", " ").into()).collect();
    match unmounted_ancestors(dirs).into_iter().find(|path| points.iter().any(|point| point == path)) {
        Some(path) => Err(refuse_unmounted(path, "/etc/fstab", &format!("mount {}", quote(path)))),
        None => Ok(()),
    }
}

/// Returns the directories and those above them on which nothing is mounted.
fn unmounted_ancestors(dirs: &Directories) -> Vec<&Path> {
    let all = dirs.wal.iter().chain([&dirs.data]).flat_map(|dir| dir.ancestors());
    let is_mounted = |path: &Path| path.canonicalize().is_ok_and(|real| is_mount_point(&real));
    let mut paths: Vec<_> = all.filter(|path| path.parent().is_some() && !is_mounted(path)).collect();
    paths.sort();
    paths.dedup();
    paths
}

/// Returns the name of the mount unit for a path (systemd.unit(5), "String Escaping").
fn unit_name(path: &Path) -> String {
    let relative = path.strip_prefix("/").unwrap_or(path);
    let escape = |(at, &byte): (usize, &u8)| match byte {
        b'/' => "-".to_owned(),
        b'.' if at > 0 => ".".to_owned(),
        _ if byte.is_ascii_alphanumeric() || b":_".contains(&byte) => char::from(byte).to_string(),
        _ => format!("\\x{byte:02x}"),
    };
    relative.as_os_str().as_bytes().iter().enumerate().map(escape).collect::<String>() + ".mount"
}

fn refuse_unmounted(path: &Path, source: &str, command: &str) -> Problem {
    let path = path.display();
    Problem::new(format!("{path} is not mounted, but {source} has a disk for it, which would hide the member's data"))
        .hint(format!("if the data belongs on that disk, run `{command}`, and then the same command again"))
        .hint("otherwise remove that mount from this node's configuration")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_names_are_escaped_as_by_systemd() {
        assert_eq!(unit_name(Path::new("/.a/etcd-1/b.c_ä")), r"\x2ea-etcd\x2d1-b.c_\xc3\xa4.mount");
    }

    #[test]
    fn an_unmounted_fstab_entry_above_the_data_or_the_log_is_refused() {
        let dirs = Directories { data: "/no such/etcd".into(), wal: Some("/no-fast/etcd/wal".into()) };
        for point in [r"/no\040such", r"/no\040such/etcd/", "/no-fast"] {
            assert!(check_table(&format!("LABEL=a\t{point} ext4 defaults 0 2\n"), &dirs).is_err(), "{point}");
        }
        check_table("LABEL=a / ext4\n #LABEL=b /no-fast ext4\nLABEL=c /no-faster ext4\nLABEL=d none swap\n", &dirs).unwrap();
    }
}
