//! etcd as a static pod: a manifest in the folder that the kubelet watches.

pub use launcher::StaticPodLauncher;
pub use manifest::listen_client_urls;
pub use patches::PodPatch;

mod certificate_folders;
pub(crate) mod edit;
mod folder;
mod image;
mod kubelet;
mod launcher;
mod log_dir;
pub(crate) mod manifest;
mod patches;
pub(crate) mod pod_log;
mod pod_removal;
mod probes;
mod yaml;
