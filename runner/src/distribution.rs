//! A vendor's own program: the whole command line under its own name, with a profile and plugins built in.

/// A vendor's own program, with a profile and plugins built in.
///
/// The vendor's `main.rs` sets the name, the profile and the plugins that the profile makes mandatory, and calls
/// [`main`](Self::main):
///
/// ```no_run
/// # const PROFILE: &str = "apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n";
/// # static WINDOW: &[u8] = b"";
/// // const PROFILE: &str = include_str!("../profile.toml");
/// // static WINDOW: &[u8] = include_bytes!("../version-window.wasm");
/// fn main() -> std::process::ExitCode {
///     runner::Distribution::new("acme-join", "1.2").profile(PROFILE).plugin("version-window", WINDOW).main()
/// }
/// ```
///
/// In the profile, such a plugin has `source = "embedded:version-window"`. It is loaded from the program's own memory.
/// The journal keeps its name and digest, so that only a program with the same plugin can resume the run.
///
/// # Limits
///
/// A profile is a vendor's rule for its own users, not a security boundary: root can always use another program.
#[derive(Clone, Debug, PartialEq)]
pub struct Distribution(pub(crate) runner_policy::distribution::Edition);

impl Distribution {
    /// Creates a program with this name and version, without a built-in profile. It reads `/etc/runner/profile.toml` if
    /// that file exists.
    pub fn new(name: &'static str, version: &'static str) -> Self {
        Self(runner_policy::distribution::Edition::new(name, version))
    }

    /// Sets the built-in profile, as the text of a TOML file. The program then ignores `/etc/runner/profile.toml` and,
    /// unless it is [`replaceable`](Self::replaceable), refuses `--profile`.
    #[must_use]
    pub fn profile(self, text: &'static str) -> Self {
        Self(self.0.profile(text))
    }

    /// Adds a built-in plugin, which the profile names as `embedded:NAME`.
    #[must_use]
    pub fn plugin(self, name: &'static str, component: &'static [u8]) -> Self {
        Self(self.0.plugin(name, component))
    }

    /// Lets `--profile` and `RUNNER_PROFILE` replace the built-in profile.
    #[must_use]
    pub fn replaceable(self) -> Self {
        Self(self.0.replaceable())
    }
}
