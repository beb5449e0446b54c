//! One row for each kind of evidence. Members are written as `NAME NODE DATA`: a name, the last digit of its address, and its folder.

use runner_core::cluster::{MemberId, MemberList};
use runner_core::pipeline::JournalState;
use runner_core::ports::{DataDir, Identity};
use runner_launch::ProcessConfig;
use runner_policy::defaults::Defaults;

use super::*;
use crate::connection::trust::Trust;
use crate::member::node_member::make_plan;
use crate::state::StateDir;

/// The node 0 has etcd's default address. The folder `empty` has no data.
fn describe(words: &str, started_by: StartedBy) -> NodeMember {
    let [name, node, data] = Vec::from_iter(words.split(' '))[..] else { panic!("{words}") };
    let peer_url = if node == "0" { DEFAULT_PEER_URL.to_owned() } else { format!("https://10.0.0.{node}:2380") };
    let mut launcher = ProcessConfig::default();
    launcher.member.data_dir = locate(data);
    let trust = Trust { insecure: true, ca: None, cert: None, key: None, user: None };
    let identity = Identity { cluster_id: 7, member_id: MemberId(node.parse().unwrap()) };
    NodeMember::new(
        make_plan(name.to_owned(), vec![peer_url], Vec::new(), &Defaults::built_in()),
        MemberSetup::of(trust, ChosenLauncher::Process(launcher)),
        started_by,
        Some(identity).filter(|_| data != "empty"),
        StateDir { path: locate("state") }.member(name),
    )
}

fn locate(folder: &str) -> PathBuf {
    PathBuf::from("/nonexistent").join(folder)
}

fn of_unit(words: &str, unit: &str) -> NodeMember {
    describe(words, StartedBy::Tool(unit.to_owned()))
}

fn of_journal(words: &str, started_by: StartedBy) -> NodeMember {
    let member = describe(words, started_by);
    let before = Some((MemberList { cluster_id: 7, members: Vec::new() }, DataDir::Absent));
    let run = JournalState { before, added: member.identity.map(|own| own.member_id), ..JournalState::default() };
    NodeMember { runs: vec![run], ..member }
}

fn list(members: &[NodeMember]) -> String {
    let label = |member: &NodeMember| member.label() + if member.is_recorded() { " with a journal" } else { "" };
    Vec::from_iter(members.iter().map(label)).join(", ")
}

#[test]
#[rustfmt::skip]
fn the_strongest_evidence_describes_each_member() {
    let stopped = |member| Candidate { member, is_running: false, is_off: false };
    let running = |member| Candidate { is_running: true, ..stopped(member) };
    let disabled = |member| Candidate { is_off: true, ..stopped(member) };
    let process = |words| running(describe(words, StartedBy::Process(9)));
    let rows = [
        ("a unit and its process", vec![process("a 1 data"), stopped(of_unit("a 1 data", "x"))], "a (of x)", ""),
        ("a process beside a unit with other data", vec![stopped(of_unit("a 1 old", "x")), process("a 1 data")], "a (of process 9)", ""),
        ("two units, one with data", vec![stopped(of_unit("a 1 empty", "x")), stopped(of_unit("a 1 data", "y"))], "a (of y)", ""),
        ("two units, one enabled", vec![disabled(of_unit("a 1 data", "x")), stopped(of_unit("a 1 data", "y"))], "a (of y)", ""),
        ("a unit that has lost its data", vec![stopped(of_unit("a 1 empty", "x"))], "a (of x)", ""),
        ("a disabled unit without data", vec![disabled(of_unit("a 1 empty", "x"))], "", ""),
        ("a process without data", vec![process("a 1 empty")], "", ""),
        ("data without a starter", vec![disabled(describe("a 1 data", StartedBy::Nothing))], "a (of the data in /nonexistent/data)", ""),
        ("two clusters", vec![running(of_unit("b 2 events", "y")), stopped(of_unit("a 1 data", "x"))], "a (of x), b (of y)", ""),
        ("an idle package", vec![stopped(of_unit("host 0 default", "x")), stopped(of_unit("a 1 data", "y"))], "a (of y)", "host (of x)"),
        ("a developer's etcd", vec![process("dev 0 home"), stopped(of_unit("a 1 data", "y"))], "a (of y)", "dev (of process 9)"),
        ("only a package", vec![stopped(of_unit("host 0 default", "x"))], "host (of x)", ""),
    ];
    for (case, candidates, expected, expected_passed_over) in rows {
        let (members, passed_over) = select(candidates, "host");
        assert_eq!([list(&members), list(&passed_over)], [expected, expected_passed_over], "{case}");
    }
}

#[test]
#[rustfmt::skip]
fn a_state_folder_says_which_member_is_meant() {
    let tools = || vec![of_unit("a 1 data", "x")];
    let recorded = |words, started_by| vec![of_journal(words, started_by)];
    let gone = |data| vec![GoneMember { name: "b".to_owned(), data_dir: Some(locate(data)) }];
    let rows = [
        ("an empty directory", vec![], tools(), vec![], None, "a (of x)", ""),
        ("another name", vec![], tools(), vec![], Some("b"), "", ""),
        ("runner's own member", recorded("a 1 data", StartedBy::Runner), tools(), vec![], None, "a with a journal", ""),
        ("a journal of the tool's member", recorded("a 1 data", StartedBy::Nothing), tools(), vec![], None, "a (of x) with a journal", ""),
        ("a journal of another member", recorded("b 2 events", StartedBy::Operator), tools(), vec![], None, "b with a journal", ""),
        ("a member that is gone", vec![], tools(), gone("events"), None, "", "a (of x)"),
        ("its successor in the same directory", vec![], tools(), gone("data"), None, "a (of x)", ""),
    ];
    for (case, recorded, found, gone, name, expected, expected_strangers) in rows {
        let Choice { members, strangers } = match_journals(recorded, found, &gone, name);
        assert_eq!([list(&members), list(&strangers)], [expected, expected_strangers], "{case}");
    }
}
