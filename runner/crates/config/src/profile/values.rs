//! Texts of a profile that must have a certain form. Each parser says what is wrong with a text.

use std::path::{Component, Path, PathBuf};
use std::str::FromStr;

use crate::text_value::deserialize_from_text;

/// An absolute path without `..`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AbsolutePath(pub PathBuf);

/// A program: an absolute path, or a name that is looked up on the PATH.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program(pub PathBuf);

/// A certificate's path below the pki folder, without `.crt`; empty if there is no certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PkiName(pub String);

/// The name of a Kubernetes object: at most 63 lower-case letters, digits and `-`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KubeName(pub String);

/// A prefix of keys in etcd: `/…/`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyPrefix(pub String);

/// The name of a systemd unit, without `.service`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitName(pub String);

/// A flag of the command line, with its dashes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FlagName(pub String);

/// Whether the path has no `..`, no leading `.` and no control characters.
fn straight(path: &Path) -> bool {
    let named = |part: Component<'_>| matches!(part, Component::RootDir | Component::Normal(_));
    path.components().all(named) && !path.to_string_lossy().contains(char::is_control)
}

impl FromStr for AbsolutePath {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let path = Path::new(text);
        match path.is_absolute() && straight(path) {
            true => Ok(Self(path.to_owned())),
            false => Err(format!("{text:?} must be an absolute path without `..`")),
        }
    }
}

impl FromStr for Program {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let path = Path::new(text);
        let bare = path.components().count() == 1 && !path.is_absolute();
        match !text.is_empty() && straight(path) && (bare || path.is_absolute()) {
            true => Ok(Self(path.to_owned())),
            false => Err(format!("{text:?} is not a program: give its absolute path, or its name on the PATH")),
        }
    }
}

impl FromStr for PkiName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let path = Path::new(text);
        if text.ends_with(".pem") {
            return Err(format!(
                "{text:?} is not a name to which runner can add `.crt` and `.key`: give whole paths under \
                 `[certificates]` (trustedCaFile, certFile, keyFile), or with --trusted-ca-file, --cert-file and --key-file"
            ));
        }
        if let Some(bare) = [".crt", ".key"].iter().find_map(|ending| text.strip_suffix(ending)) {
            return Err(format!("{text:?} has a file extension: write {bare:?}, and runner adds `.crt` and `.key`"));
        }
        match straight(path) && !path.is_absolute() {
            true => Ok(Self(text.to_owned())),
            false => Err(format!(
                "{text:?} is not a path below the pki directory: write it like `etcd/server`, or use `[certificates]`"
            )),
        }
    }
}

impl FromStr for KubeName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let letter = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        let ends = text.starts_with(letter) && text.ends_with(letter);
        match ends && text.len() <= 63 && text.chars().all(|c| letter(c) || c == '-') {
            true => Ok(Self(text.to_owned())),
            false => Err(format!("{text:?} is not a valid Kubernetes name: use lower-case letters, digits and `-`")),
        }
    }
}

impl FromStr for KeyPrefix {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let shape = text.len() > 2 && text.len() <= 200 && text.starts_with('/') && text.ends_with('/');
        match shape && text.chars().all(|c| c.is_ascii_graphic()) {
            true => Ok(Self(text.to_owned())),
            false => Err(format!("{text:?} is not a valid lock prefix: write it like `/acme.example/join-lock/`")),
        }
    }
}

impl FromStr for UnitName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(bare) = text.strip_suffix(".service") {
            return Err(format!("{text:?} ends in `.service`: write {bare:?}"));
        }
        let usable = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '@' | ':');
        match (1..=200).contains(&text.len()) && text.chars().all(usable) && !text.starts_with('.') {
            true => Ok(Self(text.to_owned())),
            false => Err(format!("{text:?} is not a valid unit name: use letters, digits, `-`, `_` and `.`")),
        }
    }
}

impl FromStr for FlagName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = text.strip_prefix("--").unwrap_or_default();
        match name.len() > 1 && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-') {
            true => Ok(Self(text.to_owned())),
            false => Err(format!("{text:?} is not a flag: write its long name, as `--insecure`")),
        }
    }
}

deserialize_from_text!(AbsolutePath, Program, PkiName, KubeName, KeyPrefix, UnitName, FlagName);
