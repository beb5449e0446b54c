//! Drop-ins that change runner's unit: an operator's, or those that are left from an earlier unit of the same name.

use std::fs;
use std::path::{Path, PathBuf};

use super::systemctl;
use crate::installation::{OwnFile, quote};
use runner_core::Finding;
use runner_core::code::Code;

/// The drop-ins that may choose etcd's data directory.
#[derive(Default)]
pub(super) struct DataSettings {
    /// The last one that replaces the command. A drop-in that cannot be read may do that, and has no text here.
    pub(super) command: Option<OwnFile>,
    /// Those that name a data directory in a variable, which any command may use. They have only their variables here.
    pub(super) variables: Vec<OwnFile>,
}

impl DataSettings {
    pub(super) async fn read(unit: &str) -> Self {
        Self::of_files(list(unit).await)
    }

    fn of_files(paths: Vec<PathBuf>) -> Self {
        let mut settings = Self::default();
        for path in paths {
            let bytes = fs::read(&path);
            let file = OwnFile { text: String::from_utf8_lossy(bytes.as_deref().unwrap_or_default()).into_owned(), path };
            let text = list_values(&file, "Environment").iter().flat_map(|value| ["Environment=", value, "\n"]).collect();
            settings.variables.extend(Some(OwnFile { path: file.path.clone(), text }).filter(names_data_dir));
            if bytes.is_err() || !list_values(&file, "ExecStart").is_empty() {
                settings.command = Some(file);
            }
        }
        settings
    }
}

pub(super) fn names_data_dir(file: &OwnFile) -> bool {
    !list_data_flags(file).is_empty()
}

/// Whether the file names this data directory and no other. Of two such flags, etcd obeys the last without a word.
pub(super) fn uses_only(file: &OwnFile, data_dir: &Path) -> bool {
    let is_own = |text| OwnFile { path: PathBuf::new(), text }.uses(data_dir);
    file.uses(data_dir) && list_data_flags(file).into_iter().all(is_own)
}

/// Lists each `--data-dir` in etcd's command or in a variable, with the text up to the next one. Another program's flag, as in
/// `ExecStartPre=`, does not count.
fn list_data_flags(file: &OwnFile) -> Vec<String> {
    let mut flags = Vec::new();
    for mut value in ["ExecStart", "Environment"].iter().flat_map(|key| list_values(file, key)) {
        let mut starts = Vec::from_iter(value.match_indices("-data-dir").map(|(start, _)| start));
        // A path may have the same letters.
        starts.retain(|start| !value[..*start].ends_with(char::is_alphanumeric));
        flags.extend(starts.into_iter().rev().map(|start| value.split_off(start)));
    }
    flags
}

/// Lists the values of one key, each with the lines that continue it.
fn list_values(file: &OwnFile, key: &str) -> Vec<String> {
    let joined = Vec::from_iter(file.list_settings()).join("\n").replace("\\\n", " ");
    let pairs = joined.lines().filter_map(|line| line.split_once('='));
    pairs.filter(|(its, _)| its.trim() == key).map(|(_, value)| value.to_owned()).collect()
}

/// Returns the unit's drop-ins in the order in which systemd applies them, also if the unit does not exist.
pub(crate) async fn list(unit: &str) -> Vec<PathBuf> {
    // The property `DropInPaths` is empty until the unit's own file exists.
    list_in(&systemctl::list_unit_folders().await.unwrap_or_default(), unit)
}

/// Returns the text of each drop-in that the unit with this name will have. The name lacks `.service`.
pub async fn read_drop_ins(name: &str) -> Vec<String> {
    list(&format!("{name}.service")).await.iter().flat_map(fs::read_to_string).collect()
}

/// systemd orders drop-ins by their names. Of two with one name, it reads only that in the earlier folder.
fn list_in(folders: &[PathBuf], unit: &str) -> Vec<PathBuf> {
    let entries = folders.iter().filter_map(|folder| fs::read_dir(folder.join(format!("{unit}.d"))).ok()).flatten();
    let is_drop_in = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "conf");
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).filter(is_drop_in).collect();
    files.sort_by(|one, other| one.file_name().cmp(&other.file_name()));
    files.dedup_by(|later, earlier| later.file_name() == earlier.file_name());
    files
}

/// Warns of the unit's drop-ins. They are no error: an operator may have prepared them.
pub(super) async fn check(unit: &str) -> Option<Finding> {
    let files: Vec<_> = list(unit).await.iter().map(|path| quote(path)).collect();
    (!files.is_empty()).then(|| {
        Finding::warning(Code::UnitHasDropIns, format!("systemd will change runner's {unit} by {}", files.join(", ")))
            .with_remedy("if these drop-ins were not written for this member, remove them or pass another --unit-name")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_command_counts_and_so_does_every_variable() {
        let top = tempfile::tempdir().unwrap();
        let folders = ["run", "lib"].map(|name| top.path().join(name));
        let locate = |folder: usize, name: &str| folders[folder].join("etcd.service.d").join(name);
        let write = |folder, name, line: &str| {
            fs::create_dir_all(locate(folder, "")).unwrap();
            fs::write(locate(folder, name), format!("[Service]\n{line}\n")).unwrap();
        };
        let read = || {
            let DataSettings { command, variables } = DataSettings::of_files(list_in(&folders, "etcd.service"));
            (command.unwrap().path, Vec::from_iter(variables.into_iter().map(|file| file.path)))
        };
        write(0, "10.conf", "ExecStart=etcd --data-dir=/a");
        write(0, "15.conf", "ExecStart=etcd\nEnvironment=EARLY=--data-dir=/c");
        write(0, "20.conf", "Environment=NAME=a \\\n  MORE=--data-dir=/b");
        write(0, "25.conf", "ExecStartPre=backup --data-dir /backup");
        write(1, "30.conf", "ExecStart=etcd $MORE");
        write(0, "40.conf", "Nice=-5");
        write(1, "40.conf", "ExecStart=etcd --data-dir=/hidden");
        assert_eq!(read(), (locate(1, "30.conf"), vec![locate(0, "15.conf"), locate(0, "20.conf")]));

        std::os::unix::fs::symlink("/not/mounted", locate(0, "50.conf")).unwrap();
        assert_eq!(read().0, locate(0, "50.conf"));
    }

    #[test]
    fn every_flag_must_name_the_members_directory() {
        for (lines, is_own) in [
            ("ExecStart=\nExecStart=etcd --data-dir=/my-data-dir --name=a", true),
            ("ExecStart=etcd --data-dir /my-data-dir --data-dir=/my-data-dir", true),
            ("ExecStartPre=backup --data-dir=/b\nExecStart=etcd --data-dir=/my-data-dir", true),
            ("ExecStart=etcd --data-dir=/my-data-dir \\\n  --data-dir=/b", false),
            ("ExecStart=etcd --data-dir=/my-data-dir $MORE\nEnvironment=MORE=--data-dir=/b", false),
            ("ExecStart=script", false),
        ] {
            let file = OwnFile { path: PathBuf::new(), text: format!("[Service]\n{lines}\n") };
            assert_eq!(uses_only(&file, Path::new("/my-data-dir")), is_own, "{lines}");
        }
    }
}
