//! One scenario for every language: a plugin reads the time from the language's own clock, and the change from its SDK.

use std::fs;
use std::path::Path;

/// What [`add_probe`] makes a health check log, in this order: the minutes since 1970, the operation, the initiator, a
/// label of the run, who leaves, whether it is lost, who joins, its label, the number of voters afterwards, the reason
/// for an override, and a label of the first member.
const SCENARIO: &str = "\
name: the plugin knows the time and the change
now: 2031-05-06T07:08:00Z
change: {operation: replace, initiator: watcher, labels: {ticket: CHG-7}, leaving: cp-2, leavingIsLost: true, overrideReason: fire}
cluster:
  members: [{name: cp-1, labels: {zone: zürich}}, {name: cp-2}, {name: cp-3}]
newcomer: {name: cp-4, labels: {zone: bern}}
expect:
  findings: []
  log: ['32263628 replace watcher CHG-7 cp-2 true cp-4 bern 3 fire zürich']
";

const JAVASCRIPT: &str = "
  const minutes = Date.now() === new Date().getTime() ? Date.now() / 60000 : 'the clocks differ';
  console.log(minutes, change?.operation, change?.initiator, change?.labels.ticket, change?.leaving?.name, change?.leavingIsLost,
    change?.joining?.name, change?.joining?.labels.zone, change?.votersAfter.length, change?.overrideReason,
    cluster.members()[0].labels().zone);
";

const PYTHON_IMPORTS: &str = "\
import time
from datetime import date, datetime, timezone
from runner_plugin import change, log
";

const PYTHON: &str = r#"
    now = datetime.now(timezone.utc)
    assert now.timestamp() == time.time() == datetime.now().timestamp()
    assert date.today() == now.date() == datetime.strptime(time.strftime("%Y-%m-%d"), "%Y-%m-%d").date()
    c = change.current()
    words = [int(time.time()) // 60, c.operation, c.initiator, c.labels["ticket"], c.leaving.name, str(c.leaving_is_lost).lower()]
    words += [c.joining.name, c.joining.labels["zone"], len(c.voters_after), c.override_reason]
    log.info(" ".join(map(str, [*words, cluster.members()[0].labels()["zone"]])))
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
"#;

const GO: &str = r#"
	c, _ := plugin.CurrentChange()
	fmt.Println(time.Now().Unix()/60, c.Operation, c.Initiator, c.Labels["ticket"], c.Leaving.Name, c.LeavingIsLost,
		c.Joining.Name, c.Joining.Labels["zone"], len(c.VotersAfter), c.OverrideReason, cluster.Members()[0].Labels()["zone"])
"#;

const RUST: &str = r#"
        let c = runner_plugin::change::current().unwrap();
        let joining = c.joining.unwrap();
        let minutes = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs() / 60;
        assert_eq!(runner_plugin::clock::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs(), minutes * 60);
        log::info(format!("{minutes} {} {} {} {} {} {} {} {} {} {}", c.operation, c.initiator, c.labels["ticket"],
            c.leaving.unwrap().name, c.leaving_is_lost, joining.name, joining.labels["zone"], c.voters_after.len(),
            c.override_reason.unwrap(), cluster.members()[0].labels()["zone"]));
"#;

/// The scenario's file, relative to a project.
pub(crate) const SCENARIO_FILE: &str = "call-facts.yaml";

/// Adds to the health check of a new project with several roles what [`SCENARIO_FILE`] expects, and writes that file.
pub(crate) fn add_probe(project: &Path, language: &str) {
    // Each text is inserted after the first place that has its anchor.
    let (file, insertions) = match language {
        "js" => ("src/health-check.js", vec![("({ cluster,", " change,"), ("settings }) {", JAVASCRIPT)]),
        "ts" => ("src/health-check.ts", vec![("({ cluster,", " change,"), ("settings }) => {", JAVASCRIPT)]),
        "python" => ("src/health_check.py", vec![("import finding\n", PYTHON_IMPORTS), ("the join.\"\"\"", PYTHON)]),
        "c" => {
            let includes = "#define _POSIX_C_SOURCE 200809L\n#include <time.h>\n";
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
