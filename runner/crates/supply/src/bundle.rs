//! Bundles: one archive with the lock, components, signatures and a policy, for nodes without a network.
//!
//! A bundle is a gzipped tar of files with fixed names, in a fixed order, without times and owners: the same content
//! gives the same bytes. The lock comes first and says what may follow. Anything else in an archive, links and long
//! names included, is refused.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::path::{Component, Path};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::read::GzDecoder;
use flate2::{Compression, GzBuilder};
use serde::{Deserialize, Serialize};
use tar::{Archive, Builder, EntryType, Header};

use super::candidate::Candidate;
use super::lock::{self, Entry, Lock};
use super::signature::{self, Signature};
use super::signed_policy::{MAX_KEPT_BYTES, UnverifiedPolicy};
use super::store::{component_file, signature_file};
use super::{Digest, PublicKey, Store, SupplyError, check, files};
use runner_core::text::one_line;
use runner_core::user_file::describe_excess;

/// The largest policy, in bytes.
pub const MAX_POLICY: u64 = 4 << 20;

/// The largest archive in bytes, packed and unpacked: it is held in memory, and fifty Python plugins are smaller.
pub(super) const MAX_ARCHIVE: u64 = 1 << 30;

const POLICY: &str = "policy.yaml";

/// The files that the policy names. Only a bundle that needs them has this part, which 0.1.0 refuses.
const POLICY_FILES: &str = "policy-files.json";
const POLICY_FILES_VERSION: u64 = 1;
const MAX_POLICY_FILES: u64 = 256 << 20;

/// A signed policy with its signature. Only its components may follow it.
pub(super) const SIGNED_POLICY: &str = "signed-policy.json";

/// A policy's rule files and components, by their paths below the policy's folder.
pub type PolicyFiles = BTreeMap<String, Vec<u8>>;

#[derive(Serialize, Deserialize)]
struct EncodedFiles {
    version: u64,
    /// The contents in base64.
    #[serde(default)]
    files: BTreeMap<String, String>,
}

/// The content of a bundle that is to be written.
#[derive(Debug)]
pub struct Bundle {
    lock: Lock,
    /// Names and contents, in the archive's order.
    parts: Vec<(String, Vec<u8>)>,
}

/// The content of a bundle that was read, verified.
#[derive(Debug)]
pub struct Loaded {
    /// The plugins, each checked as if it were loaded: digest, contract, imports, signature.
    pub candidates: Vec<Candidate>,
    /// The policy, if there is one. Its content is not checked.
    pub policy: Option<Vec<u8>>,
    /// The files that the policy names.
    pub files: PolicyFiles,
    /// The digest of the archive.
    pub digest: Digest,
}

impl Bundle {
    /// Collects the named plugins (all if none is named) and the policy. Verifies every plugin first.
    /// Each of `versions` takes the place of the plugin that has its name.
    ///
    /// # Errors
    ///
    /// A plugin is not locked, or differs from what was accepted.
    pub fn collect(
        store: &Store,
        names: &[String],
        versions: Vec<Entry>,
        policy: Option<Vec<u8>>,
    ) -> Result<Self, SupplyError> {
        let all = store.lock()?;
        let mut lock = Lock::default();
        let every: Vec<String> = all.entries().iter().map(|entry| entry.name.clone()).collect();
        for name in if names.is_empty() { &every } else { names } {
            lock.put(all.get(name).ok_or_else(|| SupplyError::NotLocked(name.clone()))?.clone());
        }
        versions.into_iter().for_each(|entry| lock.put(entry));
        let mut files = BTreeMap::new();
        for entry in lock.entries() {
            files.insert(component_file(&entry.digest), store.verified(entry)?);
            if let (Some(signer), Some(bytes)) = (&entry.signer, store.signature_bytes(entry)?) {
                files.insert(signature_file(&signer.signature), bytes);
            }
        }
        let mut parts = vec![(lock::FILE.to_owned(), lock.to_text().into_bytes())];
        parts.extend(policy.map(|policy| (POLICY.to_owned(), policy)));
        parts.extend(files);
        Ok(Self { lock, parts })
    }

    /// Creates a bundle with a policy and no accepted plugin.
    pub fn of_policy(policy: Vec<u8>) -> Self {
        Self::of_parts(vec![(POLICY.to_owned(), policy)])
    }

    /// Creates a bundle with an empty lock, and these files after it.
    pub(super) fn of_parts(mut parts: Vec<(String, Vec<u8>)>) -> Self {
        let lock = Lock::default();
        parts.insert(0, (lock::FILE.to_owned(), lock.to_text().into_bytes()));
        Self { parts, lock }
    }

    /// Adds the files that the policy names. Fails with their size if they are too large.
    pub fn add_policy_files(&mut self, files: &PolicyFiles) -> Result<(), String> {
        let files = files.iter().map(|(path, content)| (path.clone(), STANDARD.encode(content))).collect();
        let part = EncodedFiles { version: POLICY_FILES_VERSION, files };
        let text = serde_json::json!(part).to_string();
        if text.len() as u64 > MAX_POLICY_FILES {
            return Err(describe_excess(text.len() as u64, MAX_POLICY_FILES));
        }
        self.parts.extend((!part.files.is_empty()).then(|| (POLICY_FILES.to_owned(), text.into_bytes())));
        Ok(())
    }

    /// The names of the plugins in it.
    pub fn names(&self) -> Vec<&str> {
        self.lock.entries().iter().map(|entry| entry.name.as_str()).collect()
    }

    /// Writes the archive. Returns its digest, and its size in bytes.
    ///
    /// # Errors
    ///
    /// The file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(Digest, u64), SupplyError> {
        let failed =
            |e: std::io::Error| SupplyError::File { doing: "cannot write", path: path.to_owned(), reason: e.to_string() };
        let archive = self.archive().map_err(failed)?;
        files::write(path, &archive)?;
        Ok((Digest::of(&archive), archive.len() as u64))
    }

    fn archive(&self) -> std::io::Result<Vec<u8>> {
        // Neither a time nor the operating system in gzip's header.
        let mut gzip = GzBuilder::new().mtime(0).operating_system(255).write(Vec::new(), Compression::new(6));
        let mut tar = Builder::new(&mut gzip);
        for (name, content) in &self.parts {
            let mut header = Header::new_ustar();
            header.set_path(name)?;
            header.set_size(content.len() as u64);
            header.set_entry_type(EntryType::Regular);
            header.set_mode(0o644);
            header.set_mtime(0);
            header.set_uid(0);
            header.set_gid(0);
            header.set_cksum();
            tar.append(&header, content.as_slice())?;
        }
        tar.finish()?;
        drop(tar);
        gzip.flush()?;
        gzip.finish()
    }
}

impl Loaded {
    /// Reads an archive and verifies everything in it, but accepts nothing. With a key, every plugin must be signed by
    /// it. Blocks while it compiles each plugin, into the cache if there is one.
    ///
    /// # Errors
    ///
    /// The archive is not a bundle, or something in it differs from its lock. In that case nothing was written.
    pub fn read(path: &Path, key: Option<&PublicKey>, cache: Option<&Path>) -> Result<Self, SupplyError> {
        let bytes = files::read(path, MAX_ARCHIVE, "the bundle")?;
        let bad = |reason: String| SupplyError::BadBundle { path: path.to_owned(), reason };
        let mut parts = unpack(&bytes).map_err(bad)?;
        if parts.contains_key(SIGNED_POLICY) {
            return Err(bad("it holds a signed policy, and no accepted plugin".to_owned()));
        }
        let lock = parts.remove(lock::FILE).ok_or_else(|| bad("it has no plugins.lock".to_owned()))?;
        let lock = Lock::parse(&lock, &path.join(lock::FILE))?;
        let policy = parts.remove(POLICY);
        let files = parts.remove(POLICY_FILES).map(|part| decode_files(&part)).transpose().map_err(bad)?.unwrap_or_default();
        // Only an accepted plugin has its signature with it.
        if let Some((key, (name, _))) = key.zip(files.iter().find(|(_, content)| content.starts_with(b"\0asm"))) {
            let what = format!("{} in the bundle", one_line(name, 200));
            return Err(SupplyError::NotSigned { what, key: key.fingerprint().short() });
        }
        let mut candidates = Vec::new();
        for entry in lock.entries() {
            candidates.push(candidate(entry, &parts, key, cache, &bad)?);
        }
        Ok(Self { candidates, policy, files, digest: Digest::of(&bytes) })
    }
}

/// Whether a file at this path, from some folder, lies below that folder and is not hidden.
pub fn is_below_folder(path: &Path) -> bool {
    let is_plain = |part| {
        matches!(part, Component::CurDir)
            || matches!(part, Component::Normal(name) if !name.as_encoded_bytes().starts_with(b"."))
    };
    path.file_name().is_some() && path.components().all(is_plain)
}

fn decode_files(part: &[u8]) -> Result<PolicyFiles, String> {
    let damaged = || format!("its file {POLICY_FILES} is damaged");
    let version = serde_json::from_slice::<serde_json::Value>(part).map_err(|_| damaged())?["version"].clone();
    if version != POLICY_FILES_VERSION {
        return Err("a later runner has written it: upgrade runner".to_owned());
    }
    let encoded: EncodedFiles = serde_json::from_slice(part).map_err(|_| damaged())?;
    let decode = |(path, content): (String, String)| match is_below_folder(Path::new(&path)) {
        true => Ok((path, STANDARD.decode(content).map_err(|_| damaged())?)),
        false => Err(format!("the policy's file {:?} does not lie below the policy's directory", one_line(&path, 100))),
    };
    encoded.files.into_iter().map(decode).collect()
}

fn candidate(
    entry: &Entry,
    parts: &BTreeMap<String, Vec<u8>>,
    key: Option<&PublicKey>,
    cache: Option<&Path>,
    bad: &dyn Fn(String) -> SupplyError,
) -> Result<Candidate, SupplyError> {
    let part = |name: &str| parts.get(name).ok_or_else(|| bad(format!("{name}, of {}, is missing", entry.name)));
    let component = part(&component_file(&entry.digest))?;
    match Digest::of(component) {
        found if found == entry.digest => check::component(entry, component)?,
        found => return Err(bad(format!("the component of {} was changed: its digest is {found}", entry.name))),
    }
    let kept = match &entry.signer {
        Some(signer) => {
            let bytes = part(&signature_file(&signer.signature))?;
            if Digest::of(bytes) != signer.signature {
                return Err(check::kept(entry, "it was changed since it was accepted".to_owned()));
            }
            Some(bytes.as_slice())
        }
        None => None,
    };
    check::signature(entry, component, kept)?;
    if let Some(key) = key.map(PublicKey::fingerprint) {
        let (what, short) = (format!("{} in the bundle", entry.name), key.short());
        match &entry.signer {
            None => return Err(SupplyError::NotSigned { what, key: short }),
            Some(signer) if signer.key != key => {
                let why = format!("it is signed by {}", signer.key.short());
                return Err(SupplyError::BadSignature { what, key: short, why });
            }
            Some(_) => {}
        }
    }
    let signature = kept.map(Signature::parse).transpose().map_err(|reason| check::kept(entry, reason))?;
    Candidate::of_entry(entry.clone(), component.clone(), signature, cache)
}

/// Returns the archive's files by name. The lock comes first, and limits which files may follow and how large they may
/// be.
pub(super) fn unpack(bytes: &[u8]) -> Result<BTreeMap<String, Vec<u8>>, String> {
    let unreadable = |e: std::io::Error| format!("it cannot be unpacked: {}", one_line(&e.to_string(), 200));
    let mut archive = Archive::new(GzDecoder::new(bytes));
    let mut parts: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    let mut whole = 0;
    let mut allowed = BTreeMap::from([(lock::FILE.to_owned(), lock::MAX_SIZE)]);
    // Raw: no header may change the name or the size of the next file.
    for file in archive.entries().map_err(unreadable)?.raw(true) {
        let mut file = file.map_err(unreadable)?;
        let name = String::from_utf8_lossy(&file.path_bytes()).into_owned();
        let shown = one_line(&name, 100);
        if file.header().entry_type() != EntryType::Regular {
            return Err(format!("its entry {shown:?} is not a regular file"));
        }
        let limit = *allowed.get(&name).ok_or_else(|| format!("{shown:?} does not belong in it"))?;
        let size = file.header().size().map_err(unreadable)?;
        if size > limit {
            return Err(format!("its file {shown} has {size} bytes, but at most {limit} are allowed"));
        }
        let mut content = Vec::new();
        (&mut file).take(limit + 1).read_to_end(&mut content).map_err(unreadable)?;
        if content.len() as u64 != size {
            return Err(format!("its file {shown} is truncated"));
        }
        whole += size;
        if whole > MAX_ARCHIVE {
            return Err("it is too large when unpacked".to_owned());
        }
        if parts.contains_key(&name) {
            return Err(format!("it contains {shown} twice"));
        }
        if name == lock::FILE {
            allowed.extend(expected(&content)?);
        }
        if name == SIGNED_POLICY {
            let digests = UnverifiedPolicy::decode(&content)?.list_claimed_digests()?;
            allowed.extend(digests.iter().map(|digest| (component_file(digest), runner_host::MAX_SIZE)));
        }
        parts.insert(name, content);
    }
    Ok(parts)
}

/// The names and largest sizes of what may follow this lock.
fn expected(lock: &[u8]) -> Result<BTreeMap<String, u64>, String> {
    let lock = Lock::parse(lock, Path::new(lock::FILE)).map_err(|e| e.to_string())?;
    let mut expected = BTreeMap::from([(POLICY.to_owned(), MAX_POLICY), (POLICY_FILES.to_owned(), MAX_POLICY_FILES)]);
    expected.insert(SIGNED_POLICY.to_owned(), MAX_KEPT_BYTES);
    for entry in lock.entries() {
        expected.insert(component_file(&entry.digest), entry.size.min(runner_host::MAX_SIZE));
        expected.extend(entry.signer.iter().map(|signer| (signature_file(&signer.signature), signature::MAX_SIZE)));
    }
    Ok(expected)
}
