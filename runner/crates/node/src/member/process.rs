//! Members that run as plain processes, outside of a run.

use std::path::PathBuf;
use std::time::Duration;

use runner_core::ports::{Launcher as _, Running};
use runner_core::{Failure, Problem};
use runner_launch::{MemberExit, ProcessConfig, ProcessLauncher};

/// Returns where this etcd program is, and its version if it works.
pub fn identify_program(etcd: PathBuf) -> (PathBuf, Option<String>) {
    let launcher = ProcessLauncher::new(ProcessConfig { etcd, ..ProcessConfig::default() });
    (launcher.config().etcd.clone(), launcher.version())
}

/// Stays the member's parent until it exits.
pub async fn supervise(config: ProcessConfig) -> Result<MemberExit, Failure> {
    ProcessLauncher::new(config).supervise().await.map_err(Failure::launch)
}

/// Stops the node's member.
///
/// The folder belongs to the demo, so every member with data in it does, too. An etcd that has just started has no log
/// yet that names its member, so this waits up to 5 s for it.
pub async fn end_demo_member(config: ProcessConfig) -> Result<(), Problem> {
    let launcher = ProcessLauncher::new(config);
    for _ in 0..100 {
        if let Some(identity) = launcher.data_dir().await?.identify() {
            return launcher.stop(&identity).await.map(drop);
        }
        if launcher.running().await != Running::Yes {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}
