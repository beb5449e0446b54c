//! Notices if an untested kubeadm joins etcd in a hidden phase, which no question to it reveals.

use runner_core::cluster::{MemberId, View};
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};
use runner_kubeadm::driver::CommandLine;

use super::NodeJoin;
use crate::workflows::join::Prepared;

impl NodeJoin<'_> {
    /// Runs a part that comes before the member's join, and fails if etcd's manifest or a member at
    /// this node's peer URL appears. `is_checked` says whether the cluster can be read already.
    pub(super) async fn run_untested_part(&mut self, line: &CommandLine, is_checked: bool) -> Result<(), Failure> {
        let manifest = self.folder.kubernetes.join("manifests/etcd.yaml");
        let had_manifest = manifest.exists();
        let member_before = if is_checked { self.find_own_member().await? } else { None };

        self.kubeadm(line).await?;
        // If the member was there all along, the next run gets to the ordinary checks. A record that
        // cannot be written is reported after this part.
        let _ = self.folder.finished(line.part);

        if !had_manifest && manifest.exists() {
            return Err(self.describe_hidden_join(&format!("{} has appeared", manifest.display())));
        }
        let is_explained = !is_checked && (self.purpose.replace.is_some() || self.state.peek()?.is_some());
        match self.find_own_member().await? {
            Some(id) if member_before != Some(id) && !is_explained => Err(self
                .describe_hidden_join(&format!("member {id} has this node's peer URL"))
                .hint("if that member is left over from an earlier attempt, run this command again")),
            _ => Ok(()),
        }
    }

    async fn find_own_member(&mut self) -> Result<Option<MemberId>, Failure> {
        self.load_cluster_settings().await?;
        let Prepared { plan, setup, .. } = self.join.prepare(false, &self.defaults, self.host).await?;
        let view = View::read(&*setup.connect(self.host)?, &plan.endpoints).await.map_err(|error| {
            Failure::new(Outcome::Unreachable, format!("cannot read the cluster: {error}"))
                .hint("once it answers, run this command again")
        })?;
        Ok(view.list().by_peer_urls(&plan.peer_urls).map(|member| member.id))
    }

    fn describe_hidden_join(&self, evidence: &str) -> Failure {
        let version = &self.program.version;
        Failure::new(Outcome::Stuck, format!("kubeadm {version} may have joined etcd in a hidden phase: {evidence}"))
            .hint(message!(
                "look at the members with {}, and do not `kubeadm reset` this node while its member votes",
                runner!(Status)
            ))
            .hint("use a runner version that knows this kubeadm, or complete the node with kubeadm itself")
    }
}
