//! An inventory that was written for a release's playbook still has its meaning.

use std::collections::BTreeSet;

use runner_harness::released::{list, list_releases_with, read};
use runner_harness::repository;

/// Ansible ignores a variable that no task reads, so a renamed one would fall back to its default without a word.
#[test]
fn the_playbook_reads_every_variable_group_and_tag_of_a_release() {
    let folder = repository().join("runner/packaging/ansible");
    let files = [folder.join("replace-control-plane.yml"), folder.join("vars.yml")];
    let text: String = files.iter().chain(&list(&folder.join("tasks"))).map(|file| read(file)).collect();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words: BTreeSet<_> = lines.flat_map(|line| line.split(|it: char| !it.is_alphanumeric() && it != '_')).collect();

    for release in list_releases_with("playbook-names.txt") {
        let names = read(&release.join("playbook-names.txt"));
        assert!(names.lines().count() > 10, "{names}");
        for name in names.lines() {
            assert!(words.contains(name), "{}: the playbook no longer has {name}", release.display());
        }
    }
}
