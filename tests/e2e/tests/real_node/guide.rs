//! Reads the commands of the guides, and types them on the nodes.

use std::fs;

use runner_harness::{ControlPlane, RealNode, compiled_cache, repository, runner_bin};

const ROLLING_PAGE: &str = "replace-control-plane.md";
/// What the guide shows in place of the line that kubeadm prints.
const EXAMPLE_LINE: &str = "api.example.org:6443 --token TOKEN \\\n    --discovery-token-ca-cert-hash sha256:HASH --control-plane --certificate-key KEY";

/// A fenced block of commands. Its first line is a comment such as `# on cp-1`.
pub(super) struct Block {
    pub(super) place: String,
    pub(super) commands: String,
}

pub(super) fn read_fenced(page: &str, heading: &str, language: &str) -> Vec<String> {
    let page = fs::read_to_string(repository().join("docs/guides").join(page)).unwrap();
    let section = page.split("\n## ").find(|section| section.starts_with(heading)).expect(heading);
    section.split("```").filter_map(|block| block.strip_prefix(&format!("{language}\n"))).map(str::to_owned).collect()
}

pub(super) fn read_policy() -> String {
    read_fenced(ROLLING_PAGE, "Prepare", "yaml").remove(0)
}

pub(super) fn read_blocks(heading: &str) -> Vec<Block> {
    let parse = |text: String| {
        let (place, commands) = text.strip_prefix("# on ").and_then(|text| text.split_once('\n')).expect("a place");
        Block { place: place.to_owned(), commands: commands.to_owned() }
    };
    read_fenced(ROLLING_PAGE, heading, "sh").into_iter().map(parse).collect()
}

/// Returns the arguments of the `kubeadm join` line in this output, with the flag that the test's nodes need.
pub(super) fn find_join_arguments(output: &str) -> Option<String> {
    let arguments = output.lines().find_map(|line| line.strip_prefix("kubeadm join "))?;
    Some(format!("{} {}", arguments.trim(), ControlPlane::preflight_flag()))
}

pub(super) fn paste_join_arguments(commands: &str, arguments: &str) -> String {
    commands.replace(EXAMPLE_LINE, arguments)
}

/// Runs the commands on a terminal, answers a question with yes, and returns the output. Each command must succeed.
#[expect(clippy::print_stdout, reason = "the guide shows this output")]
pub(super) async fn type_commands(node: &RealNode, commands: &str) -> String {
    let (programs, cache) = (runner_bin().parent().unwrap().to_owned(), compiled_cache());
    let settings = format!("export PATH='{}':$PATH RUNNER_CACHE_DIR='{}' NO_COLOR=1", programs.display(), cache.display());
    node.write("/run/typed.sh", &format!("set -e\n{settings}\nstty cols 120 rows 50\n{commands}"));
    let run = node.run("sh", &["-c", "echo y | script --quiet --return --command 'sh /run/typed.sh' /dev/null"]).await;
    println!("{}$ {commands}{}", node.name, run.stdout);
    run.expect_code(0).stdout
}
