//! The static pod's manifest: kubeadm's, except for what a learner needs.
//!
//! The structure is that of kubeadm's `phases/etcd/local.go` and `util/staticpod` (1.31 to 1.37), so that
//! `kubeadm upgrade` and `kubeadm reset` can manage what runner wrote. The intended differences are:
//!
//! - the first line is a comment, by which runner recognises its own manifest, and an annotation has the member's id;
//! - the startup probe requests what a learner can answer. kubeadm's requests `/readyz`, which etcd since 3.5.19 and
//!   3.6.0 refuses on a learner, so that the kubelet kills a member that needs longer to catch up than the probe
//!   allows;
//! - an etcd without `/livez` is probed with a path that it has, and etcd 3.4 is told to log as later versions do.
//!
//! kubeadm's patches for etcd are applied to the result.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{
    Container, EnvVar, HostPathVolumeSource, Pod, PodSecurityContext, PodSpec, PodStatus, ResourceRequirements,
    SeccompProfile, Volume, VolumeMount,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::probes::Probes;
use super::{certificate_folders, log_dir, patches, yaml};
use crate::flags::{self, FlagInput};
use crate::{EtcdVersion, MemberConfig, StaticPodConfig, mark, refuse, url};
use runner_core::Problem;
use runner_core::ports::MemberSpec;

/// The manifest's name in the kubelet's folder, the same as kubeadm's.
pub(crate) const FILE: &str = "etcd.yaml";

/// The annotation in which kubeadm and runner look for etcd's endpoints.
const ADVERTISED: &str = "kubeadm.kubernetes.io/etcd.advertise-client-urls";

/// The annotation with the member's id. The kubelet takes two pods with the same content for the same pod (`applyDefaults`,
/// pkg/kubelet/config/common.go), and would count the ends of an earlier attempt's container against this one.
const MEMBER: &str = "runner.dev/member";

/// How the volumes' names begin if the certificates are in several folders. Those may be shared with
/// other programs, like /etc/ssl/private, and are mounted read-only.
const NUMBERED_VOLUME_PREFIX: &str = "etcd-certs-";

/// The value of the priority class `system-node-critical`.
const NODE_CRITICAL: i32 = 2_000_001_000;

/// Returns the complete manifest of this member.
pub(super) fn manifest(spec: &MemberSpec, config: &StaticPodConfig, version: &EtcdVersion) -> Result<String, Problem> {
    let pod = patched(spec, config, version)?;
    let pod = serde_json::to_value(pod).map_err(|e| refuse(format!("the manifest cannot be written: {e}"), &[]))?;
    Ok(format!("{}\n{}", mark::line(&spec.name, spec.identity.as_ref()), yaml::document(&pod)))
}

/// Returns this member's pod with kubeadm's patches. Its log is on the node.
pub(super) fn patched(spec: &MemberSpec, config: &StaticPodConfig, version: &EtcdVersion) -> Result<Pod, Problem> {
    let pod = patches::apply(&pod(spec, config, version)?, &config.patches)?;
    if let Some(wal) = config.member.wal_dir() {
        log_dir::is_mounted(&pod, &wal)?;
    }
    Ok(pod)
}

/// Whether two manifests are the same for a member that has its write-ahead log. Such a member does not read the member
/// list, the cluster's state or its token from its flags, and its ids are in its log too, so these lines are ignored.
pub(super) fn same_but_for_others(a: &str, b: &str) -> bool {
    let matters = |line: &&str| {
        let flag = line.trim_start().trim_start_matches("- ");
        !["--initial-cluster", MEMBER, mark::MARK].iter().any(|start| flag.starts_with(start))
    };
    a.lines().filter(matters).eq(b.lines().filter(matters))
}

/// Returns the URLs on which a member listens for clients. As with kubeadm, they include loopback, for the API server
/// and the probes of this node.
///
/// Nothing is added for a URL that is already on loopback or on all addresses.
pub fn listen_client_urls(urls: &[String]) -> Vec<String> {
    let mut all = Vec::new();
    for url in urls {
        let Ok(listen) = url::listen(url) else { continue };
        let (ip, port) = (listen.address.ip(), listen.address.port());
        let scheme = if listen.tls { "https" } else { "http" };
        let local = format!("{scheme}://{}:{port}", if ip.is_ipv6() { "[::1]" } else { "127.0.0.1" });
        if !ip.is_loopback() && !ip.is_unspecified() && !all.contains(&local) && !urls.contains(&local) {
            all.push(local);
        }
    }
    all.extend(urls.iter().cloned());
    all
}

fn pod(spec: &MemberSpec, config: &StaticPodConfig, version: &EtcdVersion) -> Result<Pod, Problem> {
    let member = &config.member;
    let probes = Probes::of(member, version, config.startup_timeout)?;
    let mounts = mounts(member)?;
    let variable =
        |(name, value): (&String, &String)| EnvVar { name: name.clone(), value: Some(value.clone()), ..EnvVar::default() };
    let env: Vec<_> = member.env.iter().map(variable).collect();
    let container = Container {
        name: "etcd".to_owned(),
        image: Some(config.image.clone()),
        image_pull_policy: Some("IfNotPresent".to_owned()),
        command: Some(command(spec, member, version)?),
        env: Some(env).filter(|env| !env.is_empty()),
        liveness_probe: Some(probes.live),
        readiness_probe: probes.ready,
        startup_probe: Some(probes.start),
        ports: Some(vec![probes.port]),
        resources: Some(ResourceRequirements {
            requests: Some(BTreeMap::from([
                ("cpu".to_owned(), Quantity("100m".to_owned())),
                ("memory".to_owned(), Quantity("100Mi".to_owned())),
            ])),
            ..ResourceRequirements::default()
        }),
        volume_mounts: Some(
            mounts
                .iter()
                .map(|(name, path)| VolumeMount {
                    mount_path: path.clone(),
                    name: name.clone(),
                    read_only: name.starts_with(NUMBERED_VOLUME_PREFIX).then_some(true),
                    ..VolumeMount::default()
                })
                .collect(),
        ),
        ..Container::default()
    };
    let label = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let member = spec.identity.map(|whose| label(MEMBER, &whose.member_id.to_string()));
    let annotations = std::iter::once(label(ADVERTISED, &spec.client_urls.join(","))).chain(member);
    Ok(Pod {
        metadata: ObjectMeta {
            annotations: Some(annotations.collect()),
            labels: Some(BTreeMap::from([label("component", "etcd"), label("tier", "control-plane")])),
            name: Some("etcd".to_owned()),
            namespace: Some("kube-system".to_owned()),
            ..ObjectMeta::default()
        },
        spec: Some(PodSpec {
            containers: vec![container],
            host_network: Some(true),
            priority: Some(NODE_CRITICAL),
            priority_class_name: Some("system-node-critical".to_owned()),
            security_context: Some(PodSecurityContext {
                seccomp_profile: Some(SeccompProfile { type_: "RuntimeDefault".to_owned(), ..SeccompProfile::default() }),
                ..PodSecurityContext::default()
            }),
            volumes: Some(volumes(&mounts)),
            ..PodSpec::default()
        }),
        status: Some(PodStatus::default()),
    })
}

/// Returns `etcd` and its flags: first kubeadm's own, sorted by name, then the operator's, which override them.
fn command(spec: &MemberSpec, member: &MemberConfig, version: &EtcdVersion) -> Result<Vec<String>, Problem> {
    let listen = member.listen_client_urls.clone().unwrap_or_else(|| listen_client_urls(&spec.client_urls));
    let input = FlagInput { listen_client_urls: Some(&listen), ..FlagInput::of(member, version.minor) };
    let mut flags = flags::flags(spec, &input);
    // In a container etcd finds no journal to log to. For a new cluster, kubeadm leaves the cluster's state to etcd's
    // default.
    flags.retain(|(name, _)| *name != "log-outputs" && (spec.existing || *name != "initial-cluster-state"));
    flags.push(("snapshot-count", "10000".to_owned()));
    match version.minor {
        // The flag was added in 3.4.11 (CHANGELOG-3.4).
        4 if version.patch < 11 => {}
        4 | 5 => flags.push(("experimental-watch-progress-notify-interval", "5s".to_owned())),
        _ => flags.push(("watch-progress-notify-interval", "5s".to_owned())),
    }
    flags.sort();
    let extra = flags::spelled(&member.extra_args, version.minor);
    let said: Vec<_> = extra.iter().filter_map(|argument| flags::name(argument)).collect();
    flags.retain(|(name, _)| flags::is_merged(name) || !said.contains(name));
    let arguments = flags::arguments(flags, &extra)?;
    Ok(std::iter::once("etcd".to_owned()).chain(arguments).collect())
}

/// Returns the paths of the node that the pod mounts, with the volumes' names: the data directory and the folders of the
/// certificates. Each has the same path in the pod.
pub(super) fn mounts(member: &MemberConfig) -> Result<Vec<(String, String)>, Problem> {
    let mut mounts = vec![("etcd-data".to_owned(), member.data_dir.display().to_string())];
    let folders = certificate_folders::find(member)?;
    for (number, folder) in (1..).zip(&folders) {
        let name = if folders.len() == 1 { "etcd-certs".to_owned() } else { format!("{NUMBERED_VOLUME_PREFIX}{number}") };
        mounts.push((name, folder.display().to_string()));
    }
    Ok(mounts)
}

/// Returns the volumes, sorted by name as in kubeadm's manifest.
fn volumes(mounts: &[(String, String)]) -> Vec<Volume> {
    let mut volumes: Vec<_> = mounts
        .iter()
        .map(|(name, path)| Volume {
            host_path: Some(HostPathVolumeSource { path: path.clone(), type_: Some("DirectoryOrCreate".to_owned()) }),
            name: name.clone(),
            ..Volume::default()
        })
        .collect();
    volumes.sort_by(|a, b| a.name.cmp(&b.name));
    volumes
}

#[cfg(test)]
mod tests;
