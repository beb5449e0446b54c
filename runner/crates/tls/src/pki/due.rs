//! Renews a certificate if it is due, and checks that the member serves it.

use std::path::PathBuf;
use std::time::Duration;

use jiff::Timestamp;
use runner_core::{Problem, message, runner};

use super::renew::{Inspection, NodeCertificate, REPLACE_CA_HINT};
use super::served::is_served_at;

/// A CA that expires within this time needs the operator's attention, because runner cannot replace it.
const CA_NOTICE: Duration = Duration::from_secs(365 * 24 * 3600);

/// What to renew.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// Only certificates that end within this time are due. `None` makes all due.
    pub within: Option<Duration>,
    /// Whether nothing is written and no member is asked.
    pub is_dry_run: bool,
}

/// What was done with a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// It was replaced.
    Renewed,
    /// It would have been replaced, but for the dry run.
    WouldRenew,
    /// It does not expire soon enough, or it already lasts as long as its CA.
    NotDue,
    /// It is due, and could not be renewed.
    CannotRenew,
}

/// The result for one certificate.
#[derive(Debug)]
pub struct Entry {
    /// The certificate's file.
    pub path: PathBuf,
    /// What the file held before, or `None` if it could not be read.
    pub before: Option<Inspection>,
    /// The end of the new certificate.
    pub new_end: Option<Timestamp>,
    /// What was done.
    pub action: Action,
    /// The URLs at which the member was seen to serve what the file holds now.
    pub served_at: Vec<String>,
    /// What an operator must mend.
    pub problems: Vec<Problem>,
    /// What an operator should know.
    pub warnings: Vec<String>,
}

impl Action {
    /// Returns the word in kebab-case.
    pub fn name(self) -> &'static str {
        match self {
            Self::Renewed => "renewed",
            Self::WouldRenew => "would-renew",
            Self::NotDue => "not-due",
            Self::CannotRenew => "cannot-renew",
        }
    }
}

/// Renews the certificate if it is due, and checks that these URLs serve it. Blocks.
pub fn renew_if_due(certificate: &NodeCertificate, urls: &[String], request: Request) -> Entry {
    let mut entry = Entry {
        path: certificate.path.clone(),
        before: None,
        new_end: None,
        action: Action::CannotRenew,
        served_at: Vec::new(),
        problems: Vec::new(),
        warnings: Vec::new(),
    };
    match entry.renew(certificate, request) {
        Ok(action) => entry.action = action,
        Err(problem) => entry.problems.push(problem),
    }
    // Also if it is not due: the command that renewed it may have been killed before it could check.
    let is_own = entry.before.is_some_and(|before| before.is_own);
    if is_own && !request.is_dry_run && entry.action != Action::CannotRenew {
        urls.iter().for_each(|url| entry.verify(certificate, url));
    }
    entry
}

impl Entry {
    fn renew(&mut self, certificate: &NodeCertificate, request: Request) -> Result<Action, Problem> {
        let before = *self.before.insert(certificate.inspect()?);
        if request.within.is_some_and(|window| !before.ends_within(window)) {
            return Ok(Action::NotDue);
        }
        let (path, ca) = (certificate.path.display(), certificate.ca.display());
        let Some(renewal) = certificate.prepare_renewal()? else {
            if !before.ends_within(CA_NOTICE) {
                return Ok(Action::NotDue);
            }
            let text = format!("{path} cannot be extended: its CA {ca} expires by {}", before.not_after);
            return Err(Problem::new(text).hint(REPLACE_CA_HINT));
        };
        let read_time = |file: &PathBuf| file.metadata().and_then(|about| about.modified()).ok();
        if read_time(&certificate.ca) > read_time(&certificate.path) {
            self.warnings.push(format!(
                "{ca} is newer than its certificates, and etcd reads it only when it starts: restart each member, one at a time, \
                 before the earlier CA expires"
            ));
        }
        if !request.is_dry_run {
            renewal.install()?;
        }
        self.new_end = Some(renewal.not_after);
        if (Inspection { not_after: renewal.not_after, ..before }).ends_within(CA_NOTICE) {
            self.warnings
                .push(format!("the CA {ca} ends at {}, and its certificates with it: replace it", renewal.not_after));
        }
        Ok(if request.is_dry_run { Action::WouldRenew } else { Action::Renewed })
    }

    fn verify(&mut self, certificate: &NodeCertificate, url: &str) {
        let path = certificate.path.display();
        match is_served_at(certificate, url) {
            Ok(true) => self.served_at.push(url.to_owned()),
            Ok(false) => {
                self.problems.push(Problem::new(format!("{url} serves another certificate than {path}")).hint(message!(
                    "check which file its etcd reads; a container that mounts the file instead of its directory needs a \
                     restart, once {} shows that the other members are healthy",
                    runner!(Status)
                )))
            }
            Err(error) => self.warnings.push(format!(
                "cannot check that {url} serves {path}: {error}; if the member is stopped, it reads the file when it starts"
            )),
        }
    }
}
