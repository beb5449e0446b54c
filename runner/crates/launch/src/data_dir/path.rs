//! Paths of data directories: how they are resolved, and which are refused.

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use super::look;
use crate::refuse;
use runner_core::Problem;

/// Paths that are never accepted as a data directory, not even if they are empty: a mistake here costs too much. The
/// home directory is refused, too.
const NEVER: &[&str] = &[
    "/", "/bin", "/boot", "/dev", "/etc", "/home", "/lib", "/lib64", "/mnt", "/opt", "/proc", "/root", "/run", "/sbin",
    "/srv", "/sys", "/tmp", "/usr", "/var", "/var/lib", "/var/log",
];

/// Makes the path absolute and resolves links and dots in all but its last part, as far as the folders above it exist.
pub(crate) fn normal(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let there = path.ancestors().skip(1).find_map(|above| Some((above, above.canonicalize().ok()?)));
    match there.and_then(|(above, real)| Some(real.join(path.strip_prefix(above).ok()?))) {
        Some(real) if path.file_name().is_some() => real,
        _ => path,
    }
}

/// Makes the path absolute and resolves its links. A link in the last part is followed only if nobody but administrators can
/// change it; another one is kept, and refused where the folder is used.
pub fn resolved(path: &Path) -> PathBuf {
    let path = normal(path);
    target(&path, is_safe).unwrap_or(path)
}

/// Whether only root and this user can change what is in the folder.
fn is_safe(folder: &Metadata) -> bool {
    let owners = [0, rustix::process::geteuid().as_raw()];
    owners.contains(&folder.uid()) && folder.mode() & 0o022 == 0
}

/// Returns where the link at this path leads, if all folders on the way are safe: those above it, above its target, and above
/// every further link. `None` if it is no link.
fn target(link: &Path, safe: impl Fn(&Metadata) -> bool) -> Option<PathBuf> {
    link.symlink_metadata().ok().filter(Metadata::is_symlink)?;
    let parts = |path: &Path| path.components().rev().map(|part| part.as_os_str().to_owned()).collect::<Vec<_>>();
    let (mut left, mut real) = (parts(link), PathBuf::new());
    // The kernel follows 40 links.
    let mut links = 0;
    while let Some(part) = left.pop() {
        match part.to_str() {
            Some("/") => real = PathBuf::from("/"),
            Some(".") => {}
            Some("..") => drop(real.pop()),
            _ => {
                safe(&real.symlink_metadata().ok()?).then_some(())?;
                let entry = real.join(&part);
                match fs::read_link(&entry) {
                    Ok(target) => {
                        links += 1;
                        (links <= 40).then_some(())?;
                        left.extend(parts(&target));
                    }
                    Err(_) => real = entry,
                }
            }
        }
    }
    real.exists().then_some(real)
}

/// Refuses a path that can never be a data directory, and a directory that this user does not own, unless it is root:
/// etcd's own user may own it. Does not check what is in it.
pub(crate) fn guard(path: &Path) -> Result<(), Problem> {
    let name = path.display();
    let home = std::env::var_os("HOME").map(|home| normal(Path::new(&home)));
    if path.file_name().is_none() || NEVER.iter().any(|never| path == Path::new(never)) || home.is_some_and(|h| h == path) {
        return Err(refuse(
            format!("{name} cannot be a data directory"),
            &["use a directory of its own, for example /var/lib/etcd"],
        ));
    }
    let Some(found) = look(path)? else { return Ok(()) };
    if found.is_symlink() {
        return Err(refuse(format!("{name} is a symbolic link"), &["use the directory that the link points to"]));
    }
    if !found.is_dir() {
        return Err(refuse(format!("{name} is not a directory"), &[]));
    }
    let me = rustix::process::geteuid().as_raw();
    if found.uid() != me && me != 0 {
        let hint = "run as that user; or, if no etcd uses the directory, make this user the owner with chown";
        return Err(refuse(format!("{name} belongs to user {}, not to user {me}", found.uid()), &[hint]));
    }
    Ok(())
}

/// Fails if a file or directory at this path could not be created or written. Changes nothing.
pub(crate) fn writable(path: &Path) -> Result<(), Problem> {
    let there = path.ancestors().find(|p| p.symlink_metadata().is_ok()).unwrap_or(Path::new("/"));
    let want = if there.is_dir() { Access::WRITE_OK | Access::EXEC_OK } else { Access::WRITE_OK };
    if !there.is_dir() && there != path {
        return Err(refuse(format!("cannot create {}: {} is not a directory", path.display(), there.display()), &[]));
    }
    access(there, want).map_err(|e| refuse(format!("cannot write to {}: {}", there.display(), std::io::Error::from(e)), &[]))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::super::tests::made;
    use super::super::{Directories, inspect};
    use super::*;
    use runner_core::ports::DataDir;

    #[test]
    fn dangerous_directories_are_refused() {
        let message = |path: &Path| guard(path).unwrap_err().message;
        assert_eq!(message(Path::new("/")), "/ cannot be a data directory".into());
        assert_eq!(message(Path::new("/var/lib")), "/var/lib cannot be a data directory".into());
        assert_eq!(message(Path::new("/a/..")), "/a/.. cannot be a data directory".into());
        if let Some(home) = std::env::var_os("HOME") {
            assert!(guard(&normal(Path::new(&home))).is_err());
        }
        let (above, dir) = made(&["a"]);
        assert_eq!(guard(&dir), Ok(()));
        let link = normal(&above.path().join("link"));
        symlink(&dir, &link).unwrap();
        assert!(message(&link).plain().ends_with("is a symbolic link"));
        assert!(matches!(inspect(&Directories::of(&link)).unwrap(), DataDir::Foreign { what } if what == "a symbolic link"));
        assert!(message(&dir.join("a")).plain().ends_with("is not a directory"));
    }

    #[test]
    fn a_link_is_followed_if_only_administrators_can_change_it() {
        let (above, dir) = made(&[]);
        let link = normal(&above.path().join("link"));
        symlink(&dir, &link).unwrap();
        assert_eq!(target(&link, |_| true), Some(dir.clone()));
        assert_eq!(target(&dir, |_| true), None);
        // A link on the way to a link, in a folder that is not safe.
        let between = normal(&above.path().join("open"));
        fs::create_dir(&between).unwrap();
        symlink(&dir, between.join("next")).unwrap();
        let chain = normal(&above.path().join("chain"));
        symlink("open/next", &chain).unwrap();
        let open = fs::metadata(&between).unwrap().ino();
        assert_eq!(target(&chain, |_| true), Some(dir.clone()));
        assert_eq!(target(&chain, |folder| folder.ino() != open), None);
        for (mode, safe) in [(0o755, true), (0o775, false), (0o777, false)] {
            fs::set_permissions(&between, fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(is_safe(&fs::metadata(&between).unwrap()), safe, "{mode:o}");
        }
        // Now a link in that folder is kept as it is.
        assert_eq!(resolved(&between.join("next")), between.join("next"));
    }

    #[test]
    fn another_users_directory_is_refused() {
        if rustix::process::geteuid().is_root() {
            // Many units run etcd as a user of its own.
            let (_above, dir) = made(&[]);
            std::os::unix::fs::chown(&dir, Some(12345), None).unwrap();
            assert_eq!(guard(&dir), Ok(()));
        } else {
            assert!(guard(Path::new("/proc/sys")).unwrap_err().message.plain().contains("belongs to user 0"));
        }
    }
}
