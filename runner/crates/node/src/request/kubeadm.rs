//! Applies what kubeadm's own documents say about this node to the defaults.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use runner_config::kubeadm::{DocumentNotice, Documents, NodeDocument, NodeFile, NodeKind};
use runner_core::message::Message;
use runner_core::{Failure, message, runner};
use runner_kubeadm::config_map;
use runner_kubeadm::config_map::CONFIG_MAP;
use runner_kubernetes::Api;
use runner_launch::etcd_file_hint;
use runner_policy::defaults::Defaults;
use runner_policy::defaults::documents::layered;
use runner_policy::paths::absolute;

use crate::host::Host;

/// What a command says about kubeadm's configuration.
#[derive(Clone, Debug, Default)]
pub struct KubeadmRequest {
    pub config: Option<PathBuf>,
    pub lenient_config: bool,
    pub kubeadm_defaults: bool,
    pub patches: Option<PathBuf>,
    /// The notices that were printed. A command may read the same documents twice.
    pub told: Arc<Mutex<Vec<DocumentNotice>>>,
}

impl KubeadmRequest {
    /// Whether the command line says that this is a kubeadm node.
    pub fn is_given(&self) -> bool {
        self.config.is_some() || self.kubeadm_defaults
    }

    /// Reads the documents of `--config`, if given. Refuses a document that is for another command: `kind` says whether
    /// this node begins a cluster or joins one.
    pub fn read_file(&self, kind: NodeKind) -> Result<Option<NodeFile>, Failure> {
        let Some(file) = &self.config else { return Ok(None) };
        let read = NodeFile::read(&absolute(file.clone()), kind, self.lenient_config).map_err(|diagnostic| {
            let mut failure = Failure::bad_input(diagnostic);
            failure.hints.extend(etcd_file_hint(file).map(Message::from));
            failure
        })?;
        if let Some(node) = &read.documents.node {
            fits(node, kind, &read.documents.path)?;
        }
        Ok(Some(read))
    }

    /// Returns these defaults with the documents applied.
    ///
    /// With an `api`, the cluster's own ClusterConfiguration replaces the file's, as in `kubeadm
    /// join`. It is then also used without a file.
    pub async fn on_top_of(
        &self,
        defaults: &Defaults,
        kind: NodeKind,
        api: Option<&Api>,
        host: &dyn Host,
    ) -> Result<Defaults, Failure> {
        let mut defaults = defaults.clone();
        defaults.node.patches = self.patches.clone().map(absolute);
        // A bare `runner init` must not found a cluster at an address that nobody has chosen.
        if kind == NodeKind::Join || self.is_given() {
            defaults.node.advertise_address.get_or_insert(Ipv4Addr::UNSPECIFIED.into());
        }
        let mut documents = match self.read_file(kind)? {
            Some(file) => {
                defaults.node.labels = file.labels;
                file.documents
            }
            None if api.is_none() && !self.kubeadm_defaults => return Ok(defaults),
            None => no_documents(),
        };
        if kind == NodeKind::Join {
            let warning = use_config_map(&mut documents, api).await?;
            documents.notices.extend(warning.map(|text| DocumentNotice { text, hints: Vec::new() }));
        }

        let mut told = self.told.lock();
        for notice in documents.notices.iter().filter(|notice| !told.contains(notice)) {
            host.warn(notice.to_string());
            notice.hints.iter().for_each(|hint| host.say(&message!("hint: {}", hint)));
        }
        told.clone_from(&documents.notices);
        Ok(layered(&defaults, &documents))
    }
}

/// Returns the documents of a node without `--config`.
pub fn no_documents() -> Documents {
    Documents { path: "the command line".into(), node: None, cluster: None, notices: Vec::new() }
}

/// Puts the cluster's own ClusterConfiguration into the documents. Returns a warning if there is
/// none, or if the file's differs.
async fn use_config_map(documents: &mut Documents, api: Option<&Api>) -> Result<Option<String>, Failure> {
    let file = documents.path.display();
    let Some(api) = api else {
        return Ok(documents.cluster.is_none().then(|| {
            format!(
                "{file} has no ClusterConfiguration, and the cluster's own could not be read: no \
                 kubeconfig was found, or --kubernetes off was given; the command line and the \
                 defaults are used instead"
            )
        }));
    };
    let Some((cluster, notices)) = config_map::read(api).await? else {
        let source = if documents.cluster.is_some() { file.to_string() } else { "the defaults".to_owned() };
        return Ok(Some(format!(
            "the cluster has no ClusterConfiguration in a {CONFIG_MAP}; the command line and \
             {source} are used instead"
        )));
    };

    let keys = documents.cluster.as_ref().map(|own| own.differing_keys(Some(&cluster))).unwrap_or_default();
    documents.cluster = Some(cluster);
    documents.notices.extend(notices);
    Ok((!keys.is_empty()).then(|| {
        format!(
            "the ClusterConfiguration in {file} is ignored, as by `kubeadm join`: the \
             {CONFIG_MAP} is used, which differs in {}",
            keys.join(", ")
        )
    }))
}

/// Refuses a document that is for another node or another command.
fn fits(node: &NodeDocument, kind: NodeKind, path: &Path) -> Result<(), Failure> {
    let location = format!("{}:{}:{}", path.display(), node.location.line, node.location.column);
    match (node.kind, kind) {
        (NodeKind::Init, NodeKind::Join) => {
            return Err(Failure::bad_input(format!(
                "{location}: an InitConfiguration starts a new cluster, but this node joins an existing one"
            ))
            .hint(message!(
                "write a JoinConfiguration with `controlPlane`; only to start a new cluster, use {}",
                runner!(Init)
            )));
        }
        (NodeKind::Join, NodeKind::Init) => {
            return Err(Failure::bad_input(format!(
                "{location}: a JoinConfiguration joins an existing cluster, but this node starts a new one"
            ))
            .hint(message!("write an InitConfiguration, or join with {}", runner!(Join))));
        }
        _ => {}
    }
    match node.is_a_worker(path).or_else(|| node.asks_for_a_dry_run(path)) {
        Some(diagnostic) => Err(Failure::bad_input(diagnostic)),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::*;

    const FILE: &str = "\
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
nodeRegistration: {name: cp-2}
controlPlane: {localAPIEndpoint: {advertiseAddress: fd00::2}}
timeouts: {etcdAPICall: 5m, controlPlaneComponentHealthCheck: 6m}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
certificatesDir: /srv/pki
etcd:
  local:
    dataDir: /srv/etcd
    imageTag: 3.6.5-0
    extraArgs: [{name: quota-backend-bytes, value: '1'}, {name: log-level, value: debug}]
    extraEnvs: [{name: A, value: b}]
    serverCertSANs: [etcd.example.org]
    peerCertSANs: [10.0.0.100]
";

    fn documents(text: &str) -> Documents {
        Documents::of_bytes(Path::new("k.yaml"), text.as_bytes(), NodeKind::Join).unwrap()
    }

    #[test]
    fn the_document_is_over_the_defaults() {
        let all = layered(&Defaults::built_in(), &documents(FILE));
        assert_eq!((all.node.name.as_deref(), all.node.advertise_address), (Some("cp-2"), "fd00::2".parse().ok()));
        assert_eq!((all.pki_dir, all.data_dir), (PathBuf::from("/srv/pki"), PathBuf::from("/srv/etcd")));
        let minutes = |minutes: u64| Duration::from_secs(60 * minutes);
        assert_eq!((all.timeouts.add, all.timeouts.promote), (minutes(5), minutes(5)));
        assert_eq!(all.timeouts.verify, Defaults::built_in().timeouts.verify);
        assert_eq!(all.node.startup_timeout, Some(minutes(6)));
        assert_eq!(all.node.image.as_deref(), Some("registry.k8s.io/etcd:3.6.5-0"));
        assert_eq!((all.node.server_sans, all.node.peer_sans), (vec!["etcd.example.org".into()], vec!["10.0.0.100".into()]));
        assert_eq!(all.node.etcd_env, BTreeMap::from([("A".to_owned(), "b".to_owned())]));
    }

    #[test]
    fn what_a_document_does_not_say_is_as_it_was() {
        let nothing = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nimageRepository: r.example\n";
        assert_eq!(layered(&Defaults::built_in(), &documents(nothing)), Defaults::built_in());
    }

    #[test]
    fn an_argument_of_the_command_line_is_in_the_place_of_the_document_s() {
        let node = layered(&Defaults::built_in(), &documents(FILE)).node;
        let given = ["--quota-backend-bytes=2".to_owned()];
        assert_eq!(node.args_besides(&given), ["--log-level=debug"]);
        assert_eq!(node.args_besides(&[]), ["--quota-backend-bytes=1", "--log-level=debug"]);
    }

    #[test]
    fn a_document_for_another_command_is_refused() {
        let said =
            |text: &str, kind| fits(&documents(text).node.unwrap(), kind, Path::new("k.yaml")).unwrap_err().problem.message;
        insta::assert_snapshot!(said(FILE, NodeKind::Init).plain(), @"k.yaml:1:1: a JoinConfiguration joins an existing cluster, but this node starts a new one");
        let init = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n";
        insta::assert_snapshot!(said(init, NodeKind::Join).plain(), @"k.yaml:1:1: an InitConfiguration starts a new cluster, but this node joins an existing one");
        let worker = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\n";
        insta::assert_snapshot!(said(worker, NodeKind::Join).plain(), @"k.yaml:1:1: this JoinConfiguration has no `controlPlane` section, so it is for a worker, which has no etcd member");
    }
}
