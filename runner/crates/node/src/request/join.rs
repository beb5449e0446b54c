//! A join as a command asks for it, and how that becomes a run.

use runner_config::kubeadm::NodeKind;
use runner_core::Failure;
use runner_core::pipeline::RunPlan;
use runner_core::terms::LauncherKind;
use runner_core::workflow::Join;
use runner_kubeadm::config_map;
use runner_kubernetes::Api;
use runner_launch::ClusterQuota;
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;
use runner_policy::request::PolicyRequest;

use super::cluster::ClusterRequest;
use super::kubeadm::KubeadmRequest;
use super::launcher::LauncherRequest;
use super::member::MemberRequest;
use crate::certificates::issuer::{Issuer, Purpose};
use crate::connection::discovery::Found;
use crate::connection::route::check_route;
use crate::host::Host;
use crate::member::seal;
use crate::member::setup::MemberSetup;
use crate::run::settings::RunSettings;
use crate::workflows::join::{OtherNode, Prepared};

/// What a command says about a join.
#[derive(Debug, Default)]
pub struct JoinRequest {
    pub cluster: ClusterRequest,
    pub kubeadm: KubeadmRequest,
    pub member: MemberRequest,
    pub launcher: LauncherRequest,
    pub policy: PolicyRequest,
    /// Whether the Node gets the label and the taint of a control-plane node.
    pub marks_control_plane: bool,
    /// Whether the command is `kubeadm-join`.
    pub is_for_kubeadm: bool,
}

impl JoinRequest {
    /// Warns if a connection uses no TLS.
    pub fn warn_if_insecure(&self, host: &dyn Host) {
        if let Some(warning) = self.cluster.trust.plain.warning() {
            host.warn(warning);
        }
    }

    /// Merges the arguments with the defaults, the kubeadm document and the policy, and checks the files that they name.
    /// Creates this node's missing certificates afterwards, if runner starts the member and the CA's key is here; unless
    /// this `joins`, in a temporary folder. Finds the cluster's endpoints, and asks the voters for their settings.
    pub async fn prepare(&self, joins: bool, defaults: &Defaults, host: &dyn Host) -> Result<Prepared, Failure> {
        let api = self.cluster.kubernetes.api(defaults)?;
        let mut defaults = self.resolve_defaults(defaults, api.as_ref(), host).await?;
        let plain = self.cluster.trust.plain;
        let member = self.member.resolve(&defaults, plain)?;
        let state = self.cluster.locate_state(&defaults)?.member(&member.planned.name);
        let kind = self.launcher.choose(&mut defaults, &state, &member.data_dir).await?;
        let defaults = &defaults;
        let kubernetes = self.cluster.kubernetes.settings(defaults, &member.planned.name, self.marks_control_plane)?;
        let external = kind == LauncherKind::External;
        let chosen = self.read_policy(defaults, external)?;
        let limits = chosen.limits;
        let has_data = member.data_dir.join("member").is_dir();
        if has_data {
            state.check_same_address(&member.planned.peer_urls)?;
        }
        let purpose = match (external, joins) {
            (true, _) => Purpose::External,
            (false, true) => Purpose::Join,
            (false, false) => Purpose::Check,
        };
        let pki = (!plain.all()).then(|| member.planned.require_hosts(self.cluster.trust.pki(defaults)));
        let issuer = pki.map(|pki| Issuer::new(pki, purpose, !plain.peers)).transpose()?;
        let pki = issuer.as_ref().map(|issuer| issuer.pki.clone());
        let (mut launcher, mut notes) =
            self.launcher.resolve(kind, defaults, &member, pki.as_ref(), state.log_file(), true)?;
        seal::check_may_lift(&launcher, defaults).await?;
        self.cluster.trust.check_ca(pki.as_ref())?;
        let mut found = self.cluster.find(kubernetes.as_ref(), host).await;
        // Kubernetes may know only the pod of the member that this node's has replaced.
        if !self.cluster.has_endpoints() && state.has_voter() && has_data {
            let mut with_own = found.unwrap_or_default();
            with_own.endpoints.extend(member.planned.client_urls.iter().cloned());
            found = Ok(with_own);
        }
        let found = found?;
        if let Some(chosen) = member.chosen_address.as_ref().filter(|_| !has_data) {
            check_route(chosen, &found.endpoints, self.name_address_setting()).await?;
        }
        // All that the arguments name was read: only now is something written.
        if let Some(issuer) = &issuer {
            issuer.issue(&member.planned, &found.endpoints, has_data, &state, host).await?;
        }
        // Only now, as the client certificate may be one of those that were just issued.
        let trust = self.cluster.trust.trust_in(&pki.unwrap_or_else(|| self.cluster.trust.pki(defaults)));
        let client = trust.connect(host)?.etcd;
        let (quotas, voter_arguments) =
            tokio::join!(client.voter_quotas(&found.endpoints), client.voter_command_lines(&found.endpoints));
        notes.extend(found.notes);
        launcher.check_applied(&self.member.etcd_arg)?;
        notes.extend(launcher.warn_of_unapplied());
        launcher.run_as_the_others(found.images);
        notes.extend(launcher.inherit_settings(&voter_arguments, defaults).await);
        notes.extend(launcher.use_quota(ClusterQuota::of_voters(&quotas)));
        if let Some(api) = api.filter(|_| !self.uses_config_map()) {
            notes.extend(config_map::warn_if_unused(&api).await);
        }
        let mut run = RunSettings { notes, ..RunSettings::new(defaults, chosen, kubernetes) };
        if self.cluster.kubernetes.is_off() {
            run.endpoint_check = None;
        }
        let certificates = issuer.and_then(|issuer| issuer.temporary);
        let setup = MemberSetup { run, certificates, ..MemberSetup::of(trust, launcher) };
        // A check must refuse what the join could not record.
        setup.encode()?;
        Ok(Prepared {
            plan: member.planned.into_plan(found.endpoints, limits),
            join: Join::default(),
            setup,
            state,
            passed_flags: self.member.etcd_arg.clone(),
        })
    }

    /// Returns the flag or the key with which this command is told the node's address.
    pub fn name_address_setting(&self) -> &'static str {
        match (self.kubeadm.config.is_some(), self.is_for_kubeadm) {
            (true, _) => "`localAPIEndpoint.advertiseAddress` in --config",
            (false, true) => "--apiserver-advertise-address",
            (false, false) => "--advertise-address",
        }
    }

    /// Whether the etcd to join is known to be that of the Kubernetes cluster.
    fn uses_config_map(&self) -> bool {
        self.kubeadm.is_given() || !self.cluster.has_endpoints()
    }

    /// Returns the defaults with kubeadm's documents applied, from the file and from the cluster.
    async fn resolve_defaults(&self, base: &Defaults, api: Option<&Api>, host: &dyn Host) -> Result<Defaults, Failure> {
        let api = api.filter(|_| self.uses_config_map());
        let resolved = self.kubeadm.on_top_of(base, NodeKind::Join, api, host).await;
        if resolved.is_err() && !self.kubeadm.is_given() {
            // A wrong argument, or an etcd that cannot be found at all, is the more useful error.
            let mut defaults = base.clone();
            defaults.node.advertise_address = Some(std::net::Ipv4Addr::UNSPECIFIED.into());
            let member = self.member.resolve(&defaults, self.cluster.trust.plain)?;
            let kubernetes = self.cluster.kubernetes.settings(base, &member.planned.name, false)?;
            self.cluster.find(kubernetes.as_ref(), host).await?;
        }
        resolved
    }

    /// Checks the arguments and files that concern the cluster. Arguments about a member are not needed.
    pub async fn prepare_for_worker(&self, host: &dyn Host) -> Result<OtherNode, Failure> {
        let defaults = host.defaults();
        self.prepare_without_member(self.member.name(defaults)?, defaults, host).await
    }

    /// Prepares a dry run for the member of another machine, with this node's connection and policy.
    pub async fn prepare_for_other_node(&self, host: &dyn Host) -> Result<OtherNode, Failure> {
        let api = self.cluster.kubernetes.api(host.defaults())?;
        let mut defaults = self.resolve_defaults(host.defaults(), api.as_ref(), host).await?;
        // This machine's address is not the other node's.
        defaults.node.advertise_address.take_if(|address| address.is_unspecified());
        let planned = self.member.resolve(&defaults, self.cluster.trust.plain)?.planned;
        let mut node = self.prepare_without_member(planned.name, &defaults, host).await?;
        (node.plan.peer_urls, node.plan.client_urls) = (planned.peer_urls, planned.client_urls);
        let name = &node.plan.name;
        host.say(format!("not checked: the disk, ports, certificates, etcd version and policy file of {name}"));
        Ok(node)
    }

    async fn prepare_without_member(
        &self,
        name: String,
        defaults: &Defaults,
        host: &dyn Host,
    ) -> Result<OtherNode, Failure> {
        let kubernetes = self.cluster.kubernetes.settings(defaults, &name, false)?;
        let chosen = self.read_policy(defaults, false)?;
        let limits = chosen.limits;
        let trust = self.cluster.trust.trust(defaults);
        trust.connect(host)?;
        let Found { endpoints, notes, .. } = self.cluster.find(kubernetes.as_ref(), host).await?;
        let settings = RunSettings { notes, ..RunSettings::new(defaults, chosen, kubernetes) };
        let state = self.cluster.locate_state(defaults)?.member(&name);
        Ok(OtherNode { plan: RunPlan::new(name, endpoints, limits), trust, settings, state })
    }

    fn read_policy(&self, defaults: &Defaults, is_external: bool) -> Result<NodePolicy, Failure> {
        // The command's labels take precedence over those of kubeadm's document.
        let labels = defaults.node.labels.clone().into_iter().chain(self.policy.labels.clone()).collect();
        PolicyRequest { labels, is_external, ..self.policy.clone() }.read(defaults)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use runner_tls::pki::Pki;

    use super::*;
    use crate::request::kubernetes::KubernetesRequest;
    use crate::simulation::TestHost;

    /// Returns the join of a node whose files are below this directory.
    fn make_request(folder: &Path) -> JoinRequest {
        let mut request = JoinRequest::default();
        request.cluster.endpoints = vec!["127.0.0.1:1".to_owned()];
        request.cluster.kubernetes = KubernetesRequest::only(None);
        request.cluster.trust.pki_dir = Some(folder.join("pki"));
        request.cluster.state_dir = Some(folder.join("state"));
        request.member.name = Some("n1".to_owned());
        request.member.advertise_address = Some([127, 0, 0, 1].into());
        request.member.data_dir = Some(folder.join("data"));
        request.member.etcd = Some("/bin/sh".into());
        request.launcher.launcher = Some(LauncherKind::Process);
        request
    }

    #[tokio::test]
    async fn certificates_are_written_once_all_else_was_read() {
        let (folder, host) = (tempfile::tempdir().unwrap(), TestHost::new());
        let pki = Pki::at(folder.path().join("pki"));
        pki.ensure_ca().unwrap();
        std::fs::write(folder.path().join("garbage.pem"), "garbage").unwrap();
        let mut wrong = [(); 3].map(|()| make_request(folder.path()));
        wrong[0].cluster.trust.cacert = Some(folder.path().join("garbage.pem"));
        wrong[1].policy.plugins = vec!["/nowhere.wasm".into()];
        wrong[2].launcher.image = Some("etcd:3.6.5-0".to_owned());

        for wrong in wrong {
            assert!(wrong.prepare(true, host.defaults(), &host).await.is_err(), "{wrong:?}");
            assert!(!pki.server().0.exists(), "certificates were written in spite of {wrong:?}");
        }
        // The client's certificate is among those that are issued, and the run uses it.
        let trust = make_request(folder.path()).prepare(true, host.defaults(), &host).await.unwrap().setup.trust;
        assert!(trust.cert.is_some_and(|cert| cert.ends_with("etcd/healthcheck-client.crt")));
    }
}
