//! The words with which restored data, and the clean-up of an old member, are refused.

use runner_core::cluster::MemberId;
use runner_core::code::Code;
use runner_core::diagnosis::{Comparison, Fact, Origin};
use runner_core::message::Message;
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message, runner};

const GIVE_UP_HINT: &str = "only if all writes that the other cluster lacks may be lost: stop etcd permanently on every node \
    of this member's cluster, and move their data aside; then join those nodes to the other cluster";

pub(super) fn refuse_other_url(path: &str, peer_urls: &str) -> Failure {
    let text = format!("the data in {path} is not that of a voter at {peer_urls}: not started");
    Failure::refusal(Code::RestoredForOtherUrl, text).hint(message!(
        "restore it with --initial-advertise-peer-urls {peer_urls}, or let {} do it",
        runner!(Recover, "--snapshot", "FILE")
    ))
}

/// `has_parted` says that something shows a recovery or a lost write.
pub(super) fn refuse_loss(name: &str, comparison: &Comparison, has_parted: bool) -> Failure {
    let code = if comparison.has_more == Fact::Yes { Code::WritesWouldBeLost } else { Code::WritesMayBeLost };
    let text = format!("{name} {} that the other cluster lacks: {}", comparison.describe_writes(), comparison.description);
    let refusal = Failure::refusal(code, text).hint(
        "if the other cluster is the one that counts, add --ignore-newer; this node's data is moved aside, and not deleted",
    );
    // The other cluster may be the only one that there is.
    if !has_parted {
        return refusal.hint("a member that was only removed or replaced has no such writes");
    }
    if !comparison.steps_back.is_empty() {
        return comparison.steps_back.iter().fold(refusal, Failure::hint);
    }
    refusal.hint(message!(
        "only if these writes count more than all in the other cluster: stop etcd on that cluster's nodes permanently, and \
         move their data aside; then run {} on each node of this member's cluster, and {} here",
        runner!(Start).elsewhere(),
        runner!(Status).elsewhere()
    ))
}

pub(super) fn refuse_other_recovery(name: &str, run: &str) -> Failure {
    let text = format!("nothing shows that the data of {name} has come through the recovery {}", quote_for_shell(run));
    Failure::refusal(Code::NotOfThatRecovery, text)
        .hint("run this only on the nodes of the recovered cluster, and leave an old node's data as it is")
        .hint("if this is such a node and its database is damaged, stop its etcd permanently, and move its data aside")
}

pub(super) fn refuse_cleaned_recovery(run: &str) -> Failure {
    let text = format!("every old member of the recovery {} was cleaned or taken off the list", quote_for_shell(run));
    Failure::refusal(Code::NotOfThatRecovery, text).hint(
        "only if an old node still has its data and prints the way back now: stop etcd on every node of this cluster, and then run the \
         same command again",
    )
}

pub(super) fn refuse_listed(endpoint: &str, id: MemberId) -> Failure {
    Failure::refusal(Code::StillAMember, format!("{endpoint} still lists this node's member ({id})"))
        .hint(message!(
            "if that is the recovered cluster, this node belongs to it and needs nothing; otherwise {}",
            suggest_printed_endpoints()
        ))
        .hint("only to take the member out of that cluster, run the same command without --after-recovery")
}

pub(super) fn refuse_unreadable_origins(reason: &str) -> Failure {
    Failure::refusal(
        Code::OriginUnreadable,
        format!("cannot tell whether that cluster was recovered from this node's: {reason}"),
    )
    .hint("check --endpoints first: that cluster may be unrelated to this node's, and then you must stop neither")
    .hint(format!(
        "if another program has put keys below {}, move only those elsewhere; then run the same command again",
        Origin::KEY_PREFIX
    ))
    .hint(GIVE_UP_HINT)
}

pub(super) fn refuse_unrelated(endpoint: &str) -> Failure {
    let text = format!("{endpoint} belongs to a cluster that has no node in common with this node's");
    Failure::refusal(Code::ClusterUnrelated, text).hint(suggest_printed_endpoints())
}

pub(super) fn refuse_ancestor(endpoint: &str) -> Failure {
    let text = format!("this node's cluster was recovered from the cluster at {endpoint}, and not the other way round");
    refuse_relative(Code::ClusterIsAncestor, text)
}

pub(super) fn refuse_sibling(endpoint: &str) -> Failure {
    let text = format!("the cluster at {endpoint} and this node's were recovered separately from one cluster");
    refuse_relative(Code::ClusterIsSibling, text)
}

fn refuse_relative(code: Code, relation: String) -> Failure {
    Failure::refusal(code, relation)
        .hint("if this node's cluster counts, leave this node as it is")
        .hint("if one is a deliberate copy with clients of its own, stop neither")
        .hint(GIVE_UP_HINT)
}

fn suggest_printed_endpoints() -> Message {
    message!("pass only the --endpoints that {} has printed", runner!(Recover).mentioned())
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let compare = |has_more| Comparison {
            has_more,
            writes: Some(218),
            steps_back: Vec::new(),
            description: "BOTH SIDES".to_owned(),
        };
        let refusals = [
            refuse_other_url("/data", "http://m0:2380"),
            refuse_loss("m0", &compare(Fact::Yes), true),
            refuse_loss("m0", &compare(Fact::Unknown), false),
            refuse_other_recovery("m0", "RUN"),
            refuse_cleaned_recovery("RUN"),
            refuse_listed("URL", MemberId(0xa1)),
            refuse_unreadable_origins("REASON"),
            refuse_unrelated("URL"),
            refuse_ancestor("URL"),
            refuse_sibling("URL"),
        ];
        insta::assert_snapshot!(refusals.map(|refusal| refusal.plain()).join("\n\n"), @r"
        the data in /data is not that of a voter at http://m0:2380: not started [restored-for-other-url]
        hint: restore it with --initial-advertise-peer-urls http://m0:2380, or let `runner recover --snapshot FILE` do it

        m0 has 218 writes that the other cluster lacks: BOTH SIDES [writes-would-be-lost]
        hint: if the other cluster is the one that counts, add --ignore-newer; this node's data is moved aside, and not deleted
        hint: only if these writes count more than all in the other cluster: stop etcd on that cluster's nodes permanently, and move their data aside; then run `runner start` on each node of this member's cluster, and `runner status` here

        m0 may have up to 218 writes that the other cluster lacks: BOTH SIDES [writes-may-be-lost]
        hint: if the other cluster is the one that counts, add --ignore-newer; this node's data is moved aside, and not deleted
        hint: a member that was only removed or replaced has no such writes

        nothing shows that the data of m0 has come through the recovery RUN [not-of-that-recovery]
        hint: run this only on the nodes of the recovered cluster, and leave an old node's data as it is
        hint: if this is such a node and its database is damaged, stop its etcd permanently, and move its data aside

        every old member of the recovery RUN was cleaned or taken off the list [not-of-that-recovery]
        hint: only if an old node still has its data and prints the way back now: stop etcd on every node of this cluster, and then run the same command again

        URL still lists this node's member (a1) [still-a-member]
        hint: if that is the recovered cluster, this node belongs to it and needs nothing; otherwise pass only the --endpoints that `runner recover` has printed
        hint: only to take the member out of that cluster, run the same command without --after-recovery

        cannot tell whether that cluster was recovered from this node's: REASON [origin-unreadable]
        hint: check --endpoints first: that cluster may be unrelated to this node's, and then you must stop neither
        hint: if another program has put keys below /runner.dev/recoveries/, move only those elsewhere; then run the same command again
        hint: only if all writes that the other cluster lacks may be lost: stop etcd permanently on every node of this member's cluster, and move their data aside; then join those nodes to the other cluster

        URL belongs to a cluster that has no node in common with this node's [cluster-unrelated]
        hint: pass only the --endpoints that `runner recover` has printed

        this node's cluster was recovered from the cluster at URL, and not the other way round [cluster-is-ancestor]
        hint: if this node's cluster counts, leave this node as it is
        hint: if one is a deliberate copy with clients of its own, stop neither
        hint: only if all writes that the other cluster lacks may be lost: stop etcd permanently on every node of this member's cluster, and move their data aside; then join those nodes to the other cluster

        the cluster at URL and this node's were recovered separately from one cluster [cluster-is-sibling]
        hint: if this node's cluster counts, leave this node as it is
        hint: if one is a deliberate copy with clients of its own, stop neither
        hint: only if all writes that the other cluster lacks may be lost: stop etcd permanently on every node of this member's cluster, and move their data aside; then join those nodes to the other cluster
        ");
    }
}
