//! What the operator is told before and after a recovery.

use std::path::Path;

use jiff::Timestamp;
use runner_core::cluster::{Alarm, AlarmKind, Member, quorum};
use runner_core::diagnosis::{Fact, Presence};
use runner_core::runner;
use runner_core::text::quote_for_shell;

use crate::survey::{Survey, Survivor};
use crate::{Clues, LocalMember, Recovery, Request};

pub(crate) const LOGIN_HINT: &str = "add --user root, with its password in ETCDCTL_PASSWORD or --password-file";

/// This node's etcd must go on running, as a pod's programs are taken from its container.
pub(crate) const STOP_OTHERS_HINT: &str = "to go back to the snapshot all the same, first stop etcd on every other node: move \
    etcd.yaml out of /etc/kubernetes/manifests, or disable and stop its unit. Leave this node as it is, and run the same \
    command again with --ignore-newer";

/// How the other nodes get their members back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinMethod<'a> {
    /// By `runner join`, with these flags for the launcher and for TLS.
    Runner(&'a str),
    /// As whole nodes of a kubeadm cluster.
    Kubeadm,
    /// By the tool that has written their units.
    OtherTool,
}

/// Returns the lines that say what is left, what would be lost, and what to do first.
pub(crate) fn describe_risks(survey: &Survey, request: &Request, clues: &Clues, is_bumped: bool) -> Vec<String> {
    let name = survey.own.label();
    let mut lines = vec![format!("  {name} (this node): {}", describe_state(&survey.own))];
    lines.extend(survey.others.iter().map(|other| format!("  {}: {}", other.label(), describe_state(other))));
    lines.extend(clues.silent_sources.iter().cloned());
    let position = survey.source.position;
    lines.push(match &request.snapshot {
        None => format!(
            "{name} becomes the only voter of a new cluster, with its data up to {position}. Later writes are lost, \
             even those that clients were told had succeeded."
        ),
        Some(snapshot) => format!(
            "{name} becomes the only voter of a new cluster, with the data of {}{} up to {position}. All writes since \
             that snapshot are lost.",
            snapshot.path.display(),
            describe_file_time(&snapshot.path)
        ),
    });
    if survey.is_foreign_snapshot() {
        lines.push(
            "The snapshot may be another cluster's: none of its members was at an address of this one. If this is a copy of a \
             cluster that must go on working, follow none of the advice below on that cluster's nodes or against its API servers."
                .to_owned(),
        );
    }
    if !is_bumped {
        let cause = match request.revision_bump {
            0 => "The revision is not raised",
            _ => "This node has no etcdutl to raise the revision (give one as --etcdutl)",
        };
        lines.push(format!(
            "{cause}, so revisions may go back, and a client that watches would miss writes without an error. Restart all \
             clients afterwards: in Kubernetes also the kubelets and operators."
        ));
    }
    for alarm in &survey.source.alarms {
        let members = survey.source.members.iter().chain(survey.list_all().map(|survivor| &survivor.member));
        lines.push(format!(
            "The data has {}. runner disarms the alarms of members that are gone, and says so if writes still fail.",
            name_alarm(*alarm, members)
        ));
    }
    lines.extend(describe_missing_members(survey, is_bumped));
    lines
}

fn describe_missing_members(survey: &Survey, is_bumped: bool) -> Vec<String> {
    if survey.others.is_empty() {
        let text = "runner knows of no other member, and has asked nobody. If this cluster has had others, give them as --endpoints.";
        return vec![text.to_owned()];
    }
    let is_voter = |other: &&Survivor| !other.member.peer_urls.is_empty() && other.member.voter();
    let names = join_labels(survey.list_left_behind().filter(is_voter).filter(|voter| !voter.is_alive()));
    if names.is_empty() {
        return Vec::new();
    }
    let mut lines = vec![format!(
        "runner cannot tell a lost node from one that is only cut off from here. If any of {names} still has its data, \
         bring it back instead: that may end the outage, and loses nothing."
    )];
    let needed = quorum(survey.list_all().filter(is_voter).filter(|voter| voter.is_listed).count());
    if survey.list_left_behind().filter(is_voter).count() >= needed {
        // A restore gives the cluster another id, and members of different clusters ignore each other.
        let fate = if is_bumped {
            ""
        } else {
            " etcd shuts its members down for good once they reach this one, whatever writes they have."
        };
        lines.push(format!(
            "First make sure that {names} cannot come back with their old data: power them off, and keep their disks until \
             the new cluster works. A majority of the old voters would be a second cluster, whose clients see other data.{fate}"
        ));
    }
    lines
}

/// Returns what to do after a recovery, in order.
pub fn list_next_steps(recovery: &Recovery, method: JoinMethod<'_>) -> Vec<String> {
    let endpoints = quote_for_shell(&recovery.plan.client_urls.join(","));
    let mut steps = Vec::new();
    // Only --ignore-member lets a snapshot be restored beside its working source, whose nodes look like "old nodes".
    let may_be_copy = recovery.request.snapshot.is_some() && !recovery.request.ignored_members.is_empty();
    let may_have_old_nodes = !may_be_copy || !recovery.former_members.is_empty();
    if may_be_copy {
        steps.push(
            "if this is a copy of a cluster that must go on working, run none of these steps on that cluster's nodes or \
             against its API servers"
                .to_owned(),
        );
    }
    match method {
        JoinMethod::Runner(_) | JoinMethod::OtherTool => {
            steps.push("restart the clients that cache data, such as Kubernetes' API servers and controllers".to_owned());
            if may_have_old_nodes {
                steps.push(format!(
                    "run {} on each old node that still has its state; it needs --ignore-newer where writes are given up",
                    runner!("leave --after-recovery --endpoints {endpoints}").elsewhere()
                ));
            }
            steps.push(match method {
                JoinMethod::Runner(flags) => format!(
                    "run {} on each further node, one at a time, with its own --name \
                     and --advertise-address and the CA's files as for any join", runner!("join --endpoints {endpoints}{flags}").elsewhere()),
                _ => "add each further node with the tool that has set up this one, one at a time, as a new member of an existing \
                      cluster; do not start its old unit before that"
                    .to_owned(),
            });
        }
        JoinMethod::Kubeadm => {
            let names = recovery.former_members.iter().filter(|member| member.started() && !member.peer_urls.is_empty());
            // An old source may have this node's name at another address.
            let names = names.filter(|member| member.name != recovery.plan.name);
            let names: Vec<_> = names.map(|member| quote_for_shell(&member.name)).collect();
            steps.push(
                "restart this node's control plane, whose caches may have lost writes: \
                 `pkill -x kube-apiserver; pkill -x kube-controller; pkill -x kube-scheduler`"
                    .to_owned(),
            );
            if !names.is_empty() {
                steps.push(format!("delete the old nodes: `kubectl delete node --ignore-not-found -- {}`", names.join(" ")));
            }
            if may_have_old_nodes {
                steps.push("run `kubeadm reset` on each old node that is to be used again".to_owned());
            }
            steps.extend([
                "get a key here with `kubeadm init phase upload-certs --upload-certs`, and a line for it with \
                 `kubeadm token create --print-join-command --certificate-key KEY`"
                    .to_owned(),
                format!(
                    "run that line with {} in place of `kubeadm join` on each further node, one at a time",
                    runner!("kubeadm-join")
                ),
            ]);
        }
    }
    steps.push(format!("{} here shows whether an old member has come back", runner!("status").without_endpoints()));
    steps
}

/// Returns the hint for data that etcd cannot be forced to use.
pub(crate) fn suggest_own_database(local: &LocalMember) -> String {
    let path = quote_for_shell(&local.node.database_path().display().to_string());
    format!("to make a new cluster from this node's database alone, run {}", runner!("recover --snapshot {path}"))
}

pub(crate) fn join_labels<'a>(survivors: impl IntoIterator<Item = &'a Survivor>) -> String {
    survivors.into_iter().map(Survivor::label).collect::<Vec<_>>().join(", ")
}

pub(crate) fn name_alarm<'a>(alarm: Alarm, mut members: impl Iterator<Item = &'a Member>) -> String {
    let kind = match alarm.kind {
        AlarmKind::Nospace => "the alarm NOSPACE",
        AlarmKind::Corrupt => "the alarm CORRUPT",
        AlarmKind::Unknown => "an unknown alarm",
    };
    match members.find(|member| member.id == alarm.member) {
        _ if alarm.member.0 == 0 => kind.to_owned(),
        Some(member) => format!("{kind} for {}", member.label()),
        None => format!("{kind} for member {}", alarm.member),
    }
}

fn describe_file_time(path: &Path) -> String {
    let time = path.metadata().and_then(|file| file.modified()).ok().and_then(|time| Timestamp::try_from(time).ok());
    time.map(|time| format!(" (last changed {})", time.strftime("%Y-%m-%d %H:%M UTC"))).unwrap_or_default()
}

fn describe_state(survivor: &Survivor) -> String {
    let role = if survivor.member.learner { "learner, " } else { "" };
    let data = survivor.position.index.map(|_| format!("with data up to {}", survivor.position));
    match (&survivor.presence, data) {
        (Presence::Silent, Some(data)) => format!("{role}stopped, {data}"),
        (Presence::Silent, None) => format!("{role}no answer"),
        (Presence::Unaskable(reason), _) => format!("{role}runs, but cannot be asked ({reason})"),
        (presence, Some(data)) if presence.has_quorum() != Fact::No => format!("{role}works, {data}"),
        (_, Some(data)) => format!("{role}runs without a quorum, {data}"),
        (_, None) => format!("{role}runs, but does not say how new its data is"),
    }
}
