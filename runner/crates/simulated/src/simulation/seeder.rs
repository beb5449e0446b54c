//! Copies of a simulated member's database, and members that begin with such a copy.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::sleep;

use super::Shared;
use super::calls::Caller;
use super::faults::Op;
use super::node::Data;
use super::state::State;
use runner_core::Problem;
use runner_core::cluster::{Member, MemberId, Result as ClusterResult};
use runner_core::pipeline::{Comparison, Copied, CopyError, Identity, Seeder, Source, Tell};

/// How often a copy makes progress.
const STEP: Duration = Duration::from_millis(100);

/// How long a source may send nothing; the real one has the same limit.
const PIECE_TIMEOUT: Duration = Duration::from_secs(15);

/// The defect of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Miscopy {
    /// The term is off by one: the member's log never matches the leader's, and etcd would promote the member all the
    /// same.
    Term,
    /// The copy holds other data than its source.
    Data,
}

/// A copy on a machine that is not yet a member's data.
#[derive(Clone, Debug)]
pub(super) struct Draft {
    index: f64,
    term: u64,
    members: Vec<Member>,
    size: f64,
    whole: bool,
    miscopy: Option<Miscopy>,
}

/// Copies a database to one simulated machine, as fast as a snapshot is sent. The copy outlives the runner.
#[derive(Debug)]
pub struct SimulatedSeeder {
    caller: Caller,
    at: usize,
    name: String,
}

impl SimulatedSeeder {
    pub(super) fn new(shared: Arc<Shared>, at: usize, name: &str) -> Self {
        Self { caller: Caller { shared }, at, name: name.to_owned() }
    }

    async fn local<T>(&self, op: Op, call: impl FnOnce(&mut State) -> T) -> Result<T, Problem> {
        self.caller.local(op, &self.name, call).await
    }
}

#[async_trait]
impl Seeder for SimulatedSeeder {
    async fn preflight(&self, _bytes: u64) -> Result<(), Problem> {
        self.local(Op::CopyPreflight, |_| ()).await
    }

    fn rate(&self) -> Option<u64> {
        self.caller.shared.with(|s| s.settings.is_copy_limited.then_some(s.settings.snapshot_rate as u64))
    }

    async fn copy(&self, source: &Source, tell: Tell<'_>) -> Result<Copied, CopyError> {
        let again = |text: &str| CopyError { again: true, problem: Problem::new(text) };
        let begun = self.local(Op::Copy, |s| s.begin_copy(self.at, source.id)).await;
        let size = begun.map_err(|problem| CopyError { again: true, problem })?;
        let (mut left, mut silent) = (size, 0);
        while left > 0.0 {
            sleep(STEP).await;
            let came =
                self.caller.shared.with(|s| s.source(source.id).map(|_| s.settings.snapshot_rate * STEP.as_secs_f64()));
            let came = came.ok_or_else(|| again("the source broke off"))?;
            silent = if came > 0.0 { 0 } else { silent + 1 };
            if STEP * silent >= PIECE_TIMEOUT {
                return Err(again("no part of the database arrived"));
            }
            left -= came;
            tell((size - left.max(0.0)) as u64, size as u64);
        }
        let copied = self.caller.shared.with(|s| s.end_copy(self.at, source.id));
        let copied = copied.ok_or_else(|| again("the copy was given up"))?;
        tell(copied.bytes, copied.bytes);
        Ok(copied)
    }

    async fn finish(&self, whose: &Identity) -> Result<(), Problem> {
        self.local(Op::Seed, |s| s.seed(self.at, whose)).await?.map_err(Problem::new)
    }

    async fn compare(&self, own: &str, other: &str, at_most: Duration) -> ClusterResult<Comparison> {
        let takes = self.caller.shared.with(|s| s.hash(Some(self.at)));
        sleep(takes).await;
        if takes > at_most {
            return Ok(Comparison::TooLong);
        }
        sleep(self.caller.shared.with(|s| s.hash(s.node_at(other)))).await;
        let compared = self.local(Op::Compare, |s| s.compare(self.at, other)).await;
        Ok(compared.unwrap_or_else(|problem| Comparison::Later(format!("{own}: {}", problem.message))))
    }

    async fn discard(&self, folder: bool) -> Result<bool, Problem> {
        self.local(Op::DiscardCopy, |s| s.discard_copy(self.at, folder)).await
    }

    async fn can_skip_initial_check(&self) -> bool {
        false
    }

    async fn finish_at_start(&self, whose: &Identity) -> Result<(), Problem> {
        self.finish(whose).await
    }

    async fn read_kept_entries(&self, _endpoint: &str) -> Option<u64> {
        None
    }
}

impl State {
    /// Begins to copy the source's present state. Returns its size in bytes.
    fn begin_copy(&mut self, at: usize, source: MemberId) -> f64 {
        let Some(from) = self.source(source) else { return f64::MIN_POSITIVE };
        let (index, size) = (self.nodes[from].applied, self.db_size());
        let miscopy = self.miscopy.or(self.nodes[from].miscopy);
        let draft = Draft { index, term: self.term, members: self.list().members, size, whole: false, miscopy };
        let target = &mut self.nodes[at];
        target.draft = Some(draft);
        if target.data == Data::Absent {
            target.data = Data::Empty;
        }
        size
    }

    fn end_copy(&mut self, at: usize, source: MemberId) -> Option<Copied> {
        let draft = self.nodes[at].draft.as_mut()?;
        draft.whole = true;
        Some(Copied {
            source,
            index: draft.index as u64,
            term: draft.term,
            members: draft.members.clone(),
            bytes: draft.size as u64,
        })
    }

    /// The node that is copied from, if it still answers.
    fn source(&self, id: MemberId) -> Option<usize> {
        self.node_of(id).filter(|n| self.nodes[*n].client_open && !self.nodes[*n].hidden)
    }

    fn seed(&mut self, at: usize, whose: &Identity) -> Result<(), String> {
        let target = &mut self.nodes[at];
        let draft = target.draft.take().filter(|draft| draft.whole).ok_or("there is no copy")?;
        if draft.members.iter().any(|member| member.id == whose.member_id) {
            return Err("the copy knows the member already".to_owned());
        }
        if !matches!(target.data, Data::Absent | Data::Empty) {
            return Err("there is data already".to_owned());
        }
        target.data = Data::Member { cluster_id: whose.cluster_id, id: whose.member_id };
        (target.matched, target.applied, target.size) = (draft.index, draft.index, draft.size);
        target.miscopy = draft.miscopy;
        Ok(())
    }

    /// Makes a node read all of its data. Returns how long that takes.
    fn hash(&mut self, node: Option<usize>) -> Duration {
        let takes = self.settings.hash_takes;
        node.into_iter().for_each(|node| self.nodes[node].hashes_until = self.now + takes);
        takes
    }

    fn compare(&self, at: usize, other: &str) -> Comparison {
        let revision = self.nodes[at].applied as i64;
        let diverged = |n: usize| self.nodes[n].miscopy == Some(Miscopy::Data);
        match self.node_at(other).filter(|n| self.nodes[*n].client_open && !self.nodes[*n].hidden) {
            None => Comparison::Later("the other does not answer".to_owned()),
            Some(_) if !self.nodes[at].raft() => Comparison::Later("the member does not answer".to_owned()),
            Some(other) if diverged(at) != diverged(other) => Comparison::Differs { revision },
            Some(_) => Comparison::Same { revision },
        }
    }

    pub(super) fn discard_copy(&mut self, at: usize, folder: bool) -> bool {
        let target = &mut self.nodes[at];
        let there = target.draft.take().is_some();
        if folder && target.data == Data::Empty {
            target.data = Data::Absent;
            return true;
        }
        there
    }
}
