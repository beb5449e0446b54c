//! What the operator is told before and after a recovery.

use runner_core::cluster::quorum;
use runner_core::text::quote_for_shell;
use runner_launch::recovery::Staging;

use crate::survey::Survivor;
use crate::{Recovery, Request, Survey};

/// How the other nodes get their members back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinMethod<'a> {
    /// By `runner join`, with these flags for the launcher and for TLS.
    Runner(&'a str),
    /// As whole nodes of a kubeadm cluster.
    Kubeadm,
}

/// Returns the lines that say what is left, what would be lost, and what to do first.
pub fn describe_risks(survey: &Survey, request: &Request) -> Vec<String> {
    let name = survey.own.label();
    let mut lines = vec![format!("  {name} (this node): {}", describe_state(&survey.own))];
    lines.extend(survey.others.iter().map(|other| format!("  {}: {}", other.label(), describe_state(other))));
    let index = survey.source_index;
    lines.push(match &request.snapshot {
        None => format!(
            "{name} becomes the only voter of a new cluster, with its data up to entry {index}. Later writes are lost, \
             even those that clients were told had succeeded."
        ),
        Some(snapshot) => format!(
            "{name} becomes the only voter of a new cluster, with the data of {} up to entry {index}. All writes since \
             that snapshot are lost.",
            snapshot.path.display()
        ),
    });
    if survey.is_foreign_snapshot {
        lines.push("The snapshot may be another cluster's: none of its members was at an address of this one.".to_owned());
    }

    let voters: Vec<_> = survey.others.iter().filter(|other| other.is_listed() && other.member.voter()).collect();
    let needed = quorum(voters.len() + usize::from(survey.own.member.voter()));
    let names = voters.iter().map(|voter| voter.label()).collect::<Vec<_>>().join(", ");
    if !voters.is_empty() {
        lines.push(format!(
            "runner cannot tell a lost node from one that is only cut off from here. If any of {names} still has its data, \
             bring it back instead: that may end the outage, and loses nothing."
        ));
    }
    if voters.len() >= needed {
        lines.push(format!(
            "First make sure that {names} cannot come back with their old data: power them off, or wipe their disks. \
             Any {needed} of them would be a second cluster, whose clients see other data."
        ));
    }
    lines
}

/// Returns what to do after a recovery, in order.
pub fn list_next_steps(recovery: &Recovery, method: JoinMethod<'_>) -> Vec<String> {
    let endpoints = quote_for_shell(&recovery.plan.client_urls.join(","));
    let mut steps = Vec::new();
    match method {
        JoinMethod::Runner(flags) => steps.extend([
            "restart the clients that cache data, such as Kubernetes' API servers and controllers".to_owned(),
            format!("run `runner leave --after-recovery --endpoints {endpoints}` on each old node that still has its state"),
            format!(
                "run `runner join --endpoints {endpoints}{flags}` on each further node, one at a time, with its own --name \
                 and --advertise-address and the CA's files as for any join"
            ),
        ]),
        JoinMethod::Kubeadm => {
            let names = recovery.former_members.iter().filter(|member| member.started() && !member.peer_urls.is_empty());
            let names: Vec<_> = names.map(|member| quote_for_shell(&member.name)).collect();
            steps.push(
                "restart this node's control plane, whose caches may have lost writes: \
                 `pkill -x kube-apiserver; pkill -x kube-controller; pkill -x kube-scheduler`"
                    .to_owned(),
            );
            if !names.is_empty() {
                steps.push(format!("delete the old nodes: `kubectl delete node --ignore-not-found -- {}`", names.join(" ")));
            }
            steps.extend([
                "run `kubeadm reset` on each old node that is to be used again".to_owned(),
                "get a key here with `kubeadm init phase upload-certs --upload-certs`, and a line for it with \
                 `kubeadm token create --print-join-command --certificate-key KEY`"
                    .to_owned(),
                "run that line with `runner kubeadm-join` in place of `kubeadm join` on each further node, one at a time"
                    .to_owned(),
            ]);
        }
    }
    steps.push("`runner status` here shows whether an old member has come back".to_owned());
    steps
}

/// Returns the hint for data that etcd cannot be forced to use.
pub(crate) fn suggest_own_database(staging: &Staging) -> String {
    let path = quote_for_shell(&staging.live_database().display().to_string());
    format!("to make a new cluster from this node's database alone, run `runner recover --snapshot {path}`")
}

fn describe_state(survivor: &Survivor) -> String {
    let role = if survivor.member.learner { "learner, " } else { "" };
    match (survivor.is_alive, survivor.index) {
        (true, Some(index)) => format!("{role}runs without a quorum, with data up to entry {index}"),
        (true, None) => format!("{role}runs, but does not say how new its data is"),
        (false, Some(index)) => format!("{role}stopped, with data up to entry {index}"),
        (false, None) => format!("{role}no answer"),
    }
}
