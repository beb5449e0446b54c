//! Finds the systemd units that start an etcd, and reads what they start it with (systemd.unit(5), systemd.exec(5)).

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use runner_core::Problem;

use super::ForeignUnitConfig;
use super::options::{Described, read_start, read_text};
use crate::data_dir;
use crate::systemd::systemctl;

/// This folder exists only on a machine that was booted with systemd (`sd_booted`).
const RUNTIME_FOLDER: &str = "run/systemd/system";

/// The folders of administrators' and packages' units, in systemd's order.
const USUAL_FOLDERS: [&str; 5] =
    ["etc/systemd/system", RUNTIME_FOLDER, "usr/local/lib/systemd/system", "usr/lib/systemd/system", "lib/systemd/system"];

/// Returns each unit with `etcd` in its name that runs the program `etcd`. A machine without systemd has none. A unit
/// that is stopped and disabled counts only if it has data: otherwise it is left from an earlier member.
///
/// # Errors
///
/// Fails if the files of such a unit cannot be read.
pub async fn find_units() -> Result<Vec<(ForeignUnitConfig, Described)>, Problem> {
    let (folders, names) = list_unit_names().await;
    let mut units = Vec::new();
    for name in &names {
        let Some(found) = read_unit(&folders, name).transpose() else { continue };
        let has_data = found.as_ref().is_ok_and(|(unit, _)| data_dir::is_empty(&unit.member.directories()) != Ok(true));
        if has_data || !systemctl::show(name).await.is_ok_and(|unit| unit.is_disabled && unit.is_stopped()) {
            units.push(found?);
        }
    }
    Ok(units)
}

/// Returns systemd's folders, and the services with `etcd` in their names.
pub(super) async fn list_unit_names() -> (Vec<PathBuf>, BTreeSet<String>) {
    let folders = choose_folders(systemctl::list_unit_folders().await, Path::new("/"));
    let names = folders.iter().flat_map(|folder| list_names(folder));
    let names = names.filter(|name| name.contains("etcd") && name.ends_with(".service") && !name.contains('@')).collect();
    (folders, names)
}

/// A systemd that does not answer still has its units, so their usual folders below `root` are read then.
fn choose_folders(answer: Result<Vec<PathBuf>, Problem>, root: &Path) -> Vec<PathBuf> {
    answer.unwrap_or_else(|_| match root.join(RUNTIME_FOLDER).is_dir() {
        true => USUAL_FOLDERS.map(|folder| root.join(folder)).to_vec(),
        false => Vec::new(),
    })
}

/// Returns `None` if the unit is gone, masked or another unit's alias, or starts no member.
pub(super) fn read_unit(folders: &[PathBuf], unit: &str) -> Result<Option<(ForeignUnitConfig, Described)>, Problem> {
    let file = folders.iter().map(|folder| folder.join(unit)).find(|file| file.symlink_metadata().is_ok());
    let Some(file) = file.and_then(|file| file.canonicalize().ok()).filter(|file| file.ends_with(unit)) else {
        return Ok(None);
    };
    let mut text = read_text(&file)?;
    for drop_in in list_drop_ins(folders, unit) {
        text.extend(["\n", &read_text(&drop_in)?]);
    }
    let service = Service::parse(&text, unit);
    let unreadable = |problem: Problem| {
        Problem::new(format!("cannot tell what {unit} starts: {}", problem.message))
            .hint("mend its files; or, if nobody needs that unit, stop and disable it")
    };

    let command = shell_words::split(service.last("ExecStart").unwrap_or_default()).unwrap_or_default();
    let Some((program, words)) = command.split_first() else { return Ok(None) };
    let etcd = PathBuf::from(program.trim_start_matches(['-', '+', '!', ':']));
    if !etcd.ends_with("etcd") {
        return Ok(None);
    }
    let env = service.read_environment().map_err(unreadable)?;
    let arguments: Vec<String> = words.iter().flat_map(|word| expand(word, &env)).collect();
    // A gateway or a proxy.
    if arguments.first().is_some_and(|word| !word.starts_with('-')) {
        return Ok(None);
    }

    let folder = service.last("WorkingDirectory").unwrap_or("/").trim_start_matches('-');
    let described = read_start(&arguments, &env, Path::new(folder)).map_err(unreadable)?;
    let config =
        ForeignUnitConfig { unit: unit.to_owned(), folders: folders.to_vec(), etcd, member: described.member.clone() };
    Ok(Some((config, described)))
}

/// Returns the drop-ins in the order of their names. Of two with one name, that in the earlier folder counts.
fn list_drop_ins(folders: &[PathBuf], unit: &str) -> Vec<PathBuf> {
    let mut files = BTreeMap::new();
    for folder in folders.iter().rev().map(|folder| folder.join(format!("{unit}.d"))) {
        files.extend(
            list_names(&folder).filter(|name| name.ends_with(".conf")).map(|name| (name.clone(), folder.join(name))),
        );
    }
    files.into_values().filter(|file| file.is_file()).collect()
}

fn list_names(folder: &Path) -> impl Iterator<Item = String> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().filter_map(|entry| entry.file_name().into_string().ok())
}

/// The values of each key of a unit, with its specifiers replaced.
struct Service(BTreeMap<String, Vec<String>>);

impl Service {
    fn parse(text: &str, unit: &str) -> Self {
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let name = unit.trim_end_matches(".service");
        let replace = |part: &str| part.replace("%H", &host).replace("%n", unit).replace("%N", name).replace("%p", name);
        let mut values: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (key, value) in list_assignments(text, " ") {
            let list = values.entry(key).or_default();
            match value.is_empty() {
                true => list.clear(),
                false => list.push(value.split("%%").map(replace).collect::<Vec<_>>().join("%")),
            }
        }
        Self(values)
    }

    fn list(&self, key: &str) -> &[String] {
        self.0.get(key).map_or(&[], Vec::as_slice)
    }

    fn last(&self, key: &str) -> Option<&str> {
        self.list(key).last().map(String::as_str)
    }

    /// The files override `Environment=`, wherever that stands.
    fn read_environment(&self) -> Result<BTreeMap<String, String>, Problem> {
        let mut env = BTreeMap::new();
        for line in self.list("Environment") {
            let words = shell_words::split(line).map_err(|error| format!("its Environment has a {error}"))?;
            env.extend(
                words.iter().filter_map(|word| word.split_once('=')).map(|(name, value)| (name.into(), value.into())),
            );
        }
        for file in self.list("EnvironmentFile") {
            let path = Path::new(file.trim_start_matches('-'));
            if file.starts_with('-') && matches!(path.try_exists(), Ok(false)) {
                continue;
            }
            env.extend(list_assignments(&read_text(path)?, "").into_iter().map(|(name, value)| (name, unquote(value))));
        }
        Ok(env)
    }
}

/// Returns the lines `KEY=VALUE` without comments. `joint` stands for a backslash at the end of a line.
fn list_assignments(text: &str, joint: &str) -> Vec<(String, String)> {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim_start().starts_with(['#', ';'])).collect();
    let joined = lines.join("\n").replace("\\\n", joint);
    let pairs = joined.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(key, value)| (key.trim().to_owned(), value.trim().to_owned())).collect()
}

fn unquote(value: String) -> String {
    let words = value.starts_with(['"', '\'']).then(|| shell_words::split(&value).ok()).flatten();
    words.map_or(value, |words| words.join(" "))
}

/// A word `$NAME` becomes any number of arguments, and `${NAME}` is replaced within its word.
fn expand(word: &str, env: &BTreeMap<String, String>) -> Vec<String> {
    let read = |name: &str| env.get(name).map_or("", String::as_str);
    if let Some(name) = word.strip_prefix('$').filter(|name| !name.starts_with(['{', '$'])) {
        return shell_words::split(read(name)).unwrap_or_default();
    }
    let mut parts = word.split("${");
    let first = parts.next().unwrap_or_default().to_owned();
    vec![parts.fold(first, |text, part| match part.split_once('}') {
        Some((name, rest)) => text + read(name) + rest,
        None => text + "${" + part,
    })]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes files in which `@` is their folder, and reads `etcd.service` from `etc` and `lib`.
    fn read(files: &[(&str, &str)]) -> Result<Option<Described>, Problem> {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            match text.strip_prefix("-> ") {
                Some(target) => std::os::unix::fs::symlink(target, path).unwrap(),
                None => fs::write(path, text.replace('@', folder.path().to_str().unwrap())).unwrap(),
            }
        }
        let found = read_unit(&["etc", "lib"].map(|name| folder.path().join(name)), "etcd.service")?;
        Ok(found.map(|(_, described)| described))
    }

    const PACKAGED: (&str, &str) = (
        "lib/etcd.service",
        "[Service]\nEnvironment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/default\n\
         EnvironmentFile=-@/default/%p\n#ExecStart=/bin/sh\nExecStart=/usr/bin/etcd $DAEMON_ARGS\n",
    );

    #[test]
    fn a_packages_unit_has_etcds_defaults() {
        let found = read(&[PACKAGED]).unwrap().unwrap();
        assert_eq!(found.spec.name, rustix::system::uname().nodename().to_str().unwrap());
        assert_eq!(found.spec.client_urls, ["http://localhost:2379"]);
        assert_eq!((found.member.data_dir, found.is_forced), ("/var/lib/etcd/default".into(), false));
    }

    #[test]
    fn files_and_drop_ins_override_the_unit() {
        let variables =
            ("default/etcd", "# ETCD_NAME=old\nETCD_NAME=\"a b\"\r\nDAEMON_ARGS=--wal-dir /wal \\\n --force-new-cluster\n");
        let found = read(&[PACKAGED, variables]).unwrap().unwrap();
        assert_eq!((found.spec.name.as_str(), found.member.wal_dir(), found.is_forced), ("a b", Some("/wal".into()), true));

        let hidden = ("lib/etcd.service.d/9.conf", "[Service]\nWorkingDirectory=/lib");
        let drop_in =
            "[Service]\nWorkingDirectory=/srv\nExecStart=\nExecStart=-/opt/etcd \\\n# why\n  --data-dir \"${ETCD_NAME}%%p\"";
        let found = read(&[PACKAGED, variables, hidden, ("etc/etcd.service.d/9.conf", drop_in)]).unwrap().unwrap();
        assert_eq!(found.member.data_dir, Path::new("/srv/a b%p"));
    }

    #[test]
    fn a_configuration_file_alone_counts() {
        let variables = ("default/etcd", "ETCD_CONFIG_FILE=@/etcd.yml");
        let file = "name: n1\ndata-dir: /data\nwal-dir:\nforce-new-cluster: false\n\
             client-transport-security: {cert-file: /s.crt, key-file: /s.key, trusted-ca-file: /ca.crt}\n\
             peer-transport-security: {cert-file: /p.crt, key-file: /p.key}\n";
        let found = read(&[PACKAGED, variables, ("etcd.yml", file)]).unwrap().unwrap();
        assert_eq!((found.spec.name.as_str(), found.member.wal_dir(), found.is_forced), ("n1", None, false));
        let tls = found.member.tls.unwrap();
        assert_eq!([tls.ca, tls.server_cert, tls.peer_key], ["/ca.crt", "/s.crt", "/p.key"].map(PathBuf::from));

        assert!(read(&[PACKAGED, variables]).unwrap_err().message.contains("etcd.yml"));
    }

    #[test]
    fn units_are_found_while_systemd_does_not_answer() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("etc/systemd/system")).unwrap();
        fs::write(root.path().join("etc/systemd/system/etcd.service"), "ExecStart=/usr/bin/etcd").unwrap();
        let is_found = |answer| read_unit(&choose_folders(answer, root.path()), "etcd.service").unwrap().is_some();

        assert!(!is_found(Err(Problem::new("not booted with systemd"))));
        fs::create_dir_all(root.path().join("run/systemd/system")).unwrap();
        assert!(is_found(Err(Problem::new("no answer"))));
        assert!(!is_found(Ok(vec![root.path().join("elsewhere")])));
    }

    #[test]
    fn other_units_are_no_members() {
        for text in
            ["-> /dev/null", "ExecStart=/usr/bin/etcdctl snapshot save x", "ExecStart=/usr/bin/etcd grpc-proxy start"]
        {
            assert!(read(&[PACKAGED, ("etc/etcd.service", text)]).unwrap().is_none(), "{text}");
        }
    }
}
