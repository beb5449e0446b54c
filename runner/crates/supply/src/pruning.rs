//! Removes the store's files that nothing names.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use runner_config::policy::PolicyFile;
use runner_core::private_folder::ListedFile;

use super::signed_policy::{FILE_SUFFIX, MAX_KEPT_BYTES, name_file};
use super::store::{DIGEST_PREFIX, component_file, signature_file, unusable};
use super::users::list_files_of_runs;
use super::{Store, SupplyError, UnverifiedPolicy};

/// How much the store keeps of what nothing names, in bytes. A process may still run under a policy that has just been replaced.
pub(super) const MAX_SPARE_BYTES: u64 = 128 << 20;

/// How many versions of each signed policy stay in any case. A node need not have seen yet which one its cluster stores, and an
/// operator may go back to an earlier one.
const KEPT_VERSIONS: usize = 10;

/// A signed policy in the store.
struct KeptPolicy {
    file: ListedFile,
    /// Its repository and its `metadata.name`, which all its versions share.
    lineage: (String, Option<String>),
    /// The names of its components' files.
    components: Vec<String>,
}

impl Store {
    /// Removes drafts, and the oldest files that no accepted plugin, policy, journal or recording names. `state_dirs` count
    /// besides the directories that the store knows. Does nothing while another process writes to the store.
    ///
    /// # Errors
    ///
    /// Something that may name a file cannot be read. No component is removed then.
    pub fn prune(&self, state_dirs: &[PathBuf]) -> Result<(), SupplyError> {
        let explain = |error| unusable(self.path(), &error);
        let Some(_tidying) = self.folder.begin_tidying().map_err(explain)? else { return Ok(()) };
        let files = self.folder.list_files().map_err(explain)?;
        let mut spare = Vec::from_iter(files.iter().filter(|file| file.name.starts_with(DIGEST_PREFIX)).cloned());
        if spare.iter().map(|file| file.bytes).sum::<u64>() <= MAX_SPARE_BYTES {
            return Ok(());
        }

        let policies = self.read_policies(&files)?;
        let named = self.list_named(&files, &policies, state_dirs)?;
        spare.retain(|file| !named.contains(&file.name));
        // A policy is of no use without its components. So they count as new as it is, and it goes before them.
        let mut used_at = BTreeMap::new();
        for policy in policies.iter().rev() {
            used_at.extend(policy.components.iter().map(|name| (name, policy.file.used_at)));
        }
        for file in &mut spare {
            file.used_at = file.used_at.max(*used_at.get(&file.name).unwrap_or(&file.used_at));
        }
        spare.sort_by_key(|file| file.name.ends_with(FILE_SUFFIX));
        self.folder.keep_newest(spare, MAX_SPARE_BYTES).map_err(explain)
    }

    /// Lists the names of the files that must stay.
    fn list_named(
        &self,
        files: &[ListedFile],
        policies: &[KeptPolicy],
        state_dirs: &[PathBuf],
    ) -> Result<BTreeSet<String>, SupplyError> {
        let mut named = BTreeSet::new();
        let lock = self.lock()?;
        for entry in lock.entries().iter().chain(lock.list_other_versions()) {
            named.insert(component_file(&entry.digest));
            named.extend(entry.signer.as_ref().map(|signer| signature_file(&signer.signature)));
        }

        let mut state_dirs = BTreeSet::from_iter(state_dirs.to_vec());
        for file in files {
            if let Some(note) = self.read_note(&file.name)? {
                named.extend(note.policies.iter().map(name_file));
                state_dirs.extend(note.state_dir);
            }
        }
        for state_dir in state_dirs {
            named.extend(list_files_of_runs(&state_dir).map_err(|error| unusable(&state_dir, &error))?);
        }

        let mut versions = BTreeMap::<_, usize>::new();
        for policy in policies {
            let seen = versions.entry(&policy.lineage).or_default();
            *seen += 1;
            if *seen <= KEPT_VERSIONS || named.contains(&policy.file.name) {
                named.insert(policy.file.name.clone());
                named.extend(policy.components.iter().cloned());
            }
        }
        Ok(named)
    }

    /// Returns the signed policies, the newest first. A damaged one names nothing, because it is fetched again.
    fn read_policies(&self, files: &[ListedFile]) -> Result<Vec<KeptPolicy>, SupplyError> {
        let mut policies = Vec::new();
        for file in files.iter().filter(|file| file.name.ends_with(FILE_SUFFIX)) {
            let bytes = self.read(&file.name, MAX_KEPT_BYTES)?;
            policies.extend(bytes.and_then(|bytes| KeptPolicy::decode(file, &bytes)));
        }
        policies.sort_by_key(|policy| Reverse(policy.file.used_at));
        Ok(policies)
    }
}

impl KeptPolicy {
    fn decode(file: &ListedFile, bytes: &[u8]) -> Option<Self> {
        let policy = UnverifiedPolicy::decode(bytes).ok()?;
        let document = policy.read_claimed_document().ok()?;
        let parsed = PolicyFile::of_bytes(Path::new(&file.name), document.text.as_bytes()).ok();
        Some(Self {
            file: file.clone(),
            lineage: (policy.read_reference().ok()?.name(), parsed.map(|parsed| parsed.policy.metadata.name.0)),
            components: document.list_digests().iter().map(component_file).collect(),
        })
    }
}
