//! Judges whether the control-plane nodes are in a state in which a node should join. Pure functions of what was read.

use k8s_openapi::api::core::v1::Node;
use runner_core::code::Code;

use super::facts::{self, Minor};
use runner_core::cluster::remedy::Remedy;
use runner_core::cluster::{Member, MemberView, View};
use runner_core::message::{Message, Only};
use runner_core::terms::Severity;
use runner_core::{Finding, message, runner};

/// How many minors a kubelet may be older than its API server (Kubernetes' version skew policy).
const OLDEST_KUBELET: u32 = 3;

/// What was read from Kubernetes.
pub(super) struct Seen<'a> {
    /// The control-plane nodes.
    pub(super) nodes: &'a [Node],
    /// The API server's version, if it is known.
    pub(super) api: Option<&'a str>,
    /// The node that is to join.
    pub(super) own: &'a str,
}

/// Judges the control-plane nodes, and how etcd's voters are spread over them.
pub(super) fn judge(seen: &Seen<'_>, view: &View) -> Vec<Finding> {
    let mut findings = Vec::new();
    if seen.nodes.is_empty() {
        let text = "Kubernetes has no control-plane node; the kubeconfig may lead to another cluster".to_owned();
        let remedy = "check the kubeconfig, or label the nodes with node-role.kubernetes.io/control-plane";
        findings.push(Finding::warning(Code::NoControlPlaneNode, text).with_remedy(remedy));
        return findings;
    }
    for node in seen.nodes {
        let member = view.voters().find(|m| runs_on(&m.member, node));
        if facts::name(node) == seen.own {
            own(node, &mut findings);
        } else {
            other(node, member, view, &mut findings);
        }
    }
    voters(seen, view, &mut findings);
    skew(seen, &mut findings);
    findings
}

/// Judges the joining node itself, whose state says nothing about the cluster.
fn own(node: &Node, findings: &mut Vec<Finding>) {
    if let Some(how) = facts::cordoned(node) {
        let text = format!("this node ({}) is cordoned{how}", facts::name(node));
        findings.push(Finding::info(Code::OwnNodeCordoned, text).with_remedy("kubectl uncordon it when it should run Pods"));
    }
    if facts::pressures(node).contains(&"DiskPressure") {
        let text =
            format!("this node ({}) has DiskPressure: the new member's database needs space on its disk", facts::name(node));
        findings.push(Finding::warning(Code::OwnNodePressure, text).with_remedy("free space on its disk before the join"));
    }
}

fn other(node: &Node, member: Option<&MemberView>, view: &View, findings: &mut Vec<Finding>) {
    let name = facts::name(node);
    let of = |mut found: Finding| {
        found.member = member.map(|m| m.member.id.to_string());
        found
    };
    if let Some(why) = facts::not_ready(node) {
        let (severity, whose, remedy) = not_ready(node, member, view);
        let what = format!("the control-plane node {name} is not Ready, {whose}; {why}");
        findings.push(of(Finding::new(severity, Code::NodeNotReady, what).with_remedy(&remedy)));
    } else if member.is_none() && view.voters().any(|m| !m.member.name.is_empty()) {
        let text = format!("the control-plane node {name} has no etcd voter");
        findings.push(Finding::info(Code::NodeWithoutVoter, text).with_remedy(message!(
            "if it should have one: {} on that node, after this join has finished",
            runner!(Join).on_new_node()
        )));
    }
    if let Some(how) = facts::cordoned(node) {
        let text = format!("the control-plane node {name} is cordoned{how}: it may be under maintenance");
        let remedy =
            "ask whoever cordoned it before you change the control plane, or kubectl uncordon it if the maintenance is over";
        findings.push(of(Finding::warning(Code::NodeCordoned, text).with_remedy(remedy)));
    }
    let pressures = facts::pressures(node);
    if !pressures.is_empty() {
        let text = format!("the control-plane node {name} has {}", pressures.join(", "));
        let remedy = "check it with kubectl describe node: under pressure, etcd slows down before it stops";
        findings.push(of(Finding::warning(Code::NodePressure, text).with_remedy(remedy)));
    }
}

/// Returns how severe it is that a node is not Ready, what to say about its voter, and what to do.
///
/// The kubelet reports on its node, and etcd on itself. So a node counts as gone only if both are silent.
fn not_ready(node: &Node, member: Option<&MemberView>, view: &View) -> (Severity, &'static str, Message) {
    let name = facts::name(node);
    let Some(member) = member else {
        let remedy = format!("if its machine is permanently lost: kubectl delete node {name}");
        return (Severity::Warning, "and no etcd voter runs on it", remedy.into());
    };
    if member.healthy() {
        let whose = "but its etcd voter answers";
        return match facts::lacks_network_plugin(node) {
            // This is normal while a cluster has a control plane and no network plugin yet.
            true => (
                Severity::Info,
                whose,
                "nothing to do for etcd: the node becomes Ready once the cluster has a network plugin".into(),
            ),
            false => (Severity::Warning, whose, "check its kubelet; its etcd member is healthy: keep it".into()),
        };
    }
    let back = "bring the node back".to_owned();
    // Never advise removing the last voter, or one that the others need for a quorum.
    let without = view.voters().filter(|m| m.member.id != member.member.id && m.healthy()).count();
    let remedy = match without >= view.quorum() {
        true => {
            let remove = Remedy::remove(member.member.id, Only::GoneForGood);
            message!("{back}; or, {}, and then kubectl delete node {name}", remove)
        }
        false => back.into(),
    };
    (Severity::Error, "and the etcd voter on it does not answer", remedy)
}

/// Whether any voter runs on one of these nodes. If none does, etcd has machines of its own, or the nodes are another
/// cluster's.
pub(super) fn any_voter_on(nodes: &[Node], view: &View) -> bool {
    view.voters().any(|m| nodes.iter().any(|node| runs_on(&m.member, node)))
}

/// Judges the client URLs of Kubernetes' own etcd pods, if no voter runs on a node: they must be those of this cluster.
pub(super) fn another_cluster(endpoints: &[String], view: &View) -> Option<Finding> {
    let known =
        |url: &String| view.members.iter().any(|m| m.member.client_urls.iter().any(|u| u.trim_end_matches('/') == url));
    if endpoints.is_empty() || endpoints.iter().any(known) {
        return None;
    }
    let text = format!(
        "the kubeconfig seems to lead to another cluster: etcd's pods there are at {}, and no member of this etcd cluster is",
        endpoints.join(", ")
    );
    Some(
        Finding::warning(Code::KubeconfigOfAnotherCluster, text)
            .with_remedy("give this cluster's --kubeconfig, or --kubernetes off"),
    )
}

/// Finds voters that run on no control-plane node while others do: a node was removed, but not its member.
fn voters(seen: &Seen<'_>, view: &View, findings: &mut Vec<Finding>) {
    let on_a_node = |member: &Member| seen.nodes.iter().any(|node| runs_on(member, node));
    if !any_voter_on(seen.nodes, view) {
        return;
    }
    for view in view.voters().filter(|m| !on_a_node(&m.member)) {
        let voter = &view.member;
        let text = format!("the etcd voter {} does not run on any control-plane node in Kubernetes", voter.label());
        let remedy = match view.healthy() {
            true => Message::from("it answers, so keep it: find out where it runs, and why its node is not registered"),
            false => Message::from(Remedy::remove(voter.id, Only::GoneForGood)),
        };
        let mut found = Finding::warning(Code::VoterWithoutNode, text).with_remedy(&remedy);
        found.member = Some(voter.id.to_string());
        findings.push(found);
    }
}

/// Checks Kubernetes' version skew policy, as far as the nodes report their kubelets' versions.
fn skew(seen: &Seen<'_>, findings: &mut Vec<Finding>) {
    let kubelets: Vec<(String, String, Minor)> =
        seen.nodes.iter().filter_map(|n| facts::kubelet(n).map(|(text, minor)| (facts::name(n), text, minor))).collect();
    if let Some((text, api)) = seen.api.and_then(|text| Some((text, Minor::parse(text)?))) {
        for (name, kubelet, minor) in &kubelets {
            if *minor > api {
                let severity = if name == seen.own { Severity::Error } else { Severity::Warning };
                let what = format!("the kubelet of {name} ({kubelet}) is newer than the API server ({text})");
                let remedy = "no kubelet may be newer than any API server: upgrade the control plane first";
                findings.push(Finding::new(severity, Code::KubeletTooNew, what).with_remedy(remedy));
            } else if minor.0 == api.0 && api.1 - minor.1 > OLDEST_KUBELET {
                let what = format!(
                    "the kubelet of {name} ({kubelet}) is more than {OLDEST_KUBELET} minor versions older than the API server ({text})"
                );
                findings.push(Finding::warning(Code::KubeletTooOld, what).with_remedy("upgrade it"));
            }
        }
    }
    let (oldest, newest) = (kubelets.iter().min_by_key(|k| k.2), kubelets.iter().max_by_key(|k| k.2));
    if let (Some(oldest), Some(newest)) = (oldest, newest)
        && (oldest.2.0 != newest.2.0 || newest.2.1 - oldest.2.1 > 1)
    {
        let text = format!(
            "control-plane nodes are more than one minor version apart: {} has {}, {} has {}",
            oldest.0, oldest.1, newest.0, newest.1
        );
        let remedy = "finish the upgrade in progress before you add a control-plane node";
        findings.push(Finding::warning(Code::ControlPlaneSkew, text).with_remedy(remedy));
    }
}

/// Whether the member runs on this node: it has the node's name, as kubeadm names members, or one of the node's
/// addresses.
fn runs_on(member: &Member, node: &Node) -> bool {
    let hosts = member.client_urls.iter().filter_map(|url| {
        let url = url::Url::parse(url).ok()?;
        Some(url.host_str()?.trim_start_matches('[').trim_end_matches(']').to_owned())
    });
    (member.started() && node.metadata.name.as_deref() == Some(&member.name))
        || hosts.into_iter().any(|host| facts::has_address(node, &host))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use serde_json::{Value, json};

    use super::*;
    use runner_core::cluster::{ClusterError, MemberId, MemberStatus, Reason};

    /// Stands before the name of a voter that does not answer.
    const SILENT: char = '!';

    fn node(name: &str, change: impl FnOnce(&mut Value)) -> Node {
        let ready = json!({ "type": "Ready", "status": "True", "reason": "KubeletReady" });
        let mut node = json!({
            "metadata": { "name": name },
            "spec": {},
            "status": {
                "addresses": [{ "type": "InternalIP", "address": "10.0.0.1" }],
                "conditions": [ready],
                "nodeInfo": {
                    "kubeletVersion": "v1.33.4", "architecture": "", "bootID": "", "containerRuntimeVersion": "", "kernelVersion": "",
                    "kubeProxyVersion": "", "machineID": "", "operatingSystem": "", "osImage": "", "systemUUID": "",
                },
            },
        });
        change(&mut node);
        serde_json::from_value(node).unwrap()
    }

    fn view(voters: &[(&str, &str)]) -> View {
        let members = voters.iter().enumerate().map(|(i, (name, url))| {
            let id = MemberId(i as u64 + 1);
            let member = Member {
                id,
                name: name.trim_start_matches(SILENT).to_owned(),
                peer_urls: Vec::new(),
                client_urls: vec![(*url).to_owned()],
                learner: false,
            };
            let status = match name.starts_with(SILENT) {
                true => Err(ClusterError::new(Reason::Unreachable, "connection refused", "")),
                false => Ok(answer(id)),
            };
            MemberView { member, endpoint: None, status }
        });
        View {
            cluster_id: 1,
            members: members.collect(),
            leader: None,
            alarms: Vec::new(),
            observed_at: runner_core::clock::now(),
            silent: Vec::new(),
        }
    }

    fn answer(id: MemberId) -> MemberStatus {
        MemberStatus {
            cluster_id: 1,
            member_id: id,
            version: "3.6.0".to_owned(),
            db_size: 0,
            db_size_in_use: 0,
            leader: Some(MemberId(1)),
            raft_index: 1,
            raft_applied_index: 1,
            raft_term: 1,
            learner: false,
            errors: Vec::new(),
            round_trip: std::time::Duration::ZERO,
        }
    }

    fn said(nodes: &[Node], voters: &[(&str, &str)], api: &str) -> String {
        let seen = Seen { nodes, api: Some(api), own: "new" };
        let lines = judge(&seen, &view(voters)).into_iter().map(|f| {
            let member = f.member.map(|m| format!(" [{m}]")).unwrap_or_default();
            format!("{:?} {}{member}: {}\n", f.severity, f.code, f.message.plain())
        });
        lines.collect()
    }

    #[test]
    fn healthy_nodes_are_no_news() {
        let nodes = [node("cp-1", |_| ()), node("cp-2", |n| n["status"]["addresses"][0]["address"] = "fd00:0::2".into())];
        assert_eq!(said(&nodes, &[("cp-1", "https://10.9.9.9:2379"), ("other", "https://[fd00::2]:2379")], "v1.33.1"), "");
        // etcd on machines of its own.
        let said = said(&nodes, &[("db-1", "https://10.1.0.1:2379")], "v1.34.0");
        assert!(!said.contains("voter-without-node") && !said.contains("Error"), "{said}");
    }

    #[test]
    fn a_kubeconfig_of_another_cluster_is_noticed() {
        let view = view(&[("db-1", "https://10.1.0.1:2379")]);
        let endpoints = |url: &str| another_cluster(&[url.to_owned()], &view).map(|finding| finding.message);
        assert_eq!(another_cluster(&[], &view), None, "etcd has no pods: it has machines of its own");
        assert_eq!(endpoints("https://10.1.0.1:2379"), None);
        assert!(
            endpoints("https://10.0.0.1:2379").is_some_and(|text| text.plain().contains("are at https://10.0.0.1:2379"))
        );
    }

    #[test]
    fn what_is_the_matter_is_said_of_the_right_node() {
        let not_ready = |n: &mut Value| {
            n["status"]["conditions"][0] = json!({
                "type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown",
                "message": "Kubelet stopped posting\nnode status.", "lastTransitionTime": "2026-03-01T10:00:00Z",
            });
        };
        let cordoned = |n: &mut Value| {
            n["spec"]["unschedulable"] = true.into();
            n["metadata"]["managedFields"] = json!([{
                "manager": "kured", "operation": "Update", "time": "2026-03-01T09:00:00Z",
                "fieldsV1": { "f:spec": { "f:unschedulable": {} } },
            }]);
        };
        let nodes = [
            node("cp-1", not_ready),
            node("cp-2", cordoned),
            node("cp-3", |n| {
                n["status"]["conditions"].as_array_mut().unwrap().push(json!({ "type": "DiskPressure", "status": "True" }));
            }),
            node("gone", |n| {
                not_ready(n);
                n["status"]["addresses"] = json!([]);
            }),
            node("idle", |n| n["status"]["addresses"] = json!([])),
            node("new", |n| {
                not_ready(n);
                n["spec"]["unschedulable"] = true.into();
            }),
        ];
        let voters = [("!cp-1", ""), ("cp-2", ""), ("cp-3", ""), ("left", "https://10.8.8.8:2379")];
        insta::assert_snapshot!(said(&nodes, &voters, "v1.33.4"), @r"
        Error node-not-ready [1]: the control-plane node cp-1 is not Ready, and the etcd voter on it does not answer; its Ready condition is Unknown since 2026-03-01T10:00:00Z: NodeStatusUnknown, Kubelet stopped posting node status.
        Warning node-cordoned [2]: the control-plane node cp-2 is cordoned by kured since 2026-03-01T09:00:00Z: it may be under maintenance
        Warning node-pressure [3]: the control-plane node cp-3 has DiskPressure
        Warning node-not-ready: the control-plane node gone is not Ready, and no etcd voter runs on it; its Ready condition is Unknown since 2026-03-01T10:00:00Z: NodeStatusUnknown, Kubelet stopped posting node status.
        Info node-without-voter: the control-plane node idle has no etcd voter
        Info own-node-cordoned: this node (new) is cordoned
        Warning voter-without-node [4]: the etcd voter left does not run on any control-plane node in Kubernetes
        ");
        assert!(said(&[], &voters, "v1.33.4").starts_with("Warning no-control-plane-node"));
        assert!(
            said(&[node("x", |n| n["status"] = json!({}))], &voters, "v1.33.4")
                .contains("it has never reported a Ready condition")
        );
    }

    /// Severity and remedy of the one finding about a node that is not Ready, with these voters.
    fn judged(message: &str, voters: &[(&str, &str)]) -> String {
        let not_ready = node("cp-1", |n| {
            n["status"]["conditions"][0] =
                json!({ "type": "Ready", "status": "False", "reason": "KubeletNotReady", "message": message });
        });
        let seen = Seen { nodes: &[not_ready], api: None, own: "new" };
        let all = judge(&seen, &view(voters));
        let [found] = all.iter().filter(|f| f.code == Code::NodeNotReady).collect::<Vec<_>>()[..] else { panic!("{all:?}") };
        format!("{:?}: {}; {}", found.severity, found.message.plain(), found.remedy.plain().as_deref().unwrap_or_default())
    }

    #[test]
    fn a_node_that_is_not_ready_is_no_dead_voter() {
        let network = "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin \
                       returns error: cni plugin not initialized";
        let others = [("cp-2", ""), ("cp-3", "")];
        let with = |first| [&[(first, "")][..], &others].concat();
        insta::assert_snapshot!(
            [
                judged(network, &with("cp-1")),
                // As a kubelet says it in its first seconds.
                judged(&format!("[{network}, CSINode is not yet initialized]"), &with("cp-1")),
                judged(&format!("[{network}, node is shutting down]"), &with("cp-1")),
                judged(&format!("[PLEG is not healthy, {network}]"), &with("cp-1")),
                judged("PLEG is not healthy", &with("cp-1")),
                judged(network, &with("!cp-1")),
            ]
            .join("\n"),
            @r"
            Info: the control-plane node cp-1 is not Ready, but its etcd voter answers; its Ready condition is False: KubeletNotReady, container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized; nothing to do for etcd: the node becomes Ready once the cluster has a network plugin
            Info: the control-plane node cp-1 is not Ready, but its etcd voter answers; its Ready condition is False: KubeletNotReady, [container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized, CSINode is not yet initialized]; nothing to do for etcd: the node becomes Ready once the cluster has a network plugin
            Warning: the control-plane node cp-1 is not Ready, but its etcd voter answers; its Ready condition is False: KubeletNotReady, [container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized, node is shutting down]; check its kubelet; its etcd member is healthy: keep it
            Warning: the control-plane node cp-1 is not Ready, but its etcd voter answers; its Ready condition is False: KubeletNotReady, [PLEG is not healthy, container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized]; check its kubelet; its etcd member is healthy: keep it
            Warning: the control-plane node cp-1 is not Ready, but its etcd voter answers; its Ready condition is False: KubeletNotReady, PLEG is not healthy; check its kubelet; its etcd member is healthy: keep it
            Error: the control-plane node cp-1 is not Ready, and the etcd voter on it does not answer; its Ready condition is False: KubeletNotReady, container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized; bring the node back; or, if the member's machine or data is permanently lost, not just unreachable from this host: `runner remove 1`, and then kubectl delete node cp-1
            "
        );
    }

    #[test]
    fn nobody_is_told_to_remove_a_voter_that_the_others_cannot_do_without() {
        for voters in [
            &[("!cp-1", "")][..],
            &[("cp-1", "")],
            &[("!cp-1", ""), ("cp-2", "")],
            &[("!cp-1", ""), ("!cp-2", ""), ("cp-3", "")],
        ] {
            let said = judged("Kubelet stopped posting node status.", voters);
            assert!(!said.contains("remove") && !said.contains("delete"), "{voters:?}: {said}");
        }
        // Nor is a voter removed that answers, even if it runs on no known node.
        let nodes = [node("cp-1", |_| ())];
        let seen = Seen { nodes: &nodes, api: None, own: "new" };
        for (other, removed) in [("left", false), ("!left", true)] {
            let found =
                judge(&seen, &view(&[("cp-1", ""), ("cp-2", "https://10.0.0.1:1"), (other, "https://10.8.8.8:2379")]));
            let found = found.iter().find(|f| f.code == Code::VoterWithoutNode).expect("it is on no node");
            assert_eq!(found.remedy.plain().as_deref().unwrap_or_default().contains("remove"), removed, "{found:?}");
        }
    }

    #[test]
    fn versions_must_be_near() {
        let of = |name: &str, version: &str| node(name, |n| n["status"]["nodeInfo"]["kubeletVersion"] = version.into());
        let nodes = [of("cp-1", "v1.29.9"), of("cp-2", "v1.34.0-rc.1"), of("new", "v1.34.0"), of("odd", "unknown")];
        insta::assert_snapshot!(said(&nodes, &[], "v1.33.4+k3s1"), @r"
        Warning kubelet-too-old: the kubelet of cp-1 (v1.29.9) is more than 3 minor versions older than the API server (v1.33.4+k3s1)
        Warning kubelet-too-new: the kubelet of cp-2 (v1.34.0-rc.1) is newer than the API server (v1.33.4+k3s1)
        Error kubelet-too-new: the kubelet of new (v1.34.0) is newer than the API server (v1.33.4+k3s1)
        Warning control-plane-skew: control-plane nodes are more than one minor version apart: cp-1 has v1.29.9, new has v1.34.0
        ");
        assert_eq!(said(&nodes[..1], &[], "v1.32.0"), "");
        assert_eq!(said(&nodes[..1], &[], "nonsense"), "");
    }
}
