//! The plugin store: components and signatures by digest, and the lock that says what they are.
//!
//! Only [`Store::prune`] removes a file.

use std::io;
use std::path::{Path, PathBuf};

use super::candidate::Candidate;
use super::lock::{self, Entry, Lock};
use super::signature::{self, Signature};
use super::{Digest, SupplyError, check};
use runner_core::private_folder::{Folder, Held};

/// How the names of components, signatures and signed policies begin.
pub(super) const DIGEST_PREFIX: &str = "sha256-";

/// A private folder of accepted plugins.
#[derive(Debug)]
pub struct Store {
    pub(super) folder: Folder,
}

/// The right to change a store. No other process has it until this is dropped.
#[derive(Debug)]
pub struct LockedStore<'a> {
    store: &'a Store,
    lock: Lock,
    _held: Held,
}

impl Store {
    /// Opens the store, and creates it (mode 0700) if it does not exist.
    ///
    /// # Errors
    ///
    /// The store cannot be created, is a link, belongs to another user, or may be written to by others.
    pub fn create(path: &Path) -> Result<Self, SupplyError> {
        Folder::create(path).map(|folder| Self { folder }).map_err(|e| unusable(path, &e))
    }

    /// Opens the store, or returns `None` if there is no such folder.
    ///
    /// # Errors
    ///
    /// The same as those of [`create`](Self::create).
    pub fn open(path: &Path) -> Result<Option<Self>, SupplyError> {
        match Folder::open(path) {
            Ok(folder) => Ok(Some(Self { folder })),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(e) => Err(unusable(path, &e)),
        }
    }

    /// The path of the store.
    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Reads the lock with the accepted plugins. It is empty if there is no such file yet.
    ///
    /// # Errors
    ///
    /// The lock is not as runner wrote it.
    pub fn lock(&self) -> Result<Lock, SupplyError> {
        let read = |name: &str| {
            let path = self.path().join(name);
            match self.folder.read(name, lock::MAX_SIZE) {
                Ok(bytes) => Ok(Some((bytes, path))),
                Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
                Err(e) => Err(SupplyError::BadLock { path, reason: e.to_string() }),
            }
        };
        let Some((bytes, path)) = read(lock::FILE)? else { return Ok(Lock::default()) };
        let mut lock = Lock::parse(&bytes, &path)?;
        if let Some((bytes, path)) = read(lock::OTHER_VERSIONS_FILE)? {
            lock.decode_others(&bytes, &path)?;
        }
        Ok(lock)
    }

    /// Returns the path of the component with this digest. The file is not checked.
    pub fn locate_component(&self, digest: &Digest) -> PathBuf {
        self.path().join(component_file(digest))
    }

    /// Lists the names of the store's files, or none if the store cannot be read.
    pub(super) fn list_files(&self) -> Vec<String> {
        self.folder.names().unwrap_or_default()
    }

    /// Reads a file of the store, or returns `None` if there is none.
    pub(super) fn read(&self, name: &str, limit: u64) -> Result<Option<Vec<u8>>, SupplyError> {
        match self.folder.read(name, limit) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(e) => Err(unusable(&self.path().join(name), &e)),
        }
    }

    /// Writes a whole file. One that is named by its digest needs no [`LockedStore`], because every writer has the same content.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> Result<(), SupplyError> {
        self.folder.write(name, bytes).map_err(|e| unusable(self.path(), &e))
    }

    /// Keeps the store from being pruned, while files are written that nothing names yet.
    pub(super) fn begin_writing(&self) -> Result<Held, SupplyError> {
        self.folder.begin_writing().map_err(|e| unusable(self.path(), &e))
    }

    /// The path of an entry's component. The file is not checked.
    pub(crate) fn component_path(&self, entry: &Entry) -> PathBuf {
        self.locate_component(&entry.digest)
    }

    /// Returns the component of an entry, after checking everything that the lock says about it: digest, contract,
    /// imports, signature.
    ///
    /// # Errors
    ///
    /// Something differs from what was accepted.
    pub fn verified(&self, entry: &Entry) -> Result<Vec<u8>, SupplyError> {
        let component = self.component(entry)?;
        check::component(entry, &component)?;
        check::signature(entry, &component, self.signature_bytes(entry)?.as_deref())?;
        Ok(component)
    }

    /// Begins a change of the store.
    ///
    /// # Errors
    ///
    /// Another process is changing the store, or [`lock`](Self::lock) fails.
    pub fn change(&self) -> Result<LockedStore<'_>, SupplyError> {
        let held = self.folder.hold().map_err(|e| unusable(self.path(), &e))?;
        let held = held.ok_or_else(|| SupplyError::Busy(self.path().to_owned()))?;
        Ok(LockedStore { store: self, lock: self.lock()?, _held: held })
    }

    /// The signature kept for an entry, or `None` if the entry has no signer.
    pub(super) fn signature(&self, entry: &Entry) -> Result<Option<Signature>, SupplyError> {
        let bytes = self.signature_bytes(entry)?;
        let parse = |bytes: Vec<u8>| Signature::parse(&bytes).map_err(|reason| check::kept(entry, reason));
        bytes.map(parse).transpose()
    }

    /// The bytes of an entry's signature, checked against the digest in the lock.
    pub(super) fn signature_bytes(&self, entry: &Entry) -> Result<Option<Vec<u8>>, SupplyError> {
        let Some(signer) = &entry.signer else { return Ok(None) };
        let read = self.folder.read(&signature_file(&signer.signature), signature::MAX_SIZE);
        let bytes = read.map_err(|e| match e.kind() {
            io::ErrorKind::NotFound => check::kept(entry, "it is missing from the store".to_owned()),
            _ => check::kept(entry, e.to_string()),
        })?;
        match Digest::of(&bytes) == signer.signature {
            true => Ok(Some(bytes)),
            false => Err(check::kept(entry, "it was changed since it was accepted".to_owned())),
        }
    }

    fn component(&self, entry: &Entry) -> Result<Vec<u8>, SupplyError> {
        let path = self.component_path(entry);
        let read = self.folder.read(&component_file(&entry.digest), runner_host::MAX_SIZE);
        let bytes = read.map_err(|e| match e.kind() {
            io::ErrorKind::NotFound => SupplyError::ComponentMissing { name: entry.name.clone(), path: path.clone() },
            _ => SupplyError::Store { path: path.clone(), reason: e.to_string() },
        })?;
        match Digest::of(&bytes) {
            found if found == entry.digest => Ok(bytes),
            found => Err(SupplyError::ComponentChanged { name: entry.name.clone(), found, locked: entry.digest }),
        }
    }
}

impl LockedStore<'_> {
    /// The accepted plugins as they are now.
    pub fn lock(&self) -> &Lock {
        &self.lock
    }

    /// Accepts these plugins in one step. Each takes its name from the plugin that has it, which stays accepted as another version.
    /// The lock is written last.
    ///
    /// # Errors
    ///
    /// The store cannot be written to. In that case nothing is accepted.
    pub fn accept(&mut self, candidates: &[Candidate]) -> Result<(), SupplyError> {
        let writing = self.store.begin_writing()?;
        let mut lock = self.lock.clone();
        for candidate in candidates {
            self.write_files(candidate)?;
            lock.put(candidate.entry.clone());
        }
        self.commit(lock, writing)
    }

    /// Accepts a further version of an accepted plugin. The name still stands for the version that has it.
    ///
    /// # Errors
    ///
    /// No plugin has the candidate's name, or the store cannot be written to.
    pub fn accept_other_version(&mut self, candidate: &Candidate) -> Result<(), SupplyError> {
        let mut lock = self.copy_lock_with(&candidate.entry.name)?;
        let writing = self.store.begin_writing()?;
        self.write_files(candidate)?;
        lock.put_other(candidate.entry.clone());
        self.commit(lock, writing)
    }

    /// Ends the acceptance of all versions of a plugin but the one that has its name, and returns them.
    ///
    /// # Errors
    ///
    /// No plugin has this name, or the store cannot be written to.
    pub fn remove_other_versions(&mut self, name: &str) -> Result<Vec<Entry>, SupplyError> {
        let mut lock = self.copy_lock_with(name)?;
        let removed = lock.remove_others(name);
        self.commit(lock, self.store.begin_writing()?)?;
        Ok(removed)
    }

    /// Ends the acceptance of all versions of a plugin, and returns its entry.
    ///
    /// # Errors
    ///
    /// No plugin has this name, or the store cannot be written to.
    pub fn remove(&mut self, name: &str) -> Result<Entry, SupplyError> {
        let mut lock = self.lock.clone();
        let entry = lock.remove(name).ok_or_else(|| SupplyError::NotLocked(name.to_owned()))?;
        self.commit(lock, self.store.begin_writing()?)?;
        Ok(entry)
    }

    fn copy_lock_with(&self, name: &str) -> Result<Lock, SupplyError> {
        match self.lock.get(name) {
            Some(_) => Ok(self.lock.clone()),
            None => Err(SupplyError::NotLocked(format!("named {name}"))),
        }
    }

    fn write_files(&self, candidate: &Candidate) -> Result<(), SupplyError> {
        self.store.write(&component_file(&candidate.entry.digest), &candidate.component)?;
        if let (Some(signer), Some(signature)) = (&candidate.entry.signer, &candidate.signature) {
            self.store.write(&signature_file(&signer.signature), &signature.to_bytes())?;
        }
        Ok(())
    }

    fn commit(&mut self, lock: Lock, writing: Held) -> Result<(), SupplyError> {
        // The file may still have the versions of a plugin that an earlier release has removed.
        let has_others_file = self.store.path().join(lock::OTHER_VERSIONS_FILE).exists();
        if has_others_file || !lock.list_other_versions().is_empty() {
            self.store.write(lock::OTHER_VERSIONS_FILE, lock.encode_others().as_bytes())?;
        }
        self.store.write(lock::FILE, lock.to_text().as_bytes())?;
        self.lock = lock;
        drop(writing);

        // A leftover is never read, so a failure does not matter.
        let _ = self.store.folder.begin_tidying();
        Ok(())
    }
}

/// The name of a component's file in the store.
pub(super) fn component_file(digest: &Digest) -> String {
    format!("{DIGEST_PREFIX}{}.wasm", digest.hex())
}

/// The name of a signature's file in the store.
pub(super) fn signature_file(digest: &Digest) -> String {
    format!("{DIGEST_PREFIX}{}.signature.json", digest.hex())
}

pub(super) fn unusable(path: &Path, error: &io::Error) -> SupplyError {
    SupplyError::Store { path: path.to_owned(), reason: error.to_string() }
}
