//! Answers a kubelet's probes, `/livez` and `/readyz`, and Prometheus' `/metrics`.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use runner_core::Failure;
use runner_telemetry::WatchMetrics;
use tokio::net::TcpListener;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

/// After how long without a look a watcher hangs. Every request of a look has a deadline of seconds.
const HANGS: Duration = Duration::from_secs(5 * 60);

/// How long a probe's connection may last, and how many are kept. The oldest makes way, so idle ones fail no probe.
const DEADLINE: Duration = Duration::from_secs(5);
const CONNECTIONS: usize = 64;

/// What the watcher of one cluster has last said about itself, and when.
pub(super) struct Health {
    pub(super) cluster: &'static str,
    last: Mutex<(State, Instant)>,
    /// `None` while the notifiers are being loaded for the first time.
    can_notify: Mutex<Option<bool>>,
}

/// What the watcher of one cluster does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Starting,
    Watching,
    Unreachable,
    /// It has given up, and said why.
    Ended,
    Hangs,
}

impl Health {
    pub(super) fn new(cluster: Option<&'static str>) -> Self {
        let last = Mutex::new((State::Starting, Instant::now()));
        Self { cluster: cluster.unwrap_or("etcd"), last, can_notify: Mutex::default() }
    }

    pub(super) fn set(&self, state: State) {
        *self.last.lock() = (state, Instant::now());
    }

    pub(super) fn set_can_notify(&self, can_notify: bool) {
        *self.can_notify.lock() = Some(can_notify);
    }

    fn is_ready(&self) -> bool {
        self.state() == State::Watching && *self.can_notify.lock() == Some(true)
    }

    fn state(&self) -> State {
        let (state, at) = *self.last.lock();
        if state != State::Ended && at.elapsed() > HANGS { State::Hangs } else { state }
    }

    fn line(&self) -> String {
        let state = match self.state() {
            State::Starting => "starting",
            State::Watching => match *self.can_notify.lock() {
                Some(true) => "ok",
                Some(false) => "cannot notify",
                None => "loading its notifiers",
            },
            State::Unreachable => "unreachable",
            State::Ended => "no longer watched",
            State::Hangs => "its watcher hangs",
        };
        format!("{}: {state}\n", self.cluster)
    }
}

/// Answers probes at this address, if one is given, until the result is dropped.
pub(super) async fn serve(
    address: Option<SocketAddr>,
    clusters: Vec<Arc<Health>>,
    metrics: Arc<WatchMetrics>,
) -> Result<Option<AbortOnDropHandle<()>>, Failure> {
    let Some(address) = address else { return Ok(None) };
    let listener = TcpListener::bind(address).await.map_err(|error| {
        Failure::bad_input(format!("--health-address: cannot listen at {address}: {error}"))
            .hint("give an address of this machine, with a free port")
    })?;
    Ok(Some(AbortOnDropHandle::new(tokio::spawn(accept(listener, clusters.into(), metrics)))))
}

async fn accept(listener: TcpListener, clusters: Arc<[Arc<Health>]>, metrics: Arc<WatchMetrics>) {
    let mut connections = std::collections::VecDeque::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            // The process may have run out of files.
            sleep(Duration::from_millis(100)).await;
            continue;
        };
        let clusters = Arc::clone(&clusters);
        let metrics = Arc::clone(&metrics);
        let service = service_fn(move |request| {
            std::future::ready(Ok::<_, Infallible>(match request.uri().path() {
                "/metrics" => render_metrics(&metrics, &clusters),
                path => answer(path, &clusters),
            }))
        });
        let connection = http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        connections.push_front(AbortOnDropHandle::new(tokio::spawn(timeout(DEADLINE, connection))));
        connections.truncate(CONNECTIONS);
    }
}

fn render_metrics(metrics: &WatchMetrics, clusters: &[Arc<Health>]) -> Response<String> {
    let ready = clusters.iter().filter(|health| health.state() == State::Watching);
    let ready: BTreeSet<&str> = ready.map(|health| health.cluster).collect();
    let mut response = Response::new(metrics.render(|cluster| ready.contains(cluster)));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(runner_telemetry::CONTENT_TYPE));
    response
}

/// A cluster that is away fails no liveness probe: a restart would not bring it back, and would lose its endpoints.
fn answer(path: &str, clusters: &[Arc<Health>]) -> Response<String> {
    let any = |state| clusters.iter().any(|cluster| cluster.state() == state);
    let all = || clusters.iter().map(|cluster| cluster.line()).collect();
    let status = |good| if good { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let one = clusters.iter().find(|health| path.strip_prefix("/readyz/") == Some(health.cluster));
    let (status, text) = match (path, one) {
        ("/livez", _) => (status(!any(State::Hangs)), all()),
        ("/readyz", _) => (status(clusters.iter().any(|cluster| cluster.is_ready())), all()),
        (_, Some(one)) => (status(one.is_ready()), one.line()),
        _ => (StatusCode::NOT_FOUND, "ask for /livez, /readyz, /readyz/CLUSTER or /metrics\n".to_owned()),
    };
    let mut response = Response::new(text);
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_watcher_that_hangs_is_restarted() {
        let clusters = ["a", "b"].map(|name| Arc::new(Health::new(Some(name))));
        let probes = || ["/livez", "/readyz", "/readyz/b"].map(|path| answer(path, &clusters).status().as_u16());
        assert_eq!(probes(), [200, 503, 503]);
        clusters[0].set(State::Watching);
        clusters[1].set(State::Ended);
        assert_eq!(probes(), [200, 503, 503]);
        clusters[0].set_can_notify(true);
        assert_eq!(probes(), [200, 200, 503]);
        sleep(2 * HANGS).await;
        assert_eq!(probes(), [503, 503, 503]);
        clusters[0].set(State::Unreachable);
        assert_eq!(probes(), [200, 503, 503]);
        assert_eq!(answer("/readyz", &clusters).body(), "a: unreachable\nb: no longer watched\n");
        assert_eq!(answer("/readyz/c", &clusters).status(), 404);
    }
}
