//! The readers of a run's events (a terminal, plain lines, JSON lines, the run record), and all other output.
//!
//! [`Printer`] decides which stream gets what. A [`Fanout`] passes a run's events to all readers. A reader that writes
//! to a stream needs a [`Background`] in front of it; one that only remembers ([`RunRecord`], [`Buffer`]) does not.

pub use buffer::Buffer;
pub use fanout::{Background, Fanout};
pub use json::Json;
pub use lines::{Lines, LinesOptions};
pub use printer::{ColorChoice, Printer, Stream, Style};
pub use record::RunRecord;
pub use runner_core::human;
pub use terminal::{Terminal, TerminalOptions};

mod bar;
mod buffer;
mod detail;
mod fanout;
pub mod history;
pub mod html;
mod json;
mod lines;
mod phrases;
pub mod plan;
pub mod printer;
mod record;
mod screen;
pub mod status;
mod terminal;
pub mod text;

#[cfg(test)]
mod fixture;
