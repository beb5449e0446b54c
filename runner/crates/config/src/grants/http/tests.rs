use super::*;

fn grant(json: &str) -> HttpGrant {
    serde_json::from_str(json).unwrap_or_else(|e| panic!("{json}: {e}"))
}

fn ask(grants: &[HttpGrant], method: &str, url: &str) -> Result<(), String> {
    let request = HttpRequest {
        method: method.to_owned(),
        url: url.to_owned(),
        headers: Vec::new(),
        body: Vec::new(),
        timeout_ms: None,
    };
    permit(grants, &request).map_err(|refused| refused.to_string())
}

#[test]
fn what_is_granted_is_permitted() {
    let grants = [
        grant(r#"{"hosts": ["api.example.com", "*.hooks.example.com"]}"#),
        grant(
            r#"{"hosts": ["10.0.0.1"], "methods": ["POST"], "ports": [8080], "plain": true, "privateNetworks": ["10.0.0.0/8"]}"#,
        ),
    ];
    for (method, url) in [
        ("GET", "https://api.example.com/x?y=z"),
        ("GET", "https://API.example.com.:443/"),
        ("GET", "https://a.hooks.example.com"),
        ("POST", "http://10.0.0.1:8080/"),
    ] {
        assert_eq!(ask(&grants, method, url), Ok(()), "{method} {url}");
    }
}

#[test]
fn what_is_missing_is_said() {
    let grants = [grant(r#"{"hosts": ["api.example.com"], "ports": [443, 80]}"#)];
    for (method, url, what, grant) in [
        ("GET", "https://other.example.com/token", "the host other.example.com", r#"hosts: ["other.example.com"]"#),
        (
            "GET",
            "https://api.example.com:8443/",
            "port 8443 of api.example.com",
            r#"hosts: ["api.example.com"], ports: [8443]"#,
        ),
        (
            "GET",
            "http://api.example.com/",
            "plain http:// to api.example.com",
            r#"hosts: ["api.example.com"], ports: [80], plain: true"#,
        ),
        (
            "DELETE",
            "https://api.example.com/",
            "DELETE to api.example.com",
            r#"hosts: ["api.example.com"], methods: [DELETE]"#,
        ),
    ] {
        let said = format!("denied: {what} was not granted; the request needs the grant http: [{{{grant}}}]");
        assert_eq!(ask(&grants, method, url).unwrap_err(), said);
    }
    assert!(ask(&grants, "get", "https://api.example.com/").unwrap_err().starts_with("invalid"));
    assert!(ask(&grants, "CONNECT", "https://api.example.com/").unwrap_err().starts_with("invalid"));
}

#[test]
fn the_grant_that_a_denial_names_allows_the_request() {
    for (method, url) in
        [("GET", "https://a.example/token"), ("PUT", "http://a.example:8080"), ("GET", "https://[2a00::1]/")]
    {
        let denial = ask(&[], method, url).unwrap_err();
        let grants: crate::grants::Grants =
            serde_saphyr::from_str(denial.split_once("needs the grant ").unwrap().1).unwrap();
        assert_eq!(ask(&grants.http, method, url), Ok(()), "{denial}");
        assert!(!denial.contains("token"), "{denial}");
    }
}

#[test]
fn a_denial_offers_a_private_address_but_no_metadata_address() {
    let deny = |address: &str| permit_address(&[], None, address.parse().unwrap()).unwrap_err().message;
    assert!(deny("10.0.0.7").ends_with(r#"privateNetworks: ["10.0.0.7/32"]"#));
    assert!(!deny("169.254.169.254").contains("/32") && !deny("fd00:ec2::254").contains("/128"));
}

#[test]
fn tricks_with_urls_are_refused() {
    let grants = [grant(r#"{"hosts": ["good.example"], "ports": [443, 80], "plain": true}"#)];
    for url in [
        "https://good.example@evil.example/",
        "https://good.example:pw@evil.example/",
        "https://@good.example/",
        "https://evil.example\\@good.example/",
        "https://good.example\\.evil.example/",
        "https://good.example\u{0}.evil.example/",
        "https://good.ex\tample/",
        " https://good.example/",
        "https://evil.example#@good.example/",
        "https://evil.example?good.example",
        "https://good.example.evil.example/",
        "ftp://good.example/",
        "file:///etc/passwd",
        "good.example/",
        "http://2130706433/",
        "http://0x7f.1/",
        "http://0177.0.0.1/",
        "http://127.1/",
        "http://[::1]/",
        "http://[::ffff:7f00:1]/",
        "http://①②⑦.⓪.⓪.①/",
    ] {
        assert!(ask(&grants, "GET", url).is_err(), "{url:?}");
    }
}

#[test]
fn a_granted_address_is_not_a_granted_network() {
    let alone = [grant(r#"{"hosts": ["127.0.0.1", "169.254.169.254"], "plain": true, "ports": [80]}"#)];
    assert!(ask(&alone, "GET", "http://127.0.0.1/").unwrap_err().contains("127.0.0.1 is a loopback address"));
    assert!(ask(&alone, "GET", "http://0x7f000001/").unwrap_err().contains("a loopback address"));
    let broad = [HttpGrant { private_networks: vec!["0.0.0.0/0".parse().unwrap()], ..alone[0].clone() }];
    assert_eq!(ask(&broad, "GET", "http://127.0.0.1/"), Ok(()));
    assert!(ask(&broad, "GET", "http://169.254.169.254/").unwrap_err().contains("metadata"));
}

#[test]
fn two_grants_do_not_make_a_third() {
    let grants = [
        grant(r#"{"hosts": ["a.example"], "methods": ["POST"]}"#),
        grant(r#"{"hosts": ["a.example"], "ports": [8443]}"#),
        grant(r#"{"hosts": ["b.example"], "methods": ["DELETE"]}"#),
    ];
    assert_eq!(ask(&grants, "POST", "https://a.example/"), Ok(()));
    assert_eq!(ask(&grants, "GET", "https://a.example:8443/"), Ok(()));
    assert!(ask(&grants, "POST", "https://a.example:8443/").is_err());
    assert!(ask(&grants, "DELETE", "https://a.example/").is_err());
}

#[test]
fn bad_grants_are_refused_when_they_are_read() {
    for bad in [
        r#"{"hosts": []}"#,
        r#"{"hosts": ["https://a"]}"#,
        r#"{"hosts": ["*"]}"#,
        r#"{"hosts": ["a"], "methods": ["get"]}"#,
        r#"{"hosts": ["a"], "methods": ["CONNECT"]}"#,
        r#"{"hosts": ["a"], "ports": [0]}"#,
        r#"{"hosts": ["a"], "privateNetworks": ["10.0.0.0/33"]}"#,
        r#"{"hosts": ["a"], "host": "b"}"#,
    ] {
        assert!(serde_json::from_str::<HttpGrant>(bad).is_err(), "{bad}");
    }
}

#[test]
fn a_proxy_is_a_host_and_a_port_and_never_a_password() {
    let read = |proxy: &str| Proxy::try_from(proxy.to_owned()).map(String::from);
    assert_eq!(read("http://Proxy.example:3128/").as_deref(), Ok("http://proxy.example:3128"));
    assert_eq!(read("http://[fd00::1]:3128").as_deref(), Ok("http://[fd00::1]:3128"));
    for (bad, said) in [
        ("http://me:hunter2@proxy.example:3128", "proxyCredentials"),
        ("me:hunter2@proxy.example", "proxyCredentials"),
        ("https://proxy.example", "reached by http://"),
        ("socks5://proxy.example:1080", "http://host:port"),
        ("proxy.example:3128", "http://host:port"),
        ("http://proxy.example:0", "http://host:port"),
        ("http://proxy.example/proxy.pac", "http://host:port"),
    ] {
        assert!(read(bad).unwrap_err().contains(said), "{bad}");
    }
}

#[test]
fn a_grant_is_written_with_only_the_keys_that_it_was_given() {
    for json in [
        r#"{"hosts":["a"],"methods":["GET"],"ports":[443],"caFile":"/ca"}"#,
        r#"{"hosts":["a"],"methods":["GET"],"ports":[443],"proxy":"http://p:3128","proxyCredentials":{"env":"P"}}"#,
    ] {
        assert_eq!(serde_json::to_string(&grant(json)).unwrap(), json);
    }
}

#[test]
fn headers_that_would_reach_somebody_else_are_refused() {
    let grants = [grant(r#"{"hosts": ["a.example"]}"#)];
    let with = |name: &str, value: &str| {
        let headers = vec![Header { name: name.to_owned(), value: value.to_owned() }];
        let url = "https://a.example/".to_owned();
        permit(&grants, &HttpRequest { method: "GET".to_owned(), url, headers, body: Vec::new(), timeout_ms: None })
    };
    assert!(with("Authorization", "Bearer x").is_ok());
    for (name, value) in [
        ("Host", "evil.example"),
        ("transfer-encoding", "chunked"),
        ("Content-Length", "0"),
        ("Connection", "upgrade"),
        ("Proxy-Authorization", "x"),
        ("X", "a\r\nHost: evil"),
        ("X\r\nHost", "evil"),
        ("", "x"),
        ("Runner-Delay-Ms", "soon"),
    ] {
        assert_eq!(with(name, value).unwrap_err().kind, "invalid", "{name:?}");
    }
}
