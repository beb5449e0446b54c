use runner_core::cluster::policy_keys::StoredEntry;
use runner_core::code::Code;
use runner_core::message::testing::Plain as _;

use super::*;
use crate::defaults::Defaults;
use crate::effective::GivenTimeout;
use crate::request::PolicyRequest;
use crate::set::{PolicySet, Sources};
use crate::signed::PolicySupply;
use crate::store::StoreFolder;
use crate::stored_set::StoredSet;

fn write_text(name: &str, spec: &str) -> String {
    format!("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n")
}

fn write_by_hand(name: &str, spec: &str) -> StoredEntry {
    Ok(StoredPolicy::new(PolicyId::new(name.to_owned(), String::new()), write_text(name, spec), BTreeMap::new()))
}

fn resolve(stored: &[StoredEntry]) -> PolicySet {
    let defaults = Defaults::built_in();
    let stored = StoredSet::read(stored, &PolicySupply::new(&StoreFolder::default(), &defaults));
    PolicySet::resolve(Sources::new(PolicyRequest::default().read(&defaults).unwrap(), stored))
}

#[test]
fn neither_apply_nor_a_node_takes_what_does_more_than_refuse() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("policy.yaml");
    let of_plugin = [
        "grants: {secrets: {key: {file: /etc/shadow}}}",
        "grants: {http: [{hosts: [example.com]}]}",
        &format!("digest: 'sha256:{}'", "0".repeat(64)),
        "limits: {cpu: 2s}",
        "limits: {wall: 1h}",
        "limits: {memory: 1Gi}",
        "limits: {bytes: 1Gi}",
    ]
    .map(|part| format!("plugins: [{{source: 'builtin:cel-rules', {part}}}]"));
    let others = [
        "plugins: [{source: /tmp/own.wasm}]",
        "plugins: [{source: accepted}]",
        "plugins: [{source: 'oci://example.com/a:b'}]",
        "plugins: [{source: 'builtin:../own'}]",
        "plugins: [{source: 'builtin:run-summary'}, {source: 'builtin:run-summary'}]",
        "backup: {folder: /tmp}",
        "timeouts: {approval: 5h}",
        "timeouts: {undo: 1ms}",
        "watch: {all: true}",
        "watch: {replaceLost: 10m}",
        "onApprovalTimeout: Leave",
        "staleLearner: Wait",
        "silentLearner: Wait",
        "seed: Never",
    ];
    for spec in of_plugin.iter().map(String::as_str).chain(others) {
        std::fs::write(&path, write_text("prod", spec)).unwrap();
        assert!(PolicyFile::read(&path).is_ok() && pack(&path).is_err(), "{spec}");
        let read = resolve(&[write_by_hand("prod", spec), write_by_hand("other", "")]);
        assert_eq!((read.unusable[0].code(), read.of_cluster.policies.len()), (Some(Code::PolicyUnusable), 1), "{spec}");
    }
    insta::assert_snapshot!(resolve(&[write_by_hand("prod", others[5])]).unusable[0].plain(), @r"
    the cluster's policy prod cannot be used: /runner.dev/policies/prod:4:16: spec.backup: a cluster's policy cannot have a backup [policy-unusable]
    hint: ask its owner to store it again with `runner policy apply FILE`, or to run `runner policy delete prod`
    ");
}

#[test]
fn a_key_names_no_file_of_the_node() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("secret.json");
    std::fs::write(&file, "{}").unwrap();
    for path in [&file, folder.path()] {
        let spec = format!("plugins: [{{source: 'builtin:rego', settings: {{dataFiles: ['{}']}}}}]", path.display());
        assert!(resolve(&[write_by_hand("prod", &spec)]).of_cluster.policies.is_empty());
    }
}

#[test]
fn a_stored_policy_has_the_digest_and_the_rules_of_its_files() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).and_then(|()| std::fs::write(&path, text)).unwrap();
        path
    };
    for name in
        ["p/rules/a.rego", "p/rules/b/c.rego", "p/rules/b.rego", "p/rules/a_test.rego", "p/rules/.x/a.rego", "lib.rego"]
    {
        write(name, &format!("\u{feff}package runner\r\n# {name}"));
    }
    write("p/rules/data.yaml", "\u{feff}zones: [a]\r\n");
    for rules in ["rules", "./rules/", "."] {
        let settings = format!("files: ['{rules}', ../lib.rego, rules/.x/a.rego], dataFiles: [rules]");
        let path = write(
            "p/policy.yaml",
            &write_text("prod", &format!("plugins: [{{source: 'builtin:rego', settings: {{{settings}}}}}]")),
        );
        let of_file =
            PolicyRequest { files: vec![path.clone()], ..PolicyRequest::default() }.read(&Defaults::built_in()).unwrap();
        let of_key = ClusterPolicy::read_unsigned(&pack(&path).unwrap().0).unwrap();
        assert_eq!(
            (&of_key.applied.id, &of_key.plugins[0].settings),
            (&of_file.policies[0].id, &of_file.plugins[0].settings)
        );
    }

    write("p/rules/large.rego", &"#".repeat(256 << 10));
    assert!(pack(&folder.path().join("p/policy.yaml")).unwrap_err().message.plain().contains("the limit is 256"));
    let with_token = write_text("prod", "") + "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\n";
    assert!(pack(&write("both.yaml", &with_token)).is_err());
}

#[test]
fn several_policies_apply_together_and_none_shadows_a_plugin() {
    let rule = |mode: &str| format!("plugins: [{{name: freeze, source: 'builtin:cel-rules', mode: {mode}}}]");
    let all = resolve(&[
        write_by_hand("a", &format!("{}, gate: {{maxLag: 500}}, timeouts: {{approval: 1m}}", rule("Monitor"))),
        write_by_hand("b", &format!("{}, gate: {{maxLag: 5}}, timeouts: {{approval: 2m}}", rule("Enforce"))),
    ]);
    let names: Vec<_> = all.of_cluster.plugins.iter().map(|plugin| plugin.name.clone()).collect();
    assert_eq!((names, all.limits.gate.max_lag), (vec!["freeze".to_owned(), "b.freeze".to_owned()], 5));
    let given = [None, Some(GivenTimeout::ByPolicy(Duration::from_secs(600))), Some(GivenTimeout::ByCommand)];
    let wait_under = |given| {
        let mut sources = all.sources.clone();
        (sources.own.input.approval_timeout, sources.own.limits.timeouts.approval) = (given, Duration::from_secs(7));
        PolicySet::resolve(sources).limits.timeouts.approval.as_secs()
    };
    assert_eq!(given.map(wait_under), [120, 600, 7]);
}
