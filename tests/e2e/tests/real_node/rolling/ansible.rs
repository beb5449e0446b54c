//! Runs the shipped playbook with ansible-core. It enters each node over ssh, as an ordinary user with sudo.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use runner_harness::{ControlPlane, Finished, SOON, Scratch, Spawned, compiled_cache, repository, runner_bin, target_dir};
use serde_json::json;

use super::scene::Scene;
use super::sshd;
use crate::guide::read_fenced;

const PLAYBOOK_TIMEOUT: Duration = Duration::from_secs(1500);
/// A node's `/usr` is this machine's, so the test's package has the program elsewhere.
pub(super) const PROGRAM: &str = "/opt/runner";

/// As in the usual role for HAProxy, a task changes the configuration, and a handler applies it.
const LOAD_BALANCER_TASKS: &str = "[{ansible.builtin.include_role: {name: '{{ inventory_dir }}/balancer'}}]";
const ROLE_TASKS: &str = "
- ansible.builtin.shell: echo {{ node }}-{{ node_state }} > pending
  args: {chdir: '{{ inventory_dir }}'}
  delegate_to: localhost
  become: false
  notify: Reload
";
/// Each call leaves a file, and waits until the test has taken the file.
const ROLE_HANDLERS: &str = "
- name: Reload
  ansible.builtin.shell: call=$(cat pending); touch $call; while [ -e $call ]; do sleep 0.1; done
  args: {chdir: '{{ inventory_dir }}'}
  delegate_to: localhost
  become: false
";

fn write_script(scratch: &Scratch, name: &str, commands: &str) -> PathBuf {
    let path = scratch.write(name, format!("#!/bin/sh\n{commands}\n"));
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// Writes the inventory, the operator's tasks and a package that leads to the program under test. Returns each node's sshd.
pub(super) async fn set_up(plane: &ControlPlane) -> Vec<Spawned> {
    let scratch = plane.scratch();
    scratch.write("package/DEBIAN/control", "Package: runner\nVersion: 1\nArchitecture: all\n");
    let script =
        format!("export RUNNER_CACHE_DIR='{}'\nexec '{}' \"$@\"", compiled_cache().display(), runner_bin().display());
    write_script(scratch, &format!("package{PROGRAM}"), &script);
    scratch.write("ansible/balancer/tasks/main.yml", ROLE_TASKS);
    scratch.write("ansible/balancer/handlers/main.yml", ROLE_HANDLERS);
    scratch.write("ansible/prepare.yml", read_fenced("ansible.md", "Prepare each successor", "yaml").remove(0));
    let key = scratch.join("ansible/key");
    let mut generate = Command::new("ssh-keygen");
    generate.args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(&key);
    Spawned::start(generate).finish(SOON).await.expect_code(0);
    scratch.write("ansible/load-balancer.yml", LOAD_BALANCER_TASKS);
    let mut pack = Command::new("dpkg-deb");
    pack.args(["--build", "package", "ansible/runner.deb"]).current_dir(scratch.path());
    Spawned::start(pack).finish(SOON).await.expect_code(0);

    let ignored = ControlPlane::preflight_flag();
    let ignored: Vec<_> = ignored.split(['=', ',']).skip(1).collect();
    let mut inventory = json!({ "all": { "vars": {
        "ansible_pipelining": true,
        "ansible_python_interpreter": target_dir().join("tools/ansible/bin/python"),
        "runner_package": "runner.deb",
        "runner_program": PROGRAM,
        "runner_load_balancer_tasks": "load-balancer.yml",
        "runner_labels": { "ticket": "CHG0012345" },
        "runner_node_labels": { "generation": "2" },
        "runner_join_configuration": { "nodeRegistration": { "ignorePreflightErrors": ignored } },
    } } });
    // The inventory's names are not those of the Nodes.
    let mut servers = Vec::new();
    for (number, node) in plane.nodes.iter().enumerate() {
        servers.push(sshd::start(plane, node, &key).await);
        let host = &mut inventory[if number < 3 { "old_nodes" } else { "new_nodes" }]["hosts"][format!("host-{number}")];
        *host = json!({
            "ansible_host": node.address(),
            "ansible_user": sshd::USER,
            "ansible_become_exe": sshd::SUDO,
            "ansible_ssh_private_key_file": key,
            "ansible_ssh_args": "-F /dev/null -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o LogLevel=ERROR",
            "runner_address": node.address(),
        });
        if number < 3 {
            // A wrong name must not choose the member that leaves.
            host["runner_node_name"] = json!("n3");
            host["successor"] = json!(format!("host-{}", number + 3));
        }
    }
    scratch.write("ansible/inventory.json", inventory.to_string());
    servers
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

/// Only a cluster's first node has `super-admin.conf`, so kube-vip could not start with it on a successor.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_guides_tasks_give_kube_vip_a_kubeconfig_that_a_successor_has() {
    let scratch = Scratch::new();
    let manifest = scratch.write("manifests/kube-vip.yaml", "hostPath: {path: /etc/kubernetes/super-admin.conf}\n");
    let tasks = read_fenced("ansible.md", "Prepare each successor", "yaml").remove(0);
    scratch.write("prepare.yml", tasks.replace("/etc/kubernetes", &scratch.path().display().to_string()));
    let play = json!([{
        "hosts": "localhost", "gather_facts": false, "vars": { "old_node": "localhost", "node": "localhost" },
        "tasks": [{ "import_tasks": "prepare.yml" }],
    }]);

    let mut command = Command::new(target_dir().join("tools/ansible/bin/ansible-playbook"));
    command.arg(scratch.write("play.yml", play.to_string())).env("ANSIBLE_HOME", scratch.path()).env("LC_ALL", "C.UTF-8");
    Spawned::start(command).finish(SOON).await.expect_code(0);
    assert_eq!(fs::read_to_string(manifest).unwrap(), "hostPath: {path: /etc/kubernetes/admin.conf}\n");
}
