//! The processes that use one member's data directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::process::Pid;

use super::{blocking, process_table};

/// Finds the etcd processes that use a data directory, whoever started them.
#[derive(Clone)]
pub(super) struct MemberProcesses {
    data_dir: PathBuf,
    program: PathBuf,
    /// The process that was found last.
    last: Arc<Mutex<Option<Pid>>>,
}

impl MemberProcesses {
    /// Looks for processes of this program, or of any etcd, that use this data directory.
    pub(super) fn new(data_dir: &Path, program: &Path) -> Self {
        Self { data_dir: data_dir.to_owned(), program: program.to_owned(), last: Arc::default() }
    }

    /// Returns the ids of all of them. Reads the command line of every process on this machine.
    pub(super) async fn all(&self) -> Vec<Pid> {
        let own = self.clone();
        blocking(move || own.find()).await
    }

    /// As [`Self::all`], followed by the processes that run the program as a script.
    pub(super) async fn find_with_scripts(&self) -> Vec<Pid> {
        let own = self.clone();
        blocking(move || {
            // In this order, a script that becomes etcd meanwhile is not missed.
            let scripts = process_table::find_scripts(&own.data_dir, &own.program);
            [own.find(), scripts].concat()
        })
        .await
    }

    /// Whether there is one.
    pub(super) async fn any(&self) -> bool {
        let own = self.clone();
        blocking(move || own.one().is_some()).await
    }

    /// Returns how long one of them has been running, or `None` if there is none.
    pub(super) async fn age(&self) -> Option<Duration> {
        let own = self.clone();
        blocking(move || process_table::age(own.one()?)).await
    }

    /// Returns one of them. A run asks many times a second, so the process that was found last is checked first.
    fn one(&self) -> Option<Pid> {
        let last = *self.last.lock();
        last.filter(|pid| process_table::uses(*pid, &self.data_dir, &self.program)).or_else(|| self.find().first().copied())
    }

    fn find(&self) -> Vec<Pid> {
        let found = process_table::find(&self.data_dir, &self.program);
        *self.last.lock() = found.first().copied();
        found
    }
}
