//! Formats the figures for people.

use crate::goals::Goal;
use crate::join::Contender;
use crate::plugin::Decisions;
use crate::plugin::languages::Language;
use crate::plugin::many_plugins::ManyPlugins;
use crate::report::{Report, Rows};
use crate::starts::Starts;
use crate::startup::Startup;
use crate::stats::Spread;

const NAME: usize = 52;

/// Formats the whole report.
pub(crate) fn render(report: &Report) -> String {
    let mut lines = vec![report.machine.line(&report.versions), format!("command: {}", report.command), String::new()];
    for rows in &report.joins {
        joins(rows, &mut lines);
    }
    decisions(&report.decisions, &mut lines);
    languages(&report.languages, &mut lines);
    crowds(&report.crowds, &mut lines);
    if let Some(times) = &report.startup {
        startup(times, &mut lines);
    }
    lines.push("goals (by medians; memory by the most)".to_owned());
    lines.extend(report.goals.iter().map(Goal::line));
    lines.join("\n")
}

fn joins(rows: &Rows, lines: &mut Vec<String>) {
    let stall = if rows.stalls { "; here etcd itself may stall for 7 s after an add" } else { "" };
    let (voters, after) = (rows.voters, rows.voters + 1);
    lines.push(format!(
        "etcd {}, {voters} to {after} voters, TLS, {} MB in values of 1 KiB, a client that writes all the time, {} rounds{stall}",
        rows.version, rows.megabytes, rows.rounds
    ));
    lines.push("  median (min-max) in ms; megabytes sent".to_owned());
    let line = |name: &str, cells: &[String]| {
        let cells: Vec<_> = cells.iter().map(|cell| format!("{cell:>20}")).collect();
        format!("  {name:40}{}", cells.join("")).trim_end().to_owned()
    };
    let head = ["add to voter", "add to read", "by the floor", "start to read", "plain restart", "all, with the copy"];
    lines.push(line("", &head.map(str::to_owned)));
    let some = |spread: Option<Spread>, digits| spread.map(|s| cell(s, digits)).unwrap_or_default();
    for row in &rows.rows {
        let cells = [
            cell(row.voter, 0),
            cell(row.read, 0),
            some(row.by_floor, 2),
            cell(row.start_to_read, 0),
            some(row.restart, 0),
            cell(row.command_and_read, 0),
        ];
        lines.push(line(row.contender.name(), &cells));
    }
    let head = [
        "leader: processor",
        "leader: sent",
        "others: processor",
        "others: sent",
        "longest write",
        "99 % of writes",
        "failed writes",
        "comparing the data",
    ];
    lines.push(line("", &head.map(str::to_owned)));
    // The floor is left out: it asks for the promotion every millisecond, which costs the leader more than the join.
    for row in rows.rows.iter().filter(|row| row.contender != Contender::Floor) {
        let cells = [
            cell(row.leader_cpu, 0),
            cell(row.leader_sent, 1),
            cell(row.others_cpu, 0),
            cell(row.others_sent, 1),
            cell(row.slowest_write, 0),
            cell(row.write_p99, 1),
            row.failed_writes.to_string(),
            some(row.compared, 0),
        ];
        lines.push(line(row.contender.name(), &cells));
    }
    if !rows.steps.is_empty() {
        let steps: Vec<_> = rows.steps.iter().map(|(name, ms)| format!("{name} {:.0}", ms.median)).collect();
        lines.push(format!("  runner's steps, medians in ms: {}", steps.join(", ")));
    }
    if let Some(Starts { first, restart, more }) = Starts::of(&rows.raw) {
        let count = first.count;
        let [first, restart, more] = [first, restart, more].map(|ms| cell(ms, 0));
        lines.push(format!("  {count} starts of etcd from a copy: {first}; restarts: {restart}; longer by: {more}"));
    }
    for (name, mib) in &rows.resident_mib {
        lines.push(format!("  {:NAME$} {:>28}", format!("{name}: peak resident, MiB"), spread(*mib, 1)));
    }
    for row in &rows.rows {
        if let (Some(processor), Some(off)) = (row.processor, row.estimate_off) {
            lines.push(format!(
                "  {}: uses {:.1} % of a processor while the data comes; its estimates are off by {:.0} % at most",
                row.contender.name(),
                processor.median,
                off.max
            ));
        }
    }
    lines.push(String::new());
}

fn decisions(decisions: &Decisions, lines: &mut Vec<String>) {
    lines.push(format!("one promotion decision, {} rounds", decisions.plugin.count));
    lines.push(format!("  {:NAME$} {:>28}   {:>21}", "", "min / median / max in us", "by the plugin call"));
    lines.push(format!("  {:NAME$} {:>28}", "plugin call, fresh instance, every limit on", spread(decisions.plugin, 0)));
    let ratio = |r: Spread| format!("{:.1} / {:.1} / {:.1}", r.min, r.median, r.max);
    let (webhook, by_plugin) = (spread(decisions.webhook, 0), ratio(decisions.webhook_by_plugin));
    lines.push(format!("  {:NAME$} {webhook:>28}   {by_plugin:>21}", "webhook on this machine, connected before"));
    let ratio = ratio(decisions.hook_by_plugin);
    lines.push(format!("  {:NAME$} {:>28}   {ratio:>21}", "exec hook, compiled, JSON on stdin", spread(decisions.hook, 0)));
    if let Some(python) = decisions.python {
        let ratio = format!("{:.0}", python.median / decisions.plugin.median);
        lines.push(format!("  {:NAME$} {:>28}   {ratio:>21}", "exec hook, python3", spread(python, 0)));
    }
    lines.push(String::new());
}

fn languages(languages: &[Language], lines: &mut Vec<String>) {
    if languages.is_empty() {
        return;
    }
    lines.push("the same decision in other languages, min / median / max in us".to_owned());
    lines.push(format!("  {:24} {:>27} {:>27} {:>21}", "", "wasmtime's own instance", "plugin call", "by the instance"));
    for language in languages {
        lines.push(format!(
            "  {:24} {:>27} {:>27} {:>21}",
            language.name,
            spread(language.instance, 0),
            spread(language.call, 0),
            spread(language.call_by_instance, 1)
        ));
    }
    lines.push(String::new());
}

fn crowds(crowds: &[ManyPlugins], lines: &mut Vec<String>) {
    lines.push("many plugins, compiled code kept, min / median / max in us".to_owned());
    lines.push(format!("  {:>8} {:>27} {:>9} {:>27} {:>9} {:>9}", "plugins", "load", "each", "one sample", "each", "KiB"));
    for crowd in crowds {
        lines.push(format!(
            "  {:>8} {:>27} {:>9.0} {:>27} {:>9.0} {:>9}",
            crowd.plugins,
            spread(crowd.load, 0),
            crowd.load_each(),
            spread(crowd.sample, 0),
            crowd.sample_each(),
            crowd.grown_kib,
        ));
    }
    lines.push(String::new());
}

fn startup(times: &Startup, lines: &mut Vec<String>) {
    lines.push(format!("whole commands, {} rounds, min / median / max in ms", times.check.count));
    let rows = [
        ("runner --help", times.help),
        ("runner check, plugins with compiled code", times.check),
        ("runner check without plugins", times.bare_check),
        ("etcdctl endpoint health", times.health),
    ];
    lines.extend(rows.map(|(name, took)| format!("  {name:NAME$} {:>28}", spread(took, 1))));
    lines.push(String::new());
}

/// Formats a spread with the median first, so that a column is easy to read.
fn cell(s: Spread, digits: usize) -> String {
    format!("{:.digits$} ({:.digits$}-{:.digits$})", s.median, s.min, s.max)
}

fn spread(s: Spread, digits: usize) -> String {
    format!("{:.digits$} / {:.digits$} / {:.digits$}", s.min, s.median, s.max)
}
