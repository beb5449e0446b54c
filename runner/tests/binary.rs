//! The built program itself, as far as it needs nothing outside. An integration test of this package is also what has cargo build the
//! program with the features of the tests (`tests/xtask/src/guests/examples.rs`).

use std::process::Command;

#[test]
fn it_says_its_version() {
    let said = Command::new(env!("CARGO_BIN_EXE_runner")).arg("--version").output().expect("it was built for this test");
    assert!(said.status.success());
    let text = String::from_utf8(said.stdout).expect("text");
    let head = Command::new("git").args(["--git-dir=../.git", "rev-parse", "HEAD"]).output();
    let head = head.ok().filter(|head| head.status.success());
    let commit = head.map(|head| format!(" ({})", String::from_utf8_lossy(&head.stdout[..8]))).unwrap_or_default();
    assert_eq!(text.trim(), format!("runner {}{commit}", env!("CARGO_PKG_VERSION")));
}

#[test]
fn the_changelog_and_the_watchers_image_have_this_version() {
    let version = env!("CARGO_PKG_VERSION");
    assert!(include_str!("../CHANGELOG.md").contains(&format!("\n## {version}\n")));
    assert!(include_str!("../manifests/watch.yaml").contains(&format!("/runner:{version}\n")));
}

mod as_kubeadm {
    use std::os::unix::fs::symlink;
    use std::process::Output;

    use super::*;

    const REAL: &str = r#"printf '%s|' "$@"; cat; echo error >&2; exit 7"#;

    /// Makes these scripts in one folder, and calls the link `first/kubeadm` with `first` and `second` on the PATH.
    fn call(scripts: &[(&str, &str)]) -> Output {
        let folder = tempfile::tempdir().unwrap();
        let shell = |script: &str, arguments: &[&str]| {
            Command::new("sh").args(["-c", script]).args(arguments).current_dir(folder.path()).output().unwrap()
        };
        shell("mkdir first second", &[]);
        symlink(env!("CARGO_BIN_EXE_runner"), folder.path().join("first/kubeadm")).unwrap();
        for (name, text) in scripts {
            shell(r#"printf '#!/bin/sh\n%s\n' "$1" >"$0"; chmod +x "$0""#, &[name, text]);
        }
        let line = r#"echo input | PATH=$PWD/first:$PWD/second:/usr/bin:/bin kubeadm token create -o 'a b' --help"#;
        shell(&format!("RUNNER_PROFILE=/nowhere; export RUNNER_PROFILE; {line}"), &[])
    }

    #[test]
    fn other_calls_keep_their_arguments_streams_and_status() {
        let back = format!(r#"exec '{}' kubeadm "$@""#, env!("CARGO_BIN_EXE_runner"));
        for scripts in [
            vec![("second/kubeadm", REAL)],
            vec![("first/kubeadm.real", REAL), ("second/kubeadm", "exit 1")],
            vec![("first/kubeadm.real", &back), ("second/kubeadm", REAL)],
        ] {
            let ended = call(&scripts);
            let texts = [ended.stdout, ended.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
            assert_eq!(texts, ["token|create|-o|a b|--help|input\n", "error\n"], "{scripts:?}");
            assert_eq!(ended.status.code(), Some(7));
        }
    }

    #[test]
    fn it_never_takes_itself_for_kubeadm() {
        let mut command = Command::new(env!("CARGO_BIN_EXE_runner"));
        let ended =
            command.args(["kubeadm", "version"]).env("RUNNER_KUBEADM", env!("CARGO_BIN_EXE_runner")).output().unwrap();
        assert_eq!(ended.status.code(), Some(2));
        assert!(String::from_utf8_lossy(&ended.stderr).contains("leads back to runner"), "{ended:?}");
    }
}
