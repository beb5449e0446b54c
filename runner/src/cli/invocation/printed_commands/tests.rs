use clap::CommandFactory;

use super::*;
use crate::cli::Cli;
use crate::cli::args::kubeadm_line::is_kubeadm_flag;
use crate::report::Buffer;
use crate::terms::Outcome;

pub(super) fn parse(words: &[&'static str]) -> PrintedCommands {
    let mut program = Cli::command().name(words[0]);
    let matches = program.try_get_matches_from_mut(words).expect("a valid command line");
    PrintedCommands::new(&program, &matches, is_kubeadm_flag)
}

#[test]
fn a_command_gets_the_flags_that_it_accepts_and_never_a_yes() {
    let commands =
        parse(&["runner", "--profile=/p", "replace", "m1", "-y", "--name=m4", "--endpoints=a,b", "--plugins", "/it's.yaml"]);
    let common = r"--plugins='/it'\''s.yaml' --profile=/p --endpoints=a,b";
    assert_eq!(commands.complete("`runner remove 1f` or"), format!("`runner remove 1f {common}` or"));
    assert!(commands.complete("`runner join`").contains(" --name=m4"));
    assert_eq!(commands.complete("`runner status --endpoints c`"), "`runner status --endpoints c --profile=/p`");
    for unchanged in ["`runner leave` on its node", "`runner resume`", "`runner ", "`runner `"] {
        assert_eq!(commands.complete(unchanged), unchanged);
    }
}

#[test]
fn a_command_that_reads_the_journal_gets_only_its_folder() {
    let commands = parse(&["runner", "join", "--state-dir=/s", "--endpoints=a"]);
    for command in ["resume", "rollback --abandon", "start", "recover", "certs renew"] {
        assert_eq!(commands.complete(&format!("`runner {command}`")), format!("`runner {command} --state-dir=/s`"));
    }
    assert_eq!(commands.complete("`runner start` on each node"), "`runner start` on each node");
}

#[test]
fn a_resumed_run_prints_the_policy_that_it_began_with() {
    let mut setup = serde_json::json!({});
    let mut older = parse(&["runner", "resume"]);
    older.restore(&setup, true);
    assert_eq!(older.complete("`runner promote a`"), "`runner promote a --plugins=THE-POLICY-OF-THIS-RUN`");

    parse(&["runner", "join", "--standby", "--endpoints=old", "--plugins=/p.yaml"]).store(&mut setup);
    let mut resumed = parse(&["runner", "resume", "--endpoints=new"]);
    resumed.restore(&setup, true);
    assert_eq!(resumed.complete("`runner promote a`"), "`runner promote a --plugins=/p.yaml --endpoints=new`");
}

#[test]
fn changes_by_etcdctl_get_the_connection() {
    let trust = Trust { insecure: false, ca: Some("/a b".into()), cert: None, key: None, user: None };
    let commands = parse(&["runner", "join"]).for_run(&["a".to_owned()], &trust);
    assert_eq!(
        commands.complete("etcdctl member remove 1f, `etcdctl alarm disarm`"),
        "etcdctl member remove 1f --endpoints=a --cacert='/a b', `etcdctl alarm disarm --endpoints=a --cacert='/a b'`"
    );
}

#[test]
fn hints_of_a_run_name_the_program() {
    let buffer = Arc::new(Buffer::default());
    parse(&["acme-join", "join"]).before(buffer.clone()).emit(Event::now(EventKind::RunFinished {
        outcome: Outcome::Interrupted,
        exit_status: 130,
        message: "m".to_owned(),
        hints: vec!["`runner resume` goes on, runner waits".to_owned()],
        duration: std::time::Duration::ZERO,
    }));
    let EventKind::RunFinished { hints, .. } = buffer.events().remove(0).kind else { panic!("another event") };
    assert_eq!(hints, ["`acme-join resume` goes on, runner waits"]);
}
