//! The goals, and whether they are met.

use serde::Serialize;

use crate::plugin::languages::Language;
use crate::plugin::many_plugins::ManyPlugins;
use crate::stats::Spread;

/// The stability time of the default gate, in milliseconds, which a join takes on purpose.
pub(crate) const STABILITY_MS: f64 = 500.0;
const FLOORS: f64 = 1.5;
/// How much longer than a restart with the same data a first start from a copy may take.
const MORE_THAN_RESTART_MS: f64 = 150.0;
/// What a join may take of the time for which etcd stalls, with the stability that the gate asks for.
const OF_THE_STALL: f64 = 0.12;
/// How long a new member of etcd 3.6 or 3.7 may stall: its whole request timeout (`ReqTimeout`, server/config/config.go).
const STALL_MS: f64 = 7_000.0;
const RESIDENT_MIB: f64 = 64.0;
/// How many times as much a plugin may cost as one among a tenth as many plugins.
const LINEAR: f64 = 1.5;
const HOOK_BY_PLUGIN: f64 = 20.0;
const CHECK_BY_HEALTH: f64 = 1.2;
/// How many times as long as wasmtime's own instance a call of a large plugin may take.
const CALL_BY_INSTANCE: f64 = 2.0;

/// How much more memory `--short` allows: the tests run it with a debug build.
const DEBUG_MEMORY_FACTOR: f64 = 1.5;

/// One goal.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Goal {
    text: String,
    measured: String,
    met: bool,
    /// Whether it is the goal for memory and is missed by more than half. The others depend on the
    /// machine's speed.
    pub(crate) far: bool,
}

impl Goal {
    fn at_most(text: String, shown: String, measured: f64, bound: f64) -> Self {
        Self { text, measured: shown, met: measured <= bound, far: false }
    }

    fn at_least(text: String, shown: String, measured: f64, bound: f64) -> Self {
        Self { text, measured: shown, met: measured >= bound, far: false }
    }

    /// A join may take only so much longer than the floor, by medians.
    pub(crate) fn join(place: &str, what: &str, floor: Spread, measured: Spread) -> Self {
        let bound = FLOORS * floor.median + STABILITY_MS;
        let text = format!("{place}: {what} within {FLOORS} floors + {STABILITY_MS} ms = {bound:.0} ms");
        Self::at_most(text, format!("{:.0} ms", measured.median), measured.median, bound)
    }

    /// A member that begins with a copy may take hardly longer than when it restarts with the same data directory.
    pub(crate) fn like_a_restart(place: &str, what: &str, longer: f64, asked_for: f64) -> Self {
        let bound = MORE_THAN_RESTART_MS + asked_for;
        let text = format!("{place}: copying first, {what} at most {bound:.0} ms longer than a restart");
        Self::at_most(text, format!("{longer:.0} ms"), longer, bound)
    }

    /// A join does not wait where etcd may stall.
    pub(crate) fn without_the_stall(place: &str, what: &str, measured: Spread) -> Self {
        let bound = OF_THE_STALL * STALL_MS;
        let text = format!("{place}: {what}, add to read within {OF_THE_STALL} of etcd's stall = {bound:.0} ms");
        Self::at_most(text, format!("{:.0} ms", measured.median), measured.median, bound)
    }

    /// No write of a client may fail during a join.
    pub(crate) fn no_failed_write(place: &str, who: &str, failed: usize) -> Self {
        Self::at_most(format!("{place}: {who}: no write fails"), failed.to_string(), failed as f64, 0.0)
    }

    /// The command's memory is limited. Its maximum in any run counts.
    pub(crate) fn resident(what: &str, mib: Spread) -> Self {
        let text = format!("{what}: resident memory at most {RESIDENT_MIB} MiB");
        let goal = Self::at_most(text, format!("{:.1} MiB", mib.max), mib.max, RESIDENT_MIB);
        Self { far: mib.max > DEBUG_MEMORY_FACTOR * RESIDENT_MIB, ..goal }
    }

    /// A plugin call must be much faster than an exec hook.
    pub(crate) fn decision(hook_by_plugin: Spread) -> Self {
        let text = format!("a plugin call at least {HOOK_BY_PLUGIN} times faster than a compiled exec hook");
        Self::at_least(text, format!("{:.1} times", hook_by_plugin.median), hook_by_plugin.median, HOOK_BY_PLUGIN)
    }

    /// A large plugin's call must not take much longer than wasmtime needs for its instance.
    pub(crate) fn language(language: &Language) -> Self {
        let text =
            format!("a call of {} at most {CALL_BY_INSTANCE} times what wasmtime's own instance takes", language.name);
        let times = language.call_by_instance.median;
        Self::at_most(text, format!("{times:.2} times"), times, CALL_BY_INSTANCE)
    }

    /// A plugin call must not be slower than a webhook.
    pub(crate) fn webhook(webhook_by_plugin: Spread) -> Self {
        let text = "a plugin call no slower than a webhook on this machine".to_owned();
        let part = 1.0 / webhook_by_plugin.median;
        Self::at_most(text, format!("{part:.2} of its time"), part, 1.0)
    }

    /// `runner check` must not take much longer than asking etcd for its health.
    pub(crate) fn check(check_by_health: Spread) -> Self {
        let text = format!("`runner check` at most {CHECK_BY_HEALTH} times what `etcdctl endpoint health` takes");
        Self::at_most(text, format!("{:.2} times", check_by_health.median), check_by_health.median, CHECK_BY_HEALTH)
    }

    /// The cost of a plugin must not grow with the number of plugins.
    pub(crate) fn linear(crowds: &[ManyPlugins]) -> Vec<Self> {
        let pairs = crowds.iter().zip(crowds.iter().skip(1));
        let goals = pairs.flat_map(|(few, many)| {
            let goal = |what: &str, few_each: f64, many_each: f64| {
                let (plugins, fewer) = (many.plugins, few.plugins);
                let text = format!("{what} a plugin of {plugins} at most {LINEAR} times what one of {fewer} costs");
                let times = many_each / few_each;
                Self::at_most(text, format!("{times:.2} times"), times, LINEAR)
            };
            [goal("loading", few.load_each(), many.load_each()), goal("asking", few.sample_each(), many.sample_each())]
        });
        goals.collect()
    }

    /// Formats the goal as a line for people.
    pub(crate) fn line(&self) -> String {
        format!("  {:7}  {}: {}", if self.met { "met" } else { "NOT MET" }, self.text, self.measured)
    }
}
