//! The manifests that give runner the least rights it needs.

use super::Names;

/// The manifests with the default names. A name that can be replaced is in quotes.
const MANIFESTS: &str = include_str!("../../../manifests/rbac.yaml");

/// Returns the manifests for objects of these names, as YAML. The rights for discovery stay in kube-system, where
/// kubeadm keeps etcd's pods.
pub fn manifests(names: &Names) -> String {
    let usual = Names::default();
    let quoted = |name: &str| format!("{name:?}");
    let pairs = [(usual.namespace, &names.namespace), (usual.progress, &names.progress)];
    pairs.iter().fold(MANIFESTS.to_owned(), |text, (usual, name)| text.replace(&quoted(usual), &quoted(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_names_are_everywhere_where_the_usual_ones_were() {
        assert_eq!(manifests(&Names::default()), MANIFESTS);
        let names = Names { namespace: "vendor".into(), progress: "a-map".into() };
        let text = manifests(&names);
        assert!(text.contains("resourceNames: [\"a-map\"]"));
        assert!(!text.contains("runner-etcd-join") && !text.contains("\"kube-system\""));
        assert_eq!(text.matches("namespace: \"vendor\"").count(), 7);
        assert_eq!(text.matches("namespace: kube-system").count(), 2, "discovery stays where kubeadm is");
    }
}
