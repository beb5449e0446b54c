//! `runner status` and `runner snapshot` name the true cause, with real etcd. Each cluster serves several causes.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use runner_core::code::Code;
use runner_harness::running::{end, running_on};
use runner_harness::{
    Finished, Node, RealCluster, RealMember, SOON, Scratch, Spawned, Tls, eventually, find_etcdutl, free_port, newest,
};
use rustix::process::Signal;
use serde_json::Value;

use super::lost_quorum::survivors::found;
use super::own_member::run_on;

/// Returns a command of a machine that has no member, for a cluster without TLS.
fn build_command(cluster: &RealCluster, subcommand: &str, endpoints: &[&str]) -> Command {
    let mut command = Node::plan(&cluster.scratch, "elsewhere", &newest(), Tls::Off).command(subcommand);
    command.args(["--insecure", "--endpoints", &endpoints.join(",")]);
    command
}

async fn run(mut command: Command, arguments: &[&str]) -> Finished {
    command.args(arguments);
    Spawned::start(command).finish(SOON).await
}

fn list_codes(status: &Value) -> Vec<&str> {
    status["problems"].as_array().into_iter().flatten().filter_map(|problem| problem["code"].as_str()).collect()
}

/// Repeats `status --check` until it has exactly these problems, asserts its exit status, and returns its JSON.
async fn expect_problems(build: impl Fn() -> Command, codes: &[&str], exit_status: i32) -> Value {
    eventually(&format!("the problems {codes:?}"), SOON, async || {
        let shown = run(build(), &["--check", "--output=json"]).await;
        let status: Value = serde_json::from_str(&shown.stdout).map_err(|_| shown.stderr.clone())?;
        if list_codes(&status) != codes {
            return Err(shown.stdout);
        }
        shown.expect_code(exit_status);
        Ok(status)
    })
    .await
}

fn get_step(status: &Value, step: usize) -> &str {
    status["problems"][0]["nextSteps"][step].as_str().unwrap_or_else(|| panic!("no step {step}: {status:#}"))
}

fn get_member<'a>(status: &'a Value, name: &str) -> &'a Value {
    status["members"].as_array().unwrap().iter().find(|member| member["name"] == name).unwrap()
}

#[tokio::test]
async fn a_cluster_decays_until_nothing_answers() {
    let mut cluster = RealCluster::start(3, &newest(), Tls::Off).await;
    let first = cluster.members[0].client_url.clone();
    let status = |cluster: &RealCluster| build_command(cluster, "status", &[&first]);
    expect_problems(|| status(&cluster), &[], 0).await;
    let stray = format!("http://127.0.0.1:{}", free_port());
    expect_problems(|| build_command(&cluster, "status", &[&first, &stray]), &["endpoint-not-member"], 4).await;

    let mut watch = status(&cluster);
    watch.args(["--watch", "--output=json"]);
    let mut watch = Spawned::start(watch);
    watch.event_that("a healthy cluster", SOON, |status| status["healthyVoters"] == 3).await;
    cluster.stop(2).await;
    watch.event_that("the lost voter", SOON, |status| list_codes(status) == ["member-down"]).await;
    watch.signal(Signal::INT);
    watch.finish(SOON).await.expect_code(0);

    cluster.raise_nospace(0).await;
    let shown = expect_problems(|| status(&cluster), &["alarm-nospace", "member-down"], 5).await;
    assert!(get_step(&shown, 2).contains(&format!("`etcdctl alarm disarm --endpoints={first}`")), "{shown:#}");

    cluster.kill(1);
    let shown = expect_problems(|| status(&cluster), &["quorum-lost", "alarm-nospace"], 5).await;
    let survivor = get_member(&shown, "m1");
    assert_eq!((&shown["hasQuorum"], &shown["newestMember"]), (&false.into(), &survivor["id"]));
    assert!(shown["error"].is_string() && get_step(&shown, 0).contains("`runner start`"), "{shown:#}");
    assert!(get_step(&shown, 1).ends_with("`runner recover` on the node of m1, which has the newest data"), "{shown:#}");

    let file = cluster.scratch.join("survivor.db");
    let snapshot_arguments = ["--without-quorum", file.to_str().unwrap()];
    assert!(get_step(&shown, 2).contains("`runner snapshot --without-quorum"), "{shown:#}");
    let (text, saved, planned) = tokio::join!(
        run(status(&cluster), &[]),
        run(build_command(&cluster, "snapshot", &[&first]), &snapshot_arguments),
        run(build_command(&cluster, "plan", &[&first]), &[]),
    );
    let text = text.expect_code(13).stdout;
    assert!(text.contains("INDEX") && text.contains("the quorum is lost"), "{text}");
    assert!(saved.expect_code(0).stderr.contains("may lack") && file.exists());
    let stale = cluster.scratch.join("stale.db");
    let (plain, spelled) = ([stale.to_str().unwrap()], [stale.to_str().unwrap(), "--require-quorum"]);
    let (plain, spelled, history) = tokio::join!(
        run(build_command(&cluster, "snapshot", &[&first]), &plain),
        run(build_command(&cluster, "snapshot", &[&first]), &spelled),
        run(build_command(&cluster, "history", &[&first]), &["--output=json"]),
    );
    assert!(plain.expect_code(13).stderr.contains("--without-quorum") && !stale.exists());
    spelled.expect_code(13);
    let history: serde_json::Value = serde_json::from_str(&history.expect_code(0).stdout).unwrap();
    assert!(history["warnings"].to_string().contains("no quorum"), "{history:#}");
    let said = planned.expect_code(13).stderr;
    assert!(said.contains("has no quorum") && !said.contains("firewall"), "{said}");

    cluster.kill(0);
    let shown = expect_problems(|| status(&cluster), &["cluster-unreachable"], 13).await;
    assert!(!shown.to_string().contains("recover"), "{shown:#}");
}

#[tokio::test]
async fn wrong_urls_are_not_taken_for_a_lost_quorum() {
    let mut cluster = RealCluster::start(3, &newest(), Tls::Off).await;
    for (number, host) in [(1, "0.0.0.0"), (2, "127.0.0.1")] {
        let member = &mut cluster.members[number];
        member.stop().await;
        member.add_flag(format!("--advertise-client-urls=http://{host}:{}", free_port()));
        cluster.restart(number).await;
    }
    cluster.make_leader(0).await;
    let first = cluster.members[0].client_url.clone();
    let status = || build_command(&cluster, "status", &[&first]);
    let shown = expect_problems(status, &["member-unreachable", "client-url-wrong"], 4).await;
    assert_eq!(shown["hasQuorum"], true);
    assert_eq!(shown["problems"][0]["member"], get_member(&shown, "m3")["id"]);
    let text = run(status(), &[]).await.expect_code(0).stdout;
    assert!(text.contains("survives the loss of 1 more") && !text.contains("recover"), "{text}");

    let planned = run(build_command(&cluster, "plan", &[&first]), &[]).await.expect_code(0);
    assert!(!planned.stdout.contains("no quorum now"), "{planned:?}");
    let refused = run(build_command(&cluster, "remove", &[&first]), &["m2", "--yes", "--output=json"]).await;
    let commands = &refused.expect_refusal(Code::VotersOutOfReach).events()[0]["commands"];
    assert_eq!([&commands[0][0], &commands[0][4]], ["etcdctl", &format!("--endpoints={first}")], "{commands}");

    let id = u64::from_str_radix(get_member(&shown, "m1")["id"].as_str().unwrap(), 16).unwrap();
    let mut client = cluster.client_of(0).await;
    client.member_update(id, [format!("http://127.0.0.1:{}", free_port())]).await.expect("a quorum");
    eventually("the wrong peer URL", SOON, async || {
        let text = run(status(), &["-v"]).await.stdout;
        if text.contains(&format!("`etcdctl member update {id:x} --peer-urls=")) { Ok(()) } else { Err(text) }
    })
    .await;
}

#[tokio::test]
async fn old_members_that_come_back_are_noticed_on_both_sides() {
    let scratch = Scratch::new();
    let a = Node::plan(&scratch, "a", &newest(), Tls::On);
    run(a.init(), &[]).await.expect_code(0);
    let [b, c] = ["b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::On).with_ca_of(&a.pki_dir));
    for node in [&b, &c] {
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
    }
    let start = async |node: &Node| run_on(node, "start", &["--start-timeout=1s"]).await;
    for node in [&a, &b] {
        end(&node.data_dir, Signal::TERM).await.expect("it runs");
    }
    // With a fence, etcd itself ends the old members that reach the recovered one.
    let recovered = crate::lost_quorum::survivors::recover_without_fence(&c).await;
    assert!(!recovered.stderr.contains("policy"), "{}", recovered.stderr);
    end(&c.data_dir, Signal::TERM).await.expect("it runs");

    // Started without a quorum, etcd answers only at its peer port.
    start(&a).await;
    let shown = expect_problems(|| a.command("status"), &["quorum-lost"], 5).await;
    assert!(get_step(&shown, 1).contains("the node of a, the only voter that runs"), "{shown:#}");
    assert!(run(a.command("status"), &[]).await.stdout.contains("[quorum-lost]"));

    start(&c).await;
    let leave = format!("`runner leave --endpoints={}` on", c.client_url());
    let on_its_node = leave.replace("` on", &format!(" --state-dir={}` on", a.state_dir.display()));
    for (node, leave) in [(&c, &leave), (&a, &on_its_node)] {
        let shown = expect_problems(|| node.command("status"), &["former-member", "old-members-left"], 4).await;
        let message = shown["problems"][0]["message"].as_str().unwrap();
        assert!(message.starts_with("a runs at") && message.ends_with("but is no member of this cluster"), "{shown:#}");
        assert!(get_step(&shown, 0).contains(leave), "{shown:#}");
    }

    let refused = start(&b).await.expect_refusal(Code::RecoveredWithoutMember);
    assert!(refused.suggests(&format!("leave --endpoints={} --state-dir=", c.client_url())), "{refused:?}");
    end(&c.data_dir, Signal::TERM).await.expect("it runs");
    run_on(&b, "start", &["--unfence", "--start-timeout=1s"]).await.expect_code(0);
    run_on(&c, "start", &["--ignore-member=a", "--ignore-member=b"]).await.expect_code(0);
    for node in [&c, &a] {
        let shown = expect_problems(|| node.command("status"), &["second-cluster"], 5).await;
        assert!(shown["problems"][0]["message"].as_str().unwrap().contains("that of c (keys: "), "{shown:#}");
        let expected = format!("if that of c counts, run {leave} each node of a, b;");
        assert!(get_step(&shown, 1).contains("stop neither"), "{shown:#}");
        assert!(get_step(&shown, 2).starts_with(&expected), "{shown:#}");
    }
    for node in [&a, &b] {
        run_on(node, "leave", &["--after-recovery", "--endpoints", &c.client_url()]).await.expect_code(0);
    }
    expect_problems(|| c.command("status"), &[], 0).await;
}

#[tokio::test]
async fn a_certificate_near_its_end_is_seen_in_the_handshake() {
    let cluster = RealCluster::start(1, &newest(), Tls::On).await;
    let RealMember { client_url, pki, .. } = &cluster.members[0];
    let status = || {
        let mut command = Node::plan(&cluster.scratch, "elsewhere", &newest(), Tls::On).command("status");
        command.args(["--endpoints", client_url]).arg("--pki-dir").arg(cluster.scratch.join("pki"));
        command
    };
    let tls = cluster.tls.as_ref().unwrap();
    tls.reissue_for_days(pki.as_ref().unwrap(), "server", 10);
    tls.reissue_for_days(&cluster.scratch.join("pki/etcd"), "healthcheck-client", 20);
    let shown = expect_problems(status, &["certificate-expires-soon"; 2], 4).await;
    let messages = shown["problems"].to_string();
    for part in
        ["server certificate of m1 expires in 9 days", "healthcheck-client.crt expires in 19 days", "runner certs renew"]
    {
        assert!(messages.contains(part), "{messages}");
    }

    assert!(messages.contains("healthcheck-client.crt with the tool that issued it"), "{messages}");

    // Nothing changes any more, so no write shows the watch that its reader has gone.
    let mut watch = status().arg("--watch").stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("NAME")));
    drop(lines);
    let ended = eventually("the watch's end", SOON, async || watch.try_wait().unwrap().ok_or("it runs")).await;
    assert!(ended.success());
}

/// Nodes that are restored with etcdutl's defaults all get the same ids.
#[tokio::test]
async fn one_snapshot_restored_on_each_node_is_not_one_cluster() {
    let mut cluster = RealCluster::start(2, &newest(), Tls::Off).await;
    let endpoints = cluster.endpoints();
    let endpoints = [endpoints[0].as_str(), &endpoints[1]];
    let file = cluster.scratch.join("snapshot.db").display().to_string();
    run(build_command(&cluster, "snapshot", &endpoints), &[&file]).await.expect_code(0);
    for number in 0..2 {
        cluster.kill(number);
    }
    for number in 0..2 {
        let data_dir = cluster.members[number].data_dir.display().to_string();
        std::fs::remove_dir_all(&data_dir).unwrap();
        run(Command::new(find_etcdutl()), &["snapshot", "restore", &file, "--data-dir", &data_dir]).await.expect_code(0);
        cluster.restart(number).await;
    }

    let shown = run(build_command(&cluster, "status", &endpoints), &["--output=json"]).await.expect_code(13);
    assert!(list_codes(&serde_json::from_str(&shown.stdout).unwrap()).contains(&"second-cluster"), "{}", shown.stdout);
    run(build_command(&cluster, "snapshot", &endpoints), &[&format!("{file}.new")]).await.expect_code(13);
    run(build_command(&cluster, "plan", &endpoints), &[]).await.expect_code(13);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn certificates_that_have_stopped_the_cluster_are_named() {
    let mut cluster = RealCluster::start(2, &newest(), Tls::On).await;
    let endpoints = cluster.endpoints();
    let status = |cluster: &RealCluster, member: usize| {
        let mut command = Node::plan(&cluster.scratch, "elsewhere", &newest(), Tls::On).command("status");
        command.args(["--endpoints", &endpoints[member]]).arg("--pki-dir").arg(cluster.scratch.join("pki"));
        command
    };
    let expire =
        |cluster: &RealCluster, file| cluster.tls.as_ref().unwrap().expire(cluster.members[1].pki.as_ref().unwrap(), file);
    expire(&cluster, "server");
    let said = run(status(&cluster, 1), &[]).await.expect_code(13).stderr;
    assert!(said.contains("`runner certs renew` on that member's node") && !said.contains("--cacert"), "{said}");

    cluster.kill(1);
    expire(&cluster, "peer");
    cluster.members[1].start();
    let shown = expect_problems(|| status(&cluster, 0), &["no-leader", "certificate-expired"], 5).await;
    assert!(
        shown["problems"][1]["message"].as_str().unwrap().starts_with("the peer certificate of m2 expired"),
        "{shown:#}"
    );
}

/// `kubeadm reset` on another node, or `etcdctl member remove`, leaves the member's data where it is.
#[tokio::test]
async fn a_node_learns_that_another_tool_has_removed_its_member() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let id = b.client().await.status().await.unwrap().header().unwrap().member_id();
    eventually("the removal", SOON, async || a.client().await.member_remove(id).await).await;
    // etcd exits once it has applied its own removal.
    eventually("the end of b", SOON, async || match running_on(&b.data_dir).is_empty() {
        true => Ok(()),
        false => Err("it runs"),
    })
    .await;

    let shown = expect_problems(|| b.command("status"), &["former-member"], 4).await;

    assert!(get_step(&shown, 0).contains("`runner leave "), "{shown:#}");
    run_on(&b, "leave", &["--yes"]).await.expect_code(0);
}

#[tokio::test]
async fn start_after_a_refused_join_advises_a_join_and_no_recovery() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let other = Scratch::new();
    let namesake = Node::plan(&other, "a", &newest(), Tls::Off);
    run(namesake.join(&[a.client_url()]), &[]).await.expect_code(10);

    let refused = run(namesake.command("start"), &[]).await.expect_code(2);

    assert!(refused.suggests("join") && !refused.suggests("recover"), "{refused:?}");
}

#[tokio::test]
async fn the_printed_commands_end_the_alarm_of_a_full_database() {
    let stage = runner_harness::Stage::set(3, &newest(), Tls::Off).await;
    let mut client = stage.cluster.client().await;
    for _ in 0..3 {
        client.put("key", "value", None).await.unwrap();
    }
    stage.cluster.raise_nospace(0).await;
    let status = || {
        let mut command = stage.node.command("status");
        command.args(["--insecure", "--endpoints", &stage.cluster.endpoints().join(",")]);
        command
    };
    let shown = expect_problems(status, &["alarm-nospace"], 5).await;

    for number in 0..3 {
        let step = get_step(&shown, number);
        let words: Vec<_> = step.split('`').nth(1).unwrap().split(' ').collect();
        let etcdctl = std::process::Command::new(runner_harness::etcdctl());
        assert_eq!(words[0], "etcdctl");
        run(etcdctl, &words[1..]).await.expect_code(0);
    }
    client.put("key", "value", None).await.unwrap();
    expect_problems(status, &[], 0).await;
}
