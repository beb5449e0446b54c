//! Reads what a recovery must know of a member's own database or of a snapshot: revision, origins, alarms and users.
//!
//! Source: etcd's `server/storage/schema/{bucket,alarm,auth,auth_users}.go`. The buckets are the same from 3.4 to 3.7.

use std::collections::BTreeMap;

use prost::Message;
use runner_core::cluster::history::ClusterHistory;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::Requirement;
use runner_core::cluster::stored_key::{KeyError, LaterKey, OWN_PREFIX};
use runner_core::cluster::{Alarm, AlarmKind, MemberId, stored_key};
use runner_core::diagnosis::{Origin, Position};

use super::bolt::{Database, Direction, ReadAt};
use super::contents::{ContentsError, entries};

/// A key of the bucket `alarm` (`etcdserverpb.AlarmMember`).
#[derive(Message)]
struct AlarmMember {
    #[prost(uint64, tag = "1")]
    member: u64,
    #[prost(int32, tag = "2")]
    kind: i32,
}

/// A value of the bucket `key` (`mvccpb.KeyValue`).
#[derive(Message)]
pub(super) struct KeyValue {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) key: Vec<u8>,
    #[prost(bytes = "vec", tag = "5")]
    pub(super) value: Vec<u8>,
}

/// The recoveries that a database has gone through.
pub enum Recoveries {
    /// Their records, the oldest first.
    Known(Vec<Origin>),
    /// A later release has recorded one of them.
    Later(LaterKey),
}

/// Returns the recoveries that the data has gone through. Reads the whole file.
pub fn read_origins<F: ReadAt + ?Sized>(file: &F) -> Result<Recoveries, ContentsError> {
    let database = Database::open(file)?.allow_large_pages();
    let keys = database.bucket(b"key")?.ok_or(ContentsError::Missing("bucket `key`"))?;
    let (mut origins, mut later_keys, mut is_whole) = (Vec::new(), Vec::new(), true);
    database.visit(&keys, Direction::Ascending, &mut |_, value| {
        let pair = KeyValue::decode(value).ok();
        is_whole = pair.is_some();
        let pair = pair.filter(|pair| pair.key.starts_with(Origin::KEY_PREFIX.as_bytes()));
        match pair.map(|pair| stored_key::decode(&pair.key, &pair.value)) {
            Some(Ok(origin)) => origins.push(origin),
            Some(Err(KeyError::Later(key))) => later_keys.push(key),
            Some(Err(KeyError::Damaged)) | None => {}
        }
        is_whole
    })?;
    if !is_whole {
        return Err(ContentsError::Malformed("keys"));
    }
    Ok(later_keys.into_iter().next().map_or(Recoveries::Known(origins), Recoveries::Later))
}

/// Returns the keys in which the data keeps its rules. Reads the whole file.
pub fn read_policy_keys<F: ReadAt + ?Sized>(file: &F) -> Result<PolicyKeys, ContentsError> {
    let values =
        read_keys(file, |key| key.starts_with(PolicyKeys::PREFIX.as_bytes()) || key == Requirement::KEY.as_bytes())?;
    let keys = PolicyKeys { values, ..PolicyKeys::default() };
    Ok(keys)
}

/// Returns the cluster's history. Reads the whole file.
pub fn read_history<F: ReadAt + ?Sized>(file: &F) -> Result<ClusterHistory, ContentsError> {
    let values = read_keys(file, |key| key.starts_with(ClusterHistory::PREFIX.as_bytes()))?;
    Ok(ClusterHistory::decode(values.iter().take(ClusterHistory::MAX_KEYS).map(|(key, value)| (&key[..], &value[..])), 0))
}

fn read_keys<F: ReadAt + ?Sized>(
    file: &F,
    is_wanted: fn(&[u8]) -> bool,
) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, ContentsError> {
    let database = Database::open(file)?.allow_large_pages();
    let keys = database.bucket(b"key")?.ok_or(ContentsError::Missing("bucket `key`"))?;
    let mut found = BTreeMap::new();
    database.visit(&keys, Direction::Ascending, &mut |_, value| {
        // The entry of a deletion has no value.
        match KeyValue::decode(value).ok().filter(|pair| is_wanted(&pair.key)) {
            Some(pair) if pair.value.is_empty() => found.remove(&pair.key),
            Some(pair) => found.insert(pair.key, pair.value),
            None => None,
        };
        true
    })?;
    Ok(found)
}

/// Returns the raft term of the last entry, or `None` if the database lacks it, as in etcd 3.4.
pub fn read_term<F: ReadAt + ?Sized>(file: &F) -> Result<Option<u64>, ContentsError> {
    let database = Database::open(file)?;
    let meta = database.bucket(b"meta")?.ok_or(ContentsError::Missing("bucket `meta`"))?;
    Ok(database.get(&meta, b"term")?.and_then(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes))
}

/// Returns the revision of the keys, without an index.
pub fn read_position<F: ReadAt + ?Sized>(file: &F) -> Result<Position, ContentsError> {
    let database = Database::open(file)?.allow_large_pages();
    let keys = database.bucket(b"key")?.ok_or(ContentsError::Missing("bucket `key`"))?;
    let meta = database.bucket(b"meta")?.ok_or(ContentsError::Missing("bucket `meta`"))?;
    let (mut last, mut last_of_clients) = (None, None);
    database.visit(&keys, Direction::Descending, &mut |revision, value| {
        last.get_or_insert_with(|| revision.to_vec());
        let is_own = KeyValue::decode(value).is_ok_and(|pair| pair.key.starts_with(OWN_PREFIX.as_bytes()));
        last_of_clients = (!is_own).then(|| revision.to_vec());
        is_own
    })?;

    // A compaction can remove the last key, if that was a deletion (`restore`, server/storage/mvcc/kvstore.go).
    let compactions = [database.get(&meta, b"finishedCompactRev")?, database.get(&meta, b"scheduledCompactRev")?];
    let find_highest = |last: Option<Vec<u8>>| {
        compactions.iter().chain([&last]).flatten().try_fold(1, |highest: u64, bytes| {
            bytes
                .first_chunk()
                .map(|main| highest.max(u64::from_be_bytes(*main)))
                .ok_or(ContentsError::Malformed("revision"))
        })
    };
    let (revision, written) = (find_highest(last)?, find_highest(last_of_clients)?);
    Ok(Position { index: None, revision: Some(revision), own_revisions: revision.saturating_sub(written) })
}

/// Returns the alarms that are raised.
pub fn read_alarms<F: ReadAt + ?Sized>(file: &F) -> Result<Vec<Alarm>, ContentsError> {
    let keys = entries(&Database::open(file)?, b"alarm")?.into_iter().map(|(key, _)| key);
    keys.map(|key| {
        let alarm = AlarmMember::decode(key.as_slice()).map_err(|_| ContentsError::Malformed("alarms"))?;
        let kind = match alarm.kind {
            1 => AlarmKind::Nospace,
            2 => AlarmKind::Corrupt,
            _ => AlarmKind::Unknown,
        };
        Ok(Alarm { member: MemberId(alarm.member), kind })
    })
    .collect()
}

/// Returns the names of etcd's users, or `None` if etcd asks for no login.
pub fn read_users<F: ReadAt + ?Sized>(file: &F) -> Result<Option<Vec<String>>, ContentsError> {
    let database = Database::open(file)?;
    if !entries(&database, b"auth")?.iter().any(|(key, value)| key == b"authEnabled" && value[..] == [1]) {
        return Ok(None);
    }
    Ok(Some(entries(&database, b"authUsers")?.iter().map(|(name, _)| String::from_utf8_lossy(name).into_owned()).collect()))
}
