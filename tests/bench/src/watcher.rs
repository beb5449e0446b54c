//! Measures what a cluster costs one `runner watch --clusters`, and whether the others delay a promotion.
//!
//! Two real clusters with TLS serve any number of entries. The last entry is a cluster that gets learners. All others lead to
//! one cluster of three voters, each by a port of its own, and the watcher shares nothing between entries.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use runner_harness::{RealCluster, SOON, Scratch, Spawned, Tls, eventually, free_port, http_get, metrics, newest};
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::stats::Spread;

/// How long the costs are measured, and how many promotions.
const WINDOW: Duration = Duration::from_secs(30);
const PROMOTIONS: usize = 5;

/// The longest list is watched for longer, to see that no voter is reported as lost.
const MAX_CLUSTERS: usize = 1000;
const LONG_WINDOW: Duration = Duration::from_secs(10 * 60);

/// Prints a table with one row for each number of clusters.
pub(crate) async fn measure(runner: &Path, only: Option<usize>) -> Result<()> {
    let shared = RealCluster::start(3, &newest(), Tls::On).await;
    println!(
        "| clusters | the others | memory, MiB | open files | calls a second | % of a core | from its name to its vote, ms | false losses | status, s |"
    );
    println!("|{}", " --- |".repeat(9));
    let all = vec![(1, false), (10, false), (100, false), (MAX_CLUSTERS, false), (100, true), (MAX_CLUSTERS, true)];
    for (clusters, hang) in only.map_or(all, |clusters| vec![(clusters, false)]) {
        let others = if hang { "hang" } else { "answer" };
        println!("| {clusters} | {others} | {} |", row(runner, &shared, clusters, hang).await?);
    }
    Ok(())
}

async fn row(runner: &Path, shared: &RealCluster, clusters: usize, hang: bool) -> Result<String> {
    let (scratch, own) = (Scratch::new(), RealCluster::start(3, &newest(), Tls::On).await);
    let (mut entries, mut ports) = (Vec::new(), JoinSet::new());
    for number in 1..clusters {
        let port = TcpListener::bind("127.0.0.1:0").await.context("too few open files are allowed (`ulimit -n`)")?;
        entries.push(
            json!({ "name": format!("c{number}"), "endpoints": [port.local_addr()?], "pkiDir": shared.scratch.join("pki") }),
        );
        ports.spawn(forward(port, (!hang).then(|| shared.endpoints()[0].replace("https://", ""))));
    }
    entries.push(json!({ "name": "own", "endpoints": own.endpoints(), "pkiDir": own.scratch.join("pki") }));
    let list = json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "ClusterList", "clusters": entries });
    std::fs::write(scratch.join("list.yaml"), list.to_string())?;
    let reading = if hang {
        "-".to_owned()
    } else {
        format!("{:.1}", time_status(runner, &scratch.join("list.yaml"), clusters).await?)
    };

    let (mut command, probes) = (Command::new(runner), format!("127.0.0.1:{}", free_port()));
    command.args(["watch", "--all", "--voters=4", "--health-address", &probes, "--clusters"]).arg(scratch.join("list.yaml"));
    command.arg("--state-dir").arg(scratch.join("state"));
    let watcher = Spawned::start(command);
    let ready = async || match http_get(&probes, "/readyz").await {
        Ok((_, page)) if page.matches(": ok").count() == if hang { 1 } else { clusters } => Ok(()),
        _ => Err(watcher.stderr()),
    };
    eventually("the clusters are watched", SOON, ready).await;

    let counters = async || anyhow::Ok((calls(shared).await? + calls(&own).await?, cpu_ms(watcher.id())?, Instant::now()));
    let before = counters().await?;
    sleep(if clusters == MAX_CLUSTERS && !hang { LONG_WINDOW } else { WINDOW }).await;
    let after = counters().await?;
    let seconds = (after.2 - before.2).as_secs_f64();
    let (calls, percent) = ((after.0 - before.0) / seconds, (after.1 - before.1) / seconds / 10.0);
    let status = std::fs::read_to_string(format!("/proc/{}/status", watcher.id()))?;
    let resident = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next());
    let memory = resident.context("it runs")?.parse::<f64>()? / 1024.0;
    let files = std::fs::read_dir(format!("/proc/{}/fd", watcher.id()))?.count();
    let losses = watcher.stderr().matches(" is lost; ").count();
    watcher.stderr().lines().filter(|line| line.contains("overloaded")).for_each(|line| eprintln!("bench: {line}"));

    let mut times = Vec::new();
    for number in 0..PROMOTIONS {
        times.push(promotion(&own, &watcher, &format!("learner-{number}")).await?.as_secs_f64() * 1000.0);
    }
    let Spread { min, median, max, .. } = Spread::of(times).context("at least one promotion")?;
    Ok(format!(
        "{memory:.1} | {files} | {calls:.1} | {percent:.1} | {median:.0} ({min:.0} to {max:.0}) | {losses} | {reading}"
    ))
}

/// Returns the seconds of a `status --clusters` that finds all clusters well.
async fn time_status(runner: &Path, list: &Path, clusters: usize) -> Result<f64> {
    let (mut command, began) = (Command::new(runner), Instant::now());
    command.args(["status", "--clusters"]).arg(list);
    let ended = Spawned::start(command).finish(SOON).await;
    let seconds = began.elapsed().as_secs_f64();
    anyhow::ensure!(ended.stdout.matches("3 of 3").count() == clusters, "{}{}", ended.stdout, ended.stderr);
    Ok(seconds)
}

/// Passes connections on to this address, or leaves them without an answer.
async fn forward(port: TcpListener, to: Option<String>) -> Result<()> {
    let Some(to) = to else { return std::future::pending().await };
    loop {
        let ((mut client, _), mut server) = (port.accept().await?, TcpStream::connect(&to).await?);
        client.set_nodelay(true).and(server.set_nodelay(true))?;
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
    }
}

/// Returns how many gRPC calls the members have answered.
async fn calls(cluster: &RealCluster) -> Result<f64> {
    let mut calls = 0.0;
    for member in &cluster.members {
        let page = metrics(&member.metrics_url).await?;
        let lines = page.lines().filter(|line| line.starts_with("grpc_server_handled_total"));
        calls += lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum::<f64>();
    }
    Ok(calls)
}

/// Starts a learner, and returns the time from its name in the member list to its vote. Removes it again.
async fn promotion(cluster: &RealCluster, watcher: &Spawned, name: &str) -> Result<Duration> {
    let ((mut learner, id), client) = (cluster.add_by_hand(name).await, cluster.client_of(0).await);
    learner.start();
    let (mut named, began) = (None, Instant::now());
    let took = loop {
        anyhow::ensure!(began.elapsed() < SOON, "{name} has no vote: {}", watcher.stderr());
        if let Some(member) = client.clone().member_list().await?.members().iter().find(|member| member.name() == name) {
            let named = named.get_or_insert_with(Instant::now);
            if !member.is_learner() {
                break named.elapsed();
            }
        }
        sleep(Duration::from_millis(5)).await;
    };
    let ended = async || watcher.stderr().contains(&format!("{name} is a voter")).then_some(()).ok_or("not yet");
    eventually("the run's end", SOON, ended).await;
    let id = u64::from_str_radix(&id, 16)?;
    eventually("its removal", SOON, async || client.clone().member_remove(id).await.map_err(|error| error.to_string()))
        .await;
    Ok(took)
}

/// Returns the processor time of all threads of a process, in user space and in the kernel: fields 14 and 15 of
/// proc_pid_stat(5). The second field is a name in parentheses.
fn cpu_ms(process: u32) -> Result<f64> {
    let line = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    let (_, fields) = line.rsplit_once(") ").context("a name in parentheses")?;
    let ticks = fields.split(' ').skip(11).take(2).map(str::parse::<u64>).sum::<Result<u64, _>>()?;
    Ok(ticks as f64 * 1000.0 / rustix::param::clock_ticks_per_second() as f64)
}
