//! What a kubeadm document says about this node.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use runner_config::kubeadm::{CertificateSettings, MergedUrls};
use runner_core::code::Code;
use runner_core::terms::LauncherKind;
use runner_core::text::join_for_shell;
use runner_core::{Failure, Finding};
use runner_kubeadm::DefaultAddress;
use runner_launch::{PodPatch, listen_client_urls};
use runner_tls::pki::Pki;

/// The values of a kubeadm document that have no built-in default.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FromKubeadm {
    /// The node's name, which is also the member's.
    pub name: Option<String>,
    /// The address at which the node is reached. It is unspecified if runner is to choose it, and
    /// `None` if the command line must name it.
    pub advertise_address: Option<IpAddr>,
    /// Further arguments for etcd, with their dashes.
    pub etcd_args: Vec<String>,
    /// Further variables of etcd's environment.
    pub etcd_env: BTreeMap<String, String>,
    /// Additions to the URLs on which etcd listens.
    pub merged_urls: Vec<MergedUrls>,
    /// etcd's whole environment as a pod has it, if only the kubelet knows one of the values.
    pub pod_env: Vec<serde_json::Value>,
    /// How kubeadm creates certificates.
    pub certificates: CertificateSettings,
    /// Further names for the server's certificate.
    pub server_sans: Vec<String>,
    /// Further names for the peer's certificate.
    pub peer_sans: Vec<String>,
    /// etcd's image.
    pub image: Option<String>,
    /// How long etcd may take to come up before the kubelet restarts it.
    pub startup_timeout: Option<Duration>,
    /// The folder with patches for static pods.
    pub patches: Option<PathBuf>,
    /// The taints that the node gets if it is marked as a control-plane node.
    pub taints: Option<Vec<String>>,
    /// The labels with which the kubelet will register the node.
    pub labels: BTreeMap<String, String>,
}

impl FromKubeadm {
    /// Chooses the address as kubeadm does, unless the command line or a document names one.
    pub fn choose_address(&self, given: Option<IpAddr>) -> Result<Option<DefaultAddress>, Failure> {
        let wanted = self.advertise_address.map(|own| given.unwrap_or(own));
        wanted.filter(IpAddr::is_unspecified).map(|ip| DefaultAddress::find(ip.is_ipv6())).transpose()
    }

    /// Returns these values with the additions to this member's URLs among etcd's arguments.
    pub fn merge_urls(&self, clients: &[String], peers: &[String], metrics: &str) -> Self {
        let clients = listen_client_urls(clients).join(",");
        let mut merged = self.clone();
        merged.etcd_args.extend(self.merged_urls.iter().map(|urls| urls.to_argument(&clients, &peers.join(","), metrics)));
        // runner listens, and checks the addresses, before any kubelet replaces these variables.
        let host = peers.first().map(|url| runner_core::url::host(url));
        let is_address = |it: &&serde_json::Value| {
            matches!(it["valueFrom"]["fieldRef"]["fieldPath"].as_str(), Some("status.hostIP" | "status.podIP"))
        };
        let addresses = self.pod_env.iter().filter(is_address).filter_map(|it| it["name"].as_str().zip(host));
        for (name, value) in addresses.chain(self.etcd_env.iter().map(|(name, value)| (name.as_str(), value.as_str()))) {
            for argument in merged.etcd_args.iter_mut().filter(|argument| argument.starts_with("--listen-")) {
                *argument = argument.replace(&format!("$({name})"), value);
            }
        }
        merged
    }

    /// Returns the patches for etcd's pod, in the order in which they are applied.
    pub fn read_patches(&self) -> Result<Vec<PodPatch>, Failure> {
        let mut patches = Vec::from_iter((!self.pod_env.is_empty()).then(|| PodPatch::with_environment(&self.pod_env)));
        if let Some(folder) = &self.patches {
            patches.extend(PodPatch::read_all(folder).map_err(Failure::bad_input)?);
        }
        Ok(patches)
    }

    /// Returns a warning if runner is about to create certificates that kubeadm would create
    /// differently. `existing` says whether the member joins a cluster.
    pub fn warn_if_certificates_differ(&self, pki: &Pki, existing: bool) -> Option<Finding> {
        let creates_ca = !existing && !pki.ca_cert().exists();
        let unfollowed = self.certificates.describe_unfollowed(creates_ca);
        (!unfollowed.is_empty() && (creates_ca || pki.lacks_any())).then(|| {
            Finding::warning(
                Code::KubeadmSettingIgnored,
                format!("the certificates that runner creates do not follow {}", unfollowed.join(", ")),
            )
            .with_remedy("let kubeadm create them first: runner keeps the certificates that it finds")
        })
    }

    /// Returns a warning if the documents have settings that this launcher cannot give the member.
    pub fn warn_if_unused(&self, launcher: LauncherKind) -> Option<Finding> {
        let mut unused = Vec::new();
        if launcher == LauncherKind::External {
            unused.extend((!self.etcd_args.is_empty()).then(|| join_for_shell(&self.etcd_args)));
            unused.extend(self.merged_urls.iter().map(|urls| urls.to_argument("…", "…", "…")));
            // Their values may be secrets.
            unused.extend(self.etcd_env.keys().map(|name| format!("the variable {name}")));
        }
        if launcher != LauncherKind::StaticPod {
            let from_kubelet = self.pod_env.iter().filter(|variable| variable.get("valueFrom").is_some());
            let names = from_kubelet.filter_map(|variable| variable["name"].as_str());
            unused.extend(names.map(|name| format!("the variable {name} (`valueFrom`)")));
            unused.extend(self.patches.iter().map(|folder| format!("the patches in {}", folder.display())));
        }
        (!unused.is_empty()).then(|| {
            Finding::warning(
                Code::KubeadmSettingIgnored,
                format!("--launcher {} does not apply these settings of kubeadm: {}", launcher.name(), unused.join(", ")),
            )
            .with_remedy("set them where etcd is started, or use --launcher static-pod")
        })
    }

    /// Returns the document's arguments for etcd, without those that the command line has, too: there, the command
    /// line's count.
    pub fn args_besides(&self, command_line: &[String]) -> Vec<String> {
        fn name(argument: &str) -> &str {
            argument.split('=').next().unwrap_or_default().trim_start_matches('-')
        }
        let replaced = |ours: &&String| command_line.iter().any(|theirs| name(theirs) == name(ours));
        self.etcd_args.iter().filter(|ours| !replaced(ours)).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nodes_address_takes_the_place_of_the_kubelets_variable() {
        let variable = serde_json::json!({ "name": "IP", "valueFrom": { "fieldRef": { "fieldPath": "status.hostIP" } } });
        let etcd_args = vec!["--listen-metrics-urls=http://$(IP):2381".to_owned()];
        let node = FromKubeadm { etcd_args, pod_env: vec![variable], ..FromKubeadm::default() };
        let merged = node.merge_urls(&[], &["https://10.0.0.1:2380".to_owned()], "");
        assert_eq!(merged.etcd_args, ["--listen-metrics-urls=http://10.0.0.1:2381"]);
    }
}
