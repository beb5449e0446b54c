//! What the check of types finds, and whether a run still loads the plugin.

use super::*;

const WARNING: &str = "a mistake: ";

#[test]
fn a_mistake_that_an_earlier_release_loaded_is_a_warning() {
    for (expression, expected) in [
        (
            "change.labels[?'env'] != 'prod'",
            "at character 23: an optional with a text in it is compared with a text; take an",
        ),
        ("cluster.members.all(m, m.version.split('.')[1] != 5)", "a text is compared with a number"),
        ("cluster.members.all(m, !(m.raftTerm in ['2']))", "a number is never in a list with a text in it"),
        ("change.?leaving.?nmae.orValue('') != 'cp-1'", "there is no field `nmae`"),
        ("change.?leaving.nmae.orValue('') != 'cp-1'", "there is no field `nmae`"),
        ("!cluster.members.exists(m, m.role == 'Learner')", "`role` is never \"Learner\", only voter, learner"),
        ("!('Learner' in cluster.members.map(m, m.role))", "`role` is never \"Learner\""),
        ("cluster.members.sortBy(m, m.name).all(m, !has(m.verson))", "there is no field `verson`"),
        ("cluster.members.slice(0, 1).all(m, !has(m.verson))", "there is no field `verson`"),
        ("cluster.members.all(i, m, !has(m.verson))", "there is no field `verson`"),
        ("!('verson' in candidate)", "there is no field `verson`"),
        ("true || math.max(1, 2) == 2", "there is no function `math.max`: it is misspelt or unsupported"),
        ("true || math.reverse() == 2", "there is no function `math.reverse`"),
        ("true || candidate.name.matches('(')", "the regex is invalid"),
        ("true || candidate.name.substring('a') == ''", "write string.substring(int) or string.substring(int, int)"),
        ("change.labels[?'count'].orValue(0) != 3", "`orValue` does not take"),
        ("change.labels[?'env'] != null", "test with `has()` or `hasValue()`"),
        ("change.labels.all(key, key != 5)", "a text is compared with a number"),
        ("cluster.members.map(m, m.name) != [1]", "a list with a text in it is compared with a list with a number in it"),
        ("(candidate.leader ? 1 : 'a') == 1", "one branch gives a number, and the other a text"),
        ("true || cluster.quorum.all(x, true)", "a number has no elements"),
        ("true || change.labels[?'env']", "an optional is not true or false"),
        ("change.labels[?'env']", "gives an optional instead of true or false"),
        ("time - timestamp(change.labels.at) > duration('1month')", "\"1month\" is not a duration such as \"1h30m\""),
        ("duration('1h 30m') > duration('1h30')", "is not a duration"),
        ("time < timestamp('2027-01-04 00:00:00Z')", "is not a time such as"),
    ] {
        let found = wrong(expression);
        assert!(found.starts_with(WARNING) && found.contains(expected), "{expression}: {found}");
    }
}

#[test]
fn what_every_release_refuses_is_refused_also_behind_a_warning() {
    let (brackets, sum) = (format!("{}true{}", "(".repeat(100), ")".repeat(100)), ["1"; 300].join(" + ") + " > 0");
    for (expression, expected) in [
        ("change.labels[?'env'] != 'prod' && !has(candidate.verson)", "there is no field `verson`"),
        ("cluster.members.filter(m, m.leader).all(m, m.name != 3)", "a text is compared with a number"),
        ("window.newest(3).all(s, !has(s.lagg))", "there is no field `lagg`"),
        ("cel.bind(it, candidate, !has(it.verson))", "there is no field `verson`"),
        ("change.operation != 'Join'", "is never \"Join\""),
        ("duration('7d') > duration('1h')", "is not a duration"),
        ("semver('3.5').isLessThan(semver(candidate.version))", "`semver(text, true)` also takes v3.6"),
        ("cidr('10.0.0.0/24').containsIP('10.0.0')", "is not an IP address"),
        ("format.dns1123Label().validate(candidate.name).hasValue()", "unsupported"),
        ("regex.replace(candidate.name, 'a', 'b') != ''", "the functions of that name are unsupported"),
        ("jsonpatch.escapeKey('a') != ''", "there is no function `jsonpatch.escapeKey`: it is misspelt or unsupported"),
        ("semver(candidate.version) != '3.5.9'", "a version is compared with a text"),
        ("semver(candidate.version) > semver('3.5.9')", "see `isGreaterThan()` and `isLessThan()`"),
        ("(cluster.members + change.votersAfter).all(m, !has(m.verson))", "there is no field `verson`"),
        (&brackets, "has more than 96 brackets inside each other"),
        (&sum, "is more than 250 operations deep"),
    ] {
        let found = wrong(expression);
        assert!(!found.starts_with(WARNING) && found.contains(expected), "{expression}: {found}");
    }
}

#[test]
fn a_rule_is_accepted_whatever_values_it_needs() {
    let brackets = format!("candidate.name != '\\'{0}' + r'\\' + \"{0}\" // {0}", "(".repeat(100));
    for expression in [
        "candidate.name.substring(0, 7) == 'master-'",
        "int(candidate.name.replace('master-', '')) < 20",
        "candidate.labels[?'zone'].value() == 'a'",
        "math.greatest(cluster.members.filter(m, m.role == 'learner').map(m, m.raftIndex)) > 0",
        "window.map(s, s.lag).sum() / window.size() < window.map(s, s.lag).max()",
        "(change.votersAfter + cluster.members).all(it, it.name != '')",
        "[candidate.name, 1].exists(it, it == 1)",
        "candidate.peerUrls.all(url, ip(url(url).getHostname()).family() == 4)",
        "change.?leaving.orValue(candidate).name != ''",
        "type(time) == google.protobuf.Timestamp",
        &brackets,
    ] {
        assert_eq!(wrong(expression), "nothing", "{expression}");
    }
}

#[test]
fn the_documented_differences_from_cel_go_hold() {
    let judge = |expression: &str| {
        let cel = plugin::<Cel>(&serde_json::json!({ "checks": [{ "expression": expression }] }).to_string()).unwrap();
        cel.check(&fake::Cluster::new().build(), &fake::Newcomer::new("n").build()).ok().map(|findings| findings.is_empty())
    };
    for expression in [
        "1 == 1.0 && 2 in [2.0]",
        "string(1e21) == '1000000000000000000000'",
        "'ab'.matches('(?x) a b')",
        "timestamp('2027-01-04 00:00:00z') == timestamp('2027-01-04T00:00:00Z')",
        "duration('1h5min') == duration('65m') && duration('2hours') == duration('7200secs')",
        "quantity('-1').sign() == -1",
    ] {
        assert_eq!(judge(expression), Some(true), "{expression}");
    }
    assert_eq!(judge("cel.bind(unused, 1 / 0, true)"), None);
}
