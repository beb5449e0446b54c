//! Gives a new member the cluster-wide settings of the voters.
//!
//! Only the leader compacts, and each member enforces its own limits. So a cluster loses a setting with the last member that has it.

use jiff::SignedDuration;
use runner_core::Finding;
use runner_core::code::Code;

use crate::{MemberConfig, flags, has_flag};

/// The flags that are inherited, without `experimental-`. Those of one group have a meaning only together.
const GROUPS: &[&[&str]] = &[
    &["auto-compaction-mode", "auto-compaction-retention"],
    &["compaction-batch-limit"],
    &["compaction-sleep-interval"],
    &["heartbeat-interval"],
    &["election-timeout"],
    &["pre-vote"],
    &["snapshot-count"],
    &["snapshot-catchup-entries"],
    &["max-request-bytes"],
    &["max-txn-ops"],
    &["max-concurrent-streams"],
    &["max-learners"],
    &["watch-progress-notify-interval"],
    &["corrupt-check-time"],
    &["grpc-keepalive-min-time"],
    &["grpc-keepalive-interval"],
    &["grpc-keepalive-timeout"],
    &["auth-token-ttl"],
    &["bcrypt-cost"],
    &["cipher-suites", "tls-min-version", "tls-max-version"],
    &["metrics"],
    &["enable-v2"],
];

const TIMINGS: [&str; 2] = ["heartbeat-interval", "election-timeout"];

/// Go takes no separate word as the value of these flags.
const BOOLEANS: [&str; 2] = ["pre-vote", "enable-v2"];

/// A flag with its value.
type Setting = (&'static str, String);

/// What the voters' command lines say about the settings that a new member's own configuration leaves open.
#[derive(Debug, Default)]
pub struct ClusterSettings {
    agreed: Vec<Setting>,
    /// The voters' settings for each group in which they differ.
    disputed: Vec<Vec<Vec<Setting>>>,
}

impl ClusterSettings {
    /// Compares the voters' command lines. `further` has the texts of the patches or drop-ins that also configure the new member.
    pub fn compare(voters: &[Vec<String>], member: &MemberConfig, further: &[String]) -> Self {
        let mut settings = Self::default();
        for group in GROUPS {
            if group.iter().any(|flag| is_explicit(flag, member, further)) {
                continue;
            }
            let mut of_voters: Vec<_> = voters.iter().map(|arguments| read_group(group, arguments)).collect();
            of_voters.sort_by_key(|settings| normalise(settings));
            of_voters.dedup_by_key(|settings| normalise(settings));
            match of_voters.as_slice() {
                [] => {}
                [agreed] => settings.agreed.extend(agreed.iter().cloned()),
                _ => settings.disputed.push(of_voters),
            }
        }
        // etcd refuses a voter's heartbeat interval beside its default election timeout.
        let is_timing = |setting: &Setting| TIMINGS.contains(&setting.0);
        if settings.disputed.iter().flatten().flatten().any(is_timing) {
            settings.agreed.retain(|setting| !is_timing(setting));
        }
        settings
    }

    /// Warns if a voter is configured by variables or by a file, and the operator has passed no setting.
    pub fn warn_of_unseen(voters: &[Vec<String>], member: &MemberConfig) -> Option<Finding> {
        let has_flags = |arguments: &Vec<String>| arguments.iter().any(|word| flags::name(word) == Some("data-dir"));
        let is_own_choice = |argument: &String| flags::name(argument) != Some("quota-backend-bytes");
        if voters.iter().all(has_flags) || member.extra_args.iter().any(is_own_choice) {
            return None;
        }
        let message = "a voter gets its settings from variables or from a file, which runner cannot read from here";
        let remedy = "if the voters set compaction, timings or limits there, pass those as --etcd-arg=--NAME=VALUE";
        Some(Finding::warning(Code::SettingsUnseen, message).with_remedy(remedy))
    }

    /// Whether the voters agree on a setting that the member lacks.
    pub fn has_agreed(&self) -> bool {
        !self.agreed.is_empty()
    }

    /// Adds the agreed settings that etcd 3.`minor` supports to the member's flags. Returns what the operator should know.
    ///
    /// They are flags and not variables, because the next new member can read only the command line.
    pub fn apply(&self, member: &mut MemberConfig, minor: Option<u32>) -> Vec<Finding> {
        let (mut added, mut unsupported) = (Vec::new(), Vec::new());
        for (flag, value) in &self.agreed {
            let mut spellings = list_spellings(flag).into_iter();
            match spellings.find(|spelling| minor.is_some_and(|minor| has_flag(minor, spelling))) {
                Some(spelling) => added.push(format!("--{spelling}={value}")),
                // Without the flag, a later etcd serves no v2 API either.
                None if *flag == "enable-v2" && value == "false" => {}
                None => unsupported.push(format!("--{flag}={value}")),
            }
        }

        let mut findings = Vec::from_iter(self.warn_of_disputed());
        if !added.is_empty() {
            findings.push(Finding::info(Code::SettingsOfVoters, format!("using the voters' settings: {}", added.join(" "))));
        }
        if !unsupported.is_empty() {
            let etcd = minor.map_or("an etcd of unknown version may not".to_owned(), |it| format!("etcd 3.{it} does not"));
            let message = format!("the voters run with {}, which {etcd} support", unsupported.join(" "));
            let remedy = "if clients need that, give the new member the voters' version of etcd";
            findings.push(Finding::warning(Code::SettingsUnsupported, message).with_remedy(remedy));
        }
        member.extra_args.extend(added);
        findings
    }

    /// Returns what an operator who starts the member should know.
    pub fn advise(&self) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.warn_of_disputed());
        if self.has_agreed() {
            let message = format!("the voters run with {}, and runner does not start this member", describe(&self.agreed));
            findings.push(Finding::warning(Code::SettingsOfVoters, message).with_remedy("start its etcd with those flags"));
        }
        findings
    }

    fn warn_of_disputed(&self) -> Option<Finding> {
        if self.disputed.is_empty() {
            return None;
        }
        let describe_group = |group: &Vec<Vec<Setting>>| Vec::from_iter(group.iter().map(|it| describe(it))).join(" or ");
        let groups: Vec<String> = self.disputed.iter().map(describe_group).collect();
        let message = format!("the voters disagree, so the new member gets etcd's default: {}", groups.join("; "));
        Some(Finding::warning(Code::SettingsDiffer, message).with_remedy("pass the right value as --etcd-arg=--NAME=VALUE"))
    }
}

fn describe(settings: &[Setting]) -> String {
    if settings.is_empty() {
        return "no flag".to_owned();
    }
    Vec::from_iter(settings.iter().map(|(flag, value)| format!("--{flag}={value}"))).join(" ")
}

/// Returns the settings in one spelling, for a comparison. Compaction is periodic by default, and its plain number then means hours.
fn normalise(settings: &[Setting]) -> Vec<Setting> {
    let mut settings = settings.to_vec();
    settings.retain(|(flag, value)| (*flag, value.as_str()) != ("auto-compaction-mode", "periodic"));
    let is_periodic = settings.iter().all(|(flag, _)| *flag != "auto-compaction-mode");
    for (flag, value) in &mut settings {
        if *flag == "auto-compaction-retention" && is_periodic && value.parse::<u64>().is_ok() {
            value.push('h');
        }
        if let Ok(duration) = value.parse::<SignedDuration>() {
            *value = duration.to_string();
        }
    }
    settings
}

fn list_spellings(flag: &str) -> [String; 2] {
    [flag.to_owned(), format!("experimental-{flag}")]
}

/// Whether the operator has set the flag or its variable. etcd does not start with both.
fn is_explicit(flag: &str, member: &MemberConfig, further: &[String]) -> bool {
    let lines = further.iter().flat_map(|text| text.lines()).filter(|line| !line.trim_start().starts_with('#'));
    let words: Vec<&str> =
        lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '-' && c != '_')).collect();
    list_spellings(flag).iter().any(|spelling| {
        let variable = flags::variable(spelling);
        let mut arguments = member.extra_args.iter().map(String::as_str).chain(words.iter().copied());
        arguments.any(|word| flags::name(word) == Some(spelling) || word == variable) || member.env.contains_key(&variable)
    })
}

fn read_group(group: &[&'static str], arguments: &[String]) -> Vec<Setting> {
    group.iter().filter_map(|flag| Some((*flag, read_value(flag, arguments)?.to_owned()))).collect()
}

/// Returns the flag's last value, unless it is empty or has characters that none of these flags takes.
fn read_value<'a>(flag: &str, arguments: &'a [String]) -> Option<&'a str> {
    let read = |(at, argument): (usize, &'a String)| {
        let (_, value) = flags::split(argument).filter(|(name, _)| name.trim_start_matches("experimental-") == flag)?;
        let next = if BOOLEANS.contains(&flag) { Some("true") } else { arguments.get(at + 1).map(String::as_str) };
        value.or(next)
    };
    let value = arguments.iter().enumerate().rev().find_map(read)?;
    let is_plain = value.chars().all(|c| c.is_ascii_alphanumeric() || ".,_-".contains(c));
    (is_plain && !value.is_empty()).then_some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the member's flags, and the codes of the warnings.
    fn inherit(voters: &[&str], own: &str, further: &str, minor: u32) -> (String, String) {
        let split = |line: &str| Vec::from_iter(line.split_whitespace().map(str::to_owned));
        let voters: Vec<_> = voters.iter().map(|line| split(line)).collect();
        let mut member = MemberConfig { extra_args: split(own), ..MemberConfig::default() };
        let findings = ClusterSettings::compare(&voters, &member, &[further.to_owned()]).apply(&mut member, Some(minor));
        let warnings =
            findings.into_iter().map(|finding| finding.code).filter(|code| *code != Code::SettingsOfVoters).map(Code::name);
        (member.extra_args.join(" "), warnings.collect())
    }

    #[test]
    fn a_voter_without_flags_may_have_settings_that_nobody_sees() {
        let warns = |voter: &str, own: &[&str]| {
            let member =
                MemberConfig { extra_args: own.iter().map(ToString::to_string).collect(), ..MemberConfig::default() };
            ClusterSettings::warn_of_unseen(&[vec![voter.to_owned()]], &member).is_some()
        };
        assert!(warns("--config-file=/etc/etcd.yaml", &[]));
        assert!(!warns("--config-file=/etc/etcd.yaml", &["--auto-compaction-retention=8"]));
        assert!(!warns("--data-dir=/var/lib/etcd", &[]));
    }

    #[test]
    fn only_agreed_and_supported_settings_are_inherited() {
        let revisions = "--auto-compaction-mode=revision --auto-compaction-retention=1000";
        for (voters, own, further, minor, flags, warning) in [
            (&["--name=a --max-txn-ops 9", "--name=b -max-txn-ops=9"][..], "", "", 7, "--max-txn-ops=9", ""),
            (&["--max-txn-ops=9", "--max-txn-ops=8"], "", "", 7, "", Code::SettingsDiffer.name()),
            (&["--max-txn-ops=9", ""], "", "", 7, "", Code::SettingsDiffer.name()),
            (&["--max-txn-ops=9", "--max-txn-ops=8"], "--max-txn-ops=7", "", 7, "--max-txn-ops=7", ""),
            (
                &["--auto-compaction-retention=1", "--auto-compaction-mode=periodic --auto-compaction-retention=60m"],
                "",
                "",
                7,
                "--auto-compaction-retention=1",
                "",
            ),
            (&[revisions, "--auto-compaction-retention=1000"], "", "", 7, "", Code::SettingsDiffer.name()),
            (
                &["--heartbeat-interval=250 --election-timeout=2500", "--heartbeat-interval=250 --election-timeout=3000"],
                "",
                "",
                7,
                "",
                Code::SettingsDiffer.name(),
            ),
            (&[revisions], "", "", 4, revisions, ""),
            (&[revisions], "--auto-compaction-retention=1h", "", 7, "--auto-compaction-retention=1h", ""),
            (&["--max-txn-ops=9"], "", "Environment=ETCD_MAX_TXN_OPS=7", 7, "", ""),
            (&["--max-txn-ops=9"], "", "- {op: add, value: --max-txn-ops=7}", 7, "", ""),
            (&["--max-txn-ops=9"], "", "# --max-txn-ops=7", 7, "--max-txn-ops=9", ""),
            (&["--metrics=extensive"], "", "--listen-metrics-urls=http://a:1", 7, "--metrics=extensive", ""),
            (&["--experimental-corrupt-check-time=1h", "--corrupt-check-time=1h"], "", "", 7, "--corrupt-check-time=1h", ""),
            (&["--corrupt-check-time=1h"], "", "", 5, "--experimental-corrupt-check-time=1h", ""),
            (&["--enable-v2 --name a"], "", "", 5, "--enable-v2=true", ""),
            (&["--enable-v2=true"], "", "", 6, "", Code::SettingsUnsupported.name()),
            (&["--enable-v2=false"], "", "", 6, "", ""),
            (&["--max-txn-ops=$(reboot) --unsafe-no-fsync --wal-dir=/wal"], "", "", 7, "", ""),
        ] {
            assert_eq!(
                inherit(voters, own, further, minor),
                (flags.to_owned(), warning.to_owned()),
                "{voters:?} {own} {further}"
            );
        }
    }
}
