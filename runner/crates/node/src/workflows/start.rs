//! Starts this node's member from its data.

use std::time::Duration;

use runner_core::cluster::{Member, MemberId};
use runner_core::pipeline::{DataDir, Failure, FromData, Journal, Outcome, Running, start_from_data};
use runner_core::refusal::{Code, CommandError, Refusal};
use runner_core::runner;
use runner_core::serving::wait_until_serving;
use runner_launch::PodRestart;

use crate::host::Host;
use crate::member::choice::{Source, choose_source};
use crate::member::found::{Action, FoundMember};
use crate::member::installed::forbid_bootstraps;
use crate::member::known::{KnownMember, adopt_restored};
use crate::member::neighbours::Restart;
use crate::setup::run_config::RunConfig;
use crate::setup::trust::Connection;
use crate::state::StateDir;

const KUBELET_HINT: &str =
    "if the kubelet is stopped, run `systemctl start kubelet`; otherwise see `crictl ps -a --name etcd`";

/// What the operator asks for.
pub struct StartOrder<'a> {
    /// The member's name, or `None` for the only one.
    pub name: Option<String>,
    /// Whether the data is first taken as the member's.
    pub is_restored: bool,
    /// The names or ids of members whose addresses belong to an unrelated cluster now.
    pub ignored_members: Vec<String>,
    pub timeout: Duration,
    pub connection: Connection<'a>,
}

/// Starts the member, and waits for it to serve. Returns its name, and whether runner has started it.
pub async fn run(folder: &StateDir, order: StartOrder<'_>, host: &dyn Host) -> Result<(String, bool), CommandError> {
    let name = match choose_source(folder, order.name.clone(), host.defaults()).await? {
        Source::Files(found) => return Ok((found.spec.name.clone(), start_found(&found, folder, &order, host).await?)),
        Source::Journal(name) => folder.the_member(name)?,
        Source::Left(failure) => return Err(failure.into()),
    };
    let state = folder.member(&name);
    if order.is_restored {
        adopt_restored(&state, host)?;
    }
    let held = state.member_journal()?;
    let (plan, run_config) = RunConfig::of_journal(&held.journal)?;
    forbid_bootstraps(&state, (&plan, &run_config), PodRestart::IfSafe, host).await;
    Ok((name, start(&held.journal, folder, &order, host).await?))
}

/// Starts a member that another tool has set up, from whatever data it has.
async fn start_found(
    found: &FoundMember,
    folder: &StateDir,
    order: &StartOrder<'_>,
    host: &dyn Host,
) -> Result<bool, CommandError> {
    let known = KnownMember::adopt(found, Action::Start, order.connection, host)?;
    folder.member(&known.plan.name).refuse_during_recovery()?;
    let Some(identity) = found.read_identity() else {
        let text = format!(
            "{} has no whole data, and {} might found a second cluster without it",
            known.plan.name,
            found.describe_starter()
        );
        return Err(Failure::bad_input(text)
            .hint("if a disk of this node is not mounted, mount it")
            .hint(format!(
                "if the data is lost for good, run {} on another member's node, and add this node again",
                runner!("remove MEMBER").elsewhere()
            ))
            .hint(format!("if no other voter is left, run {}", runner!("recover --snapshot FILE")))
            .into());
    };
    start(&known.sketch_journal(identity)?, folder, order, host).await
}

async fn start(journal: &Journal, folder: &StateDir, order: &StartOrder<'_>, host: &dyn Host) -> Result<bool, CommandError> {
    let (plan, run_config) = RunConfig::of_journal(journal)?;
    let name = &plan.name;
    let cluster = run_config.cluster_without_quorum()?;
    let is_kubelets = run_config.launcher.has_foreign_manifest();
    let launcher = run_config.launcher.follow_manifest().build(None, host.announcer());
    // Only the kubelet can start such a pod, and it does so by itself.
    let has_data = launcher
        .data_dir()
        .await
        .is_ok_and(|data| matches!(data, DataDir::Member { member_id, .. } if Some(member_id) == journal.state().member()));
    let is_waiting = is_kubelets && has_data && launcher.running().await != Running::Yes;
    let folder = &folder.member(name);
    let restart = Restart { launcher: &*launcher, cluster: &*cluster, plan: &plan, state: journal.state(), folder };
    let is_started = !is_waiting && from_data(&restart, &order.ignored_members, host).await?;
    match is_started {
        false if is_waiting => host.say(&format!("waiting for the kubelet, which starts {name} from its manifest")),
        true => host.say(&format!("started {name} from its data in {}", launcher.data_dir_path().display())),
        false => host.say(&format!("{name} is already running")),
    }
    let interrupt = host.listen();
    let client = plan.client_urls.first().cloned().unwrap_or_default();
    match wait_until_serving(&*launcher, &*cluster, &client, order.timeout, &interrupt).await {
        Ok(()) => host.say(&format!("{name} serves at {client}")),
        Err(mut failure) if failure.outcome == Outcome::TimedOut && launcher.running().await != Running::Yes => {
            failure.hints.extend(is_waiting.then(|| KUBELET_HINT.to_owned()));
            host.warn(&format!("{name} is not running yet: {}", failure.hints.join("; ")));
        }
        Err(failure) if failure.outcome == Outcome::TimedOut => {
            host.say(&format!("{name} is running, and serves once a majority of its cluster's members is running"));
        }
        Err(failure) if failure.outcome == Outcome::Interrupted => return Err(failure.into()),
        Err(failure) => {
            return Err(failure
                .hint(format!(
                    "if it was removed, its data is damaged, or its cluster was recovered without it, run {}",
                    runner!("leave")
                ))
                .into());
        }
    }
    if restart.has_rival(&order.ignored_members).await {
        host.warn(&format!(
            "another cluster runs on the nodes that {name} knows, so clients may see different data; run {} now",
            runner!("status")
        ));
    }
    Ok(is_started)
}

/// Starts the member from its data. Returns false if it runs already, and fails with the reason if it must not start.
pub(crate) async fn from_data(
    restart: &Restart<'_>,
    ignored_members: &[String],
    host: &dyn Host,
) -> Result<bool, CommandError> {
    let Restart { launcher, cluster, plan, state, .. } = *restart;
    let (path, name) = (launcher.data_dir_name(), &plan.name);
    let warnings = restart.check_neighbours(ignored_members).await?;

    match start_from_data(launcher, cluster, plan, state).await? {
        FromData::Started => {
            for warning in warnings {
                host.warn(&warning);
            }
            Ok(true)
        }
        FromData::Runs => Ok(false),
        FromData::NoData(found) => Err(explain_missing_data(&found, &path, name, state.unfinished()).into()),
        FromData::Others(theirs) => Err(refuse_other_data(&path, name, theirs.member_id).into()),
        FromData::Replaced(other) => Err(refuse_replaced(name, &other).into()),
    }
}

fn explain_missing_data(found: &DataDir, path: &str, name: &str, is_joining: bool) -> Failure {
    match found {
        DataDir::Unknown => Failure::bad_input("runner does not start this member: its launcher is external")
            .hint("start it as you did before"),
        DataDir::Incomplete { what, .. } => {
            Failure::bad_input(format!("{path} holds {what}: {name} must not start without the rest"))
                .hint("if a disk of this node is not mounted, mount it, and run the same command again")
        }
        _ if is_joining => {
            Failure::bad_input(format!("there is no member's data in {path}, and the join of {name} is unfinished"))
                .hint("if a disk of this node is not mounted, mount it first")
                .hint(format!("{} continues the join, {} undoes it", runner!("resume"), runner!("rollback")))
        }
        _ => Failure::bad_input(format!("there is no member's data in {path}: runner cannot start a member from it"))
            .hint(format!("{} shows whether the cluster still counts this member", runner!("status")))
            .hint(format!(
                "if a disk is not mounted, mount it; if the data is lost for good, run {}, and join again",
                runner!("leave")
            ))
            .hint(format!("if no other voter is left, run {}", runner!("recover --snapshot FILE"))),
    }
}

fn refuse_other_data(path: &str, name: &str, owner: MemberId) -> Refusal {
    Refusal::new(Code::DataOfAnotherMember, format!("{path} holds the data of member {owner}, not of {name}: not started"))
        .hint(format!("if you have restored a snapshot there, run {}", runner!("start --restored")))
        .hint(format!(
            "otherwise leave its start to whatever set up that member; {} closes an unfinished run",
            runner!("rollback")
        ))
}

fn refuse_replaced(name: &str, successor: &Member) -> Refusal {
    let text = format!("member {} ({}) now has {name}'s peer URL: not started", successor.label(), successor.id);
    Refusal::new(Code::MemberReplaced, text)
        .hint(format!("that member has replaced the one in this data directory; {} shows where it runs", runner!("status")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let (id, name) = (MemberId(0xa1), "m1".to_owned());
        let successor = Member { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
        let refusals = [refuse_other_data("/data", "m0", id), refuse_replaced("m0", &successor)];
        insta::assert_snapshot!(refusals.map(|refusal| refusal.to_string()).join("\n\n"), @r"
        /data holds the data of member a1, not of m0: not started [data-of-another-member]
        hint: if you have restored a snapshot there, run `runner start --restored`
        hint: otherwise leave its start to whatever set up that member; `runner rollback` closes an unfinished run

        member m1 (a1) now has m0's peer URL: not started [member-replaced]
        hint: that member has replaced the one in this data directory; `runner status` shows where it runs
        ");
    }
}
