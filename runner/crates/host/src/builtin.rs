//! The reference plugins, which are part of the program. Wherever the path of a component is
//! taken, `builtin:NAME` stands for one of them.

use std::path::Path;

use runner_config::policy::Source;

use super::engine::Code;
use super::load_error::LoadError;
use super::source::Embedded;

/// A reference plugin.
pub struct Builtin {
    /// Its name, without `builtin:`.
    pub name: &'static str,
    /// Its component.
    pub component: Embedded,
    /// Its page in Markdown: a title, what it is for, an example and its settings.
    pub manual: &'static str,
    /// What the build script has compiled the component to.
    code: &'static [u8],
}

macro_rules! embed {
    ($($name:literal),*) => {
        &[$(Builtin {
            name: $name,
            component: Embedded(include_bytes!(concat!("../../../../plugins/builtin/", $name, ".wasm"))),
            manual: include_str!(concat!("../../../../plugins/", $name, "/README.md")),
            code: include_bytes!(concat!(env!("OUT_DIR"), "/", $name, ".cwasm")),
        }),*]
    };
}

static BUILTINS: &[Builtin] = embed![
    "cel-rules",
    "certificate-check",
    "data-dir-fsync",
    "leader-stability",
    "maintenance-window",
    "peer-network",
    "rego",
    "run-summary",
    "steady-sync",
    "time-offset",
    "version-window",
    "webhook"
];

/// Each digest that a built-in plugin has had in a release, with the plugin's name, as `sha256sum` prints them.
const RELEASED_DIGESTS: &str = include_str!("released_builtins.sha256");

impl Builtin {
    /// Returns all of them, sorted by name.
    pub fn all() -> &'static [Self] {
        BUILTINS
    }

    /// Returns the plugin that `builtin:NAME` stands for, or `None` for any other path or name.
    pub fn find(path: &Path) -> Option<&'static Self> {
        Self::look_up(path).ok().flatten()
    }

    /// Whether the path has the form `builtin:NAME`, even with an unknown name.
    pub fn is_source(path: &Path) -> bool {
        name_in(path).is_some()
    }

    /// Returns `builtin:NAME`.
    pub fn source(&self) -> String {
        format!("{}{}", Source::BUILTIN_PREFIX, self.name)
    }

    /// Whether the plugin had this digest in an earlier release, and has another one now.
    pub fn is_earlier_digest(&self, digest: &str) -> bool {
        let Some(digits) = digest.strip_prefix("sha256:") else { return false };
        let is_released = RELEASED_DIGESTS.lines().any(|line| line.split_once("  ") == Some((digits, self.name)));
        is_released && digest != self.component.digest()
    }

    /// Returns the compiled code of this component, if a built-in plugin has exactly these bytes.
    #[allow(unsafe_code, reason = "nobody can check compiled code; this code is part of the program")]
    pub(super) fn find_code(component: &[u8]) -> Option<Code<'static>> {
        let builtin = BUILTINS.iter().find(|builtin| builtin.component.0 == component)?;
        // SAFETY: the build script has made the code from this component.
        Some(unsafe { Code::kept(builtin.code) })
    }

    /// Returns `None` for the path of a file, and fails for an unknown name.
    pub(super) fn look_up(path: &Path) -> Result<Option<&'static Self>, LoadError> {
        let find = |name| BUILTINS.iter().find(|builtin| builtin.name == name).ok_or(LoadError::NotBuiltIn);
        name_in(path).map(find).transpose()
    }
}

pub(super) fn name_in(path: &Path) -> Option<&str> {
    path.to_str()?.strip_prefix(Source::BUILTIN_PREFIX)
}
