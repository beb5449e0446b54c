//! Makes a message from a format string.

use std::cell::RefCell;
use std::fmt;

use super::{Message, Only, PrintedCommand};

/// Makes a [`Message`] as `format!` makes a string. A command or another message must be passed as a positional argument.
#[macro_export]
macro_rules! message {
    ($format:literal $(, $argument:expr)* $(,)?) => {{
        let draft = $crate::message::Draft::default();
        draft.write(format_args!($format $(, draft.insert(&$argument))*))
    }};
}

/// The message that [`message!`](crate::message!) is writing.
#[derive(Default)]
pub struct Draft(RefCell<Message>);

/// An argument of [`message!`](crate::message!).
pub trait Piece {
    /// Writes text to the formatter, or else adds data to the draft. Both end up in the draft, in the order of the calls.
    fn write(&self, draft: &Draft, formatter: &mut fmt::Formatter<'_>) -> fmt::Result;
}

impl Draft {
    /// Returns what stands for an argument in the format string.
    pub fn insert<'a>(&'a self, piece: &'a (impl Piece + ?Sized)) -> impl fmt::Display + 'a {
        fmt::from_fn(move |formatter| piece.write(self, formatter))
    }

    /// Returns the finished message.
    pub fn write(&self, arguments: fmt::Arguments<'_>) -> Message {
        fmt::write(&mut &*self, arguments).expect("a draft takes any text");
        self.0.take()
    }

    /// Appends a part.
    pub fn push(&self, more: impl Into<Message>) -> fmt::Result {
        self.0.borrow_mut().push(more);
        Ok(())
    }
}

impl fmt::Write for &Draft {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.push(text)
    }
}

impl<T: fmt::Display + ?Sized> Piece for T {
    fn write(&self, _draft: &Draft, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt(formatter)
    }
}

macro_rules! data_pieces {
    ($($data:ty),+) => {$(
        impl Piece for $data {
            fn write(&self, draft: &Draft, _formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                draft.push(self.clone())
            }
        }

        impl Piece for &$data {
            fn write(&self, draft: &Draft, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                (*self).write(draft, formatter)
            }
        }
    )+};
}

data_pieces!(Message, PrintedCommand, Only);
