//! Gets a component's machine code: from the program itself, from another plugin of this process, from the cache, or from the compiler.

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use wasmtime::component::Component;

use super::builtin::Builtin;
use super::cache::Cache;
use super::engine::Engine;
use super::load_error::{LoadError, describe_causes};
use super::source::Bytes;

/// The size in bytes from which on a component takes a second or more to compile. A QuickJS guest has 1.6 MB.
const LARGE_COMPONENT: usize = 1 << 20;

/// How many components stay in memory after their last use, if no cache has them.
const MAX_UNCACHED: usize = 8;

/// The code that this process uses.
static SLOTS: Mutex<BTreeMap<Key, Slot>> = Mutex::new(BTreeMap::new());

/// Keeps code alive that would have to be compiled again, the newest first. A watcher loads its plugins for each use.
static UNCACHED: Mutex<VecDeque<Arc<Executable>>> = Mutex::new(VecDeque::new());

/// The cache's directory, and the component's digest.
type Key = (Option<PathBuf>, [u8; 32]);

/// Whoever loads a component holds this lock meanwhile, so that the others wait for that code.
type Slot = Arc<Mutex<Weak<Executable>>>;

/// A component that is ready to be linked.
pub(super) struct Executable {
    pub(super) engine: Arc<Engine>,
    pub(super) component: Component,
    /// Why its kept code was not used, if it was not trusted.
    pub(super) mistrusted: Option<String>,
    /// Why its code was not cached, if that failed.
    pub(super) not_kept: Option<String>,
}

/// Where code may come from, besides the program.
#[derive(Clone, Copy)]
pub(super) struct CodeSources<'a> {
    pub(super) cache_dir: Option<&'a Path>,
    pub(super) may_compile: bool,
    /// Is called with the size before a large component is compiled.
    pub(super) announce: &'a dyn Fn(u64),
}

impl CodeSources<'_> {
    /// Returns `None` if the component would have to be compiled, and may not be. Blocks while it is compiled.
    pub(super) fn obtain(self, component: &Bytes) -> Result<Option<Arc<Executable>>, LoadError> {
        let slot = find_slot(self.cache_dir, component.digest);
        let mut slot = slot.lock();
        if let Some(shared) = slot.upgrade() {
            return Ok(Some(shared));
        }
        let loaded = self.load(component)?;
        *slot = loaded.as_ref().map(Arc::downgrade).unwrap_or_default();
        Ok(loaded)
    }

    fn load(self, Bytes { bytes, digest }: &Bytes) -> Result<Option<Arc<Executable>>, LoadError> {
        let engine = Engine::get().map_err(|error| LoadError::Internal(describe_causes(&error)))?;
        let of_kept_code = |component| {
            Ok(Some(Arc::new(Executable { engine: Arc::clone(&engine), component, mistrusted: None, not_kept: None })))
        };
        let mut mistrusted = None;
        if let Some(code) = Builtin::find_code(bytes) {
            match engine.load(&code) {
                Ok(component) => return of_kept_code(component),
                // A vendor's program may have other features of wasmtime than the build script had.
                Err(error) => mistrusted = Some(describe_causes(&error)),
            }
        }

        let open = |dir: &Path| Cache::open(dir).map_err(|error| format!("{}: {error}", dir.display()));
        let cache = self.cache_dir.map(open);
        if let Some(Ok(cache)) = &cache {
            match cache.get(&engine, digest) {
                Ok(Some(component)) => return of_kept_code(component),
                Ok(None) => {}
                Err(why) => mistrusted = Some(why),
            }
        }
        if !self.may_compile {
            return Ok(None);
        }

        if bytes.len() >= LARGE_COMPONENT {
            (self.announce)(bytes.len() as u64);
        }
        let code = engine.compile(bytes).map_err(|error| explain_invalid(&error))?;
        let put = |cache: Cache| cache.put(&engine, digest, &code).map_err(|e| format!("{}: {e}", cache.path().display()));
        let not_kept = cache.and_then(|cache| cache.and_then(put).err());
        // Only a run shows a plugin's notes.
        if let Some(why) = &not_kept {
            tracing::warn!("a plugin's compiled code cannot be cached, so each command compiles it again: {why}");
        }
        let component = engine.load(&code).map_err(|error| LoadError::Internal(describe_causes(&error)))?;
        let executable = Arc::new(Executable { engine, component, mistrusted, not_kept });
        if self.cache_dir.is_none() || executable.not_kept.is_some() {
            let mut uncached = UNCACHED.lock();
            uncached.push_front(Arc::clone(&executable));
            uncached.truncate(MAX_UNCACHED);
        }
        Ok(Some(executable))
    }
}

fn find_slot(cache_dir: Option<&Path>, digest: [u8; 32]) -> Slot {
    let mut slots = SLOTS.lock();
    // Nobody holds the lock of a slot that only this map has.
    slots.retain(|_, slot| Arc::strong_count(slot) > 1 || slot.lock().strong_count() > 0);
    Arc::clone(slots.entry((cache_dir.map(Path::to_owned), digest)).or_default())
}

/// Returns why a file that begins like a component is not a valid one.
fn explain_invalid(error: &wasmtime::Error) -> LoadError {
    let text = describe_causes(error);
    if text.contains("unexpected end") { LoadError::Truncated } else { LoadError::Invalid(text) }
}
