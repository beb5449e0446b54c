//! The output streams and their styles: the only place that knows about colour, width and character set.

use std::env;
use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use console::Term;

use super::text::{fit_lines, sanitize, to_ascii};

/// A process has one stdout, however many printers write to it.
static HAS_PRINTED_DATA: AtomicBool = AtomicBool::new(false);

/// The user's word on colour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum ColorChoice {
    /// Colour on a terminal, unless the environment says otherwise.
    #[default]
    Auto,
    /// Colour everywhere.
    Always,
    /// No colour anywhere.
    Never,
}

/// How text is styled for one stream. No text needs its style to be understood.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Style {
    /// Whether colours, bold and dim text may be used.
    pub color: bool,
    /// Whether characters beyond ASCII may be used.
    pub unicode: bool,
}

/// One output stream.
#[derive(Clone, Copy, Debug)]
pub struct Stream {
    /// Whether it is a terminal; for stderr, one that can move the cursor.
    pub terminal: bool,
    /// How text is styled for it.
    pub style: Style,
    /// Its width in columns, if it is a terminal and the width is known.
    pub width: Option<usize>,
}

/// The two output streams of the process: stdout for data, stderr for messages.
#[derive(Clone, Copy, Debug)]
pub struct Printer {
    /// For data: tables, documents, event lines.
    pub stdout: Stream,
    /// For messages: progress, errors, hints.
    pub stderr: Stream,
    /// The cluster that the messages are about, if the process serves several. Each line begins with it.
    pub cluster: Option<&'static str>,
}

impl Style {
    /// No colour, and nothing beyond ASCII.
    pub const PLAIN: Self = Self { color: false, unicode: false };

    /// Makes text bold, for names and headings.
    pub fn bold(self, text: &str) -> String {
        self.dress(text, console::Style::new().bold())
    }

    /// Dims text that matters less.
    pub fn dim(self, text: &str) -> String {
        self.dress(text, console::Style::new().dim())
    }

    /// Makes text red, for failures.
    pub fn red(self, text: &str) -> String {
        self.dress(text, console::Style::new().red())
    }

    /// Makes text green, for success.
    pub fn green(self, text: &str) -> String {
        self.dress(text, console::Style::new().green())
    }

    /// Makes text yellow, for warnings and waiting.
    pub fn yellow(self, text: &str) -> String {
        self.dress(text, console::Style::new().yellow())
    }

    /// Makes text cyan, for steps under way and for hints.
    pub(crate) fn cyan(self, text: &str) -> String {
        self.dress(text, console::Style::new().cyan())
    }

    /// Makes text bold and red, for failures that must not be overlooked.
    pub fn alarm(self, text: &str) -> String {
        self.dress(text, console::Style::new().red().bold())
    }

    /// Cleans text that others wrote: one line, no control characters, in this stream's character set.
    pub fn clean(self, text: &str) -> String {
        self.letters(&sanitize(text))
    }

    /// Converts runner's own text to this stream's character set.
    pub fn letters(self, text: &str) -> String {
        if self.unicode || text.is_ascii() { text.to_owned() } else { to_ascii(text) }
    }

    /// Returns the Unicode or the ASCII spelling of a sign, as this stream can show it.
    pub fn sign(self, unicode: &'static str, ascii: &'static str) -> &'static str {
        if self.unicode { unicode } else { ascii }
    }

    /// Formats a count with thin spaces between groups of digits (commas in ASCII).
    pub fn count(self, count: u64) -> String {
        // Narrow no-break space: the thin space that no terminal breaks a line at.
        super::human::count(count, self.sign("\u{202f}", ","))
    }

    fn dress(self, text: &str, style: console::Style) -> String {
        if self.color && !text.is_empty() { style.force_styling(true).apply_to(text).to_string() } else { text.to_owned() }
    }
}

impl Printer {
    /// Examines the process's streams and environment. `NO_COLOR`, `CLICOLOR_FORCE`, `CLICOLOR` and `TERM` decide on
    /// colour, and the locale on the character set; `COLUMNS` is not read.
    pub fn detect(choice: ColorChoice) -> Self {
        let get = |name: &str| env::var_os(name);
        let unicode = unicode(&get);
        let stream = |terminal: bool, term: &Term| Stream {
            terminal,
            style: Style { color: color(choice, &get, terminal), unicode },
            width: if terminal { term.size_checked().map(|(_, columns)| columns.into()) } else { None },
        };
        Self {
            stdout: stream(io::stdout().is_terminal(), &Term::stdout()),
            stderr: stream(io::stderr().is_terminal() && !dumb(&get), &Term::stderr()),
            cluster: None,
        }
    }

    /// Writes data and a line break to stdout. A closed pipe is no error: its reader has seen enough.
    pub fn data(&self, text: &str) -> io::Result<()> {
        HAS_PRINTED_DATA.store(true, Ordering::Relaxed);
        line(&mut io::stdout().lock(), text)
    }

    /// Writes a message and a line break to stderr, wrapped if that is a terminal. Ignores errors, as there is nowhere left to report them.
    pub fn say(&self, text: &str) {
        self.say_verbatim(&fit_lines(text, self.stderr.width));
    }

    /// Like [`say`](Self::say), but never wraps: for lines of shell, and for the output of other programs.
    pub fn say_verbatim(&self, text: &str) {
        let mut stderr = io::stderr().lock();
        let _ = match self.cluster {
            Some(cluster) => text.lines().try_for_each(|text| line(&mut stderr, &format!("[{cluster}] {text}"))),
            None => line(&mut stderr, text),
        };
    }

    /// Writes an error and its hints to stderr, whatever the output format is.
    pub fn print_error(&self, message: &str, hints: &[String]) {
        self.say(&error(message, hints, self.stderr.style));
    }

    /// Writes a warning to stderr.
    pub fn print_warning(&self, message: &str) {
        let style = self.stderr.style;
        self.say(&format!("{} {}", style.yellow("warning:"), style.clean(message)));
    }
}

/// Whether any printer has written [data](Printer::data).
pub fn has_printed_data() -> bool {
    HAS_PRINTED_DATA.load(Ordering::Relaxed)
}

/// `error: …` with a `hint: …` line for each hint, without a line break at the end.
pub fn error(message: &str, hints: &[String], style: Style) -> String {
    let mut text = format!("{} {}", style.alarm("error:"), style.clean(message));
    for hint in hints {
        text.push('\n');
        text.push_str(&self::hint(hint, style));
    }
    text
}

/// One `hint: …` line, without a line break at the end.
pub fn hint(hint: &str, style: Style) -> String {
    format!("{} {}", style.cyan("hint:"), style.clean(hint))
}

/// Writes a line; a closed pipe counts as success.
fn line(stream: &mut impl Write, text: &str) -> io::Result<()> {
    let result = stream.write_all(text.as_bytes()).and_then(|()| stream.write_all(b"\n")).and_then(|()| stream.flush());
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// Whether to use colour. The flag decides first; then `NO_COLOR` (no-color.org), then `CLICOLOR_FORCE` and `CLICOLOR`
/// (bixense.com/clicolors), then whether the stream is a terminal with colours.
fn color(choice: ColorChoice, get: &dyn Fn(&str) -> Option<OsString>, terminal: bool) -> bool {
    let set = |name: &str| get(name).is_some_and(|value| !value.is_empty());
    let zero = |name: &str| get(name).is_some_and(|value| value == "0");
    match choice {
        ColorChoice::Always => true,
        ColorChoice::Never => false,
        ColorChoice::Auto if set("NO_COLOR") => false,
        ColorChoice::Auto if set("CLICOLOR_FORCE") && !zero("CLICOLOR_FORCE") => true,
        ColorChoice::Auto => terminal && !zero("CLICOLOR") && !dumb(get),
    }
}

/// Whether the terminal cannot move the cursor.
fn dumb(get: &dyn Fn(&str) -> Option<OsString>) -> bool {
    get("TERM").is_some_and(|term| term == "dumb")
}

/// Whether the locale is UTF-8, by POSIX's order of variables. The Linux console claims to be, but lacks the
/// characters.
fn unicode(get: &dyn Fn(&str) -> Option<OsString>) -> bool {
    if get("TERM").is_some_and(|term| term == "linux") {
        return false;
    }
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"].iter().find_map(|name| get(name).filter(|value| !value.is_empty()));
    let name = locale.unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    name.contains("utf-8") || name.contains("utf8")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn env<'a>(pairs: &'a [(&str, &str)]) -> impl Fn(&str) -> Option<OsString> + 'a {
        |name| pairs.iter().find(|(n, _)| *n == name).map(|(_, value)| OsString::from(value))
    }

    #[test]
    fn the_flag_beats_the_environment_and_no_color_beats_force() {
        let auto = |pairs: &[(&str, &str)], terminal| color(ColorChoice::Auto, &env(pairs), terminal);
        assert!(auto(&[], true));
        assert!(!auto(&[], false));
        assert!(!auto(&[("NO_COLOR", "1"), ("CLICOLOR_FORCE", "1")], true));
        assert!(auto(&[("NO_COLOR", "")], true), "an empty NO_COLOR does not count");
        assert!(auto(&[("CLICOLOR_FORCE", "1")], false));
        assert!(!auto(&[("CLICOLOR_FORCE", "0")], false));
        assert!(!auto(&[("CLICOLOR", "0")], true));
        assert!(!auto(&[("TERM", "dumb")], true));
        assert!(color(ColorChoice::Always, &env(&[("NO_COLOR", "1")]), false));
        assert!(!color(ColorChoice::Never, &env(&[("CLICOLOR_FORCE", "1")]), true));
    }

    #[test]
    fn the_locale_decides_the_alphabet() {
        assert!(unicode(&env(&[("LANG", "de_DE.UTF-8")])));
        assert!(unicode(&env(&[("LC_ALL", ""), ("LC_CTYPE", "C.utf8"), ("LANG", "C")])));
        assert!(!unicode(&env(&[("LC_ALL", "C"), ("LANG", "en_US.UTF-8")])));
        assert!(!unicode(&env(&[])));
        assert!(!unicode(&env(&[("LANG", "en_US.UTF-8"), ("TERM", "linux")])));
    }

    #[test]
    fn an_error_and_its_hints() {
        let hints = ["give the CA with --cacert".to_owned(), "or use --insecure".to_owned()];
        let plain = error("cannot reach \u{1b}[31mthe cluster…", &hints, Style::PLAIN);
        insta::assert_snapshot!(plain, @r"
        error: cannot reach the cluster...
        hint: give the CA with --cacert
        hint: or use --insecure
        ");
        let colored = error("no", &[], Style { color: true, unicode: true });
        assert_eq!(colored, "\u{1b}[31m\u{1b}[1merror:\u{1b}[0m no");
    }

    #[test]
    fn a_reader_that_went_away_is_no_error() {
        struct Closed;
        impl Write for Closed {
            fn write(&mut self, _: &[u8]) -> io::Result<usize> {
                Err(io::ErrorKind::BrokenPipe.into())
            }
            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }
        assert!(line(&mut Closed, "data").is_ok());
    }
}
