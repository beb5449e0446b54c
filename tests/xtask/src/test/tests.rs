//! Runs this very program's fixtures, and shell scripts, as tests.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::{cell::RefCell, collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _, time::Duration};

use clap::Parser;

use super::{program::Program, *};
use crate::scratch::Scratch;

const PASS: &str = "echo 'test result: ok. 1 passed; 0 failed'";

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    arguments: Arguments,
}

fn parse(line: &str) -> Arguments {
    Line::parse_from(["test"].into_iter().chain(line.split_whitespace())).arguments
}

fn make_folder(name: &str) -> Scratch {
    Scratch::new(&std::env::temp_dir(), &format!("xtask-test-{name}-{}", std::process::id())).unwrap()
}

fn make_program(folder: &Scratch, file: std::path::PathBuf) -> Program {
    Program { choice: "-p own --test all".to_owned(), package: "own".to_owned(), file, folder: folder.path().to_owned() }
}

fn run_scripts(name: &str, scripts: &[(&str, &str)], provide: impl Fn(&Parts) -> Result<()>) -> Vec<Ended> {
    let folder = make_folder(name);
    // A shell writes the file: if this process did, another test's child could hold it open, and it could not be run.
    let make_test = |(name, script): &(&str, &str)| {
        let file = folder.path().join(name);
        let written = std::process::Command::new("sh")
            .args(["-c", r#"printf '#!/bin/sh\n%s\n' "$1" > "$0""#])
            .arg(&file)
            .arg(script)
            .status();
        assert!(written.unwrap().success());
        fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
        Test::Single { program: make_program(&folder, file), name: (*name).to_owned() }
    };
    let context = Context::load().unwrap();
    let run_round = |tests, parts: &Parts| pool::run(&context, &parse(""), tests, &Costs::default(), parts, folder.path());
    run_in_rounds(scripts.iter().map(make_test).collect(), Parts::with_tools([]), run_round, provide)
}

fn conclude(ended: &[Ended]) -> Result<()> {
    report::conclude(ended, &BTreeMap::new(), Duration::ZERO, &Arguments::default())
}

/// Returns a script that asks for these parts, one after the other, as the harness does.
fn ask_for(parts: &[&str]) -> String {
    let ask = |part| {
        format!("case $RUNNER_TEST_PARTS in *'{part}'*) ;; *) echo 'this test needs the part <{part}>'; exit;; esac\n")
    };
    parts.iter().map(ask).collect::<String>() + PASS
}

#[test]
fn every_way_to_fail_is_named_with_its_cause() {
    let panics = r#"printf "thread 'panics' (7) panicked at a.rs:1:2:\nan error\nnote: run with\n"; exit 101"#;
    let scripts = [("good", PASS), ("panics", panics), ("killed", "kill -9 $$"), ("absent", "echo 'ok. 0 passed'")];
    let ended = run_scripts("fails", &scripts, |_| unreachable!());

    let error = conclude(&ended).unwrap_err().to_string();
    let panic = "cargo xtask test -p own --test all panics\n    thread 'panics' (7) panicked at a.rs:1:2:\n    an error\n    output:";
    for named in [panic, "all killed", "SIGKILL", "all absent\n    the program exited with 0"] {
        assert!(error.contains(named), "{named}: {error}");
    }
    assert!(!error.contains("all good"), "{error}");
    assert!(report::summarize(&ended, &BTreeMap::new(), Duration::ZERO).ends_with("\n1 passed, 3 failed, 0 skipped"));
}

#[test]
fn only_the_parts_that_tests_ask_for_are_set_up() {
    let provided = RefCell::new(Vec::new());
    let ended = run_scripts("parts", &[("good", PASS), ("asks", &ask_for(&["etcd 3.7", "services"]))], |parts| {
        provided.borrow_mut().push(format!("{parts:?}"));
        Ok(())
    });
    assert_eq!(provided.into_inner(), [r#"Only({"etcd 3.7"})"#, r#"Only({"services"})"#]);
    assert_eq!(ended.len(), 2);
    conclude(&ended).unwrap();
}

#[test]
fn a_part_that_cannot_be_set_up_fails_its_tests_and_hides_no_other_failure() {
    let scripts = [("bad", "exit 1"), ("asks", &ask_for(&["guest c-caught-up"]))];
    let error = conclude(&run_scripts("no-part", &scripts, |_| bail!("no zig"))).unwrap_err().to_string();
    assert!(error.contains("all asks\n    no zig") && error.contains("all bad"), "{error}");
}

#[test]
fn a_test_that_asks_for_ever_fails() {
    let ended = run_scripts("for-ever", &[("asks", "echo 'this test needs the part <services>'")], |_| Ok(()));
    assert!(conclude(&ended).unwrap_err().to_string().contains("is set up already: services"));
}

#[test]
fn the_summary_has_the_slowest_tests_first() {
    let make_ended = |seconds| Ended {
        test: Test::Documentation,
        outcome: Outcome::Passed,
        took: Duration::from_secs(seconds),
        members: 0,
        log: "log".into(),
    };
    let left_out = BTreeMap::from([(FULL_TIER_REASON.to_owned(), 7)]);
    assert_eq!(
        report::summarize(&[2, 30].map(make_ended), &left_out, Duration::from_secs(31)),
        "\nleft out 7: cargo xtask test --full\nthe tests took 31.0 s; the slowest:\n  30.0 s  --doc\n   2.0 s  --doc\n\
         2 passed, 0 failed, 7 skipped"
    );
}

#[test]
#[ignore = "cargo xtask test --full"]
fn the_full_tier_tells_its_tests_so() {
    assert_ne!(std::env::var("RUNNER_TEST_TIER").as_deref(), Ok("standard"));
}

/// libtest's own output decides the tier, so the test reads that of this program.
#[test]
fn a_test_of_the_full_tier_is_chosen_only_there() {
    let folder = make_folder("tiers");
    let programs = [make_program(&folder, std::env::current_exe().unwrap())];
    let context = Context::load().unwrap();
    let select = |line: &str| selection::select(&context, &programs, &parse(line));

    let standard = select("tells_its_tests_so slowest_tests_first").unwrap();
    assert_eq!((standard.tests.len(), standard.left_out[FULL_TIER_REASON]), (1, 1));
    let full = select("--full tells_its_tests_so slowest_tests_first").unwrap();
    assert_eq!((full.tests.len(), full.left_out.len()), (2, 0));
    assert_eq!(select("tells_its_tests_so -- --ignored").unwrap().tests.len(), 1);

    let error = select("tells_its_tests_so").err().unwrap().to_string();
    assert_eq!(error, "no test of this tier matches\n  1 elsewhere: cargo xtask test --full");
}

#[test]
fn only_a_run_without_any_choice_is_the_quick_tier() {
    let tiers =
        ["", "--standard", "--standard --skip-quick", "joins", "-p runner", "--full joins"].map(|it| parse(it).tier());
    assert_eq!(tiers, [Tier::Quick, Tier::Standard, Tier::Standard, Tier::Standard, Tier::Standard, Tier::Full]);
}

#[test]
fn the_quick_tier_has_the_unit_tests_and_only_the_listed_others() {
    let folder = make_folder("quick");
    let make_test = |package: &str, program: &str, name: &str| {
        let choice = format!("-p {package} {program}");
        let program = Program { choice, package: package.to_owned(), ..make_program(&folder, "file".into()) };
        Test::Single { program, name: name.to_owned() }
    };
    assert!(quick::has(&make_test("runner-core", "--lib", "any")));
    assert!(quick::has(&make_test("runner-e2e", "--test plugins", "reference_plugins::every_scenario_passes")));
    assert!(!quick::has(&make_test("runner-e2e", "--test engine", "reference_plugins::every_scenario_passes")));

    let error = quick::check_list(&[make_test("runner-core", "--lib", "any")]).unwrap_err().to_string();
    assert!(error.contains("reference_plugins::every_scenario_passes"), "{error}");
}

#[test]
fn any_choice_narrows_the_tier() {
    assert!(parse("").is_whole_tier() && parse("--full").is_whole_tier());
    for line in ["-p runner", "--lib", "--test engine", "--bin xtask", "--doc", "journal", "-- --skip journal"] {
        assert!(!parse(line).is_whole_tier(), "{line}");
    }
    assert_eq!(parse("--test engine joins").list_build_flags(), ["--workspace", "--test=engine"]);
    assert_eq!(parse("-p runner --lib -- --exact").list_build_flags(), ["--package=runner", "--lib"]);
}

fn make_named(folder: &Scratch, name: &str) -> Test {
    Test::Single { program: make_program(folder, "file".into()), name: name.to_owned() }
}

/// Returns what a later run reads after these tests, each with its seconds and members, have passed.
fn record(folder: &Scratch, rows: &[(&str, u64, usize)]) -> Costs {
    let pass = |&(name, seconds, members): &(&str, u64, usize)| Ended {
        test: make_named(folder, name),
        outcome: Outcome::Passed,
        took: Duration::from_secs(seconds),
        members,
        log: "log".into(),
    };
    let mut costs = Costs::default();
    costs.update(&rows.iter().map(pass).collect::<Vec<_>>());
    let file = folder.path().join("costs.tsv");
    costs.write(&file).unwrap();
    Costs::read(&file).unwrap()
}

#[test]
fn long_tests_start_first() {
    let folder = make_folder("order");
    let costs = record(&folder, &[("short", 10, 3), ("medium", 50, 3), ("long", 70, 3), ("longest", 200, 30)]);
    let tests = ["new", "short", "long", "medium", "longest"].map(|name| make_named(&folder, name));
    let started = RefCell::new(Vec::new());
    queue::Queue::new(tests.into(), &costs, 20).work(|test| started.borrow_mut().push(test.describe()));
    let expected = ["longest", "long", "new", "short", "medium"].map(|name| make_named(&folder, name).describe());
    assert_eq!(started.into_inner(), expected);
}

#[test]
fn no_more_members_run_than_there_is_room_for() {
    let folder = make_folder("room");
    let costs = record(&folder, &[("large", 10, 9), ("small", 10, 3)]);
    let tests = ["large", "small"].repeat(20).into_iter().map(|name| make_named(&folder, name)).collect();
    let queue = queue::Queue::new(tests, &costs, 14);
    let (running, finished) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let peak = AtomicUsize::new(0);
    let run = |test: Test| {
        let members = costs.get(&test).members;
        peak.fetch_max(running.fetch_add(members, SeqCst) + members, SeqCst);
        std::thread::sleep(Duration::from_millis(5));
        running.fetch_sub(members, SeqCst);
        finished.fetch_add(1, SeqCst);
    };
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| queue.work(run));
        }
    });
    assert!(peak.into_inner() <= 14);
    assert_eq!(finished.into_inner(), 40);
}
