//! Tests that the guides show what the binary prints.

use std::fs;

use runner_harness::manual::assert_outputs;
use runner_harness::{Scratch, repository, terminal};

use super::{assert_works, found, found_with, unpack};
use crate::installed::machine::{Kind, Machine};

const COLUMNS: u16 = 120;

async fn read_screen(machine: &Machine, line: &str, expected_code: i32) -> String {
    let (code, received) = machine.type_at_width(&format!("LC_ALL=C.UTF-8 {line}"), "y", COLUMNS.into()).await;
    let screen = terminal::render(&received, COLUMNS);
    assert_eq!(code, expected_code, "{screen}");
    screen
}

fn write_join(new: &Machine, voter: &Machine) -> String {
    let (name, endpoint) = (&new.node.name, voter.node.client_url());
    format!("runner join --endpoints {endpoint} --advertise-address 127.0.0.1 --name {name}")
}

#[tokio::test]
async fn a_cluster_grows_and_loses_its_voters_with_the_outputs_of_the_guides() {
    let scratch = Scratch::new();
    let first = found_with(&scratch, Kind::Unit, &[]).await;
    let second = unpack(&scratch, "cp-2", &first);
    assert_outputs("docs/guides/new-cluster.md", &[read_screen(&second, &write_join(&second, &first), 0).await]);

    // The README's rule refuses an etcd of another version. All members of this test have one version, so the rule is reversed.
    let third = unpack(&scratch, "cp-3", &first);
    let readme = fs::read_to_string(repository().join("README.md")).unwrap();
    let policy = readme.split("```").find_map(|block| block.strip_prefix("yaml\n")).unwrap();
    fs::write(third.folder.join("rules.yaml"), policy.replace("==", "!=")).unwrap();
    let refused = read_screen(&third, &format!("{} --policy rules.yaml", write_join(&third, &first)), 11).await;
    assert_outputs("README.md", &[refused]);

    read_screen(&third, &write_join(&third, &first), 0).await;
    assert_works(&[&first, &second, &third]).await;
    assert_outputs("docs/guides/existing-cluster.md", &[read_screen(&first, "runner status", 0).await]);

    second.power_off().await;
    first.await_finding("member-down").await;
    assert_outputs("docs/guides/replace-dead-node.md", &[read_screen(&first, "runner status", 0).await]);

    first.power_off().await;
    third.await_status("no leader").await;
    let screens = [read_screen(&third, "runner status", 13).await, read_screen(&third, "runner recover", 0).await];
    assert_outputs("docs/guides/lost-quorum.md", &screens);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_node_that_was_initialised_by_mistake_joins_as_the_guide_says() {
    let scratch = Scratch::new();
    let first = found(&scratch, Kind::Unit).await;
    let second = unpack(&scratch, "cp-2", &first);
    let screen = read_screen(&second, "runner init --advertise-address 127.0.0.1 --name cp-2", 0).await;
    assert!(screen.contains("`runner join"), "{screen}");

    second.systemd.systemctl(&["disable", "--now", "etcd.service"]);
    fs::rename(&second.node.data_dir, second.folder.join("mistake")).unwrap();
    read_screen(&second, &write_join(&second, &first), 0).await;
    assert_eq!(first.member_count().await, 2);
}
