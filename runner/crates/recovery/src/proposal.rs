//! All checks before a recovery, and what the operator is asked.

use runner_core::cluster::Member;
use runner_core::code::Code;
use runner_core::diagnosis::Separation;
use runner_core::message::Message;
use runner_core::text::one_line;
use runner_core::{Failure, Problem, clock};
use runner_database::stored::Recoveries;

use crate::advice::LOGIN_HINT;
use crate::decision::Case;
use crate::question::Question;
use crate::separation::{self, Past};
use crate::situation::{Inquiry, Situation};
use crate::{Clues, GivenPrograms, LocalMember, Phase, Recovery, RecoveryJournal, Request, Snapshot};

/// How much of a key a message shows, in characters.
const MAX_KEY_LENGTH: usize = 80;

/// A recovery that has passed its checks, and has changed nothing yet.
pub struct Proposal {
    /// What is unusual about it.
    pub warnings: Vec<String>,
    /// The lines that say what would be lost, and what to do first.
    pub summary: Vec<Message>,
    situation: Situation,
    separation: Separation,
    request: Request,
    given: GivenPrograms,
    is_same_cluster: bool,
}

impl Proposal {
    /// Asks the members, and checks this node.
    ///
    /// # Errors
    ///
    /// Fails if a new cluster must not or cannot be made here. The failure names all flags that are missing.
    pub async fn make(
        local: &LocalMember,
        request: Request,
        given: GivenPrograms,
        clues: &Clues,
        journal: &RecoveryJournal,
    ) -> Result<Self, Failure> {
        let origin = journal.find_last_origin(local);
        let situation =
            Situation::collect(Inquiry { local, request: &request, clues, origin: origin.as_ref(), is_suspended: false })
                .await?;
        let case = Case { situation: &situation, request: &request };
        case.check_is_possible()?;

        let unready = local.node.check_ready(&request, &given).await.err();
        let problem = find_missing_login(local, &situation).into_iter().chain(unready).reduce(Problem::and);
        let risks = case.find_risks(true).into_iter().chain(find_lost_v2_keys(local, &request)).reduce(Failure::and);
        match (risks, problem) {
            (Some(risks), problem) => return Err(problem.into_iter().fold(risks, Failure::and_problem)),
            (None, Some(problem)) => return Err(Failure::bad_input(problem)),
            (None, None) => {}
        }

        let past = read_past(local, &request, journal);
        let (separation, gap) = separation::plan(&situation, &request, &past);
        let is_same_cluster = !separation.is_copy && separation::is_from_own_cluster(&situation, &past);
        let uses_database_alone = request.snapshot.is_some() && !situation.is_from_file;
        let last_write = uses_database_alone.then(|| local.node.find_last_write());
        let question = Question { last_write, situation: &situation, request: &request, separation: &separation, gap };
        let (warnings, summary) = (question.list_warnings(), question.summarize());
        Ok(Self { warnings, summary, situation, separation, request, given, is_same_cluster })
    }

    /// Writes the journal of the new recovery. `setup` is what the command needs to describe this member again.
    pub async fn accept(
        self,
        local: &LocalMember,
        journal: &RecoveryJournal,
        setup: serde_json::Value,
    ) -> Result<Recovery, Failure> {
        // A pod may have been restarted while the operator read.
        let folder = journal.renew_work_folder()?;
        let programs = local.node.secure_programs(&self.request, &self.given, &folder).await.map_err(Failure::bad_input)?;

        let former_members: Vec<Member> = self.situation.list_left_behind().map(|other| other.member.clone()).collect();
        let mut plan = local.plan.clone();
        plan.endpoints.extend(former_members.iter().flat_map(|member| member.client_urls.clone()));
        let mut recovery = Recovery {
            plan,
            setup,
            request: self.request,
            member: self.situation.own.member,
            former_members,
            source_index: self.situation.source.position.index.unwrap_or_default(),
            was_running: local.node.is_running().await,
            programs,
            separation: self.separation,
            keeps_policies: self.is_same_cluster,
            new_identity: None,
            origin: None,
            phase: Phase::Preparing,
            started_at: clock::now(),
            updated_at: clock::now(),
            old_data: Vec::new(),
        };
        journal.write(&mut recovery, Phase::Preparing)?;
        Ok(recovery)
    }
}

/// Records that cannot be read cost little: a fenced cluster's list of removed members has the same ids.
fn read_past(local: &LocalMember, request: &Request, journal: &RecoveryJournal) -> Past {
    let read = |snapshot: &Snapshot| match local.node.read_origins(snapshot) {
        Ok(Recoveries::Known(origins)) => origins,
        _ => Vec::new(),
    };
    let stored = read(&Snapshot::describe(local.node.database_path(), 0));
    Past {
        own: [journal.list_origins(), stored].concat(),
        of_snapshot: request.snapshot.as_ref().map(read).unwrap_or_default(),
        last_entry: request.snapshot.as_ref().and_then(|snapshot| local.node.read_last_entry(snapshot)),
    }
}

/// etcdutl restores only the database, and the keys of the v2 API are not in it.
fn find_lost_v2_keys(local: &LocalMember, request: &Request) -> Option<Failure> {
    if request.drops_v2_keys || !request.restores_database() {
        return None;
    }
    let key = one_line(&local.node.find_v2_key()?, MAX_KEY_LENGTH);
    let text = format!("this member has keys of etcd's v2 API, such as {key}, which the recovery would lose");
    let way = match request.snapshot {
        Some(_) => "no snapshot has such keys: to keep them, export them first, and write them again afterwards",
        None => "to keep them, add --bump-revision=0; revisions of the v3 API may then go back, and there is no fence",
    };
    Some(Failure::refusal(Code::V2KeysWouldBeLost, text).hint(way).hint("to give them up, add --drop-v2-keys"))
}

/// A password cannot be tried without a quorum, but the data tells whether one is needed.
fn find_missing_login(local: &LocalMember, situation: &Situation) -> Option<Problem> {
    let users = situation.source.users.as_ref()?;
    let is_known = local.client_name.as_ref().is_some_and(|name| users.contains(name));
    (!is_known).then(|| Problem::new("etcd asks for a login, and this command has none of its users").hint(LOGIN_HINT))
}
