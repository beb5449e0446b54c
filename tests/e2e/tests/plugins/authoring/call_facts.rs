//! The same scenarios for every language: a plugin reads the time from the language's own clock, and the change from its SDK.

use std::fs;
use std::path::Path;

/// What [`add_probe`] makes a health check log, in this order: the minutes since 1970, the operation, the initiator, a
/// label of the run, who leaves, whether it is lost, who joins, its label, the number of voters afterwards, the reason
/// for an override, and a label of the first member.
///
/// Further lines have the author, the policies, the history or its error, and a metric of each member. The member that
/// leaves is no longer listed, so its metric is read by its id. The last two lines have a fact that is read by name, and
/// the error for an unknown name.
const SCENARIO: &str = "\
name: the plugin knows the time and the change
now: 2031-05-06T07:08:00Z
change:
  operation: replace
  initiator: watcher
  labels: {ticket: CHG-7}
  leaving: cp-2
  leavingIsLost: true
  overrideReason: fire
  author: {user: root, sudoUser: zoë, host: cp-4}
  policies: [{name: prod, digest: 'sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'}]
  history:
    - {operation: unrecorded, ago: 20m, hasChangedVoters: false}
    - operation: remove
      ago: 10m
      run: 0123abcd
      member: cp-0
      author: {user: bob}
      initiator: operator
      labels: {ticket: CHG-6}
      policies: [{name: old, digest: 'sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb'}]
      overrideReason: flood
      outcome: removed
      hasChangedVoters: true
  metrics:
    fsync:
      cp-1: {value: 120, rate: 4.5, quantile: 0.004}
      cp-2: {value: 3}
      cp-3: {error: the member does not answer}
cluster:
  members: [{name: cp-1, labels: {zone: zürich}}, {name: cp-2}, {name: cp-3}]
newcomer: {name: cp-4, labels: {zone: bern}}
expect:
  findings: []
  log:
    - 32263628 replace watcher CHG-7 cp-2 true cp-4 bern 3 fire zürich
    - author root zoë cp-4
    - policy prod sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    - entry unrecorded 32263608 false
    - entry remove 32263618 true
    - by bob 0123abcd cp-0 operator CHG-6 old flood removed
    - metric 120 4.5 0.004
    - 'unmeasured: the member does not answer'
    - metric 3 absent absent
    - fact true
    - 'unknown: there is no fact `colour`, only author, '
---
name: an unreadable history and an unknown metric are errors
change:
  operation: replace
  labels: {ticket: CHG-7}
  leaving: cp-2
  overrideReason: fire
  author: {sudoUser: zoë}
  historyError: no leader
cluster:
  members: [{name: cp-1, labels: {zone: zürich}}, {name: cp-2}, {name: cp-3}]
newcomer: {name: cp-4, labels: {zone: bern}}
expect:
  findings: []
  log: ['unreadable: no leader', 'unmeasured: ']
";

/// The last four show that sources for earlier contracts still build, and have types.
const JAVASCRIPT_IMPORTS: &str = "\
import { author, fact, history, memberMetric, policies } from 'runner-plugin/change';
import { nowMs } from 'runner:plugin/clock@0.1.1';
import { operation } from 'runner:plugin/change@0.1.2';
import { initiator } from 'runner:plugin/change@0.1.3';
import { leavingIsLost } from 'runner:plugin/change@0.1.4';
";

const JAVASCRIPT: &str = "
  const minutes = Date.now() === new Date().getTime() ? Date.now() / 60000 : 'the clocks differ';
  console.log(minutes, change?.operation, change?.initiator, change?.labels.ticket, change?.leaving?.name, change?.leavingIsLost,
    change?.joining?.name, change?.joining?.labels.zone, change?.votersAfter.length, change?.overrideReason,
    cluster.members()[0].labels().zone);
  if (nowMs() !== Date.now() || operation() !== change?.operation) throw new Error('the contracts differ');
  if (initiator() !== change?.initiator) throw new Error('the contracts differ');
  console.log('author', author()?.user, author()?.sudoUser, author()?.host);
  for (const p of policies()) console.log('policy', p.name, p.digest);
  try {
    for (const e of history()) {
      console.log('entry', e.operation, e.atMs / 60000, e.hasChangedVoters);
      if (e.author === null) continue;
      console.log('by', e.author.user, e.run, e.member, e.initiator, e.labels.ticket, e.policies[0].name, e.overrideReason, e.outcome);
    }
  } catch (error) {
    console.log('unreadable:', error instanceof Error && error.message);
  }
  for (const member of [...cluster.members(), null]) {
    try {
      const m = memberMetric(member?.id() ?? change?.leaving?.id ?? '', 'fsync');
      console.log('metric', m.value, m.rate === undefined ? 'absent' : m.rate, m.quantile === undefined ? 'absent' : m.quantile);
    } catch (error) {
      console.log('unmeasured:', error instanceof Error && error.message);
    }
  }
  if (leavingIsLost() !== fact('leavingIsLost')) throw new Error('the contracts differ');
  for (const name of ['leavingIsLost', 'colour']) {
    try {
      console.log('fact', fact(name));
    } catch (error) {
      console.log('unknown:', error instanceof Error && error.message);
    }
  }
";

const PYTHON_IMPORTS: &str = "\
import time
from datetime import date, datetime, timezone
from runner_plugin import Failure, change, log
";

const PYTHON: &str = r#"
    now = datetime.now(timezone.utc)
    assert now.timestamp() == time.time() == datetime.now().timestamp()
    assert date.today() == now.date() == datetime.strptime(time.strftime("%Y-%m-%d"), "%Y-%m-%d").date()
    c = change.current()
    words = [int(time.time()) // 60, c.operation, c.initiator, c.labels["ticket"], c.leaving.name, str(c.leaving_is_lost).lower()]
    words += [c.joining.name, c.joining.labels["zone"], len(c.voters_after), c.override_reason]
    log.info(" ".join(map(str, [*words, cluster.members()[0].labels()["zone"]])))
    a = change.author()
    log.info(f"author {a.user} {a.sudo_user} {a.host}")
    for p in change.policies():
        log.info(f"policy {p.name} {p.digest}")
    try:
        for e in change.history():
            log.info(f"entry {e.operation} {e.at_ms // 60000} {str(e.has_changed_voters).lower()}")
            if e.author:
                words = ["by", e.author.user, e.run, e.member, e.initiator, e.labels["ticket"], e.policies[0].name]
                log.info(" ".join([*words, e.override_reason, e.outcome]))
    except Failure as failure:
        log.info(f"unreadable: {failure.message}")
    for member in [*cluster.members(), None]:
        try:
            m = member.metric("fsync") if member else change.member_metric(c.leaving.id, "fsync")
            log.info(" ".join(["metric", *("absent" if n is None else f"{n:g}" for n in (m.value, m.rate, m.quantile))]))
        except Failure as failure:
            log.info(f"unmeasured: {failure.message}")
    for fact_name in ["leavingIsLost", "colour"]:
        try:
            log.info(f"fact {str(change.fact(fact_name) is True).lower()}")
        except Failure as failure:
            log.info(f"unknown: {failure.message}")
"#;

const C: &str = r#"
  const runner_change_t *c = runner_change();
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  runner_log(RUNNER_INFO, "%lld %s %s %s %s %s %s %s %zu %s %s", now.tv_sec == time(NULL) ? (long long)now.tv_sec / 60 : 0,
             c->operation, c->initiator, runner_find_label(c->labels, "ticket"), c->leaving->name,
             c->leaving_is_lost ? "true" : "false", c->joining->name, runner_find_label(c->joining->labels, "zone"),
             c->voters_after_len, c->override_reason,
             runner_find_label(runner_member_labels(runner_plugin_facts_borrow_member(members.ptr[0])), "zone"));
  const runner_identity_t *a = runner_author();
  runner_log(RUNNER_INFO, "author %s %s %s", a->user, a->sudo_user, a->host);
  runner_policies_t p = runner_policies();
  for (size_t i = 0; i < p.len; i++) runner_log(RUNNER_INFO, "policy %s %s", p.items[i].name, p.items[i].digest);
  runner_history_t history;
  const char *error = runner_history(&history);
  if (error) runner_log(RUNNER_INFO, "unreadable: %s", error);
  for (size_t i = 0; !error && i < history.len; i++) {
    const runner_history_entry_t *e = &history.items[i];
    runner_log(RUNNER_INFO, "entry %s %lld %s", e->operation, (long long)e->at_ms / 60000, e->has_changed_voters ? "true" : "false");
    if (!e->author) continue;
    runner_log(RUNNER_INFO, "by %s %s %s %s %s %s %s %s", e->author->user, e->run, e->member, e->initiator,
               runner_find_label(e->labels, "ticket"), e->policies.items[0].name, e->override_reason, e->outcome);
  }
  for (size_t i = 0; i <= members.len; i++) {
    runner_measurement_t m;
    error = i == members.len ? runner_member_metric_by_id(c->leaving->id, "fsync", &m)
                             : runner_member_metric(runner_plugin_facts_borrow_member(members.ptr[i]), "fsync", &m);
    if (error && isnan(m.value)) runner_log(RUNNER_INFO, "unmeasured: %s", error);
    if (m.has_rate && m.has_quantile) runner_log(RUNNER_INFO, "metric %g %g %g", m.value, m.rate, m.quantile);
    if (!error && !m.has_rate && !m.has_quantile && isnan(m.rate) && isnan(m.quantile))
      runner_log(RUNNER_INFO, "metric %g absent absent", m.value);
  }
  const char *json;
  if (!runner_fact("leavingIsLost", &json)) runner_log(RUNNER_INFO, "fact %s", json);
  error = runner_fact("colour", &json);
  if (error && !json) runner_log(RUNNER_INFO, "unknown: %s", error);
"#;

const GO: &str = r#"
	c, _ := plugin.CurrentChange()
	fmt.Println(time.Now().Unix()/60, c.Operation, c.Initiator, c.Labels["ticket"], c.Leaving.Name, c.LeavingIsLost,
		c.Joining.Name, c.Joining.Labels["zone"], len(c.VotersAfter), c.OverrideReason, cluster.Members()[0].Labels()["zone"])
	a, _ := plugin.Author()
	fmt.Println("author", a.User, a.SudoUser, a.Host)
	for _, p := range plugin.Policies() {
		fmt.Println("policy", p.Name, p.Digest)
	}
	history, err := plugin.History()
	if err != nil {
		fmt.Println("unreadable:", err)
	}
	for _, e := range history {
		fmt.Println("entry", e.Operation, e.Time.Unix()/60, e.HasChangedVoters)
		if e.Author != nil {
			fmt.Println("by", e.Author.User, e.Run, e.Member, e.Initiator, e.Labels["ticket"], e.Policies[0].Name, e.OverrideReason, e.Outcome)
		}
	}
	show := func(number *float64) any {
		if number == nil {
			return "absent"
		}
		return *number
	}
	report := func(m plugin.Measurement, err error) {
		if err != nil {
			fmt.Println("unmeasured:", err)
			return
		}
		fmt.Println("metric", m.Value, show(m.Rate), show(m.Quantile))
	}
	for _, member := range cluster.Members() {
		report(member.Metric("fsync"))
	}
	report(plugin.MemberMetric(c.Leaving.ID, "fsync"))
	for _, name := range []string{"leavingIsLost", "colour"} {
		if value, err := plugin.Fact[bool](name); err != nil {
			fmt.Println("unknown:", err)
		} else {
			fmt.Println("fact", value)
		}
	}
"#;

const RUST: &str = r#"
        let c = runner_plugin::change::current().unwrap();
        let joining = c.joining.unwrap();
        let leaving = c.leaving.unwrap();
        let minutes = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs() / 60;
        assert_eq!(runner_plugin::clock::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs(), minutes * 60);
        log::info(format!("{minutes} {} {} {} {} {} {} {} {} {} {}", c.operation, c.initiator, c.labels["ticket"],
            leaving.name, c.leaving_is_lost, joining.name, joining.labels["zone"], c.voters_after.len(),
            c.override_reason.unwrap(), cluster.members()[0].labels()["zone"]));
        let a = runner_plugin::change::author().unwrap();
        log::info(format!("author {} {} {}", a.user, a.sudo_user.unwrap(), a.host));
        for p in runner_plugin::change::policies() {
            log::info(format!("policy {} {}", p.name, p.digest));
        }
        let history = runner_plugin::change::history().inspect_err(|error| log::info(format!("unreadable: {error}")));
        for e in history.into_iter().flatten() {
            log::info(format!("entry {} {} {}", e.operation, e.at_ms / 60000, e.has_changed_voters));
            let Some(author) = e.author else { continue };
            log::info(format!("by {} {} {} {} {} {} {} {}", author.user, e.run.unwrap(), e.member.unwrap(), e.initiator.unwrap(),
                e.labels["ticket"], e.policies[0].name, e.override_reason.unwrap(), e.outcome.unwrap()));
        }
        let show = |number: Option<f64>| number.map_or("absent".to_owned(), |number| number.to_string());
        let of_leaving = runner_plugin::change::member_metric(&leaving.id.unwrap(), "fsync");
        for measured in cluster.members().iter().map(|member| member.metric("fsync")).chain([of_leaving]) {
            match measured {
                Ok(m) => log::info(format!("metric {} {} {}", m.value, show(m.rate), show(m.quantile))),
                Err(error) => log::info(format!("unmeasured: {error}")),
            }
        }
        for name in ["leavingIsLost", "colour"] {
            match runner_plugin::change::fact::<bool>(name) {
                Ok(value) => log::info(format!("fact {value}")),
                Err(error) => log::info(format!("unknown: {error}")),
            }
        }
"#;

/// The scenario's file, relative to a project.
pub(crate) const SCENARIO_FILE: &str = "call-facts.yaml";

/// Adds to the health check of a new project with several roles what [`SCENARIO_FILE`] expects, and writes that file.
pub(crate) fn add_probe(project: &Path, language: &str) {
    // Each text is inserted after the first place that has its anchor.
    let imports = ("from 'runner-plugin';\n", JAVASCRIPT_IMPORTS);
    let (file, insertions) = match language {
        "js" => ("src/health-check.js", vec![imports, ("({ cluster,", " change,"), ("settings }) {", JAVASCRIPT)]),
        "ts" => ("src/health-check.ts", vec![imports, ("({ cluster,", " change,"), ("settings }) => {", JAVASCRIPT)]),
        "python" => ("src/health_check.py", vec![("import finding\n", PYTHON_IMPORTS), ("the join.\"\"\"", PYTHON)]),
        "c" => {
            let includes = "#define _POSIX_C_SOURCE 200809L\n#include <math.h>\n#include <time.h>\n";
            ("src/health_check.c", vec![("*/\n", includes), ("(cluster, &members);", C)])
        }
        "go" => ("health_check.go", vec![("\"fmt\"\n", "\t\"time\"\n"), ("var found []plugin.Finding", GO)]),
        "rust" => ("src/health_check.rs", vec![("let mut found = Vec::new();", RUST)]),
        _ => panic!("there is no probe in {language}"),
    };
    for (anchor, text) in insertions {
        super::edit(&project.join(file), anchor, &format!("{anchor}{text}"));
    }
    fs::write(project.join(SCENARIO_FILE), SCENARIO).unwrap();
}
