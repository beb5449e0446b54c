//! Reads the flags of a member that no status or metric has. Only Go's `/debug/vars` has the command line.

use super::{EtcdCluster, metrics};

const FLAGS: [&str; 2] = ["snapshot-catchup-entries", "experimental-snapshot-catchup-entries"];

impl EtcdCluster {
    /// Returns how many applied entries the member keeps for others that are behind. `None` if its command line does not
    /// say so or cannot be read: a variable or a configuration file cannot be seen.
    pub async fn read_kept_entries(&self, endpoint: &str) -> Option<u64> {
        find_value(&self.read_command_line(endpoint).await?)
    }

    pub(super) async fn read_command_line(&self, endpoint: &str) -> Option<Vec<String>> {
        let url = format!("{}/debug/vars", endpoint.trim_end_matches('/'));
        let page = metrics::read_page(&self.http, &url, endpoint).await.ok()?;
        // Each variable has a line. The page as a whole is not always JSON.
        let line = page.lines().find_map(|line| line.strip_prefix("\"cmdline\":"))?;
        serde_json::from_str(line.trim_end_matches(',')).ok()
    }
}

/// Reads `--force-new-cluster` as Go reads a boolean flag.
pub(super) fn is_forcing(arguments: &[String]) -> bool {
    let mut values = arguments
        .iter()
        .filter_map(|argument| argument.strip_prefix('-')?.trim_start_matches('-').strip_prefix("force-new-cluster"));
    values
        .rfind(|value| value.is_empty() || value.starts_with('='))
        .is_some_and(|value| !value.to_lowercase().starts_with("=f") && value != "=0")
}

fn find_value(arguments: &[String]) -> Option<u64> {
    let read = |(place, argument): (usize, &String)| {
        let flag = argument.strip_prefix('-')?.trim_start_matches('-');
        let (name, value) = flag.split_once('=').or_else(|| Some((flag, arguments.get(place + 1)?.as_str())))?;
        FLAGS.contains(&name).then(|| value.parse().ok())
    };
    // etcd takes the last of two equal flags, and its default for zero.
    arguments.iter().enumerate().rev().find_map(read)?.filter(|entries| *entries > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_forcing_flag_counts() {
        let is_forced = |line: &str| is_forcing(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert!(is_forced("etcd --force-new-cluster --name a") && is_forced("etcd -force-new-cluster=1"));
        assert!(
            !is_forced("etcd --force-new-cluster --force-new-cluster=False") && !is_forced("etcd --name force-new-cluster")
        );
    }

    #[test]
    fn the_flag_is_read_as_etcd_reads_it() {
        let find = |line: &str| find_value(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(find("etcd --snapshot-catchup-entries=9 --name a"), Some(9));
        assert_eq!(find("etcd --snapshot-catchup-entries=9 -experimental-snapshot-catchup-entries 7"), Some(7));
        for line in ["etcd --snapshot-count=9", "etcd --snapshot-catchup-entries=0", "etcd --snapshot-catchup-entries"] {
            assert_eq!(find(line), None, "{line}");
        }
    }
}
