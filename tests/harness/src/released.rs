//! Reads and writes the fixtures in `tests/released/`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use crate::repository;

/// The values that differ from one site to another, by what they mean.
pub type SiteValues = BTreeMap<String, String>;

/// Returns the folder of each release.
pub fn releases() -> Vec<PathBuf> {
    let folders: Vec<_> = list(&repository().join("tests/released")).into_iter().filter(|path| path.is_dir()).collect();
    assert!(folders.len() >= 2, "{folders:?}");
    folders
}

/// Returns the folder of each release that has this fixture. Panics if none has it.
pub fn list_releases_with(name: &str) -> Vec<PathBuf> {
    let found: Vec<_> = releases().into_iter().filter(|release| release.join(name).exists()).collect();
    assert!(!found.is_empty(), "no release has {name}");
    found
}

/// Returns the folder of the release that is being recorded.
pub fn release_folder() -> PathBuf {
    std::env::var_os("RECORD_INTO").expect("run tests/released/record.sh").into()
}

/// Returns the folder's entries, sorted.
pub fn list(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

/// Returns the file's text.
pub fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Writes a file with the modes that runner demands, which Git does not keep.
pub fn write_private(path: &Path, content: impl AsRef<[u8]>) {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
}

/// Copies a file, or a folder with its files, into `folder`. Returns the copy.
pub fn copy_into(source: &Path, folder: &Path) -> PathBuf {
    let copy = folder.join(source.file_name().unwrap());
    if source.is_dir() {
        for entry in list(source) {
            copy_into(&entry, &copy);
        }
    } else {
        write_private(&copy, fs::read(source).unwrap());
    }
    copy
}

/// Returns a recorded file with another site's paths, ports and ids.
pub fn relocate(file: &Path, values: &SiteValues) -> String {
    let recorded: SiteValues = serde_json::from_str(&read(&file.with_file_name("site.json"))).unwrap();
    // Two passes, because a new port may be another one of the old ports.
    let marked = recorded.iter().fold(read(file), |text, (key, old)| text.replace(old, &format!("<{key}>")));
    values.iter().fold(marked, |text, (key, new)| text.replace(&format!("<{key}>"), new))
}

/// Returns a journal's line with the checksum of its present text.
pub fn renew_checksum(line: &str) -> String {
    let (_, json) = line.split_once(' ').unwrap();
    format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes()))
}
