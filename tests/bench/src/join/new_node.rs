//! Measures what plugins add to the join of a new node, whose cache is empty.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use super::site::Site;
use super::{command, time_under_load};
use crate::goals::Goal;
use crate::policies::{write_cel_entry, write_component_entry, write_policy, write_rego_entry};
use crate::stats::Spread;

/// By how the plugin's name begins: how many seconds it may add to a join.
const MAX_EXTRA_SECONDS: [(&str, f64); 5] = [("CEL", 0.2), ("Rego", 0.2), ("js-", 1.0), ("go-", 1.0), ("python-", 2.5)];

/// The memory that a join with a rule may have, in MiB.
const MAX_MEMORY_OF_RULE: f64 = 70.0;

/// The joins with one plugin, or without any.
struct Contender {
    name: String,
    entry: Option<Value>,
    seconds: Vec<f64>,
    mebibytes: Vec<f64>,
}

/// Lets all contenders take turns, and prints their figures and goals.
pub(crate) async fn measure(runner: &Path, mut site: Site<'_>, components: &[PathBuf], rounds: usize) -> Result<()> {
    let mut contenders = vec![
        Contender::new("none", None),
        Contender::new("CEL", Some(write_cel_entry(0))),
        Contender::new("Rego", Some(write_rego_entry(0))),
    ];
    for component in components {
        let name = component.file_stem().unwrap_or_default().to_string_lossy();
        contenders.push(Contender::new(&name, Some(write_component_entry(component))));
    }
    for round in 1..=rounds {
        eprintln!("bench: first joins, round {round} of {rounds}");
        for contender in &mut contenders {
            contender.join(runner, &mut site).await.with_context(|| contender.name.clone())?;
        }
    }
    print_results(&contenders).context("at least one round")
}

impl Contender {
    fn new(name: &str, entry: Option<Value>) -> Self {
        Self { name: name.to_owned(), entry, seconds: Vec::new(), mebibytes: Vec::new() }
    }

    async fn join(&mut self, runner: &Path, site: &mut Site<'_>) -> Result<()> {
        let policy = site.cluster.scratch.write("policy.yaml", write_policy("bench", self.entry.clone()));
        let policy = format!("--policy={}", policy.display());
        let words: &[&str] = if self.entry.is_some() { &["join", &policy] } else { &["join"] };
        let (details, time, _) = time_under_load(site, async |site| command::run(runner, site, words).await).await?;
        self.seconds.push(time / 1000.0);
        self.mebibytes.push(details.peak_resident_mib);
        site.clear().await
    }
}

fn print_results(contenders: &[Contender]) -> Option<()> {
    println!("| plugin | median, s | best to worst, s | most memory, MiB |\n| --- | --- | --- | --- |");
    let plain = Spread::of(contenders.first()?.seconds.clone())?;
    let mut goals = Vec::new();
    for Contender { name, seconds, mebibytes, .. } in contenders {
        let (time, memory) = (Spread::of(seconds.clone())?, Spread::of(mebibytes.clone())?);
        println!("| {name} | {:.2} | {:.2} to {:.2} | {:.0} |", time.median, time.min, time.max, memory.max);
        if let Some((_, bound)) = MAX_EXTRA_SECONDS.iter().find(|(start, _)| name.starts_with(start)) {
            goals.push(Goal::limit(&format!("{name}: seconds beyond no plugin"), time.median - plain.median, *bound));
        }
        if ["CEL", "Rego"].contains(&name.as_str()) {
            goals.push(Goal::limit(&format!("{name}: memory in MiB"), memory.max, MAX_MEMORY_OF_RULE));
        }
    }
    println!("\ngoals");
    goals.iter().for_each(|goal| println!("{}", goal.line()));
    Some(())
}
