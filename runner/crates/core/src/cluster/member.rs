//! Members and the member list, as etcd's `MemberList` returns them.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use url::{Host, Url};

use crate::text::{is_plain_name, one_line};

/// The longest name that a message shows: that of a host.
const MAX_LABEL_CHARS: usize = 253;

/// An etcd member id. Displayed, stored and parsed as etcd writes it: lower-case hex without leading zeros.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display)]
#[display("{:x}", self.0)]
pub struct MemberId(pub u64);

/// One member of the cluster's member list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member's id. etcd never reuses the id of a removed member.
    pub id: MemberId,
    /// The member's name. Empty until the member has started and published it.
    pub name: String,
    /// The URLs for the other members.
    pub peer_urls: Vec<String>,
    /// The URLs for clients. Empty until the member has started and published them.
    pub client_urls: Vec<String>,
    /// Whether the member is a learner: it receives the log and has no vote.
    pub learner: bool,
}

/// The member list of one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberList {
    /// The cluster's id, or zero if the answer did not contain it.
    pub cluster_id: u64,
    /// The members in etcd's order.
    pub members: Vec<Member>,
}

impl Member {
    /// Whether the member has published its name and client URLs, that is, whether its etcd has run once.
    pub fn started(&self) -> bool {
        !self.name.is_empty()
    }

    /// Whether the member has a vote.
    pub fn voter(&self) -> bool {
        !self.learner
    }

    /// Whether the member's peer URLs are exactly these, in any order and spelling.
    pub fn has_peer_urls(&self, urls: &[String]) -> bool {
        let plain = |urls: &[String]| urls.iter().map(|url| canonical(url)).collect::<BTreeSet<_>>();
        plain(&self.peer_urls) == plain(urls)
    }

    /// Whether the word is the member's name, one of its URLs, or the name or address of its node.
    pub fn is_on_node(&self, word: &str) -> bool {
        // k3s and RKE2 append eight hex digits to the node's name.
        let is_suffix = |suffix: &str| suffix.len() == 8 && suffix.chars().all(|c| c.is_ascii_hexdigit());
        let node =
            self.name.rsplit_once('-').filter(|(_, suffix)| is_suffix(suffix)).map_or(self.name.as_str(), |(node, _)| node);
        let mut names = vec![self.name.clone(), node.to_owned()];
        for url in self.peer_urls.iter().chain(&self.client_urls) {
            let Ok(parsed) = Url::parse(url) else { continue };
            names.extend([url.clone(), parsed.authority().to_owned()]);
            names.extend(parsed.host_str().map(|host| host.trim_matches(['[', ']']).to_owned()));
        }
        let (word, is_within) = (word.to_lowercase(), |long: &str, short: &str| {
            long.strip_prefix(short).is_some_and(|rest| rest.starts_with('.'))
        });
        let mut names = names.iter().filter(|name| !name.is_empty()).map(|name| name.to_lowercase());
        names.any(|name| name == word || is_within(&name, &word) || is_within(&word, &name))
    }

    /// Returns the member's name for messages, or its id if it has no name yet.
    pub fn label(&self) -> String {
        if self.name.is_empty() { format!("{} (not started)", self.id) } else { one_line(&self.name, MAX_LABEL_CHARS) }
    }

    /// Returns what a printed command calls the member: its name if a shell leaves that as it is,
    /// otherwise its id.
    pub fn argument(&self) -> String {
        if is_plain_name(&self.name) { self.name.clone() } else { self.id.to_string() }
    }
}

impl MemberList {
    /// Returns the member with this id.
    pub fn get(&self, id: MemberId) -> Option<&Member> {
        self.members.iter().find(|m| m.id == id)
    }

    /// Returns the member whose peer URLs are exactly these, in any order.
    pub fn by_peer_urls(&self, urls: &[String]) -> Option<&Member> {
        self.members.iter().find(|m| m.has_peer_urls(urls))
    }

    /// Returns the first member that uses any of these peer URLs.
    pub fn using_peer_url(&self, urls: &[String]) -> Option<&Member> {
        let urls: BTreeSet<_> = urls.iter().map(|url| canonical(url)).collect();
        self.members.iter().find(|m| m.peer_urls.iter().any(|url| urls.contains(&canonical(url))))
    }

    /// Returns every member with its peer URLs, as `--initial-cluster` names them. `own` is the member that gets the flag,
    /// and its name.
    ///
    /// etcd reads the flag as a map from names to URLs, and compares only the URLs with the cluster. So the others' names
    /// are free: a member gets its id if it has no name yet, if another one has the same, if a `,` or `=` in it would
    /// end it, or if it cannot be printed as it is.
    pub fn initial_cluster(&self, own: MemberId, own_name: &str) -> Vec<(String, String)> {
        let alone = |m: &Member| self.members.iter().all(|other| other.id == m.id || other.name != m.name);
        let usable = |m: &Member| {
            m.started() && m.name != own_name && alone(m) && !m.name.contains([',', '=']) && m.label() == m.name
        };
        let mut all = Vec::new();
        for m in &self.members {
            let name = match m.id == own {
                true => own_name.to_owned(),
                false if usable(m) => m.name.clone(),
                false => m.id.to_string(),
            };
            all.extend(m.peer_urls.iter().map(|url| (name.clone(), url.clone())));
        }
        all
    }

    /// Returns the members that vote.
    pub fn voters(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|m| m.voter())
    }

    /// Returns the members that do not vote.
    pub fn learners(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|m| m.learner)
    }
}

/// Returns the URL in one spelling: `https://[FD00:0:0::2]:2380/` is `https://[fd00::2]:2380`. etcd keeps a URL as it was
/// given, and compares what it means.
fn canonical(url: &str) -> String {
    // Most URLs leave no choice. Parsing them all made the simulated tests slower by a third.
    if !url.ends_with('/') && !url.contains(|c: char| c == '[' || c.is_ascii_uppercase()) {
        return url.to_owned();
    }
    Url::parse(url).map_or_else(|_| url.to_owned(), String::from)
}

/// Whether two URLs are the same, in any spelling.
pub(super) fn same_url(a: &str, b: &str) -> bool {
    a == b || canonical(a) == canonical(b)
}

/// Whether a URL leads to the machine that uses it.
pub fn leads_here(url: &str) -> bool {
    match Url::parse(url).ok().as_ref().and_then(Url::host) {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(ip)) => ip.is_loopback(),
        Some(Host::Ipv6(ip)) => ip.is_loopback(),
        None => false,
    }
}

/// Returns how many of `voters` voters must agree: more than half.
pub fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

impl fmt::Debug for MemberId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for MemberId {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u64::from_str_radix(text, 16).map(Self)
    }
}

impl Serialize for MemberId {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for MemberId {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        String::deserialize(d)?.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quorum_is_more_than_half() {
        assert_eq!([1, 2, 3, 4, 5, 6, 7].map(quorum), [1, 2, 2, 3, 3, 4, 4]);
    }

    fn member(id: u64, name: &str, url: &str) -> Member {
        let peer_urls = vec![url.to_owned()];
        Member { id: MemberId(id), name: name.to_owned(), peer_urls, client_urls: Vec::new(), learner: false }
    }

    #[test]
    fn names_that_etcd_would_confuse_are_replaced_by_ids() {
        let names = ["default", "default", "a,b", "a=b", "", "cp-1", "cp-2", "old"];
        let members = (1_u64..).zip(names).map(|(id, name)| member(id, name, &format!("http://m{id}:2380"))).collect();
        let list = MemberList { cluster_id: 1, members };
        let named: Vec<_> = list.initial_cluster(MemberId(8), "cp-2").into_iter().map(|(name, _)| name).collect();
        assert_eq!(named, ["1", "2", "3", "4", "5", "cp-1", "7", "cp-2"]);
    }

    #[test]
    fn a_url_is_the_same_in_every_spelling() {
        let m = member(1, "cp-1", "https://[FD00:0:0::2]:2380");
        let urls = |url: &str| vec![url.to_owned()];
        assert!(m.has_peer_urls(&urls("https://[fd00::2]:2380/")) && !m.has_peer_urls(&urls("https://[fd00::3]:2380")));
        let list = MemberList { cluster_id: 1, members: vec![m] };
        assert!(list.using_peer_url(&urls("https://[fd00::2]:2380")).is_some());
        assert!(list.using_peer_url(&urls("http://[fd00::2]:2380")).is_none());
    }

    #[test]
    fn ids_round_trip_in_etcds_spelling() {
        let id: MemberId = "8e9e05c52164694d".parse().unwrap();
        assert_eq!(id.0, 10276657743932975437);
        assert_eq!(serde_json::to_string(&id).unwrap(), "\"8e9e05c52164694d\"");
        assert_eq!(serde_json::from_str::<MemberId>("\"ff\"").unwrap(), MemberId(255));
    }
}
