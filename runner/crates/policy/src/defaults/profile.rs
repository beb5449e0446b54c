//! Applies a profile to the defaults.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use runner_config::policy;
use runner_config::profile::{AbsolutePath, Floors, PkiName, PkiNames, ProfileFile, Program};
use runner_core::policy::Gate;
use runner_tls::pki::{GivenFiles, Layout};

use super::Defaults;

impl Defaults {
    /// Applies a profile on top of these defaults.
    pub fn with_profile(mut self, file: Arc<ProfileFile>) -> Self {
        let profile = &file.profile;
        let (paths, ports, launcher, names) = (&profile.paths, &profile.ports, &profile.launcher, &profile.names);
        let set = |place: &mut PathBuf, path: &Option<AbsolutePath>| path.iter().for_each(|path| place.clone_from(&path.0));
        let set_some = |place: &mut Option<PathBuf>, path: &Option<AbsolutePath>| {
            path.iter().for_each(|path| *place = Some(path.0.clone()));
        };
        set(&mut self.pki_dir, &paths.pki);
        set(&mut self.data_dir, &paths.data);
        set(&mut self.kubeconfig, &paths.kubeconfig);
        set(&mut self.unit_dir, &launcher.unit_dir);
        set_some(&mut self.state_dir, &paths.state);
        set_some(&mut self.cache_dir, &paths.cache);
        set_some(&mut self.plugin_store, &paths.plugins);
        set_some(&mut self.manifests_dir, &paths.manifests);
        if let Some(Program(etcd)) = &paths.etcd {
            self.etcd.clone_from(etcd);
        }
        self.peer_port = ports.peer.unwrap_or(self.peer_port);
        self.client_port = ports.client.unwrap_or(self.client_port);
        if let Some(port) = ports.metrics {
            self.metrics_url = format!("http://127.0.0.1:{port}");
        }
        self.launcher = launcher.kind.or(self.launcher);
        self.node.image = launcher.image.clone().or(self.node.image);
        self.unit_name = launcher.unit_name.as_ref().map_or(self.unit_name, |name| name.0.clone());
        let mut kubernetes = self.kubernetes;
        for (name, to) in [(&names.namespace, &mut kubernetes.namespace), (&names.progress, &mut kubernetes.progress)] {
            if let Some(name) = name {
                to.clone_from(&name.0);
            }
        }
        self.kubernetes = kubernetes;
        self.lock_prefix = names.lock.as_ref().map_or(self.lock_prefix, |prefix| prefix.0.clone());
        self.pki_layout = layout(self.pki_layout, &profile.pki);
        self.pki_files = locate_certificates(&file);
        self.gate = gate(self.gate, &profile.gate, &profile.floors);
        self.timeouts = profile.timeouts.over(self.timeouts);
        self.start_elsewhere = profile.timeouts.start.map_or(self.start_elsewhere, |span| span.0);
        self.stale_learner = profile.stale_learner.map_or(self.stale_learner, |given| given.0);
        self.silent_learner = profile.silent_learner.map_or(self.silent_learner, |given| given.0);
        self.on_approval_timeout = profile.on_approval_timeout.map_or(self.on_approval_timeout, |given| given.0);
        self.apply_run_settings(&file);
        if let Some(AbsolutePath(root)) = &profile.root {
            self.move_below(root);
        }
        Self { profile: Some(file), ..self }
    }

    fn apply_run_settings(&mut self, file: &ProfileFile) {
        let root = file.profile.root.as_ref().map_or(Path::new("/"), |root| &root.0);
        let below_root = |path: &Path| root.join(path.strip_prefix("/").unwrap_or(path));
        let profile = &file.profile;
        if let Some(policy) = profile.paths.policy.as_ref().map(|path| below_root(&path.0))
            && !self.standing_policies.contains(&policy)
        {
            self.standing_policies.insert(0, policy);
        }
        self.backup = profile.backup.clone().map(|backup| policy::Backup { folder: below_root(&backup.folder), ..backup });
        self.watch = profile.watch.clone();
        self.node.etcd_args.clone_from(&profile.launcher.etcd_args);
    }

    /// Moves every path below this folder. Folders that would depend on the current user become root's.
    fn move_below(&mut self, root: &Path) {
        let below = |path: &Path| root.join(path.strip_prefix("/").unwrap_or(path));
        for path in
            [&mut self.pki_dir, &mut self.data_dir, &mut self.kubeconfig, &mut self.kubelet_config, &mut self.unit_dir]
        {
            *path = below(path);
        }
        if self.etcd.is_absolute() {
            self.etcd = below(&self.etcd);
        }
        self.manifests_dir = self.manifests_dir.as_deref().map(below);
        for (path, usual) in [
            (&mut self.state_dir, "/var/lib/runner"),
            (&mut self.plugin_store, "/var/lib/runner/plugins"),
            (&mut self.cache_dir, "/var/cache/runner"),
        ] {
            *path = Some(below(path.as_deref().unwrap_or(Path::new(usual))));
        }
    }
}

/// Returns the files of the profile's `[certificates]`, below its root.
fn locate_certificates(file: &ProfileFile) -> GivenFiles {
    let root = file.profile.root.as_ref().map_or(Path::new("/"), |root| &root.0);
    let path = |given: &Option<AbsolutePath>| Some(root.join(given.as_ref()?.0.strip_prefix("/").ok()?));
    let table = &file.profile.certificates;
    GivenFiles {
        ca: path(&table.trusted_ca_file),
        peer_ca: path(&table.peer_trusted_ca_file),
        server: path(&table.cert_file).zip(path(&table.key_file)),
        peer: path(&table.peer_cert_file).zip(path(&table.peer_key_file)),
        client: path(&table.client_cert_file).zip(path(&table.client_key_file)),
        server_ca: None,
    }
}

/// Returns the certificates' names, with those that the profile changes.
fn layout(usual: Layout, given: &PkiNames) -> Layout {
    let name = |given: &Option<PkiName>, usual: String| given.as_ref().map_or(usual, |name| name.0.clone());
    let ca = name(&given.ca, usual.ca);
    Layout {
        peer_ca: given.peer_ca.as_ref().map(|name| name.0.clone()).filter(|peer| *peer != ca && !peer.is_empty()),
        ca,
        server: name(&given.server, usual.server),
        peer: name(&given.peer, usual.peer),
        client: name(&given.client, usual.client),
        apiserver: Some(name(&given.apiserver, usual.apiserver.unwrap_or_default())).filter(|name| !name.is_empty()),
    }
}

/// Returns the gate's numbers, with those that the profile changes. A default that is looser than the profile's floor
/// moves to the floor.
fn gate(usual: Gate, given: &policy::Gate, floors: &Floors) -> Gate {
    given.over(Gate {
        max_lag: usual.max_lag.min(floors.max_lag.unwrap_or(u64::MAX)),
        stability: usual.stability.max(floors.stability.map_or(Duration::ZERO, |span| span.0)),
        ..usual
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use runner_core::terms::LauncherKind;

    fn on_top(name: &str, text: &str) -> Defaults {
        let file =
            ProfileFile::of_bytes(Path::new(name), text.as_bytes()).unwrap_or_else(|diagnostic| panic!("{diagnostic}"));
        Defaults::built_in().with_profile(Arc::new(file))
    }

    #[test]
    fn kubeadms_profile_is_what_is_built_in() {
        let kubeadm = on_top("kubeadm.toml", include_str!("../../../../profiles/kubeadm.toml"));
        assert_eq!(Defaults { profile: None, ..kubeadm }, Defaults::built_in());
    }

    #[test]
    fn every_shipped_profile_can_be_used() {
        let k3s = on_top("k3s.toml", include_str!("../../../../profiles/k3s.toml"));
        assert_eq!(k3s.launcher, Some(LauncherKind::External));
        assert_eq!((k3s.pki_layout.peer_ca.as_deref(), k3s.pki_layout.apiserver), (Some("etcd/peer-ca"), None));
        let rke2 = on_top("rke2.toml", include_str!("../../../../profiles/rke2.toml"));
        assert_eq!(rke2.launcher, Some(LauncherKind::StaticPod));
        assert_eq!(rke2.manifests_dir, Some(PathBuf::from("/var/lib/rancher/rke2/agent/pod-manifests")));
        let vm = on_top("vm.toml", include_str!("../../../../profiles/vm.toml"));
        assert_eq!((vm.launcher, vm.pki_layout.ca.as_str()), (Some(LauncherKind::Systemd), "ca"));
    }

    const HEAD: &str = "apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n";

    #[test]
    fn a_root_is_before_every_path_the_built_in_ones_too() {
        let below =
            on_top("p", &format!("{HEAD}root = \"/mnt/node\"\n[paths]\ndata = \"/srv/etcd\"\netcd = \"/bin/etcd\"\n"));
        let path = |text: &str| PathBuf::from(text);
        assert_eq!(
            (below.data_dir.clone(), below.pki_dir.clone()),
            (path("/mnt/node/srv/etcd"), path("/mnt/node/etc/kubernetes/pki"))
        );
        assert_eq!(
            (below.etcd.clone(), below.unit_dir.clone()),
            (path("/mnt/node/bin/etcd"), path("/mnt/node/etc/systemd/system"))
        );
        assert_eq!(below.state_dir().unwrap(), path("/mnt/node/var/lib/runner"));
        // A name is looked up on this machine's PATH.
        assert_eq!(on_top("p", &format!("{HEAD}root = \"/mnt/node\"\n")).etcd, path("etcd"));
    }

    #[test]
    fn a_floor_moves_a_default_that_is_looser() {
        let strict = on_top("p", &format!("{HEAD}[floors]\nmaxLag = 10\nstability = \"2s\"\n")).gate;
        assert_eq!((strict.max_lag, strict.stability), (10, Duration::from_secs(2)));
        let loose = on_top("p", &format!("{HEAD}[floors]\nmaxLag = 100\nstability = \"1ms\"\n")).gate;
        assert_eq!(loose, Gate::default());
    }
}
