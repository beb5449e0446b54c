//! The few lines of etcd's metrics page that show a starting member's progress.

use runner_core::cluster::{ClusterError, MemberId, MemberMetrics, Reason, Result};

use super::samples::{SERVER_ID, Samples};

pub(super) const RECEIVED_BYTES: &str = "etcd_network_peer_received_bytes_total";
const ACTIVE_PEERS: &str = "etcd_network_active_peers";
const APPLIED: &str = "etcd_server_proposals_applied_total";
const COMMITTED: &str = "etcd_server_proposals_committed_total";
const HAS_LEADER: &str = "etcd_server_has_leader";
const KEYS: &str = "etcd_debugging_mvcc_keys_total";
const PENDING: &str = "etcd_server_proposals_pending";
const QUOTA: &str = "etcd_server_quota_backend_bytes";
const SNAPSHOTS_APPLYING: &str = "etcd_server_snapshot_apply_in_progress_total";
const SNAPSHOTS_ARRIVING: &str = "etcd_network_snapshot_receive_inflights_total";
const SNAPSHOTS_RECEIVED: &str = "etcd_network_snapshot_receive_success";

/// The largest page that is read. etcd's metrics pages have some 100 to 300 kB.
const MAX_PAGE: usize = 8 << 20;

/// Fetches and reads `<url>/metrics`; a URL that ends in `/metrics` is taken as it is.
pub(super) async fn fetch(http: &reqwest::Client, url: &str) -> Result<MemberMetrics> {
    page(http, url).await.map(|page| parse(&page))
}

/// Whether the member at this URL is connected to another one, or `None` if it does not say.
pub(super) async fn connected(http: &reqwest::Client, url: &str, other: MemberId) -> Result<Option<bool>> {
    page(http, url).await.map(|page| connection(&page, other)).map_err(explain_missing_page)
}

/// Names the usual cause if a client port accepts the connection, and serves only gRPC.
pub(super) fn explain_missing_page(error: ClusterError) -> ClusterError {
    let text = "its client URL serves no metrics, as with etcd's --listen-client-http-urls";
    if error.reason == Reason::ConnectionLost { ClusterError::new(error.reason, text, error.endpoint) } else { error }
}

/// Returns the quota of the member at this URL, or `None` if it does not say.
pub(super) async fn quota(http: &reqwest::Client, url: &str) -> Option<i64> {
    let page = page(http, url).await.ok()?;
    Samples::parse(&page, &[QUOTA]).sum(QUOTA).map(|bytes| bytes as i64).filter(|bytes| *bytes != 0)
}

/// Reads whether there is an active connection to this member.
pub(super) fn connection(page: &str, other: MemberId) -> Option<bool> {
    Samples::parse(page, &[ACTIVE_PEERS]).sum_for(ACTIVE_PEERS, "Remote", other).map(|active| active > 0.0)
}

pub(super) async fn page(http: &reqwest::Client, url: &str) -> Result<String> {
    let base = url.trim_end_matches('/');
    let page = if base.ends_with("/metrics") { base.to_owned() } else { format!("{base}/metrics") };
    read_page(http, &page, url).await
}

/// Fetches a page of the listener at `url`.
pub(super) async fn read_page(http: &reqwest::Client, page: &str, url: &str) -> Result<String> {
    let failed = |error: reqwest::Error| {
        let (reason, text) = match () {
            () if error.is_connect() => (Reason::Unreachable, "cannot connect to the metrics listener"),
            () if error.is_timeout() => (Reason::DeadlineExceeded, "the metrics listener does not answer"),
            () if error.is_builder() => (Reason::Other, "not a metrics URL (http://host:port)"),
            () => (Reason::ConnectionLost, "the metrics listener broke off the connection"),
        };
        ClusterError::new(reason, text, url)
    };
    let mut answer = http.get(page).send().await.map_err(failed)?;
    if !answer.status().is_success() {
        return Err(ClusterError::new(Reason::Other, format!("the metrics listener answers {}", answer.status()), url));
    }
    let mut body = Vec::new();
    while let Some(chunk) = answer.chunk().await.map_err(failed)? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_PAGE {
            return Err(ClusterError::new(Reason::Other, "the metrics page is too large to be etcd's", url));
        }
    }
    Ok(String::from_utf8_lossy(&body).into_owned())
}

fn parse(page: &str) -> MemberMetrics {
    let names = [
        SERVER_ID,
        APPLIED,
        COMMITTED,
        RECEIVED_BYTES,
        PENDING,
        KEYS,
        HAS_LEADER,
        SNAPSHOTS_RECEIVED,
        SNAPSHOTS_ARRIVING,
        SNAPSHOTS_APPLYING,
    ];
    let samples = Samples::parse(page, &names);
    let count = |name| samples.sum(name).map(whole);
    // `None` is less than every count.
    let snapshots_in_flight = count(SNAPSHOTS_ARRIVING).max(count(SNAPSHOTS_APPLYING));
    MemberMetrics {
        member: samples.find_member(),
        applied_index: count(APPLIED),
        committed_index: count(COMMITTED),
        received_bytes: count(RECEIVED_BYTES),
        snapshot_in_flight: snapshots_in_flight.map(|count| count > 0),
        snapshots_received: count(SNAPSHOTS_RECEIVED),
        proposals_pending: count(PENDING),
        has_leader: count(HAS_LEADER).map(|count| count > 0),
        keys: count(KEYS),
    }
}

/// Counters are printed as floats (`1.234e+06`); these are never negative.
fn whole(value: f64) -> u64 {
    value.max(0.0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wanted_lines_are_read_and_summed() {
        let page = "# HELP etcd_server_proposals_applied_total The total number of consensus proposals applied.\n\
            # TYPE etcd_server_proposals_applied_total gauge\n\
            etcd_server_proposals_applied_total 1.234e+06\n\
            etcd_server_proposals_committed_total 1.235e+06\n\
            etcd_network_peer_received_bytes_total{From=\"a1\"} 100\n\
            etcd_network_peer_received_bytes_total{From=\"b2\"} 23\n\
            etcd_network_peer_received_bytes_total_other{From=\"b2\"} 999\n\
            etcd_network_snapshot_receive_inflights_total{From=\"a1\"} 1\n\
            etcd_network_snapshot_receive_success{From=\"a1\"} 2\n\
            etcd_server_has_leader 1\n\
            etcd_server_id{server_id=\"8e9e05c52164694d\"} 1\n\
            etcd_debugging_mvcc_keys_total 9.7656e+05\n\
            etcd_server_proposals_pending 3\n\
            etcd_server_snapshot_apply_in_progress_total 0\n";
        let expected = MemberMetrics {
            member: Some(MemberId(0x8e9e_05c5_2164_694d)),
            applied_index: Some(1_234_000),
            committed_index: Some(1_235_000),
            received_bytes: Some(123),
            snapshot_in_flight: Some(true),
            snapshots_received: Some(2),
            proposals_pending: Some(3),
            has_leader: Some(true),
            keys: Some(976_560),
        };
        assert_eq!(parse(page), expected);
    }

    #[test]
    fn absurd_counters_have_a_sum() {
        let line = "etcd_network_peer_received_bytes_total{From=\"a1\"} 1e30\n";
        assert_eq!(parse(&line.repeat(2)).received_bytes, Some(u64::MAX));
    }

    #[test]
    fn a_connection_is_found_by_its_member() {
        let page = "etcd_network_active_peers{Local=\"a1\",Remote=\"b2\"} 1\n\
            etcd_network_active_peers{Local=\"a1\",Remote=\"c3\"} 0\n";
        let to = |id| connection(page, MemberId(id));
        assert_eq!((to(0xb2), to(0xc3), to(0xa1)), (Some(true), Some(false), None));
    }

    #[test]
    fn what_is_absent_or_broken_is_none() {
        assert_eq!(parse(""), MemberMetrics::default());
        assert_eq!(parse("etcd_server_proposals_applied_total NaN\netcd_server\n"), MemberMetrics::default());
        assert_eq!(parse("etcd_server_snapshot_apply_in_progress_total 0").snapshot_in_flight, Some(false));
    }
}
