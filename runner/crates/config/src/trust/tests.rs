use std::path::Path;

use serde_json::json;

use super::*;
use crate::grants::{Grants, SecretSource};

const HEAD: &str = "apiVersion = 'runner.dev/v1alpha1'\n[[trust]]\nkey = 'cosign.pub'\n";

fn read(rest: &str) -> Result<TrustEntry, String> {
    let file = TrustFile::of_bytes(Path::new("/etc/acme/trust.toml"), format!("{HEAD}{rest}").as_bytes());
    file.map(|file| file.entries[0].clone()).map_err(|diagnostic| diagnostic.to_string())
}

#[test]
fn a_repository_is_matched_as_a_whole() {
    let entry = read("repositories = ['r.example/prod', 'oci://r.example:5000/team/*']").unwrap();
    for repository in ["r.example/prod", "r.example:5000/team/a", "r.example:5000/team/a/b"] {
        assert!(entry.has_repository(repository), "{repository}");
    }
    for other in
        ["r.example/prod2", "r.example/prod/a", "r.example.net/prod", "r.example:5000/team", "r.example:5000/teams/a"]
    {
        assert!(!entry.has_repository(other), "{other}");
    }
    for wrong in
        ["r.example", "*", "*/a", "r.example/a*", "r.example/a:1", "https://r.example/a", "r.example/A", "r.example/a/"]
    {
        assert!(read(&format!("repositories = ['{wrong}']")).unwrap_err().starts_with("/etc/acme/trust.toml:4:"), "{wrong}");
    }
}

#[test]
fn no_grant_goes_beyond_the_entry() {
    let entry = read(
        "repositories = ['r.example/prod']
         hosts = ['hooks.example', '*.team.example', '10.0.0.1']
         secrets = ['token']
         kubernetes = [{apiVersion = 'v1', kind = 'ConfigMap', namespaces = ['a', 'b'], names = ['x', 'y']}]
         etcd = {prefixes = ['/a/']}
         probes = {fsync = ['/var/lib/etcd']}",
    )
    .unwrap();
    let confine = |grants: &serde_json::Value| entry.confine(&serde_json::from_value::<Grants>(grants.clone()).unwrap());
    let config_map = |namespaces: &[&str], names: &[&str]| json!({"kubernetes": [{"apiVersion": "v1", "kind": "ConfigMap", "namespaces": namespaces, "names": names}]});
    for allowed in [
        json!({"random": true}),
        json!({"http": [{"hosts": ["HOOKS.example.", "a.team.example", "*.team.example"], "proxy": "http://10.0.0.1:3128"}]}),
        config_map(&["a"], &["x"]),
        json!({"etcd": {"prefixes": ["/a/"]}, "probes": {"fsync": ["/var/lib/etcd"]}}),
    ] {
        assert!(confine(&allowed).is_ok(), "{allowed}");
    }
    for beyond in [
        json!({"http": [{"hosts": ["hooks.example", "other.example"]}]}),
        json!({"http": [{"hosts": ["*.example"]}]}),
        json!({"http": [{"hosts": ["*.a.team.example"]}]}),
        json!({"http": [{"hosts": ["hooks.example"], "proxy": "http://other.example:3128"}]}),
        json!({"http": [{"hosts": ["hooks.example"], "certFile": "token", "keyFile": "/etc/kubernetes/pki/ca.key"}]}),
        json!({"http": [{"hosts": ["hooks.example"], "caFile": "other"}]}),
        json!({"http": [{"hosts": ["hooks.example"], "proxyCredentials": {"env": "HOME"}}]}),
        json!({"secrets": {"token": {"file": "other"}}}),
        json!({"secrets": {"token": {"file": "../secrets/token"}}}),
        json!({"secrets": {"token": {"file": "/token"}}}),
        json!({"secrets": {"token": {"kubernetes": {"namespace": "a", "name": "b", "key": "c"}}}}),
        config_map(&["*"], &["x"]),
        config_map(&["a"], &[]),
        json!({"kubernetes": [{"apiVersion": "v1", "kind": "Secret", "namespaces": ["a"], "names": ["x"]}]}),
        json!({"etcd": {"prefixes": ["/"]}}),
        json!({"etcd": {"status": true}}),
        json!({"probes": {"fsync": ["/"]}}),
        json!({"probes": {"members": true}}),
    ] {
        assert!(confine(&beyond).is_err(), "{beyond}");
    }

    let confined = confine(&json!({"secrets": {"url": {"file": "token"}}})).unwrap();
    assert_eq!(confined.secrets["url"], SecretSource::File("/etc/acme/secrets/token".into()));
}
