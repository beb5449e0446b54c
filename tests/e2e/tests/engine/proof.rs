//! Tests of the proof before the promotion, with real etcd on several hosts: a learner that can no longer be reached is
//! not promoted, even if the cluster is idle.

use std::time::Duration;

use etcd_client::Client;
use runner_harness::{
    Family, Host, Network, Node, RealMember, SOON, Scratch, Spawned, Tls, eventually, in_a_network_of_its_own, newest,
};

/// How long the learner has to be steady. This is long enough for the link to be cut before the promotion, even on a
/// busy machine.
const STEADY: &str = "7s";

/// An idle cluster of one voter, and a join on another host whose learner has to be steady for a long time.
struct Scene {
    voter: RealMember,
    host: Host,
    node: Node,
    join: Spawned,
    _network: Network,
    _scratch: Scratch,
}

impl Scene {
    async fn set(stability: &str) -> Self {
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let first = network.host(&scratch, "cp-1");
        let mut voter = RealMember::on(&first, &newest(), scratch.path(), Tls::Off);
        voter.bootstrap(&[("cp-1".to_owned(), voter.peer_url.clone())], "new");
        voter.start_on(&first);
        let host = network.host(&scratch, "cp-2");
        let node = Node::on(&host, &scratch, &newest(), Tls::Off);
        let url = voter.client_url.clone();
        eventually("the voter to serve", SOON, async || written(&url).await).await;
        let mut command = node.join(&[url]);
        command.args(["--stability", stability]);
        let join = Spawned::start(host.command(&command));
        Self { voter, host, node, join, _network: network, _scratch: scratch }
    }

    /// Waits until the learner answers, and one second more.
    async fn steady(&mut self) {
        self.join.event("sync-progress", "", SOON).await;
        let url = self.node.client_url();
        eventually("the learner to answer", SOON, async || {
            let mut client = Client::connect([&url], None).await.map_err(|e| e.to_string())?;
            client.status().await.map(drop).map_err(|e| e.to_string())
        })
        .await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    async fn voters(&self) -> usize {
        let mut client = Client::connect([&self.voter.client_url], None).await.expect("a URL");
        let list = client.member_list().await.expect("the voter answers");
        list.members().iter().filter(|m| !m.is_learner()).count()
    }
}

async fn written(url: &str) -> Result<(), String> {
    let write = async {
        let mut client = Client::connect([url], None).await.map_err(|e| e.to_string())?;
        client.put("written", "x", None).await.map(drop).map_err(|e| e.to_string())
    };
    tokio::time::timeout(SOON, write).await.map_err(|_| "no answer".to_owned())?
}

/// If the learner's peer link stays cut, the join is undone and the cluster keeps its quorum.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_learner_whose_peer_link_is_cut_is_not_promoted_and_undone() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut scene = Scene::set(STEADY).await;
    scene.steady().await;
    scene.host.cut_port(2380);
    let told = waiting_for(&mut scene.join, "does not apply new entries").await;
    assert_eq!(scene.voters().await, 1, "{told}");
    written(&scene.voter.client_url).await.expect("the cluster has its quorum");
    // The join waits until its timeout: the link may be mended at any time, and waiting costs nothing.
    let ended = scene.join.finish(SOON).await.expect_code(14);
    let end = ended.events().pop().expect("events");
    assert!(end["message"].as_str().is_some_and(|m| m.ends_with("undone: the cluster is as it was")), "{end}");
    written(&scene.voter.client_url).await.expect("the cluster has its quorum");
    assert_eq!(runner_harness::processes_of(&scene.node.data_dir), Vec::<String>::new());
}

/// Once the peer link is mended, the join continues and succeeds.
#[tokio::test]
async fn a_peer_link_that_is_mended_lets_the_join_go_on() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut scene = Scene::set(STEADY).await;
    scene.steady().await;
    scene.host.cut_port(2380);
    waiting_for(&mut scene.join, "does not apply new entries").await;
    scene.host.mend_port(2380);
    let ended = scene.join.finish(SOON).await.expect_code(0);
    assert_eq!(ended.events().pop().expect("events")["outcome"], "joined");
    let mut client = Client::connect([&scene.voter.client_url], None).await.expect("a URL");
    let list = client.member_list().await.expect("the voter answers");
    assert_eq!(list.members().iter().filter(|m| !m.is_learner()).count(), 2);
}

/// Waits until the run reports that it waits for this reason. Returns the whole reason.
async fn waiting_for(join: &mut Spawned, reason: &str) -> String {
    eventually(reason, SOON, async || {
        let events = join.events();
        let said = |e: &serde_json::Value| e["reason"].as_str().filter(|text| text.contains(reason)).map(str::to_owned);
        let waiting = events.iter().filter(|e| e["kind"] == "waiting").find_map(said);
        waiting.ok_or_else(|| format!("{:?}", events.last()))
    })
    .await
}
