//! Delivers the news of lost voters to the notifiers.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use runner_core::cluster::MemberId;
use runner_core::message::Message;
use runner_core::policy::call_facts::CallFacts;
use runner_core::policy::change::{Change, Notice};
use runner_core::ports::PolicyEngine;
use runner_core::{Problem, human, message};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::watch::Receiver;
use tokio::time::{sleep, timeout};

use crate::WatchEvent;
use crate::observers::Observer;
use crate::policy::Current;

/// The pause before news is sent again: to a notifier that has failed, or whose receiver forgets an alert when it restarts.
pub(super) const RETRY_DELAY: Duration = Duration::from_secs(30);

/// How often notifiers are tried that have worked. Their secrets or files may have gone.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// Loads the notifiers. They are dropped after each delivery, as a watcher may have many clusters.
pub(crate) type LoadNotifiers<'a> = &'a (dyn Fn() -> Result<Arc<dyn PolicyEngine>, Problem> + Sync);

/// Delivers the latest news of each voter.
pub(super) async fn deliver_all(
    mut news: UnboundedReceiver<Notice>,
    load: LoadNotifiers<'_>,
    observer: &Observer<'_>,
) -> Infallible {
    let mut untold: BTreeMap<MemberId, Notice> = BTreeMap::new();
    loop {
        let first = timeout(RETRY_DELAY, news.recv()).await.unwrap_or_default();
        let notices = first.into_iter().chain(std::iter::from_fn(|| news.try_recv().ok()));
        untold.extend(notices.filter_map(|notice| Some((notice.voter()?.id, notice))));
        if !untold.is_empty()
            && let Err(problem) = Box::pin(deliver(&mut untold, load, observer)).await
        {
            observer.say(message!("{}; trying again in {}", problem.message, human::duration(RETRY_DELAY)));
        }
    }
}

/// Loads the notifiers at the start, under each new policy, and from time to time. One that must be compiled, or cannot be
/// used, must not first show when a voter is lost.
pub(super) async fn follow_readiness<R>(
    mut policy: Receiver<Current<R>>,
    load: LoadNotifiers<'_>,
    observer: &Observer<'_>,
) -> Infallible {
    let mut trouble = None;
    loop {
        // A stored policy that cannot be used may have notifiers. It has a message of its own.
        let knows_notifiers = policy.borrow_and_update().policy.unusable.is_empty();
        let before = std::mem::replace(&mut trouble, Box::pin(try_notifiers(load)).await.err());
        match (&before, &trouble) {
            (_, Some(problem)) if trouble != before => observer.say(message!("cannot notify: {}", problem.message)),
            (Some(_), None) => observer.say("the notifiers can be used again"),
            _ => {}
        }
        observer.report(WatchEvent::CanNotify(knows_notifiers && trouble.is_none()));
        tokio::select! {
            biased;
            Ok(()) = policy.changed() => {}
            () = sleep(if trouble.is_some() { RETRY_DELAY } else { RELOAD_INTERVAL }) => {}
        }
    }
}

/// Fails if a notifier cannot be loaded.
async fn try_notifiers(load: LoadNotifiers<'_>) -> Result<(), Problem> {
    let unusable = load()?.wait_until_loaded(&Change::default()).await.unusable;
    let mut messages = Vec::from_iter(unusable.into_iter().map(|plugin| plugin.problem.message));
    messages.dedup();
    if messages.is_empty() { Ok(()) } else { Err(Problem::new(Message::join(&messages, "; "))) }
}

/// Loaded notifiers, with the facts of the cluster for them.
pub(super) struct Prepared {
    pub(super) notifiers: Arc<dyn PolicyEngine>,
    pub(super) facts: CallFacts,
    /// Whether a notifier needs an alert again and again for as long as it fires.
    pub(super) repeats_alerts: bool,
}

pub(super) async fn prepare_notifiers(load: LoadNotifiers<'_>, observer: &Observer<'_>) -> Result<Prepared, Problem> {
    let notifiers = load()?;
    let readiness = notifiers.wait_until_loaded(&Change::default()).await;
    let mut facts = CallFacts::default();
    if readiness.has_notifier {
        let sighting = observer.get_sighting();
        facts = CallFacts::read(notifiers.summary(), &*sighting.connection.cluster, &sighting.endpoints).await;
    }
    Ok(Prepared { notifiers, facts, repeats_alerts: readiness.repeats_alerts })
}

/// Sends the news, and keeps what some notifier has not taken, or needs again.
async fn deliver(
    untold: &mut BTreeMap<MemberId, Notice>,
    load: LoadNotifiers<'_>,
    observer: &Observer<'_>,
) -> Result<(), Problem> {
    let Prepared { notifiers, facts, repeats_alerts } = prepare_notifiers(load, observer).await?;

    let mut result = Ok(());
    for (id, notice) in std::mem::take(untold) {
        if matches!(notice, Notice::VoterLost(_)) && repeats_alerts {
            untold.insert(id, notice.clone());
        }
        for answer in notifiers.notify(&facts, &[], Some(&notice)).await {
            if let Err(fault) = answer.result {
                result = Err(Problem::new(format!("{} was not told: {}", answer.plugin, fault.message)));
                untold.insert(id, notice.clone());
            }
        }
    }
    result
}
