//! The flags of one member, spelt as its etcd version understands them.

use std::collections::BTreeMap;
use std::path::Path;

use super::{MemberConfig, MemberTls, refuse};
use runner_core::Problem;
use runner_core::ports::MemberSpec;

pub use known::{has_flag, has_gate};
pub(super) use owned::owned;

pub(super) mod known;
pub(super) mod owned;

/// One flag: its name without dashes, and its value.
pub(super) type Flag = (&'static str, String);

/// The input for [`flags`], besides the member itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct FlagInput<'a> {
    /// The minor version: 5 for etcd 3.5. `None` if it is not known: flags that each version spells differently are
    /// then left out.
    pub(super) minor: Option<u32>,
    pub(super) data_dir: &'a Path,
    pub(super) listen_peer_urls: Option<&'a [String]>,
    pub(super) listen_client_urls: Option<&'a [String]>,
    pub(super) metrics_url: Option<&'a str>,
    pub(super) tls: Option<&'a MemberTls>,
    pub(super) cluster_token: Option<&'a str>,
}

impl<'a> FlagInput<'a> {
    /// Returns the input for a member that runner starts itself, with an etcd of this minor version.
    pub(super) fn of(config: &'a MemberConfig, minor: u32) -> Self {
        Self {
            minor: Some(minor),
            data_dir: &config.data_dir,
            listen_peer_urls: config.listen_peer_urls.as_deref(),
            listen_client_urls: config.listen_client_urls.as_deref(),
            metrics_url: config.metrics_url.as_deref(),
            tls: config.tls.as_ref(),
            cluster_token: config.cluster_token.as_deref(),
        }
    }
}

/// The hint for an argument that etcd does not take.
pub(super) const HINT: &str =
    "correct or omit it: it is from --etcd-arg, or from `etcd.local.extraArgs` in kubeadm's document";

/// Flags that have values of runner's and of the operator's. As etcd counts only the last flag of a name, both become one.
const MERGED: [&str; 2] = ["feature-gates", METRICS];

/// The flag for where etcd serves its metrics.
pub(super) const METRICS: &str = "listen-metrics-urls";

/// The flags of etcd up to 3.5 that are feature gates since 3.6, without `experimental-` (`server/embed/config.go`).
const GATES: [(&str, &str); 6] = [
    ("initial-corrupt-check", "InitialCorruptCheck"),
    ("compact-hash-check-enabled", "CompactHashCheck"),
    ("enable-lease-checkpoint", "LeaseCheckpoint"),
    ("enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
    ("txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
    ("stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
];

/// The flag with which etcd up to 3.5 compares its data with the other members' at a start.
const CORRUPT_CHECK: &str = "experimental-initial-corrupt-check";

/// The flag for the directory of the write-ahead log. runner has to know it, so the operator may not set it as a variable.
pub(super) const WAL_DIR: &str = "wal-dir";

/// The flag for the members that an etcd without a log expects.
pub(super) const INITIAL_CLUSTER: &str = "initial-cluster";

/// The flag for whether an etcd without a log founds a cluster, which is the default.
pub(super) const CLUSTER_STATE: &str = "initial-cluster-state";

/// The value of [`CLUSTER_STATE`] with which it does not.
pub(super) const EXISTING: &str = "existing";

/// The flag for where etcd logs to. The operator may only set it if runner does not, and not as a variable.
pub(super) const OUTPUTS: &str = "log-outputs";

/// The flags that would take the member out of runner's control, each with the reason.
const FORBIDDEN: &[(&str, &str)] = &[
    ("config-file", "etcd then ignores all other flags"),
    ("force-new-cluster", "it creates a new cluster from the member's data"),
    ("discovery", "runner sets the member list itself"),
    ("discovery-srv", "runner sets the member list itself"),
    ("auto-tls", "runner sets the certificates itself"),
    ("peer-auto-tls", "runner sets the certificates itself"),
];

/// Returns the value of [`INITIAL_CLUSTER`].
pub(super) fn initial_cluster(spec: &MemberSpec) -> String {
    let list: Vec<_> = spec.initial_cluster.iter().map(|(name, url)| format!("{name}={url}")).collect();
    list.join(",")
}

/// Returns the member's flags, in a fixed order, for every launcher.
///
/// The operator may not set the same flag: either it is in [`owned::OWNED`], or its values become one (`MERGED`).
/// Otherwise etcd would not start under systemd, where runner's flags are variables.
pub(super) fn flags(spec: &MemberSpec, input: &FlagInput<'_>) -> Vec<Flag> {
    let listen = |own: Option<&[String]>, advertised: &[String]| own.unwrap_or(advertised).join(",");
    let mut flags = vec![
        ("name", spec.name.clone()),
        ("data-dir", input.data_dir.display().to_string()),
        ("listen-peer-urls", listen(input.listen_peer_urls, &spec.peer_urls)),
        ("initial-advertise-peer-urls", spec.peer_urls.join(",")),
        ("listen-client-urls", listen(input.listen_client_urls, &spec.client_urls)),
        ("advertise-client-urls", spec.client_urls.join(",")),
        (INITIAL_CLUSTER, initial_cluster(spec)),
        (CLUSTER_STATE, if spec.existing { EXISTING } else { "new" }.to_owned()),
    ];
    if let (Some(token), false) = (input.cluster_token, spec.existing) {
        flags.push(("initial-cluster-token", token.to_owned()));
    }
    if let Some(tls) = input.tls {
        let path = |path: &Path| path.display().to_string();
        // Certificates are only for URLs that use TLS: etcd warns about others.
        if spec.client_urls.iter().any(|url| uses_tls(url)) {
            flags.extend([
                ("client-cert-auth", "true".to_owned()),
                ("trusted-ca-file", path(&tls.ca)),
                ("cert-file", path(&tls.server_cert)),
                ("key-file", path(&tls.server_key)),
            ]);
        }
        if spec.peer_urls.iter().any(|url| uses_tls(url)) {
            flags.extend([
                ("peer-client-cert-auth", "true".to_owned()),
                ("peer-trusted-ca-file", path(tls.peer_ca.as_ref().unwrap_or(&tls.ca))),
                ("peer-cert-file", path(&tls.peer_cert)),
                ("peer-key-file", path(&tls.peer_key)),
            ]);
        }
    }
    if let Some(url) = input.metrics_url {
        flags.push(("listen-metrics-urls", url.to_owned()));
    }
    match input.minor {
        // 3.4 logs in another format by default.
        Some(4) => {
            flags.push(("logger", "zap".to_owned()));
            flags.push((CORRUPT_CHECK, "true".to_owned()));
        }
        Some(5) => flags.push((CORRUPT_CHECK, "true".to_owned())),
        Some(_) => flags.push(("feature-gates", "InitialCorruptCheck=true".to_owned())),
        None => {}
    }
    flags.extend(outputs());
    flags
}

pub(super) fn uses_tls(url: &str) -> bool {
    url.starts_with("https://")
}

/// Returns the flag that makes etcd log to its standard error, where the log is read. By default etcd logs to the
/// system's journal if init started the process, and the log would be empty.
pub(super) fn outputs() -> Vec<Flag> {
    vec![(OUTPUTS, "stderr".to_owned())]
}

/// Returns the operator's arguments as an etcd of this minor version spells them: a configuration that all nodes share may
/// be older or newer than the etcd that this one starts.
pub(super) fn spelled(extra: &[String], minor: u32) -> Vec<String> {
    let one = |argument: &String| -> Option<Vec<String>> {
        let (name, value) = split(argument)?;
        let early = format!("experimental-{name}");
        Some(match name.strip_prefix("experimental-") {
            Some(bare) if has_flag(minor, bare) => vec![argument.replacen("experimental-", "", 1)],
            Some(bare) if minor >= 6 => {
                let (_, gate) = GATES.iter().find(|(old, _)| *old == bare)?;
                vec![format!("--feature-gates={gate}={}", value.unwrap_or("true"))]
            }
            // 3.6 has no v2 API, and no flag for it.
            None if minor >= 6 && name == "enable-v2" && value == Some("false") => Vec::new(),
            None if !has_flag(minor, name) && has_flag(minor, &early) => vec![argument.replacen(name, &early, 1)],
            None if minor < 6 && name == "feature-gates" => value?.split(',').map(old_flag).collect(),
            _ => return None,
        })
    };
    extra.iter().flat_map(|argument| one(argument).unwrap_or_else(|| vec![argument.clone()])).collect()
}

/// Returns the flag that etcd up to 3.5 has in place of this feature gate, or the gate if there is none.
fn old_flag(gate: &str) -> String {
    let known = gate.trim().split_once('=').and_then(|(name, value)| {
        let (old, _) = GATES.iter().find(|(_, new)| *new == name)?;
        Some(format!("--experimental-{old}={value}"))
    });
    known.unwrap_or_else(|| format!("--feature-gates={gate}"))
}

/// Returns the command line: runner's flags, then the operator's. Flags that both have become one, because etcd uses only
/// the last one.
pub(super) fn arguments(mut flags: Vec<Flag>, extra: &[String]) -> Result<Vec<String>, Problem> {
    let mut theirs = Vec::new();
    let mut rest = extra.iter();
    while let Some(argument) = rest.next() {
        let Some((name, value)) = split(argument) else {
            theirs.push(argument.clone());
            continue;
        };
        let said = format!("the flag `{argument}`");
        allow(name, &said)?;
        if name == OUTPUTS && flags.iter().any(|(ours, _)| *ours == OUTPUTS) {
            return Err(set_already(&said));
        }
        if MERGED.contains(&name)
            && let Some((_, ours)) = flags.iter_mut().find(|(ours, _)| *ours == name)
        {
            let value = value.or_else(|| rest.next().map(String::as_str)).unwrap_or_default();
            // Within the list the last value of a gate counts too, so the operator's value overrides runner's.
            ours.push(',');
            ours.push_str(value);
            continue;
        }
        if name == CORRUPT_CHECK
            && let Some((_, ours)) = flags.iter_mut().find(|(ours, _)| *ours == name)
        {
            value.unwrap_or("true").clone_into(ours);
            continue;
        }
        theirs.push(argument.clone());
    }
    Ok(flags.iter().map(|(name, value)| format!("--{name}={value}")).chain(theirs).collect())
}

/// Refuses variables for flags that runner sets or forbids. If a variable and a flag set the same option, etcd exits
/// with `conflicting environment variable is shadowed`.
pub(super) fn environment(env: &BTreeMap<String, String>) -> Result<(), Problem> {
    for name in env.keys() {
        if let Some(flag) = name.strip_prefix("ETCD_") {
            let (flag, said) = (flag.to_lowercase().replace('_', "-"), format!("the variable {name}"));
            allow(&flag, &said)?;
            if flag == OUTPUTS {
                return Err(set_already(&said));
            }
            if flag == WAL_DIR {
                let text = format!("{said} is not allowed: runner reads this directory from the flag");
                return Err(refuse(text, &[&format!("use the flag `--{flag}=…` instead")]));
            }
            // If runner sets the same by a flag, etcd exits. If it sets it by a variable, only the last of the two counts.
            if MERGED.contains(&flag.as_str()) || flag == CORRUPT_CHECK {
                let text = format!("{said} is not allowed: runner sets this itself");
                return Err(refuse(text, &[&format!("use the flag `--{flag}=…` instead: runner combines it with its own")]));
            }
        }
    }
    Ok(())
}

/// Returns the flags as environment variables: `ETCD_DATA_DIR` and its value.
pub(super) fn variables(flags: &[Flag]) -> impl Iterator<Item = (String, &str)> {
    flags.iter().map(|(flag, value)| (variable(flag), value.as_str()))
}

/// Returns the name of the flag's environment variable.
pub(super) fn variable(flag: &str) -> String {
    format!("ETCD_{}", flag.to_uppercase().replace('-', "_"))
}

/// Whether the flag would take the member out of runner's control.
pub(super) fn is_forbidden(name: &str) -> bool {
    FORBIDDEN.iter().any(|(forbidden, _)| *forbidden == name)
}

/// Whether runner's and the operator's values of this flag become one flag.
pub(super) fn is_merged(name: &str) -> bool {
    MERGED.contains(&name) || name == CORRUPT_CHECK
}

/// Returns the name of the flag in this argument, or `None` if the argument is a value.
pub(super) fn name(argument: &str) -> Option<&str> {
    split(argument).map(|(name, _)| name)
}

/// Sets the flag to this value, in place of those that it has.
pub(super) fn set(arguments: &mut Vec<String>, flag: &str, value: &str) {
    let mut others = Vec::new();
    let mut rest = arguments.drain(..);
    while let Some(argument) = rest.next() {
        match split(&argument) {
            Some((name, Some(_))) if name == flag => {}
            Some((name, None)) if name == flag => drop(rest.next()),
            _ => others.push(argument),
        }
    }
    drop(rest);
    others.push(format!("--{flag}={value}"));
    *arguments = others;
}

/// Returns the flag's value among the arguments. If there are several, the last one counts, as in etcd.
pub(super) fn last<'a>(arguments: &'a [String], flag: &'a str) -> Option<&'a str> {
    values(arguments, flag).next_back()
}

/// Whether this argument, in the spelling of any version, keeps etcd from comparing its data with every voter's at a start.
pub(super) fn disables_corrupt_check(argument: &str) -> bool {
    let value = match split(argument) {
        Some((CORRUPT_CHECK, value)) => value,
        Some(("feature-gates", Some(gates))) => {
            gates.rsplit(',').find_map(|gate| gate.trim().strip_prefix("InitialCorruptCheck="))
        }
        _ => None,
    };
    // The spellings that Go accepts for `true`.
    value.is_some_and(|value| !["1", "t", "T", "true", "True", "TRUE"].contains(&value))
}

pub(super) fn values<'a>(arguments: &'a [String], flag: &'a str) -> impl DoubleEndedIterator<Item = &'a str> {
    arguments.iter().enumerate().filter_map(move |(at, argument)| {
        let (_, value) = split(argument).filter(|(name, _)| *name == flag)?;
        value.or_else(|| arguments.get(at + 1).map(String::as_str))
    })
}

/// Splits `--name=value` into the flag's name and value. For `-name value` and `--name`, which are separate arguments,
/// the value is `None`.
pub(super) fn split(argument: &str) -> Option<(&str, Option<&str>)> {
    let bare = argument.strip_prefix("--").or_else(|| argument.strip_prefix('-'))?;
    match bare.split_once('=') {
        Some((name, value)) => Some((name, Some(value))),
        None => Some((bare, None)),
    }
}

fn allow(flag: &str, said: &str) -> Result<(), Problem> {
    if let Some((_, why)) = FORBIDDEN.iter().find(|(name, _)| *name == flag) {
        let hint = (flag == "config-file").then_some(super::ignored_settings::ETCD_FILE_HINT);
        return Err(refuse(format!("{said} cannot be used with runner: {why}"), hint.as_slice()));
    }
    if owned(flag).is_some() {
        return Err(set_already(said));
    }
    Ok(())
}

fn set_already(said: &str) -> Problem {
    refuse(format!("{said} is not allowed: runner sets it itself"), &["omit it, or use runner's own flag for it"])
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    fn spec(existing: bool) -> MemberSpec {
        MemberSpec {
            identity: None,
            started: false,
            name: "n2".into(),
            peer_urls: vec!["https://10.0.0.2:2380".into()],
            client_urls: vec!["https://10.0.0.2:2379".into()],
            initial_cluster: vec![
                ("n1".into(), "https://10.0.0.1:2380".into()),
                ("n2".into(), "https://10.0.0.2:2380".into()),
            ],
            existing,
        }
    }

    fn line(minor: u32, existing: bool, extra: &[&str]) -> Result<String, Problem> {
        let tls = MemberTls::in_folder("/pki");
        let listen = ["https://0.0.0.0:2379".to_owned()];
        let input = FlagInput {
            minor: Some(minor),
            data_dir: Path::new("/data"),
            listen_peer_urls: None,
            listen_client_urls: Some(&listen),
            metrics_url: Some("http://127.0.0.1:2381"),
            tls: Some(&tls),
            cluster_token: Some("token"),
        };
        let extra: Vec<_> = extra.iter().map(|e| (*e).to_owned()).collect();
        Ok(arguments(flags(&spec(existing), &input), &extra)?.join("\n"))
    }

    #[test]
    fn no_flag_of_runners_is_left_to_the_operator() {
        for (minor, existing) in [(4, false), (5, true), (6, true), (7, true)] {
            for flag in line(minor, existing, &[]).unwrap().lines().filter_map(name) {
                assert!(owned(flag).is_some() || is_merged(flag) || flag == OUTPUTS, "{flag}");
            }
        }
    }

    #[test]
    fn a_joining_member_of_3_6() {
        insta::assert_snapshot!(line(6, true, &["--quota-backend-bytes", "8589934592"]).unwrap(), @r"
        --name=n2
        --data-dir=/data
        --listen-peer-urls=https://10.0.0.2:2380
        --initial-advertise-peer-urls=https://10.0.0.2:2380
        --listen-client-urls=https://0.0.0.0:2379
        --advertise-client-urls=https://10.0.0.2:2379
        --initial-cluster=n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380
        --initial-cluster-state=existing
        --client-cert-auth=true
        --trusted-ca-file=/pki/ca.crt
        --cert-file=/pki/server.crt
        --key-file=/pki/server.key
        --peer-client-cert-auth=true
        --peer-trusted-ca-file=/pki/ca.crt
        --peer-cert-file=/pki/peer.crt
        --peer-key-file=/pki/peer.key
        --listen-metrics-urls=http://127.0.0.1:2381
        --feature-gates=InitialCorruptCheck=true
        --log-outputs=stderr
        --quota-backend-bytes
        8589934592
        ");
    }

    #[test]
    fn certificates_are_for_the_urls_that_use_tls() {
        let tls = MemberTls::in_folder("/pki");
        let config = MemberConfig { tls: Some(tls), ..MemberConfig::default() };
        let named = |peers: &str, clients: &str| {
            let spec = MemberSpec { peer_urls: vec![peers.to_owned()], client_urls: vec![clients.to_owned()], ..spec(true) };
            let flags = flags(&spec, &FlagInput::of(&config, 6));
            ["peer-cert-file", "cert-file"].map(|name| flags.iter().any(|(flag, _)| *flag == name))
        };
        let (plain, secure) = ("http://10.0.0.2:1", "https://10.0.0.2:2");
        assert_eq!(
            [named(plain, secure), named(secure, plain), named(plain, plain)],
            [[false, true], [true, false], [false; 2]]
        );
    }

    #[test]
    fn spelling_follows_the_version() {
        let has = |minor, flag: &str| line(minor, true, &[]).unwrap().lines().any(|l| l == flag);
        let old = "--experimental-initial-corrupt-check=true";
        let new = "--feature-gates=InitialCorruptCheck=true";
        assert_eq!([4, 5, 6, 7].map(|m| has(m, old)), [true, true, false, false]);
        assert_eq!([4, 5, 6, 7].map(|m| has(m, new)), [false, false, true, true]);
        assert_eq!([4, 5, 6, 7].map(|m| has(m, "--logger=zap")), [true, false, false, false]);
    }

    #[test]
    fn only_a_new_cluster_gets_a_token() {
        assert!(line(6, false, &[]).unwrap().contains("--initial-cluster-state=new\n--initial-cluster-token=token"));
        assert!(!line(6, true, &[]).unwrap().contains("token"));
    }

    #[test]
    fn feature_gates_are_merged() {
        for extra in [&["--feature-gates=A=true"][..], &["--feature-gates", "A=true"]] {
            assert!(line(7, true, extra).unwrap().contains("--feature-gates=InitialCorruptCheck=true,A=true\n"));
        }
        assert!(line(5, true, &["--feature-gates=A=true"]).unwrap().ends_with("\n--feature-gates=A=true"));
    }

    #[test]
    fn arguments_are_spelled_as_the_version_knows_them() {
        let said = |minor, argument: &str| spelled(&[argument.to_owned()], minor).join(" ");
        for (old, new) in [
            ("--experimental-corrupt-check-time=1h", "--corrupt-check-time=1h"),
            ("--experimental-compact-hash-check-enabled=true", "--feature-gates=CompactHashCheck=true"),
            ("--experimental-initial-corrupt-check=true", "--feature-gates=InitialCorruptCheck=true"),
            ("--experimental-watch-progress-notify-interval", "--watch-progress-notify-interval"),
            ("--quota-backend-bytes=1", "--quota-backend-bytes=1"),
        ] {
            assert_eq!([said(5, old), said(6, old), said(7, new), said(5, new)], [old, new, new, old]);
        }
        assert_eq!(
            (said(5, "--enable-v2=false"), said(6, "--enable-v2=false")),
            ("--enable-v2=false".into(), String::new())
        );
        let several = "--feature-gates=InitialCorruptCheck=true,CompactHashCheck=false,New=true";
        let old = "--experimental-initial-corrupt-check=true --experimental-compact-hash-check-enabled=false --feature-gates=New=true";
        assert_eq!([said(5, several), said(6, several)], [old, several]);
    }

    #[test]
    fn the_operator_may_decide_whether_etcd_compares() {
        let argument = "--experimental-initial-corrupt-check=false";
        assert!(line(5, true, &[argument]).unwrap().lines().any(|line| line == argument));
        assert_eq!(line(5, true, &[argument]).unwrap().matches("corrupt-check").count(), 1);
        assert!([argument, "--feature-gates=A=true,InitialCorruptCheck=false"].into_iter().all(disables_corrupt_check));
        assert!(
            !["--experimental-initial-corrupt-check", "--feature-gates=A=false"].into_iter().any(disables_corrupt_check)
        );
    }

    #[test]
    fn metrics_are_served_at_the_operators_urls_too() {
        let more = line(6, true, &["--listen-metrics-urls=http://10.0.0.2:2381"]).unwrap();
        assert!(more.contains("--listen-metrics-urls=http://127.0.0.1:2381,http://10.0.0.2:2381\n"), "{more}");
    }

    #[test]
    fn what_runner_decides_is_refused() {
        for extra in ["--name=x", "-name", "--data-dir", "--initial-cluster-state=new", "--log-outputs=stdout"] {
            assert!(line(6, true, &[extra]).unwrap_err().message.plain().ends_with("runner sets it itself"), "{extra}");
        }
        let refused = line(6, true, &["--config-file=/etc/etcd.yaml"]).unwrap_err().message;
        assert_eq!(
            refused,
            "the flag `--config-file=/etc/etcd.yaml` cannot be used with runner: etcd then ignores all other flags".into()
        );
        let env = |name: &str| environment(&BTreeMap::from([(name.to_owned(), "x".to_owned())]));
        assert!(env("ETCD_DATA_DIR").is_err() && env("ETCD_LOG_OUTPUTS").is_err() && env("ETCD_WAL_DIR").is_err());
        assert!(env("ETCD_FEATURE_GATES").unwrap_err().message.plain().ends_with("runner sets this itself"));
        // In a pod the kubelet keeps the log and runner does not set this flag, so the operator may.
        assert!(arguments(Vec::new(), &["--log-outputs=stdout".to_owned()]).is_ok());
        assert_eq!(env("ETCD_QUOTA_BACKEND_BYTES"), Ok(()));
        assert_eq!(env("GOMAXPROCS"), Ok(()));
    }

    #[test]
    fn variables_say_the_same() {
        let flags = [("name", "n2".to_owned()), ("listen-peer-urls", "http://a:1".to_owned())];
        let said: Vec<_> = variables(&flags).map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(said, ["ETCD_NAME=n2", "ETCD_LISTEN_PEER_URLS=http://a:1"]);
    }
}
