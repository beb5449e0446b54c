//! A real sshd on a node, with an ordinary user who may use sudo.

use std::net::TcpStream;
use std::path::Path;

use runner_harness::{ControlPlane, RealNode, SOON, Spawned, eventually, target_dir};

pub(super) const USER: &str = "operator-of-the-test";
pub(super) const SUDO: &str = "/opt/sudo";

/// As on RHEL, sudo's `secure_path` lacks the directory with kubeadm. A node has its own `/etc`, `/opt` and `/usr/libexec`.
const SET_UP: &str = r#"
set -e
unpacked=$1 kubernetes=$2 key=$3 user=$4
mkdir -p /run/sshd /run/root /run/home /etc/sshd-of-the-test
sed -i 's|^\(root:[^:]*:0:0:[^:]*\):[^:]*|\1:/run/root|' /etc/passwd
grep -q '^sshd:' /etc/passwd || echo 'sshd:*:4241:65534::/run/sshd:/usr/sbin/nologin' >> /etc/passwd
echo "$user:*:4242:65534::/run/home:/bin/sh" >> /etc/passwd
chown 4242 /run/home
install -m 644 "$key.pub" /etc/sshd-of-the-test/authorized
ssh-keygen -q -t ed25519 -N '' -f /etc/sshd-of-the-test/key
printf '%s\n' 'HostKey /etc/sshd-of-the-test/key' 'AuthorizedKeysFile /etc/sshd-of-the-test/authorized' 'PermitRootLogin no' \
    'PasswordAuthentication no' 'Subsystem sftp internal-sftp' > /etc/sshd-of-the-test/config

install -m 4755 "$unpacked/usr/bin/sudo" /opt/sudo
cp -a "$unpacked/usr/libexec/sudo" /usr/libexec/
printf '%s\n' 'Defaults env_reset, !fqdn, !pam_acct_mgmt, !pam_session, !pam_setcred' \
    "Defaults secure_path=$(dirname "$(command -v systemctl)"):/sbin:/bin:/usr/sbin:/usr/bin" "$user ALL=(ALL) NOPASSWD: ALL" > /etc/sudoers
chmod 440 /etc/sudoers
mount -t tmpfs -o mode=755 tmpfs /usr/local/sbin
for program in kubeadm kubectl kubelet; do ln -s "$kubernetes/$program" /usr/local/sbin/; done
"#;

/// Starts the server, which accepts this private key. The server ends when it is dropped.
pub(super) async fn start(plane: &ControlPlane, node: &RealNode, key: &Path) -> Spawned {
    let unpacked = target_dir().join("tools/node/ssh");
    let paths = [&unpacked, &plane.parts.kubernetes, key].map(|path: &Path| path.to_str().unwrap());
    node.run("sh", &[&["-c", SET_UP, "sh"][..], &paths, &[USER]].concat()).await.expect_code(0);

    let mut command = node.command(unpacked.join("usr/sbin/sshd"), &["-D", "-e", "-f", "/etc/sshd-of-the-test/config"]);
    command.env("LD_LIBRARY_PATH", unpacked.join(format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH)));
    let server = Spawned::start(command);
    let connect = async || TcpStream::connect((node.address(), 22)).map_err(|error| format!("{error}: {}", server.stderr()));
    eventually("sshd", SOON, connect).await;
    server
}
