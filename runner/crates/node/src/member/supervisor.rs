//! k3s and RKE2. k3s runs etcd in its own process, and RKE2 writes its manifest again at each start, so runner only reads their
//! members, and names their own commands.

use std::path::{Path, PathBuf};

use runner_core::code::Code;
use runner_core::diagnosis::Cause;
use runner_core::message::Verb;
use runner_core::{Failure, message, runner};

/// Where both keep etcd's data and its file `config`, below their own folder.
const DATA_SUFFIX: &str = "server/db/etcd";

/// The first server has no `server` URL, and without data it would found a new cluster.
const REJOIN_STEPS: &str = "give it a `server` URL that leads to a server of the cluster that counts, or it bootstraps a new cluster, \
    and only then move its directory server/db aside";

/// What an operator wants done to the member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Start,
    Recover,
    Leave,
}

/// A program that starts the node's etcd, and lets no other program do that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Supervisor {
    pub(crate) program: &'static str,
    unit: &'static str,
    /// The command that ends its etcd for good.
    retire: &'static str,
}

const K3S: Supervisor = Supervisor { program: "k3s", unit: "k3s", retire: "systemctl disable --now k3s" };
/// Its pods outlive its unit.
const RKE2: Supervisor =
    Supervisor { program: "rke2", unit: "rke2-server", retire: "systemctl disable --now rke2-server && rke2-killall.sh" };

impl Supervisor {
    /// Returns each supervisor that has written a configuration for etcd, with that file. A profile may name its `data_dir`.
    pub(crate) fn find_all(data_dir: &Path) -> Vec<(Self, PathBuf)> {
        let mut folders =
            [K3S, RKE2].map(|it| (it, Path::new("/var/lib/rancher").join(it.program).join(DATA_SUFFIX))).to_vec();
        if data_dir.ends_with(DATA_SUFFIX) && folders.iter().all(|(_, usual)| usual != data_dir) {
            let is_rke2 = data_dir.iter().any(|name| name == RKE2.program);
            folders = vec![(if is_rke2 { RKE2 } else { K3S }, data_dir.to_owned())];
        }
        // Only root may enter their folders. For another user, reading the file then fails with the true cause.
        let files = folders.into_iter().map(|(it, folder)| (it, folder.join("config")));
        files.filter(|(_, file)| file.try_exists().unwrap_or(true)).collect()
    }

    pub(crate) fn kubeconfig(self) -> PathBuf {
        format!("/etc/rancher/{0}/{0}.yaml", self.program).into()
    }

    /// Returns the supervisor's command in place of a subcommand of runner that does not work on its nodes.
    pub fn translate(self, verb: Verb) -> Option<String> {
        let Self { program, unit, retire } = self;
        Some(match verb {
            Verb::Start => format!("systemctl start {unit}"),
            Verb::Recover => format!("systemctl stop {unit} && {program} server --cluster-reset"),
            Verb::Leave => retire.to_owned(),
            Verb::Join | Verb::Replace => format!("{program} server --server URL --token TOKEN"),
            _ => return None,
        })
    }

    /// Adds the steps that the supervisor's commands leave to the operator, and that runner's own would have made.
    pub fn amend(self, cause: &mut Cause) {
        let Self { program, unit, .. } = self;
        let step = match (cause.code, cause.member) {
            (Code::QuorumLost, _) => message!("before that reset, stop {unit} on all servers; {}", self.describe_reset()),
            (Code::SecondCluster | Code::FormerMember, _) => {
                message!("before such a server joins again, {REJOIN_STEPS}; its writes are only in that directory")
            }
            (Code::VoterStalled, Some(id)) => message!("once the new server votes, run {}", runner!(Remove, id)),
            (Code::CertificateExpired | Code::CertificateExpiresSoon, Some(_)) => {
                cause.next_steps.clear();
                message!(
                    "run `systemctl restart {unit}` on its node: {program} renews certificates near their end when it starts"
                )
            }
            _ => return,
        };
        cause.next_steps.push(step);
    }

    fn describe_reset(self) -> String {
        let Self { program, unit, .. } = self;
        format!(
            "for the reset, take any `server` URL out of /etc/rancher/{program}/config.yaml, and afterwards run `systemctl start {unit}` \
             there; before you start any other server, {REJOIN_STEPS}"
        )
    }

    /// Says how the supervisor does this. `member` is the member's id, or else its name.
    pub(crate) fn refuse(self, action: Action, name: &str, member: &str) -> Failure {
        let Self { program, unit, retire } = self;
        let failure = Failure::bad_input(format!("{program} starts and stops {name} itself, so runner has changed nothing"));
        match action {
            Action::Start => failure.hint(format!("run `systemctl start {unit}`")),
            Action::Recover => failure
                .hint(format!(
                    "only if a majority of the servers has permanently lost its data: stop {unit} on all servers, and on one of them run \
                     `{program} server --cluster-reset`; with --cluster-reset-restore-path=FILE, it restores a snapshot"
                ))
                .hint(self.describe_reset()),
            Action::Leave => failure
                .hint(message!("run {}, which asks the policy and proves the quorum", runner!(Remove, member)))
                .hint(format!("after the removal, run `{retire}` here, and `kubectl delete node NODE` with this node's name")),
        }
    }
}
