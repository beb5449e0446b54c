//! Compares the voters' data now and then. etcd raises no alarm for voters that have restored different snapshots.

use std::convert::Infallible;
use std::time::Duration;

use runner_core::cluster::View;
use runner_core::cluster::same_data::{Agreement, compare_voters};
use runner_core::{message, runner};
use tokio::time::sleep;

use super::{Observer, Sighting};
use crate::WatchEvent;

const COMPARISON_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The same after a comparison without a result.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Reports whether the voters differ. A comparison without a result reports nothing, so that the last result stays.
pub(super) async fn follow(observer: &Observer<'_>) -> Infallible {
    let mut was_different = false;
    loop {
        let agreement = Box::pin(compare(observer.get_sighting())).await;
        if agreement == Agreement::Unknown {
            sleep(RETRY_INTERVAL).await;
            continue;
        }

        let is_different = agreement != Agreement::Same;
        if is_different && !was_different {
            observer.say(message!("the voters have different data or different member lists; run {}", runner!(Status)));
        }
        observer.report(WatchEvent::DataDiffers(is_different));
        was_different = is_different;
        sleep(COMPARISON_INTERVAL).await;
    }
}

async fn compare(sighting: Sighting) -> Agreement {
    let cluster = &*sighting.connection.cluster;
    match View::read(cluster, &sighting.endpoints).await {
        Ok(view) => compare_voters(cluster, &view).await,
        Err(_) => Agreement::Unknown,
    }
}
