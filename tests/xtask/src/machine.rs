//! `cargo xtask machine`: runs runner on real systemd, in qemu guests. The steps are in `tests/machine`.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, Result, ensure};
use clap::builder::PossibleValuesParser;

use crate::{
    context::Context,
    dist,
    lock::Lock,
    process, say,
    scratch::{self, Scratch},
    setup,
};

/// The stages of `tests/machine/stages.sh`, in their order.
const STAGES: [&str; 12] =
    ["install", "foreign", "init", "resume", "rollback", "join", "recover", "reboot", "replace", "leave", "fence", "faults"];

/// The guests' release of Debian.
const SUITE: &str = "bookworm";

/// The programs that this machine needs, each with its Debian package.
const PROGRAMS: [(&str, &str); 9] = [
    ("qemu-system-x86_64", "qemu-system-x86"),
    ("qemu-img", "qemu-utils"),
    ("mmdebstrap", "mmdebstrap"),
    ("mkfs.ext4", "e2fsprogs"),
    ("ip", "iproute2"),
    ("ssh", "openssh-client"),
    ("openssl", "openssl"),
    ("setpriv", "util-linux"),
    ("xz", "xz-utils"),
];

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Begin at this stage, with the disks that an earlier run has saved before it.
    #[arg(long, value_name = "STAGE", default_value = STAGES[0], value_parser = PossibleValuesParser::new(STAGES))]
    from: String,
    /// End after this stage.
    #[arg(long, value_name = "STAGE", default_value = STAGES[STAGES.len() - 1], value_parser = PossibleValuesParser::new(STAGES))]
    until: String,
    /// Install this .deb, for example that of `cargo xtask dist` [default: one with a debug build].
    #[arg(long, value_name = "FILE", conflicts_with = "program")]
    package: Option<PathBuf>,
    /// Put this program into the .deb, and build none.
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
}

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<()> {
    let (previous, stages) = select_stages(&arguments.from, &arguments.until)?;
    for file in arguments.package.iter().chain(&arguments.program) {
        ensure!(file.is_file(), "{} is not a file", file.display());
    }
    check_this_machine()?;

    let folder = context.target.join("machine");
    let lock = Lock::new(&folder);
    let _held = lock.hold()?;
    let image = build_image(context)?;
    let disks = folder.join("guests");
    prepare_disks(&disks, &image, previous)?;

    let (etcd, client) = setup::for_machine(context)?;
    let programs = disks.join("programs");
    fs::create_dir_all(&programs)?;
    fs::copy(&etcd.program, programs.join("etcd"))?;
    fs::copy(client.with_file_name("etcdutl"), programs.join("etcdutl"))?;
    write_package(context, arguments, &programs.join("runner.deb"))?;

    let own_path = env::var_os("PATH").unwrap_or_default();
    let path = env::join_paths(client.parent().map(Path::to_owned).into_iter().chain(env::split_paths(&own_path)))?;
    let mut script = isolate(&["--net"], &context.source("tests/machine/run.sh"));
    script.arg(&image).arg(previous.unwrap_or_default()).args(stages).env("PATH", path).current_dir(&disks);
    say::timed("real systemd", || process::stream(&mut script))
}

/// Returns the stage before `from`, and the stages to run.
fn select_stages(from: &str, until: &str) -> Result<(Option<&'static str>, &'static [&'static str])> {
    let find = |name: &str| STAGES.iter().position(|stage| *stage == name).with_context(|| format!("no stage is {name}"));
    let first = find(from)?;
    let last = find(until)?;
    ensure!(first <= last, "{until} comes before {from}; the stages are {}", STAGES.join(", "));
    Ok((STAGES[..first].last().copied(), &STAGES[first..=last]))
}

fn check_this_machine() -> Result<()> {
    ensure!(env::consts::ARCH == "x86_64", "the guests are built and run on x86_64 only");
    let can_isolate = process::output(Command::new("unshare").args(["--mount", "--net", "true"])).is_ok();
    ensure!(can_isolate, "this needs root; hint: sudo env \"PATH=$PATH\" cargo xtask machine");
    ensure!(Path::new("/dev/net/tun").exists(), "there is no /dev/net/tun; hint: in a container, run that one privileged");

    let missing = PROGRAMS.iter().filter(|(program, _)| process::on_path(program).is_none());
    let packages: Vec<_> = missing.map(|(_, package)| *package).collect();
    ensure!(packages.is_empty(), "programs are missing; hint: apt-get install {}", packages.join(" "));
    Ok(())
}

/// Returns a command for a script whose processes, mounts and `namespaces` end with it, or with a killed xtask.
fn isolate(namespaces: &[&str], script: &Path) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--mount-proc", "--kill-child"]);
    command.args(namespaces).arg("bash").arg(script);
    command
}

/// Builds the guests' image, unless today's script has built it. Returns its folder.
fn build_image(context: &Context) -> Result<PathBuf> {
    let parent = context.tools.join("machine");
    let image = parent.join("image");
    let script = context.source("tests/machine/image.sh");
    let inputs = format!("{SUITE}\n{}", fs::read_to_string(&script)?);
    if fs::read_to_string(image.join("inputs")).is_ok_and(|built_from| built_from == inputs) {
        return Ok(image);
    }

    let scratch = Scratch::new(&parent, "image")?;
    let mut build = isolate(&[], &script);
    build.arg(SUITE).arg(setup::debian::mirror()?).current_dir(scratch.path());
    say::timed("building the guests' image", || process::stream(&mut build))?;
    fs::write(scratch.path().join("inputs"), inputs)?;
    scratch.publish(scratch.path(), &image)?;
    Ok(image)
}

/// Removes the disks of an earlier run, or checks that they can be used to go on after `previous`.
fn prepare_disks(disks: &Path, image: &Path, previous: Option<&str>) -> Result<()> {
    let Some(previous) = previous else { return scratch::remove(disks) };
    let modified = |path: PathBuf| path.metadata().and_then(|metadata| metadata.modified()).ok();
    // The disks hold only their differences from the image.
    let is_usable = modified(disks.join(format!("after-{previous}"))) > modified(image.join("base.img"));
    ensure!(is_usable, "no run with this image has passed the stage {previous}; hint: leave out --from");
    Ok(())
}

fn write_package(context: &Context, arguments: &Arguments, package: &Path) -> Result<()> {
    if let Some(given) = &arguments.package {
        // Through memory, because it may be the package of the last run, which is this very file.
        return Ok(fs::write(package, fs::read(given)?)?);
    }
    let program = match &arguments.program {
        Some(program) => program.canonicalize()?,
        None => {
            process::stream(&mut context.cargo(&["build", "--package", "runner"]))?;
            context.target.join("debug/runner")
        }
    };
    say::timed("packing runner", || dist::write_test_deb(context, &program, package))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_are_selected_with_the_one_before() {
        assert_eq!(select_stages("install", "foreign").unwrap(), (None, &["install", "foreign"][..]));
        assert_eq!(select_stages("leave", "leave").unwrap(), (Some("replace"), &["leave"][..]));
        assert!(select_stages("leave", "init").is_err());
    }
}
