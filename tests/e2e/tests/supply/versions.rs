//! Several versions of one plugin on a node that takes its policy from a file.

use runner_harness::{Registry, Scratch, Tls};
use serde_json::Value;

use crate::store::Place;

fn write_policy(place: &Place, name: &str, entry: &str) {
    let head = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: prod}\n";
    std::fs::write(place.path(name), format!("{head}spec: {{plugins: [{{{entry}}}]}}\n")).unwrap();
}

async fn check(place: &Place, policy: &str) -> Value {
    serde_json::from_str(&place.done(&["policy", "check", policy, "--output=json"]).await.stdout).unwrap()
}

#[tokio::test]
async fn the_next_version_leaves_the_policy_in_force_as_it_is() {
    let (place, scratch) = (Place::new(), Scratch::new());
    let registry = Registry::start(&scratch, "registry", Tls::Off, false).await;
    let [first, second] = ["gate:1", "gate:2"].map(|tag| registry.reference(tag));
    for (guest, reference) in [("steady-sync", &first), ("version-window", &second)] {
        place.done(&["plugin", "push", &place.copy(guest, "gate.wasm"), reference, "--plain-http"]).await;
    }
    place.done(&["plugin", "add", &first, "--plain-http"]).await;
    write_policy(&place, "by-tag.yaml", &format!("source: '{first}'"));
    write_policy(&place, "by-name.yaml", "source: gate");
    let (by_tag, by_name) = (check(&place, "by-tag.yaml").await, check(&place, "by-name.yaml").await);
    let pin = &by_tag["plugins"][0]["digest"];
    write_policy(&place, "pinned.yaml", &format!("source: gate, digest: {pin}"));
    write_policy(&place, "stale-pin.yaml", &format!("source: '{second}', digest: {pin}"));
    write_policy(&place, "next.yaml", &format!("source: '{second}'"));

    place.done(&["plugin", "add", &second, "--plain-http"]).await;
    let next = check(&place, "next.yaml").await;
    assert!(next["plugins"][0]["name"] == "gate" && next["plugins"][0]["digest"] != *pin, "{next:#}");
    assert_eq!(check(&place, "by-name.yaml").await, by_name);

    place.done(&["plugin", "update", "gate", &second, "--plain-http", "--yes"]).await;
    assert_eq!([check(&place, "by-tag.yaml").await, check(&place, "next.yaml").await], [by_tag.clone(), next]);
    assert_eq!(check(&place, "pinned.yaml").await["plugins"][0]["digest"], *pin);
    place.runner(&["policy", "check", "stale-pin.yaml"]).await.expect_code(2);

    // A bundle has the version that its policy names, and can replace the bundle before it.
    let far = Place::new();
    for (policy, code) in [("by-tag.yaml", 0), ("next.yaml", 2)] {
        place.done(&["plugin", "bundle", "bundle.tar.gz", "--policy", policy]).await;
        let unbundle = ["plugin", "unbundle", &place.path("bundle.tar.gz"), "--policy", "policy.yaml"];
        far.runner(&unbundle).await.expect_code(code);
        far.done(&[&unbundle[..], &["--yes"]].concat()).await;
        assert_eq!(check(&far, "policy.yaml").await["digest"], check(&place, policy).await["digest"]);
    }

    place.done(&["plugin", "remove", "gate", "--other-versions"]).await;
    place.runner(&["policy", "check", "by-tag.yaml"]).await.expect_code(2);
}
