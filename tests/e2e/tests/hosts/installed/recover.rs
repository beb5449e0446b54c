//! `runner recover` of a member that a kubelet or systemd starts.

use runner_harness::{Scratch, assert_serves, at_once, find_etcdutl, newest};

use super::machine::{Kind, Machine, run};

#[test]
fn a_restored_member_keeps_its_edited_unit_or_manifest() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &newest(), Kind::Process).await;
        let survivor = first.add(&scratch, "second", kind).await;
        survivor.write_flags(&format!("{}# an operator's note\n", survivor.flags()).replace("stderr", "stdout")).await;
        let settings = |text: String| text.split_once('\n').unwrap().1.to_owned();
        let before = settings(survivor.flags());
        let snapshot = scratch.join("snapshot.db").display().to_string();
        run(survivor.command("snapshot", &[&snapshot, "--kubernetes=off"]), 0).await;
        first.kill_etcd().await;

        let etcdutl = find_etcdutl().display().to_string();
        run(survivor.command("recover", &["--yes", "--ignore-newer", "--snapshot", &snapshot, "--etcdutl", &etcdutl]), 0)
            .await;
        assert_eq!(settings(survivor.flags()), before);
        assert_eq!(survivor.systemd.enabled().len(), usize::from(kind == Kind::Unit));
        assert_eq!(survivor.member_count().await, 1);
        assert_serves(&survivor.node).await;

        // The old cluster had another id.
        run(first.command("leave", &["--after-recovery", "--endpoints", &survivor.node.client_url()]), 0).await;
        first.assert_clean();
    });
}
