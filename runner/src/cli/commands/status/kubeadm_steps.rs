//! Rewrites the next steps for a cluster whose nodes kubeadm sets up.

use runner_core::diagnosis::Cause;
use runner_core::printed_command::render;
use runner_core::runner;

/// With the plain path of admin.conf, kubeadm 1.37 asks the address of the node's default route, where no API server may listen.
const JOIN_LINE_STEP: &str = "JOIN_ARGUMENTS are the words after `kubeadm join` in the line that a working node prints for \
    `kubeadm token create --print-join-command --certificate-key $(kubeadm init phase upload-certs --upload-certs \
    --kubeconfig /etc/kubernetes/./admin.conf | tail -n 1)`";

/// Names `kubeadm-join` in the place of `replace`, which would start only an etcd on the new node.
pub(super) fn amend(cause: &mut Cause) {
    let before = cause.next_steps.clone();
    for step in &mut cause.next_steps {
        let amended = render(step, |command| match command.words.strip_prefix("replace ") {
            Some(member) => runner!("kubeadm-join JOIN_ARGUMENTS --replace {member}").elsewhere().to_string(),
            None => command.to_string(),
        });
        *step = amended.into_owned();
    }
    if cause.next_steps != before {
        cause.next_steps.push(JOIN_LINE_STEP.to_owned());
    }
}
