//! What the operator is told after a recovery, and the hints that several refusals share.

use runner_core::cluster::{Alarm, AlarmKind, Member};
use runner_core::message::Message;
use runner_core::text::quote_for_shell;
use runner_core::{message, runner};

use crate::situation::Survivor;
use crate::{LocalMember, Recovery};

pub(crate) const LOGIN_HINT: &str = "add --user root, with its password in ETCDCTL_PASSWORD or --password-file";

/// This node's etcd must go on running, as a pod's programs are taken from its container.
pub(crate) const STOP_OTHERS_HINT: &str = "to go back to the snapshot all the same, first stop etcd on every other node: \
    `systemctl disable --now etcd.service`, or with kubeadm `mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/`. Leave this node as it is, and run the same \
    command again with --ignore-newer";

/// How the other nodes get their members back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinMethod<'a> {
    /// By `runner join`, with these flags for the launcher and for TLS.
    Runner(&'a [String]),
    /// As whole nodes of a kubeadm cluster.
    Kubeadm,
    /// By the tool that has written their units.
    OtherTool,
}

/// Returns what to do after a recovery, in order.
pub fn list_next_steps(recovery: &Recovery, method: JoinMethod<'_>) -> Vec<Message> {
    let endpoints = quote_for_shell(&recovery.plan.client_urls.join(","));
    let mut steps: Vec<Message> = Vec::new();
    // Scripts also make copies with --ignore-member, and the nodes of such a source look like old nodes.
    let may_be_copy =
        recovery.separation.is_copy || (recovery.request.snapshot.is_some() && !recovery.request.ignored_members.is_empty());
    let may_have_old_nodes = !recovery.former_members.is_empty();
    if may_be_copy {
        steps.push(
            "if this is a copy of a cluster that must go on working, run none of these steps on that cluster's nodes or \
             against its API servers"
                .into(),
        );
    }
    steps.push(match method {
        JoinMethod::Kubeadm => "restart this node's control plane, whose caches may have lost writes: \
                                `pkill -x kube-apiserver; pkill -x kube-controller; pkill -x kube-scheduler`"
            .into(),
        _ => "restart the clients that cache data, such as Kubernetes' API servers and controllers".into(),
    });
    if may_have_old_nodes {
        let mut leave = runner!(Leave).elsewhere();
        // Without its record, nothing shows the recovery to an old node.
        if recovery.origin.is_none() || may_be_copy {
            leave = leave.with_arguments(["--after-recovery"]);
        }
        leave = leave.with_arguments(["--endpoints", &endpoints]);
        // The operator has given up the writes since the snapshot already.
        if recovery.request.snapshot.is_some() && recovery.request.ignores_newer {
            leave = leave.with_arguments(["--ignore-newer"]);
        }
        steps.push(message!("on each old node that still has its data, and one node at a time, run {}", leave));
    }
    match method {
        JoinMethod::Runner(flags) => steps.push(message!(
            "on each further node, one at a time, with etcd's CA and its own --advertise-address, run {}",
            runner!(Join, "--endpoints", endpoints).with_arguments(flags).on_new_node()
        )),
        JoinMethod::OtherTool => steps.push(
            "add each further node with the tool that has set up this one, one at a time, as a new member of an existing \
             cluster; do not start its old unit before that"
                .into(),
        ),
        JoinMethod::Kubeadm => {
            if may_have_old_nodes {
                steps.push(
                    "only after that command has succeeded on a node, and you have copied out any data that it has kept inside etcd's \
                     data directory, run `kubeadm reset` there"
                        .into(),
                );
            }
            let names = recovery.former_members.iter().filter(|member| member.started() && !member.peer_urls.is_empty());
            // An old source may have this node's name at another address.
            let names = names.filter(|member| member.name != recovery.plan.name);
            let names: Vec<_> = names.map(|member| quote_for_shell(&member.name)).collect();
            if !names.is_empty() {
                steps
                    .push(message!("delete the old nodes: `kubectl delete node --ignore-not-found -- {}`", names.join(" ")));
            }
            steps.extend([
                "get a key here with `kubeadm init phase upload-certs --upload-certs --kubeconfig /etc/kubernetes/./admin.conf`, and a line for it with \
                 `kubeadm token create --print-join-command --certificate-key KEY`".into(),
                message!(
                    "run that line with {} in place of `kubeadm join` on each further node, one at a time",
                    runner!(KubeadmJoin)
                ),
            ]);
        }
    }
    steps.push(message!("{} here shows whether an old member has come back", runner!(Status).without_endpoints()));
    steps
}

/// Returns the hint for data that etcd cannot be forced to use.
pub(crate) fn suggest_own_database(local: &LocalMember) -> Message {
    let path = quote_for_shell(&local.node.database_path().display().to_string());
    message!("to make a new cluster from this node's database alone, run {}", runner!(Recover, "--snapshot", path))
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

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use serde_json::json;

    use super::*;
    use crate::Request;
    use crate::simulation::{encode_plan, make_member, make_plan};

    /// The guide's commands are those in its blocks, and those between backquotes.
    #[test]
    fn the_guide_has_the_printed_commands_in_their_order_and_no_others() {
        let guide =
            std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/guides/lost-quorum.md")).unwrap();
        let section = guide.split("\n## ").find(|section| section.starts_with("Bring the cluster back")).unwrap();
        let section = section.replace("https://10.0.0.3:2379", "http://m0:2379").replace("cp-", "m");
        let recovery: Recovery = serde_json::from_value(json!({
            "plan": encode_plan(&make_plan(0, 1)), "setup": null, "member": make_member(0, 1, false),
            "formerMembers": [make_member(1, 2, false), make_member(2, 3, false)], "request": Request::default(),
            "origin": runner_core::diagnosis::Origin::default(), "sourceIndex": 1, "wasRunning": true, "programs": { "etcd": "etcd" }, "phase": "recovered",
            "startedAt": "2026-01-01T00:00:00Z", "updatedAt": "2026-01-01T00:00:00Z", "oldData": [],
        }))
        .unwrap();

        let mut printed = Vec::new();
        for method in [
            JoinMethod::Kubeadm,
            JoinMethod::Runner(&["--launcher".to_owned(), "systemd".to_owned()]),
            JoinMethod::OtherTool,
        ] {
            let mut rest = section.as_str();
            for command in list_next_steps(&recovery, method).plain().join("\n").split('`').skip(1).step_by(2) {
                rest = rest.split_once(command).unwrap_or_else(|| panic!("{method:?}: `{command}` is not in:\n{rest}")).1;
                printed.push(command.to_owned());
            }
        }
        for line in section.split("```sh\n").skip(1).flat_map(|block| block.split("```").next().unwrap().lines()) {
            assert!(printed.iter().any(|command| line.starts_with(command)), "`{line}` is not printed");
        }
    }
}
