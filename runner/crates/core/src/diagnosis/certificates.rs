//! Finds certificates near their end: those that the members serve, and this node's files.

use std::path::PathBuf;

use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};

use super::survey::Survey;
use super::{Cause, Diagnosis, Known};
use crate::cluster::Cluster;
use crate::code::Code;
use crate::message::Message;
use crate::terms::Severity;
use crate::{clock, message, runner};

/// How long before its end a certificate is reported: time for a planned renewal on every node.
const NOTICE_PERIOD: SignedDuration = SignedDuration::from_hours(30 * 24);

/// A certificate on this node.
#[derive(Clone, Debug)]
pub struct CertificateFile {
    /// Its file.
    pub path: PathBuf,
    /// The last moment at which it is valid.
    pub not_after: Timestamp,
    /// Whether it is a CA's.
    pub is_ca: bool,
    /// How its issuer renews it on this node.
    pub renewal: Message,
}

pub(super) async fn find_expiring(
    cluster: &dyn Cluster,
    known: &Known,
    survey: &Survey,
    diagnosis: &Diagnosis,
) -> Vec<Cause> {
    // A port that refuses to answer still shows its certificate, whose end may be why there is no quorum.
    let asks_all = diagnosis.has_quorum != Some(true);
    let mut ports = Vec::new();
    for seen in diagnosis.view.iter().flat_map(|view| &view.members) {
        let client_url = seen.endpoint.as_ref().filter(|_| asks_all || seen.status.is_ok());
        let is_its = |url: &&String| survey.get(url).map_or(asks_all, |witness| witness.id == Some(seen.member.id));
        let peer_url = seen.member.peer_urls.iter().find(is_its);
        ports.extend(client_url.map(|url| (&seen.member, "server", url)));
        ports.extend(peer_url.map(|url| (&seen.member, "peer", url)));
    }
    let ends = join_all(ports.iter().map(|(_, _, url)| cluster.certificate_end(url))).await;
    let served = ports.into_iter().zip(ends).filter_map(|((member, kind, _), end)| {
        let cause = judge_end(&format!("the {kind} certificate of {}", member.label()), end?)?;
        Some(cause.about(member.id).then(advise_renewal_on("its node")))
    });
    let files = known.certificates.iter().filter_map(|file| {
        let cause = judge_end(&file.path.display().to_string(), file.not_after)?;
        Some(cause.then(match file.is_ca {
            true => Message::from("replace the CA: its certificates stop working with it, even renewed ones"),
            false => file.renewal.clone(),
        }))
    });
    served.chain(files).collect()
}

/// Says how to renew another node's certificate, whose issuer is not known here.
pub(super) fn advise_renewal_on(node: &str) -> Message {
    message!(
        "run {} on {node} if runner issued the certificate; otherwise renew it with the tool that did, as with \
         `kubeadm certs renew all`",
        runner!(CertsRenew).elsewhere()
    )
}

fn judge_end(subject: &str, end: Timestamp) -> Option<Cause> {
    let left = end.duration_since(clock::today());
    if left.is_negative() {
        return Some(Cause::new(Severity::Error, Code::CertificateExpired, format!("{subject} expired at {end}")));
    }
    let time = match left.as_hours() {
        hours @ 0..48 => format!("{hours} hours"),
        hours => format!("{} days", hours / 24),
    };
    let message = format!("{subject} expires in {time}, at {end}");
    (left <= NOTICE_PERIOD).then(|| Cause::new(Severity::Warning, Code::CertificateExpiresSoon, message))
}
