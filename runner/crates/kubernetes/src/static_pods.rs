//! The static pods of the control plane, as their mirror pods or their manifests describe them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Container, ContainerStatus, Pod, Volume};
use kube::core::params::ListParams;

use super::names::KUBE_SYSTEM;
use super::time::ours;
use super::{ADVERTISE_CLIENT_URLS, Api, ApiError};

/// The name of kubeadm's pod for the API server.
pub const API_SERVER: &str = "kube-apiserver";

/// The name of kubeadm's pod for etcd.
pub const ETCD: &str = "etcd";

/// The kubelet sets this annotation on the copy of a static pod that it keeps in the API.
const MIRROR_ANNOTATION: &str = "kubernetes.io/config.mirror";

/// A command's flags by their names, without dashes. The values of a repeated flag are joined by commas.
pub type Flags = BTreeMap<String, String>;

/// A static pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StaticPod {
    /// The name in its manifest. A mirror pod's name ends with that of its node.
    pub name: String,
    /// Its node. Empty for a manifest.
    pub node: String,
    /// The address of its node.
    pub host_ip: Option<String>,
    /// Whether all of its containers are ready.
    pub is_ready: bool,
    /// Since when all of its containers run without a restart. `None` if one of them does not run.
    pub runs_since: Option<Timestamp>,
    /// The flags of its first container.
    pub flags: Flags,
    /// The client URLs of its member, if the pod is etcd's.
    pub client_urls: Vec<String>,
    /// The paths of the node that its volumes name, and that the kubelet is not asked to create.
    pub needed_paths: Vec<PathBuf>,
    /// Each directory or file of the node that the first container sees: its path in the container, and on the node.
    mounts: Vec<(PathBuf, PathBuf)>,
}

impl StaticPod {
    /// Reads a manifest. Returns `None` if the text is not a pod's.
    pub fn parse(manifest: &str) -> Option<Self> {
        let pod: Pod = serde_saphyr::from_str(manifest).ok()?;
        Some(Self::of(&pod))
    }

    /// Lists the static pods of this node, in all namespaces.
    pub async fn list_on_node(api: &Api, node: &str) -> Result<Vec<Self>, ApiError> {
        let pods: Vec<Pod> = api.list_by(None, &ListParams::default().fields(&format!("spec.nodeName={node}"))).await?;
        let is_mirror =
            |pod: &&Pod| pod.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(MIRROR_ANNOTATION));
        Ok(pods.iter().filter(is_mirror).map(Self::of).collect())
    }

    /// Lists the pods of kubeadm's control plane on all nodes.
    pub async fn list_control_plane(api: &Api) -> Result<Vec<Self>, ApiError> {
        let pods: Vec<Pod> = api.list(Some(KUBE_SYSTEM), "tier=control-plane").await?;
        Ok(pods.iter().map(Self::of).collect())
    }

    /// Returns where a path of the first container is on the node, or `None` if no volume of the node holds it.
    pub fn locate_on_node(&self, path: &Path) -> Option<PathBuf> {
        let holding = self.mounts.iter().filter(|(inside, _)| path.starts_with(inside));
        let (inside, outside) = holding.max_by_key(|(inside, _)| inside.as_os_str().len())?;
        Some(outside.components().chain(path.strip_prefix(inside).ok()?.components()).collect())
    }

    fn of(pod: &Pod) -> Self {
        let spec = pod.spec.clone().unwrap_or_default();
        let status = pod.status.clone().unwrap_or_default();
        let node = spec.node_name.unwrap_or_default();
        let full_name = pod.metadata.name.as_deref().unwrap_or_default();
        let container = spec.containers.into_iter().next().unwrap_or_default();
        let volumes = spec.volumes.unwrap_or_default();
        let containers = status.container_statuses.unwrap_or_default();
        let urls = pod.metadata.annotations.as_ref().and_then(|all| all.get(ADVERTISE_CLIENT_URLS));
        Self {
            name: full_name.strip_suffix(&format!("-{node}")).unwrap_or(full_name).to_owned(),
            node,
            host_ip: status.host_ip,
            is_ready: !containers.is_empty() && containers.iter().all(|container| container.ready),
            runs_since: find_last_start(&containers),
            flags: parse_flags(container.command.iter().chain(&container.args).flatten()),
            client_urls: urls.iter().flat_map(|urls| urls.split(',')).map(str::to_owned).collect(),
            needed_paths: list_needed_paths(&volumes),
            mounts: list_mounts(&container, &volumes),
        }
    }
}

fn list_needed_paths(volumes: &[Volume]) -> Vec<PathBuf> {
    let of_node = volumes.iter().filter_map(|volume| volume.host_path.as_ref());
    let needed = of_node.filter(|source| !source.type_.as_deref().unwrap_or_default().ends_with("OrCreate"));
    needed.map(|source| PathBuf::from(&source.path)).collect()
}

/// Reads `--name=value`, `--name value` and `--name`, which is `--name=true`.
pub fn parse_flags<'a>(words: impl IntoIterator<Item = &'a String>) -> Flags {
    let mut flags = Flags::new();
    let mut words = words.into_iter().peekable();
    while let Some(word) = words.next() {
        let Some(flag) = word.strip_prefix('-').map(|rest| rest.trim_start_matches('-')) else { continue };
        let (name, value) = match flag.split_once('=') {
            Some(both) => both,
            None => (flag, words.next_if(|next| !next.starts_with('-')).map_or("true", String::as_str)),
        };
        flags
            .entry(name.to_owned())
            .and_modify(|earlier| *earlier = format!("{earlier},{value}"))
            .or_insert(value.to_owned());
    }
    flags
}

fn find_last_start(containers: &[ContainerStatus]) -> Option<Timestamp> {
    let read_start =
        |container: &ContainerStatus| Some(ours(container.state.as_ref()?.running.as_ref()?.started_at.as_ref()?.0));
    containers.iter().map(read_start).collect::<Option<Vec<_>>>()?.into_iter().max()
}

fn list_mounts(container: &Container, volumes: &[Volume]) -> Vec<(PathBuf, PathBuf)> {
    let mut mounts = Vec::new();
    for mount in container.volume_mounts.iter().flatten() {
        let volume = volumes.iter().find(|volume| volume.name == mount.name);
        if let Some(source) = volume.and_then(|volume| volume.host_path.as_ref()) {
            let outside = Path::new(&source.path).join(mount.sub_path.as_deref().unwrap_or_default());
            mounts.push((PathBuf::from(&mount.mount_path), outside));
        }
    }
    mounts
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = "
apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver}
spec:
  containers:
  - name: kube-apiserver
    command: [kube-apiserver, --a=1=2, --b, two, --c, --d=x, --d=y]
    volumeMounts:
    - {name: all, mountPath: /etc/kubernetes}
    - {name: one, mountPath: /etc/kubernetes/audit.yaml}
  volumes:
  - {name: all, hostPath: {path: /srv/kubernetes}}
  - {name: one, hostPath: {path: /opt/policy.yaml}}
";

    #[test]
    fn a_manifest_gives_its_flags_and_where_its_files_are() {
        let pod = StaticPod::parse(MANIFEST).unwrap();
        let flags: Vec<_> = pod.flags.iter().map(|(name, value)| format!("{name}: {value}")).collect();
        assert_eq!(flags, ["a: 1=2", "b: two", "c: true", "d: x,y"]);
        let locate = |path| pod.locate_on_node(Path::new(path)).map(|path| path.display().to_string());
        assert_eq!(locate("/etc/kubernetes/pki/ca.crt").unwrap(), "/srv/kubernetes/pki/ca.crt");
        assert_eq!(locate("/etc/kubernetes/audit.yaml").unwrap(), "/opt/policy.yaml");
        assert_eq!(locate("/etc/kubernetes-other/x"), None);
    }
}
