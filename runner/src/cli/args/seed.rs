//! Arguments about the copy of a database that the joining member begins with.

use runner_config::policy::Quantity;
use runner_core::pipeline::{Failure, Finding, Seed};
use runner_node::setup::launcher::ChosenLauncher;

use super::word::word;

/// Arguments about the copy.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Copy")]
pub(crate) struct SeedArgs {
    /// Whether the member begins with a copy of another member's database, made before the cluster is changed
    /// [default: auto]
    #[arg(long, value_parser = word::<Seed>(&[
        "Copy first, or refuse the join: a failed copy leaves the cluster as it was, a follower carries the load if there is one, and \
         etcd's delay of 7 s is avoided. Needs etcd 3.6 (3.6.4 or later) or 3.7 on this node",
        "Let the leader send the data. With --copy-rate, copy first, and go on without the copy if it fails or becomes too old",
        "Do not copy: the leader sends the new learner what it needs",
    ]))]
    pub(crate) seed: Option<Seed>,
    /// Copy the database first, at up to this many bytes per second, for example `20Mi`. Nothing limits a leader that sends
    /// its database because there is no copy [default: unlimited]
    #[arg(long, value_name = "BYTES", value_parser = rate)]
    copy_rate: Option<Quantity>,
}

/// The lowest rate in bytes per second. A slower copy of any database takes longer than a leader keeps its log.
const SLOWEST: u64 = 64 << 10;

impl SeedArgs {
    /// Refuses options that need a copy if the run cannot make one. `seed` is the merged value of the flag, the policy
    /// and the defaults.
    pub(crate) fn check(&self, seed: Seed, launcher: &ChosenLauncher) -> Result<(), Failure> {
        match (seed, launcher) {
            (Seed::Never, _) if self.copy_rate.is_some() => {
                Err(Failure::bad_input("--copy-rate needs a copy, but --seed is never")
                    .hint("omit --copy-rate, or pass --seed auto"))
            }
            (Seed::Auto, ChosenLauncher::External(_)) if self.copy_rate.is_some() => {
                Err(Failure::bad_input("--copy-rate needs a copy, but runner makes none with --launcher external")
                    .hint("omit --copy-rate"))
            }
            (Seed::Always, ChosenLauncher::External(_)) => {
                Err(Failure::bad_input("--seed always needs a copy, but runner makes none with --launcher external")
                    .hint("pass --seed never: the leader sends the new learner what it needs"))
            }
            _ => Ok(()),
        }
    }

    /// Returns a warning if `--copy-rate` is given for a member that cannot begin with a copy. `--seed always` is refused later.
    pub(crate) fn warn_if_unused(&self, seed: Seed, launcher: &ChosenLauncher) -> Option<Finding> {
        (seed == Seed::Auto && self.copy_rate.is_some() && launcher.own_data_dir().is_none()).then(|| Finding::warning("no-copy", "a member with --wal-dir begins without a copy; the leader sends its whole database instead, and --copy-rate \
                      does not limit that"))
    }

    /// Returns the limit for the copy, in bytes per second. `None` copies as fast as possible.
    pub(crate) fn copy_rate(&self) -> Option<u64> {
        self.copy_rate.map(|rate| rate.0)
    }
}

fn rate(text: &str) -> Result<Quantity, String> {
    let rate: Quantity = text.parse()?;
    if rate.0 < SLOWEST { Err("the rate must be at least 64Ki per second".to_owned()) } else { Ok(rate) }
}

#[cfg(test)]
mod tests {
    use runner_launch::{ExternalConfig, ProcessConfig};

    use super::*;

    #[test]
    fn a_rate_that_limits_nothing_is_reported() {
        let args = SeedArgs { seed: None, copy_rate: rate("1Mi").ok() };
        let mut config = ProcessConfig::default();
        assert_eq!(args.warn_if_unused(Seed::Auto, &ChosenLauncher::Process(config.clone())), None);

        config.member.extra_args.push("--wal-dir=/var/lib/wal".to_owned());
        let apart = ChosenLauncher::Process(config);
        assert_eq!(args.warn_if_unused(Seed::Auto, &apart).unwrap().code, "no-copy");
        assert_eq!(SeedArgs::default().warn_if_unused(Seed::Auto, &apart), None);
    }

    #[test]
    fn what_cannot_begin_with_a_copy_is_refused() {
        let args = SeedArgs { seed: None, copy_rate: rate("1Mi").ok() };
        let said = |seed, launcher: &ChosenLauncher| args.check(seed, launcher).map_err(|failure| failure.problem.message);
        let (process, external) =
            (ChosenLauncher::Process(ProcessConfig::default()), ChosenLauncher::External(ExternalConfig::default()));
        assert_eq!(said(Seed::Always, &process), Ok(()));
        assert!(said(Seed::Auto, &external).unwrap_err().contains("runner makes none with --launcher external"));
        assert_eq!(SeedArgs::default().check(Seed::Auto, &external), Ok(()));
        assert!(said(Seed::Always, &external).unwrap_err().contains("--launcher external"));
        assert!(said(Seed::Never, &process).unwrap_err().starts_with("--copy-rate needs a copy"));
        assert_eq!(args.copy_rate(), Some(1 << 20));
        assert_eq!(SeedArgs::default().check(Seed::Never, &process), Ok(()));
        assert!(rate("0").is_err() && rate("63Ki").is_err() && rate("64Ki").is_ok());
    }
}
