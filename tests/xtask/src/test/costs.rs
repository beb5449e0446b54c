//! What each test has cost when it was last recorded. The order of the tests, and how many run at once, follow from it.

use std::{collections::BTreeMap, fmt::Write as _, fs, path::Path};

use anyhow::{Context as _, Result};

use super::{
    pool::{Ended, Outcome},
    selection::Test,
};

/// The file with the costs, from the workspace's root.
pub(super) const FILE: &str = "tests/costs.tsv";

const HEADER: &str = "seconds\tmembers\ttest";

/// A quicker test is not listed, because it is over before it can hold up others.
const MIN_SECONDS: u64 = 5;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Cost {
    pub(super) seconds: u64,
    /// The highest number of etcd processes that ran at once.
    pub(super) members: usize,
}

/// The costs, by what [`Test::describe`] returns.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Costs(BTreeMap<String, Cost>);

impl Costs {
    pub(super) fn read(file: &Path) -> Result<Self> {
        let text = fs::read_to_string(file).with_context(|| format!("failed to read {}", file.display()))?;
        let mut costs = BTreeMap::new();
        for line in text.lines().skip(1) {
            let (test, cost) = parse_row(line).with_context(|| format!("{} has a bad row: {line}", file.display()))?;
            costs.insert(test.to_owned(), cost);
        }
        Ok(Self(costs))
    }

    pub(super) fn write(&self, file: &Path) -> Result<()> {
        let mut text = format!("{HEADER}\n");
        for (test, cost) in &self.0 {
            writeln!(text, "{}\t{}\t{test}", cost.seconds, cost.members)?;
        }
        fs::write(file, text).with_context(|| format!("failed to write {}", file.display()))
    }

    /// A test that is not listed costs nothing.
    pub(super) fn get(&self, test: &Test) -> Cost {
        self.0.get(&test.describe()).copied().unwrap_or_default()
    }

    /// Takes the costs of the tests that have passed. A failed test may have ended early, or waited in vain.
    pub(super) fn update(&mut self, ended: &[Ended]) {
        for ended in ended.iter().filter(|ended| ended.outcome == Outcome::Passed) {
            let cost = Cost { seconds: ended.took.as_secs(), members: ended.members };
            self.0.insert(ended.test.describe(), cost);
        }
        self.0.retain(|_, cost| cost.seconds >= MIN_SECONDS);
    }

    /// Forgets the tests that are not among these, because they were renamed or deleted.
    pub(super) fn keep_only(&mut self, ended: &[Ended]) {
        let existing: Vec<String> = ended.iter().map(|ended| ended.test.describe()).collect();
        self.0.retain(|test, _| existing.contains(test));
    }
}

fn parse_row(line: &str) -> Option<(&str, Cost)> {
    let (seconds, rest) = line.split_once('\t')?;
    let (members, test) = rest.split_once('\t')?;
    Some((test, Cost { seconds: seconds.parse().ok()?, members: members.parse().ok()? }))
}
