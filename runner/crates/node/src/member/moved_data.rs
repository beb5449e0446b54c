//! Follows runner's own unit to a data directory that the operator has given it.

use std::path::Path;

use runner_core::Failure;
use runner_database::contents;
use runner_launch::recovery::follow_own_unit;

use super::NodeMember;
use super::node_member::{open_database, read_identity};
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;

/// Gives the member its unit's folders. Fails if those have an older copy of the data: unlike a pod, a unit keeps running on its earlier
/// folder after an edit.
pub(super) async fn follow_unit(member: &mut NodeMember, host: &dyn Host) -> Result<(), Failure> {
    let ChosenLauncher::Systemd(mut config) = member.config.launcher.clone() else { return Ok(()) };
    follow_own_unit(&mut config, member.identity).await;
    let (known, named) = (member.data_dir().unwrap_or_default(), runner_launch::resolved(&config.member.data_dir));
    let followed = ChosenLauncher::Systemd(config);

    let identify = |launcher: &ChosenLauncher| read_identity(&launcher.installation()?);
    // A restored snapshot counts its entries anew. It has other ids, unless an earlier restore had the same flags.
    let is_copy = known != named && identify(&followed) == identify(&member.config.launcher);
    if is_copy {
        check_copy_is_current(&member.plan.name, &known, &named, host)?;
    }
    member.has_own_file = followed.own_path().is_some();
    member.config.launcher = followed;
    Ok(())
}

fn check_copy_is_current(name: &str, original: &Path, copy: &Path, host: &dyn Host) -> Result<(), Failure> {
    match read_index(original).zip(read_index(copy)) {
        Some((original_index, copy_index)) if original_index > copy_index => return Err(refuse_copy(name, original, copy)),
        Some(_) => {}
        // A refusal would also stop `leave` and `recover`, which are the ways out of a damaged database.
        None => host.warn(format!(
            "not checked whether {} has newer data than {}, because one of the databases is unreadable",
            original.display(),
            copy.display()
        )),
    }
    Ok(())
}

/// The indexes do not tell which folder counts, because etcd may have written to both.
fn refuse_copy(name: &str, original: &Path, copy: &Path) -> Failure {
    let (original, copy) = (original.display(), copy.display());
    Failure::bad_input(format!("the unit of {name} starts etcd from {copy}, but {original} has entries that it lacks"))
        .hint(format!("if {copy} is a restore that shall count, move {original} aside once no etcd uses it"))
        .hint(format!(
            "if {copy} is a copy that etcd has never run on, set the unit's --data-dir back to {original}, \
             and run `systemctl daemon-reload`"
        ))
        .hint("if etcd has run on both since the copy, either step hides the other directory's writes: keep both, and compare them first")
}

fn read_index(data_dir: &Path) -> Option<u64> {
    contents::read_index(&open_database(data_dir)?).ok()
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let failure = refuse_copy("m1", "/old".as_ref(), "/new".as_ref());
        insta::assert_snapshot!(format!("{}\n{}", failure.message.plain(), failure.hints.plain().join("\n")), @r"
        the unit of m1 starts etcd from /new, but /old has entries that it lacks
        if /new is a restore that shall count, move /old aside once no etcd uses it
        if /new is a copy that etcd has never run on, set the unit's --data-dir back to /old, and run `systemctl daemon-reload`
        if etcd has run on both since the copy, either step hides the other directory's writes: keep both, and compare them first
        ");
    }
}
