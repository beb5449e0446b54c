//! Renders messages, so that a pasted command reaches the same cluster under the same
//! policy, and has the name of a vendor's program.
//!
//! A command that is for another machine gets none of this machine's flags.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use clap::parser::ValueSource;
use runner_config::clusters::ClusterEntry;
use runner_core::Problem;
use runner_core::event::{EventSink, RenderingSink};
use runner_core::message::{Inherits, Message, Place, PrintedCommand, Renderer, Verb};
use runner_core::text::quote_for_shell;
use runner_node::connection::trust::{TEMPORARY_FOLDER_PREFIX, Trust};
use runner_node::member::installer::Installer;
use runner_policy::paths::absolute;
use runner_policy::request::{is_policy, read_policy_variable};
use runner_report::Printer;
use serde_json::Value;

const STORE_FLAGS: [&str; 2] = ["store", "profile"];
const NODE_FLAGS: [&str; 2] = ["state-dir", "profile"];
/// Flags that apply to one invocation only.
const DROPPED_FLAGS: [&str; 17] = [
    "yes",
    "dry-run",
    "for-other-node",
    "after-removal",
    "ignore-newer",
    "ignore-api-endpoint",
    "override-policy",
    "if-present",
    "replace",
    "output",
    "color",
    "verbose",
    "add",
    "lift",
    "go-back",
    "file",
    "filename",
];
/// A shorter value, such as `1h` or `true`, also occurs in other texts.
const MIN_SECRET_BYTES: usize = 8;
/// The key of the flags in a journal's set-up.
const SETUP_KEY: &str = "flags";

/// A flag's long name, and its value if it takes one.
type Flag = (String, Option<String>);

/// What printed commands inherit from this invocation.
#[derive(Clone, Default)]
pub(crate) struct CommandRenderer {
    program: String,
    flags: Vec<Flag>,
    etcdctl_flags: Vec<Flag>,
    /// Texts that must not be shown, each with what stands for it.
    hidden: Vec<(String, String)>,
    /// The flags that each verb takes over.
    accepted: Arc<BTreeMap<Verb, BTreeSet<String>>>,
    /// What sets up the nodes of the cluster. It becomes known only when the cluster is looked for.
    installer: Arc<OnceLock<Installer>>,
}

impl CommandRenderer {
    /// Takes the flags from the command line and from the environment, with absolute paths. Leaves out those that are
    /// kubeadm's: some are secrets, and no other command takes any of them.
    pub(crate) fn new(program: &clap::Command, matches: &clap::ArgMatches, is_kubeadms: fn(&str) -> bool) -> Self {
        let accepted = Verb::ALL.iter().map(|verb| (*verb, list_inherited_flags(program, *verb)));

        let mut flags = Vec::new();
        if let Some((name, matches)) = matches.subcommand()
            && let Some(command) = program.find_subcommand(name)
        {
            let own = command.get_arguments().filter(|argument| !argument.get_long().is_some_and(is_kubeadms));
            flags.extend(own.flat_map(|argument| read_flags(argument, matches)));
            if let Some((inner, matches)) = matches.subcommand()
                && works_on_cluster(&format!("{name} {inner}"))
            {
                let own = command.find_subcommand(inner).into_iter().flat_map(clap::Command::get_arguments);
                flags.extend(own.filter(|it| !it.is_global_set()).flat_map(|argument| read_flags(argument, matches)));
            }
        }
        // clap reads the variable only if the flag is missing.
        if let Some(of_variable) = read_policy_variable().map(|file| flag("policy", &absolute(file).to_string_lossy()))
            && flags.iter().any(|(name, _)| name == "policy")
            && !flags.contains(&of_variable)
        {
            flags.push(of_variable);
        }
        Self {
            program: program.get_name().to_owned(),
            flags,
            etcdctl_flags: Vec::new(),
            hidden: Vec::new(),
            accepted: Arc::new(accepted.collect()),
            installer: Arc::default(),
        }
    }

    /// Returns the renderer of an invocation without flags.
    pub(crate) fn named(program: &str) -> Self {
        Self { program: program.to_owned(), ..Self::default() }
    }

    /// Prints a problem as an error with its hints.
    pub(crate) fn print_error(&self, problem: &Problem, printer: Printer) {
        printer.print_error(&self.render(&problem.message), &self.render_all(&problem.hints));
    }

    /// Prints the commands for this kind of node from now on. The first call counts.
    pub(crate) fn defer_to(&self, installer: Installer) {
        self.installer.get_or_init(|| installer);
    }

    /// Returns what sets up the cluster's nodes, if that is known.
    pub(crate) fn get_installer(&self) -> Option<&Installer> {
        self.installer.get()
    }

    /// Returns the commands with these further flags, each written `--name` or `--name=value`.
    pub(crate) fn with_flags(&self, words: &[String]) -> Self {
        let mut commands = self.clone();
        for word in words.iter().map(|word| word.trim_start_matches('-')) {
            commands
                .flags
                .push(word.split_once('=').map_or_else(|| (word.to_owned(), None), |(name, value)| flag(name, value)));
        }
        commands
    }

    /// Returns the flags for the policy and the state that these words lack, because a variable has given them.
    pub(crate) fn list_untyped(&self, words: &[String]) -> Vec<String> {
        let is_typed = |name: &str| words.iter().any(|word| word.split('=').next() == Some(&format!("--{name}")));
        let wanted = self.flags.iter().filter(|(name, _)| name == "policy" || NODE_FLAGS.contains(&name.as_str()));
        let untyped = wanted.filter(|(name, _)| !is_typed(name));
        untyped.filter_map(|(name, value)| Some(format!("--{name}={}", value.as_ref()?))).collect()
    }

    /// Returns the commands for one cluster of a list.
    pub(crate) fn for_entry(&self, entry: &ClusterEntry) -> Self {
        let mut flags = self.flags.clone();
        if entry.policy.is_some() {
            flags.retain(|flag| flag.0 != "policy" && !is_policy_among_plugins(flag));
        }
        flags.extend(path_flags([
            ("plugins", &entry.policy),
            ("pki-dir", &entry.pki_dir),
            ("cacert", &entry.cacert),
            ("cert", &entry.cert),
            ("key", &entry.key),
            ("password-file", &entry.password_file),
            ("kubeconfig", &entry.kubeconfig),
        ]));
        flags.extend(entry.user.iter().map(|user| flag("user", user)));
        flags.extend(entry.endpoints.iter().map(|url| flag("endpoints", url)));
        Self { flags, installer: Arc::default(), ..self.clone() }
    }

    /// Returns the commands for a run, in which etcdctl gets the run's connection.
    pub(crate) fn for_run(&self, endpoints: &[String], trust: &Trust) -> Self {
        let endpoints = if endpoints.is_empty() { "CLIENT_URL".to_owned() } else { endpoints.join(",") };
        let mut etcdctl_flags = vec![flag("endpoints", &endpoints)];
        etcdctl_flags.extend(path_flags([("cacert", &trust.ca)]));
        // The certificates of a check are gone when it ends.
        match trust.cert.as_ref().is_some_and(|cert| cert.to_string_lossy().contains(TEMPORARY_FOLDER_PREFIX)) {
            true => etcdctl_flags.extend([flag("cert", "CLIENT_CERTIFICATE"), flag("key", "CLIENT_KEY")]),
            false => etcdctl_flags.extend(path_flags([("cert", &trust.cert), ("key", &trust.key)])),
        }
        etcdctl_flags.extend(trust.user.iter().map(|user| flag("user", user.name())));
        // etcdctl refuses a flag whose variable is set.
        etcdctl_flags.retain(|(name, _)| std::env::var_os(format!("ETCDCTL_{}", name.to_uppercase())).is_none());
        Self { etcdctl_flags, ..self.clone() }
    }

    /// Returns the commands for readers outside of this node. They get no value of etcd's flags, and no plugin's settings.
    pub(crate) fn for_outside(&self) -> Self {
        let mut commands = self.clone();
        for (name, given) in commands.flags.iter_mut().filter_map(|(name, given)| Some((name.as_str(), given.as_mut()?))) {
            let placeholder = match (name, given.split_once('=')) {
                ("plugin-settings", Some((plugin, settings))) if !settings.starts_with('@') => format!("{plugin}=JSON"),
                ("etcd-arg", Some((flag, _))) => format!("{flag}=VALUE"),
                ("etcd-arg", None) if !given.starts_with('-') => "VALUE".to_owned(),
                _ => continue,
            };
            // Other messages quote them, too, such as etcd's own.
            let value = given.split_once('=').map_or(given.as_str(), |(_, value)| value);
            commands.hidden.extend(given.contains('=').then(|| (given.clone(), placeholder.clone())));
            commands.hidden.extend((value.len() >= MIN_SECRET_BYTES).then(|| (value.to_owned(), "VALUE".to_owned())));
            *given = placeholder;
        }
        commands
    }

    /// Adds the flags that messages of a resumed run will need to a journal's set-up.
    pub(crate) fn store(&self, setup: &mut Value) {
        setup[SETUP_KEY] = serde_json::json!(self.flags);
    }

    /// Takes the flags that a run began with, except those that were given again. An older journal
    /// has none: a placeholder then keeps a pasted command from running without the run's policy.
    pub(crate) fn restore(&mut self, setup: &Value, has_policy: bool) {
        let placeholder = || Vec::from_iter(has_policy.then(|| flag("plugins", "THE-POLICY-OF-THIS-RUN")));
        let mut stored: Vec<Flag> = serde_json::from_value(setup[SETUP_KEY].clone()).unwrap_or_else(|_| placeholder());
        stored.retain(|(name, _)| self.flags.iter().all(|(given, _)| given != name));
        self.flags.extend(stored);
    }

    /// Returns the supervisor's line of shell for a command that does not work on its nodes.
    fn translate(&self, command: &PrintedCommand) -> Option<String> {
        self.get_installer()?.translate(command)
    }

    fn choose_flags(&self, command: &PrintedCommand) -> String {
        if command.place != Place::Here {
            return String::new();
        }
        if command.verb.inherits() == Inherits::Connection {
            return render(self.etcdctl_flags.iter());
        }
        let Some(accepted) = self.accepted.get(&command.verb) else { return String::new() };
        let is_wanted = |(name, _): &&Flag| accepted.contains(name) && !command.has_flag(name);
        // Without the flag, ETCDCTL_ENDPOINTS would still apply.
        let no_endpoints = flag("endpoints", "");
        let is_replaced = |(name, _): &Flag| name == "endpoints" && !command.inherits_endpoints;
        let flags = self.flags.iter().map(|given| if is_replaced(given) { &no_endpoints } else { given });
        render(flags.filter(is_wanted))
    }

    /// Gives etcdctl's commands in a problem this renderer's connection, which the command's last renderer does not know.
    pub(crate) fn bind(&self, problem: &mut Problem) {
        for command in problem.hints.iter_mut().chain([&mut problem.message]).flat_map(Message::commands_mut) {
            if command.verb.inherits() == Inherits::Connection && command.place == Place::Here {
                command.arguments.extend(self.etcdctl_flags.iter().map(spell_flag));
            }
        }
    }

    /// Returns each command that a message and its hints suggest, as its program and its arguments.
    pub(crate) fn list_suggested(&self, message: &Message, hints: &[Message]) -> Vec<Vec<String>> {
        let commands = [message].into_iter().chain(hints).flat_map(Message::commands);
        let mut suggested = Vec::new();
        for command in commands.filter(|command| command.place != Place::Nowhere) {
            let lines = match self.translate(command) {
                Some(line) => line.split(" && ").map(str::to_owned).collect(),
                None => vec![self.spell(command).trim_matches('`').to_owned()],
            };
            for arguments in lines.iter().filter_map(|line| shell_words::split(line).ok()) {
                if !suggested.contains(&arguments) {
                    suggested.push(arguments);
                }
            }
        }
        suggested
    }

    /// Puts this renderer in front of a reader of events.
    pub(crate) fn before(&self, reader: Arc<dyn EventSink>) -> Arc<dyn EventSink<Message>> {
        Arc::new(RenderingSink::new(Arc::new(self.clone()), reader))
    }
}

impl Renderer for CommandRenderer {
    fn spell(&self, command: &PrintedCommand) -> String {
        if let Some(line) = self.translate(command) {
            return format!("`{line}`");
        }
        let adapted = self.get_installer().and_then(|installer| installer.adapt(command));
        let command = adapted.as_ref().unwrap_or(command);
        command.spell(&self.program, &self.choose_flags(command))
    }

    fn conceal(&self, text: String) -> String {
        self.hidden.iter().fold(text, |text, (hidden, placeholder)| text.replace(hidden, placeholder))
    }
}

/// Returns the long names of the flags that a command with this verb takes over from the invocation.
fn list_inherited_flags(program: &clap::Command, verb: Verb) -> BTreeSet<String> {
    let names: Vec<&str> = match verb.inherits() {
        Inherits::Everything => {
            let command = verb.words().split(' ').try_fold(program, |parent, name| parent.find_subcommand(name));
            let arguments = command.into_iter().chain([program]).flat_map(clap::Command::get_arguments);
            arguments.filter_map(clap::Arg::get_long).collect()
        }
        Inherits::NodeState => NODE_FLAGS.to_vec(),
        Inherits::PluginStore => STORE_FLAGS.to_vec(),
        Inherits::Connection | Inherits::Nothing => Vec::new(),
    };
    names.into_iter().map(str::to_owned).collect()
}

/// Whether the subcommand with these words has the flags that lead to a cluster.
fn works_on_cluster(words: &str) -> bool {
    Verb::ALL.iter().any(|verb| verb.words() == words && verb.inherits() == Inherits::Everything)
}

fn flag(name: &str, value: &str) -> Flag {
    (name.to_owned(), Some(value.to_owned()))
}

fn is_policy_among_plugins((name, value): &Flag) -> bool {
    name == "plugins" && value.as_ref().is_some_and(|path| is_policy(Path::new(path)))
}

fn path_flags<const N: usize>(paths: [(&str, &Option<PathBuf>); N]) -> Vec<Flag> {
    paths.into_iter().filter_map(|(name, path)| Some(flag(name, &absolute(path.clone()?).to_string_lossy()))).collect()
}

/// Returns one flag for each value that the operator gave this argument.
fn read_flags(argument: &clap::Arg, matches: &clap::ArgMatches) -> Vec<Flag> {
    let id = argument.get_id().as_str();
    let Some(name) = argument.get_long().filter(|name| !DROPPED_FLAGS.contains(name)) else { return Vec::new() };
    let Ok(Some(values)) = matches.try_get_raw(id) else { return Vec::new() };
    if matches.value_source(id) == Some(ValueSource::DefaultValue) {
        return Vec::new();
    }
    if !argument.get_action().takes_values() {
        return vec![(name.to_owned(), None)];
    }

    let is_path = matches.try_get_many::<PathBuf>(id).is_ok();
    // A bare name that is no file here may be a program's, which is looked up elsewhere.
    let resolve = |path: &Path| match is_path && (name.ends_with("-dir") || path.exists() || path.components().count() > 1) {
        true => absolute(path.to_owned()),
        false => path.to_owned(),
    };
    let values: Vec<String> = values.map(|value| resolve(Path::new(value)).to_string_lossy().into_owned()).collect();
    match name {
        "endpoints" => vec![flag(name, &values.join(","))],
        _ => values.iter().map(|value| flag(name, value)).collect(),
    }
}

/// Writes the policy first, so that a command which is cut short still has it.
fn render<'a>(flags: impl Iterator<Item = &'a Flag>) -> String {
    let mut flags: Vec<&Flag> = flags.collect();
    flags.sort_by_key(|(name, _)| !["plugins", "policy", "profile"].contains(&name.as_str()));
    flags.into_iter().map(|flag| format!(" {}", spell_flag(flag))).collect()
}

fn spell_flag((name, value): &Flag) -> String {
    match value {
        Some(value) => format!("--{name}={}", quote_for_shell(value)),
        None => format!("--{name}"),
    }
}

#[cfg(test)]
mod tests;
