//! A node on which a distribution's etcd package is installed.

use std::fs;

use runner_harness::{Node, Scratch, Systemd, Tls, newest};

use super::expect;

#[tokio::test]
async fn a_packaged_etcd_is_refused_once_and_before_anything_is_written() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "n1", &newest(), Tls::On);
    let systemd = Systemd::under(&scratch.join("lib/systemd"));
    fs::write(systemd.units.join("etcd.service"), "[Service]\nExecStart=/bin/true\n").unwrap();
    systemd.systemctl(&["daemon-reload"]);
    systemd.hold_starts();
    systemd.systemctl(&["start", "etcd.service"]);
    fs::create_dir_all(node.data_dir.join("default/member/wal")).unwrap();
    let init = |unit: &str| {
        let mut init = node.init();
        systemd.serve(init.args(["--launcher", "systemd", "--unit-name", unit, "--unit-dir"]).arg(scratch.path()));
        init
    };

    let refused = expect(init("etcd"), 2, "`systemctl disable --now etcd`").await;
    assert!(refused.stderr.contains("--unit-name etcd-member"), "{}", refused.stderr);
    expect(init("etcd-member"), 2, "the data of another etcd in `default`").await;
    fs::remove_dir_all(&node.data_dir).unwrap();
    expect(init("etcd"), 2, "from an etcd package").await;
    assert!(!node.pki_dir.exists());

    let voter = Node::plan(&scratch, "voter", &newest(), Tls::On);
    expect(voter.init(), 0, "serves at").await;
    let mut check = node.with_ca_of(&voter.pki_dir).check(&[voter.client_url()]);
    systemd.serve(check.args(["--launcher", "systemd", "--unit-name", "etcd-member", "--unit-dir"]).arg(scratch.path()));
    expect(check, 0, "a package's etcd.service is running").await;
}
