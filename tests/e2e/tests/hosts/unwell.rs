//! Changes of the voters while the network between the members has a fault.

use std::process::Command;
use std::sync::Arc;

use runner_core::code::Code;
use runner_core::ports::JoinLock as _;
use runner_etcd::{EtcdCluster, EtcdLock};
use runner_harness::{
    EtcdBinary, Family, Finished, Host, Network, Node, RealCluster, RealMember, SOON, Scratch, Spawned, Tls, at_once,
    eventually, find_etcdutl, in_a_network_of_its_own, newest, note, of_minor,
};
use serde_json::Value;

/// Voters on hosts of their own, of which m1 leads, and a node on a further host.
struct Site {
    cluster: RealCluster,
    hosts: Vec<Host>,
    node: Node,
    node_host: Host,
    _network: Network,
}

impl Site {
    async fn start(voters: usize, binary: &EtcdBinary) -> Self {
        Self::start_with(voters, binary, |_, _| ()).await
    }

    /// As k3s does, the voters serve HTTP at a port of its own.
    async fn start_without_metrics(voters: usize) -> Self {
        let add_flag = |member: &mut RealMember, host: &Host| {
            member.add_flag(format!("--listen-client-http-urls=http://{}:2382", host.address()))
        };
        Self::start_with(voters, &newest(), add_flag).await
    }

    async fn start_with(voters: usize, binary: &EtcdBinary, prepare: impl Fn(&mut RealMember, &Host)) -> Self {
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let hosts: Vec<_> = (1..=voters).map(|number| network.host(&scratch, &format!("m{number}"))).collect();
        let members = hosts.iter().map(|host| RealMember::on(host, binary, scratch.path(), Tls::Off)).collect();
        let node_host = network.host(&scratch, "new");
        let node = Node::on(&node_host, &scratch, binary, Tls::Off);

        let mut cluster = RealCluster { members, tls: None, scratch };
        let list = cluster.initial_cluster();
        for (member, host) in cluster.members.iter_mut().zip(&hosts) {
            member.bootstrap(&list, "new");
            prepare(member, host);
            member.start_on(host);
        }
        for member in 0..voters {
            cluster.serves(member).await;
        }
        cluster.make_leader(0).await;
        Self { cluster, hosts, node, node_host, _network: network }
    }

    fn spawn(&self, mut command: Command, args: &[&str]) -> Spawned {
        command.args(args).env("RUNNER_STATE_DIR", &self.node.state_dir);
        Spawned::start(self.node_host.command(&command))
    }

    async fn run(&self, subcommand: &str, args: &[&str]) -> Finished {
        let mut command = self.node.stateless(subcommand);
        command.args(["--insecure", "--endpoints", &self.cluster.endpoints()[0]]);
        self.spawn(command, args).finish(SOON).await
    }

    /// Lets m3 fall minutes behind. Heartbeats and questions still get through.
    async fn congest_last_voter(&self) {
        self.hosts[2].limit_inbound(2000);
        let mut client = self.cluster.client_of(0).await;
        for number in 0..300 {
            client.put(format!("fill/{number}"), vec![b'x'; 100_000], None).await.expect("two voters are a quorum");
        }
    }

    async fn assert_works_with(&self, names: &[&str]) {
        let mut client = self.cluster.client_of(0).await;
        client.put("written", "x", None).await.expect("the cluster has its quorum");
        let list = client.member_list().await.expect("it answers");
        let mut found: Vec<_> = list.members().iter().map(|member| member.name()).collect();
        found.sort_unstable();
        assert_eq!(found, names);
    }
}

fn on_both_versions(test: impl AsyncFn(EtcdBinary) + Sync) {
    if in_a_network_of_its_own() {
        at_once([of_minor("3.5"), newest()], test);
    }
}

#[test]
fn a_voter_that_answers_but_lags_counts_for_no_quorum() {
    on_both_versions(async |binary| {
        let site = Site::start(3, &binary).await;
        site.congest_last_voter().await;

        let refused = site.run("remove", &["m2", "--yes"]).await.expect_code(10);
        assert!(refused.stderr.contains("m3"), "{}", refused.stderr);
        site.assert_works_with(&["m1", "m2", "m3"]).await;
        site.run("plan", &["--remove", "m2"]).await.expect_code(10);
        // On such a link, a single question may get lost.
        let status = eventually("m3 answers", SOON, async || {
            let shown = site.run("status", &["-o", "json"]).await.expect_code(0).stdout;
            if shown.contains("does not apply new entries") { Ok(shown) } else { Err(shown) }
        });
        let status: Value = serde_json::from_str(&status.await).unwrap();
        assert_eq!((&status["healthyVoters"], &status["faultTolerance"]), (&2.into(), &0.into()));
        assert!(
            status["problems"].as_array().unwrap().iter().any(|problem| problem["code"] == "voter-stalled"),
            "{status:#}"
        );
    });
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_voter_that_answers_but_lags_is_replaced_first() {
    on_both_versions(async |binary| {
        let site = Site::start(3, &binary).await;
        site.congest_last_voter().await;

        // If a question to m3 gets lost, it is rightly taken for a voter behind a firewall.
        let replaced = eventually("m3 answers", SOON, async || {
            let replace = site.node.joining("replace", &site.cluster.endpoints()[..1]);
            let ended = site.spawn(replace, &["m3", "--yes", "-o", "json"]).finish(SOON).await;
            if ended.code() == Some(10) { Err(format!("{ended:?}")) } else { Ok(ended) }
        });
        let replaced = replaced.await.expect_code(0);
        let steps = replaced.events_of("step-finished");
        let position = |name: &str| steps.iter().position(|event| event["step"] == name).expect(name);
        assert!(position("replace") < position("add-learner"));
        site.assert_works_with(&["m1", "m2", "new"]).await;
    });
}

#[test]
fn a_leader_stays_if_the_others_cannot_reach_each_other() {
    on_both_versions(async |binary| {
        let site = Site::start(3, &binary).await;
        site.hosts[1].lose_to(&site.hosts[2]);
        site.hosts[2].lose_to(&site.hosts[1]);

        site.run("remove", &["m1", "--yes"]).await.expect_refusal(Code::RemovalNotProved);
        site.assert_works_with(&["m1", "m2", "m3"]).await;
        assert_eq!(site.cluster.leader().await, 0);

        let status = eventually("the missing link", SOON, async || {
            let shown = site.run("status", &["--check", "-o", "json"]).await;
            if shown.stdout.contains("link-missing") { Ok(shown.expect_code(4).stdout) } else { Err(shown.stdout) }
        });
        assert_eq!(serde_json::from_str::<Value>(&status.await).unwrap()["faultTolerance"], 0);
        let planned = site.run("plan", &["--remove", "m1"]).await.stdout;
        assert!(planned.contains("has no connection to") && planned.contains("0 now, no quorum afterwards"), "{planned}");
    });
}

async fn assert_gets_no_vote(site: &Site) -> Finished {
    let join = site.spawn(site.node.join(&site.cluster.endpoints()), &[]);
    let cause = format!("m1 cannot connect to the learner's peer URL {}", site.node.peer_url());
    let ended = join.finish(SOON).await.expect_code(10);
    let end = ended.events().pop().expect("events");
    assert!(end["message"].as_str().is_some_and(|message| message.contains(&cause)), "{end}");
    site.assert_works_with(&["m1"]).await;
    ended
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_learner_behind_a_rejecting_firewall_gets_no_vote() {
    on_both_versions(async |binary| {
        let site = Site::start(1, &binary).await;
        site.hosts[0].reject_connections_to(&site.node_host, 2380);
        assert_gets_no_vote(&site).await;
    });
}

/// The leader counts such a learner as connected until its first attempt has timed out.
#[test]
fn a_learner_behind_a_dropping_firewall_gets_no_vote() {
    on_both_versions(async |binary| {
        let site = Site::start(1, &binary).await;
        site.node_host.ignore_connections(2380);
        assert_gets_no_vote(&site).await;
    });
}

/// The leader can send a snapshot only over a connection of its own.
#[test]
fn a_closed_peer_port_is_named_if_the_leader_must_send_a_snapshot() {
    on_both_versions(async |binary| {
        let site = Site::start_with(1, &binary, |member, _| member.add_flag("--snapshot-count=100".to_owned())).await;
        // etcd keeps 5000 entries before its last snapshot.
        site.cluster.write_entries(5500).await;
        site.node_host.ignore_connections(2380);

        let ended = assert_gets_no_vote(&site).await;
        let progress = ended.events_of("sync-progress");
        assert!(
            !progress.is_empty() && progress.iter().all(|event| event["bytes"].as_u64() < Some(100_000)),
            "{progress:?}"
        );
        assert!(ended.events_of("step-failed").iter().all(|event| event["step"] == "sync"));
        assert!(!site.node.data_dir.exists());
        note(&format!(
            "etcd {}: a closed peer port was named after {} ms",
            binary.minor(),
            ended.events().pop().unwrap()["durationMs"]
        ));
    });
}

/// The leader's connection to a machine without power stays open for a minute.
#[test]
#[ignore = "cargo xtask test --full"]
fn a_standby_takes_the_place_of_a_voter_that_has_just_lost_its_power() {
    on_both_versions(async |binary| {
        let site = Site::start(3, &binary).await;
        site.spawn(site.node.join(&site.cluster.endpoints()), &["--standby"]).finish(SOON).await.expect_code(0);
        site.hosts[2].partition();

        site.run("promote", &["new", "--replace", "m3", "--yes"]).await.expect_code(0);
        site.assert_works_with(&["m1", "m2", "new"]).await;
    });
}

/// A member sends its messages over the connections that others have opened to it.
#[test]
fn a_voter_whose_peer_port_was_closed_counts_for_no_quorum() {
    on_both_versions(async |binary| {
        let site = Site::start(3, &binary).await;
        site.hosts[2].ignore_connections(2380);

        site.run("remove", &["m2", "--yes"]).await.expect_code(10);
        site.assert_works_with(&["m1", "m2", "m3"]).await;
    });
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_learner_whose_peer_port_was_closed_gets_no_vote() {
    on_both_versions(async |binary| {
        let site = Site::start(1, &binary).await;
        site.cluster.write_entries(300).await;
        site.spawn(site.node.join(&site.cluster.endpoints()), &["--standby"]).finish(SOON).await.expect_code(0);
        site.node_host.ignore_connections(2380);

        let said = site.run("promote", &["new"]).await.expect_code(10).stderr;
        assert!(said.contains("for the voters; nothing was changed"), "{said}");
        site.assert_works_with(&["m1", "new"]).await;
    });
}

#[tokio::test]
async fn without_metrics_a_learner_that_cannot_be_reached_gets_no_vote() {
    if !in_a_network_of_its_own() {
        return;
    }
    let site = Site::start_without_metrics(1).await;
    site.hosts[0].reject_connections_to(&site.node_host, 2380);
    assert_gets_no_vote(&site).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn without_metrics_a_join_and_the_status_say_what_they_have_not_checked() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start_without_metrics(2).await;
    let joined = site.spawn(site.node.join(&site.cluster.endpoints()), &[]).finish(SOON).await.expect_code(0).stdout;
    assert!(joined.contains("links-not-checked") && joined.contains("--listen-client-http-urls"), "{joined}");
    assert!(site.run("status", &["--check", "-o", "json"]).await.expect_code(0).stdout.contains("links-not-checked"));

    site.cluster.kill(1);
    let shown = site.run("status", &[]).await.stdout;
    assert!(shown.contains("`runner start` on its node") && shown.contains("runner remove"), "{shown}");
}

/// With etcdutl's defaults, each of the clusters has a member with the id in the printed repair.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_printed_repair_names_only_one_of_several_clusters() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start(2, &newest()).await;
    let file = site.cluster.scratch.join("snapshot.db").display().to_string();
    site.run("snapshot", &[&file]).await.expect_code(0);
    (0..2).for_each(|number| site.cluster.kill(number));
    for number in 0..2 {
        let member = &mut site.cluster.members[number];
        std::fs::remove_dir_all(&member.data_dir).unwrap();
        let mut restore = Command::new(find_etcdutl());
        restore.args(["snapshot", "restore", &file, "--data-dir"]).arg(&member.data_dir);
        Spawned::start(restore).finish(SOON).await.expect_code(0);
        member.start_on(&site.hosts[number]);
        site.cluster.serves(number).await;
    }

    let shown = site.run("status", &["--output=json", "--endpoints", &site.cluster.endpoints()[1]]).await.stdout;
    let repair = shown.lines().find(|line| line.contains("member update")).expect(&shown);
    assert_eq!(site.cluster.endpoints().iter().filter(|url| repair.contains(*url)).count(), 1, "{repair}");
}

#[tokio::test]
async fn a_machine_that_comes_back_stops_its_removal_and_one_that_stays_off_does_not() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start(3, &newest()).await;
    let endpoints = site.cluster.endpoints();
    let lock = EtcdLock::new(Arc::new(EtcdCluster::new(None).unwrap()), "other".to_owned(), "other".to_owned());
    assert!(lock.try_acquire(&endpoints[0]).await.unwrap().is_none());
    site.hosts[2].partition();

    let arguments = ["m3", "--yes", "--insecure", "--output=json", "--endpoints", &endpoints.join(",")];
    let mut removal = site.spawn(site.node.stateless("remove"), &arguments);
    removal.event_that("the wait for the lock", SOON, |event| event["step"] == "remove").await;
    site.hosts[2].heal();
    site.cluster.serves(2).await;
    lock.release(&endpoints[0]).await.unwrap();
    removal.finish(SOON).await.expect_code(10);
    site.assert_works_with(&["m1", "m2", "m3"]).await;

    site.hosts[2].partition();
    site.run("remove", &["m3", "--yes"]).await.expect_code(0);
    site.assert_works_with(&["m1", "m2"]).await;
}
