//! The command line of `cargo xtask test`. It chooses tests as `cargo test` does.

/// A set of tests. Each tier has all tests of the tiers before it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Tier {
    /// What needs no more than the demo does.
    Quick,
    /// What must pass before a change lands.
    Standard,
    Full,
}

/// Arguments of `cargo xtask test`.
#[derive(Default, clap::Args)]
pub(crate) struct Arguments {
    /// Run the standard tier, which CI runs: also each kind of fault on real etcd, and plugins in other languages.
    ///
    /// A package, a program or a filter chooses from this tier without the flag.
    #[arg(long, conflicts_with = "full")]
    standard: bool,
    /// Leave out the tests of the quick tier, because they have just run.
    #[arg(long, requires = "standard")]
    pub(super) skip_quick: bool,
    /// Run the full tier: also the slow tests, every version of etcd, and the simulator's whole sets.
    #[arg(long)]
    pub(super) full: bool,
    /// Write each test's duration and its number of etcd processes to tests/costs.tsv, by which later runs are scheduled.
    #[arg(long)]
    pub(super) record: bool,
    /// Only the tests of this package.
    #[arg(short, long = "package", value_name = "NAME")]
    packages: Vec<String>,
    /// Only this test program, for example `engine`.
    #[arg(long = "test", value_name = "NAME")]
    test_programs: Vec<String>,
    /// Only the unit tests of this program.
    #[arg(long = "bin", value_name = "NAME")]
    binaries: Vec<String>,
    /// Only the unit tests of libraries.
    #[arg(long)]
    lib: bool,
    /// Only the examples in doc comments.
    #[arg(long, conflicts_with_all = ["test_programs", "binaries", "lib"])]
    pub(super) doc: bool,
    /// Only the tests with one of these words in their names.
    pub(super) filters: Vec<String>,
    /// Passed on to the test programs: `--exact`, `--skip WORD`, `--ignored`, `--nocapture`.
    #[arg(last = true, value_name = "OPTIONS")]
    pub(super) options: Vec<String>,
}

impl Arguments {
    pub(super) fn tier(&self) -> Tier {
        if self.full {
            Tier::Full
        } else if self.standard || !self.is_whole_tier() {
            Tier::Standard
        } else {
            Tier::Quick
        }
    }

    /// Whether nothing narrows the tier.
    pub(super) fn is_whole_tier(&self) -> bool {
        self.packages.is_empty() && !self.doc && self.has_documentation()
    }

    /// Whether the examples in doc comments are chosen.
    pub(super) fn has_documentation(&self) -> bool {
        self.doc || (self.list_target_flags().is_empty() && self.filters.is_empty() && self.options.is_empty())
    }

    pub(super) fn has_option(&self, names: &[&str]) -> bool {
        self.options.iter().any(|option| names.contains(&option.as_str()))
    }

    pub(super) fn takes_ignored(&self) -> bool {
        self.has_option(&["--ignored", "--include-ignored"])
    }

    /// Lists the flags with which cargo builds the chosen test programs.
    pub(super) fn list_build_flags(&self) -> Vec<String> {
        let packages = if self.packages.is_empty() { vec!["--workspace".to_owned()] } else { self.list_package_flags() };
        [packages, self.list_target_flags()].concat()
    }

    pub(super) fn list_package_flags(&self) -> Vec<String> {
        self.packages.iter().map(|name| format!("--package={name}")).collect()
    }

    fn list_target_flags(&self) -> Vec<String> {
        let programs = self.test_programs.iter().map(|name| format!("--test={name}"));
        let binaries = self.binaries.iter().map(|name| format!("--bin={name}"));
        programs.chain(binaries).chain(self.lib.then(|| "--lib".to_owned())).collect()
    }
}
