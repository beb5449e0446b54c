//! What kubeadm's manifests on this node say.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use runner_config::document::MAX_SIZE;
use runner_core::code::Code;
use runner_core::{Finding, user_file};
use runner_kubernetes::static_pods::{API_SERVER, ETCD, StaticPod};

const DEFAULT_API_PORT: u16 = 6443;

/// How the names of the API server's flags end if their value is a file that the server reads.
const INPUT_SUFFIXES: [&str; 7] = ["file", "config", "-certificate", "-authority", "-key", "-cert", "-keyfile"];

/// The only output among those flags.
const LOG_FLAG: &str = "log-file";

/// The static pods that this node has manifests for.
pub struct OwnManifests {
    pub(super) pods: Vec<StaticPod>,
}

/// A file that the API server needs, and that this node lacks.
pub struct MissingFile {
    pub flag: String,
    pub path: PathBuf,
}

impl OwnManifests {
    /// Reads the manifests in this directory. Like the kubelet, it skips hidden files and files that hold no pod.
    pub fn read(directory: &Path) -> Self {
        let mut pods = Vec::new();
        for entry in directory.read_dir().into_iter().flatten().flatten() {
            if !entry.file_name().to_string_lossy().starts_with('.')
                && let Ok(text) = user_file::read_text(&entry.path(), MAX_SIZE)
            {
                pods.extend(StaticPod::parse(&text));
            }
        }
        Self { pods }
    }

    pub fn find_api_server(&self) -> Option<&StaticPod> {
        self.pods.iter().find(|pod| pod.name == API_SERVER)
    }

    pub fn has_etcd(&self) -> bool {
        self.pods.iter().any(|pod| pod.name == ETCD)
    }

    /// Returns the address at which this node's API server listens.
    pub(super) fn find_api_address(&self) -> Option<SocketAddr> {
        let server = self.find_api_server()?;
        let read = |flag: &str| server.flags.get(flag)?.parse::<IpAddr>().ok().filter(|address| !address.is_unspecified());
        Some(SocketAddr::new(read("bind-address").or_else(|| read("advertise-address"))?, read_api_port(server)))
    }

    /// Lists the API server's input files that this node lacks. A file of the image cannot be seen, and is skipped.
    pub fn list_missing_files(&self) -> Vec<MissingFile> {
        let Some(server) = self.find_api_server() else { return Vec::new() };
        let mut missing = Vec::new();
        for (flag, value) in &server.flags {
            if flag == LOG_FLAG || !INPUT_SUFFIXES.iter().any(|suffix| flag.ends_with(suffix)) {
                continue;
            }
            // `--tls-sni-cert-key` has host names after a colon.
            let paths = value.split([',', ':']).filter_map(|path| server.locate_on_node(Path::new(path)));
            for path in paths {
                // For a missing volume, the kubelet creates an empty file or a directory.
                if !path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0) {
                    missing.push(MissingFile { flag: flag.clone(), path });
                }
            }
        }
        missing
    }

    /// Warns of each path that a static pod mounts and this node lacks. A copied manifest may name a file that only the first node has.
    pub fn warn_of_missing_paths(&self) -> Vec<Finding> {
        let mut warnings = Vec::new();
        for pod in &self.pods {
            for path in pod.needed_paths.iter().filter(|path| !path.exists()) {
                let message = format!("the static pod {} mounts {}, which this node lacks", pod.name, path.display());
                let remedy = match path.ends_with("super-admin.conf") {
                    true => "only the first node has that file: write admin.conf in the pod's manifest",
                    false => "copy it to this node, or correct the pod's manifest",
                };
                warnings.push(Finding::warning(Code::StaticPodPathMissing, message).with_remedy(remedy));
            }
        }
        warnings
    }
}

/// Says which files are missing, or returns `None` if none is.
pub fn describe_missing_files(files: &[MissingFile]) -> Option<String> {
    let names: Vec<_> = files.iter().map(|file| format!("{} (--{})", file.path.display(), file.flag)).collect();
    (!names.is_empty()).then(|| format!("this node lacks a file that its API server needs: {}", names.join(", ")))
}

pub(super) fn read_api_port(server: &StaticPod) -> u16 {
    server.flags.get("secure-port").and_then(|port| port.parse().ok()).unwrap_or(DEFAULT_API_PORT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_host_path_counts_unless_the_kubelet_creates_it() {
        let node = tempfile::tempdir().unwrap();
        for (source, is_missing) in [
            ("path: NODE/super-admin.conf", true),
            ("path: NODE/absent, type: File", true),
            ("path: NODE/absent, type: DirectoryOrCreate", false),
            ("path: NODE", false),
        ] {
            let source = source.replace("NODE", node.path().to_str().unwrap());
            let manifest = format!(
                "metadata: {{name: kube-vip}}\nspec: {{containers: [], volumes: [{{name: k, hostPath: {{{source}}}}}]}}"
            );
            std::fs::write(node.path().join("kube-vip.yaml"), manifest).unwrap();
            assert_eq!(OwnManifests::read(node.path()).warn_of_missing_paths().len(), usize::from(is_missing), "{source}");
        }
    }

    #[test]
    fn only_missing_or_empty_inputs_count() {
        let node = tempfile::tempdir().unwrap();
        let manifest = format!(
            "metadata: {{name: kube-apiserver}}
spec:
  containers:
  - name: kube-apiserver
    command: [kube-apiserver, --client-ca-file=/k/ca, --encryption-provider-config=/k/absent, --audit-policy-file=/k/empty,
      --audit-log-path=/k/log, --log-file=/k/log, --oidc-ca-file=/in/the/image, --cert-dir=/k/certs]
    volumeMounts: [{{name: k, mountPath: /k}}]
  volumes: [{{name: k, hostPath: {{path: {}}}}}]
",
            node.path().display()
        );
        for (name, text) in [("kube-apiserver.yaml", manifest.as_str()), ("ca", "text"), ("empty", "")] {
            std::fs::write(node.path().join(name), text).unwrap();
        }
        let missing = OwnManifests::read(node.path()).list_missing_files();
        assert_eq!(
            Vec::from_iter(missing.iter().map(|file| &file.flag)),
            ["audit-policy-file", "encryption-provider-config"]
        );
    }
}
