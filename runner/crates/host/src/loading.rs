//! Loads the plugins of a run side by side. Each of them loads or fails by itself.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use futures::future::join_all;
use jiff::Timestamp;
use runner_config::capabilities::CapabilityProvider;
use runner_core::Problem;
use runner_core::event::{EventSink, Usage};
use runner_core::message::Message;
use runner_core::policy::{Answer, PluginFault};
use runner_core::terms::{FailurePolicy, FaultKind, Mode};
use tokio::sync::Semaphore;
use tokio_util::task::AbortOnDropHandle;

use super::components::Components;
use super::config::PluginConfig;
use super::description::Description;
use super::load::{self, Plugin, Unloaded, default_failure_policy};
use super::load_error::{self, LoadError};
use super::record::Recorder;
use super::role::Role;

/// How many plugins are loaded at the same time. Each needs a thread, and the memory of an instance.
const MAX_CONCURRENT_LOADS: usize = 8;

/// How plugins are loaded.
#[derive(Clone)]
pub struct Loading {
    /// Where compiled code is kept. It is created if it does not exist. A directory that other users can write to is not used, and
    /// a warning and the plugins' notes say so.
    pub cache_dir: Option<PathBuf>,
    /// Answers what the plugins ask of the world.
    pub provider: Arc<dyn CapabilityProvider>,
    /// Receives every event.
    pub sink: Arc<dyn EventSink<Message>>,
    /// Receives every call.
    pub recorder: Option<Arc<dyn Recorder>>,
    /// If not, a plugin that would have to be compiled is left out once its digest and its grants are checked.
    pub may_compile: bool,
    /// The names of the plugins that were given on the command line, where they can get no grants.
    pub without_policy: Arc<[String]>,
    /// The hint for a plugin that lacks a grant, if its policy can give none.
    pub grant_hint: Option<Message>,
    /// The time that the plugins see, or `None` for the time of each call.
    pub now: Option<Timestamp>,
    /// Where the member that joins will sync its log, if that is on this machine.
    pub log_dir: Option<PathBuf>,
}

/// The plugins, each in the order of the configuration.
#[derive(Clone, Default)]
pub(super) struct Loaded {
    pub(super) usable: Arc<[Arc<Plugin>]>,
    pub(super) failed: Arc<[Failed]>,
    pub(super) uncompiled: Arc<[String]>,
}

/// A plugin that cannot be used.
pub(super) struct Failed {
    pub(super) name: String,
    pub(super) mode: Mode,
    pub(super) problem: Problem,
    failure_policy: Option<FailurePolicy>,
    /// `None` if its component does not tell.
    roles: Option<Vec<Role>>,
    pub(super) description: Description,
    /// Whether it may need an alert again once it loads.
    pub(super) may_repeat_alerts: bool,
}

impl Loading {
    /// Compiles what the cache lacks, and records nothing.
    pub fn new(
        cache_dir: Option<PathBuf>,
        provider: Arc<dyn CapabilityProvider>,
        sink: Arc<dyn EventSink<Message>>,
    ) -> Self {
        Self {
            cache_dir,
            provider,
            sink,
            recorder: None,
            may_compile: true,
            without_policy: Arc::default(),
            grant_hint: None,
            now: None,
            log_dir: None,
        }
    }

    /// Starts to load at once. Dropping the future ends that.
    pub(super) fn start(self, configs: Vec<PluginConfig>) -> impl Future<Output = Loaded> + use<> {
        let list_failed = |config: &PluginConfig| Failed::new(config, Problem::new("").into(), None);
        let all: Vec<_> = configs.iter().map(list_failed).collect();
        let loading = AbortOnDropHandle::new(tokio::spawn(self.load_all(configs)));
        async move {
            let ended = loading.await.unwrap_or_else(|error| Err(LoadError::Internal(error.to_string()).of("*")));
            ended.unwrap_or_else(|problem| {
                let failed = all.into_iter().map(|plugin| Failed { problem: problem.clone(), ..plugin });
                Loaded { failed: failed.collect(), ..Loaded::default() }
            })
        }
    }

    /// Fails if no plugin can be loaded.
    async fn load_all(self, configs: Vec<PluginConfig>) -> Result<Loaded, Problem> {
        if configs.is_empty() {
            return Ok(Loaded::default());
        }
        let mut names = BTreeSet::new();
        let twice = configs.iter().filter(|c| !names.insert(&c.name)).map(|c| LoadError::SameName.of(&c.name));
        load_error::join(twice.collect()).map_or(Ok(()), Err)?;

        let internal = |e: String| Problem::new(format!("plugins cannot be run on this machine: {e}"));
        let components = Arc::new(Components::new(self.cache_dir.clone(), self.may_compile));
        let turns = Arc::new(Semaphore::new(MAX_CONCURRENT_LOADS));
        let loading = configs.iter().map(|config| {
            let (turns, loading) = (Arc::clone(&turns), load::load(Arc::clone(&components), config.clone(), self.clone()));
            AbortOnDropHandle::new(tokio::spawn(async move {
                let _turn = turns.acquire().await;
                loading.await
            }))
        });

        let (mut usable, mut failed, mut uncompiled) = (Vec::new(), Vec::new(), Vec::new());
        for (ended, config) in join_all(loading).await.into_iter().zip(&configs) {
            match ended.unwrap_or_else(|e| Err(internal(e.to_string()).into())) {
                Ok(Some(plugin)) => usable.push(Arc::new(plugin)),
                Ok(None) => uncompiled.push(config.name.clone()),
                Err(unloaded) => failed.push(Failed::new(config, unloaded, config.list_trusted_roles())),
            }
        }
        Ok(Loaded { usable: usable.into(), failed: failed.into(), uncompiled: uncompiled.into() })
    }
}

impl Failed {
    fn new(config: &PluginConfig, Unloaded { problem, description }: Unloaded, roles: Option<Vec<Role>>) -> Self {
        let may_repeat_alerts = match &description {
            Some(description) => description.repeats_alerts,
            None => roles.as_ref().is_none_or(|roles| roles.contains(&Role::Notifier)),
        };
        let mut description = *description.unwrap_or_default();
        description.forget_idle_roles();
        let (name, failure_policy) = (config.name.clone(), config.failure_policy);
        Self { name, mode: config.mode, problem, failure_policy, roles, description, may_repeat_alerts }
    }

    pub(super) fn may_have(&self, role: Role) -> bool {
        self.roles.as_ref().is_none_or(|roles| roles.contains(&role))
    }

    /// Returns its answer to a question that it is asked all the same.
    pub(super) fn answer<T>(&self, role: Role) -> Answer<T> {
        Answer {
            plugin: self.name.clone(),
            result: Err(PluginFault {
                kind: FaultKind::Instantiate,
                message: self.problem.message.quote(),
                log: Vec::new(),
            }),
            failure_policy: self.failure_policy.unwrap_or_else(|| default_failure_policy(role)),
            waivers: Arc::new([]),
            usage: Usage::default(),
        }
    }
}
