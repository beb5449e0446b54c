//! A command that a message tells the operator to run.
//!
//! Messages are strings in public types, and they quote plugins, members and operators. So a command is made as a value, with
//! [`runner!`](crate::runner) or [`etcdctl!`](crate::etcdctl), and stands in its message between two marks. The command line
//! [renders](render) the marked commands with its own name and flags, and leaves all other text as it is.
//!
//! Only a program that calls [`start_marking`] gets marks. Every other user of these crates reads plain text.

use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt;
use std::hash::{BuildHasher, RandomState};
use std::sync::OnceLock;

/// Unicode sets aside 32 characters from this one on for a program's internal use.
const FIRST_NONCHARACTER: u32 = 0xfdd0;
const MARK_LENGTH: u32 = 8;

/// The mark is random, so that no foreign text can contain it.
static MARK: OnceLock<String> = OnceLock::new();

/// Makes a command of runner from a format string with the words after the program's name.
#[macro_export]
macro_rules! runner {
    ($($words:tt)+) => {
        $crate::printed_command::PrintedCommand::new($crate::printed_command::Program::Runner, format!($($words)+))
    };
}

/// Makes a command of etcdctl that changes a cluster, from a format string with the words after the program's name.
#[macro_export]
macro_rules! etcdctl {
    ($($words:tt)+) => {
        $crate::printed_command::PrintedCommand::new($crate::printed_command::Program::Etcdctl, format!($($words)+))
    };
}

/// The program that a command starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// runner, or the vendor's program that is built on runner.
    Runner,
    /// etcd's own client.
    Etcdctl,
}

/// A command for the operator. Its `Display` puts the command into a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrintedCommand {
    /// The program that the command starts.
    pub program: Program,
    /// The words after the program's name, quoted for a shell.
    pub words: String,
    /// Whether the command is for another machine, where this machine's flags would be wrong.
    pub is_elsewhere: bool,
    /// Whether the command gets the `--endpoints` of this invocation.
    pub inherits_endpoints: bool,
    /// Whether the message tells the operator to run the command, and does not only speak of it.
    pub is_suggested: bool,
    pub(crate) has_backquotes: bool,
}

impl PrintedCommand {
    /// Creates a command for this machine.
    pub fn new(program: Program, words: String) -> Self {
        Self { program, words, is_elsewhere: false, inherits_endpoints: true, is_suggested: true, has_backquotes: true }
    }

    /// Returns the command for another machine.
    #[must_use]
    pub fn elsewhere(self) -> Self {
        Self { is_elsewhere: true, ..self }
    }

    /// Returns the command for this node's own cluster, where this invocation's `--endpoints` may lead to another cluster.
    #[must_use]
    pub fn without_endpoints(self) -> Self {
        Self { inherits_endpoints: false, ..self }
    }

    /// Returns the command for a sentence that only speaks of it, such as one about an earlier run.
    #[must_use]
    pub fn mentioned(self) -> Self {
        Self { is_suggested: false, ..self.elsewhere() }
    }

    /// Returns the command without backquotes, for the end of a line.
    #[must_use]
    pub fn bare(self) -> Self {
        Self { has_backquotes: false, ..self }
    }

    /// Returns the finished text. `name` is that of runner's program, and each of the `flags` begins with a space.
    pub fn spell(&self, name: &str, flags: &str) -> String {
        let program = match self.program {
            Program::Runner => name,
            Program::Etcdctl => "etcdctl",
        };
        let quote = if self.has_backquotes { "`" } else { "" };
        format!("{quote}{program} {}{flags}{quote}", self.words)
    }

    fn encode(&self) -> String {
        let traits = [
            self.program == Program::Etcdctl,
            self.is_elsewhere,
            self.has_backquotes,
            self.inherits_endpoints,
            self.is_suggested,
        ];
        traits.map(|is_set| if is_set { "1" } else { "0" }).concat() + &self.words
    }

    fn decode(text: &str) -> Option<Self> {
        let (traits, words) = text.split_at_checked(5)?;
        let is_set = |index: usize| traits.as_bytes()[index] == b'1';
        let program = if is_set(0) { Program::Etcdctl } else { Program::Runner };
        Some(Self {
            program,
            words: words.to_owned(),
            is_elsewhere: is_set(1),
            has_backquotes: is_set(2),
            inherits_endpoints: is_set(3),
            is_suggested: is_set(4),
        })
    }
}

impl fmt::Display for PrintedCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match MARK.get() {
            Some(mark) => write!(f, "{mark}{}{mark}", self.encode()),
            None => f.write_str(&self.spell("runner", "")),
        }
    }
}

/// Marks all commands that this process makes from now on. The caller must render every text that leaves the process.
pub fn start_marking() {
    MARK.get_or_init(|| {
        let bits = RandomState::new().hash_one(0);
        (0..MARK_LENGTH).filter_map(|at| char::from_u32(FIRST_NONCHARACTER + (bits >> (5 * at) & 31) as u32)).collect()
    });
}

/// Returns the text with each marked command as `spell` writes the command.
pub fn render(text: &str, spell: impl Fn(&PrintedCommand) -> String) -> Cow<'_, str> {
    match MARK.get() {
        Some(mark) if text.contains(mark.as_str()) => Cow::Owned(render_between(text, mark, spell)),
        _ => Cow::Borrowed(text),
    }
}

/// Returns the marked commands of a text.
pub fn list_commands(text: &str) -> Vec<PrintedCommand> {
    let commands = RefCell::new(Vec::new());
    render(text, |command| {
        commands.borrow_mut().push(command.clone());
        String::new()
    });
    commands.into_inner()
}

/// Returns the text with its commands as they were made, for a file or a reader that has no use for an invocation's flags.
pub fn render_plainly(text: &str) -> Cow<'_, str> {
    render(text, |command| command.spell("runner", ""))
}

fn render_between(text: &str, mark: &str, spell: impl Fn(&PrintedCommand) -> String) -> String {
    let pieces: Vec<&str> = text.split(mark).collect();
    let rendered = pieces.iter().enumerate().map(|(index, piece)| match index % 2 {
        0 => (*piece).to_owned(),
        // A text that was cut short may end in half a command, which must not look ready to paste.
        _ if index + 1 == pieces.len() => "…".to_owned(),
        _ => PrintedCommand::decode(piece).as_ref().map(&spell).unwrap_or_default(),
    });
    rendered.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_marked_commands_are_rendered() {
        let marked = |command: PrintedCommand| format!("#{}#", command.encode());
        let text = format!(
            "ask before `runner remove m0`; {} or {} or {}",
            marked(runner!("remove {}", "m1")),
            marked(runner!("start").elsewhere()),
            marked(etcdctl!("member remove 1f").bare()),
        );
        assert_eq!(
            render_between(&text, "#", |it| it.spell("acme", if it.is_elsewhere { "" } else { " --flag" })),
            "ask before `runner remove m0`; `acme remove m1 --flag` or `acme start` or etcdctl member remove 1f --flag"
        );
    }

    #[test]
    fn half_a_command_is_not_printed() {
        assert_eq!(render_between("run #00111remove 1", "#", |it| it.spell("runner", "")), "run …");
    }

    #[test]
    fn a_library_reads_plain_text() {
        assert_eq!(runner!("rollback --abandon").to_string(), "`runner rollback --abandon`");
    }
}
