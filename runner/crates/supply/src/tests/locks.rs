//! Tests with locks that are complete and sealed, but do not fit the component.

use super::*;
use crate::resolve;

fn why(store: &Store) -> String {
    resolve("gate", Some(store)).unwrap_err().to_string()
}

#[test]
fn a_locked_name_is_its_component() {
    let (_scratch, store, entry) = store();
    let resolved = resolve("gate", Some(&store)).unwrap();
    assert_eq!((resolved.digest, resolved.entry.as_ref()), (entry.digest, Some(&entry)));
    assert_eq!(Digest::of(&std::fs::read(resolved.path).unwrap()), entry.digest);
    assert!(matches!(resolve("other", Some(&store)), Err(SupplyError::NotLocked(_))));
    assert!(matches!(resolve("gate", None), Err(SupplyError::NotLocked(_))));
    assert!(matches!(resolve("oci://r.example/gate", Some(&store)), Err(SupplyError::NotLocked(_))));
}

#[test]
fn a_lock_with_another_contract() {
    let (_scratch, store, entry) = store();
    put_lock(&store, Entry { contract: "0.1.0".into(), ..entry });
    assert_eq!(why(&store), "the lock file says that gate was built for runner:plugin 0.1.0, but its component says 0.1.1");
}

#[test]
fn a_lock_with_other_imports() {
    let (_scratch, store, mut entry) = store();
    entry.imports[1] = "runner:plugin/http@0.1.1".into();
    put_lock(&store, entry);
    assert_eq!(
        why(&store),
        "the imports of gate differ from the accepted ones: it imports runner:plugin/facts@0.1.0, which was not accepted; \
         it does not import runner:plugin/http@0.1.1, which was accepted"
    );
}

#[test]
fn a_lock_with_another_digest_or_signer() {
    let (_scratch, store, entry) = store();
    put_lock(&store, Entry { digest: Digest::of(b"x"), ..entry.clone() });
    assert!(matches!(resolve("gate", Some(&store)), Err(SupplyError::ComponentMissing { .. })));
    let other = Signer { key: Digest::of(b"x"), ..entry.signer.clone().unwrap() };
    put_lock(&store, Entry { signer: Some(other), ..entry.clone() });
    assert!(why(&store).contains("it was made with the key sha256:"), "{}", why(&store));
    let gone = Signer { signature: Digest::of(b"x"), ..entry.signer.clone().unwrap() };
    put_lock(&store, Entry { signer: Some(gone), ..entry });
    assert!(why(&store).contains("it is missing from the store"), "{}", why(&store));
}

#[test]
fn versions_live_side_by_side_until_they_are_removed() {
    let scratch = tempfile::tempdir().unwrap();
    let store = Store::create(&scratch.path().join("store")).unwrap();
    let [first, second, third] = ["1", "2", "3"].map(|tag| {
        let mut version = candidate("gate", &component(tag), None);
        version.entry.source = format!("oci://r.example/gate:{tag}");
        version
    });
    let digests = [&first, &second, &third].map(|version| Some(version.entry.digest));
    let find = |source: &str| resolve(source, Some(&store)).ok().map(|found| found.digest);
    let find_tags = || ["1", "2", "3"].map(|tag| find(&format!("oci://r.example/gate:{tag}")));
    let find_pinned = |source: &str| {
        let found = resolve(source, Some(&store)).unwrap();
        Some(crate::select_pinned(found, source, &first.entry.digest.to_string(), Some(&store)).unwrap().digest)
    };
    let mut change = store.change().unwrap();

    change.accept(std::slice::from_ref(&first)).unwrap();
    change.accept(std::slice::from_ref(&second)).unwrap();
    change.accept_other_version(&third).unwrap();
    assert_eq!((find_tags(), find("gate")), (digests, digests[1]));
    assert_eq!([find_pinned("gate"), find_pinned("oci://r.example/gate:2")], [digests[0], digests[1]]);

    assert_eq!(change.remove_other_versions("gate").unwrap().len(), 2);
    assert_eq!(find_tags(), [None, digests[1], None]);
    change.accept_other_version(&third).unwrap();
    change.remove("gate").unwrap();
    assert_eq!(find_tags(), [None; 3]);
    assert!(matches!(change.remove("gate"), Err(SupplyError::NotLocked(_))));
    assert!(store.component_path(&first.entry).exists(), "a recording may need it");
}

#[test]
fn a_file_is_held_to_what_was_accepted_of_it() {
    let (scratch, store, entry) = store();
    let file = scratch.path().canonicalize().unwrap().join("gate.wasm");
    std::fs::write(&file, component("a")).unwrap();
    let source = file.display().to_string();
    assert_eq!(resolve(&source, Some(&store)).unwrap().entry, None);
    put_lock(&store, Entry { source: source.clone(), ..entry });
    assert!(resolve(&source, Some(&store)).unwrap().entry.is_some());
    std::fs::write(&file, component("b")).unwrap();
    assert!(matches!(resolve(&source, Some(&store)), Err(SupplyError::SourceChanged { .. })));
    assert!(resolve(&source, None).unwrap().entry.is_none(), "without a store nothing is locked");
}

#[test]
fn a_half_written_store_is_never_read() {
    let (_scratch, store, entry) = store();
    std::fs::write(store.path().join(".draft-x"), "half").unwrap();
    store.change().unwrap().accept(&[candidate("more", &component("c"), None)]).unwrap();
    assert!(!store.path().join(".draft-x").exists());
    store.verified(&entry).unwrap();
    assert_eq!(Store::open(Path::new("/nonexistent/store")).unwrap().map(|_| ()), None);
}
