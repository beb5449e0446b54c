//! root trusts nothing that another user can claim. Only root can start a process of another user, so these tests need root.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use runner_harness::{Node, SOON, Scratch, Spawned, Tls, eventually, newest, running, running_on, write_ca, write_member};
use rustix::process::{Signal, geteuid};

use super::{Layout, Server, start_servers};

/// An id of the range that services have.
const OTHER_USER: u32 = 33;

/// A process of the other user. It ends when its input is closed, so also with the test.
struct Impostor(Child);

impl Drop for Impostor {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

/// Returns a folder of the other user, who can reach it.
fn make_home(scratch: &Scratch) -> PathBuf {
    let home = scratch.join("home");
    fs::create_dir(&home).unwrap();
    fs::set_permissions(scratch.path(), fs::Permissions::from_mode(0o711)).unwrap();
    chown(&home, Some(OTHER_USER), None).unwrap();
    home
}

async fn run(mut command: Command, arguments: &[&str]) -> runner_harness::Finished {
    command.args(arguments);
    Spawned::start(command).finish(SOON).await
}

#[tokio::test]
async fn another_users_process_is_not_the_member() {
    if !geteuid().is_root() {
        return;
    }
    let scratch = Scratch::new();
    let [a, b] = ["a", "b"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    run(a.init(), &[]).await.expect_code(0);
    run(b.join(&[a.client_url()]), &[]).await.expect_code(0);
    for node in [&a, &b] {
        running::end(&node.data_dir, Signal::KILL).await.unwrap();
    }
    let program = make_home(&scratch).join("etcd");
    assert!(Command::new("cp").arg("/bin/cat").arg(&program).status().unwrap().success());
    let mut impostor = Command::new(&program);
    impostor.uid(OTHER_USER).env("ETCD_DATA_DIR", &a.data_dir).current_dir("/").stdin(Stdio::piped());
    let mut impostor = Impostor(impostor.spawn().unwrap());

    run(a.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    assert_eq!(running_on(&a.data_dir).len(), 1);
    running::end(&a.data_dir, Signal::KILL).await.unwrap();
    run(a.command("recover"), &["--yes", "--bump-revision=0"]).await.expect_code(0);
    assert!(impostor.0.try_wait().unwrap().is_none(), "runner has ended the other user's process");
}

#[tokio::test]
async fn root_runs_no_program_of_a_unit_that_another_user_can_replace() {
    if !geteuid().is_root() {
        return;
    }
    let scratch = Scratch::new();
    let [mut first, second] = start_servers(&scratch, Layout::Kubespray, ["etcd1", "etcd2"]).await;
    first.stop().await;
    second.stop().await;
    let (home, real) = (make_home(&scratch), first.node.binary.path.display().to_string());
    let (program, trace) = (home.join("etcd"), home.join("was-run"));
    fs::write(&program, format!("#!/bin/sh\n[ \"$1\" != --version ] || touch {}\nexec {real} \"$@\"\n", trace.display()))
        .unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let unit = first.systemd.units.join(first.unit);
    first.write(unit.clone(), fs::read_to_string(&unit).unwrap().replace(&real, program.to_str().unwrap()));
    first.systemd.systemctl(&["daemon-reload"]);

    let refused = first.run("recover --yes").await.expect_code(2).stderr;
    assert!(refused.contains("--etcd") && refused.contains(home.to_str().unwrap()), "{refused}");
    first.run(&format!("recover --yes --bump-revision=0 --etcd {real}")).await.expect_code(0);
    assert!(!trace.exists());
}

#[tokio::test]
async fn another_users_etcd_is_this_nodes_member_only_if_a_unit_has_started_it() {
    if !geteuid().is_root() {
        return;
    }
    let scratch = Scratch::new();
    let home = make_home(&scratch);
    let mut server = Server::plan(&scratch, "etcd1", Layout::Script);
    write_member(&write_ca(&scratch.join("ca")), &server.folder.join("tls"), "etcd1");
    let as_other_user =
        format!("setpriv --reuid={OTHER_USER} --regid={OTHER_USER} --clear-groups {}", home.join("etcd").display());
    assert!(Command::new("cp").arg(&server.node.binary.path).arg(home.join("etcd")).status().unwrap().success());
    server.node.data_dir = home.join("data");
    let tls = server.folder.join("tls");
    assert!(Command::new("chown").args(["-R", &OTHER_USER.to_string()]).arg(tls).status().unwrap().success());
    fs::set_permissions(&server.folder, fs::Permissions::from_mode(0o711)).unwrap();
    server.node.binary.path = as_other_user.into();
    server.node.state_dir = scratch.join("state");
    server.unit = "etcd.service";
    server.draft_files(&format!("etcd1={}", server.node.peer_url()));
    server.replace("(exec -a", "exec -a");
    server.replace(")\nexit", "");
    server.install();
    server.await_health().await;

    server.stop().await;
    let mut by_hand = Command::new("bash");
    by_hand.arg(&server.files[0].0);
    let _etcd = Spawned::start(by_hand);
    eventually("its port", SOON, async || std::net::TcpStream::connect(("127.0.0.1", server.node.client_port))).await;
    server.run("status").await.expect_code(2);
}

#[tokio::test]
async fn a_tool_that_has_locked_the_database_is_not_the_member_and_keeps_its_data() {
    let scratch = Scratch::new();
    let [first, second] = start_servers(&scratch, Layout::Kubespray, ["etcd1", "etcd2"]).await;
    second.stop().await;
    let database = File::open(second.node.data_dir.join("member/snap/db")).unwrap();
    eventually("the lock", SOON, async || database.try_lock()).await;

    second.run("start").await.expect_code(15);
    drop(database);
    second.run("start --start-timeout=1m").await.expect_code(0);
    first.await_health().await;
}

/// Its command line does not name its data, and runner has set up a process there.
#[tokio::test]
async fn an_etcd_with_a_configuration_file_is_found_by_its_locks() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "a", &newest(), Tls::Off);
    run(node.init(), &[]).await.expect_code(0);
    running::end(&node.data_dir, Signal::TERM).await.unwrap();
    let config = serde_json::json!({
        "name": "a", "data-dir": node.data_dir, "listen-peer-urls": node.peer_url(),
        "listen-client-urls": node.client_url(), "advertise-client-urls": node.client_url(),
    });
    let flag = format!("--config-file={}", scratch.write("etcd.yaml", config.to_string()).display());
    let mut etcd = running::begin(&node.binary.path, &[flag], &scratch.join("log")).unwrap();
    eventually("a read", SOON, async || node.client().await.get("any", None).await).await;

    let started = run(node.command("start"), &["--output=json"]).await.expect_code(0);
    assert_eq!(started.events()[0]["changed"], false);
    etcd.kill().unwrap();
    etcd.wait().unwrap();
}
