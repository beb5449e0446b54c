//! The program that sets up a cluster's nodes decides which command adds a node. Messages name runner's plain command, and this
//! module spells that command for the kind of node.

use runner_core::diagnosis::Cause;
use runner_core::printed_command::{PrintedCommand, Program, list_commands};
use runner_core::runner;
use runner_core::text::quote_for_shell;
use runner_policy::defaults::Defaults;

use super::NodeMember;
use super::supervisor::Supervisor;
use crate::member::launcher::ChosenLauncher;

/// With the plain path of admin.conf, kubeadm 1.37 asks the address of the node's default route, where no API server may listen.
const JOIN_LINE_STEP: &str = "JOIN_ARGUMENTS are the words after `kubeadm join` in the line that a working node prints for \
    `kubeadm token create --print-join-command --certificate-key $(kubeadm init phase upload-certs --upload-certs \
    --kubeconfig /etc/kubernetes/./admin.conf | tail -n 1)`";

const RESET_STEP: &str = "after this node has left, and before it joins again, it needs `kubeadm reset`";

/// What sets up the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Installer {
    /// k3s or RKE2.
    Supervisor(Supervisor),
    /// kubeadm, whose nodes need more than an etcd.
    Kubeadm,
    /// runner, with the flags that start another member like this node's. Each flag begins with a space.
    Runner(String),
}

impl Installer {
    /// Returns what the files of this node show, without looking for its member.
    pub fn detect(defaults: &Defaults) -> Option<Self> {
        if let Some((supervisor, _)) = Supervisor::find_all(&defaults.data_dir).pop() {
            return Some(Self::Supervisor(supervisor));
        }
        is_kubeadm_node(defaults).then_some(Self::Kubeadm)
    }

    /// Returns what has set up this member's node.
    pub fn of(member: &NodeMember, defaults: &Defaults) -> Self {
        match member.supervisor() {
            Some(supervisor) => Self::Supervisor(supervisor),
            None if is_kubeadm_node(defaults) => Self::Kubeadm,
            None => Self::Runner(list_join_flags(&member.config.launcher, &member.plan.peer_urls, &member.plan.client_urls)),
        }
    }

    /// Returns the supervisor's line of shell for a command that does not work on its nodes.
    pub fn translate(&self, command: &PrintedCommand) -> Option<String> {
        let Self::Supervisor(supervisor) = self else { return None };
        supervisor.translate(command.words.split(' ').next().unwrap_or_default())
    }

    /// Returns the command that adds a node of this kind, if `command` would start only an etcd, or would start it in another way.
    pub fn adapt(&self, command: &PrintedCommand) -> Option<PrintedCommand> {
        if command.program != Program::Runner || !command.is_suggested || command.words.contains(" --launcher") {
            return None;
        }
        let words: Vec<_> = command.words.split(' ').collect();
        let adapted = match (self, words.as_slice()) {
            (Self::Kubeadm, ["replace", member, ..]) => runner!("kubeadm-join JOIN_ARGUMENTS --replace {member}"),
            (Self::Kubeadm, ["join", ..]) if command.is_elsewhere => runner!("kubeadm-join JOIN_ARGUMENTS"),
            (Self::Runner(flags), ["replace" | "join", ..]) if command.is_elsewhere => {
                PrintedCommand::new(Program::Runner, format!("{}{flags}", command.words))
            }
            _ => return None,
        };
        Some(adapted.elsewhere())
    }

    /// Adds the steps that the commands of this kind of node leave to the operator.
    pub fn amend(&self, cause: &mut Cause) {
        let commands: Vec<_> = cause.next_steps.iter().flat_map(|step| list_commands(step)).collect();
        match self {
            Self::Supervisor(supervisor) => supervisor.amend(cause),
            Self::Kubeadm if commands.iter().any(|command| self.adapt(command).is_some()) => {
                if commands.iter().any(|command| command.words == "leave") {
                    cause.next_steps.push(RESET_STEP.to_owned());
                }
                cause.next_steps.push(JOIN_LINE_STEP.to_owned());
            }
            Self::Kubeadm | Self::Runner(_) => {}
        }
    }
}

pub(crate) fn is_kubeadm_node(defaults: &Defaults) -> bool {
    defaults.kubeconfig.with_file_name("manifests").join("kube-apiserver.yaml").exists()
}

/// Returns the flags with which another node's member is started like this one, each after a space.
pub fn list_join_flags(launcher: &ChosenLauncher, peer_urls: &[String], client_urls: &[String]) -> String {
    let launcher = match launcher {
        ChosenLauncher::StaticPod(pod) if pod.image.is_empty() => "static-pod".to_owned(),
        ChosenLauncher::StaticPod(pod) => format!("static-pod --image {}", quote_for_shell(&pod.image)),
        ChosenLauncher::Systemd(_) | ChosenLauncher::ForeignUnit(_) => "systemd".to_owned(),
        ChosenLauncher::External(_) => "external".to_owned(),
        ChosenLauncher::Process(_) => "process".to_owned(),
    };
    format!(" --launcher {launcher}{}", choose_insecure_flag(peer_urls, client_urls))
}

fn choose_insecure_flag(peer_urls: &[String], client_urls: &[String]) -> &'static str {
    let is_plain = |urls: &[String]| !urls.is_empty() && urls.iter().all(|url| url.starts_with("http://"));
    match (is_plain(peer_urls), is_plain(client_urls)) {
        (true, true) => " --insecure",
        (true, false) => " --insecure=peers",
        (false, true) => " --insecure=clients",
        (false, false) => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_urls_are_no_reason_to_turn_tls_off() {
        let plain = ["http://10.0.0.1:2380".to_owned()];
        assert_eq!(choose_insecure_flag(&[], &[]), "");
        assert_eq!(choose_insecure_flag(&plain, &[]), " --insecure=peers");
    }

    #[test]
    fn a_node_is_added_with_the_command_of_its_kind() {
        let replace = runner!("replace cp-2 --endpoints=URL").elsewhere();
        let systemd = Installer::Runner(" --launcher systemd".to_owned());
        for (installer, command, expected) in [
            (&Installer::Kubeadm, replace.clone(), Some("kubeadm-join JOIN_ARGUMENTS --replace cp-2")),
            (&Installer::Kubeadm, runner!("replace cp-2"), Some("kubeadm-join JOIN_ARGUMENTS --replace cp-2")),
            (&Installer::Kubeadm, runner!("join").elsewhere(), Some("kubeadm-join JOIN_ARGUMENTS")),
            (&Installer::Kubeadm, runner!("join").mentioned(), None),
            (&systemd, replace, Some("replace cp-2 --endpoints=URL --launcher systemd")),
            (&systemd, runner!("replace cp-2"), None),
            (&systemd, runner!("start").elsewhere(), None),
        ] {
            assert_eq!(installer.adapt(&command).map(|adapted| adapted.words).as_deref(), expected, "{command:?}");
        }
    }
}
