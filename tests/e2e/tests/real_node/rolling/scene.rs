//! Three old nodes and three new ones behind a load balancer, with a client and with what etcd logs meanwhile.

use std::cell::RefCell;
use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use runner_harness::{ControlPlane, note};
use serde_json::Value;

use super::client::Client;
use crate::{NEWEST, begun};

/// What etcd logs when a voter's election timeout runs out. A handover skips this state.
const TIMEOUT_LINE: &str = "became pre-candidate";
const HANDOVER_LINE: &str = "received MsgTimeoutNow";
/// The lines that may explain a failed request.
const CAUSE_LINES: [&str; 5] = [TIMEOUT_LINE, HANDOVER_LINE, "became leader", "switched to configuration", "slow fdatasync"];
/// How long before and after a failed request those lines are shown.
const CAUSE_WINDOW: SignedDuration = SignedDuration::from_secs(5);

/// How long before and after that line a leader may drop a request.
const HANDOVER_TIME: SignedDuration = SignedDuration::from_secs(1);

pub(super) struct Scene {
    pub(super) plane: ControlPlane,
    /// The nodes in the load balancer.
    pub(super) balanced: RefCell<BTreeSet<usize>>,
    client: Client,
    began_at: Timestamp,
    /// What the members have logged until they left the load balancer. A removed member's election does no harm.
    logged: RefCell<BTreeSet<(Timestamp, String)>>,
}

/// How often the leader has changed, or a voter has tried to change it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Elections {
    pub(super) timeouts: usize,
    pub(super) handovers: usize,
    /// The failed requests that were not sent during a handover.
    pub(super) unexplained_failures: usize,
}

impl Scene {
    pub(super) async fn set() -> Self {
        let plane = begun(NEWEST, 6).await;
        plane.kubeadm_join(1).await;
        plane.kubeadm_join(2).await;
        let client = Client::start(&plane.nodes[..3]).await;
        Self {
            plane,
            balanced: RefCell::new((0..3).collect()),
            client,
            began_at: Timestamp::now(),
            logged: RefCell::default(),
        }
    }

    pub(super) fn withdraw(&self, number: usize) {
        self.client.withdraw_server(&self.plane.nodes[number]);
        if self.balanced.borrow_mut().remove(&number) {
            self.keep_log(number);
        }
        assert!(self.balanced.borrow().len() >= 3, "a node has left the load balancer before its successor was added");
        self.plane.route_endpoint(*self.balanced.borrow().first().unwrap());
    }

    pub(super) async fn add(&self, number: usize) {
        self.client.add_server(&self.plane.nodes[number]).await;
        self.balanced.borrow_mut().insert(number);
    }

    fn keep_log(&self, number: usize) {
        let node = &self.plane.nodes[number];
        let parse = |line: &str| {
            let entry: Value = serde_json::from_str(&line[line.find('{')?..]).ok()?;
            let message = entry["msg"].as_str().filter(|message| CAUSE_LINES.iter().any(|part| message.contains(part)))?;
            Some((entry["ts"].as_str()?.parse().unwrap(), format!("{}: {message}", node.name)))
        };
        self.logged.borrow_mut().extend(node.read_etcd_logs().lines().filter_map(parse));
    }

    /// Asserts that only the new nodes are left and that nothing is lost, and notes the figures.
    pub(super) async fn finish(self, way: &str) -> Elections {
        self.plane.assert_voters(&[3, 4, 5]).await;
        assert_eq!(*self.balanced.borrow(), [3, 4, 5].into());
        assert_eq!(self.plane.nodes[3].kubectl(&["get", "nodes", "-o", "name"]).await, "node/n4\nnode/n5\nnode/n6\n");
        for old in &self.plane.nodes[..3] {
            assert!(old.processes("etcd").is_empty() && !old.path("/var/lib/etcd/member").is_dir());
            assert!(!old.has("/etc/kubernetes/admin.conf"));
        }
        (3..6).for_each(|number| self.keep_log(number));
        let logged = self.logged.take();
        let count = |part: &str, since| logged.iter().filter(|(at, line)| *at >= since && line.contains(part)).count();
        // The first member's own election shows that the log has this line.
        assert!(count(TIMEOUT_LINE, Timestamp::MIN) > 0);
        let (timeouts, handovers) = (count(TIMEOUT_LINE, self.began_at), count(HANDOVER_LINE, self.began_at));

        let report = self.client.finish().await;
        note(&format!(
            "all nodes replaced by {way} in {} s: {} of {} requests failed, longest pause {:.2} s, {timeouts} election timeouts, \
             {handovers} handovers",
            self.began_at.duration_until(Timestamp::now()).as_secs(),
            report.failures.len(),
            report.requests,
            report.longest_pause.as_secs_f64()
        ));
        for failure in &report.failures {
            note(&format!("  {} {}", failure.sent_at, failure.description));
            for (at, line) in logged.iter().filter(|(at, _)| at.duration_since(failure.sent_at).abs() <= CAUSE_WINDOW) {
                note(&format!("    {:+} ms {line}", at.duration_since(failure.sent_at).as_millis()));
            }
        }
        let meets_handover = |sent_at| {
            logged.iter().any(|(at, line)| line.contains(HANDOVER_LINE) && at.duration_since(sent_at).abs() <= HANDOVER_TIME)
        };
        let unexplained_failures = report.failures.iter().filter(|failure| !meets_handover(failure.sent_at)).count();
        Elections { timeouts, handovers, unexplained_failures }
    }
}
