use super::*;
use crate::choice::NodePolicy;

const RULE: &str = "plugins: [{name: rule, source: 'builtin:cel-rules', settings: {checks: []}}]";

fn choose_policies(request: PolicyRequest, specs: &[&str]) -> NodePolicy {
    let folder = tempfile::tempdir().unwrap();
    let write = |(number, spec): (usize, &&str)| {
        let path = folder.path().join(format!("{number}.yaml"));
        let head = format!("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: p{number}}}");
        std::fs::write(&path, format!("{head}\nspec: {{{spec}}}")).unwrap();
        path
    };
    let files: Vec<_> = specs.iter().enumerate().map(write).collect();
    PolicyRequest { files, ..request }.read(&Defaults::built_in()).unwrap()
}

/// Returns what alters the last policy, and the result.
fn watch_under(specs: &[&str], arguments: &str, defers: bool) -> (Option<String>, Watch) {
    let watch = Some(WatchFlags { watch: serde_json::from_str(arguments).unwrap(), defers });
    let mut chosen = choose_policies(PolicyRequest { watch, ..PolicyRequest::default() }, specs);
    (chosen.policies.pop().unwrap().altered_by, chosen.watch)
}

#[test]
fn flags_beat_the_policy_and_never_in_silence() {
    let gate = policy::Gate { max_lag: Some(500), stability: "2s".parse().ok(), interval: None };
    let flags = PolicyRequest { spec: Spec { gate, ..Spec::default() }, is_external: true, ..PolicyRequest::default() };
    let chosen = choose_policies(flags, &["gate: {maxLag: 10, stability: 2s}, timeouts: {lock: 1m}"]);
    let RunLimits { gate, timeouts, .. } = chosen.limits;
    assert_eq!((gate.max_lag, gate.stability), (500, Duration::from_secs(2)));
    assert_eq!((timeouts.lock, timeouts.start), (Duration::from_secs(60), Duration::from_secs(1800)));
    assert_eq!(chosen.overrides, ["--max-lag 500 overrides the policy's 10"]);
    assert_eq!(chosen.policies[0].altered_by.as_deref(), Some("--max-lag"));
}

#[test]
fn a_flag_that_changes_nothing_alters_no_policy() {
    for (settings, cause) in [(r#"{"checks": []}"#, None), ("{}", Some("--plugin-settings"))] {
        let choice =
            PolicyRequest { plugin_settings: vec![("rule".to_owned(), settings.to_owned())], ..PolicyRequest::default() };
        let chosen = choose_policies(choice, &[RULE]);
        assert_eq!(chosen.policies[0].altered_by.as_deref(), cause);
    }
}

#[test]
fn a_watcher_that_would_do_more_than_its_policy_alters_it_unless_it_defers() {
    for (section, arguments, cause) in [
        ("members: [cp-9]", r#"{"all": true}"#, Some("--all")),
        ("members: [cp-9]", r#"{"members": ["cp-8"]}"#, Some("the list of members")),
        ("members: [cp-8, cp-9]", r#"{"members": ["cp-8"]}"#, None),
        ("all: true, except: [cp-8]", r#"{"members": ["cp-8"]}"#, Some("the list of members")),
        ("all: true, voters: 1", r#"{"voters": 3}"#, Some("--voters")),
        ("all: true, voters: 5", r#"{"voters": 3, "except": ["cp-8"]}"#, None),
        ("all: true, replaceLost: 1h", r#"{"replaceLost": "10m"}"#, Some("--replace-lost")),
        ("all: true, removeUnstarted: 1h", r#"{"removeUnstarted": "10m"}"#, Some("--remove-unstarted")),
        ("except: [cp-8]", r#"{"all": true, "voters": 5, "replaceLost": "1h"}"#, None),
    ] {
        let spec = format!("watch: {{{section}}}");
        assert_eq!(watch_under(&[&spec], arguments, false).0.as_deref(), cause, "{section} with {arguments}");
        assert_eq!(watch_under(&[&spec], arguments, true).0, None, "{section} with {arguments}");
    }
    let (_, watch) = watch_under(&["watch: {members: [cp-9], voters: 1}"], r#"{"all": true, "voters": 3}"#, true);
    assert_eq!((watch.all, watch.members.len(), watch.voters), (None, 1, Some(1)));
}

#[test]
fn another_policy_cannot_loosen_the_watch_of_a_required_one() {
    for section in ["members: [cp-9]", "all: true, voters: 1"] {
        assert!(
            watch_under(&["watch: {all: true}", &format!("watch: {{{section}}}")], "{}", false).0.is_some(),
            "{section}"
        );
    }
}

#[test]
fn an_override_leaves_out_only_the_entry_that_cannot_be_read() {
    let spec = "plugins: [{source: ./missing.wasm}, {source: 'builtin:run-summary'}], backup: {folder: /backups}";
    let chosen =
        choose_policies(PolicyRequest { override_reason: Some("INC-1".to_owned()), ..PolicyRequest::default() }, &[spec]);
    let names: Vec<_> = chosen.plugins.iter().map(|plugin| &plugin.name).collect();
    assert_eq!((names, chosen.backups.len(), chosen.overrides.len()), (vec![&"run-summary".to_owned()], 1, 1));
}
