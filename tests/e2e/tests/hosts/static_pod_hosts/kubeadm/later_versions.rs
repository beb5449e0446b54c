//! A kubeadm that is newer than the known ones.

use super::*;

async fn set_later_scene() -> Scene {
    let scene = Scene::set(37).await;
    scene.kubeadm.change_answer("version.json", "v1.37.", "v1.45.");
    scene
}

#[tokio::test]
async fn a_later_kubeadm_joins_only_with_the_known_phases() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = set_later_scene().await;
    let listed = "join-phases.txt";
    for (file, from, to, difference) in [
        (listed, "\netcd-join", "\netcd-add  New\netcd-join", "it has the new phase etcd-add"),
        (listed, "  /certs", "  /etcd  New\n  /certs", "it has the new phase control-plane-prepare/etcd"),
        (listed, "\netcd-join", " etcd-join", "it has no phase etcd-join"),
        (listed, "\nkubelet-start", "\netcd-join\nkubelet-start", "it runs the phase etcd-join before kubelet-start"),
        ("skippable.txt", "check-etcd", "check-store", "it has no phase check-etcd"),
        ("skippable.txt", "preflight", "preflight\ncontrol-plane-join/etcd", "hidden phase control-plane-join/etcd"),
    ] {
        scene.kubeadm.change_answer(file, from, to);
        assert_says(&scene.run(scene.command(), &[]).await.expect_code(2), difference);
        scene.kubeadm.change_answer(file, to, from);
    }
    assert!(scene.kubeadm.ran().is_empty());

    assert_says(&scene.end(scene.start()).await.expect_code(0), "is not tested with this runner");
    scene.assert_joined().await;

    scene.kubeadm.change_answer("version.json", "v1.45.", "v1.38.");
    assert_eq!(scene.run(scene.command(), &["--print"]).await.expect_code(0).stderr, "");
}

#[tokio::test]
async fn a_manifest_from_a_hidden_phase_stops_the_join() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = set_later_scene().await;
    scene.kubeadm.run_after("control-plane-prepare", ": >$kubernetes/manifests/etcd.yaml");
    assert_says(&scene.run(scene.command(), &[]).await.expect_code(16), "etcd.yaml has appeared");
    assert!(!scene.kubeadm.has_started_the_kubelet());
    assert_eq!(scene.site.list().await.len(), 1);
}

#[tokio::test]
async fn a_member_from_a_hidden_phase_stops_the_join() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = set_later_scene().await;
    let peer_url = scene.site.machines[scene.joiner].node.peer_url();
    let add = format!(
        "cd $here/pki/etcd; {} --endpoints {} --cacert ca.crt --cert peer.crt --key peer.key \
         member add cp-2 --learner --peer-urls {peer_url}",
        runner_harness::etcdctl().display(),
        scene.site.machines[0].node.client_url()
    );
    scene.kubeadm.run_after("kubelet-start", &add);
    assert_says(&scene.run(scene.command(), &[]).await.expect_code(16), "has this node's peer URL");
    assert!(scene.site.list().await.contains(&(peer_url, true)), "the member is left alone");
}
