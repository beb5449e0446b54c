//! Replaces all three nodes of a cluster that kubeadm alone has made, while a client uses the API servers.

use runner_harness::{ControlPlane, RealNode};

use self::scene::{Elections, Scene};
use crate::guide::{find_join_arguments, paste_join_arguments, read_blocks, read_policy, type_commands};

mod ansible;
mod client;
mod playbook;
mod scene;
mod sshd;

/// The first leader hands over to its successor, which stays.
const ONE_HANDOVER: Elections = Elections { timeouts: 0, handovers: 1, unexplained_failures: 0 };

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
    async fn replace(&self, tool: Tool, switch_load_balancer: impl AsyncFn()) {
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
                switch_load_balancer().await;
            }
        }
    }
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

async fn replace_all(tool: Tool) -> Elections {
    let scene = Scene::set().await;
    let plane = &scene.plane;
    for number in 0..plane.nodes.len() {
        plane.add_default_route(number).await;
    }
    if tool == Tool::Runner {
        plane.nodes[0].write("/etc/runner/tickets.yaml", &read_policy());
        follow_section("Prepare", plane).await;
        let without_policy = plane.nodes[0].runner(&["remove", "n3", "--yes"]).await;
        assert!(without_policy.expect_code(11).stderr.contains("no-ticket"));
    }

    for first in 0..3 {
        let round = Round { old: &plane.nodes[first], staying: &plane.nodes[first + 1], new: &plane.nodes[first + 3] };
        let switch_load_balancer = async || {
            scene.add(first + 3).await;
            scene.withdraw(first);
        };
        round.replace(tool, switch_load_balancer).await;
        plane.assert_voters(&[first + 1, first + 2, first + 3]).await;
        assert!(round.old.processes("etcd").is_empty() && !round.old.has("/var/lib/etcd/member"));
    }
    if tool == Tool::Runner {
        follow_section("Finish", plane).await;
    }
    scene.finish(if tool == Tool::Runner { "the guide" } else { "kubeadm alone" }).await
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_guide_replaces_every_node() {
    assert_eq!(replace_all(Tool::Runner).await, ONE_HANDOVER);
}

/// Gives the figures to compare with.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kubeadm_alone_replaces_every_node() {
    replace_all(Tool::Kubeadm).await;
}
