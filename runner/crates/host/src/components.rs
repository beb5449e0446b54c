//! Reads and compiles the components of a run. Each digest is loaded once, however many plugins use it.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use runner_core::Problem;

use super::cache::Cache;
use super::config::PluginConfig;
use super::executable::{CodeSources, Executable};
use super::interface::ComponentInterface;
use super::load_error::LoadError;
use super::source::{self, Bytes, Embedded, PluginSource};
use super::zones::{self, Zones};

/// `None` stands for a component that would have to be compiled, and may not be.
type Outcome = Result<Option<Arc<Compiled>>, LoadError>;

/// A file's path, and the address of an embedded component.
type Source = (PathBuf, Option<usize>);

/// The components of one run, for as long as its plugins are being loaded.
pub(super) struct Components {
    cache_dir: Option<PathBuf>,
    may_compile: bool,
    read: Memo<Source, Result<Arc<Bytes>, LoadError>>,
    compiled: Memo<[u8; 32], Outcome>,
}

/// A compiled component, and what is known about it.
pub(super) struct Compiled {
    pub(super) executable: Arc<Executable>,
    pub(super) interface: ComponentInterface,
    pub(super) digest: [u8; 32],
    pub(super) size: usize,
    /// The time zone database, if the component can open files.
    pub(super) zones: Option<Arc<Zones>>,
}

/// Computes the value of each key once. Other threads that want the same key wait for that value.
struct Memo<K, V>(Mutex<HashMap<K, Arc<OnceLock<V>>>>);

impl Components {
    pub(super) fn new(cache_dir: Option<PathBuf>, may_compile: bool) -> Self {
        Self { cache_dir, may_compile, read: Memo(Mutex::default()), compiled: Memo(Mutex::default()) }
    }

    /// Returns a plugin's compiled component. Blocks for seconds if the component is large and its compiled code is not cached.
    /// If a digest is pinned, no other component is compiled. Calls `announce` with the size before it compiles a large component.
    pub(super) fn get(&self, config: &PluginConfig, pinned: Option<&str>, announce: &dyn Fn(u64)) -> Outcome {
        let source = (config.path.clone(), config.embedded.map(|embedded| embedded.0.as_ptr().addr()));
        let read = || config.embedded.map_or_else(|| source::read(&config.path), Embedded::read).map(Arc::new);
        let component = self.read.get(source, read)?;

        let found = source::digest_text(&component.digest);
        if let Some(pinned) = pinned.filter(|pinned| *pinned != found) {
            return Err(LoadError::NotPinned { found, pinned: pinned.to_owned() });
        }
        let sources = CodeSources { cache_dir: self.cache_dir.as_deref(), may_compile: self.may_compile, announce };
        self.compiled.get(component.digest, || Ok(Compiled::obtain(&component, sources)?.map(Arc::new)))
    }
}

impl Compiled {
    /// Reads and compiles a component outside of a run.
    pub(super) fn read(source: &PluginSource, cache_dir: Option<&Path>) -> Result<Self, Problem> {
        let sources = CodeSources { cache_dir, may_compile: true, announce: &|_| () };
        let compile = || {
            let compiled = Self::obtain(&source::read(&source.path)?, sources)?;
            compiled.ok_or_else(|| LoadError::Internal("it was not compiled".to_owned()))
        };
        compile().map_err(|error| error.of(&source.name()))
    }

    fn obtain(component: &Bytes, sources: CodeSources<'_>) -> Result<Option<Self>, LoadError> {
        let Some(executable) = sources.obtain(component)? else { return Ok(None) };
        let interface = ComponentInterface::of(&executable.component, &component.bytes);
        let mut zones = None;
        if interface.imports_interface(zones::INTERFACE) {
            let cache = sources.cache_dir.and_then(|dir| Cache::open(dir).ok());
            let provided = Zones::provide(cache.as_ref().map(Cache::path))
                .map_err(|error| LoadError::Internal(format!("cannot write the time zone database: {error}")))?;
            zones = Some(Arc::new(provided));
        }
        Ok(Some(Self { executable, interface, digest: component.digest, size: component.bytes.len(), zones }))
    }
}

impl<K: Eq + std::hash::Hash, V: Clone> Memo<K, V> {
    fn get(&self, key: K, compute: impl FnOnce() -> V) -> V {
        let cell = Arc::clone(self.0.lock().entry(key).or_default());
        cell.get_or_init(compute).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_files_with_one_digest_share_their_code_and_each_pin_counts() {
        let folder = tempfile::tempdir().unwrap();
        let components = Components::new(None, true);
        let get = |name: &str, pinned| {
            let path = folder.path().join(name);
            std::fs::write(&path, wat::parse_str("(component)").unwrap()).unwrap();
            components.get(&PluginConfig::new(PluginSource { path, name: None }), pinned, &|_| ())
        };
        let [first, second] = ["a.wasm", "b.wasm"].map(|name| get(name, None).ok().flatten().unwrap());
        assert!(Arc::ptr_eq(&first, &second));
        assert!(matches!(get("a.wasm", Some("sha256:0")), Err(LoadError::NotPinned { .. })));
    }
}
