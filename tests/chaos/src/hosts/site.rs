//! The hosts of one run: those of the voters with their etcds, and those on which runner is called.

use std::cell::RefCell;
use std::time::Duration;

use etcd_client::{Client, ConnectOptions};
use runner_harness::{
    ClientFiles, Family, Host, Network, Node, RealMember, Scratch, Tls, TlsFiles, eventually, write_ca, write_member_at,
};

use super::caller::Caller;
use super::joiner::Joiner;
use super::planned::{Actor, Who};
use super::schedule::Schedule;

/// The longest time until an etcd serves, on a busy machine.
pub(super) const SERVE: Duration = Duration::from_secs(60);

/// The longest time for one request to one member.
pub(super) const ASK: Duration = Duration::from_secs(1);

/// The size of the small disk of a joiner whose disk is to be filled, in megabytes: more than a WAL (64 MB at once) and
/// a database, and soon full.
const SMALL_DISK: u64 = 200;

/// The hosts with their processes. The processes come first, so that they end before the networks and the folder are
/// removed.
pub(super) struct Site {
    pub(super) voters: Vec<Voter>,
    pub(super) joiners: Vec<Joiner>,
    pub(super) remover: Option<Caller>,
    pub(super) watcher: Option<Caller>,
    pub(super) schedule: Schedule,
    files: Option<TlsFiles>,
    _network: Network,
    _scratch: Scratch,
}

/// One of the first voters, and its host.
pub(super) struct Voter {
    pub(super) member: RefCell<RealMember>,
    pub(super) client_url: String,
    peer_url: String,
    pub(super) host: Host,
}

/// An entry of a member list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listed {
    pub(super) id: u64,
    /// The name of the host with its peer URL, or that URL if no host has it.
    pub(super) host: String,
    pub(super) is_learner: bool,
}

/// Returns the member on the host of this name.
pub(super) fn find<'a>(list: &'a [Listed], host: &str) -> Option<&'a Listed> {
    list.iter().find(|member| member.host == host)
}

impl Voter {
    pub(super) fn name(&self) -> &str {
        &self.host.name
    }
}

impl Site {
    /// Starts the voters and waits until all of them serve.
    pub(super) async fn start(schedule: &Schedule) -> anyhow::Result<Self> {
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let files = (schedule.tls == Tls::On).then(|| write_ca(&scratch.join("pki/etcd")));
        let mut voters = Vec::new();
        for number in 1..=schedule.voters {
            let host = network.host(&scratch, &format!("cp-{number}"));
            let member = RealMember::on(&host, &schedule.binary, scratch.path(), schedule.tls);
            if let (Some(files), Some(pki)) = (&files, &member.pki) {
                write_member_at(files, pki, &member.name, &host.addresses);
            }
            let (client_url, peer_url) = (member.client_url.clone(), member.peer_url.clone());
            voters.push(Voter { member: RefCell::new(member), client_url, peer_url, host });
        }
        let list: Vec<_> = voters.iter().map(|v| (v.host.name.clone(), v.peer_url.clone())).collect();
        for voter in &voters {
            let mut member = voter.member.borrow_mut();
            member.bootstrap(&list, "new");
            member.start_on(&voter.host);
        }

        let mut joiners = Vec::new();
        for (number, entry) in schedule.joiners.iter().enumerate() {
            let mut host = network.host(&scratch, &format!("new-{}", number + 1));
            let mut node = Node::on(&host, &scratch, &schedule.binary, schedule.tls);
            if schedule.tls == Tls::On {
                node = node.with_ca_of(&scratch.join("pki"));
            }
            if schedule.fills_disk_of(number) {
                let disk = scratch.join(&host.name).join("disk");
                host.small_disk(&disk, SMALL_DISK);
                node.data_dir = disk.join("data");
            }
            joiners.push(Joiner::new(Caller::new(host, node), *entry));
        }
        let mut add_caller = |name: &str| {
            let host = network.host(&scratch, name);
            let node = Node::on(&host, &scratch, &schedule.binary, schedule.tls);
            Caller::new(host, node)
        };
        let remover = schedule.removal.map(|_| add_caller("remover"));
        let watcher = schedule.has_watcher().then(|| add_caller("watcher"));

        let schedule = schedule.clone();
        let site = Self { voters, joiners, remover, watcher, schedule, files, _network: network, _scratch: scratch };
        for voter in &site.voters {
            site.serves(&voter.client_url).await;
        }
        site.fill().await;
        Ok(site)
    }

    /// Returns the name and the client URL of every host that has a member at some time, the first voters first.
    pub(super) fn members(&self) -> Vec<(&str, String)> {
        let voters = self.voters.iter().map(|voter| (voter.name(), voter.client_url.clone()));
        voters.chain(self.joiners.iter().map(|joiner| (joiner.name(), joiner.caller.node.client_url()))).collect()
    }

    /// Returns the same for the members that remain after all changes.
    pub(super) fn final_members(&self) -> Vec<(&str, String)> {
        let mut members = self.members();
        members.retain(|(name, _)| !self.is_named(name));
        members
    }

    /// Whether a removal or a replacement names the member on this host.
    pub(super) fn is_named(&self, host: &str) -> bool {
        self.schedule.departures().any(|departure| self.voters[departure.voter].name() == host)
    }

    /// Returns the endpoints for runner: the first voters, even those that have left, and the new ones.
    pub(super) fn endpoints(&self) -> Vec<String> {
        let joined = self.joiners.iter().filter(|joiner| joiner.known.borrow().as_ref().is_some_and(|own| !own.is_learner));
        let voters = self.voters.iter().map(|voter| voter.client_url.clone());
        voters.chain(joined.map(|joiner| joiner.caller.node.client_url())).collect()
    }

    pub(super) fn callers(&self) -> impl Iterator<Item = &Caller> {
        self.joiners.iter().map(|joiner| &joiner.caller).chain(&self.remover).chain(&self.watcher)
    }

    /// Returns the host of one of the schedule's actors.
    pub(super) fn caller(&self, actor: Actor) -> &Caller {
        match actor {
            Actor::Joiner(number) => &self.joiners[number].caller,
            Actor::Remover => self.remover.as_ref().expect("the schedule has a removal"),
            Actor::Watcher => self.watcher.as_ref().expect("the schedule has a watcher"),
        }
    }

    pub(super) fn client_files(&self) -> Option<&ClientFiles> {
        self.files.as_ref().map(|files| &files.client)
    }

    /// Creates a client for one member, which soon reconnects after the member was away.
    pub(super) async fn client(&self, url: &str) -> anyhow::Result<Client> {
        let mut options = ConnectOptions::new().with_connect_timeout(ASK).with_timeout(10 * ASK);
        options = options.with_keep_alive(ASK, ASK).with_keep_alive_while_idle(true);
        if let Some(files) = self.client_files() {
            options = options.with_tls(files.options());
        }
        Ok(Client::connect([url], Some(options)).await?)
    }

    /// Creates a client for each of the [`members`](Self::members).
    pub(super) async fn clients(&self) -> anyhow::Result<Vec<(&str, Client)>> {
        let mut clients = Vec::new();
        for (name, url) in self.members() {
            clients.push((name, self.client(&url).await?));
        }
        Ok(clients)
    }

    /// Repeats a request until the member at this URL answers it: on a busy machine, a connection can miss its
    /// keep-alive. Panics if the member does not answer at all.
    pub(super) async fn ask<T>(&self, url: &str, request: impl AsyncFn(&mut Client) -> Result<T, etcd_client::Error>) -> T {
        eventually(&format!("{url} to answer"), SERVE, async || anyhow::Ok(request(&mut self.client(url).await?).await?))
            .await
    }

    /// Waits until the member at this URL serves a linearizable read.
    pub(super) async fn serves(&self, url: &str) {
        self.ask(url, async |client| client.get("is-it-there", None).await).await;
    }

    /// Returns the number of the first voter that says it leads, or `None` if none does.
    pub(super) async fn leader(&self) -> Option<usize> {
        for (number, voter) in self.voters.iter().enumerate() {
            let asked = async {
                let status = self.client(&voter.client_url).await?.status().await?;
                anyhow::Ok(status.header().is_some_and(|h| h.member_id() == status.leader()))
            };
            if matches!(tokio::time::timeout(ASK, asked).await, Ok(Ok(true))) {
                return Some(number);
            }
        }
        None
    }

    /// Returns the member list of a quorum, or `None` if no voter answers.
    pub(super) async fn list(&self) -> Option<Vec<Listed>> {
        for (_, url) in self.members() {
            let asked = async {
                let mut client = self.client(&url).await.ok()?;
                // A linearizable read comes first, because a member answers with the list that it has, which may be old.
                client.get("is-it-there", None).await.ok()?;
                self.read_list(&mut client).await
            };
            if let Ok(Some(list)) = tokio::time::timeout(2 * ASK, asked).await {
                return Some(list);
            }
        }
        None
    }

    /// Returns the list that this member has, or `None` if it does not answer.
    pub(super) async fn read_list(&self, client: &mut Client) -> Option<Vec<Listed>> {
        let answer = tokio::time::timeout(ASK, client.member_list()).await.ok()?.ok()?;
        let entry = |member: &etcd_client::Member| {
            let url = member.peer_urls().join(",");
            let voter = self.voters.iter().find(|voter| voter.peer_url == url).map(Voter::name);
            let joiner = self.joiners.iter().find(|joiner| joiner.caller.node.peer_url() == url).map(Joiner::name);
            Listed { id: member.id(), host: voter.or(joiner).unwrap_or(&url).to_owned(), is_learner: member.is_learner() }
        };
        Some(answer.members().iter().map(entry).collect())
    }

    /// Returns the host, or `None` for the leader if none of the first voters leads now.
    pub(super) async fn host(&self, who: Who) -> Option<&Host> {
        match who {
            Who::Actor(actor) => Some(&self.caller(actor).host),
            Who::Voter(_) | Who::Leader => Some(&self.voter(who).await?.host),
        }
    }

    /// Returns the one of the first voters that is meant, if there is one.
    pub(super) async fn voter(&self, who: Who) -> Option<&Voter> {
        match who {
            Who::Voter(number) => self.voters.get(number),
            Who::Leader => self.voters.get(self.leader().await?),
            Who::Actor(_) => None,
        }
    }

    async fn fill(&self) {
        let value = vec![b'x'; 1_000_000];
        for number in 0..self.schedule.megabytes {
            let key = format!("fill/{number}");
            self.ask(&self.voters[0].client_url, async |client| client.put(key.as_str(), value.clone(), None).await).await;
        }
    }
}
