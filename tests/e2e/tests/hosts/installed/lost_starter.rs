//! Starts of a member whose unit or manifest is lost, with all that the operator had changed in it.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use runner_core::code::Code;
use runner_harness::{SOON, Scratch, assert_serves, at_once, eventually, find_etcdutl, newest, of_minor};

use super::machine::{Kind, Machine, assert_says, run};

impl Machine {
    fn locate_starter(&self, kind: Kind) -> PathBuf {
        if kind == Kind::Pod { self.flags_path() } else { self.systemd.units.join("etcd.service") }
    }

    /// Ends etcd, and leaves nothing that starts it.
    async fn lose_starter(&self, kind: Kind) {
        self.power_off().await;
        fs::remove_file(self.locate_starter(kind)).unwrap();
        self.kubelet.come_back();
    }

    fn name_data(&self) -> String {
        format!("--from-data={}", self.node.data_dir.display())
    }

    /// Copies the data to another folder, and writes a key that only the copy has.
    async fn move_data(&mut self, kind: Kind) {
        self.power_off().await;
        let old = std::mem::replace(&mut self.node.data_dir, self.folder.join("faster-disk"));
        assert!(Command::new("cp").arg("-a").args([&old, &self.node.data_dir]).status().unwrap().success());
        let text = fs::read_to_string(self.locate_starter(kind)).unwrap();
        let edited = text.replace(old.to_str().unwrap(), self.node.data_dir.to_str().unwrap());
        fs::write(self.locate_starter(kind), edited).unwrap();
        self.systemd.systemctl(&["daemon-reload"]);
        self.power_on();
        eventually("a write", SOON, async || self.node.client().await.put("newer", "", None).await).await;
    }

    async fn assert_has_newer_key(&self) {
        let found = eventually("a read", SOON, async || self.node.client().await.get("newer", None).await).await;
        assert_eq!(found.count(), 1);
    }
}

async fn assert_refuses(command: Command, code: Code) {
    run(command, 10).await.expect_refusal(code);
}

#[test]
fn a_sole_voter_starts_only_from_data_that_the_operator_names() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let mut first = Machine::found(&scratch, &newest(), kind).await;
        let init = first.init();
        first.move_data(kind).await;
        first.lose_starter(kind).await;

        for command in [init, first.command("start", &[]), first.command("start", &["--restored"])] {
            assert_refuses(command, Code::DataNotConfirmed).await;
        }
        run(first.command("start", &["--from-data", scratch.join("typo").to_str().unwrap()]), 2).await;
        assert!(!first.locate_starter(kind).exists());

        for _ in 0..2 {
            run(first.command("start", &[&first.name_data()]), 0).await;
            first.assert_has_newer_key().await;
        }
    });
}

#[test]
fn a_starter_is_never_turned_back_to_the_earlier_data() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let mut first = Machine::found(&scratch, &newest(), kind).await;
        let (init, old_data) = (first.init(), first.name_data());
        first.move_data(kind).await;
        first.power_off().await;
        let edited = fs::read(first.locate_starter(kind)).unwrap();

        assert_refuses(init, Code::StarterHasOtherData).await;
        assert_refuses(first.command("start", &[&old_data]), Code::StarterHasOtherData).await;
        first.kubelet.come_back();
        run(first.command("start", &[]), 0).await;
        first.assert_has_newer_key().await;
        assert_eq!(fs::read(first.locate_starter(kind)).unwrap(), edited);
    });
}

#[tokio::test]
async fn init_starts_a_member_that_has_lost_its_journal_too() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    first.lose_starter(Kind::Pod).await;
    fs::remove_dir_all(&first.node.state_dir).unwrap();
    assert_refuses(first.init(), Code::DataNotConfirmed).await;

    for (flag, code) in [(format!("--from-data={}", first.folder.display()), 2), (first.name_data(), 0)] {
        let mut init = first.init();
        init.arg(flag);
        run(init, code).await;
    }
    assert_serves(&first.node).await;
}

#[tokio::test]
async fn beside_a_quorum_the_first_member_starts_with_the_voters_quota() {
    const QUOTA: &str = "--quota-backend-bytes=8000000000";
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    let _second = first.add_with(&scratch, "second", Kind::Process, &[&format!("--etcd-arg={QUOTA}")]).await;
    let third = first.add(&scratch, "third", Kind::Process).await;
    first.lose_starter(Kind::Pod).await;
    third.write_key().await;

    run(first.command("start", &[]), 0).await;
    assert_serves(&first.node).await;
    assert!(first.flags().contains(QUOTA));
}

#[tokio::test]
async fn an_upgraded_member_does_not_get_its_old_image() {
    let (scratch, old, new) = (Scratch::new(), of_minor("3.6"), of_minor("3.7"));
    let first = Machine::found(&scratch, &old, Kind::Pod).await;
    let image = format!("etcd:{}-0", new.version);
    first.write_flags(&first.flags().replace(&format!("etcd:{}-0", old.version), &image)).await;
    eventually("the upgrade", SOON, async || {
        first.log().contains("cluster version is updated\",\"cluster-version\":\"3.7").then_some(()).ok_or("not yet")
    })
    .await;
    // This makes etcd write its database.
    first.node.client().await.defragment().await.unwrap();
    first.kubelet.go_down();
    fs::remove_file(first.flags_path()).unwrap();

    for command in [first.init(), first.command("start", &[]), first.command("start", &[&first.name_data()])] {
        assert_refuses(command, Code::ImageOlderThanData).await;
    }
    assert!(!first.flags_path().exists());
    run(first.command("start", &["--image", &image]), 0).await;
    let killed = first.kill_etcd().await;
    first.power_on();
    first.wait_for_successor(&killed).await;
}

#[tokio::test]
async fn an_old_pod_proves_no_flag_that_it_lacks() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Process).await;
    let second = first.add(&scratch, "second", Kind::Pod).await;
    let join_with_typo = || {
        let mut join = second.join(&first);
        join.arg("--etcd-arg=--snapshot-count=many");
        join
    };
    assert_refuses(join_with_typo(), Code::FlagsNotApplied).await;
    second.kubelet.go_down();
    fs::remove_file(second.flags_path()).unwrap();

    assert_refuses(join_with_typo(), Code::FlagsNotApplied).await;
    assert!(!second.flags_path().exists());
    run(second.command("start", &[]), 0).await;
    assert!(!second.flags().contains("=many"));
}

#[test]
fn a_starter_that_stays_lost_is_named() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &newest(), kind).await;
        first.kubelet.go_down();
        fs::remove_file(first.locate_starter(kind)).unwrap();
        let _ = fs::remove_dir_all(&first.kubelet.pod_logs);

        for command in [first.init(), first.command("start", &[]), first.join(&first)] {
            assert_says(&run(command, 0).await, first.locate_starter(kind).to_str().unwrap());
        }
    });
}

#[tokio::test]
async fn a_recovery_takes_the_moved_data() {
    let scratch = Scratch::new();
    let mut first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    let second = first.add(&scratch, "second", Kind::Process).await;
    first.move_data(Kind::Unit).await;
    // A further write makes etcd log that the newer key is committed.
    first.write_key().await;
    second.power_off().await;
    first.lose_starter(Kind::Unit).await;
    let recover = || {
        let mut recover = first.command("recover", &["--yes", "--etcdutl"]);
        recover.arg(find_etcdutl());
        recover
    };

    assert_refuses(recover(), Code::DataNotConfirmed).await;
    run(first.command("start", &[&first.name_data()]), 0).await;
    run(recover(), 0).await;
    first.assert_has_newer_key().await;
}

#[tokio::test]
async fn a_member_on_moved_data_is_no_copy() {
    let scratch = Scratch::new();
    let mut first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    first.move_data(Kind::Pod).await;
    first.kubelet.go_down();
    fs::remove_file(first.flags_path()).unwrap();

    for command in [first.command("start", &[]), first.command("leave", &["--only-here", "--kubernetes=off"])] {
        assert_refuses(command, Code::MemberMayBeHere).await;
    }
    run(first.command("start", &[&first.name_data()]), 0).await;
    assert!(first.flags().contains(first.node.data_dir.to_str().unwrap()));
}

#[tokio::test]
async fn a_drop_in_with_a_script_starts_although_systemd_asks_for_a_reload() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    first.power_off().await;
    let unit = first.locate_starter(Kind::Unit);
    let text = fs::read_to_string(&unit).unwrap();
    let command = text.lines().find_map(|line| line.strip_prefix("ExecStart=")).unwrap();
    let script = scratch.write("start.sh", format!("exec {command}\n"));
    fs::create_dir(unit.with_added_extension("d")).unwrap();
    let drop_in = format!("[Service]\nExecStart=\nExecStart=/bin/sh {}\n", script.display());
    fs::write(unit.with_added_extension("d").join("script.conf"), drop_in).unwrap();

    assert!(run(first.command("start", &[]), 0).await.stderr.contains("not checked"));
}

#[tokio::test]
async fn a_drop_in_decides_where_a_units_data_is() {
    let scratch = Scratch::new();
    let mut first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    let (unit, old_data) = (first.locate_starter(Kind::Unit), first.name_data());
    let original = fs::read(&unit).unwrap();
    first.move_data(Kind::Unit).await;
    first.power_off().await;
    let edited = fs::read_to_string(&unit).unwrap();
    let line = edited.lines().find(|line| line.starts_with("ExecStart=")).unwrap();
    fs::create_dir(unit.with_added_extension("d")).unwrap();
    fs::write(&unit, original).unwrap();
    let text = format!("[Service]\nExecStart=\n{line}\n").into_bytes();
    // An editor may save a comment in Latin-1.
    let in_latin_1 = [b"# f\xfcr die SSD\n", &text[..]].concat();
    for text in [in_latin_1, text] {
        fs::write(unit.with_added_extension("d").join("data.conf"), text).unwrap();
        assert_refuses(first.command("start", &[&old_data]), Code::StarterHasOtherData).await;
    }

    run(first.command("start", &[]), 0).await;
    first.assert_has_newer_key().await;
}

#[tokio::test]
async fn a_drop_in_whose_script_hides_the_data_directory_is_named() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    first.power_off().await;
    let (unit, script) = (first.locate_starter(Kind::Unit), first.folder.join("wrapper"));
    let text = fs::read_to_string(&unit).unwrap();
    let command = text.lines().find_map(|line| line.strip_prefix("ExecStart=")).unwrap();
    fs::write(&script, format!("exec {command}\n")).unwrap();
    let folder = unit.with_added_extension("d");
    fs::create_dir(&folder).unwrap();
    for (name, command) in
        [("10.conf", "/bin/etcd --data-dir=/other"), ("20.conf", &format!("/bin/sh {}", script.display()))]
    {
        fs::write(folder.join(name), format!("[Service]\nExecStart=\nExecStart={command}\n")).unwrap();
    }

    // The script may use a variable of any drop-in.
    fs::write(folder.join("15.conf"), "[Service]\nEnvironment=MORE=--data-dir=/other\n").unwrap();
    first.systemd.systemctl(&["daemon-reload"]);
    assert_refuses(first.command("start", &[]), Code::StarterHasOtherData).await;
    fs::remove_file(folder.join("15.conf")).unwrap();
    first.systemd.systemctl(&["daemon-reload"]);

    assert_says(&run(first.command("start", &[]), 0).await, "20.conf");
    assert_serves(&first.node).await;
}

#[tokio::test]
async fn of_two_restores_only_the_named_one_is_started() {
    let scratch = Scratch::new();
    let mut first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    first.node.client().await.defragment().await.unwrap();
    first.power_off().await;
    let (old, url) = (first.folder.join("old"), first.node.peer_url());
    fs::rename(&first.node.data_dir, &old).unwrap();
    let mut restore = Command::new(find_etcdutl());
    restore.args(["snapshot", "restore", "--skip-hash-check", "--name=first", "--initial-advertise-peer-urls", &url]);
    restore.args([&format!("--initial-cluster=first={url}"), "--data-dir"]);
    restore.args([&first.node.data_dir, &old.join("member/snap/db")]);
    run(restore, 0).await;
    // The restore in the original folder stays unused.
    first.move_data(Kind::Pod).await;
    first.lose_starter(Kind::Pod).await;

    assert_refuses(first.command("start", &["--restored"]), Code::DataNotConfirmed).await;
    // That refusal has recorded nothing, so no start gets past the question to the earlier cluster.
    let refused = run(first.command("start", &[]), 10).await.expect_refusal(Code::DataOfAnotherMember);
    assert!(refused.suggests("start --restored --from-data"), "{refused:?}");
    run(first.command("start", &["--restored", &first.name_data()]), 0).await;
    first.assert_has_newer_key().await;
}

#[tokio::test]
async fn a_unit_is_not_followed_to_an_older_copy() {
    let scratch = Scratch::new();
    let mut first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    let known = first.node.data_dir.clone();
    first.move_data(Kind::Unit).await;
    // This makes etcd write its database.
    first.node.client().await.defragment().await.unwrap();
    first.power_off().await;
    let (named, aside) = (&first.node.data_dir, first.folder.join("aside"));
    for (from, to) in [(named, &aside), (&known, named), (&aside, &known)] {
        fs::rename(from, to).unwrap();
    }

    for command in [first.command("start", &[]), first.command("recover", &["--yes"])] {
        assert_says(&run(command, 2).await, known.to_str().unwrap());
    }
    assert_eq!(first.pids(), [0; 0]);
}

#[tokio::test]
async fn a_copy_that_cannot_be_compared_is_named() {
    let scratch = Scratch::new();
    let mut first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    let known = first.node.data_dir.clone();
    first.move_data(Kind::Unit).await;
    first.power_off().await;
    fs::write(known.join("member/snap/db"), [1; 32 << 10]).unwrap();

    assert_says(&run(first.command("start", &[]), 0).await, known.to_str().unwrap());
    first.assert_has_newer_key().await;
}
