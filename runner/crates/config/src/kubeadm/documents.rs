//! Splits a kubeadm configuration file into its documents, and checks which of them runner reads.

use std::path::{Path, PathBuf};

use super::cluster::ClusterDocument;
use super::node::{NodeDocument, NodeKind};
use super::node_file::{Discovery, NodeFile, read_labels};
use super::reader::{DocumentNotice, Reader};
use super::version::{DocumentVersion, is_v1};
use crate::document::{Diagnostic, Format, Location, Node, Repeated, nearest};

pub(super) const FORMAT: Format = Format::new("kubeadm configuration");
const GROUP: &str = "kubeadm.k8s.io";
const KINDS: [&str; 5] =
    ["InitConfiguration", "JoinConfiguration", "ClusterConfiguration", "ResetConfiguration", "UpgradeConfiguration"];

/// Documents that are allowed in such a file but not read by runner: group, kind, and the rest of the notice about
/// them.
const OTHERS: [(&str, &str, &str); 4] = [
    ("kubelet.config.k8s.io", "KubeletConfiguration", "is for kubeadm; runner does not use it"),
    ("kubeproxy.config.k8s.io", "KubeProxyConfiguration", "is for kubeadm; runner does not use it"),
    ("kubelet.config.k8s.io", "CredentialProviderConfig", "is for the kubelet; runner does not use it"),
    ("runner.dev", "JoinPolicy", "is used only if you also give the file with --plugins"),
];

/// What a kubeadm configuration file says about this node and its cluster.
#[derive(Clone, Debug)]
pub struct Documents {
    /// The file.
    pub path: PathBuf,
    /// The InitConfiguration or JoinConfiguration, if any.
    pub node: Option<NodeDocument>,
    /// The ClusterConfiguration, if any. The file of a joining node usually has none.
    pub cluster: Option<ClusterDocument>,
    /// What the operator should know although it is no mistake.
    pub notices: Vec<DocumentNotice>,
}

enum Whose {
    Node(NodeKind, DocumentVersion),
    Cluster(DocumentVersion),
    Others(String),
}

impl Documents {
    /// Reads the content of a kubeadm configuration file for a node that begins a cluster or joins one. If the file has documents
    /// for both, only that node's is read, as by kubeadm.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the file, with its place.
    pub fn of_bytes(path: &Path, bytes: &[u8], kind: NodeKind) -> Result<Self, Diagnostic> {
        Reader { file: path, notices: Vec::new(), lenient: false }.documents(bytes, kind)
    }

    /// Like [`of_bytes`](Self::of_bytes), but an unknown or repeated key is a notice and not an error.
    pub(super) fn lenient(path: &Path, bytes: &[u8]) -> Result<Self, Diagnostic> {
        Reader { file: path, notices: Vec::new(), lenient: true }.documents(bytes, NodeKind::Join)
    }
}

impl ClusterDocument {
    /// Reads a ClusterConfiguration that is not in a file, for example from the ConfigMap `kubeadm-config`. Messages
    /// call it `name`.
    ///
    /// The text was written by kubeadm, perhaps by a version newer than this runner, so an unknown key is a notice and
    /// not an error.
    ///
    /// # Errors
    ///
    /// Returns the first mistake in the text, with its place.
    pub fn from_text(name: &str, text: &str) -> Result<(Self, Vec<DocumentNotice>), Diagnostic> {
        let documents = Documents::lenient(Path::new(name), text.as_bytes())?;
        let nothing = || Diagnostic::of_file(Path::new(name), "contains no ClusterConfiguration");
        Ok((documents.cluster.ok_or_else(nothing)?, documents.notices))
    }
}

impl Reader<'_> {
    fn documents(self, bytes: &[u8], wanted: NodeKind) -> Result<Documents, Diagnostic> {
        self.read_file(bytes, wanted).map(|file| file.documents)
    }

    pub(super) fn read_file(mut self, bytes: &[u8], wanted: NodeKind) -> Result<NodeFile, Diagnostic> {
        let documents = FORMAT.yaml_with_repeated_keys(self.file, bytes)?;
        let whose: Vec<_> = documents.iter().map(|(document, _)| self.whose(document)).collect();
        let for_wanted = whose.iter().any(|whose| matches!(whose, Ok(Whose::Node(kind, _)) if *kind == wanted));
        // `kubeadm join` reads only the JoinConfiguration.
        let ignores_others = self.lenient && for_wanted && wanted == NodeKind::Join;
        let excuse = |mistake: Diagnostic| if ignores_others { Ok(Whose::Others(mistake.what)) } else { Err(mistake) };
        let whose = whose.into_iter().map(|whose| whose.or_else(excuse)).collect::<Result<Vec<_>, _>>()?;
        let mut first: Vec<(String, u64)> = Vec::new();
        let (mut node, mut cluster, mut labels) = (None, None, Default::default());
        let mut discovery = Discovery::default();
        for ((document, repeated), whose) in documents.iter().zip(whose) {
            let kind = document.get("kind").and_then(Node::text).unwrap_or_default().to_owned();
            self.once(&first, &kind, document)?;
            first.push((kind, document.location.line));
            match whose {
                Whose::Others(text) => self.note(document, text),
                Whose::Node(kind, _) if for_wanted && kind != wanted => {
                    let [this, used] = [kind, wanted].map(NodeKind::document);
                    self.note(document, format!("this {this} is not used; the {used} is"));
                }
                Whose::Node(kind, version) => {
                    self.repeated(repeated)?;
                    node = Some(NodeDocument::read(&mut self, document, kind, version)?);
                    labels = read_labels(document);
                    discovery = Discovery::read(document);
                }
                Whose::Cluster(version) => {
                    self.repeated(repeated)?;
                    match ClusterDocument::read(&mut self, document, version) {
                        Err(mistake) if ignores_others => {
                            self.note(document, format!("this ClusterConfiguration is not used: {}", mistake.what));
                        }
                        read => cluster = Some(read?),
                    }
                }
            }
        }
        if node.is_none() && cluster.is_none() {
            let what = match first.is_empty() {
                true => "contains no documents".to_owned(),
                false => {
                    let kinds: Vec<&str> = first.iter().map(|(kind, _)| kind.as_str()).collect();
                    format!(
                        "contains no InitConfiguration, JoinConfiguration or ClusterConfiguration, only {}",
                        kinds.join(", ")
                    )
                }
            };
            return Err(Diagnostic::of_file(self.file, what).hint(HOW_TO_BEGIN));
        }
        Ok(NodeFile {
            documents: Documents { path: self.file.to_owned(), node, cluster, notices: self.notices },
            labels,
            discovery,
        })
    }

    /// Adds a notice about a whole document.
    fn note(&mut self, document: &Node, text: String) {
        self.notices.push(DocumentNotice::of(Diagnostic::of_file(self.file, text).at(document.location)));
    }

    /// Refuses a second document of the same kind.
    fn once(&self, before: &[(String, u64)], kind: &str, document: &Node) -> Result<(), Diagnostic> {
        let Some((_, line)) = before.iter().find(|(other, _)| other == kind) else { return Ok(()) };
        let what = format!("a second {kind}; the first begins on line {line}");
        Err(Diagnostic::of_file(self.file, what).at(document.location).hint("keep one document of each kind in the file"))
    }

    /// Refuses a key that is given twice in `etcd` or `nodeRegistration`, where the wrong one of two values would do the most
    /// harm. Elsewhere that is a notice, as it is a warning of kubeadm.
    fn repeated(&mut self, keys: &[Repeated]) -> Result<(), Diagnostic> {
        for key in keys {
            if !self.lenient && ["etcd", "nodeRegistration"].contains(&key.section.as_str()) {
                return Err(key.diagnostic.clone());
            }
            let what = format!("{}; the last value counts", key.diagnostic.what);
            self.notices.push(DocumentNotice::of(Diagnostic { what, ..key.diagnostic.clone() }));
        }
        Ok(())
    }

    /// Says which program a document is for, by its version and kind. An unknown kind is an error.
    fn whose(&self, document: &Node) -> Result<Whose, Diagnostic> {
        let diagnostic = |what: String, at: Location| Diagnostic::of_file(self.file, what).at(at);
        let [(api_version, version_at), (kind, kind_at)] =
            document.read_kind(self.file).map_err(|error| error.hint(HOW_TO_BEGIN))?;
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        if let Some((_, _, text)) = OTHERS.iter().find(|(g, k, _)| *g == group && *k == kind) {
            return Ok(Whose::Others(format!("this {kind} {text}")));
        }
        if group != GROUP {
            if !KINDS.contains(&kind) {
                return Ok(Whose::Others(format!("this {kind} of `{api_version}` is not used")));
            }
            let hint = "did you mean `kubeadm.k8s.io/v1beta4`?";
            return Err(diagnostic(format!("unknown kind `{kind}` of `{api_version}`"), version_at).hint(hint));
        }
        let version = match DocumentVersion::ALL.into_iter().find(|known| known.name() == version) {
            Some(version) => version,
            None if is_v1(document) => DocumentVersion::V1Beta4,
            None => return Err(self.unknown_version(api_version, version).at(version_at)),
        };
        match kind {
            "InitConfiguration" => Ok(Whose::Node(NodeKind::Init, version)),
            "JoinConfiguration" => Ok(Whose::Node(NodeKind::Join, version)),
            "ClusterConfiguration" => Ok(Whose::Cluster(version)),
            "ResetConfiguration" | "UpgradeConfiguration" if version == DocumentVersion::V1Beta4 => {
                Ok(Whose::Others(format!("this {kind} is for other kubeadm commands; runner does not use it")))
            }
            other => {
                let hint = match nearest(other, KINDS) {
                    Some(near) => format!("did you mean `{near}`?"),
                    None => format!("expected one of {}", KINDS.join(", ")),
                };
                Err(diagnostic(format!("`{api_version}` has no kind `{other}`"), kind_at).hint(hint))
            }
        }
    }

    fn unknown_version(&self, api_version: &str, version: &str) -> Diagnostic {
        let diagnostic = |what: String| Diagnostic::of_file(self.file, what);
        // From kubeadm's own table of retired versions.
        let last = match version {
            "v1alpha1" => Some("1.11"),
            "v1alpha2" => Some("1.12"),
            "v1alpha3" => Some("1.14"),
            "v1beta1" => Some("1.15"),
            "v1beta2" => Some("1.22"),
            _ => None,
        };
        match last {
            Some(last) => {
                diagnostic(format!("`{api_version}` is too old for runner and for every kubeadm that it supports"))
                    .hint(format!("kubeadm {last} converts it: `kubeadm config migrate --old-config FILE --new-config NEW`"))
            }
            None => diagnostic(format!("this runner does not support `{api_version}`"))
                .hint("it supports `kubeadm.k8s.io/v1beta3`, `kubeadm.k8s.io/v1beta4` and `kubeadm.k8s.io/v1`"),
        }
    }
}

const HOW_TO_BEGIN: &str =
    "kubeadm's documents begin with `apiVersion: kubeadm.k8s.io/v1beta4` and, for example, `kind: JoinConfiguration`";
