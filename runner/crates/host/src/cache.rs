//! A cache of compiled components: compiling a JavaScript or Python guest takes seconds, reading it back milliseconds.
//!
//! Compiled code runs with all of runner's rights, so this is strict. The directory and its files must belong to
//! runner's user and be writable by no other, the digest of each file's content is checked, and on any doubt the
//! component is compiled anew. The digest guards against damage, not against an attacker who can write as this user:
//! such an attacker does not need this file. A precompiled file is never accepted from the operator, see
//! [`super::source`].

use std::hash::{Hash, Hasher};
use std::io;
use std::path::Path;

use sha2::{Digest, Sha256};
use wasmtime::component::Component;

use super::engine::{Code, Engine};
use runner_core::private_folder::Folder;

/// The first bytes of a cache file. They change with the layout: magic, digest of the rest, the rest.
const MAGIC: &[u8; 16] = b"runner-cwasm-01\n";

const EXTENSION: &str = ".cwasm";

/// The most compiled code that a cache keeps, in bytes.
pub(super) const MAX_BYTES: u64 = 512 << 20;

/// A private directory of compiled components.
pub(super) struct Cache {
    folder: Folder,
}

/// Hashes what a file's key is made of: `precompile_compatibility_hash` is only available as a `Hash`.
struct Sha(Sha256);

impl Cache {
    /// Opens the directory, and creates it (0700) if it does not exist.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created, is a symbolic link, belongs to another user, or is writable by others.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        Folder::create(path).map(|folder| Self { folder })
    }

    pub(super) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the compiled form of the component with this digest, or `None` if it is not in the cache.
    ///
    /// # Errors
    ///
    /// Fails with the reason if there is a cached file that cannot be trusted. It must not be used.
    pub(super) fn get(&self, engine: &Engine, component: &[u8; 32]) -> Result<Option<Component>, String> {
        let name = file_name(engine.compatibility(), component);
        let content = match self.folder.read(&name, MAX_BYTES) {
            Ok(content) => content,
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(e) => return Err(e.to_string()),
        };
        let code = verified(&content).ok_or("its content does not match its digest")?;
        // A cache that cannot be written to drops no file either.
        let _ = self.folder.touch(&name);
        // SAFETY: the code comes from a file that only our user can write, in a directory that only our user can write, and
        // its digest was checked. The file's name depends on what the code must fit, and wasmtime checks that again.
        #[allow(unsafe_code, reason = "nobody can check compiled code; this is the one place that vouches for a file")]
        let code = unsafe { Code::kept(code) };
        engine.load(&code).map(Some).map_err(|_| "wasmtime does not accept it".to_owned())
    }

    /// Stores a compiled component in one step: no reader ever sees half a file. Drops the files that have been unused for
    /// the longest time, if the cache is too large then.
    pub(super) fn put(&self, engine: &Engine, component: &[u8; 32], code: &Code<'_>) -> io::Result<()> {
        let parts = [MAGIC, &Sha256::digest(code.bytes())[..], code.bytes()];
        if parts.iter().map(|part| part.len() as u64).sum::<u64>() > MAX_BYTES {
            return Err(io::Error::other("the code is larger than the whole cache"));
        }
        // etcd may have its log on this disk, and would wait for a flush. The digest shows what a crash has damaged.
        self.folder.write_unflushed(&file_name(engine.compatibility(), component), &parts)?;

        let Some(_tidying) = self.folder.begin_tidying()? else { return Ok(()) };
        let mut files = self.folder.list_files()?;
        files.retain(|file| file.name.ends_with(EXTENSION));
        self.folder.keep_newest(files, MAX_BYTES)
    }
}

/// Returns the compiled code in a cache file, or `None` if the file is damaged or has another format.
fn verified(content: &[u8]) -> Option<&[u8]> {
    let (digest, code) = content.strip_prefix(MAGIC)?.split_at_checked(32)?;
    (Sha256::digest(code).as_slice() == digest).then_some(code)
}

/// Returns the file's name: the digest of the component's digest, runner's version, and the engine's settings, target
/// and wasmtime version.
pub(super) fn file_name(compatibility: impl Hash, component: &[u8; 32]) -> String {
    let mut key = Sha(Sha256::new_with_prefix(component));
    compatibility.hash(&mut key);
    env!("CARGO_PKG_VERSION").hash(&mut key);
    hex::encode(key.0.finalize()) + EXTENSION
}

impl Hasher for Sha {
    fn finish(&self) -> u64 {
        let digest = self.0.clone().finalize();
        digest.iter().take(8).fold(0, |n, byte| n << 8 | u64::from(*byte))
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }
}
