//! The unit file and its environment file on disk: checks whether runner wrote them, writes them and removes them.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{ErrorKind, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::OFlags;

use super::unit::Files;
use crate::mark::{self, MARK};
use crate::{data_dir, refuse};
use runner_core::Problem;
use runner_core::ports::Identity;

/// systemd shows a unit's settings to every user anyway, and warns of a file that they cannot read.
const UNIT_MODE: u32 = 0o644;
/// An environment may hold secrets. systemd reads it as root.
const ENVIRONMENT_MODE: u32 = 0o600;

/// The paths of a unit's files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Paths {
    pub(super) unit: PathBuf,
    /// The environment file next to the unit, with runner's flags and the operator's variables.
    pub(super) environment: PathBuf,
}

impl Paths {
    /// Returns the paths for a unit of this name. Refuses a name that systemd would not accept.
    pub(super) fn of(dir: &Path, name: &str) -> Result<Self, Problem> {
        let usable = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        if name.is_empty() || name.starts_with('.') || name.len() > 200 || !name.chars().all(usable) {
            let hint = "use letters, digits, `-`, `_` and `.`; `.service` is added";
            return Err(refuse(format!("{name:?} is not a valid unit name"), &[hint]));
        }
        Ok(Self { unit: dir.join(format!("{name}.service")), environment: dir.join(format!("{name}.env")) })
    }

    /// Refuses files at these paths that runner did not write, and a folder to which runner cannot write.
    pub(super) fn check(&self) -> Result<(), Problem> {
        let folder = self.unit.parent().unwrap_or(Path::new("/"));
        if !folder.is_dir() {
            let hint = "systemd reads units from /etc/systemd/system; set --unit-dir only if yours are elsewhere";
            return Err(refuse(format!("the directory {} does not exist", folder.display()), &[hint]));
        }
        data_dir::writable(folder)?;
        for path in [&self.unit, &self.environment] {
            ours(path)?;
        }
        Ok(())
    }

    /// Returns when runner wrote the unit, or `None` if there is no unit that runner wrote.
    pub(super) fn since(&self) -> Option<SystemTime> {
        ours(&self.unit).ok().flatten()
    }

    /// Returns the member in the unit's first line. `None` if there is no unit that runner wrote, or if the line has no
    /// ids.
    pub(super) fn identity(&self) -> Option<Identity> {
        self.since()?;
        mark::identity(&fs::read_to_string(&self.unit).ok()?)
    }

    /// Writes both files, each completely or not at all.
    pub(super) fn write(&self, files: &Files) -> Result<(), Problem> {
        // The environment file comes first, because systemd does not start the unit without it.
        place(&self.environment, &files.environment, ENVIRONMENT_MODE)?;
        place(&self.unit, &files.unit, UNIT_MODE)
    }

    /// Writes those of the files that differ. The others keep their mode and their time.
    pub(super) fn update(&self, files: &Files) -> Result<(), Problem> {
        let both = [(&self.environment, &files.environment, ENVIRONMENT_MODE), (&self.unit, &files.unit, UNIT_MODE)];
        for (path, text, mode) in both {
            if read_own(path)?.as_ref() != Some(text) {
                place(path, text, mode)?;
            }
        }
        Ok(())
    }

    /// Removes both files. Succeeds if they do not exist, and refuses a file that runner did not write.
    pub(super) fn remove(&self) -> Result<(), Problem> {
        for path in [&self.unit, &self.environment] {
            if ours(path)?.is_some() {
                fs::remove_file(path).map_err(|e| refuse(format!("cannot remove {}: {e}", path.display()), &[]))?;
            }
        }
        Ok(())
    }
}

/// Returns the file's text, or `None` if it does not exist. Refuses a file that runner did not write.
pub(super) fn read_own(path: &Path) -> Result<Option<String>, Problem> {
    let read = |_| fs::read_to_string(path).map_err(|e| refuse(format!("cannot read {}: {e}", path.display()), &[]));
    ours(path)?.map(read).transpose()
}

/// Returns when runner wrote the file, or `None` if it does not exist. Refuses a file that runner did not write. Does
/// not follow links.
fn ours(path: &Path) -> Result<Option<SystemTime>, Problem> {
    let name = path.display();
    let foreign = |what: &str| {
        let hint = "choose another unit name with --unit-name, or remove the file if nothing needs it";
        refuse(format!("{name} is {what}"), &[hint])
    };
    let cannot = |e: std::io::Error| refuse(format!("cannot read {name}: {e}"), &[]);
    let found = match path.symlink_metadata() {
        Ok(found) => found,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(cannot(error)),
    };
    if !found.is_file() {
        return Err(foreign("a symbolic link or not a file"));
    }
    let mut options = OpenOptions::new();
    let file = options.read(true).custom_flags(OFlags::NOFOLLOW.bits() as i32).open(path).map_err(cannot)?;
    let mut begin = Vec::new();
    file.take(MARK.len() as u64).read_to_end(&mut begin).map_err(cannot)?;
    match begin == MARK.as_bytes() {
        true => found.modified().map(Some).map_err(cannot),
        false => Err(foreign("not written by runner")),
    }
}

/// Writes a file with this mode, whatever the umask. Unlike in `whole_file`, the draft has a fixed name, so that the next run
/// removes the draft of a killed one.
fn place(path: &Path, text: &str, mode: u32) -> Result<(), Problem> {
    let cannot = |e: std::io::Error| refuse(format!("cannot write {}: {e}", path.display()), &[]);
    let mut name = std::ffi::OsString::from(".");
    name.push(path.file_name().unwrap_or_default());
    // systemd ignores files whose names do not end like a unit's.
    name.push(".new");
    let unfinished = path.with_file_name(name);
    match fs::remove_file(&unfinished) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(cannot(error)),
        _ => {}
    }
    let write = || -> std::io::Result<()> {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&unfinished)?;
        file.set_permissions(Permissions::from_mode(mode))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&unfinished, path)?;
        path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    };
    write().map_err(|error| {
        let _ = fs::remove_file(&unfinished);
        cannot(error)
    })
}

#[cfg(test)]
mod tests {
    use runner_core::message;
    use runner_core::message::testing::Plain as _;
    use std::os::unix::fs::symlink;

    use super::*;

    fn files(text: &str) -> Files {
        Files { unit: format!("{MARK}{text}\n"), environment: format!("{MARK}{text}\n") }
    }

    #[test]
    fn both_are_written_replaced_and_removed() {
        let folder = tempfile::tempdir().unwrap();
        let paths = Paths::of(folder.path(), "etcd").unwrap();
        paths.check().unwrap();
        assert_eq!(paths.since(), None);
        paths.write(&files("n1")).unwrap();
        paths.write(&files("n2")).unwrap();
        assert!(paths.since().is_some());
        let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(&paths.unit), mode(&paths.environment)), (0o644, 0o600));
        assert_eq!(fs::read_to_string(&paths.unit).unwrap(), format!("{MARK}n2\n"));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
        paths.remove().unwrap();
        paths.remove().unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn what_somebody_else_wrote_is_refused_and_stays() {
        let folder = tempfile::tempdir().unwrap();
        let paths = Paths::of(folder.path(), "etcd").unwrap();
        fs::write(&paths.unit, "[Service]\n").unwrap();
        let said = format!("{} is not written by runner", paths.unit.display());
        assert_eq!(paths.check().unwrap_err().message.plain(), said);
        assert_eq!(paths.remove().unwrap_err().message.plain(), said);
        fs::remove_file(&paths.unit).unwrap();
        symlink("/elsewhere", &paths.environment).unwrap();
        assert!(paths.check().unwrap_err().message.plain().ends_with("is a symbolic link or not a file"));
        assert_eq!(
            Paths::of(&folder.path().join("no"), "etcd").unwrap().check().unwrap_err().message,
            message!("the directory {}/no does not exist", folder.path().display())
        );
        for name in ["", ".hidden", "a/b", "a b", "../x"] {
            assert!(Paths::of(folder.path(), name).is_err(), "{name}");
        }
    }
}
