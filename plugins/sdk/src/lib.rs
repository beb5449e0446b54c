//! Write runner plugins in Rust: a trait per role and one macro.
//!
//! A plugin is a type that holds its settings: serde deserializes it, and it implements the trait of each of its roles.
//! This is a complete plugin:
//!
//! ```
//! use runner_plugin::prelude::*;
//! use serde::Deserialize;
//!
//! /// Approves once the candidate is at most `maxLag` entries behind.
//! #[derive(Deserialize)]
//! #[serde(rename_all = "camelCase", deny_unknown_fields, default)]
//! struct SmallLag {
//!     max_lag: u64,
//! }
//!
//! impl Default for SmallLag {
//!     fn default() -> Self {
//!         Self { max_lag: 100 }
//!     }
//! }
//!
//! impl Plugin for SmallLag {}
//!
//! impl Promotion for SmallLag {
//!     fn evaluate(&self, _: &Cluster, candidate: &Member, window: &Samples) -> Result<Verdict> {
//!         let lag = window.last().map_or(u64::MAX, |sample| sample.lag());
//!         if lag <= self.max_lag {
//!             return Ok(Verdict::Approve);
//!         }
//!         log::info(format!("{} is {lag} entries behind", candidate.name()));
//!         Ok(Verdict::wait(format!("lag {lag} > {}", self.max_lag)))
//!     }
//! }
//!
//! runner_plugin::export!(SmallLag: Promotion);
//!
//! // A native test needs no WebAssembly; it makes up the facts:
//! use runner_plugin::fake;
//! let (cluster, candidate) = (fake::Cluster::new().build(), fake::Member::learner("node-3").build());
//! let window = fake::Samples::new().every_ms(50, [250]).build();
//! let verdict = SmallLag::default().evaluate(&cluster, &candidate, &window).unwrap();
//! assert_eq!(verdict, Verdict::wait("lag 250 > 100"));
//! assert_eq!(fake::take_log(), [(log::Level::Info, "node-3 is 250 entries behind".to_owned())]);
//! ```
//!
//! With `crate-type = ["cdylib"]` and the linker `wasm-component-ld`, `cargo build --target wasm32-unknown-unknown`
//! writes a finished component. It exports `configuration` and the roles named in [`export!`], and imports only what
//! the code uses.
//!
//! The SDK also deserializes the settings and names the field that is wrong, converts errors into the contract's text,
//! and logs the message and location of a panic before the component traps.
//!
//! # Capabilities
//!
//! Beyond the facts, a plugin may use what the operator grants it: [`http`], [`kubernetes`], [`probes`],
//! [`etcd`] and [`secrets`]. A component imports only the capabilities whose functions it calls, and runner refuses to
//! load it if one of them is neither granted nor [`optional!`]. A capability that refuses or fails returns a
//! [`Failure`], which `?` converts into the plugin's [`Error`]. [`fake`] has a stand-in of the same name for each
//! capability, so that a test needs no network and no cluster:
//!
//! ```
//! use runner_plugin::prelude::*;
//! use runner_plugin::{fake, http, secrets};
//!
//! /// Posts `text` to the chat whose URL is the secret `hook`.
//! fn tell(text: &str) -> Result<()> {
//!     let url = secrets::get("hook")?.reveal();
//!     http::post(url).json(&serde_json::json!({ "text": text })).send()?.expect_success()?;
//!     Ok(())
//! }
//!
//! fake::secrets::set("hook", "https://chat.example.com/T0");
//! fake::http::respond("POST https://chat.example.com/T0", Ok(http::Response::new(200)));
//! tell("cp-3 votes").unwrap();
//! assert_eq!(fake::http::take_requests()[0].text(), r#"{"text":"cp-3 votes"}"#);
//! ```
//!
//! # Limits
//!
//! A plugin has no files, and no network except what the contract offers. [`random`] needs no grant. [`clock::now`] is the time of
//! the call. `SystemTime::now()` starts at the same time on `wasm32-wasip2`, and panics on `wasm32-unknown-unknown`.

pub use description::Describe;
pub use error::{Error, Result};
pub use facts::{Cluster, Member, Newcomer, Role, Sample, Samples};
pub use failure::{Failure, FailureKind};
pub use roles::{HealthCheck, Notifier, Plugin, Promotion};
pub use verdict::{Event, Finding, Problem, Severity, Verdict};

pub mod change;
pub mod clock;
pub mod description;
pub mod etcd;
pub mod events;
#[cfg(not(target_family = "wasm"))]
pub mod fake;
#[cfg(target_family = "wasm")]
#[doc(hidden)]
pub mod guest;
pub mod http;
pub mod kubernetes;
pub mod log;
pub mod probes;
pub mod random;
pub mod secrets;
pub mod settings;

mod error;
mod export;
mod facts;
mod failure;
mod roles;
mod verdict;

/// Everything that a plugin usually needs: `use runner_plugin::prelude::*;`.
pub mod prelude {
    pub use crate::{
        Cluster, Error, Event, Failure, FailureKind, Finding, HealthCheck, Member, Newcomer, Notifier, Plugin, Problem,
        Promotion, Result, Role, Sample, Samples, Severity, Verdict, clock, log,
    };
}
