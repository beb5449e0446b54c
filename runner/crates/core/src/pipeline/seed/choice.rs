//! Decides whether the member starts with a copy, and of whose database. The checks do that, before anything is
//! changed.

use crate::cluster::{MemberId, MemberStatus, MemberView, Version, View};
use crate::human;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::run::Run;
use crate::pipeline::{Failure, Finding, Source};
use crate::runner;
use crate::terms::{Outcome, Seed, Severity};

/// How many entries a follower may be behind to be preferred to the leader: more than are written between two questions.
const FOLLOWS: u64 = 200;
/// The first version of each release line whose members may start with a copy. The newest versions of both lines are
/// tested: `tests/e2e/tests/engine/seed`. Up to 3.5, the membership is stored in another place, and a copy does not
/// contain it faithfully. 3.6.4 is the first version of its line that keeps the membership in both of its places
/// (etcd#20340).
const PROVED: [Version; 2] = [Version { major: 3, minor: 6, patch: 4 }, Version { major: 3, minor: 7, patch: 0 }];

/// The largest database that a voter is asked to read, in bytes. What it has not read for a while takes much longer than
/// what it has: of 3.7.3 with 1 KiB values on two cores, the first comparison of 363 MB took 0.3 s, of 702 MB 1.7 s, and of
/// 1.4 GB 9 s or more, and the second one of 1.4 GB 0.9 s. Clients of such a voter gave up (`cargo xtask bench`).
pub(in crate::pipeline) const LARGEST: u64 = 512 << 20;

/// Decides whether this run's member starts with a copy, and returns what there is to report. Changes nothing, except that it
/// removes a copy that an earlier process of this run has left: its disk space is needed, and no process will use it.
///
/// # Errors
///
/// Fails if the member cannot start with a copy although the plan requires one.
pub(in crate::pipeline) async fn choose(run: &mut Run, view: &View) -> Result<Option<Finding>, Failure> {
    let state = run.journal.state();
    let settled = run.seed.is_chosen.is_some() || run.seed.copy.is_some() || state.before.is_some() || state.seed_failed;
    // A member that is already in the list cannot start with a copy, or has already done so.
    if run.plan.seed == Seed::Never || settled || !matches!(run.adoption(&view.list()).await?, Adoption::Fresh) {
        return Ok(None);
    }
    if run.journal.state().copy_intended.is_some() {
        super::removal::remove(run).await;
    }
    if run.plan.seed == Seed::Always {
        let source = ready(run, view).await?;
        let warning =
            read_by_all(run, source.db_size).await.map(|text| Finding::new(Severity::Warning, "copy-read-by-all", text));
        return Ok(warning.map(|it| Finding { remedy: Some("join without a copy: --seed never".to_owned()), ..it }));
    }
    // The leader sends the data sooner than a copy is made and loaded, but only a copy can be limited.
    let Some(rate) = run.services.seeder.as_ref().and_then(|seeder| seeder.rate()) else { return Ok(None) };
    let source = find_harmless_source(run, view).await;
    run.seed.is_chosen = Some(source.is_ok());
    Ok(Some(match source {
        Ok(Source { name, db_size, .. }) => {
            let (size, rate) = (human::bytes(db_size), human::bytes(rate));
            Finding::new(
                Severity::Info,
                "copy-first",
                format!("copying {name}'s database first ({size}, at up to {rate} a second)"),
            )
        }
        Err(failure) if failure.outcome == Outcome::Interrupted => return Err(failure),
        Err(failure) => Finding::new(Severity::Warning, "no-copy", describe_missing_copy(&failure)),
    }))
}

/// Returns the member to copy from, unless a copy would hold up the cluster's clients or the member's start.
async fn find_harmless_source(run: &Run, view: &View) -> Result<Source, Failure> {
    let source = ready(run, view).await?;
    if let Some(why) = read_by_all(run, source.db_size).await {
        return Err(Failure::new(Outcome::CheckRefused, why));
    }
    if let Some(old) = run.workflow.leaving_member().filter(|_| run.services.launcher.etcd_compares())
        && old.has_peer_urls(&run.plan.peer_urls)
    {
        let why =
            format!("a copy would list {} at this node's address, and etcd would wait for it at its start", old.label());
        return Err(Failure::new(Outcome::CheckRefused, why));
    }
    Ok(source)
}

/// Whether clients would notice etcd's own comparison at the member's start: even the leader answers no requests while it
/// reads all of its data for that.
pub(in crate::pipeline) fn is_initial_check_harmful(etcd_compares: bool, db_size: u64) -> bool {
    etcd_compares && db_size > LARGEST
}

/// Returns why clients would notice the member's start, if etcd's comparison is harmful and cannot be skipped.
async fn read_by_all(run: &Run, db_size: u64) -> Option<String> {
    let is_harmful = is_initial_check_harmful(run.services.launcher.etcd_compares(), db_size);
    let seeder = run.services.seeder.as_ref().filter(|_| is_harmful)?;
    (!seeder.can_skip_initial_check().await).then(|| {
        format!(
            "etcd compares all members' data when a member begins with a copy, and no voter answers requests while it reads {}; \
             runner cannot prevent that, because the data directory's file system grants it no file leases",
            human::bytes(db_size)
        )
    })
}

/// Says why no copy is made to an operator who has limited the copy's rate: nothing limits the leader.
pub(in crate::pipeline) fn describe_missing_copy(failure: &Failure) -> String {
    let consequence = "the leader sends its whole database instead, and --copy-rate does not limit that";
    format!("the member begins without a copy: {}; {consequence}", failure.message)
}

/// Returns the member to copy from, if this node can take its database.
async fn ready(run: &Run, view: &View) -> Result<Source, Failure> {
    let Some(seeder) = &run.services.seeder else { return Err(no_seeder()) };
    let source = possible(run, view, 0)?;
    let ready = run.unless_interrupted(seeder.preflight(source.db_size)).await?;
    ready.map_err(|problem| problem.into_failure(Outcome::CheckRefused))?;
    Ok(source)
}

/// Returns the failure for a run that has no seeder.
pub(in crate::pipeline) fn no_seeder() -> Failure {
    Failure::new(
        Outcome::BadInput,
        "a member that runner does not start itself (--launcher external), or with its log elsewhere (--wal-dir), cannot begin \
         with a copy",
    )
}

/// Returns the member to copy from. Fails if the state of the cluster or the versions do not permit a copy.
pub(in crate::pipeline) fn possible(run: &Run, view: &View, tried: usize) -> Result<Source, Failure> {
    suitable(view, run.services.launcher.version().as_deref())?;
    source(&run.staying(view), tried).ok_or_else(|| {
        Failure::new(Outcome::CheckRefused, "there is no healthy voter without an alarm to copy from")
            .hint(format!("{} shows the state of each voter; or join without a copy: --seed never", runner!("status")))
    })
}

/// Whether members of this version may start with a copy.
pub(in crate::pipeline) fn proved(version: Option<String>) -> bool {
    version.and_then(|version| Version::parse(&version)).is_some_and(is_proved)
}

fn is_proved(version: Version) -> bool {
    PROVED.iter().any(|first| first.line() == version.line() && version >= *first)
}

/// Checks whether a member of this version can start with a copy from this cluster. etcd does not check the versions
/// itself if the member already has a log.
fn suitable(view: &View, own: Option<&str>) -> Result<(), Failure> {
    let refused = |text: String| Err(Failure::new(Outcome::CheckRefused, text).hint("join without a copy: --seed never"));
    let Some(own) = own.and_then(Version::parse) else {
        return refused(
            "the version of this node's etcd is not known, and a copy works only with a matching version".to_owned(),
        );
    };
    if !is_proved(own) {
        let from = PROVED.map(|first| format!("{}.{} from {first}", first.major, first.minor)).join(", ");
        return refused(format!("etcd {own} is not supported with a copy (supported: {from})"));
    }
    for voter in view.voters() {
        let Ok(status) = &voter.status else { continue };
        let theirs = Version::parse(&status.version);
        if theirs.is_none_or(|theirs| theirs.line() != own.line() || theirs > own) {
            let name = voter.member.label();
            return refused(format!(
                "{name} runs etcd {}, but with a copy every voter must run the minor version of this node's etcd {own}, and no newer \
                 release",
                status.version
            ));
        }
    }
    Ok(())
}

/// Returns the voter to copy from, another one with each try. None with an alarm is copied from.
fn source(view: &View, tried: usize) -> Option<Source> {
    let well: Vec<_> = sources(view).into_iter().filter(|(_, alarmed)| !alarmed).collect();
    let next = tried.checked_rem(well.len())?;
    well.into_iter().nth(next).map(|(source, _)| source)
}

/// Returns the healthy voters, the best one to copy from first, and whether each has an alarm. Followers come before the leader,
/// because every write waits for that, except those that are catching up.
pub(in crate::pipeline) fn sources(view: &View) -> Vec<(Source, bool)> {
    // An alarm without a member is about a member that etcd cannot identify.
    let alarmed = |id: MemberId| view.alarms.iter().any(|alarm| alarm.member == id || alarm.member == MemberId(0));
    let healthy = view.voters().filter(|voter| voter.healthy());
    let mut voters: Vec<_> = healthy.filter_map(|voter| Some((voter, voter.status.as_ref().ok()?))).collect();
    let last = voters.iter().map(|(_, status)| status.raft_index).max().unwrap_or(0);
    voters.sort_by_key(|(voter, status)| {
        let behind = last.saturating_sub(status.raft_applied_index);
        (behind > FOLLOWS, view.leader == Some(voter.member.id), behind)
    });
    let source = |(voter, status): (&MemberView, &MemberStatus)| {
        let (id, name, endpoint) = (voter.member.id, voter.member.label(), voter.endpoint.clone()?);
        Some((Source { id, name, endpoint, db_size: status.db_size }, alarmed(id)))
    };
    voters.into_iter().filter_map(source).collect()
}

#[cfg(test)]
pub(in crate::pipeline) mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::{Alarm, AlarmKind, Member, MemberStatus, MemberView};

    fn member(id: u64) -> Member {
        let urls = vec![format!("http://{id}:1")];
        Member { id: MemberId(id), name: format!("n{id}"), peer_urls: urls.clone(), client_urls: urls, learner: false }
    }

    /// Returns a healthy voter. The size of its database in bytes is its id.
    pub(in crate::pipeline) fn voter(id: u64, version: &str) -> MemberView {
        let status = MemberStatus {
            cluster_id: 1,
            member_id: MemberId(id),
            version: version.to_owned(),
            db_size: id,
            db_size_in_use: 0,
            leader: Some(MemberId(1)),
            raft_index: 0,
            raft_applied_index: 0,
            raft_term: 0,
            learner: false,
            errors: Vec::new(),
            round_trip: Duration::ZERO,
        };
        MemberView { member: member(id), endpoint: Some(format!("http://{id}:1")), status: Ok(status) }
    }

    /// Returns an observation in which member 1 is the leader.
    pub(in crate::pipeline) fn view(members: Vec<MemberView>) -> View {
        let observed_at = crate::clock::now();
        View { cluster_id: 1, members, leader: Some(MemberId(1)), alarms: Vec::new(), observed_at, silent: Vec::new() }
    }

    #[test]
    fn followers_are_copied_from_first_and_nobody_with_an_alarm() {
        let mut seen = view(vec![voter(1, "3.6.16"), voter(2, "3.6.16"), voter(3, "3.6.16")]);
        let names = |seen: &View| (0..4).map(|n| source(seen, n).map(|s| s.name)).collect::<Vec<_>>();
        let some = |names: [&str; 4]| names.map(|name| Some(name.to_owned())).to_vec();
        assert_eq!(names(&seen), some(["n2", "n3", "n1", "n2"]));
        seen.alarms.push(Alarm { member: MemberId(2), kind: AlarmKind::Corrupt });
        assert_eq!(names(&seen), some(["n3", "n1", "n3", "n1"]));
        seen.alarms[0].member = MemberId(0);
        assert_eq!(source(&seen, 0), None, "nobody knows whose it is");
        assert_eq!(source(&view(Vec::new()), 0), None);
        assert_eq!(source(&view(vec![voter(1, "3.6.16")]), 2).map(|s| s.db_size), Some(1));
    }

    #[test]
    fn followers_that_catch_up_are_copied_from_last() {
        let with = |id, applied| {
            let mut voter = voter(id, "3.6.16");
            if let Ok(status) = &mut voter.status {
                (status.raft_index, status.raft_applied_index) = (10_000, applied);
            }
            voter
        };
        let seen = view(vec![with(1, 10_000), with(2, 4_000), with(3, 9_990), with(4, 9_999)]);
        let names: Vec<_> = sources(&seen).into_iter().map(|(source, _)| source.name).collect();
        assert_eq!(names, ["n4", "n3", "n1", "n2"]);
    }

    #[test]
    fn only_proved_versions_of_one_minor_begin_with_a_copy() {
        let said = |own: Option<&str>, theirs: &str| {
            suitable(&view(vec![voter(1, "3.6.4"), voter(2, theirs)]), own).err().map(|f| f.problem.message)
        };
        assert_eq!(said(Some("3.6.16"), "3.6.16"), None);
        assert_eq!(suitable(&view(vec![voter(1, "3.7.3")]), Some("3.7.3")), Ok(()));
        assert!(said(None, "3.6.4").unwrap().contains("is not known"));
        assert!(said(Some("3.6.3"), "3.6.3").unwrap().starts_with("etcd 3.6.3 is not supported"));
        assert!(said(Some("3.5.35"), "3.6.4").unwrap().starts_with("etcd 3.5.35 is not supported"));
        assert!(said(Some("3.6.4"), "3.6.16").unwrap().starts_with("n2 runs etcd 3.6.16"));
        assert!(said(Some("3.7.3"), "3.6.16").unwrap().starts_with("n1 runs etcd 3.6.4"));
        assert!(said(Some("3.6.16"), "what").unwrap().starts_with("n2 runs etcd what"));
    }

    #[test]
    fn where_etcd_compares_large_databases_are_read_by_all() {
        assert!(!is_initial_check_harmful(true, 512 << 20) && !is_initial_check_harmful(false, u64::MAX));
        assert!(is_initial_check_harmful(true, (512 << 20) + 1));
    }
}
