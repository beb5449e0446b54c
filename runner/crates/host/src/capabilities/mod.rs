//! The host's side of the contract's imports, one file per interface. Every plugin has facts, change, logging, clock
//! and settings; the capabilities are only for plugins that were granted them.

use super::bindings::runner::plugin::failures::Failure;
use runner_config::capabilities::HostError;

mod change;
mod clock;
mod etcd;
mod facts;
mod http;
mod kubernetes;
mod logging;
mod probes;
mod random;
mod secrets;
mod settings;

impl From<HostError> for Failure {
    fn from(HostError { kind, message }: HostError) -> Self {
        Self { kind, message }
    }
}

/// Extracts the value of the one kind of answer that fits the question. Any other kind is a bug in the capability
/// provider, and traps.
macro_rules! expect_reply {
    ($answer:expr, $kind:ident) => {
        match $answer {
            Ok(runner_config::capabilities::HostResponse::$kind(value)) => Ok(value),
            Ok(other) => return Err($crate::capabilities::wrong_kind(&other)),
            Err(refused) => Err(refused),
        }
    };
}
pub(crate) use expect_reply;

/// Returns the error for an answer of the wrong kind. The answer is not shown, because it may be a secret.
pub(crate) fn wrong_kind(_: &runner_config::capabilities::HostResponse) -> wasmtime::Error {
    wasmtime::Error::msg("the host returned the wrong kind of answer")
}
