//! The benchmark runs to its end, and a join stays within its memory. No time is judged here: the
//! figures are those of `cargo xtask bench`.

use std::process::Command;

use runner_harness::{guest, runner_bin};

#[test]
#[ignore = "cargo xtask test --full"]
fn a_short_run_reports_its_goals() {
    let mut bench = Command::new(env!("CARGO_BIN_EXE_runner-bench"));
    bench.arg("--short").arg("--runner").arg(runner_bin());
    bench.arg("--plugins").args(["version-window", "steady-sync", "run-summary"].map(guest));
    bench.arg("--languages").arg(guest("go-caught-up"));
    let launchers = ["process", "static-pod", "systemd"];
    bench.args(launchers.map(|launcher| format!("--launcher={launcher}")));
    let output = bench.output().expect("it is built");

    let table = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{table}\n{}", String::from_utf8_lossy(&output.stderr));
    for way in ["runner", "runner --launcher static-pod", "runner --launcher systemd"] {
        assert!(table.contains(&format!("{way}: resident memory at most")), "{table}");
    }
}
