//! The journal of a recovery: one JSON file in the member's folder, replaced as a whole at each phase.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use runner_core::cluster::Member;
use runner_core::diagnosis::{Origin, Separation, USUAL_BUMP};
use runner_core::lockable_file::LockableFile;
use runner_core::owned::ours;
use runner_core::pipeline::RunPlan;
use runner_core::ports::Identity;
use runner_core::terms::Outcome;
use runner_core::{Failure, clock, message, runner, user_file, whole_file};
use runner_launch::recovery::Programs;
use rustix::fs::FileType;
use serde::{Deserialize, Serialize};

use crate::{LocalMember, Snapshot};

const FILE_PREFIX: &str = "recovery-";
const FILE_SUFFIX: &str = ".json";
const MAX_FILE_BYTES: u64 = 16 << 20;

/// What the operator has asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Request {
    /// `None` to recover from the member's own data.
    pub snapshot: Option<Snapshot>,
    /// Whether to go on although a survivor has newer data.
    pub ignores_newer: bool,
    /// Client URLs to ask, besides those of the members that the node knows.
    pub endpoints: Vec<String>,
    /// The name of the member that the operator has chosen among the survivors.
    #[serde(default)]
    pub survivor: Option<String>,
    /// The members that refuse nothing although they cannot be asked, or work in another cluster.
    #[serde(default)]
    pub ignored_members: Vec<String>,
    /// What is added to the revision of the member's own data. A snapshot has its own bump.
    #[serde(default)]
    pub revision_bump: u64,
    /// Whether the snapshot's cluster is to go on working beside the new cluster.
    #[serde(default)]
    pub is_copy: bool,
    /// Whether to go on although the member's keys of the v2 API are lost.
    #[serde(default)]
    pub drops_v2_keys: bool,
}

/// How far a recovery has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The member may be stopped. Its data is in place, and the recovery can be undone.
    Preparing,
    /// The new data is complete, and may have taken the old data's place.
    Exchanging,
    /// The member is the only voter, and has served a read.
    Recovered,
    /// The member has its old data.
    RolledBack,
}

/// A recovery, with all that it needs to be resumed.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Recovery {
    /// The recovery's id as `run`, and the member's name and URLs.
    #[serde(with = "runner_core::pipeline::stored_plan")]
    pub plan: RunPlan,
    /// What the command needs to create the member's launcher and client again.
    pub setup: serde_json::Value,
    /// What the operator has asked for.
    pub request: Request,
    /// This node's member in the old cluster.
    pub member: Member,
    /// The other members of the old cluster.
    pub former_members: Vec<Member>,
    /// The last entry in the data that the new cluster begins with.
    pub source_index: u64,
    /// Whether the member ran before, so that an undo starts it.
    pub was_running: bool,
    /// The programs that prepare the data.
    pub programs: Programs,
    /// What the operator has agreed to for the old members.
    #[serde(default)]
    pub separation: Separation,
    /// Whether the old data is of the snapshot's cluster, so that its newer policies stay in force.
    #[serde(default)]
    pub keeps_policies: bool,
    /// Whose the new data is, once it is complete.
    pub new_identity: Option<Identity>,
    /// The data that the new cluster begins with, once it is complete.
    #[serde(default)]
    pub origin: Option<Origin>,
    /// How far it has come.
    pub phase: Phase,
    /// When it began.
    pub started_at: Timestamp,
    /// When it reached its phase.
    pub updated_at: Timestamp,
    /// Where the old data is, once it was moved.
    pub old_data: Vec<PathBuf>,
}

/// The right to recover a member, which one process has at a time.
pub struct RecoveryJournal {
    folder: PathBuf,
    _lock: LockableFile,
}

impl Phase {
    /// Returns the outcome in a record, or `None` while the recovery is unfinished.
    pub fn to_outcome(self) -> Option<Outcome> {
        match self {
            Self::Preparing | Self::Exchanging => None,
            Self::Recovered => Some(Outcome::Recovered),
            Self::RolledBack => Some(Outcome::RolledBack),
        }
    }
}

impl Request {
    /// Whether the bump is one that the way back from another recovery asks for.
    pub(crate) fn has_high_bump(&self) -> bool {
        self.get_bump() > USUAL_BUMP
    }

    fn is_met_by(&self, earlier: &Self) -> bool {
        let needs_more = self.has_high_bump() && self.get_bump() > earlier.get_bump();
        self.snapshot == earlier.snapshot && self.is_copy == earlier.is_copy && !needs_more
    }

    /// Whether etcdutl makes the new data, from a snapshot or from a copy of the member's database.
    pub(crate) fn restores_database(&self) -> bool {
        self.snapshot.is_some() || self.revision_bump > 0
    }

    /// Returns what is added to the revision.
    pub(crate) fn get_bump(&self) -> u64 {
        self.snapshot.as_ref().map_or(self.revision_bump, |snapshot| snapshot.revision_bump)
    }
}

impl Recovery {
    /// Returns the files of the recoveries in a member's folder, the oldest first: an id begins with its time.
    pub fn list_files(folder: &Path) -> Vec<PathBuf> {
        let names =
            fs::read_dir(folder).into_iter().flatten().flatten().filter_map(|entry| entry.file_name().into_string().ok());
        let mut names: Vec<_> = names.filter(|name| name.starts_with(FILE_PREFIX) && name.ends_with(FILE_SUFFIX)).collect();
        names.sort();
        names.iter().map(|name| folder.join(name)).collect()
    }

    /// Reads the file of a recovery.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let text = user_file::read(path, MAX_FILE_BYTES).map_err(|error| error.to_string());
        text.and_then(|text| serde_json::from_slice(&text).map_err(|error| error.to_string())).map_err(|reason| {
            Failure::bad_input(format!("cannot read the journal {}: {reason}", path.display()))
                .hint("if this node's member serves, that recovery is over: move the file aside")
        })
    }

    /// Returns the recovery in a member's folder that has not ended, if there is one.
    pub fn find_unfinished(folder: &Path) -> Result<Option<Self>, Failure> {
        Ok(Self::read_all(folder)?
            .into_iter()
            .find(|recovery| matches!(recovery.phase, Phase::Preparing | Phase::Exchanging)))
    }

    /// Returns the last recovery if it has done what is asked for now, and its member still is the only voter and serves.
    ///
    /// A restore never counts as done, because clients may have written since. If an alarm has kept a restore from its last write,
    /// a request without a snapshot makes up for that.
    pub async fn find_repeated(folder: &Path, local: &LocalMember, request: &Request) -> Result<Option<Self>, Failure> {
        if request.snapshot.as_ref().is_some_and(|snapshot| !snapshot.is_at(&local.node.database_path())) {
            return Ok(None);
        }
        let last = Self::read_all(folder)?.pop().filter(|last| last.phase == Phase::Recovered);
        let (Some(last), Some(endpoint)) = (last, local.plan.client_urls.first()) else { return Ok(None) };
        if !request.is_met_by(&last.request) {
            let origins = local.cluster.read_origins(endpoint).await;
            let lacks_origin = origins.is_ok_and(|origins| last.is_missing_from(&origins));
            if !lacks_origin || request.snapshot.is_some() || request.has_high_bump() {
                return Ok(None);
            }
        }
        let Ok(list) = local.cluster.member_list(endpoint).await else { return Ok(None) };
        let voters: Vec<_> =
            list.voters().map(|voter| Identity { cluster_id: list.cluster_id, member_id: voter.id }).collect();
        // A cluster that was founded again can have the ids that a recovery without a bump has kept.
        let first_revision = last.origin.as_ref().map(|origin| origin.bumped_revision);
        let has_its_data = local.cluster.read_revision(endpoint).await >= first_revision;
        Ok((voters == last.new_identity.as_slice() && has_its_data).then_some(last))
    }

    /// Whether the cluster has recorded neither this recovery nor a later one. The earliest releases recorded none.
    fn is_missing_from(&self, origins: &[Origin]) -> bool {
        let Some(own) = &self.origin else { return false };
        origins.iter().all(|origin| origin.run != own.run && origin.bumped_revision <= own.revision)
    }

    /// Returns the data that the recovery began with. For the journal of an earlier release, that has only the members.
    pub(crate) fn describe_origin(&self) -> Origin {
        self.origin.clone().unwrap_or_else(|| Origin {
            run: self.plan.run.clone(),
            members: self.former_members.iter().chain([&self.member]).map(|member| member.id).collect(),
            ..Origin::default()
        })
    }

    /// Returns the recoveries in a member's folder that have made their data and can be read, the oldest first.
    pub fn list_recovered(folder: &Path) -> Vec<Self> {
        let readable = Self::list_files(folder).into_iter().filter_map(|path| Self::read(&path).ok());
        readable.filter(|recovery| recovery.phase == Phase::Recovered).collect()
    }

    fn read_all(folder: &Path) -> Result<Vec<Self>, Failure> {
        Self::list_files(folder).iter().map(|path| Self::read(path)).collect()
    }

    /// Returns the refusal of another command while this recovery is unfinished.
    pub fn refuse_other_command(&self) -> Failure {
        let failure = Failure::bad_input(format!("a recovery of {} is unfinished on this node", self.plan.name));
        match self.phase {
            Phase::Preparing => {
                failure.hint(message!("{} finishes it, and {} undoes it", runner!(Resume), runner!(Rollback)))
            }
            _ => failure.hint(message!("{} finishes it", runner!(Resume))),
        }
    }
}

impl RecoveryJournal {
    /// Takes the right to recover the member of this folder, which must exist.
    pub fn lock(folder: &Path) -> Result<Self, Failure> {
        // The journal names programs that are run.
        File::open(folder).and_then(|folder| ours(&folder, FileType::Directory)).map_err(|error| {
            Failure::bad_input(format!("{} cannot be trusted: {error}", folder.display()))
                .hint("make sure that only you own it and can write to it (chown, chmod go-w)")
        })?;
        let path = folder.join("recovery.lock");
        let opened = OpenOptions::new().append(true).create(true).mode(0o600).open(&path);
        let lock = LockableFile::from(opened.map_err(|error| describe(&path, &error))?);
        lock.try_lock().map_err(|_| {
            Failure::bad_input(format!("another runner process is recovering this node: it holds {}", path.display()))
                .hint("wait for it to end")
        })?;
        Ok(Self { folder: folder.to_owned(), _lock: lock })
    }

    /// Returns the work folder of a new recovery, without what an earlier one has left.
    pub(crate) fn renew_work_folder(&self) -> Result<PathBuf, Failure> {
        let path = self.work_folder();
        match fs::remove_dir_all(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(describe(&path, &error)),
            _ => self.make_work_folder(),
        }
    }

    /// Returns the folder for what is needed only until the recovery ends, and creates it.
    pub(crate) fn make_work_folder(&self) -> Result<PathBuf, Failure> {
        let path = self.work_folder();
        DirBuilder::new().recursive(true).mode(0o700).create(&path).map_err(|error| describe(&path, &error))?;
        Ok(path)
    }

    /// Returns the origin of the recovery that has made the member's present data, if one has.
    pub(crate) fn find_last_origin(&self, local: &LocalMember) -> Option<Origin> {
        let identity = local.node.read_identity().ok()??;
        Recovery::list_recovered(&self.folder).pop().filter(|last| last.new_identity == Some(identity))?.origin
    }

    /// Returns the origins of all recoveries on this node.
    pub(crate) fn list_origins(&self) -> Vec<Origin> {
        Recovery::list_recovered(&self.folder).into_iter().filter_map(|recovery| recovery.origin).collect()
    }

    pub(crate) fn work_folder(&self) -> PathBuf {
        self.folder.join("recovery")
    }

    pub(crate) fn log_file(&self) -> PathBuf {
        self.folder.join("recovery.log")
    }

    /// Records that the recovery has reached a phase, and waits until that is on the disk.
    pub fn write(&self, recovery: &mut Recovery, phase: Phase) -> Result<(), Failure> {
        let next = Recovery { phase, updated_at: clock::now(), ..recovery.clone() };
        let path = self.folder.join(format!("{FILE_PREFIX}{}{FILE_SUFFIX}", recovery.plan.run));
        let write = || whole_file::write_private(&path, &serde_json::to_vec_pretty(&next)?);
        write().map_err(|error| describe(&path, &error))?;
        *recovery = next;
        Ok(())
    }
}

fn describe(path: &Path, error: &io::Error) -> Failure {
    Failure::bad_input(format!("cannot write {}: {error}", path.display())).hint("make room on that disk, or run as root")
}
