//! Tests with a cluster that asks for a user and a password.

use std::pin::pin;

use etcd_client::Client;
use futures::poll;
use runner_core::cluster::{Cluster, Reason};
use runner_etcd::EtcdCluster;
use runner_harness::{CHEAP_LOGIN_FLAG, Finished, SOON, Spawned, Stage, minors_of_tier, newest};
use serde_json::Value;

/// The password of etcd's `root`. Must not be found anywhere else.
const PASSWORD: &str = "a-password-to-look-for";

async fn ask_for_passwords(client: &Client) {
    let mut auth = client.auth_client();
    auth.user_add("root", PASSWORD, None).await.expect("a new user");
    auth.user_grant_role("root", "root").await.expect("the role exists");
    auth.auth_enable().await.expect("root has its role");
}

async fn joined(stage: &Stage, password: Option<&str>) -> Finished {
    let mut command = stage.node.join_for_people(&stage.cluster.endpoints());
    // Up to 3.4, each member hashes the password itself.
    command.arg(format!("--etcd-arg={CHEAP_LOGIN_FLAG}"));
    if let Some(password) = password {
        command.args(["--user", "root"]).env("ETCDCTL_PASSWORD", password);
    }
    Spawned::start(command).finish(SOON).await
}

#[tokio::test]
async fn a_cluster_that_asks_for_a_password() {
    for etcd in minors_of_tier() {
        let stage = Stage::set_for_logins(&etcd).await;
        ask_for_passwords(&stage.cluster.client().await).await;
        let nobody = joined(&stage, None).await;
        assert!(nobody.code() != Some(0) && nobody.stderr.contains("--user"), "etcd {}: {}", etcd.version, nobody.stderr);
        let wrong = joined(&stage, Some("wrong")).await;
        assert!(wrong.code() != Some(0), "{}", wrong.stderr);
        assert!(wrong.stderr.contains("authentication failed"), "etcd {}: {}", etcd.version, wrong.stderr);
        stage.assert_no_trace();

        let right = joined(&stage, Some(PASSWORD)).await.expect_code(0);
        assert!(!right.stderr.contains(PASSWORD), "{}", right.stderr);
        let mut status = stage.node.status(&[stage.node.client_url()]);
        status.args(["--user", "root"]).env("ETCDCTL_PASSWORD", PASSWORD);
        let status = Spawned::start(status).finish(SOON).await.expect_code(0);
        let status: Value = serde_json::from_str(&status.stdout).expect("status prints JSON");
        assert_eq!(status["healthyVoters"], 2, "etcd {}: {status:#}", etcd.version);
        for entry in std::fs::read_dir(stage.node.state_dir.join(&stage.node.name)).expect("the run's files").flatten() {
            let bytes = std::fs::read(entry.path()).unwrap_or_default();
            assert!(!String::from_utf8_lossy(&bytes).contains(PASSWORD), "{}", entry.path().display());
        }
    }
}

/// A call that nobody goes on with may have begun to log in. Another one then fails within its time, instead of waiting for
/// ever.
#[tokio::test]
async fn a_login_that_does_not_go_on_holds_up_nobody_for_ever() {
    let stage = Stage::set_for_logins(&newest()).await;
    ask_for_passwords(&stage.cluster.client().await).await;
    let cluster = EtcdCluster::new(None).expect("no files").with_user("root", PASSWORD);
    let endpoint = &stage.cluster.endpoints()[0];
    let mut begun = pin!(cluster.status(endpoint));
    assert!(poll!(begun.as_mut()).is_pending());
    let other = tokio::time::timeout(SOON, cluster.status(endpoint)).await.expect("it ends");
    assert_eq!(other.expect_err("nobody has logged in").reason, Reason::DeadlineExceeded);
    begun.await.expect("it goes on");
    cluster.status(endpoint).await.expect("the login is there");
}
