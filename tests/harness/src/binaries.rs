//! Finds the real programs: etcd in several versions, the built runner, the built guests.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::tier::{is_ready, require_part};

const SETUP: &str = "run `cargo xtask setup`";

/// The minor versions that the set-up obtains, oldest first.
const MINORS: [&str; 4] = ["3.4", "3.5", "3.6", "3.7"];

/// A real etcd.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EtcdBinary {
    /// Its version as `etcd --version` prints it: `3.6.16`.
    pub version: String,
    /// The program.
    pub path: PathBuf,
}

impl EtcdBinary {
    /// The major, minor and patch number, for comparisons.
    pub fn number(&self) -> (u32, u32, u32) {
        let mut parts = self.version.split(['.', '-', '+']).map(|p| p.parse().unwrap_or(0));
        (parts.next().unwrap_or(0), parts.next().unwrap_or(0), parts.next().unwrap_or(0))
    }

    /// The major and minor number as text: `3.6`.
    pub fn minor(&self) -> String {
        let (major, minor, _) = self.number();
        format!("{major}.{minor}")
    }
}

/// Cargo's target directory of this workspace, the one that this test program was built into.
pub fn target_dir() -> PathBuf {
    if let Some(dir) = env::var_os("CARGO_TARGET_DIR") {
        return PathBuf::from(dir);
    }
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target").canonicalize().expect("the workspace has a target directory")
}

/// Returns a guest's component with another digest. A reference plugin then counts as a team's own, which a node must compile.
pub fn read_own_build(name: &str) -> Vec<u8> {
    let empty_custom_section = vec![0, 1, 0];
    [std::fs::read(guest(name)).unwrap(), empty_custom_section].concat()
}

/// `RUNNER_CACHE_DIR` for the runners that tests start: each guest is compiled once for all of them, most before the
/// first test begins.
pub fn compiled_cache() -> PathBuf {
    target_dir().join("tmp/runner-cache")
}

/// The folder where those runners keep compiled plugins, for tests that load plugins into their own process.
pub fn compiled_plugins() -> Option<PathBuf> {
    Some(compiled_cache().join("plugins"))
}

/// The root folder of the workspace.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("the tests are built in it")
}

/// Every installed etcd, oldest first, one per version: `RUNNER_ETCD` and `<target>/tools/etcd/*/etcd`.
///
/// Panics if there is none or one does not run; the message names the command that installs them.
pub fn etcd_versions() -> Vec<EtcdBinary> {
    MINORS.into_iter().for_each(require_etcd);
    list_installed()
}

fn require_etcd(minor: &str) {
    require_part(&format!("etcd {minor}"));
}

/// Lists what is installed now, and asks for nothing more.
pub(crate) fn list_installed() -> Vec<EtcdBinary> {
    static FOUND: OnceLock<Vec<EtcdBinary>> = OnceLock::new();
    FOUND.get_or_init(find_etcd).clone()
}

/// The newest installed etcd. In the quick tier that is the demo's, which may be of any minor version.
pub fn newest() -> EtcdBinary {
    if !is_ready("the demo's etcd") {
        require_etcd(MINORS[MINORS.len() - 1]);
    }
    list_installed().pop().expect("the list is never empty")
}

/// The newest installed etcdctl. Panics if there is none.
pub fn etcdctl() -> PathBuf {
    require_etcd("3.5");
    let mut beside_etcd = list_installed().into_iter().rev().map(|etcd| etcd.path.with_file_name("etcdctl"));
    beside_etcd.find(|path| path.is_file()).unwrap_or_else(|| panic!("no etcdctl: {SETUP}"))
}

/// The newest installed etcd of this minor version (`3.5`). Panics if there is none; the message names the command that
/// installs it.
pub fn of_minor(minor: &str) -> EtcdBinary {
    require_etcd(minor);
    let found = list_installed().into_iter().rev().find(|e| e.minor() == minor);
    found.unwrap_or_else(|| panic!("no etcd {minor} under {}: {SETUP}", target_dir().join("tools/etcd").display()))
}

/// The newest installed patch of every minor version, oldest first.
pub fn every_minor() -> Vec<EtcdBinary> {
    let mut all = etcd_versions();
    all.reverse();
    all.dedup_by_key(|e| e.minor());
    all.reverse();
    all
}

/// An `etcdutl`, which only Debian's etcd comes with. Panics if there is none.
pub fn find_etcdutl() -> PathBuf {
    require_etcd("3.5");
    let mut tools = list_installed().into_iter().map(|etcd| etcd.path.with_file_name("etcdutl"));
    tools.find(|tool| tool.exists()).unwrap_or_else(|| panic!("there is no etcdutl: {SETUP}"))
}

/// The runner that belongs to this test program, rebuilt first if it is out of date; `RUNNER_BIN` names another one.
///
/// Panics with cargo's output if the build fails.
pub fn runner_bin() -> PathBuf {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    require_part("runner");
    BUILT.get_or_init(find_runner).clone()
}

/// The built component `<target>/guests/<name>.wasm`. Panics if it is missing; the message names the command that
/// builds it.
pub fn guest(name: &str) -> PathBuf {
    find_guest(name).unwrap_or_else(|| panic!("the guest {name} is missing: run `cargo xtask guests`"))
}

/// Returns a guest that the set-up builds only if the machine has the tools for it.
pub fn find_guest(name: &str) -> Option<PathBuf> {
    require_part(&format!("guest {name}"));
    Some(target_dir().join("guests").join(format!("{name}.wasm"))).filter(|path| path.is_file())
}

/// The server that `variable` names, or else the one at `path` in `<target>/tools`. Panics if it is missing; the message
/// names the command that installs it.
pub(crate) fn find_service(variable: &str, path: &str) -> PathBuf {
    require_part("services");
    let program = env::var_os(variable).map_or_else(|| target_dir().join("tools").join(path), PathBuf::from);
    assert!(program.is_file(), "{} is missing: {SETUP}", program.display());
    program
}

fn find_etcd() -> Vec<EtcdBinary> {
    let folder = target_dir().join("tools/etcd");
    // The set-up names each folder after its version. Asking every program would delay the start of every test.
    let describe = |entry: fs::DirEntry| EtcdBinary {
        version: entry.file_name().display().to_string(),
        path: entry.path().join("etcd"),
    };
    let installed = fs::read_dir(&folder).into_iter().flatten().flatten().map(describe);
    let installed = installed.filter(|etcd| etcd.path.is_file() && !etcd.version.starts_with('.'));
    let named = env::var_os("RUNNER_ETCD").map(PathBuf::from).map(ask_version);
    let mut found: Vec<_> = named.into_iter().chain(installed).collect();
    found.sort_by_key(EtcdBinary::number);
    found.dedup_by(|a, b| a.version == b.version);
    assert!(!found.is_empty(), "no etcd under {} and RUNNER_ETCD is not set: {SETUP}", folder.display());
    found
}

fn ask_version(path: PathBuf) -> EtcdBinary {
    let answer = Command::new(&path).arg("--version").output();
    let answer = answer.unwrap_or_else(|e| panic!("{} does not run ({e}): {SETUP}", path.display()));
    let text = String::from_utf8_lossy(&answer.stdout);
    let version = text.lines().find_map(|line| line.strip_prefix("etcd Version: "));
    let version =
        version.unwrap_or_else(|| panic!("{} does not say its version: {SETUP}", path.display())).trim().to_owned();
    EtcdBinary { version, path }
}

/// The cargo that built this test program, to run in the root folder of the workspace.
pub fn cargo() -> Command {
    let mut command = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // cargo sets these variables for a test of its own package. Build scripts that look at them would run again, and
    // cause many rebuilds.
    let told = ["CARGO_MANIFEST_", "CARGO_PKG_", "CARGO_CRATE_", "CARGO_BIN_", "CARGO_PRIMARY_"];
    for (name, _) in env::vars_os().filter(|(name, _)| told.iter().any(|t| name.to_string_lossy().starts_with(t))) {
        command.env_remove(name);
    }
    command.current_dir(repository());
    command
}

fn find_runner() -> PathBuf {
    if let Some(path) = env::var_os("RUNNER_BIN") {
        return PathBuf::from(path);
    }
    // An up-to-date build takes a moment only: every selection of packages chooses the same features
    // (runner/crates/features).
    let mut command = cargo();
    let built = command.args(["build", "--quiet", "--package", "runner"]).output().expect("cargo runs");
    let words = String::from_utf8_lossy(&built.stderr);
    assert!(built.status.success(), "the runner cannot be built; set RUNNER_BIN to use a built one\n{words}");
    target_dir().join("debug/runner")
}
