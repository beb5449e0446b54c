//! Formats the figures for people.

use crate::goals::Goal;
use crate::joins::format_table;
use crate::plugin::Decisions;
use crate::plugin::languages::Language;
use crate::plugin::many_plugins::ManyPlugins;
use crate::plugin::rules::RuleCall;
use crate::report::Report;
use crate::startup::Startup;
use crate::stats::Spread;

const NAME: usize = 52;

/// Formats the whole report.
pub(crate) fn render(report: &Report) -> String {
    let mut lines = vec![report.machine.line(&report.versions), format!("command: {}", report.command), String::new()];
    if !report.joins.is_empty() {
        lines.extend(format_table(&report.joins));
        lines.push(String::new());
    }
    decisions(&report.decisions, &mut lines);
    languages(&report.languages, &mut lines);
    rules(&report.rules, &mut lines);
    crowds(&report.crowds, &mut lines);
    if let Some(times) = &report.startup {
        startup(times, &mut lines);
    }
    lines.push("goals".to_owned());
    lines.extend(report.goals.iter().map(Goal::line));
    lines.join("\n")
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

fn rules(calls: &[RuleCall], lines: &mut Vec<String>) {
    lines.push("a like decision by a rule, min / median / max in us".to_owned());
    lines.extend(calls.iter().map(|call| format!("  {:NAME$} {:>28}", call.name, spread(call.time, 0))));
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

fn spread(s: Spread, digits: usize) -> String {
    format!("{:.digits$} / {:.digits$} / {:.digits$}", s.min, s.median, s.max)
}
