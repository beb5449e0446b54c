//! Lists the keys of etcd's v2 API. They are in no database, only in the newest `.snap` file and in the log after it.
//!
//! Source: `v2_server.go` and `api/v2store` in `server/etcdserver` of etcd 3.5.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::BufReader;
use std::path::{Path, PathBuf};

use prost::Message;
use serde::Deserialize;

use super::kind;
use super::writes::{Entry, read_record};

/// Clients' keys are below this path of the store. etcd keeps its members below `/0`.
const KEYS_PREFIX: &str = "/1/";

/// A `.snap` file (`snappb.Snapshot`).
#[derive(Message)]
struct SnapFile {
    #[prost(message, tag = "2")]
    snapshot: Option<Snapshot>,
}

/// `raftpb.Snapshot`
#[derive(Message)]
struct Snapshot {
    /// The store, as JSON.
    #[prost(bytes = "vec", tag = "1")]
    store: Vec<u8>,
    #[prost(message, tag = "2")]
    metadata: Option<Metadata>,
}

/// `raftpb.SnapshotMetadata`
#[derive(Message)]
struct Metadata {
    #[prost(uint64, tag = "2")]
    index: u64,
}

/// `etcdserverpb.Request`
#[derive(Message)]
struct Request {
    #[prost(string, tag = "2")]
    method: String,
    #[prost(string, tag = "3")]
    path: String,
    #[prost(bool, tag = "5")]
    is_directory: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Store {
    root: Node,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Node {
    path: String,
    /// `None` for a key.
    children: Option<BTreeMap<String, Node>>,
}

impl Node {
    fn collect_keys(self, keys: &mut BTreeSet<String>) {
        match self.children {
            Some(children) => children.into_values().for_each(|child| child.collect_keys(keys)),
            None => drop(keys.insert(self.path)),
        }
    }
}

/// Returns the keys as clients name them. It skips what cannot be read, because etcd could not serve that either.
///
/// A key counts even if it has expired since the `.snap` file was written.
pub(crate) fn list_v2_keys(log_folder: &Path, snapshot_folder: &Path) -> BTreeSet<String> {
    let mut keys = BTreeSet::new();
    let mut applied = 0;
    if let Some((store, index)) = list_files(snapshot_folder, "snap").iter().rev().find_map(|path| read_store(path)) {
        store.root.collect_keys(&mut keys);
        applied = index;
    }
    for file in list_files(log_folder, "wal").iter().flat_map(File::open) {
        let mut reader = BufReader::new(file);
        while let Ok(Some(record)) = read_record(&mut reader) {
            if record.kind == kind::ENTRY
                && let Ok(entry) = Entry::decode(record.data.unwrap_or_default().as_slice())
                && entry.index > applied
                && let Ok(request) = Request::decode(entry.data.as_slice())
            {
                apply(request, &mut keys);
            }
        }
    }
    keys.iter().filter_map(|path| path.strip_prefix(KEYS_PREFIX)).map(|key| format!("/{key}")).collect()
}

fn apply(request: Request, keys: &mut BTreeSet<String>) {
    match request.method.as_str() {
        "PUT" | "POST" if !request.is_directory => drop(keys.insert(request.path)),
        "DELETE" => keys.retain(|key| !Path::new(key).starts_with(&request.path)),
        _ => {}
    }
}

/// Returns the store in a `.snap` file, and the index of the last entry that it includes.
fn read_store(path: &Path) -> Option<(Store, u64)> {
    let snapshot = SnapFile::decode(fs::read(path).ok()?.as_slice()).ok()?.snapshot?;
    Some((serde_json::from_slice(&snapshot.store).ok()?, snapshot.metadata?.index))
}

/// Returns the files with this extension, the oldest first.
fn list_files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files: Vec<_> = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    files.retain(|path| path.extension().is_some_and(|found| found == extension));
    files.sort();
    files
}
