//! A stand-in for the Kubernetes API server. It speaks the real protocol over TLS, without etcd, controllers and
//! admission.
//!
//! It stores objects with their uids, resourceVersions and managed fields. It reads, lists in pages, creates,
//! replaces, patches (merge, strategic merge) and deletes them. It refuses conflicts and invalid objects, and
//! lets users do what RBAC rules allow. It answers as Kubernetes 1.35 and 1.36 do: `tests/e2e/tests/kubernetes_api` can
//! ask a real cluster the same questions, and `cargo xtask node` asks a real 1.36.
//!
//! It has only the kinds in `kinds.rs` and checks only what `validate.rs` says. It sets no defaults and knows no JSON
//! patches, server-side apply, watches, tables or protobuf, because runner uses none of them. It
//! deletes a namespace at once, with everything in it.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::tls::create_acceptor;
use crate::{Scratch, eventually};
use faults::{Rule, Rules};
use store::{Key, Store};

pub use faults::InjectedFault;

mod access;
mod discovery;
mod events;
mod failure;
mod faults;
mod fields;
mod files;
mod http;
mod kinds;
mod list;
mod lists;
mod managers;
mod patch;
mod route;
mod select;
mod serve;
mod store;
mod validate;
mod write;

/// The user of the first kubeconfig: an administrator, who may do everything.
const ADMIN: &str = "kubernetes-admin";
const TOKEN: &str = "the-token-of-the-stand-in";

/// The namespaces that exist in every cluster.
const NAMESPACES: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];

/// A Kubernetes API server that runs until it is dropped.
pub struct KubeApi {
    /// The address of the server: `https://127.0.0.1:port`.
    pub url: String,
    /// A kubeconfig for an administrator of this server.
    pub kubeconfig: PathBuf,
    folder: PathBuf,
    address: SocketAddr,
    acceptor: TlsAcceptor,
    state: Arc<Mutex<State>>,
    server: Mutex<JoinSet<()>>,
}

/// A request that the server received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The method, such as `GET`.
    pub method: String,
    /// The path with its query.
    pub target: String,
}

#[derive(Default)]
struct State {
    store: Store,
    /// The users, each with their token.
    users: Vec<(String, access::User)>,
    /// The plurals of resources that are forbidden to every user.
    forbidden: Vec<String>,
    fault: Rules,
    most_per_page: Option<usize>,
    calls: Vec<Call>,
}

impl KubeApi {
    /// Starts a server on loopback that holds only the usual namespaces. Its files are in the scratch.
    pub async fn start(scratch: &Scratch) -> Self {
        Self::start_at(scratch, Ipv4Addr::LOCALHOST.into()).await
    }

    /// Starts a server at this address, which must belong to the calling thread's network namespace.
    pub async fn start_at(scratch: &Scratch, address: IpAddr) -> Self {
        let listener = TcpListener::bind((address, 0)).await.expect("a port of the address");
        let address = listener.local_addr().expect("it is bound");
        let folder = scratch.join(format!("kube-api-{}", address.port()));
        let acceptor = create_acceptor(&folder, "kube-apiserver", address.ip());
        let url = format!("https://{address}");
        let kubeconfig = files::kubeconfig(&folder, &folder.join("ca.crt"), &url, ADMIN, TOKEN);
        let admin = access::User { name: ADMIN.into(), groups: vec!["system:masters".into()] };
        let state = State { users: vec![(TOKEN.to_owned(), admin)], ..State::default() };
        let state = Arc::new(Mutex::new(state));
        let mut server = JoinSet::new();
        server.spawn(serve::serve(listener, acceptor.clone(), Arc::clone(&state)));
        let api = Self { url, kubeconfig, folder, address, acceptor, state, server: Mutex::new(server) };
        for name in NAMESPACES {
            api.put(json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name } }));
        }
        api
    }

    /// Returns the public key of the server's CA, as a certificate has it.
    pub fn read_ca_public_key(&self) -> Vec<u8> {
        let key = std::fs::read_to_string(self.folder.join("ca.key")).expect("it was written");
        rcgen::PublicKeyData::subject_public_key_info(&rcgen::KeyPair::from_pem(&key).expect("a key"))
    }

    /// Writes a kubeconfig for this server with a token that the server does not know.
    pub fn strangers_kubeconfig(&self) -> PathBuf {
        self.write_kubeconfig("stranger", "another-token")
    }

    /// Adds a user with this name, who may do what RBAC allows ([`rbac`](Self::rbac)), and writes a kubeconfig for
    /// them. `system:serviceaccount:ns:name` is a service account.
    pub fn user(&self, name: &str) -> PathBuf {
        let token = format!("the-token-of-{}", name.replace(':', "-"));
        let groups = vec!["system:authenticated".to_owned()];
        lock(&self.state).users.push((token.clone(), access::User { name: name.to_owned(), groups }));
        self.write_kubeconfig(&name.replace(':', "-"), &token)
    }

    /// Stores the roles and bindings of a manifest, as `kubectl apply -f` does, and objects of the other kinds that the
    /// server knows.
    ///
    /// Panics if the text is not YAML or contains an unknown kind.
    pub fn rbac(&self, manifest: &str) {
        let documents: Vec<Value> = serde_saphyr::from_multiple(manifest).expect("YAML");
        documents.into_iter().filter(|document| !document.is_null()).for_each(|document| self.put(document));
    }

    /// Stores an object, replacing one with the same name, without checking any rules. Panics if its kind is not known.
    pub fn put(&self, object: Value) {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let (version, kind) = (text(&object["apiVersion"]), text(&object["kind"]));
        let known = kinds::by_kind(&version, &kind).unwrap_or_else(|| panic!("{version} {kind} is not known here"));
        let (namespace, name) = (text(&object["metadata"]["namespace"]), text(&object["metadata"]["name"]));
        assert_eq!(known.namespaced, !namespace.is_empty(), "a namespace for those kinds that have one");
        let mut object = events::kept_if(known, object);
        store::born(&mut object);
        lock(&self.state).store.put(Key::of(known, &namespace, &name), object);
    }

    /// Returns an object as it is now, or `None` if it does not exist. `plural` includes the group:
    /// `leases.coordination.k8s.io`.
    pub fn object(&self, plural: &str, namespace: &str, name: &str) -> Option<Value> {
        let kind = known(plural);
        lock(&self.state).store.get(&Key::of(kind, namespace, name)).map(|object| list::shown(kind, object))
    }

    /// All objects of a kind, ordered by name.
    pub fn objects(&self, plural: &str) -> Vec<Value> {
        let kind = known(plural);
        lock(&self.state).store.all(kind, None).map(|(_, object)| list::shown(kind, object)).collect()
    }

    /// Removes an object without checking any rules.
    pub fn take(&self, plural: &str, namespace: &str, name: &str) {
        lock(&self.state).store.remove(&Key::of(known(plural), namespace, name));
    }

    /// Forbids every user, including administrators, to do anything with this resource (`nodes`).
    pub fn forbid(&self, plural: &str) {
        lock(&self.state).forbidden.push(plural.to_owned());
    }

    /// Injects a fault for a path (`/api/v1/nodes`) from now on. A `*` at its end stands for any continuation.
    pub fn inject(&self, path: &str, fault: InjectedFault) {
        self.inject_for("", path, fault, None);
    }

    /// Injects a fault for a method (`""` for all) and a path, this many times (`None` for no limit).
    pub fn inject_for(&self, method: &str, path: &str, fault: InjectedFault, times: Option<usize>) {
        let rule = Rule { method: method.to_owned(), path: path.to_owned(), fault, times };
        lock(&self.state).fault.add(rule);
    }

    /// Removes all injected faults.
    pub fn behave(&self) {
        lock(&self.state).fault.clear();
    }

    /// Limits every page of a list to this many objects, whatever limit the request asks for.
    pub fn most_per_page(&self, most: usize) {
        lock(&self.state).most_per_page = Some(most);
    }

    /// The paths of all requests so far, with their queries.
    pub fn requests(&self) -> Vec<String> {
        self.calls().into_iter().map(|call| call.target).collect()
    }

    /// All requests so far.
    pub fn calls(&self) -> Vec<Call> {
        lock(&self.state).calls.clone()
    }

    /// Stops the server: connections end, and new ones are refused. Its objects are kept.
    pub async fn stop(&self) {
        let mut server = std::mem::take(&mut *self.server());
        server.shutdown().await;
    }

    /// Starts the server again at the same address.
    pub async fn come_back(&self) {
        let address = self.address;
        let listener = eventually("the port to be free", crate::SOON, async || TcpListener::bind(address).await).await;
        self.server().spawn(serve::serve(listener, self.acceptor.clone(), Arc::clone(&self.state)));
    }

    fn server(&self) -> MutexGuard<'_, JoinSet<()>> {
        self.server.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_kubeconfig(&self, user: &str, token: &str) -> PathBuf {
        files::kubeconfig(&self.folder.join(user), &self.folder.join("ca.crt"), &self.url, user, token)
    }
}

impl State {
    fn has_namespace(&self, name: &str) -> bool {
        self.store.get(&Key::of(known("namespaces"), "", name)).is_some()
    }
}

fn known(plural: &str) -> &'static kinds::Kind {
    let (plural, group) = plural.split_once('.').unwrap_or((plural, ""));
    kinds::by_plural(group, plural).unwrap_or_else(|| panic!("{plural} of {group:?} are not known here"))
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}
