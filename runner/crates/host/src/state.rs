//! The state in one call's store, which the host's functions work on.

use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};

use super::limits::{Limits, Memory, Meter};
use super::log::GuestLog;
use super::redact::Redactor;
use super::requests::{Permission, Requests};
use super::wasi_http::OpenRequests;
use super::wasi_random::Randomness;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse};
use runner_core::cluster::metrics::Measurement;
use runner_core::policy::change::{Change, ChangeContext};

/// The state of one call.
pub(super) struct Ctx {
    pub(super) table: ResourceTable,
    pub(super) meter: Arc<Meter>,
    pub(super) memory: Memory,
    pub(super) log: GuestLog,
    pub(super) settings: Arc<str>,
    pub(super) requests: Arc<Requests>,
    pub(super) open_requests: OpenRequests,
    pub(super) randomness: Randomness,
    /// The secrets that the plugin may know, which are redacted from what it says.
    pub(super) redactor: Redactor,
    /// The time of the call, which is the same throughout the call.
    pub(super) now: Timestamp,
    /// What the call is about, which is the same throughout the call.
    pub(super) subject: Subject,
    /// The measurements that the plugin has read, each with its name.
    pub(super) read_metrics: Vec<(String, Measurement)>,
    /// The empty WASI world, or `None` for a guest that does not import WASI and so cannot reach it.
    wasi: Option<WasiCtx>,
    /// Whether the component was instantiated and its role is being called.
    pub(super) entered: bool,
}

/// What a call is about.
#[derive(Clone, Default)]
pub(super) struct Subject {
    pub(super) change: Option<Arc<Change>>,
    pub(super) context: Arc<ChangeContext>,
}

/// What a call gets from the plugin that it belongs to.
pub(super) struct Given {
    pub(super) plugin: Arc<str>,
    pub(super) log: GuestLog,
    pub(super) settings: Arc<str>,
    pub(super) permission: Permission,
    pub(super) provider: Arc<dyn CapabilityProvider>,
    pub(super) redactor: Redactor,
    pub(super) subject: Subject,
}

/// Returns the time in milliseconds since 1970, or 0 for earlier times.
pub(super) fn millis(at: Timestamp) -> u64 {
    at.as_millisecond().max(0) as u64
}

impl Ctx {
    pub(super) fn new(limits: &Limits, given: Given, now: Timestamp, wasi: Option<WasiCtx>) -> Self {
        let Given { plugin, log, settings, permission, provider, redactor, subject } = given;
        let mut table = ResourceTable::new();
        table.set_max_capacity(limits.handles);
        let meter = Arc::new(Meter::new(limits));
        let requests = Requests {
            plugin,
            permission,
            provider,
            redactor: redactor.clone(),
            meter: meter.clone(),
            exchanges: Mutex::default(),
        };
        Self {
            table,
            meter,
            memory: Memory::new(limits),
            log,
            settings,
            requests: Arc::new(requests),
            open_requests: OpenRequests::default(),
            randomness: Randomness::Undrawn,
            redactor,
            now,
            subject,
            read_metrics: Vec::new(),
            wasi,
            entered: false,
        }
    }

    /// Counts one call into the host.
    pub(super) fn host_call(&mut self) -> wasmtime::Result<()> {
        self.meter.count_host_call();
        Ok(())
    }

    /// See [`Requests::ask`].
    pub(super) async fn ask(&mut self, ask: HostRequest, taken: usize) -> wasmtime::Result<Result<HostResponse, HostError>> {
        self.requests.ask(ask, taken).await
    }

    /// Counts a text that is handed to the guest.
    pub(super) fn text(&mut self, text: String) -> wasmtime::Result<String> {
        self.meter.give(text.len())?;
        Ok(text)
    }

    /// Counts texts that are handed to the guest.
    pub(super) fn texts(&mut self, texts: Vec<String>) -> wasmtime::Result<Vec<String>> {
        self.meter.give(texts.iter().map(String::len).sum())?;
        Ok(texts)
    }

    /// Counts an optional text that is handed to the guest.
    pub(super) fn optional_text(&mut self, text: Option<String>) -> wasmtime::Result<Option<String>> {
        self.meter.give(text.as_ref().map_or(0, String::len))?;
        Ok(text)
    }
}

impl WasiView for Ctx {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        let ctx = self.wasi.get_or_insert_with(|| WasiCtx::builder().build());
        WasiCtxView { ctx, table: &mut self.table }
    }
}
