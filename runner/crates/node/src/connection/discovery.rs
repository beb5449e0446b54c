//! Finds etcd's endpoints: as given, through this node's member, or through the Kubernetes API.

use std::io::ErrorKind;

use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::terms::Outcome;
use runner_core::{Failure, Finding, message, runner};
use runner_kubernetes::{Api, ApiError, KubernetesSettings, discover};

use crate::connection::urls::{check_url, endpoint};
use crate::host::Host;
use crate::member::NodeMember;

const KUBERNETES_DIR: &str = "/etc/kubernetes";

/// What Kubernetes knows about etcd.
#[derive(Debug, Default)]
pub struct Found {
    /// The client URLs of the other nodes' members.
    pub endpoints: Vec<String>,
    /// The images that etcd's pods run, without duplicates.
    pub images: Vec<String>,
    /// Findings to report.
    pub notes: Vec<Finding>,
}

/// Where a command looks for its cluster.
#[derive(Clone, Debug)]
pub struct EndpointSearch {
    /// The endpoints that the operator has given.
    pub given: Vec<String>,
    /// This node's member, if the command is about its cluster.
    pub own: Option<Box<NodeMember>>,
    /// Whether clients use plain HTTP.
    pub is_plain: bool,
}

impl EndpointSearch {
    /// Returns the endpoints as full URLs without a trailing slash. Asks Kubernetes for them only if none were given.
    pub async fn find(&self, kubernetes: Option<&KubernetesSettings>, host: &dyn Host) -> Result<Found, Failure> {
        if let Some(settings) = kubernetes.filter(|settings| settings.required) {
            answers(settings).await?;
        }
        if let Some(own) = &self.own {
            return Ok(Found { endpoints: own.find_endpoints(host).await?, ..Found::default() });
        }
        if self.given.is_empty() {
            return discovered(kubernetes, self.is_plain).await;
        }
        let endpoints: Result<Vec<_>, _> = self.given.iter().map(|given| endpoint(given, self.is_plain)).collect();
        Ok(Found { endpoints: endpoints?, ..Found::default() })
    }
}

/// Finds the endpoints through etcd's pods, if the operator gave none.
pub(crate) async fn discovered(settings: Option<&KubernetesSettings>, insecure: bool) -> Result<Found, Failure> {
    let Some(settings) = settings else {
        return Err(explain_missing_api());
    };
    let api = Api::new(settings.kubeconfig.clone());
    let pods = discover(&api, &settings.node).await.map_err(|error| not_found(&error))?;
    let mut found = Found { images: pods.images, ..Found::default() };
    let mut passed_over = Vec::from_iter(pods.passed_over.into_iter().map(Message::from));
    for url in pods.endpoints {
        match check_url(&url, "an etcd pod's annotation", insecure) {
            Ok(()) => found.endpoints.push(url),
            Err(failure) => passed_over.push(failure.problem.message),
        }
    }
    if found.endpoints.is_empty() {
        let others = if pods.pods == 0 { "no etcd pod" } else { "no usable etcd pod of another node" };
        let text = format!("--endpoints is not given, and Kubernetes knows {others} (component=etcd,tier=control-plane)");
        let mut failure = Failure::new(Outcome::Unreachable, text);
        failure.hints = passed_over;
        return Err(failure.hint("pass --endpoints: an etcd that runs outside of Kubernetes has no pods"));
    }
    found.notes.push(Finding::info(
        Code::EndpointsDiscovered,
        format!("etcd was found through its pods: {}", found.endpoints.join(", ")),
    ));
    found.notes.extend(passed_over.into_iter().map(|message| {
        Finding::warning(Code::EtcdPodPassedOver, message)
            .with_remedy("check the pod's annotations; kubeadm writes them into /etc/kubernetes/manifests/etcd.yaml")
    }));
    Ok(found)
}

/// Fails if the API does not answer, for `--kubernetes require`.
async fn answers(settings: &KubernetesSettings) -> Result<(), Failure> {
    let version = Api::new(settings.kubeconfig.clone()).version().await;
    version
        .map(drop)
        .map_err(|error| Failure::new(Outcome::Unreachable, format!("--kubernetes require: {error}")).hint(error.hint()))
}

fn explain_missing_api() -> Failure {
    let failure = match std::fs::read_dir(KUBERNETES_DIR) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            Failure::bad_input(format!("this user may not read {KUBERNETES_DIR}, so runner cannot find etcd"))
                .hint("run runner as root")
        }
        listing => {
            let failure =
                Failure::bad_input("--endpoints is not given, and runner cannot find etcd without the Kubernetes API");
            match listing {
                Ok(_) => failure.hint(message!("a new kubeadm node joins with {}", runner!(KubeadmJoin).mentioned())),
                Err(_) => failure,
            }
        }
    };
    failure.hint("pass --endpoints, or --kubeconfig to find etcd as kubeadm does")
}

fn not_found(error: &ApiError) -> Failure {
    Failure::new(
        Outcome::Unreachable,
        format!("--endpoints is not given, and etcd cannot be found through Kubernetes: {error}"),
    )
    .hint(error.hint())
    .hint("pass --endpoints: then Kubernetes is not needed")
}
