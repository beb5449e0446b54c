//! Profiles of distributions: where their files are, how they start etcd, their defaults, and the rules that users
//! cannot loosen.
//!
//! A profile is a TOML file, written by the vendor who ships runner in a distribution. It sets defaults, which a
//! kubeadm document, a policy and the command line override. Its rules cannot be overridden: its plugins are always
//! asked, its floors hold, and its banned flags are refused.
//!
//! A mistake is reported with its file, line, column and key. For an unknown key, the nearest known one is suggested.

pub use certificates::CertificateFiles;
pub use model::{Banned, Floors, Launcher, Names, Paths, PkiNames, Ports, Profile};
pub use read::ProfileFile;
pub use values::{AbsolutePath, FlagName, KeyPrefix, KubeName, PkiName, Program, UnitName};

mod certificates;
mod model;
mod read;
#[cfg(test)]
mod tests;
mod values;
