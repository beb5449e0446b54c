//! What a ClusterConfiguration says about the members of its cluster.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::{message, runner};

use super::certificates::CertificateSettings;
use super::environment;
use super::keys::{self, Argument, Arguments};
use super::merged_args::{self, MergedUrls};
use super::quantities::San;
use super::reader::{DocumentNotice, Reader};
use super::version::{DocumentVersion, KubernetesVersion};
use crate::document::{Diagnostic, Location, Node};

/// The feature gate that enabled learner mode, until Kubernetes 1.33 removed it.
const LEARNER_GATE: &str = "EtcdLearnerMode";
/// The feature gate that makes the kubelet use its own node's API server, so that etcd has to join before the kubelet
/// can register the node.
const LOCAL_GATE: &str = "ControlPlaneKubeletLocalMode";
/// The feature gate with which kubeadm runs etcd as a user of its own.
const ROOTLESS_GATE: &str = "RootlessControlPlane";

/// A cluster as its ClusterConfiguration describes it. What the document does not set is `None` or empty.
#[derive(Clone, Debug)]
pub struct ClusterDocument {
    /// The document's version.
    pub version: DocumentVersion,
    /// The Kubernetes version.
    pub kubernetes_version: Option<KubernetesVersion>,
    /// The folder with the certificates.
    pub certificates_dir: Option<PathBuf>,
    /// The image repository, also for etcd unless `etcd_image_repository` is set.
    pub image_repository: Option<String>,
    /// etcd's data directory.
    pub data_dir: Option<PathBuf>,
    /// The repository of etcd's image.
    pub etcd_image_repository: Option<String>,
    /// The tag of etcd's image.
    pub etcd_image_tag: Option<String>,
    /// Extra arguments of etcd, without leading dashes. A name may occur several times. They are in the document's
    /// order, or, from a mapping, sorted by name as kubeadm does.
    pub extra_args: Vec<(String, String)>,
    /// Extra arguments that add to a list of the node's own URLs. They are not in `extra_args`.
    pub merged_urls: Vec<MergedUrls>,
    /// Extra variables in etcd's environment, without those that have `valueFrom`.
    pub extra_envs: Vec<(String, String)>,
    /// If a variable has `valueFrom`: all variables as a pod has them. They are in the document's
    /// order, because a value can refer only to the variables before it.
    pub pod_envs: Vec<serde_json::Value>,
    /// How kubeadm creates certificates.
    pub certificates: CertificateSettings,
    /// Extra names in the member's server certificate.
    pub server_sans: Vec<San>,
    /// Extra names in the member's peer certificate.
    pub peer_sans: Vec<San>,
    /// How long a control-plane component may take to become healthy. Only v1beta3 has it here; in v1beta4 it is in the
    /// node's document.
    pub control_plane_health: Option<Duration>,
    /// The value of the feature gate ControlPlaneKubeletLocalMode, if it is set.
    pub kubelet_local_mode: Option<bool>,
    /// The place of the feature gate EtcdLearnerMode, if it is set. Its value is `true`: `false` is refused.
    learner_gate: Option<Location>,
}

impl ClusterDocument {
    /// Returns etcd's image. What the document does not set of it comes from `default` (repository and tag); `None` if
    /// the document sets neither.
    pub fn etcd_image(&self, default: (&str, &str)) -> Option<String> {
        let repository = self.etcd_image_repository.as_deref().or(self.image_repository.as_deref());
        let tag = self.etcd_image_tag.as_deref();
        (repository.is_some() || tag.is_some())
            .then(|| format!("{}/etcd:{}", repository.unwrap_or(default.0).trim_end_matches('/'), tag.unwrap_or(default.1)))
    }

    /// Returns the notice about the feature gate EtcdLearnerMode for this minor version of Kubernetes (`33` for 1.33),
    /// if there is anything to say.
    pub fn learner_gate_notice(&self, file: &Path, minor: u32) -> Option<DocumentNotice> {
        let location = self.learner_gate?;
        let what = match minor {
            ..27 => format!(
                "Kubernetes 1.{minor} does not support {LEARNER_GATE}, which was added in 1.27; runner joins as a learner anyway"
            ),
            27..=32 => return None,
            33.. => format!(
                "Kubernetes 1.33 removed the gate {LEARNER_GATE}, and kubeadm 1.{minor} rejects it; runner joins as a learner anyway"
            ),
        };
        let mut diagnostic = Diagnostic::of_file(file, what).at(location);
        diagnostic.path = format!("featureGates.{LEARNER_GATE}");
        Some(DocumentNotice::of(diagnostic.hint("remove the feature gate from the configuration")))
    }

    /// Reads a document that is known to be a ClusterConfiguration.
    pub(super) fn read(reader: &mut Reader<'_>, document: &Node, version: DocumentVersion) -> Result<Self, Diagnostic> {
        let keys: keys::Cluster = reader.decode(document, "ClusterConfiguration", version)?;
        let etcd = keys.etcd.unwrap_or_default();
        if etcd.external.is_some() {
            let what = "this cluster uses external etcd, but runner reads this configuration only for members on control-plane nodes";
            return Err(reader.at(document, &["etcd", "external"], what).hint(message!(
                "run {} on the new etcd host itself, without this file; kubeadm joins this node without etcd",
                runner!(Join, "--endpoints", "…").on_new_node()
            )));
        }
        let gates = keys.feature_gates.unwrap_or_default();
        let gate = ["featureGates", LEARNER_GATE];
        if gates.get(LEARNER_GATE) == Some(&false) {
            let what = "without learner mode, a member votes before it has the data; runner always joins as a learner";
            let hint = format!("remove {LEARNER_GATE} from the configuration, or set it to true");
            reader.tolerate(reader.at(document, &gate, what).hint(hint))?;
        }
        let local = etcd.local.unwrap_or_default();
        let under = |key| ["etcd", "local", key];
        let health = keys.api_server.unwrap_or_default().timeout_for_control_plane;
        let kubernetes_version = keys.kubernetes_version.filter(|text| !text.is_empty()).map(|text| text.parse());
        let text = |text: Option<String>| text.filter(|text| !text.is_empty());
        let arguments = arguments(reader, document, &under("extraArgs"), version, local.extra_args)?;
        let arguments = merged_args::resolve(reader, document, &under("extraArgs"), &arguments)?;
        let variables = environment::read(reader, document, &under("extraEnvs"), local.extra_envs.unwrap_or_default())?;
        let file = reader.file;
        let wrong_version = |what: String| document.diagnostic(file, &["kubernetesVersion"], what);
        let cluster = Self {
            version,
            kubernetes_version: kubernetes_version.transpose().map_err(wrong_version)?,
            certificates_dir: reader.folder(document, &["certificatesDir"], keys.certificates_dir)?,
            image_repository: text(keys.image_repository),
            data_dir: reader.folder(document, &under("dataDir"), local.data_dir)?,
            etcd_image_repository: text(local.image_repository),
            etcd_image_tag: text(local.image_tag),
            extra_args: arguments.complete,
            merged_urls: arguments.urls,
            extra_envs: variables.literal,
            pod_envs: variables.for_pod,
            certificates: CertificateSettings {
                algorithm: text(keys.encryption_algorithm),
                validity: keys.certificate_validity_period,
                ca_validity: keys.ca_certificate_validity_period,
            },
            server_sans: sans(reader, document, &under("serverCertSANs"), local.server_cert_sans)?,
            peer_sans: sans(reader, document, &under("peerCertSANs"), local.peer_cert_sans)?,
            control_plane_health: reader.time(document, &["apiServer", "timeoutForControlPlane"], health)?,
            kubelet_local_mode: gates.get(LOCAL_GATE).copied(),
            learner_gate: gates.contains_key(LEARNER_GATE).then(|| document.key_location(&gate)).flatten(),
        };
        let minor = cluster.kubernetes_version.as_ref().and_then(|version| version.minor);
        if let Some(notice) = minor.and_then(|minor| cluster.learner_gate_notice(reader.file, minor)) {
            reader.notices.push(notice);
        }
        if gates.get(ROOTLESS_GATE) == Some(&true) {
            let what = "runner does not follow this gate: this node's etcd runs as root, not as kubeadm's user for etcd";
            let how = "if etcd must not run as root, set this node up with kubeadm itself";
            reader.notices.push(DocumentNotice::of(reader.at(document, &["featureGates", ROOTLESS_GATE], what).hint(how)));
        }
        if let Some(algorithm) = cluster.certificates.unsupported_algorithm() {
            let what = format!("runner can neither create {algorithm} certificates nor connect with them");
            let how = "if the cluster's certificates have such keys, set this node up with kubeadm itself";
            reader.notices.push(DocumentNotice::of(reader.at(document, &["encryptionAlgorithm"], what).hint(how)));
        }
        Ok(cluster)
    }
}

fn arguments(
    reader: &Reader<'_>,
    document: &Node,
    path: &[&str],
    version: DocumentVersion,
    given: Option<Arguments>,
) -> Result<Vec<Argument>, Diagnostic> {
    let arguments: Vec<Argument> = match (given, version) {
        (None, _) => return Ok(Vec::new()),
        (Some(Arguments::Mapping(mut all)), DocumentVersion::V1Beta3) => {
            all.sort();
            all.into_iter()
                .map(|(name, value)| Argument { name: Some(name), value: Some(value), merge_method: None })
                .collect()
        }
        (Some(Arguments::List(all)), DocumentVersion::V1Beta4) => all,
        (Some(Arguments::List(_)), DocumentVersion::V1Beta3) => {
            let what = "v1beta3 expects a mapping, not a list";
            return Err(reader.at(document, path, what).hint("write one `name: value` per line, or change to v1beta4"));
        }
        (Some(Arguments::Mapping(_)), DocumentVersion::V1Beta4) => {
            let what = "v1beta4 expects a list, not a mapping";
            let how = "write `- name: …` and `value: …` for each, or convert the file with `kubeadm config migrate`";
            return Err(reader.at(document, path, what).hint(how));
        }
    };
    for (i, argument) in arguments.iter().enumerate() {
        let name = argument.name.as_deref().unwrap_or_default();
        let wrong = match name.strip_prefix('-') {
            _ if name.is_empty() => "the argument has no name".to_owned(),
            Some(_) => format!("{name:?} begins with a dash, but kubeadm adds the dashes itself"),
            None => continue,
        };
        let bare = name.trim_start_matches('-');
        let how = if bare.is_empty() { "remove the argument".to_owned() } else { format!("write {bare}") };
        return Err(reader.at_item(document, path, i, name, wrong).hint(how));
    }
    Ok(arguments)
}

fn sans(reader: &Reader<'_>, document: &Node, path: &[&str], given: Option<Vec<String>>) -> Result<Vec<San>, Diagnostic> {
    let read = |(i, text): (usize, &String)| {
        let wrong = |what: String| {
            let bracketed = text.starts_with('[').then_some("write an IPv6 address without brackets");
            reader.at_item(document, path, i, "", what).hint(bracketed.unwrap_or("write it without scheme and port"))
        };
        text.parse().map_err(wrong)
    };
    given.unwrap_or_default().iter().enumerate().map(read).collect()
}
