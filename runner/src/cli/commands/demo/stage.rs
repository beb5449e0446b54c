//! The demo's folder and etcd processes on this machine, which are removed at the end.

use std::ffi::OsString;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::{fs, io};

use futures::future::join_all;
use runner_core::message::Message;
use runner_core::terms::Outcome;
use runner_core::{Failure, message, runner};
use runner_etcd::EtcdCluster;
use runner_launch::{MemberConfig, ProcessConfig};
use runner_node::member::process::end_demo_member;
use runner_tls::ClientTls;
use tempfile::TempDir;

/// The demo's folder, and the nodes in it.
pub(super) struct Stage {
    folder: TempDir,
    etcd: PathBuf,
    pub(super) nodes: Vec<Node>,
}

/// A simulated machine: its name, its files, and its ports on loopback.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) name: String,
    folder: PathBuf,
    peer: u16,
    client: u16,
    metrics: u16,
}

impl Stage {
    /// Creates a private folder with a unique name.
    pub(super) fn new(etcd: PathBuf) -> Result<Self, Failure> {
        let cannot = |e: io::Error| Failure::new(Outcome::BadInput, format!("cannot create a temporary directory: {e}"));
        let folder = TempDir::with_prefix("runner-demo-").map_err(cannot)?;
        Ok(Self { folder, etcd, nodes: Vec::new() })
    }

    pub(super) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Adds the next node: `cp-1`, `cp-2`, …, with ports that were free a moment ago and, after the first node, the
    /// cluster's CA.
    pub(super) fn add_node(&mut self) -> Result<Node, Failure> {
        let name = format!("cp-{}", self.nodes.len() + 1);
        let cannot = |e: io::Error| Failure::new(Outcome::RolledBack, format!("cannot create the node {name}: {e}"));
        let [peer, client, metrics] = free_ports().map_err(cannot)?;
        let node = Node { folder: self.folder().join(&name), name: name.clone(), peer, client, metrics };
        let ca = node.pki().join("etcd");
        fs::create_dir_all(&ca).map_err(cannot)?;
        if let Some(first) = self.nodes.first() {
            // This is how `kubeadm init --upload-certs` and `join` do it: the CA goes to the node, which issues its own
            // certificates.
            for file in ["ca.crt", "ca.key"] {
                fs::copy(first.pki().join("etcd").join(file), ca.join(file)).map_err(cannot)?;
            }
        }
        self.nodes.push(node.clone());
        Ok(node)
    }

    /// Returns the arguments that describe the node's member, the same for `init` and `join`.
    pub(super) fn member_args(&self, node: &Node) -> Vec<OsString> {
        let mut args: Vec<OsString> = Vec::new();
        let mut add = |flag: &str, value: OsString| args.extend([flag.into(), value]);
        add("--name", node.name.clone().into());
        add("--advertise-address", "127.0.0.1".into());
        add("--peer-port", node.peer.to_string().into());
        add("--client-port", node.client.to_string().into());
        add("--metrics-url", format!("http://127.0.0.1:{}", node.metrics).into());
        add("--data-dir", node.data_dir().into());
        add("--pki-dir", node.pki().into());
        add("--state-dir", node.state_dir().into());
        add("--launcher", "process".into());
        add("--etcd", self.etcd.clone().into());
        args
    }

    /// Creates a client of the cluster, with the first node's certificates.
    pub(super) fn cluster(&self) -> Result<EtcdCluster, Failure> {
        EtcdCluster::new(self.nodes.first().map(|n| ClientTls::from_pki_dir(&n.pki())))
            .map_err(|e| Failure::new(Outcome::RolledBack, e.to_string()))
    }

    /// Connects to one node, with the first node's certificates.
    pub(super) async fn client(&self, node: &Node) -> Result<etcd_client::Client, Failure> {
        let failed = |e: String| Failure::new(Outcome::RolledBack, format!("cannot connect to {}: {e}", node.name));
        let first = self.nodes.first().unwrap_or(node);
        let ClientTls { ca: Some(ca), cert: Some(cert), key: Some(key), .. } = ClientTls::from_pki_dir(&first.pki()) else {
            return Err(failed("it has no certificates".to_owned()));
        };
        let read = |path: PathBuf| fs::read(&path).map_err(|e| failed(format!("{}: {e}", path.display())));
        let identity = etcd_client::Identity::from_pem(read(cert)?, read(key)?);
        let ca = etcd_client::Certificate::from_pem(read(ca)?);
        let tls = etcd_client::TlsOptions::new().ca_certificate(ca).identity(identity);
        let options = etcd_client::ConnectOptions::new().with_tls(tls);
        etcd_client::Client::connect([node.client_url()], Some(options)).await.map_err(|e| failed(e.to_string()))
    }

    /// Explains how to use the cluster after the demo, and how to end it.
    pub(super) fn how_to_go_on(&self) -> Message {
        let Some(first) = self.nodes.first() else { return "nothing was started".into() };
        let members = self.nodes.iter().filter(|node| node.data_dir().exists());
        let endpoints: Vec<String> = members.map(Node::client_url).collect();
        let tls = ClientTls::from_pki_dir(&first.pki());
        let path = |path: Option<PathBuf>| runner_core::text::quote_for_shell(&path.unwrap_or_default().to_string_lossy());
        let folder = path(Some(self.folder().to_owned()));
        message!(
            "\nThe cluster keeps running. To use it with etcdctl and {}:\n\
             \x20   export ETCDCTL_API=3 ETCDCTL_ENDPOINTS={}\n\
             \x20   export ETCDCTL_CACERT={}\n\
             \x20   export ETCDCTL_CERT={}\n\
             \x20   export ETCDCTL_KEY={}\n\
             To stop it and remove its files:\n\
             \x20   pkill -KILL -f -- --data-dir={folder}/; rm -r {folder}",
            runner!(Status),
            endpoints.join(","),
            path(tls.ca),
            path(tls.cert),
            path(tls.key)
        )
    }

    /// Leaves the folder and the etcd processes as they are.
    pub(super) fn leave(self) {
        let _ = self.folder.keep();
    }

    /// Stops every etcd that keeps its data in the folder, and removes the folder.
    pub(super) async fn end(self) -> Result<(), Failure> {
        let stops = self.nodes.iter().map(|node| async {
            let member = MemberConfig { data_dir: node.data_dir(), ..MemberConfig::default() };
            let config = ProcessConfig { etcd: self.etcd.clone(), member, ..ProcessConfig::default() };
            end_demo_member(config).await
        });
        let stopped = join_all(stops).await;
        if let Some(error) = stopped.into_iter().find_map(Result::err) {
            let mut failure = error.into_failure(Outcome::Stuck);
            failure.hints.push(message!("its files are still in {}", self.folder().display()));
            let _ = self.folder.keep();
            return Err(failure);
        }
        let folder = self.folder().to_owned();
        self.folder.close().map_err(|e| {
            let text = format!("cannot remove {}: {e}", folder.display());
            Failure::new(Outcome::Stuck, text).hint("the demo no longer uses this directory: remove it")
        })
    }
}

impl Node {
    pub(super) fn client_url(&self) -> String {
        format!("https://127.0.0.1:{}", self.client)
    }

    pub(super) fn data_dir(&self) -> PathBuf {
        self.folder.join("etcd")
    }

    /// The folder with the record of the node's run.
    pub(super) fn run_dir(&self) -> PathBuf {
        self.state_dir().join(&self.name)
    }

    fn pki(&self) -> PathBuf {
        self.folder.join("pki")
    }

    fn state_dir(&self) -> PathBuf {
        self.folder.join("state")
    }
}

/// Returns three different free ports, chosen by the system.
fn free_ports() -> io::Result<[u16; 3]> {
    let listen = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
    // All three are held until the last one is known, so that no port is returned twice.
    let held = [listen()?, listen()?, listen()?];
    let mut ports = [0; 3];
    for (port, listener) in ports.iter_mut().zip(&held) {
        *port = listener.local_addr()?.port();
    }
    Ok(ports)
}
