//! A stand-in systemd: a `systemctl` and a `journalctl` that know one unit, for a test's own `PATH`.
//!
//! It has as much of the real programs as a launcher needs, and enforces no hardening. `cargo xtask machine` checks that
//! systemd 252 does these things, too:
//!
//! - A unit's file is read when it is first needed, and again only at a reload. `enable` and `disable` reload, unless
//!   they have `--no-reload`. Reading a unit that only its owner can read logs a warning.
//! - A `Type=notify` unit is activating until etcd is ready, and the system is `starting` meanwhile.
//! - `ExecStopPost=` runs after each exit, and can read what that start has logged.
//! - An unknown `User=`, also in a drop-in, fails the start with status 217, and only systemd's own lines say why.
//!
//! As in systemd, a failed unit is started again, a queued start leaves the unit inactive, `NRestarts` stays after a
//! recovery, and a start fails while a directory in `ReadWritePaths` is missing.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use self::real::UserManager;

mod real;

/// `$0` is in the folder `bin`; beside it are `units` (the unit folder), `loaded` (what `daemon-reload` has read) and
/// `state`.
const SYSTEMCTL: &str = r#"#!/bin/bash
base=$(readlink -f "$0"); base=${base%/*/*}
units=$base/units; loaded=$base/loaded; state=$base/state
echo "$*" >> "$base/calls"
verb=$1; shift
[ -e "$base/broken" ] && { echo "Failed to connect to bus: No such file or directory" >&2; exit 1; }
unit=
for word in "$@"; do case $word in -*) ;; *) unit=$word;; esac; done
# runner calls `show` many times a second, so it starts as few processes as it can.
fetch() { read -r "$1" 2>/dev/null < "$state/$unit.$1" || printf -v "$1" %s "$2"; }
get() { fetch "$@"; echo "${!1}"; }
put() { local new=$state/.$BASHPID; echo "$2" > "$new"; mv "$new" "$state/$unit.$1"; }
need() { [ -e "$loaded/$unit" ] || { echo "Failed to $verb $unit: Unit $unit not found." >&2; exit 5; }; }
setting() { sed -n "s/^$1=//p" "$loaded/$unit"; }
own() { echo "$unit: $1" >> "$state/$unit.own"; }
load() {
  local unit=$1 new=$state/.$BASHPID
  [ -f "$units/$unit" ] || return 0
  [ -n "$(find "$units/$unit" -perm -044)" ] || own "Configuration file $units/$unit is marked world-inaccessible."
  cat "$units/$unit" "$units/$unit.d"/*.conf > "$new" 2>/dev/null; mv "$new" "$loaded/$unit"
}
reload() {
  echo reloading >> "$base/calls"
  for file in "$loaded"/*; do [ -f "$units/${file##*/}" ] || rm -f "$file"; done
  for file in "$units"/*.service "$units"/*.mount; do load "${file##*/}"; done
}
is_unready() {
  fetch sub dead; [ "$sub" = running ] && grep -qsx Type=notify "$loaded/$unit" &&
    ! tail -c "+$(get offset 1)" "$state/$unit.log" | grep -q 'ready to serve client requests'
}
[ -z "$unit" ] || [ -e "$loaded/$unit" ] || load "$unit"
# Never of nothing, or of 0: that would be the whole process group, the tests with it.
end() { [ "${2:-0}" -gt 1 ] && kill "$1" "$2" 2>/dev/null; }
running() { end -0 "$(get pid)"; }
serve() {
  while [ -e "$base/held" ] && [ ! -e "$state/$unit.stopping" ]; do sleep 0.05; done
  while [ ! -e "$state/$unit.stopping" ]; do
    put active activating; put sub start; put job ""; put exit "0 0"
    put offset $(($(stat -c %s "$state/$unit.log" 2>/dev/null || echo 0) + 1))
    (
      user=$(setting User)
      [ -z "$user" ] || id "$user" > /dev/null 2>&1 || {
        own "Failed to determine user credentials: No such process"
        own "Failed at step USER spawning $(setting ExecStart | cut -d' ' -f1): No such process"
        exit 217
      }
      for path in $(setting ReadWritePaths); do [ -e "$path" ] || exit 226; done
      while IFS= read -r line; do
        case $line in ''|'#'*) continue;; esac
        value=${line#*=}; value=${value#\"}; value=${value%\"}; value=${value//\\\"/\"}; value=${value//\\\\/\\}
        export "${line%%=*}=$value"
      done < <(setting Environment; file=$(setting EnvironmentFile); file=${file#-}; cat "${file//%p/${unit%.service}}")
      set --
      for word in $(setting ExecStart | tail -n 1); do
        case $word in \$[A-Z]*) name=${word#?}; set -- "$@" ${!name};; *) set -- "$@" "$word";; esac
      done
      # The scratch's watchdog finds a process by its arguments.
      case "$*" in *--data-dir*) exec "$@";; *) exec -a "$base/${1##*/}" "$@";; esac
    ) >> "$state/$unit.log" 2>&1 < /dev/null &
    main=$!
    put main $main; put active active; put sub running
    wait $main; code=$?; put main 0
    if [ $code -gt 128 ] && [ $code -lt 200 ]; then put exit "2 $((code - 128))"; else put exit "1 $code"; fi
    after=$(setting ExecStopPost | sed 's/^[-+]*//; s/\$\$/$/g; s/%%/%/g')
    (export INVOCATION_ID=$unit PATH=$base/bin:$PATH; eval "$after")
    [ -e "$state/$unit.stopping" ] && break
    [ $code = 0 ] && { put active inactive; put sub dead; put pid 0; exit; }
    own "Main process exited, code=exited, status=$code/FAILURE"
    put active activating; put sub auto-restart
    sleep 0.5
    put restarts $(($(get restarts 0) + 1))
  done
  put active inactive; put sub dead; put pid 0
}
case $verb in
  daemon-reload) reload;;
  enable) need; ln -sf "$loaded/$unit" "$state/$unit.enabled"; [ "$1" = --no-reload ] || reload;;
  disable) rm -f "$state/$unit.enabled"; [ "$1" = --no-reload ] || reload; [ "$1" != --now ] || exec "$0" stop "$unit";;
  is-system-running)
    for file in "$state"/*.enabled; do unit=$(basename "$file" .enabled); is_unready && { echo starting; exit; }; done
    echo running;;
  start) need; running && exit 0
    case $unit in *.mount) put active active; put sub mounted; exit;; esac
    rm -f "$state/$unit.stopping"; put restarts 0; put job 1
    serve > /dev/null 2>&1 < /dev/null & put pid $!;;
  stop) need; : > "$state/$unit.stopping"
    while running; do
      main=$(get main); [ "$main" = "${told:-}" ] || end -TERM "$main"; told=$main
      sleep 0.05
    done
    put active inactive; put sub dead; put job "";;
  reset-failed) [ -e "$loaded/$unit" ] || exit 1; rm -f "$state/$unit.restarts";;
  show)
    [ -n "$unit" ] || { echo "UnitPath=$units"; exit; }
    fetch job; fetch active inactive; fetch sub dead; fetch exit "0 0"; fetch restarts 0; fetch main 0
    is_unready && { job=1; active=activating; sub=start; }
    echo "Job=$job"; [ -e "$loaded/$unit" ] && echo LoadState=loaded || echo LoadState=not-found
    echo "ActiveState=$active"; echo "SubState=$sub"; echo "NRestarts=$restarts"
    echo "MainPID=$main"; echo "ExecMainCode=${exit% *}"; echo "ExecMainStatus=${exit#* }"
    [ -L "$state/$unit.enabled" ] && echo UnitFileState=enabled || echo UnitFileState=disabled
    if [ -e "$loaded/$unit" ]; then
      read -r host < /proc/sys/kernel/hostname; start=; environment=; type=; files=
      while IFS= read -r line || [ -n "$line" ]; do
        value=${line#*=}; value=${value//%p/${unit%.service}}; value=${value//%H/$host}
        case $line in
          ExecStart=*) start=${value//\"/};;
          Environment=*) environment+="$value ";;
          Type=*) type=$value;;
          EnvironmentFile=-*) files+="EnvironmentFiles=${value#-} (ignore_errors=yes)"$'\n';;
          EnvironmentFile=*) files+="EnvironmentFiles=$value (ignore_errors=no)"$'\n';;
        esac
      done < "$loaded/$unit"
      echo "ExecStart={ path=${start%% *} ; argv[]=$start ; ignore_errors=no ; pid=0 }"
      echo "Environment=$environment"; echo "Type=$type"; printf %s "$files"
      cat "$units/$unit" "$units/$unit.d"/*.conf 2>/dev/null | cmp -s - "$loaded/$unit" || echo NeedDaemonReload=yes
    fi
    echo "Id=$unit"
    [ -e "$loaded/$unit" ] && echo "FragmentPath=$units/$unit" || echo FragmentPath=;;
  *) echo "Unknown command verb $verb." >&2; exit 1;;
esac
"#;

const JOURNALCTL: &str = r#"#!/bin/bash
base=$(readlink -f "$0"); base=${base%/*/*}
unit=; own=1; lines=1000; since=0; is_last_start=
while [ $# -gt 0 ]; do
  case $1 in
    --sync) exit;; --unit) unit=$2; shift;; --identifier) own=; shift;; --since) since=${2#@}; shift;; -o) shift;; -n) lines=$2; shift;;
    _SYSTEMD_INVOCATION_ID=*) unit=${1#*=}; is_last_start=1;;
  esac
  shift
done
# The lines have no times, so --since leaves out only whole starts.
is_older() { written=$(stat -c %.6Y "$base/state/$unit.$1" 2>/dev/null) && [ "${written/./}" -lt "${since/./}" ]; }
from=1
if [ -n "$is_last_start" ] || is_older offset; then from=$(cat "$base/state/$unit.offset"); fi
{ is_older log || tail -c "+$from" "$base/state/$unit.log" 2>/dev/null; [ -n "$own" ] && cat "$base/state/$unit.own" 2>/dev/null; } | tail -n "$lines"
"#;

/// The programs and folders of a stand-in systemd.
pub struct Systemd {
    /// The folder for units: `--unit-dir`.
    pub units: PathBuf,
    base: PathBuf,
    real: Option<UserManager>,
}

impl Systemd {
    /// Creates the folders and programs under `folder`. That must be in a scratch, so that the started processes end
    /// with it.
    pub fn under(folder: &Path) -> Self {
        let systemd = Self { units: folder.join("units"), base: folder.to_owned(), real: None };
        for name in ["bin", "units", "loaded", "state"] {
            fs::create_dir_all(folder.join(name)).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
        }
        for (name, script) in [("systemctl", SYSTEMCTL), ("journalctl", JOURNALCTL)] {
            let path = folder.join("bin").join(name);
            fs::write(&path, script).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("our own file");
        }
        systemd
    }

    /// Starts the real systemd under `folder`. Returns the stand-in where this user has no control groups, or there is no systemd.
    pub fn real_under(folder: &Path) -> Self {
        let mut systemd = Self::under(folder);
        systemd.real = UserManager::start(folder);
        if systemd.is_real() {
            systemd.units = real::locate_units(folder);
        }
        systemd
    }

    /// Whether this is the real systemd.
    pub fn is_real(&self) -> bool {
        self.real.is_some()
    }

    /// Makes the command find these programs before any real ones.
    pub fn serve(&self, command: &mut Command) {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let all = std::iter::once(self.base.join("bin")).chain(std::env::split_paths(&path));
        command.env("PATH", std::env::join_paths(all).expect("no colon in a scratch's path"));
    }

    /// Makes every call fail from now on, as on a machine without systemd.
    pub fn break_down(&self) {
        fs::write(self.base.join("broken"), "").expect("our own folder");
    }

    /// Runs `systemctl` as an operator would, and returns its output.
    pub fn systemctl(&self, arguments: &[&str]) -> String {
        let output = Command::new("bash").arg(self.base.join("bin/systemctl")).args(arguments).output().expect("bash runs");
        assert!(output.status.success(), "systemctl {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Keeps starts in the queue, as a slow unit in `After=` does.
    pub fn hold_starts(&self) {
        fs::write(self.base.join("held"), "").expect("our own folder");
    }

    /// Ends [`Systemd::hold_starts`].
    pub fn release_starts(&self) {
        fs::remove_file(self.base.join("held")).expect("starts are held");
    }

    /// The arguments of each call of `systemctl` so far, and `reloading` for each reload.
    pub fn calls(&self) -> Vec<String> {
        fs::read_to_string(self.base.join("calls")).unwrap_or_default().lines().map(str::to_owned).collect()
    }

    /// What the stand-in itself has logged about a unit.
    pub fn own_log(&self, unit: &str) -> String {
        fs::read_to_string(self.base.join(format!("state/{unit}.own"))).unwrap_or_default()
    }

    /// The units that are enabled.
    pub fn enabled(&self) -> Vec<String> {
        let (folder, suffix) = match self.is_real() {
            true => (self.units.join("default.target.wants"), ""),
            false => (self.base.join("state"), ".enabled"),
        };
        let names =
            fs::read_dir(folder).into_iter().flatten().flatten().map(|e| e.file_name().to_string_lossy().into_owned());
        names.filter_map(|name| name.strip_suffix(suffix).map(str::to_owned)).collect()
    }

    /// The files in the unit folder, including hidden ones.
    pub fn files(&self) -> Vec<String> {
        let entries = fs::read_dir(&self.units).expect("our own folder").flatten();
        let mut names: Vec<_> = entries.map(|e| e.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }
}
