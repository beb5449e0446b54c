//! What stays on a node after a run: a member's unit, manifest or process, and its data.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::cluster::MemberId;
use runner_core::ports::{DataDir, Guarded, Identity, Launcher, MemberSpec};
use runner_core::text::join_for_shell;
use runner_core::{Problem, message, runner};

use crate::data_dir::Vacancy;
use crate::foreign::{ForeignUnit, pods};
use crate::{
    MemberConfig, ProcessLauncher, StaticPodLauncher, SystemdLauncher, blocking, data_dir, mark, process_table, url,
};

pub use bootstrap::PodRestart;
pub use exit_log::ExitLog;

mod bootstrap;
mod exit_log;
mod fence;
mod lost_starter;
mod unapplied;

/// An etcd that cannot listen at its address ends sooner, and may be started again all the time.
const MIN_PROCESS_AGE: Duration = Duration::from_secs(5);

/// A member's etcd on this node, by what starts it.
pub enum Installation {
    /// A process, which nothing starts again.
    Process(Box<ProcessLauncher>),
    /// A static pod.
    StaticPod(Box<StaticPodLauncher>),
    /// A systemd unit.
    Systemd(Box<SystemdLauncher>),
    /// A systemd unit that another tool has written.
    ForeignUnit(Box<ForeignUnit>),
}

/// A unit or a manifest that runner has written.
#[derive(Clone)]
pub(crate) struct OwnFile {
    pub(crate) path: PathBuf,
    pub(crate) text: String,
}

impl Installation {
    /// Returns the member's launcher.
    pub fn get_launcher(&self) -> &dyn Launcher {
        match self {
            Self::Process(launcher) => &**launcher,
            Self::StaticPod(launcher) => &**launcher,
            Self::Systemd(launcher) => &**launcher,
            Self::ForeignUnit(launcher) => &**launcher,
        }
    }

    /// Returns the path of runner's unit or manifest, or `None` if there is none.
    pub fn own_path(&self) -> Option<PathBuf> {
        self.own_file().map(|file| file.path)
    }

    /// Returns how an operator ends this etcd so that nothing starts it again, as a clause.
    pub fn manual_stop(&self) -> String {
        match self {
            Self::Process(_) => "stop its etcd".to_owned(),
            Self::StaticPod(launcher) => launcher.manual_stop(),
            Self::Systemd(launcher) => launcher.manual_stop(),
            Self::ForeignUnit(launcher) => launcher.manual_stop(),
        }
    }

    /// Checks that neither the data nor runner's file is known to be another member's. Returns
    /// whether the data is known to be this member's: damaged or lost data names nobody.
    ///
    /// # Errors
    ///
    /// Fails with what belongs to another member, or if the data cannot be read.
    pub async fn check_owner(&self, whose: &Identity) -> Result<bool, Problem> {
        let launcher = self.get_launcher();
        let id = whose.member_id;
        if let Some(file) = self.own_file()
            && (file.owner().is_some_and(|owner| owner != *whose) || self.find_starter_of_other_data().await.is_some())
        {
            let data = launcher.data_dir_name();
            return Err(format!("{} does not start member {id} from {data}", file.path.display()).into());
        }

        let owner = match launcher.data_dir().await? {
            DataDir::Incomplete { owner, .. } => owner,
            found => found.identify(),
        };
        match owner {
            Some(other) if other != *whose => Err(Problem::new(format!(
                "{} holds the data of member {} of cluster {:x}, not of member {id}",
                launcher.data_dir_name(),
                other.member_id,
                other.cluster_id
            ))),
            _ => Ok(owner.is_some()),
        }
    }

    /// Whether an etcd on this machine runs on the member's data, or any process has locked that data.
    pub async fn is_data_in_use(&self) -> bool {
        let directories = self.member().directories();
        let look = move || {
            let mut processes = process_table::find(&directories.data, Path::new("etcd")).into_iter();
            let has_lasted = processes.any(|pid| process_table::age(pid).is_some_and(|age| age >= MIN_PROCESS_AGE));
            Ok::<_, Problem>(has_lasted || data_dir::locks::is_in_use(&directories))
        };
        blocking(look).await.unwrap_or(true)
    }

    /// Whether the member's etcd listens at this client URL when it runs, whatever the address is called.
    pub async fn listens_at(&self, url: &str) -> bool {
        let own: Vec<_> =
            self.member().listen_client_urls.iter().flatten().filter_map(|own| url::listen(own).ok()).collect();
        let (scheme, place) = url.split_once("://").unwrap_or(("", url));
        let addresses = tokio::net::lookup_host(place.trim_end_matches('/')).await.into_iter().flatten();
        let urls: Vec<String> = addresses.map(|address| format!("{scheme}://{address}")).collect();
        let mut theirs = urls.iter().filter_map(|url| url::listen(url).ok());
        urls.iter().all(|url| url::listens_here(url)) && theirs.any(|theirs| own.iter().any(|own| own.includes(&theirs)))
    }

    /// Fails if runner could not stop the member, and put its unit or manifest back.
    pub async fn check_stoppable(&self) -> Result<(), Problem> {
        match self {
            Self::StaticPod(launcher) => launcher.read_manifest().map(drop),
            Self::ForeignUnit(launcher) => launcher.check_files().await.map(drop),
            Self::Process(_) | Self::Systemd(_) => Ok(()),
        }
    }

    /// Stops a member that has left its cluster, removes runner's unit or manifest or disables another tool's unit,
    /// and then moves the data aside. Returns where it is now. Deletes no data, and can be repeated.
    ///
    /// # Errors
    ///
    /// Fails before it touches the data if something else runs this etcd or would start it again.
    pub async fn uninstall(&self, whose: &Identity) -> Result<Vec<PathBuf>, Problem> {
        self.uninstall_leaving(whose, Vacancy::Open).await
    }

    pub(crate) async fn uninstall_leaving(&self, whose: &Identity, vacancy: Vacancy) -> Result<Vec<PathBuf>, Problem> {
        self.check_owner(whose).await?;
        match self {
            Self::Process(launcher) => {
                if let Guarded::NotOurs(what) = launcher.stop(whose).await? {
                    return Err(Problem::new(what).hint("stop that process, and disable what starts it"));
                }
            }
            Self::StaticPod(launcher) => launcher.uninstall(whose).await?,
            Self::Systemd(launcher) => launcher.uninstall().await?,
            Self::ForeignUnit(launcher) => launcher.suspend().await?,
        }

        // The kubelet may have taken minutes.
        self.check_owner(whose).await?;
        let directories = self.member().directories();
        blocking(move || data_dir::archive(&directories, vacancy)).await
    }

    pub(crate) fn member(&self) -> &MemberConfig {
        match self {
            Self::Process(launcher) => &launcher.config().member,
            Self::StaticPod(launcher) => &launcher.config().member,
            Self::Systemd(launcher) => &launcher.config().member,
            Self::ForeignUnit(launcher) => &launcher.config().member,
        }
    }

    pub(crate) fn own_file(&self) -> Option<OwnFile> {
        match self {
            Self::Process(_) | Self::ForeignUnit(_) => None,
            Self::StaticPod(launcher) => launcher.own_file(),
            Self::Systemd(launcher) => launcher.own_file(),
        }
    }
}

impl OwnFile {
    /// Returns the member that it was written for. A cluster's first member had no ids yet.
    pub(crate) fn owner(&self) -> Option<Identity> {
        mark::identity(&self.text)
    }

    /// Whether it names this member.
    pub(crate) fn is_for(&self, member: Option<MemberId>) -> bool {
        self.owner().is_some_and(|owner| Some(owner.member_id) == member)
    }

    /// Lists the lines that are no comments.
    pub(crate) fn list_settings(&self) -> impl Iterator<Item = &str> {
        self.text.lines().filter(|line| !line.trim_start().starts_with(['#', ';']))
    }

    /// Whether it starts etcd with this data directory.
    pub(crate) fn uses(&self, data_dir: &Path) -> bool {
        let plain = format!("-data-dir={}", data_dir.display());
        let in_unit = plain.replace('%', "%%").replace('$', "$$");
        let in_quotes = plain.replace('\\', "\\\\").replace('"', "\\\"");
        let ends_word = |rest: &str| rest.chars().next().is_none_or(|c| c.is_whitespace() || "\"',]".contains(c));
        [plain, in_unit.replacen('=', " ", 1), in_unit, in_quotes]
            .iter()
            .any(|flag| self.list_settings().any(|line| line.split(flag.as_str()).skip(1).any(ends_word)))
            || pods::read_manifest(&self.text).is_some_and(|(_, pod)| pod.member.data_dir == data_dir)
    }

    /// Whether it is this member's, and so may hold the operator's edits for it.
    pub(crate) fn belongs_to(&self, spec: &MemberSpec, has_data: bool) -> bool {
        match self.owner() {
            Some(owner) => Some(owner) == spec.identity,
            None => has_data && spec.started,
        }
    }

    /// Returns the problem for a join that finds this file of another member.
    pub(crate) fn refuse_join(&self, data_dir: &Path, manual_stop: &str) -> Problem {
        let path = self.path.display();
        if !self.uses(data_dir) {
            return Problem::new(format!("{path} starts another member of this node, with another data directory"))
                .hint("if that member stays, give the new one another --unit-name or --launcher")
                .hint(message!("if it is to leave its cluster permanently, run {} first", runner!(Leave)));
        }
        Problem::new(format!("{path} still starts the etcd of an earlier member in {}", data_dir.display()))
            .hint("if a disk of this node is not mounted, mount it")
            .hint(message!(
                "if that member was removed or has lost its data, run {} here, and then join this node",
                runner!(Leave)
            ))
            .hint(format!("if runner's state directory is lost, too: {manual_stop}"))
    }
}

/// Quotes a path for a printed command.
pub(crate) fn quote(path: &Path) -> String {
    join_for_shell(&[path.display().to_string()])
}

/// Says that an existing file takes precedence over the settings that runner was given.
pub(crate) fn warn_kept(path: &Path) {
    tracing::warn!(
        "{} differs from runner's settings for this member, and is used as it is: edit it to change a setting",
        path.display()
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_uses_only_the_directory_that_it_names_in_full() {
        let uses = |text: &str, dir: &str| OwnFile { path: PathBuf::new(), text: text.to_owned() }.uses(Path::new(dir));
        assert!(uses("ExecStart=/bin/etcd --data-dir=/d/50%% --a=b\n", "/d/50%"));
        assert!(uses("    - \"--data-dir=/d/my etcd\"\n", "/d/my etcd"));
        assert!(uses("ExecStart=/bin/etcd --data-dir /d\n", "/d"));
        assert!(!uses("#ExecStart=/bin/etcd --data-dir=/d\n", "/d"));
        assert!(!uses("    - --data-dir=/d/etcd-events\n", "/d/etcd"));
    }
}
