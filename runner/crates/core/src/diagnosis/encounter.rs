//! Collects the evidence about a cluster that a command has met.

use super::{ClusterRelation, Command, Lineage, OriginsError, RecoveryClient, Survey, Witness, decide};
use crate::cluster::{MemberList, Result, quorum};

/// How much of a cluster is known to run. The strongest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Strength {
    /// It has served a linearizable read.
    Quorum,
    /// A majority of its voters answers.
    Majority,
    /// Fewer of its voters answer.
    Minority,
    /// Only this node's data tells of it.
    Stopped,
}

/// All that is known about two clusters.
#[derive(Clone, Debug)]
pub struct Encounter {
    /// The cluster that the command is about.
    pub ours: Lineage,
    /// The cluster that the command has met. It may turn out to be the same one.
    pub theirs: Lineage,
    /// The member list of `theirs`.
    pub list: MemberList,
    /// How much of `theirs` runs.
    pub strength: Strength,
}

impl Encounter {
    /// Takes what one answer tells by itself.
    pub fn new(ours: &Lineage, witness: &Witness) -> Self {
        let strength = if witness.has_quorum { Strength::Quorum } else { Strength::Minority };
        Self { ours: ours.clone(), theirs: witness.describe(), list: witness.list.clone(), strength }
    }

    /// Reads the cluster at this client URL. Fails unless that cluster has a quorum.
    pub async fn read(cluster: &dyn RecoveryClient, ours: &Lineage, endpoint: &str) -> Result<Self> {
        let survey = Survey::of(cluster, vec![&endpoint.to_owned()], Vec::new()).await;
        let encounter = Self::new(ours, survey.get_confirmed(endpoint)?);
        Ok(Self { theirs: encounter.theirs.with_records(cluster, endpoint).await, ..encounter })
    }
}

impl Survey {
    /// Adds to one answer what the other answers say about its cluster, and the cluster's records if it has a quorum.
    pub async fn meet(
        &self,
        cluster: &dyn RecoveryClient,
        command: Command,
        ours: &Lineage,
        witness: &Witness,
    ) -> Encounter {
        let mut encounter = Encounter::new(ours, witness);
        if witness.has_quorum {
            encounter.theirs = encounter.theirs.with_records(cluster, &witness.url).await;
            return encounter;
        }
        encounter.theirs.error = self.find_refusal(witness).cloned().map(OriginsError::from);

        let list = &witness.list;
        let is_theirs = |answer: &Witness| decide(command, &Encounter::new(ours, answer)) != ClusterRelation::Own;
        // Where a restore by hand has repeated the ids, this node's member votes in the old cluster, too.
        let has_repeated_ids = !ours.left_behind.is_empty() && ours.id == Some(list.cluster_id);
        let running = list.voters().filter(|voter| {
            (has_repeated_ids && ours.member == Some(voter.id))
                || self.find_answers(list.cluster_id, voter.id).any(is_theirs)
        });
        if running.count() >= quorum(list.voters().count()) {
            encounter.strength = Strength::Majority;
        }
        encounter
    }
}
