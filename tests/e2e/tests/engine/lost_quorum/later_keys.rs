//! A later release has written a recovery's record.

use etcd_client::GetOptions;
use runner_core::code::Code;
use runner_harness::running::running_on;
use runner_harness::{Node, Scratch};
use serde_json::Value;

use super::survivors::{found, kill, restore, save_snapshot, write_keys};
use super::{recover, run};

/// Gives the record a higher version, and leaves its fields as today's runner could read them.
async fn raise_version(node: &Node) -> (String, String) {
    let mut client = node.client().await;
    let records = client.get("/runner.dev/recoveries/", Some(GetOptions::new().with_prefix())).await.unwrap();
    let mut record: Value = serde_json::from_slice(records.kvs()[0].value()).unwrap();
    assert_eq!(std::mem::replace(&mut record["version"], 2.into()), 1);
    let key = records.kvs()[0].key_str().unwrap().to_owned();
    client.put(key.as_str(), record.to_string(), None).await.unwrap();
    (key, record.to_string())
}

#[tokio::test]
async fn what_depends_on_the_record_is_refused_and_the_record_stays() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    write_keys(&b, "kept", 1).await;
    kill(&b).await;
    recover(&a, &["--yes", "--bump-revision=0"]).await.expect_code(0);
    let (key, record) = raise_version(&a).await;

    run(b.command("start"), &[]).await.expect_refusal(Code::UpgradeNeeded);
    assert_eq!(running_on(&b.data_dir), []);
    for flags in [&[][..], &["--after-recovery", "--endpoints", &a.client_url()]] {
        run(b.command("leave"), flags).await.expect_refusal(Code::UpgradeNeeded);
    }
    recover(&a, &["--yes"]).await.expect_code(0);
    assert_eq!(a.client().await.get(key.as_str(), None).await.unwrap().kvs()[0].value_str().unwrap(), record);

    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    run(b.command("leave"), &["--after-recovery", "--endpoints", &a.client_url(), "--ignore-newer"]).await.expect_code(0);
    kill(&a).await;
    let [new] = found(&scratch, ["new"]).await;
    restore(&new, &snapshot, &[]).await.expect_refusal(Code::UpgradeNeeded);
    restore(&new, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    assert_eq!(new.client().await.get(key, None).await.unwrap().kvs()[0].value_str().unwrap(), record);
}
