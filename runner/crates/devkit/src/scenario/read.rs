//! Reads scenario files, with errors that name the place.

use std::path::Path;

use runner_core::{message, runner};

use super::file::Scenario;
use runner_config::document::{Diagnostic, Format};

const FORMAT: Format = Format { noun: "scenario file", max_size: 4 << 20 };

/// What scenarios are run against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// One plugin, whose answer they expect.
    Plugin,
    /// A whole policy, whose decision they expect.
    Policy,
}

/// Reads the scenarios of a file, in its order.
///
/// # Errors
///
/// Returns the first mistake in the file, with its place.
pub fn read(path: &Path) -> Result<Vec<Scenario>, Diagnostic> {
    of_bytes(path, &FORMAT.read(path)?)
}

/// Like [`read`], for a file that must have only scenarios of this subject.
///
/// # Errors
///
/// The same as [`read`].
pub fn read_for(subject: Subject, path: &Path) -> Result<Vec<Scenario>, Diagnostic> {
    decode(path, &FORMAT.read(path)?, Some(subject))
}

/// Like [`read`], for content that the caller has already read from `path`.
///
/// # Errors
///
/// The same as [`read`].
pub fn of_bytes(path: &Path, bytes: &[u8]) -> Result<Vec<Scenario>, Diagnostic> {
    decode(path, bytes, None)
}

fn decode(path: &Path, bytes: &[u8], subject: Option<Subject>) -> Result<Vec<Scenario>, Diagnostic> {
    let documents = FORMAT.yaml(path, bytes).map_err(|mut diagnostic| {
        // Each of YAML's documents is a scenario.
        if diagnostic.what.ends_with("documents, the limit for a scenario file") {
            diagnostic.what = diagnostic.what.replace("documents", "scenarios");
            diagnostic.hints.push("move some of the scenarios to another file".into());
        }
        diagnostic
    })?;
    if documents.is_empty() {
        return Err(Diagnostic::of_file(path, "contains no scenario"));
    }
    let mut scenarios: Vec<Scenario> = Vec::new();
    for document in &documents {
        let at = |keys: &[&str], what: String| document.diagnostic(path, keys, what);
        let scenario: Scenario = document.decode(path)?;
        if let Some(first) = scenarios.iter().position(|other| other.name == scenario.name) {
            let line = documents[first].location.line;
            return Err(at(&["name"], format!("the scenario on line {line} has the same name, {:?}", scenario.name)));
        }
        match (subject, scenario.expect.decision) {
            (Some(Subject::Policy), None) => {
                return Err(at(&["expect"], "a policy's scenario must expect a `decision`".to_owned()).hint(message!(
                    "write `decision: allowed`, `refused` or `waiting`; {} checks one plugin's answer",
                    runner!(PluginTest)
                )));
            }
            (Some(Subject::Plugin), Some(_)) => {
                return Err(at(&["expect", "decision"], "only a whole policy makes a decision".to_owned())
                    .hint(message!("run this scenario with {}", runner!(PolicyTest))));
            }
            _ => {}
        }
        scenario.check(&at)?;
        scenarios.push(scenario);
    }
    Ok(scenarios)
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::super::expect::{ExpectedVerdict, ExpectedWait};
    use super::super::pattern::Pattern;
    use super::*;

    fn parse(text: &str) -> Result<Vec<Scenario>, Diagnostic> {
        of_bytes("s.yaml".as_ref(), text.as_bytes())
    }

    fn one(text: &str) -> Scenario {
        parse(text).unwrap().remove(0)
    }

    fn wrong(text: &str) -> String {
        let diagnostic = parse(text).unwrap_err();
        diagnostic.hints.plain().iter().fold(diagnostic.to_string(), |text, hint| format!("{text}\nhint: {hint}"))
    }

    #[test]
    fn short_and_long_forms_are_read() {
        let text = "name: a\nsamples: {lag: [5000, 0], every: 500ms}\nexpect: {verdict: approve}\n---\n\
                    name: b\ncluster:\n  healthy: 3.6.1 x 2\n  members:\n    - {name: x, role: learner, dbSize: 8 GiB, roundTrip: 2ms}\n\
                    samples:\n  - {lag: 3, after: 1s}\n  - {reachable: false}\n\
                    expect: {verdict: {wait: 'steady *'}, log: [hello]}\n";
        let both = parse(text).unwrap();
        assert_eq!(both.len(), 2);
        assert_eq!(both[0].expect.verdict, Some(ExpectedVerdict::Approve));
        assert_eq!(both[1].cluster.members[0].db_size.0, 8 << 30);
        let reason = Some(Pattern("steady *".to_owned()));
        assert_eq!(both[1].expect.verdict, Some(ExpectedVerdict::Wait(ExpectedWait { reason, retry_after_ms: None })));
        let long = one("name: c\nexpect: {verdict: {wait: {retryAfterMs: 50}}}\n");
        let wait = ExpectedWait { reason: None, retry_after_ms: Some(50) };
        assert_eq!(long.expect.verdict, Some(ExpectedVerdict::Wait(wait)));
        let found = one(
            "name: d\ncluster: 3.4.3 x 1\nexpect:\n  findings:\n    - version-skew\n    - {severity: warning, code: x}\n",
        );
        assert_eq!(found.expect.findings.map(|f| f.len()), Some(2));
        assert_eq!(one("name: e\ngrants: {random: true}\nexpect: {fault: trap}\n").grants.map(|g| g.random), Some(true));
    }

    #[test]
    fn mistakes_are_named_with_their_place() {
        insta::assert_snapshot!(wrong("name: a\nexpects: {}\n"), @r"
        s.yaml:2:1: expects: unknown key `expects`
        hint: did you mean `expect`? expected one of name, role, now, settings, grants, cluster, newcomer, change, candidate, samples, events, hostCalls, hostCallsInOrder, expect
        ");
        insta::assert_snapshot!(wrong("name: a\ncluster:\n  members:\n    - nam: x\nexpect: {}\n"), @r"
        s.yaml:4:7: cluster.members[0].nam: unknown key `nam`
        hint: did you mean `name`? expected one of name, id, role, leader, reachable, seesLeader, version, peerUrls, clientUrls, dbSize, dbSizeInUse, raftIndex, raftAppliedIndex, raftTerm, roundTrip, problems, labels
        ");
        insta::assert_snapshot!(wrong("name: a\ncluster: three\nexpect: {}\n"), @"s.yaml:2:10: cluster: `three` is not of the form `3.5.16 x 3`: a version and how many members run it");
        insta::assert_snapshot!(wrong("name: a\nexpect: {verdict: aprove}\n"), @"s.yaml:2:19: expect.verdict: `aprove` is not a verdict; write `approve`, `wait: REASON` or `reject: REASON`");
        insta::assert_snapshot!(wrong("name: a\nexpect: {verdict: {wiat: x}}\n"), @r"
        s.yaml:2:20: expect.verdict.wiat: unknown key `wiat`
        hint: did you mean `wait`? expected one of wait, reject
        ");
        insta::assert_snapshot!(wrong("name: a\nsamples: {lags: [1]}\nexpect: {verdict: wait}\n"), @r"
        s.yaml:2:11: samples.lags: unknown key `lags`
        hint: did you mean `lag`? expected one of lag, every, growth
        ");
        insta::assert_snapshot!(wrong("name: a\nexpect: {findings: [{sevrity: error}]}\n"), @r"
        s.yaml:2:22: expect.findings[0].sevrity: unknown key `sevrity`
        hint: did you mean `severity`? expected one of severity, code, message, remedy, member
        ");
        insta::assert_snapshot!(wrong("name: a\nexpect: {fault: crash}\n"), @r"
        s.yaml:2:17: expect.fault: unknown value `crash`
        hint: expected one of error, trap, cpu, timeout, memory, handles, bytes, instantiate
        ");
        insta::assert_snapshot!(wrong("name: a\ncluster: {id: 8299}\nexpect: {}\n"), @r"
        s.yaml:2:15: cluster.id: expected a string, found `8299`
        hint: put it in quotes
        ");
        insta::assert_snapshot!(wrong("name: [a\n"), @"s.yaml:1:7: not valid YAML: unclosed bracket '['");
        let long = wrong(&format!("name: a\n{}: 1\n{}", "e".repeat(1 << 20), "\n".repeat(1 << 20)));
        assert!(long.starts_with("s.yaml:2:") && long.len() < 3_000, "{long:.300}");
        insta::assert_snapshot!(wrong("# nothing\n"), @"s.yaml: contains no scenario");
    }

    #[test]
    fn a_change_that_no_run_can_be_is_refused_with_its_place() {
        let removal = "change: {operation: remove, leaving: cp-1}";
        for (facts, expected) in [
            ("change: {operation: remove}", "2:21: change.operation: `remove` needs the member that leaves"),
            ("change: {leaving: cp-1}", "2:19: change.leaving: no member leaves in a `join`"),
            ("change: {leavingIsLost: true}", "2:25: change.leavingIsLost: no member leaves"),
            (
                "change: {operation: replace, leaving: cp-9}",
                "2:39: change.leaving: there is no member cp-9; the cluster has cp-1,",
            ),
            ("change: {operation: promote, standby: true}", "2:39: change.standby: a `promote` adds no standby"),
            (
                "candidate: cp-1\nchange: {operation: replace, leaving: cp-1}",
                "2:12: candidate: cp-1 is the member that leaves",
            ),
            (&format!("newcomer: {{name: x}}\n{removal}"), "2:11: newcomer: no member joins in a removal"),
            (&format!("{removal}\nsamples: {{lag: [0]}}"), "2:21: change.operation: no member is promoted"),
            ("change: {run: r}\nevents: [{kind: voter-lost}]", "2:9: change: the news of a voter is about no change"),
            ("settings: {a: 1}", "2:11: settings: a policy's scenario cannot have this"),
            ("samples: {lag: []}", "2:10: samples: a run has at least one sample"),
        ] {
            let said = wrong(&format!("name: a\n{facts}\nexpect: {{decision: allowed}}\n"));
            assert!(said.starts_with(&format!("s.yaml:{expected}")), "{said}");
        }
        assert!(wrong("name: a\nexpect: {findings: [], code: x}\n").starts_with("s.yaml:2:30: expect.code: "));
    }

    #[test]
    fn a_number_or_time_that_is_too_large_is_refused_with_its_place() {
        let max = u64::MAX;
        let (time, index) = ("the samples' times, counted from `now`, must", "the leader's index would grow beyond");
        for (facts, place, what) in [
            ("samples: {lag: [0, 0, 0], every: 5000y}", "2:34: samples.every", time),
            (&format!("samples: {{lag: [0], every: {max}s}}"), "2:28: samples.every", time),
            ("samples: {lag: [0, 0], every: 2d}\nnow: 9999-12-30T00:00:00Z", "2:31: samples.every", time),
            ("samples: {lag: [0, 0], every: 20d}\nnow: -009999-01-03T00:00:00Z", "2:31: samples.every", time),
            ("samples: [{}, {after: 9000y}]", "2:23: samples[1].after", time),
            ("samples: [{at: 9999-12-30T22:00:00Z}, {after: 1s}]", "2:47: samples[1].after", time),
            (&format!("samples: {{lag: [0, 0], growth: {max}}}"), "2:32: samples.growth", index),
            (&format!("samples: [{{leaderIndex: {max}}}, {{}}]"), "2:48: samples[1].leaderIndex", index),
        ] {
            for expect in ["decision: allowed", "verdict: approve"] {
                let said = wrong(&format!("name: a\n{facts}\nexpect: {{{expect}}}\n"));
                assert!(said.starts_with(&format!("s.yaml:{place}: ")) && said.contains(what), "{said}");
            }
        }
        let said = wrong("name: a\nnow: 9999-12-30T22:00:00Z\nexpect: {decision: allowed}\n");
        assert!(said.starts_with(&format!("s.yaml:2:6: now: {time}")), "{said}");
        let largest =
            format!("name: a\nsamples: [{{leaderIndex: {max}}}, {{leaderIndex: 1}}]\nexpect: {{decision: allowed}}");
        assert!(parse(&largest).is_ok());
    }

    #[test]
    fn a_limit_is_named() {
        let many =
            |count: usize| (0..count).map(|n| format!("---\nname: s{n}\nexpect: {{told: true}}\n")).collect::<String>();
        assert_eq!(parse(&many(400)).unwrap().len(), 400);
        insta::assert_snapshot!(wrong(&many(401)), @r"
        s.yaml:1201:1: it has more than 400 scenarios, the limit for a scenario file
        hint: move some of the scenarios to another file
        ");

        let of_cluster = |cluster: &str| format!("name: a\ncluster: {cluster}\nexpect: {{findings: []}}\n");
        let list = |count: usize| format!("{{members: [{}]}}", "{},".repeat(count));
        assert!(parse(&of_cluster("3.6.1 x 1000")).is_ok() && parse(&of_cluster(&list(1000))).is_ok());
        for cluster in ["3.6.1 x 1001", "3.6.1 x 99999999999999999999999", &list(1001)] {
            let said = wrong(&of_cluster(cluster));
            assert!(said.starts_with("s.yaml:2:") && said.ends_with("too many members: the limit is 1000"), "{said}");
        }
        let said = wrong(&of_cluster(&format!("{} x 1000", "v".repeat(513))));
        assert_eq!(said, "s.yaml:2:10: cluster: a version has at most 512 characters");
    }

    #[test]
    fn what_cannot_be_meant_is_refused() {
        let two = "name: a\nexpect: {told: true}\n---\nname: a\nexpect: {told: true}\n";
        insta::assert_snapshot!(wrong(two), @r#"s.yaml:4:7: name: the scenario on line 1 has the same name, "a""#);
        insta::assert_snapshot!(wrong("name: a\nexpect: {log: [x]}\n"), @"s.yaml:2:9: expect: it must have exactly one of `verdict`, `findings`, `told`, `error`, `fault`, `problems`, `refused`, `decision`");
        insta::assert_snapshot!(wrong("name: a\nexpect: {told: true, error: x}\n"), @"s.yaml:2:9: expect: it must have exactly one of `verdict`, `findings`, `told`, `error`, `fault`, `problems`, `refused`, `decision`");
        let call = |call: &str| wrong(&format!("name: a\nhostCalls: [{{{call}}}]\nexpect: {{told: true}}\n"));
        insta::assert_snapshot!(call("ask: memory"), @"s.yaml:2:13: hostCalls[0]: it needs either a `reply` or a `refused`");
        insta::assert_snapshot!(call("ask: memory, reply: {mtu: 5}"), @"s.yaml:2:34: hostCalls[0].reply: `mtu` is not a reply to memory {}; use `space`");
        insta::assert_snapshot!(call("ask: memroy, reply: {mtu: 5}"), @r"
        s.yaml:2:19: hostCalls[0].ask: unknown value `memroy`
        hint: did you mean `memory`? expected one of random, http, kubernetesGet, kubernetesList, fsync, diskSpace, memory, connect, pathMtu, clockOffset, certificates, certificatesOf, etcdGet, etcdList, etcdStatus, secret
        ");
        insta::assert_snapshot!(call("ask: {fsync: {dir: /x}}, reply: {mtu: 5}"), @r"
        s.yaml:2:14: hostCalls[0].ask: unknown key `dir`
        hint: did you mean `directory`? expected one of directory, writes
        ");
    }
}
