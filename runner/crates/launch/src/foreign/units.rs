//! Asks systemd which units start an etcd, and with what. systemd resolves their drop-ins and specifiers itself.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use runner_core::Problem;

use super::command_line::{Command, UNKNOWN, Variables, is_name, read_command, substitute, takes_value};
use super::options::{Described, is_on, read_start};
use super::running::{describe_process, list_control_groups, list_etcds, locate_process};
use super::{ForeignUnitConfig, Launch, Starter, Unread, environment_file};
use crate::systemd::systemctl::{self, Properties};

const PROPERTIES: &str = "Id,Type,RemainAfterExit,ControlGroup,NeedDaemonReload,ExecStart,Environment,EnvironmentFile,\
    EnvironmentFiles,UnsetEnvironment,WorkingDirectory,StateDirectory,RootDirectory,RootImage,BindPaths";

/// Where systemd has its units on a machine that was booted with it. Only such a machine has the first (`sd_booted`).
const USUAL_FOLDERS: [&str; 4] =
    ["/run/systemd/system", "/etc/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system"];

/// A unit as systemd has it now.
pub(crate) struct UnitReading {
    pub(super) properties: Properties,
    /// The program and the options of its next start, or `None` if it starts no member.
    pub(super) next: Option<Result<(PathBuf, Described), Unread>>,
    /// The same for the etcd that runs in it.
    pub(super) running: Option<(PathBuf, Described)>,
}

/// Returns the units that start an etcd: those with `etcd` in their names, those that run one as their main process, and the `known`
/// ones. A machine without systemd has none.
pub(super) async fn find_units(known: &[String]) -> Vec<Starter> {
    let folders = match systemctl::list_unit_folders().await {
        Ok(folders) => folders,
        Err(_) if !Path::new(USUAL_FOLDERS[0]).is_dir() => return Vec::new(),
        Err(_) => USUAL_FOLDERS.map(PathBuf::from).to_vec(),
    };
    let files = folders.iter().flat_map(|folder| fs::read_dir(folder).into_iter().flatten().flatten());
    let mut names: BTreeSet<String> = files.filter_map(|file| file.file_name().into_string().ok()).collect();
    // The instances of a template have no files.
    names.extend(systemctl::list_loaded("*etcd*").await);
    names.retain(|name| name.contains("etcd"));
    let groups = list_etcds().flat_map(list_control_groups);
    names.extend(groups.filter_map(|group| group.rsplit('/').next().map(str::to_owned)).chain(known.iter().cloned()));

    let mut starters: Vec<Starter> = Vec::new();
    for name in names.iter().filter(|name| is_service_name(name)) {
        let starter = match UnitReading::take(name).await {
            Ok(reading) => reading.into_starter(&folders),
            Err(problem) => {
                name.contains("etcd").then(|| Starter::unread(name.clone(), PathBuf::new(), Unread::of_etcd(problem)))
            }
        };
        // An alias leads to the same unit.
        starters.extend(starter.filter(|new| starters.iter().all(|other| other.label != new.label)));
    }
    starters
}

/// Returns the options of the unit's next start. Returns `None` if they cannot be read.
pub(crate) async fn read_next_options(name: &str) -> Option<Described> {
    let reading = UnitReading::take_as_written(name).await.ok()?;
    reading.next?.ok().map(|(_, described)| described)
}

/// Any user can name a control group, and the name becomes an argument of systemctl.
fn is_service_name(name: &str) -> bool {
    let is_plain = name.chars().all(|sign| sign.is_ascii_alphanumeric() || ":-_.\\@".contains(sign));
    is_plain && name.ends_with(".service") && !name.ends_with("@.service") && !name.starts_with('-')
}

impl UnitReading {
    pub(super) async fn take(name: &str) -> Result<Self, Problem> {
        let properties = systemctl::read_properties(name, PROPERTIES).await?;
        let (main, group) = (properties.to_unit().main_pid, properties.get("ControlGroup"));
        // An etcd that somebody has started from cron or over ssh is in their control groups, and they are not its units.
        let is_its = |pid: &u32| {
            Some(*pid) == main || (name.contains("etcd") && list_control_groups(*pid).iter().any(|its| its == group))
        };
        let describe = |pid| fs::read_link(locate_process(pid).join("exe")).ok().zip(describe_process(pid));
        let running = list_etcds().filter(is_its).find_map(describe);
        Ok(Self { next: read_next_start(&properties), running, properties })
    }

    /// Lets systemd load the present files first, as a start would. From systemd 255, `NeedDaemonReload` is also set if
    /// only another unit was enabled (systemd#29347).
    pub(super) async fn take_as_written(name: &str) -> Result<Self, Problem> {
        let reading = Self::take(name).await?;
        if reading.properties.get("NeedDaemonReload") != "yes" {
            return Ok(reading);
        }
        systemctl::reload().await?;
        Self::take(name).await
    }

    /// Whether each start forces a new cluster. Of a script, only its variables and the etcd that it has started tell.
    pub(crate) fn is_forced(&self) -> bool {
        if let Some(Ok((_, next))) = &self.next {
            return next.is_forced;
        }
        self.running.as_ref().is_some_and(|(_, running)| running.is_forced)
            || read_environment(&self.properties).0.get("ETCD_FORCE_NEW_CLUSTER").is_some_and(|value| is_on(value))
    }

    pub(super) fn joins_existing(&self) -> bool {
        matches!(&self.next, Some(Ok((_, next))) if next.spec.existing)
    }

    fn into_starter(self, folders: &[PathBuf]) -> Option<Starter> {
        let (name, state) = (self.properties.get("Id").to_owned(), self.properties.to_unit());
        let (path, is_running) = (PathBuf::from(&state.file), self.running.is_some());
        let read = match (self.next, self.running) {
            (Some(Ok((etcd, next))), Some((_, running))) => Ok((etcd, next.overlay(running))),
            (_, Some((etcd, mut running))) => {
                running.spec.existing = false;
                Ok((etcd, running))
            }
            (Some(Err(unread)), None) if !unread.is_etcd && !name.contains("etcd") => return None,
            (next, None) => next?,
        };
        let is_outside =
            |file: &PathBuf| !folders.iter().any(|folder| folder.canonicalize().ok().as_deref() == file.parent());
        let member = read.map(|(etcd, described)| {
            let config = ForeignUnitConfig {
                unit: name.clone(),
                folders: folders.to_vec(),
                etcd,
                linked_file: path.canonicalize().ok().filter(|file| !state.is_masked && is_outside(file)),
                was_disabled: state.is_disabled,
                member: described.member.clone(),
            };
            (Launch::Unit(config), described)
        });
        let mut files = folders.iter().filter_map(|folder| folder.join(&name).canonicalize().ok());
        let hides_file = files.next().is_some_and(|first| files.any(|other| other != first));
        Some(Starter { label: name, path, member, is_running, is_off: state.is_disabled && state.is_stopped(), hides_file })
    }
}

fn read_next_start(unit: &Properties) -> Option<Result<(PathBuf, Described), Unread>> {
    let line = unit.list("ExecStart").last()?.strip_prefix("{ path=")?;
    let (program, line) = line.split_once(" ; argv[]=")?;
    let line = line.rsplit_once(" ; ignore_errors=").map_or(line, |(line, _)| line);
    let line = line.strip_prefix(program).or_else(|| Some(line.split_once(' ')?.1)).unwrap_or_default();

    let (mut variables, problem) = read_environment(unit);
    let words = [vec![program.to_owned()], split_arguments(line, &variables)].concat();
    let is_job = unit.get("Type") == "oneshot" && unit.get("RemainAfterExit") != "yes";
    let (etcd, arguments) = match read_command(&words, &mut variables) {
        Command::Etcd(etcd, arguments) => (etcd, arguments),
        Command::Other(program) if !may_start_etcd(&program, line) => return None,
        Command::Script | Command::Other(_) => return (!is_job).then(|| Err(Unread::of_script(&words[0]))),
    };
    let folder = Path::new("/").join(unit.get("WorkingDirectory").trim_start_matches(['!', '-']));
    let locate = |path: &Path| match ["RootDirectory", "RootImage", "BindPaths"].iter().find(|it| !unit.get(it).is_empty()) {
        Some(key) => Err(format!("with {key}=, runner cannot tell where {} is", path.display()).into()),
        None if path.is_relative() && folder.ends_with("~") => Err("its paths begin in a user's home directory".into()),
        None => Ok(folder.join(path)),
    };
    let described = problem.map_or_else(|| read_start(&arguments, &variables, &locate), Err);
    Some(described.map(|described| (etcd, described)).map_err(Unread::of_etcd))
}

/// Whether this is a script, a container engine, an etcd with its version in its name, or a program such as `nice` that is given etcd.
fn may_start_etcd(program: &Path, arguments: &str) -> bool {
    let mut magic = [0; 2];
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    name.strip_prefix("etcd").is_some_and(|rest| rest.trim_start_matches(['-', 'v']).starts_with('3'))
        || arguments.split(' ').any(|word| word == "etcd" || (word.ends_with("/etcd") && Path::new(word).is_file()))
        || ["docker", "podman", "nerdctl", "ctr"].iter().any(|engine| program.ends_with(engine))
        || (program.is_file()
            && fs::File::open(program).and_then(|mut file| file.read_exact(&mut magic)).is_ok()
            && magic == *b"#!")
}

/// The files override `Environment=`. Also returns why one of them cannot be read.
fn read_environment(unit: &Properties) -> (Variables, Option<Problem>) {
    let mut variables = Variables::new();
    // systemd has made this folder if the unit has ever run.
    let state = Path::new("/var/lib").join(unit.get("StateDirectory"));
    if !unit.get("StateDirectory").is_empty() && state.is_dir() {
        variables.insert("STATE_DIRECTORY".to_owned(), state.display().to_string());
    }
    let words = shell_words::split(unit.get("Environment"));
    let mut problem = words.is_err().then(|| Problem::new("its Environment= cannot be read"));
    let pairs = words.iter().flatten().filter_map(|word| word.split_once('='));
    variables.extend(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    // Old versions of systemd print the singular.
    for entry in unit.list("EnvironmentFiles").chain(unit.list("EnvironmentFile")) {
        match environment_file::read_entry(entry) {
            Ok(more) => variables.extend(more),
            Err(error) => problem = Some(error),
        }
    }
    variables.retain(|name, _| !unit.get("UnsetEnvironment").split(' ').any(|unset| unset == name));
    (variables, problem)
}

/// systemd prints the arguments without their quotes. etcd takes only flags, so a word that is neither a flag nor a flag's value is the
/// rest of the value before it. A word `$NAME` becomes any number of arguments.
fn split_arguments(line: &str, variables: &Variables) -> Vec<String> {
    let mut arguments: Vec<String> = Vec::new();
    for word in line.split(' ').filter(|word| !word.is_empty()) {
        let is_value = arguments.last().is_some_and(|last| takes_value(last));
        if let Some(name) = word.strip_prefix('$').filter(|name| is_name(name)) {
            match variables.get(name).map(|value| shell_words::split(value)) {
                Some(Ok(words)) => arguments.extend(words),
                None if !is_value => {}
                Some(Err(_)) | None => arguments.push(UNKNOWN.to_owned()),
            }
            continue;
        }
        let word = substitute(word, ["${", "}"], variables);
        let is_rest = !is_value && !word.starts_with(['-', '\0']) && arguments.iter().any(|it| it.starts_with('-'));
        match arguments.last_mut().filter(|_| is_rest) {
            Some(last) if !word.is_empty() => last.extend([" ", &word]),
            Some(_) => {}
            None => arguments.push(word),
        }
    }
    arguments
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(command: &str, more: &str) -> Option<Result<Described, Unread>> {
        let program = command.split(' ').next().unwrap();
        let text = format!("ExecStart={{ path={program} ; argv[]={command} ; ignore_errors=no ; pid=0 }}\n{more}");
        read_next_start(&Properties::new(text)).map(|read| read.map(|(_, described)| described))
    }

    #[test]
    fn arguments_get_their_quotes_back() {
        let variables = r#"Environment="MORE=--wal-dir /wal" "NAME=a b"
WorkingDirectory=!/srv"#;
        let found = read("/bin/etcd $UNSET $MORE --data-dir my data --name=${NAME}", variables).unwrap().unwrap();
        assert_eq!((found.spec.name.as_str(), found.member.wal_dir()), ("a b", Some("/wal".into())));
        assert_eq!(found.member.data_dir, Path::new("/srv/my data"));
    }

    #[test]
    fn what_is_not_understood_is_no_default() {
        for (command, more) in [
            ("/bin/etcd --data-dir=${STATE_DIRECTORY}", "StateDirectory=no/such/folder"),
            ("/bin/etcd --data-dir $DATA", ""),
            ("/bin/etcd", "EnvironmentFiles=/no/such/file (ignore_errors=no)"),
            ("/bin/etcd", "RootDirectory=/jail"),
        ] {
            assert!(read(command, more).unwrap().is_err_and(|unread| unread.is_etcd), "{command} {more}");
        }
        assert!(read("/bin/etcd", "EnvironmentFiles=/no/such/*.env (ignore_errors=yes)").unwrap().is_ok());
        for command in ["/bin/sh /opt/etcd.sh", "/no/ionice -c 2 etcd --name=a", "/no/etcd-3.5.16"] {
            assert!(read(command, "").unwrap().is_err_and(|unread| !unread.is_etcd), "{command}");
        }
    }

    #[test]
    fn other_units_are_no_members() {
        assert!(read("/bin/sh /opt/backup.sh", "Type=oneshot").is_none());
        assert!(read("/no/etcdctl snapshot save x", "").is_none() && read("/no/etcd grpc-proxy start", "").is_none());
        assert!(is_service_name("etcd@main.service") && !is_service_name("--host=a.service"));
    }
}
