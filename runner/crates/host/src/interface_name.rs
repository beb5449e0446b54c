//! The names of interfaces, and which of them a plugin may import.

use runner_config::grants::{Capability, Grants};

/// The contract's package, and the only minor version of it that this runner speaks.
pub(super) const PACKAGE: &str = "runner:plugin";
pub(super) const MINOR: (u64, u64) = (0, 1);

/// The interfaces of the contract that every plugin may import without a grant.
const GRANTED: [&str; 6] = ["facts", "change", "failures", "logging", "clock", "settings"];

/// The grants that a component's imports are checked against.
#[derive(Clone, Copy, Debug)]
pub(super) enum Granted<'a> {
    /// These grants.
    These(&'a Grants),
    /// These grants, and these optional capabilities without one.
    WithOptional(&'a Grants, &'a [Capability]),
    /// No grants yet, because the component is only inspected: it may import every capability.
    Looking,
}

impl<'a> Granted<'a> {
    /// Lets the component import these capabilities, too.
    pub(super) fn with_optional(self, optional: &'a [Capability]) -> Self {
        match self {
            Self::These(grants) | Self::WithOptional(grants, _) => Self::WithOptional(grants, optional),
            Self::Looking => Self::Looking,
        }
    }

    /// Whether this capability may be imported.
    pub(super) fn has(self, capability: Capability) -> bool {
        match self {
            Self::These(grants) => grants.has(capability),
            Self::WithOptional(grants, optional) => grants.has(capability) || optional.contains(&capability),
            Self::Looking => true,
        }
    }
}

/// The parts of an interface's name, `package/interface@major.minor.patch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct InterfaceName<'a> {
    pub(super) package: &'a str,
    pub(super) name: &'a str,
    pub(super) version: (u64, u64, u64),
}

impl<'a> InterfaceName<'a> {
    /// Splits a name into its parts, or returns `None` if the name has another form.
    pub(super) fn parse(name: &'a str) -> Option<Self> {
        let (path, version) = name.split_once('@')?;
        let (package, name) = path.split_once('/')?;
        let mut numbers = version.splitn(3, '.').map(|n| n.parse().ok());
        let mut number = || numbers.next().flatten();
        Some(Self { package, name, version: (number()?, number()?, number()?) })
    }

    /// Returns the capability that this interface provides, if any.
    pub(super) fn capability(&self) -> Option<Capability> {
        if self.is_wasi_http() && self.name == "outgoing-handler" {
            return Some(Capability::Http);
        }
        if self.contracts() { Capability::of_name(self.name) } else { None }
    }

    /// Whether the plugin may import this interface of the contract, because every plugin may or because it was
    /// granted.
    pub(super) fn granted_by_contract(&self, granted: Granted<'_>) -> bool {
        self.contracts() && (GRANTED.contains(&self.name) || self.capability().is_some_and(|c| granted.has(c)))
    }

    /// Whether the plugin may import this interface of `wasi:http`.
    pub(super) fn is_granted_wasi_http(&self, granted: Granted<'_>) -> bool {
        self.is_wasi_http() && (self.name == "types" || self.capability().is_some_and(|c| granted.has(c)))
    }

    fn is_wasi_http(&self) -> bool {
        let (major, minor, _) = self.version;
        self.package == "wasi:http" && (major, minor) == (0, 2)
    }

    /// Whether the interface belongs to the contract, in the version that this runner speaks.
    fn contracts(&self) -> bool {
        let (major, minor, _) = self.version;
        self.package == PACKAGE && (major, minor) == MINOR
    }
}
