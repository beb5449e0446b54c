//! Tests of the way to the API: kubeconfigs, credential programs, proxies and a busy server.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{InjectedFault, KubeApi, SOON, Scratch, Spawned, eventually, runner_bin};

const PODS: &str = "/api/v1/namespaces/kube-system/pods";

/// What discovery says once the API has answered it.
const ANSWERED: &str = "Kubernetes knows no etcd pod";

async fn discover(scratch: &Scratch, kubeconfig: &Path, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new(runner_bin());
    command.args(["check", "--name", "m", "--advertise-address", "127.0.0.1", "--insecure", "--launcher", "external"]);
    command.arg("--kubeconfig").arg(kubeconfig).envs(variables.iter().copied());
    command.current_dir(scratch.path()).env("RUNNER_STATE_DIR", scratch.join("state"));
    Spawned::start(command).finish(SOON).await.expect_code(13).stderr
}

fn write_kubeconfig(scratch: &Scratch, api: &KubeApi, user: &str) -> PathBuf {
    let text = format!(
        "current-context: c\ncontexts: [{{name: c, context: {{cluster: c, user: u}}}}]\n\
         clusters: [{{name: c, cluster: {{server: '{}', insecure-skip-tls-verify: true}}}}]\n\
         users:\n- name: u\n  user:\n    {user}\n",
        api.url
    );
    scratch.write("own-kubeconfig", text)
}

#[tokio::test]
async fn discovery_waits_for_a_busy_api() {
    let scratch = Scratch::new();
    let api = KubeApi::start(&scratch).await;
    // The pause is longer than one attempt may take.
    api.inject_for("GET", PODS, InjectedFault::Busy(4), Some(1));
    let said = discover(&scratch, &api.kubeconfig, &[]).await;
    assert!(said.contains(ANSWERED), "{said}");

    api.inject(PODS, InjectedFault::Busy(3600));
    let said = discover(&scratch, &api.kubeconfig, &[]).await;
    assert!(said.contains("overloaded") && !said.contains("check the address"), "{said}");
    assert_eq!(api.requests().iter().filter(|path| path.starts_with(PODS)).count(), 3);
}

#[tokio::test]
async fn a_credential_program_that_hangs_is_named_and_ended() {
    let scratch = Scratch::new();
    let api = KubeApi::start(&scratch).await;
    let user = "exec: {command: sh, args: [-c, 'sleep 600 & echo $! > pid; wait']}";
    let said = discover(&scratch, &write_kubeconfig(&scratch, &api, user), &[]).await;
    assert!(said.contains("credential program `sh` did not finish"), "{said}");

    let pid = fs::read_to_string(scratch.join("pid")).unwrap();
    eventually("the program to be killed", runner_harness::SOON, async || {
        let line = fs::read_to_string(format!("/proc/{}/cmdline", pid.trim())).unwrap_or_default();
        if line.is_empty() { Ok(()) } else { Err(line) }
    })
    .await;
}

#[tokio::test]
async fn errors_do_not_quote_credentials() {
    let scratch = Scratch::new();
    let api = KubeApi::start(&scratch).await;
    for (user, reason) in [
        ("token: s3cret\n    exec: [", "not a valid kubeconfig"),
        ("exec: {command: echo, args: [s3cret]}", "not an ExecCredential"),
        ("exec: {command: sh, args: [-c, 'echo s3cret; exit 3']}", "exit status: 3"),
        (r#"exec: {command: echo, env: null, args: ['{"status": {"token": "s3cret"}}']}"#, "denies runner access"),
    ] {
        let said = discover(&scratch, &write_kubeconfig(&scratch, &api, user), &[]).await;
        assert!(said.contains(reason) && !said.contains("s3cret"), "{said}");
    }
}

#[tokio::test]
async fn untidy_proxy_exceptions_are_accepted() {
    let scratch = Scratch::new();
    let api = KubeApi::start(&scratch).await;
    let proxy = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = proxy.local_addr().unwrap().to_string();
    let said = discover(&scratch, &api.kubeconfig, &[("HTTPS_PROXY", &address), ("NO_PROXY", "<local>,a b,")]).await;
    assert!(said.contains(ANSWERED), "{said}");
}
