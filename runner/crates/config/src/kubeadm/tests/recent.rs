//! `kubeadm.k8s.io/v1`, `valueFrom` and validity periods.

use super::*;

fn with_arguments(version: &str, list: &str) -> String {
    document(version, "ClusterConfiguration", &format!("etcd: {{local: {{extraArgs: [{list}]}}}}\n"))
}

#[test]
fn the_last_merge_counts_unless_the_value_is_replaced() {
    let append = "{name: snapshot-count, value: '1', mergeMethod: append}";
    let prepend = "{name: snapshot-count, value: '2', mergeMethod: prepend}";
    let replace = "{name: snapshot-count, value: '3', mergeMethod: ''}";
    for (list, value) in
        [([prepend, append], "100001"), ([append, prepend], "210000"), ([replace, append], "3"), ([append, replace], "3")]
    {
        let cluster = read(with_arguments("v1", &list.join(","))).unwrap().cluster.unwrap();
        assert_eq!(cluster.extra_args, [("snapshot-count".to_owned(), value.to_owned())]);
    }
}

#[test]
fn a_merge_without_a_base_is_dropped_and_a_wrong_one_is_refused() {
    let documents = read(with_arguments("v1", "{name: log-level, value: x, mergeMethod: append}")).unwrap();
    assert!(documents.cluster.unwrap().extra_args.is_empty());
    assert!(documents.notices[0].text.contains("log-level is ignored"));

    assert!(said(with_arguments("v1", "{name: a, mergeMethod: add}")).contains("write append or prepend"));
    assert!(said(with_arguments("v1", "{name: data-dir, mergeMethod: append}")).contains("runner sets it itself"));
    assert!(said(with_arguments("v1beta4", "{name: a, mergeMethod: append}")).contains("only v1 has"));
}

#[test]
fn a_new_key_in_v1_is_a_notice_unless_it_may_matter() {
    let documents = read(document("v1", "JoinConfiguration", "controlPlane: {}\nsomethingNew: 1\n")).unwrap();
    assert!(documents.notices[0].text.contains("somethingNew"));
    assert!(said(document("v1", "JoinConfiguration", "controlPlan: {}\n")).contains("did you mean `controlPlane`"));
    assert!(said(document("v1", "ClusterConfiguration", "etcd: {local: {somethingNew: 1}}\n")).contains("somethingNew"));
}

#[test]
fn only_validity_periods_that_differ_from_runners_are_reported() {
    for (leaf, ca, creates_ca, count) in
        [("8760h0m0s", "87600h0m0s", true, 0), ("87600h", "876000h", false, 1), ("1h", "2h", true, 2)]
    {
        let text = cluster(&format!("certificateValidityPeriod: {leaf}\ncaCertificateValidityPeriod: {ca}\n"));
        assert_eq!(read(text).unwrap().cluster.unwrap().certificates.describe_unfollowed(creates_ca).len(), count);
    }
}

#[test]
fn an_unusable_value_source_is_refused_with_its_cause() {
    for (keys, cause) in [
        ("valueFrom: {configMapKeyRef: {name: a}}", "ConfigMaps or Secrets"),
        ("valueFrom: {fileKeyRef: {key: a}}", "fileKeyRef"),
        ("valueFrom: {}", "needs either"),
        ("valueFrom: {fieldRef: {}}", "needs either"),
        ("value: b, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}", "has both"),
    ] {
        let message = said(cluster(&format!("etcd: {{local: {{extraEnvs: [{{name: A, {keys}}}]}}}}\n")));
        assert!(message.contains(cause), "{message}");
    }
}
