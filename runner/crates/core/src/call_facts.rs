//! The facts that every call of a plugin gets: who runs the command, its policies, the cluster's history and the members' metrics.
//!
//! Runs, rehearsals, the watcher's notifications, recoveries and changes of policies all pass them on with [`CallFacts::publish`].

use std::sync::Arc;
use std::time::Duration;

use futures::future::select_ok;
use tokio::time::timeout;

use crate::change::ChangeContext;
use crate::cluster::{Cluster, ClusterError, MemberList, View};
use crate::history::{ClusterHistory, RecentHistory, Scope};
use crate::metrics::MetricsWindow;
use crate::pipeline::PolicyEngine;
use crate::requirement::PolicyId;
use crate::summary::Author;

/// How long a read of the history may delay a repair or an alert, neither of which needs the history.
pub(crate) const HISTORY_TIMEOUT: Duration = Duration::from_secs(2);

/// What is known about the cluster besides its members.
#[derive(Debug, Default)]
pub struct CallFacts {
    /// `None` until the first read.
    pub(crate) history: Option<RecentHistory>,
    metrics: MetricsWindow,
}

impl CallFacts {
    /// Reads the facts for these plugins from the first endpoint that answers. Needs no quorum, and changes nothing. The entry of
    /// `run` is left out of the history.
    pub async fn read(engines: &[&dyn PolicyEngine], cluster: &dyn Cluster, endpoints: &[String], run: &str) -> Self {
        let mut facts = Self::default();
        let (list, history) = match read_history(cluster, endpoints).await {
            Ok(read) => read,
            Err(why) => return Self { history: Some(Err(format!("the cluster's history cannot be read: {why}"))), ..facts },
        };
        facts.history = Some(history.map_err(|error| format!("the cluster's history cannot be read: {error}")).and_then(
            |mut history| {
                history.notice_except(&[], &list, Scope::Voters, None);
                history.select_recent(&list, run)
            },
        ));

        let members = Vec::from_iter(list.members.iter().map(|it| (it, it.client_urls.first().map(String::as_str))));
        let queries = Vec::from_iter(engines.iter().flat_map(|engine| engine.list_metrics()));
        facts.metrics.refresh(cluster, &members, &queries).await;
        facts
    }

    /// Reads the metrics that these plugins name, if that is due.
    pub(crate) async fn read_metrics(&mut self, engines: &[&dyn PolicyEngine], cluster: &dyn Cluster, view: &View) {
        let members =
            view.members.iter().map(|seen| (&seen.member, seen.status.as_ref().ok().and(seen.endpoint.as_deref())));
        let queries = Vec::from_iter(engines.iter().flat_map(|engine| engine.list_metrics()));
        self.metrics.refresh(cluster, &Vec::from_iter(members), &queries).await;
    }

    /// Gives the plugins these facts for their following calls. Does nothing before the first read.
    pub fn publish(&self, engines: &[&dyn PolicyEngine], policies: Vec<PolicyId>) {
        let Some(history) = self.history.clone() else { return };
        let context =
            Arc::new(ChangeContext { author: Some(Author::current()), policies, history, ..ChangeContext::default() });
        for engine in engines {
            engine.set_context(&context, &self.metrics);
        }
    }
}

/// Reads and publishes the facts for plugins that are called outside of a run. `policies` replaces those that the plugins come from.
pub async fn describe_call(
    engine: &dyn PolicyEngine,
    cluster: &dyn Cluster,
    endpoints: &[String],
    policies: Option<Vec<PolicyId>>,
) {
    let policies = policies.unwrap_or_else(|| engine.summarize().policies.into_iter().map(|policy| policy.id).collect());
    CallFacts::read(&[engine], cluster, endpoints, "").await.publish(&[engine], policies);
}

/// Returns the members, and the history as the same voter has it.
async fn read_history(
    cluster: &dyn Cluster,
    endpoints: &[String],
) -> Result<(MemberList, Result<ClusterHistory, ClusterError>), String> {
    if endpoints.is_empty() {
        return Err("no endpoint of the cluster is known".to_owned());
    }
    let reads = endpoints.iter().map(|endpoint| {
        Box::pin(async move {
            let list = cluster.local_member_list(endpoint).await?;
            Ok::<_, ClusterError>((list, cluster.read_history(endpoint, ClusterHistory::MAX_KEYS).await))
        })
    });
    match timeout(HISTORY_TIMEOUT, select_ok(reads)).await {
        Ok(first) => first.map(|(read, _)| read).map_err(|error| error.to_string()),
        Err(_) => Err("etcd has not answered in time".to_owned()),
    }
}
