//! What the operator is told before and after a recovery.

use std::path::Path;

use jiff::Timestamp;
use runner_core::cluster::{Alarm, AlarmKind, Member, quorum};
use runner_core::diagnosis::{Fact, Presence, Separation};
use runner_core::runner;
use runner_core::text::quote_for_shell;

use crate::separation::Gap;
use crate::situation::{Situation, Survivor};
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
pub(crate) fn describe_risks(situation: &Situation, request: &Request, clues: &Clues, is_bumped: bool) -> Vec<String> {
    let name = situation.own.label();
    let mut lines = vec![format!("  {name} (this node): {}", describe_state(&situation.own))];
    lines.extend(situation.others.iter().map(|other| format!("  {}: {}", other.label(), describe_state(other))));
    lines.extend(clues.silent_sources.iter().cloned());
    let position = situation.source.position;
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
    if situation.is_foreign_snapshot() {
        lines.push("The snapshot may be another cluster's: none of its members was at an address of this one.".to_owned());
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
    for alarm in &situation.source.alarms {
        let members = situation.source.members.iter().chain(situation.list_all().map(|survivor| &survivor.member));
        lines.push(format!(
            "The data has {}. runner disarms the alarms of members that are gone, and says so if writes still fail.",
            name_alarm(*alarm, members)
        ));
    }
    lines
}

/// Returns the lines that say what becomes of the old members, and what to do about them first.
pub(crate) fn describe_separation(situation: &Situation, separation: &Separation, gap: Option<Gap>) -> Vec<String> {
    let mut lines = Vec::new();
    if separation.is_copy {
        lines.push(
            "This is a copy: it gets a new cluster id, and stops no member of the snapshot's cluster. Give it no client of that \
             cluster."
                .to_owned(),
        );
    } else if situation.is_from_file {
        lines
            .push("If this is a drill, and the snapshot's cluster must go on working, answer no and add --copy.".to_owned());
    }
    lines.extend(describe_missing_members(situation));

    let left = separation.left_behind.iter().flat_map(|left| &left.members);
    let names = join_labels(situation.others.iter().filter(|other| left.clone().any(|member| *member == other.member)));
    let reason = match gap {
        _ if names.is_empty() => return lines,
        _ if separation.is_copy => "a copy has none",
        Some(Gap::UnknownId) => "runner cannot find the id of the old cluster",
        Some(Gap::UnknownAddress) => "the old members do not know this node's address",
        Some(Gap::TwoIds) => "this node's cluster is not the snapshot's",
        None => {
            lines.push(format!(
                "The fence: etcd stops each of {names} that reaches this node. That also holds if they are only cut off, and have \
                 newer writes. Their data stays. The fence does not work if the cluster has already removed this member."
            ));
            return lines;
        }
    };
    let mut line =
        format!("There is no fence, because {reason}. If {names} come back, they may go on beside the new cluster.");
    line.extend(separation.fence.as_ref().map(|_| " etcd may still stop some of them, even if they have newer writes."));
    lines.push(line);
    lines
}

fn describe_missing_members(situation: &Situation) -> Vec<String> {
    if situation.others.is_empty() {
        let text = "runner knows of no other member, and has asked nobody. If this cluster has had others, give them as --endpoints.";
        return vec![text.to_owned()];
    }
    let is_voter = |other: &&Survivor| !other.member.peer_urls.is_empty() && other.member.voter();
    let names = join_labels(situation.list_left_behind().filter(is_voter).filter(|voter| !voter.is_alive()));
    if names.is_empty() {
        return Vec::new();
    }
    let may_help = |voter: &&Survivor| !voter.is_alive() && !situation.source.removed.contains(&voter.member.id);
    let helpful = join_labels(situation.list_left_behind().filter(is_voter).filter(may_help));
    let mut lines = Vec::from_iter((!helpful.is_empty()).then(|| {
        format!(
            "runner cannot tell a lost node from one that is only cut off from here. If any of {helpful} still has its data, \
             bring it back instead: that may end the outage, and loses nothing."
        )
    }));
    let needed = quorum(situation.list_all().filter(is_voter).filter(|voter| voter.is_listed).count());
    if situation.list_left_behind().filter(is_voter).count() >= needed {
        lines.push(format!(
            "First make sure that {names} cannot come back with their old data: power them off, and keep their disks until \
             the new cluster works. A majority of the old voters would be a second cluster, whose clients see other data."
        ));
    }
    lines
}

/// Returns what to do after a recovery, in order.
pub fn list_next_steps(recovery: &Recovery, method: JoinMethod<'_>) -> Vec<String> {
    let endpoints = quote_for_shell(&recovery.plan.client_urls.join(","));
    let mut steps = Vec::new();
    // Scripts also make copies with --ignore-member, and the nodes of such a source look like old nodes.
    let may_be_copy =
        recovery.separation.is_copy || (recovery.request.snapshot.is_some() && !recovery.request.ignored_members.is_empty());
    let may_have_old_nodes = !may_be_copy || !recovery.former_members.is_empty();
    if may_be_copy {
        steps.push(
            "if this is a copy of a cluster that must go on working, run none of these steps on that cluster's nodes or \
             against its API servers"
                .to_owned(),
        );
    }
    steps.push(match method {
        JoinMethod::Kubeadm => "restart this node's control plane, whose caches may have lost writes: \
                                `pkill -x kube-apiserver; pkill -x kube-controller; pkill -x kube-scheduler`"
            .to_owned(),
        _ => "restart the clients that cache data, such as Kubernetes' API servers and controllers".to_owned(),
    });
    if may_have_old_nodes {
        steps.push(format!(
            "run {} on each old node that still has its data, and power on only one of them at a time; the command needs \
             --ignore-newer where writes are given up",
            runner!("leave --after-recovery --endpoints {endpoints}").elsewhere()
        ));
    }
    match method {
        JoinMethod::Runner(flags) => steps.push(format!(
            "run {} on each further node, one at a time, with its own --name and --advertise-address and the CA's files as for \
             any join",
            runner!("join --endpoints {endpoints}{flags}").elsewhere()
        )),
        JoinMethod::OtherTool => steps.push(
            "add each further node with the tool that has set up this one, one at a time, as a new member of an existing \
             cluster; do not start its old unit before that"
                .to_owned(),
        ),
        JoinMethod::Kubeadm => {
            if may_have_old_nodes {
                steps.push(
                    "only after that command has succeeded on a node, and you have copied out any data that it has kept inside etcd's \
                     data directory, run `kubeadm reset` there"
                        .to_owned(),
                );
            }
            let names = recovery.former_members.iter().filter(|member| member.started() && !member.peer_urls.is_empty());
            // An old source may have this node's name at another address.
            let names = names.filter(|member| member.name != recovery.plan.name);
            let names: Vec<_> = names.map(|member| quote_for_shell(&member.name)).collect();
            if !names.is_empty() {
                steps.push(format!("delete the old nodes: `kubectl delete node --ignore-not-found -- {}`", names.join(" ")));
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::simulation::{make_member, make_plan};

    /// The guide's commands are those in its blocks, and those between backquotes.
    #[test]
    fn the_guide_has_the_printed_commands_in_their_order_and_no_others() {
        let guide =
            std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/guides/lost-quorum.md")).unwrap();
        let section = guide.split("\n## ").find(|section| section.starts_with("Bring the cluster back")).unwrap();
        let section = section.replace("https://10.0.0.3:2379", "http://m0:2379").replace("cp-", "m");
        let recovery: Recovery = serde_json::from_value(json!({
            "plan": make_plan(0, 1), "setup": null, "member": make_member(0, 1, false),
            "formerMembers": [make_member(1, 2, false), make_member(2, 3, false)], "request": Request::default(),
            "sourceIndex": 1, "wasRunning": true, "programs": { "etcd": "etcd" }, "phase": "recovered",
            "startedAt": "2026-01-01T00:00:00Z", "updatedAt": "2026-01-01T00:00:00Z", "oldData": [],
        }))
        .unwrap();

        let mut printed = Vec::new();
        for method in [JoinMethod::Kubeadm, JoinMethod::Runner(" --launcher systemd"), JoinMethod::OtherTool] {
            let mut rest = section.as_str();
            for command in list_next_steps(&recovery, method).join("\n").split('`').skip(1).step_by(2) {
                rest = rest.split_once(command).unwrap_or_else(|| panic!("{method:?}: `{command}` is not in:\n{rest}")).1;
                printed.push(command.to_owned());
            }
        }
        for line in section.split("```sh\n").skip(1).flat_map(|block| block.split("```").next().unwrap().lines()) {
            assert!(printed.iter().any(|command| line.starts_with(command)), "`{line}` is not printed");
        }
    }
}
