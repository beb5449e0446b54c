//! The parts of the set-up, by the names with which tests ask for them (`require_part` in the harness).
//!
//! A part is one of the constants here, a release line such as `etcd 3.7`, a judge such as `opa`, or a component such as
//! `guest steady-sync`.

use std::collections::BTreeSet;

/// The program that the tests start.
pub(crate) const RUNNER: &str = "runner";
/// The etcd that the demo uses, of whichever version.
pub(crate) const DEMO_ETCD: &str = "the demo's etcd";
/// The registry, Prometheus and Alertmanager.
pub(crate) const SERVICES: &str = "services";
/// The WebAssembly targets of rustc.
pub(crate) const RUST_TOOLS: &str = "rust tools";
/// The tools that build components from JavaScript and TypeScript.
pub(crate) const JAVASCRIPT_TOOLS: &str = "javascript tools";
/// The tools that build components from Python and C.
pub(crate) const PYTHON_TOOLS: &str = "python tools";

/// A choice of parts.
#[derive(Debug, PartialEq)]
pub(crate) enum Parts {
    All,
    Only(BTreeSet<String>),
}

impl Parts {
    /// Chooses these parts, and the tools that build the guests among them.
    pub(crate) fn with_tools<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut chosen = BTreeSet::new();
        for name in names {
            let tools = name.strip_prefix("guest ").map_or(&[][..], list_tools);
            chosen.extend(tools.iter().chain([&name]).map(|part| (*part).to_owned()));
        }
        Self::Only(chosen)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(names) => names.contains(name),
        }
    }

    pub(crate) fn has_guest(&self, name: &str) -> bool {
        self.has(&format!("guest {name}"))
    }

    pub(crate) fn has_etcd(&self, line: &str) -> bool {
        self.has(&format!("etcd {line}"))
    }

    pub(crate) fn add(&mut self, more: Self) {
        match (&mut *self, more) {
            (Self::Only(names), Self::Only(more)) => names.extend(more),
            _ => *self = Self::All,
        }
    }
}

/// Lists what the build of a guest needs. A guest's name begins with its language, unless that is Rust.
fn list_tools(guest: &str) -> &'static [&'static str] {
    match guest.split('-').next() {
        Some("js" | "ts") => &[RUNNER, JAVASCRIPT_TOOLS],
        Some("python" | "c") => &[RUNNER, PYTHON_TOOLS],
        Some("go") => &[RUNNER],
        _ => &[RUNNER, RUST_TOOLS],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guest_brings_the_tools_of_its_language_and_no_others() {
        let mut parts = Parts::with_tools(["guest ts-caught-up", "etcd 3.7"]);
        assert!(parts.has_guest("ts-caught-up") && parts.has(JAVASCRIPT_TOOLS) && parts.has_etcd("3.7"));
        assert!(!parts.has_guest("js-caught-up") && !parts.has(PYTHON_TOOLS) && !parts.has_etcd("3.6"));

        parts.add(Parts::with_tools(["guest cel-rules"]));
        assert!(parts.has(RUST_TOOLS) && parts.has_etcd("3.7") && !parts.has(PYTHON_TOOLS));
    }
}
