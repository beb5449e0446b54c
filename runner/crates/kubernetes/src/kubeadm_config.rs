//! The ConfigMap in which kubeadm records how the cluster was made.

use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde::Deserialize;

use super::names::KUBE_SYSTEM;
use super::{Api, ApiError};

/// The ConfigMap's name (kubeadm's constants.KubeadmConfigConfigMap) and its key.
const CONFIG_MAP: &str = "kubeadm-config";
const KEY: &str = "ClusterConfiguration";

/// The pauses between attempts. An API server that sheds load asks for a second or more.
const RETRY_DELAYS: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(2), Duration::from_secs(3)];

/// The port of a `controlPlaneEndpoint` that names none, unless the first node had another `bindPort`.
const DEFAULT_API_PORT: u16 = 6443;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct EndpointSetting {
    control_plane_endpoint: Option<String>,
}

/// Returns the host and the port of the cluster's `controlPlaneEndpoint`. A cluster without one is reached at the
/// kubeconfig's server.
///
/// # Errors
/// As for [`cluster_configuration`].
pub async fn read_control_plane_endpoint(api: &Api) -> Result<(String, u16), ApiError> {
    let garbage = || ApiError::Garbage { what: format!("the ConfigMap {KUBE_SYSTEM}/{CONFIG_MAP}") };
    let setting: EndpointSetting = serde_saphyr::from_str(&cluster_configuration(api).await?).map_err(|_| garbage())?;
    let Some(endpoint) = setting.control_plane_endpoint.filter(|endpoint| !endpoint.is_empty()) else {
        return api.read_server().await.ok_or_else(garbage);
    };
    if endpoint.parse::<std::net::IpAddr>().is_ok() {
        return Ok((endpoint, DEFAULT_API_PORT));
    }
    let authority: http::uri::Authority = endpoint.parse().map_err(|_| garbage())?;
    Ok((authority.host().trim_matches(['[', ']']).to_owned(), authority.port_u16().unwrap_or(DEFAULT_API_PORT)))
}

/// Returns the cluster's `ClusterConfiguration` as YAML text, without parsing it.
///
/// # Errors
/// [`ApiError::NotFound`] if the cluster was not made by kubeadm, or if the ConfigMap lacks its key.
pub async fn cluster_configuration(api: &Api) -> Result<String, ApiError> {
    let map: ConfigMap = api.get(Some(KUBE_SYSTEM), CONFIG_MAP).await?;
    let missing = || ApiError::NotFound { what: format!("the key {KEY} of the ConfigMap {KUBE_SYSTEM}/{CONFIG_MAP}") };
    map.data.and_then(|mut data| data.remove(KEY)).ok_or_else(missing)
}

/// Like [`cluster_configuration`], but asks again for some seconds if the API is busy or silent.
///
/// # Errors
/// The error of the last attempt.
pub async fn cluster_configuration_with_retries(api: &Api) -> Result<String, ApiError> {
    for delay in RETRY_DELAYS {
        match cluster_configuration(api).await {
            Err(error) if error.passing() => tokio::time::sleep(delay).await,
            answer => return answer,
        }
        api.try_anew();
    }
    cluster_configuration(api).await
}
