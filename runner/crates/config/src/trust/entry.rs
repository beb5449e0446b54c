//! One trust entry.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use serde::Deserialize;

use crate::grants::{EtcdGrant, KubernetesGrant, ProbesGrant};
use crate::policy::Digest;
use crate::text_value::deserialize_from_text;

const PEM_START: &str = "-----BEGIN";

/// What a node allows the policies that one key has signed.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TrustEntry {
    /// The public key: the path of a PEM file, or the PEM itself.
    pub key: String,
    /// The repositories from which the node may fetch.
    pub repositories: Vec<RepositoryPattern>,
    /// The hosts and proxies that an HTTP grant may name.
    #[serde(default, deserialize_with = "crate::grants::http::read_host_patterns")]
    pub hosts: Vec<String>,
    /// The files of `secrets_dir` that a grant may name.
    #[serde(default)]
    pub secrets: Vec<SecretName>,
    /// The directory with those files.
    #[serde(default = "name_secrets_dir")]
    pub secrets_dir: PathBuf,
    /// The most that may be read from Kubernetes.
    #[serde(default)]
    pub kubernetes: Vec<KubernetesGrant>,
    /// The most that may be read from etcd.
    #[serde(default)]
    pub etcd: EtcdGrant,
    /// The most that may be measured.
    #[serde(default)]
    pub probes: ProbesGrant,
    /// The digests of artifacts, policies and components that this node refuses, whoever has signed them.
    #[serde(default)]
    pub banned: Vec<Digest>,
    /// A PEM file with the registry's CA.
    #[serde(default)]
    pub registry_ca: Option<PathBuf>,
    /// Whether the registry is reached without TLS.
    #[serde(default)]
    pub plain_http: bool,
}

/// A repository as `host/path`, or all repositories below a path as `host/path/*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RepositoryPattern(pub String);

/// The name of a file, without a directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretName(pub String);

impl TrustEntry {
    /// Whether the node may fetch from this repository, written as `host/path`.
    pub fn has_repository(&self, repository: &str) -> bool {
        self.repositories.iter().any(|pattern| match pattern.0.strip_suffix('*') {
            Some(prefix) => repository.starts_with(prefix),
            None => repository == pattern.0,
        })
    }

    /// Returns the file with the key, or `None` if the entry has the key itself.
    pub fn find_key_file(&self) -> Option<&Path> {
        (!self.key.contains(PEM_START)).then(|| Path::new(&self.key))
    }

    /// Makes the entry's paths relative to this directory.
    pub(super) fn locate(&mut self, folder: &Path) {
        if let Some(file) = self.find_key_file() {
            self.key = folder.join(file).to_string_lossy().into_owned();
        }
        self.secrets_dir = folder.join(&self.secrets_dir);
        self.registry_ca = self.registry_ca.as_ref().map(|file| folder.join(file));
    }
}

impl FromStr for RepositoryPattern {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let refuse = |why: &str| {
            Err(format!("{text:?} {why}: write `registry.example/policies/prod` or `registry.example/policies/*`"))
        };
        let pattern = text.strip_prefix("oci://").unwrap_or(text);
        if pattern.contains("://") {
            return refuse("is a URL");
        }
        let Some((host, path)) = pattern.split_once('/') else { return refuse("names no repository") };
        if path.contains([':', '@']) {
            return refuse("has a tag or a digest");
        }
        let literal = pattern.strip_suffix("/*").unwrap_or(pattern);
        if literal.contains('*') {
            return refuse("has a `*` that is not its whole last part");
        }
        let is_valid = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || "._-/*".contains(it);
        if host.is_empty() || path.split('/').any(str::is_empty) || !path.chars().all(is_valid) {
            return refuse("is not a repository");
        }
        Ok(Self(pattern.to_owned()))
    }
}

impl FromStr for SecretName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_valid = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
        if text.is_empty() || text.starts_with('.') || !text.chars().all(is_valid) {
            return Err(format!("{text:?} is not a file name: use letters, digits, `-`, `_` and `.`, without a directory"));
        }
        Ok(Self(text.to_owned()))
    }
}

deserialize_from_text!(RepositoryPattern, SecretName);

fn name_secrets_dir() -> PathBuf {
    PathBuf::from("secrets")
}
