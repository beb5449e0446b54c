//! The recipe for Slack, with mocks of the proxy and of Slack.

use runner_harness::{MockProxy, MockServer, Reply, Request, SOON, Spawned, Stage, Tls, free_port, newest};
use serde_json::{Value, json};

use super::page::{write_policy, write_secret};

const HOOK_PATH: &str = "/services/T000/B000/only-for-tests";

/// The run waits for approval until the test has written this many entries.
const AWAITED_ENTRIES: usize = 500;

fn read_text(request: &Request) -> String {
    assert_eq!((request.method.as_str(), request.path()), ("POST", HOOK_PATH));
    serde_json::from_slice::<Value>(&request.body).unwrap()["text"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn slack_hears_of_the_start_the_wait_and_the_end_through_the_proxy() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let slack = MockServer::start(scratch.path(), Reply::new(200, "ok")).await;
    slack.reply_once(Reply::new(429, "rate_limited").with_header("Retry-After", "1"));
    let proxy = MockProxy::start(slack.port).await;

    // Nothing listens at this port, so only the proxy leads to the mock.
    let port = free_port();
    let host = format!("[127.0.0.1]\n        ports: [{port}]\n        privateNetworks: [127.0.0.1/32]");
    let replacements = [("[hooks.slack.com]", &*host), ("proxy.example.com:3128", &format!("127.0.0.1:{}", proxy.port))];
    let policy = write_policy(scratch, "Slack through a proxy", &replacements);
    write_secret(scratch, "slack-url", &format!("https://127.0.0.1:{port}{HOOK_PATH}"));

    let expression = format!("window.exists(s, s.leaderIndex > {AWAITED_ENTRIES})");
    let settings = json!({ "promotion": [{ "expression": expression, "message": "too few entries", "retryAfterMs": 200 }] });
    let mut join = stage.command();
    join.args(["--plugins=builtin:cel-rules", &format!("--plugin-settings=cel-rules={settings}"), "--policy"]).arg(policy);
    join.env("SSL_CERT_FILE", scratch.join("ca.crt"));
    let join = Spawned::start(join);

    let early: Vec<String> = slack.wait_for(2, 200).await.iter().map(read_text).collect();
    assert!(early[0].contains("in prod-1: started"), "{early:?}");
    assert!(early[1].contains("for approval: cel-rules: too few entries"), "{early:?}");
    assert_eq!(read_text(&slack.requests(429)[0]), early[0]);

    stage.cluster.write_entries(AWAITED_ENTRIES).await;
    join.finish(SOON).await.expect_code(0);
    let texts: Vec<String> = slack.requests(200).iter().map(read_text).collect();
    assert!(texts.len() == 3 && texts[2].contains("in prod-1: joined"), "{texts:?}");
    assert_eq!(proxy.targets(), vec![format!("127.0.0.1:{port}"); 4]);
}
