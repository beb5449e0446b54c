//! Remembers the version of this node's etcd program from one run to the next: to ask the program takes as long as all other
//! checks together.

use std::fs::{self, File, Metadata};
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use runner_core::owned::ours;
use runner_core::whole_file;
use rustix::fs::{FileType, Mode, OFlags, open};
use serde::{Deserialize, Serialize};

use super::version::EtcdVersion;

/// The most that is read of the file, in bytes. It holds one path and some numbers.
const LARGEST: u64 = 16 << 10;

/// The file that holds the version of the last program that was asked.
#[derive(Clone, Debug)]
pub(super) struct KnownVersion(PathBuf);

/// What was known about a program when it was asked. The time of the last change of its inode cannot be set, so another
/// program in its place is noticed.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    path: PathBuf,
    device: u64,
    inode: u64,
    size: u64,
    changed: (i64, i64),
    version: String,
}

impl KnownVersion {
    /// Uses this file, which need not exist.
    pub(super) fn at(file: PathBuf) -> Self {
        Self(file)
    }

    /// Returns the program's version, if it was asked before and has not changed since. Ignores a file that is a link, belongs
    /// to another user, or can be written by others.
    pub(super) fn read(&self, program: &Path) -> Option<EtcdVersion> {
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::RDONLY | OFlags::NONBLOCK;
        let file = File::from(open(&self.0, flags, Mode::empty()).ok()?);
        ours(&file, FileType::RegularFile).ok()?;
        let entry: Entry = serde_json::from_reader(file.take(LARGEST)).ok()?;
        let now = Entry::of(program, &fs::metadata(program).ok()?, entry.version.clone());
        (entry == now).then(|| entry.version.parse().ok())?
    }

    /// Remembers the version. `before` is the program's metadata from before it was asked. A script is not remembered, nor a
    /// link to a program of another name: what they start may change without them. If the file cannot be written, the
    /// program is asked again next time.
    pub(super) fn write(&self, program: &Path, before: &Metadata, version: &EtcdVersion) {
        let mut magic = [0; 4];
        let compiled = File::open(program).and_then(|mut file| file.read_exact(&mut magic)).is_ok() && magic == *b"\x7fELF";
        let itself = program.canonicalize().is_ok_and(|real| real.file_name() == program.file_name());
        let entry = Entry::of(program, before, version.to_string());
        let Some(folder) = self.0.parent().filter(|_| compiled && itself) else { return };
        let written =
            fs::create_dir_all(folder).and_then(|()| whole_file::write_private(&self.0, &serde_json::to_vec(&entry)?));
        if let Err(error) = written {
            tracing::debug!("the version of {} is not remembered: {error}", program.display());
        }
    }
}

impl Entry {
    fn of(program: &Path, file: &Metadata, version: String) -> Self {
        let changed = (file.ctime(), file.ctime_nsec());
        Self { path: program.to_owned(), device: file.dev(), inode: file.ino(), size: file.size(), changed, version }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_program_is_known_until_it_changes() {
        let folder = tempfile::tempdir().unwrap();
        let (program, file) = (folder.path().join("etcd"), folder.path().join("cache/etcd-version.json"));
        let (known, version) = (KnownVersion::at(file), "3.6.16".parse::<EtcdVersion>().unwrap());
        let remember = |content: &[u8]| {
            fs::write(&program, content).unwrap();
            known.write(&program, &fs::metadata(&program).unwrap(), &version);
        };
        remember(b"#!/bin/sh\nexec other-etcd\n");
        assert_eq!(known.read(&program), None, "a script may start another program");
        remember(b"\x7fELF one");
        assert_eq!(known.read(&program), Some(version.clone()));
        assert_eq!(known.read(&folder.path().join("other")), None);
        fs::set_permissions(&known.0, fs::Permissions::from_mode(0o666)).unwrap();
        assert_eq!(known.read(&program), None, "others can write it");
        let link = folder.path().join("etcd-of-a-version-manager");
        std::os::unix::fs::symlink(&program, &link).unwrap();
        known.write(&link, &fs::metadata(&link).unwrap(), &version);
        assert_eq!(known.read(&link), None, "it may choose what it starts by its name");
        fs::remove_file(&program).unwrap();
        fs::write(&program, b"\x7fELF two").unwrap();
        assert_eq!(known.read(&program), None, "it was replaced");
        fs::write(&known.0, b"garbage").unwrap();
        assert_eq!(known.read(&program), None);
    }
}
