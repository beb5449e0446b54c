//! What a recovery says about the policies that the cluster requires or stores.

use etcd_client::GetOptions;
use runner_harness::{Node, Scratch, Tls, newest};
use serde_json::Value;

use super::restored_by_hand::restore_by_hand;
use super::survivors::{found, kill, restore, save_snapshot};
use super::{recover, run};

async fn list_policies(node: &Node) -> Vec<String> {
    const PREFIX: &str = "/runner.dev/policies/";
    let answer = node.client().await.get(PREFIX, Some(GetOptions::new().with_prefix())).await.unwrap();
    answer.kvs().iter().map(|pair| pair.key_str().unwrap().replace(PREFIX, "")).collect()
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_unreadable_requirement_is_reported_and_still_refuses_a_join() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    a.client().await.put("/runner.dev/required-policy", "damaged", None).await.unwrap();
    kill(&b).await;

    let recovered = recover(&a, &["--yes", "--bump-revision=0"]).await.expect_code(0).stderr;
    assert!(recovered.contains("cannot read whether the survivor's data requires a policy"), "{recovered}");

    let newcomer = Node::plan(&scratch, "c", &newest(), Tls::Off);
    let refused = run(newcomer.join(&[a.client_url()]), &[]).await.expect_code(10).stdout;
    assert!(refused.contains("cannot read which policy the cluster requires"), "{refused}");
}

#[tokio::test]
async fn a_restore_keeps_the_newer_policies_of_its_own_cluster() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let edit = async |line: &[&str]| {
        let mut command = a.stateless("policy");
        command.args(line).args(["--yes", "--state-dir"]).arg(&a.state_dir);
        run(command, &[]).await.expect_code(0)
    };
    let write = |name: &str, spec: &str| {
        let text = format!("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: {name}}}\nspec: {spec}");
        scratch.write(format!("{name}.yaml"), text).to_str().unwrap().to_owned()
    };
    edit(&["apply", &write("earlier", "{}")]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    edit(&["delete", "earlier"]).await;
    let freeze = "{plugins: [{source: 'builtin:cel-rules', settings: {checks: [{expression: 'false'}]}}]}";
    edit(&["apply", &write("freeze", freeze)]).await;

    let newcomer = Node::plan(&scratch, "b", &newest(), Tls::Off);
    for _ in 0..2 {
        restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0);
        assert_eq!(list_policies(&a).await, ["freeze"]);
        run(newcomer.join(&[a.client_url()]), &[]).await.expect_code(11);
        let history = run(a.command("history"), &["--output=json"]).await.expect_code(0).stdout;
        assert!(serde_json::from_str::<Value>(&history).unwrap()["policyDifference"].is_null(), "{history}");
    }

    // A copy is another cluster.
    restore(&a, &snapshot, &["--ignore-newer", "--copy"]).await.expect_code(0);
    assert_eq!(list_policies(&a).await, ["earlier"]);

    kill(&a).await;
    std::fs::remove_dir_all(a.data_dir.join("member")).unwrap();
    let restored = restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0).stderr;
    assert!(restored.contains("cannot tell whether the restore has lost a policy"), "{restored}");

    kill(&a).await;
    restore_by_hand(&a, &snapshot).await;
    let started = run(a.command("start"), &["--restored"]).await.expect_code(0);
    assert!(started.suggests("policy apply") && started.stderr.contains("policy earlier"), "{started:?}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_restore_by_hand_names_the_required_policy() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let text = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: night-freeze}\nspec: {}";
    let mut require = a.stateless("policy");
    require.arg("require").arg(scratch.write("policy.yaml", text)).arg("--state-dir").arg(&a.state_dir);
    run(require, &[]).await.expect_code(0);
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;

    kill(&a).await;
    restore_by_hand(&a, &snapshot).await;
    let started = run(a.command("start"), &["--restored"]).await.expect_code(0);
    assert!(started.stderr.contains("night-freeze"), "{started:?}");
}
