//! Tests of scenarios with hand-written components, in the text format.

use runner_core::message::testing::WithoutFlags;
use tempfile::TempDir;

use super::{of_bytes, play};
use runner_host::StandalonePlugin;
use text::{NUMBERS, plain, teller};

#[path = "../../../host/src/tests/text.rs"]
mod text;

fn plugin(files: &TempDir, name: &str, text: &str) -> StandalonePlugin {
    let path = files.path().join(format!("{name}.wasm"));
    std::fs::write(&path, wat::parse_str(text).unwrap()).unwrap();
    StandalonePlugin::load(&path, None, None).unwrap()
}

#[tokio::test]
async fn random_values_are_the_same_in_each_play() {
    let files = tempfile::tempdir().unwrap();
    let text = "name: told\nevents: [{kind: run-finished}]\nexpect: {told: true}\n";
    let scenario = of_bytes("s.yaml".as_ref(), text.as_bytes()).unwrap().remove(0);
    let plugin = plugin(&files, "random", &teller(NUMBERS));
    let draw = async || play(&scenario, "s.yaml", &plugin, &WithoutFlags).await.differences.remove(0).got;
    assert_eq!(draw().await, draw().await);
}

#[tokio::test]
async fn a_role_that_it_has_not_is_refused_by_name() {
    let files = tempfile::tempdir().unwrap();
    let plugin = plugin(&files, "only-tells", &plain("(call $ok)"));
    let text = "name: near\nsamples: {lag: [0]}\nexpect: {verdict: approve}\n";
    let scenario = of_bytes("s.yaml".as_ref(), text.as_bytes()).unwrap().remove(0);
    let report = play(&scenario, "s.yaml", &plugin, &WithoutFlags).await;
    assert!(report.to_string().contains("`only-tells` does not have the role promotion"), "{report}");
}
