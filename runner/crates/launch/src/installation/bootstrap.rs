//! Keeps a first member's unit or manifest from founding its cluster a second time.
//!
//! Without a log, `--initial-cluster-state=new` makes etcd found an empty cluster with the old ids.
//! With `existing` it asks the other members in `--initial-cluster`, and exits because there are
//! none (`bootstrapExistingClusterNoWAL`, server/etcdserver/bootstrap.go).

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::Installation;
use crate::StaticPodLauncher;
use runner_core::Problem;
use runner_core::cluster::{Class, Cluster, View};
use runner_core::ports::DataDir;

/// How long the kubelet may take to end a changed pod: it reads its folder at least every 20 s.
const POD_END_TIMEOUT: Duration = Duration::from_secs(30);

/// How long the new pod may take to serve.
const POD_START_TIMEOUT: Duration = Duration::from_secs(60);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Whether a member that serves may be restarted, as the kubelet does when its manifest changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodRestart {
    /// Yes, unless the cluster depends on it because another voter is unwell.
    IfSafe,
    /// No.
    Never,
}

impl Installation {
    /// Whether runner's unit or manifest would found a cluster if the data directory were empty.
    pub fn can_bootstrap(&self) -> bool {
        self.has_file_for_its_data()
            && match self {
                Self::Process(_) | Self::ForeignUnit(_) => false,
                Self::StaticPod(launcher) => launcher.can_bootstrap(),
                Self::Systemd(launcher) => launcher.can_bootstrap(),
            }
    }

    /// Sets the cluster's state to `existing` in runner's unit or manifest, and changes nothing else
    /// in it. A unit keeps running. A pod is replaced, which this waits for. `client_urls` are the
    /// member's own. Returns whether a file was changed.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be changed, or the pod must not or cannot be replaced now.
    pub async fn disable_bootstrap(
        &self,
        cluster: &dyn Cluster,
        client_urls: &[String],
        restart: PodRestart,
    ) -> Result<bool, Problem> {
        let needs_change = self.can_bootstrap();
        match self {
            Self::Systemd(launcher) if needs_change => launcher.forbid_bootstrap().await?,
            Self::StaticPod(launcher) if needs_change => {
                let serves = launcher.runs().await && self.check_restart(cluster, client_urls, restart).await?;
                launcher.forbid_bootstrap()?;
                wait_for_old_pod(launcher).await?;
                if serves {
                    wait_until_serving(cluster, client_urls).await?;
                }
            }
            // An earlier command may have been killed right after the change.
            Self::StaticPod(launcher) if self.has_file_for_its_data() => wait_for_old_pod(launcher).await?,
            _ => {}
        }
        Ok(needs_change)
    }

    fn has_file_for_its_data(&self) -> bool {
        self.own_file().is_some_and(|file| file.uses(&self.member().data_dir))
    }

    /// Fails if the running member must not be restarted now. Returns whether it serves.
    async fn check_restart(&self, cluster: &dyn Cluster, urls: &[String], restart: PodRestart) -> Result<bool, Problem> {
        let postpone = |why: &str| Problem::new(format!("changing it restarts etcd, and {why}"));
        let DataDir::Member { member_id, .. } = self.get_launcher().data_dir().await? else { return Ok(false) };
        if restart == PodRestart::Never {
            return Err(postpone("the member may still have a vote"));
        }

        let view = match View::read(cluster, urls).await {
            Ok(view) => view,
            // A member that is too busy to answer still votes.
            Err(error) if error.class() != Class::Retry => {
                return Err(postpone(&format!("the cluster cannot be read: {error}")));
            }
            Err(_) => return Ok(false),
        };
        let mut working = 0;
        let mut unwell = None;
        for other in view.voters().filter(|voter| voter.member.id != member_id) {
            // A voter with a hanging disk answers for its status, but applies no entry.
            match other.endpoint.as_deref().filter(|_| other.healthy()) {
                Some(endpoint) if cluster.propose(endpoint).await.is_ok() => working += 1,
                _ => unwell = Some(other.member.label()),
            }
        }
        // With one or two voters that all work, there is no better time.
        match unwell.filter(|_| working < view.quorum()) {
            Some(label) => Err(postpone(&format!("the cluster needs this member while {label} is not healthy"))),
            None => Ok(true),
        }
    }
}

async fn wait_for_old_pod(launcher: &StaticPodLauncher) -> Result<(), Problem> {
    let ended = async {
        while launcher.runs_bootstrapping_pod().await {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(POD_END_TIMEOUT, ended).await.map_err(|_| {
        Problem::new("the file is corrected, but the kubelet still runs the old pod")
            .hint("see `journalctl -u kubelet`: it replaces no pod before it has reached its API server")
    })
}

async fn wait_until_serving(cluster: &dyn Cluster, urls: &[String]) -> Result<(), Problem> {
    let serves = async {
        for url in urls.iter().cycle() {
            if cluster.linearizable_read(url).await.is_ok() {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(POD_START_TIMEOUT, serves).await.map_err(|_| {
        Problem::new("the file is corrected, but the new pod does not serve yet")
            .hint("see `crictl ps -a --name etcd` and `journalctl -u kubelet`")
    })
}
