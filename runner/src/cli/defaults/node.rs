//! What a kubeadm document says about this node.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::kubeadm::shell;
use crate::pipeline::{Finding, Severity};
use crate::terms::LauncherKind;

/// The values of a kubeadm document that have no built-in default.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::cli) struct FromKubeadm {
    /// The node's name, which is also the member's.
    pub(in crate::cli) name: Option<String>,
    /// The address at which the node is reached.
    pub(in crate::cli) advertise_address: Option<IpAddr>,
    /// Further arguments for etcd, with their dashes.
    pub(in crate::cli) etcd_args: Vec<String>,
    /// Further variables of etcd's environment.
    pub(in crate::cli) etcd_env: BTreeMap<String, String>,
    /// Further names for the server's certificate.
    pub(in crate::cli) server_sans: Vec<String>,
    /// Further names for the peer's certificate.
    pub(in crate::cli) peer_sans: Vec<String>,
    /// etcd's image.
    pub(in crate::cli) image: Option<String>,
    /// How long etcd may take to come up before the kubelet restarts it.
    pub(in crate::cli) startup_timeout: Option<Duration>,
    /// The folder with patches for static pods.
    pub(in crate::cli) patches: Option<PathBuf>,
    /// The taints that the node gets if it is marked as a control-plane node.
    pub(in crate::cli) taints: Option<Vec<String>>,
}

impl FromKubeadm {
    /// Returns a warning if the documents have settings that this launcher cannot give the member.
    pub(in crate::cli) fn warn_if_unused(&self, launcher: LauncherKind) -> Option<Finding> {
        let mut unused = Vec::new();
        if launcher == LauncherKind::External {
            unused.extend((!self.etcd_args.is_empty()).then(|| shell(&self.etcd_args)));
            // Their values may be secrets.
            unused.extend(self.etcd_env.keys().map(|name| format!("the variable {name}")));
        }
        if launcher != LauncherKind::StaticPod {
            unused.extend(self.patches.iter().map(|folder| format!("the patches in {}", folder.display())));
        }
        (!unused.is_empty()).then(|| Finding {
            severity: Severity::Warning,
            code: "kubeadm-setting-ignored".to_owned(),
            message: format!(
                "--launcher {} does not apply these settings of kubeadm: {}",
                launcher.name(),
                unused.join(", ")
            ),
            remedy: Some("set them where etcd is started, or use --launcher static-pod".to_owned()),
            member: None,
        })
    }

    /// Returns the document's arguments for etcd, without those that the command line has, too: there, the command
    /// line's count.
    pub(in crate::cli) fn args_besides(&self, command_line: &[String]) -> Vec<String> {
        fn name(argument: &str) -> &str {
            argument.split('=').next().unwrap_or_default().trim_start_matches('-')
        }
        let replaced = |ours: &&String| command_line.iter().any(|theirs| name(theirs) == name(ours));
        self.etcd_args.iter().filter(|ours| !replaced(ours)).cloned().collect()
    }
}
