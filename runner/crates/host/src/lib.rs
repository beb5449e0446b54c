//! The host for plugins: loads components from files, checks what they import, and calls them in a sandbox with every
//! limit on.
//!
//! A plugin sees facts and returns verdicts. Its imports are what it asks for, and nothing else is linked. Each call
//! runs in a fresh instance, and whatever the guest does wrong ends as a typed
//! [`PluginFault`](runner_core::policy::PluginFault).

pub use about::About;
pub use builtin::Builtin;
pub use component_names::ComponentNames;
pub use config::PluginConfig;
pub use credentials::is_credential_name;
pub use description::{Description, Input};
pub use inspect::{ComponentReport, Refusal, inspect};
pub use judgement::EntryTerms;
pub use limits::{Limits, MAX_SIZE};
pub use loading::Loading;
pub use plugins::Plugins;
pub use record::{Answered, CallRecord, Exchange, PluginIdentity, Question, Recorder, Secrets, ToldEvent};
pub use role::Role;
pub use setting_problem::SettingProblem;
pub use source::{Embedded, PluginSource, digest_of, find};
pub use standalone::{CallContext, StandalonePlugin};
pub use told::Told;
pub use wasi_random::WASI_SEED_BYTES;

mod about;
mod bindings;
mod builtin;
mod cache;
mod call;
mod capabilities;
mod component_names;
mod components;
mod config;
mod cpu;
mod credentials;
mod description;
mod engine;
mod engine_config;
mod executable;
mod fault;
mod handles;
mod inspect;
mod interface;
mod interface_name;
mod judgement;
mod limits;
mod link;
mod load;
mod load_error;
mod loading;
mod log;
mod mistakes;
mod named_facts;
mod optional;
mod plugins;
mod pool;
mod record;
mod redact;
mod requests;
mod role;
mod roles;
mod setting_problem;
mod source;
mod standalone;
mod state;
#[cfg(test)]
mod tests;
mod text;
mod told;
mod wasi;
mod wasi_http;
mod wasi_random;
mod zones;
