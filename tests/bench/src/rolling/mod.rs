//! Measures what clients notice while `runner replace` replaces all three voters in turn.
//!
//! Each voter is first made the leader with `etcdctl move-leader`, which is the comparison. So all
//! three replacements are of a leader.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use etcd_client::Client;
use runner_harness::{ClusterOptions, EtcdBinary, SOON, Spawned, Stage, Tls, etcdctl};
use tokio::time::sleep;

use crate::stats::Spread;
use writers::{Writers, Written};

mod writers;

/// How long the clients write before and after a command.
const MARGIN: Duration = Duration::from_secs(1);

/// The replacement of all voters of one cluster.
#[derive(Default)]
struct Round {
    by_hand: Written,
    by_runner: Written,
    lost_writes: usize,
    /// The raft terms that no handover has begun.
    elections: u64,
}

/// Prints a table with one row for each etcd and election timeout.
pub(crate) async fn measure(runner: &Path, binaries: &[EtcdBinary], rounds: usize) -> Result<()> {
    println!(
        "| etcd | election timeout | writes | lost | elections | longest pause by hand, ms | by runner, ms | ratio \
         | longest gap by hand, ms | by runner, ms |"
    );
    println!("|{}", " --- |".repeat(10));
    for binary in binaries {
        for (election_ms, heartbeat_ms) in [(1000, 100), (5000, 250)] {
            let flags = [format!("--election-timeout={election_ms}"), format!("--heartbeat-interval={heartbeat_ms}")];
            let mut results = Vec::new();
            for _ in 0..rounds {
                results.push(replace_all(runner, binary, &flags).await?);
            }
            println!("| {} | {} s | {} |", binary.version, election_ms / 1000, summarize(&results)?);
        }
    }
    Ok(())
}

fn summarize(rounds: &[Round]) -> Result<String> {
    let spread = |figure: fn(&Round) -> f64| Spread::of(rounds.iter().map(figure)).context("at least one round");
    let show =
        |Spread { min, median, max, .. }, digits: usize| format!("{median:.digits$} ({min:.digits$} to {max:.digits$})");
    let writes: usize = rounds.iter().map(|round| round.by_runner.keys.len()).sum();
    let lost: usize = rounds.iter().map(|round| round.lost_writes).sum();
    let elections: u64 = rounds.iter().map(|round| round.elections).sum();
    let ratio = spread(|round| round.by_runner.pause_ms / round.by_hand.pause_ms)?;
    Ok(format!(
        "{writes} | {lost} | {elections} | {} | {} | {} | {} | {}",
        show(spread(|round| round.by_hand.pause_ms)?, 0),
        show(spread(|round| round.by_runner.pause_ms)?, 0),
        show(ratio, 2),
        show(spread(|round| round.by_hand.gap_ms)?, 0),
        show(spread(|round| round.by_runner.gap_ms)?, 0),
    ))
}

async fn replace_all(runner: &Path, binary: &EtcdBinary, flags: &[String]) -> Result<Round> {
    let stage =
        Stage::with(ClusterOptions { members: 3, binary: binary.clone(), tls: Tls::On, extra: flags.to_vec() }).await;
    let mut endpoints = stage.cluster.endpoints();
    let mut clients = Vec::new();
    for number in 0..3 {
        clients.push(stage.cluster.client_of(number).await);
    }

    let mut round = Round::default();
    for (number, old) in stage.cluster.members.iter().enumerate() {
        let mut staying = clients.clone();
        let mut leaving = staying.remove(number);
        run(move_leader(&stage, &endpoints, &mut staying[0]).await?).await?;
        let by_hand = move_leader(&stage, &endpoints, &mut leaving).await?;
        round.by_hand.merge(run_under_writes(by_hand, &staying, &format!("hand-{number}")).await?);

        let node = stage.another(&format!("new-{number}"));
        let mut replace = Command::new(runner);
        replace.args(node.joining("replace", &endpoints).get_args()).args([&old.name, "--yes"]);
        replace.args(flags.iter().map(|flag| format!("--etcd-arg={flag}")));
        let count_handovers =
            || anyhow::Ok(std::fs::read_to_string(&old.log)?.matches("leadership transfer finished").count() as u64);
        let before = leaving.status().await?.raft_term() - count_handovers()?;
        round.by_runner.merge(run_under_writes(replace, &staying, &format!("runner-{number}")).await?);
        round.elections += (staying[0].status().await?.raft_term() - count_handovers()?).saturating_sub(before);

        endpoints[number] = node.client_url();
        clients[number] = node.client().await;
    }
    for client in &clients {
        round.lost_writes += round.by_hand.count_missing(client).await? + round.by_runner.count_missing(client).await?;
    }
    Ok(round)
}

/// Returns the command that makes this client's member the leader.
async fn move_leader(stage: &Stage, endpoints: &[String], to: &mut Client) -> Result<Command> {
    let id = to.status().await?.header().context("a header")?.member_id();
    let files = stage.cluster.client_files().context("the cluster speaks TLS")?;
    let mut command = Command::new(etcdctl());
    command.args(["move-leader", &format!("{id:x}"), "--endpoints", &endpoints.join(",")]);
    command.arg("--cacert").arg(files.ca).arg("--cert").arg(files.cert).arg("--key").arg(files.key);
    Ok(command)
}

async fn run(command: Command) -> Result<()> {
    let ended = Spawned::start(command).finish(SOON).await;
    ensure!(ended.code() == Some(0), "{}", ended.stderr);
    Ok(())
}

async fn run_under_writes(command: Command, clients: &[Client], prefix: &str) -> Result<Written> {
    let writers = Writers::start(clients, prefix);
    sleep(MARGIN).await;
    run(command).await?;
    sleep(MARGIN).await;
    Ok(writers.stop().await)
}
