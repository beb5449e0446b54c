//! Lets tests read messages without a command line. The product uses the command line's renderer instead.

use super::{Message, PrintedCommand, Renderer};

/// Spells each command with the name `runner`, and adds no flag.
pub struct WithoutFlags;

/// What a test can compare with text.
pub trait Plain {
    /// The same with text in the place of each message.
    type Text;

    /// Renders it [without flags](WithoutFlags).
    fn plain(&self) -> Self::Text;
}

impl Renderer for WithoutFlags {
    fn spell(&self, command: &PrintedCommand) -> String {
        command.spell("runner", "")
    }

    fn conceal(&self, text: String) -> String {
        text
    }
}

impl Plain for Message {
    type Text = String;

    fn plain(&self) -> String {
        WithoutFlags.render(self)
    }
}

impl Plain for [Message] {
    type Text = Vec<String>;

    fn plain(&self) -> Vec<String> {
        WithoutFlags.render_all(self)
    }
}

impl Plain for Option<Message> {
    type Text = Option<String>;

    fn plain(&self) -> Option<String> {
        self.as_ref().map(Message::plain)
    }
}
