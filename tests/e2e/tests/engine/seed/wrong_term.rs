//! Tests of a copy with a wrong term: the learner never moves on from its copy, and etcd would promote it anyway.
//! runner notices this, removes the member, and joins it without a copy.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use runner_config::capabilities::NoCapabilities;
use runner_core::Problem;
use runner_core::cluster::{Result as ClusterResult, Version};
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::pipeline::{
    Comparison, Copied, CopyError, Gate, Identity, Interrupt, JoinPlan, Journal, Launcher, OnApprovalTimeout, Operation,
    Outcome, Purpose, Seed as Seeding, Seeder, Services, SilentLearner, Source, StaleLearner, Tell, Timeouts, execute,
};
use runner_etcd::{EtcdCluster, EtcdLock};
use runner_harness::{RealCluster, Tls, free_port, of_minor};
use runner_host::Plugins;
use runner_launch::{MemberConfig, ProcessConfig, ProcessLauncher};
use runner_seed::{Contents, Copier, Draft, LocalDisk};

/// Copies as runner does, but then writes the files with another term.
struct Liar {
    copier: Copier,
    data_dir: std::path::PathBuf,
    wrong: fn(u64) -> u64,
}

#[async_trait]
impl Seeder for Liar {
    async fn preflight(&self, bytes: u64) -> Result<(), Problem> {
        self.copier.preflight(bytes).await
    }

    fn rate(&self) -> Option<u64> {
        self.copier.rate()
    }

    async fn copy(&self, source: &Source, tell: Tell<'_>) -> Result<Copied, CopyError> {
        self.copier.copy(source, tell).await
    }

    async fn finish(&self, whose: &Identity) -> Result<(), Problem> {
        let database = std::fs::read(self.data_dir.join("member.copy/snap/db")).expect("it was copied");
        let mut contents = Contents::read(database.as_slice()).expect("it is sound");
        contents.term = (self.wrong)(contents.term);
        Draft::discard(&LocalDisk, &self.data_dir, false).expect("it goes");
        let mut draft = Draft::begin(Arc::new(LocalDisk), &self.data_dir).expect("there is room");
        draft.append(&database).expect("there is room");
        let prepared = draft.copied(database.len() as u64).and_then(|drafted| drafted.prepare(contents));
        prepared.expect("there is room").finish(whose.member_id, whose.cluster_id).expect("it was added after the copy");
        Ok(())
    }

    async fn compare(&self, own: &str, other: &str, at_most: Duration) -> ClusterResult<Comparison> {
        self.copier.compare(own, other, at_most).await
    }

    async fn discard(&self, folder: bool) -> Result<bool, Problem> {
        self.copier.discard(folder).await
    }
}

#[derive(Default)]
struct Kept(Mutex<Vec<Event>>);

impl EventSink for Kept {
    fn emit(&self, event: Event) {
        self.0.lock().expect("nobody panicked").push(event);
    }
}

fn plan(cluster: &RealCluster) -> JoinPlan {
    let url = || format!("http://127.0.0.1:{}", free_port());
    JoinPlan {
        run: "run".to_owned(),
        name: "new".to_owned(),
        peer_urls: vec![url()],
        client_urls: vec![url()],
        endpoints: cluster.endpoints(),
        gate: Gate::default(),
        timeouts: Timeouts::default(),
        stale_learner: StaleLearner::Wait,
        on_approval_timeout: OnApprovalTimeout::Undo,
        silent_learner: SilentLearner::Restart,
        seed: Seeding::Always,
        purpose: Purpose::Voter,
        most_voters: None,
        replaces: None,
    }
}

async fn joins_all_the_same(minor: &str, members: usize, wrong: fn(u64) -> u64) {
    let etcd = of_minor(minor);
    assert!(Version::parse(&etcd.version).is_some());
    let cluster = RealCluster::start(members, &etcd, Tls::Off).await;
    let load = cluster.load().await;
    let (plan, folder) = (plan(&cluster), cluster.scratch.join("new"));
    let config = ProcessConfig {
        etcd: etcd.path.clone(),
        log_file: folder.join("etcd.log"),
        member: MemberConfig {
            data_dir: folder.join("data"),
            metrics_url: Some(format!("http://127.0.0.1:{}", free_port())),
            ..MemberConfig::default()
        },
    };
    std::fs::create_dir_all(&folder).expect("it can be made");
    let (launcher, journal) = (Arc::new(ProcessLauncher::new(config)), Journal::open(&folder.join("state/journal")));
    let etcd_cluster = Arc::new(EtcdCluster::new(None).expect("no TLS"));
    let copier = Copier::new(Arc::clone(&etcd_cluster), Arc::new(LocalDisk), launcher.data_dir_path(), None);
    let events = Arc::new(Kept::default());
    let nobody = Plugins::load(Vec::new(), None, Arc::new(NoCapabilities), events.clone() as Arc<dyn EventSink>);
    let services = Services {
        cluster: etcd_cluster.clone(),
        seeder: Some(Arc::new(Liar { copier, data_dir: launcher.data_dir_path(), wrong })),
        backups: None,
        lock: Arc::new(EtcdLock::new(etcd_cluster, plan.run.clone(), plan.name.clone())),
        launcher: launcher.clone(),
        policy: Arc::new(nobody),
        monitors: None,
        platform: None,
        sink: events.clone(),
    };
    let journal = journal.expect("a new one");
    let ended = execute(Operation::Join, plan, serde_json::Value::Null, services, journal, Interrupt::default()).await;
    let told: Vec<Event> = events.0.lock().expect("nobody panicked").clone();
    assert_eq!(ended.outcome, Outcome::Joined, "{ended:?}\n{told:#?}");
    // It was noticed by the standstill, whose limits are tested in virtual time, and not by a timeout.
    let is_noticed = |event: &Event| {
        matches!(&event.kind, EventKind::Finding { code, message, .. }
            if code == "copy-given-up" && message.contains("makes no progress beyond its copy"))
    };
    assert!(told.iter().any(is_noticed), "{told:#?}");
    let report = load.stop().await;
    // A term that is too high forces an election, which costs a client some writes. The real copier exists to prevent
    // that.
    if wrong(2) < 2 {
        report.expect_no_failure();
    }
    assert!(!Path::new(&folder.join("data/member.copy")).exists());
    let list = cluster.client().await.member_list().await.expect("a list");
    assert_eq!(list.members().iter().filter(|m| !m.is_learner()).count(), members + 1);
    let identity = Identity {
        cluster_id: list.header().expect("a header").cluster_id(),
        member_id: runner_core::cluster::MemberId(
            list.members().iter().find(|m| m.name() == "new").expect("it joined").id(),
        ),
    };
    launcher.stop(&identity).await.expect("it stops");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn one_too_low_on_3_6() {
    joins_all_the_same("3.6", 1, |term| term - 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn one_too_low_on_3_7() {
    joins_all_the_same("3.7", 3, |term| term - 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn one_too_high_on_3_6() {
    joins_all_the_same("3.6", 3, |term| term + 1).await;
}

#[tokio::test]
async fn one_too_high_on_3_7() {
    joins_all_the_same("3.7", 1, |term| term + 1).await;
}
