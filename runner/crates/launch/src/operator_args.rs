//! The operator's arguments for etcd, where runner sets the same flags.
//!
//! kubeadm passes every entry of `extraArgs` on to etcd, so documents in the field have such flags, too: copied from
//! kubeadm's own manifest, from a list of all defaults, or from the first node of the cluster.

use std::collections::BTreeSet;

use super::flags::{self, FlagInput, METRICS, OUTPUTS, owned};
use super::url::{self, Listen, listens_here};
use super::{MemberConfig, refuse};
use runner_core::Problem;
use runner_core::ports::MemberSpec;

/// Where an argument is from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArgOrigin {
    /// This node's command line.
    Node,
    /// A configuration that all nodes of the cluster share.
    Cluster,
}

/// The flag with which a member does not wait for its disk. People set it for tests, and copy it.
const NO_SYNC: &str = "unsafe-no-fsync";

/// The flags whose value differs from node to node.
const OF_ONE_NODE: [&str; 6] = [
    "name",
    "initial-advertise-peer-urls",
    "advertise-client-urls",
    "initial-cluster",
    "initial-cluster-state",
    "initial-cluster-token",
];

impl MemberConfig {
    /// Adds the operator's arguments for etcd. `member` is the member as it will start; its list of members is not
    /// looked at.
    ///
    /// An argument that says the same as runner's own flag is left out. So is one with etcd's default, and one that was
    /// written for another node of the cluster; where runner's value differs, a sentence for the operator is returned.
    ///
    /// # Errors
    ///
    /// Fails if an argument contradicts a flag that runner has to set. The hint names runner's own way.
    pub fn add_args(
        &mut self,
        member: &MemberSpec,
        arguments: &[String],
        origin: ArgOrigin,
    ) -> Result<Vec<String>, Problem> {
        let ours = flags::flags(member, &FlagInput { minor: None, ..FlagInput::of(self, 0) });
        let mut notes = Vec::new();
        let mut rest = arguments.iter().peekable();
        while let Some(argument) = rest.next() {
            let concerns =
                |flag: &str| flag == METRICS || flag == OUTPUTS || flags::is_forbidden(flag) || owned(flag).is_some();
            let Some((flag, given)) = flags::split(argument).filter(|(flag, _)| concerns(flag)) else {
                if flags::split(argument)
                    .is_some_and(|(flag, value)| flag == NO_SYNC && value.is_none_or(|it| same(it, "true")))
                {
                    notes.push(format!(
                        "etcd's argument {NO_SYNC}: this member confirms writes before they are on its disk; after a power cut the \
                         cluster may lose them"
                    ));
                }
                if flags::disables_corrupt_check(argument) {
                    notes.push(format!(
                        "etcd's argument {argument}: this member does not compare its data with the others' when it starts"
                    ));
                }
                self.extra_args.push(argument.clone());
                continue;
            };
            let following = || rest.next_if(|next| !next.starts_with('-')).map_or("true", String::as_str);
            let given = given.unwrap_or_else(following);
            let own = ours.iter().find(|(name, _)| *name == flag).map(|(_, own)| own.as_str());
            let note = match flag {
                METRICS => self.take_metrics_urls(given, origin)?,
                "initial-cluster-token" if !member.existing => {
                    self.cluster_token = Some(given.to_owned());
                    None
                }
                _ if owned(flag).is_some() => self.settle((flag, given), own, origin)?,
                // With etcd's default, nothing is asked for.
                OUTPUTS if ["default", "stderr"].contains(&given) => None,
                _ if flag != OUTPUTS && (given.is_empty() || same(given, "false")) => None,
                _ => {
                    self.extra_args.push(format!("--{flag}={given}"));
                    None
                }
            };
            notes.extend(note);
        }
        Ok(notes)
    }

    /// Decides about a flag that runner sets to `own`. Returns a sentence if the operator's value is ignored.
    fn settle(
        &mut self,
        (flag, given): (&str, &str),
        own: Option<&str>,
        origin: ArgOrigin,
    ) -> Result<Option<String>, Problem> {
        if own.is_some_and(|own| same(own, given)) || self.listens_too(flag, own, given) {
            return Ok(None);
        }
        let (_, usual, way) = owned(flag).unwrap_or_default();
        let elsewhere = || flag.starts_with("listen-") && !urls(given).iter().all(|url| listens_here(url));
        let not_here = origin == ArgOrigin::Cluster && (OF_ONE_NODE.contains(&flag) || elsewhere());
        if given.is_empty() || usual.split('|').any(|usual| same(usual, given)) || not_here {
            let why = |own: &str| match flag.starts_with("initial-cluster") {
                true => "runner takes it from the cluster".to_owned(),
                false => format!("on this node it is {own}"),
            };
            return Ok(own.map(|own| format!("etcd's argument {flag}={given} is ignored: {}", why(own))));
        }
        let own = own.map(|own| format!(", {own}")).unwrap_or_default();
        Err(refuse(format!("etcd's argument {flag}={given} contradicts runner's{own}"), &[way]))
    }

    /// Takes these listen URLs in place of runner's, if they are this node's and include its own.
    fn listens_too(&mut self, flag: &str, own: Option<&str>, given: &str) -> bool {
        let place = match flag {
            "listen-peer-urls" => &mut self.listen_peer_urls,
            "listen-client-urls" => &mut self.listen_client_urls,
            _ => return false,
        };
        let given = urls(given);
        let theirs: Vec<Listen> = given.iter().filter_map(|url| url::listen(url).ok()).collect();
        let reached = |own: &String| url::listen(own).is_ok_and(|own| theirs.iter().any(|theirs| theirs.includes(&own)));
        let fits = theirs.len() == given.len()
            && given.iter().all(|url| listens_here(url))
            && urls(own.unwrap_or_default()).iter().all(reached);
        if fits {
            *place = Some(given);
        }
        fits
    }

    /// Takes these URLs for the metrics in place of runner's. runner and the probes use the first that is plain HTTP.
    fn take_metrics_urls(&mut self, given: &str, origin: ArgOrigin) -> Result<Option<String>, Problem> {
        let (mut here, elsewhere): (Vec<_>, Vec<_>) = urls(given).into_iter().partition(|url| listens_here(url));
        if let (Some(url), ArgOrigin::Node) = (elsewhere.first(), origin) {
            let what = url::listen(url).err();
            return Err(
                what.unwrap_or_else(|| refuse(format!("{url} is not an address of this node"), &["see `ip address`"]))
            );
        }
        if let Some(plain) = here.iter().position(|url| url.starts_with("http://")) {
            self.metrics_url = Some(here.remove(plain));
        }
        if !here.is_empty() {
            self.extra_args.push(format!("--{METRICS}={}", here.join(",")));
        }
        let note =
            format!("etcd's argument {METRICS}: {} is ignored: it is not an address of this node", elsewhere.join(", "));
        Ok((!elsewhere.is_empty()).then_some(note))
    }
}

fn urls(text: &str) -> Vec<String> {
    let urls = text.split(',').map(|url| url.trim().trim_end_matches('/').to_owned());
    urls.filter(|url| !url.is_empty()).collect()
}

/// Whether two values of a flag mean the same to etcd: the order of a list does not matter, nor Go's spellings of `true`.
fn same(one: &str, other: &str) -> bool {
    let plain = |text: &str| -> BTreeSet<String> {
        let word = |text: String| match text.as_str() {
            "1" | "t" | "T" | "TRUE" | "True" => "true".to_owned(),
            "0" | "f" | "F" | "FALSE" | "False" => "false".to_owned(),
            _ => text.replace("://127.0.0.1", "://localhost"),
        };
        urls(text).into_iter().map(word).collect()
    };
    plain(one) == plain(other)
}

#[cfg(test)]
mod tests {

    use runner_core::message::testing::Plain as _;

    use super::*;
    use crate::MemberTls;

    fn add(argument: &str, origin: ArgOrigin) -> Result<(MemberConfig, Vec<String>), String> {
        let tls = MemberTls::in_folder("/pki");
        let mut config = MemberConfig {
            data_dir: "/var/lib/etcd".into(),
            metrics_url: Some("http://127.0.0.1:2381".into()),
            tls: Some(tls),
            ..MemberConfig::default()
        };
        let member = MemberSpec {
            identity: None,
            name: "cp-2".into(),
            peer_urls: vec!["https://127.0.0.1:2380".into()],
            client_urls: vec!["https://127.0.0.1:2379".into()],
            initial_cluster: Vec::new(),
            existing: true,
            started: false,
        };
        let shown = |problem: Problem| format!("{}; {}", problem.message.plain(), problem.hints.plain().join("; "));
        let notes = config.add_args(&member, &[argument.to_owned()], origin).map_err(shown)?;
        Ok((config, notes))
    }

    const BOTH: [ArgOrigin; 2] = [ArgOrigin::Node, ArgOrigin::Cluster];

    #[test]
    fn what_says_the_same_is_no_conflict() {
        for argument in [
            "--name=cp-2",
            "--data-dir=/var/lib/etcd/",
            "-listen-peer-urls=https://127.0.0.1:2380/",
            "--client-cert-auth",
            "--peer-client-cert-auth=1",
            "--cert-file=/pki/server.crt",
            "--listen-metrics-urls=http://localhost:2381",
            "--initial-cluster-state=existing",
            "--logger=zap",
            "--force-new-cluster=false",
        ] {
            for origin in BOTH {
                let (config, notes) = add(argument, origin).unwrap();
                assert_eq!((config.extra_args, notes), (vec![], vec![]), "{argument}");
            }
        }
    }

    #[test]
    fn etcds_default_gives_way_to_runners_value() {
        for (flag, defaults, _) in flags::owned::OWNED {
            for (origin, default) in BOTH.into_iter().flat_map(|origin| defaults.split('|').map(move |one| (origin, one))) {
                let (config, _) = add(&format!("--{flag}={default}"), origin).unwrap();
                assert_eq!(config.extra_args, [""; 0], "{flag}");
            }
        }
    }

    #[test]
    fn what_is_for_another_node_is_left_out_and_said() {
        for (argument, note) in [
            ("--name=cp-1", "etcd's argument name=cp-1 is ignored: on this node it is cp-2"),
            (
                "--listen-client-urls=https://127.0.0.1:2379,https://192.0.2.1:2379",
                "etcd's argument listen-client-urls=https://127.0.0.1:2379,https://192.0.2.1:2379 is ignored: on this node \
                 it is https://127.0.0.1:2379",
            ),
            (
                "--listen-metrics-urls=http://127.0.0.1:2381,http://192.0.2.1:2381",
                "etcd's argument listen-metrics-urls: http://192.0.2.1:2381 is ignored: it is not an address of this node",
            ),
        ] {
            let (config, notes) = add(argument, ArgOrigin::Cluster).unwrap();
            assert_eq!((config.extra_args, notes), (vec![], vec![note.to_owned()]));
            assert!(add(argument, ArgOrigin::Node).is_err(), "{argument}");
        }
    }

    #[test]
    fn a_contradiction_names_runners_own_way() {
        let said = |argument: &str| add(argument, ArgOrigin::Cluster).unwrap_err();
        insta::assert_snapshot!(said("--data-dir=/srv/etcd"), @"etcd's argument data-dir=/srv/etcd contradicts runner's, /var/lib/etcd; use --data-dir, or `etcd.local.dataDir` in kubeadm's document");
        insta::assert_snapshot!(said("--cert-file=/srv/etcd.crt"), @"etcd's argument cert-file=/srv/etcd.crt contradicts runner's, /pki/server.crt; use runner's own --trusted-ca-file, --cert-file and --key-file");
        insta::assert_snapshot!(add("--name=cp-1", ArgOrigin::Node).unwrap_err(), @"etcd's argument name=cp-1 contradicts runner's, cp-2; use --name");
        insta::assert_snapshot!(add("--listen-peer-urls=https://192.0.2.1:2380", ArgOrigin::Node).unwrap_err(), @"etcd's argument listen-peer-urls=https://192.0.2.1:2380 contradicts runner's, https://127.0.0.1:2380; use an address of this node that includes the advertised one, for example 0.0.0.0");
        insta::assert_snapshot!(add("--listen-metrics-urls=http://192.0.2.1:2381", ArgOrigin::Node).unwrap_err(), @"http://192.0.2.1:2381 is not an address of this node; see `ip address`");
    }

    #[test]
    fn a_wider_address_to_listen_on_is_taken() {
        let (config, notes) = add("--listen-client-urls=https://0.0.0.0:2379", ArgOrigin::Cluster).unwrap();
        assert_eq!((config.listen_client_urls, notes), (Some(vec!["https://0.0.0.0:2379".to_owned()]), vec![]));
        // Nobody would reach the member at the port that it advertises.
        assert!(add("--listen-client-urls=https://0.0.0.0:9999", ArgOrigin::Node).is_err());
    }

    #[test]
    fn the_first_plain_url_for_metrics_is_runners() {
        let taken = |urls: &str| {
            let (config, _) = add(&format!("--listen-metrics-urls={urls}"), ArgOrigin::Node).unwrap();
            (config.metrics_url.unwrap_or_default(), config.extra_args.join(" "))
        };
        assert_eq!(taken("http://0.0.0.0:2381"), ("http://0.0.0.0:2381".to_owned(), String::new()));
        let further = "--listen-metrics-urls=https://127.0.0.1:9100".to_owned();
        assert_eq!(
            taken("https://127.0.0.1:9100,http://127.0.0.1:9101"),
            ("http://127.0.0.1:9101".to_owned(), further.clone())
        );
        assert_eq!(taken("https://127.0.0.1:9100"), ("http://127.0.0.1:2381".to_owned(), further));
    }

    #[test]
    fn a_member_that_does_not_wait_for_its_disk_is_said() {
        for (argument, said) in [("--unsafe-no-fsync", 1), ("--unsafe-no-fsync=1", 1), ("--unsafe-no-fsync=false", 0)] {
            let (config, notes) = add(argument, ArgOrigin::Cluster).unwrap();
            assert_eq!((config.extra_args.len(), notes.len()), (1, said), "{argument}");
        }
    }

    #[test]
    fn a_member_that_does_not_compare_its_data_is_said() {
        for (argument, said) in [
            ("--experimental-initial-corrupt-check=true", 0),
            ("--experimental-initial-corrupt-check=false", 1),
            ("--feature-gates=InitialCorruptCheck=false", 1),
        ] {
            let (config, notes) = add(argument, ArgOrigin::Cluster).unwrap();
            assert_eq!((config.extra_args.len(), notes.len()), (1, said), "{argument}");
        }
    }

    #[test]
    fn everything_else_is_passed_on() {
        let (config, _) = add("--quota-backend-bytes=1", ArgOrigin::Node).unwrap();
        assert_eq!(config.extra_args, ["--quota-backend-bytes=1"]);
    }
}
