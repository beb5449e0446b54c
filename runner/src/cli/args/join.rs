//! The arguments of a join, and how they become a run.

use runner_config::kubeadm::NodeKind;
use runner_core::pipeline::{Failure, RunPlan};
use runner_core::terms::LauncherKind;
use runner_core::workflow::Join;
use runner_kubernetes::Api;
use runner_launch::ClusterQuota;
use runner_node::discovery::Found;
use runner_node::kubeadm_config_map;
use runner_node::member::seal;
use runner_node::setup::issuer::{Issuer, Purpose};
use runner_node::setup::member_setup::MemberSetup;
use runner_node::setup::route::check_route;
use runner_node::setup::run_settings::RunSettings;
use runner_node::workflows::join::{OtherNode, Prepared};
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;
use runner_policy::request::PolicyRequest;

use super::cluster::ClusterArgs;
use super::kubeadm::KubeadmArgs;
use super::launcher::LauncherArgs;
use super::limit::LimitArgs;
use super::member::MemberArgs;
use super::plugin::PluginArgs;
use super::state::StateArgs;
use crate::cli::invocation::context::Context;

/// Arguments of `runner join` and `runner check`.
#[derive(Debug, clap::Args)]
pub(crate) struct JoinArgs {
    #[command(flatten)]
    pub(crate) cluster: ClusterArgs,
    #[command(flatten)]
    pub(crate) kubeadm: KubeadmArgs,
    #[command(flatten)]
    pub(crate) member: MemberArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    pub(crate) state: StateArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    pub(crate) launcher: LauncherArgs,
    /// Once the member is a verified voter, label and taint this node as a control-plane node, as kubeadm does
    #[arg(long, help_heading = "Kubernetes")]
    mark_control_plane: bool,
    /// Whether the command is `kubeadm-join`.
    #[arg(skip)]
    pub(crate) is_for_kubeadm: bool,
}

pub(crate) fn warn_insecure(args: &JoinArgs, context: &Context) {
    if let Some(warning) = args.cluster.trust.plain().warning() {
        context.print_warning(warning);
    }
}

impl JoinArgs {
    /// Merges the arguments with the defaults, the kubeadm document and the policy, and checks the files that they name.
    /// Creates this node's missing certificates afterwards, if runner starts the member and the CA's key is here; unless
    /// this `joins`, in a temporary folder. Finds the cluster's endpoints, and asks the voters for their settings.
    pub(crate) async fn prepare(&self, joins: bool, context: &Context) -> Result<Prepared, Failure> {
        let api = self.cluster.kubernetes.api(&context.defaults)?;
        let mut defaults = self.resolve_defaults(api.as_ref(), context).await?;
        let plain = self.cluster.trust.plain();
        let member = self.member.resolve(&defaults, plain)?;
        let state = self.state.resolve(&defaults)?.member(&member.planned.name);
        let kind = self.launcher.choose(&mut defaults, &state, &member.data_dir).await?;
        let defaults = &defaults;
        let kubernetes = self.cluster.kubernetes.settings(defaults, &member.planned.name, self.mark_control_plane)?;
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
        let mut found = self.cluster.found(kubernetes.as_ref()).await;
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
            issuer.issue(&member.planned, &found.endpoints, has_data, &state, context).await?;
        }
        // Only now, as the client certificate may be one of those that were just issued.
        let trust = self.cluster.trust.trust_in(&pki.unwrap_or_else(|| self.cluster.trust.pki(defaults)));
        let client = trust.cluster()?;
        let (quotas, voter_arguments) =
            tokio::join!(client.voter_quotas(&found.endpoints), client.voter_command_lines(&found.endpoints));
        notes.extend(found.notes);
        launcher.check_applied(&self.member.etcd_arg)?;
        notes.extend(launcher.warn_of_unapplied());
        launcher.run_as_the_others(found.images);
        notes.extend(launcher.inherit_settings(&voter_arguments, defaults).await);
        notes.extend(launcher.use_quota(ClusterQuota::of_voters(&quotas)));
        if let Some(api) = api.filter(|_| !self.uses_config_map()) {
            notes.extend(kubeadm_config_map::warn_if_unused(&api).await);
        }
        let mut run = RunSettings { notes, ..RunSettings::new(defaults, chosen, kubernetes) };
        if self.cluster.kubernetes.is_off() {
            run.endpoint_check = None;
        }
        let certificates = issuer.and_then(|issuer| issuer.temporary);
        Ok(Prepared {
            plan: member.planned.into_plan(found.endpoints, limits),
            join: Join::default(),
            setup: MemberSetup { run, certificates, ..MemberSetup::of(trust, launcher) },
            state,
            passed_flags: self.member.etcd_arg.clone(),
        })
    }

    /// Returns the flag or the key with which this command is told the node's address.
    pub(crate) fn name_address_setting(&self) -> &'static str {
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
    async fn resolve_defaults(&self, api: Option<&Api>, context: &Context) -> Result<Defaults, Failure> {
        let api = api.filter(|_| self.uses_config_map());
        let resolved = self.kubeadm.on_top_of(&context.defaults, NodeKind::Join, api, context).await;
        if resolved.is_err() && !self.kubeadm.is_given() {
            // A wrong argument, or an etcd that cannot be found at all, is the more useful error.
            let mut defaults = context.defaults.clone();
            defaults.node.advertise_address = Some(std::net::Ipv4Addr::UNSPECIFIED.into());
            let member = self.member.resolve(&defaults, self.cluster.trust.plain())?;
            let kubernetes = self.cluster.kubernetes.settings(&context.defaults, &member.planned.name, false)?;
            self.cluster.found(kubernetes.as_ref()).await?;
        }
        resolved
    }

    /// Checks the arguments and files that concern the cluster. Arguments about a member are not needed.
    pub(crate) async fn prepare_for_worker(&self, defaults: &Defaults) -> Result<OtherNode, Failure> {
        self.prepare_without_member(self.member.name(defaults)?, defaults).await
    }

    /// Prepares a dry run for the member of another machine, with this node's connection and policy.
    pub(crate) async fn prepare_for_other_node(&self, context: &Context) -> Result<OtherNode, Failure> {
        let api = self.cluster.kubernetes.api(&context.defaults)?;
        let mut defaults = self.resolve_defaults(api.as_ref(), context).await?;
        // This machine's address is not the other node's.
        defaults.node.advertise_address.take_if(|address| address.is_unspecified());
        let planned = self.member.resolve(&defaults, self.cluster.trust.plain())?.planned;
        let mut node = self.prepare_without_member(planned.name, &defaults).await?;
        (node.plan.peer_urls, node.plan.client_urls) = (planned.peer_urls, planned.client_urls);
        let name = &node.plan.name;
        context.printer.say(&format!("not checked: the disk, ports, certificates, etcd version and policy file of {name}"));
        Ok(node)
    }

    async fn prepare_without_member(&self, name: String, defaults: &Defaults) -> Result<OtherNode, Failure> {
        let kubernetes = self.cluster.kubernetes.settings(defaults, &name, false)?;
        let chosen = self.read_policy(defaults, false)?;
        let limits = chosen.limits;
        let trust = self.cluster.trust.trust(defaults);
        trust.cluster()?;
        let Found { endpoints, notes, .. } = self.cluster.found(kubernetes.as_ref()).await?;
        let settings = RunSettings { notes, ..RunSettings::new(defaults, chosen, kubernetes) };
        let state = self.state.resolve(defaults)?.member(&name);
        Ok(OtherNode { plan: RunPlan::new(name, endpoints, limits), trust, settings, state })
    }

    fn read_policy(&self, defaults: &Defaults, is_external: bool) -> Result<NodePolicy, Failure> {
        let spec = self.limits.to_spec();
        PolicyRequest { spec, is_external, ..self.plugins.to_request(defaults)? }.read(defaults)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser;

    use super::*;
    use crate::cli::invocation::context::{Global, Output};
    use runner_policy::defaults::Defaults;
    use runner_report::{ColorChoice, Printer};
    use runner_tls::pki::Pki;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        join: JoinArgs,
    }

    /// Prepares a join of a node whose files are below this folder.
    async fn prepared(folder: &Path, more: &[&str]) -> Result<Prepared, Failure> {
        let below = |flag: &str, name: &str| format!("--{flag}={}", folder.join(name).display());
        let paths = [below("pki-dir", "pki"), below("state-dir", "state"), below("data-dir", "data")];
        let fixed = [
            "--name=n1",
            "--advertise-address=127.0.0.1",
            "--etcd=/bin/sh",
            "--launcher=process",
            "--kubernetes=off",
            "--endpoints=127.0.0.1:1",
        ];
        let line =
            std::iter::once("runner").chain(paths.iter().map(String::as_str)).chain(fixed).chain(more.iter().copied());
        let global = Global { output: Output::Text, color: ColorChoice::Never, verbose: 0 };
        let context = Context {
            global,
            printer: Printer::detect(ColorChoice::Never),
            defaults: Defaults::built_in(),
            commands: Default::default(),
            telemetry: Default::default(),
            tally: Default::default(),
        };
        Line::parse_from(line).join.prepare(true, &context).await
    }

    #[tokio::test]
    async fn certificates_are_written_once_all_else_was_read() {
        let folder = tempfile::tempdir().unwrap();
        let pki = Pki::at(folder.path().join("pki"));
        pki.ensure_ca().unwrap();
        std::fs::write(folder.path().join("garbage.pem"), "garbage").unwrap();
        let garbage = format!("--cacert={}", folder.path().join("garbage.pem").display());
        for wrong in [garbage.as_str(), "--plugins=/nowhere.wasm", "--image=etcd:3.6.5-0"] {
            assert!(prepared(folder.path(), &[wrong]).await.is_err(), "{wrong}");
            assert!(!pki.server().0.exists(), "certificates were written in spite of {wrong}");
        }
        // The client's certificate is among those that are issued, and the run uses it.
        let trust = prepared(folder.path(), &[]).await.map_err(|e| e.problem).unwrap().setup.trust;
        assert!(trust.cert.is_some_and(|cert| cert.ends_with("etcd/healthcheck-client.crt")));
    }
}
