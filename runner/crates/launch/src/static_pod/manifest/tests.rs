use runner_core::message::testing::Plain as _;

use super::*;
use crate::{MemberTls, PodPatch};

fn config(version: &str) -> StaticPodConfig {
    let tls = MemberTls::in_folder("/etc/kubernetes/pki/etcd");
    let member = MemberConfig {
        data_dir: "/var/lib/etcd".into(),
        metrics_url: Some("http://127.0.0.1:2381".into()),
        tls: Some(tls),
        ..MemberConfig::default()
    };
    StaticPodConfig { image: format!("registry.k8s.io/etcd:{version}-0"), member, ..StaticPodConfig::default() }
}

fn spec(existing: bool) -> MemberSpec {
    let entry = |name: &str, host: &str| (name.to_owned(), format!("https://{host}:2380"));
    let mut initial_cluster = vec![entry("n1", "10.0.0.1"), entry("n2", "10.0.0.2")];
    if !existing {
        initial_cluster.remove(0);
    }
    MemberSpec {
        identity: None,
        started: false,
        name: "n2".into(),
        peer_urls: vec!["https://10.0.0.2:2380".into()],
        client_urls: vec!["https://10.0.0.2:2379".into()],
        initial_cluster,
        existing,
    }
}

fn written(config: &StaticPodConfig, version: &str, existing: bool) -> Result<String, Problem> {
    manifest(&spec(existing), config, &version.parse()?)
}

fn arguments(version: &str, extra: &[&str]) -> Vec<String> {
    let mut config = config(version);
    config.member.extra_args = extra.iter().map(|e| (*e).to_owned()).collect();
    command(&spec(true), &config.member, &version.parse().unwrap()).unwrap()
}

#[test]
fn other_members_make_no_other_manifest() {
    let of = |existing: bool| written(&config("3.6.5"), "3.6.5", existing).unwrap();
    let (first, joining) = (of(false), of(true));
    assert_ne!(first, joining);
    assert!(same_but_for_others(&first, &joining), "{first}\n{joining}");
    let elsewhere = joining.replace("listen-peer-urls=https://10.0.0.2", "listen-peer-urls=https://10.0.0.9");
    assert!(elsewhere != joining && !same_but_for_others(&joining, &elsewhere));
    assert!(!same_but_for_others(&joining, &joining.replace("3.6.5-0", "3.6.6-0")));
}

#[test]
fn a_joining_member_of_3_6() {
    insta::assert_snapshot!(written(&config("3.6.5"), "3.6.5", true).unwrap(), @r"
    # Written by runner for the etcd member n2; removed when its join is undone.
    apiVersion: v1
    kind: Pod
    metadata:
      annotations:
        kubeadm.kubernetes.io/etcd.advertise-client-urls: https://10.0.0.2:2379
      labels:
        component: etcd
        tier: control-plane
      name: etcd
      namespace: kube-system
    spec:
      containers:
      - command:
        - etcd
        - --advertise-client-urls=https://10.0.0.2:2379
        - --cert-file=/etc/kubernetes/pki/etcd/server.crt
        - --client-cert-auth=true
        - --data-dir=/var/lib/etcd
        - --feature-gates=InitialCorruptCheck=true
        - --initial-advertise-peer-urls=https://10.0.0.2:2380
        - --initial-cluster=n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380
        - --initial-cluster-state=existing
        - --key-file=/etc/kubernetes/pki/etcd/server.key
        - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.2:2379
        - --listen-metrics-urls=http://127.0.0.1:2381
        - --listen-peer-urls=https://10.0.0.2:2380
        - --name=n2
        - --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
        - --peer-client-cert-auth=true
        - --peer-key-file=/etc/kubernetes/pki/etcd/peer.key
        - --peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
        - --snapshot-count=10000
        - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
        - --watch-progress-notify-interval=5s
        image: registry.k8s.io/etcd:3.6.5-0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 8
          httpGet:
            host: 127.0.0.1
            path: /livez
            port: probe-port
            scheme: HTTP
          initialDelaySeconds: 10
          periodSeconds: 10
          timeoutSeconds: 15
        name: etcd
        ports:
        - containerPort: 2381
          name: probe-port
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            host: 127.0.0.1
            path: /readyz
            port: probe-port
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 15
        resources:
          requests:
            cpu: 100m
            memory: 100Mi
        startupProbe:
          failureThreshold: 24
          httpGet:
            host: 127.0.0.1
            path: /livez
            port: probe-port
            scheme: HTTP
          initialDelaySeconds: 10
          periodSeconds: 10
          timeoutSeconds: 15
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: etcd-data
        - mountPath: /etc/kubernetes/pki/etcd
          name: etcd-certs
      hostNetwork: true
      priority: 2000001000
      priorityClassName: system-node-critical
      securityContext:
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - hostPath:
          path: /etc/kubernetes/pki/etcd
          type: DirectoryOrCreate
        name: etcd-certs
      - hostPath:
          path: /var/lib/etcd
          type: DirectoryOrCreate
        name: etcd-data
    status: {}
    ");
}

#[test]
fn the_first_member_is_given_no_state() {
    let text = written(&config("3.6.5"), "3.6.5", false).unwrap();
    assert!(text.contains("- --initial-cluster=n2=https://10.0.0.2:2380\n"), "{text}");
    assert!(!text.contains("initial-cluster-state"), "{text}");
}

#[test]
fn spelling_follows_the_version() {
    let flags = |version: &str| {
        arguments(version, &[])
            .into_iter()
            .filter(|a| a.contains("5s") || a.contains("corrupt") || a.contains("Corrupt"))
            .collect::<Vec<_>>()
    };
    let old = ["--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"];
    let new = ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"];
    assert_eq!(flags("3.5.16"), old);
    assert_eq!(flags("3.4.23"), old);
    assert_eq!(flags("3.4.10"), old[..1]);
    assert_eq!(flags("3.6.5"), new);
    assert_eq!(flags("3.7.3"), new);
}

#[test]
fn the_operators_flags_come_last_and_win_over_kubeadms() {
    let all = arguments("3.6.5", &["--snapshot-count=5000", "--feature-gates=A=true", "--quota-backend-bytes=1"]);
    assert_eq!(all.iter().filter(|a| a.starts_with("--snapshot-count")).collect::<Vec<_>>(), ["--snapshot-count=5000"]);
    assert!(all.contains(&"--feature-gates=InitialCorruptCheck=true,A=true".to_owned()));
    assert_eq!(all.last().unwrap(), "--quota-backend-bytes=1");
    let mut config = config("3.6.5");
    config.member.extra_args = vec!["--name=x".to_owned()];
    assert!(written(&config, "3.6.5", true).unwrap_err().message.plain().contains("runner sets it itself"));
}

#[test]
fn environment_and_odd_values_stay_what_they_are() {
    let mut config = config("3.6.5");
    let env = [("GOGC", "50"), ("FLAG", "yes"), ("ODD", "a: \"b\"\n#c")];
    config.member.env = env.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let read: Pod = serde_saphyr::from_str(&written(&config, "3.6.5", true).unwrap()).unwrap();
    let container = &read.spec.unwrap().containers[0];
    let found: Vec<_> = container.env.iter().flatten().map(|e| (e.name.as_str(), e.value.as_deref().unwrap())).collect();
    assert_eq!(found, [("FLAG", "yes"), ("GOGC", "50"), ("ODD", "a: \"b\"\n#c")]);
}

#[test]
fn loopback_is_listened_on_once() {
    let listen = |urls: &[&str]| listen_client_urls(&urls.iter().map(|u| (*u).to_owned()).collect::<Vec<_>>());
    assert_eq!(listen(&["https://10.0.0.2:2379"]), ["https://127.0.0.1:2379", "https://10.0.0.2:2379"]);
    assert_eq!(listen(&["https://[fd00::2]:2379"]), ["https://[::1]:2379", "https://[fd00::2]:2379"]);
    assert_eq!(listen(&["https://127.0.0.1:2379"]), ["https://127.0.0.1:2379"]);
    assert_eq!(listen(&["https://0.0.0.0:2379"]), ["https://0.0.0.0:2379"]);
    assert_eq!(
        listen(&["https://10.0.0.2:2379", "https://[fd00::2]:2379"]),
        ["https://127.0.0.1:2379", "https://[::1]:2379", "https://10.0.0.2:2379", "https://[fd00::2]:2379"]
    );
}

#[test]
fn what_the_pod_cannot_see_is_refused() {
    let mut scattered = config("3.6.5");
    if let Some(tls) = &mut scattered.member.tls {
        tls.ca = "/ca.crt".into();
    }
    assert_eq!(
        written(&scattered, "3.6.5", true).unwrap_err().message.plain(),
        "the pod cannot mount the directory of /ca.crt"
    );
}

/// A flag that one of the recorded configurations passes to etcd as an extra argument. runner has an option of its own
/// for it.
const METRICS: &str = "--listen-metrics-urls=";

/// The lines that differ because of [`METRICS`]: runner writes this flag among kubeadm's own flags, not after them.
const MOVED: [&str; 2] =
    ["+ - --listen-metrics-urls=http://127.0.0.1:2381", "- - --listen-metrics-urls=http://127.0.0.1:2381"];

/// The recorded output of the real kubeadm, and the patches for one of its manifests.
fn recorded() -> std::path::PathBuf {
    std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/kubeadm")
}

/// Compares the manifest that the real kubeadm wrote for a first member with ours for the same member, and returns the
/// lines that differ.
fn differences(minor: &str, name: &str) -> Vec<String> {
    let theirs = kubeadms(minor, name);
    lines_apart(&theirs, &ours_like(&theirs, None))
}

fn kubeadms(minor: &str, name: &str) -> String {
    let path = recorded().join(minor).join(name);
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// Returns our manifest for the member of this one, with these patches.
fn ours_like(theirs: &str, patches: Option<std::path::PathBuf>) -> String {
    let read: Pod = serde_saphyr::from_str(theirs).unwrap();
    let container = read.spec.unwrap().containers.remove(0);
    let command = container.command.unwrap();
    let value = |flag: &str| {
        let found = command.iter().find_map(|argument| argument.strip_prefix(&format!("--{flag}=")));
        found.unwrap_or_else(|| panic!("{flag} in {command:?}")).to_owned()
    };
    let list = |flag: &str| value(flag).split(',').map(str::to_owned).collect::<Vec<_>>();
    let image = container.image.unwrap();
    let version = super::super::image::version(&image, None).unwrap();
    let mut config = config("3.6.5");
    config.image = image;
    config.patches = patches.map(|folder| PodPatch::read_all(&folder).unwrap()).unwrap_or_default();
    config.member.data_dir = value("data-dir").into();
    config.member.metrics_url = Some(value("listen-metrics-urls"));
    // The extra arguments follow kubeadm's own flags, of which one of these two is the last.
    let last = |argument: &String| ["--watch-progress-notify", "--trusted-ca-file"].iter().any(|a| argument.starts_with(a));
    let further = &command[command.iter().rposition(last).unwrap() + 1..];
    config.member.extra_args = further.iter().filter(|argument| !argument.starts_with(METRICS)).cloned().collect();
    let variables = container.env.into_iter().flatten().map(|e| (e.name, e.value.unwrap_or_default()));
    config.member.env = variables.collect();
    let failures = container.startup_probe.unwrap().failure_threshold.unwrap();
    config.startup_timeout = std::time::Duration::from_secs(failures as u64 * 10);
    let name = value("name");
    let spec = MemberSpec {
        identity: None,
        started: false,
        peer_urls: list("initial-advertise-peer-urls"),
        client_urls: list("advertise-client-urls"),
        initial_cluster: vec![(name.clone(), value("initial-advertise-peer-urls"))],
        name,
        existing: false,
    };
    manifest(&spec, &config, &version).unwrap()
}

/// Returns the lines that only the first text has (`-`) and those that only the second has (`+`), in order. Meant for
/// texts with few differences.
fn lines_apart(a: &str, b: &str) -> Vec<String> {
    let (mut a, mut b): (Vec<_>, Vec<_>) = (a.lines().collect(), b.lines().collect());
    let mut apart = Vec::new();
    while !a.is_empty() || !b.is_empty() {
        let (first, second) = (a.first().copied(), b.first().copied());
        if first == second {
            a.remove(0);
            b.remove(0);
            continue;
        }
        // Skips to the next common line in the text where it is nearer.
        let gone = first.and_then(|_| second.and_then(|line| a.iter().position(|other| *other == line)));
        let new = second.and_then(|_| first.and_then(|line| b.iter().position(|other| *other == line)));
        match (gone, new) {
            (None, None) => {
                apart.extend(first.map(|line| format!("- {}", line.trim())));
                apart.extend(second.map(|line| format!("+ {}", line.trim())));
                a.drain(..usize::from(first.is_some()));
                b.drain(..usize::from(second.is_some()));
            }
            (Some(gone), new) if new.is_none_or(|new| gone <= new) => {
                apart.extend(a.drain(..gone).map(|line| format!("- {}", line.trim())));
            }
            (_, new) => apart.extend(b.drain(..new.unwrap_or(b.len())).map(|line| format!("+ {}", line.trim()))),
        }
    }
    apart
}

/// The patches make the same of our manifest as of kubeadm's: what differs between the two is what differs without them.
#[test]
fn patches_are_applied_as_kubeadm_applies_them() {
    for minor in ["v1.33", "v1.35", "v1.36", "v1.37"] {
        let plain = kubeadms(minor, "v1beta4-ipv6.etcd.yaml");
        let ours = ours_like(&plain, Some(recorded().join("patches")));
        let theirs = kubeadms(minor, "v1beta4-patched.etcd.yaml");
        assert_ne!(plain, theirs);
        assert_eq!(lines_apart(&theirs, &ours), differences(minor, "v1beta4-ipv6.etcd.yaml"), "{minor}");
    }
}

#[test]
fn the_version_is_that_of_the_patched_image() {
    let folder = tempfile::tempdir().unwrap();
    for (image, version) in [("mirror.example/etcd:3.5.21-0", Some("3.5.21")), ("mirror.example/etcd:latest", None)] {
        std::fs::write(folder.path().join("etcd.yaml"), format!("spec: {{containers: [{{name: etcd, image: '{image}'}}]}}"))
            .unwrap();
        let config = StaticPodConfig { patches: PodPatch::read_all(folder.path()).unwrap(), ..config("3.6.5") };
        assert!(written(&config, "3.5.21", true).unwrap().contains(image));
        let launcher = crate::StaticPodLauncher::new(config);
        assert_eq!(runner_core::ports::Launcher::version(&launcher).as_deref(), version);
    }
}

/// Writes one patch, and returns why it is refused.
fn refused(name: &str, patch: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(name), patch).unwrap();
    let config = StaticPodConfig { patches: PodPatch::read_all(folder.path()).unwrap(), ..config("3.6.5") };
    let problem = written(&config, "3.6.5", true).unwrap_err();
    problem.message.plain().replace(folder.path().to_str().unwrap(), "DIR")
}

#[test]
fn a_patch_leaves_the_member_to_runner() {
    let etcd = |change: &str| refused("etcd.yaml", &format!("spec: {{containers: [{{name: etcd, {change}}}]}}"));
    insta::assert_snapshot!(etcd("command: [etcd, --name=n9]"), @"the patches in DIR change or remove etcd's argument --advertise-client-urls=https://10.0.0.2:2379");
    insta::assert_snapshot!(etcd("args: [--data-dir=/elsewhere]"), @"the patches in DIR cannot be used: the flag `--data-dir=/elsewhere` is not allowed: runner sets it itself");
    // runner knows whose data is on the node by the log, so it must know where that is.
    insta::assert_snapshot!(etcd("args: [--wal-dir=/var/lib/etcd/wal]"), @"the patches in DIR change etcd's argument --wal-dir");
    insta::assert_snapshot!(etcd("env: [{name: ETCD_WAL_DIR, value: /var/lib/etcd/wal}]"), @"the patches in DIR cannot be used: the variable ETCD_WAL_DIR is not allowed: runner reads this directory from the flag");
    insta::assert_snapshot!(etcd("volumeMounts: [{mountPath: /var/lib/etcd, name: other}]"), @"the patches in DIR change the volume of etcd's data or certificates");
    insta::assert_snapshot!(refused("etcd+merge.yaml", "metadata: {name: other}"), @"the patches in DIR change the pod's name or network");
    insta::assert_snapshot!(refused("etcd+json.yaml", "[{op: remove, path: /spec/nothing}]"), @"the patch DIR/etcd+json.yaml cannot be applied to etcd's pod: operation '/0' failed at path '/spec/nothing': path is invalid");
    insta::assert_snapshot!(refused("etcd+jsn.yaml", "{}"), @"the patch DIR/etcd+jsn.yaml cannot be applied to etcd's pod: after `+` its name says none of json, merge and strategic");
    insta::assert_snapshot!(refused("etcd.yaml", "spec: {containers: [{name: etcd, ports: 7}]}"), @"the patches in DIR leave no valid pod: invalid type: integer `7`, expected a sequence");
}

fn patch_with(container: &str, volume: &str) -> Option<String> {
    let text = format!("spec: {{containers: [{{name: etcd, {container}}}], volumes: [{{{volume}}}]}}");
    let config = StaticPodConfig { patches: vec![PodPatch { file: "p/etcd.yaml".into(), text }], ..config("3.6.5") };
    written(&config, "3.6.5", true).ok()
}

#[test]
fn a_patch_of_the_volumes_is_refused_only_if_etcd_gets_other_files() {
    for (mount, volume, is_followed) in [
        ("/var/lib/etcd", "name: etcd-data, hostPath: {type: Directory}", true),
        ("/etc/kubernetes/pki/etcd, readOnly: true", "name: etcd-certs", true),
        ("/var/lib/etcd/backups, name: more", "name: more, hostPath: {path: /backups}", true),
        ("/var/lib/etcd, readOnly: true", "name: etcd-data", false),
        ("/var/lib/etcd, subPath: a", "name: etcd-data", false),
        ("/var/lib/etcd", "name: etcd-data, $retainKeys: [name, emptyDir], emptyDir: {}", false),
        ("/var/lib/etcd/member, name: more", "name: more, emptyDir: {}", false),
        ("/var/lib/etcd/member/wal, name: more", "name: more, hostPath: {path: /fast}", false),
    ] {
        let patched = patch_with(&format!("volumeMounts: [{{mountPath: {mount}}}]"), volume);
        assert_eq!(patched.is_some(), is_followed, "{mount}; {volume}");
    }
}

#[test]
fn a_patch_may_order_a_list() {
    let container = "env: [{name: LATE}, {name: EARLY}], $setElementOrder/env: [{name: EARLY}, {name: LATE}]";
    let patched = patch_with(container, "name: etcd-data, $retainKeys: [name, hostPath]").unwrap();
    assert!(patched.find("EARLY").unwrap() < patched.find("LATE").unwrap());
}

#[test]
fn it_is_what_real_kubeadm_writes_but_for_the_comment_and_the_startup_probe() {
    let comment = "+ # Written by runner for the etcd member cp-1; removed when its join is undone.";
    // Since 1.36 kubeadm writes the flags of etcd 3.6 for every image. etcd 3.5 would not start with them.
    let older = [
        "- - --feature-gates=InitialCorruptCheck=true",
        "+ - --experimental-initial-corrupt-check=true",
        "+ - --experimental-watch-progress-notify-interval=5s",
        "- - --watch-progress-notify-interval=5s",
    ];
    for minor in ["v1.35", "v1.36", "v1.37"] {
        for name in ["v1beta3-ipv4.etcd.yaml", "v1beta4-ipv4.etcd.yaml", "v1beta4-ipv6.etcd.yaml"] {
            // 1.37 reads no v1beta3.
            if minor == "v1.37" && name.starts_with("v1beta3") {
                continue;
            }
            let moved = MOVED.iter().filter(|_| name == "v1beta4-ipv4.etcd.yaml").copied();
            let older = older.iter().filter(|_| (minor, name) == ("v1.36", "v1beta3-ipv4.etcd.yaml")).copied();
            let flags = [comment].into_iter().chain(moved).chain(older);
            let expected: Vec<_> = flags.chain(["- path: /readyz", "+ path: /livez"]).collect();
            assert_eq!(differences(minor, name), expected, "{minor} {name}");
        }
    }
    // Before 1.34 the probes name the port by its number, and an empty time is written out. The flags are those of etcd
    // 3.5, which 3.6 accepts too, but 3.7 does not.
    let newer = [
        "- - --experimental-initial-corrupt-check=true",
        "+ - --feature-gates=InitialCorruptCheck=true",
        "- - --experimental-watch-progress-notify-interval=5s",
        MOVED[0],
        "+ - --watch-progress-notify-interval=5s",
        MOVED[1],
    ];
    for name in ["v1beta3-ipv4.etcd.yaml", "v1beta4-ipv4.etcd.yaml", "v1beta4-ipv6.etcd.yaml"] {
        let found = differences("v1.33", name);
        let port = ["- port: 2381", "+ port: probe-port"];
        let ports = ["+ ports:", "+ - containerPort: 2381", "+ name: probe-port", "+ protocol: TCP"];
        let newer = newer.iter().filter(|_| name == "v1beta4-ipv4.etcd.yaml").copied();
        let expected: Vec<_> = [comment, "- creationTimestamp: null"]
            .into_iter()
            .chain(newer)
            .chain(port)
            .chain(ports)
            .chain(port)
            .chain(["- path: /readyz", "+ path: /livez"])
            .chain(port)
            .collect();
        assert_eq!(found, expected, "{name}");
    }
}

#[test]
fn a_manifest_says_whose_it_is() {
    use runner_core::cluster::MemberId;
    let whose = runner_core::ports::Identity { cluster_id: 7, member_id: MemberId(0xbeef) };
    let spec = MemberSpec { identity: Some(whose), ..spec(true) };
    let text = manifest(&spec, &config("3.6.5"), &"3.6.5".parse().unwrap()).unwrap();
    assert_eq!(mark::identity(&text), Some(whose));
    assert_eq!(mark::identity(&written(&config("3.6.5"), "3.6.5", true).unwrap()), None);
}

#[test]
fn a_log_that_would_be_lost_is_refused() {
    let log = |wal: &str, mounted: Option<(&str, &str, &str)>| {
        let mut config = config("3.6.5");
        config.member.extra_args = vec![format!("--wal-dir={wal}")];
        config.patches.extend(mounted.map(|(on_node, in_pod, kind)| PodPatch {
            file: "/patches/etcd.yaml".into(),
            text: format!(
                "spec:\n  containers:\n  - name: etcd\n    volumeMounts: [{{name: fast, mountPath: {in_pod}}}]\n  volumes: [{{name: \
                 fast, hostPath: {{path: {on_node}, type: {kind}}}}}]\n"
            ),
        }));
        let pod = patched(&spec(true), &config, &"3.6.5".parse().unwrap())?;
        log_dir::needs_its_disk(&pod, &config.member.directories())
    };
    let refused = |wal: &str, mounted| log(wal, mounted).unwrap_err().message;
    assert_eq!(log("/var/lib/etcd/fast/wal", None), Ok(()));
    assert_eq!(log("/fast/wal", Some(("/fast", "/fast", "Directory"))), Ok(()));
    insta::assert_snapshot!(refused("/fast/wal", None).plain(), @"etcd's `--wal-dir` /fast/wal would be lost with its container: the pod does not mount it");
    insta::assert_snapshot!(refused("/fast/wal", Some(("/mnt", "/fast", "Directory"))).plain(), @"etcd's `--wal-dir` /fast/wal has another path on the node");
    insta::assert_snapshot!(refused("/fast/wal", Some(("/fast/wal", "/fast/wal", "Directory"))).plain(), @"etcd's `--wal-dir` /fast/wal is a mount point in the pod, which etcd cannot replace by its own directory");
    insta::assert_snapshot!(refused("/fast/wal", Some(("/fast", "/fast", "DirectoryOrCreate"))).plain(), @"etcd's `--wal-dir` /fast/wal is in /fast, which the kubelet creates if it is missing: the pod could start without its log's disk");
    insta::assert_snapshot!(refused("/proc/wal", Some(("/proc", "/proc", "Directory"))).plain(), @"etcd's `--wal-dir` /proc/wal is in /proc, which also exists while its disk is not mounted: the pod could start without its log's disk");
}
