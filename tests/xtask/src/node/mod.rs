//! `cargo xtask node`: joins on real control-plane nodes, with kubeadm, kubelet, containerd and Kubernetes' own
//! programs, without any stand-in.
//!
//! Builds the parts once (they are kept in `target/tools/node`), and runs `tests/e2e/tests/real_node`, whose nodes are
//! namespaces of this machine.

mod containerd;
mod images;
mod kubernetes;
mod ssh;

use std::{
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, Result, bail};

use crate::{context::Context, guests, linters, process, say, setup};

/// The arguments with which `cargo test` runs the test program.
pub(crate) const PROGRAM: &str = "-p runner-e2e --test real_node";

/// The tests that `cargo xtask test --full` runs too if everything is built: half a minute each.
pub(crate) const QUICK: [&str; 2] = [
    "joins::runner_and_kubeadm_join_nodes_of_one_cluster",
    "orders::an_old_run_does_not_harm_a_node_that_kubeadm_has_joined",
];

/// How many tests run at once, unless `RUST_TEST_THREADS` gives their number. A test mostly waits for its kubelets.
const TESTS_AT_ONCE: usize = 3;

/// These tests count elections and failed requests, which the load of other tests could cause.
const SOLITARY_MODULE: &str = "rolling::";

/// Sets up, builds the parts, and runs the tests; the test program gets `arguments`, for example the name of a test.
pub(crate) fn run(context: &Context, arguments: &[String]) -> Result<()> {
    if let Some(why) = unable() {
        bail!("real nodes cannot run here: {why}");
    }
    setup::everything(context)?.require_all()?;
    parts(context, &kubernetes::MINORS)?;
    guests::everything(context)?;
    linters::ansible::install(context)?;
    let prepare = || {
        let mut cargo = context.cargo(&["test"]);
        cargo.args(PROGRAM.split(' ')).args(["--", "--ignored"]).args(arguments.iter().filter(|word| *word != "--list"));
        cargo
    };
    let listing = process::output(prepare().arg("--list"))?;
    let names: Vec<_> = listing.lines().filter_map(|line| line.strip_suffix(": test")).collect();
    if names.is_empty() {
        bail!("no test on real nodes has a name with {}", arguments.join(" "));
    }
    if arguments.iter().any(|word| word == "--list") {
        say::plain(&listing);
        return Ok(());
    }

    let times = context.logs().join("node-times.txt");
    let _ = fs::remove_file(&times);
    let run_without = |skipped: &[&str], at_once: &str| {
        let mut cargo = prepare();
        cargo.args(skipped.iter().flat_map(|name| ["--skip", name])).args(["--test-threads", at_once]);
        process::stream(cargo.env("RUNNER_NODE_TIMES", &times))
    };
    let (solitary, others): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| name.starts_with(SOLITARY_MODULE));
    let at_once = std::env::var("RUST_TEST_THREADS").unwrap_or_else(|_| TESTS_AT_ONCE.to_string());
    let ended = say::timed("real nodes", || run_without(&others, "1").and(run_without(&solitary, &at_once)));
    let said = fs::read_to_string(&times).unwrap_or_default();
    if !said.is_empty() {
        say::plain(&format!("times:\n{}", said.lines().map(|line| format!("  {line}\n")).collect::<String>()));
    }
    ended
}

/// Builds what the nodes of one minor version need, and runs no test.
pub(crate) fn build_only(context: &Context, minor: &str) -> Result<()> {
    if !kubernetes::MINORS.contains(&minor) {
        bail!("Kubernetes {minor} is not pinned in tests/kubeadm; hint: use one of {}", kubernetes::MINORS.join(", "));
    }
    parts(context, &[minor])
}

/// Builds the parts that are missing or out of date.
fn parts(context: &Context, minors: &[&str]) -> Result<()> {
    let _held = context.lock.hold()?;
    containerd::build(context)?;
    ssh::unpack(context)?;
    for minor in minors {
        kubernetes::build(context, minor)?;
    }
    Ok(())
}

/// Why the real nodes cannot be tested right away, or `None` if they can.
pub(crate) fn lacking(context: &Context) -> Option<String> {
    let there = || anyhow::Ok(containerd::is_there(context)? && kubernetes::is_there(context, kubernetes::MINORS[0])?);
    let built =
        || (!there().unwrap_or(false)).then_some("Kubernetes and containerd are not built, or not as they are pinned now");
    unable().or_else(|| built().map(str::to_owned))
}

/// Why this machine or this user cannot run real nodes, with what to do about it. `None` if nothing speaks against it.
fn unable() -> Option<String> {
    if !is_root() {
        return Some("this user is not root; hint: sudo env \"PATH=$PATH\" cargo xtask node".to_owned());
    }
    if only_v2() {
        let hint = "boot it with systemd.unified_cgroup_hierarchy=0, up to systemd 257";
        return Some(format!("this machine has control groups of version 2 only; hint: {hint}"));
    }
    let lost = ["bash", "hostname", "ip", "nsenter", "setpriv", "unshare"]
        .into_iter()
        .find(|tool| process::on_path(tool).is_none());
    if let Some(tool) = lost {
        return Some(format!("there is no `{tool}`; hint: apt-get install util-linux iproute2 hostname"));
    }
    // What every node begins with. Root in a container may lack the right to do it.
    let mut probe = Command::new("unshare");
    probe.args(["--mount", "--uts", "--pid", "--net", "--fork", "--mount-proc", "mount", "-t", "tmpfs", "tmpfs", "/run"]);
    let failed = process::output(&mut probe).err()?;
    Some(format!("root may not make namespaces and mounts here ({failed}); hint: in a container, run that one privileged"))
}

/// Whether the machine has only cgroups of version 2. The nodes use hierarchies of version 1; they were never tried
/// with version 2.
fn only_v2() -> bool {
    Path::new("/sys/fs/cgroup/cgroup.controllers").exists()
}

fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}

/// The folder for all parts: `target/tools/node`.
fn folder(context: &Context) -> PathBuf {
    context.tools.join("node")
}

/// Whether the folder was built from these inputs, whose text is kept in it.
fn is_of(folder: &Path, inputs: &str) -> bool {
    fs::read_to_string(folder.join("inputs")).is_ok_and(|there| there == inputs)
}

/// The concatenated texts of these files.
fn texts(context: &Context, files: &[String]) -> Result<String> {
    let read = |file: &String| {
        let path = context.source(file);
        fs::read_to_string(&path).with_context(|| format!("failed to read {}", path.display()))
    };
    files.iter().map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// libtest runs nothing, and succeeds, if a name is wrong.
    #[test]
    fn the_quick_tests_exist() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../e2e/tests/real_node");
        for name in QUICK.iter().filter(|argument| !argument.starts_with("--")) {
            let (module, test) = name.split_once("::").expect("a module and a test");
            let text = fs::read_to_string(folder.join(module).with_extension("rs")).expect("a module of that program");
            assert!(text.contains(&format!("async fn {test}()")), "{name}");
        }
    }
}
