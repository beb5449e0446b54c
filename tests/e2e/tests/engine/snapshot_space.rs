//! Tests of a source that runs out of space while its database is saved.

use std::time::Duration;

use runner_core::cluster::{BackupSource, MemberId};
use runner_core::message::testing::Plain as _;
use runner_etcd::EtcdCluster;
use runner_harness::{RealCluster, Tls, of_minor};
use tokio::sync::Notify;

/// Makes the copy outlast runner's first look at the source.
const DELAY_PER_MEGABYTE: Duration = Duration::from_millis(500);

/// etcd 3.5 has no quota in its status.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_new_alarm_ends_the_copy_and_an_old_one_does_not() {
    let cluster = RealCluster::start(1, &of_minor("3.5"), Tls::Off).await;
    cluster.fill(30).await;
    let status = cluster.client().await.status().await.expect("it answers");
    let id = MemberId(status.header().expect("a header").member_id());
    let source = BackupSource { id, name: "m1".to_owned(), endpoint: cluster.endpoints().remove(0), db_size: 0 };
    let client = EtcdCluster::new(None).expect("a client");
    let file = cluster.scratch.join("saved.db");

    let begun = Notify::new();
    let slow_down = |_, _| {
        begun.notify_one();
        std::thread::sleep(DELAY_PER_MEGABYTE);
    };
    let raise_alarm = async {
        begun.notified().await;
        cluster.raise_nospace(0).await;
    };
    let (saved, ()) = tokio::join!(runner_database::save(&client, &source, &file, &slow_down), raise_alarm);
    let problem = saved.expect_err("the copy goes on after the alarm");
    assert!(problem.message.plain().contains("NOSPACE") && problem.message.plain().contains("GiB"), "{problem:?}");
    assert!(!file.exists());

    runner_database::save(&client, &source, &file, &|_, _| {}).await.expect("a full database can be saved");
}
