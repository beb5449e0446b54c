//! Gathers what `status` and `snapshot` know of a cluster before they ask it.

use crate::connection::trust::Trust;
use crate::member::faults::{find_faults, find_stop};
use crate::member::installer::Installer;
use runner_core::Failure;
use runner_core::diagnosis::{CertificateFile, Known};
use runner_core::terms::Outcome;
use runner_kubernetes::KubernetesSettings;
use runner_tls::pki;
use runner_tls::pki::renew::{advise_renewal, list_certificates};

use crate::connection::client::Client;
use crate::host::Host;
use crate::request::cluster::ClusterRequest;

/// A client, and where to ask with it.
#[derive(Clone)]
pub struct Inquiry {
    pub client: Client,
    pub trust: Trust,
    pub known: Known,
    /// The names of the members that are set up on this node.
    pub local_members: Vec<String>,
    pub kubernetes: Option<KubernetesSettings>,
    /// Why there are no endpoints, on a node whose members serve no clients. Their peer ports may still answer.
    pub unreached: Option<Failure>,
}

impl Inquiry {
    pub async fn prepare(mut request: ClusterRequest, host: &dyn Host) -> Result<Self, Failure> {
        let defaults = host.defaults();
        let members = request.use_own_member(host).await?;
        // Without a node's name, discovery leaves out no pod: this node is not joining.
        let kubernetes = request.kubernetes.settings(defaults, "", false)?;
        let is_required = kubernetes.as_ref().is_some_and(|settings| settings.required);
        let found = request.find(kubernetes.as_ref(), host).await;
        let can_go_on = request.own.is_some() && !is_required;
        let (endpoints, unreached) = match found {
            Ok(found) => (found.endpoints, None),
            Err(failure) if can_go_on && failure.outcome == Outcome::Unreachable => (Vec::new(), Some(failure)),
            Err(failure) => return Err(failure),
        };

        let is_discovered = request.own.is_none() && !request.has_endpoints();
        if is_discovered {
            host.note_installer(Installer::Kubeadm);
        }
        let trust = request.trust.trust(defaults);
        let mut files = vec![(trust.ca.clone(), true), (trust.cert.clone(), false)];
        let mut folders: Vec<_> = members.iter().filter_map(|member| member.locate_pki(defaults)).collect();
        // With another --cacert, this node's own files say nothing about the cluster that is asked.
        folders.extend(Some(request.trust.pki(defaults)).filter(|pki| trust.ca == Some(pki.ca_cert())));
        for certificate in folders.iter().flat_map(list_certificates) {
            files.extend([(Some(certificate.path), false), (Some(certificate.ca), true)]);
        }
        let (client, known) = match request.own {
            Some(own) => (own.config.connect(host)?, Known { stopped: find_stop(&own).await, ..own.describe_cluster() }),
            None => (request.trust.connect_reader(host)?, Known::default()),
        };
        let mut faults = Vec::new();
        for member in &members {
            faults.extend(find_faults(member, defaults).await);
        }
        files.sort();
        files.dedup();
        // A file that cannot be used is reported where it is needed.
        let certificates = files.into_iter().filter_map(|(path, is_ca)| {
            let path = path?;
            Some(CertificateFile { not_after: pki::end_of(&path).ok()?, renewal: advise_renewal(&path), path, is_ca })
        });
        let known = Known { endpoints, is_discovered, faults, certificates: certificates.collect(), ..known };
        let local_members = members.into_iter().map(|member| member.plan.name).collect();
        Ok(Self { client, trust, known, local_members, kubernetes, unreached })
    }
}
