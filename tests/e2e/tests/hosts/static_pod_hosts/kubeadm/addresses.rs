//! A kubeadm node without an advertise address.

use super::*;

fn write_config(site: &Site, address: &str) -> PathBuf {
    let text = format!(
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\nnodeRegistration: {{name: cp-2}}\n\
         controlPlane: {{localAPIEndpoint: {{advertiseAddress: '{address}'}}}}\n"
    );
    site.scratch.write("no-address.yaml", text)
}

#[tokio::test]
async fn the_address_is_chosen_by_kubeadms_rules() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut scene = Scene::set(36).await;
    scene.config = write_config(&scene.site, "");
    assert_says(&scene.run(scene.command(), &[]).await.expect_code(2), "this node has no default route");
    assert!(scene.kubeadm.ran().is_empty());

    scene.run_ip("address add fd77::12/64 dev eth0 nodad").await;
    scene.run_ip("address add 10.77.0.5/32 dev eth0").await;
    scene.run_ip("link add bare up type bridge").await;
    for (change, given, chosen) in [
        ("-6 route add default via fd77::1", "0.0.0.0", "fd77::12"),
        // The route's own source address does not count.
        ("route add default via 10.77.0.1 src 10.77.0.5 metric 20", "", "10.77.0.12"),
        ("address add 169.254.7.7/24 dev bare", "::", "fd77::12"),
        ("route add default dev bare metric 10", "0.0.0.0", "10.77.0.12"),
        ("address add 10.78.0.1/32 dev lo", "", "10.78.0.1"),
        ("address add 10.79.0.1/24 dev bare label bare:x", "", "10.79.0.1"),
    ] {
        scene.run_ip(change).await;
        write_config(&scene.site, given);
        let printed = scene.run(scene.command(), &["--print"]).await.expect_code(0);
        assert_says(&printed, &format!("using {chosen},"));
        assert_says(&printed, &format!("--advertise-address={chosen}"));
    }
}

#[tokio::test]
async fn check_and_join_report_the_chosen_address() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start(Family::V4, &newest()).await;
    let number = site.machine();
    let machine = &site.machines[number];
    done(machine.host.command(Command::new("ip").args(["route", "add", "default", "via", "10.77.0.1"])))
        .await
        .expect_code(0);
    for (subcommand, address) in [("check", "0.0.0.0"), ("join", "")] {
        let mut command = machine.node.command(subcommand);
        command.arg("--config").arg(write_config(&site, address)).arg("--kubeconfig").arg(&site.kubeconfig);
        command.arg("--data-dir").arg(&machine.node.data_dir).arg("--pki-dir").arg(&machine.node.pki_dir);
        assert_says(
            &done(machine.launching(command)).await.expect_code(0),
            "using 10.77.0.12, by the default route through eth0",
        );
    }
    assert!(site.list().await.contains(&(machine.node.peer_url(), false)));
}
