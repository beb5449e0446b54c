//! Limits what a watcher's runs leave in the state folder.

use std::fs;

use runner_core::user_file;
use serde::Deserialize;

use super::MemberState;

/// How many runs that have changed nothing are kept. A learner that a plugin refuses for months makes one every ten minutes.
const MAX_IDLE_RUNS: usize = 100;

/// The size of all records and recordings that may be deleted.
const MAX_DISPOSABLE_BYTES: u64 = 64 << 20;

const MAX_RECORD_BYTES: u64 = 16 << 20;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Record {
    initiator: String,
    changed: bool,
    exit_status: u8,
}

impl MemberState {
    /// Deletes the oldest of the watchers' recordings, and the records of their runs that have changed nothing. A watcher takes no
    /// override. The files of a run whose record cannot be read stay, as it may be an operator's.
    pub fn prune_watcher_runs(&self) {
        let entries = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        let mut runs: Vec<_> =
            names.filter_map(|name| Some(name.strip_prefix("run-")?.strip_suffix(".json")?.to_owned())).collect();
        // The ids begin with the time.
        runs.sort();

        let (mut idle_runs, mut bytes) = (0, 0);
        for run in runs.iter().rev() {
            let content = user_file::read(&self.record_file(run), MAX_RECORD_BYTES).unwrap_or_default();
            let Some(record) = serde_json::from_slice::<Record>(&content).ok().filter(|it| it.initiator == "watcher") else {
                continue;
            };
            let is_idle = !record.changed && record.exit_status != 0;
            idle_runs += usize::from(is_idle);
            for file in is_idle.then(|| self.record_file(run)).into_iter().chain([self.recording_file(run)]) {
                let size = file.metadata().map_or(0, |metadata| metadata.len());
                if bytes + size > MAX_DISPOSABLE_BYTES || (is_idle && idle_runs > MAX_IDLE_RUNS) {
                    let _ = fs::remove_file(file);
                } else {
                    bytes += size;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_watchers_idle_runs_go_by_number_and_its_recordings_by_size() {
        let folder = tempfile::tempdir().unwrap();
        let state = MemberState { folder: folder.path().to_owned() };
        let write = |run: &str, initiator: &str, changed: bool, megabytes: u64| {
            let record =
                serde_json::json!({"initiator": initiator, "changed": changed, "exitStatus": if changed { 0 } else { 11 }});
            fs::write(state.record_file(run), record.to_string()).unwrap();
            fs::File::create(state.recording_file(run)).unwrap().set_len(megabytes << 20).unwrap();
        };
        write("000", "operator", false, 100);
        write("001", "watcher", true, 1);
        fs::write(state.record_file("002"), r#"{"changed": false}"#).unwrap();
        (100..220).for_each(|run| write(&run.to_string(), "watcher", false, 1));

        state.prune_watcher_runs();

        let has_record = |run: &str| state.record_file(run).exists();
        let has_recording = |run: &str| state.recording_file(run).exists();
        assert_eq!(["000", "001", "002", "119", "120"].map(has_record), [true, true, true, false, true]);
        assert_eq!(["000", "001", "156", "157"].map(has_recording), [true, false, false, true]);
    }
}
