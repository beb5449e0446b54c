//! The stored policies, the history and the list of old members that a release has left in a cluster.

use std::collections::BTreeMap;
use std::path::Path;

use etcd_client::GetOptions;
use runner_core::cluster::Cluster as _;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::code::Code;
use runner_core::diagnosis::OldMembers;
use runner_etcd::EtcdCluster;
use runner_harness::released::{list_releases_with, read};
use runner_harness::{Finished, Node, SOON, Spawned, Stage, Tls, newest, running};
use rustix::process::Signal;
use serde_json::Value;

use super::events::assert_json_fields_kept;
use super::keys::Keys;
use super::recoveries::{assert_contains, read_json};

/// Each command that shows what the cluster stores, by the file that has its recorded output.
const QUERIES: [(&str, &[&str]); 3] =
    [("policies.json", &["policy", "get"]), ("policy.json", &["policy", "get", "rego"]), ("history.json", &["history"])];

const FREEZE: &str = "\
apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: freeze}
spec:
  plugins:
  - source: builtin:cel-rules
    settings: {checks: [{code: frozen, expression: 'false', message: the members are frozen}]}
";

async fn run(node: &Node, endpoint: &str, line: &[&str]) -> Finished {
    let mut command = node.stateless(line[0]);
    command.args(&line[1..]).args(["--output=json", "--insecure", "--endpoints", endpoint]);
    command.arg("--state-dir").arg(&node.state_dir);
    Spawned::start(command).finish(SOON).await
}

/// Makes a cluster that has each kind of entry in its history. Returns its keys and the answers to [`QUERIES`], by their files.
///
/// The recovery leaves the members `left` and `cleaned` behind. The policy `freeze` replaces an earlier version of itself.
pub(super) async fn fill_cluster(release: &Path) -> BTreeMap<&'static str, String> {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let (node, endpoint) = (&stage.node, &stage.node.client_url());
    let old_nodes = ["left", "cleaned"].map(|name| stage.another(name));
    for joiner in [node].into_iter().chain(&old_nodes) {
        let mut join = joiner.join(&stage.cluster.endpoints());
        join.args(["--label=ticket=OPS-7"]);
        Spawned::start(join).finish(SOON).await.expect_code(0);
    }
    run(node, endpoint, &["remove", "m1", "--yes", "--override-policy=the disk is failing"]).await.expect_code(0);
    for old in &old_nodes {
        running::end(&old.data_dir, Signal::KILL).await.unwrap();
    }
    let mut recover = node.command("recover");
    recover.args(["--yes", "--bump-revision=0"]);
    Spawned::start(recover).finish(SOON).await.expect_code(0);
    run(node, endpoint, &["remove", "cleaned", "--yes"]).await.expect_code(0);

    let retired = FREEZE.replace("'false'", "'true'");
    let scratch = &stage.cluster.scratch;
    let files = [scratch.write("retired.yaml", &retired), scratch.write("freeze.yaml", FREEZE)];
    for file in files.iter().chain([&release.join("policies/rego.yaml")]) {
        run(node, endpoint, &["policy", "apply", file.to_str().unwrap(), "--yes"]).await.expect_code(0);
    }

    let answer = node.client().await.get("/runner.dev/", Some(GetOptions::new().with_prefix())).await.unwrap();
    let keys: Keys = answer.kvs().iter().map(|it| (it.key_str().unwrap().into(), it.value_str().unwrap().into())).collect();
    let mut files = BTreeMap::from([("keys.json", format!("{:#}\n", serde_json::json!(keys))), ("retired.yaml", retired)]);
    for (name, line) in QUERIES {
        files.insert(name, run(node, endpoint, line).await.expect_code(0).stdout);
    }
    files
}

fn read_keys(text: &str) -> Keys {
    serde_json::from_str(text).unwrap()
}

#[tokio::test]
async fn the_policies_the_history_and_the_old_members_of_a_release_are_read() {
    for recorded in list_releases_with("cluster").into_iter().map(|release| release.join("cluster")) {
        let stage = Stage::set(1, &newest(), Tls::Off).await;
        for (key, value) in read_keys(&read(&recorded.join("keys.json"))) {
            stage.cluster.client().await.put(key, value, None).await.unwrap();
        }
        let (node, endpoint) = (&stage.node, &stage.cluster.members[0].client_url);

        for (name, line) in QUERIES {
            let released = read_json(&recorded.join(name));
            let mut today: Value = serde_json::from_str(&run(node, endpoint, line).await.expect_code(0).stdout).unwrap();
            // This cluster has other members, which the history reports as one more change.
            if let Some(entries) = released["entries"].as_array() {
                today["entries"].as_array_mut().unwrap().truncate(entries.len());
                assert_contains(&today["entries"], &released["entries"], name);
            } else {
                assert_contains(&today, &released, name);
            }
        }

        let client = EtcdCluster::new(None).unwrap();
        let keys: PolicyKeys = client.read_policy_keys(endpoint).await.unwrap();
        assert_eq!(keys.list_names(), ["freeze", "rego"]);
        assert_eq!(keys.read_requirement(), Ok(None));

        let old_members = OldMembers::read(&client, endpoint).await.unwrap();
        assert_eq!(Vec::from_iter(old_members.list().iter().map(|member| &member.name)), ["left"]);

        let refused = stage.joined_with(&[]).await.expect_code(11);
        assert!(refused.events_of("finding").iter().any(|finding| finding["code"] == "frozen"), "{refused:?}");
        let retired = recorded.join("retired.yaml");
        let applied = run(node, endpoint, &["policy", "apply", retired.to_str().unwrap(), "--yes"]).await;
        applied.expect_refusal(Code::PolicyOutdated);
    }
}

/// Nodes with different releases share a cluster.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn todays_policies_and_history_have_every_field_that_a_release_reads() {
    for release in list_releases_with("cluster") {
        let mut released = read_keys(&read(&release.join("cluster/keys.json")));
        // In these clusters the key has only the marker for runner 0.1.0, which no other release needs.
        released.remove(runner_core::cluster::requirement::Requirement::KEY);
        let today = read_keys(&fill_cluster(&release).await["keys.json"]);
        assert_eq!(today.len(), released.len(), "{today:#?}");
        for ((key, released), today) in released.iter().zip(today.values()) {
            assert_json_fields_kept(&serde_json::from_str(released).unwrap(), &serde_json::from_str(today).unwrap(), key);
        }
    }
}
