//! Reads a member's `--snapshot-catchup-entries`. No status or metric has it, but Go's `/debug/vars` has the command line.

use super::{EtcdCluster, metrics};

const FLAGS: [&str; 2] = ["snapshot-catchup-entries", "experimental-snapshot-catchup-entries"];

impl EtcdCluster {
    /// Returns how many applied entries the member keeps for others that are behind. `None` if its command line does not
    /// say so or cannot be read: a variable or a configuration file cannot be seen.
    pub async fn read_kept_entries(&self, endpoint: &str) -> Option<u64> {
        let url = format!("{}/debug/vars", endpoint.trim_end_matches('/'));
        let page = metrics::read_page(&self.http, &url, endpoint).await.ok()?;
        // Each variable has a line. The page as a whole is not always JSON.
        let line = page.lines().find_map(|line| line.strip_prefix("\"cmdline\":"))?;
        find_value(&serde_json::from_str::<Vec<String>>(line.trim_end_matches(',')).ok()?)
    }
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
    fn the_flag_is_read_as_etcd_reads_it() {
        let find = |line: &str| find_value(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(find("etcd --snapshot-catchup-entries=9 --name a"), Some(9));
        assert_eq!(find("etcd --snapshot-catchup-entries=9 -experimental-snapshot-catchup-entries 7"), Some(7));
        for line in ["etcd --snapshot-count=9", "etcd --snapshot-catchup-entries=0", "etcd --snapshot-catchup-entries"] {
            assert_eq!(find(line), None, "{line}");
        }
    }
}
