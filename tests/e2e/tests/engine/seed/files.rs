//! Tests of the files that a member begins with: they are byte for byte what etcd's own packages write, and real etcd
//! starts from them, even if the writing was cut off.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use etcd_client::{Client, Compare, CompareOp, GetOptions, MemberAddOptions, PutOptions, Txn, TxnOp};
use runner_core::cluster::MemberId;
use runner_harness::{
    ClusterOptions, EtcdBinary, RealCluster, RealMember, SOON, Tls, eventually, log_tail, of_minor, reference,
};
use runner_seed::{Contents, Disk, DiskFile, Draft, LocalDisk, SeedError, UNFINISHED};
use serde_json::{Value, json};

use super::copied;

/// The minor versions whose members can begin with a copy.
const MINORS: [&str; 2] = ["3.6", "3.7"];

/// A number of removed members that is more than etcd's v2 store remembers, where each removal is an event.
const MANY: usize = 1010;

/// A disk that accepts this many changes and then no more, as if the runner had been killed at that point.
struct Cut {
    left: Arc<AtomicUsize>,
}

impl Cut {
    fn after(changes: usize) -> Self {
        Self { left: Arc::new(AtomicUsize::new(changes)) }
    }

    fn one_more(left: &AtomicUsize) -> io::Result<()> {
        let taken = left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
        taken.map(drop).map_err(|_| io::Error::other("the runner was killed"))
    }
}

impl Disk for Cut {
    fn make_folder(&self, path: &Path) -> io::Result<()> {
        Self::one_more(&self.left)?;
        LocalDisk.make_folder(path)
    }

    fn make_file(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Self::one_more(&self.left)?;
        Ok(Box::new(CutFile { left: self.left.clone(), file: LocalDisk.make_file(path)? }))
    }

    fn rename_folder(&self, from: &Path, to: &Path) -> io::Result<()> {
        Self::one_more(&self.left)?;
        LocalDisk.rename_folder(from, to)
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        Self::one_more(&self.left)?;
        LocalDisk.sync_folder(path)
    }

    fn remove_folder(&self, path: &Path) -> io::Result<bool> {
        LocalDisk.remove_folder(path)
    }
}

struct CutFile {
    left: Arc<AtomicUsize>,
    file: Box<dyn DiskFile>,
}

impl DiskFile for CutFile {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        Cut::one_more(&self.left)?;
        self.file.append(bytes)
    }

    fn cut(&mut self, length: u64) -> io::Result<()> {
        Cut::one_more(&self.left)?;
        self.file.cut(length)
    }

    fn reserve(&mut self, length: u64) -> io::Result<()> {
        Cut::one_more(&self.left)?;
        self.file.reserve(length)
    }

    fn sync(&mut self) -> io::Result<()> {
        Cut::one_more(&self.left)?;
        self.file.sync()
    }
}

/// Writes the data directory of this member.
fn write(disk: Arc<dyn Disk>, data_dir: &Path, database: &[u8], member: u64, cluster: u64) -> io::Result<()> {
    let mut draft = Draft::begin(disk, data_dir)?;
    for piece in database.chunks(1 << 20) {
        draft.append(piece)?;
    }
    let contents = Contents::read(database).expect("it is sound");
    let prepared = draft.copied(database.len() as u64)?.prepare(contents)?;
    prepared.finish(MemberId(member), cluster).map_err(|error| match error {
        SeedError::Disk(error) => error,
        other => panic!("it was added after the copy: {other}"),
    })
}

fn new_folder(cluster: &RealCluster, name: &str) -> PathBuf {
    let path = cluster.scratch.join(name);
    std::fs::create_dir_all(&path).expect("the folder can be made");
    path
}

/// Runs the `reference` program of this version with these arguments, and returns its output.
fn asked(etcd: &EtcdBinary, arguments: &[&str]) -> String {
    let answer = Command::new(reference(&etcd.minor())).args(arguments).output().expect("it runs");
    assert!(answer.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&answer.stderr));
    String::from_utf8(answer.stdout).expect("text")
}

/// Returns a member's files, except its database, with their names and sorted by them.
fn files(data_dir: &Path) -> Vec<(String, Vec<u8>)> {
    let mut found = Vec::new();
    for folder in ["member/snap", "member/wal"] {
        for entry in data_dir.join(folder).read_dir().expect("it is there").flatten() {
            let name = entry.file_name().into_string().expect("a name");
            // etcd allocates the next file of its log in advance, under a name that ends in `.tmp`.
            if name != "db" && !name.ends_with(".tmp") {
                found.push((format!("{folder}/{name}"), std::fs::read(entry.path()).expect("it can be read")));
            }
        }
    }
    found.sort();
    found
}

/// Writes the files of a member with runner and with etcd's own packages, and asserts that they are the same.
async fn compare(cluster: &RealCluster, etcd: &EtcdBinary, what: &str) {
    let mut client = cluster.client().await;
    let database = copied(&mut client).await;
    let cluster_id = client.status().await.expect("it answers").header().expect("a header").cluster_id();
    let member = 0x0123_4567_89ab_cdef;
    let ours = new_folder(cluster, &format!("ours-{what}"));
    write(Arc::new(LocalDisk), &ours, &database, member, cluster_id).expect("the disk takes it");
    assert!(!ours.join(UNFINISHED).exists());
    assert_eq!(std::fs::read(ours.join("member/snap/db")).expect("it is there"), database);
    // Only the owner may read the files, because the database contains every Secret of the cluster.
    let mode = |name: &str| std::fs::metadata(ours.join(name)).expect("it is there").permissions().mode() & 0o777;
    assert_eq!(["member", "member/snap", "member/wal"].map(mode), [0o700; 3]);
    for (name, _) in files(&ours).into_iter().chain([("member/snap/db".to_owned(), Vec::new())]) {
        assert_eq!(mode(&name), 0o600, "{name}");
    }

    let theirs = new_folder(cluster, &format!("theirs-{what}"));
    // etcd opens the database for writing, so it gets its own copy.
    let copy = cluster.scratch.join(format!("db-{what}"));
    std::fs::write(&copy, &database).expect("there is room");
    let path = |path: &Path| path.display().to_string();
    asked(etcd, &["write", &path(&copy), &format!("{member:x}"), &format!("{cluster_id:x}"), &path(&theirs)]);
    let (ours_has, theirs_has) = (files(&ours), files(&theirs));
    let names =
        |files: &[(String, Vec<u8>)]| files.iter().map(|(name, bytes)| (name.clone(), bytes.len())).collect::<Vec<_>>();
    assert_eq!(names(&ours_has), names(&theirs_has), "{} {what}", etcd.version);
    for ((name, ours), (_, theirs)) in ours_has.iter().zip(&theirs_has) {
        let from = ours.iter().zip(theirs).take_while(|(a, b)| a == b).count();
        let around =
            |bytes: &[u8]| String::from_utf8_lossy(&bytes[from.saturating_sub(60)..bytes.len().min(from + 60)]).into_owned();
        assert!(
            ours == theirs,
            "{} {what}: {name} differs from byte {from} on:\n{}\n{}",
            etcd.version,
            around(ours),
            around(theirs)
        );
    }

    let contents = Contents::read(database.as_slice()).expect("it is sound");
    let of = |learner: bool| {
        let mut ids: Vec<u64> = contents.members.iter().filter(|m| m.learner == learner).map(|m| m.id.0).collect();
        ids.sort_unstable();
        if ids.is_empty() { Value::Null } else { json!(ids) }
    };
    let read: Value = serde_json::from_str(&asked(etcd, &["read", &path(&ours)])).expect("JSON");
    let expected = json!({
        "member": member, "cluster": cluster_id, "term": contents.term, "vote": 0, "commit": contents.index, "index": contents.index,
        "voters": of(false), "learners": of(true), "entries": 0, "membersOnly": true,
    });
    assert_eq!(read, expected, "{} {what}", etcd.version);
}

async fn add_learner(client: &mut Client, url: &str) -> u64 {
    let learner = MemberAddOptions::new().with_is_learner();
    let added = client.member_add([url], Some(learner)).await.expect("there is room for a learner");
    added.member().expect("a member").id()
}

#[tokio::test]
async fn they_are_what_etcd_itself_writes() {
    for minor in MINORS {
        let etcd = of_minor(minor);
        let cluster = super::cluster(&etcd).await;
        compare(&cluster, &etcd, "three-and-a-learner").await;
        // Replaces the learner by another one, whose URL has to be escaped in JSON.
        let mut client = cluster.client().await;
        let list = client.member_list().await.expect("it answers");
        let learner = list.members().iter().find(|m| m.is_learner()).expect("a learner").id();
        client.member_remove(learner).await.expect("it may go");
        add_learner(&mut client, "http://user:a&b@127.0.0.1:1").await;
        compare(&cluster, &etcd, "one-removed").await;
    }
}

/// The files are also the same for a member whose name has to be escaped in HTML and JSON, and after more removals than
/// the v2 store remembers.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn they_are_what_etcd_itself_writes_for_many() {
    for minor in MINORS {
        let etcd = of_minor(minor);
        // The test makes thousands of changes, and does not depend on whether they reach the disk.
        let extra = vec!["--unsafe-no-fsync".to_owned()];
        let cluster = RealCluster::with(ClusterOptions { members: 1, binary: etcd.clone(), tls: Tls::Off, extra }).await;
        let mut client = cluster.client().await;
        let mut member = RealMember::plan("<&\"\\é\u{2028}>", &etcd, cluster.scratch.path(), Tls::Off, &[]);
        let mut learner = add_learner(&mut client, &member.peer_url).await;
        start(&cluster, &mut member).await;
        compare(&cluster, &etcd, "published").await;
        member.kill();
        for port in 1..=MANY {
            client.member_remove(learner).await.expect("it may go");
            learner = add_learner(&mut client, &format!("http://127.0.0.1:{port}")).await;
        }
        compare(&cluster, &etcd, "many").await;
    }
}

/// Starts the member as a further one of this cluster, and waits until it serves.
async fn start(cluster: &RealCluster, member: &mut RealMember) {
    let mut list = cluster.initial_cluster();
    list.push((member.name.clone(), member.peer_url.clone()));
    member.bootstrap(&list, "existing");
    member.start();
    let (url, log) = (member.client_url.clone(), member.log.clone());
    let serves = async || {
        let mut client = Client::connect([&url], None).await.map_err(|e| e.to_string())?;
        let options = GetOptions::new().with_serializable();
        client.get("late", Some(options)).await.map(drop).map_err(|e| format!("{e}\n{}", log_tail(&log, 5)))
    };
    eventually("the member to serve", SOON, serves).await;
}

/// Writes some data of every kind: a key with a lease, a transaction, and revisions that are then compacted.
async fn furnish(client: &mut Client) {
    let lease = client.lease_grant(3600, None).await.expect("a lease").id();
    client.put("leased", "x", Some(PutOptions::new().with_lease(lease))).await.expect("it takes writes");
    for number in 0..200 {
        client.put(format!("key/{}", number % 20), vec![b'x'; 1024], None).await.expect("it takes writes");
    }
    let absent = Compare::version("made", CompareOp::Equal, 0);
    let txn = Txn::new().when([absent]).and_then([TxnOp::put("made", "here", None)]);
    let revision = client.txn(txn).await.expect("it takes writes").header().expect("a header").revision();
    client.compact(revision - 50, None).await.expect("it compacts");
}

/// Returns the names of a member's snapshots. There is one more for each snapshot that the leader has sent.
fn snapshots(member: &RealMember) -> Vec<String> {
    files(&member.data_dir).into_iter().map(|(name, _)| name).filter(|name| name.ends_with(".snap")).collect()
}

/// The writing is cut off after each change in turn. Either there is no member yet, or there is a complete one and etcd
/// starts from it.
#[tokio::test]
async fn a_runner_may_be_killed_at_every_write() {
    for minor in MINORS {
        let etcd = of_minor(minor);
        let extra = vec!["--feature-gates=InitialCorruptCheck=true".to_owned()];
        let options = ClusterOptions { members: 1, binary: etcd.clone(), tls: Tls::Off, extra: extra.clone() };
        let cluster = RealCluster::with(options).await;
        let mut client = cluster.client().await;
        furnish(&mut client).await;
        let cluster_id = client.status().await.expect("it answers").header().expect("a header").cluster_id();
        let (mut changes, mut started) = (0, 0);
        loop {
            let database = copied(&mut client).await;
            let mut member = RealMember::plan(&format!("n{changes}"), &etcd, cluster.scratch.path(), Tls::Off, &extra);
            // An id whose member was started once is not used again.
            let id = add_learner(&mut client, &member.peer_url).await;
            std::fs::create_dir_all(&member.data_dir).expect("the folder can be made");
            let written = write(Arc::new(Cut::after(changes)), &member.data_dir, &database, id, cluster_id);
            let there = member.data_dir.join("member").exists();
            assert!(there || written.is_err(), "{} after {changes} changes", etcd.version);
            if there {
                assert!(!member.data_dir.join(UNFINISHED).exists());
                client.put("late", format!("after {changes}"), None).await.expect("it takes writes");
                let before = snapshots(&member);
                start(&cluster, &mut member).await;
                caught_up(&member, &format!("after {changes}")).await;
                if written.is_ok() {
                    judge(&mut client, &member, id).await;
                }
                assert_eq!((snapshots(&member), before.len()), (before, 1), "the leader had nothing to send but its log");
                started += 1;
                if written.is_err() {
                    client.member_remove(id).await.expect("it may go");
                    member.kill();
                }
            } else {
                Draft::discard(&LocalDisk, &member.data_dir, false).expect("it goes");
                let left = member.data_dir.read_dir().expect("it is there").count();
                assert_eq!(left, 0, "{} after {changes} changes", etcd.version);
                client.member_remove(id).await.expect("it may go");
            }
            if written.is_ok() {
                break;
            }
            changes += 1;
        }
        // The member exists from the rename on, so etcd was started twice: without and with the sync that follows the
        // rename.
        assert_eq!(started, 2, "{} of {changes}", etcd.version);
        assert!(changes > 15, "{changes}");
    }
}

/// Waits until the member has this value, which was written after the copy and comes from the leader's log.
async fn caught_up(member: &RealMember, late: &str) {
    let has = async || {
        let mut own = Client::connect([&member.client_url], None).await.map_err(|e| e.to_string())?;
        let found = own.get("late", Some(GetOptions::new().with_serializable())).await.map_err(|e| e.to_string())?;
        let value = found.kvs().first().map(|pair| String::from_utf8_lossy(pair.value()).into_owned());
        if value.as_deref() == Some(late) { Ok(()) } else { Err(format!("it has {value:?}")) }
    };
    eventually("the member to catch up", SOON, has).await;
}

/// Promotes the member, and asserts that it serves as a voter and agrees with the others.
async fn judge(client: &mut Client, member: &RealMember, id: u64) {
    let promoted = async || {
        let mut client = client.clone();
        client.member_promote(id).await.map(drop).map_err(|error| error.to_string())
    };
    eventually("the promotion", SOON, promoted).await;
    let mut own = Client::connect([&member.client_url], None).await.expect("a URL");
    // This read is linearizable, and only a voter answers it. The promotion is answered once the leader has applied it;
    // a member that has not applied it yet still refuses as a learner.
    let serves = async || {
        let mut own = own.clone();
        own.get("late", None).await.map_err(|error| error.to_string())
    };
    let late = eventually("the new voter to serve", SOON, serves).await;
    assert!(!late.kvs().is_empty(), "what was written after the copy is there");
    let revision = late.header().expect("a header").revision();
    let (own_hash, hash) = (own.hash_kv(revision).await, client.hash_kv(revision).await);
    assert_eq!(own_hash.expect("a hash").hash(), hash.expect("a hash").hash());
    let (theirs, ours) = (client.member_list().await, own.member_list().await);
    assert_eq!(ours.expect("a list").members(), theirs.expect("a list").members());
    let version = own.status().await.expect("it answers").version().to_owned();
    assert_eq!(version, member.binary.version);
}
