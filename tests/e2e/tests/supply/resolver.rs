//! Every command finds a plugin by the same names.

use std::fs;
use std::path::Path;

use runner_harness::{SOON, Spawned, Stage, Tls, guest, newest};
use serde_json::Value;

use super::store::Place;

#[tokio::test]
async fn an_accepted_plugin_is_inspected_and_tested_by_its_name() {
    let place = Place::new();
    let file = place.copy("steady-sync", "steady.wasm");
    place.done(&["plugin", "add", &file, "--name", "steady"]).await;
    let inspect = async |source: &str| {
        let printed = place.done(&["plugin", "inspect", source, "--output=json"]).await.stdout;
        serde_json::from_str::<Value>(&printed).unwrap()["digest"].clone()
    };
    let accepted = inspect(&file).await;

    // The source has changed, which is when an operator wants to look at it.
    place.copy("run-summary", "steady.wasm");
    assert_ne!(inspect(&file).await, accepted);
    assert_eq!(inspect("steady").await, accepted);

    fs::write(place.path("lag.yaml"), "name: behind\nsamples: {lag: [9000]}\nexpect: {verdict: wait}\n").unwrap();
    place.done(&["plugin", "test", "steady", "lag.yaml"]).await;
    for source in ["stedy", "oci://127.0.0.1:1/steady:1"] {
        place.refused(&["plugin", "inspect", source]).await;
        place.refused(&["plugin", "test", source, "lag.yaml"]).await;
    }
}

#[tokio::test]
async fn the_policy_that_is_printed_for_a_plugin_without_its_grant_can_be_pasted() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let check = async |plugin: &Path| {
        let mut command = stage.node.joining("check", &stage.cluster.endpoints());
        command.arg("--plugins").arg(plugin);
        Spawned::start(command).finish(SOON).await
    };
    let refused = check(&guest("certificate-check")).await.expect_code(2);

    let policy = refused.stderr.split('`').find(|text| text.starts_with("{apiVersion")).unwrap();
    let again = check(&scratch.write("pasted.yaml", policy)).await;
    assert_ne!(again.code(), Some(2), "{policy}\n{again:?}\n{refused:?}");
}
