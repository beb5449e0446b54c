//! A real etcd cluster on 127.0.0.1.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use anyhow::{Context, bail};
use etcd_client::{AlarmAction, AlarmOptions, AlarmType, Client, ConnectOptions, MemberAddOptions};
use futures::stream::{self, StreamExt as _, TryStreamExt as _};

use crate::member::SERVE;
use crate::{
    ClientFiles, EtcdBinary, Load, RealMember, Scratch, Tls, TlsFiles, eventually, log_tail, write_ca, write_member,
    write_member_at,
};

/// How often a cluster is started anew if another program has taken one of the ports.
const STARTS: usize = 3;

/// The options of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    /// The number of voters.
    pub members: usize,
    /// The etcd that the members run.
    pub binary: EtcdBinary,
    /// Whether the members use TLS.
    pub tls: Tls,
    /// Further flags of every member, for example `--quota-backend-bytes=…`.
    pub extra: Vec<String>,
}

/// A real cluster. Members are counted from 0 and named `m1`, `m2`, …; their files are in [`RealCluster::scratch`].
pub struct RealCluster {
    /// The members. The first field, so that they are killed and waited for before the folder is removed.
    pub members: Vec<RealMember>,
    /// The CA and the client's certificate, or `None` without TLS.
    pub tls: Option<TlsFiles>,
    /// The folder with all files of the cluster; tests may add their own.
    pub scratch: Scratch,
}

impl RealCluster {
    /// Starts a cluster and waits until every member serves linearizable reads.
    pub async fn start(members: usize, binary: &EtcdBinary, tls: Tls) -> Self {
        Self::with(ClusterOptions { members, binary: binary.clone(), tls, extra: Vec::new() }).await
    }

    /// Starts a cluster and waits until every member serves linearizable reads.
    pub async fn with(options: ClusterOptions) -> Self {
        Self::start_at(Ipv4Addr::LOCALHOST.into(), options).await
    }

    /// As [`RealCluster::with`], at an address of the test's own network.
    pub async fn start_at(address: IpAddr, options: ClusterOptions) -> Self {
        for _ in 1..STARTS {
            if let Ok(cluster) = Self::attempt(address, &options).await {
                return cluster;
            }
        }
        Self::attempt(address, &options).await.expect("a free port: three times in a row another program took one")
    }

    /// The client URLs of all members, including those that are down.
    pub fn endpoints(&self) -> Vec<String> {
        self.members.iter().map(|m| m.client_url.clone()).collect()
    }

    /// The members' `--initial-cluster`: names and peer URLs.
    pub fn initial_cluster(&self) -> Vec<(String, String)> {
        self.members.iter().map(|m| (m.name.clone(), m.peer_url.clone())).collect()
    }

    /// The client's certificate files, or `None` without TLS.
    pub fn client_files(&self) -> Option<ClientFiles> {
        self.tls.as_ref().map(|tls| tls.client.clone())
    }

    /// A client that is connected to all members.
    pub async fn client(&self) -> Client {
        self.connect(&self.endpoints()).await
    }

    /// A client that is connected to one member.
    pub async fn client_of(&self, member: usize) -> Client {
        self.connect(&[self.members[member].client_url.clone()]).await
    }

    /// Returns the number of the leader. Panics if no member leads for a while.
    pub async fn leader(&self) -> usize {
        eventually("a leader", SERVE, async || self.ask_leader().await).await
    }

    /// Makes this member the leader.
    pub async fn make_leader(&self, member: usize) {
        let id = self.client_of(member).await.status().await.expect("it answers").header().expect("a header").member_id();
        eventually("the handover", SERVE, async || self.client_of(self.leader().await).await.move_leader(id).await).await;
    }

    /// Kills a member with SIGKILL.
    pub fn kill(&mut self, member: usize) {
        self.members[member].kill();
    }

    /// Sends SIGTERM to a member, and waits until its process has ended.
    pub async fn stop(&mut self, member: usize) {
        self.members[member].stop().await;
    }

    /// Sends SIGSTOP to a member: it keeps its connections and answers no request.
    pub fn pause(&mut self, member: usize) {
        self.members[member].pause();
    }

    /// Sends SIGCONT to a member.
    pub fn resume(&mut self, member: usize) {
        self.members[member].resume();
    }

    /// Starts a member that is down with its old arguments and data, and waits until it serves.
    pub async fn restart(&mut self, member: usize) {
        self.members[member].start();
        self.serves(member).await;
    }

    /// Waits until the member serves a linearizable read. Panics with the end of its log if it does not.
    pub async fn serves(&mut self, member: usize) {
        let result = self.wait_served(member).await;
        result.unwrap_or_else(|e| panic!("{e:#}\n{}", log_tail(&self.members[member].log, 20)));
    }

    /// Raises a NOSPACE alarm in this member's name, with the call that etcd itself makes when its quota is reached.
    /// The cluster refuses writes from then on.
    pub async fn raise_nospace(&self, member: usize) {
        self.raise_alarm(member, AlarmType::Nospace).await;
    }

    /// Raises an alarm in this member's name.
    pub async fn raise_alarm(&self, member: usize, kind: AlarmType) {
        let mut client = self.client_of(member).await;
        let id = client.status().await.expect("the member answers").header().expect("a header").member_id();
        let mut options = AlarmOptions::new();
        options.with_member(id);
        client.alarm(AlarmAction::Activate, kind, Some(options)).await.expect("the alarm is raised");
    }

    /// Adds a learner as an operator does with etcdctl, and returns it with its id. Its etcd is not started.
    pub async fn add_by_hand(&self, name: &str) -> (RealMember, String) {
        let binary = &self.members[0].binary;
        let tls = if self.tls.is_some() { Tls::On } else { Tls::Off };
        let mut member = RealMember::plan(name, binary, self.scratch.path(), tls, &[]);
        if let (Some(tls), Some(pki)) = (&self.tls, &member.pki) {
            write_member(tls, pki, &member.name);
        }
        let mut client = self.client().await;
        // etcd refuses until its voters have been connected for a while.
        let added = eventually("etcd adds the learner", SERVE, async || {
            let learner = Some(MemberAddOptions::new().with_is_learner());
            client.member_add([member.peer_url.clone()], learner).await
        });
        let id = format!("{:x}", added.await.member().expect("the member").id());
        let mut list = self.initial_cluster();
        list.push((member.name.clone(), member.peer_url.clone()));
        member.bootstrap(&list, "existing");
        (member, id)
    }

    /// Writes continuously through all members until stopped.
    pub async fn load(&self) -> Load {
        Load::start(self.client().await)
    }

    /// Writes about this many megabytes into the database, in values of 1 MB.
    pub async fn fill(&self, megabytes: usize) {
        let mut client = self.client().await;
        let value = vec![b'x'; 1_000_000];
        for number in 0..megabytes {
            client.put(format!("fill/{number}"), value.clone(), None).await.expect("the cluster takes writes");
        }
    }

    /// Adds this many small entries to the log.
    pub async fn write_entries(&self, entries: usize) {
        let client = self.client().await;
        let writes = stream::iter(0..entries).map(|number| {
            let mut client = client.clone();
            async move { client.put(format!("small/{number}"), "x", None).await.map(drop) }
        });
        writes.buffer_unordered(64).try_collect::<()>().await.expect("the cluster takes writes");
    }

    async fn attempt(address: IpAddr, options: &ClusterOptions) -> anyhow::Result<Self> {
        let scratch = Scratch::new();
        let plan = |n| RealMember::plan(&format!("m{n}"), &options.binary, scratch.path(), options.tls, &options.extra);
        let members = (1..=options.members).map(|number| plan(number).move_to(address)).collect();
        let further_addresses = Some(address).filter(|address| !address.is_loopback());
        let tls = (options.tls == Tls::On).then(|| write_ca(&scratch.join("pki/etcd")));
        let mut cluster = Self { members, tls, scratch };
        let list = cluster.initial_cluster();
        for member in &mut cluster.members {
            if let (Some(tls), Some(pki)) = (&cluster.tls, &member.pki) {
                write_member_at(tls, pki, &member.name, further_addresses.as_slice());
            }
            member.bootstrap(&list, "new");
            member.start();
        }
        for member in 0..options.members {
            if let Err(error) = cluster.wait_served(member).await {
                let tail = log_tail(&cluster.members[member].log, 20);
                if tail.contains("address already in use") {
                    bail!("a port was taken");
                }
                panic!("{error:#}\n{tail}");
            }
            cluster.members[member].has_cluster_version().await;
        }
        Ok(cluster)
    }

    /// Tries until the member serves a linearizable read, its process ends, or the time is up.
    async fn wait_served(&mut self, member: usize) -> anyhow::Result<()> {
        let files = self.client_files();
        let member = &mut self.members[member];
        let start = std::time::Instant::now();
        loop {
            let read = async {
                let mut client = connect(std::slice::from_ref(&member.client_url), files.as_ref()).await?;
                client.get("is-it-there", None).await.map(drop)
            };
            let last = match tokio::time::timeout(Duration::from_secs(5), read).await {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(error)) => error.to_string(),
                Err(_) => "no answer".to_owned(),
            };
            if !member.running() {
                bail!("the etcd of {} has ended", member.name);
            }
            if start.elapsed() > SERVE {
                bail!("{} did not serve within {SERVE:?}: {last}", member.name);
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    async fn ask_leader(&self) -> anyhow::Result<usize> {
        for (number, member) in self.members.iter().enumerate() {
            let Ok(mut client) = connect(std::slice::from_ref(&member.client_url), self.client_files().as_ref()).await
            else {
                continue;
            };
            let Ok(Ok(status)) = tokio::time::timeout(Duration::from_secs(2), client.status()).await else { continue };
            if status.header().context("a header")?.member_id() == status.leader() {
                return Ok(number);
            }
        }
        bail!("no member says that it leads")
    }

    async fn connect(&self, endpoints: &[String]) -> Client {
        connect(endpoints, self.client_files().as_ref()).await.expect("a client for valid URLs and files")
    }
}

/// Connects a client to these endpoints; every call ends within 10 s.
///
/// # Errors
/// If the URLs or the files cannot be used.
pub async fn connect(endpoints: &[String], files: Option<&ClientFiles>) -> Result<Client, etcd_client::Error> {
    let mut options =
        ConnectOptions::new().with_connect_timeout(Duration::from_secs(2)).with_timeout(Duration::from_secs(10));
    if let Some(files) = files {
        options = options.with_tls(files.options());
    }
    Client::connect(endpoints, Some(options)).await
}
