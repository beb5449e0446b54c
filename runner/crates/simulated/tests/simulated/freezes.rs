//! Every way to change the members, in every way in which a freeze can meet it.

use std::sync::Arc;
use std::time::Duration;

use runner_core::PluginFinding;
use runner_core::cluster::policy_keys::StoredPolicy;
use runner_core::cluster::requirement::{AppliedPolicy, PolicyId, Requirement};
use runner_core::pipeline::Operation;
use runner_core::policy::change::ChangeKind;
use runner_core::policy::{Gate, Verdict};
use runner_core::ports::JoinLock as _;
use runner_core::terms::{OnApprovalTimeout, Outcome};
use runner_core::workflow::{Initiator, RemovalCondition};
use runner_simulated::policy::{StoredRules, Verdicts};
use runner_simulated::watch::watch_until_promotion;
use runner_simulated::world::{VERSIONS, World, closed, virtually};
use runner_simulated::{Faults, Incident, MutationKind, Simulation};
use runner_watch::WatchSettings;
use tokio::time::sleep;

use crate::replace::replacing;
use crate::watch::{standing_by, wanted};

const GRACE_PERIOD: Duration = Duration::from_secs(600);

/// `kubeadm-join` runs a join, a replacement or a resume, and `leave` runs a removal.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Way {
    Join,
    ReplaceRunning,
    ReplaceDown,
    Promote,
    PromoteInPlace,
    Remove,
    Resume,
    WatcherPromotes,
    WatcherReplaces,
    WatcherEvicts,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Freeze {
    FromTheStart,
    Begins(Wait),
    AddedToTheFile(Wait),
    MissingOnThisNode,
    RequiredMeanwhile(Wait),
    Stored,
    StoredMeanwhile(Wait),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Wait {
    Lock,
    Approval,
    Gate,
}

impl Way {
    const ALL: [Self; 10] = [
        Self::Join,
        Self::ReplaceRunning,
        Self::ReplaceDown,
        Self::Promote,
        Self::PromoteInPlace,
        Self::Remove,
        Self::Resume,
        Self::WatcherPromotes,
        Self::WatcherReplaces,
        Self::WatcherEvicts,
    ];

    fn is_watcher(self) -> bool {
        matches!(self, Self::WatcherPromotes | Self::WatcherReplaces | Self::WatcherEvicts)
    }

    /// Whether this wait can come before its first change of the voters.
    fn has(self, wait: Wait) -> bool {
        wait == Wait::Lock || !matches!(self, Self::ReplaceDown | Self::Remove | Self::WatcherEvicts)
    }

    fn set_up(self) -> World {
        let version = VERSIONS[3];
        let mut world = match self {
            Self::ReplaceRunning | Self::ReplaceDown => replacing(version, 3, self == Self::ReplaceDown, Faults::none()),
            Self::Promote | Self::PromoteInPlace | Self::WatcherPromotes | Self::WatcherReplaces => standing_by(version),
            Self::Join | Self::Remove | Self::Resume | Self::WatcherEvicts => World::of(version, 3, Faults::none()),
        };
        let name = world.simulation.voter(3);
        let member = world.simulation.baseline().members.into_iter().find(|member| member.name == name).unwrap();
        if matches!(self, Self::PromoteInPlace | Self::WatcherReplaces) {
            world.simulation.incident(Incident::Crash(name));
            world.wait(Duration::from_secs(10));
        }
        match self {
            Self::PromoteInPlace => world.choose_promotion(Some(member), Initiator::Operator),
            Self::Remove => world.choose_removal(member, RemovalCondition::Always),
            Self::Resume => {
                let usual = world.plan().clone();
                (world.plan_mut().limits.timeouts.approval, world.plan_mut().limits.on_approval_timeout) =
                    (Duration::ZERO, OnApprovalTimeout::Leave);
                delay_approval(&world, 1);
                assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Stuck);
                *world.plan_mut() = usual;
                world.wait(Duration::from_secs(60));
            }
            Self::WatcherEvicts => {
                let leader = world.simulation.endpoints()[0].clone();
                virtually(world.cluster().add_learner(&leader, &["http://10.9.9.9:2380".to_owned()])).unwrap();
            }
            _ => {}
        }
        if self != Self::Resume {
            world.forget_the_run();
        }
        judge_everything(world.verdicts());
        // A run has begun once its policy has seen its change.
        world.verdicts().change.lock().unwrap().run.clear();
        world
    }

    async fn run(self, world: &mut World) -> Vec<Outcome> {
        let (voters, replace_lost) = if self == Self::WatcherReplaces { (3, Some(GRACE_PERIOD)) } else { (4, None) };
        let settings = WatchSettings { wanted: wanted(voters), remove_unstarted: Some(GRACE_PERIOD), replace_lost };
        match self {
            _ if self.is_watcher() => {
                let log = watch_until_promotion(world, settings, None, GRACE_PERIOD + Duration::from_secs(120)).await;
                log.runs.iter().map(|run| run.outcome).collect()
            }
            Self::Resume => vec![world.run(Operation::Resume).await.outcome],
            _ => vec![world.run(Operation::Join).await.outcome],
        }
    }
}

impl Freeze {
    fn wait(self) -> Option<Wait> {
        match self {
            Self::Begins(wait)
            | Self::AddedToTheFile(wait)
            | Self::RequiredMeanwhile(wait)
            | Self::StoredMeanwhile(wait) => Some(wait),
            Self::FromTheStart | Self::MissingOnThisNode | Self::Stored => None,
        }
    }

    /// `plugins` are the enforced ones, or under an override the monitored ones.
    fn begin(self, plugins: &Arc<Verdicts>, simulation: &Simulation, is_overridden: bool) {
        match self {
            Self::FromTheStart | Self::Begins(_) => plugins.findings.lock().unwrap().push(closed()),
            Self::AddedToTheFile(_) => {
                let findings: Vec<PluginFinding> = Vec::from_iter((!is_overridden).then(closed));
                let added = Verdicts { findings: findings.into(), ..Verdicts::default() };
                judge_everything(&added);
                *plugins.of_later_file.lock().unwrap() = Some(Arc::new(added));
            }
            Self::Stored | Self::StoredMeanwhile(_) => {
                let freeze = Arc::new(Verdicts { findings: vec![closed()].into(), ..Verdicts::default() });
                judge_everything(&freeze);
                let mut rules = StoredRules::default();
                *(if is_overridden { &mut rules.monitors } else { &mut rules.judges }) = vec![freeze];
                store(plugins, simulation, rules);
            }
            Self::MissingOnThisNode | Self::RequiredMeanwhile(_) => {
                simulation.require(Requirement::new([name_policy("freeze")]))
            }
        }
    }
}

fn name_policy(name: &str) -> PolicyId {
    PolicyId::new(name.to_owned(), format!("sha256:{name}"))
}

fn store(plugins: &Verdicts, simulation: &Simulation, rules: StoredRules) {
    *plugins.stored.lock().unwrap() = rules;
    let policy = StoredPolicy::new(name_policy("freeze"), String::new(), Default::default());
    simulation.edit_policy_keys(|keys| keys.with_stored(&policy, true).unwrap());
}

fn judge_everything(plugins: &Verdicts) {
    let all = vec![ChangeKind::Join, ChangeKind::Replace, ChangeKind::Promote, ChangeKind::Remove];
    plugins.triggers.lock().unwrap().operations = Some(all);
}

fn delay_approval(world: &World, seconds: u64) {
    let wait = Verdict::Wait { reason: "the ticket is open".to_owned(), retry_after: Some(Duration::from_secs(seconds)) };
    world.verdicts().promotion.lock().unwrap().push(wait);
}

/// Returns how the runs have ended, and whether they have promoted or removed a member that was there before, or is a voter now.
fn play(way: Way, freeze: Option<Freeze>, is_overridden: bool) -> (Vec<Outcome>, bool, World) {
    let mut world = way.set_up();
    let (simulation, enforced) = (world.simulation.clone(), world.share_verdicts());
    let mut frozen = Arc::clone(&enforced);
    if is_overridden {
        enforced.input.lock().unwrap().override_reason = Some("INC-1".to_owned());
        if !matches!(freeze, Some(Freeze::AddedToTheFile(_) | Freeze::Stored | Freeze::StoredMeanwhile(_))) {
            frozen = world.share_monitors();
            judge_everything(&frozen);
        }
    }
    let wait = freeze.and_then(Freeze::wait);
    match wait {
        Some(Wait::Approval) => delay_approval(&world, 20),
        Some(Wait::Gate) => world.plan_mut().limits.gate.stability = Duration::from_secs(20),
        Some(Wait::Lock) => {}
        None => freeze.iter().for_each(|freeze| freeze.begin(&frozen, &simulation, is_overridden)),
    }
    let (members, earlier_changes) = (simulation.members(), simulation.mutations().len());

    let meddle = async {
        let Some((freeze, wait)) = freeze.zip(wait) else { return };
        let (other, endpoint) = (simulation.lock("another run", "node-9"), simulation.endpoints()[0].clone());
        if wait == Wait::Lock {
            other.try_acquire(&endpoint).await.unwrap();
        }
        while enforced.change.lock().unwrap().run.is_empty() {
            sleep(Duration::from_secs(1)).await;
            other.held(&endpoint).await.unwrap();
        }
        for second in 0..15 {
            sleep(Duration::from_secs(1)).await;
            other.held(&endpoint).await.unwrap();
            if second == 10 {
                freeze.begin(&frozen, &simulation, is_overridden);
            }
        }
        other.release(&endpoint).await.unwrap();
    };
    let outcomes = virtually(async {
        tokio::select! {
            biased;
            never = async { meddle.await; std::future::pending().await } => never,
            outcomes = way.run(&mut world) => outcomes,
        }
    });

    let is_own_learner = |id| way == Way::Resume && members.learners().any(|learner| learner.id == id);
    let is_changed = simulation.mutations()[earlier_changes..].iter().any(|change| match change.kind {
        MutationKind::Promoted => true,
        MutationKind::Removed => members.get(change.id).is_some() && !is_own_learner(change.id),
        MutationKind::Added => false,
    });
    (outcomes, is_changed, world)
}

#[test]
fn no_run_changes_the_voters_in_a_freeze_unless_it_is_overridden() {
    let waits = [Wait::Lock, Wait::Approval, Wait::Gate];
    let later = waits.into_iter().flat_map(|wait| {
        [Freeze::Begins(wait), Freeze::AddedToTheFile(wait), Freeze::RequiredMeanwhile(wait), Freeze::StoredMeanwhile(wait)]
    });
    let freezes: Vec<_> =
        [Freeze::FromTheStart, Freeze::MissingOnThisNode, Freeze::Stored].into_iter().chain(later).collect();
    let mut wrong = Vec::new();
    for way in Way::ALL {
        assert!(play(way, None, false).1, "{way:?} changes nothing even without a freeze");
        for freeze in freezes.iter().copied().filter(|freeze| freeze.wait().is_none_or(|wait| way.has(wait))) {
            let is_required = matches!(freeze, Freeze::MissingOnThisNode | Freeze::RequiredMeanwhile(_));
            let refusal = if is_required { Outcome::CheckRefused } else { Outcome::PluginRefused };
            let (outcomes, is_changed, _) = play(way, Some(freeze), false);
            if is_changed || outcomes.first() != Some(&refusal) {
                wrong.push(format!("{way:?}, {freeze:?}: {outcomes:?}"));
            }
            if !way.is_watcher() && !play(way, Some(freeze), true).1 {
                wrong.push(format!("{way:?}, {freeze:?}: the override does not pass"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_replacement_that_has_removed_its_voter_finishes() {
    for freeze in [Freeze::Begins, Freeze::AddedToTheFile, Freeze::RequiredMeanwhile, Freeze::StoredMeanwhile]
        .map(|freeze| freeze(Wait::Approval))
    {
        let (outcomes, _, world) = play(Way::ReplaceDown, Some(freeze), false);
        assert_eq!((outcomes, world.simulation.members().voters().count()), (vec![Outcome::Joined], 3), "{}", world.story());
    }
}

#[test]
fn a_promotion_rule_that_came_before_the_removal_is_asked_after_it() {
    let world = Way::ReplaceDown.set_up();
    let added = Verdicts { promotion: vec![Verdict::Reject { reason: "no".to_owned() }].into(), ..Verdicts::default() };
    *world.verdicts().of_later_file.lock().unwrap() = Some(Arc::new(added));

    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::PluginRefused);
}

#[test]
fn a_resumed_join_that_the_cluster_refuses_stays_for_an_override() {
    let world = Way::Resume.set_up();
    world.simulation.require(Requirement::new([name_policy("freeze")]));
    assert_eq!(virtually(world.run(Operation::Resume)).outcome, Outcome::CheckRefused);

    world.verdicts().input.lock().unwrap().override_reason = Some("INC-1".to_owned());
    assert_eq!(virtually(world.run(Operation::Resume)).outcome, Outcome::Joined);
}

#[test]
fn one_of_the_accepted_policies_is_enough() {
    let world = Way::Join.set_up();
    world.simulation.require(Requirement::new([name_policy("old"), name_policy("new")]));
    world.verdicts().summary.lock().unwrap().policies = vec![AppliedPolicy::new(name_policy("new"), "new.yaml".into())];

    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
}

#[test]
fn an_undo_does_not_depend_on_the_clusters_rules() {
    let world = Way::Resume.set_up();
    world.simulation.require(Requirement::new([name_policy("freeze")]));
    Freeze::Stored.begin(&world.share_verdicts(), &world.simulation, false);

    assert_eq!(virtually(world.run(Operation::Rollback)).outcome, Outcome::RolledBackOnRequest);
    assert!(world.simulation.at_baseline());
}

#[test]
fn a_deleted_policy_ends_the_wait_for_its_approval() {
    let world = Way::Join.set_up();
    let wait = Verdict::Wait { reason: "no ticket".to_owned(), retry_after: Some(Duration::from_secs(1)) };
    let judges = Arc::new(Verdicts { promotion: vec![wait; 1000].into(), ..Verdicts::default() });
    store(world.verdicts(), &world.simulation, StoredRules { judges: vec![judges], ..StoredRules::default() });
    let delete = async {
        sleep(Duration::from_secs(60)).await;
        assert_eq!(world.simulation.members().learners().count(), 1);
        world.simulation.edit_policy_keys(|keys| keys.without_stored("freeze").unwrap());
    };

    assert_eq!(virtually(async { tokio::join!(world.run(Operation::Join), delete).0 }).outcome, Outcome::Joined);
}

#[test]
fn a_replacement_that_is_resumed_after_its_removal_asks_the_stored_promotion_rules() {
    let mut world = Way::ReplaceDown.set_up();
    (world.plan_mut().limits.timeouts.approval, world.plan_mut().limits.on_approval_timeout) =
        (Duration::ZERO, OnApprovalTimeout::Leave);
    delay_approval(&world, 1);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Stuck);
    let judges = Verdicts { promotion: vec![Verdict::Reject { reason: "no".to_owned() }].into(), ..Verdicts::default() };
    store(world.verdicts(), &world.simulation, StoredRules { judges: vec![Arc::new(judges)], ..StoredRules::default() });

    assert_eq!(virtually(world.run(Operation::Resume)).outcome, Outcome::PluginRefused, "{}", world.story());
    assert_eq!(virtually(world.run(Operation::Resume)).outcome, Outcome::Joined);
}

#[test]
fn a_deleted_or_relaxed_gate_frees_a_replacement_that_has_removed_its_voter() {
    for (further, is_deleted) in [(None, true), (Some("other"), true), (Some("freeze"), false)] {
        let world = Way::ReplaceDown.set_up();
        let gate = Some(Gate { stability: Duration::from_secs(7200), ..Gate::default() });
        store(world.verdicts(), &world.simulation, StoredRules { gate, ..StoredRules::default() });
        let edit = async {
            sleep(Duration::from_secs(50)).await;
            assert_eq!(world.simulation.members().voters().count(), 2);
            if let Some(name) = further {
                let policy = StoredPolicy::new(name_policy(name), "newer".to_owned(), Default::default());
                world.simulation.edit_policy_keys(|keys| keys.with_stored(&policy, true).unwrap());
            }
            match is_deleted {
                true => drop(world.simulation.edit_policy_keys(|keys| keys.without_stored("freeze").unwrap())),
                false => world.verdicts().stored.lock().unwrap().gate = None,
            }
        };
        let run = async { tokio::time::timeout(Duration::from_secs(60), world.run(Operation::Join)).await };

        assert_eq!(virtually(async { tokio::join!(run, edit).0 }).unwrap().outcome, Outcome::Joined, "{further:?}");
    }
}
