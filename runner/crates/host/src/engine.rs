//! The wasmtime engines, and the thread that ticks their epochs.

use std::borrow::Cow;
use std::hash::Hash;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};
use wasmtime::CodeBuilder;
use wasmtime::component::Component;

use super::{engine_config, pool};

/// How often a running guest is interrupted, to check its processor time and to let other tasks run. With 5 ms, a guest
/// that computes delays its neighbours by no more than that, and the cost of the check (under a microsecond) is
/// negligible.
const TICK: Duration = Duration::from_millis(5);

/// How many ticks the thread stays awake after the last call. To wake it costs a short call a quarter of its time, and
/// the next sample is usually judged within a tenth of a second.
const AWAKE: u32 = 60;

/// All plugins of this process share it, because a component can only run in the engine that has loaded it.
static ENGINE: parking_lot::Mutex<Option<Arc<Engine>>> = parking_lot::Mutex::new(None);

/// Runs plugins.
pub(super) struct Engine {
    /// Takes memories, tables and stacks from a pool. `None` if this machine has no room for one.
    pooled: Option<wasmtime::Engine>,
    /// Asks the system for them at every call, as few components need that do not fit in the pool.
    plain: wasmtime::Engine,
    /// How many more calls the pool has room for.
    room: Semaphore,
    shared: Arc<Shared>,
}

/// The compiled code of a component. It was made by [`Engine::compile`] in this process or an earlier one, or by the build script.
pub(super) struct Code<'a>(Cow<'a, [u8]>);

/// Keeps the epoch moving until it is dropped.
pub(super) struct Ticking<'a>(&'a Shared);

struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    calls: usize,
    /// Whether the thread sleeps until it is woken.
    asleep: bool,
}

impl Engine {
    /// Returns the engine of this process, and creates it at the first call.
    pub(super) fn get() -> wasmtime::Result<Arc<Self>> {
        let mut engine = ENGINE.lock();
        match &*engine {
            Some(engine) => Ok(Arc::clone(engine)),
            None => Ok(Arc::clone(engine.insert(Arc::new(Self::new()?)))),
        }
    }

    /// Also starts the engine's thread, which sleeps when there are no calls.
    fn new() -> wasmtime::Result<Self> {
        let mut config = engine_config::create();
        let plain = wasmtime::Engine::new(&config)?;
        // A pool reserves much of the address space, which a limit or a small processor may not allow.
        let pooled = wasmtime::Engine::new(config.allocation_strategy(pool::create())).ok();
        let shared = Arc::new(Shared { state: Mutex::default(), changed: Condvar::new() });
        std::thread::Builder::new().name("plugin-epoch".into()).spawn({
            let (engines, shared) = ([Some(plain.clone()), pooled.clone()], shared.clone());
            move || shared.tick(|| engines.iter().flatten().for_each(wasmtime::Engine::increment_epoch))
        })?;
        Ok(Self { pooled, plain, room: Semaphore::new(pool::CALLS as usize), shared })
    }

    /// Compiles a component. Takes seconds if it is large.
    pub(super) fn compile(&self, component: &[u8]) -> wasmtime::Result<Code<'static>> {
        let code = CodeBuilder::new(&self.plain).wasm_binary(component, None)?.compile_component_serialized()?;
        Ok(Code(Cow::Owned(code)))
    }

    /// Makes compiled code ready for use: in the pool if it fits there.
    ///
    /// # Errors
    ///
    /// Fails if another version of wasmtime made the code, or one with other settings.
    #[allow(unsafe_code, reason = "wasmtime cannot check compiled code; `Code` vouches for it")]
    pub(super) fn load(&self, code: &Code<'_>) -> wasmtime::Result<Component> {
        // SAFETY: a `Code` holds only what wasmtime has compiled, see `Code::kept`. wasmtime checks that the settings are the
        // same; where memory comes from is not among them.
        let load = |engine| unsafe { Component::deserialize(engine, &code.0) };
        match self.pooled.as_ref().map(load) {
            Some(Ok(component)) => Ok(component),
            _ => load(&self.plain),
        }
    }

    /// Returns what compiled code depends on: the target, wasmtime's version, and the settings.
    pub(super) fn compatibility(&self) -> impl Hash + '_ {
        self.plain.precompile_compatibility_hash()
    }

    /// Waits until the pool has room for one more call, if the component belongs there. The room is taken until the
    /// returned permit is dropped, which must be after the call's store.
    pub(super) async fn room(&self, component: &wasmtime::Engine) -> Option<SemaphorePermit<'_>> {
        let pooled = self.pooled.as_ref().is_some_and(|pooled| wasmtime::Engine::same(pooled, component));
        // The semaphore is never closed.
        if pooled { self.room.acquire().await.ok() } else { None }
    }

    /// Keeps the epoch moving until the returned guard is dropped.
    pub(super) fn ticking(&self) -> Ticking<'_> {
        self.shared.update(|state| state.calls += 1);
        Ticking(&self.shared)
    }
}

impl<'a> Code<'a> {
    /// Takes compiled code that was kept in a file or in the program.
    ///
    /// # Safety
    ///
    /// The bytes must be those of [`Self::bytes`], of this process or an earlier one, or the build script's.
    #[allow(unsafe_code, reason = "wasmtime cannot check compiled code; the caller vouches for it")]
    pub(super) unsafe fn kept(bytes: &'a [u8]) -> Self {
        Self(Cow::Borrowed(bytes))
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

impl Shared {
    fn tick(&self, increment: impl Fn()) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let mut idle = 0;
        loop {
            if idle > AWAKE {
                state.asleep = true;
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
                state.asleep = false;
                idle = 0;
            } else {
                state = self.changed.wait_timeout(state, TICK).unwrap_or_else(PoisonError::into_inner).0;
                increment();
                idle = if state.calls == 0 { idle + 1 } else { 0 };
            }
        }
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut state);
        if state.asleep {
            self.changed.notify_one();
        }
    }
}

impl Drop for Ticking<'_> {
    fn drop(&mut self) {
        self.0.update(|state| state.calls -= 1);
    }
}
