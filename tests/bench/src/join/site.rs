//! A filled cluster with TLS and kubeadm's flags, and the member that joins it again and again.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use etcd_client::{Client, Txn, TxnOp};
use runner_harness::{
    ClusterOptions, EtcdBinary, Host, RealCluster, RealMember, SOON, Scratch, Tls, connect, eventually, running,
    write_member_at,
};
use rustix::process::Signal;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::Case;
use super::launcher::{Launcher, Supervisor};
use super::link::{Link, NEAR_ADDRESS};
use super::machine_off::Switch;
use super::resident::Resident;

/// What kubeadm's manifest sets for etcd 3.6 and 3.7, besides addresses and files.
const STATIC_POD_FLAGS: [&str; 3] =
    ["--feature-gates=InitialCorruptCheck=true", "--snapshot-count=10000", "--watch-progress-notify-interval=5s"];

/// With its key, such a value fills a page of the database.
const VALUE_BYTES: usize = 3_800;
const VALUES_PER_MEBIBYTE: u64 = 256;
const VALUES_PER_TRANSACTION: u64 = 128;
const FILLING_CLIENTS: usize = 4;

/// More than a leader keeps by default: as in a cluster that has run for a while, its log no longer begins at the first entry.
const SMALL_ENTRIES: u64 = 6_000;

/// Larger databases are left to the kernel: three of them would not fit into the memory.
const MAX_RESIDENT_MEBIBYTES: u64 = 4 << 10;

/// etcd changes no member until its voters have been connected for 5 s (`HealthInterval`, server/etcdserver/server.go).
pub(super) const CONNECTION_TIME: Duration = Duration::from_secs(6);

const SUPERVISOR_FOLDER: &str = "supervisor";

/// What the new member does not share with the voters.
#[derive(Default)]
pub(crate) struct Placement {
    pub(crate) link: Option<Link>,
    pub(crate) switch: Option<Switch>,
    /// A folder for its data.
    pub(crate) disk: Option<PathBuf>,
}

pub(crate) struct Site<'a> {
    pub(crate) newcomer: RealMember,
    pub(crate) cluster: RealCluster,
    pub(super) case: Case,
    /// The flags of all members.
    pub(super) flags: Vec<String>,
    /// The new member's host, unless it is this one.
    pub(super) host: Option<&'a Host>,
    pub(super) supervisor: Option<Supervisor>,
    _resident: Vec<Resident>,
    _disk: Option<Scratch>,
}

impl<'a> Site<'a> {
    pub(crate) async fn new(binary: &EtcdBinary, case: Case, placement: &'a Placement) -> Result<Self> {
        let host = placement.link.as_ref().map(|link| &link.host);
        let mut flags = STATIC_POD_FLAGS.map(str::to_owned).to_vec();
        flags.push(format!("--quota-backend-bytes={}", (2 * case.mebibytes).clamp(2 << 10, 10 << 10) << 20));
        flags.extend(case.kept_entries.map(|entries| format!("--snapshot-catchup-entries={entries}")));
        let options = ClusterOptions { members: case.voters, binary: binary.clone(), tls: Tls::On, extra: flags.clone() };
        let on_switch = placement.switch.as_ref().map(|switch| switch.network.address());
        let address = if host.is_some() { NEAR_ADDRESS } else { on_switch.unwrap_or(Ipv4Addr::LOCALHOST.into()) };
        let cluster = RealCluster::start_at(address, options).await;
        let serving_since = Instant::now();

        let mut resident = Vec::new();
        if case.mebibytes > 0 {
            fill(&cluster.client().await, case.mebibytes).await?;
            cluster.write_entries((SMALL_ENTRIES + case.kept_entries.unwrap_or(0)) as usize).await;
            rustix::fs::sync();
            for voter in cluster.members.iter().filter(|_| case.mebibytes <= MAX_RESIDENT_MEBIBYTES) {
                resident.push(Resident::keep(&voter.data_dir)?);
            }
        }
        if case.voters > 1 {
            sleep(CONNECTION_TIME.saturating_sub(serving_since.elapsed())).await;
        }
        let own_address = host.map(Host::address).or(on_switch);
        let mut newcomer =
            RealMember::plan("new", binary, cluster.scratch.path(), Tls::On, &flags).move_to(own_address.unwrap_or(address));
        let disk = placement.disk.as_deref().map(Scratch::new_in);
        if let Some(disk) = &disk {
            newcomer.data_dir = disk.join("data");
        }
        if let (Some(tls), Some(pki)) = (&cluster.tls, &newcomer.pki) {
            write_member_at(tls, pki, &newcomer.name, own_address.as_slice());
        }
        Ok(Self { newcomer, cluster, case, flags, host, supervisor: None, _resident: resident, _disk: disk })
    }

    /// Prepares the new member's node for this launcher, until the next [`Site::clear`].
    pub(super) fn prepare(&mut self, launcher: Launcher) {
        self.supervisor = Supervisor::start(launcher, &self.cluster.scratch.join(SUPERVISOR_FOLDER), &self.newcomer);
    }

    /// Takes the new member out again, with all its files.
    pub(super) async fn clear(&mut self) -> Result<()> {
        let mut client = self.cluster.client().await;
        let remove = async || {
            let list = client.member_list().await?;
            match list.members().iter().find(|member| member.name() == self.newcomer.name) {
                Some(joined) => client.member_remove(joined.id()).await.map(drop),
                None => Ok(()),
            }
        };
        eventually("the removal", SOON, remove).await;
        if let Some(supervisor) = self.supervisor.take() {
            supervisor.stop();
        }
        self.newcomer.kill();
        // A member that runner has started may have ended by itself.
        let _ = running::end(&self.newcomer.data_dir, Signal::KILL).await;
        let state_dir = self.cluster.scratch.join("state");
        let supervisor_dir = self.cluster.scratch.join(SUPERVISOR_FOLDER);
        for folder in [&self.newcomer.data_dir, &state_dir, &supervisor_dir].into_iter().filter(|folder| folder.exists()) {
            std::fs::remove_dir_all(folder)?;
        }
        // The kernel would go on writing during the next measurement.
        rustix::fs::sync();
        Ok(())
    }

    /// Returns how often the voters have begun to send their database to a learner.
    pub(super) async fn count_sent_snapshots(&self) -> Result<f64> {
        let mut count = 0.0;
        for voter in &self.cluster.members {
            let page = runner_harness::metrics(&voter.metrics_url).await?;
            let is_counted = |line: &&str| {
                let name = line.strip_prefix("etcd_network_snapshot_send_").and_then(|rest| rest.split_once('{'));
                matches!(name, Some(("success" | "failures" | "inflights_total", _)))
            };
            count +=
                page.lines().filter(is_counted).filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum::<f64>();
        }
        Ok(count)
    }

    /// Opens a new connection to these endpoints.
    pub(super) async fn connect(&self, endpoints: &[String]) -> Result<Client> {
        Ok(connect(endpoints, Some(&self.cluster.client_files().context("the cluster speaks TLS")?)).await?)
    }

    /// Starts the new member's etcd with the correct member list: the cluster and itself.
    pub(super) fn start_newcomer(&mut self) {
        let mut list = self.cluster.initial_cluster();
        list.push((self.newcomer.name.clone(), self.newcomer.peer_url.clone()));
        self.newcomer.bootstrap(&list, "existing");
        match self.host {
            Some(host) => self.newcomer.start_on(host),
            None => self.newcomer.start(),
        }
    }
}

async fn fill(client: &Client, mebibytes: u64) -> Result<()> {
    let mut running = JoinSet::new();
    for batch in 0..mebibytes * VALUES_PER_MEBIBYTE / VALUES_PER_TRANSACTION {
        if running.len() == FILLING_CLIENTS {
            running.join_next().await.context("some are running")???;
        }
        let put = |number| TxnOp::put(format!("fill/{batch:06}/{number:03}"), vec![b'x'; VALUE_BYTES], None);
        let transaction = Txn::new().and_then((0..VALUES_PER_TRANSACTION).map(put).collect::<Vec<_>>());
        let mut store = client.kv_client();
        running.spawn(async move { store.txn(transaction).await.map(drop) });
    }
    Ok(running.join_all().await.into_iter().collect::<Result<(), _>>()?)
}
