//! Lists the active defaults as text.

use std::path::Path;
use std::time::Duration;

use runner_config::policy::Watch;
use runner_core::Failure;
use runner_core::terms::LauncherKind;
use runner_tls::pki::Pki;

use super::Defaults;
use crate::paths::absolute;

impl Defaults {
    /// Returns every value as text, with its key in a profile.
    ///
    /// # Errors
    ///
    /// Fails if a folder depends on the home folder and the user has none.
    pub fn values(&self) -> Result<Vec<(String, String)>, Failure> {
        let path = |path: &Path| path.display().to_string();
        let none = || "none".to_owned();
        let time = |time: Duration| humantime::format_duration(time).to_string();
        let certificate = |name: &str| path(&absolute(self.pki_dir.join(format!("{name}.crt"))));
        let pki = &self.pki_layout;
        let files = Pki::with_layout(absolute(self.pki_dir.clone()), pki.clone()).with_files(self.pki_files.clone());
        let client = files.client_tls().cert.filter(|_| self.pki_files.client.is_some() || self.pki_files.server.is_some());
        let kubelet = || format!("staticPodPath of {}", self.kubelet_config.display());
        let mut timeouts = self.timeouts;
        if self.launcher == Some(LauncherKind::External) {
            timeouts.start = self.start_elsewhere;
        }
        let timeouts = timeouts.named().map(|(name, timeout)| (format!("timeouts.{name}"), time(timeout)));
        let before = [
            ("paths.pki", path(&self.pki_dir)),
            ("paths.data", path(&self.data_dir)),
            ("paths.state", path(&self.state_dir()?)),
            ("paths.cache", self.plugin_cache().map_or_else(|| "none".to_owned(), |p| path(&p))),
            ("paths.plugins", path(&self.plugin_store()?)),
            ("paths.manifests", self.manifests_dir.as_deref().map_or_else(kubelet, path)),
            ("paths.kubeconfig", path(&self.kubeconfig)),
            ("paths.etcd", path(&self.etcd)),
            ("paths.policy", self.standing_policies.first().map_or_else(none, |file| path(file))),
            ("ports.peer", self.peer_port.to_string()),
            ("ports.client", self.client_port.to_string()),
            ("ports.metrics", self.metrics_url.clone()),
            ("launcher.kind", self.describe_launcher().to_owned()),
            ("launcher.image", self.node.image.clone().unwrap_or_else(|| "none".to_owned())),
            ("launcher.unitName", self.unit_name.clone()),
            ("launcher.unitDir", path(&self.unit_dir)),
            ("launcher.etcdArgs", if self.node.etcd_args.is_empty() { none() } else { self.node.etcd_args.join(" ") }),
            ("pki.ca", path(&files.ca_cert())),
            ("pki.peerCa", path(&files.peer_ca_cert().unwrap_or_else(|| files.ca_cert()))),
            ("pki.server", path(&files.server().0)),
            ("pki.peer", path(&files.peer().0)),
            ("pki.client", client.as_deref().map_or_else(|| certificate(&pki.client), path)),
            ("pki.apiserver", pki.apiserver.as_deref().map_or_else(|| "none".to_owned(), certificate)),
            ("gate.maxLag", self.gate.max_lag.to_string()),
            ("gate.stability", time(self.gate.stability)),
            ("gate.interval", time(self.gate.interval)),
        ];
        let after = [
            ("staleLearner", format!("{:?}", self.stale_learner)),
            ("silentLearner", format!("{:?}", self.silent_learner)),
            ("onApprovalTimeout", format!("{:?}", self.on_approval_timeout)),
            ("names.namespace", self.kubernetes.namespace.clone()),
            ("names.progress", self.kubernetes.progress.clone()),
            ("names.lock", self.lock_prefix.clone()),
            ("programName", self.get_program_name().to_owned()),
            ("backup", self.backup.as_ref().map_or_else(none, |backup| serde_json::json!(backup).to_string())),
            ("watch", if self.watch == Watch::default() { none() } else { serde_json::json!(self.watch).to_string() }),
        ];
        let named = |(key, value): (&str, String)| (key.to_owned(), value);
        Ok(before.into_iter().map(named).chain(timeouts).chain(after.into_iter().map(named)).collect())
    }
}
