//! One guarded call: a fresh store and instance with every limit on, and an account of what the call used.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use futures::future::{BoxFuture, FutureExt};
use jiff::Timestamp;
use runner_core::message::Message;
use tokio::time::{Instant, timeout};
use wasmtime::component::{Instance, InstancePre};
use wasmtime::{Store, UpdateDeadline};

use super::config::PluginConfig;
use super::cpu::{CpuMeter, Metered};
use super::executable::Executable;
use super::limits::{Hit, Limits};
use super::log::GuestLog;
use super::record::{CallRecord, Exchange, PluginIdentity, Question, Recordable, Recorder};
use super::redact::{Redact, Redactor};
use super::requests::Permission;
use super::state::{Ctx, Given, Subject};
use super::text::MAX_TEXT;
use super::zones::Zones;
use super::{fault, wasi};
use runner_config::capabilities::CapabilityProvider;
use runner_core::clock;
use runner_core::cluster::metrics::Measurement;
use runner_core::event::{EventSink, Usage};
use runner_core::policy::PluginFault;
use runner_core::terms::FaultKind;

/// What is needed to call a plugin in any role.
pub(super) struct Callee {
    pub(super) name: Arc<str>,
    pub(super) executable: Arc<Executable>,
    pub(super) pre: InstancePre<Ctx>,
    pub(super) limits: Limits,
    pub(super) settings: Arc<str>,
    pub(super) permission: Permission,
    pub(super) provider: Arc<dyn CapabilityProvider>,
    pub(super) sink: Arc<dyn EventSink<Message>>,
    /// The secrets that the plugin may learn.
    pub(super) redactor: Redactor,
    /// The random bytes that WASI gives the plugin, or `None` if it does not import WASI. See [`wasi::random`].
    pub(super) wasi_random: Option<Vec<u8>>,
    pub(super) zones: Option<Arc<Zones>>,
    /// The plugin's identity, for the record.
    pub(super) identity: Arc<PluginIdentity>,
    /// Records the plugin's calls, if set.
    pub(super) recorder: Option<Arc<dyn Recorder>>,
    /// The time that the plugin's calls see, or `None` for the current time.
    pub(super) now: Option<Timestamp>,
    /// The first readings of WASI's clocks, see [`wasi::Tape`].
    pub(super) tape: Vec<u64>,
}

/// A fresh instance for a single call.
pub(super) struct Guest<'a> {
    pub(super) store: &'a mut Store<Ctx>,
    pub(super) instance: &'a Instance,
    pub(super) limits: &'a Limits,
}

/// The result of a call, and what the call used.
pub(super) struct Called<T> {
    pub(super) result: Result<T, PluginFault>,
    pub(super) usage: Usage,
    pub(super) trace: Trace,
}

/// What happened in a call, for the record.
#[derive(Default)]
pub(super) struct Trace {
    now: Timestamp,
    subject: Subject,
    pub(super) asked: Vec<Exchange>,
    pub(super) metrics: Vec<(String, Measurement)>,
    wasi_clock: Vec<u64>,
    redactor: Redactor,
}

impl Callee {
    /// Takes over the settings and the grants, after runner has filled in defaults.
    pub(super) fn reconfigure(&mut self, config: &PluginConfig) {
        if config.settings.is_object() {
            self.settings = config.settings.to_string().into();
        }
        self.permission = Permission::Granted(Arc::new(config.grants.clone()));
        let identity = Arc::make_mut(&mut self.identity);
        identity.settings = Arc::clone(&self.settings);
        identity.grants = config.grants.clone();
    }

    /// Makes a fresh instance and lets `work` call it. Whatever the guest does, this returns within the wall-clock
    /// limit (plus one tick of the epoch), and nothing of the guest is left afterwards. Dropping the future ends the
    /// call. If more calls are running than the pool has room for, this first waits for the others.
    pub(super) async fn call<T, W>(&self, subject: Subject, work: W) -> Called<T>
    where
        T: Redact + Send,
        W: for<'a> FnOnce(Guest<'a>) -> BoxFuture<'a, wasmtime::Result<Result<T, String>>> + Send,
    {
        let _room = self.executable.engine.room(self.pre.engine()).await;
        let started = Instant::now();
        let now = self.now.unwrap_or_else(clock::today);
        let limits = &self.limits;
        let redactor = self.redactor.copy();
        let log = GuestLog::new(&self.name, limits, self.sink.clone(), redactor.clone());
        let open = |random: &Vec<u8>| wasi::empty_world(random, self.zones.as_deref(), now, &self.tape, limits, &log);
        let (world, outputs) = match self.wasi_random.as_ref().map(open).transpose() {
            Ok(opened) => opened.unzip(),
            Err(error) => {
                // Without the database, Python's dateutil takes every zone for UTC.
                let message = format!("cannot open the time zone database: {error}");
                let fault = PluginFault { kind: FaultKind::Instantiate, message, log: Vec::new() };
                return Called { result: Err(fault), usage: Usage::default(), trace: Trace::default() };
            }
        };
        let cpu = Arc::new(CpuMeter::default());
        let mut store = self.store(Ctx::new(limits, self.given(&log, &redactor, subject.clone()), now, world), &cpu);

        let ticking = self.executable.engine.ticking();
        let guest = async {
            let instance = self.pre.instantiate_async(&mut store).await?;
            store.data_mut().entered = true;
            work(Guest { store: &mut store, instance: &instance, limits }).await
        };
        // On a timeout, the guest's stack is dropped wherever the guest is: in a host call or between two instructions.
        // A panic in runner's own code that a guest can trigger ends that call, not the program. Afterwards, only what
        // the store has counted and recorded is used.
        let guarded = AssertUnwindSafe(Metered::new(guest, cpu.clone())).catch_unwind();
        let ended = timeout(limits.wall, guarded).await;
        drop(ticking);

        let (written, wasi_clock) = outputs.map_or((0, Vec::new()), |outputs| outputs.finish());
        log.finish();
        let ctx = store.data();
        let asked = ctx.requests.take_exchanges();
        let result = match ended {
            Ok(Ok(Ok(Ok(value)))) => Ok(value),
            Ok(Ok(Ok(Err(text)))) => Err((FaultKind::Error, text)),
            Ok(Ok(Err(error))) => Err(fault::classify(&error, ctx, limits)),
            Ok(Err(_)) => Err((FaultKind::Trap, "hit a bug in runner (please report it)".to_owned())),
            Err(_) => Err((FaultKind::Timeout, format!("did not answer within {:?}", limits.wall))),
        };
        let usage = Usage {
            cpu: cpu.spent(),
            wall: started.elapsed(),
            memory: ctx.memory.peak,
            host_calls: ctx.meter.host_calls.load(Relaxed),
            bytes_in: ctx.meter.bytes_in.load(Relaxed),
            bytes_out: ctx.meter.bytes_out.load(Relaxed) + written,
        };
        let result = match result {
            Ok(mut value) => {
                value.redact(&|text, most| redactor.line(text, most));
                Ok(value)
            }
            Err((kind, message)) => Err(PluginFault { kind, message: redactor.line(&message, MAX_TEXT), log: log.tail() }),
        };
        Called {
            result,
            usage,
            trace: Trace { now, subject, asked, metrics: ctx.read_metrics.clone(), wasi_clock, redactor },
        }
    }

    /// Calls the plugin like [`Self::call`], and passes a record of the call to the recorder, if any.
    pub(super) async fn put<T, W>(&self, question: Question, subject: Subject, work: W) -> Called<T>
    where
        T: Redact + Recordable + Send,
        W: for<'a> FnOnce(Guest<'a>) -> BoxFuture<'a, wasmtime::Result<Result<T, String>>> + Send,
    {
        let called = self.call(subject, work).await;
        if let Some(recorder) = &self.recorder {
            recorder.call(self.record(&called, question));
        }
        called
    }

    /// Creates the record of a call.
    pub(super) fn record<T: Recordable>(&self, called: &Called<T>, question: Question) -> CallRecord {
        let Called { result, usage, trace } = called;
        CallRecord {
            plugin: self.identity.clone(),
            question,
            now: trace.now,
            change: trace.subject.change.clone(),
            context: Arc::clone(&trace.subject.context),
            asked: trace.asked.clone(),
            wasi_clock: trace.wasi_clock.clone(),
            result: result.as_ref().map(Recordable::answered).map_err(Clone::clone),
            usage: *usage,
            redactor: trace.redactor.clone(),
        }
    }

    fn given(&self, log: &GuestLog, redactor: &Redactor, subject: Subject) -> Given {
        Given {
            plugin: self.name.clone(),
            log: log.clone(),
            settings: self.settings.clone(),
            permission: self.permission.clone(),
            provider: self.provider.clone(),
            redactor: redactor.clone(),
            subject,
        }
    }

    fn store(&self, ctx: Ctx, cpu: &Arc<CpuMeter>) -> Store<Ctx> {
        let mut store = Store::new(self.pre.engine(), ctx);
        store.limiter(|ctx| &mut ctx.memory);
        store.set_max_component_handles(self.limits.handles);
        // This limit holds for each transfer: it is the most that a guest can make the host allocate at once.
        store.set_hostcall_fuel(usize::try_from(self.limits.bytes).unwrap_or(usize::MAX));
        store.set_epoch_deadline(1);
        let (cpu, limit) = (cpu.clone(), self.limits.cpu);
        store.epoch_deadline_callback(move |_| match cpu.running() > limit {
            true => Err(Hit::Cpu.into()),
            // Lets other tasks of this thread run and the wall-clock timeout be checked. This is tokio's own yield,
            // because a worker checks its timers and sockets before it resumes the task; wasmtime's yield is polled 61
            // times before that.
            false => Ok(UpdateDeadline::YieldCustom(1, Box::pin(tokio::task::yield_now()))),
        });
        store
    }
}
