//! The settings of this node's kubelet: where it looks for manifests, and where it keeps the pods' logs.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::{MANIFESTS_DIR, StaticPodConfig, data_dir, refuse};
use runner_config::document::Format;
use runner_core::{Problem, user_file};

/// The folder in which a kubelet keeps pods' logs by default.
const POD_LOGS: &str = "/var/log/pods";

/// The most bytes that are read of the configuration.
const MOST: u64 = 1 << 20;

/// The parts of a `KubeletConfiguration` that runner needs. Files in the kubelet's `--config-dir` may override them,
/// and are not read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Kubelet {
    static_pod_path: Option<PathBuf>,
    pod_logs_dir: Option<PathBuf>,
}

impl Kubelet {
    /// Reads the configuration. If the file does not exist or may not be read, nothing is set: a distribution may keep
    /// it elsewhere.
    pub(super) fn read(path: &Path) -> Result<Self, Problem> {
        let text = match user_file::read_text(path, MOST) {
            Ok(text) => text,
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
                return Ok(Self::default());
            }
            Err(error) => return Err(refuse(format!("cannot read {}: {error}", path.display()), &[])),
        };
        let unreadable = |why: String| {
            let text = format!("the kubelet's configuration {} cannot be read: {why}", path.display());
            refuse(text, &["set the right file with --kubelet-config"])
        };
        let name = Path::new(path.file_name().unwrap_or_default());
        let documents = Format::new("kubelet configuration").kubernetes_yaml(name, text.as_bytes());
        match documents.map_err(|error| unreadable(error.to_string()))?.as_slice() {
            [] => Ok(Self::default()),
            [document] if document.is_object() => Self::deserialize(document).map_err(|error| unreadable(error.to_string())),
            _ => Err(unreadable("it must be one mapping".to_owned())),
        }
    }

    /// Returns the manifests folder: the given one, which must be the kubelet's if that is known; otherwise the
    /// kubelet's; otherwise kubeadm's.
    pub(super) fn manifests_dir(&self, config: &StaticPodConfig) -> Result<PathBuf, Problem> {
        let source = config.kubelet_config.display();
        match (&config.manifests_dir, &self.static_pod_path) {
            // With an empty path the kubelet runs no static pods.
            (_, Some(theirs)) if theirs.as_os_str().is_empty() => {
                let text = format!("the kubelet runs no static pods: {source} has an empty staticPodPath");
                Err(refuse(text, &["set staticPodPath in that file and restart the kubelet"]))
            }
            (Some(given), Some(theirs)) if !same(given, theirs) => {
                let text = format!("the kubelet looks for manifests in {}, not in {}", theirs.display(), given.display());
                let hint = format!("use --manifests-dir {}, as staticPodPath in {source} says", theirs.display());
                Err(refuse(text, &[&hint]))
            }
            (Some(given), _) => Ok(data_dir::resolved(given)),
            (None, Some(theirs)) => Ok(data_dir::resolved(theirs)),
            (None, None) => Ok(data_dir::resolved(Path::new(MANIFESTS_DIR))),
        }
    }

    /// Returns the folder with the pods' logs.
    pub(super) fn pod_logs(&self) -> PathBuf {
        self.pod_logs_dir.clone().unwrap_or_else(|| PathBuf::from(POD_LOGS))
    }
}

/// Whether both paths lead to the same folder, even through different links.
fn same(a: &Path, b: &Path) -> bool {
    match (a.canonicalize(), b.canonicalize()) {
        (Ok(a), Ok(b)) => a == b,
        _ => data_dir::normal(a) == data_dir::normal(b),
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    fn asked(text: &str, given: Option<&str>) -> Result<(PathBuf, PathBuf), String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.yaml");
        std::fs::write(&path, text).unwrap();
        let config = StaticPodConfig {
            manifests_dir: given.map(PathBuf::from),
            kubelet_config: path.clone(),
            ..StaticPodConfig::default()
        };
        let named = |error: Problem| error.message.plain().replace(path.to_str().unwrap(), "FILE");
        let kubelet = Kubelet::read(&path).map_err(named)?;
        Ok((kubelet.manifests_dir(&config).map_err(named)?, kubelet.pod_logs()))
    }

    const THEIRS: &str = "kind: KubeletConfiguration\nstaticPodPath: /etc/theirs\nclusterDNS: [10.96.0.10]\n";

    #[test]
    fn the_folder_is_the_kubelets() {
        assert_eq!(asked(THEIRS, None).unwrap().0, Path::new("/etc/theirs"));
        assert_eq!(asked(THEIRS, Some("/etc/theirs/")).unwrap().0, Path::new("/etc/theirs"));
        assert_eq!(asked("kind: KubeletConfiguration\n", None).unwrap().0, Path::new(MANIFESTS_DIR));
        assert_eq!(asked("", Some("/etc/ours")).unwrap(), ("/etc/ours".into(), POD_LOGS.into()));
        assert_eq!(asked("podLogsDir: /logs\n", None).unwrap().1, Path::new("/logs"));
    }

    #[test]
    fn a_folder_that_the_kubelet_does_not_watch_is_refused() {
        let refused = |text: &str, given| asked(text, given).unwrap_err();
        assert_eq!(refused(THEIRS, Some("/etc/ours")), "the kubelet looks for manifests in /etc/theirs, not in /etc/ours");
        assert_eq!(
            refused("staticPodPath: \"\"\n", None),
            "the kubelet runs no static pods: FILE has an empty staticPodPath"
        );
        assert!(refused("staticPodPath: [\n", None).starts_with("the kubelet's configuration FILE cannot be read"));
        assert_eq!(Kubelet::read(Path::new("/no/such/file")), Ok(Kubelet::default()));
    }
}
