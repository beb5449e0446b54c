//! Compares a signed policy's grants with the most that a trust entry allows.

use std::path::PathBuf;

use super::entry::{SecretName, TrustEntry};
use crate::grants::http::is_host_pattern_covered;
use crate::grants::{EtcdGrant, Grants, HttpGrant, KubernetesGrant, ProbesGrant, SecretSource};

impl SecretName {
    /// Lists the files that these grants read.
    ///
    /// # Errors
    ///
    /// Names a source that no trust entry can allow.
    pub fn list_granted(grants: &Grants) -> Result<Vec<Self>, String> {
        let mut grants = grants.clone();
        let read_name = |path: &mut PathBuf| {
            path.to_string_lossy().parse().map_err(|_| format!("the path {:?}", path.to_string_lossy()))
        };
        list_files(&mut grants)?.into_iter().map(read_name).collect()
    }
}

impl TrustEntry {
    /// Returns the grants with the paths of their secrets on this node.
    ///
    /// # Errors
    ///
    /// Lists all that the grants have beyond this entry.
    pub fn confine(&self, grants: &Grants) -> Result<Grants, Vec<String>> {
        // Without `..`, so that a new capability is refused until somebody decides about it.
        let Grants { random: _, http, kubernetes, probes, etcd, secrets: _ } = grants;
        let mut excess = Vec::new();
        for host in http.iter().flat_map(list_hosts) {
            if !self.hosts.iter().any(|allowed| is_host_pattern_covered(&host, allowed)) {
                excess.push(format!("{host:?} in `hosts`"));
            }
        }
        for name in SecretName::list_granted(grants).map_err(|source| vec![source])? {
            if !self.secrets.contains(&name) {
                excess.push(format!("{:?} in `secrets`", name.0));
            }
        }
        for grant in kubernetes {
            if !self.kubernetes.iter().any(|allowed| is_kubernetes_covered(grant, allowed)) {
                excess.push(format!("this grant of {} {} in `kubernetes`", grant.api_version, grant.kind));
            }
        }
        if etcd.as_ref().is_some_and(|grant| !is_etcd_covered(grant, &self.etcd)) {
            excess.push("this grant in `etcd`".to_owned());
        }
        if probes.as_ref().is_some_and(|grant| !are_probes_covered(grant, &self.probes)) {
            excess.push("this grant in `probes`".to_owned());
        }
        if !excess.is_empty() {
            return Err(excess);
        }

        let mut confined = grants.clone();
        for path in list_files(&mut confined).map_err(|source| vec![source])? {
            *path = self.secrets_dir.join(&*path);
        }
        Ok(confined)
    }
}

/// Lists the paths of all secrets, certificates and keys. Fails for a secret that is no file.
fn list_files(grants: &mut Grants) -> Result<Vec<&mut PathBuf>, String> {
    let mut files = Vec::new();
    let mut sources: Vec<&mut SecretSource> = grants.secrets.values_mut().collect();
    for grant in &mut grants.http {
        let HttpGrant {
            hosts: _,
            methods: _,
            ports: _,
            plain: _,
            private_networks: _,
            proxy: _,
            ca_file,
            cert_file,
            key_file,
            proxy_credentials,
        } = grant;
        files.extend([ca_file, cert_file, key_file].into_iter().flatten());
        sources.extend(proxy_credentials);
    }
    for source in sources {
        match source {
            SecretSource::File(path) => files.push(path),
            SecretSource::Env(_) => return Err("a secret from the environment".to_owned()),
            SecretSource::Kubernetes { .. } => return Err("a secret from Kubernetes".to_owned()),
        }
    }
    Ok(files)
}

fn list_hosts(grant: &HttpGrant) -> Vec<String> {
    let proxy = grant.proxy.as_ref().map(|proxy| proxy.url().host_str().unwrap_or_default().to_owned());
    grant.hosts.iter().cloned().chain(proxy).collect()
}

fn is_kubernetes_covered(grant: &KubernetesGrant, allowed: &KubernetesGrant) -> bool {
    let KubernetesGrant { api_version, kind, namespaces, names } = grant;
    let has_all_namespaces = allowed.namespaces.iter().any(|namespace| namespace == "*");
    // A grant without namespaces covers the objects that have none, and one without names covers all objects.
    let has_namespaces = match namespaces.is_empty() {
        true => allowed.namespaces.is_empty(),
        false => has_all_namespaces || is_subset(namespaces, &allowed.namespaces),
    };
    let has_names = allowed.names.is_empty() || (!names.is_empty() && is_subset(names, &allowed.names));
    *api_version == allowed.api_version && *kind == allowed.kind && has_namespaces && has_names
}

fn is_etcd_covered(grant: &EtcdGrant, allowed: &EtcdGrant) -> bool {
    let EtcdGrant { status, prefixes } = grant;
    (!status || allowed.status) && is_subset(prefixes, &allowed.prefixes)
}

fn are_probes_covered(grant: &ProbesGrant, allowed: &ProbesGrant) -> bool {
    let ProbesGrant { fsync, disk_space, memory, members, targets, certificates, member_disk: _ } = grant;
    (!memory || allowed.memory)
        && (!members || allowed.members)
        && is_subset(fsync, &allowed.fsync)
        && is_subset(disk_space, &allowed.disk_space)
        && is_subset(targets, &allowed.targets)
        && is_subset(certificates, &allowed.certificates)
}

fn is_subset<T: PartialEq>(items: &[T], allowed: &[T]) -> bool {
    items.iter().all(|item| allowed.contains(item))
}
