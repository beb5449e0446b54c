//! Reads a member's settings from a manifest, for a node that kubeadm has set up without runner.

use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};

use super::edit;
use crate::etcd_options::describe_member;
use crate::{StaticPodConfig, StaticPodLauncher, flags};
use runner_core::Problem;
use runner_core::pipeline::MemberSpec;

/// Returns the member that the kubelet's etcd manifest starts, or `None` if there is no manifest.
/// `base` says where the kubelet's files are.
pub fn describe_pod(base: StaticPodConfig) -> Result<Option<(MemberSpec, StaticPodConfig)>, Problem> {
    let Some(file) = StaticPodLauncher::new(base.clone()).read_manifest()? else { return Ok(None) };
    let unusable = |problem: Problem| Problem::new(format!("cannot use {}: {}", file.path.display(), problem.message));
    parse(&file.text, base).map(Some).map_err(unusable)
}

/// Returns the pod's settings with the folders that its manifest has now: an operator may have moved the data.
pub fn follow_manifest(mut config: StaticPodConfig) -> StaticPodConfig {
    let Ok(Some((_, now))) = describe_pod(config.clone()) else { return config };
    if now.member.wal_dir() != config.member.wal_dir() {
        let wal_dir = now.member.wal_dir().unwrap_or_default();
        config.member.extra_args.push(format!("--wal-dir={}", wal_dir.display()));
    }
    config.member.data_dir = now.member.data_dir;
    config
}

pub(crate) fn parse(text: &str, base: StaticPodConfig) -> Result<(MemberSpec, StaticPodConfig), Problem> {
    let pod: Pod = serde_json::from_value(edit::parse(text)?).map_err(|error| format!("it is not a pod: {error}"))?;
    let pod = pod.spec.unwrap_or_default();
    let etcd = pod.containers.iter().find(|container| container.name == "etcd").ok_or("it has no container `etcd`")?;
    let words: Vec<String> = etcd.command.iter().chain(&etcd.args).flatten().cloned().collect();
    let read = |flag: &str| {
        let variable = etcd.env.iter().flatten().rfind(|variable| variable.name == flags::variable(flag));
        flags::last(&words, flag).map(str::to_owned).or_else(|| variable?.value.clone())
    };
    let locate = |path: &Path| {
        find_on_node(&pod, etcd, path)
            .ok_or_else(|| Problem::new(format!("{} is not on a folder of the node", path.display())))
    };
    let (spec, member) = describe_member(&read, &locate)?;
    Ok((spec, StaticPodConfig { image: etcd.image.clone().unwrap_or_default(), member, ..base }))
}

/// Returns where a path of the container is on the node.
fn find_on_node(pod: &PodSpec, container: &Container, path: &Path) -> Option<PathBuf> {
    let mounts = container.volume_mounts.iter().flatten().filter(|mount| path.starts_with(&mount.mount_path));
    let mount = mounts.max_by_key(|mount| mount.mount_path.len())?;
    let volume = pod.volumes.iter().flatten().find(|volume| volume.name == mount.name)?;
    let folder = Path::new(&volume.host_path.as_ref()?.path).join(mount.sub_path.as_deref().unwrap_or_default());
    Some(folder.join(path.strip_prefix(&mount.mount_path).ok()?).components().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = "\
apiVersion: v1
kind: Pod
spec:
  containers:
  - name: etcd
    image: etcd:3.6.5-0
    command: [etcd, --name=n1, --data-dir=/data/etcd, '--initial-advertise-peer-urls=http://10.0.0.1:2380']
    env: [{name: ETCD_ADVERTISE_CLIENT_URLS, value: 'http://10.0.0.1:2379'}]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, hostPath: {path: /mnt/fast}}]
";

    #[test]
    fn a_data_directory_is_named_as_the_node_sees_it() {
        let (spec, config) = parse(MANIFEST, StaticPodConfig::default()).unwrap();
        assert_eq!((spec.name.as_str(), spec.client_urls[0].as_str()), ("n1", "http://10.0.0.1:2379"));
        assert_eq!(config.member.data_dir, Path::new("/mnt/fast/etcd"));

        let unmounted = parse(&MANIFEST.replace("=/data/", "=/var/"), StaticPodConfig::default()).unwrap_err();
        assert_eq!(unmounted.message, "/var/etcd is not on a folder of the node");
    }
}
