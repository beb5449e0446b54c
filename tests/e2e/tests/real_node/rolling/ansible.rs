//! Runs the shipped playbook with ansible-core. A script in the place of ssh enters each node.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use runner::kubeadm::shell;
use runner_harness::{
    ControlPlane, Finished, RealNode, SOON, Scratch, Spawned, compiled_cache, repository, runner_bin, target_dir,
};
use serde_json::json;

use super::scene::Scene;

const PLAYBOOK_TIMEOUT: Duration = Duration::from_secs(1500);
/// A node's `/usr` is this machine's, so the test's package has the program elsewhere.
pub(super) const PROGRAM: &str = "/opt/runner";

/// Each call leaves a file, and waits until the test has taken the file.
const LOAD_BALANCER_TASKS: &str = "
- ansible.builtin.shell: touch {{ node }}-{{ node_state }}; while [ -e {{ node }}-{{ node_state }} ]; do sleep 0.1; done
  args: {chdir: '{{ inventory_dir }}'}
";

fn write_script(scratch: &Scratch, name: &str, commands: &str) -> PathBuf {
    let path = scratch.write(name, format!("#!/bin/sh\n{commands}\n"));
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// The last argument of ssh is the remote command.
fn write_ssh(scratch: &Scratch, node: &RealNode) -> PathBuf {
    let mut command = node.command("sh", &["-c"]);
    command.env("RUNNER_CACHE_DIR", compiled_cache()).env_remove("KUBECONFIG");
    let variables = command.get_envs().filter_map(|(name, value)| Some(format!("{}={}", name.display(), value?.display())));
    let words = [command.get_program()].into_iter().chain(command.get_args()).map(|word| word.display().to_string());
    let line = shell(&variables.chain(words).collect::<Vec<_>>());
    write_script(scratch, &format!("ansible/ssh-{}", node.name), &format!("for last; do :; done\nexec env {line} \"$last\""))
}

/// Writes the inventory, the load balancer's tasks and a package that leads to the program under test.
pub(super) async fn write_files(plane: &ControlPlane) {
    let scratch = plane.scratch();
    scratch.write("package/DEBIAN/control", "Package: runner\nVersion: 1\nArchitecture: all\n");
    write_script(scratch, &format!("package{PROGRAM}"), &format!("exec '{}' \"$@\"", runner_bin().display()));
    scratch.write("ansible/load-balancer.yml", LOAD_BALANCER_TASKS);
    let mut pack = Command::new("dpkg-deb");
    pack.args(["--build", "package", "ansible/runner.deb"]).current_dir(scratch.path());
    Spawned::start(pack).finish(SOON).await.expect_code(0);

    let ignored = ControlPlane::preflight_flag();
    let ignored: Vec<_> = ignored.split(['=', ',']).skip(1).collect();
    let mut inventory = json!({ "all": { "vars": {
        "ansible_user": "root",
        "ansible_ssh_args": "",
        "ansible_pipelining": true,
        "ansible_ssh_transfer_method": "piped",
        "ansible_remote_tmp": "/run/ansible",
        "ansible_python_interpreter": target_dir().join("tools/ansible/bin/python"),
        "runner_package": "runner.deb",
        "runner_program": PROGRAM,
        "runner_load_balancer_tasks": "load-balancer.yml",
        "runner_labels": { "ticket": "CHG0012345" },
        "runner_node_labels": { "generation": 2 },
        "runner_join_configuration": { "nodeRegistration": { "ignorePreflightErrors": ignored } },
    } } });
    // The inventory's names are not those of the Nodes.
    for (number, node) in plane.nodes.iter().enumerate() {
        let host = &mut inventory[if number < 3 { "old_nodes" } else { "new_nodes" }]["hosts"][format!("host-{number}")];
        host["ansible_ssh_executable"] = json!(write_ssh(scratch, node));
        if number < 3 {
            // A wrong name must not choose the member that leaves.
            host["runner_node_name"] = json!("n3");
            host["successor"] = json!(format!("host-{}", number + 3));
        }
    }
    scratch.write("ansible/inventory.json", inventory.to_string());
}

pub(super) fn start(scene: &Scene, arguments: &[&str]) -> Spawned {
    let folder = scene.plane.scratch().join("ansible");
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).arg(target_dir().join("tools/ansible/bin/ansible-playbook"));
    command.arg("--inventory").arg(folder.join("inventory.json")).args(arguments);
    command.arg(repository().join("runner/packaging/ansible/replace-control-plane.yml"));
    command.env("ANSIBLE_HOME", &folder).env("LC_ALL", "C.UTF-8").current_dir(&folder);
    Spawned::start(command)
}

/// Plays the load balancer until the work is done.
pub(super) async fn balance_during<T>(scene: &Scene, work: impl Future<Output = T>) -> T {
    let serve = async {
        loop {
            for (number, state) in (0..6).flat_map(|number| [(number, "present"), (number, "absent")]) {
                let call = scene.plane.scratch().join(format!("ansible/host-{number}-{state}"));
                match state {
                    _ if !call.exists() => continue,
                    "present" => scene.add(number).await,
                    _ => scene.withdraw(number),
                }
                fs::remove_file(call).unwrap();
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::select! {
        result = work => result,
        never = serve => never,
    }
}

#[expect(clippy::print_stdout, reason = "the guide shows this output")]
pub(super) async fn run(scene: &Scene, arguments: &[&str]) -> Finished {
    let ended = balance_during(scene, start(scene, arguments).finish(PLAYBOOK_TIMEOUT)).await;
    println!("$ ansible-playbook {}\n{}{}", arguments.join(" "), ended.stdout, ended.stderr);
    ended
}
