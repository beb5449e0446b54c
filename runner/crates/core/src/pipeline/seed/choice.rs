//! Decides whether the member starts with a copy, and of whose database. The checks do that, before anything is
//! changed.

use std::time::Duration;

use tokio::time::Instant;

use super::reach::{estimate_duration, find_kept_entries, suggest_kept_entries};
use crate::cluster::{MemberId, MemberStatus, MemberView, Version, View};
use crate::human;
use crate::pipeline::adoption::Adoption;
use crate::pipeline::run::Run;
use crate::pipeline::{Failure, Finding, Source};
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

/// The cluster's writes are counted for this fraction (1/20) of the time that the copy is expected to take. So an entry
/// that was written by chance counts as 20, and no more.
const PART: u32 = 20;
/// The longest time for which writes are counted, however large the database is.
const LONGEST: Duration = Duration::from_secs(2);
/// Fewer entries than this may have been written by chance. The copy is begun then, because the writes during the copy
/// tell more, and it is given up if they are too many.
const FEW: u64 = 10;

/// What the checks have decided about a copy so far.
pub(in crate::pipeline) enum Choice {
    /// There is nothing to decide, or no longer. There may be something to report.
    Settled(Option<Finding>),
    /// No copy is made, for this reason.
    Without(String),
    /// A copy is possible, and the cluster's writes are being counted.
    Counting(Counting),
}

/// Counts the cluster's writes.
pub(in crate::pipeline) struct Counting {
    source: Source,
    /// The expected time for copying and loading the database.
    takes: Duration,
    began: Instant,
    /// The end of the log when counting began.
    index: u64,
}

impl Choice {
    /// Checks whether this run's member can start with a copy. Changes nothing, except that it removes a copy that an
    /// earlier process of this run has left: its disk space is needed, and no process will use it.
    ///
    /// # Errors
    ///
    /// Fails if the member cannot start with a copy although the plan requires one.
    pub(in crate::pipeline) async fn begin(run: &mut Run, view: &View) -> Result<Self, Failure> {
        let state = run.journal.state();
        let settled = run.seed.is_chosen.is_some() || run.seed.copy.is_some() || state.before.is_some() || state.seed_failed;
        // A member that is already in the list cannot start with a copy, or has already done so.
        if run.plan.seed == Seed::Never || settled || !matches!(run.adoption(&view.list()).await?, Adoption::Fresh) {
            return Ok(Self::Settled(None));
        }
        if run.journal.state().copy_intended.is_some() {
            super::removal::remove(run).await;
        }
        if run.plan.seed == Seed::Always {
            let (source, _) = ready(run, view).await?;
            return Ok(Self::Settled(read_by_all(run, source.db_size).await.map(|text| Finding {
                severity: Severity::Warning,
                code: "copy-read-by-all".to_owned(),
                message: text,
                remedy: Some("join without a copy: --seed never".to_owned()),
                member: None,
            })));
        }
        // If copies are not possible with this launcher or version, there is nothing to report: an operator who
        // requires a copy sets `always`.
        if run.services.seeder.is_none() || !proved(run.services.launcher.version()) {
            return Ok(Self::Settled(None));
        }
        match Counting::begin(run, view).await {
            Ok(counting) => Ok(Self::Counting(counting)),
            Err(failure) if failure.outcome == Outcome::Interrupted => Err(failure),
            Err(failure) => Ok(Self::Without(failure.problem.message)),
        }
    }

    /// Waits until enough writes were counted, and decides. Returns the decision with its reason, or `None` if there
    /// was nothing to decide.
    pub(in crate::pipeline) async fn end(self, run: &mut Run) -> Result<Option<Finding>, Failure> {
        let (copies, message) = match self {
            Self::Settled(finding) => return Ok(finding),
            Self::Without(why) => (false, format!("the member begins without a copy: {why}")),
            Self::Counting(counting) => counting.end(run).await?,
        };
        run.seed.is_chosen = Some(copies);
        let unlimited = if copies { "" } else { unlimited(run) };
        Ok(Some(Finding {
            severity: if unlimited.is_empty() { Severity::Info } else { Severity::Warning },
            code: if copies { "copy-first" } else { "no-copy" }.to_owned(),
            message: format!("{message}{unlimited}"),
            remedy: None,
            member: None,
        }))
    }
}

impl Counting {
    async fn begin(run: &Run, view: &View) -> Result<Self, Failure> {
        let (source, takes) = ready(run, view).await?;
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
        let index = log_end(run, &source).await?;
        Ok(Self { source, takes, began: Instant::now(), index })
    }

    async fn end(self, run: &mut Run) -> Result<(bool, String), Failure> {
        let kept = find_kept_entries(run).await;
        run.pause((self.takes / PART).min(LONGEST).saturating_sub(self.began.elapsed())).await?;
        match log_end(run, &self.source).await {
            Ok(index) => Ok(weigh(&self.source, self.takes, index.saturating_sub(self.index), self.began.elapsed(), kept)),
            Err(failure) if failure.outcome == Outcome::Interrupted => Err(failure),
            Err(failure) => Ok((false, format!("the member begins without a copy: {}", failure.message))),
        }
    }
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

/// Returns what to add to the message that no copy is made, if the operator has limited the copy's rate: nothing limits
/// the leader. Otherwise empty.
pub(in crate::pipeline) fn unlimited(run: &Run) -> &'static str {
    match run.services.seeder.as_ref().and_then(|seeder| seeder.rate()) {
        Some(_) => "; the leader sends its whole database instead, and --copy-rate does not limit that",
        None => "",
    }
}

/// Returns the end of the log, as the source knows it.
async fn log_end(run: &Run, source: &Source) -> Result<u64, Failure> {
    let status = run.unless_interrupted(run.services.cluster.status(&source.endpoint)).await?;
    Ok(status.map_err(|error| Failure::cluster("cannot count the cluster's writes", &error))?.raft_index)
}

/// Returns the member to copy from, and the expected time for copying and loading its database.
async fn ready(run: &Run, view: &View) -> Result<(Source, Duration), Failure> {
    let Some(seeder) = &run.services.seeder else { return Err(no_seeder()) };
    let source = possible(run, view, 0)?;
    let ready = run.unless_interrupted(seeder.preflight(source.db_size)).await?;
    ready.map_err(|problem| problem.ends(Outcome::CheckRefused))?;
    let takes = estimate_duration(source.db_size, seeder.rate());
    Ok((source, takes))
}

/// Decides whether a copy that takes this long will still be useful when it is loaded, if `written` entries were
/// written in the time `counted`. Also returns the reason.
fn weigh(source: &Source, takes: Duration, written: u64, counted: Duration, kept: u64) -> (bool, String) {
    let meanwhile = (written as f64 * takes.as_secs_f64() / counted.as_secs_f64().max(f64::MIN_POSITIVE)).ceil() as u64;
    let (name, size, takes) = (&source.name, human::bytes(source.db_size), human::duration(takes));
    if meanwhile < kept {
        let text = format!(
            "the member begins with a copy of {name}'s database: {size} take at least {takes} to copy and load, while about {meanwhile} \
             entries are written; a leader keeps {kept}"
        );
        (true, text)
    } else if written < FEW {
        let text = format!(
            "the member begins with a copy of {name}'s database: {size} take at least {takes} to copy and load; the copy is given up if the \
             {kept} entries that a leader keeps do not reach back that far"
        );
        (true, text)
    } else {
        let text = format!(
            "the member begins without a copy: {name}'s {size} would take at least {takes} to copy and load, while about {meanwhile} entries \
             are written, and a leader keeps {kept}; {}",
            suggest_kept_entries(meanwhile)
        );
        (false, text)
    }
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
            .hint("`runner status` shows the state of each voter; or join without a copy: --seed never")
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

    #[test]
    fn a_copy_is_made_where_the_log_reaches_back_to_it() {
        let weigh = |size: u64, seconds: u64, written: u64, ms: u64| {
            let source = Source { id: MemberId(1), name: "n1".to_owned(), endpoint: String::new(), db_size: size };
            super::weigh(&source, Duration::from_secs(seconds), written, Duration::from_millis(ms), 5_000)
        };
        let (copies, why) = weigh(1 << 30, 10, 50, 500);
        assert!(copies);
        assert_eq!(
            why,
            "the member begins with a copy of n1's database: 1.0 GiB take at least 10.0 s to copy and load, while \
             about 1000 entries are written; a leader keeps 5000"
        );
        let (copies, why) = weigh(8 << 30, 80, 200, 2_000);
        assert!(!copies);
        assert_eq!(
            why,
            "the member begins without a copy: n1's 8.0 GiB would take at least 1 m 20 s to copy and load, while \
             about 8000 entries are written, and a leader keeps 5000; the voters would need --snapshot-catchup-entries=20000"
        );
        let (copies, why) = weigh(8 << 30, 7_200, 9, 2_000);
        assert!(copies && why.contains("the copy is given up"), "{why}");
        assert!(!weigh(8 << 30, 7_200, 10, 2_000).0);
        assert!(!weigh(1, 1, 5_000, 1_000).0 && weigh(1, 1, 4_999, 1_000).0 && weigh(1, 0, 9, 0).0);
    }
}
