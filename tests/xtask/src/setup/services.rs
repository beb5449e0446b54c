//! The real servers that the tests start besides etcd: an OCI registry, Prometheus with promtool, and Alertmanager. Each is
//! a program of a Debian package, unpacked into a folder of `target/tools`. None is installed as a service.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, Result};

use super::{Item, Need, State, debian::PrivateApt};
use crate::{context::Context, process, say};

/// The Debian release whose packages are used.
const SUITE: &str = "bookworm";

/// The folder beside a program that holds its [`Service::data`].
const DATA_FOLDER: &str = "data";

/// A server, and where it comes from.
pub(super) struct Service {
    /// The name in the table.
    name: &'static str,
    /// The name of the package.
    package: &'static str,
    /// The name of the program in it.
    program: &'static str,
    /// Its folder in `target/tools`.
    folder: &'static str,
    /// The variable that names another program to use.
    variable: &'static str,
    /// A folder of the package that the program cannot start without, and whose path no flag changes.
    data: Option<&'static str>,
}

pub(super) const REGISTRY: Service = Service {
    name: "OCI registry",
    package: "docker-registry",
    program: "docker-registry",
    folder: "registry",
    variable: "RUNNER_REGISTRY",
    data: None,
};

const PROMETHEUS: Service = Service {
    name: "Prometheus",
    package: "prometheus",
    program: "prometheus",
    folder: "prometheus",
    variable: "RUNNER_PROMETHEUS",
    data: None,
};

pub(super) const ALL: [Service; 4] = [
    REGISTRY,
    PROMETHEUS,
    Service { name: "promtool", program: "promtool", variable: "RUNNER_PROMTOOL", ..PROMETHEUS },
    Service {
        name: "Alertmanager",
        package: "prometheus-alertmanager",
        program: "prometheus-alertmanager",
        folder: "alertmanager",
        variable: "RUNNER_ALERTMANAGER",
        data: Some("/usr/share/prometheus/alertmanager"),
    },
];

/// Unpacks those of the services that are not there.
pub(super) fn obtain(context: &Context, services: &[Service]) -> Vec<Item> {
    let is_missing = |service: &&Service| service.given_program().is_none() && service.read_version(context).is_err();
    let missing: Vec<&Service> = services.iter().filter(is_missing).collect();
    let unpacked = if missing.is_empty() { Ok(()) } else { unpack(context, &missing) };

    let describe = |service: &Service| {
        let state = match service.read_version(context) {
            Ok(version) => State::Here(version),
            Err(error) => {
                let cause = unpacked.as_ref().err().filter(|_| service.given_program().is_none());
                State::lacks(cause.unwrap_or(&error), service.describe_fix())
            }
        };
        Item::new(service.name, Need::Tests, state)
    };
    services.iter().map(describe).collect()
}

/// Unpacks all packages at once, because reading the package lists takes longest.
fn unpack(context: &Context, services: &[&Service]) -> Result<()> {
    let mut packages: Vec<&str> = services.iter().map(|service| service.package).collect();
    packages.dedup();
    say::timed(&format!("unpacking {} of Debian {SUITE}", packages.join(", ")), || {
        let apt = PrivateApt::open(context, SUITE)?;
        let root = apt.unpack(&packages)?;
        for service in services {
            let program = root.join("usr/bin").join(service.program);
            let place = service.unpacked_program(context);
            if let Some(data) = service.data {
                relocate(&program, data)?;
                apt.scratch().publish(&root.join(data.trim_start_matches('/')), &place.with_file_name(DATA_FOLDER))?;
            }
            // The program comes last: where it is, the service counts as complete.
            apt.scratch().publish(&program, &place)?;
        }
        Ok(())
    })
}

/// Makes the program look for the folder `data` in its working directory. Slashes pad the new path, so that nothing in the
/// program moves.
fn relocate(program: &Path, data: &str) -> Result<()> {
    let relative = format!("{DATA_FOLDER:/<width$}", width = data.len());
    let mut bytes = fs::read(program).with_context(|| format!("failed to read {}", program.display()))?;
    let mut start = 0;
    while let Some(offset) = bytes[start..].windows(data.len()).position(|window| window == data.as_bytes()) {
        start += offset;
        bytes[start..start + data.len()].copy_from_slice(relative.as_bytes());
    }
    fs::write(program, bytes).with_context(|| format!("failed to write {}", program.display()))
}

impl Service {
    fn given_program(&self) -> Option<PathBuf> {
        std::env::var_os(self.variable).map(PathBuf::from)
    }

    fn unpacked_program(&self, context: &Context) -> PathBuf {
        context.tools.join(self.folder).join(self.program)
    }

    /// Asks the program for its version. Returns an error if it does not run here.
    fn read_version(&self, context: &Context) -> Result<String> {
        let ask = |program: &Path| process::output(Command::new(program).arg("--version"));
        let text = match self.given_program() {
            Some(given) => ask(&given).with_context(|| format!("{} does not name a program that runs", self.variable))?,
            None => ask(&self.unpacked_program(context))?,
        };
        let is_version = |word: &&str| word.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit());
        Ok(format!("{} {}", self.program, text.split_whitespace().find(is_version).unwrap_or_default()))
    }

    fn describe_fix(&self) -> String {
        format!("{}=/path/to/{}   # or RUNNER_DEBIAN_MIRROR=<URL of a Debian mirror>", self.variable, self.program)
    }
}
