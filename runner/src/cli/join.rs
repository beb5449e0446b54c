//! `runner join`

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use runner_core::requirement::AppliedPolicy;
use runner_core::workflow::plan_standby;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::cluster_args::{ClusterArgs, Trust, aside, pki_failure};
use super::context::{CommandResult, Context};
use super::defaults::Defaults;
use super::execution::execute_run;
use super::kubeadm_args::KubeadmArgs;
use super::kubeadm_config_map;
use super::kubernetes_args::Found;
use super::launcher_args::LauncherArgs;
use super::limit_args::{LimitArgs, RunLimits};
use super::member_args::{MemberArgs, Planned};
use super::plugin_args::{Chosen, PluginArgs};
use super::run_config::{Certificates, ChosenLauncher, RunConfig};
use super::run_plugins::PluginInput;
use super::seed_args::SeedArgs;
use super::signals;
use super::state_dir::{MemberState, StateArgs};
use super::urls::host;
use crate::config::kubeadm::NodeKind;
use crate::kubernetes::{Api, KubernetesSettings};
use crate::launch::{ClusterQuota, ExternalConfig, MemberExit, ProcessLauncher, source_toward};
use crate::pipeline::{Failure, JoinPlan, Operation, Outcome, Purpose};
use crate::terms::LauncherKind;

/// How long to look up an endpoint's host name for its certificate.
const LOOKUP: Duration = Duration::from_secs(2);

/// Arguments of `runner join` and `runner check`.
#[derive(Debug, clap::Args)]
pub(super) struct JoinArgs {
    #[command(flatten)]
    pub(super) cluster: ClusterArgs,
    #[command(flatten)]
    pub(super) kubeadm: KubeadmArgs,
    #[command(flatten)]
    pub(super) member: MemberArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    pub(super) state: StateArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    pub(super) launcher: LauncherArgs,
    #[command(flatten)]
    seed: SeedArgs,
    /// Once the member is a verified voter, label and taint this node as a control-plane node, as kubeadm does
    #[arg(long, help_heading = "Kubernetes")]
    mark_control_plane: bool,
}

/// Arguments of `runner join`.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    join: JoinArgs,
    /// After the join, stay in the foreground as the member's parent and exit when it exits; for a process supervisor
    #[arg(long, help_heading = "Member")]
    supervise: bool,
    /// Leave the member a learner, which keeps up and has no vote until `runner promote`
    #[arg(long, help_heading = "Member", conflicts_with = "mark_control_plane")]
    standby: bool,
}

/// A join with checked arguments and files, ready to run.
pub(super) struct Prepared {
    pub(super) plan: JoinPlan,
    pub(super) run_config: RunConfig,
    pub(super) state: MemberState,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    if args.supervise && args.join.launcher.kind(&context.defaults) != LauncherKind::Process {
        return Err(Failure::bad_input("--supervise works only with --launcher process")
            .hint("omit --supervise: with any other launcher, whatever starts the member also keeps it running"));
    }
    warn_insecure(&args.join, context);
    let Prepared { mut plan, run_config, state } = args.join.prepare(true, context).await?;
    if args.standby {
        plan = plan_standby(plan);
    }
    let journal = run_config.fresh_journal(&state)?;
    let outcome = execute_run(Operation::Join, plan, &run_config, journal, &state, context).await?;
    if let (Outcome::Joined | Outcome::StandingBy, true, ChosenLauncher::Process(config)) =
        (outcome, args.supervise, run_config.launcher)
    {
        signals::hand_over();
        context.printer.say("staying in the foreground until the member ends");
        let ended = ProcessLauncher::new(config).supervise().await.map_err(Failure::launch)?;
        context.printer.say(match ended {
            MemberExit::Code(0) | MemberExit::Unknown => "the member has exited",
            MemberExit::Code(_) | MemberExit::Signal(_) => "the member has exited with an error or was killed by a signal",
        });
    }
    Ok(outcome.into())
}

pub(super) fn warn_insecure(args: &JoinArgs, context: &Context) {
    if let Some(warning) = args.cluster.trust.plain().warning() {
        context.printer.print_warning(warning);
    }
}

impl JoinArgs {
    /// Merges the arguments with the defaults, the kubeadm document and the policy, and checks the files that they name.
    /// Creates this node's missing certificates afterwards, if runner starts the member and the CA's key is here; unless
    /// this `joins`, in a temporary folder. Finds the cluster's endpoints, and asks the voters for their quota.
    pub(super) async fn prepare(&self, joins: bool, context: &Context) -> Result<Prepared, Failure> {
        let api = self.cluster.kubernetes.api(&context.defaults)?;
        let defaults = &self.resolve_defaults(api.as_ref(), context).await?;
        let plain = self.cluster.trust.plain();
        let member = self.member.resolve(defaults, plain)?;
        let kubernetes = self.cluster.kubernetes.settings(defaults, &member.planned.name, self.mark_control_plane)?;
        let external = self.launcher.kind(defaults) == LauncherKind::External;
        let (chosen, limits) = self.resolve_limits(defaults, external)?;
        let state = self.state.resolve(defaults)?.member(&member.planned.name);
        let mut pki = (!plain.all()).then(|| member.planned.require_hosts(self.cluster.trust.pki(defaults)));
        let mut certificates = None;
        if let Some(lacking) = pki.take_if(|pki| !joins && !external && pki.lacks_any()) {
            let (other, folder) = aside(lacking)?;
            let peer = (!plain.peers).then(|| other.peer_tls());
            (pki, certificates) = (Some(other), Some(Certificates { folder: Arc::new(folder), peer }));
        }
        let (mut launcher, mut notes) = self.launcher.resolve(defaults, &member, pki.as_ref(), state.log_file(), true)?;
        self.seed.check(limits.seed, &launcher)?;
        notes.extend(self.seed.warn_if_unused(limits.seed, &launcher));
        self.cluster.trust.check_ca(pki.as_ref())?;
        let found = self.cluster.found(kubernetes.as_ref()).await?;
        // All that the arguments name was read: only now is something written.
        if let Some(pki) = pki.as_ref().filter(|pki| !external && (joins || certificates.is_some() || pki.has_given_files()))
        {
            let mut names = member.planned.node_names();
            names.peer.extend(sources(&found.endpoints).await);
            pki.issue_node(&names).map_err(|e| pki_failure(&e))?;
        } else if let Some(pki) = pki.as_ref().filter(|pki| pki.ca_cert().exists()) {
            // Even if runner does not start the member, the certificates must fit before the cluster is changed.
            pki.check(&member.planned.node_names()).map_err(|e| pki_failure(&e))?;
        }
        // Only now, as the client certificate may be one of those that were just issued.
        let trust = self.cluster.trust.trust_in(&pki.unwrap_or_else(|| self.cluster.trust.pki(defaults)));
        let quotas = trust.cluster()?.voter_quotas(&found.endpoints).await;
        notes.extend(found.notes);
        notes.extend(launcher.installation().and_then(|installation| installation.find_unapplied_flags()));
        notes.extend(launcher.use_quota(ClusterQuota::of_voters(&quotas)));
        if let Some(api) = api.filter(|_| !self.uses_config_map()) {
            notes.extend(kubeadm_config_map::warn_if_unused(&api).await);
        }
        launcher.run_as_the_others(found.images);
        let run_config = RunConfig {
            notes,
            copy_rate: self.seed.copy_rate(),
            certificates,
            ..run_config(defaults, trust, launcher, chosen, kubernetes)
        };
        Ok(Prepared { plan: plan(member.planned, found.endpoints, limits), run_config, state })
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
    pub(super) async fn prepare_for_worker(&self, defaults: &Defaults) -> Result<Prepared, Failure> {
        let name = self.member.name(defaults)?;
        let kubernetes = self.cluster.kubernetes.settings(defaults, &name, false)?;
        let (chosen, limits) = self.resolve_limits(defaults, false)?;
        let trust = self.cluster.trust.trust(defaults);
        trust.cluster()?;
        let Found { endpoints, notes, .. } = self.cluster.found(kubernetes.as_ref()).await?;
        // No member is started, so neither the launcher nor the seed matters.
        let launcher = ChosenLauncher::External(ExternalConfig::default());
        let run_config = RunConfig { notes, ..run_config(defaults, trust, launcher, chosen, kubernetes) };
        let state = self.state.resolve(defaults)?.member(&name);
        Ok(Prepared { plan: plan(Planned::nobody(name), endpoints, limits), run_config, state })
    }

    /// Reads the plugins and the policy, and merges the policy's limits with those of the command line.
    fn resolve_limits(&self, defaults: &Defaults, external: bool) -> Result<(Chosen, RunLimits), Failure> {
        let mut chosen = self.plugins.chosen(defaults)?;
        let limits = self.limits.resolve(self.seed.seed, defaults, &mut chosen, external)?;
        Ok((chosen, limits))
    }
}

/// Returns the addresses that this node connects from to reach the endpoints. A member accepts a peer only from an address
/// that the peer's certificate names, which need not be the one that the new member advertises.
async fn sources(endpoints: &[String]) -> Vec<String> {
    let source = async |url: &String| {
        let addresses = timeout(LOOKUP, lookup_host((host(url), 0))).await.ok()?.ok()?;
        Some(addresses.filter_map(|address| source_toward(address.ip()).ok()).map(|ip| ip.to_string()).collect())
    };
    let found: Vec<Option<Vec<String>>> = join_all(endpoints.iter().map(source)).await;
    found.into_iter().flatten().flatten().collect()
}

/// Creates the run's configuration, without notes.
pub(super) fn run_config(
    defaults: &Defaults,
    trust: Trust,
    launcher: ChosenLauncher,
    chosen: Chosen,
    kubernetes: Option<KubernetesSettings>,
) -> RunConfig {
    RunConfig {
        trust,
        launcher,
        plugins: chosen.plugins,
        plugin_input: PluginInput { reads_nodes: kubernetes.is_some(), ..chosen.input },
        plugin_cache: defaults.plugin_cache(),
        policy: name_policies(&chosen.applied),
        policies: chosen.applied,
        policy_source: Some(chosen.source),
        overrides: chosen.overrides,
        kubeconfig: kubeconfig(kubernetes.as_ref(), defaults),
        kubernetes,
        notes: Vec::new(),
        profile: defaults.profile.as_ref().map(|profile| profile.title()),
        lock_prefix: Some(defaults.lock_prefix.clone()),
        copy_rate: None,
        backup: chosen.backups.first().cloned(),
        more_backups: chosen.backups.into_iter().skip(1).collect(),
        certificates: None,
    }
}

/// Returns the policies' names and files, for reports.
fn name_policies(policies: &[AppliedPolicy]) -> Option<String> {
    let titles: Vec<_> = policies.iter().map(|policy| format!("{} ({})", policy.id.name, policy.file.display())).collect();
    (!titles.is_empty()).then(|| titles.join(" and "))
}

/// Returns the kubeconfig for plugins: the one that was chosen for the run itself, else the node's.
fn kubeconfig(kubernetes: Option<&KubernetesSettings>, defaults: &Defaults) -> Option<PathBuf> {
    kubernetes.and_then(|settings| settings.kubeconfig.clone()).or_else(|| defaults.kubeconfig())
}

pub(super) fn plan(planned: Planned, endpoints: Vec<String>, limits: RunLimits) -> JoinPlan {
    let RunLimits { gate, timeouts, stale_learner, on_approval_timeout, silent_learner, seed } = limits;
    JoinPlan {
        run: uuid::Uuid::now_v7().to_string(),
        name: planned.name,
        peer_urls: planned.peer_urls,
        client_urls: planned.client_urls,
        endpoints,
        gate,
        timeouts,
        stale_learner,
        silent_learner,
        on_approval_timeout,
        seed,
        purpose: Purpose::Voter,
        most_voters: None,
        replaces: None,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser;

    use super::*;
    use crate::cli::context::{Global, Output};
    use crate::cli::defaults::Defaults;
    use crate::pki::Pki;
    use crate::report::{ColorChoice, Printer};

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        join: JoinArgs,
    }

    /// Prepares a join of a node whose files are below this folder.
    async fn prepared(folder: &Path, more: &[&str]) -> Result<Prepared, Failure> {
        let below = |flag: &str, name: &str| format!("--{flag}={}", folder.join(name).display());
        let paths = [below("pki-dir", "pki"), below("state-dir", "state"), below("data-dir", "data")];
        let fixed =
            ["--name=n1", "--advertise-address=127.0.0.1", "--etcd=/bin/sh", "--kubernetes=off", "--endpoints=127.0.0.1:1"];
        let line =
            std::iter::once("runner").chain(paths.iter().map(String::as_str)).chain(fixed).chain(more.iter().copied());
        let global = Global { output: Output::Text, color: ColorChoice::Never, verbose: 0 };
        let context = Context {
            global,
            printer: Printer::detect(ColorChoice::Never),
            defaults: Defaults::built_in(),
            commands: Default::default(),
            telemetry: Default::default(),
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
        let trust = prepared(folder.path(), &[]).await.map_err(|e| e.problem).unwrap().run_config.trust;
        assert!(trust.cert.is_some_and(|cert| cert.ends_with("etcd/healthcheck-client.crt")));
    }
}
