//! Replaces all three nodes of a cluster that kubeadm alone has made, while a client uses the API servers.

use runner_harness::{ControlPlane, RealNode, note};

use self::client::Client;
use crate::guide::{find_join_arguments, paste_join_arguments, read_blocks, read_policy, type_commands};
use crate::{NEWEST, begun};

mod client;

/// What etcd logs when a voter's election timeout runs out. A handover skips this state.
const TIMEOUT_LINE: &str = "became pre-candidate";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Tool {
    Runner,
    Kubeadm,
}

/// The nodes of one round, which the guide calls cp-1, cp-2 and cp-4.
struct Round<'a> {
    old: &'a RealNode,
    staying: &'a RealNode,
    new: &'a RealNode,
}

impl Round<'_> {
    fn find_node(&self, place: &str) -> &RealNode {
        match place {
            "cp-1" => self.old,
            "cp-2" => self.staying,
            "cp-4" => self.new,
            _ => panic!("the guide names an unknown place: {place}"),
        }
    }

    /// kubeadm's own way is the guide without runner.
    async fn replace(&self, tool: Tool, client: &Client) {
        let mut arguments = String::new();
        for block in read_blocks("Replace one node") {
            let is_join = block.commands.starts_with("runner kubeadm-join");
            let commands = match tool {
                Tool::Runner => paste_join_arguments(&block.commands, &arguments),
                Tool::Kubeadm if is_join => format!("kubeadm join {arguments}\n"),
                Tool::Kubeadm => block.commands.split_inclusive('\n').filter(|line| !line.starts_with("runner ")).collect(),
            };
            let output = type_commands(self.find_node(&block.place), &commands.replace("cp-1", &self.old.name)).await;
            arguments = find_join_arguments(&output).unwrap_or(arguments);
            if is_join {
                client.add_server(self.new).await;
            }
        }
    }
}

fn count_timeouts(nodes: &[RealNode]) -> usize {
    nodes.iter().map(|node| node.read_etcd_logs().matches(TIMEOUT_LINE).count()).sum()
}

async fn follow_section(heading: &str, plane: &ControlPlane) {
    for block in read_blocks(heading) {
        let nodes = match block.place.as_str() {
            "cp-1" => &plane.nodes[..1],
            "cp-4" => &plane.nodes[3..4],
            place => panic!("the guide names an unknown place: {place}"),
        };
        for node in nodes {
            type_commands(node, &block.commands).await;
        }
    }
}

/// Returns how often a voter's election timeout has run out.
async fn replace_all(tool: Tool) -> usize {
    let plane = begun(NEWEST, 6).await;
    // The first member's own election shows that the log has this line.
    assert!(count_timeouts(&plane.nodes[..1]) > 0);
    plane.kubeadm_join(1).await;
    plane.kubeadm_join(2).await;
    for number in 0..6 {
        plane.add_default_route(number).await;
    }
    let client = Client::start(&plane.nodes[..3]).await;
    if tool == Tool::Runner {
        plane.nodes[0].write("/etc/runner/tickets.yaml", &read_policy());
        follow_section("Prepare", &plane).await;
        let without_policy = plane.nodes[0].runner(&["remove", "n3", "--yes"]).await;
        assert!(without_policy.expect_code(11).stderr.contains("no-ticket"));
    }

    let mut timeouts = 0;
    for first in 0..3 {
        let round = Round { old: &plane.nodes[first], staying: &plane.nodes[first + 1], new: &plane.nodes[first + 3] };
        let survivors = &plane.nodes[first + 1..=first + 3];
        let before = count_timeouts(survivors);
        client.withdraw_server(round.old);
        plane.route_endpoint(first + 1);
        round.replace(tool, &client).await;
        plane.assert_voters(&[first + 1, first + 2, first + 3]).await;
        assert!(round.old.processes("etcd").is_empty() && !round.old.has("/var/lib/etcd/member"));
        timeouts += count_timeouts(survivors) - before;
    }
    if tool == Tool::Runner {
        follow_section("Finish", &plane).await;
    }

    assert_eq!(plane.nodes[3].kubectl(&["get", "nodes", "-o", "name"]).await, "node/n4\nnode/n5\nnode/n6\n");
    let report = client.finish().await;
    note(&format!(
        "all nodes replaced by {tool:?}: {} of {} requests failed, longest pause {:.2} s, {timeouts} election timeouts",
        report.failures.len(),
        report.requests,
        report.longest_pause.as_secs_f64()
    ));
    timeouts
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_guide_replaces_every_node() {
    assert_eq!(replace_all(Tool::Runner).await, 0, "an election timeout has run out");
}

/// Gives the figures to compare with.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kubeadm_alone_replaces_every_node() {
    replace_all(Tool::Kubeadm).await;
}
