//! The list of clusters that one `runner watch` serves.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::document::{Diagnostic, Format, Node};
use crate::policy::{ApiVersion, PluginName};

const FORMAT: Format = Format::new("list of clusters");

/// The most clusters of one list: as many as `cargo xtask bench --watcher` measures.
pub const MAX_CLUSTERS: usize = 1000;

/// A list of clusters, and the file that it was read from.
#[derive(Debug)]
pub struct ClusterList {
    /// At least one cluster. Relative paths in the file are joined to its folder.
    pub clusters: Vec<ClusterEntry>,
    path: PathBuf,
    document: Node,
}

/// One cluster. Its keys mean what the flags of the same names do.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterEntry {
    /// Its name in messages, and that of its folders.
    pub name: PluginName,
    /// Client URLs of its members.
    pub endpoints: Vec<String>,
    /// The folder with its certificates, in kubeadm's layout.
    pub pki_dir: Option<PathBuf>,
    /// The CA that signed its members' certificates.
    pub cacert: Option<PathBuf>,
    /// The client certificate.
    pub cert: Option<PathBuf>,
    /// The client certificate's key.
    pub key: Option<PathBuf>,
    /// etcd's user.
    pub user: Option<String>,
    /// The file with that user's password.
    pub password_file: Option<PathBuf>,
    /// The kubeconfig with which its Nodes are read, and the objects that plugins ask for.
    pub kubeconfig: Option<PathBuf>,
    /// Its policy, instead of the one on the command line.
    pub policy: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    #[serde(rename = "apiVersion")]
    _api_version: ApiVersion,
    #[serde(rename = "kind")]
    _kind: Kind,
    clusters: Vec<ClusterEntry>,
}

#[derive(Deserialize)]
enum Kind {
    ClusterList,
}

impl ClusterList {
    /// Reads a list. Does not open the files that it names, and does not check its URLs.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place.
    pub fn read(path: &Path) -> Result<Self, Diagnostic> {
        Self::of_bytes(path, &FORMAT.read(path)?)
    }

    /// Returns a diagnostic about the value of `key` in the entry with this number (from 0).
    pub fn diagnostic(&self, entry: usize, key: &str, what: impl Into<String>) -> Diagnostic {
        self.document.diagnostic(&self.path, &["clusters", &entry.to_string(), key], what)
    }

    fn of_bytes(path: &Path, bytes: &[u8]) -> Result<Self, Diagnostic> {
        let Ok([document]) = <[Node; 1]>::try_from(FORMAT.yaml(path, bytes)?) else {
            return Err(Diagnostic::of_file(path, "must contain exactly one document")
                .hint("a list has `apiVersion: runner.dev/v1alpha1`, `kind: ClusterList` and `clusters`"));
        };
        let mut clusters = document.decode::<Document>(path)?.clusters;
        if !(1..=MAX_CLUSTERS).contains(&clusters.len()) {
            let what = format!("one watcher serves 1 to {MAX_CLUSTERS} clusters, not {}", clusters.len());
            return Err(document.diagnostic(path, &["clusters"], what));
        }
        let folder = path.parent().unwrap_or(Path::new(""));
        for ClusterEntry { pki_dir, cacert, cert, key, password_file, kubeconfig, policy, .. } in &mut clusters {
            for file in [pki_dir, cacert, cert, key, password_file, kubeconfig, policy].into_iter().flatten() {
                *file = folder.join(&*file);
            }
        }
        let list = Self { clusters, path: path.to_owned(), document };
        let mut names = BTreeMap::new();
        for (i, entry) in list.clusters.iter().enumerate() {
            if let Some(first) = names.insert(&entry.name, i) {
                return Err(list.diagnostic(
                    i,
                    "name",
                    format!("{} is already the name of clusters[{first}]", entry.name.0),
                ));
            }
            if let Some((key, what)) = entry.trouble() {
                return Err(list.diagnostic(i, key, what));
            }
        }
        Ok(list)
    }
}

impl ClusterEntry {
    /// Returns the key of an invalid value and what is wrong with it, or `None` if all are valid.
    fn trouble(&self) -> Option<(&'static str, &'static str)> {
        let rules = [
            (self.name.0.starts_with('.'), "name", "a name must not begin with a dot"),
            (self.endpoints.is_empty(), "endpoints", "give at least one client URL"),
            (self.cert.is_some() != self.key.is_some(), "cert", "give both `cert` and `key`, or neither"),
            (self.user.is_some() != self.password_file.is_some(), "user", "give both `user` and `passwordFile`, or neither"),
        ];
        rules.into_iter().find_map(|(broken, key, what)| broken.then_some((key, what)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(clusters: &str) -> Result<ClusterList, Diagnostic> {
        let text = format!("apiVersion: runner.dev/v1alpha1\nkind: ClusterList\nclusters: [{clusters}]");
        ClusterList::of_bytes(Path::new("/etc/list.yaml"), text.as_bytes())
    }

    #[test]
    fn paths_are_relative_to_the_file() {
        let list = read("{name: a, endpoints: [x], pkiDir: a/pki, policy: /p.yaml}").unwrap();
        assert_eq!(list.clusters[0].pki_dir, Some("/etc/a/pki".into()));
        assert_eq!(list.clusters[0].policy, Some("/p.yaml".into()));
    }

    #[test]
    fn a_mistake_has_its_place() {
        for (clusters, what) in [
            ("", "1 to 1000 clusters, not 0"),
            ("{name: .., endpoints: [x]}", "clusters[0].name: a name must not begin with a dot"),
            ("{name: a/b, endpoints: [x]}", "is not a name"),
            ("{name: a, endpoints: []}", "at least one client URL"),
            ("{name: a, endpoints: [x], key: k}", "both `cert` and `key`"),
            ("{name: a, endpoints: [x], user: root}", "both `user` and `passwordFile`"),
            ("{name: a, endpoints: [x], polcy: p}", "polcy"),
            ("{name: a, endpoints: [x]}, {name: a, endpoints: [y]}", "already the name of clusters[0]"),
        ] {
            let said = read(clusters).unwrap_err().to_string();
            assert!(said.starts_with("/etc/list.yaml:3:") && said.contains(what), "{said}");
        }
    }
}
