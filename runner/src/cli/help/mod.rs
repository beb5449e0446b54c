//! Shows the active profile's defaults in `--help`, in place of the built-in ones that the flags' texts contain.

use std::path::Path;
use std::time::Duration;

use clap::Command;
use clap::builder::StyledStr;
use humantime::format_duration;
use runner_core::terms::LauncherKind;
use runner_policy::defaults::Defaults;

pub(crate) mod habits;
pub(crate) mod long_help;
pub(crate) mod program_name;
pub(crate) mod short_help;

/// The command that starts etcd as a static pod by default, whatever a profile says.
const KUBEADM_JOIN: &str = "kubeadm-join";

/// Returns the command with these defaults in its help, in place of the built-in ones.
pub(crate) fn with_defaults(command: Command, defaults: &Defaults) -> Command {
    let built_in = Defaults::built_in();
    let everywhere = changed(&built_in, defaults);
    let mut with_pod = built_in.clone();
    with_pod.launcher = Some(LauncherKind::StaticPod);
    let pod: Vec<_> = changed(&built_in, &with_pod);
    let others: Vec<_> = everywhere.iter().filter(|(flag, ..)| *flag != "launcher").cloned().collect();
    command.mut_subcommands(move |inner| match inner.get_name() == KUBEADM_JOIN {
        true => say(say(inner, &others), &pod),
        false => say(inner, &everywhere),
    })
}

/// A flag, the default that its help shows, and the default to show instead.
type ShownDefault = (&'static str, String, String);

fn changed(from: &Defaults, to: &Defaults) -> Vec<ShownDefault> {
    let both = texts(from).into_iter().zip(texts(to));
    both.filter(|(a, b)| a != b).map(|((flag, before), (_, after))| (flag, before, after)).collect()
}

fn say(command: Command, changes: &[ShownDefault]) -> Command {
    let changes = changes.to_vec();
    let inner = changes.clone();
    let own = command.mut_args(move |arg| {
        let change = changes.iter().find(|(flag, ..)| arg.get_long() == Some(flag));
        let help = arg.get_help().map(ToString::to_string);
        match (change, help) {
            (Some((_, before, after)), Some(help)) => {
                arg.help(StyledStr::from(help.replace(&bracketed(before), &bracketed(after))))
            }
            _ => arg,
        }
    });
    own.mut_subcommands(move |command| say(command, &inner))
}

fn bracketed(text: &str) -> String {
    format!("[default: {text}]")
}

/// Returns every flag whose default a profile can change, with the default as its help shows it.
fn texts(d: &Defaults) -> Vec<(&'static str, String)> {
    let path = |path: &Path| path.display().to_string();
    let time = |time: Duration| format_duration(time).to_string();
    let named = |value: Option<&Path>, usual: &str| value.map_or_else(|| usual.to_owned(), path);
    let kubelets = "what the kubelet's configuration says, or /etc/kubernetes/manifests";
    let of_user = "/var/lib/runner, or ~/.local/state/runner if not root";
    let plugins_of_user = "/var/lib/runner/plugins, or ~/.local/share/runner/plugins if not root";
    vec![
        ("policy", format!("{}, if it exists", named(d.standing_policies.first().map(|file| &**file), "none"))),
        ("pki-dir", path(&d.pki_dir)),
        ("data-dir", path(&d.data_dir)),
        ("etcd", if d.etcd == Path::new("etcd") { "the one on the PATH".to_owned() } else { path(&d.etcd) }),
        ("peer-port", d.peer_port.to_string()),
        ("client-port", d.client_port.to_string()),
        ("metrics-url", d.metrics_url.clone()),
        ("launcher", d.describe_launcher().to_owned()),
        ("manifests-dir", named(d.manifests_dir.as_deref(), kubelets)),
        ("kubelet-config", path(&d.kubelet_config)),
        ("unit-name", d.unit_name.clone()),
        ("unit-dir", path(&d.unit_dir)),
        ("state-dir", named(d.state_dir.as_deref(), of_user)),
        ("store", named(d.plugin_store.as_deref(), plugins_of_user)),
        ("kubeconfig", format!("those in KUBECONFIG, else {}, else this pod's service account", d.kubeconfig.display())),
        ("max-lag", d.gate.max_lag.to_string()),
        ("stability", time(d.gate.stability)),
        ("lock-timeout", time(d.timeouts.lock)),
        ("stale-learner", d.stale_learner.to_string()),
        ("silent-learner", d.silent_learner.to_string()),
        ("learner-timeout", time(d.timeouts.learner_slot)),
        ("start-timeout", format!("{}, or {} with --launcher external", time(d.timeouts.start), time(d.start_elsewhere))),
        ("stall-timeout", time(d.timeouts.stall)),
        ("approval-timeout", time(d.timeouts.approval)),
    ]
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    fn help(command: &Command, of: &str, flag: &str) -> String {
        let inner = command.find_subcommand(of).unwrap();
        let arg = inner.get_arguments().find(|arg| arg.get_long() == Some(flag));
        arg.and_then(|arg| arg.get_help()).map(ToString::to_string).unwrap_or_default()
    }

    /// If a flag's text had other words, its help would silently keep the built-in default.
    #[test]
    fn every_flag_says_its_built_in_default_in_these_words() {
        let command = Cli::command();
        for (flag, text) in texts(&Defaults::built_in()) {
            let said = help(&command, "join", flag);
            assert!(said.contains(&bracketed(&text)), "--{flag}: {said}");
        }
    }

    #[test]
    fn the_help_says_what_a_profile_says() {
        let defaults = Defaults {
            peer_port: 12380,
            launcher: Some(LauncherKind::Systemd),
            unit_dir: "/run/units".into(),
            standing_policies: vec!["/etc/acme/policy.yaml".into()],
            ..Defaults::built_in()
        };
        let command = with_defaults(Cli::command(), &defaults);
        assert!(help(&command, "join", "peer-port").ends_with("[default: 12380]"));
        assert!(help(&command, "join", "policy").ends_with("[default: /etc/acme/policy.yaml, if it exists]"));
        assert!(help(&command, "init", "peer-port").ends_with("[default: 12380]"));
        assert!(help(&command, "join", "client-port").ends_with("[default: 2379]"));
        assert!(help(&command, "join", "launcher").ends_with("[default: systemd]"));
        assert!(help(&command, "join", "unit-dir").ends_with("[default: /run/units]"));
        assert!(help(&command, KUBEADM_JOIN, "peer-port").ends_with("[default: 12380]"));
    }

    #[test]
    fn kubeadm_s_way_is_a_static_pod() {
        let command = with_defaults(Cli::command(), &Defaults::built_in());
        assert!(help(&command, KUBEADM_JOIN, "launcher").ends_with("[default: static-pod]"));
        assert!(help(&command, "join", "launcher").ends_with("[default: static-pod on a kubeadm node, else systemd]"));
    }
}
