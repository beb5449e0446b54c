//! Tests with what people already have: their certificates, host names, proxies and etcd packages.

use std::path::PathBuf;
use std::process::Command;

use runner_harness::{Finished, Host, SOON, Scratch, Spawned, repository};

mod connections;
mod host_names;
mod layouts;
mod member_files;
mod package;
mod passwords;

/// Returns a file with a certificate and its key. `make.sh` beside it says what is in each.
fn fixture(name: &str) -> PathBuf {
    repository().join(format!("tests/e2e/certificates/{name}.pem"))
}

/// Gives the host an `/etc/hosts` of its own, with these further lines, and no kubeadm files.
fn write_hosts(host: &mut Host, scratch: &Scratch, lines: &str) {
    host.own_etc(scratch, "kubernetes");
    let file = scratch.write("hosts", format!("127.0.0.1 localhost\n{lines}\n"));
    let mut mount = Command::new("mount");
    mount.arg("--bind").arg(file).arg("/etc/hosts");
    assert!(host.command(&mount).status().expect("mount runs").success());
}

/// Runs a command, and checks its exit status and that its messages contain this text.
async fn expect(command: Command, code: i32, text: &str) -> Finished {
    let finished = Spawned::start(command).finish(SOON).await.expect_code(code);
    assert!(finished.stderr.contains(text), "no {text:?} in:\n{}", finished.stderr);
    finished
}
