//! Reads what a database says about itself: its index, its members and its cluster's version.
//!
//! The bucket `meta` has the key `consistent_index` (8 bytes, big-endian). The buckets `members` and `members_removed` contain
//! the members by their ids in hex, the first with JSON values, and `cluster` contains `clusterVersion`.
//! Source: etcd's `storage/schema/{bucket,cindex,membership}.go` of 3.6 and 3.7, in 3.5 `mvcc/buckets`, `etcdserver/cindex` and
//! `api/membership`.

use std::collections::BTreeSet;

use serde::Deserialize;

use super::bolt::{BoltError, Database, Pair, ReadAt};
use runner_core::cluster::{Member, MemberId, Version};

/// Why a database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ContentsError {
    /// The file cannot be read as a database.
    #[error(transparent)]
    Database(#[from] BoltError),
    /// Something is missing: the database is from another version of etcd, or not from etcd.
    #[error("the database has no {0}: it is not from etcd 3.5 or newer")]
    Missing(&'static str),
    /// Something exists but cannot be read.
    #[error("the database's {0} cannot be read")]
    Malformed(&'static str),
    /// A member is stored under another member's id.
    #[error("the database contradicts itself: {0}")]
    Disagrees(String),
}

/// A member, as etcd writes it (`membership.Member`).
#[derive(Deserialize)]
struct Written {
    id: u64,
    #[serde(rename = "peerURLs", default)]
    peer_urls: Option<Vec<String>>,
    #[serde(rename = "isLearner", default)]
    learner: bool,
    #[serde(default)]
    name: String,
    #[serde(rename = "clientURLs", default)]
    client_urls: Option<Vec<String>>,
}

/// Reads only the members, also from a member's own database and from one of etcd 3.4.
///
/// # Errors
///
/// Fails if the file is not a database, or is damaged.
pub fn read_members<F: ReadAt + ?Sized>(file: &F) -> Result<Vec<Member>, ContentsError> {
    members(&Database::open(file)?)
}

/// Reads only the ids of the removed members, from the same files as [`read_members`].
///
/// # Errors
///
/// Fails if the file is not a database, or is damaged.
pub fn read_removed<F: ReadAt + ?Sized>(file: &F) -> Result<BTreeSet<MemberId>, ContentsError> {
    removed(&Database::open(file)?)
}

/// Reads only the index, from the same files as [`read_members`]. Zero if etcd has not written one yet.
///
/// # Errors
///
/// Fails if the file is not an etcd database, or is damaged.
pub fn read_index<F: ReadAt + ?Sized>(file: &F) -> Result<u64, ContentsError> {
    let database = Database::open(file)?;
    let meta = database.bucket(b"meta")?.ok_or(ContentsError::Missing("bucket `meta`"))?;
    let Some(value) = database.get(&meta, b"consistent_index")? else { return Ok(0) };
    value.as_slice().try_into().map(u64::from_be_bytes).map_err(|_| ContentsError::Malformed("index"))
}

/// Reads only the cluster's version, from the same files as [`read_members`].
///
/// # Errors
///
/// Fails if the file is not a database, or is damaged.
pub fn read_cluster_version<F: ReadAt + ?Sized>(file: &F) -> Result<Option<Version>, ContentsError> {
    let database = Database::open(file)?;
    let Some(cluster) = database.bucket(b"cluster")? else { return Ok(None) };
    version(database.get(&cluster, b"clusterVersion")?, "cluster version")
}

pub(super) fn entries<F: ReadAt + ?Sized>(database: &Database<'_, F>, name: &[u8]) -> Result<Vec<Pair>, BoltError> {
    database.bucket(name)?.map_or_else(|| Ok(Vec::new()), |bucket| database.entries(&bucket))
}

fn members<F: ReadAt + ?Sized>(database: &Database<'_, F>) -> Result<Vec<Member>, ContentsError> {
    let read = |(key, value): Pair| {
        let malformed = ContentsError::Malformed("member list");
        let Some(id) = id(&key) else { return Err(malformed) };
        let Ok(written) = serde_json::from_slice::<Written>(&value) else { return Err(malformed) };
        if written.id != id.0 {
            return Err(ContentsError::Disagrees(format!("member {id} is recorded as member {:x}", written.id)));
        }
        if id.0 == 0 || written.peer_urls.as_ref().is_none_or(Vec::is_empty) {
            return Err(malformed);
        }
        Ok(Member {
            id,
            name: written.name,
            peer_urls: written.peer_urls.unwrap_or_default(),
            client_urls: written.client_urls.unwrap_or_default(),
            learner: written.learner,
        })
    };
    entries(database, b"members")?.into_iter().map(read).collect()
}

pub(super) fn removed<F: ReadAt + ?Sized>(database: &Database<'_, F>) -> Result<BTreeSet<MemberId>, ContentsError> {
    let keys = entries(database, b"members_removed")?.into_iter().map(|(key, _)| key);
    keys.map(|key| id(&key).ok_or(ContentsError::Malformed("list of removed members"))).collect()
}

/// Parses an id as etcd writes it.
fn id(key: &[u8]) -> Option<MemberId> {
    let text = std::str::from_utf8(key).ok()?;
    let id: MemberId = text.parse().ok()?;
    // Only etcd's own spelling is accepted.
    (id.to_string() == text).then_some(id)
}

/// Parses a version of exactly three numbers. etcd writes no other versions, and exits if it cannot read one.
fn version(written: Option<Vec<u8>>, what: &'static str) -> Result<Option<Version>, ContentsError> {
    let Some(written) = written else { return Ok(None) };
    let text = String::from_utf8(written).unwrap_or_default();
    let version = Version::parse(&text).filter(|version| version.to_string() == text);
    version.map(Some).ok_or(ContentsError::Malformed(what))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::testing::{Entry, bucket_at, bucket_inside, file, leaf, plain, seal};
    use super::*;

    struct Scene {
        cluster: Vec<Entry>,
        meta: Vec<Entry>,
        members: Vec<Entry>,
        removed: Vec<Entry>,
    }

    /// Returns what etcd 3.6 writes for one voter and one learner.
    fn scene() -> Scene {
        let member =
            |id: u64, more: &str| plain(&format!("{id:x}"), format!(r#"{{"id":{id},"peerURLs":["http://h:2380"]{more}}}"#));
        Scene {
            cluster: vec![plain("clusterVersion", "3.6.0"), plain("downgrade", r#"{"target-version":"","enabled":false}"#)],
            meta: vec![
                plain("confState", r#"{"voters":[10],"learners":[11],"auto_leave":false}"#),
                plain("consistent_index", 77u64.to_be_bytes()),
                plain("storageVersion", "3.6.0"),
                plain("term", 3u64.to_be_bytes()),
            ],
            members: vec![member(10, r#","name":"m1","clientURLs":["http://h:2379"]"#), member(11, r#","isLearner":true"#)],
            removed: vec![plain("9f", "removed")],
        }
    }

    fn written(scene: &Scene) -> Vec<u8> {
        let cluster = bucket_inside("cluster", &scene.cluster);
        let pages = |bytes: &[u8]| bytes.len().div_ceil(super::super::testing::PAGE) as u64;
        let root = |members, meta, removed| {
            leaf(
                3,
                &[
                    cluster.clone(),
                    bucket_at("members", members),
                    bucket_at("members_removed", removed),
                    bucket_at("meta", meta),
                ],
            )
        };
        let first = 3 + pages(&root(0, 0, 0));
        let members = leaf(first, &scene.members);
        let second = first + pages(&members);
        let meta = leaf(second, &scene.meta);
        let third = second + pages(&meta);
        file(&[root(first, second, third), members, meta, leaf(third, &scene.removed)])
    }

    type Contents = (u64, Option<Version>, BTreeSet<MemberId>, Vec<Member>);

    fn read(file: &[u8]) -> Result<Contents, ContentsError> {
        Ok((read_index(file)?, read_cluster_version(file)?, read_removed(file)?, read_members(file)?))
    }

    fn changed(change: impl FnOnce(&mut Scene)) -> String {
        let mut scene = scene();
        change(&mut scene);
        read(&written(&scene)).expect_err("it is not to be believed").to_string()
    }

    #[test]
    fn it_says_how_far_it_goes_and_whose_it_is() {
        let (index, version, removed, members) = read(&written(&scene())).unwrap();
        assert_eq!((index, version), (77, Version::parse("3.6.0")));
        assert_eq!(removed, BTreeSet::from([MemberId(0x9f)]));
        let [voter, learner] = members.as_slice() else { panic!("{members:?}") };
        assert_eq!((voter.id, voter.name.as_str(), voter.learner), (MemberId(10), "m1", false));
        assert_eq!((voter.peer_urls.len(), voter.client_urls.len()), (1, 1));
        assert_eq!((learner.id, learner.name.as_str(), learner.learner), (MemberId(11), "", true));
    }

    #[test]
    fn what_cannot_be_read_is_named() {
        let messages = [
            changed(|s| s.meta[1].1 = vec![0; 7]),
            changed(|s| s.cluster[0].1 = b"3.6.0-rc.1".to_vec()),
            changed(|s| s.members[0].1 = br#"{"id":10,"peerURLs":null}"#.to_vec()),
            changed(|s| s.members[0].1 = br#"{"id":12,"peerURLs":null}"#.to_vec()),
            changed(|s| s.members[1].0 = b"B".to_vec()),
            changed(|s| s.removed[0].0 = b"09f".to_vec()),
        ];
        insta::assert_snapshot!(messages.join("\n"), @r"
        the database's index cannot be read
        the database's cluster version cannot be read
        the database's member list cannot be read
        the database contradicts itself: member a is recorded as member c
        the database is damaged at page 4: its keys are not in order
        the database's list of removed members cannot be read
        ");
    }

    proptest! {
        #[test]
        fn damage_is_answered(changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4)) {
            let mut file = written(&scene());
            for (at, byte) in changes {
                let at = at.index(file.len());
                file[at] = byte;
            }
            seal(&mut file);
            let _ = read(&file);
        }
    }
}
