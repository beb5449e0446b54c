//! Packs a policy file with its rule files and its components for a registry.

use std::collections::BTreeMap;
use std::path::Path;

use runner_core::Failure;
use runner_core::cluster::policy_keys::StoredPolicy;
use runner_host::{Builtin, MAX_SIZE};
use runner_supply::{self as supply, Digest, PolicyComponent, PolicyDocument, Reference, Store};

use crate::cluster_policies::{Carrier, ClusterPolicy, PolicyTexts, check_size};
use crate::plugin_entries::{Entry, read_entries};
use crate::rule_files::RuleFiles;

/// The content of a policy's artifact.
pub struct PackedPolicy {
    pub document: PolicyDocument,
    pub components: BTreeMap<Digest, Vec<u8>>,
    /// The policy with this machine's paths.
    pub policy: ClusterPolicy,
}

impl PackedPolicy {
    /// Reads a policy that is to be pushed to `target`. Refuses one that no node would take from there.
    pub fn read(path: &Path, target: &Reference, store: Option<&Store>) -> Result<Self, Failure> {
        let PolicyTexts { file, text, files } = PolicyTexts::read(path, Carrier::Artifact)?;
        let (entries, id) = read_entries(&file, RuleFiles::Stored(&files), store).map_err(Failure::bad_input)?;
        let entries: Vec<Entry> = entries.into_iter().collect::<Result<_, _>>().map_err(Failure::bad_input)?;

        // Every digest has the same length.
        let artifact = Reference { digest: Some(Digest::of(b"")), ..target.clone() }.to_string();
        let stored = StoredPolicy::new(id.clone(), text.clone(), files.clone());
        check_size(&StoredPolicy { artifact: Some(artifact), ..stored }, path)?;

        let mut document = PolicyDocument { text, files, components: Vec::new() };
        let mut components = BTreeMap::new();
        for Entry { index, plugin, .. } in entries.iter().filter(|entry| !Builtin::is_source(&entry.plugin.path)) {
            let component = supply::read_file(&plugin.path, MAX_SIZE, "the component")?;
            let digest = Digest::of(&component);
            document.components.push(PolicyComponent { entry: *index, name: plugin.name.clone(), digest });
            components.insert(digest, component);
        }
        let policy = ClusterPolicy::of_entries(file, entries, id).map_err(Failure::bad_input)?;
        Ok(Self { document, components, policy })
    }
}
