//! Loads a plugin from a file: reads it, compiles it (or takes compiled code from the cache), links it, instantiates it
//! once, and lets it check its settings.

use std::sync::Arc;

use runner_core::code::Code;
use runner_core::message::Message;
use serde_json::Value;

use super::bindings::exports::runner::plugin::configuration;
use super::call::Callee;
use super::components::{Compiled, Components};
use super::config::PluginConfig;
use super::credentials::Found;
use super::description::Description;
use super::interface_name::Granted;
use super::judgement::EntryTerms;
use super::link::{self, Linked};
use super::load_error::{LoadError, describe_causes};
use super::loading::Loading;
use super::record::{PluginIdentity, Question};
use super::redact::{Redact as _, Redactor};
use super::requests::Permission;
use super::role::Role;
use super::roles::{Exports, configuration_role, description_role};
use super::source;
use super::state::Subject;
use runner_config::capabilities::{CapabilityProvider, NoCapabilities};
use runner_config::grants::{Capability, Grants};
use runner_core::event::{Event, EventKind, EventSink};

use super::setting_problem::SettingProblem;
use super::{mistakes, wasi};
use runner_core::policy::Waiver;
use runner_core::terms::{FailurePolicy, FaultKind, Mode};
use runner_core::{Finding, Problem};

/// A loaded plugin, ready to be asked.
pub(super) struct Plugin {
    pub(super) callee: Callee,
    pub(super) exports: Exports,
    pub(super) failure_policy: Option<FailurePolicy>,
    pub(super) mode: Mode,
    pub(super) waivers: Arc<[Waiver]>,
    pub(super) terms: EntryTerms,
    /// What is wrong with its rules, although it has loaded.
    pub(super) mistake: Option<Problem>,
    pub(super) description: Description,
    /// A warning that it may measure the wrong disk.
    pub(super) disk_note: Option<Finding>,
}

/// Why a plugin cannot be used.
pub(super) struct Unloaded {
    pub(super) problem: Problem,
    /// What it has said about itself before it failed.
    pub(super) description: Option<Box<Description>>,
}

impl From<Problem> for Unloaded {
    fn from(problem: Problem) -> Self {
        Self { problem, description: None }
    }
}

impl Plugin {
    /// Returns what happens to the join if the plugin fails to answer in this role.
    pub(super) fn failure_policy(&self, role: Role) -> FailurePolicy {
        self.failure_policy.unwrap_or_else(|| default_failure_policy(role))
    }
}

/// Returns the default failure policy of a role: health checks and promotion criteria fail closed, and a notification
/// never blocks a join.
pub(super) fn default_failure_policy(role: Role) -> FailurePolicy {
    match role {
        Role::HealthCheck | Role::Promotion => FailurePolicy::Fail,
        Role::Notifier => FailurePolicy::Ignore,
    }
}

/// Links a compiled component and instantiates it once, because the types of its roles are only compared then. Also
/// returns the names of its imports that this runner lacks.
pub(super) async fn link_and_instantiate(
    compiled: &Compiled,
    config: &PluginConfig,
    granted: Granted<'_>,
    provider: &Arc<dyn CapabilityProvider>,
    sink: &Arc<dyn EventSink<Message>>,
) -> Result<(Plugin, Vec<String>), LoadError> {
    let optional = compiled.interface.list_optional(&config.settings);
    let granted = granted.with_optional(&optional);
    if let Some(error) = compiled.interface.refusals(granted).into_iter().next() {
        return Err(error);
    }
    let settings: Arc<str> = match &config.settings {
        Value::Null => "{}".into(),
        Value::Object(_) => config.settings.to_string().into(),
        _ => return Err(LoadError::SettingsNotAnObject),
    };
    let Linked { pre, missing } = link::link(&compiled.executable.component, &compiled.interface, granted)
        .map_err(|e| LoadError::WrongShape(describe_causes(&e)))?;
    let mut plugin = Plugin {
        exports: Exports::find(&pre, &compiled.interface).map_err(|e| LoadError::WrongShape(describe_causes(&e)))?,
        callee: Callee {
            name: config.name.as_str().into(),
            executable: Arc::clone(&compiled.executable),
            pre,
            limits: config.limits.clone(),
            settings: settings.clone(),
            permission: Permission::Granted(Arc::new(config.grants.clone())),
            // Go draws random bytes when it starts. The check of the types must not use up those of a replay.
            provider: Arc::new(NoCapabilities),
            sink: sink.clone(),
            redactor: Redactor::default(),
            wasi_random: compiled.interface.wasi.then(|| wasi::random(&compiled.digest)),
            zones: compiled.zones.clone(),
            identity: Arc::new(PluginIdentity {
                name: config.name.clone(),
                path: config.path.clone(),
                digest: source::digest_text(&compiled.digest),
                contract: compiled.interface.contract.map(|(major, minor, patch)| format!("{major}.{minor}.{patch}")),
                settings,
                grants: config.grants.clone(),
                limits: config.limits.clone(),
            }),
            recorder: None,
            now: None,
            tape: Vec::new(),
        },
        failure_policy: config.failure_policy,
        mode: config.mode,
        waivers: config.waivers.clone(),
        terms: config.terms.clone(),
        mistake: None,
        description: Description::default(),
        disk_note: None,
    };
    check_types(&plugin).await?;
    plugin.callee.provider = provider.clone();
    Ok((plugin, missing))
}

/// Loads one plugin and reports it. Returns `None` if it would have to be compiled, and may not be.
pub(super) async fn load(
    components: Arc<Components>,
    mut config: PluginConfig,
    Loading { provider, sink, recorder, without_policy, grant_hint, now, log_dir, .. }: Loading,
) -> Result<Option<Plugin>, Unloaded> {
    // An upgrade of runner replaces its built-in plugins, and must not stop the policies that have pinned them.
    let earlier_pin = config.find_earlier_pin().map(str::to_owned);
    let compiling = tokio::task::spawn_blocking({
        let (components, config, sink) = (Arc::clone(&components), config.clone(), sink.clone());
        let pinned = if earlier_pin.is_some() { None } else { config.digest.clone() };
        move || {
            let long = |bytes| sink.emit(Event::now(EventKind::PluginCompiling { plugin: config.name.clone(), bytes }));
            components.get(&config, pinned.as_deref(), &long)
        }
    });
    let (name, path) = (config.name.clone(), config.path.clone());
    let refuse = |error: LoadError| match &grant_hint {
        Some(hint) if error.lacks_grant() => Problem { hints: vec![hint.clone()], ..error.of(&name) },
        _ if without_policy.contains(&name) => error.of_flag(&name, &path),
        _ => error.of(&name),
    };
    let compiled = compiling.await.map_err(|e| refuse(LoadError::Internal(e.to_string())))?.map_err(refuse)?;
    let prepare = async |grants: &Grants| {
        let prepared = provider.prepare(&name, grants).await;
        prepared.map_err(|refused| LoadError::GrantNotThere(refused.message))
    };
    let Some(compiled) = compiled else {
        prepare(&config.grants).await.map_err(refuse)?;
        return Ok(None);
    };
    let (mut plugin, missing) =
        link_and_instantiate(&compiled, &config, Granted::These(&config.grants), &provider, &sink).await.map_err(refuse)?;
    plugin.callee.now = now;
    // A setting such as `bearerSecret` only names a secret.
    let mut in_settings = Found::in_settings(&config.settings);
    in_settings.0.retain(|value| !config.grants.secrets.contains_key(value));
    plugin.callee.redactor.learn_credentials(in_settings, false);

    let described = describe(&mut plugin).await;
    if let Ok(description) = &described {
        description.fill_defaults(&mut config, log_dir.as_deref());
        plugin.callee.reconfigure(&config);
    }
    let refuse_described =
        |error| Unloaded { problem: refuse(error), description: described.as_ref().ok().cloned().map(Box::new) };
    for (name, secret) in prepare(&config.grants).await.map_err(refuse_described)? {
        plugin.callee.redactor.learn(&name, &secret);
    }
    plugin.callee.recorder = recorder;
    let mut problems = match plugin.exports.configuration.clone() {
        Some(configuration) => check_settings(&plugin.callee, configuration).await.map_err(refuse_described)?,
        None => Vec::new(),
    };
    // Wrong settings are the likelier cause of a failed description, so they are reported first.
    plugin.description = described.map_err(refuse)?;
    plugin.description.complete(&compiled.interface);
    plugin.disk_note = plugin.description.find_disk_note(&config, log_dir.as_deref());
    let mut of_metrics = plugin.description.list_metric_problems(&config.terms.metrics);
    of_metrics.redact(&|text, most| plugin.callee.redactor.line(text, most));
    problems.extend(of_metrics);
    if !problems.iter().all(SettingProblem::is_doubt) {
        plugin.description.forget_idle_roles();
    }
    problems.extend(mistakes::find_secrets_grant(&config.grants));
    for doubt in problems.iter().filter(|problem| problem.is_doubt()) {
        sink.emit(Event::now(doubt.describe_doubt(&config.name).to_event()));
    }
    plugin.mistake = mistakes::describe_mistakes(&config.name, &problems);
    if let Some(pinned) = earlier_pin {
        sink.emit(Event::now(describe_earlier_pin(&config.name, &pinned)));
    }
    sink.emit(Event::now(EventKind::PluginLoaded {
        plugin: config.name.clone(),
        roles: compiled.interface.roles.iter().map(Role::to_string).collect(),
        digest: source::digest_text(&compiled.digest),
        notes: notes(&compiled, &config, &missing),
    }));
    Ok(Some(plugin))
}

fn notes(compiled: &Compiled, config: &PluginConfig, missing: &[String]) -> Vec<String> {
    let interface = &compiled.interface;
    let mut notes = Vec::new();
    if !missing.is_empty() {
        notes.push(newer(missing));
    }
    if interface.wasi {
        notes.push("imports WASI, but gets no sockets, no environment, and no files but the time zones".to_owned());
    }
    if !interface.configuration && config.settings.as_object().is_some_and(|s| !s.is_empty()) {
        notes.push("has settings and does not check them".to_owned());
    }
    let usable = interface.list_capabilities();
    for capability in Capability::GRANTABLE.into_iter().filter(|c| config.grants.has(*c) && !usable.contains(c)) {
        notes.push(format!("is granted `{}` and does not ask for it", capability.name()));
    }
    if let Some(why) = &compiled.executable.mistrusted {
        notes.push(format!("its cached compiled code was not used, and it was compiled again: {why}"));
    }
    if let Some(why) = &compiled.executable.not_kept {
        notes.push(format!("its compiled code cannot be cached, so it is compiled every time: {why}"));
    }
    notes
}

/// Returns the note about imports that this runner lacks.
pub(super) fn newer(missing: &[String]) -> String {
    format!("imports items that only a newer runner provides, and fails if it calls them: {}", missing.join(", "))
}

async fn check_types(plugin: &Plugin) -> Result<(), LoadError> {
    let exports = plugin.exports.clone();
    let called = plugin.callee.call(Subject::default(), |guest| {
        Box::pin(async move { Ok(exports.check_types(guest.store, guest.instance).map_err(|e| describe_causes(&e))) })
    });
    called.await.result.map_err(|fault| match fault.kind {
        FaultKind::Error => LoadError::WrongShape(fault.message),
        _ => LoadError::DoesNotStart(fault),
    })
}

fn describe_earlier_pin(plugin: &str, pinned: &str) -> EventKind<Message> {
    let message =
        format!("{plugin} is pinned to {pinned}, which an earlier runner had built in; this runner uses its own version");
    let remedy = "remove the `digest` of the built-in plugin when you next change the policy or the profile";
    Finding::warning(Code::BuiltinUpgraded, message).with_remedy(remedy).to_event()
}

/// Asks the plugin to describe itself. It gets no answer to any request, so a description needs no secret and no server.
pub(super) async fn describe(plugin: &mut Plugin) -> Result<Description, LoadError> {
    let Some(indices) = plugin.exports.description.clone() else { return Ok(Description::default()) };
    let provider = std::mem::replace(&mut plugin.callee.provider, Arc::new(NoCapabilities));
    let called = plugin.callee.call(Subject::default(), |guest| Box::pin(description_role::describe(guest, indices))).await;
    plugin.callee.provider = provider;
    called.result.map_err(LoadError::NotDescribed)
}

/// Returns the problems with which the plugin is loaded all the same: an upgrade that finds more must not block a repair.
async fn check_settings(callee: &Callee, indices: configuration::GuestIndices) -> Result<Vec<SettingProblem>, LoadError> {
    let called = callee
        .put(Question::Settings, Subject::default(), |guest| Box::pin(configuration_role::validate(guest, indices)))
        .await;
    match called.result {
        Ok(problems) if problems.iter().all(SettingProblem::lets_plugin_load) => Ok(problems),
        Ok(problems) => Err(LoadError::BadSettings(problems)),
        Err(fault) => Err(LoadError::SettingsNotChecked(fault)),
    }
}
