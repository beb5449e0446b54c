//! A unit that an earlier command has written: keeps it, corrects it or removes it.

use std::path::{Path, PathBuf};

use super::SystemdLauncher;
use crate::data_dir::{self, Claim};
use crate::flags::{self, CLUSTER_STATE, EXISTING, INITIAL_CLUSTER};
use crate::foreign::units::read_next_options;
use crate::installation::{OwnFile, quote, warn_kept};
use crate::systemd::drop_ins::{DataSettings, names_data_dir, uses_only};
use crate::systemd::edit::set_option;
use crate::systemd::files::read_own;
use crate::systemd::systemctl;
use crate::systemd::unit::{self, Files};
use crate::{MemberConfig, mark};
use runner_core::Problem;
use runner_core::ports::{Identity, MemberSpec};

impl SystemdLauncher {
    pub(crate) fn own_file(&self) -> Option<OwnFile> {
        let path = self.paths().ok()?.unit;
        Some(OwnFile { text: read_own(&path).ok()??, path })
    }

    /// `None` also if the unit cannot be read. A start then writes nothing.
    pub(crate) fn find_missing_unit(&self) -> Option<PathBuf> {
        let path = self.paths().ok()?.unit;
        matches!(read_own(&path), Ok(None)).then_some(path)
    }

    /// Asks systemd with which folders runner's unit starts etcd, because a drop-in may override the unit's own text.
    pub(crate) async fn read_folders(&self) -> Option<MemberConfig> {
        self.own_file()?;
        // systemd prints a command without its quotes, so a path that does not exist may have been misread.
        read_next_options(&self.unit()).await.map(|next| next.member).filter(|member| member.data_dir.is_dir())
    }

    /// Returns this unit or its drop-in, if that file starts etcd from another data directory than the member's.
    pub(crate) async fn find_file_of_other_data(&self, unit: Option<OwnFile>) -> Option<PathBuf> {
        let own = &self.config.member.data_dir;
        if let Some(folders) = self.read_folders().await {
            return (data_dir::resolved(&folders.data_dir) != data_dir::resolved(own)).then_some(unit?.path);
        }
        // systemd cannot answer for a script.
        let DataSettings { command, variables } = DataSettings::read(&self.unit()).await;
        let starter = command.filter(names_data_dir).or(unit);
        starter.into_iter().chain(variables).find(|file| !uses_only(file, own)).map(|file| file.path)
    }

    /// Warns if neither systemd nor a drop-in's text tells the data directory, as with a script that starts etcd.
    pub(crate) async fn warn_if_data_dir_is_hidden(&self) {
        if let Some(drop_in) = DataSettings::read(&self.unit()).await.command.filter(|drop_in| !names_data_dir(drop_in))
            && self.read_folders().await.is_none()
        {
            let (file, data_dir) = (drop_in.path.display(), self.config.member.data_dir.display());
            tracing::warn!("not checked whether {file} starts etcd from {data_dir}");
        }
    }

    pub(crate) fn manual_stop(&self) -> String {
        let unit = self.unit();
        format!("run `systemctl disable --now {unit}` and remove {}", quote(&self.config.unit_dir.join(&unit)))
    }

    /// Files that cannot be read may found a cluster, for all that is known.
    pub(crate) fn can_bootstrap(&self) -> bool {
        self.read_files()
            .map_or(true, |files| files.is_some_and(|files| set_option(&files, CLUSTER_STATE, EXISTING) != files))
    }

    pub(crate) async fn forbid_bootstrap(&self) -> Result<(), Problem> {
        let Some(files) = self.read_files()? else { return Ok(()) };
        let corrected = set_option(&files, CLUSTER_STATE, EXISTING);
        self.paths()?.update(&corrected)?;
        // The environment file is read at each start, the unit only at a reload.
        if corrected.unit == files.unit { Ok(()) } else { systemctl::reload().await }
    }

    /// Stops and removes the unit, whatever the state of its data.
    pub(crate) async fn uninstall(&self) -> Result<(), Problem> {
        let paths = self.paths()?;
        let unit = self.unit();
        for path in [&paths.unit, &paths.environment] {
            read_own(path).map_err(|problem| {
                Problem::new(problem.message).hint(format!(
                    "if it starts this member, run `systemctl disable --now {unit}` and remove {}",
                    quote(path)
                ))
            })?;
        }

        if paths.since().is_some() {
            systemctl::stop(&unit).await?;
        }
        paths.remove()?;
        systemctl::reload().await?;
        systemctl::forget(&unit).await;
        self.check_data_is_unused().await
    }

    /// Returns the unit, its environment file and its drop-ins.
    pub(crate) fn list_files(&self) -> Result<Vec<OwnFile>, Problem> {
        let paths = self.paths()?;
        let drop_ins = std::fs::read_dir(paths.unit.with_added_extension("d")).into_iter().flatten().flatten();
        let all = [paths.unit, paths.environment].into_iter().chain(drop_ins.map(|entry| entry.path()));
        Ok(all.filter_map(|path| Some(OwnFile { text: std::fs::read_to_string(&path).ok()?, path })).collect())
    }

    /// Stops the unit, and keeps it from starting at a boot. Its files stay.
    pub(crate) async fn suspend(&self) -> Result<(), Problem> {
        if self.paths()?.since().is_some() {
            systemctl::stop(&self.unit()).await?;
        }
        self.check_data_is_unused().await
    }

    async fn check_data_is_unused(&self) -> Result<(), Problem> {
        if self.runs().await {
            let text = format!("an etcd that runner did not start uses {}", self.config.member.data_dir.display());
            return Err(Problem::new(text).hint("stop that process, and disable what starts it"));
        }
        Ok(())
    }

    pub(crate) fn assign_identity(&self, name: &str, identity: Option<&Identity>) -> Result<(), Problem> {
        let Some(files) = self.read_files()? else { return Ok(()) };
        let unit = mark::replace(&files.unit, name, identity);
        self.paths()?.update(&Files { unit, environment: mark::replace(&files.environment, name, identity) })
    }

    /// Returns this member's existing files, ready for a start, or `None` if it has none. A file
    /// that is missing is generated.
    pub(super) async fn files_to_keep(&self, spec: &MemberSpec) -> Result<Option<Files>, Problem> {
        let Some(whose) = &spec.identity else { return Ok(None) };
        let paths = self.paths()?;
        let member = &self.config.member;
        let has_data = data_dir::claimed(member.directories(), whose).await? == Claim::Its;
        // The stored program may be gone if the operator's unit names another one.
        let version = self.program.version().await;
        let generated = version.and_then(|version| unit::files(spec, &self.config, &version, &paths.environment));

        let (files, mark) = match (read_own(&paths.unit)?, read_own(&paths.environment)?) {
            (None, None) => return Ok(None),
            (Some(unit), Some(environment)) => (Files { unit, environment }, String::new()),
            (Some(unit), None) => (Files { unit, ..generated.clone()? }, String::new()),
            // Only the file that is left tells whose it is.
            (None, Some(environment)) => {
                let mark = format!("{}\n", environment.lines().next().unwrap_or_default());
                (Files { environment, ..generated.clone()? }, mark)
            }
        };
        let file = OwnFile { path: paths.unit.clone(), text: mark + &files.unit };
        if !file.belongs_to(spec, has_data) || self.find_file_of_other_data(Some(file.clone())).await.is_some() {
            if spec.identity != file.owner() {
                tracing::warn!("replacing the files of an earlier member's {}, with any edits to them", self.unit());
            }
            return Ok(None);
        }

        if let Ok(generated) = &generated {
            warn_if_overridden(&paths.unit, &files.unit, &generated.unit);
            warn_if_overridden(&paths.environment, &files.environment, &generated.environment);
        }
        let files = set_option(&files, CLUSTER_STATE, EXISTING);
        Ok(Some(if has_data { files } else { set_option(&files, INITIAL_CLUSTER, &flags::initial_cluster(spec)) }))
    }

    fn read_files(&self) -> Result<Option<Files>, Problem> {
        let paths = self.paths()?;
        let both = read_own(&paths.unit)?.zip(read_own(&paths.environment)?);
        Ok(both.map(|(unit, environment)| Files { unit, environment }))
    }
}

fn warn_if_overridden(path: &Path, kept: &str, generated: &str) {
    let mut settings = generated.lines().filter(|line| !line.starts_with('#') && !line.starts_with("ETCD_INITIAL_CLUSTER"));
    if settings.any(|setting| !kept.lines().any(|line| line == setting)) {
        warn_kept(path);
    }
}
