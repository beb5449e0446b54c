use std::path::Path;

use proptest::prelude::*;
use runner_core::message::testing::Plain as _;

use super::*;
use runner_core::terms::LauncherKind;

/// The beginning of every profile.
const HEAD: &str = "apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n";

/// A profile with almost every key.
const FULL: &str = r#"
apiVersion = "runner.dev/v1alpha1"
name = "acme"
version = "1.2"
root = "/mnt/node"
staleLearner = "Fail"
onApprovalTimeout = "Leave"
adjustable = ["webhook"]

[paths]
pki = "/srv/acme/pki"
data = "/srv/acme/etcd"
state = "/srv/acme/state"
cache = "/srv/acme/cache"
plugins = "/srv/acme/plugins"
manifests = "/srv/acme/manifests"
kubeconfig = "/srv/acme/admin.conf"
etcd = "/opt/acme/etcd"

[ports]
peer = 12380
client = 12379
metrics = 12381

[launcher]
kind = "static-pod"
image = "registry.k8s.io/etcd:3.6.5-0"
unitName = "acme-etcd"
unitDir = "/etc/systemd/system"

[pki]
ca = "etcd/server-ca"
peerCa = "etcd/peer-ca"
server = "etcd/server-client"
peer = "etcd/peer-server-client"
client = "etcd/client"
apiserver = ""

[gate]
maxLag = 20
stability = "1s"
interval = "100ms"

[floors]
maxLag = 50
stability = "500ms"

[timeouts]
approval = "1h"

[names]
namespace = "acme-system"
lease = "acme-join"
progress = "acme-joins"
lock = "/acme.example/join-lock/"

[[plugins]]
source = "embedded:version-window"
settings = { minimum = "3.5.0" }

[[plugins]]
name = "webhook"
source = "plugins/hook.wasm"
digest = "sha256:0000000000000000000000000000000000000000000000000000000000000000"
failurePolicy = "Fail"
grants.http = [{ hosts = ["hooks.acme.example"] }]

[[banned]]
flag = "--insecure"
reason = "acme's clusters speak TLS"
"#;

fn read(text: &str) -> Result<ProfileFile, crate::policy::Diagnostic> {
    ProfileFile::of_bytes(Path::new("profile.toml"), text.as_bytes())
}

/// Returns the message for a profile that continues with this text after the head, with its hints.
fn said(rest: &str) -> String {
    match read(&format!("{HEAD}{rest}")) {
        Ok(_) => "accepted".to_owned(),
        Err(diagnostic) => {
            std::iter::once(diagnostic.to_string()).chain(diagnostic.hints.plain()).collect::<Vec<_>>().join("\n")
        }
    }
}

#[test]
fn everything_can_be_said() {
    let file = read(FULL).unwrap();
    let profile = &file.profile;
    assert_eq!(file.title(), "acme 1.2 (profile.toml)");
    assert_eq!(profile.paths.data, Some(AbsolutePath("/srv/acme/etcd".into())));
    assert_eq!(profile.launcher.kind, Some(LauncherKind::StaticPod));
    assert_eq!(profile.pki.apiserver, Some(PkiName(String::new())));
    assert_eq!(profile.floors.max_lag, Some(50));
    let names: Vec<String> = profile.plugins.iter().map(Profile::plugin_name).collect();
    assert_eq!(names, ["version-window", "webhook"]);
    assert_eq!(profile.plugins[0].settings["minimum"], "3.5.0");
    assert_eq!(profile.banned[0].reason.0, "acme's clusters speak TLS");
    let at = |keys: &[&str]| file.location(keys).map(|location| location.line);
    assert_eq!(
        (at(&["ports", "client"]), at(&["plugins", "1", "digest"]), at(&["ports", "other"])),
        (Some(22), Some(64), None)
    );
}

#[test]
fn a_name_is_enough() {
    let profile = read(HEAD).unwrap().profile;
    assert_eq!(profile.title(), "acme");
    assert_eq!((profile.paths, profile.ports), (Paths::default(), Ports::default()));
}

#[test]
fn mistakes_of_the_text() {
    insta::assert_snapshot!(said("[paths\n"), @r##"profile.toml:3:7: not valid TOML: unclosed table, expected `]`"##);
    insta::assert_snapshot!(said("[paths]\npkidir = \"/p\"\n"), @r"
    profile.toml:4:1: paths.pkidir: unknown key `pkidir`
    did you mean `pki`? expected one of pki, data, state, cache, plugins, manifests, kubeconfig, etcd, policy
    ");
    insta::assert_snapshot!(said("[path]\npki = \"/p\"\n"), @r"
    profile.toml:3:2: path: unknown key `path`
    did you mean `paths`? expected one of apiVersion, name, version, root, paths, ports, launcher, pki, gate, timeouts, staleLearner, silentLearner, seed, onApprovalTimeout, floors, names, plugins, adjustable, banned, certificates, programName, trust, backup, watch
    ");
    insta::assert_snapshot!(said("[ports]\npeer = \"2380\"\n"), @r##"profile.toml:4:8: ports.peer: expected a whole number from 0 to 65535, found string "2380""##);
    insta::assert_snapshot!(said("[ports]\npeer = 70000\n"), @r##"profile.toml:4:8: ports.peer: expected a whole number from 0 to 65535, found `70000`"##);
    insta::assert_snapshot!(said("[launcher]\nkind = \"docker\"\n"), @r##"
    profile.toml:4:8: launcher.kind: unknown value `docker`
    expected one of process, static-pod, systemd, external
    "##);
    insta::assert_snapshot!(said("name = \"twice\"\n"), @r##"profile.toml:3:1: not valid TOML: duplicate key"##);
    insta::assert_snapshot!(said("banned = \"--insecure\"\n"), @r##"profile.toml:3:10: banned: expected a list, found string "--insecure""##);
    let head = read("name = \"acme\"\n").unwrap_err();
    insta::assert_snapshot!(format!("{head}\n{}", head.hints.plain().join("\n")), @r##"
    profile.toml:1:1: `apiVersion` is missing
    a profile begins with `apiVersion = "runner.dev/v1alpha1"` and `name = "…"`
    "##);
    let version = read("apiVersion = \"runner.dev/v2\"\nname = \"acme\"\n").unwrap_err();
    insta::assert_snapshot!(format!("{version}\n{}", version.hints.plain().join("\n")), @r##"
    profile.toml:1:14: apiVersion: unknown value `runner.dev/v2`
    did you mean `runner.dev/v1alpha1`?
    "##);
}

#[test]
fn values_that_cannot_be() {
    insta::assert_snapshot!(said("root = \"mnt\"\n"), @r##"profile.toml:3:8: root: "mnt" must be an absolute path without `..`"##);
    insta::assert_snapshot!(said("[paths]\ndata = \"/var/../etc\"\n"), @r##"profile.toml:4:8: paths.data: "/var/../etc" must be an absolute path without `..`"##);
    insta::assert_snapshot!(said("[paths]\netcd = \"bin/etcd\"\n"), @r##"profile.toml:4:8: paths.etcd: "bin/etcd" is not a program: give its absolute path, or its name on the PATH"##);
    insta::assert_snapshot!(said("[pki]\nserver = \"etcd/server.crt\"\n"), @r##"profile.toml:4:10: pki.server: "etcd/server.crt" has a file extension: write "etcd/server", and runner adds `.crt` and `.key`"##);
    insta::assert_snapshot!(said("[pki]\nserver = \"/etc/server\"\n"), @r##"profile.toml:4:10: pki.server: "/etc/server" is not a path below the pki directory: write it like `etcd/server`, or use `[certificates]`"##);
    insta::assert_snapshot!(said("[pki]\npeer = \"\"\n"), @r##"profile.toml:4:8: pki.peer: a member needs this certificate: its name cannot be empty"##);
    insta::assert_snapshot!(said("[names]\nlease = \"Runner_Join\"\n"), @r##"profile.toml:4:9: names.lease: "Runner_Join" is not a valid Kubernetes name: use lower-case letters, digits and `-`"##);
    insta::assert_snapshot!(said("[names]\nlock = \"lock\"\n"), @r##"profile.toml:4:8: names.lock: "lock" is not a valid lock prefix: write it like `/acme.example/join-lock/`"##);
    insta::assert_snapshot!(said("[launcher]\nunitName = \"etcd.service\"\n"), @r##"profile.toml:4:12: launcher.unitName: "etcd.service" ends in `.service`: write "etcd""##);
    insta::assert_snapshot!(said("[ports]\npeer = 2380\nclient = 2380\n"), @r##"profile.toml:5:10: ports.client: 2380 is already the peer port"##);
    insta::assert_snapshot!(said("[ports]\nclient = 0\n"), @r##"profile.toml:4:10: ports.client: 0 is not a valid port"##);
    insta::assert_snapshot!(said("[gate]\nmaxLag = 100\n[floors]\nmaxLag = 50\n"), @r##"
    profile.toml:4:10: gate.maxLag: 100 is looser than the profile's own floor of 50
    give a number that the floor allows
    "##);
    insta::assert_snapshot!(said("[gate]\nstability = \"100ms\"\n[floors]\nstability = \"500ms\"\n"), @r##"
    profile.toml:4:13: gate.stability: 100ms is looser than the profile's own floor of 500ms
    give a time that the floor allows
    "##);
    insta::assert_snapshot!(said("[timeouts]\nadd = \"0s\"\n"), @r##"profile.toml:4:7: timeouts.add: the timeout must be greater than zero"##);
}

#[test]
fn plugins_and_flags_that_cannot_be() {
    insta::assert_snapshot!(said("[[plugins]]\nsource = \"hook.wasm\"\n"), @r##"
    profile.toml:3:1: plugins[0].digest: the mandatory plugin hook has no digest
    add the digest that `runner plugin inspect` prints: it keeps others from replacing the component
    "##);
    insta::assert_snapshot!(said("[[plugins]]\nsource = \"embedded:a\"\n[[plugins]]\nsource = \"embedded:b\"\nname = \"a\"\n"), @r##"
    profile.toml:7:8: plugins[1].name: a is already the name of plugins[0]
    give each plugin its own name: verdicts and policies refer to plugins by name
    "##);
    insta::assert_snapshot!(said("[[plugins]]\nsource = \"embedded:a\"\nsetings = {}\n"), @r"
    profile.toml:5:1: plugins[0].setings: unknown key `setings`
    did you mean `settings`? expected one of name, source, digest, settings, grants, limits, failurePolicy, mode, order, waivers, operations, notifyOn, metrics
    ");
    insta::assert_snapshot!(said("[[plugins]]\nsource = \"embedded:a\"\n[plugins.limits]\ncpu = \"0s\"\n"), @r##"profile.toml:5:1: plugins[0].limits: the plugin cannot run with a limit of zero"##);
    insta::assert_snapshot!(said("adjustable = [\"b\"]\n[[plugins]]\nsource = \"embedded:a\"\n"), @r##"
    profile.toml:3:15: adjustable[0]: the profile has no mandatory plugin b to adjust
    expected one of a
    "##);
    insta::assert_snapshot!(said("[[banned]]\nflag = \"insecure\"\nreason = \"r\"\n"), @r##"profile.toml:4:8: banned[0].flag: "insecure" is not a flag: write its long name, as `--insecure`"##);
    insta::assert_snapshot!(said("[[banned]]\nflag = \"--insecure\"\nreason = \" \"\n"), @r##"profile.toml:5:10: banned[0].reason: the reason is empty: runner shows it to operators, so say why"##);
    insta::assert_snapshot!(said("[[banned]]\nflag = \"--a-b\"\nreason = \"r\"\n[[banned]]\nflag = \"--a-b\"\nreason = \"r\"\n"), @r##"
    profile.toml:7:8: banned[1].flag: --a-b is already banned by banned[0]
    keep one entry, with one reason, for each flag
    "##);
}

#[test]
fn what_is_no_text_is_said_with_its_place() {
    let read = |bytes: &[u8]| ProfileFile::of_bytes(Path::new("p"), bytes).unwrap_err().to_string();
    insta::assert_snapshot!(read(b"name = \"\xff\""), @r##"p:1:9: is not valid UTF-8"##);
    assert!(read(&vec![b'#'; 2 << 20]).contains("larger than 1 MiB"));
}

fn is_answered(text: &[u8]) {
    if let Err(diagnostic) = ProfileFile::of_bytes(Path::new("profile.toml"), text) {
        let said = diagnostic.to_string();
        assert!(said.starts_with("profile.toml") && !said.contains('\n'), "{said}");
    }
}

/// Returns random sequences of pieces that mean something in TOML.
fn tomlish() -> impl Strategy<Value = String> {
    let pieces = [
        HEAD,
        "[paths]\n",
        "pki = ",
        "[[plugins]]\n",
        "source = ",
        "[plugins.settings]\n",
        "a.b.c = ",
        "\"x\"",
        "'y'",
        "\"\"\"",
        "'''",
        "[",
        "]",
        "{",
        "}",
        "=",
        ",",
        ".",
        "\n",
        "\r\n",
        "\t",
        "#",
        "1979-05-27T07:32:00Z",
        "inf",
        "nan",
        "-0x1",
        "1_000",
        "99999999999999999999",
        "true",
        "\\u0000",
        "\u{0}",
        "\u{feff}",
        "é",
        "[names]\n",
        "[[banned]]\n",
        "flag = \"--x-y\"\n",
    ];
    prop::collection::vec(prop::sample::select(pieces.to_vec()), 0..40).prop_map(|pieces| pieces.concat())
}

proptest! {
    #[test]
    fn any_bytes_are_answered(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        is_answered(&bytes);
    }

    #[test]
    fn any_toml_is_answered(text in tomlish()) {
        is_answered(text.as_bytes());
    }

    #[test]
    fn a_damaged_profile_is_answered(at in 0..FULL.len(), with in any::<u8>(), cut in any::<bool>()) {
        let mut bytes = FULL.as_bytes().to_vec();
        if cut { bytes.truncate(at) } else { bytes[at] = with }
        is_answered(&bytes);
    }

    #[test]
    fn nested_without_end_is_answered(depth in 0usize..5000) {
        is_answered(format!("{HEAD}root = {}", "[".repeat(depth)).as_bytes());
        is_answered(format!("{HEAD}[{}]", vec!["a"; depth.max(1)].join(".")).as_bytes());
        is_answered(format!("{HEAD}root = {}", "{a=".repeat(depth)).as_bytes());
    }
}

#[test]
fn a_mandatory_plugin_can_name_metrics() {
    let entry = "[[plugins]]\nsource = \"builtin:cel-rules\"\nmetrics = { fsync = { series = \"a\", quantile = 0.5 } }\n";
    let file = ProfileFile::of_bytes(Path::new("profile.toml"), format!("{HEAD}{entry}").as_bytes()).unwrap();
    assert_eq!(file.profile.plugins[0].list_queries()["fsync"].quantile, Some(0.5));
}
