//! The facts that every call of a plugin gets: the change, who runs the command, its policies, the cluster's history and the
//! members' metrics.

use std::sync::Arc;
use std::time::Duration;

use futures::future::select_ok;
use tokio::time::timeout;

use crate::cluster::history::{ClusterHistory, RecentHistory, Scope};
use crate::cluster::metrics::{Measurements, MetricQueries, MetricsWindow};
use crate::cluster::requirement::PolicyId;
use crate::cluster::{Cluster, ClusterError, MemberList, View};
use crate::policy::change::{Change, ChangeContext};
use crate::policy::summary::{Author, PolicySummary};

/// How long a read of the history may delay a repair or an alert, neither of which needs the history.
pub(crate) const HISTORY_TIMEOUT: Duration = Duration::from_secs(2);

/// What a call is about, besides the members. A call in the background takes a copy.
#[derive(Clone, Debug, Default)]
pub struct CallFacts {
    /// The change, or `None` outside of a run.
    pub change: Option<Arc<Change>>,
    /// The policies that apply, or those that the command has changed.
    pub policies: Vec<PolicyId>,
    /// `None` until the first read.
    pub(crate) history: Option<RecentHistory>,
    metrics: Arc<MetricsWindow>,
}

impl CallFacts {
    /// Reads the facts for a call outside of a run, from the first endpoint that answers. Needs no quorum, and changes nothing.
    pub async fn read(policy: &PolicySummary, cluster: &dyn Cluster, endpoints: &[String]) -> Self {
        Self::read_for(None, policy, cluster, endpoints).await
    }

    /// Does the same for a change. Its run's own entry is left out of the history.
    pub(crate) async fn read_for(
        change: Option<Arc<Change>>,
        policy: &PolicySummary,
        cluster: &dyn Cluster,
        endpoints: &[String],
    ) -> Self {
        let run = change.as_ref().map(|change| change.run.clone()).unwrap_or_default();
        let mut facts = Self { change, policies: policy.list_ids(), ..Self::default() };
        let (list, history) = match read_history(cluster, endpoints).await {
            Ok(read) => read,
            Err(why) => return Self { history: Some(Err(format!("the cluster's history cannot be read: {why}"))), ..facts },
        };
        facts.history = Some(history.map_err(|error| format!("the cluster's history cannot be read: {error}")).and_then(
            |mut history| {
                history.notice_except(&[], &list, Scope::Voters, None);
                history.select_recent(&list, &run)
            },
        ));

        let members = Vec::from_iter(list.members.iter().map(|it| (it, it.client_urls.first().map(String::as_str))));
        Arc::make_mut(&mut facts.metrics).refresh(cluster, &members, &policy.list_metrics()).await;
        facts
    }

    /// Reads the metrics that the policy names, if that is due.
    pub(crate) async fn read_metrics(&mut self, policy: &PolicySummary, cluster: &dyn Cluster, view: &View) {
        let members =
            view.members.iter().map(|seen| (&seen.member, seen.status.as_ref().ok().and(seen.endpoint.as_deref())));
        Arc::make_mut(&mut self.metrics).refresh(cluster, &Vec::from_iter(members), &policy.list_metrics()).await;
    }

    /// Returns the same facts for a call about this change.
    #[must_use]
    pub fn with_change(&self, change: Change) -> Self {
        Self { change: Some(Arc::new(change)), ..self.clone() }
    }

    /// Returns the change that decides which plugins are asked. A question without a change is about a join.
    pub fn change_or_join(&self) -> Arc<Change> {
        self.change.clone().unwrap_or_default()
    }

    /// Returns the author, the policies and the history as plugins see them. Before the first read, they see none of these.
    pub fn to_context(&self) -> ChangeContext {
        let Some(history) = self.history.clone() else { return ChangeContext::default() };
        ChangeContext {
            author: Some(Author::current()),
            policies: self.policies.clone(),
            history,
            metrics: Measurements::new(),
        }
    }

    /// Answers one plugin's queries. A plugin sees only the metrics that its entry names.
    pub fn measure(&self, queries: &MetricQueries) -> Measurements {
        if self.history.is_none() {
            return Measurements::new();
        }
        self.metrics.measure(queries)
    }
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
