//! One node: a host with its own containerd and kubelet, which can be switched off and on.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use etcd_client::{Client, ConnectOptions};
use rustix::process::{Pid, Signal, kill_process};

use super::parts::Parts;
use crate::{ClientFiles, Finished, Host, Spawned, repository, runner_bin};

/// How long a command of kubeadm or kubectl may take on two busy cores; a join takes 15 s.
const COMMAND: Duration = Duration::from_secs(240);

/// A machine that is, or becomes, a control-plane node.
///
/// Its programs see their own `/etc`, `/var/lib`, `/var/log`, `/run`, `/opt` and `/usr/libexec`, only their own processes,
/// and their own host name; everything else is this machine's.
pub struct RealNode {
    /// The name of the node in Kubernetes, which is also its host name.
    pub name: String,
    folder: PathBuf,
    parts: Parts,
    host: Host,
    /// The node's process 1 and the process that waits for it, or `None` while the node is off.
    running: Option<Running>,
}

struct Running {
    unshare: Child,
    init: u32,
}

impl RealNode {
    /// Creates a node that is switched off.
    pub(super) fn new(host: Host, folder: PathBuf, parts: &Parts) -> Self {
        fs::create_dir_all(&folder).expect("the folder can be made");
        Self { name: host.name.clone(), folder, parts: parts.clone(), host, running: None }
    }

    /// The node's address.
    pub fn address(&self) -> IpAddr {
        self.host.address()
    }

    /// The peer URL of the node's member.
    pub fn peer_url(&self) -> String {
        format!("https://{}:2380", self.address())
    }

    /// Switches the node on; the first time this imports the images. `hosts` is the text of its `/etc/hosts`, `cgroup`
    /// the folder of its cgroups.
    pub(super) fn switch_on(&mut self, hosts: &str, cgroup: &str) {
        assert!(self.running.is_none(), "{} is on", self.name);
        fs::write(self.folder.join("hosts"), hosts).expect("the folder can be written");
        fs::write(self.folder.join("containerd.toml"), self.containerd_config()).expect("the folder can be written");
        let script = repository().join("tests/harness/src/control_plane/node.sh");
        let mut unshare = Command::new("unshare");
        unshare.args(["--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc", "bash"]).arg(script);
        unshare.arg(&self.folder).arg(&self.name).arg(cgroup).arg(&self.parts.containerd).arg(&self.parts.kubernetes);
        let mut command = self.host.command(&unshare);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit());
        let mut unshare = command.spawn().unwrap_or_else(|e| panic!("`nsenter` does not run ({e}): install util-linux"));
        let mut line = String::new();
        let said = BufReader::new(unshare.stdout.take().expect("it is a pipe")).read_line(&mut line);
        assert!(said.is_ok() && line == "ready\n", "the node {} does not come up: {line}", self.name);
        let children = format!("/proc/{0}/task/{0}/children", unshare.id());
        let children = fs::read_to_string(&children).expect("it runs");
        let init = children.trim().parse().unwrap_or_else(|_| panic!("one child, not {children:?}"));
        self.running = Some(Running { unshare, init });
    }

    /// Ends all of the node's processes at once, as a power cut does. What they have written stays, even if it was not
    /// synced.
    pub fn switch_off(&mut self) {
        let mut running = self.running.take().expect("it is on");
        // Process 1 ends with the process that started it. The kernel then ends all other processes of the node, and
        // removes its mounts.
        let _ = running.unshare.kill();
        let _ = running.unshare.wait();
        let init = Path::new("/proc").join(running.init.to_string());
        let deadline = Instant::now() + Duration::from_secs(60);
        // Process 1 remains a zombie until all others have ended; then this machine's process 1 reaps it.
        while init.join("ns/pid").symlink_metadata().is_ok() {
            assert!(Instant::now() < deadline, "{} does not go off", self.name);
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Whether the node is on.
    pub fn is_on(&self) -> bool {
        self.running.is_some()
    }

    /// A command that will run on the node.
    pub fn command<A: AsRef<std::ffi::OsStr>>(&self, program: impl AsRef<std::ffi::OsStr>, arguments: &[A]) -> Command {
        let init = self.running.as_ref().expect("it is on").init;
        let mut command = Command::new("nsenter");
        command.arg(format!("--target={init}")).args(["--net", "--mount", "--uts", "--pid", "--wd=/", "--"]);
        // nsenter waits for the program that it runs; if nsenter is killed, that program must end too.
        command.args(["setpriv", "--pdeathsig", "KILL", "--"]).arg(program).args(arguments);
        let path = std::env::var_os("PATH").unwrap_or_default();
        let own = [self.folder.join("bin"), self.parts.containerd.clone(), self.parts.kubernetes.clone()];
        let all = own.into_iter().chain(std::env::split_paths(&path));
        command.env("PATH", std::env::join_paths(all).expect("folders")).env("KUBECONFIG", "/etc/kubernetes/admin.conf");
        // kubectl keeps a cache at home, which is this machine's.
        command.env("HOME", "/run");
        command
    }

    /// Runs a command on the node and waits for its end.
    pub async fn run(&self, program: impl AsRef<std::ffi::OsStr>, arguments: &[&str]) -> Finished {
        Spawned::start(self.command(program, arguments)).finish(COMMAND).await
    }

    /// Runs kubeadm on the node and waits for its end.
    pub async fn kubeadm(&self, arguments: &[&str]) -> Finished {
        self.run("kubeadm", arguments).await
    }

    /// Runs kubectl on the node and returns its output. Panics if kubectl fails.
    pub async fn kubectl(&self, arguments: &[&str]) -> String {
        self.run("kubectl", arguments).await.expect_code(0).stdout
    }

    /// Runs the runner on the node and waits for its end.
    pub async fn runner(&self, arguments: &[&str]) -> Finished {
        self.start_runner(arguments).finish(COMMAND).await
    }

    /// Starts the runner on the node.
    pub fn start_runner(&self, arguments: &[&str]) -> Spawned {
        let mut command = self.command(runner_bin(), arguments);
        command.env("RUNNER_CACHE_DIR", crate::compiled_cache());
        Spawned::start(command)
    }

    /// The path at which the test finds a file or folder of the node. Panics while the node is off.
    pub fn path(&self, path: impl AsRef<Path>) -> PathBuf {
        let init = self.running.as_ref().expect("it is on").init;
        let path = path.as_ref().strip_prefix("/").expect("an absolute path");
        PathBuf::from(format!("/proc/{init}/root")).join(path)
    }

    /// Whether the node has this file or folder.
    pub fn has(&self, path: &str) -> bool {
        self.path(path).symlink_metadata().is_ok()
    }

    /// The text of a file on the node.
    pub fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap_or_else(|e| panic!("{path} of {}: {e}", self.name))
    }

    /// Returns what etcd's containers have logged, as far as the kubelet has kept it.
    pub fn read_etcd_logs(&self) -> String {
        let logs =
            self.list_container_logs().filter(|log| log.parent().is_some_and(|container| container.ends_with("etcd")));
        logs.filter_map(|log| fs::read_to_string(log).ok()).collect()
    }

    fn list_container_logs(&self) -> impl Iterator<Item = PathBuf> {
        let below = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        below(self.path("/var/log/pods")).flat_map(below).flat_map(below)
    }

    /// The last lines of the logs of all containers, for a test that fails.
    pub(super) fn last_words(&self) -> String {
        let tail = |log: PathBuf| {
            let text = fs::read_to_string(&log).unwrap_or_default();
            let lines: Vec<&str> = text.lines().collect();
            format!("{}\n{}\n", log.display(), lines[lines.len().saturating_sub(10)..].join("\n"))
        };
        self.list_container_logs().map(tail).collect()
    }

    /// Writes a file on the node, and creates its folders if they are missing.
    pub fn write(&self, path: &str, text: &str) {
        let file = self.path(path);
        fs::create_dir_all(file.parent().expect("a file")).expect("the folder can be made");
        fs::write(&file, text).unwrap_or_else(|e| panic!("{path} of {}: {e}", self.name));
    }

    /// Breaks the node's kubelet: it ends, and no service manager can start it until [`RealNode::mend_kubelet`]. Its
    /// pods keep running. Returns when the kubelet has ended.
    pub async fn break_kubelet(&self) {
        fs::write(self.folder.join("kubelet-broken"), "").expect("the folder can be written");
        let gone = async || match self.processes("kubelet").as_slice() {
            [] => Ok(()),
            some => Err(format!("{some:?} run")),
        };
        crate::eventually("the kubelet to end", Duration::from_secs(60), gone).await;
    }

    /// Ends [`RealNode::break_kubelet`]: the kubelet runs again if it is configured.
    pub fn mend_kubelet(&self) {
        let _ = fs::remove_file(self.folder.join("kubelet-broken"));
    }

    /// Stops or continues the node's processes of this program. Panics if there is none.
    pub fn signal(&self, program: &str, signal: Signal) {
        let all = self.processes(program);
        assert!(!all.is_empty(), "{} runs no {program}", self.name);
        for id in all {
            let id = i32::try_from(id).ok().and_then(Pid::from_raw).expect("a process id");
            kill_process(id, signal).unwrap_or_else(|e| panic!("{program} of {}: {e}", self.name));
        }
    }

    /// The ids, as this machine sees them, of the node's processes that run this program, in a pod of the control plane or
    /// outside.
    pub fn processes(&self, program: &str) -> Vec<u32> {
        let Some(running) = &self.running else { return Vec::new() };
        // All of them are on the node's network. A pod has a process 1 of its own.
        let namespace = |id: u32| fs::read_link(format!("/proc/{id}/ns/net")).ok();
        let own = namespace(running.init);
        let all = fs::read_dir("/proc").expect("/proc").flatten();
        let ids = all.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
        let is_it = |id: &u32| {
            let line = fs::read(format!("/proc/{id}/cmdline")).unwrap_or_default();
            let first = line.split(|byte| *byte == 0).next().unwrap_or_default();
            Path::new(&*String::from_utf8_lossy(first)).file_name().is_some_and(|name| name == program)
        };
        ids.filter(is_it).filter(|id| namespace(*id) == own).collect()
    }

    /// A client of the node's etcd member, with kubeadm's certificates. Returns an error if no member answers; panics
    /// if there are no certificates.
    pub async fn etcd(&self) -> anyhow::Result<Client> {
        // The second one is kubespray's.
        let folders = ["/etc/kubernetes/pki/etcd", "/etc/kubernetes/ssl/etcd"];
        let folder = folders.into_iter().find(|folder| self.has(folder)).expect("certificates");
        let pki = |name: &str| self.path(folder).join(name);
        let (cert, key) = (pki("healthcheck-client.crt"), pki("healthcheck-client.key"));
        let limit = Duration::from_secs(5);
        let tls = ClientFiles { ca: pki("ca.crt"), cert, key }.options();
        let options = ConnectOptions::new().with_tls(tls).with_timeout(limit).with_connect_timeout(limit);
        Ok(Client::connect([format!("https://{}:2379", self.address())], Some(options)).await?)
    }

    fn containerd_config(&self) -> String {
        // If this machine may not lower a process' OOM score (a container without CAP_SYS_RESOURCE), pods would not
        // start otherwise.
        format!(
            "version = 3\n\
             [grpc]\naddress = '/run/containerd/containerd.sock'\n\
             [plugins.'io.containerd.cri.v1.runtime']\nrestrict_oom_score_adj = true\n\
             [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc]\nruntime_type = 'io.containerd.runc.v2'\n\
             [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]\nSystemdCgroup = false\nBinaryName = '{}'\n\
             [plugins.'io.containerd.cri.v1.images'.pinned_images]\nsandbox = '{}'\n",
            self.parts.containerd.join("runc").display(),
            self.parts.pause,
        )
    }
}

impl Drop for RealNode {
    fn drop(&mut self) {
        if self.is_on() {
            self.switch_off();
        }
    }
}
