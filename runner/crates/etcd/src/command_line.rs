//! Reads the flags of a member that no status or metric has. Only Go's `/debug/vars` has the command line.

use super::{EtcdCluster, metrics};

impl EtcdCluster {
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
}
