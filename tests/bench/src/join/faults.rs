//! Measures what follows from two faults, with runner and with kubeadm's order: a learner that never starts, and a dead voter.

use std::mem;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use etcd_client::{Client, Member, MemberAddOptions};
use runner_harness::{EtcdBinary, RealMember, Spawned, Tls};
use tokio::time::sleep;

use super::site::{CONNECTION_TIME, Placement, Site};
use super::{Case, command, kubeadm, time_under_load};
use crate::stats::Spread;

/// Longer than any command here waits.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a voter has been dead when its replacement begins.
const DEAD_TIME: Duration = Duration::from_secs(2);

/// Stops the script that stands for etcd. It keeps its command line, by which runner knows that it still runs.
const HANG: &str = "kill -STOP $$";

const DEAD_NAME: &str = "dead";

/// Prints a table for each fault.
pub(crate) async fn measure(
    runner: &Path,
    binary: &EtcdBinary,
    case: Case,
    placement: &Placement,
    rounds: usize,
) -> Result<()> {
    // These joins only wait, so they do not slow each other down.
    let empty = Case { mebibytes: 0, ..case };
    let join = async |runner, fault| fail_to_start(runner, Site::new(binary, empty, placement).await?, fault).await;
    let cells = tokio::try_join!(join(None, ""), join(Some(runner), HANG), join(Some(runner), "exit 1"))?;
    println!("| a learner that never starts | fails after, s | the learner | the next join |\n| --- | --- | --- | --- |");
    println!(
        "| kubeadm's order | {} |\n| runner, etcd hangs | {} |\n| runner, etcd exits | {} |\n",
        cells.0, cells.1, cells.2
    );

    let mut site = Site::new(binary, Case { voters: 2, ..case }, placement).await?;
    let mut ways = [
        ("remove, then kubeadm's order", None, false),
        ("runner replace", Some(runner), false),
        ("with a standby: remove, then promote", None, true),
        ("with a standby: runner promote --replace", Some(runner), true),
    ]
    .map(|way| (way, Vec::new()));
    for number in 1..=rounds {
        eprintln!("bench: a dead voter, round {number} of {rounds}");
        for ((name, runner_in_use, has_standby), times) in &mut ways {
            kill_third_voter(runner, &mut site, *has_standby).await.context(*name)?;
            let replaced = time_under_load(&mut site, async |site| replace(*runner_in_use, site, *has_standby).await).await;
            times.push(replaced.context(*name)?.1 / 1000.0);
            let members = site.cluster.client().await.member_list().await?.members().to_vec();
            ensure!(
                members.len() == 3 && members.iter().all(|it| !it.is_learner() && it.name() != DEAD_NAME),
                "{members:?}"
            );
            site.clear().await?;
        }
    }
    println!(
        "| one of three voters is dead, {} MiB | until three vote: mean, s | worst, s |\n| --- | --- | --- |",
        case.mebibytes
    );
    for ((name, ..), times) in ways {
        let time = Spread::of(times).context("at least one round")?;
        println!("| {name} | {:.1} | {:.1} |", time.mean, time.max);
    }
    Ok(())
}

/// Joins with an etcd that runs the shell command `fault`, or in kubeadm's order with none. Returns the cells of a row.
async fn fail_to_start(runner: Option<&Path>, mut site: Site<'_>, fault: &str) -> Result<String> {
    let began = Instant::now();
    if let Some(runner) = runner {
        let real = site.newcomer.binary.path.display();
        let script = format!("#!/bin/sh\ncase \"$*\" in *--version*|*--help*) exec '{real}' \"$@\";; esac\n{fault}\n");
        site.newcomer.binary.path = site.cluster.scratch.write("etcd", script);
        std::fs::set_permissions(&site.newcomer.binary.path, std::fs::Permissions::from_mode(0o755))?;
        let ended = Spawned::start(command::build_command(runner, &site, &["join"])).finish(COMMAND_TIMEOUT).await;
        let has_added = ended.events_of("step-finished").iter().any(|event| event["step"] == "add-learner");
        ensure!(has_added && ended.code() != Some(0), "the join was to fail after its add: {}", ended.stdout);
    } else {
        ensure!(kubeadm::join_with(&mut site, |_| {}).await.is_err(), "the join was to fail");
    }
    let seconds = began.elapsed().as_secs_f64();

    let mut client = site.cluster.client().await;
    let is_left = client.member_list().await?.members().iter().any(Member::is_learner);
    let next = client.member_add([site.newcomer.client_url.clone()], Some(MemberAddOptions::new().with_is_learner())).await;
    let next = next.map_or_else(|error| format!("is refused: {}", read_message(&error)), |_| "is accepted".to_owned());
    Ok(format!("{seconds:.1} | {} | {next}", if is_left { "stays" } else { "is removed" }))
}

/// Gives the cluster a third voter, and kills it. The new member may stand by then.
async fn kill_third_voter(runner: &Path, site: &mut Site<'_>, has_standby: bool) -> Result<()> {
    let mut third = RealMember::plan(DEAD_NAME, &site.newcomer.binary, site.cluster.scratch.path(), Tls::On, &site.flags);
    let tls = site.cluster.tls.as_ref().context("the cluster speaks TLS")?;
    runner_harness::write_member_at(tls, third.pki.as_ref().context("the member has certificates")?, DEAD_NAME, &[]);
    mem::swap(&mut site.newcomer, &mut third);
    kubeadm::join(site).await?;
    mem::swap(&mut site.newcomer, &mut third);
    if has_standby {
        sleep(CONNECTION_TIME).await;
        command::run(runner, site, &["join", "--standby"]).await?;
    }
    third.kill();
    std::fs::remove_dir_all(&third.data_dir)?;
    rustix::fs::sync();
    sleep(DEAD_TIME).await;
    Ok(())
}

/// Without runner, the dead voter is removed as `etcdctl member remove` does.
async fn replace(runner: Option<&Path>, site: &mut Site<'_>, has_standby: bool) -> Result<()> {
    match runner {
        Some(runner) if has_standby => {
            let files = site.cluster.client_files().context("the cluster speaks TLS")?;
            let mut command = Command::new(runner);
            command.args(["promote", &site.newcomer.name, "--replace", DEAD_NAME, "--yes"]);
            command.args(["--endpoints", &site.cluster.endpoints().join(",")]);
            command.arg("--cacert").arg(files.ca).arg("--cert").arg(files.cert).arg("--key").arg(files.key);
            command.arg("--state-dir").arg(site.cluster.scratch.join("state"));
            let ended = Spawned::start(command).finish(COMMAND_TIMEOUT).await;
            ensure!(ended.code() == Some(0), "{}", ended.stderr);
            Ok(())
        }
        Some(runner) => command::run(runner, site, &["replace", DEAD_NAME, "--yes"]).await.map(drop),
        None => {
            let mut client = site.cluster.client().await;
            let dead = find_id(&mut client, DEAD_NAME).await?;
            client.member_remove(dead).await?;
            if !has_standby {
                return kubeadm::join(site).await;
            }
            let standby = find_id(&mut client, &site.newcomer.name).await?;
            kubeadm::poll("MemberPromote", async || Ok(client.member_promote(standby).await.map(drop)?)).await
        }
    }
}

async fn find_id(client: &mut Client, name: &str) -> Result<u64> {
    let list = client.member_list().await?;
    list.members()
        .iter()
        .find(|member| member.name() == name)
        .map(Member::id)
        .with_context(|| format!("{name} is no member"))
}

fn read_message(error: &etcd_client::Error) -> String {
    if let etcd_client::Error::GRpcStatus(status) = error { status.message().to_owned() } else { error.to_string() }
}
