//! The state in one call's store, which the host's functions work on.

use std::sync::Arc;

use jiff::Timestamp;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};

use super::limits::{Limits, Memory, Meter};
use super::log::GuestLog;
use super::record::Exchange;
use super::redact::Redactor;
use runner_config::capabilities::{self, CapabilityProvider, HostError, HostRequest, HostResponse};
use runner_config::grants::Grants;
use runner_core::change::{Change, ChangeContext};

/// The state of one call.
pub(super) struct Ctx {
    pub(super) table: ResourceTable,
    pub(super) meter: Meter,
    pub(super) memory: Memory,
    pub(super) log: GuestLog,
    /// The plugin's name.
    plugin: Arc<str>,
    pub(super) settings: Arc<str>,
    permission: Permission,
    provider: Arc<dyn CapabilityProvider>,
    /// What the plugin has asked, for the record.
    pub(super) asked: Vec<Exchange>,
    /// The secrets that the plugin may know, which are redacted from what it says.
    pub(super) redactor: Redactor,
    /// The time of the call, which is the same throughout the call.
    pub(super) now: Timestamp,
    /// What the call is about, which is the same throughout the call.
    pub(super) subject: Subject,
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

/// The questions that a plugin may ask the world.
#[derive(Clone)]
pub(super) enum Permission {
    /// Those that the grants permit.
    Granted(Arc<Grants>),
    /// All questions: the capability provider decides.
    Everything,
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
        let (meter, memory) = (Meter::new(limits), Memory::new(limits));
        let asked = Vec::new();
        Self {
            table,
            meter,
            memory,
            log,
            plugin,
            settings,
            permission,
            provider,
            asked,
            redactor,
            now,
            subject,
            wasi,
            entered: false,
        }
    }

    /// Counts one call into the host.
    pub(super) fn host_call(&mut self) -> wasmtime::Result<()> {
        self.meter.host_calls += 1;
        Ok(())
    }

    /// Asks the capability provider, if the grants permit the question. This is the only way for a guest to get
    /// anything but facts. `taken` is the size of the question in bytes.
    pub(super) async fn ask(&mut self, ask: HostRequest, taken: usize) -> wasmtime::Result<Result<HostResponse, HostError>> {
        self.host_call()?;
        self.meter.question()?;
        self.meter.take(taken)?;
        // The question is recorded before it is answered, so that it is on record even if the call ends in between.
        self.asked.push(Exchange::unanswered(&ask));
        let limit = self.meter.left();
        let answer = match &self.permission {
            Permission::Granted(grants) => match grants.permit(&ask) {
                Ok(()) => capabilities::with_response_limit(limit, self.provider.answer(&self.plugin, grants, &ask)).await,
                Err(refused) => Err(refused),
            },
            Permission::Everything => self.provider.answer(&self.plugin, &Grants::default(), &ask).await,
        };
        if let (HostRequest::Secret { name }, Ok(HostResponse::Secret(text))) = (&ask, &answer) {
            // The secret is learned here and not only when it is revealed, because other answers may contain it too,
            // and they are recorded.
            self.redactor.learn(name, text);
        }
        if let Some(last) = self.asked.last_mut() {
            *last = Exchange::new(&ask, &answer);
        }
        Ok(answer)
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
