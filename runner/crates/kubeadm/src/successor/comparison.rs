//! Compares this node's static pods with those of an old node, before the join changes anything.

use runner_core::Finding;
use runner_core::code::Code;
use runner_core::text::one_line;
use runner_kubernetes::static_pods::{API_SERVER, ETCD, Flags};

use super::old_node::OldNode;
use super::own_node::OwnManifests;

/// The flags whose values belong to one node.
const NODE_FLAGS: &str = "advertise-address name initial-cluster initial-cluster-state initial-cluster-token \
    initial-advertise-peer-urls advertise-client-urls listen-peer-urls listen-client-urls";

/// The flags of etcd that kubeadm sets by itself. They differ between its versions, and say nothing about the cluster.
const KUBEADM_ETCD_FLAGS: &str = "experimental-initial-corrupt-check experimental-watch-progress-notify-interval feature-gates \
    snapshot-count watch-progress-notify-interval";

/// kubeadm writes a node's manifests again if a patch has changed, but not if the ConfigMap has.
const FLAGS_REMEDY: &str = "if this node needs the other node's flags, put them into a patch, or into the ConfigMap kubeadm-config \
    and reset this node before it joins; once it has joined, edit its manifest";

/// How much of a flag's value is shown, in characters.
const MAX_VALUE_LENGTH: usize = 120;

/// Returns a warning for each difference. `etcd_flags` are those of the planned member, if they are known.
pub fn compare(own: &OwnManifests, etcd_flags: Option<&Flags>, old: &OldNode, ignored_pods: &[String]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for pod in &old.pods {
        if pod.name != ETCD && !ignored_pods.contains(&pod.name) && own.pods.iter().all(|own| own.name != pod.name) {
            let message = format!("{} runs the static pod {}, and this node has no manifest for it", old.name, pod.name);
            let remedy =
                format!("copy its manifest from /etc/kubernetes/manifests of {}, and adapt it to this node", old.name);
            findings.push(Finding::warning(Code::StaticPodMissing, message).with_remedy(remedy));
        }
    }

    if let (Some(own), Some(theirs)) = (own.find_api_server(), old.find_pod(API_SERVER)) {
        let address_of = |flags: &Flags| flags.get("advertise-address").cloned().unwrap_or_default();
        let (own_address, their_address) = (address_of(&own.flags), address_of(&theirs.flags));
        let mut expected = theirs.flags.clone();
        // A patch may put each node's own address into a flag.
        for (name, value) in &mut expected {
            if !their_address.is_empty() && own.flags.get(name) != Some(value) {
                *value = value.replace(&their_address, &own_address);
            }
        }
        let names = expected.keys().chain(own.flags.keys().filter(|name| !expected.contains_key(*name)));
        findings.extend(warn_of_flags("the API server", &old.name, names, &expected, &own.flags));
    }
    // runner sets further flags of etcd, so only the old member's flags are compared.
    if let (Some(own), Some(theirs)) = (etcd_flags, old.find_pod(ETCD)) {
        let names = theirs.flags.keys().filter(|name| !is_listed(KUBEADM_ETCD_FLAGS, name));
        findings.extend(warn_of_flags("etcd", &old.name, names, &theirs.flags, own));
    }
    findings
}

/// Returns one warning for the flags that this node lacks, and one for the other differences.
fn warn_of_flags<'a>(
    program: &str,
    old_node: &str,
    names: impl Iterator<Item = &'a String>,
    theirs: &Flags,
    own: &Flags,
) -> Vec<Finding> {
    let (mut missing, mut different) = (Vec::new(), Vec::new());
    for name in names.filter(|name| !is_listed(NODE_FLAGS, name) && theirs.get(*name) != own.get(*name)) {
        let show = |flags: &Flags| flags.get(name).map_or("not set".to_owned(), |value| one_line(value, MAX_VALUE_LENGTH));
        if own.contains_key(name) {
            different.push(format!("--{name} is {} there, and {} here", show(theirs), show(own)));
        } else {
            missing.push(format!("--{name}={}", show(theirs)));
        }
    }

    let mut findings = Vec::new();
    if !missing.is_empty() {
        let message = format!("{program} has flags on {old_node} that it lacks on this node: {}", missing.join(" "));
        findings.push(Finding::warning(Code::FlagsMissing, message).with_remedy(FLAGS_REMEDY));
    }
    if !different.is_empty() {
        let message = format!("the flags of {program} differ from those on {old_node}: {}", different.join("; "));
        findings.push(Finding::warning(Code::FlagsDiffer, message).with_remedy(FLAGS_REMEDY));
    }
    findings
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|listed| listed == name)
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use runner_kubernetes::static_pods::{StaticPod, parse_flags};

    use super::*;

    fn make_pod(name: &str, flags: &str) -> StaticPod {
        let mut pod = StaticPod::default();
        (pod.name, pod.flags) = (name.to_owned(), parse_flags(&Vec::from_iter(flags.split(' ').map(str::to_owned))));
        pod
    }

    #[test]
    fn only_what_does_not_belong_to_one_node_is_reported() {
        let pods = vec![
            make_pod(API_SERVER, "--advertise-address=10.0.0.1 --bind-address=10.0.0.1 --profiling=false"),
            make_pod(ETCD, "--name=cp-1 --snapshot-count=10000 --election-timeout=5000"),
            make_pod("kube-vip", ""),
            make_pod("waived", ""),
        ];
        let old = OldNode { name: "cp-1".to_owned(), is_ready: true, pods };
        let own =
            OwnManifests { pods: vec![make_pod(API_SERVER, "--advertise-address=10.0.0.4 --bind-address=10.0.0.4 --v=2")] };
        let etcd = make_pod(ETCD, "--name=cp-4 --log-outputs=stderr").flags;

        let findings = compare(&own, Some(&etcd), &old, &["waived".to_owned()]);

        insta::assert_snapshot!(Vec::from_iter(findings.iter().map(|finding| finding.message.plain())).join("\n"), @r"
        cp-1 runs the static pod kube-vip, and this node has no manifest for it
        the API server has flags on cp-1 that it lacks on this node: --profiling=false
        the flags of the API server differ from those on cp-1: --v is not set there, and 2 here
        etcd has flags on cp-1 that it lacks on this node: --election-timeout=5000
        ");
    }
}
