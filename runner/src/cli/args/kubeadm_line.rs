//! The arguments of `kubeadm join` itself, which `runner kubeadm-join` passes on.
//!
//! `--config`, `--node-name`, `--patches` and `--dry-run` are runner's flags too, and are not here.

use std::ffi::OsString;
use std::fmt;
use std::net::IpAddr;

use clap::{Arg, ArgAction, ArgMatches, Command};
use runner_config::kubeadm::Discovery;
use runner_core::Failure;
use runner_kubeadm::driver::JoinSecrets;
use runner_node::request::join::JoinRequest;

const HELP_HEADING: &str = "Arguments of `kubeadm join`";
const ENDPOINT_ID: &str = "api-server";
const ADDRESS_FLAG: &str = "apiserver-advertise-address";
const SKIP_FLAG: &str = "skip-phases";
const LINE_HINT: &str = "use the line for control-plane nodes that `kubeadm init --upload-certs` has printed, \
     or --config with a JoinConfiguration that has a section `controlPlane`";

/// What a flag takes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Switch,
    Token,
    Key,
    /// A value that is no secret, with its name in the help.
    Value(&'static str),
}

/// A flag's name, kind and help. One without a help is hidden.
type Flag = (&'static str, Kind, &'static str);

/// The flags that kubeadm refuses together with `--config`.
const CONFIGURATION_FLAGS: [Flag; 10] = [
    ("control-plane", Kind::Switch, "Join as a control-plane node; needed without --config"),
    ("token", Kind::Token, "The bootstrap token, for discovery and for the kubelet"),
    ("discovery-token-ca-cert-hash", Kind::Value("HASH"), "The hash of the cluster CA's public key"),
    ("certificate-key", Kind::Key, "The key of the certificates that kubeadm has uploaded"),
    (ADDRESS_FLAG, Kind::Value("IP"), "The address of this node's API server and member [default: the default route's]"),
    ("apiserver-bind-port", Kind::Value("PORT"), "The port of this node's API server"),
    ("discovery-file", Kind::Value("FILE"), "A kubeconfig's path or URL, instead of the API server and a token"),
    ("discovery-token", Kind::Token, "The bootstrap token for discovery only"),
    ("discovery-token-unsafe-skip-ca-verification", Kind::Switch, "Trust the API server without a hash"),
    ("tls-bootstrap-token", Kind::Token, "The bootstrap token for the kubelet only"),
];

const OTHER_FLAGS: [Flag; 12] = [
    ("cri-socket", Kind::Value("URL"), "The container runtime's socket"),
    ("ignore-preflight-errors", Kind::Value("CHECKS"), "kubeadm's checks that only warn"),
    (SKIP_FLAG, Kind::Value("PHASES"), "Phases that kubeadm skips, besides those about etcd"),
    ("v", Kind::Value("LEVEL"), "How much kubeadm logs"),
    ("vmodule", Kind::Value("LEVELS"), ""),
    ("add-dir-header", Kind::Switch, ""),
    ("log-file", Kind::Value("FILE"), ""),
    ("log-file-max-size", Kind::Value("SIZE"), ""),
    ("one-output", Kind::Switch, ""),
    ("skip-headers", Kind::Switch, ""),
    ("skip-log-headers", Kind::Switch, ""),
    ("rootfs", Kind::Value("DIR"), ""),
];

/// The given arguments of `kubeadm join`. They are checked here and not by clap, whose errors would
/// quote a secret.
#[derive(Default)]
pub(crate) struct JoinLine {
    /// The words that are no flags: the API server, and nothing else in a valid line.
    operands: Vec<String>,
    flags: Vec<(&'static str, Kind, String)>,
}

/// Whether this long name is one of kubeadm's flags.
pub(crate) fn is_kubeadm_flag(name: &str) -> bool {
    all_flags().any(|(known, ..)| known == name)
}

/// Rewrites kubeadm's `-v=5`, `-v5` and `-v 5` in a `kubeadm-join` command to use `--v`, because
/// runner's own `-v` takes no value.
pub(crate) fn respell_verbosity(words: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut words: Vec<OsString> = words.into_iter().collect();
    let is_level = |text: &str| text.parse::<u32>().is_ok();
    let start = words.iter().position(|word| word == "kubeadm-join").unwrap_or(words.len());
    for at in start..words.len() {
        let Some(rest) = words[at].to_str().and_then(|word| word.strip_prefix("-v")) else { continue };
        let level = rest.trim_start_matches('=');
        if is_level(level) {
            words[at] = format!("--v={level}").into();
        } else if rest.is_empty() && words.get(at + 1).and_then(|next| next.to_str()).is_some_and(is_level) {
            words[at] = "--v".into();
        }
    }
    words
}

fn all_flags() -> impl Iterator<Item = Flag> {
    CONFIGURATION_FLAGS.into_iter().chain(OTHER_FLAGS)
}

impl JoinLine {
    /// Returns the tokens and the key. Refuses malformed ones.
    pub(crate) fn read_secrets(&self) -> Result<JoinSecrets, Failure> {
        let mut secrets = JoinSecrets::default();
        // For kubeadm, an empty value is the same as none.
        for (name, kind, value) in self.flags.iter().filter(|(.., value)| !value.is_empty()) {
            match kind {
                Kind::Token => secrets.take_token(name, value)?,
                Kind::Key => secrets.take_key(name, value)?,
                Kind::Switch | Kind::Value(_) => {}
            }
        }
        Ok(secrets)
    }

    /// Refuses a line that cannot join a control-plane node.
    pub(crate) fn check(&self, has_config: bool) -> Result<(), Failure> {
        let has_port = |word: &String| word.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        if self.operands.len() > 1 || !self.operands.iter().all(has_port) {
            return Err(Failure::bad_input("an argument is neither a flag nor the API server's HOST:PORT")
                .hint("it is not shown, as it may be a secret: look for a missing flag or port, or a stray backslash"));
        }
        if self.last_value("rootfs").is_some() {
            return Err(Failure::bad_input("--rootfs is not supported: runner would not find kubeadm's files")
                .hint("run the whole command in that directory with chroot"));
        }
        if has_config {
            return match CONFIGURATION_FLAGS.iter().find(|(name, ..)| self.values(name).next().is_some()) {
                Some((name, ..)) => {
                    Err(Failure::bad_input(format!("kubeadm does not take --{name} together with --config"))
                        .hint("put the setting into the JoinConfiguration, or omit --config"))
                }
                None => Ok(()),
            };
        }

        if self.last_value("discovery-file").is_none() {
            let has_token = self.last_value("token").or_else(|| self.last_value("discovery-token")).is_some();
            let has_trust = self.last_value("discovery-token-ca-cert-hash").is_some()
                || self.is_on("discovery-token-unsafe-skip-ca-verification");
            let needed = [
                (!self.operands.is_empty(), "the API server's HOST:PORT or --config"),
                (has_token, "--token"),
                (has_trust, "--discovery-token-ca-cert-hash"),
            ];
            if let Some((_, what)) = needed.iter().find(|(is_given, _)| !is_given) {
                return Err(Failure::bad_input(format!("{what} is missing")).hint(LINE_HINT));
            }
        }
        if !self.is_on("control-plane") {
            return Err(Failure::bad_input("without --control-plane this line is for a worker, which has no etcd member")
                .hint("join a worker with `kubeadm join` itself")
                .hint("for a control-plane node, add --control-plane and --certificate-key"));
        }
        Ok(())
    }

    /// Gives the member the name and the address that kubeadm gets. Returns the flags that say the
    /// same to `runner join`.
    pub(crate) fn apply_to(&self, join: &mut JoinRequest) -> Result<Vec<String>, Failure> {
        let mut implied = Vec::new();
        if !join.kubeadm.is_given() {
            join.kubeadm.kubeadm_defaults = true;
            implied.push("--kubeadm-defaults".to_owned());
        }
        if let Some(node) = &mut join.cluster.kubernetes.node_name {
            *node = node.trim().to_lowercase();
            if join.member.name.is_none() {
                join.member.name = Some(node.clone());
                implied.push(format!("--name={node}"));
            }
        }
        if let Some(text) = self.last_value(ADDRESS_FLAG) {
            let ip: IpAddr = text.parse().map_err(|_| {
                Failure::bad_input(format!("--{ADDRESS_FLAG}: {text:?} is not an IP address"))
                    .hint("write an address such as 10.0.0.1 or fd00::1")
            })?;
            if join.member.advertise_address.is_none() {
                join.member.advertise_address = Some(ip);
                implied.extend((!ip.is_unspecified()).then(|| format!("--advertise-address={ip}")));
            }
        }
        Ok(implied)
    }

    /// Returns the arguments of each of kubeadm's parts, without `--skip-phases`.
    pub(crate) fn to_kubeadm_arguments(&self, join: &JoinRequest) -> Vec<String> {
        let mut words = self.operands.clone();
        words.extend(self.flags.iter().filter(|(name, ..)| *name != SKIP_FLAG).map(|(name, kind, value)| match kind {
            Kind::Switch if value == "true" => format!("--{name}"),
            _ => format!("--{name}={value}"),
        }));

        let mut node = join.cluster.kubernetes.node_name.as_ref();
        if let Some(file) = &join.kubeadm.config {
            words.push(format!("--config={}", file.display()));
        } else {
            // kubeadm creates the member's certificates for this name and this address.
            node = node.or(join.member.name.as_ref());
            let address = join.member.advertise_address.filter(|_| self.last_value(ADDRESS_FLAG).is_none());
            words.extend(address.map(|ip| format!("--{ADDRESS_FLAG}={ip}")));
        }
        words.extend(node.map(|name| format!("--node-name={name}")));
        words.extend(join.kubeadm.patches.iter().map(|folder| format!("--patches={}", folder.display())));
        words
    }

    pub(crate) fn read_discovery(&self) -> Discovery {
        let hashes = self.values("discovery-token-ca-cert-hash").flat_map(|list| list.split(','));
        Discovery {
            endpoint: self.operands.first().cloned(),
            ca_hashes: hashes.filter(|hash| !hash.is_empty()).map(str::to_owned).collect(),
            kubeconfig: self.last_value("discovery-file").map(str::to_owned),
        }
    }

    pub(crate) fn read_api_port(&self) -> Option<u16> {
        self.last_value("apiserver-bind-port")?.parse().ok()
    }

    /// Returns the phases of `--skip-phases`, or `None` if it names none.
    pub(crate) fn skipped_phases(&self) -> Option<Vec<String>> {
        let phases = self.values(SKIP_FLAG).flat_map(|list| list.split(',')).filter(|phase| !phase.is_empty());
        Some(phases.map(str::to_owned).collect::<Vec<_>>()).filter(|phases| !phases.is_empty())
    }

    /// Returns the words of a command line without kubeadm's.
    pub(crate) fn remove_from(&self, words: Vec<String>) -> Vec<String> {
        let mut others = Vec::new();
        let mut words = words.into_iter();
        while let Some(word) = words.next() {
            let name = word.strip_prefix("--").and_then(|flag| flag.split('=').next());
            match all_flags().find(|(known, ..)| Some(*known) == name) {
                Some((_, kind, _)) if kind != Kind::Switch && !word.contains('=') => drop(words.next()),
                None if !self.operands.contains(&word) => others.push(word),
                _ => {}
            }
        }
        others
    }

    fn values(&self, flag: &'static str) -> impl DoubleEndedIterator<Item = &str> {
        self.flags.iter().filter(move |(name, ..)| *name == flag).map(|(.., value)| value.as_str())
    }

    fn last_value(&self, flag: &'static str) -> Option<&str> {
        self.values(flag).next_back().filter(|value| !value.is_empty())
    }

    fn is_on(&self, flag: &'static str) -> bool {
        // The spellings that Go accepts.
        matches!(self.last_value(flag), Some("1" | "t" | "T" | "true" | "True" | "TRUE"))
    }
}

impl fmt::Debug for JoinLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.flags.iter().map(|(name, ..)| name)).finish()
    }
}

impl clap::FromArgMatches for JoinLine {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let values = |id: &'static str| matches.get_many::<String>(id).into_iter().flatten().cloned();
        let flags = all_flags().flat_map(|(name, kind, _)| values(name).map(move |value| (name, kind, value)));
        Ok(Self { operands: values(ENDPOINT_ID).collect(), flags: flags.collect() })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl clap::Args for JoinLine {
    fn augment_args(command: Command) -> Command {
        let argument = |id: &'static str| Arg::new(id).action(ArgAction::Append).help_heading(HELP_HEADING);
        let flags = all_flags().map(|(name, kind, help)| {
            let flag = argument(name).long(name).help(help).hide(help.is_empty());
            match kind {
                Kind::Switch => flag.value_name("BOOL").num_args(0..=1).require_equals(true).default_missing_value("true"),
                Kind::Token => flag.value_name("TOKEN"),
                Kind::Key => flag.value_name("KEY"),
                Kind::Value(value_name) => flag.value_name(value_name),
            }
        });
        command.arg(argument(ENDPOINT_ID).value_name("HOST:PORT").help("The cluster's API server")).args(flags)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}
