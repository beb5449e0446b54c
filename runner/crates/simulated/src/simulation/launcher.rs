//! The launcher of a simulated machine.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::message::Message;
use tokio::time::sleep;

use super::Shared;
use super::calls::{Caller, failed, lost};
use super::faults::{Fault, Op};
use super::node::{Data, Node};
use super::state::{Done, LaunchCall, Pending, State};
use runner_core::cluster::{Member, MemberId, Reason};
use runner_core::ports::{
    DEFAULT_ELECTION_TIMEOUT, DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started,
};
use runner_core::{Finding, Problem};

/// Starts and stops etcd on one simulated machine. The machine outlives the launcher: a process that it started keeps
/// running after it is dropped.
///
/// Observations take no time; starting or stopping takes a millisecond. The simulated process checks the data directory
/// itself when it starts, as etcd does, so [`Launcher::preflight`] fails only through a planned fault.
#[derive(Debug)]
pub struct SimulatedLauncher {
    caller: Caller,
    at: usize,
    name: String,
    version: String,
    metrics_url: String,
}

impl SimulatedLauncher {
    pub(super) fn new(shared: Arc<Shared>, at: usize, name: &str) -> Self {
        let (version, metrics_url) = shared.with(|s| {
            let measured = if s.settings.out_of_sight { 0 } else { at };
            (s.nodes[at].version_text.clone(), s.nodes[measured].metrics_url.clone())
        });
        Self { caller: Caller { shared }, at, name: name.to_owned(), version, metrics_url }
    }

    /// Makes one call that only observes.
    async fn look<T>(&self, op: Op, see: impl FnOnce(&mut State) -> T) -> Result<T, Problem> {
        self.caller.local(op, &self.name, see).await
    }

    /// Makes one call that changes something.
    async fn act(&self, op: Op, call: LaunchCall) -> Result<Done, Problem> {
        let begun = self.caller.begin(op).await;
        sleep(Duration::from_millis(1)).await;
        if let Some(Fault::Delay(delay)) = begun.fault {
            sleep(delay).await;
        }
        let in_turn = |s: &mut State, call| {
            s.finish_late_launches(self.at);
            s.launch(self.at, call)
        };
        let done = |call| self.caller.shared.with(|s| in_turn(s, call)).map_err(Problem::new);
        let result = match begun.fault {
            Some(Fault::Fail(reason)) => Err(failed(&self.name, op, reason)),
            Some(Fault::AppliedLate(delay)) => {
                self.caller.shared.with(|s| s.schedule(delay, Pending::LateLaunch { node: self.at, call }));
                Err(lost(&self.name, op))
            }
            Some(Fault::AnswerLost | Fault::ConnectionLost) => done(call).and_then(|_| Err(lost(&self.name, op))),
            Some(Fault::DelayAnswer(delay)) => {
                let result = done(call);
                sleep(delay).await;
                result
            }
            Some(Fault::Delay(_)) | None => done(call),
        };
        self.caller.end(&begun, op, &self.name, result.as_ref().err().map(|_| Reason::Other)).await;
        result
    }
}

#[async_trait]
impl Launcher for SimulatedLauncher {
    async fn preflight(&self) -> Result<(), Problem> {
        self.look(Op::Preflight, |_| ()).await
    }

    fn version(&self) -> Option<String> {
        Some(self.version.clone())
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        self.look(Op::DataDir, |s| s.nodes[self.at].data_dir()).await
    }

    fn data_dir_path(&self) -> PathBuf {
        PathBuf::from(format!("/simulated/{}/etcd", self.name))
    }

    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem> {
        match self.act(Op::Start, LaunchCall::Start(Box::new(spec.clone()))).await? {
            Done::Nothing => Ok(Started::Already),
            Done::It | Done::NotOurs(_) => Ok(Started::Now),
        }
    }

    async fn restart(&self, spec: &MemberSpec) -> Result<bool, Problem> {
        let Some(whose) = &spec.identity else { return Ok(false) };
        self.stop(whose).await?;
        self.start(spec).await?;
        Ok(true)
    }

    /// Returns [`Running::Unknown`] if a fault hits the call.
    async fn running(&self) -> Running {
        let seen = self.look(Op::Running, |s| {
            let node = &s.nodes[self.at];
            if node.up_since.is_some() { Running::Yes } else { Running::No { log: node.log.clone() } }
        });
        seen.await.unwrap_or(Running::Unknown)
    }

    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem> {
        match self.act(Op::Stop, LaunchCall::Stop(*whose)).await? {
            Done::NotOurs(theirs) => Ok(Guarded::NotOurs(theirs)),
            Done::It | Done::Nothing => Ok(Guarded::Done(())),
        }
    }

    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        match self.act(Op::DiscardData, LaunchCall::Discard { whose: *whose, folder: how.folder }).await? {
            Done::NotOurs(theirs) => Ok(Guarded::NotOurs(theirs)),
            Done::It | Done::Nothing => Ok(Guarded::Done(None)),
        }
    }

    /// Returns zero if a fault hits the call.
    async fn data_size(&self) -> u64 {
        let seen = self.look(Op::DataSize, |s| if s.settings.out_of_sight { 0 } else { s.nodes[self.at].size as u64 });
        seen.await.unwrap_or(0)
    }

    fn metrics_url(&self) -> Option<String> {
        Some(self.metrics_url.clone())
    }

    /// A simulated node has no host names, units, quota or disk.
    async fn check_new_member(&self, _: &[String], _: &[String], _: &[Member]) -> Vec<Finding> {
        Vec::new()
    }

    async fn check_former_member(&self, _: Option<MemberId>) -> Result<(), Problem> {
        Ok(())
    }

    async fn taken_over(&self, _: &Identity) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    fn quota(&self) -> Option<u64> {
        None
    }

    async fn free_space(&self) -> Option<u64> {
        None
    }

    fn knows_log_dir(&self) -> bool {
        true
    }

    fn data_dir_name(&self) -> String {
        self.data_dir_path().display().to_string()
    }

    fn restart_takes(&self) -> Duration {
        Duration::ZERO
    }

    async fn age(&self) -> Option<Duration> {
        None
    }

    async fn is_orphaned(&self) -> bool {
        false
    }

    fn max_learners(&self) -> usize {
        1
    }

    fn election_timeout(&self) -> Duration {
        DEFAULT_ELECTION_TIMEOUT
    }

    async fn where_to_look(&self) -> Vec<Message> {
        Vec::new()
    }
}

impl State {
    /// The machine with this name, created if it does not exist.
    pub(super) fn machine(&mut self, name: &str) -> usize {
        self.node_named(name).unwrap_or_else(|| {
            let last = self.settings.version_of(self.settings.voters.saturating_sub(1));
            let version = self.settings.newcomer_version.as_deref().unwrap_or(last).to_owned();
            self.nodes.push(Node::new(name, &version, &self.settings));
            self.nodes.len() - 1
        })
    }
}

impl Node {
    pub(super) fn data_dir(&self) -> DataDir {
        match &self.data {
            Data::Absent => DataDir::Absent,
            Data::Empty => DataDir::Empty,
            Data::Member { cluster_id, id } => DataDir::Member { cluster_id: *cluster_id, member_id: *id },
            Data::Foreign(what) => DataDir::Foreign { what: what.clone() },
        }
    }

    pub(super) fn set_data_dir(&mut self, data: DataDir) {
        (self.size, self.matched, self.applied) = (0.0, 0.0, 0.0);
        self.data = match data {
            DataDir::Absent => Data::Absent,
            DataDir::Empty => Data::Empty,
            DataDir::Member { cluster_id, member_id } => Data::Member { cluster_id, id: member_id },
            DataDir::Foreign { what } | DataDir::Incomplete { what, .. } => Data::Foreign(what),
            // This launcher always sees its data. Unknown data is therefore modelled as data that belongs to no member.
            DataDir::Unknown => Data::Foreign("data of an unknown kind".to_owned()),
        };
    }
}
