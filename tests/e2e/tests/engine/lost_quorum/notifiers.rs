//! A notifier gets the cluster's history for every kind of news.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use runner_harness::{MockServer, Node, Reply, SOON, Scratch, Spawned, eventually, guest};
use serde_json::json;

use super::run;
use super::survivors::{found, kill};

#[tokio::test]
async fn a_notifier_that_reads_the_history_reports_a_policy_a_removal_a_lost_voter_and_a_recovery() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let pager = MockServer::start(scratch.path(), Reply::new(200, "")).await;
    let url = scratch.write("url", format!("https://127.0.0.1:{}/hook", pager.port));
    fs::set_permissions(url, Permissions::from_mode(0o600)).unwrap();
    let http = json!({
        "hosts": ["127.0.0.1"], "ports": [pager.port], "methods": ["POST"], "caFile": "ca.crt", "privateNetworks": ["127.0.0.1/32"],
    });
    let notifier = json!({
        "source": guest("asker"),
        "notifyOn": ["end", "voters"],
        "settings": { "ask": ["history", "secret", "http"] },
        "grants": { "http": [http], "secrets": { "hook": { "file": "url" } }, "random": true, "probes": { "memory": true } },
    });
    let write_policy = |name: &str, plugins| {
        let spec = json!({ "plugins": plugins });
        let policy =
            json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": name }, "spec": spec });
        scratch.write(format!("{name}.yaml"), policy.to_string())
    };
    let own = write_policy("own", vec![notifier]);
    let make_command = |line: &[&str]| {
        let mut command = a.stateless(line[0]);
        command.args(&line[1..]).arg("--state-dir").arg(&a.state_dir).env("RUNNER_POLICY", &own);
        command
    };
    let expect_news = async |news: &str| {
        eventually(news, SOON, async || {
            let bodies = pager.requests(200).into_iter().map(|request| String::from_utf8(request.body).unwrap());
            let bodies = Vec::from_iter(bodies);
            if bodies.iter().any(|body| body.starts_with(&format!("[\"{news}\""))) {
                Ok(())
            } else {
                Err(format!("{bodies:?}"))
            }
        })
        .await;
    };

    let stored = write_policy("stored", Vec::new());
    run(make_command(&["policy", "apply", stored.to_str().unwrap(), "--yes"]), &[]).await.expect_code(0);
    expect_news("run-finished after join join policy").await;

    run(c.command("leave"), &["--yes"]).await.expect_code(0);
    let learner = Node::plan(&scratch, "learner", &a.binary, a.tls);
    run(learner.join(&[a.client_url()]), &["--standby"]).await.expect_code(0);
    run(make_command(&["remove", "learner", "--yes"]), &[]).await.expect_code(0);
    expect_news("run-finished after join join policy remove join").await;

    let watcher = Spawned::start(make_command(&["watch", "--all"]));
    eventually("the watcher to begin", SOON, async || watcher.stderr().contains("watching for").then_some(()).ok_or("no"))
        .await;
    kill(&b).await;
    expect_news("voter-lost after join join policy remove join remove").await;
    watcher.kill();

    run(make_command(&["recover", "--yes", "--bump-revision=0"]), &[]).await.expect_code(0);
    expect_news("run-finished after join join policy remove join remove recover").await;
}
