//! The program: its name, and the profile and the plugins that are built into it.

use runner_host::Embedded;

/// What `runner::Distribution` describes.
#[derive(Clone, Debug, PartialEq)]
pub struct Edition {
    name: &'static str,
    version: &'static str,
    profile: Option<&'static str>,
    plugins: Vec<(&'static str, Embedded)>,
    replaceable: bool,
}

impl Edition {
    pub fn new(name: &'static str, version: &'static str) -> Self {
        Self { name, version, profile: None, plugins: Vec::new(), replaceable: false }
    }

    /// Returns runner itself.
    pub fn runner() -> Self {
        Self::new("runner", env!("CARGO_PKG_VERSION"))
    }

    #[must_use]
    pub fn profile(mut self, text: &'static str) -> Self {
        self.profile = Some(text);
        self
    }

    #[must_use]
    pub fn plugin(mut self, name: &'static str, component: &'static [u8]) -> Self {
        self.plugins.push((name, Embedded(component)));
        self
    }

    #[must_use]
    pub fn replaceable(mut self) -> Self {
        self.replaceable = true;
        self
    }

    /// Returns the program's name.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the name and version, for messages.
    pub fn title(&self) -> String {
        format!("{} {}", self.name, self.version)
    }

    /// Returns the program's version.
    pub fn version(&self) -> &'static str {
        self.version
    }

    /// Returns the built-in profile, if any.
    pub fn own_profile(&self) -> Option<&'static str> {
        self.profile
    }

    /// Whether another profile may replace the built-in one.
    pub fn may_replace_profile(&self) -> bool {
        self.profile.is_none() || self.replaceable
    }

    /// Returns the built-in plugin of this name, if any.
    pub(crate) fn own_plugin(&self, name: &str) -> Option<Embedded> {
        self.plugins.iter().find(|(own, _)| *own == name).map(|(_, embedded)| *embedded)
    }

    /// Returns the names of the built-in plugins.
    pub(crate) fn own_plugins(&self) -> impl Iterator<Item = &'static str> {
        self.plugins.iter().map(|(name, _)| *name)
    }
}
