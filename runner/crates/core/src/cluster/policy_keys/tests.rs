use super::*;
use crate::message::testing::Plain as _;

fn name(version: &str) -> PolicyId {
    PolicyId::new("prod".to_owned(), format!("sha256:{version}"))
}

fn make(version: &str) -> StoredPolicy {
    StoredPolicy::new(name(version), version.to_owned(), BTreeMap::new())
}

fn put(mut keys: PolicyKeys, key: &str, value: &str) -> PolicyKeys {
    keys.values.insert(key.into(), value.into());
    keys
}

fn apply_all(versions: &[&str]) -> PolicyKeys {
    versions.iter().fold(PolicyKeys::default(), |keys, version| keys.with_stored(&make(version), false).unwrap())
}

#[test]
fn a_replaced_or_deleted_policy_comes_back_only_on_purpose() {
    let keys = apply_all(&["1", "2"]);
    assert_eq!(keys.with_stored(&make("2"), false).unwrap(), keys);
    assert_eq!(keys.with_stored(&make("1"), false).unwrap_err().code(), Some(Code::PolicyOutdated));
    let back = keys.with_stored(&make("1"), true).unwrap();
    assert_eq!(back.with_stored(&make("1"), false).unwrap(), back);
    assert_eq!(back.with_stored(&make("2"), false).unwrap_err().code(), Some(Code::PolicyOutdated));

    let deleted = keys.without_stored("prod").unwrap();
    assert!(deleted.list_stored().is_empty() && deleted.without_stored("prod").unwrap() == deleted);
    insta::assert_snapshot!(deleted.with_stored(&make("2"), false).unwrap_err().plain(), @r"
    the cluster has had the policy prod (sha256:2), and it was replaced or deleted [policy-outdated]
    hint: this file may be stale: `runner policy get` shows what the cluster has now
    hint: only if exactly this policy is to apply again for all nodes, add --go-back
    hint: a pipeline that applies the head of a Git branch should always pass --go-back, so that a revert works
    ");
    let commented = StoredPolicy { text: "# 2".to_owned(), ..make("2") };
    assert_eq!(keys.with_stored(&commented, false).unwrap().list_stored(), [Ok(commented)]);
}

#[test]
fn the_cluster_remembers_twenty_digests() {
    let versions: Vec<_> = (0..=21).map(|version| version.to_string()).collect();
    let keys = apply_all(&versions.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(["0", "1", "20"].map(|version| keys.with_stored(&make(version), false).is_ok()), [true, false, false]);
}

#[test]
fn the_edits_of_another_policy_do_not_bring_a_deleted_one_back() {
    let mut keys = apply_all(&["freeze"]).without_stored("prod").unwrap();
    for version in 0..50 {
        let id = PolicyId::new("other".to_owned(), format!("sha256:{version}"));
        keys = keys.with_stored(&StoredPolicy::new(id, version.to_string(), BTreeMap::new()), false).unwrap();
    }
    assert_eq!(keys.with_stored(&make("freeze"), false).unwrap_err().code(), Some(Code::PolicyOutdated));
}

#[test]
fn only_a_rollout_in_two_steps_returns_to_an_earlier_policy() {
    let roll_out = |keys: &PolicyKeys, version| {
        keys.with_required(&[name(version)], true, false)?.with_required(&[name(version)], false, false)
    };
    let new = roll_out(&roll_out(&PolicyKeys::default(), "old").unwrap(), "new").unwrap();
    assert_eq!(roll_out(&new, "new").unwrap(), new);
    assert_eq!(new.with_required(&[name("old")], false, false).unwrap_err().code(), Some(Code::PolicyOutdated));
    assert_eq!(roll_out(&new, "old").unwrap().list_required_ids(), [name("old")]);
    assert!(new.without_required().unwrap().with_stored(&make("new"), false).is_ok());
}

#[test]
fn a_marked_requirement_is_read_as_its_author_has_meant_it() {
    let marker = PolicyId::new("that it stores".to_owned(), "stored".to_owned());
    let held = PolicyId::new("prod".to_owned(), "held:sha256:file".to_owned());
    for (written, meant) in [(vec![marker.clone()], vec![]), (vec![marker, held], vec![name("file")])] {
        let keys = put(apply_all(&["1"]), Requirement::KEY, &stored_key::encode(&Requirement::new(written)));
        assert_eq!(keys.list_required_ids(), meant);
        let added = keys.with_required(&[name("next")], true, false).unwrap();
        assert_eq!(added.list_required_ids(), [meant, vec![name("next")]].concat());
        assert!(!keys.without_stored("prod").unwrap().without_required().unwrap().has_policy());
    }
}

#[test]
fn a_key_that_cannot_be_used_refuses_and_hides_no_other() {
    let large = stored_key::encode(&StoredPolicy { text: "x".repeat(256 << 10), ..make("1") });
    for value in ["damaged", &stored_key::encode(&make("1")), &large] {
        let keys = put(apply_all(&["1"]), "/runner.dev/policies/other", value);
        let codes: Vec<_> = keys.list_stored().into_iter().map(|entry| entry.err().and_then(|it| it.code())).collect();
        assert_eq!(codes, [Some(Code::PolicyUnusable), None]);
        assert_eq!(keys.without_stored("other").unwrap().list_names(), ["prod"]);
    }
}

#[test]
fn a_key_of_a_later_release_is_never_rewritten() {
    for key in ["/runner.dev/policies/prod", RETIRED_KEY, Requirement::KEY] {
        let keys = put(apply_all(&["1"]), key, r#"{"version":3}"#);
        let edited = match key {
            Requirement::KEY => keys.with_required(&[name("2")], false, true),
            _ => keys.with_stored(&make("2"), true),
        };
        assert_eq!(edited.unwrap_err().code(), Some(Code::UpgradeNeeded), "{key}");
        let after = keys.without_stored("prod").unwrap_or(keys);
        assert_eq!(after.values[key.as_bytes()], br#"{"version":3}"#);
    }
}

#[test]
fn the_number_of_policies_is_limited() {
    let add = |keys: PolicyKeys, number: usize| {
        let id = PolicyId::new(format!("p{number}"), number.to_string());
        keys.with_stored(&StoredPolicy { id, ..make("1") }, false)
    };
    let full = (0..MAX_POLICIES).try_fold(PolicyKeys::default(), add).unwrap();
    assert!(full.list_stored().iter().all(Result::is_ok));
    assert_eq!(add(full.clone(), MAX_POLICIES).unwrap_err().code(), Some(Code::TooManyPolicies));

    // Keys of other programs must not push a policy out of what is read.
    let crowded =
        (0..PolicyKeys::MAX_KEYS).fold(PolicyKeys::default(), |keys, n| put(keys, &format!("/runner.dev/policies-{n}"), ""));
    assert!(crowded.list_stored()[0].is_err());
}

#[test]
fn only_a_signed_policy_has_a_key_that_earlier_releases_refuse() {
    let key = PolicyKeys::name_key("prod").into_bytes();
    for artifact in [None, Some("oci://r.example/prod@sha256:0".to_owned())] {
        let policy = StoredPolicy { artifact, ..make("1") };
        let keys = PolicyKeys::default().with_stored(&policy, false).unwrap();
        let is_later = matches!(stored_key::decode::<StoredPolicy>(&key, &keys.values[&key]), Err(KeyError::Later(_)));
        assert_eq!((is_later, keys.list_stored()), (policy.artifact.is_some(), vec![Ok(policy)]));
    }
}
