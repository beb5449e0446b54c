//! Finds etcd and its arguments in the command of a unit or a container.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Stands for a value that only the running process could tell. No real argument or variable can contain this character.
pub(super) const UNKNOWN: &str = "\0";

pub(super) type Variables = BTreeMap<String, String>;

/// What a command runs.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    /// A member, with its program and its arguments.
    Etcd(PathBuf, Vec<String>),
    /// A shell that does more than start one program.
    Script,
    /// Any other program, also etcd as a gateway or a proxy.
    Other(PathBuf),
}

/// Looks through `env`, and through a shell that starts one program. Adds the variables that those set.
pub(super) fn read_command(words: &[String], variables: &mut Variables) -> Command {
    let Some((first, rest)) = words.split_first() else { return Command::Other(PathBuf::new()) };
    if let Some((name, value)) = first.split_once('=').filter(|(name, _)| is_name(name)) {
        variables.insert(name.to_owned(), value.to_owned());
        return read_command(rest, variables);
    }
    match (Path::new(first).file_name().and_then(|name| name.to_str()), rest) {
        (Some("etcd"), _) if rest.first().is_none_or(|word| word.starts_with(['-', '\0'])) => {
            Command::Etcd(first.into(), rest.to_vec())
        }
        (Some("env" | "exec"), _) => read_command(rest, variables),
        (Some("sh" | "bash" | "dash"), [flags, script @ ..]) if flags.starts_with('-') && flags.ends_with('c') => {
            split_script(&script.join(" "), variables).map_or(Command::Script, |words| read_command(&words, variables))
        }
        (Some("sh" | "bash" | "dash"), _) => Command::Script,
        _ => Command::Other(first.into()),
    }
}

/// Returns the words of a script that is one simple command.
fn split_script(script: &str, variables: &Variables) -> Option<Vec<String>> {
    let script = substitute(&script.replace("\\\n", " "), ["$(", ")"], &Variables::new());
    if script.trim().contains(|sign| ";&|<>()`\n".contains(sign)) {
        return None;
    }
    let script = substitute(&script, ["${", "}"], variables);
    let mut parts = script.split('$');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        let (name, rest) = part.split_at(part.find(|sign| !is_in_name(sign)).unwrap_or(part.len()));
        text.extend([look_up(variables, name), rest]);
    }
    shell_words::split(&text).ok()
}

/// Replaces each variable between these marks by its value. `$$` is a plain dollar sign, for systemd as for the kubelet.
pub(super) fn substitute(text: &str, [open, close]: [&str; 2], variables: &Variables) -> String {
    let expand = |plain: &str| {
        let mut parts = plain.split(open);
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |text, part| match part.split_once(close) {
            Some((name, rest)) => text + look_up(variables, name) + rest,
            None => text + open + part,
        })
    };
    text.split("$$").map(expand).collect::<Vec<_>>().join("$")
}

/// A variable that no file sets may come from elsewhere, so it is not taken for empty.
fn look_up<'a>(variables: &'a Variables, name: &str) -> &'a str {
    variables.get(name).map_or(UNKNOWN, String::as_str)
}

/// Whether the next argument is the value of this one.
pub(super) fn takes_value(argument: &str) -> bool {
    argument.starts_with('-') && !argument.contains('=')
}

pub(super) fn is_name(word: &str) -> bool {
    !word.is_empty() && word.chars().all(is_in_name)
}

fn is_in_name(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || sign == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(script: &str) -> Command {
        let mut variables = Variables::from([("DIR".to_owned(), "/my data".to_owned())]);
        read_command(&["/bin/bash", "-c", script].map(str::to_owned), &mut variables)
    }

    #[test]
    fn a_shell_that_only_starts_etcd_is_looked_through() {
        for (script, argument) in [
            (r#"GOMAXPROCS=$(nproc) /bin/etcd --data-dir="${DIR}""#, "--data-dir=/my data"),
            ("exec /bin/etcd \\\n \"--data-dir=$DIR/x\"\n", "--data-dir=/my data/x"),
            ("env A=b /bin/etcd --name=$(hostname -s)", "--name=\0"),
            ("/bin/etcd --name=${NAME:-a}", "--name=\0"),
        ] {
            assert_eq!(read(script), Command::Etcd("/bin/etcd".into(), vec![argument.to_owned()]), "{script}");
        }
    }

    #[test]
    fn nothing_else_is_guessed() {
        for script in ["cd /srv && etcd", ". /etc/env; etcd", "etcd --name=`hostname`", "etcd 'open"] {
            assert_eq!(read(script), Command::Script, "{script}");
        }
        assert_eq!(read("etcd grpc-proxy start"), Command::Other("etcd".into()));
    }
}
