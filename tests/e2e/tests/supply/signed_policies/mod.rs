//! A team's own plugins reach the nodes as one signed policy, through a real registry.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{
    Finished, MockServer, Node, Registry, Reply, SOON, Spawned, Stage, Tls, eventually, guest, newest, read_own_build,
};
use serde_json::Value;

mod outage;
mod pruning;
mod rollout;
mod untrusted;

const KEY: &str = "/runner.dev/policies/prod";
const REPOSITORY: &str = "policies/prod";

/// A cluster, its registry, and the server that its policy's notifier calls.
struct Site {
    stage: Stage,
    registry: Option<Registry>,
    host: String,
    pager: MockServer,
}

/// A machine with its own trust file, secrets and store.
struct Machine {
    node: Node,
    folder: PathBuf,
    endpoints: Vec<String>,
}

impl Site {
    async fn start(members: usize) -> Self {
        let stage = Stage::set(members, &newest(), Tls::Off).await;
        let scratch = &stage.cluster.scratch;
        let registry = Registry::start(scratch, "registry", Tls::Off, false).await;
        let pager = MockServer::start(scratch.path(), Reply::new(200, "")).await;
        scratch.write("key.pem", include_str!("../keys/key.pem"));
        scratch.write("key.pub", include_str!("../keys/key.pub"));
        scratch.write("other.pem", include_str!("../keys/other.pem"));
        Self { host: registry.host.clone(), registry: Some(registry), pager, stage }
    }

    fn locate(&self, name: &str) -> PathBuf {
        self.stage.cluster.scratch.join(name)
    }

    fn name_reference(&self, rest: &str) -> String {
        format!("oci://{}/{rest}", self.host)
    }

    /// Returns a policy with two components. The notifier's messages have the version as the cluster's name.
    fn write_text(&self, version: u32) -> String {
        let port = self.pager.port;
        format!(
            "apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {{name: prod}}
spec:
  plugins:
  - source: build/gate.wasm
  - source: build/pager.wasm
    notifyOn: [end, voters]
    settings: {{cluster: version-{version}}}
    grants:
      http: [{{hosts: [127.0.0.1], ports: [{port}], methods: [POST], caFile: pager.crt, privateNetworks: [127.0.0.1/32]}}]
      secrets: {{url: {{file: url}}}}
"
        )
    }

    /// Pushes a policy from a directory that is then deleted. Returns the command's JSON.
    async fn push(&self, text: &str, gate: &str, target: &str, sign_key: Option<&str>) -> Value {
        self.push_component(text, read_own_build(gate), target, sign_key).await
    }

    async fn push_component(&self, text: &str, gate: Vec<u8>, target: &str, sign_key: Option<&str>) -> Value {
        let scratch = &self.stage.cluster.scratch;
        let policy = scratch.write("author/policy.yaml", text);
        scratch.write("author/build/gate.wasm", gate);
        scratch.write("author/build/pager.wasm", fs::read(guest("webhook")).unwrap());
        let mut command = self.stage.node.stateless("policy");
        command.arg("push").arg(policy).args([&self.name_reference(target), "--plain-http", "--output=json"]);
        command.arg("--store").arg(self.locate("author/store"));
        if let Some(key) = sign_key {
            command.arg("--sign-key").arg(self.locate(key));
        }
        let pushed = read_json(&Spawned::start(command).finish(SOON).await.expect_code(0));
        fs::remove_dir_all(self.locate("author")).unwrap();
        pushed
    }

    async fn push_version(&self, version: u32, sign_key: Option<&str>) -> Value {
        let gate = if version == 1 { "steady-sync" } else { "version-window" };
        self.push(&self.write_text(version), gate, &format!("{REPOSITORY}:{version}"), sign_key).await
    }

    /// Returns a machine that has nothing of the policy.
    fn add_fresh_machine(&self, name: &str) -> Machine {
        let folder = self.locate(&format!("{name}-files"));
        fs::create_dir_all(&folder).unwrap();
        Machine { node: self.stage.another(name), folder, endpoints: self.stage.cluster.endpoints() }
    }

    fn add_machine(&self, name: &str) -> Machine {
        let machine = self.add_fresh_machine(name);
        self.copy_trust(&machine);
        machine
    }

    /// Gives the machine its trust entry and its secrets.
    fn copy_trust(&self, machine: &Machine) {
        let entry = format!(
            "apiVersion = 'runner.dev/v1alpha1'\n[[trust]]\nkey = 'key.pub'\nrepositories = ['{}/policies/*']\n\
             hosts = ['127.0.0.1']\nsecrets = ['url', 'pager.crt']\nplainHttp = true\n",
            self.host
        );
        machine.write("trust.toml", &entry);
        machine.write("key.pub", &fs::read_to_string(self.locate("key.pub")).unwrap());
        machine.write("secrets/url", &format!("https://127.0.0.1:{}/{}", self.pager.port, machine.node.name));
        machine.write("secrets/pager.crt", &fs::read_to_string(self.locate("ca.crt")).unwrap());
    }

    /// Waits until the notifier of this version has sent news of this kind about this member.
    async fn wait_for_news(&self, version: u32, kind: &str, member: &str) {
        eventually("the news", SOON, async || {
            let bodies = self.pager.requests(200).into_iter().map(|request| serde_json::from_slice(&request.body).unwrap());
            let all: Vec<Value> = bodies.collect();
            let is_wanted = |news: &Value| {
                news["cluster"] == format!("version-{version}") && news["kind"] == kind && news["member"] == member
            };
            if all.iter().any(is_wanted) { Ok(()) } else { Err(format!("{all:#?}")) }
        })
        .await;
    }
}

impl Machine {
    fn write(&self, name: &str, text: &str) {
        let path = self.folder.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
    }

    fn make_command(&self, line: &[&str]) -> Command {
        let mut command = match line[0] {
            "join" | "check" => self.node.joining(line[0], &self.endpoints),
            "resume" => self.node.command(line[0]),
            _ => self.node.stateless(line[0]),
        };
        command.args(&line[1..]).arg("--output=json");
        if ["status", "watch", "remove"].contains(&line[0]) || line.get(1).is_some_and(|it| ["apply", "delete"].contains(it))
        {
            command.args(["--insecure", "--endpoints", &self.endpoints.join(","), "--state-dir"]).arg(&self.node.state_dir);
        }
        command.env("RUNNER_TRUST", self.folder.join("trust.toml")).env("RUNNER_PLUGIN_DIR", self.folder.join("store"));
        command.current_dir(self.folder.parent().unwrap());
        command
    }

    fn start(&self, line: &[&str]) -> Spawned {
        Spawned::start(self.make_command(line))
    }

    async fn run(&self, line: &[&str]) -> Finished {
        self.start(line).finish(SOON).await
    }

    async fn apply(&self, pushed: &Value, flags: &[&str]) -> Finished {
        let (with_tag, _) = pushed["reference"].as_str().unwrap().split_once('@').unwrap();
        self.run(&[&["policy", "apply", with_tag, "--yes"], flags].concat()).await
    }

    /// Returns what `status` says about the policy.
    async fn read_status(&self) -> Value {
        let status = read_json(&self.run(&["status"]).await.expect_code(0));
        status["clusterPolicies"].as_array().unwrap().iter().find(|policy| policy["name"] == "prod").unwrap().clone()
    }

    async fn wait_until_ready(&self, pushed: &Value) {
        eventually("the policy in the store", SOON, async || {
            let status = self.read_status().await;
            if status["isReady"] == true && status["artifact"] == pushed["reference"] { Ok(()) } else { Err(status) }
        })
        .await;
    }
}

fn read_json(finished: &Finished) -> Value {
    serde_json::from_str(&finished.stdout).unwrap()
}

fn count_files(folder: &Path) -> usize {
    let entries = fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.map(|path| if path.is_dir() { count_files(&path) } else { 1 }).sum()
}
