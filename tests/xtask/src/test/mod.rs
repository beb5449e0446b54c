//! `cargo xtask test`: sets up everything that the tests need, then runs the tests.

mod building;
mod lanes;
mod program;

use anyhow::Result;

use self::{
    building::Building,
    program::{Built, Program},
};
use crate::{bindings, context::Context, go_tests, guests, node, process, say, setup};

/// The least number of tests of one program that run at once, unless `RUST_TEST_THREADS` is set. Most tests wait (for
/// etcd's elections, for timeouts); with one test per core, the machine would be idle meanwhile. On 2 cores the 106
/// tests of `engine` take 344 s with two at once and 133 s with eight.
const THREADS: usize = 8;

/// The same number for each of several programs that run in parallel. With more, an etcd on two cores gets too little
/// time to answer within runner's limits.
const SIDE_BY_SIDE: usize = 3;

/// cargo's arguments for the doctests. It would build the generator of gRPC code as a library of its
/// own, which changes how syn is compiled, and so builds nearly every dependency again.
const DOCTEST_ARGUMENTS: [&str; 6] = ["test", "--workspace", "--doc", "--no-fail-fast", "--exclude", "tonic-prost-build"];

/// Sets up, builds and tests: the whole workspace, or what `arguments` choose, which are those of `cargo test`.
pub(crate) fn run(context: &Context, arguments: &[String]) -> Result<()> {
    if arguments.is_empty() { everything(context) } else { chosen(context, arguments) }
}

/// Tests the whole workspace. Steps that need not wait for each other run in parallel.
fn everything(context: &Context) -> Result<()> {
    let mut building = Building::start(context)?;
    setup::everything(context)?.require_all()?;
    building.check()?;
    bindings::check(context)?;
    go_tests::run(context)?;
    building.check()?;
    guests::without_runner(context)?;
    let mut built = building.finish()?;
    built.programs.push(Program::documentation());
    let left_out = real_nodes(context, &mut built);
    let out = &mut std::io::stdout();
    let ended = lanes::run(context, built, &threads(SIDE_BY_SIDE), out, |runner| guests::by_runner(context, runner));
    if let Some(why) = left_out {
        say::line(&format!(
            "LEFT OUT: joins of real nodes by kubeadm, kubelet and containerd: {why}; `cargo xtask node` as root runs them"
        ));
    }
    ended
}

/// Keeps the quick tests of real nodes if their parts are built already. Otherwise removes all of them, and returns the
/// reason.
fn real_nodes(context: &Context, built: &mut Built) -> Option<String> {
    let why = node::lacking(context);
    match (built.programs.iter_mut().find(|program| program.choice == node::PROGRAM), &why) {
        (Some(program), None) => program.choose(&node::QUICK),
        _ => built.programs.retain(|program| program.choice != node::PROGRAM),
    }
    why
}

/// Runs the tests that the arguments choose, through `cargo test`.
fn chosen(context: &Context, arguments: &[String]) -> Result<()> {
    setup::everything(context)?.require_all()?;
    bindings::check(context)?;
    guests::everything(context)?;
    // If one test program fails, the others are still run.
    let mut cargo = context.cargo(&["test", "--no-fail-fast"]);
    if !names_packages(arguments) {
        cargo.arg("--workspace");
    }
    // All arguments are cargo's, apart from those after `--`, which are the test programs'.
    cargo.args(arguments).env("RUST_TEST_THREADS", threads(THREADS));
    say::timed("cargo test", || process::stream(&mut cargo))
}

/// The value for `RUST_TEST_THREADS`: its present value, or else the number of cores, but no less than this.
fn threads(at_least: usize) -> String {
    std::env::var("RUST_TEST_THREADS").unwrap_or_else(|_| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        cores.max(at_least).to_string()
    })
}

fn names_packages(arguments: &[String]) -> bool {
    let cargos = arguments.iter().take_while(|argument| *argument != "--");
    cargos.into_iter().any(|argument| {
        argument == "--package"
            || argument.starts_with("--package=")
            || argument.starts_with("-p")
            || argument == "--workspace"
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_cargos_own_package_flags_count() {
        let named = |line: &str| names_packages(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert!(named("--workspace --doc"));
        assert!(named("-p runner --lib") && named("-prunner") && named("--package=runner"));
        assert!(!named("--lib journal") && !named("-- -p runner"));
    }
}
