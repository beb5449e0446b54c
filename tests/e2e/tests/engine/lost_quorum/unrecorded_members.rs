//! `runner leave` on a member that a recovery's record does not name, because the member joined later or was removed earlier.

use std::fs;

use etcd_client::{DeleteOptions, GetOptions};
use runner_core::code::Code;
use runner_harness::running::end;
use runner_harness::{Finished, Node, Scratch, Tls, find_etcdutl, newest};
use rustix::process::Signal;

use super::survivors::{found, kill, write_keys};
use super::{recover, run};

const KEEP_IDS: &str = "--bump-revision=0";
const RECORDS_PREFIX: &str = "/runner.dev/recoveries/";

fn format_etcdutl_flag() -> String {
    format!("--etcdutl={}", find_etcdutl().display())
}

async fn leave_after_recovery(node: &Node, recovered: &Node, flags: &[&str]) -> Finished {
    run(node.command("leave"), &[&["--after-recovery", "--endpoints", &recovered.client_url()], flags].concat()).await
}

/// Returns a recovered node, and a member of the old cluster that has never had a member in common with that node.
async fn recover_after_missed_replacements(scratch: &Scratch, flag: &str) -> [Node; 2] {
    let [stale, b, _] = found(scratch, ["stale", "b", "c"]).await;
    let [d, e, f] = ["d", "e", "f"].map(|name| Node::plan(scratch, name, &newest(), Tls::Off));
    end(&stale.data_dir, Signal::TERM).await.unwrap();
    for (old, new, staying) in [("stale", &d, &b), ("b", &e, &d), ("c", &f, &d)] {
        run(new.joining("replace", &[staying.client_url()]), &[old, "--yes"]).await.expect_code(0);
    }
    write_keys(&f, "acknowledged", 1).await;
    for node in [&f, &e, &d] {
        end(&node.data_dir, Signal::TERM).await.unwrap();
    }

    recover(&stale, &["--yes", flag]).await.expect_code(0);
    // The new revision overtakes that of the old cluster, even without a bump.
    write_keys(&stale, "recovered", 40).await;
    [stale, f]
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_missed_member_recognises_the_recovered_cluster() {
    let scratch = Scratch::new();
    let [recovered, missed] = recover_after_missed_replacements(&scratch, &format_etcdutl_flag()).await;
    leave_after_recovery(&missed, &recovered, &[]).await.expect_refusal(Code::WritesWouldBeLost);
    leave_after_recovery(&missed, &recovered, &["--ignore-newer"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_plain_leave_keeps_the_writes_of_a_missed_member() {
    let scratch = Scratch::new();
    let [recovered, missed] = recover_after_missed_replacements(&scratch, KEEP_IDS).await;
    let left = run(missed.command("leave"), &["--endpoints", &recovered.client_url()]).await;
    left.expect_refusal(Code::WritesWouldBeLost);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn unreadable_records_do_not_rule_out_a_recovery() {
    let scratch = Scratch::new();
    let [recovered, missed] = recover_after_missed_replacements(&scratch, KEEP_IDS).await;
    let mut client = recovered.client().await;
    let records = client.get(RECORDS_PREFIX, Some(GetOptions::new().with_prefix())).await.unwrap();
    let (key, record) = (records.kvs()[0].key_str().unwrap(), records.kvs()[0].value());
    let assert_data_stays = async |named: &str| {
        let plain = run(missed.command("leave"), &["--endpoints", &recovered.client_url()]).await;
        let after_recovery = leave_after_recovery(&missed, &recovered, &[]).await;
        for refused in [plain.expect_refusal(Code::WritesMayBeLost), after_recovery.expect_refusal(Code::OriginUnreadable)] {
            assert!(refused.stderr.contains(named), "{refused:?}");
        }
        assert!(missed.data_dir.join("member").exists());
    };

    client.put(key, "{", None).await.unwrap();
    assert_data_stays(key).await;

    client.put(key, vec![b' '; 1 << 20], None).await.unwrap();
    assert_data_stays("1 MiB").await;

    // These keys are sorted before the record.
    client.put(key, record, None).await.unwrap();
    for number in 0..1000 {
        client.put(format!("{RECORDS_PREFIX}-{number}"), "", None).await.unwrap();
    }
    assert_data_stays("1 MiB").await;

    run(missed.command("leave"), &["--endpoints", &recovered.client_url(), "--ignore-newer"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_plain_leave_says_that_it_cannot_see_a_recovery_without_a_record() {
    let scratch = Scratch::new();
    let [recovered, missed] = recover_after_missed_replacements(&scratch, KEEP_IDS).await;
    recovered.client().await.delete(RECORDS_PREFIX, Some(DeleteOptions::new().with_prefix())).await.unwrap();

    let left = run(missed.command("leave"), &["--endpoints", &recovered.client_url()]).await.expect_code(0).stderr;
    assert!(left.contains("not checked whether the cluster has all writes of f"), "{left}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn members_that_were_removed_before_or_after_a_recovery_leave_without_a_flag() {
    for flag in [KEEP_IDS.to_owned(), format_etcdutl_flag()] {
        let scratch = Scratch::new();
        let [a, b, earlier] = found(&scratch, ["a", "b", "earlier"]).await;
        let remove = async |name| run(a.command("remove"), &[name, "--yes"]).await.expect_code(0);
        remove("earlier").await;
        write_keys(&a, "before", 1).await;
        kill(&b).await;
        recover(&a, &["--yes", &flag]).await.expect_code(0);
        leave_after_recovery(&earlier, &a, &[]).await.expect_code(0);

        let later = Node::plan(&scratch, "later", &newest(), Tls::Off);
        run(later.join(&[a.client_url()]), &[]).await.expect_code(0);
        write_keys(&later, "after", 1).await;
        remove("later").await;
        run(later.command("leave"), &[]).await.expect_code(0);
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_removed_member_with_a_damaged_database_is_not_told_to_stop_the_only_cluster() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    kill(&b).await;
    recover(&a, &["--yes", KEEP_IDS]).await.expect_code(0);
    let later = Node::plan(&scratch, "later", &newest(), Tls::Off);
    run(later.join(&[a.client_url()]), &[]).await.expect_code(0);
    run(a.command("remove"), &["later", "--yes"]).await.expect_code(0);

    fs::write(scratch.join("damaged"), vec![1; 65_536]).unwrap();
    fs::rename(scratch.join("damaged"), later.data_dir.join("member/snap/db")).unwrap();
    // Only the hint that ends the other cluster has this command.
    assert!(!run(later.command("leave"), &[]).await.expect_refusal(Code::WritesMayBeLost).suggests("start"));
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_log_without_its_database_may_have_writes() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    end(&a.data_dir, Signal::TERM).await.unwrap();
    write_keys(&b, "acknowledged", 1).await;
    kill(&b).await;
    kill(&c).await;
    recover(&a, &["--yes", KEEP_IDS]).await.expect_code(0);

    fs::remove_file(b.data_dir.join("member/snap/db")).unwrap();
    leave_after_recovery(&b, &a, &[]).await.expect_refusal(Code::WritesMayBeLost);
}
