//! Decides from a situation whether a new cluster may be made on this node. Nothing here asks anybody.
//!
//! A member that is silent at all of its addresses refuses nothing: such members are what a recovery is for.

use std::cmp::Reverse;

use runner_core::cluster::{Alarm, AlarmKind, quorum};
use runner_core::code::Code;
use runner_core::diagnosis::{Fact, Presence, USUAL_BUMP, choose_bump_above};
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message, runner};

use crate::Request;
use crate::advice::{STOP_OTHERS_HINT, join_labels};
use crate::situation::{Situation, Survivor};

#[cfg(test)]
mod tests;

const COPY_HINT: &str = "only to make a separate copy, which that cluster's clients will never use: add --copy";

/// A situation, and what the operator has asked for.
#[derive(Clone, Copy)]
pub(crate) struct Case<'a> {
    pub(crate) situation: &'a Situation,
    pub(crate) request: &'a Request,
}

impl<'a> Case<'a> {
    /// Fails if a new cluster must not be made here. The tie among equal survivors is not looked at.
    pub(crate) fn check(self) -> Result<(), Failure> {
        self.check_is_possible()?;
        self.find_risks(false).map_or(Ok(()), Err)
    }

    /// Fails for what no flag should be added to: another command or another node is the way on.
    pub(crate) fn check_is_possible(self) -> Result<(), Failure> {
        self.check_named_survivor()?;
        self.check_none_recovers()?;
        self.check_none_has_quorum()?;
        self.check_majority_is_gone()?;
        self.check_own_data()
    }

    /// Returns all risks that the operator has not accepted, each with its flag.
    pub(crate) fn find_risks(self, with_tie: bool) -> Option<Failure> {
        let of_data =
            self.find_newer().or_else(|| self.find_uncompared()).or_else(|| self.find_winner().filter(|_| with_tie));
        self.find_unaskable().into_iter().chain(of_data.filter(|_| !self.request.ignores_newer)).reduce(Failure::and)
    }

    /// Returns a member on another node that has a quorum, unless the operator has said that it is another cluster's.
    pub(crate) fn find_working_other(self) -> Option<&'a Survivor> {
        self.list_others().find(|other| other.presence.has_quorum() == Fact::Yes)
    }

    /// Lists the other members, without those that the operator may leave out and has named.
    fn list_others(self) -> impl Iterator<Item = &'a Survivor> + Clone {
        self.situation.others.iter().filter(move |other| {
            // What a member of this cluster says by itself always counts.
            let may_be_ignored = !other.is_listed || other.presence.has_quorum() == Fact::Unknown;
            let is_named = other.is_named_in(&self.request.ignored_members) || (self.request.is_copy && !other.is_listed);
            !(may_be_ignored && is_named) || self.situation.is_own_working_source(other)
        })
    }

    fn list_counted(self) -> impl Iterator<Item = &'a Survivor> + Clone {
        [&self.situation.own].into_iter().chain(self.list_others())
    }

    /// Whether runner itself may stop a working cluster: its only voter goes back to a snapshot, or goes above the revisions
    /// of a cluster that was given up.
    fn is_going_back_alone(self) -> bool {
        let situation = self.situation;
        let has_other_voter = situation.others.iter().any(|other| other.is_listed && other.member.voter());
        (situation.is_from_file || self.request.has_high_bump()) && !has_other_voter
    }

    fn is_corrupt(self, survivor: &Survivor) -> bool {
        self.situation.alarms.contains(&Alarm { member: survivor.member.id, kind: AlarmKind::Corrupt })
            && survivor.member.id.0 != 0
    }

    /// Whether the member has writes that the new cluster would lack.
    fn is_newer(self, survivor: &Survivor) -> Fact {
        let Self { situation, .. } = self;
        let (its, source) = (survivor.position, situation.source.position);
        let is_source = situation.is_own(survivor) && !situation.is_from_file;
        if is_source || (its.index.is_none() && !survivor.is_alive()) || self.is_corrupt(survivor) {
            return Fact::No;
        }
        // Not every entry is a write, but only the log tells which are.
        let by_index = its.index.map(|index| survivor.last_write.or(Some(index)) > source.index).into();
        let shares_log = match situation.is_from_file {
            // A restore gives new ids.
            true => situation.source.members.iter().any(|member| member.id == survivor.member.id),
            false if survivor.shares_log == Fact::Yes => return by_index,
            false => false,
        };
        let revision = survivor.revision_before_bump.or(its.get_written());
        let is_restored_from_source = survivor.revision_before_bump.is_some_and(|before| Some(before) == source.revision);
        let kept = match situation.find_origin(survivor) {
            // A killed member's last writes are only in its log.
            Some(origin) if survivor.last_write > Some(origin.index) => return Fact::Yes,
            Some(origin) => Some(origin.revision),
            // Another cluster's revisions say nothing about this one's, which began at 1.
            None if situation.is_foreign_snapshot() && !shares_log && !is_restored_from_source => Some(1),
            None => source.revision,
        };
        match (revision.zip(kept).map(|(its, kept)| its > kept), shares_log) {
            (Some(true), _) => Fact::Yes,
            // Users change without a new revision, and a log has writes that its database does not show yet.
            (_, true) => by_index,
            (is_higher, false) => is_higher.into(),
        }
    }

    fn check_named_survivor(self) -> Result<(), Failure> {
        let own = &self.situation.own;
        match &self.request.survivor {
            Some(name) if !own.is_named_in(std::slice::from_ref(name)) => {
                let text = format!("--survivor names {}, but this node's member is {}", quote_for_shell(name), own.label());
                Err(Failure::refusal(Code::SurvivorIsElsewhere, text)
                    .hint("run the same command on the node of that member, and on no other"))
            }
            _ => Ok(()),
        }
    }

    fn check_none_recovers(self) -> Result<(), Failure> {
        let rival = self.situation.others.iter().find(|other| other.presence == Presence::Recovering);
        rival.map_or(Ok(()), |rival| Err(refuse_rival(&rival.label())))
    }

    fn check_none_has_quorum(self) -> Result<(), Failure> {
        let own = &self.situation.own;
        let own_works =
            own.presence.status().is_some() && own.presence.has_quorum() != Fact::No && !self.is_going_back_alone();
        let Some(working) = own_works.then_some(own).or_else(|| self.find_working_other()) else { return Ok(()) };
        if working.presence.has_quorum() == Fact::Unknown {
            return Err(Failure::refusal(
                Code::QuorumNotRuledOut,
                format!("{} names a leader, but serves no read: its cluster may have a quorum", own.label()),
            )
            .hint("try again in a minute; if its etcd hangs, stop it first"));
        }
        let urls = working.member.client_urls.join(",");
        let endpoints = quote_for_shell(&urls);
        let is_own_source = self.situation.is_own_working_source(working);
        let is_other_cluster = !self.situation.is_own(working) && working.shares_log == Fact::No && !is_own_source;
        let code = match is_other_cluster {
            _ if self.situation.is_in_copied_cluster(working) => Code::SnapshotSourceWorks,
            true => Code::OtherClusterHasQuorum,
            false => Code::ClusterHasQuorum,
        };
        let mut failure = Failure::refusal(
            code,
            format!("{} ({urls}) has a quorum: a recovery would make a second cluster", working.label()),
        )
        .hint(message!(
            "{} shows that cluster; to give it a voter for a lost one, use {} \
                     on a new node",
            runner!(Status, "--endpoints", endpoints),
            runner!(Replace, "MEMBER").on_new_node()
        ));
        let unrelated = self.list_others().filter(|other| !other.is_listed && other.presence.has_quorum() != Fact::No);
        let flags = format_ignore_flags(unrelated);
        if code == Code::SnapshotSourceWorks {
            return Err(failure
                .hint("to take that cluster back to the snapshot, recover on one of its own nodes")
                .hint(COPY_HINT));
        }
        if self.situation.is_unrelated_snapshot() && !working.is_listed {
            failure = failure
                .hint("to make a separate copy of that cluster, stop none of its members, and restore a new snapshot of it");
        }
        if is_other_cluster {
            failure.message.push(format!(
                "; that cluster does not have this node's member, and its data is at {}, while this node's is at {}",
                working.position, own.position
            ));
            let term = working.presence.status().map(|status| status.raft_term);
            let highest = working.position.revision.max(term).filter(|highest| *highest >= USUAL_BUMP);
            let flag = highest.map(|highest| format!(" with --bump-revision={}", choose_bump_above(highest)));
            failure = failure
                .hint(format!(
                    "if this node's data is the one that counts, stop etcd permanently on the node of {} and on the other nodes of its \
                     cluster, and move their data aside; then run the same command again{}",
                    working.label(),
                    flag.unwrap_or_default()
                ))
                .hint(message!(
                    "if the cluster was recovered there, run {}, and join again", runner!(Leave, "--after-recovery", "--endpoints", endpoints)));
        } else if self.request.snapshot.is_some() {
            // If only this node's member is broken, replacing it loses no write, and so comes first.
            let position = if own_works { 0 } else { failure.hints.len() };
            failure.hints.insert(position, STOP_OTHERS_HINT.into());
        }
        if working.is_listed || is_own_source {
            return Err(failure);
        }
        Err(failure.hint(format!("only if that is another cluster, whose clients will never use this node: add {flags}")))
    }

    fn check_majority_is_gone(self) -> Result<(), Failure> {
        let Self { situation, request } = self;
        let is_voter = |survivor: &&Survivor| survivor.is_listed && survivor.member.voter();
        let voters = situation.list_all().filter(is_voter).count();
        let is_left = |voter: &&Survivor| match situation.is_own(voter) {
            // With a snapshot, the data of this node is given up, and so is its vote. A stopped only voter may be unable to
            // start, and then has no other way on.
            true => voter.is_alive() || (request.snapshot.is_none() && voters > 1),
            false => voter.is_alive() && voter.shares_log != Fact::No,
        };
        let left: Vec<_> = self.list_counted().filter(is_voter).filter(is_left).collect();
        if left.len() < quorum(voters) || self.is_going_back_alone() {
            return Ok(());
        }
        let unaskable: Vec<_> =
            self.list_others().filter(is_voter).filter(|other| other.presence.has_quorum() == Fact::Unknown).collect();
        let text = format!("{} of {voters} voters are left ({}), which is a quorum", left.len(), join_labels(left));
        let failure = Failure::refusal(
            Code::MajorityLeft,
            format!("{text}: the cluster can go on without a recovery, and lose nothing"),
        );
        let failure = match (situation.is_running, &request.snapshot) {
            (_, Some(_)) => failure.hint(STOP_OTHERS_HINT),
            (false, None) => failure.hint(message!("{} starts this node's member", runner!(Start))).hint(message!(
                "if that member cannot start, run {} on the node of a member that runs",
                runner!(Status).elsewhere()
            )),
            (true, None) => failure
                .hint(message!("{} says why they have no leader; check their peer ports and certificates", runner!(Status))),
        };
        Err(match unaskable.is_empty() {
            true => failure,
            false => failure.hint(format!(
                "{} cannot be asked; only if you have seen there that no etcd can work again: add {}",
                join_labels(unaskable.iter().copied()),
                format_ignore_flags(unaskable.into_iter())
            )),
        })
    }

    fn check_own_data(self) -> Result<(), Failure> {
        let own = &self.situation.own;
        if self.request.snapshot.is_some() {
            return Ok(());
        }
        if self.is_corrupt(own) {
            return Err(Failure::refusal(
                Code::SurvivorIsCorrupt,
                format!("the data of {} is corrupt, says an alarm", own.label()),
            )
            .hint(message!("recover on another survivor, or here with {}", runner!(Recover, "--snapshot", "FILE"))));
        }
        // etcd would remove the last voter, and stop.
        if own.member.learner {
            return Err(Failure::refusal(
                Code::SurvivorIsLearner,
                format!("{} is a learner, which etcd cannot force into a cluster", own.label()),
            )
            .hint("recover on a voter's node, if one is left that has the same data")
            .hint(&self.situation.own_database_hint));
        }
        Ok(())
    }

    fn find_unaskable(self) -> Option<Failure> {
        let unknown: Vec<_> = self.list_others().filter(|other| other.presence.has_quorum() == Fact::Unknown).collect();
        let reasons = unknown.iter().map(|other| match &other.presence {
            Presence::Unaskable(reason) => format!("{} runs, but cannot be asked ({reason})", other.label()),
            _ => format!("{} names a leader, but serves no read", other.label()),
        });
        let reasons = reasons.reduce(|all, reason| format!("{all}; {reason}"))?;
        let may_be_copy = self.situation.is_unrelated_snapshot() && unknown.iter().all(|other| !other.is_listed);
        let (names, flags) = (join_labels(unknown.iter().copied()), format_ignore_flags(unknown.into_iter()));
        let problem = Failure::refusal(
            Code::MemberUnaskable,
            format!("{reasons}: a recovery might make a second cluster, or lose writes"),
        )
        .hint(message!(
            "run {} on the node of {names}: it shows whether that member works, and how new its data is",
            runner!(Status).elsewhere()
        ))
        .hint(format!("only if it does not work, and its data may be lost: add {flags}"));
        Some(if may_be_copy { problem.hint(COPY_HINT) } else { problem })
    }

    fn find_newer(self) -> Option<Failure> {
        let situation = self.situation;
        let newer = self.list_counted().filter(|survivor| self.is_newer(survivor) == Fact::Yes);
        let newest = newer.max_by_key(|survivor| (survivor.position.revision, rank(survivor)))?;
        let source = match situation.is_from_file {
            true if situation.is_foreign_snapshot() => "the snapshot, which may be another cluster's,",
            true => "the snapshot",
            false => "this node",
        };
        let way = match situation.is_own(newest) {
            true if newest.presence.has_quorum() == Fact::Yes => {
                message!("leave the cluster as it is, or save them with {}", runner!(Snapshot))
            }
            true => message!("run {} without --snapshot", runner!(Recover)),
            false => message!("run {} on {}", runner!(Recover).elsewhere(), describe_node(newest)),
        };
        let (its, ours) = (newest.position, situation.source.position);
        if let Some(origin) = situation.find_origin(newest) {
            let text = format!(
                "{} has writes that the snapshot lacks: it has data up to {its}, and the snapshot's cluster was recovered from revision {}",
                newest.label(),
                origin.revision
            );
            let problem = Failure::refusal(Code::SnapshotLacksWrites, text)
                .hint("to give them up, and keep all that was written since that recovery, add --ignore-newer")
                .hint(message!("to keep them, and give up all that was written since, {}", way));
            return Some(problem);
        }
        let problem = Failure::refusal(
            Code::NewerDataElsewhere,
            format!("{} has newer data: up to {its}, and {source} up to {ours}", newest.label()),
        )
        .hint(message!("to keep those writes, {}", way))
        .hint("to give them up, add --ignore-newer");
        Some(problem)
    }

    fn find_uncompared(self) -> Option<Failure> {
        let Self { situation, request } = self;
        let is_unknown =
            |other: &&Survivor| self.is_newer(other) == Fact::Unknown && other.presence.has_quorum() != Fact::Unknown;
        let names = join_labels(self.list_others().filter(is_unknown));
        if names.is_empty() || request.survivor.is_some() {
            return None;
        }
        let (source, choice) = match situation.is_from_file {
            true => (
                "the snapshot",
                "if no node has more than the snapshot, add --ignore-newer; otherwise recover without --snapshot",
            ),
            false => ("this node", "then recover"),
        };
        let ours = situation.source.position;
        let problem = Failure::refusal(
            Code::DataNotComparable,
            format!("{source} has data up to {ours}, and {names} may have more, which cannot be read from here"),
        )
        .hint(message!(
            "run {} on the node of {names}: it shows how far that node's data reaches",
            runner!(Status).elsewhere()
        ))
        .hint(format!(
            "{choice} on the node with the highest revision, and on no other: add --survivor NAME, with its member's name"
        ));
        Some(problem)
    }

    /// Of survivors with the same data, every node must choose the same one, as `runner status` does.
    fn find_winner(self) -> Option<Failure> {
        let Self { situation, request } = self;
        if situation.is_from_file || request.survivor.is_some() {
            return None;
        }
        let is_rival = |other: &&Survivor| {
            other.shares_log == Fact::Yes && other.position.index == situation.own.position.index && !self.is_corrupt(other)
        };
        let winner = self
            .list_others()
            .filter(is_rival)
            .max_by_key(|other| rank(other))
            .filter(|other| rank(other) > rank(&situation.own))?;
        let problem = Failure::refusal(
            Code::SurvivorHasPrecedence,
            format!("{} has the same data as this node, and is the one to recover", winner.label()),
        )
        .hint(message!("run {} on {}", runner!(Recover).elsewhere(), describe_node(winner)))
        .hint(format!("only if nobody recovers there: add --survivor {}", quote_for_shell(&situation.own.member.name)));
        Some(problem)
    }
}

pub(crate) fn refuse_rival(label: &str) -> Failure {
    Failure::refusal(Code::RecoveryUnderWay, format!("a recovery is under way on the node of {label}"))
        .hint("wait for it, and follow the steps that it prints")
}

/// Orders survivors: by their data, then voters first, then those that answer, then by the lowest id.
fn rank(survivor: &Survivor) -> impl Ord + use<> {
    (survivor.position.index, survivor.member.voter(), survivor.presence.status().is_some(), Reverse(survivor.member.id))
}

fn describe_node(survivor: &Survivor) -> String {
    format!("the node of {} ({})", survivor.label(), survivor.member.client_urls.join(", "))
}

fn format_ignore_flags<'a>(survivors: impl Iterator<Item = &'a Survivor>) -> String {
    let flags = survivors.map(|survivor| format!("--ignore-member {}", quote_for_shell(&survivor.argument())));
    flags.collect::<Vec<_>>().join(" ")
}
