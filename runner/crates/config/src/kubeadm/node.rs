//! What an InitConfiguration or a JoinConfiguration says about this node.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::{message, runner};

use super::keys;
use super::quantities::{self, GoDuration};
use super::reader::{DocumentNotice, Reader};
use super::version::DocumentVersion;
use crate::document::{Diagnostic, Location, Node};

/// Whether a node begins a cluster or joins one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeKind {
    /// The node begins a cluster: an InitConfiguration.
    Init,
    /// The node joins a cluster: a JoinConfiguration.
    Join,
}

impl NodeKind {
    /// Returns the kind of the document that describes such a node.
    pub fn document(self) -> &'static str {
        match self {
            Self::Init => "InitConfiguration",
            Self::Join => "JoinConfiguration",
        }
    }
}

/// A node as its InitConfiguration or JoinConfiguration describes it. What the document does not set is `None` or
/// empty.
#[derive(Clone, Debug)]
pub struct NodeDocument {
    /// Whether the node begins a cluster or joins one.
    pub kind: NodeKind,
    /// The document's version.
    pub version: DocumentVersion,
    /// Where the document begins.
    pub location: Location,
    /// The node's name, converted to lower case as kubeadm does.
    pub name: Option<String>,
    /// Whether this is a control-plane node: always in an InitConfiguration; in a JoinConfiguration, if it has the
    /// section `controlPlane`.
    pub control_plane: bool,
    /// The address of the API server on this node, which is also the address of the node's etcd member.
    /// `0.0.0.0` and `::` ask for the address of the default route.
    pub advertise_address: Option<IpAddr>,
    /// The port of the API server on this node.
    pub bind_port: Option<u16>,
    /// The container runtime's socket.
    pub cri_socket: Option<String>,
    /// The node's taints, each as `key[=value]:effect`; `None` for kubeadm's defaults.
    pub taints: Option<Vec<String>>,
    /// How long a control-plane component may take to become healthy. etcd's startup probe has the same limit.
    pub control_plane_health: Option<Duration>,
    /// How long a request to etcd's members may take, including retries.
    pub etcd_api_call: Option<Duration>,
    /// How long a request to the API server may take, including retries.
    pub kubernetes_api_call: Option<Duration>,
    /// How long the discovery of the cluster may take.
    pub discovery: Option<Duration>,
    /// The folder with patches for static pods.
    pub patches: Option<PathBuf>,
    /// The place of `dryRun`, if the document asks for a dry run.
    pub dry_run: Option<Location>,
    /// The phases that kubeadm skips.
    pub skip_phases: Vec<String>,
}

impl NodeDocument {
    /// Reads a document that is known to describe a node of this kind.
    pub(super) fn read(
        reader: &mut Reader<'_>,
        document: &Node,
        kind: NodeKind,
        version: DocumentVersion,
    ) -> Result<Self, Diagnostic> {
        match kind {
            NodeKind::Init => Self::init(reader, document, version),
            NodeKind::Join => Self::join(reader, document, version),
        }
    }

    fn init(reader: &mut Reader<'_>, document: &Node, version: DocumentVersion) -> Result<Self, Diagnostic> {
        let keys: keys::Init = reader.decode(document, "InitConfiguration", version)?;
        let node = Self::bare(NodeKind::Init, version, document.location);
        let node = node.registered(reader, document, keys.node_registration)?;
        let node = node.reached(reader, document, keys.local_api_endpoint, &["localAPIEndpoint"])?;
        let node = node.patched(keys.patches).timed(reader, document, keys.timeouts)?;
        Ok(Self { control_plane: true, ..node.asked(document, keys.dry_run, keys.skip_phases) })
    }

    fn join(reader: &mut Reader<'_>, document: &Node, version: DocumentVersion) -> Result<Self, Diagnostic> {
        let keys: keys::Join = reader.decode(document, "JoinConfiguration", version)?;
        let node = Self::bare(NodeKind::Join, version, document.location);
        let mut node = node.registered(reader, document, keys.node_registration)?;
        if let Some(control_plane) = keys.control_plane {
            node.control_plane = true;
            node =
                node.reached(reader, document, control_plane.local_api_endpoint, &["controlPlane", "localAPIEndpoint"])?;
        }
        let discovery = keys.discovery.and_then(|d| d.timeout);
        node.discovery = reader.time(document, &["discovery", "timeout"], discovery)?;
        let node = node.patched(keys.patches).timed(reader, document, keys.timeouts)?;
        Ok(node.asked(document, keys.dry_run, keys.skip_phases))
    }

    /// Returns a diagnostic if this document is for a worker, which has no etcd member; `None` for a control-plane
    /// node.
    pub fn is_a_worker(&self, file: &Path) -> Option<Diagnostic> {
        let what = "this JoinConfiguration has no `controlPlane` section, so it is for a worker, which has no etcd member";
        let how = "if this is a control-plane node, add `controlPlane: {localAPIEndpoint: {advertiseAddress: …}}` with this node's address";
        (!self.control_plane).then(|| Diagnostic::of_file(file, what).at(self.location).hint(how))
    }

    /// Returns a diagnostic if this document asks for a dry run.
    pub fn asks_for_a_dry_run(&self, file: &Path) -> Option<Diagnostic> {
        let what = "the document asks for a dry run, which runner does not support";
        let mut diagnostic = Diagnostic::of_file(file, what).at(self.dry_run?);
        diagnostic.path = "dryRun".to_owned();
        Some(
            diagnostic
                .hint(message!("to see whether a join would be accepted, run {}; to join, remove `dryRun`", runner!(Check))),
        )
    }

    fn bare(kind: NodeKind, version: DocumentVersion, location: Location) -> Self {
        Self {
            kind,
            version,
            location,
            name: None,
            control_plane: false,
            advertise_address: None,
            bind_port: None,
            cri_socket: None,
            taints: None,
            control_plane_health: None,
            etcd_api_call: None,
            kubernetes_api_call: None,
            discovery: None,
            patches: None,
            dry_run: None,
            skip_phases: Vec::new(),
        }
    }

    fn registered(
        mut self,
        reader: &mut Reader<'_>,
        document: &Node,
        keys: Option<keys::NodeRegistration>,
    ) -> Result<Self, Diagnostic> {
        const NAME: &[&str] = &["nodeRegistration", "name"];
        let Some(keys) = keys else { return Ok(self) };
        if let Some(given) = keys.name.filter(|name| !name.is_empty()) {
            let name = given.trim().to_lowercase();
            if !quantities::dns_name(&name) {
                let diagnostic = reader.at(document, NAME, format!("{given:?} is not a valid node name"));
                return Err(
                    diagnostic.hint("use lower-case letters, digits, `-` and `.`, with a letter or digit at each end")
                );
            }
            if name != given {
                let text = format!("{given:?} is converted to {name}, as kubeadm does");
                reader.notices.push(DocumentNotice::of(reader.at(document, NAME, text)));
            }
            self.name = Some(name);
        }
        self.cri_socket = keys.cri_socket.filter(|socket| !socket.is_empty());
        self.taints = keys.taints.map(|taints| taints.into_iter().map(taint).collect());
        Ok(self)
    }

    fn reached(
        mut self,
        reader: &mut Reader<'_>,
        document: &Node,
        keys: Option<keys::ApiEndpoint>,
        under: &[&str],
    ) -> Result<Self, Diagnostic> {
        let Some(keys) = keys else { return Ok(self) };
        let path = |key| [under, &[key]].concat();
        if let Some(text) = keys.advertise_address.filter(|text| !text.is_empty()) {
            let address = quantities::address(&text)
                .map_err(|(what, hint)| reader.at(document, &path("advertiseAddress"), what).hint(hint))?;
            self.advertise_address = Some(address);
        }
        // kubeadm treats 0 as "not given".
        if let Some(port) = keys.bind_port.filter(|port| *port != 0) {
            let no_port = |_| {
                reader
                    .at(document, &path("bindPort"), format!("{port} is not a valid port"))
                    .hint("use a port from 1 to 65535")
            };
            self.bind_port = Some(u16::try_from(port).map_err(no_port)?);
        }
        Ok(self)
    }

    fn timed(mut self, reader: &mut Reader<'_>, document: &Node, keys: Option<keys::Timeouts>) -> Result<Self, Diagnostic> {
        let Some(keys) = keys else { return Ok(self) };
        let mut time = |key: &str, time: Option<GoDuration>| reader.time(document, &["timeouts", key], time);
        self.control_plane_health = time("controlPlaneComponentHealthCheck", keys.control_plane_component_health_check)?;
        self.etcd_api_call = time("etcdAPICall", keys.etcd_api_call)?;
        self.kubernetes_api_call = time("kubernetesAPICall", keys.kubernetes_api_call)?;
        self.discovery = time("discovery", keys.discovery)?.or(self.discovery);
        Ok(self)
    }

    /// Takes the folder with patches, which kubeadm allows to be relative.
    fn patched(mut self, keys: Option<keys::Patches>) -> Self {
        let directory = keys.and_then(|patches| patches.directory);
        self.patches = directory.filter(|path| !path.is_empty()).map(PathBuf::from);
        self
    }

    fn asked(mut self, document: &Node, dry_run: Option<bool>, skip_phases: Option<Vec<String>>) -> Self {
        self.dry_run = dry_run.filter(|asked| *asked).and_then(|_| document.key_location(&["dryRun"]));
        self.skip_phases = skip_phases.unwrap_or_default();
        self
    }
}

fn taint(keys: keys::Taint) -> String {
    let value = keys.value.filter(|value| !value.is_empty()).map(|value| format!("={value}")).unwrap_or_default();
    format!("{}{value}:{}", keys.key.unwrap_or_default(), keys.effect.unwrap_or_default())
}
