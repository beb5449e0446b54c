//! A command that a message tells the operator to run.

use super::{Program, Verb};

/// Makes a command of runner from a [`Verb`] and its arguments. Each argument is one word, and is quoted for a shell already.
#[macro_export]
macro_rules! runner {
    ($verb:ident $(, $argument:expr)* $(,)?) => {
        $crate::message::PrintedCommand::new($crate::message::Verb::$verb, vec![$($argument.to_string()),*])
    };
}

/// Does the same for a command of etcdctl.
#[macro_export]
macro_rules! etcdctl {
    ($($words:tt)+) => {
        $crate::runner!($($words)+)
    };
}

/// A command for the operator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PrintedCommand {
    /// What it does.
    pub verb: Verb,
    /// The words after the verb, each quoted for a shell.
    pub arguments: Vec<String>,
    /// Where the operator runs it.
    pub place: Place,
    /// Whether the command gets the `--endpoints` of this invocation.
    pub inherits_endpoints: bool,
    has_backquotes: bool,
}

/// Where a command is run. Only a command for this machine gets this invocation's flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// On this machine.
    Here,
    /// On a member's node, or on another machine that has the cluster's certificates.
    Elsewhere,
    /// On a node that is to join.
    NewNode,
    /// The message only speaks of the command, for example of an earlier run.
    Nowhere,
}

impl PrintedCommand {
    /// Creates a command for this machine.
    pub fn new(verb: Verb, arguments: Vec<String>) -> Self {
        Self { verb, arguments, place: Place::Here, inherits_endpoints: true, has_backquotes: true }
    }

    /// Returns the command with further arguments.
    #[must_use]
    pub fn with_arguments(mut self, arguments: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.arguments.extend(arguments.into_iter().map(Into::into));
        self
    }

    /// Returns the command for this machine.
    #[must_use]
    pub fn here(self) -> Self {
        Self { place: Place::Here, ..self }
    }

    /// Returns the command for another machine.
    #[must_use]
    pub fn elsewhere(self) -> Self {
        Self { place: Place::Elsewhere, ..self }
    }

    /// Returns the command for a node that is to join.
    #[must_use]
    pub fn on_new_node(self) -> Self {
        Self { place: Place::NewNode, ..self }
    }

    /// Returns the command for a sentence that only speaks of it.
    #[must_use]
    pub fn mentioned(self) -> Self {
        Self { place: Place::Nowhere, ..self }
    }

    /// Returns the command for this node's own cluster, where this invocation's `--endpoints` may lead to another cluster.
    #[must_use]
    pub fn without_endpoints(self) -> Self {
        Self { inherits_endpoints: false, ..self }
    }

    /// Returns the command without backquotes, for the end of a line.
    #[must_use]
    pub fn bare(self) -> Self {
        Self { has_backquotes: false, ..self }
    }

    /// Whether the arguments have the flag with this long name.
    pub fn has_flag(&self, name: &str) -> bool {
        let mut flags = self.arguments.iter().filter_map(|argument| argument.strip_prefix("--"));
        flags.any(|flag| flag.split('=').next() == Some(name))
    }

    /// Returns the finished text. `name` is that of runner's program, and each of the `flags` begins with a space.
    pub fn spell(&self, name: &str, flags: &str) -> String {
        let program = match self.verb.program() {
            Program::Runner => name,
            Program::Etcdctl => "etcdctl",
        };
        let mut words = vec![program, self.verb.words()];
        words.extend(self.arguments.iter().map(String::as_str));
        let quote = if self.has_backquotes { "`" } else { "" };
        format!("{quote}{}{flags}{quote}", words.join(" "))
    }
}
