//! A recovery loses keys of etcd's v2 API only if a flag accepts that.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use runner_core::code::Code;
use runner_harness::{Node, SOON, Scratch, Tls, eventually, find_etcdutl, of_minor};

use super::survivors::{kill, restore, save_snapshot, write_keys};
use super::{recover, run};

/// Sends a request to the v2 API, and returns the HTTP status.
fn call(node: &Node, method: &str, key: &str) -> String {
    let mut stream = TcpStream::connect((node.address, node.client_port)).unwrap();
    write!(stream, "{method} /v2/keys{key}?value=kept HTTP/1.0\r\n\r\n").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1).unwrap().to_owned()
}

async fn start_only_voter(scratch: &Scratch) -> Node {
    let node = Node::plan(scratch, "a", &of_minor("3.5"), Tls::Off);
    run(node.init(), &["--etcd-arg=--enable-v2=true", "--etcd-arg=--snapshot-count=20"]).await.expect_code(0);
    node
}

#[tokio::test]
async fn keys_in_the_log_or_in_a_snap_file_refuse_a_recovery() {
    let etcdutl = format!("--etcdutl={}", find_etcdutl().display());
    for later_writes in [0, 30] {
        let scratch = Scratch::new();
        let node = start_only_voter(&scratch).await;
        assert_eq!(call(&node, "PUT", "/service/config"), "201");
        write_keys(&node, "later", later_writes).await;
        let snapshot = save_snapshot(&scratch, &node, "snapshot.db").await;
        restore(&node, &snapshot, &["--ignore-newer"]).await.expect_refusal(Code::V2KeysWouldBeLost);
        kill(&node).await;
        recover(&node, &["--yes", &etcdutl]).await.expect_refusal(Code::V2KeysWouldBeLost);

        recover(&node, &["--yes", "--bump-revision=0"]).await.expect_code(0);
        let is_served = async || (call(&node, "GET", "/service/config") == "200").then_some(()).ok_or("not yet");
        eventually("the key", SOON, is_served).await;

        restore(&node, &snapshot, &["--ignore-newer", "--drop-v2-keys"]).await.expect_code(0);
        assert_eq!(call(&node, "GET", "/service/config"), "404");
    }
}

#[tokio::test]
async fn a_deleted_key_refuses_nothing() {
    let scratch = Scratch::new();
    let node = start_only_voter(&scratch).await;
    assert_eq!(call(&node, "PUT", "/service/config"), "201");
    write_keys(&node, "later", 30).await;
    assert_eq!(call(&node, "DELETE", "/service/config"), "200");
    let snapshot = save_snapshot(&scratch, &node, "snapshot.db").await;

    restore(&node, &snapshot, &["--ignore-newer"]).await.expect_code(0);
}

#[tokio::test]
async fn a_new_member_serves_the_v2_api_if_the_voters_do() {
    let scratch = Scratch::new();
    let first = start_only_voter(&scratch).await;
    assert_eq!(call(&first, "PUT", "/service/config"), "201");
    let second = Node::plan(&scratch, "b", &first.binary, Tls::Off);

    run(second.join(&[first.client_url()]), &[]).await.expect_code(0);

    assert_eq!(call(&second, "GET", "/service/config"), "200");
}
