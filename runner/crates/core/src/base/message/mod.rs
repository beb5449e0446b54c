//! What runner tells an operator, as data.
//!
//! A message quotes plugins, members and operators, and it may advise a command. That command needs the name of the program and the
//! flags of this invocation, which only the command line knows. So a message has no `Display`, and only a [`Renderer`] makes text
//! of it.

use std::fmt;

pub use self::command::{Place, PrintedCommand};
pub use self::condition::Only;
pub use self::draft::{Draft, Piece};
pub use self::verb::{Inherits, Program, Verb};
use crate::text::one_line;

mod command;
mod condition;
mod draft;
pub mod testing;
mod verb;

/// Text with commands in it. [`message!`](crate::message!) makes one from a format string.
///
/// ```
/// use runner_core::message::{Renderer, testing::WithoutFlags};
///
/// let message = runner_core::message!("undo it with {}", runner_core::runner!(Rollback));
/// assert_eq!(format!("{}", WithoutFlags.render(&message)), "undo it with `runner rollback`");
/// ```
///
/// The same message cannot be printed without a renderer:
///
/// ```compile_fail
/// let message = runner_core::message!("undo it with {}", runner_core::runner!(Rollback));
/// println!("{}", message);
/// ```
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Message {
    /// No text is empty, and no text follows another one. So equal messages have equal parts.
    parts: Vec<Part>,
}

/// A part of a message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// Words that are printed as they are.
    Text(String),
    /// What must hold before the operator follows the next part.
    Condition(Only),
    /// A command.
    Command(PrintedCommand),
    /// The advice to move the directory with this path aside.
    MoveAside(String),
}

/// Makes text of messages, for one kind of reader.
pub trait Renderer: Send + Sync {
    /// Returns the command as that reader has to type it.
    fn spell(&self, command: &PrintedCommand) -> String;

    /// Takes out of a finished text what that reader must not see.
    fn conceal(&self, text: String) -> String;

    /// Returns the message as text.
    fn render(&self, message: &Message) -> String {
        let mut text = String::new();
        for part in &message.parts {
            match part {
                Part::Text(words) => text.push_str(words),
                Part::Condition(only) => text.push_str(only.clause()),
                Part::Command(command) => text.push_str(&self.spell(command)),
                Part::MoveAside(path) => text.push_str(&format!("move {path} aside")),
            }
        }
        self.conceal(text)
    }

    /// Returns each message as text.
    fn render_all(&self, messages: &[Message]) -> Vec<String> {
        messages.iter().map(|message| self.render(message)).collect()
    }
}

struct WithoutCommands;

impl Renderer for WithoutCommands {
    fn spell(&self, _command: &PrintedCommand) -> String {
        "…".to_owned()
    }

    fn conceal(&self, text: String) -> String {
        text
    }
}

impl Message {
    /// Returns the messages as one, with the separator between them.
    pub fn join(messages: impl IntoIterator<Item = impl Into<Self>>, separator: &str) -> Self {
        let mut joined = Self::default();
        for (index, message) in messages.into_iter().enumerate() {
            if index > 0 {
                joined.push(separator);
            }
            joined.push(message);
        }
        joined
    }

    /// Appends text, a command or another message.
    pub fn push(&mut self, more: impl Into<Self>) {
        for part in more.into().parts {
            match (self.parts.last_mut(), part) {
                (Some(Part::Text(last)), Part::Text(text)) => last.push_str(&text),
                (_, part) => self.parts.push(part),
            }
        }
    }

    /// Puts text, a command or another message in front.
    pub fn prepend(&mut self, front: impl Into<Self>) {
        let rest = std::mem::replace(self, front.into());
        self.push(rest);
    }

    /// Whether it has neither text nor a command.
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Returns its words, for a place that keeps only text, such as a journal. A command is left out, because it would lack its
    /// flags there.
    pub fn quote(&self) -> String {
        WithoutCommands.render(self)
    }

    /// Returns the message with each of its texts as [one harmless line](one_line) of at most this many characters.
    #[must_use]
    pub fn shorten(&self, most: usize) -> Self {
        let mut short = Self::default();
        for (index, part) in self.parts.iter().enumerate() {
            let Part::Text(text) = part else {
                short.push(part.clone());
                continue;
            };
            short.push(one_line(text, most));
            if text.ends_with(' ') && index + 1 < self.parts.len() {
                short.push(" ");
            }
        }
        short
    }

    /// Returns its parts in their order.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// Returns its commands in their order.
    pub fn commands(&self) -> impl Iterator<Item = &PrintedCommand> {
        self.parts.iter().filter_map(|part| match part {
            Part::Command(command) => Some(command),
            _ => None,
        })
    }

    /// Does the same, to change them.
    pub fn commands_mut(&mut self) -> impl Iterator<Item = &mut PrintedCommand> {
        self.parts.iter_mut().filter_map(|part| match part {
            Part::Command(command) => Some(command),
            _ => None,
        })
    }

    /// Returns the message with `clean` applied to each text, path and argument, for example to take secrets out.
    #[must_use]
    pub fn map_text(&self, mut clean: impl FnMut(&str) -> String) -> Self {
        let mut cleaned = Self::default();
        for mut part in self.parts.iter().cloned() {
            match &mut part {
                Part::Text(text) | Part::MoveAside(text) => *text = clean(text),
                Part::Command(command) => command.arguments.iter_mut().for_each(|argument| *argument = clean(argument)),
                Part::Condition(_) => {}
            }
            cleaned.push(part);
        }
        cleaned
    }
}

impl From<Part> for Message {
    fn from(part: Part) -> Self {
        match part {
            Part::Text(text) if text.is_empty() => Self::default(),
            Part::Condition(Only::Always) => Self::default(),
            part => Self { parts: vec![part] },
        }
    }
}

impl From<String> for Message {
    fn from(text: String) -> Self {
        Part::Text(text).into()
    }
}

impl From<&String> for Message {
    fn from(text: &String) -> Self {
        text.clone().into()
    }
}

impl From<&str> for Message {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<&Self> for Message {
    fn from(message: &Self) -> Self {
        message.clone()
    }
}

impl From<PrintedCommand> for Message {
    fn from(command: PrintedCommand) -> Self {
        Part::Command(command).into()
    }
}

impl From<Only> for Message {
    fn from(only: Only) -> Self {
        Part::Condition(only).into()
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        testing::WithoutFlags.render(self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{etcdctl, message, runner};

    struct Vendor;

    impl Renderer for Vendor {
        fn spell(&self, command: &PrintedCommand) -> String {
            command.spell("acme", if command.place == Place::Here { " --flag" } else { "" })
        }

        fn conceal(&self, text: String) -> String {
            text
        }
    }

    #[test]
    fn only_commands_get_the_name_and_the_flags() {
        let quoted = "ask before `runner remove m0`";
        let inner = message!("{} or {}", runner!(Start).elsewhere(), etcdctl!(MemberRemove, "1f").bare());
        let message = message!("{quoted}; {}, {:>3}, {}", runner!(Remove, "m1"), 7, inner);

        assert_eq!(
            Vendor.render(&message),
            "ask before `runner remove m0`; `acme remove m1 --flag`,   7, `acme start` or etcdctl member remove 1f --flag"
        );
        assert_eq!(
            message.commands().map(|command| command.verb).collect::<Vec<_>>(),
            [Verb::Remove, Verb::Start, Verb::MemberRemove]
        );
    }

    #[test]
    fn a_command_is_never_cut_short_or_quoted_without_its_flags() {
        let message = message!("too\nlong: run {} now", runner!(Remove, "m1"));

        assert_eq!(Vendor.render(&message.shorten(8)), "too long… `acme remove m1 --flag` now");
        assert_eq!(message.quote(), "too\nlong: run … now");
    }

    #[test]
    fn messages_are_equal_however_they_were_put_together() {
        assert_eq!(Message::join(["a", "", "b"], ";"), message!("{}a;{};b", Only::Always, Message::default()));
    }
}
