//! Compares the voters' data now and then. etcd raises no alarm for voters that have restored different snapshots.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::cluster::same_data::{Agreement, compare_voters};
use crate::cluster::{Cluster, View};
use crate::runner;

const COMPARISON_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The same after a comparison without a result.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Reports whether the voters differ, until it is dropped. `connect` returns today's client and endpoints.
/// A comparison without a result reports nothing, so that the last result stays.
pub async fn follow_agreement(
    connect: impl Fn() -> (Arc<dyn Cluster>, Vec<String>),
    report: impl Fn(bool),
    say: impl Fn(&str),
) -> Infallible {
    let mut was_different = false;
    loop {
        let (cluster, endpoints) = connect();
        let agreement = Box::pin(compare(cluster, endpoints)).await;
        if agreement == Agreement::Unknown {
            sleep(RETRY_INTERVAL).await;
            continue;
        }

        let is_different = agreement != Agreement::Same;
        if is_different && !was_different {
            say(&format!("the voters have different data or different member lists; run {}", runner!("status")));
        }
        report(is_different);
        was_different = is_different;
        sleep(COMPARISON_INTERVAL).await;
    }
}

async fn compare(cluster: Arc<dyn Cluster>, endpoints: Vec<String>) -> Agreement {
    match View::read(&*cluster, &endpoints).await {
        Ok(view) => compare_voters(&*cluster, &view).await,
        Err(_) => Agreement::Unknown,
    }
}
