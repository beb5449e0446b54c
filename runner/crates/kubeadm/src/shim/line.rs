//! Reads as much of a kubeadm command line as tells a join from every other call.

use std::ffi::OsString;

/// The flags that take no separate value.
const SWITCHES: [&str; 12] = [
    "add-dir-header",
    "alsologtostderr",
    "control-plane",
    "discovery-token-unsafe-skip-ca-verification",
    "dry-run",
    "h",
    "help",
    "logtostderr",
    "one-output",
    "skip-headers",
    "skip-log-headers",
    "version",
];

/// kubeadm's arguments.
#[derive(Debug, Default)]
pub(super) struct Line {
    /// The words that are no flags, each with its position.
    operands: Vec<(usize, String)>,
    flags: Vec<(String, String)>,
}

impl Line {
    pub(super) fn parse(arguments: &[OsString]) -> Self {
        let mut line = Self::default();
        let mut words = arguments.iter().map(|word| word.to_string_lossy().into_owned()).enumerate();
        while let Some((position, word)) = words.next() {
            if !word.starts_with('-') {
                // kubeadm passes over an empty word when it looks for its command.
                line.operands.extend((!word.is_empty()).then_some((position, word)));
                continue;
            }
            let (name, value) = word.split_once('=').map_or((&*word, None), |(name, value)| (name, Some(value.to_owned())));
            // As in `-v5`.
            let has_value = !name.starts_with("--") && name.len() > 2;
            let name = name.trim_start_matches('-').replace('_', "-");
            let value = match value {
                Some(value) => value,
                None if has_value || SWITCHES.contains(&name.as_str()) => "true".to_owned(),
                None => words.next().unwrap_or_default().1,
            };
            line.flags.push((name, value));
        }
        line
    }

    /// Returns the position of the word `join` if this is a whole join that changes the node.
    pub(super) fn find_join(&self) -> Option<usize> {
        let (position, command) = self.operands.first()?;
        let is_phase = self.operands.get(1).is_some_and(|(_, word)| word == "phase");
        let only_shows = ["h", "help", "dry-run"].iter().any(|flag| self.is_on(flag));
        (command == "join" && !is_phase && !only_shows).then_some(*position)
    }

    /// Returns the value that counts for a flag, unless that is empty.
    pub(super) fn value(&self, flag: &'static str) -> Option<&str> {
        self.values(flag).next_back().filter(|value| !value.is_empty())
    }

    pub(super) fn has_value(&self, flag: &'static str) -> bool {
        self.values(flag).any(|value| !value.is_empty())
    }

    pub(super) fn is_on(&self, flag: &'static str) -> bool {
        // The spellings that Go accepts.
        matches!(self.values(flag).next_back(), Some("1" | "t" | "T" | "true" | "True" | "TRUE"))
    }

    /// Whether `--skip-phases` names this phase, or the one that contains it.
    pub(super) fn skips(&self, phase: &str) -> bool {
        let mut skipped = self.values("skip-phases").flat_map(|list| list.split(','));
        skipped.any(|name| name == phase || phase.split_once('/').is_some_and(|(outer, _)| name == outer))
    }

    fn values(&self, flag: &'static str) -> impl DoubleEndedIterator<Item = &str> {
        self.flags.iter().filter(move |(name, _)| name == flag).map(|(_, value)| value.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Line {
        Line::parse(&text.split(' ').map(OsString::from).collect::<Vec<_>>())
    }

    #[test]
    fn a_join_is_found_behind_flags() {
        for (text, position) in [
            ("join --config /kind/kubeadm.conf --skip-phases=preflight --v=6", 0),
            ("-v 5 join --control-plane", 2),
            ("-v5 --skip_headers join", 2),
            ("--config join join", 2),
            (" join", 1),
            ("join --node-name phase --dry-run=false", 0),
        ] {
            assert_eq!(parse(text).find_join(), Some(position), "{text}");
        }
    }

    #[test]
    fn other_calls_are_no_joins() {
        let others = [
            "",
            "help join",
            "token create --print-join-command",
            "join --config x phase preflight",
            "join -h",
            "join --dry-run",
        ];
        for text in others {
            assert_eq!(parse(text).find_join(), None, "{text}");
        }
    }

    #[test]
    fn a_phase_is_skipped_with_the_one_that_contains_it() {
        let line = parse("join --skip-phases preflight --skip-phases=control-plane-join,etcd-join");
        assert_eq!(
            ["preflight", "control-plane-join/etcd", "check-etcd"].map(|phase| line.skips(phase)),
            [true, true, false]
        );
    }
}
