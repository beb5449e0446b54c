//! The unit that a distribution's etcd package brings. Debian's starts at once, as a cluster of its
//! own on loopback.

use std::path::Path;

use super::systemctl::{self, Unit};
use crate::refuse;
use runner_core::code::Code;
use runner_core::{Finding, Problem};

const UNIT: &str = "etcd.service";
/// The folder that is deleted when Debian's package is purged.
const DATA_DIR: &str = "/var/lib/etcd";

const STOP_HINT: &str = "only if the package's etcd is in no cluster that you need, stop it: `systemctl disable --now etcd`";

fn is_packaged(name: &str, unit: &Unit) -> bool {
    name == UNIT && unit.file.contains("/lib/systemd/")
}

/// Refuses the name of a unit that is not runner's, with everything that a second try needs.
pub(super) fn refuse_taken_name(name: &str, unit: &Unit, data_dir: &Path) -> Problem {
    let text = format!("systemd already has a unit {name}, in {}", unit.file);
    if !is_packaged(name, unit) {
        return refuse(text, &["choose another unit name with --unit-name"]);
    }
    let flags = match data_dir.starts_with(DATA_DIR) {
        true => {
            "add `--unit-name etcd-member --data-dir /var/lib/etcd-member`: purging the package may delete /var/lib/etcd"
        }
        false => "add `--unit-name etcd-member`",
    };
    refuse(format!("{text}, from an etcd package"), &[STOP_HINT, flags])
}

/// Warns of what the package does to a member with another unit.
pub(super) async fn find_conflicts(own_unit: &str, data_dir: &Path) -> Vec<Finding> {
    if own_unit == UNIT {
        return Vec::new();
    }
    let Some(unit) = systemctl::show(UNIT).await.ok().filter(|unit| is_packaged(UNIT, unit)) else { return Vec::new() };
    let warning = |code: Code, message: String, remedy: &str| Finding::warning(code, message).with_remedy(remedy);

    let mut findings = Vec::new();
    if !unit.is_stopped() {
        let message =
            format!("a package's {UNIT} is running: etcdctl without --endpoints reaches that etcd, not this member");
        findings.push(warning(Code::PackagedEtcdRuns, message, STOP_HINT));
    }
    if data_dir.starts_with(DATA_DIR) {
        let message = format!("purging the etcd package may delete {}", data_dir.display());
        findings.push(warning(Code::DataDirOfPackage, message, "give a new member a --data-dir outside /var/lib/etcd"));
    }
    findings
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn one_refusal_names_the_unit_and_the_data_directory() {
        let mut unit = Unit::default();
        unit.file = "/usr/lib/systemd/system/etcd.service".to_owned();
        let hints = |name, data_dir| refuse_taken_name(name, &unit, Path::new(data_dir)).hints.plain().join("\n");
        assert!(hints(UNIT, "/var/lib/etcd").contains("`--unit-name etcd-member --data-dir /var/lib/etcd-member`"));
        assert!(!hints(UNIT, "/var/lib/etcd-member").contains("--data-dir"));
        assert!(!hints("other.service", "/var/lib/etcd").contains("disable"));
    }
}
