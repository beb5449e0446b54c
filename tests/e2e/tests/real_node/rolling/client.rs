//! A client that writes, reads and watches ConfigMaps through the API servers, as if behind a load balancer.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::StreamExt;
use jiff::Timestamp;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, PostParams, WatchEvent, WatchParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use runner_harness::{RealNode, SOON, eventually};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

const PAUSE: Duration = Duration::from_millis(50);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const LABEL: &str = "written-by-the-test";

pub(super) struct Client {
    state: Arc<Mutex<State>>,
    tasks: [JoinHandle<()>; 2],
}

#[derive(Default)]
struct State {
    /// The API servers that get new requests, by their node's name.
    servers: BTreeMap<String, Api<DynamicObject>>,
    turn: usize,
    is_stopping: bool,
    acknowledged: Vec<String>,
    /// Acknowledged objects that a read has not found.
    missing: Vec<String>,
    watched: Vec<String>,
    report: Report,
}

#[derive(Debug, Default)]
pub(super) struct Report {
    pub(super) requests: usize,
    pub(super) failures: Vec<FailedRequest>,
    /// The longest time between two acknowledged writes.
    pub(super) longest_pause: Duration,
}

#[derive(Debug)]
pub(super) struct FailedRequest {
    pub(super) sent_at: Timestamp,
    /// The kind of the request, its server and its error.
    pub(super) description: String,
}

fn describe_config_maps() -> ApiResource {
    ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "ConfigMap"))
}

async fn connect(node: &RealNode) -> Api<DynamicObject> {
    let file = Kubeconfig::from_yaml(&node.read("/etc/kubernetes/admin.conf")).unwrap();
    let mut config = kube::Config::from_custom_kubeconfig(file, &KubeConfigOptions::default()).await.unwrap();
    config.cluster_url = format!("https://{}:6443", node.address()).parse().unwrap();
    (config.default_retry, config.proxy_url) = (false, None);
    Api::namespaced_with(config.try_into().unwrap(), "default", &describe_config_maps())
}

impl State {
    fn choose_server(&mut self) -> (String, Api<DynamicObject>) {
        self.turn += 1;
        let (name, api) = self.servers.iter().nth(self.turn % self.servers.len()).unwrap();
        (name.clone(), api.clone())
    }
}

impl Client {
    pub(super) async fn start(nodes: &[RealNode]) -> Self {
        let mut state = State::default();
        for node in nodes {
            state.servers.insert(node.name.clone(), connect(node).await);
        }
        let list = state.choose_server().1.list(&ListParams::default()).await.unwrap();
        let state = Arc::new(Mutex::new(state));
        let watching = tokio::spawn(watch(state.clone(), list.metadata.resource_version.unwrap()));
        Self { tasks: [tokio::spawn(write_and_read(state.clone())), watching], state }
    }

    pub(super) async fn add_server(&self, node: &RealNode) {
        let api = connect(node).await;
        self.state.lock().unwrap().servers.insert(node.name.clone(), api);
    }

    /// An open watch stays on that server.
    pub(super) fn withdraw_server(&self, node: &RealNode) {
        self.state.lock().unwrap().servers.remove(&node.name);
    }

    /// Asserts that no acknowledged write is lost, and that the watch has seen each object once and in order.
    pub(super) async fn finish(self) -> Report {
        let [writing, watching] = self.tasks;
        self.state.lock().unwrap().is_stopping = true;
        writing.await.unwrap();

        let (_, api) = self.state.lock().unwrap().choose_server();
        let mut stored = api.list(&ListParams::default().labels(LABEL)).await.unwrap().items;
        stored.sort_by_key(|object| object.metadata.resource_version.as_ref().unwrap().parse::<u64>().unwrap());
        let stored: Vec<String> = stored.into_iter().map(|object| object.metadata.name.unwrap()).collect();
        let has_caught_up = async || {
            let watched = &self.state.lock().unwrap().watched;
            (watched.last() == stored.last()).then_some(()).ok_or_else(|| format!("the last event is {:?}", watched.last()))
        };
        eventually("the watch's last event", SOON, has_caught_up).await;
        watching.abort();

        let state = std::mem::take(&mut *self.state.lock().unwrap());
        let lost: Vec<_> = state.acknowledged.iter().filter(|name| !stored.contains(name)).collect();
        assert!(lost.is_empty() && state.missing.is_empty(), "lost: {lost:?}; not read: {:?}", state.missing);
        assert!(state.acknowledged.len() > 100, "{:?}", state.report);
        assert!(state.watched == stored, "{} objects, and {} events", stored.len(), state.watched.len());
        state.report
    }
}

/// Sends one request to the next server, and does not repeat it.
async fn send<T>(
    state: &Mutex<State>,
    kind: &str,
    request: impl AsyncFnOnce(Api<DynamicObject>) -> kube::Result<T>,
) -> Option<T> {
    let (server, api) = state.lock().unwrap().choose_server();
    let sent_at = Timestamp::now();
    let answer = timeout(REQUEST_TIMEOUT, request(api)).await;
    let answer = answer.map_err(|_| "no answer".to_owned()).and_then(|answer| answer.map_err(|error| error.to_string()));
    let report = &mut state.lock().unwrap().report;
    report.requests += 1;
    let describe = |error| FailedRequest { sent_at, description: format!("a {kind} through {server}: {error}") };
    answer.map_err(|error| report.failures.push(describe(error))).ok()
}

async fn write_and_read(state: Arc<Mutex<State>>) {
    let mut last_write = Instant::now();
    for number in 0..u32::MAX {
        if state.lock().unwrap().is_stopping {
            return;
        }
        let name = format!("write-{number}");
        let mut object = DynamicObject::new(&name, &describe_config_maps());
        object.metadata.labels = Some([(LABEL.to_owned(), String::new())].into());
        if send(&state, "write", async move |api| api.create(&PostParams::default(), &object).await).await.is_some() {
            {
                let mut state = state.lock().unwrap();
                state.report.longest_pause = state.report.longest_pause.max(last_write.elapsed());
                state.acknowledged.push(name.clone());
            }
            last_write = Instant::now();
            let wanted = name.clone();
            if send(&state, "read", async move |api| api.get_opt(&wanted).await).await.is_some_and(|found| found.is_none()) {
                state.lock().unwrap().missing.push(name);
            }
        }
        sleep(PAUSE).await;
    }
}

/// Goes on from the last event at the next server whenever a watch fails or falls silent. Never lists again.
async fn watch(state: Arc<Mutex<State>>, mut version: String) {
    let parameters = WatchParams::default().labels(LABEL).disable_bookmarks();
    loop {
        let (_, api) = state.lock().unwrap().choose_server();
        let since = version.clone();
        if let Ok(Ok(events)) = timeout(REQUEST_TIMEOUT, api.watch(&parameters, &since)).await {
            let mut events = events.boxed();
            while let Ok(Some(Ok(WatchEvent::Added(object)))) = timeout(REQUEST_TIMEOUT, events.next()).await {
                version = object.metadata.resource_version.unwrap();
                state.lock().unwrap().watched.push(object.metadata.name.unwrap());
            }
        }
        sleep(PAUSE).await;
    }
}
