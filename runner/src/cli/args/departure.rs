//! Arguments about the departure of a working member.

/// The waiver of the check that a removal makes of the Kubernetes API's endpoint.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct DepartureArgs {
    /// Remove a member although kubeadm's controlPlaneEndpoint leads only to the API server that needs that member
    #[arg(long, help_heading = "Kubernetes")]
    pub(crate) ignore_api_endpoint: bool,
}
