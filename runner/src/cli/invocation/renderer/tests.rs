use clap::CommandFactory;
use runner_core::message::Program;
use runner_core::{etcdctl, runner};

use super::*;
use crate::cli::Cli;
use crate::cli::args::kubeadm_line::is_kubeadm_flag;

fn parse(words: &[&'static str]) -> CommandRenderer {
    let mut program = Cli::command().name(words[0]);
    let matches = program.try_get_matches_from_mut(words).expect("a valid command line");
    CommandRenderer::new(&program, &matches, is_kubeadm_flag)
}

#[test]
fn a_command_gets_the_flags_that_it_accepts_and_never_a_yes() {
    let commands =
        parse(&["runner", "--profile=/p", "replace", "m1", "-y", "--name=m4", "--endpoints=a,b", "--plugins", "/it's.yaml"]);
    let common = r"--plugins='/it'\''s.yaml' --profile=/p --endpoints=a,b";
    assert_eq!(commands.spell(&runner!(Remove, "1f")), format!("`runner remove 1f {common}`"));
    assert!(commands.spell(&runner!(Join)).contains(" --name=m4"));
    assert_eq!(commands.spell(&runner!(Status, "--endpoints", "c")), "`runner status --endpoints c --profile=/p`");
    assert_eq!(commands.spell(&runner!(Leave).elsewhere()), "`runner leave`");
    assert_eq!(commands.spell(&runner!(Resume)), "`runner resume --profile=/p`");
}

#[test]
fn a_command_that_reads_the_journal_gets_only_its_folder() {
    let commands = parse(&["runner", "join", "--state-dir=/s", "--endpoints=a"]);
    for command in [runner!(Resume), runner!(Rollback, "--abandon"), runner!(Start), runner!(Recover), runner!(CertsRenew)] {
        assert_eq!(commands.spell(&command), command.spell("runner", " --state-dir=/s"));
    }
    assert_eq!(parse(&["runner", "start", "--profile=/p"]).spell(&runner!(Recover)), "`runner recover --profile=/p`");
    assert_eq!(commands.spell(&runner!(Start).elsewhere()), "`runner start`");
}

#[test]
fn a_resumed_run_prints_the_policy_that_it_began_with() {
    let mut setup = serde_json::json!({});
    let mut older = parse(&["runner", "resume"]);
    older.restore(&setup, true);
    assert_eq!(older.spell(&runner!(Promote, "a")), "`runner promote a --plugins=THE-POLICY-OF-THIS-RUN`");

    parse(&["runner", "join", "--standby", "--endpoints=old", "--plugins=/p.yaml"]).store(&mut setup);
    let mut resumed = parse(&["runner", "resume", "--endpoints=new"]);
    resumed.restore(&setup, true);
    assert_eq!(resumed.spell(&runner!(Promote, "a")), "`runner promote a --plugins=/p.yaml --endpoints=new`");
}

#[test]
fn changes_by_etcdctl_get_the_connection() {
    let trust = Trust { insecure: false, ca: Some("/a b".into()), cert: None, key: None, user: None };
    let commands = parse(&["runner", "join"]).for_run(&["a".to_owned()], &trust);
    let removal = etcdctl!(MemberRemove, "1f").bare();
    assert_eq!(commands.spell(&removal), "etcdctl member remove 1f --endpoints=a --cacert='/a b'");
    assert_eq!(commands.spell(&etcdctl!(AlarmDisarm)), "`etcdctl alarm disarm --endpoints=a --cacert='/a b'`");
    let unreached = commands.for_run(&[], &trust);
    assert_eq!(unreached.spell(&removal), "etcdctl member remove 1f --endpoints=CLIENT_URL --cacert='/a b'");
}

#[test]
fn every_verb_of_runner_is_a_subcommand() {
    let program = Cli::command();
    for verb in Verb::ALL.iter().filter(|verb| verb.program() == Program::Runner) {
        let command = verb.words().split(' ').try_fold(&program, |parent, name| parent.find_subcommand(name));
        assert!(command.is_some(), "{verb:?}");
    }
}

#[test]
fn every_verb_keeps_its_flags() {
    let trust = Trust { insecure: false, ca: None, cert: None, key: None, user: None };
    let invocation = parse(&["acme", "join", "--policy=/p.yaml", "--endpoints=a", "--state-dir=/s", "--name=n"]);
    let invocation = invocation.for_run(&["a".to_owned()], &trust);

    let printed = Verb::ALL.iter().map(|verb| invocation.spell(&PrintedCommand::new(*verb, Vec::new()).bare()));
    insta::assert_snapshot!(Vec::from_iter(printed).join("\n"), @r"
    acme certs renew --state-dir=/s
    acme check --policy=/p.yaml --endpoints=a --name=n --state-dir=/s
    acme explain
    acme init --state-dir=/s
    acme join --policy=/p.yaml --endpoints=a --name=n --state-dir=/s
    acme kubeadm-join
    acme leave --policy=/p.yaml --endpoints=a --name=n --state-dir=/s
    acme plugin add
    acme plugin bundle
    acme plugin inspect
    acme plugin list
    acme plugin new
    acme plugin push
    acme plugin remove
    acme plugin replay
    acme plugin test
    acme plugin unbundle
    acme plugin update
    acme policy apply --endpoints=a --state-dir=/s
    acme policy check
    acme policy delete --endpoints=a --state-dir=/s
    acme policy get --endpoints=a --state-dir=/s
    acme policy pull
    acme policy push
    acme policy require --endpoints=a --state-dir=/s
    acme policy test
    acme profile show
    acme promote --policy=/p.yaml --endpoints=a --state-dir=/s
    acme rbac
    acme recover --state-dir=/s
    acme remove --policy=/p.yaml --endpoints=a --state-dir=/s
    acme replace --policy=/p.yaml --endpoints=a --name=n --state-dir=/s
    acme resume --state-dir=/s
    acme rollback --state-dir=/s
    acme runs
    acme snapshot --state-dir=/s
    acme start --state-dir=/s
    acme status --endpoints=a --state-dir=/s
    acme watch
    etcdctl alarm disarm --endpoints=a
    etcdctl compact --endpoints=a
    etcdctl defrag --endpoints=a
    etcdctl downgrade cancel --endpoints=a
    etcdctl member remove --endpoints=a
    etcdctl member update --endpoints=a
    ");
}
