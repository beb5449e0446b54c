//! The store stays within its size, and keeps whatever is named.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use serde_json::json;

use super::*;
use crate::pruning::MAX_SPARE_BYTES;
use crate::signed_policy::name_file;

/// The size of a Python plugin. The files are holes, which cost no disk.
const COMPONENT_BYTES: u64 = 20 << 20;

struct Node {
    scratch: TempDir,
    store: Store,
}

fn name_component(version: u32) -> Digest {
    Digest::of(format!("component {version}").as_bytes())
}

fn name_manifest(version: u32) -> Digest {
    Digest::of(format!("manifest {version}").as_bytes())
}

impl Node {
    fn new() -> Self {
        let scratch = tempfile::tempdir().unwrap();
        let store = Store::create(&scratch.path().join("state/plugins")).unwrap();
        Self { scratch, store }
    }

    /// Writes a policy as a fetch does, `version` seconds after 1970. It may share an earlier version's component.
    fn fetch(&self, name: &str, version: u32, component: u32) {
        let text = format!("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: {name}}}\nspec: {{}}\n");
        let components = [json!({"entry": 0, "name": "gate", "digest": name_component(component)})];
        let document = json!({"version": 1, "text": text, "files": {}, "components": components});
        let signature = Signature { key: String::new(), signature: String::new(), over: SignedContent::Component };
        let reference = format!("oci://registry.example/policies:{version}");
        let kept = json!({"version": 1, "reference": reference, "signature": signature, "document": document.to_string()});
        let time = UNIX_EPOCH + Duration::from_secs(version.into());

        if component == version {
            let file = File::create(self.store.locate_component(&name_component(version))).unwrap();
            file.set_len(COMPONENT_BYTES).unwrap();
            file.set_modified(time).unwrap();
        }
        let path = self.store.path().join(name_file(&name_manifest(version)));
        fs::write(&path, kept.to_string()).unwrap();
        File::open(path).unwrap().set_modified(time).unwrap();
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.scratch.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn prune(&self) -> Result<(), SupplyError> {
        self.store.prune(&[self.scratch.path().join("state")])
    }

    fn list_components(&self) -> Vec<u32> {
        (0..1000).filter(|version| self.store.locate_component(&name_component(*version)).exists()).collect()
    }

    fn list_policies(&self) -> Vec<u32> {
        (0..1000).filter(|version| self.store.path().join(name_file(&name_manifest(*version))).exists()).collect()
    }
}

#[test]
fn a_thousand_versions_leave_the_named_ones_and_a_bounded_rest() {
    let node = Node::new();
    let accepted = candidate("accepted", &component("a"), Some(&signing_key()));
    node.store.change().unwrap().accept(std::slice::from_ref(&accepted)).unwrap();
    for version in fs::read_dir(node.store.path()).unwrap() {
        File::open(version.unwrap().path()).unwrap().set_modified(UNIX_EPOCH).unwrap();
    }
    node.fetch("rarely-changed", 0, 0);
    node.store.keep_policies(None, [name_manifest(1)].into()).unwrap();
    node.store.keep_policies(Some("lisbon"), [name_manifest(2)].into()).unwrap();
    node.write("state/cp-4/journal", &json!({"digest": name_component(3)}).to_string());
    node.write("state/cp-4/journal-1", &json!({"path": node.store.locate_component(&name_component(4))}).to_string());
    node.write("elsewhere/promotions/decisions-1.jsonl", &json!({"digest": name_component(5)}).to_string());
    node.store.keep_for_runs(&node.scratch.path().join("elsewhere")).unwrap();
    node.store.keep_for_runs(&node.scratch.path().join("deleted")).unwrap();
    node.write("state/cp-4/run-1.json", &json!({"digest": name_component(6)}).to_string());
    node.write("state/plugins/.draft-of-a-killed-process", "half");

    for version in 1..1000 {
        node.fetch("prod", version, version);
        node.prune().unwrap();
    }

    let spare = (MAX_SPARE_BYTES / COMPONENT_BYTES) as u32;
    let newest = 1000 - 10 - spare..1000;
    assert_eq!(node.list_components(), Vec::from_iter((0..=5).chain(newest.clone())));
    assert_eq!(node.list_policies(), Vec::from_iter((0..=2).chain(newest)));
    assert!(!node.store.path().join(".draft-of-a-killed-process").exists());
    node.store.verified(&accepted.entry).unwrap();
}

#[test]
fn an_old_component_stays_as_long_as_a_policy_that_has_it() {
    let node = Node::new();
    for version in 0..20 {
        node.fetch("prod", version, if version == 8 { 0 } else { version });
    }
    node.prune().unwrap();
    assert_eq!(node.list_policies(), Vec::from_iter(4..20));
    assert_eq!(node.list_components(), Vec::from_iter([0, 4, 5, 6, 7].into_iter().chain(9..20)));
}

#[test]
fn nothing_is_removed_while_somebody_writes_or_a_user_is_unknown() {
    let node = Node::new();
    (0..20).for_each(|version| node.fetch("prod", version, version));
    let writing = node.store.begin_writing().unwrap();
    node.prune().unwrap();
    drop(writing);

    for (name, text) in [("used-by-x.json", r#"{"version": 2, "policies": []}"#), ("used-by-x.json", "{"), (lock::FILE, "?")]
    {
        node.store.write(name, text.as_bytes()).unwrap();
        assert!(node.prune().is_err(), "{text}");
        fs::remove_file(node.store.path().join(name)).unwrap();
    }
    node.write("state/cp-4/journal/unreadable", "");
    assert!(node.prune().is_err());
    assert_eq!(node.list_components().len(), 20);
}
