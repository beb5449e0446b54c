//! Asks a single component individual questions outside of any run: for tests against scenarios, and for replays.

use std::path::Path;
use std::sync::Arc;

use futures::FutureExt;
use jiff::Timestamp;
use runner_core::message::Message;

use super::components::Compiled;
use super::config::PluginConfig;
use super::description::Description;
use super::interface_name::Granted;
use super::judgement::EntryTerms;
use super::limits::Limits;
use super::load;
use super::load_error::LoadError;
use super::record::{CallRecord, Question};
use super::requests::Permission;
use super::role::Role;
use super::roles::{configuration_role, notifier_role};
use super::setting_problem::SettingProblem;
use super::source::{PluginSource, digest_text};
use super::state::Subject;
use super::wasi;
use runner_config::capabilities::CapabilityProvider;
use runner_config::grants::{Capability, Grants};
use runner_core::Problem;
use runner_core::event::EventSink;
use runner_core::policy::change::{Change, ChangeContext};

/// A compiled component that is asked outside of any run.
pub struct StandalonePlugin {
    compiled: Arc<Compiled>,
    path: std::path::PathBuf,
    name: String,
    terms: EntryTerms,
    description: Description,
}

/// The context of a call outside of a run: settings, grants, limits, and the capability provider.
#[derive(Clone)]
pub struct CallContext {
    /// The settings, a JSON object.
    pub settings: serde_json::Value,
    /// The grants, or `None` to permit everything: then `provider` alone decides.
    pub grants: Option<Grants>,
    /// Whether the grants only decide what is linked, and `provider` alone allows or refuses each question. A replay
    /// needs this: a recording has refusals among its answers, and stand-ins for secrets among its questions.
    pub answered_already: bool,
    /// The limits of the call.
    pub limits: Limits,
    /// The time that the plugin sees.
    pub now: Timestamp,
    /// The first readings of WASI's clocks, in nanoseconds since the call began. After that the clocks run by
    /// themselves.
    pub wasi_clock: Vec<u64>,
    /// The seed of WASI's randomness if `provider` gives no random bytes, or `None` for the component's digest.
    pub wasi_seed: Option<[u8; 32]>,
    /// Answers what the plugin asks of the world.
    pub provider: Arc<dyn CapabilityProvider>,
    /// Receives what the plugin logs.
    pub sink: Arc<dyn EventSink<Message>>,
}

impl StandalonePlugin {
    /// Reads and compiles a component. Compiled code is kept in `cache_dir`, if that directory can be used. Blocks, for
    /// seconds if the component is large.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read or is not a component.
    pub fn load(path: &Path, name: Option<&str>, cache_dir: Option<&Path>) -> Result<Self, Problem> {
        let source = PluginSource { path: path.to_owned(), name: name.map(str::to_owned) };
        let compiled = Compiled::read(&source, cache_dir)?;
        Ok(Self {
            compiled: Arc::new(compiled),
            name: source.name(),
            path: source.path,
            terms: EntryTerms::default(),
            description: Description::default(),
        })
    }

    /// Returns the same compiled component as the plugin of this entry in a policy.
    #[must_use]
    pub fn for_entry(&self, config: &PluginConfig, description: Description) -> Self {
        Self {
            compiled: Arc::clone(&self.compiled),
            path: self.path.clone(),
            name: config.name.clone(),
            terms: config.terms.clone(),
            description,
        }
    }

    /// Returns the plugin's name in messages.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the plugin's roles.
    pub fn roles(&self) -> &[Role] {
        &self.compiled.interface.roles
    }

    /// Whether the plugin has this role, and rules for it.
    pub fn has_rules(&self, role: Role) -> bool {
        self.roles().contains(&role) && !self.description.is_idle(role)
    }

    /// Returns the component's digest, `sha256:…`.
    pub fn digest(&self) -> String {
        digest_text(&self.compiled.digest)
    }

    /// Whether the plugin imports WASI. Only then can it see WASI's clocks and randomness.
    pub fn wasi(&self) -> bool {
        self.compiled.interface.wasi
    }

    /// Returns the capabilities that the plugin imports.
    pub fn capabilities(&self) -> Vec<Capability> {
        self.compiled.interface.list_capabilities()
    }

    /// Asks the plugin one question about this change, and returns the record of the call.
    ///
    /// # Errors
    ///
    /// Fails if the plugin cannot be used in this context: it imports something that is not granted, does not fit the
    /// contract, or lacks the role.
    pub async fn ask(
        &self,
        change: Option<Arc<Change>>,
        context: Arc<ChangeContext>,
        at: CallContext,
        question: Question,
    ) -> Result<CallRecord, Problem> {
        let subject = Subject { change, context };
        let refuse = |error: LoadError| error.of(&self.name);
        let grants = at.grants.clone().unwrap_or_default();
        let config = PluginConfig {
            name: self.name.clone(),
            settings: at.settings,
            limits: at.limits,
            grants: grants.clone(),
            terms: self.terms.clone(),
            ..PluginConfig::new(PluginSource { path: self.path.clone(), name: None })
        };
        let granted = if at.grants.is_some() { Granted::These(&grants) } else { Granted::Looking };
        let loaded = load::link_and_instantiate(&self.compiled, &config, granted, &at.provider, &at.sink);
        let (mut plugin, _) = loaded.await.map_err(refuse)?;
        plugin.description = self.description.clone();
        // A run refuses a plugin that cannot describe itself, so its tests must, too.
        let described = match question {
            Question::Settings => load::describe(&mut plugin).await.map(drop),
            _ => Ok(()),
        };
        let callee = &mut plugin.callee;
        callee.now = Some(at.now);
        callee.tape = at.wasi_clock;
        if at.grants.is_none() || at.answered_already {
            callee.permission = Permission::Everything;
        }
        if let (Some(seed), true) = (at.wasi_seed, self.wasi()) {
            callee.wasi_random = Some(wasi::random(&seed));
        }
        let (callee, exports) = (&plugin.callee, &plugin.exports);
        let lacks = || refuse(LoadError::LacksRole(question.name()));
        match question.clone() {
            Question::Settings => match exports.configuration.clone() {
                Some(role) => {
                    let called =
                        callee.call(Subject::default(), |guest| configuration_role::validate(guest, role).boxed()).await;
                    if called.result.as_ref().is_ok_and(|problems| problems.iter().all(SettingProblem::lets_plugin_load)) {
                        described.map_err(refuse)?;
                    }
                    Ok(callee.record(&called, question))
                }
                None => Err(lacks()),
            },
            Question::HealthCheck { view, newcomer } => {
                let role = exports.health_check.clone().ok_or_else(lacks)?;
                let called = plugin.check(role, subject, view, newcomer).await;
                Ok(callee.record(&called, question))
            }
            Question::Promotion { view, candidate, window } => {
                let role = exports.promotion.clone().ok_or_else(lacks)?;
                let called = plugin.evaluate(role, subject, view, candidate, window).await;
                Ok(callee.record(&called, question))
            }
            Question::Notifier { events } => {
                let role = exports.notifier.clone().ok_or_else(lacks)?;
                let called = callee.call(subject, |guest| notifier_role::notify(guest, role, events).boxed()).await;
                Ok(callee.record(&called, question))
            }
        }
    }

    /// Whether the plugin checks its settings.
    pub fn checks_settings(&self) -> bool {
        self.compiled.interface.configuration
    }
}
