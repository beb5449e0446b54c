//! Gathers what `status` and `snapshot` know of a cluster before they ask it.

use std::sync::Arc;

use runner_core::diagnosis::{CertificateFile, Known};
use runner_core::pipeline::{Failure, Outcome};
use runner_etcd::EtcdCluster;
use runner_kubernetes::KubernetesSettings;
use runner_node::member::faults::{find_faults, find_stop};
use runner_node::member::installer::Installer;
use runner_node::setup::trust::Trust;
use runner_tls::pki;
use runner_tls::pki::renew::{advise_renewal, list_certificates};

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::Context;

/// A client, and where to ask with it.
#[derive(Clone)]
pub(crate) struct Inquiry {
    pub(crate) client: Arc<EtcdCluster>,
    pub(crate) trust: Trust,
    pub(crate) known: Known,
    /// The names of the members that are set up on this node.
    pub(crate) local_members: Vec<String>,
    pub(crate) kubernetes: Option<KubernetesSettings>,
    /// Why there are no endpoints, on a node whose members serve no clients. Their peer ports may still answer.
    pub(crate) unreached: Option<Failure>,
}

impl Inquiry {
    pub(crate) async fn prepare(mut args: ClusterArgs, state: &StateArgs, context: &Context) -> Result<Self, Failure> {
        let defaults = &context.defaults;
        let members = args.use_own_member(state, context).await?;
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
        if is_discovered {
            context.commands.defer_to(Installer::Kubeadm);
        }
        let trust = args.trust.trust(defaults);
        let mut files = vec![(trust.ca.clone(), true), (trust.cert.clone(), false)];
        let mut folders: Vec<_> = members.iter().filter_map(|member| member.locate_pki(defaults)).collect();
        // With another --cacert, this node's own files say nothing about the cluster that is asked.
        folders.extend(Some(args.trust.pki(defaults)).filter(|pki| trust.ca == Some(pki.ca_cert())));
        for certificate in folders.iter().flat_map(list_certificates) {
            files.extend([(Some(certificate.path), false), (Some(certificate.ca), true)]);
        }
        let (client, known) = match args.own {
            Some(own) => (own.config.cluster()?, Known { stopped: find_stop(&own).await, ..own.describe_cluster() }),
            None => (args.trust.reader(defaults)?, Known::default()),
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
