//! Follows runner's own unit to a data directory that the operator has given it.

use std::fs::File;
use std::path::Path;

use runner_core::pipeline::Failure;
use runner_launch::recovery::follow_own_unit;
use runner_seed::Contents;

use super::NodeMember;
use super::node_member::read_identity;
use crate::host::Host;
use crate::setup::launcher::ChosenLauncher;

/// Gives the member its unit's folders. Fails if those have an older copy of the data: unlike a pod, a unit keeps running on its earlier
/// folder after an edit.
pub(super) async fn follow_unit(member: &mut NodeMember, host: &dyn Host) -> Result<(), Failure> {
    let ChosenLauncher::Systemd(mut config) = member.config.launcher.clone() else { return Ok(()) };
    follow_own_unit(&mut config, member.identity).await;
    let (known, named) = (member.data_dir().unwrap_or_default(), runner_launch::resolved(&config.member.data_dir));
    let followed = ChosenLauncher::Systemd(config);

    let identify = |launcher: &ChosenLauncher| read_identity(&launcher.installation()?);
    // A restored snapshot has other ids, and counts its entries anew.
    let is_copy = known != named && identify(&followed) == identify(&member.config.launcher);
    if is_copy {
        check_copy_is_current(&member.plan.name, &known, &named, host)?;
    }
    member.config.launcher = followed;
    Ok(())
}

fn check_copy_is_current(name: &str, original: &Path, copy: &Path, host: &dyn Host) -> Result<(), Failure> {
    let indexes = read_index(original).zip(read_index(copy));
    let (original, copy) = (original.display(), copy.display());
    let fact = format!("the unit of {name} starts etcd from {copy}");
    let Some((original_index, copy_index)) = indexes else {
        // A refusal would also stop `leave` and `recover`, which are the ways out of a damaged database.
        host.warn(&format!("{fact}; not checked whether {original} has newer data, because a database is unreadable"));
        return Ok(());
    };
    if copy_index >= original_index {
        return Ok(());
    }
    Err(Failure::bad_input(format!("{fact}, but {original} has newer data"))
        .hint(format!(
            "to keep the newer data, set the unit's --data-dir back to {original}, and run `systemctl daemon-reload`"
        ))
        .hint(format!("only if you give that data up, and no etcd uses it, move {original} aside")))
}

fn read_index(data_dir: &Path) -> Option<u64> {
    Contents::read_index(&File::open(data_dir.join("member/snap/db")).ok()?).ok()
}
