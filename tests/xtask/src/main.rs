//! Sets everything up and runs what a checkout offers: `cargo xtask demo`, `cargo xtask test`, `cargo xtask --help`.
//!
//! Every command does its own set-up, says what it does and how long it took, and leaves everything it obtains under
//! cargo's target folder: nothing is installed into the system, apart from rustup's own guest target.

mod bench;
mod bindings;
mod browser;
mod builtins;
mod chaos;
mod command_line;
mod context;
mod cosign;
mod crates;
mod demo;
mod dist;
mod features;
mod fuzz;
mod go_tests;
mod guests;
mod installed;
mod layers;
mod links;
mod lint;
mod linters;
mod lock;
mod machine;
mod node;
mod parts;
mod process;
mod say;
mod scratch;
mod setup;
mod site;
mod test;
mod tiers;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::context::Context;

/// Set-up, demo, tests and checks of this workspace.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run the main job on real etcd: members join, judged by the reference plugins.
    Demo(demo::Arguments),
    /// Run the quick tier of the tests, or a larger one, and set up what they need.
    Test(test::Arguments),
    /// Measure joins beside the bare floor and kubeadm's waits, and plugin calls beside exec hooks, with an optimised build.
    Bench {
        /// Passed on to `runner-bench`, for example `--rounds 5 --mebibytes 100 --json FILE`; `--help` lists them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Make what a release has, for x86_64 and aarch64: static programs, .deb, .rpm, OCI images, an SBOM and checksums.
    Dist,
    /// Try runner as users install it, with this checkout out of reach; as root.
    Installed {
        /// The ways to try [default: all].
        ways: Vec<installed::Way>,
    },
    /// Build the reference plugins into `plugins/builtin`, from where runner embeds them.
    Builtins,
    /// Hurt runs at random for as long as asked: over the simulated cluster, by bad inputs, and on real hosts.
    Chaos {
        /// Passed on to `runner-chaos`, for example `--minutes 60 --only hosts --seed 7`; `--help` lists them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Let libFuzzer make inputs of one kind, such as policies or journals, until one is misread; needs a C++ compiler.
    Fuzz(fuzz::Arguments),
    /// Join real control-plane nodes (kubeadm, kubelet, containerd) in namespaces of this machine; as root.
    ///
    /// The first time builds Kubernetes and containerd with Go, which takes minutes for each version; they are kept.
    Node {
        /// Only build the parts of this version, for example 1.37.
        #[arg(long, value_name = "MINOR", conflicts_with = "arguments")]
        build: Option<String>,
        /// Passed on to the test program, for example the name of a test; `--list` shows them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Run runner from its .deb on real systemd, in emulated guests that are rebooted and lose their power; as root.
    Machine(machine::Arguments),
    /// Build the manual as a searchable site in `target/site`, with mdBook from the PATH or built by cargo.
    Docs,
    /// Test signatures against the real cosign 3 and oras, from the PATH or installed with micromamba.
    Cosign,
    /// Open the reports of runs in headless Chromium, from the PATH or unpacked from Debian's package.
    Browser,
    /// Check formatting, clippy, documentation and the tools' lock files.
    Lint {
        /// Only the checks with this word in their name, for example `links`.
        only: Option<String>,
    },
    /// Obtain everything that the tests need, and list what is there.
    Setup,
    /// Build every plugin and test guest into `target/guests/`.
    Guests,
    /// Generate the bindings that are committed, from the contract in `wit/`.
    Bindings,
}

fn main() -> ExitCode {
    match run(Arguments::parse().command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say::failure(&error);
            ExitCode::FAILURE
        }
    }
}

fn run(command: Command) -> anyhow::Result<()> {
    let context = Context::load()?;
    match command {
        Command::Demo(arguments) => demo::run(&context, &arguments),
        Command::Test(arguments) => test::run(&context, &arguments),
        Command::Bench { arguments } => bench::run(&context, &arguments),
        Command::Dist => dist::run(&context),
        Command::Installed { ways } => installed::run(&context, &ways),
        Command::Builtins => builtins::write(&context),
        Command::Chaos { arguments } => chaos::run(&context, &arguments),
        Command::Fuzz(arguments) => fuzz::run(&context, &arguments),
        Command::Node { build: Some(minor), .. } => node::build_only(&context, &minor),
        Command::Node { build: None, arguments } => node::run(&context, &arguments),
        Command::Machine(arguments) => machine::run(&context, &arguments),
        Command::Docs => site::run(&context),
        Command::Cosign => cosign::run(&context),
        Command::Browser => browser::run(&context),
        Command::Lint { only } => lint::run(&context, only.as_deref().unwrap_or_default()),
        Command::Setup => setup::everything(&context)?.require_all(),
        Command::Guests => {
            setup::everything(&context)?.require_all()?;
            guests::everything(&context)
        }
        Command::Bindings => bindings::write(&context),
    }
}
