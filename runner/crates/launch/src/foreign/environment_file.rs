//! Reads a unit's `EnvironmentFile=` (systemd.exec(5)). systemd names these files, but does not tell what is in them.

use std::iter::Peekable;
use std::path::PathBuf;
use std::str::Chars;

use runner_core::Problem;

use super::command_line::Variables;
use super::options::read_text;

/// Reads the files of one entry as `systemctl show` prints it: a pattern, and whether its files may be missing.
pub(super) fn read_entry(entry: &str) -> Result<Variables, Problem> {
    let (pattern, rest) = entry.rsplit_once(" (ignore_errors=").unwrap_or((entry, ""));
    let mut files: Vec<PathBuf> = glob::glob(pattern).into_iter().flatten().flatten().collect();
    // A file that this user may not see is not missing.
    if files.is_empty() && !(rest == "yes)" && matches!(std::fs::exists(pattern), Ok(false))) {
        files.push(pattern.into());
    }
    let mut variables = Variables::new();
    for file in files {
        variables.extend(parse(&read_text(&file)?));
    }
    Ok(variables)
}

fn parse(text: &str) -> Variables {
    let (mut variables, mut signs) = (Variables::new(), text.chars().peekable());
    while signs.peek().is_some() {
        let name: String = std::iter::from_fn(|| signs.next_if(|sign| !"=\n\r".contains(*sign))).collect();
        if name.trim_start().starts_with(['#', ';']) {
            signs.find(|sign| *sign == '\n');
        } else if signs.next() == Some('=') {
            variables.insert(name.trim().to_owned(), read_value(&mut signs));
        }
    }
    variables
}

/// Quotes count only at the start of a value, and `#` begins no comment there.
fn read_value(signs: &mut Peekable<Chars<'_>>) -> String {
    let mut value = String::new();
    while let Some(opening) = signs.next_if(|sign| " \t'\"".contains(*sign)) {
        while let Some(sign) = (!opening.is_whitespace()).then(|| signs.next()).flatten().filter(|sign| *sign != opening) {
            let escaped = (opening == '"' && sign == '\\').then(|| signs.next_if(|next| "\"\\`$\n".contains(*next)));
            value.extend(escaped.flatten().map_or(Some(sign), |next| (next != '\n').then_some(next)));
        }
    }
    let mut plain = String::new();
    while let Some(sign) = signs.next().filter(|sign| !"\n\r".contains(*sign)) {
        plain.extend(if sign == '\\' { signs.next().filter(|next| *next != '\n') } else { Some(sign) });
    }
    value + plain.trim_end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_systemds() {
        for (text, value) in [
            ("# A=old\nno sign\n A = a b \r\n", "a b"),
            ("A=\"/var/lib/etcd\"  # data", "/var/lib/etcd# data"),
            ("A=\"x\ny\\\"\\n\"\nB=1", "x\ny\"\\n"),
            ("A=--wal-dir /wal \\\n --x=\"y\"", "--wal-dir /wal  --x=\"y\""),
            ("A='a\\' 'b'", "a\\b"),
        ] {
            assert_eq!(parse(text)["A"], value, "{text}");
        }
    }
}
