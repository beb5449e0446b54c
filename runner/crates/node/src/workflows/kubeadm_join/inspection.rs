//! Says before any change what this node lacks of a working control-plane node.

use runner_core::code::Code;
use runner_core::{Failure, Finding};
use runner_kubeadm::successor::comparison::compare;
use runner_kubeadm::successor::old_node::OldNode;
use runner_kubeadm::successor::own_node::{OwnManifests, describe_missing_files};
use runner_kubernetes::explain_unready_node;
use runner_kubernetes::static_pods::{Flags, parse_flags};
use runner_launch::StaticPodLauncher;

use super::NodeJoin;
use crate::member::launcher::ChosenLauncher;
use crate::workflows::join::Prepared;

const COPY_HINT: &str = "copy each such file from another control-plane node; kubeadm copies only certificates";

/// What the member's check has found out about this node.
pub(super) struct PlannedNode {
    /// The name of its Node.
    name: String,
    /// `None` unless the member will be a static pod.
    etcd_flags: Option<Flags>,
}

impl PlannedNode {
    pub(super) fn of(prepared: &Prepared) -> Self {
        let command = match &prepared.setup.launcher {
            ChosenLauncher::StaticPod(config) => StaticPodLauncher::new(config.clone()).preview_command(),
            _ => None,
        };
        Self { name: name_node(prepared), etcd_flags: command.map(|command| parse_flags(&command)) }
    }
}

impl NodeJoin<'_> {
    /// Looks at the manifests that kubeadm has written. Only the replacement of a working member is refused.
    pub(super) async fn inspect(&self) -> Result<(), Failure> {
        // The member of a repeated or a continued join is beyond this check.
        let Some(PlannedNode { name, etcd_flags }) = self.planned.as_ref().filter(|_| !self.has_member) else {
            return Ok(());
        };
        let own = OwnManifests::read(&self.folder.kubernetes.join("manifests"));
        let mut findings = Vec::new();

        let member = self.confirmed.as_ref().map(|replaced| &replaced.member);
        // The run itself reports an API that does not answer.
        if let Some(api) = self.join.cluster.kubernetes.api(&self.defaults)?
            && let Ok(Some(old)) = OldNode::read(&api, member, name).await
        {
            findings = compare(&own, etcd_flags.as_ref(), &old, &self.purpose.proof.ignored_pods);
        }

        if self.purpose.prepares_only && !self.folder.is_kubelet_bootstrapped() {
            self.check_name_is_free(name).await?;
        }
        if let Some(message) = describe_missing_files(&own.list_missing_files()) {
            findings.insert(0, Finding::warning(Code::ApiServerFileMissing, message).with_remedy(COPY_HINT));
        }

        findings.extend(own.warn_of_missing_paths());

        let is_strict = self.confirmed.as_ref().is_some_and(|replaced| !replaced.first);
        let (mut warnings, mut refusals) = (Vec::new(), Vec::new());
        for finding in findings {
            let refuse =
                |code| Failure::refusal(code, finding.message.clone()).hint(finding.remedy.clone().unwrap_or_default());
            match finding.code {
                code @ Code::ApiServerFileMissing if is_strict => refusals.push(refuse(code)),
                code @ Code::FlagsMissing if is_strict && !self.purpose.ignores_missing_flags => {
                    refusals.push(refuse(code).hint("if this node does not need those flags, pass --ignore-missing-flags"));
                }
                _ => warnings.push(finding),
            }
        }
        self.host.report_findings(&warnings);
        match refusals.into_iter().reduce(Failure::and) {
            Some(refusal) => Err(refusal.hint("then run the command again; the cluster was not changed")),
            None => Ok(()),
        }
    }

    /// Fails if kubeadm will refuse to start the kubelet, which a mere preparation does not come to.
    async fn check_name_is_free(&self, name: &str) -> Result<(), Failure> {
        let Some(api) = self.join.cluster.kubernetes.api(&self.defaults)? else { return Ok(()) };
        if explain_unready_node(&api, name).await != Ok(None) {
            return Ok(());
        }
        let text = format!("the cluster already has a Ready Node named {name}, so kubeadm would refuse this node");
        Err(Failure::refusal(Code::NodeNameTaken, text)
            .hint("give this node a name of its own, with --node-name or in --config"))
    }
}

pub(super) fn name_node(prepared: &Prepared) -> String {
    prepared.setup.run.kubernetes.as_ref().map_or(&prepared.plan.name, |settings| &settings.node).clone()
}
