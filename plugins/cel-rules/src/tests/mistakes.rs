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
fn a_comparison_that_cannot_work_is_a_warning_with_what_was_meant() {
    for (expression, meant) in [
        ("candidate.version >= '3.5.16'", r#"semver(candidate.version).compareTo(semver("3.5.16")) >= 0"#),
        (
            "'3.6' <= candidate.?version.orValue('0')",
            r#"semver("3.6.0").compareTo(semver(candidate.?version.orValue("0"), true)) <= 0"#,
        ),
        ("candidate.labels.kubelet >= 'v1.9'", r#"semver(candidate.labels.kubelet, true).compareTo(semver("1.9.0")) >= 0"#),
        ("candidate.version.split('.')[2] >= '16'", r#"int(candidate.version.split(".")[2]) >= 16"#),
        ("candidate.version != 'v3.5.9'", r#"candidate.version != "3.5.9""#),
        ("candidate.version != '3.4'", r#"!candidate.version.startsWith("3.4.")"#),
        ("change.labels.risk < '5'", "int(change.labels.risk) < 5"),
        (
            "candidate.labels.disk > '100Gi'",
            r#"quantity(candidate.labels.disk).asInteger() > quantity("100Gi").asInteger()"#,
        ),
        ("!(change.leaving in cluster.members)", "!(change.leaving.id in cluster.members.map(it, it.id))"),
        ("candidate != change.joining", "candidate.name != change.joining.name"),
        (
            "!(change.leaving in cluster.members.filter(m, m.leader))",
            "!(change.leaving.id in cluster.members.filter(m, m.leader).map(it, it.id))",
        ),
        ("!candidate.version.startsWith('v3.5.9')", r#"!(candidate.version.startsWith("3.5.9"))"#),
        ("!('cp-1' in change.votersAfter)", r#"!("cp-1" in change.votersAfter.map(it, it.name))"#),
        ("change.leaving.id != 'cp-1'", r#"change.leaving.name != "cp-1""#),
        ("window[0].leader != change.leaving.name", "window[0].leader != change.leaving.id"),
        ("now < int(timestamp('2027-01-04T00:00:00Z'))", r#"now < int(timestamp("2027-01-04T00:00:00Z")) * 1000"#),
        ("now > 1799020800", "now > 1799020800 * 1000"),
        ("now - window[0].at > duration('5s').getSeconds()", r#"now - window[0].at > duration("5s").getSeconds() * 1000"#),
        ("timestamp(window[0].at) < time", "timestamp(window[0].at / 1000) < time"),
    ] {
        let found = wrong(expression);
        let written = found.split_once("; write `").map_or("?", |(_, rest)| rest.trim_end_matches('`'));
        assert!(found.starts_with(WARNING) && meant.starts_with(written), "{expression}: {found}");
        assert_eq!(wrong(meant), "nothing", "{meant}");
    }
}

#[test]
fn a_refusal_of_mixed_types_has_what_was_meant() {
    for (expression, meant) in [
        ("candidate.dbSize < '6Gi'", r#"candidate.dbSize < quantity("6Gi").asInteger()"#),
        ("change.votersAfter >= 3", "size(change.votersAfter) >= 3"),
        ("time > '2027-01-04'", r#"time > timestamp("2027-01-04T00:00:00Z")"#),
        ("time <= '2027-01-04'", r#"time <= timestamp("2027-01-04T23:59:59.999Z")"#),
        ("time > window[0].at", "time > timestamp(window[0].at / 1000)"),
        ("candidate.roundTripUs < '5ms'", r#"duration(string(candidate.roundTripUs * 1000) + "ns") < duration("5ms")"#),
        ("change.labels.frozen != true", r#"change.labels.frozen != "true""#),
    ] {
        assert!(wrong(expression).ends_with(&format!("; write `{meant}`")), "{expression}: {}", wrong(expression));
        assert_eq!(wrong(meant), "nothing", "{meant}");
    }
}

#[test]
fn what_a_fact_stands_for_is_followed_one_step_and_more() {
    for (expression, expected) in [
        ("!(change.leaving in cluster.members.filter(m, m.leader))", "a participant never equals a member"),
        ("sets.contains(cluster.members, change.votersAfter)", "a member never equals a participant"),
        ("['removal'].all(o, change.operation != o)", "`operation` is never \"removal\""),
        ("['join', 'leave'].exists(i, o, change.operation == o)", "`operation` is never \"leave\""),
        ("change.?operation.orValue('') != 'removal'", "is never \"removal\""),
        ("change.labels[?'only'].orValue('removal') != change.operation", "is never \"removal\""),
        ("{'join': 5, 'removal': 3}[?change.operation].orValue(9) > 3", "is never \"removal\""),
        ("cel.bind(least, '3.5.16', candidate.version >= least)", "versions are compared as texts"),
        ("cluster.members.map(m, m.version).max() == candidate.version", "versions are compared as texts"),
        ("cluster.members.sortBy(m, m.version)[0].leader", "versions are compared as texts"),
        ("window.map(s, s.at).min() < int(time) - 5", "is in milliseconds"),
        ("(candidate.dbSize - candidate.dbSizeInUse) / candidate.dbSize < 0.5", "drops its fraction"),
        ("candidate.dbSizeInUse / candidate.dbSize * 100 < 50", "drops its fraction"),
        ("candidate.dbSize / 8589934592 < 0.8", "drops its fraction"),
        ("candidate.dbSize / (8 * 1024 * 1024 * 1024) * 100 < 80", "drops its fraction"),
        ("!(candidate.version in ['3.4.1', '3.5'])", "is never \"3.5\""),
        ("cel.bind(it, {'operation': 'removal', 'label': 'a'}, change.operation != it.operation)", "is never \"removal\""),
        ("time.getMonth() != 12", "is always from 0 to 11"),
        ("!(time.getDayOfWeek('Europe/Berlin') in [6, 7])", "is always from 0 to 6"),
        ("!('10.0.0.9' in candidate.peerUrls)", "because it is a URL"),
    ] {
        let found = wrong(expression);
        assert!(found.starts_with(WARNING) && found.contains(expected), "{expression}: {found}");
    }
    let checks = vec![serde_json::json!({ "expression": "!(change.operation in variables.frozen)" }); 300];
    let settings =
        serde_json::json!({ "variables": [{"name": "frozen", "expression": "['join', 'removal']"}], "checks": checks });
    let found = problems::<Cel>(&settings.to_string());
    assert!(found.len() == rule_facts::MAX_MISTAKES && found.iter().all(|it| it.message.starts_with(WARNING)), "{found:?}");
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
        "double(candidate.dbSize / 1048576) < 512.5",
        "type(time) == google.protobuf.Timestamp",
        "candidate.?version.orValue('') == '' || candidate.version == ''",
        "cel.bind(it, {'size': 2147483648, 'start': 1798761600000}, now < it.start && time.getHours() > [22, 30][0])",
        "[{'role': 'voter', 'zone': 'a'}].all(it, candidate.role == it.role) && change.labels.day < '20270104'",
        "[['join', 'operator'], ['replace', 'watcher']].exists(pair, pair[0] == change.operation)",
        "candidate.dbSize / candidate.dbSizeInUse < 2 && 100 * candidate.dbSizeInUse / candidate.dbSize > 50",
        "time.getDayOfWeek() >= 0 && time.getDayOfWeek() <= 6 && cluster.faultTolerance >= (change.leavingIsLost ? 0 : 1)",
        "now / 1000 > int(time) - 60 && now > 0 && now < 1799020800000 && now - window[0].at < 5 * 1000",
        "change.labels.day >= '2027-01-04' && change.labels.hour >= '08' && candidate.name < 'cp-5'",
        "change.leaving in change.votersAfter + cluster.members && candidate in cluster.members",
        "['cp-1', '8e9e05c52164694d'].exists(key, key == candidate.id || key == candidate.name)",
        "change.labels[?'only'].orValue('unset') != change.operation && (candidate.leader ? 'join' : '') != change.operation",
        "cluster.members.map(m, m.version).sort().join(', ') != '' && time.getHours() < 24 && size(window) >= 0",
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
        "{'c': 3, 'a': 1, 'e': 5, 'b': 2, 'd': 4}.transformList(key, value, value) == [1, 2, 3, 4, 5]",
    ] {
        assert_eq!(judge(expression), Some(true), "{expression}");
    }
    assert_eq!(judge("cel.bind(unused, 1 / 0, true)"), None);
}

#[test]
fn a_limit_that_always_holds_is_only_a_doubt() {
    for expression in ["time.getMonth() < 12", "cluster.faultTolerance >= 0"] {
        assert!(wrong(expression).starts_with(rule_facts::DOUBT_PREFIX), "{expression}");
    }
}
