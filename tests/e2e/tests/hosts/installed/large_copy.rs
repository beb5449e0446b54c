//! A database that is too large for every voter to read at the new member's first start.

use runner_harness::{Scratch, assert_serves, of_minor};

use super::machine::{Kind, Machine};

const CHECK: &str = "starting initial corruption check";

#[tokio::test]
#[ignore = "writes gigabytes: cargo xtask test -p runner-e2e --test hosts large_copy -- --ignored"]
async fn a_pod_and_a_unit_begin_with_a_copy_and_are_checked_at_later_starts() {
    for minor in ["3.6", "3.7"] {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &of_minor(minor), Kind::Process).await;
        let mut client = first.node.client().await;
        for number in 0..700 {
            client.put(format!("fill/{number}"), vec![b'x'; 1 << 20], None).await.unwrap();
        }

        let pod = first.add_with(&scratch, "pod", Kind::Pod, &["--seed=always"]).await;
        let unit = first.add_with(&scratch, "unit", Kind::Unit, &["--seed=always"]).await;
        for machine in [&pod, &unit] {
            assert_serves(&machine.node).await;
            assert!(machine.node.records()[0]["copy"]["bytes"].as_u64().unwrap() > 700 << 20);
            let log = machine.log();
            assert!(log.contains("restarting local member") && !log.contains(CHECK), "{log}");

            machine.power_off().await;
            machine.power_on();
            machine.wait_for_successor(&[]).await;
            assert!(machine.log().contains(CHECK));
        }
    }
}
