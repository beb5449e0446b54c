//! Combines a watcher's arguments with the section `watch` of its policies.

use runner_config::policy::{HumanDuration, Watch};
use runner_core::Failure;
use runner_core::cluster::Selector;

use super::choose;

/// What a watcher's arguments say.
#[derive(Clone, Debug, Default)]
pub struct WatchFlags {
    pub watch: Watch,
    /// Whether they only fill the policy's gaps, because they were given for any cluster.
    pub defers: bool,
}

impl WatchFlags {
    /// Fails if the result names no learners, or if a value is out of range.
    pub(super) fn merge(&self, policy: Watch, overrides: &mut Vec<String>) -> Result<Watch, Failure> {
        let given = &self.watch;
        let names_learners = policy.all.is_some() || !policy.members.is_empty();
        if self.defers && policy.all == Some(false) && policy.members.is_empty() {
            return Err(Failure::bad_input("its policy has `all: false` and no `members`, so there is nothing to watch")
                .hint("stop watching this cluster, or name its learners in the policy"));
        }
        let chosen = if self.defers && names_learners {
            policy.clone()
        } else if self.defers || given.all == Some(true) {
            Watch { all: given.all, members: given.members.clone(), ..policy.clone() }
        } else if given.members.is_empty() {
            policy.clone()
        } else {
            // The policy removes nobody for these learners, and a name on the command line beats the same among its exceptions.
            let is_beaten = |it: &Selector| given.replace_lost.is_none() && !it.needs_node() && given.members.contains(it);
            let except = policy.except.iter().filter(|except| !is_beaten(except)).cloned().collect();
            Watch { members: given.members.clone(), except, voters: policy.voters, ..Watch::default() }
        };
        if chosen.all != Some(true) && chosen.members.is_empty() {
            return Err(Failure::bad_input("which learners are to be promoted?")
                .hint("name them, or pass --all, or write `watch: {all: true}` into the policy's spec"));
        }
        if has_more_learners(&policy, &chosen) {
            overrides.push("the watcher's arguments name learners that the policy does not".to_owned());
        }

        let mut choose_time = |name, flag: Option<HumanDuration>, policy: Option<HumanDuration>| {
            if self.defers { policy.or(flag) } else { choose(name, flag, policy, overrides) }
        };
        let remove_unstarted = choose_time("--remove-unstarted", given.remove_unstarted, chosen.remove_unstarted);
        let replace_lost = choose_time("--replace-lost", given.replace_lost, chosen.replace_lost);
        check_range(Watch {
            except: [chosen.except.as_slice(), &given.except].concat(),
            voters: if self.defers {
                chosen.voters.or(given.voters)
            } else {
                choose("--voters", given.voters, chosen.voters, overrides)
            },
            remove_unstarted: remove_unstarted.filter(|_| !self.defers || chosen.members.is_empty()),
            replace_lost,
            ..chosen
        })
    }

    /// Returns what makes the watcher do more, or act sooner, than one policy allows.
    pub(super) fn find_loosening(&self, demanded: &Watch, result: &Watch) -> Option<&'static str> {
        let given = &self.watch;
        let is_sooner =
            |demanded: Option<HumanDuration>, result: Option<_>| result.zip(demanded).is_some_and(|(it, least)| it < least);
        let learners = if given.members.is_empty() { "--all" } else { "the list of members" };
        let ways = [
            (has_more_learners(demanded, result), given.all.is_some() || !given.members.is_empty(), learners),
            (
                demanded.voters.is_some_and(|most| result.voters.unwrap_or(Watch::USUAL_VOTERS) > most),
                given.voters.is_some(),
                "--voters",
            ),
            (
                is_sooner(demanded.remove_unstarted, result.remove_unstarted),
                given.remove_unstarted.is_some(),
                "--remove-unstarted",
            ),
            (is_sooner(demanded.replace_lost, result.replace_lost), given.replace_lost.is_some(), "--replace-lost"),
        ];
        let (_, is_given, flag) = ways.into_iter().find(|(is_looser, ..)| *is_looser)?;
        Some(if is_given && !self.defers { flag } else { "the other policy's `watch`" })
    }
}

/// Returns a policy's settings, with the profile's defaults for those that the policy lacks.
pub(super) fn fill_gaps(policy: &Watch, defaults: &Watch) -> Watch {
    let names_learners = policy.all.is_some() || !policy.members.is_empty();
    let learners = if names_learners { policy } else { defaults };
    // A learner that has not started has no name, so only a watcher of all learners can remove it.
    let default_removal = if learners.members.is_empty() { defaults.remove_unstarted } else { None };
    Watch {
        all: learners.all,
        members: learners.members.clone(),
        except: [policy.except.as_slice(), &defaults.except].concat(),
        voters: policy.voters.or(defaults.voters),
        remove_unstarted: policy.remove_unstarted.or(default_removal),
        replace_lost: policy.replace_lost.or(defaults.replace_lost),
    }
}

fn has_more_learners(demanded: &Watch, result: &Watch) -> bool {
    let is_limited = demanded.all == Some(false) || !demanded.members.is_empty();
    let has_further = result.all == Some(true) || result.members.iter().any(|member| !demanded.members.contains(member));
    (is_limited && has_further) || demanded.except.iter().any(|except| !result.except.contains(except))
}

/// The policy's own values were checked when it was read, so an invalid one is an argument's.
fn check_range(watch: Watch) -> Result<Watch, Failure> {
    let Some((key, what)) = watch.trouble() else { return Ok(watch) };
    let flag = match key {
        "removeUnstarted" => "--remove-unstarted",
        "replaceLost" => "--replace-lost",
        _ => "--voters",
    };
    Err(Failure::bad_input(format!("{flag}: {what}")))
}
