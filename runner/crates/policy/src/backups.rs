//! Opens the backups that the policies ask for.

use std::sync::Arc;
use std::time::Duration;

use runner_config::policy::Backup;
use runner_core::ports::{Backups, chain_backups};
use runner_database::BackupFolder;
use runner_etcd::EtcdCluster;

/// How many backups of a cluster are usually kept.
const BACKUPS: usize = 3;
/// How old a backup may usually be for no new one to be made: changes of the members mostly follow each other.
const NEW_ENOUGH: Duration = Duration::from_secs(10 * 60);

/// Returns the folders for these backups, or `None` if there are none. Touches no file.
pub fn open_backups(backups: &[Backup], cluster: &Arc<EtcdCluster>) -> Option<Arc<dyn Backups>> {
    chain_backups(backups.iter().map(|backup| {
        let keep = backup.keep.map_or(BACKUPS, usize::from);
        let max_age = backup.max_age.map_or(NEW_ENOUGH, |age| age.0);
        Arc::new(BackupFolder::new(Arc::clone(cluster), backup.folder.clone(), keep, max_age)) as Arc<dyn Backups>
    }))
}
