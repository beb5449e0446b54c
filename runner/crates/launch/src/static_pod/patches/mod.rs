//! Applies kubeadm's patches to etcd's pod, as kubeadm does (`cmd/kubeadm/app/util/patches`): files of one folder, each
//! named after its target, `etcd0+merge.yaml` for example.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, Pod};
use runner_core::message::Message;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{flags, refuse};
use runner_config::document::{Format, MAX_SIZE};
use runner_core::{Problem, message, user_file};

mod arguments;
mod mounts;
mod strategic;

/// How a file's content is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// A strategic merge patch.
    Strategic,
    /// A merge patch (RFC 7396).
    Merge,
    /// A list of operations (RFC 6902).
    Operations,
}

/// A patch for etcd's static pod. Its text is kept, because the file may be gone when a run is continued.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodPatch {
    /// The file, whose name says how the text is applied.
    pub file: PathBuf,
    /// Its text.
    pub text: String,
}

impl PodPatch {
    /// Creates a patch that gives etcd exactly these variables, each written as in a pod.
    pub fn with_environment(variables: &[Value]) -> Self {
        let operations = serde_json::json!([{ "op": "add", "path": "/spec/containers/0/env", "value": variables }]);
        Self { file: PathBuf::from("etcd.local.extraEnvs/etcd+json.json"), text: operations.to_string() }
    }

    /// Reads the patches for etcd in this folder, in the order in which they are applied.
    ///
    /// # Errors
    /// Fails if the folder or a file cannot be read.
    pub fn read_all(folder: &Path) -> Result<Vec<Self>, Problem> {
        let unreadable = |e: io::Error| refuse(format!("cannot read the patches in {}: {e}", folder.display()), &[]);
        let of_etcd = |file: &PathBuf| kind(&name(file)).is_some();
        let read = |file: PathBuf| match user_file::read_text(&file, MAX_SIZE) {
            Ok(text) => Ok(Self { file, text }),
            Err(error) => Err(io::Error::other(format!("{}: {error}", name(&file)))),
        };
        files(folder)
            .map_err(unreadable)?
            .into_iter()
            .filter(of_etcd)
            .map(read)
            .collect::<io::Result<_>>()
            .map_err(unreadable)
    }
}

fn name(file: &Path) -> String {
    file.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Applies the patches to etcd's pod.
///
/// # Errors
/// Names the first one that cannot be applied, or what the patches must leave to runner.
pub(super) fn apply(pod: &Pod, patches: &[PodPatch]) -> Result<Pod, Problem> {
    let Some(folder) = patches.last().and_then(|patch| patch.file.parent()) else { return Ok(pod.clone()) };
    let mut patched = serde_json::to_value(pod).map_err(|e| refuse(format!("the pod cannot be patched: {e}"), &[]))?;
    for PodPatch { file, text } in patches.iter().filter(|patch| !patch.text.is_empty()) {
        let failed =
            |why: String| refuse(format!("the patch {} cannot be applied to etcd's pod: {why}", file.display()), &[]);
        let Some(kind) = kind(&name(file)) else { continue };
        let kind = kind.map_err(|why| failed(why.to_owned()))?;
        let documents = Format::new("patch").kubernetes_yaml(name(file).as_ref(), text.as_bytes());
        for document in documents.map_err(|e| Problem { message: failed(e.to_string()).message, hints: e.hints })? {
            one(&mut patched, kind, document).map_err(failed)?;
        }
    }
    let invalid = |e: serde_json::Error| refuse(format!("the patches in {} leave no valid pod: {e}", folder.display()), &[]);
    let mut patched = serde_json::from_value(patched).map_err(invalid)?;
    keep_member(pod, &mut patched)
        .map_err(|(what, hint)| refuse(message!("the patches in {} {}", folder.display(), what), &[hint]))?;
    Ok(patched)
}

/// Returns the files below the folder, sorted by name in each folder.
fn files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    let mut all = Vec::new();
    for entry in entries {
        match entry.file_type()?.is_dir() {
            true => all.extend(files(&entry.path())?),
            false => all.push(entry.path()),
        }
    }
    Ok(all)
}

/// Reads how a file is applied from its name, as `parseFilename` does. Returns `None` for a file that is not for etcd.
fn kind(name: &str) -> Option<Result<Kind, &'static str>> {
    let rest = name.strip_prefix("etcd").filter(|rest| rest.ends_with(".json") || rest.ends_with(".yaml"))?;
    let Some(kind) = rest[rest.find(['.', '+'])?..].strip_prefix('+') else { return Some(Ok(Kind::Strategic)) };
    let known = [("json", Kind::Operations), ("merge", Kind::Merge), ("strategic", Kind::Strategic)];
    let found = known.into_iter().find(|(word, _)| kind.starts_with(word));
    Some(found.map(|(_, kind)| kind).ok_or("after `+` its name says none of json, merge and strategic"))
}

fn one(pod: &mut Value, kind: Kind, patch: Value) -> Result<(), String> {
    match kind {
        Kind::Strategic => *pod = strategic::merge(pod.take(), patch)?,
        Kind::Merge => json_patch::merge(pod, &patch),
        Kind::Operations => {
            let operations: json_patch::Patch = serde_json::from_value(patch).map_err(|e| e.to_string())?;
            json_patch::patch(pod, &operations).map_err(|e| e.to_string())?;
        }
    }
    Ok(())
}

/// Checks that the pod is still the same member's. Returns what the patches do wrong, and the way to do it. Further flags
/// are allowed, and get the values that runner needs besides.
fn keep_member(before: &Pod, after: &mut Pod) -> Result<(), (Message, &'static str)> {
    const OMIT: &str = "omit that from the patch: `kubeadm reset` and runner know etcd by it";
    const ARGS: &str = "use `etcd.local.extraArgs` in kubeadm's document";
    let etcd = |pod: &Pod| -> Option<Container> {
        pod.spec.as_ref()?.containers.iter().find(|container| container.name == "etcd").cloned()
    };
    let (Some(old), Some(new)) = (etcd(before), etcd(after)) else {
        return Err(("remove the container etcd".into(), OMIT));
    };
    let named = |pod: &Pod| (pod.metadata.name.clone(), pod.metadata.namespace.clone());
    let network = |pod: &Pod| pod.spec.as_ref().and_then(|spec| spec.host_network);
    if named(before) != named(after) || network(before) != network(after) {
        return Err(("change the pod's name or network".into(), OMIT));
    }
    if !mounts::are_kept((before, &old), (after, &new)) {
        return Err((
            "change the volume of etcd's data or certificates".into(),
            "use `etcd.local.dataDir` and `certificatesDir` in kubeadm's documents",
        ));
    }
    let given: Vec<String> = new.command.into_iter().chain(new.args).flatten().collect();
    let settled = arguments::settle(&old.command.unwrap_or_default(), given.clone()).map_err(|what| (what, ARGS))?;
    let mut containers = after.spec.iter_mut().flat_map(|spec| &mut spec.containers);
    if let Some(etcd) = containers.find(|container| container.name == "etcd").filter(|_| settled != given) {
        (etcd.command, etcd.args) = (Some(settled), None);
    }
    let variables = new.env.into_iter().flatten().map(|variable| (variable.name, variable.value.unwrap_or_default()));
    flags::environment(&variables.collect()).map_err(|problem| (message!("cannot be used: {}", problem.message), ARGS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_files_name_says_what_it_is_for() {
        for (name, expected) in [
            ("etcd.yaml", Some(Ok(Kind::Strategic))),
            ("etcd0+merge.json", Some(Ok(Kind::Merge))),
            ("etcd-memory+json.yaml", Some(Ok(Kind::Operations))),
            ("etcd+strategic.yaml", Some(Ok(Kind::Strategic))),
            ("kube-apiserver.yaml", None),
            ("etcd.yml", None),
            ("notes-on-etcd.yaml", None),
        ] {
            assert_eq!(kind(name), expected, "{name}");
        }
        assert!(kind("etcd+.yaml").unwrap().is_err());
        assert!(kind("etcd+yaml.yaml").unwrap().is_err());
    }
}
