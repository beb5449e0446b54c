//! Delivers the news of lost voters to the notifiers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::timeout;

use crate::change::Notice;
use crate::cluster::MemberId;
use crate::pipeline::PolicyEngine;
use crate::{Problem, human};

/// The pause before news is sent again: to a notifier that has failed, or whose receiver forgets an alert when it restarts.
pub(super) const RETRY_DELAY: Duration = Duration::from_secs(30);

/// Loads the notifiers. They are dropped after each delivery, as a watcher may have many clusters.
pub type LoadNotifiers = Box<dyn Fn() -> Result<Arc<dyn PolicyEngine>, Problem> + Send + Sync>;

/// Delivers the latest news of each voter, until nobody sends any.
pub(super) async fn deliver_all(mut news: UnboundedReceiver<Notice>, load: LoadNotifiers, say: &(dyn Fn(String) + Sync)) {
    // A notifier that cannot be used must not first show when a voter is lost.
    if let Err(problem) = async { load()?.ready().await }.await {
        say(format!("cannot tell anybody of a lost voter: {}", problem.message));
    }

    let mut untold: BTreeMap<MemberId, Notice> = BTreeMap::new();
    loop {
        let first = match timeout(RETRY_DELAY, news.recv()).await {
            Ok(None) => return,
            Ok(notice) => notice,
            Err(_) => None,
        };
        let notices = first.into_iter().chain(std::iter::from_fn(|| news.try_recv().ok()));
        untold.extend(notices.filter_map(|notice| Some((notice.voter()?.id, notice))));
        if !untold.is_empty()
            && let Err(problem) = deliver(&mut untold, &load).await
        {
            say(format!("{}; trying again in {}", problem.message, human::duration(RETRY_DELAY)));
        }
    }
}

/// Sends the news, and keeps what some notifier has not taken, or needs again.
async fn deliver(untold: &mut BTreeMap<MemberId, Notice>, load: &LoadNotifiers) -> Result<(), Problem> {
    let notifiers = load()?;

    let mut result = Ok(());
    for (id, notice) in std::mem::take(untold) {
        if matches!(notice, Notice::VoterLost(_)) && notifiers.summarize().repeats_alerts {
            untold.insert(id, notice.clone());
        }
        for answer in notifiers.send_notice(&[], &notice).await {
            if let Err(fault) = answer.result {
                result = Err(Problem::new(format!("{} was not told: {}", answer.plugin, fault.message)));
                untold.insert(id, notice.clone());
            }
        }
    }
    result
}
