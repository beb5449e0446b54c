use runner_plugin::fake;
use runner_plugin::settings::{plugin, problems};

use super::*;

mod definitions;
mod mistakes;

fn wrong(expression: &str) -> String {
    let settings = serde_json::json!({ "promotion": [{ "expression": expression }] });
    match problems::<Cel>(&settings.to_string()).as_slice() {
        [] => "nothing".to_owned(),
        [problem] => {
            assert_eq!(problem.path, "promotion[0].expression");
            problem.message.clone()
        }
        more => panic!("{more:?}"),
    }
}

#[test]
fn usual_rules_are_accepted() {
    for expression in [
        "window.size() >= 5 && window.all(s, s.lag <= 10)",
        "window.newest(5).all(s, s.reachable && s.lag <= 100)",
        "cluster.members.all(m, m.version.startsWith('3.6'))",
        "cluster.members.filter(m, m.role == 'voter' && m.reachable).size() >= cluster.quorum",
        "cluster.members.map(m, m.version).all(v, v.matches('^3[.][67][.]'))",
        "cluster.members.exists_one(m, m.leader)",
        "window[window.size() - 1].term - window[0].term <= 5",
        "cluster.members.all(m, !has(m.version) || m.version != '3.5.0')",
        "candidate.name in ['cp-4', 'cp-5']",
        "cluster.members.filter(m, m.name == 'nobody')[0].leader",
        "change.operation in ['join', 'remove'] && 'watcher' != change.initiator",
        "now > 0 ? true : false",
        "type(candidate.name) == string",
        "candidate.name.split('-')[0] == 'cp'",
        "cluster.members.all(m, m.problems.size() == 0)",
        "math.abs(window[0].lag) <= 10",
        "window.all(s, s.term == window.newest(1)[0].term)",
        "double(window[0].lag) * 1.5 < 100.0",
        "size(window) > 3 && candidate['name'] != ''",
        "cluster.members.exists(m, m.peerUrls.exists(u, u.contains(':2380')))",
        "[1, 2] + [3] == [1, 2, 3]",
        "window.all(s, s.lag < 10.5)",
        "time < timestamp('2027-01-04T00:00:00Z') - duration('1h30m') && time.getDayOfWeek('Europe/Berlin') != 0",
        "time - timestamp(change.labels.since) > duration('1h')",
        "change.votersAfter.all(v, v.labels['topology.kubernetes.io/zone'] != candidate.labels.zone)",
        "'ticket' in change.labels && change.labels.all(key, change.labels[key] != '')",
        "change.?leaving.name.orValue('') != 'cp-1'",
    ] {
        assert_eq!(wrong(expression), "nothing", "{expression}");
    }
}

#[test]
fn mistakes_are_found_where_no_evaluation_comes() {
    let found =
        |expression: &str, text: &str| assert!(wrong(expression).contains(text), "{expression}: {}", wrong(expression));
    found("true || window.all(s, s.lagg <= 10)", "at character 24: there is no field `lagg`, only appliedIndex, at, lag");
    found(
        "true || windw.size() > 1",
        "there is no `windw` here, only candidate, change, cluster, history, now, time, window",
    );
    found("true || newcomer.name == 'x'", "there is no `newcomer` here");
    found("change.operation != 'leave'", "is never \"leave\", only join, replace, promote, remove");
    found("change.initiator in ['operator', 'watch']", "is never \"watch\"");
    found("true || candidate.name == 3", "a text is compared with a number");
    found("true || cluster.members.filter(m, m.leader)[0].nam == 'x'", "there is no field `nam`");
    found("true || cluster.quorum", "a number is not true or false");
    found("cluster.quorum + 1", "gives a number instead of true or false");
    found("true || candidate.name.startWith('cp')", "there is no function `startWith`");
    found("true || candidate.name.startsWith(3)", "`startsWith` does not take a text and a number");
    found("true || candidate['verson'] == 'x'", "there is no field `verson`");
    found("true || window[0].lag * 1.5 < 100.0", "a number and a number with a fraction cannot be combined");
    found("true || 'only ' + window.size() == 'x'", "a text and a number cannot be combined");
    found("candidate.name == 'Zürich' || windw", "at character 31: there is no `windw`");
    found("candidate.version.matches('^3[')", "regex");
    found("cluster.members.size( > 1", "");
    found("window.foo()", "foo");
    found("true || change.leavng.name == 'x'", "there is no field `leavng`");
    found("true || change.?leavng.hasValue()", "there is no field `leavng`");
    found("true || change.labels.count > 3", "a text is compared with a number");
    found("true || time > '2027-01-04'", "a timestamp is compared with a text");
    found("true || time + 5 > time", "a timestamp and a number cannot be combined");
    found("true || time > timestamp('2027-01-04')", "is not a time such as \"2027-01-04T00:00:00Z\"");
    found("true || time.getHours('Europe/Berlim') > 8", "unknown time zone Europe/Berlim");
}

#[test]
fn a_check_that_is_not_true_is_a_finding() {
    let settings = r#"{"checks": [
        {"expression": "cluster.members.all(m, m.version.startsWith('3.6'))", "code": "one-minor", "message": "mixed versions"},
        {"expression": "newcomer.version.startsWith('3.6')", "severity": "warning", "remedy": "upgrade it",
         "messageExpression": "newcomer.name + ' is to run ' + newcomer.version"}]}"#;
    assert_eq!(problems::<Cel>(settings), []);
    let cel = plugin::<Cel>(settings).unwrap();
    let check = |members: &[(&str, &str)], newcomer: fake::Newcomer| {
        let voters = members.iter().map(|(name, version)| fake::Member::voter(name).version(version));
        cel.check(&voters.fold(fake::Cluster::new(), fake::Cluster::member).build(), &newcomer.build())
    };
    let newcomer = || fake::Newcomer::new("d");
    assert_eq!(check(&[("a", "3.6.1"), ("b", "3.6.2")], newcomer().version("3.6.2")).unwrap(), []);
    let found = check(&[("a", "3.6.1"), ("b", "3.5.2")], newcomer().version("3.7.0")).unwrap();
    let mixed = Finding::error("one-minor", "mixed versions");
    assert_eq!(found, [mixed, Finding::warning("cel", "d is to run 3.7.0").remedy("upgrade it")]);
    // A check that is certainly broken counts, although another one cannot be judged.
    let found = check(&[("a", "3.5.1")], newcomer().version_unknown()).unwrap();
    assert_eq!((found[0].code.as_str(), found[1].severity), ("one-minor", Severity::Warning));
    assert!(found[1].message.contains("`version` is not known"), "{found:?}");
    // Otherwise the plugin fails, and its failure policy decides.
    let silent = fake::Cluster::new().member(fake::Member::voter("a").unreachable()).build();
    let unknown = cel.check(&silent, &newcomer().version("3.6.2").build()).unwrap_err();
    assert!(unknown.to_string().contains("`version` is not known"), "{unknown}");
}

#[test]
fn a_promotion_waits_or_is_refused() {
    let settings = r#"{"promotion": [
        {"expression": "window.size() == 0 || window[window.size() - 1].term - window[0].term <= 5", "reject": true},
        {"expression": "window.size() >= 3", "messageExpression": "string(window.size()) + ' of 3 samples'"},
        {"expression": "window.newest(3).all(s, s.lag <= 10)", "message": "too far behind"}]}"#;
    assert_eq!(problems::<Cel>(settings), []);
    let cel = plugin::<Cel>(settings).unwrap();
    let verdict = |window: fake::Samples| {
        cel.evaluate(&fake::Cluster::new().build(), &fake::Member::learner("n").build(), &window.build()).unwrap()
    };
    let window = |lags: &[u64]| fake::Samples::new().every_ms(50, lags.iter().copied());
    assert_eq!(verdict(window(&[0, 0])), Verdict::wait("2 of 3 samples"));
    assert_eq!(verdict(window(&[0, 11, 0, 0])), Verdict::wait("too far behind"));
    assert_eq!(verdict(window(&[900, 10, 0, 0])), Verdict::Approve);
    let restless = window(&[0, 0, 0, 0]).change_last(|sample| sample.term += 6);
    assert!(matches!(verdict(restless), Verdict::Reject { .. }));
}

/// A member that misses one request does not end a join that has come so far.
#[test]
fn a_promotion_waits_for_what_is_not_known() {
    let settings = r#"{"promotion": [{"expression": "cluster.members.all(m, m.version.startsWith('3.6'))"}]}"#;
    let cluster = fake::Cluster::new().member(fake::Member::voter("a").unreachable()).build();
    let (candidate, window) = (fake::Member::learner("n").build(), fake::Samples::new().every_ms(50, [0; 500]).build());
    let verdict = plugin::<Cel>(settings).unwrap().evaluate(&cluster, &candidate, &window).unwrap();
    assert!(matches!(&verdict, Verdict::Wait { reason, .. } if reason.contains("`version` is not known")), "{verdict:?}");
}
