//! The real systemd as `systemd --user`, in a mount namespace and a control group of its own. It cannot apply `User=`.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use process_wrap::std::{ChildWrapper, CommandWrap, ProcessSession};

/// Starts systemd, and ends its whole control group when the standard input is closed, so at the latest with the test. The folder comes as a
/// variable: among the arguments, it would make the scratch's watchdog kill this script first.
const BOOT: &str = r#"
. "$BASE/bin/variables"
[ -x /lib/systemd/systemd ] && mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system || exit
mount -t tmpfs tmpfs /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup || exit
group=$(mktemp -d "/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/runner-test-XXXXXX") || exit
sh -c 'echo $$ > "$1/cgroup.procs" && exec /lib/systemd/systemd --user --log-target=console' sh "$group" >&2 < /dev/null &
while kill -0 $!; do
  if systemctl --user start default.target 2> /dev/null; then echo ready; read -r _; break; fi
  sleep 0.05
done
for _ in $(seq 100); do
  find "$group" -name cgroup.procs -exec cat {} + | xargs -r kill -9
  find "$group" -depth -type d -exec rmdir {} + && break
  sleep 0.1
done
"#;

const SYSTEMCTL: &str = r#"#!/bin/sh
folder=$(dirname "$(readlink -f "$0")")
echo "$*" >> "$folder/../calls"
. "$folder/variables"
exec /bin/systemctl --user "$@"
"#;

pub(super) struct UserManager(Box<dyn ChildWrapper>);

/// Returns the only folder in which it looks for units. `systemctl enable` puts its links there, too.
pub(super) fn locate_units(folder: &Path) -> PathBuf {
    folder.join("config/systemd/user")
}

impl UserManager {
    /// Replaces the stand-in's `systemctl` in `folder`, unless systemd cannot run here.
    pub(super) fn start(folder: &Path) -> Option<Self> {
        let (base, units) = (folder.display(), locate_units(folder));
        let write = |path: PathBuf, text: &str| {
            fs::create_dir_all(path.parent().expect("it is in a folder"))
                .and_then(|()| fs::write(path, text))
                .expect("our own folder");
        };
        for target in ["default", "basic", "shutdown"] {
            write(units.join(format!("{target}.target")), "[Unit]\n");
        }
        // There is no journal, so the units log where the stand-in's `journalctl` reads.
        write(units.join("service.d/log.conf"), &format!("[Service]\nStandardOutput=append:{base}/state/%n.log\n"));
        let variables = format!(
            "HOME={base} XDG_RUNTIME_DIR={base}/state XDG_CONFIG_HOME={base}/config SYSTEMD_UNIT_PATH={}",
            units.display()
        );
        write(folder.join("bin/variables"), &format!("export {variables}\n"));

        let mut command = Command::new("unshare");
        command
            .args(["--mount", "sh", "-c", BOOT])
            .env_clear()
            .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .env("BASE", folder);
        let log = File::create(folder.join("state/manager.own")).expect("our own folder");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log).current_dir("/");
        let mut manager = Self(CommandWrap::from(command).wrap(ProcessSession).spawn().ok()?);
        let mut line = String::new();
        BufReader::new(manager.0.stdout().take()?).read_line(&mut line).ok()?;
        (line == "ready\n").then(|| write(folder.join("bin/systemctl"), SYSTEMCTL)).map(|()| manager)
    }
}

impl Drop for UserManager {
    fn drop(&mut self) {
        drop(self.0.stdin().take());
        let _ = self.0.wait();
    }
}
