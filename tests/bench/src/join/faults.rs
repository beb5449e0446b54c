//! Measures what follows from a learner that never starts, with runner and with kubeadm's order.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use etcd_client::{Member, MemberAddOptions};
use runner_harness::{EtcdBinary, Spawned};

use super::site::{Placement, Site};
use super::{Case, command, kubeadm};

/// Longer than any command here waits.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);

/// Stops the script that stands for etcd. It keeps its command line, by which runner knows that it still runs.
const HANG: &str = "kill -STOP $$";

/// Prints a table.
pub(crate) async fn measure(runner: &Path, binary: &EtcdBinary, case: Case, placement: &Placement) -> Result<()> {
    // These joins only wait, so they do not slow each other down.
    let join = async |runner, fault| fail_to_start(runner, Site::new(binary, case, placement).await?, fault).await;
    let cells = tokio::try_join!(join(None, ""), join(Some(runner), HANG), join(Some(runner), "exit 1"))?;
    println!("| a learner that never starts | fails after, s | the learner | the next join |\n| --- | --- | --- | --- |");
    println!(
        "| kubeadm's order | {} |\n| runner, etcd hangs | {} |\n| runner, etcd exits | {} |\n",
        cells.0, cells.1, cells.2
    );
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

fn read_message(error: &etcd_client::Error) -> String {
    if let etcd_client::Error::GRpcStatus(status) = error { status.message().to_owned() } else { error.to_string() }
}
