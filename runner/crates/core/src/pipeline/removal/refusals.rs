//! The words with which a removal is refused.

use crate::code::Code;
use crate::message::Message;
use crate::{Failure, message, runner};

/// `unwell` has the name and the fault of each other voter that does not work.
pub(super) fn refuse_stop(unwell: impl Iterator<Item = (String, String)>) -> Failure {
    let faults: String = unwell.map(|(label, fault)| format!("; {label}: {fault}")).collect();
    let text = format!("the cluster would stop: the other voters that work are no quorum without this member{faults}");
    Failure::refusal(Code::RemovalStopsCluster, text)
        .hint("bring the other voters back first; or remove one that is permanently lost")
}

pub(super) fn refuse_as_etcd(change: &str, why: &str, fix: Option<Message>) -> Failure {
    let mut refusal = Failure::refusal(Code::RemovalRefusedByEtcd, format!("etcd would refuse to {change}: {why}"));
    refusal.hints.extend(fix);
    refusal
}

pub(super) fn refuse_corrupt_quorum(corrupt: &str) -> Failure {
    Failure::refusal(
        Code::RemovalNeedsCorruptVoter,
        format!("the quorum would depend on {corrupt}, which has a CORRUPT alarm"),
    )
    .hint("remove that member first; if etcd blames the wrong one, disarm the alarm first")
}

pub(super) fn refuse_unproved(reason: &str) -> Failure {
    Failure::refusal(Code::RemovalNotProved, format!("the cluster would stop or lose a voter: {reason}"))
        .hint("make sure that the other voters are healthy and reach each other at their peer URLs")
}

pub(super) fn refuse_held_lock(node: &str, run: &str) -> Failure {
    Failure::refusal(Code::LockHeld, format!("{node} holds the join lock (run {run})"))
        .hint("wait until that run has ended, or end it with Ctrl-C")
}

pub(super) fn refuse_lost_lock() -> Failure {
    Failure::refusal(Code::LockExpired, "the join lock was lost").hint("run the command again")
}

pub(super) fn refuse_changed_member(label: &str) -> Failure {
    let text = format!("{label} has changed since it was chosen: it has got a vote or other peer URLs, or was started");
    Failure::refusal(Code::MemberChanged, text).hint(suggest_new_choice())
}

pub(super) fn refuse_changed_voters(label: &str, gone: &str) -> Failure {
    Failure::refusal(Code::VotersChanged, format!("{label} stays, because somebody else has removed {gone} meanwhile"))
        .hint(suggest_new_choice())
}

pub(super) fn refuse_answering(label: &str) -> Failure {
    Failure::refusal(Code::MemberIsBack, format!("{label} answers again")).hint("keep it; or run the command again")
}

pub(super) fn refuse_replaced_answering(label: &str) -> Failure {
    Failure::refusal(Code::MemberIsBack, format!("{label} answers again, and stays"))
}

pub(super) fn refuse_started(label: &str) -> Failure {
    Failure::refusal(Code::MemberIsBack, format!("somebody may have started {label} meanwhile"))
}

fn suggest_new_choice() -> Message {
    message!("look at {} and choose again", runner!(Status))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::MemberId;
    use crate::cluster::liveness::refuse_out_of_reach;
    use crate::message::testing::Plain as _;

    #[test]
    fn the_words_are_pinned() {
        let refusals = [
            refuse_stop([("m2".to_owned(), "FAULT".to_owned())].into_iter()),
            refuse_as_etcd("remove m1", "REASON", Some("FIX".into())),
            refuse_corrupt_quorum("m2"),
            refuse_out_of_reach("m2", MemberId(0xa1)),
            refuse_unproved("REASON"),
            refuse_held_lock("m2", "RUN"),
            refuse_lost_lock(),
            refuse_changed_member("m1"),
            refuse_changed_voters("m1", "m2"),
            refuse_answering("m1"),
            refuse_replaced_answering("m1"),
            refuse_started("m1"),
        ];
        insta::assert_snapshot!(refusals.map(|refusal| refusal.plain()).join("\n\n"), @r"
        the cluster would stop: the other voters that work are no quorum without this member; m2: FAULT [removal-stops-cluster]
        hint: bring the other voters back first; or remove one that is permanently lost

        etcd would refuse to remove m1: REASON [removal-refused-by-etcd]
        hint: FIX

        the quorum would depend on m2, which has a CORRUPT alarm [removal-needs-corrupt-voter]
        hint: remove that member first; if etcd blames the wrong one, disarm the alarm first

        runner cannot prove that the cluster works afterwards: m2 takes part in it, but does not answer this machine [voters-out-of-reach]
        hint: add a URL that leads to m2 to --endpoints, for example through `ssh -L`
        hint: only if you accept a removal without the proof and the policy: etcdctl member remove a1

        the cluster would stop or lose a voter: REASON [removal-not-proved]
        hint: make sure that the other voters are healthy and reach each other at their peer URLs

        m2 holds the join lock (run RUN) [lock-held]
        hint: wait until that run has ended, or end it with Ctrl-C

        the join lock was lost [lock-expired]
        hint: run the command again

        m1 has changed since it was chosen: it has got a vote or other peer URLs, or was started [member-changed]
        hint: look at `runner status` and choose again

        m1 stays, because somebody else has removed m2 meanwhile [voters-changed]
        hint: look at `runner status` and choose again

        m1 answers again [member-is-back]
        hint: keep it; or run the command again

        m1 answers again, and stays [member-is-back]

        somebody may have started m1 meanwhile [member-is-back]
        ");
    }
}
