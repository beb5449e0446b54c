//! What follows a recovery: old nodes boot, and an operator starts members, cleans nodes, joins, replaces and recovers again.
//!
//! `start`, `leave`, `recover`, `status` and the watcher go through their real guards. m0 is the recovered node.

use runner_core::cluster::MemberId;
use runner_core::code::Code;
use runner_core::diagnosis::OldMembers;
use runner_core::message::testing::Plain as _;
use runner_core::ports::Identity;

use super::client::Client;
use super::operator::{Operator, Source, make_plan};
use super::world::{Data, Other, Own, Process, State, World, make_member};
use super::{make_case, run_virtually};
use crate::{Recovery, StoredMember, check_superseded};

/// A prime, so that the sample does not follow the period of the loops that make the stories.
const DEFAULT_TIER_STEP: usize = 211;
const FULL_TIER_STEP: usize = 7;

const STORY_LENGTH: u32 = 4;
const RECOVERED: usize = 0;
const OLD: [usize; 2] = [1, 2];
const ENDPOINT: &str = "http://m0:2379";

#[derive(Clone, Copy, Debug)]
enum Event {
    /// The network heals, and the old nodes' kubelets start what data there is.
    OldNodesBoot,
    OldNodesLosePower,
    /// The old side's watcher suggests that.
    OldSideRemovesSurvivor,
    RecoveredStops,
    RecoveredBoots,
    Start(usize),
    Leave(usize),
    Join(usize),
    /// A new member takes the recovered member's place and address.
    Replace,
    /// All other members of the recovered cluster lose power first.
    RecoverAgain(Source),
}

const EVENTS: [Event; 13] = [
    Event::OldNodesBoot,
    Event::OldNodesLosePower,
    Event::OldSideRemovesSurvivor,
    Event::RecoveredStops,
    Event::RecoveredBoots,
    Event::Start(RECOVERED),
    Event::Start(1),
    Event::Leave(1),
    Event::Leave(2),
    Event::Join(1),
    Event::Replace,
    Event::RecoverAgain(Source::OwnData),
    Event::RecoverAgain(Source::Snapshot),
];

#[derive(Clone, Debug)]
struct Story {
    source: Source,
    /// Whether the old pair was only cut off, and has gone on writing.
    is_partition: bool,
    events: Vec<Event>,
}

fn list_stories() -> impl Iterator<Item = Story> {
    (0..4 * EVENTS.len().pow(STORY_LENGTH)).map(|number| Story {
        source: [Source::OwnData, Source::Snapshot][number % 2],
        is_partition: number % 4 > 1,
        events: (0..STORY_LENGTH).map(|place| EVENTS[number / 4 / EVENTS.len().pow(place) % EVENTS.len()]).collect(),
    })
}

fn get_data(world: &World, host: usize) -> Option<Data> {
    world.lock().hosts[host].data.clone()
}

fn identify(data: &Data) -> Identity {
    Identity { cluster_id: data.cluster_id, member_id: data.id }
}

impl State {
    fn get_newest_generation(&self) -> usize {
        self.hosts[RECOVERED].data.as_ref().unwrap().generation
    }

    fn is_old(&self, host: usize) -> bool {
        self.hosts[host].data.as_ref().is_some_and(|data| data.generation < self.get_newest_generation())
    }

    fn has_old_quorum_at(&self, host: usize) -> bool {
        self.is_old(host) && self.find_cluster(host).is_some()
    }

    /// Changes the data of each member that works with this host. Returns whether they have a quorum.
    fn commit(&mut self, host: usize, change: impl Fn(&mut Data)) -> bool {
        let peers = self.find_cluster(host).unwrap_or_default();
        for peer in &peers {
            let data = self.hosts[*peer].data.as_mut().unwrap();
            change(data);
            data.index += 1;
        }
        !peers.is_empty()
    }

    /// Adds a new member at this host to the recovered cluster, in the place of the member that is listed there.
    fn join(&mut self, host: usize) {
        self.actions += 1;
        let member = make_member(host, 1000 + self.actions as u64, false);
        let add = |data: &mut Data| {
            data.removed.extend(data.members.extract_if(.., |other| other.name == member.name).map(|other| other.id));
            data.members.push(member.clone());
        };
        if self.commit(RECOVERED, add) {
            let data = Data { id: member.id, ..self.hosts[RECOVERED].data.clone().unwrap() };
            let node = &mut self.hosts[host];
            (node.data, node.process, node.is_cut_off) = (Some(data), Process::Serving, false);
        }
    }
}

async fn recover(world: &World, source: Source) -> Result<(), String> {
    let mut operator = Operator::new(world, RECOVERED, source);
    operator.give_up_newer_data();
    operator.work().await
}

async fn start(world: &World, host: usize) -> Result<(), String> {
    let Some(data) = get_data(world, host).filter(|_| world.lock().get_running(host).is_none()) else { return Ok(()) };
    world.lock().hosts[host].is_cut_off = false;
    let mut recoveries = Recovery::list_recovered(&world.make_state_folder(host));
    recoveries.retain(|recovery| recovery.new_identity == Some(identify(&data)));
    let has_recovered = !recoveries.is_empty();
    let plan = make_plan(host, 0);
    let member = StoredMember { recoveries, ..StoredMember::new(identify(&data), &plan, data.members) };
    if member.check_start(&Client { world: world.clone(), host }, &[]).await.is_ok() {
        let mut state = world.lock();
        let serves_first_members = |old: usize| {
            let is_first = state.get_running(old).is_some_and(|data| data.generation == 0);
            is_first && !state.hosts[old].is_cut_off && state.has_old_quorum_at(old)
        };
        // Only the node of a recovery knows the old addresses without a quorum.
        if has_recovered && state.hosts[host].archives.len() == 1 && OLD.into_iter().any(serves_first_members) {
            return Err("start has stopped the old members that served".to_owned());
        }
        state.start(host);
    }
    Ok(())
}

/// Runs `leave --after-recovery`, and adds `--ignore-newer` if that is the way on.
async fn leave(world: &World, host: usize) -> Result<(), String> {
    let Some(data) = get_data(world, host).filter(|_| world.lock().is_old(host)) else { return Ok(()) };
    world.lock().hosts[host].is_cut_off = false;
    world.lock().converge();
    let holdings = Some(data.describe(true));
    let plan = make_plan(host, 0);
    let member = StoredMember { holdings, ..StoredMember::new(identify(&data), &plan, data.members.clone()) };
    let (client, endpoints) = (Client { world: world.clone(), host }, [ENDPOINT.to_owned()]);
    match check_superseded(&client, &endpoints, &member, false).await {
        Ok(_) if data.writes > get_data(world, RECOVERED).unwrap().writes => {
            return Err("leave has given up writes unasked".to_owned());
        }
        Ok(_) => {}
        Err(it) if matches!(it.code(), Some(Code::WritesWouldBeLost | Code::WritesMayBeLost)) => {
            check_superseded(&client, &endpoints, &member, true).await.map_err(|error| error.message.plain())?;
        }
        Err(_) if world.lock().find_cluster(RECOVERED).is_none() => return Ok(()),
        Err(error) => return Err(format!("an old node cannot be cleaned: {}", error.message.plain())),
    }
    {
        let node = &mut world.lock().hosts[host];
        (node.data, node.process) = (None, Process::Stopped);
    }
    let old = OldMembers::read(&client, ENDPOINT).await.unwrap();
    old.take_off(&client, &make_member(host, data.id.0, false)).await.map_err(|error| error.to_string())
}

async fn let_happen(world: &World, event: Event) -> Result<(), String> {
    match event {
        Event::Start(host) => return start(world, host).await,
        Event::Leave(host) => return leave(world, host).await,
        Event::RecoverAgain(source) => {
            {
                let mut state = world.lock();
                let peers = state.find_cluster(RECOVERED).unwrap_or_default();
                peers
                    .into_iter()
                    .filter(|peer| *peer != RECOVERED)
                    .for_each(|peer| state.hosts[peer].process = Process::Stopped);
            }
            return recover(world, source).await;
        }
        _ => {}
    }
    let mut state = world.lock();
    match event {
        Event::OldNodesBoot => {
            OLD.into_iter().for_each(|host| state.hosts[host].is_cut_off = false);
            OLD.into_iter().for_each(|host| state.start(host));
        }
        Event::OldNodesLosePower => OLD.into_iter().for_each(|host| state.hosts[host].process = Process::Stopped),
        Event::OldSideRemovesSurvivor if state.is_old(1) => {
            state.commit(1, |data| data.removed.extend(data.members.extract_if(.., |it| it.name == "m0").map(|it| it.id)));
        }
        Event::RecoveredStops => state.hosts[RECOVERED].process = Process::Stopped,
        Event::RecoveredBoots => state.start(RECOVERED),
        Event::Join(host) if state.hosts[host].data.is_none() => state.join(host),
        Event::Replace if state.find_cluster(RECOVERED).is_some_and(|peers| peers.len() > 1) => state.join(RECOVERED),
        _ => {}
    }
    Ok(())
}

/// Lets clients write to the first cluster's members. Fails if one of them takes a write although it reaches a recovered member.
fn write_to_old_members(world: &World) -> Result<(), String> {
    let mut state = world.lock();
    state.converge();
    let Some(host) = OLD.into_iter().find(|host| state.has_old_quorum_at(*host)) else { return Ok(()) };
    let generation = state.get_running(host).unwrap().generation;
    let reaches_later = |peer: &usize| state.list_reached(*peer).any(|data| data.generation > generation);
    if !state.was_warned_of_gap && state.find_cluster(host).unwrap().iter().any(reaches_later) {
        return Err("an old member has acknowledged a write beside a recovered member".to_owned());
    }
    state.commit(host, |data| (data.writes, data.revision) = (data.writes + 1, data.revision + 1));
    Ok(())
}

/// Fails unless each node of the recovered cluster, and a watcher, tell what the old members are or could be.
async fn check_reports(world: &World) -> Result<(), String> {
    let (peers, is_split, has_first_pair) = {
        let state = world.lock();
        let is_split = OLD.into_iter().any(|host| !state.hosts[host].is_cut_off && state.has_old_quorum_at(host));
        let is_first = |host: usize| state.hosts[host].data.as_ref().is_some_and(|data| data.id < MemberId(1000));
        (state.find_cluster(RECOVERED).unwrap_or_default(), is_split, OLD.into_iter().all(is_first))
    };
    for host in peers {
        let causes = Operator::new(world, host, Source::OwnData).ask_status(host).await.unwrap().causes;
        let has = |code: Code| causes.iter().any(|cause| cause.code == code);
        let client = Client { world: world.clone(), host };
        let is_watched = !OldMembers::read(&client, ENDPOINT).await.unwrap().find_running(&client).await.is_empty();
        if is_split && !(has(Code::SecondCluster) && is_watched) {
            return Err(format!("m{host} or the watcher misses the second cluster"));
        }
        if has_first_pair && !is_split && !has(Code::OldMembersLeft) {
            return Err(format!("m{host} does not warn of the old pair"));
        }
    }
    Ok(())
}

fn play(story: &Story, prepare: impl Fn(&mut State)) -> Result<World, String> {
    let world = World::new(&make_case(Own::Running, &[Other::CutOff; 2], story.source).scene);
    prepare(&mut world.lock());
    for host in OLD.into_iter().filter(|_| !story.is_partition) {
        let mut state = world.lock();
        let data = Data { id: state.hosts[host].data.as_ref().unwrap().id, ..state.hosts[RECOVERED].data.clone().unwrap() };
        (state.hosts[host].data, state.hosts[host].process) = (Some(data), Process::Stopped);
    }
    let ended = run_virtually(async {
        recover(&world, story.source).await?;
        for event in &story.events {
            world.lock().story.push(format!("{event:?}"));
            let_happen(&world, *event).await?;
            write_to_old_members(&world)?;
            check_reports(&world).await?;
        }
        Ok(())
    });
    ended.map_err(|objection: String| format!("{objection}\n{story:?}\n{}", world.tell_story()))?;
    Ok(world)
}

#[test]
fn no_old_member_serves_beside_a_recovered_one_unnoticed() {
    let is_full_tier = std::env::var_os("RUNNER_TEST_TIER").is_some_and(|tier| tier == "full");
    let stories = list_stories().step_by(if is_full_tier { FULL_TIER_STEP } else { DEFAULT_TIER_STEP });
    let ends: Vec<_> = stories.map(|story| play(&story, |_| ()).map(|world| world.lock().was_warned_of_gap)).collect();
    let objections: Vec<_> = ends.iter().filter_map(|end| end.as_ref().err()).collect();
    let shortest = objections.iter().min_by_key(|objection| objection.len());
    assert!(objections.is_empty(), "{} of {} stories, such as:\n{}", objections.len(), ends.len(), shortest.unwrap());
    // Each of these recoveries has the cluster's id on its own disk.
    assert!(ends.iter().all(|end| *end == Ok(false)));
}

#[test]
fn the_judge_finds_an_old_pair_that_nothing_stops() {
    let story = Story { source: Source::OwnData, is_partition: false, events: vec![Event::OldNodesBoot] };
    let objection = play(&story, |state| state.ignores_removals = true).err().unwrap_or_default();
    assert!(objection.starts_with("an old member has acknowledged a write"), "{objection}");
}

#[test]
fn without_the_old_id_the_question_says_so_and_the_second_cluster_is_reported() {
    let story = Story { source: Source::Snapshot, is_partition: false, events: vec![Event::OldNodesBoot] };
    let world = World::new(&make_case(Own::Gone, &[Other::CutOff; 2], story.source).scene);
    run_virtually(async {
        recover(&world, story.source).await.unwrap();
        let_happen(&world, story.events[0]).await.unwrap();
        assert!(world.lock().was_warned_of_gap && world.lock().has_old_quorum_at(1));
        check_reports(&world).await.unwrap();
    });
}

#[test]
fn the_hint_for_old_nodes_names_a_member_that_works() {
    // Four old voters keep their quorum while three nodes form the recovered cluster.
    let world = World::new(&make_case(Own::Gone, &[Other::CutOff; 6], Source::Snapshot).scene);
    run_virtually(async {
        recover(&world, Source::Snapshot).await.unwrap();
        {
            let mut state = world.lock();
            OLD.into_iter().for_each(|host| state.join(host));
            state.hosts.iter_mut().for_each(|host| host.is_cut_off = false);
            state.hosts[RECOVERED].process = Process::Stopped;
        }

        // m1 is in the recovered cluster, and m3 is in the old cluster.
        for host in [1, 3] {
            let causes = Operator::new(&world, host, Source::OwnData).ask_status(host).await.unwrap().causes;
            let split = causes.iter().find(|cause| cause.code == Code::SecondCluster).unwrap();
            let steps = split.next_steps.plain().join("\n");
            let is_named = |member: &str| steps.contains(&format!("leave --endpoints=http://{member}:2379"));
            assert!(is_named("m1") || is_named("m2"), "{}", world.tell_story());
        }
    });
}
