//! Gathers what `status` and `snapshot` know of a cluster before they ask it.

use std::sync::Arc;

use runner_core::diagnosis::{CertificateFile, Known};
use runner_node::setup::trust::Trust;
use runner_tls::pki::renew::advise_renewal;

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::Context;
use crate::cluster::etcd::EtcdCluster;
use crate::kubernetes::KubernetesSettings;
use crate::pipeline::{Failure, Outcome};
use crate::pki;

/// A client, and where to ask with it.
#[derive(Clone)]
pub(crate) struct Inquiry {
    pub(crate) client: Arc<EtcdCluster>,
    pub(crate) trust: Trust,
    pub(crate) known: Known,
    pub(crate) kubernetes: Option<KubernetesSettings>,
    /// Why there are no endpoints, on a node whose members serve no clients. Their peer ports may still answer.
    pub(crate) unreached: Option<Failure>,
}

impl Inquiry {
    pub(crate) async fn prepare(mut args: ClusterArgs, state: &StateArgs, context: &Context) -> Result<Self, Failure> {
        let defaults = &context.defaults;
        args.use_own_member(state, context).await?;
        // Without a node's name, discovery leaves out no pod: this node is not joining.
        let kubernetes = args.kubernetes.settings(defaults, "", false)?;
        let is_required = kubernetes.as_ref().is_some_and(|settings| settings.required);
        let found = args.found(kubernetes.as_ref()).await;
        let can_go_on = args.own.is_some() && !is_required;
        let (endpoints, unreached) = match found {
            Ok(found) => (found.endpoints, None),
            Err(failure) if can_go_on && failure.outcome == Outcome::Unreachable => (Vec::new(), Some(failure)),
            Err(failure) => return Err(failure),
        };

        let is_discovered = args.own.is_none() && !args.has_endpoints();
        let trust = args.trust.trust(defaults);
        let mut files = vec![(trust.ca.clone(), true), (trust.cert.clone(), false)];
        let (client, known) = match args.own {
            Some(own) => {
                if let Some(tls) = &own.tls {
                    files.extend([(Some(tls.ca.clone()), true), (tls.peer_ca.clone(), true)]);
                    files.extend([(Some(tls.server_cert.clone()), false), (Some(tls.peer_cert.clone()), false)]);
                }
                (Arc::new(own.trust.client()?.with_peer_tls(own.peer_tls)), own.known)
            }
            None => {
                let pki = args.trust.pki(defaults);
                let of_member = [(pki.peer_ca_cert(), true), (Some(pki.server().0), false), (Some(pki.peer().0), false)];
                // With another --cacert, this node's own files say nothing about the cluster that is asked.
                files.extend(of_member.into_iter().filter(|_| trust.ca == Some(pki.ca_cert())));
                (args.trust.reader(defaults)?, Known::default())
            }
        };
        files.sort();
        files.dedup();
        // A file that cannot be used is reported where it is needed.
        let certificates = files.into_iter().filter_map(|(path, is_ca)| {
            let path = path?;
            Some(CertificateFile { not_after: pki::end_of(&path).ok()?, renewal: advise_renewal(&path), path, is_ca })
        });
        let known = Known { endpoints, is_discovered, certificates: certificates.collect(), ..known };
        Ok(Self { client, trust, known, kubernetes, unreached })
    }
}
