//! A cluster whose members the runner has started. Each of them can be stopped and started again.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Child;

use anyhow::{Context as _, Result, bail, ensure};
use etcd_client::{Client, Permission, PermissionType};
use runner_harness::{EtcdBinary, Node, Scratch, Spawned, Tls, connect, eventually, fill, log_tail, running};
use rustix::process::Signal;

use crate::PATIENCE;

/// The largest database, in megabytes, that etcd compares at a member's start, for which every voter reads all of it. A
/// leader takes no writes while it reads, so runner has etcd skip that comparison for a larger database.
const COMPARED: usize = 512;

/// The cluster.
pub(crate) struct Site {
    /// The etcd that the next member runs.
    pub(crate) binary: EtcdBinary,
    /// The size of the database at the beginning, in megabytes.
    pub(crate) megabytes: usize,
    /// The members, in the order in which they joined.
    pub(crate) voters: Vec<Node>,
    /// How many members were planned so far.
    made: usize,
    /// The processes that this program has started. They are waited for when they end.
    children: Vec<Child>,
    scratch: Scratch,
}

impl Site {
    /// Creates a cluster without members.
    pub(crate) fn new(binary: &EtcdBinary, megabytes: usize) -> Self {
        let (binary, scratch) = (binary.clone(), Scratch::new());
        Self { binary, megabytes, voters: Vec::new(), made: 0, children: Vec::new(), scratch }
    }

    /// Starts the first voter, and fills its database with data, users and roles.
    pub(crate) async fn begin(&mut self) -> Result<()> {
        let first = self.plan()?;
        let mut init = first.init();
        init.arg(format!("--etcd-arg={}", self.compares()));
        Spawned::start(init).finish(PATIENCE).await.expect_code(0);
        self.voters.push(first);
        let mut client = self.client().await?;
        fill(&client, self.megabytes).await?;
        for number in 0..3 {
            let (user, role) = (format!("user-{number}"), format!("role-{number}"));
            client.role_add(role.clone()).await?;
            let read = Permission::new(PermissionType::Read, format!("of-{number}/")).with_prefix();
            client.role_grant_permission(role.clone(), read).await?;
            client.user_add(user.clone(), "secret", None).await?;
            client.user_grant_role(user, role).await?;
        }
        Ok(())
    }

    /// Plans another node, whose files are in its own folder.
    pub(crate) fn plan(&mut self) -> Result<Node> {
        self.made += 1;
        let binary = EtcdBinary { path: self.verifying(&self.binary)?, ..self.binary.clone() };
        let node = Node::plan(&self.scratch, &format!("n{}", self.made), &binary, Tls::On);
        Ok(match self.voters.first() {
            Some(first) => node.with_ca_of(&first.pki_dir),
            None => node,
        })
    }

    /// Starts `runner join` for the node, with a copy or without one.
    pub(crate) fn joining(&self, node: &Node, copy: bool) -> Spawned {
        let mut command = node.join(&self.endpoints());
        command.args(["--seed", if copy { "always" } else { "never" }]);
        // etcd compares the data of every other new member. The rest is compared by runner.
        if self.made.is_multiple_of(2) {
            command.arg(format!("--etcd-arg={}", self.compares()));
        }
        Spawned::start(command)
    }

    /// Returns the client URLs of the voters.
    pub(crate) fn endpoints(&self) -> Vec<String> {
        self.voters.iter().map(Node::client_url).collect()
    }

    /// Creates a client that is connected to all voters.
    pub(crate) async fn client(&self) -> Result<Client> {
        Ok(connect(&self.endpoints(), self.voters.first().and_then(Node::client_files).as_ref()).await?)
    }

    /// Moves the leadership to this voter.
    pub(crate) async fn lead(&self, voter: usize) -> Result<()> {
        let id = id(&self.voters[voter]).await?;
        let moved = async || {
            for node in &self.voters {
                let mut client = node.client().await;
                let status = client.status().await?;
                let asked = status.header().context("a header")?.member_id();
                if status.leader() == id && asked == id {
                    return Ok(());
                }
                if status.leader() == asked {
                    client.move_leader(id).await?;
                }
            }
            bail!("{} does not lead yet", self.voters[voter].name)
        };
        eventually("another leader", PATIENCE, moved).await;
        Ok(())
    }

    /// Ends this voter's etcd with this signal, starts it again, and waits until it serves.
    pub(crate) async fn restart(&mut self, voter: usize, signal: Signal) -> Result<()> {
        let same = self.voters[voter].binary.clone();
        self.start_anew(voter, signal, &same).await
    }

    /// Ends this voter's etcd with SIGTERM, and starts it again with another program.
    pub(crate) async fn upgrade(&mut self, voter: usize, to: &EtcdBinary) -> Result<()> {
        let to = EtcdBinary { path: self.verifying(to)?, ..to.clone() };
        self.start_anew(voter, Signal::TERM, &to).await
    }

    /// Removes the newest member with all its files.
    pub(crate) async fn remove_newest(&mut self) -> Result<()> {
        let last = self.voters.len() - 1;
        // Each of the other members leads at some time, and is the source of a copy at others.
        self.lead(self.made % last).await?;
        let id = id(&self.voters[last]).await?;
        let gone = self.voters.pop().context("a member")?;
        if last > 1 {
            // The member ends before it is removed, and checks its files, because a removed member has no time for
            // that. A cluster of two voters cannot spare one.
            running::end(&gone.data_dir, Signal::TERM).await?;
            is_sound(&gone)?;
        }
        // The remaining members are asked, because the other one may end before it can answer.
        let client = self.client().await?;
        let removed = async || {
            let listed = client.clone().member_list().await?;
            if listed.members().iter().any(|member| member.id() == id) {
                // etcd removes no running member until its voters have been connected for 5 s.
                client.clone().member_remove(id).await?;
            }
            anyhow::Ok(())
        };
        eventually("the removal", PATIENCE, removed).await;
        running::ended(&gone.data_dir).await;
        fs::remove_dir_all(gone.data_dir.parent().context("a directory of its own")?)?;
        Ok(())
    }

    /// Copies the logs of runner and etcd below this folder, because the site's own folder is removed with the site.
    pub(crate) fn keep_logs(&self, folder: &Path) -> Result<()> {
        for entry in fs::read_dir(self.scratch.path())? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let state = self.scratch.join(&name).join("state").join(&name);
            let files = fs::read_dir(state).into_iter().flatten().flatten().map(|entry| entry.path());
            for file in files.filter(|file| file.is_file()) {
                fs::create_dir_all(folder.join(&name))?;
                fs::copy(&file, folder.join(&name).join(file.file_name().context("a file")?))?;
            }
        }
        Ok(())
    }

    /// Waits until the cluster has this minor version.
    pub(crate) async fn is_of(&self, minor: &str) -> Result<()> {
        let decided = async || {
            for node in &self.voters {
                let said = cluster_version(node).await?;
                ensure!(said.as_deref() == Some(minor), "{} says {said:?}", node.name);
            }
            Ok(())
        };
        eventually("the cluster's new version", PATIENCE, decided).await;
        Ok(())
    }

    async fn start_anew(&mut self, voter: usize, how: Signal, binary: &EtcdBinary) -> Result<()> {
        let compares = self.compares();
        let node = &mut self.voters[voter];
        node.binary = binary.clone();
        let mut arguments = running::end(&node.data_dir, how).await?;
        // If a flag is given twice, the last one counts.
        arguments.push(compares);
        if how == Signal::TERM {
            is_sound(node)?;
        }
        self.children.retain_mut(|child| !matches!(child.try_wait(), Ok(Some(_))));
        self.children.push(running::begin(&binary.path, &arguments, &log(node))?);
        let served = async || node.client().await.get("anything", None).await.map(drop).map_err(|error| error.to_string());
        eventually("the restarted member", PATIENCE, served).await;
        Ok(())
    }

    /// Returns the flag with which kubeadm starts etcd: a member that starts with data compares it with every voter's,
    /// unless there is too much data. If a member starts from a copy, runner leaves this out unless it is asked for,
    /// and compares with one voter itself.
    fn compares(&self) -> String {
        format!("--feature-gates=InitialCorruptCheck={}", self.megabytes <= COMPARED)
    }

    /// Returns the same program with all its own checks turned on: of its data while it runs, and of its files when it
    /// ends. This needs a script, because runner's environment does not reach the etcd that it starts.
    fn verifying(&self, binary: &EtcdBinary) -> Result<PathBuf> {
        let path = self.scratch.join(format!("etcd-{}", binary.version));
        if !path.exists() {
            fs::write(&path, format!("#!/bin/sh\nETCD_VERIFY=all exec '{}' \"$@\"\n", binary.path.display()))?;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755))?;
        }
        Ok(path)
    }
}

/// Fails unless the member, which was told to end, has found its own files sound.
fn is_sound(node: &Node) -> Result<()> {
    let text = fs::read_to_string(log(node))?;
    let after = text.rsplit("closing etcd server").next().unwrap_or_default();
    let sound = after.contains("verification of persisted state successful");
    ensure!(sound, "{} ended without finding its files sound:\n{}", node.name, log_tail(&log(node), 20));
    Ok(())
}

/// Returns the member's id.
pub(crate) async fn id(node: &Node) -> Result<u64> {
    Ok(node.client().await.status().await?.header().context("a header")?.member_id())
}

/// Returns the cluster's version as this member knows it. A member that learnt it from a leader's snapshot has `None`
/// until its next start (`NewServer`, server/etcdserver/server.go).
pub(crate) async fn cluster_version(node: &Node) -> Result<Option<String>> {
    let page = runner_harness::metrics(&node.metrics_url).await?;
    // A version from before an upgrade stays on the page, with the value 0.
    let of =
        |line: &str| Some(line.strip_prefix("etcd_cluster_version{cluster_version=\"")?.strip_suffix("\"} 1")?.to_owned());
    Ok(page.lines().find_map(of))
}

fn log(node: &Node) -> PathBuf {
    node.state_dir.join(&node.name).join("etcd.log")
}
