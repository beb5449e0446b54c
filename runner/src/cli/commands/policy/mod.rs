//! `runner policy`

use std::path::PathBuf;
use std::sync::Arc;

use clap::Subcommand;
use runner_capabilities::OfflineProvider;
use runner_config::grants::http::list_blocked_addresses;
use runner_config::policy::{Gate, PassedOver, PolicyFile, schema};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::PolicyId;
use runner_core::code::Code;
use runner_core::event::{Event, EventKind, RenderingSink};
use runner_core::message::Message;
use runner_core::policy::change::{Change, ChangeKind};
use runner_core::terms::{Mode, Word as _};
use runner_core::text::one_line;
use runner_core::{Failure, Problem, message, runner};
use runner_host::{Description, Loading, Plugins, Role};
use runner_node::workflows::policy_edit::PolicyEditor;
use runner_policy::chosen_plugin::ChosenPlugin;
use runner_policy::defaults::Defaults;
use runner_policy::distribution::Edition;
use runner_policy::paths::absolute;
use runner_policy::profile_rules;
use runner_policy::profile_rules::{Mandatory, ReadPolicy};
use runner_policy::signed::Obtained;
use runner_policy::store::StoreFolder;
use runner_report::Buffer;
use runner_supply::Store;
use serde::Serialize;

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::signed_policy::parse_artifact;
use crate::cli::args::state::StateArgs;
use crate::cli::args::store::StoreArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::confirm::confirmed;
use runner_core::human::count_noun;
use runner_node::own_policy::OwnPolicy;
use runner_node::workflows::inquiry::Inquiry;

mod apply;
mod delete;
mod get;
pub(super) mod pull;
mod push;
mod require;
mod review;
mod test;

const MAX_LIST_CHARS: usize = 2000;

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Check everything in a policy that needs no cluster: its syntax, that its components exist and match their
    /// digests, that their imports are granted, and that they accept their settings
    Check {
        /// The policy, a `.yaml` file
        file: PathBuf,
        #[command(flatten)]
        store: StoreArgs,
    },
    /// Test a whole policy against scenario files: a change in, the expected decision out, no cluster
    Test(test::Args),
    /// Push a policy with its rule files and its components to a registry, signed if a key is given
    Push(push::Args),
    /// Fetch a signed policy into this node's store, and say whether the node can obey it
    Pull(pull::Args),
    /// Store a policy in the cluster, where every node and watcher obeys it
    Apply(Box<apply::Args>),
    /// List the policies that the cluster stores, or print one
    #[command(visible_alias = "list")]
    Get(Box<get::Args>),
    /// Delete a policy that the cluster stores
    Delete(Box<delete::Args>),
    /// Make the cluster refuse every change from a node that lacks this policy file; or show, change or lift that
    Require(Box<require::Args>),
    /// Print the JSON Schema of policy files, for editors
    Schema,
}

/// The result of checking a policy.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Checked {
    policy: String,
    file: PathBuf,
    digest: String,
    plugins: Vec<CheckedPlugin>,
    passed_over: Vec<String>,
    warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct CheckedPlugin {
    name: String,
    roles: Vec<String>,
    /// The changes that it is asked about, or a notifier told of.
    operations: Vec<ChangeKind>,
    mode: Mode,
    /// The profile that makes the plugin mandatory, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    mandatory: Option<String>,
    digest: String,
    pinned: bool,
    #[serde(skip)]
    is_built_in: bool,
    waivers: usize,
    notes: Vec<String>,
    /// Why a run on this machine could not use the plugin's secrets.
    #[serde(skip)]
    refusals: Vec<String>,
}

pub(crate) async fn run(command: Command, context: &Context) -> CommandResult {
    let shown = match command {
        Command::Test(args) => return test::run(&args, context).await,
        Command::Push(args) => return push::run(args, context).await,
        Command::Pull(args) => return pull::run(args, context).await,
        Command::Apply(args) => return apply::run(*args, context).await,
        Command::Get(args) => return get::run(*args, context).await,
        Command::Delete(args) => return delete::run(*args, context).await,
        Command::Require(args) => return require::run(*args, context).await,
        Command::Schema => serde_json::to_string_pretty(&schema()).unwrap_or_default(),
        Command::Check { file, store } => {
            let checked = check(file, store.open(&context.defaults)?, context).await?;
            checked.warnings.iter().for_each(|warning| context.printer.print_warning(warning));
            match context.global.output {
                Output::Text => checked.text(),
                Output::Json => serde_json::to_string_pretty(&checked).unwrap_or_default(),
            }
        }
    };
    let _ = context.printer.data(shown.trim_end());
    Ok(ExitStatus::Success)
}

/// Reads the rules of the cluster that the arguments lead to.
async fn open_cluster(
    cluster: ClusterArgs,
    state: &StateArgs,
    context: &Context,
) -> Result<(Inquiry, PolicyEditor), Failure> {
    let inquiry = Inquiry::prepare(cluster.to_request(state), context).await?;
    inquiry.unreached.clone().map_or(Ok(()), Err)?;
    let printer = context.printer;
    let warn = move |text: &str| printer.print_warning(text);
    let editor = PolicyEditor::open(Arc::clone(&inquiry.client.etcd), &inquiry.known.endpoints, warn).await?;
    Ok((inquiry, editor))
}

/// Tells the notifiers what the editor has changed, if anything. Those of the cluster are the ones that the `keys` have.
async fn notify(inquiry: Inquiry, editor: &PolicyEditor, keys: &PolicyKeys, context: &Context) {
    if let Some((record, policies)) = editor.describe_change() {
        let own = OwnPolicy::read(StoreFolder::of_variable(), &context.defaults);
        own.notify(&keys.list_stored(), &record, Some(policies), inquiry.trust, editor.view.endpoints(), context).await;
    }
}

/// Asks before the cluster's rules change, unless `yes`.
fn confirm(question: &str, yes: bool) -> Result<(), Failure> {
    match if yes { Some(true) } else { confirmed(question) } {
        Some(true) => Ok(()),
        Some(false) => Err(Failure::bad_input("nothing was changed")),
        None => Err(Failure::bad_input(format!("nothing was changed, because there is no terminal to ask on: {question}"))
            .hint("if so, pass --yes")),
    }
}

fn describe_missing(name: &str, keys: &PolicyKeys) -> Failure {
    let names = one_line(&keys.list_names().join(", "), MAX_LIST_CHARS);
    let hint = if names.is_empty() { "it stores no policy at all".to_owned() } else { format!("it stores {names}") };
    Failure::bad_input(format!("the cluster stores no policy named {name:?}")).hint(hint)
}

/// Reads a policy. Returns it with its plugins and the profile's mandatory ones, in the order of reports.
fn read_policy(
    path: PathBuf,
    store: Option<&Store>,
    defaults: &Defaults,
) -> Result<(PolicyFile, Vec<ChosenPlugin>, PolicyId), Failure> {
    if let Some(reference) = parse_artifact(&path)? {
        return Err(Failure::bad_input("this command takes a policy's file, and not its reference")
            .hint(message!("{} verifies and checks a signed policy", runner!(PolicyPull, reference))));
    }
    let file = PolicyFile::read(&absolute(path)).map_err(Failure::bad_input)?;
    let mut mandatory = Mandatory::of(defaults, store)?;
    let ReadPolicy { id, added, .. } = mandatory.apply_policy(&file, store)?.require_whole()?;
    profile_rules::check_floors(defaults, Gate::default(), Some(&file))?;
    let mut chosen = mandatory.plugins;
    chosen.extend(added);
    chosen.sort_by_key(|plugin| plugin.order);
    Ok((file, chosen, id))
}

async fn check(path: PathBuf, store: Option<Store>, context: &Context) -> Result<Checked, Failure> {
    let (file, chosen, id) = read_policy(path, store.as_ref(), &context.defaults)?;
    let other = |PassedOver { kind, line }: &PassedOver| format!("{kind} (line {line})");
    let passed_over = file.passed_over.iter().map(other).collect();
    let mut checked = check_plugins(id, file.path.clone(), &chosen, None, context).await?;
    checked.warnings.extend(find_short_timeout(&file, &chosen));
    Ok(Checked { passed_over, ..checked })
}

/// Compiles the plugins of a signed policy that this node has obtained, and warns of what the node still lacks.
async fn check_obtained(obtained: &Obtained, context: &Context) -> Result<Checked, Failure> {
    let policy = &obtained.policy;
    let checked = check_plugins(
        policy.applied.id.clone(),
        policy.applied.file.clone(),
        &policy.list_checkable_plugins(),
        None,
        context,
    )
    .await?;
    if let Some(secrets) = &obtained.missing_secrets {
        context.print_warning(format!("this machine lacks {secrets}, which every node and watcher needs"));
    } else {
        for refusal in checked.list_refusals() {
            context.print_warning(format!("this machine cannot use the policy: {refusal}"));
        }
    }
    Ok(checked)
}

async fn check_plugins(
    id: PolicyId,
    file: PathBuf,
    chosen: &[ChosenPlugin],
    grant_hint: Option<Message>,
    context: &Context,
) -> Result<Checked, Failure> {
    let defaults = &context.defaults;
    let told = Arc::new(Buffer::default());
    let configs = chosen.iter().map(|plugin| plugin.config(&defaults.distribution)).collect::<Result<_, _>>()?;
    let provider = Arc::new(OfflineProvider::default());
    let sink = Arc::new(RenderingSink::new(Arc::new(context.renderer.clone()), told.clone()));
    let loaded =
        Plugins::load(configs, Loading { grant_hint, ..Loading::new(defaults.plugin_cache(), provider.clone(), sink) });
    loaded.ready().await.map_err(Failure::bad_input)?;
    refuse_mistakes(&loaded).await?;
    let events = told.events();
    let (mut plugins, mut warnings) = (Vec::new(), Vec::new());
    for plugin in chosen {
        let description = loaded.find_description(&plugin.name).await.unwrap_or_default();
        plugins.push(CheckedPlugin::of(plugin, &description, &events, &provider, &defaults.distribution));
        warnings.extend(plugin.find_unasked_rule(&description, &defaults.distribution));
    }
    warnings.extend(chosen.iter().filter_map(|plugin| profile_rules::describe_dropped_settings(defaults, plugin)));
    warnings.extend(list_blocked_grants(chosen));
    for event in &events {
        if let EventKind::Finding { code, message, remedy, .. } = &event.kind
            && [Code::BuiltinUpgraded.name(), Code::RuleDoubtful.name()].contains(&code.as_str())
        {
            warnings.push(remedy.as_ref().map_or(message.clone(), |remedy| format!("{message}; {remedy}")));
        }
    }
    Ok(Checked { policy: id.name, digest: id.digest, warnings, plugins, passed_over: Vec::new(), file })
}

/// Describes each granted address that no request could reach.
fn list_blocked_grants(chosen: &[ChosenPlugin]) -> Vec<String> {
    let mut blocked = Vec::new();
    for plugin in chosen {
        for refusal in list_blocked_addresses(&plugin.grants.http) {
            blocked.push(format!("{} cannot reach a host of its grant: {}", plugin.name, refusal.message));
        }
    }
    blocked
}

/// Fails if a plugin has a mistake in a rule.
async fn refuse_mistakes(loaded: &Plugins) -> Result<(), Failure> {
    let mistakes =
        loaded.wait_until_loaded(&Change::of_kind(ChangeKind::Join)).await.mistakes.into_iter().map(|plugin| plugin.problem);
    mistakes.reduce(Problem::and).map_or(Ok(()), |problem| Err(Failure::bad_input(problem)))
}

/// Returns a warning if no learner can pass, because the approval's timeout ends before a metric's window.
fn find_short_timeout(file: &PolicyFile, chosen: &[ChosenPlugin]) -> Option<String> {
    let timeout = file.policy.spec.timeouts.approval?;
    let (name, _) =
        chosen.iter().flat_map(|plugin| &plugin.metrics).find(|(_, it)| it.is_awaited && it.window >= timeout.0)?;
    Some(format!("`timeouts.approval` is {timeout}, so a join ends before the window of the metric `{name}` is full"))
}

impl CheckedPlugin {
    fn of(
        plugin: &ChosenPlugin,
        description: &Description,
        events: &[Event],
        provider: &OfflineProvider,
        program: &Edition,
    ) -> Self {
        let loaded = events.iter().find_map(|event| match &event.kind {
            EventKind::PluginLoaded { plugin: name, roles, digest, notes } if *name == plugin.name => {
                Some((roles.clone(), digest.clone(), notes.clone()))
            }
            _ => None,
        });
        let (roles, digest, mut notes) = loaded.unwrap_or_default();
        notes.extend(provider.list_notes(&plugin.name));
        let (pinned, waivers) = (plugin.digest.is_some(), plugin.waivers.len());
        let is_involved = |change: &ChangeKind| match roles == [Role::Notifier.name()] {
            true => plugin.triggers.operations.as_ref().is_none_or(|chosen| chosen.contains(change)),
            false => plugin.judges(*change, description, program),
        };
        Self {
            name: plugin.name.clone(),
            operations: ChangeKind::ALL.iter().copied().filter(is_involved).collect(),
            roles,
            mode: plugin.mode,
            mandatory: plugin.mandatory.clone(),
            digest,
            pinned,
            is_built_in: runner_host::Builtin::is_source(&plugin.path),
            waivers,
            notes,
            refusals: provider.list_refusals(&plugin.name),
        }
    }
}

impl Checked {
    fn list_refusals(&self) -> Vec<&String> {
        self.plugins.iter().flat_map(|plugin| &plugin.refusals).collect()
    }

    fn text(&self) -> String {
        let count = count_noun(self.plugins.len(), "plugin");
        let mut lines = vec![format!("policy {} can be used: {count}", self.policy)];
        for plugin in &self.plugins {
            let mode = if plugin.mode == Mode::Monitor { ", monitored" } else { "" };
            let waivers = match plugin.waivers {
                0 => String::new(),
                1 => ", 1 waiver".to_owned(),
                n => format!(", {n} waivers"),
            };
            let mandatory =
                plugin.mandatory.as_ref().map(|by| format!(", mandatory in the profile {by}")).unwrap_or_default();
            lines.push(format!("  {} ({}){mode}{waivers}{mandatory}", plugin.name, plugin.roles.join(", ")));
            let operations: Vec<_> = plugin.operations.iter().map(ToString::to_string).collect();
            lines.push(format!("    operations: {}", operations.join(", ")));
            let pinned = match (plugin.pinned, plugin.is_built_in) {
                (true, _) => "pinned",
                (false, true) => "built into runner",
                (false, false) => "not pinned: any component at its source is accepted",
            };
            lines.push(format!("    {}, {pinned}", plugin.digest));
            lines.extend(plugin.notes.iter().map(|note| format!("    note: {note}")));
        }
        if !self.passed_over.is_empty() {
            lines.push(format!("skipped documents: {}", self.passed_over.join(", ")));
        }
        lines.push(format!("the policy's digest is {}", self.digest));
        lines.join("\n")
    }
}
