//! A start from a copy that etcd takes for a first start, and so makes without its initial corruption check.

use std::sync::Arc;

use runner_core::cluster::MemberId;
use runner_core::pipeline::{Identity, Seeder, Source};
use runner_etcd::EtcdCluster;
use runner_harness::{RealCluster, RealMember, SOON, Tls, connect, eventually, of_minor};
use runner_seed::{Copier, LocalDisk};

const CHECK: &str = "starting initial corruption check";
const FROM_DATA: &str = "restarting local member";

/// Returns a learner whose copy waits for its start.
async fn prepare_learner(cluster: &RealCluster) -> (RealMember, Copier) {
    let mut client = cluster.client().await;
    let header = client.put("key", "copied", None).await.unwrap().take_header().unwrap();
    let endpoint = cluster.endpoints().remove(0);
    let source = Source { id: MemberId(header.member_id()), name: "m1".to_owned(), endpoint, db_size: 0 };
    let data_dir = cluster.scratch.join("new/data");
    let copier = Copier::new(Arc::new(EtcdCluster::new(None).unwrap()), Arc::new(LocalDisk), data_dir, None);
    assert!(copier.can_skip_initial_check().await);
    copier.copy(&source, &|_, _| ()).await.unwrap();

    let (mut learner, id) = cluster.add_by_hand("new").await;
    learner.add_flag("--feature-gates=InitialCorruptCheck=true".to_owned());
    copier.finish_at_start(&Identity { cluster_id: header.cluster_id(), member_id: id.parse().unwrap() }).await.unwrap();
    assert!(!learner.data_dir.join("member").exists());
    (learner, copier)
}

/// Starts it, waits until it has the key, and returns its whole log.
async fn start(learner: &mut RealMember) -> String {
    learner.start();
    let read = async || {
        let mut client = connect(std::slice::from_ref(&learner.client_url), None).await?;
        let answer = client.get("key", Some(etcd_client::GetOptions::new().with_serializable())).await?;
        anyhow::ensure!(answer.count() == 1, "no key");
        Ok(())
    };
    eventually("the key", SOON, read).await;
    std::fs::read_to_string(&learner.log).unwrap()
}

#[tokio::test]
async fn only_the_first_start_has_no_check() {
    for minor in ["3.6", "3.7"] {
        let cluster = RealCluster::start(1, &of_minor(minor), Tls::Off).await;
        let (mut learner, _copier) = prepare_learner(&cluster).await;
        let log = start(&mut learner).await;
        assert!(log.contains(FROM_DATA) && !log.contains(CHECK), "{log}");
        assert_eq!(std::fs::read_dir(&learner.data_dir).unwrap().count(), 1);

        learner.stop().await;
        assert!(start(&mut learner).await.contains(CHECK));
    }
}

#[tokio::test]
async fn without_runner_the_member_starts_without_its_copy() {
    let cluster = RealCluster::start(1, &of_minor("3.7"), Tls::Off).await;
    let (mut learner, copier) = prepare_learner(&cluster).await;
    drop(copier);
    assert!(!start(&mut learner).await.contains(FROM_DATA));
}

#[tokio::test]
async fn a_copy_that_no_etcd_came_for_leaves_nothing() {
    let cluster = RealCluster::start(1, &of_minor("3.7"), Tls::Off).await;
    let (learner, copier) = prepare_learner(&cluster).await;
    assert!(copier.discard(true).await.unwrap());
    assert!(!learner.data_dir.exists());
}
