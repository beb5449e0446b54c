//! A node's configuration file, with the labels that its kubelet will register.

use std::collections::BTreeMap;
use std::path::Path;

use super::documents::{Documents, FORMAT};
use super::node::NodeKind;
use super::reader::Reader;
use crate::document::{Content, Diagnostic, Node};

const LABELS_FLAG: &str = "node-labels";

/// What a node's configuration file says.
#[derive(Clone, Debug)]
pub struct NodeFile {
    /// The documents that concern the node's member.
    pub documents: Documents,
    /// The labels in `nodeRegistration.kubeletExtraArgs`.
    pub labels: BTreeMap<String, String>,
    /// How a joining node finds its cluster.
    pub discovery: Discovery,
}

/// What names the cluster that a node joins. Has no token.
#[derive(Clone, Debug, Default)]
pub struct Discovery {
    /// An API server's `HOST:PORT`.
    pub endpoint: Option<String>,
    /// The hashes, of which the cluster's CA must have one.
    pub ca_hashes: Vec<String>,
    /// The path or the URL of a kubeconfig that takes the endpoint's place.
    pub kubeconfig: Option<String>,
}

impl Discovery {
    pub(super) fn read(document: &Node) -> Self {
        let find = |section, key| document.under(&["discovery", section, key]);
        let read_text = |node: &Node| node.text().map(str::to_owned);
        let ca_hashes = match find("bootstrapToken", "caCertHashes").map(|list| &list.content) {
            Some(Content::List(items)) => items.iter().filter_map(read_text).collect(),
            _ => Vec::new(),
        };
        Self {
            endpoint: find("bootstrapToken", "apiServerEndpoint").and_then(read_text),
            ca_hashes,
            kubeconfig: find("file", "kubeConfigPath").and_then(read_text),
        }
    }
}

impl NodeFile {
    /// Reads the file as [`Documents::of_bytes`] does. If `lenient`, a mistake that kubeadm ignores is only a notice.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place.
    pub fn read(path: &Path, kind: NodeKind, lenient: bool) -> Result<Self, Diagnostic> {
        Reader { file: path, notices: Vec::new(), lenient }.read_file(&FORMAT.read(path)?, kind)
    }
}

/// The kubelet adds up the lists of a repeated flag.
pub(super) fn read_labels(document: &Node) -> BTreeMap<String, String> {
    let Some(arguments) = document.under(&["nodeRegistration", "kubeletExtraArgs"]) else { return BTreeMap::new() };
    let is_about_labels = |argument: &&Node| argument.get("name").and_then(Node::text) == Some(LABELS_FLAG);
    let lists: Vec<&Node> = match &arguments.content {
        Content::List(items) => items.iter().filter(is_about_labels).filter_map(|argument| argument.get("value")).collect(),
        _ => arguments.get(LABELS_FLAG).into_iter().collect(),
    };
    let labels =
        lists.into_iter().filter_map(Node::text).flat_map(|list| list.split(',')).filter(|label| !label.trim().is_empty());
    let pairs = labels.map(|label| label.split_once('=').unwrap_or((label, "")));
    pairs.map(|(key, value)| (key.trim().to_owned(), value.trim().to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(version: &str, rest: &str, lenient: bool) -> Result<NodeFile, Diagnostic> {
        let text = format!("apiVersion: kubeadm.k8s.io/{version}\nkind: JoinConfiguration\ncontrolPlane: {{}}\n{rest}\n");
        Reader { file: Path::new("join.yaml"), notices: Vec::new(), lenient }.read_file(text.as_bytes(), NodeKind::Join)
    }

    #[test]
    fn labels_are_read_in_both_versions() {
        for (version, arguments) in [
            ("v1beta3", "{node-labels: 'zone=b, spare=', v: '2'}"),
            (
                "v1beta4",
                "[{name: node-labels, value: 'zone=a,spare'}, {name: v, value: '2'}, {name: node-labels, value: zone=b}]",
            ),
        ] {
            let labels =
                read(version, &format!("nodeRegistration: {{kubeletExtraArgs: {arguments}}}"), false).unwrap().labels;
            assert_eq!(labels, [("spare".into(), String::new()), ("zone".into(), "b".into())].into());
        }
    }

    #[test]
    fn the_discovery_is_read() {
        let rest = "discovery: {bootstrapToken: {apiServerEndpoint: 'a:1', caCertHashes: [b]}, file: {kubeConfigPath: c}}";
        let Discovery { endpoint, ca_hashes, kubeconfig } = read("v1beta4", rest, false).unwrap().discovery;
        assert_eq!([endpoint.unwrap(), ca_hashes.concat(), kubeconfig.unwrap()], ["a:1", "b", "c"]);
    }

    #[test]
    fn what_kubeadm_ignores_has_no_effect() {
        for (version, rest) in [
            ("v1beta4", "discovery: {timeout: 5m}"),
            ("v1beta3", "timeouts: {discovery: 5m}"),
            ("v1beta4", "timeouts: {discovery: 0s}"),
            ("v1beta4", "nodeRegistration: {nmae: a}"),
            ("v1beta4", "nodeRegistration: {taints: [], taints: []}"),
            ("v1beta4", "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterStatus"),
            ("v1beta4", "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd: {external: {}}"),
        ] {
            assert!(read(version, rest, false).is_err(), "{rest}");
            let Documents { node, cluster, notices, .. } = read(version, rest, true).unwrap().documents;
            assert!(node.unwrap().discovery.is_none() && cluster.is_none() && notices.len() == 1, "{rest}: {notices:?}");
        }
        assert!(read("v1beta2", "", true).is_err());
    }
}
