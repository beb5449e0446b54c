//! The checker for the histories of `cargo xtask chaos --only hosts`: `tests/porcupine`, built with Go.

use std::time::Duration;

use anyhow::Result;

use super::{Item, Need, State, go};
use crate::context::Context;

const SOURCE: &str = "tests/porcupine";

const FIX: &str = "install Go 1.24 or newer, then cargo xtask setup";

/// The build takes seconds once Go's standard library is compiled.
const BUILD_TIMEOUT: Duration = Duration::from_secs(600);

/// Builds the checker. Go does nothing if it is up to date.
pub(super) fn obtain(context: &Context) -> Item {
    let state = match build(context) {
        Ok(()) => State::Here(format!("built from {SOURCE}")),
        Err(error) => State::lacks(&error, FIX.to_owned()),
    };
    Item::new("Porcupine", Need::Tests, state)
}

fn build(context: &Context) -> Result<()> {
    let mut build = go::build(context, SOURCE, "")?;
    build.arg("-o").arg(context.tools.join("porcupine/check-history")).arg(".");
    context.quiet("porcupine", &mut build, BUILD_TIMEOUT)
}
