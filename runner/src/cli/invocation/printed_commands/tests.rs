use clap::CommandFactory;
use runner_core::{etcdctl, runner};

use super::*;
use crate::cli::Cli;
use crate::cli::args::kubeadm_line::is_kubeadm_flag;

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
    assert_eq!(commands.spell(&runner!("remove 1f")), format!("`runner remove 1f {common}`"));
    assert!(commands.spell(&runner!("join")).contains(" --name=m4"));
    assert_eq!(commands.spell(&runner!("status --endpoints c")), "`runner status --endpoints c --profile=/p`");
    assert_eq!(commands.spell(&runner!("leave").elsewhere()), "`runner leave`");
    assert_eq!(commands.spell(&runner!("resume")), "`runner resume --profile=/p`");
}

#[test]
fn a_command_that_reads_the_journal_gets_only_its_folder() {
    let commands = parse(&["runner", "join", "--state-dir=/s", "--endpoints=a"]);
    for command in ["resume", "rollback --abandon", "start", "recover", "certs renew"] {
        assert_eq!(commands.spell(&runner!("{command}")), format!("`runner {command} --state-dir=/s`"));
    }
    assert_eq!(parse(&["runner", "start", "--profile=/p"]).spell(&runner!("recover")), "`runner recover --profile=/p`");
    assert_eq!(commands.spell(&runner!("start").elsewhere()), "`runner start`");
}

#[test]
fn a_resumed_run_prints_the_policy_that_it_began_with() {
    let mut setup = serde_json::json!({});
    let mut older = parse(&["runner", "resume"]);
    older.restore(&setup, true);
    assert_eq!(older.spell(&runner!("promote a")), "`runner promote a --plugins=THE-POLICY-OF-THIS-RUN`");

    parse(&["runner", "join", "--standby", "--endpoints=old", "--plugins=/p.yaml"]).store(&mut setup);
    let mut resumed = parse(&["runner", "resume", "--endpoints=new"]);
    resumed.restore(&setup, true);
    assert_eq!(resumed.spell(&runner!("promote a")), "`runner promote a --plugins=/p.yaml --endpoints=new`");
}

#[test]
fn changes_by_etcdctl_get_the_connection() {
    let trust = Trust { insecure: false, ca: Some("/a b".into()), cert: None, key: None, user: None };
    let commands = parse(&["runner", "join"]).for_run(&["a".to_owned()], &trust);
    let removal = etcdctl!("member remove 1f").bare();
    assert_eq!(commands.spell(&removal), "etcdctl member remove 1f --endpoints=a --cacert='/a b'");
    assert_eq!(commands.spell(&etcdctl!("alarm disarm")), "`etcdctl alarm disarm --endpoints=a --cacert='/a b'`");
    let unreached = commands.for_run(&[], &trust);
    assert_eq!(unreached.spell(&removal), "etcdctl member remove 1f --endpoints=CLIENT_URL --cacert='/a b'");
}
