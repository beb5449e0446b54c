//! Reads the manifests that start an etcd. The kubelet runs every file of its folder whose name does not begin with a dot.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::pod_volumes::find_on_node;
use k8s_openapi::api::core::v1::{Container, Pod};
use runner_core::Problem;

use super::command_line::{Command, UNKNOWN, Variables, read_command, substitute};
use super::options::{Described, read_start, read_text};
use super::running::read_process;
use super::{Launch, Starter, Unread};
use crate::static_pod::{edit, manifest};
use crate::{StaticPodConfig, StaticPodLauncher, process_table};

/// Words of which a manifest that starts a member has one.
const SIGNS_OF_A_MEMBER: [&str; 4] = ["data-dir", "ETCD_DATA_DIR", "--config-file", "ETCD_CONFIG_FILE"];

/// Returns the manifests that start an etcd, with kubeadm's first. `kubelet` says where the kubelet's files are.
pub(super) fn find_pods(kubelet: &StaticPodConfig) -> Vec<Starter> {
    let listed = StaticPodLauncher::new(kubelet.clone()).manifests_dir().and_then(|folder| list_manifests(&folder));
    let paths = match listed {
        Ok(paths) => paths,
        Err(problem) => return vec![Starter::unread("the kubelet".to_owned(), PathBuf::new(), Unread::of_other(problem))],
    };
    let describe = |path: PathBuf| {
        let starter = |unread| Starter::unread(path.display().to_string(), path.clone(), unread);
        let text = match read_text(&path) {
            Ok(text) => text,
            Err(problem) => return path.file_name()?.to_str()?.contains("etcd").then(|| starter(Unread::of_etcd(problem))),
        };
        match parse(&text, true) {
            Ok(found) => found.map(|(image, described, is_running)| {
                let pod = StaticPodConfig { image, member: described.member.clone(), ..kubelet.clone() };
                let member = Ok((Launch::Pod(pod), described));
                Starter { label: path.display().to_string(), path, member, is_running, is_off: false, hides_file: false }
            }),
            Err(problem) => Some(starter(Unread { text: Some(text), ..Unread::of_etcd(problem) })),
        }
    };
    paths.into_iter().filter_map(describe).collect()
}

/// Lists the files that the kubelet reads, with kubeadm's manifest of etcd first.
pub(crate) fn list_manifests(folder: &Path) -> Result<Vec<PathBuf>, Problem> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(|error| format!("cannot read {}: {error}", folder.display()))?,
    };
    let visible = entries.flatten().filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    let mut paths: Vec<_> = visible.map(|entry| entry.path()).filter(|path| path.is_file()).collect();
    paths.sort_by_key(|path| (!path.ends_with(manifest::FILE), path.clone()));
    Ok(paths)
}

/// Returns the image and the options with which a manifest starts etcd, or `None` if it does not, or cannot be understood.
pub(crate) fn read_manifest(text: &str) -> Option<(String, Described)> {
    parse(text, false).ok()?.map(|(image, described, _)| (image, described))
}

/// With `asks_process`, an etcd that runs on the manifest's data has the last word. Also returns whether there is one.
fn parse(text: &str, asks_process: bool) -> Result<Option<(String, Described, bool)>, Problem> {
    if !text.contains("etcd") || !SIGNS_OF_A_MEMBER.iter().any(|sign| text.contains(sign)) {
        return Ok(None);
    }
    let pod: Pod = serde_json::from_value(edit::parse(text)?).map_err(|error| format!("it is not a pod: {error}"))?;
    let pod = pod.spec.unwrap_or_default();
    for container in &pod.containers {
        let (words, mut variables) = expand(container);
        let arguments = match read_command(&words, &mut variables) {
            Command::Etcd(_, arguments) => arguments,
            Command::Script | Command::Other(_) if container.name == "etcd" => {
                return Err(format!("its container runs {}, which runner cannot look into", words[0]).into());
            }
            Command::Script | Command::Other(_) => continue,
        };
        let locate = |path: &Path| {
            find_on_node(&pod, container, path)
                .ok_or_else(|| Problem::new(format!("{} is not on a directory of the node", path.display())))
        };
        let (image, next) = (container.image.clone().unwrap_or_default(), read_start(&arguments, &variables, &locate)?);
        let pids = if asks_process { process_table::find(&next.member.data_dir, Path::new("etcd")) } else { Vec::new() };
        let running = pids.iter().filter_map(|pid| read_process(pid.as_raw_nonzero().get().unsigned_abs(), &locate)).next();
        let running = running.filter(|running| running.member.data_dir == next.member.data_dir);
        return Ok(Some((image, running.into_iter().fold(next, Described::overlay), !pids.is_empty())));
    }
    Ok(None)
}

/// Returns a container's command and variables after the kubelet has replaced each `$(NAME)`. Only the kubelet knows a `valueFrom`.
fn expand(container: &Container) -> (Vec<String>, Variables) {
    let mut variables = Variables::new();
    for variable in container.env.iter().flatten() {
        let value = if variable.value_from.is_some() { UNKNOWN } else { variable.value.as_deref().unwrap_or_default() };
        variables.insert(variable.name.clone(), substitute(value, ["$(", ")"], &variables));
    }
    // Without a command, the image's own runs. The container's name says whether that is etcd.
    let command = container.command.clone().filter(|words| !words.is_empty());
    let command = command.unwrap_or_else(|| vec![container.name.clone()]);
    let words = command.iter().chain(container.args.iter().flatten());
    (words.map(|word| substitute(word, ["$(", ")"], &variables)).collect(), variables)
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    const MANIFEST: &str = "\
apiVersion: v1
kind: Pod
spec:
  containers:
  - name: etcd
    image: etcd:3.6.5-0
    command: [etcd, --name=n1, --data-dir=/data/etcd, '--initial-advertise-peer-urls=http://$(IP):2380']
    env:
    - {name: HOST, value: 10.0.0.1}
    - {name: IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
    - {name: ETCD_ADVERTISE_CLIENT_URLS, value: 'http://$(HOST):2379'}
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, hostPath: {path: /mnt/fast}}]
";

    #[test]
    fn a_data_directory_is_named_as_the_node_sees_it() {
        let (_, Described { spec, member, .. }) = read_manifest(MANIFEST).unwrap();
        assert_eq!((spec.name.as_str(), spec.client_urls[0].as_str()), ("n1", "http://10.0.0.1:2379"));
        assert_eq!((member.data_dir.as_path(), spec.peer_urls.len()), (Path::new("/mnt/fast/etcd"), 0));

        let unmounted = parse(&MANIFEST.replace("=/data/", "=/var/"), false).unwrap_err();
        assert_eq!(unmounted.message.plain(), "/var/etcd is not on a directory of the node");
    }
}
