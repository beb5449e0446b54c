//! Finds in the logs of the API server's container why that server does not run.

use std::path::Path;

use runner_core::text::one_line;
use runner_launch::read_pod_logs;

/// How much of a line is shown, in characters.
const MAX_LINE_LENGTH: usize = 400;

/// Returns the error with which the API server has last exited on this node, or else the last line of its log.
/// Returns `None` if the kubelet has no log of that server.
pub(super) fn explain_api_server_exit(kubelet_config: &Path) -> Option<String> {
    let logs = read_pod_logs(kubelet_config, "kube-apiserver");
    choose_line(&logs).map(|line| one_line(line, MAX_LINE_LENGTH))
}

/// `logs` has the newest log first. That log may be of a start that has not come to its error yet.
fn choose_line(logs: &[String]) -> Option<&str> {
    let is_fatal = |line: &&str| {
        let has_fatal_level =
            line.strip_prefix('F').is_some_and(|rest| rest.starts_with(|next: char| next.is_ascii_digit()));
        has_fatal_level || line.starts_with("Error: ") || line.starts_with("panic: ") || line.contains("\"command failed\"")
    };
    let fatal = logs.iter().find_map(|log| log.lines().rfind(is_fatal));
    let line = fatal.or_else(|| logs.first()?.lines().last())?;
    // klog's header has a time, which would make each restart look like a new error.
    Some(if line.starts_with("Error: ") { line } else { line.split_once("] ").map_or(line, |(_, message)| message) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_fatal_error_counts() {
        let choose =
            |logs: &[&str]| choose_line(&logs.iter().map(|log| (*log).to_owned()).collect::<Vec<_>>()).map(str::to_owned);
        let starting = "I0104 10:00:00.1 1 options.go:263] starting";
        let failed = "E0104 10:00:01.1 1 run.go:72] \"command failed\" err=\"no key\"";
        assert_eq!(choose(&[starting, failed]).unwrap(), "\"command failed\" err=\"no key\"");
        assert_eq!(choose(&["Error: unknown flag: --x\nUsage:\nFlags:", failed]).unwrap(), "Error: unknown flag: --x");
        assert_eq!(choose(&[starting]).unwrap(), "starting");
        assert_eq!(choose(&[]), None);
    }
}
