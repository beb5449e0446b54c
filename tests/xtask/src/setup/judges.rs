//! Other projects' programs that judge runner's results. Each is a folder of `tests/`, built with Go.

use std::time::Duration;

use anyhow::Result;

use super::{Item, Need, State, go};
use crate::context::Context;

const FIX: &str = "install Go 1.26 or newer (with an older one: GOTOOLCHAIN=auto), then cargo xtask setup";

/// One such program.
pub(super) struct Judge {
    /// The name of its part, of its sources in `tests/`, and of its folder among the tools.
    pub(super) part: &'static str,
    /// The name in the table.
    title: &'static str,
    program: &'static str,
    build_timeout: Duration,
}

/// Checks the histories of `cargo xtask chaos --only hosts`.
pub(super) const PORCUPINE: Judge =
    Judge { part: "porcupine", title: "Porcupine", program: "check-history", build_timeout: Duration::from_secs(600) };

pub(super) const ALL: [Judge; 3] = [
    PORCUPINE,
    Judge { part: "opa", title: "OPA", program: "judge", build_timeout: Duration::from_secs(1500) },
    Judge { part: "cel-go", title: "cel-go", program: "judge", build_timeout: Duration::from_secs(1500) },
];

impl Judge {
    /// Builds the program. Go does nothing if it is up to date.
    pub(super) fn obtain(&self, context: &Context) -> Item {
        let source = format!("tests/{}", self.part);
        let state = match self.build(context, &source) {
            Ok(()) => State::Here(format!("built from {source}")),
            Err(error) => State::lacks(&error, FIX.to_owned()),
        };
        Item::new(self.title, Need::Tests, state)
    }

    fn build(&self, context: &Context, source: &str) -> Result<()> {
        let mut build = go::build(context, source, "")?;
        build.arg("-o").arg(context.tools.join(self.part).join(self.program)).arg(".");
        context.quiet(self.part, &mut build, self.build_timeout)
    }
}
