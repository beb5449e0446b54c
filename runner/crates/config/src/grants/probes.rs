//! The grant for measurements: what may be measured, and where.

use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use super::paths::{covering, granted};
use super::target::Target;
use crate::grants::{HostError, HostRequest};

/// Allows measurements. Relative paths are relative to the policy file's folder.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ProbesGrant {
    /// Directories in which the plugin may time writes, including all directories below them. A symbolic link that
    /// leads out of such a directory is not followed.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "granted")]
    pub fsync: Vec<PathBuf>,
    /// Paths whose file system's total and available space may be read, including all paths below them.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "granted")]
    pub disk_space: Vec<PathBuf>,
    /// Whether this node's total and available memory may be read.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub memory: bool,
    /// Whether the plugin may measure connections to the peer and client URLs of all members: connection time, packet
    /// size, clock offset and certificates.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub members: bool,
    /// Further targets for the same measurements, as `host:port`. The plugin must request the same host: a host name
    /// does not cover its address.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "targets")]
    pub targets: Vec<String>,
    /// PEM files, or directories of them, whose certificates may be read. The plugin never sees anything else in these
    /// files, such as private keys.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "granted")]
    pub certificates: Vec<PathBuf>,
    /// The one directory on the joining member's disk that `fsync` also covers. Only runner sets it.
    #[serde(skip)]
    pub member_disk: Option<PathBuf>,
}

/// Reads the operator's targets, and refuses one that could never match.
fn targets<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let targets = Vec::<String>::deserialize(deserializer)?;
    match targets.iter().find(|target| Target::parse(&format!("http://{target}")).is_err()) {
        Some(bad) => Err(serde::de::Error::custom(format!("{bad:?} is not a target; write it like \"10.0.0.1:2379\""))),
        None => Ok(targets),
    }
}

/// The most writes in one request. A disk that is far too slow for etcd (10 ms each) does as many in the time of one
/// call.
const MOST_WRITES: u32 = 1000;

/// The most connections in one request.
const MOST_CONNECTIONS: u32 = 100;

pub(super) fn permit(grant: Option<&ProbesGrant>, ask: &HostRequest) -> Result<(), HostError> {
    let grant = grant.ok_or_else(|| HostError::denied("measurements were not granted"))?;
    match ask {
        HostRequest::Fsync { directory, writes } => {
            counted("writes", *writes, MOST_WRITES)?;
            grant.for_fsync(directory).map(drop)
        }
        HostRequest::DiskSpace { path } => grant.for_disk_space(path).map(drop),
        HostRequest::Memory if grant.memory => Ok(()),
        HostRequest::Memory => Err(HostError::denied("reading this node's memory size was not granted")),
        HostRequest::Connect { url, times } => {
            counted("connections", *times, MOST_CONNECTIONS)?;
            grant.permit_target(&Target::parse(url)?, None)
        }
        HostRequest::PathMtu { url } | HostRequest::ClockOffset { url } | HostRequest::CertificatesOf { url } => {
            grant.permit_target(&Target::parse(url)?, None)
        }
        HostRequest::Certificates { path } => grant.for_certificates(path).map(drop),
        _ => Err(HostError::denied("this is not a measurement")),
    }
}

fn counted(what: &str, number: u32, most: u32) -> Result<(), HostError> {
    match number {
        0 => Err(HostError::invalid(format!("0 {what} measure nothing; ask for 1 to {most}"))),
        n if n > most => Err(HostError::invalid(format!("{n} {what} are too many; ask for 1 to {most}"))),
        _ => Ok(()),
    }
}

impl ProbesGrant {
    /// Returns the granted directory that covers `directory`.
    ///
    /// # Errors
    ///
    /// The same as for [`for_disk_space`](Self::for_disk_space).
    pub fn for_fsync(&self, directory: &str) -> Result<&Path, HostError> {
        match &self.member_disk {
            Some(disk) if disk.as_os_str() == directory && !self.fsync.is_empty() => Ok(disk),
            _ => covering(&self.fsync, directory, "fsync"),
        }
    }

    /// Returns the granted path that covers `path`.
    ///
    /// # Errors
    ///
    /// `invalid` if the path is not absolute or contains `.` or `..`; `denied` if no grant covers it.
    pub fn for_disk_space(&self, path: &str) -> Result<&Path, HostError> {
        covering(&self.disk_space, path, "diskSpace")
    }

    /// Returns the granted file or directory that covers `path`.
    ///
    /// # Errors
    ///
    /// The same as for [`for_disk_space`](Self::for_disk_space).
    pub fn for_certificates(&self, path: &str) -> Result<&Path, HostError> {
        covering(&self.certificates, path, "certificates")
    }

    /// Whether the operator listed this target in `targets`.
    pub fn names(&self, target: &Target) -> bool {
        self.targets.iter().any(|granted| target.is_named_by(granted))
    }

    /// Checks whether this target may be measured. `members` are the members' URLs. A caller that does not know them
    /// yet passes `None`, and checks again as soon as it does.
    ///
    /// # Errors
    ///
    /// `denied` if the target is neither listed nor a member.
    pub fn permit_target(&self, target: &Target, members: Option<&[String]>) -> Result<(), HostError> {
        let at_member = |urls: &[String]| urls.iter().filter_map(|u| Target::parse(u).ok()).any(|m| m.is_at(target));
        if self.names(target) || self.members && members.is_none_or(at_member) {
            return Ok(());
        }
        let but = if self.members { " and belongs to no member" } else { "" };
        Err(HostError::denied(format!("{target} is not among the granted targets{but}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kind(grant: &ProbesGrant, ask: &HostRequest) -> String {
        permit(Some(grant), ask).map_or_else(|refused| refused.kind, |()| "granted".into())
    }

    fn everything() -> ProbesGrant {
        ProbesGrant {
            fsync: vec!["/var/lib/etcd".into()],
            disk_space: vec!["/var".into()],
            memory: true,
            members: false,
            targets: vec!["cp-1:2379".into(), "[fd00::1]:2380".into()],
            certificates: vec!["/etc/kubernetes/pki".into()],
            member_disk: None,
        }
    }

    fn questions() -> Vec<HostRequest> {
        let url = || "https://cp-1:2379".to_owned();
        vec![
            HostRequest::Fsync { directory: "/var/lib/etcd".into(), writes: 10 },
            HostRequest::DiskSpace { path: "/var/log".into() },
            HostRequest::Memory,
            HostRequest::Connect { url: url(), times: 3 },
            HostRequest::PathMtu { url: url() },
            HostRequest::ClockOffset { url: url() },
            HostRequest::CertificatesOf { url: url() },
            HostRequest::Certificates { path: "/etc/kubernetes/pki/etcd/ca.crt".into() },
        ]
    }

    #[test]
    fn each_measurement_is_granted_by_its_own_key_and_by_no_other() {
        for ask in questions() {
            assert_eq!(kind(&everything(), &ask), "granted", "{ask:?}");
            assert_eq!(kind(&ProbesGrant::default(), &ask), "denied", "{ask:?}");
            assert_eq!(permit(None, &ask).unwrap_err().kind, "denied", "{ask:?}");
        }
        let fsync = ProbesGrant { fsync: everything().fsync, ..ProbesGrant::default() };
        let granted: Vec<bool> = questions().iter().map(|ask| kind(&fsync, ask) == "granted").collect();
        assert_eq!(granted, [true, false, false, false, false, false, false, false]);
    }

    #[test]
    fn numbers_out_of_range_are_invalid() {
        for writes in [0, 1001, u32::MAX] {
            assert_eq!(kind(&everything(), &HostRequest::Fsync { directory: "/var/lib/etcd".into(), writes }), "invalid");
        }
        for times in [0, 101, u32::MAX] {
            assert_eq!(kind(&everything(), &HostRequest::Connect { url: "https://cp-1:2379".into(), times }), "invalid");
        }
    }

    #[test]
    fn a_target_is_granted_whole_or_not_at_all() {
        let ask = |url: &str| kind(&everything(), &HostRequest::PathMtu { url: url.into() });
        assert_eq!(ask("http://cp-1:2379"), "granted");
        assert_eq!(ask("https://[fd00:0:0::1]:2380"), "granted");
        for url in ["https://cp-1:23790", "https://cp-1:2380", "https://cp-11:2379", "https://cp-1.evil.example:2379"] {
            assert_eq!(ask(url), "denied", "{url}");
        }
        assert_eq!(ask("https://cp-1:2379@evil.example:443"), "invalid");
    }

    #[test]
    fn a_grant_that_could_never_be_used_is_refused_when_it_is_read() {
        let read = |json: &str| serde_json::from_str::<ProbesGrant>(json).map_err(|e| e.to_string());
        let good = r#"{"fsync":["/var/lib/etcd"],"certificates":["pki"],"targets":["cp-1:2379","[fd00::1]:2380"]}"#;
        assert!(read(good).is_ok());
        for (json, why) in [
            (r#"{"fsync":["/var/../etc"]}"#, "contains `..`"),
            (r#"{"diskSpace":[""]}"#, "an empty path"),
            (r#"{"certificates":["../pki"]}"#, "contains `..`"),
            (r#"{"targets":["cp-1"]}"#, "\"cp-1\" is not a target"),
            (r#"{"targets":["https://cp-1:2379"]}"#, "is not a target"),
            (r#"{"targets":["*:2379/"]}"#, "is not a target"),
        ] {
            let error = read(json).expect_err(json);
            assert!(error.contains(why), "{json}: {error}");
        }
    }

    #[test]
    fn members_are_granted_once_they_are_known() {
        let grant = ProbesGrant { members: true, ..ProbesGrant::default() };
        let urls = ["https://10.0.0.1:2380".to_owned(), "not a URL".to_owned()];
        let member = Target::parse("https://10.0.0.1:2380").unwrap();
        let other = Target::parse("https://10.0.0.1:23800").unwrap();
        assert!(grant.permit_target(&other, None).is_ok());
        assert!(grant.permit_target(&member, Some(&urls)).is_ok());
        let refused = grant.permit_target(&other, Some(&urls)).unwrap_err();
        assert_eq!(refused.message, "10.0.0.1:23800 is not among the granted targets and belongs to no member");
    }
}
