//! Copies a member's database over etcd's own API, and turns it into the data with which the new member starts.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::receive::Transfer;
use super::source_watch::given_up;
use super::start_hold::StartHold;
use super::{Contents, ContentsError, Disk, Draft, Prepared, SeedError};
use runner_core::Problem;
use runner_core::cluster::{AlarmKind, Cluster, ClusterError, MemberStatus, Version, advice};
use runner_core::human;
use runner_core::pipeline::checks::{ample_room, least_room};
use runner_core::pipeline::{Comparison, Copied, CopyError, Identity, Seeder, Source, Tell};
use runner_etcd::EtcdCluster;
use runner_launch::{UNFINISHED, blocking, ensure, free_space};

/// How long to wait before a follower is asked again for a revision that it has not reached. etcd's default heartbeat
/// interval is 100 ms.
const BEHIND: Duration = Duration::from_millis(50);

/// The percentage of its quota at which the source's database ends a copy: a database that exceeds its quota accepts no
/// more writes.
const NEAR_QUOTA: u64 = 90;

/// Copies a database to one node's data directory.
pub struct Copier {
    cluster: Arc<EtcdCluster>,
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    /// The most bytes to copy per second, or `None` for no limit.
    rate: Option<u64>,
    numbers: AtomicU64,
    work: Arc<Mutex<Work>>,
}

/// The state of a copy on the disk. It is locked while the disk is in use: a copy that was given up may still have a
/// write in progress, and nothing may be removed during that.
struct Work {
    /// The number of the current copy. Remaining work of an earlier copy is skipped.
    number: u64,
    held: Held,
    /// How the previous copy contradicted itself, or `None` if it did not.
    contradiction: Option<String>,
}

enum Held {
    Nothing,
    Coming(Draft),
    Here(Prepared),
    /// The copy is complete, and the task puts it in place when etcd starts.
    AwaitingStart {
        prepared: Prepared,
        _task: AbortOnDropHandle<()>,
    },
}

impl Copier {
    /// Creates a copier for a member with this data directory. Touches nothing yet.
    pub fn new(cluster: Arc<EtcdCluster>, disk: Arc<dyn Disk>, data_dir: PathBuf, rate: Option<u64>) -> Self {
        let work = Arc::new(Mutex::new(Work { number: 0, held: Held::Nothing, contradiction: None }));
        Self { cluster, disk, data_dir, rate, numbers: AtomicU64::new(1), work }
    }

    /// Runs work on the disk outside the async runtime's threads, one piece at a time.
    async fn on_disk<T: Send + 'static>(
        &self,
        doing: impl FnOnce(&mut Work, &Arc<dyn Disk>, &Path) -> T + Send + 'static,
    ) -> T {
        let (work, disk, data_dir) = (Arc::clone(&self.work), Arc::clone(&self.disk), self.data_dir.clone());
        blocking(move || doing(&mut work.lock(), &disk, &data_dir)).await
    }

    /// Begins a copy that replaces any other, and returns its number.
    async fn begin(&self) -> Result<u64, CopyError> {
        let number = self.numbers.fetch_add(1, Ordering::Relaxed);
        let begun = self.on_disk(move |work, disk, data_dir| {
            work.turn_to(number).map_err(|error| failed(data_dir, &error))?;
            ensure(data_dir)?;
            let draft = Draft::discard(&**disk, data_dir, false).and_then(|_| Draft::begin(Arc::clone(disk), data_dir));
            work.held = Held::Coming(draft.map_err(|error| failed(data_dir, &error))?);
            Ok(number)
        });
        begun.await.map_err(|problem| CopyError { again: false, problem })
    }

    async fn write(&self, number: u64, bytes: Vec<u8>) -> Result<Vec<u8>, CopyError> {
        let written = self.on_disk(move |work, _, data_dir| {
            let written = work.coming(number).and_then(|draft| draft.append(&bytes));
            written.map(|()| bytes).map_err(|error| failed(data_dir, &error))
        });
        written.await.map_err(|problem| CopyError { again: false, problem })
    }

    /// Finishes the database after all of it has arrived. Returns once it is on the disk, with what it says about
    /// itself.
    async fn arrived(&self, number: u64, length: u64) -> Result<Contents, CopyError> {
        let read = self.on_disk(move |work, _, data_dir| {
            work.coming(number).map_err(|error| failed(data_dir, &error))?;
            let Held::Coming(draft) = std::mem::replace(&mut work.held, Held::Nothing) else {
                unreachable!("it was asked for above")
            };
            let opened = draft.copied(length).and_then(|drafted| Ok((File::open(drafted.database())?, drafted)));
            let (file, drafted) = opened.map_err(|error| failed(data_dir, &error))?;
            Ok(match Contents::read(&file) {
                Ok(contents) => {
                    work.held = Held::Here(drafted.prepare(contents.clone()).map_err(|error| failed(data_dir, &error))?);
                    Ok(contents)
                }
                Err(error) => Err(work.unusable(&error)),
            })
        });
        read.await.map_err(|problem| CopyError { again: false, problem })?
    }

    /// Receives the whole database, and returns its length. `before` is the source's status before the copy.
    async fn receive(&self, number: u64, source: &Source, before: &MemberStatus, tell: Tell<'_>) -> Result<u64, CopyError> {
        let transfer = Transfer::begin(&self.cluster, source).await?;
        // The copy's state is that of a moment between the two calls.
        if self.proven(source).await?.raft_term != before.raft_term {
            return Err(again("the cluster held an election as the copy began".to_owned()));
        }
        transfer.write_all(self.rate, |bytes| self.write(number, bytes), tell).await
    }

    /// Returns the source's status once it has applied an entry that was written for this purpose. Every entry before
    /// that one is then in its database with its own term, and is reflected in the term that the status reports. The
    /// reason is that etcd sets an entry's index and term in the database, then its term for the status, and answers
    /// for an entry only when it comes to that one (`apply` and `applyEntryNormal` in server/etcdserver/server.go). One
    /// call before the copy and one after it has begun bound the copy's last entry from below and from above: if both
    /// report the same term, it is that entry's term.
    async fn proven(&self, source: &Source) -> Result<MemberStatus, CopyError> {
        self.cluster.propose(&source.endpoint).await.map_err(|error| unreached(&error))?;
        let told = self.cluster.status_and_quota(&source.endpoint).await.map_err(|error| unreached(&error))?;
        judge(source, told, false)
    }
}

impl Work {
    /// Makes this the current copy, and drops what an earlier one has left. Fails if a newer one has begun: then this
    /// copy was given up while it waited for its turn.
    fn turn_to(&mut self, number: u64) -> io::Result<()> {
        if number < self.number {
            return Err(io::Error::other("the copy was given up"));
        }
        (self.number, self.held) = (number, Held::Nothing);
        Ok(())
    }

    /// Returns the unfinished copy with this number. Fails if it is no longer the current one.
    fn coming(&mut self, number: u64) -> io::Result<&mut Draft> {
        match &mut self.held {
            Held::Coming(draft) if self.number == number => Ok(draft),
            _ => Err(io::Error::other("the copy was given up")),
        }
    }

    /// Takes the copy, and writes the log that makes it this member's.
    fn complete(&mut self, whose: Identity, data_dir: &Path) -> Result<Prepared, Problem> {
        let Held::Here(mut prepared) = std::mem::replace(&mut self.held, Held::Nothing) else {
            return Err(Problem::new("there is no copy that the member can start from"));
        };
        match prepared.write_log(whose.member_id, whose.cluster_id) {
            Ok(()) => Ok(prepared),
            Err(SeedError::Disk(error)) => Err(failed(data_dir, &error)),
            Err(other) => Err(Problem::new(other.to_string())),
        }
    }

    /// Returns the error for a copy from which no member can start. A copy may contradict itself because a membership
    /// change is in progress, which is over a moment later, so it is tried again. If it contradicts itself in the same
    /// way as the previous copy, the cause is permanent.
    fn unusable(&mut self, error: &ContentsError) -> CopyError {
        let ContentsError::Disagrees(text) = error else {
            self.contradiction = None;
            return CopyError { again: false, problem: Problem::new(error.to_string()) };
        };
        match self.contradiction.replace(text.clone()) {
            Some(before) if before == *text => {
                let text = format!(
                    "{error}, and so did the previous copy; this happens if several voters were restored as one, for example, \
                     and lasts until the members change next"
                );
                CopyError { again: false, problem: Problem::new(text) }
            }
            _ => again(error.to_string()),
        }
    }
}

#[async_trait]
impl Seeder for Copier {
    async fn preflight(&self, bytes: u64) -> Result<(), Problem> {
        // The leader may still send its own database, which is stored next to the copy until it is complete.
        let needed = ample_room(bytes);
        let Some(room) = free_space(&self.data_dir).await.filter(|room| *room < needed) else { return Ok(()) };
        let text = format!(
            "{} are free for {}, but a copy needs {}: room for twice the database ({}) and for its log",
            human::bytes(room),
            self.data_dir.display(),
            human::bytes(needed),
            human::bytes(bytes)
        );
        let ways = "free some disk space, or choose another --data-dir";
        // Without a copy the database needs room, too.
        let last = if room < least_room(bytes) { "" } else { "; or join without a copy: --seed never" };
        Err(Problem::new(text).hint(format!("{ways}{last}")))
    }

    fn rate(&self) -> Option<u64> {
        self.rate
    }

    async fn copy(&self, source: &Source, tell: Tell<'_>) -> Result<Copied, CopyError> {
        let number = self.begin().await?;
        let before = self.proven(source).await?;
        let length = tokio::select! {
            biased;
            length = self.receive(number, source, &before, tell) => length?,
            error = given_up(&self.cluster, source, |status, quota| judge(source, (status, quota), true).map(drop)) => {
                return Err(error);
            }
        };
        let contents = self.arrived(number, length).await?;
        if contents.cluster_version.map(Version::line) != Version::parse(&before.version).map(Version::line) {
            let agreed = contents.cluster_version.map_or_else(|| "none".to_owned(), |version| version.to_string());
            let text = format!(
                "the cluster has agreed on version {agreed}, but {} runs {}: a copy needs both to be the same minor version",
                source.name, before.version
            );
            return Err(CopyError { again: false, problem: Problem::new(text).hint("finish the upgrade first") });
        }
        if contents.term != before.raft_term || contents.index < before.raft_applied_index {
            return Err(again(format!(
                "the copy is at term {} and index {}, but {} was at term {} and index {} before it",
                contents.term, contents.index, source.name, before.raft_term, before.raft_applied_index
            )));
        }
        Ok(Copied {
            source: source.id,
            index: contents.index,
            term: contents.term,
            members: contents.members,
            bytes: length,
        })
    }

    async fn finish(&self, whose: &Identity) -> Result<(), Problem> {
        let whose = *whose;
        self.on_disk(move |work, _, data_dir| {
            let prepared = work.complete(whose, data_dir)?;
            runner_launch::lift_seal(data_dir)?;
            prepared.put_in_place().map_err(|e| failed(data_dir, &e))
        })
        .await
    }

    async fn can_skip_initial_check(&self) -> bool {
        self.on_disk(|_, _, data_dir| StartHold::is_possible(data_dir)).await
    }

    async fn finish_at_start(&self, whose: &Identity) -> Result<(), Problem> {
        let whose = *whose;
        let shared = Arc::downgrade(&self.work);
        self.on_disk(move |work, _, data_dir| {
            let prepared = work.complete(whose, data_dir)?;
            runner_launch::lift_seal(data_dir)?;
            let hold = StartHold::take(data_dir).map_err(|error| failed(data_dir, &error))?;
            let task = tokio::spawn(put_in_place_at_start(hold, shared));
            work.held = Held::AwaitingStart { prepared, _task: AbortOnDropHandle::new(task) };
            Ok(())
        })
        .await
    }

    async fn read_kept_entries(&self, endpoint: &str) -> Option<u64> {
        self.cluster.read_kept_entries(endpoint).await
    }

    async fn compare(&self, own: &str, other: &str, at_most: Duration) -> Result<Comparison, ClusterError> {
        let began = Instant::now();
        // Asked on the peer port, because a learner refuses this on its client port.
        let ours = self.cluster.hash_by_peer(own).await?;
        if began.elapsed() > at_most {
            return Ok(Comparison::TooLong);
        }
        let revision = ours.hash_revision;
        // The other member gets more time: its data is less likely to be in memory than that of the member that has
        // just written it.
        let gives_up = Instant::now() + 4 * at_most;
        let theirs = loop {
            let Ok(answer) = tokio::time::timeout_at(gives_up, self.cluster.hash(other, revision)).await else {
                return Ok(Comparison::TooLong);
            };
            match answer {
                Ok(theirs) => break theirs,
                // A follower reaches the revision a moment later. It has read nothing for this answer (`hashByRev`,
                // server/storage/mvcc/kvstore.go).
                Err(error) if error.message.contains("future revision") && Instant::now() < gives_up => {
                    tokio::time::sleep(BEHIND).await;
                }
                Err(error) => return Err(error),
            }
        };
        Ok(match () {
            () if theirs.compact_revision != ours.compact_revision => {
                Comparison::Later("one of the two members was just compacted".to_owned())
            }
            () if theirs == ours => Comparison::Same { revision },
            () => Comparison::Differs { revision },
        })
    }

    async fn discard(&self, folder: bool) -> Result<bool, Problem> {
        let number = self.numbers.fetch_add(1, Ordering::Relaxed);
        self.on_disk(move |work, disk, data_dir| {
            work.turn_to(number).map_err(|error| failed(data_dir, &error))?;
            Draft::discard(&**disk, data_dir, folder)
                .map_err(|error| Problem::new(format!("cannot remove {}: {error}", data_dir.join(UNFINISHED).display())))
        })
        .await
    }
}

async fn put_in_place_at_start(mut hold: StartHold, work: Weak<Mutex<Work>>) {
    hold.wait_for_etcd().await;
    let Some(work) = work.upgrade() else { return };
    // Not awaited: taking the copy ends this task.
    tokio::task::spawn_blocking(move || {
        let mut work = work.lock();
        if matches!(work.held, Held::AwaitingStart { .. })
            && let Held::AwaitingStart { prepared, .. } = std::mem::replace(&mut work.held, Held::Nothing)
            && let Err(error) = prepared.put_in_place()
        {
            tracing::warn!("cannot put the copy in place, so the leader may send the member all data: {error}");
        }
        drop(hold);
    });
}

/// Checks by the source's own status whether it may still be copied from, and returns the status. A copy is not harmed
/// if the source knows no leader for a moment, or if another member has an alarm.
///
/// If its database has filled up during its copy (`copying`), no other voter is copied from: the same would happen to
/// that one's database.
fn judge(source: &Source, (status, quota): (MemberStatus, Option<u64>), copying: bool) -> Result<MemberStatus, CopyError> {
    if status.member_id != source.id {
        return Err(again(format!("member {} answers at {} instead of {}", status.member_id, source.endpoint, source.name)));
    }
    if let Some(alarm) = status.alarms().into_iter().find(|alarm| alarm.member == source.id) {
        let problem = Problem::new(format!("an alarm was raised for {}: {:?}", source.name, alarm.kind));
        return Err(CopyError { again: !(copying && alarm.kind == AlarmKind::Nospace), problem });
    }
    match quota {
        Some(quota) if u128::from(status.db_size) * 100 >= u128::from(quota) * u128::from(NEAR_QUOTA) => {
            let text = format!(
                "the database of {} has reached {NEAR_QUOTA} % of its quota ({}), and copying it keeps etcd from reusing its free pages",
                source.name,
                human::bytes_of(status.db_size, quota),
            );
            let problem =
                Problem::new(text).hint("compact and defragment the database, or set a larger --quota-backend-bytes");
            Err(CopyError { again: !copying, problem })
        }
        _ => Ok(status),
    }
}

fn failed(data_dir: &Path, error: &io::Error) -> Problem {
    let problem = Problem::new(format!("cannot write the copy to {}: {error}", data_dir.display()));
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => problem.hint("free some space on that disk"),
        _ => problem,
    }
}

pub(crate) fn again(text: String) -> CopyError {
    CopyError { again: true, problem: Problem::new(text) }
}

pub(crate) fn unreached(error: &ClusterError) -> CopyError {
    let problem = Problem::new(format!("cannot copy: {error}"));
    CopyError {
        again: true,
        problem: advice(error.reason).into_iter().fold(problem, |problem, advice| problem.hint(advice)),
    }
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;

    use super::*;

    #[test]
    fn a_voter_that_fills_up_during_its_copy_is_the_last_one() {
        let source = Source { id: MemberId(1), name: "m1".to_owned(), endpoint: String::new(), db_size: 0 };
        let again = |db_size: u64, error: &str, copying: bool| {
            let status = MemberStatus {
                cluster_id: 1,
                member_id: source.id,
                version: String::new(),
                db_size,
                db_size_in_use: 0,
                leader: None,
                raft_index: 0,
                raft_applied_index: 0,
                raft_term: 0,
                learner: false,
                errors: vec![error.to_owned()],
                round_trip: Duration::ZERO,
            };
            judge(&source, (status, Some(100)), copying).err().map(|error| error.again)
        };
        assert_eq!((again(89, "", true), again(89, "", false)), (None, None));
        assert_eq!((again(90, "", true), again(90, "", false)), (Some(false), Some(true)));
        let (full, corrupt) = ("memberID:1 alarm:NOSPACE", "memberID:1 alarm:CORRUPT");
        assert_eq!((again(10, full, true), again(10, full, false)), (Some(false), Some(true)));
        assert_eq!((again(10, corrupt, true), again(10, corrupt, false)), (Some(true), Some(true)));
    }
}
