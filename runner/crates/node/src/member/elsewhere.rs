//! Tells a member's own machine from a copy of that machine, on which no command may act for the member.

use runner_core::cluster::{Cluster, Member};
use runner_core::code::Code;
use runner_core::ports::Identity;
use runner_core::text::{get_authority, quote_for_shell};
use runner_core::{Failure, message, runner};
use runner_launch::{Installation, listens_here};

use super::NodeMember;
use super::node_member::StartedBy;
use crate::host::Host;

/// Fails if the member answers although no etcd uses its data here.
pub(crate) async fn check_runs_here(member: &NodeMember, host: &dyn Host) -> Result<(), Failure> {
    let (Some(installation), Some(identity)) = (member.installation(), member.identity) else { return Ok(()) };
    let Some(listed) = member.read_stored_members().into_iter().find(|it| it.id == identity.member_id) else {
        return Ok(());
    };
    // The database of older 3.5 releases has no client URLs.
    let listed = Member { client_urls: [listed.client_urls, member.plan.client_urls.clone()].concat(), ..listed };
    let cluster = member.config.connect_without_quorum(host)?;
    match find_original(&*cluster, &installation, identity, &listed, &member.plan.peer_urls).await {
        Some(url) => {
            check_data_not_moved(member, &url).await?;
            Err(refuse_copy(&member.plan.name, &url))
        }
        None => Ok(()),
    }
}

/// Refuses if runner's own member answers at `url` on this machine, from other data. To clean the machine as a copy would end the
/// journal, and only the journal keeps a repeated `init` from founding an empty cluster.
pub(crate) async fn check_data_not_moved(member: &NodeMember, url: &str) -> Result<(), Failure> {
    if member.started_by != StartedBy::Runner || is_other_machine(url).await {
        return Ok(());
    }
    Err(refuse_moved(&member.plan.name, url))
}

fn refuse_moved(name: &str, url: &str) -> Failure {
    let text = format!("{name} answers at {url} on this machine, but not from the data directory that runner knows");
    Failure::refusal(Code::MemberMayBeHere, text)
        .hint("if its unit names a copy that was made while this etcd ran, undo that edit before etcd stops: the copy lacks later writes")
        .hint("if its unit or manifest is missing, put your copy back")
        .hint(message!("or run {} with the directory that this etcd uses", runner!(Start, "--from-data", "DIR")))
}

/// Refuses unless this machine has one of the addresses under which the cluster lists the member. A copy of its machine has none,
/// whether the original runs or not.
pub(crate) async fn check_has_address(listed: &Member) -> Result<(), Failure> {
    for url in &listed.peer_urls {
        if !is_other_machine(url).await {
            return Ok(());
        }
    }
    Err(refuse_other_address(listed))
}

fn refuse_other_address(listed: &Member) -> Failure {
    let text =
        format!("{} is listed at {}, which is not an address of this machine", listed.label(), listed.peer_urls.join(", "));
    Failure::refusal(Code::MemberRunsElsewhere, text)
        .hint(message!("if this machine is a copy, stop its etcd, and run {} while the original runs", runner!(Leave, "--only-here")))
        .hint(message!(
            "only if this is the member's own machine, with a new address or behind NAT, run {}, and then the same command again",
            runner!(Remove, listed.id)
        ))
}

/// Returns where the member answers, if that is on another machine. `listed` is the member as its cluster knows it, and `own_peer_urls`
/// are those in this machine's files.
pub(crate) async fn find_original(
    cluster: &dyn Cluster,
    installation: &Installation,
    identity: Identity,
    listed: &Member,
    own_peer_urls: &[String],
) -> Option<String> {
    // A copy that was given its own address may be running, too.
    let may_be_copy = !listed.has_peer_urls(own_peer_urls) || !installation.is_data_in_use().await;
    for url in listed.peer_urls.iter().filter(|_| may_be_copy) {
        if is_other_machine(url).await && cluster.peer_members(url).await.is_ok_and(|list| list.get(listed.id).is_some()) {
            return Some(url.clone());
        }
    }
    for url in &listed.client_urls {
        // The member may start here while it is asked, so the data is looked at twice.
        if installation.is_data_in_use().await {
            return None;
        }
        let answered = cluster.status(url).await.map(|it| Identity { cluster_id: it.cluster_id, member_id: it.member_id });
        if answered.is_ok_and(|theirs| theirs == identity) && !installation.is_data_in_use().await {
            return Some(url.clone());
        }
    }
    None
}

/// Whether the URL's host has addresses, and this machine has none of them.
async fn is_other_machine(url: &str) -> bool {
    let addresses: Vec<_> = tokio::net::lookup_host(get_authority(url)).await.into_iter().flatten().collect();
    !addresses.is_empty() && !addresses.iter().any(|address| listens_here(&format!("http://{address}")))
}

pub(crate) fn refuse_copy(name: &str, url: &str) -> Failure {
    let text = format!("{name} answers at {url}, but not from the data here: this machine has a copy of its files");
    Failure::refusal(Code::MemberRunsElsewhere, text).hint(message!(
        "to clean this machine and keep the member, stop any etcd here, and run {}",
        runner!(Leave, "--only-here", "--name", quote_for_shell(name))
    ))
}

pub(crate) fn refuse_unproved_copy(name: &str) -> Failure {
    let text = format!("runner cannot prove that {name} runs on another machine, so its only data may be here");
    Failure::refusal(Code::MemberMayBeHere, text)
        .hint("only if this machine is a copy, stop its etcd, and make sure that the original runs and can be reached")
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[tokio::test]
    async fn only_an_address_that_this_machine_lacks_is_another_machines() {
        // The range is kept for documentation, and nothing is sent to it.
        assert!(is_other_machine("https://192.0.2.77:2380/").await);
        assert!(!is_other_machine("https://127.0.0.1:2380").await && !is_other_machine("no port").await);
    }

    #[tokio::test]
    async fn a_member_that_is_listed_at_another_address_does_not_leave_from_here() {
        let at = |url: &str| Member {
            id: runner_core::cluster::MemberId(0xa1),
            name: "m1".to_owned(),
            peer_urls: vec![url.to_owned()],
            client_urls: Vec::new(),
            learner: false,
        };
        check_has_address(&at("http://127.0.0.1:2380")).await.unwrap();
        insta::assert_snapshot!(check_has_address(&at("http://192.0.2.77:2380")).await.unwrap_err().plain(), @r"
        m1 is listed at http://192.0.2.77:2380, which is not an address of this machine [member-runs-elsewhere]
        hint: if this machine is a copy, stop its etcd, and run `runner leave --only-here` while the original runs
        hint: only if this is the member's own machine, with a new address or behind NAT, run `runner remove a1`, and then the same command again
        ");
    }

    #[test]
    fn the_words_are_pinned() {
        insta::assert_snapshot!(refuse_moved("m1", "URL").plain(), @r"
        m1 answers at URL on this machine, but not from the data directory that runner knows [member-may-be-here]
        hint: if its unit names a copy that was made while this etcd ran, undo that edit before etcd stops: the copy lacks later writes
        hint: if its unit or manifest is missing, put your copy back
        hint: or run `runner start --from-data DIR` with the directory that this etcd uses
        ");
        insta::assert_snapshot!(format!("{}\n\n{}", refuse_copy("m1", "URL").plain(), refuse_unproved_copy("m1").plain()), @r"
        m1 answers at URL, but not from the data here: this machine has a copy of its files [member-runs-elsewhere]
        hint: to clean this machine and keep the member, stop any etcd here, and run `runner leave --only-here --name m1`

        runner cannot prove that m1 runs on another machine, so its only data may be here [member-may-be-here]
        hint: only if this machine is a copy, stop its etcd, and make sure that the original runs and can be reached
        ");
    }
}
