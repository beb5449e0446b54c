//! The program that sets up a cluster's nodes decides which command adds a node. Messages name runner's plain command, and this
//! module spells that command for the kind of node.

use runner_core::diagnosis::Cause;
use runner_core::message::{Message, Place, PrintedCommand, Verb};
use runner_core::runner;
use runner_core::terms::LauncherKind;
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
    /// runner, with the flags that start another member like this node's.
    Runner(Vec<String>),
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
        supervisor.translate(command.verb)
    }

    /// Returns the command that adds a node of this kind, if `command` would start only an etcd, or would start it in another way.
    pub fn adapt(&self, command: &PrintedCommand) -> Option<PrintedCommand> {
        if command.place == Place::Nowhere || command.has_flag("launcher") {
            return None;
        }
        let kubeadm_join = runner!(KubeadmJoin, "JOIN_ARGUMENTS").on_new_node();
        match (self, command.verb, command.place) {
            (Self::Kubeadm, Verb::Replace, _) => {
                Some(kubeadm_join.with_arguments(["--replace", command.arguments.first()?]))
            }
            (Self::Kubeadm, Verb::Join, Place::NewNode) => Some(kubeadm_join),
            (Self::Runner(flags), Verb::Replace | Verb::Join, Place::NewNode) => {
                Some(PrintedCommand::new(command.verb, command.arguments.clone()).with_arguments(flags).on_new_node())
            }
            _ => None,
        }
    }

    /// Adds the steps that the commands of this kind of node leave to the operator.
    pub fn amend(&self, cause: &mut Cause) {
        let commands: Vec<_> = cause.next_steps.iter().flat_map(Message::commands).cloned().collect();
        match self {
            Self::Supervisor(supervisor) => supervisor.amend(cause),
            Self::Kubeadm if commands.iter().any(|command| self.adapt(command).is_some()) => {
                if commands.iter().any(|command| command.verb == Verb::Leave && command.arguments.is_empty()) {
                    cause.next_steps.push(RESET_STEP.into());
                }
                cause.next_steps.push(JOIN_LINE_STEP.into());
            }
            Self::Kubeadm | Self::Runner(_) => {}
        }
    }
}

pub(crate) fn is_kubeadm_node(defaults: &Defaults) -> bool {
    defaults.kubeconfig.with_file_name("manifests").join("kube-apiserver.yaml").exists()
}

/// Returns the arguments with which another node's member is started like this one.
pub fn list_join_flags(launcher: &ChosenLauncher, peer_urls: &[String], client_urls: &[String]) -> Vec<String> {
    let kind = match launcher {
        ChosenLauncher::StaticPod(_) => LauncherKind::StaticPod,
        ChosenLauncher::Systemd(_) | ChosenLauncher::ForeignUnit(_) => LauncherKind::Systemd,
        ChosenLauncher::External(_) => LauncherKind::External,
        ChosenLauncher::Process(_) => LauncherKind::Process,
    };
    let mut flags = vec!["--launcher".to_owned(), kind.name().to_owned()];
    if let ChosenLauncher::StaticPod(pod) = launcher
        && !pod.image.is_empty()
    {
        flags.extend(["--image".to_owned(), quote_for_shell(&pod.image)]);
    }
    flags.extend(choose_insecure_flag(peer_urls, client_urls).map(str::to_owned));
    flags
}

fn choose_insecure_flag(peer_urls: &[String], client_urls: &[String]) -> Option<&'static str> {
    let is_plain = |urls: &[String]| !urls.is_empty() && urls.iter().all(|url| url.starts_with("http://"));
    match (is_plain(peer_urls), is_plain(client_urls)) {
        (true, true) => Some("--insecure"),
        (true, false) => Some("--insecure=peers"),
        (false, true) => Some("--insecure=clients"),
        (false, false) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_urls_are_no_reason_to_turn_tls_off() {
        let plain = ["http://10.0.0.1:2380".to_owned()];
        assert_eq!(choose_insecure_flag(&[], &[]), None);
        assert_eq!(choose_insecure_flag(&plain, &[]), Some("--insecure=peers"));
    }

    #[test]
    fn a_node_is_added_with_the_command_of_its_kind() {
        let replace = runner!(Replace, "cp-2", "--endpoints=URL").on_new_node();
        let systemd = Installer::Runner(vec!["--launcher".to_owned(), "systemd".to_owned()]);
        for (installer, command, expected) in [
            (&Installer::Kubeadm, replace.clone(), Some("kubeadm-join JOIN_ARGUMENTS --replace cp-2")),
            (&Installer::Kubeadm, runner!(Replace, "cp-2"), Some("kubeadm-join JOIN_ARGUMENTS --replace cp-2")),
            (&Installer::Kubeadm, runner!(Join).on_new_node(), Some("kubeadm-join JOIN_ARGUMENTS")),
            (&Installer::Kubeadm, runner!(Join).mentioned(), None),
            (&systemd, replace, Some("replace cp-2 --endpoints=URL --launcher systemd")),
            (&systemd, runner!(Replace, "cp-2"), None),
            (&systemd, runner!(Start).elsewhere(), None),
        ] {
            let adapted = installer.adapt(&command).map(|adapted| adapted.bare().spell("runner", ""));
            assert_eq!(adapted, expected.map(|words| format!("runner {words}")), "{command:?}");
        }
    }
}
