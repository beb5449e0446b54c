//! A real control plane: kubeadm, kubelet, containerd and Kubernetes' own programs, on several nodes of one machine,
//! without any stand-in.
//!
//! Each node has its own network, mounts, host name and processes. Outside the node only its cgroup and its folder in
//! the scratch have names, and both are removed with the test, however it ends. A node differs from a real machine in
//! some things: there is no systemd (a script starts the kubelet as kubeadm's unit does, and its `systemctl` can do
//! nothing else), images are built here and imported, there is no network between pods, no DNS and no kube-proxy, and
//! kubeadm's preflight ignores what such a node cannot have ([`IGNORED`]).

use std::fs;
use std::time::{Duration, Instant};

use serde_json::json;

pub use node::RealNode;
pub use parts::Parts;

use crate::{Family, Finished, Network, Scratch};

mod node;
mod parts;

/// The name by which every node reaches the API server; it is the first node's address.
const ENDPOINT: &str = "api.cluster.test";
/// What a node needs to join; fixed, so that it is known from the beginning.
const TOKEN: &str = "abcdef.0123456789abcdef";
const CERTIFICATE_KEY: &str = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";
/// kubeadm's preflight checks that fail here, because such a node shares things with the machine or lacks them.
const IGNORED: &str = "NumCPU,Mem,SystemVerification,Swap,KubeletVersion,Hostname,\
     FileExisting-conntrack,FileExisting-crictl,FileExisting-ethtool,FileExisting-ip,FileExisting-iptables,FileExisting-mount,\
     FileExisting-nsenter,FileExisting-socat,FileExisting-tc,FileExisting-touch,\
     FileContent--proc-sys-net-bridge-bridge-nf-call-iptables,FileContent--proc-sys-net-ipv4-ip_forward";

/// Several nodes on one network.
pub struct ControlPlane {
    /// The nodes; the first one creates the cluster.
    pub nodes: Vec<RealNode>,
    /// The programs and images that the nodes run.
    pub parts: Parts,
    /// Keeps the network alive as long as the nodes.
    _network: Network,
    scratch: Scratch,
}

impl ControlPlane {
    /// Creates this many nodes (`n1`, `n2`, …), switched on and empty.
    ///
    /// Panics if the parts are not built or the test does not run as root.
    pub fn of(parts: &Parts, nodes: usize) -> Self {
        let scratch = Scratch::new();
        let mut network = Network::enter(&scratch, Family::V4);
        let names: Vec<String> = (1..=nodes).map(|number| format!("n{number}")).collect();
        let plug = |name: &String| RealNode::new(network.host(&scratch, name), scratch.join(name), parts);
        let own: Vec<RealNode> = names.iter().map(plug).collect();
        let mut plane = Self { nodes: own, parts: parts.clone(), _network: network, scratch };
        (0..nodes).for_each(|number| plane.switch_on(number));
        plane
    }

    /// Switches a node on, in the state in which it was switched off.
    pub fn switch_on(&mut self, number: usize) {
        let hosts = self.hosts(0);
        let cgroup = self.control_group(number);
        self.scratch.ends_with_control_group(&cgroup);
        self.nodes[number].switch_on(&hosts, &cgroup);
    }

    /// Creates the cluster on the first node with `kubeadm init`. Panics if that fails.
    pub async fn init(&self) -> Finished {
        self.init_with(&self.init_config()).await
    }

    /// As [`init`](Self::init), with this configuration.
    pub async fn init_with(&self, configuration: &str) -> Finished {
        let node = &self.nodes[0];
        node.write("/etc/kubeadm.yaml", configuration);
        self.told("kubeadm init", async || {
            let run = node.kubeadm(&["init", "--config=/etc/kubeadm.yaml", "--upload-certs"]).await;
            assert!(run.status.success(), "{run:?}\n{}", node.last_words());
            run
        })
        .await
    }

    /// Joins a node with `kubeadm join` alone. Panics if that fails.
    pub async fn kubeadm_join(&self, number: usize) -> Finished {
        let node = &self.nodes[number];
        self.write_join_config(number);
        let what = format!("kubeadm join of {}", node.name);
        self.told(&what, async || node.kubeadm(&["join", "--config=/etc/join.yaml"]).await.expect_code(0)).await
    }

    /// Joins a node with `runner kubeadm-join` and these further arguments. Panics if that fails.
    pub async fn runner_join(&self, number: usize, more: &[&str]) -> Finished {
        let node = &self.nodes[number];
        self.write_join_config(number);
        let what = format!("runner kubeadm-join of {}", node.name);
        let arguments = [&["kubeadm-join", "--config=/etc/join.yaml"], more].concat();
        let run = self.told(&what, async || node.runner(&arguments).await.expect_code(0)).await;
        // This line tells how long each step of etcd's join took.
        if let Some((_, steps)) = run.stderr.lines().rev().find_map(|line| line.split_once(" time: ")) {
            note(&format!("  of it {steps}"));
        }
        run
    }

    /// Runs `kubeadm reset` on a node. Panics if that fails.
    pub async fn reset(&self, number: usize) -> Finished {
        let node = &self.nodes[number];
        let what = format!("kubeadm reset of {}", node.name);
        self.told(&what, async || node.kubeadm(&["reset", "--force"]).await.expect_code(0)).await
    }

    /// Writes the node's JoinConfiguration to `/etc/join.yaml`.
    pub fn write_join_config(&self, number: usize) {
        let node = &self.nodes[number];
        node.write("/etc/join.yaml", &self.join_config(node));
    }

    /// Returns a configuration from `tests/kubeadm/field` with what is this node's and this test's in place of the
    /// placeholders.
    pub fn filled(&self, configuration: &str, number: usize) -> String {
        let node = &self.nodes[number];
        // What every kubelet here needs besides: see `init_config`.
        let kubelet = "failCgroupV1: false\nenforceNodeAllocatable: []\nlocalStorageCapacityIsolation: false";
        let values = [
            ("@VERSION@", self.parts.version.clone()),
            ("@ETCD@", format!("{}-0", self.parts.etcd)),
            ("@ENDPOINT@", format!("{ENDPOINT}:6443")),
            ("@TOKEN@", TOKEN.to_owned()),
            ("@KEY@", CERTIFICATE_KEY.to_owned()),
            ("@ADDRESS@", node.address().to_string()),
            ("@NODE@", node.name.clone()),
            ("@IGNORED@", ignored()),
            ("@KUBELET@", kubelet.to_owned()),
        ];
        values.iter().fold(configuration.to_owned(), |text, (name, value)| text.replace(name, value))
    }

    /// Gives a node a default route. It ends at the first node, which forwards nothing.
    pub async fn add_default_route(&self, number: usize) {
        let gateway = self.nodes[0].address().to_string();
        self.nodes[number].run("ip", &["route", "add", "default", "via", &gateway]).await.expect_code(0);
    }

    /// Gives a node a default route on a second network, on which it reaches no other node. The first node is 192.0.2.1 there.
    pub async fn add_public_network(&self, number: usize) {
        let address = format!("address add 192.0.2.{}/32 dev public", number + 1);
        for change in ["link add public up type bridge", &address, "route add default dev public"] {
            self.nodes[number].run("ip", &change.split(' ').collect::<Vec<_>>()).await.expect_code(0);
        }
    }

    /// Leads the cluster's endpoint to this node, as a load balancer would. All nodes must be on.
    pub fn route_endpoint(&self, number: usize) {
        self.nodes.iter().for_each(|node| node.write("/etc/hosts", &self.hosts(number)));
    }

    /// The flag that `kubeadm join` needs on these nodes if it has no configuration file.
    pub fn preflight_flag() -> String {
        format!("--ignore-preflight-errors={IGNORED}")
    }

    /// Gives a node the configuration of a network plugin, so that it becomes Ready.
    pub fn give_cni(&self, number: usize) {
        let config = json!({ "cniVersion": "1.0.0", "name": "none", "plugins": [{ "type": "loopback" }] });
        self.nodes[number].write("/etc/cni/net.d/10-none.conflist", &config.to_string());
    }

    /// The member list according to this node's member: each peer URL, and whether that member is a learner.
    pub async fn members(&self, by: usize) -> Vec<(String, bool)> {
        let mut client = self.nodes[by].etcd().await.expect("the member answers");
        let answer = client.member_list().await.expect("the member answers");
        let mut list: Vec<_> = answer.members().iter().map(|m| (m.peer_urls()[0].clone(), m.is_learner())).collect();
        list.sort();
        list
    }

    /// Asserts that these nodes, and no others, are voters, and that each of their members serves a linearizable read.
    pub async fn assert_voters(&self, numbers: &[usize]) {
        let mut voters: Vec<_> = numbers.iter().map(|number| (self.nodes[*number].peer_url(), false)).collect();
        voters.sort();
        for number in numbers {
            assert_eq!(self.members(*number).await, voters, "as {} tells it", self.nodes[*number].name);
            let mut client = self.nodes[*number].etcd().await.expect("the member answers");
            client.get("/registry/namespaces/default", None).await.expect("the member serves");
        }
    }

    /// The test's folder, which is removed with it. The nodes see it too.
    pub fn scratch(&self) -> &Scratch {
        &self.scratch
    }

    /// Runs something, and reports how long it took.
    async fn told<T>(&self, what: &str, work: impl AsyncFnOnce() -> T) -> T {
        let start = Instant::now();
        let result = work().await;
        report(what, start.elapsed());
        result
    }

    fn hosts(&self, endpoint: usize) -> String {
        let own = self.nodes.iter().map(|node| format!("{} {}\n", node.address(), node.name));
        format!("127.0.0.1 localhost\n{} {ENDPOINT}\n{}", self.nodes[endpoint].address(), own.collect::<String>())
    }

    /// The name is unique on this machine: it is made of the scratch's name, which no other test has, and the node's.
    fn control_group(&self, number: usize) -> String {
        let scratch = self.scratch.path().file_name().expect("a folder").to_string_lossy();
        format!("{scratch}-{}", self.nodes[number].name)
    }

    /// The configuration that [`init`](Self::init) uses.
    pub fn init_config(&self) -> String {
        let node = &self.nodes[0];
        let version = &self.parts.version;
        // The kubelet must not demand what a machine with one disk, two cores and other work cannot give.
        format!(
            "apiVersion: kubeadm.k8s.io/v1beta4\n\
             kind: InitConfiguration\n\
             bootstrapTokens: [{{token: {TOKEN}}}]\n\
             certificateKey: {CERTIFICATE_KEY}\n\
             localAPIEndpoint: {{advertiseAddress: {address}}}\n\
             {registration}\
             skipPhases: [addon]\n\
             ---\n\
             apiVersion: kubeadm.k8s.io/v1beta4\n\
             kind: ClusterConfiguration\n\
             kubernetesVersion: {version}\n\
             controlPlaneEndpoint: {ENDPOINT}:6443\n\
             dns: {{disabled: true}}\n\
             proxy: {{disabled: true}}\n\
             etcd: {{local: {{imageTag: {etcd}-0}}}}\n\
             ---\n\
             apiVersion: kubelet.config.k8s.io/v1beta1\n\
             kind: KubeletConfiguration\n\
             cgroupDriver: cgroupfs\n\
             failCgroupV1: false\n\
             failSwapOn: false\n\
             enforceNodeAllocatable: []\n\
             localStorageCapacityIsolation: false\n\
             evictionHard: {{memory.available: '0%'}}\n",
            address = node.address(),
            registration = registration(node),
            etcd = self.parts.etcd,
        )
    }

    fn join_config(&self, node: &RealNode) -> String {
        format!(
            "apiVersion: kubeadm.k8s.io/v1beta4\n\
             kind: JoinConfiguration\n\
             {registration}\
             discovery: {{bootstrapToken: {{token: {TOKEN}, apiServerEndpoint: '{ENDPOINT}:6443', unsafeSkipCAVerification: true}}}}\n\
             controlPlane:\n  certificateKey: {CERTIFICATE_KEY}\n  localAPIEndpoint: {{advertiseAddress: {address}}}\n",
            registration = registration(node),
            address = node.address(),
        )
    }
}

/// Returns [`IGNORED`] as a YAML list.
fn ignored() -> String {
    let names: Vec<String> = IGNORED.split(',').map(|name| format!("{name:?}")).collect();
    format!("[{}]", names.join(", "))
}

fn registration(node: &RealNode) -> String {
    format!(
        "nodeRegistration:\n  name: {}\n  criSocket: unix:///run/containerd/containerd.sock\n  taints: []\n  \
         ignorePreflightErrors: {}\n  imagePullPolicy: IfNotPresent\n",
        node.name,
        ignored(),
    )
}

/// Reports how long something took.
fn report(what: &str, took: Duration) {
    note(&format!("{what}: {:.1} s", took.as_secs_f64()));
}

/// Adds a line to the file that `cargo xtask node` shows at the end.
pub fn note(line: &str) {
    use std::io::Write as _;
    if let Some(file) = std::env::var_os("RUNNER_NODE_TIMES") {
        let open = fs::File::options().append(true).create(true).open(file);
        let _ = open.and_then(|mut file| writeln!(file, "{line}"));
    }
}
