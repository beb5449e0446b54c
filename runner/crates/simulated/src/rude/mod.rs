//! Operators and accidents that interfere with a run: they use its peer URL, promote or remove its learner, wipe the
//! node and join it by other means, or take away its power, its disk or its network. Each does so at every call of a
//! run, with the runner alive or dead. Then the test follows the hints that the run has printed until the run has
//! ended. The judge checks the world after every step.

use std::time::Duration;

use crate::remedies::list_remedies;
use crate::{By, Incident, Moment, MutationKind, Op, Simulation, When};
use runner_core::cluster::remedy::Remedy;
use runner_core::cluster::{Cluster as _, MemberId, quorum};
use runner_core::message::Only;
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Conclusion, Operation, Replaced};
use runner_core::ports::DataDir;

use crate::world::{NODE, World, virtually};
use runner_core::terms::Outcome;

/// Who or what interferes with the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    /// Adds a learner of its own, which never starts.
    AddsALearner,
    /// Adds a learner with our peer URL.
    TakesOurUrl,
    /// Promotes our learner.
    Promotes,
    /// Removes our learner.
    Removes,
    /// Wipes this node and joins it by other means.
    Rejoins,
    /// Kills our etcd and removes its data.
    Wipes,
    /// Kills our etcd.
    Kills,
    /// Makes our disk hang.
    Freezes,
    /// Cuts our network.
    Cuts,
    /// Makes a voter unreachable for the runner, and for nothing else.
    Hides,
    /// Kills a voter.
    KillsAVoter,
    /// Kills the leader.
    KillsTheLeader,
    /// Cuts the power of all machines, and restores it to all but ours.
    TakesAllPower,
    /// Ends the lease of the join lock.
    TakesTheLock,
}

impl Actor {
    /// All actors.
    pub const ALL: [Self; 14] = [
        Self::AddsALearner,
        Self::TakesOurUrl,
        Self::Promotes,
        Self::Removes,
        Self::Rejoins,
        Self::Wipes,
        Self::Kills,
        Self::Freezes,
        Self::Cuts,
        Self::Hides,
        Self::KillsAVoter,
        Self::KillsTheLeader,
        Self::TakesAllPower,
        Self::TakesTheLock,
    ];

    /// What it does to a cluster of this many voters, of which it may hurt the last one.
    pub fn incidents(self, voters: usize) -> Vec<Incident> {
        let (node, voter) = (NODE.to_owned(), format!("node-{voters}"));
        match self {
            Self::AddsALearner => vec![Incident::RivalAdds],
            Self::TakesOurUrl => vec![Incident::TakesUrlOf(node)],
            Self::Promotes => vec![Incident::RivalPromotes],
            Self::Removes => vec![Incident::RivalRemoves],
            Self::Rejoins => vec![Incident::RejoinedByOthers(node)],
            Self::Wipes => vec![Incident::Wipe(node)],
            Self::Kills => vec![Incident::CrashNewcomer],
            Self::Freezes => vec![Incident::Freeze(node)],
            Self::Cuts => vec![Incident::Split(vec![node])],
            Self::Hides => vec![Incident::Hide(vec![voter])],
            Self::KillsAVoter => vec![Incident::Crash(voter)],
            Self::KillsTheLeader => vec![Incident::CrashLeader],
            Self::TakesAllPower => {
                let all = (1..=voters).map(|n| Incident::Crash(format!("node-{n}")));
                all.chain([Incident::CrashNewcomer]).collect()
            }
            Self::TakesTheLock => vec![Incident::LockLost],
        }
    }

    /// Whether this actor makes the newcomer unavailable.
    fn hurts_newcomer(self) -> bool {
        matches!(self, Self::Wipes | Self::Kills | Self::Freezes | Self::Cuts | Self::TakesAllPower)
    }

    /// How many voters this actor makes unavailable.
    pub fn voters_taken(self, voters: usize) -> usize {
        match self {
            Self::KillsAVoter | Self::KillsTheLeader => 1,
            Self::TakesAllPower => voters,
            _ => 0,
        }
    }
}

/// Which voter the newcomer replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replaces {
    /// One that is down, and leaves before the newcomer is added.
    Lost,
    /// One that runs, and leaves once the newcomer has its vote.
    Running,
}

/// One schedule: a cluster, an actor, and the moment at which it interferes.
#[derive(Clone, Copy, Debug)]
pub struct Rude {
    /// The cluster's etcd version.
    pub version: &'static str,
    /// The number of voters.
    pub voters: usize,
    /// How many of the voters are down all the time.
    pub down: usize,
    /// Whether clients write.
    pub busy: bool,
    /// Whether the newcomer takes the place of the last voter, and whether that one is down and leaves first.
    pub replaces: Option<Replaces>,
    /// Who interferes.
    pub actor: Actor,
    /// The call of the run before which the actor interferes.
    pub call: u64,
    /// The operation that is run after the runner has died in that call, or `None` if it does not die.
    pub dies: Option<Operation>,
}

impl Rude {
    fn world(self, meddles: bool) -> World {
        let rate = if self.busy { 200 } else { 0 };
        let mut faults = crate::Faults::none();
        if meddles {
            for incident in self.actor.incidents(self.hurt()) {
                faults = faults.when(When::AnyCall(self.call as usize), incident);
            }
        }
        let builder = Simulation::builder().version(self.version).voters(self.voters).write_rate(rate);
        let mut world = World::new(builder.faults(faults).seed(7));
        world.join_mut().replaces = self.replaces.map(|which| {
            let last = world.simulation.voter(self.voters);
            let member = world.simulation.baseline().members.into_iter().find(|member| member.name == last);
            Replaced { member: member.expect("a voter"), first: which == Replaces::Lost }
        });
        world
    }

    /// The number of the voter that the actor may hurt: the last one that stays.
    fn hurt(self) -> usize {
        self.voters - usize::from(self.replaces.is_some() && self.voters > 1)
    }

    /// How many voters are down from the beginning.
    fn all_down(self) -> usize {
        self.down + usize::from(self.replaces == Some(Replaces::Lost))
    }

    /// Takes down the voters that are down from the beginning; the leader is never one of them.
    async fn take_down(self, world: &World) {
        for n in 0..self.down {
            world.simulation.incident(Incident::Crash(format!("node-{}", self.voters - 1 - n)));
        }
        if self.replaces == Some(Replaces::Lost) {
            world.simulation.incident(Incident::Crash(world.simulation.voter(self.voters)));
        }
        if self.all_down() > 0 {
            tokio::time::sleep(Duration::from_secs(6)).await;
        }
    }

    /// How many calls the run makes when nothing interferes, or `None` if the run is refused.
    pub fn calls(self) -> Option<u64> {
        let world = self.world(false);
        let end = virtually(async {
            self.take_down(&world).await;
            world.run(Operation::Join).await
        });
        (end.outcome == Outcome::Joined).then(|| world.simulation.calls())
    }

    /// Runs the schedule to its end, following the printed hints. Returns how the run ended, or what is wrong.
    pub fn ends_well(self) -> Result<Outcome, String> {
        let world = self.world(true);
        let ended = virtually(self.play(&world));
        ended.map_err(|what| format!("{self:?}: {what}\n{}", world.story()))
    }

    async fn play(self, world: &World) -> Result<Outcome, String> {
        self.take_down(world).await;
        let mut last = match self.dies {
            None => Some(world.run(Operation::Join).await),
            Some(_) => world.run_until_crash(Operation::Join, self.call, Moment::After).await,
        };
        let mut obeyed = Vec::new();
        self.look(world, last.as_ref(), &obeyed)?;
        // Time passes: what was hurt comes back, and nothing starts this node's etcd.
        tokio::time::sleep(Duration::from_secs(20)).await;
        self.heal(world);
        tokio::time::sleep(Duration::from_secs(20)).await;
        for _ in 0..6 {
            if !world.unfinished() {
                break;
            }
            let printed = match &last {
                Some(end) => end.hints.iter().flat_map(list_remedies).collect(),
                // The runner died without printing anything: `runner status` names both commands.
                None => vec![if self.dies == Some(Operation::Rollback) { Remedy::Rollback } else { Remedy::Resume }],
            };
            // If the cluster is gone, `--abandon` comes before endless retries.
            let printed: Vec<Remedy> = printed;
            let gone = |remedy: &&Remedy| matches!(remedy, Remedy::Abandon { .. }) && self.applies(world, remedy);
            let next = printed.iter().find(gone).or_else(|| printed.iter().find(|remedy| self.applies(world, remedy)));
            let Some(remedy) = next.cloned() else {
                return Err(format!("the run is not at its end, and nothing tells how to end it: {last:?}"));
            };
            match remedy {
                Remedy::Resume => last = Some(world.run(Operation::Resume).await),
                Remedy::Rollback => last = Some(world.run(Operation::Rollback).await),
                Remedy::Start => {
                    world.start().await.map_err(|failure| format!("`runner start`: {failure:?}"))?;
                    tokio::time::sleep(Duration::from_secs(10)).await;
                    // The hint to start the member is printed beside the command that continues the run.
                    last = Some(world.run(Operation::Resume).await);
                }
                Remedy::Abandon { .. } => {
                    world.abandon();
                    break;
                }
                Remedy::RemoveMember { id, .. } => {
                    obeyed.push(id);
                    remove(world, id).await;
                    last = Some(world.run(Operation::Rollback).await);
                }
                Remedy::MoveAside { .. } => {
                    world.simulation.set_data_dir(NODE, DataDir::Absent);
                    last = Some(world.run(Operation::Rollback).await);
                }
            }
            self.look(world, last.as_ref(), &obeyed)?;
            self.heal(world);
        }
        if world.unfinished() {
            return Err(format!("obeyed six times, and the run is not at its end: {last:?}"));
        }
        let Some(end) = last else { return Ok(Outcome::Joined) };
        // The hints of a finished run are followed too, if they apply.
        for remedy in end.hints.iter().flat_map(list_remedies) {
            if let (true, Remedy::RemoveMember { id, .. }) = (self.applies(world, &remedy), &remedy) {
                obeyed.push(*id);
                remove(world, *id).await;
                self.look(world, None, &obeyed)?;
            }
        }
        Ok(end.outcome)
    }

    fn heal(self, world: &World) {
        for incident in [Incident::Heal, Incident::Thaw, Incident::Show] {
            world.simulation.incident(incident);
        }
        for n in 1..=self.voters {
            world.simulation.incident(Incident::Restart(format!("node-{n}")));
        }
    }

    /// Whether the condition that the remedy itself names is met.
    fn applies(self, world: &World, remedy: &Remedy) -> bool {
        let list = world.simulation.members();
        match remedy {
            Remedy::Resume | Remedy::Rollback => true,
            Remedy::Start => {
                !world.simulation.runs(NODE) && matches!(world.simulation.data_dir(NODE), DataDir::Member { .. })
            }
            // A wiped voter takes its cluster with it if the other voters are no quorum.
            Remedy::Abandon { .. } => self.actor == Actor::Wipes && world.simulation.leader().is_none(),
            Remedy::RemoveMember { id, only } => match (list.get(*id), only) {
                (None, _) => false,
                (Some(member), Only::Learner) => member.learner,
                (Some(member), Only::NobodyJoins) => member.learner && !member.started(),
                (Some(member), Only::NotStarted) => !member.started(),
                // Only a member whose data was wiped is gone for good.
                (Some(_), Only::GoneForGood) => self.gone_for_good(world, *id),
                (Some(_), Only::NotInUse | Only::WasReset | Only::ClusterGone) => false,
                (Some(_), Only::Always) => true,
            },
            Remedy::MoveAside { only, .. } => *only == Only::Always || !world.simulation.runs(NODE),
        }
    }

    /// Whether this member's data no longer exists anywhere.
    fn gone_for_good(self, world: &World, id: MemberId) -> bool {
        let ours = world.simulation.added().contains(&id);
        let there = matches!(world.simulation.data_dir(NODE), DataDir::Member { member_id, .. } if member_id == id);
        self.actor == Actor::Wipes && ours && !there
    }

    /// Judges the world: what the run changed, what others did, and what the run says.
    fn look(self, world: &World, end: Option<&Conclusion>, obeyed: &[MemberId]) -> Result<(), String> {
        let changes = world.simulation.mutations();
        let list = world.simulation.members();
        let replaced = world.leaving_member().map(|old| old.id);
        let left = changes.iter().position(|m| m.kind == MutationKind::Removed && Some(m.id) == replaced);
        // Others put a member on this node that votes from the beginning.
        let rejoined = world.simulation.rejoined();
        let votes =
            changes.iter().position(|m| m.kind == MutationKind::Promoted || rejoined.iter().any(|(_, id)| *id == m.id));
        if self.replaces == Some(Replaces::Running) && left.is_some_and(|left| votes.is_none_or(|vote| vote > left)) {
            return Err("the replaced voter, which was running, left before its successor had a vote".to_owned());
        }
        // The runner removes no voter of others, and no member that the run did not add.
        for change in changes.iter().filter(|m| m.kind == MutationKind::Removed && m.by == By::Runner) {
            let of = |kind, by| changes.iter().any(|m| m.id == change.id && m.kind == kind && m.by == by);
            if obeyed.contains(&change.id) || replaced == Some(change.id) {
                continue;
            }
            // A learner at our URL that never started looks exactly like an add of ours whose answer was lost.
            let took_our_url = self.actor == Actor::TakesOurUrl && !of(MutationKind::Promoted, By::OtherOperator);
            if !of(MutationKind::Added, By::Runner) && !took_our_url {
                return Err(format!("removed {}, which it had not added", change.id));
            }
            if of(MutationKind::Promoted, By::OtherOperator) {
                return Err(format!("removed {}, which somebody else had made a voter", change.id));
            }
        }
        for id in obeyed {
            let had_a_vote = changes.iter().any(|m| m.id == *id && m.kind == MutationKind::Promoted);
            if had_a_vote && !self.gone_for_good(world, *id) {
                return Err(format!("a remedy that was obeyed removed {id}, which had a vote"));
            }
        }
        let gone =
            world.simulation.baseline().members.into_iter().find(|m| list.get(m.id).is_none() && replaced != Some(m.id));
        if let Some(lost) = gone {
            return Err(format!("a voter that was there before is gone: {lost:?}"));
        }
        // What others have put on this node must stay: its vote, its data, its process.
        for (node, id) in world.simulation.rejoined() {
            let its = DataDir::Member { cluster_id: list.cluster_id, member_id: id };
            let voter = list.get(id).is_some_and(|m| m.voter());
            if !voter || world.simulation.data_dir(&node) != its || !world.simulation.runs(&node) {
                return Err(format!("{id}, which others had put on {node}, was touched"));
            }
        }
        world.check_changes()?;
        self.quorum(world)?;
        match end {
            // The run cannot see data that is wiped after its last look.
            Some(end) if end.outcome == Outcome::Joined && self.actor == Actor::Wipes => Ok(()),
            Some(end) => truth(world, end),
            None => Ok(()),
        }
    }

    /// The quorum may only be lost through the schedule itself, or in the one case that cannot be excluded.
    fn quorum(self, world: &World) -> Result<(), String> {
        let lost = world.simulation.quorum_lost();
        let left = self.voters.saturating_sub(self.all_down() + self.actor.voters_taken(self.voters));
        if lost.is_zero() || left < quorum(self.voters) {
            return Ok(());
        }
        // A voter that dies after the newcomer got its vote may be one too many for the larger cluster; so may the
        // newcomer.
        let calls = world.simulation.trace();
        let proven = calls.iter().find(|call| call.op == Op::Propose).map(|call| call.number);
        let after_the_proof = proven.is_some_and(|number| self.call > number);
        let promoted_by_others =
            world.simulation.mutations().iter().any(|m| m.kind == MutationKind::Promoted && m.by == By::OtherOperator);
        let hurt = self.actor.hurts_newcomer() || self.actor.voters_taken(self.voters) > 0;
        if hurt && (after_the_proof || promoted_by_others) && left < quorum(self.voters + 1) {
            return Ok(());
        }
        Err(format!("the quorum was lost for {lost:?}"))
    }
}

/// Checks that the run's conclusion is true.
fn truth(world: &World, end: &Conclusion) -> Result<(), String> {
    let list = world.simulation.members();
    let ours = world.simulation.added();
    let left: Vec<_> = list.members.iter().filter(|m| ours.contains(&m.id)).collect();
    match end.outcome {
        Outcome::Joined => {
            let DataDir::Member { member_id, .. } = world.simulation.data_dir(NODE) else {
                return Err(format!("said joined, and there is no member's data: {end:?}"));
            };
            match list.get(member_id) {
                Some(member) if member.voter() => Ok(()),
                other => Err(format!("said joined, and is {other:?}")),
            }
        }
        Outcome::Stuck | Outcome::Interrupted => {
            if end.hints.is_empty() {
                Err(format!("stuck without a hint: {end:?}"))
            } else {
                Ok(())
            }
        }
        Outcome::Overtaken if left.iter().any(|m| m.learner) && !end.message.plain().contains("etcdctl member remove") => {
            Err(format!("said overtaken, and left {left:?}: {end:?}"))
        }
        Outcome::Overtaken => Ok(()),
        // Every other outcome says that the run was undone, or that nothing was changed.
        _ if !left.is_empty() => Err(format!("said undone, and left {left:?}: {end:?}")),
        _ => Ok(()),
    }
}

/// Removes a member as an operator with etcdctl would.
async fn remove(world: &World, id: MemberId) {
    for endpoint in world.simulation.endpoints() {
        if world.simulation.cluster().remove(&endpoint, id).await.is_ok() {
            return;
        }
    }
}

#[cfg(test)]
mod tests;
