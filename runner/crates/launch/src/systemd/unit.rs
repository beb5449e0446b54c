//! Generates the text of the unit and of its environment file.
//!
//! runner's flags are variables in the environment file, so that an operator can change them in one place. The command
//! line has the data directory, which tells whose process it is, and the operator's own flags. Quoting:
//! systemd.service(5), "Command lines", and systemd.exec(5), `EnvironmentFile=`.

use std::path::Path;

use crate::data_dir::tombstone;
use crate::flags::{self, Flag, FlagInput};
use crate::{EtcdVersion, SystemdConfig, mark, refuse, removal};
use runner_core::Problem;
use runner_core::ports::MemberSpec;

/// What `ProtectSystem=strict` leaves writable, apart from the kernel's own file systems.
const UNPROTECTED_FOLDERS: [&str; 4] = ["/home", "/root", "/run", "/run/user"];

/// The text of a unit and of its environment file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Files {
    pub(super) unit: String,
    pub(super) environment: String,
}

/// Returns both files for this member. `environment` is the path of the environment file.
pub(super) fn files(
    spec: &MemberSpec,
    config: &SystemdConfig,
    version: &EtcdVersion,
    environment: &Path,
) -> Result<Files, Problem> {
    let member = &config.member;
    let mut flags = flags::flags(spec, &FlagInput::of(member, version.minor));
    let at = flags.iter().position(|(name, _)| *name == "data-dir");
    let data_dir = at.map(|at| flags.remove(at)).into_iter();
    // What the operator sets, too, becomes one flag on the command line.
    let extra = flags::spelled(&member.extra_args, version.minor);
    let both = |name: &str| flags::is_merged(name) && extra.iter().any(|argument| flags::name(argument) == Some(name));
    let merged: Vec<Flag> = flags.extract_if(.., |(name, _)| both(name)).collect();
    let arguments = flags::arguments(data_dir.chain(merged).collect(), &extra)?;
    let program = config.etcd.display().to_string();
    let command: Result<Vec<_>, _> = std::iter::once(&program).chain(&arguments).map(|word| argument(word)).collect();
    let mark = mark::line(&spec.name, spec.identity.as_ref());
    // etcd creates the log's directory beside it, and renames it.
    let log = member.directories().wal.and_then(|wal| Some(wal.parent()?.to_owned()));
    let folders = std::iter::once(&member.data_dir).chain(&log);
    let written = folders.map(|folder| path(folder)).collect::<Result<Vec<_>, _>>()?;
    let unit = format!(
        "\
{mark}
[Unit]
Description=etcd member {name}
Documentation=https://etcd.io/docs/
Wants=network-online.target
After=network-online.target
# A member must never start without its data or its log, which may be on disks of their own.
RequiresMountsFor={written}
# systemd keeps restarting a member that cannot reach the other members yet.
StartLimitIntervalSec=0

[Service]
# Not `notify`: etcd is ready only with a quorum, and the node must finish booting without one.
Type=exec
EnvironmentFile={environment}
ExecStart={command}
# Keeps a member stopped once a cluster has removed it.
ExecStopPost=-+/bin/sh -c '{fence}' {tombstone}
SyslogIdentifier={unit}
Restart=on-failure
RestartSec=5s
LimitNOFILE=65536
OOMScoreAdjust=-999
NoNewPrivileges=yes
ProtectSystem=strict
ReadOnlyPaths={read_only}
ReadWritePaths={written}
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectControlGroups=yes
PrivateDevices=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
LockPersonality=yes
ProtectClock=yes
ProtectHostname=yes
ProtectKernelLogs=yes
RestrictSUIDSGID=yes
MemoryDenyWriteExecute=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
# For data and keys that belong to another user, ports below 1024, and --memory-mlock.
CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_NET_BIND_SERVICE CAP_IPC_LOCK
UMask=0077

[Install]
WantedBy=multi-user.target
",
        name = spec.name.replace('%', "%%"),
        environment = path(environment)?,
        command = command?.join(" "),
        fence = removal::write_script().replace('%', "%%").replace('$', "$$"),
        tombstone = argument(&tombstone::locate(&member.data_dir).display().to_string())?,
        read_only = list_read_only(&written),
        written = written.join(" "),
        unit = config.unit,
    );
    let theirs = member.env.iter().map(|(name, value)| (name.clone(), value.as_str()));
    let lines: Result<Vec<_>, _> =
        flags::variables(&flags).chain(theirs).map(|(name, text)| variable(&name, text)).collect();
    Ok(Files { unit, environment: format!("{mark}\n{}\n", lines?.join("\n")) })
}

/// Returns the value of `ReadOnlyPaths=`. A writable folder below one of these stays writable, but a
/// folder that is in both settings would not.
fn list_read_only(written: &[String]) -> String {
    let is_written = |folder: &str| written.iter().any(|other| Path::new(other) == Path::new(folder));
    let folders = UNPROTECTED_FOLDERS.into_iter().filter(|folder| !is_written(folder));
    // With `-`, the folder need not exist.
    folders.map(|folder| format!("-{folder}")).collect::<Vec<_>>().join(" ")
}

/// Escapes a word of a command line, so that nothing in it is read as a specifier, a variable or a quote.
fn argument(word: &str) -> Result<String, Problem> {
    let escaped = one_line(word)?.replace('%', "%%").replace('$', "$$");
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_=./:,@+[]%$".contains(c);
    Ok(if !word.is_empty() && escaped.chars().all(plain) { escaped } else { quoted(&escaped) })
}

/// Escapes a path as a setting's value. Refuses paths with spaces or quotes: systemd splits some settings at spaces,
/// and supports no quotes in others.
fn path(path: &Path) -> Result<String, Problem> {
    let text = path.display().to_string();
    if text.contains(|c: char| c.is_whitespace() || c.is_control() || "\"'\\".contains(c)) {
        return Err(refuse(
            format!("{text:?} cannot be used in a systemd unit"),
            &["use a path without spaces, quotes and backslashes"],
        ));
    }
    Ok(text.replace('%', "%%"))
}

/// Returns a line of the environment file: `NAME="value"`.
fn variable(name: &str, value: &str) -> Result<String, Problem> {
    let usable = |c: char| c.is_ascii_alphanumeric() || c == '_';
    if name.is_empty() || !name.chars().all(usable) {
        return Err(refuse(format!("{name:?} is not a valid environment variable name"), &[]));
    }
    Ok(format!("{name}={}", quoted(one_line(value)?)))
}

pub(super) fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

fn one_line(text: &str) -> Result<&str, Problem> {
    match text.contains(|c: char| c.is_control()) {
        false => Ok(text),
        true => Err(refuse(format!("{text:?} cannot be used in a systemd unit: it contains a control character"), &[])),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemberConfig;
    use runner_core::cluster::MemberId;
    use runner_core::ports::Identity;

    fn spec() -> MemberSpec {
        MemberSpec {
            identity: Some(Identity { cluster_id: 7, member_id: MemberId(0xbeef) }),
            started: false,
            name: "n2".into(),
            peer_urls: vec!["http://10.0.0.2:2380".into()],
            client_urls: vec!["http://10.0.0.2:2379".into()],
            initial_cluster: vec![
                ("n1".into(), "http://10.0.0.1:2380".into()),
                ("n2".into(), "http://10.0.0.2:2380".into()),
            ],
            existing: true,
        }
    }

    fn written(version: &str, extra: &[&str], env: &[(&str, &str)]) -> Result<Files, Problem> {
        let member = MemberConfig {
            data_dir: "/var/lib/etcd".into(),
            metrics_url: Some("http://127.0.0.1:2381".into()),
            extra_args: extra.iter().map(|e| (*e).to_owned()).collect(),
            env: env.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
            ..MemberConfig::default()
        };
        let config = SystemdConfig { etcd: "/usr/local/bin/etcd".into(), member, ..SystemdConfig::default() };
        files(&spec(), &config, &version.parse()?, Path::new("/etc/systemd/system/etcd.env"))
    }

    #[test]
    fn a_joining_member() {
        let files = written("3.6.5", &["--quota-backend-bytes=1"], &[("GOGC", "50")]).unwrap();
        insta::assert_snapshot!(files.unit, @r#"
        # Written by runner for the etcd member n2 (member beef of cluster 7); removed when its join is undone.
        [Unit]
        Description=etcd member n2
        Documentation=https://etcd.io/docs/
        Wants=network-online.target
        After=network-online.target
        # A member must never start without its data or its log, which may be on disks of their own.
        RequiresMountsFor=/var/lib/etcd
        # systemd keeps restarting a member that cannot reach the other members yet.
        StartLimitIntervalSec=0

        [Service]
        # Not `notify`: etcd is ready only with a quorum, and the node must finish booting without one.
        Type=exec
        EnvironmentFile=/etc/systemd/system/etcd.env
        ExecStart=/usr/local/bin/etcd --data-dir=/var/lib/etcd --quota-backend-bytes=1
        # Keeps a member stopped once a cluster has removed it.
        ExecStopPost=-+/bin/sh -c 'journalctl --sync; log=$$(journalctl -q -o cat -n 200 _SYSTEMD_INVOCATION_ID=$$INVOCATION_ID); printf %%s "$$log" | grep -q ".msg.:.server error.,.error.:.the member has been permanently removed from the cluster.}$$" || exit 0; id=$$(printf %%s "$$log" | grep -o ".local-member-id.:.[0-9a-f]*." | tail -n 1); set -C; (echo "This file is a tombstone by runner, version 1."; echo "A cluster has removed this member, and etcd does not start while this file is here. Keep the data, and run runner status."; echo "$$id") > "$$0"; sync -f "$$0"' /var/lib/etcd/proxy
        SyslogIdentifier=etcd
        Restart=on-failure
        RestartSec=5s
        LimitNOFILE=65536
        OOMScoreAdjust=-999
        NoNewPrivileges=yes
        ProtectSystem=strict
        ReadOnlyPaths=-/home -/root -/run -/run/user
        ReadWritePaths=/var/lib/etcd
        ProtectKernelTunables=yes
        ProtectKernelModules=yes
        ProtectControlGroups=yes
        PrivateDevices=yes
        RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        LockPersonality=yes
        ProtectClock=yes
        ProtectHostname=yes
        ProtectKernelLogs=yes
        RestrictSUIDSGID=yes
        MemoryDenyWriteExecute=yes
        SystemCallArchitectures=native
        SystemCallFilter=@system-service
        SystemCallErrorNumber=EPERM
        # For data and keys that belong to another user, ports below 1024, and --memory-mlock.
        CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_NET_BIND_SERVICE CAP_IPC_LOCK
        UMask=0077

        [Install]
        WantedBy=multi-user.target
        "#);
        insta::assert_snapshot!(files.environment, @r#"
        # Written by runner for the etcd member n2 (member beef of cluster 7); removed when its join is undone.
        ETCD_NAME="n2"
        ETCD_LISTEN_PEER_URLS="http://10.0.0.2:2380"
        ETCD_INITIAL_ADVERTISE_PEER_URLS="http://10.0.0.2:2380"
        ETCD_LISTEN_CLIENT_URLS="http://10.0.0.2:2379"
        ETCD_ADVERTISE_CLIENT_URLS="http://10.0.0.2:2379"
        ETCD_INITIAL_CLUSTER="n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380"
        ETCD_INITIAL_CLUSTER_STATE="existing"
        ETCD_LISTEN_METRICS_URLS="http://127.0.0.1:2381"
        ETCD_FEATURE_GATES="InitialCorruptCheck=true"
        ETCD_LOG_OUTPUTS="stderr"
        GOGC="50"
        "#);
    }

    #[test]
    fn odd_values_stay_what_they_are() {
        let files = written("3.6.5", &["--a=b c\"$x%y\\"], &[("ODD", "a \"b\" $c \\d %e")]).unwrap();
        assert!(
            files.unit.contains(r#"ExecStart=/usr/local/bin/etcd --data-dir=/var/lib/etcd "--a=b c\"$$x%%y\\""#),
            "{}",
            files.unit
        );
        assert!(files.environment.contains(r#"ODD="a \"b\" $c \\d %e""#), "{}", files.environment);
        for (extra, env) in [(&["--a=b\nc"][..], &[][..]), (&[], &[("A", "b\nc")]), (&[], &[("A=", "b")])] {
            assert!(written("3.6.5", extra, env).is_err(), "{extra:?} {env:?}");
        }
        assert!(path(Path::new("/var/lib/my etcd")).is_err());
    }

    #[test]
    fn a_log_apart_from_the_data_can_be_written() {
        let files = written("3.6.5", &["--wal-dir=/fast/etcd/wal"], &[]).unwrap();
        for setting in ["ReadWritePaths", "RequiresMountsFor"] {
            assert!(files.unit.contains(&format!("\n{setting}=/var/lib/etcd /fast/etcd\n")), "{}", files.unit);
        }
    }

    #[test]
    fn a_folder_that_holds_the_log_is_not_read_only() {
        let files = written("3.6.5", &["--wal-dir=/root/wal"], &[]).unwrap();
        let settings = "\nReadOnlyPaths=-/home -/run -/run/user\nReadWritePaths=/var/lib/etcd /root\n";
        assert!(files.unit.contains(settings), "{}", files.unit);
    }

    #[test]
    fn feature_gates_of_both_become_one_flag() {
        let files = written("3.6.5", &["--feature-gates=A=true"], &[]).unwrap();
        assert!(files.unit.contains(" --feature-gates=InitialCorruptCheck=true,A=true\n"), "{}", files.unit);
        assert!(!files.environment.contains("FEATURE_GATES"));
    }
}
