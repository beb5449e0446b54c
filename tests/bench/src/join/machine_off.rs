//! Measures the commands for a dead voter whose machine is off, beside the same work by hand.

use std::mem;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use etcd_client::{Client, Member};
use runner_harness::{EtcdBinary, Family, Host, Network, RealMember, SOON, Scratch, Spawned, Tls};
use tokio::time::sleep;

use super::site::{CONNECTION_TIME, Placement, Site};
use super::{Case, command, kubeadm};
use crate::goals::Goal;
use crate::stats::Spread;

/// How long the machine has been off when the work begins.
const OFF_TIME: Duration = Duration::from_secs(10);

const DEAD_NAME: &str = "dead";

/// The work, its name, and the most seconds that runner should take.
const ROWS: [(Work, &str, f64); 5] = [
    (Work::Status, "status", 2.5),
    (Work::OwnStatus, "status on a member's node", 2.5),
    (Work::Remove, "remove", 5.0),
    (Work::Replace, "replace", 6.0),
    (Work::Promote, "promote --replace", 6.0),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Work {
    Status,
    /// Without any flag, so that the command first has to find its cluster.
    OwnStatus,
    Remove,
    Replace,
    Promote,
}

/// A network with one host that can be switched off.
pub(crate) struct Switch {
    host: Host,
    pub(super) network: Network,
    _scratch: Scratch,
}

impl Switch {
    /// Moves the calling thread into the network. Threads that it starts afterwards are there too.
    pub(crate) fn enter() -> Result<Self> {
        ensure!(rustix::process::geteuid().is_root(), "--machine-off makes network devices, which only root may do");
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        Ok(Self { host: network.host(&scratch, DEAD_NAME), network, _scratch: scratch })
    }
}

/// Prints a table, and the goals.
pub(crate) async fn measure(
    runner: &Path,
    binary: &EtcdBinary,
    case: Case,
    placement: &Placement,
    rounds: usize,
) -> Result<()> {
    let host = &placement.switch.as_ref().context("there is a host to switch off")?.host;
    let mut site = Site::new(binary, Case { voters: 2, ..case }, placement).await?;
    let mut times = ROWS.map(|_| [Vec::new(), Vec::new()]);
    for (number, is_by_hand) in (1..=rounds).flat_map(|number| [(number, false), (number, true)]) {
        let mut dead_url = None;
        for ((work, name, _), times) in ROWS.into_iter().zip(&mut times) {
            let url = match dead_url.take() {
                Some(url) => url,
                None => lose_third_voter(runner, &mut site, host, work == Work::Promote).await.context(name)?,
            };
            let began = Instant::now();
            match is_by_hand {
                true => work_by_hand(work, &mut site, &url).await.context(name)?,
                false => run_command(runner, work, &site, &url).await.context(name)?,
            }
            let seconds = began.elapsed().as_secs_f64();
            eprintln!(
                "bench: round {number} of {rounds}, {name}{}: {seconds:.2} s",
                if is_by_hand { " by hand" } else { "" }
            );
            times[usize::from(is_by_hand)].push(seconds);
            if matches!(work, Work::Status | Work::OwnStatus) {
                dead_url = Some(url);
                continue;
            }

            // The read makes the member apply the change before it tells its list.
            let mut client = site.cluster.client_of(0).await;
            client.get(DEAD_NAME, None).await?;
            let members = client.member_list().await?.members().to_vec();
            let is_whole = members.iter().all(|it| !it.is_learner() && it.name() != DEAD_NAME);
            ensure!(is_whole && members.len() == if work == Work::Remove { 2 } else { 3 }, "{members:?}");
            site.clear().await?;
        }
    }

    println!("| one of three voters' machines is off | runner: mean (worst), s | by hand |\n| --- | --- | --- |");
    let mut goals = Vec::new();
    for ((_, name, limit), times) in ROWS.into_iter().zip(times) {
        let [own, by_hand] = times.map(|times| Spread::of(times).expect("at least one round"));
        println!("| {name} | {:.2} ({:.2}) | {:.2} ({:.2}) |", own.mean, own.max, by_hand.mean, by_hand.max);
        goals.push(Goal::limit(&format!("{name} in seconds"), own.mean, limit).line());
    }
    println!("\ngoals\n{}", goals.join("\n"));
    Ok(())
}

/// Gives the cluster a third voter, and switches its machine off. Returns its client URL. The new member may stand by then.
async fn lose_third_voter<'a>(runner: &Path, site: &mut Site<'a>, host: &'a Host, has_standby: bool) -> Result<String> {
    let third = RealMember::plan(DEAD_NAME, &site.newcomer.binary, site.cluster.scratch.path(), Tls::On, &site.flags);
    let mut third = third.move_to(host.address());
    let tls = site.cluster.tls.as_ref().context("the cluster speaks TLS")?;
    runner_harness::write_member_at(
        tls,
        third.pki.as_ref().context("the member has certificates")?,
        DEAD_NAME,
        &[host.address()],
    );
    host.heal();
    mem::swap(&mut site.newcomer, &mut third);
    site.host = Some(host);
    kubeadm::join(site).await?;
    site.host = None;
    mem::swap(&mut site.newcomer, &mut third);
    if has_standby {
        sleep(CONNECTION_TIME).await;
        command::run(runner, site, &["join", "--standby"]).await?;
    }

    host.partition();
    third.kill();
    std::fs::remove_dir_all(&third.data_dir)?;
    sleep(OFF_TIME).await;
    Ok(third.client_url.clone())
}

async fn run_command(runner: &Path, work: Work, site: &Site<'_>, dead_url: &str) -> Result<()> {
    let mut command = Command::new(runner);
    match work {
        Work::Status => command.arg("status"),
        Work::OwnStatus => return run_own_status(command, site).await,
        Work::Remove => command.args(["remove", DEAD_NAME, "--yes"]),
        Work::Promote => command.args(["promote", &site.newcomer.name, "--replace", DEAD_NAME, "--yes"]),
        Work::Replace => {
            return command::run(runner, site, &["replace", DEAD_NAME, "--yes", "--endpoints", dead_url]).await.map(drop);
        }
    };
    command.arg("--state-dir").arg(site.cluster.scratch.join("state"));
    finish(command, site, dead_url, 0).await
}

/// The profile only says where the first voter has its files.
async fn run_own_status(mut command: Command, site: &Site<'_>) -> Result<()> {
    let (scratch, member) = (&site.cluster.scratch, &site.cluster.members[0]);
    let paths = format!("data = {:?}\nstate = {:?}\n", member.data_dir, scratch.join("own-state"));
    let profile = format!("apiVersion = \"runner.dev/v1alpha1\"\nname = \"bench\"\n[paths]\n{paths}");
    command.arg("status").env("RUNNER_PROFILE", scratch.write("own.toml", profile));
    let ended = Spawned::start(command).finish(SOON).await;
    ensure!(ended.code() == Some(0) && ended.stdout.contains("[member-down]"), "{}{}", ended.stdout, ended.stderr);
    Ok(())
}

/// The changes are the calls of `etcdctl member remove` and `promote`, and kubeadm's order of calls for the join.
async fn work_by_hand(work: Work, site: &mut Site<'_>, dead_url: &str) -> Result<()> {
    if matches!(work, Work::Status | Work::OwnStatus) {
        let mut command = Command::new(runner_harness::etcdctl());
        command.args(["endpoint", "status"]);
        return finish(command, site, dead_url, 1).await;
    }
    let mut client = site.cluster.client().await;
    let dead = find_id(&mut client, DEAD_NAME).await?;
    client.member_remove(dead).await?;
    match work {
        Work::Replace => kubeadm::join(site).await,
        Work::Promote => {
            let standby = find_id(&mut client, &site.newcomer.name).await?;
            kubeadm::poll("MemberPromote", async || Ok(client.member_promote(standby).await.map(drop)?)).await
        }
        Work::Status | Work::OwnStatus | Work::Remove => Ok(()),
    }
}

/// Runs runner or etcdctl with the endpoints of all three voters.
async fn finish(mut command: Command, site: &Site<'_>, dead_url: &str, exit_status: i32) -> Result<()> {
    let files = site.cluster.client_files().context("the cluster speaks TLS")?;
    command.arg(format!("--endpoints={},{dead_url}", site.cluster.endpoints().join(",")));
    command.arg("--cacert").arg(files.ca).arg("--cert").arg(files.cert).arg("--key").arg(files.key);
    let ended = Spawned::start(command).finish(SOON).await;
    ensure!(ended.code() == Some(exit_status), "{}", ended.stderr);
    Ok(())
}

async fn find_id(client: &mut Client, name: &str) -> Result<u64> {
    let list = client.member_list().await?;
    list.members()
        .iter()
        .find(|member| member.name() == name)
        .map(Member::id)
        .with_context(|| format!("{name} is no member"))
}
