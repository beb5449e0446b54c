//! Password files as editors save them, and files that are none.

use runner_harness::{Stage, newest};

use super::expect;

/// Runs `runner status` with this password file, where the password is `example`.
async fn expect_status(files: &[(&[u8], i32, &str)]) {
    let stage = Stage::set_for_logins(&newest()).await;
    let mut auth = stage.cluster.client().await.auth_client();
    auth.user_add("root", "example", None).await.unwrap();
    auth.user_grant_role("root", "root").await.unwrap();
    auth.auth_enable().await.unwrap();
    for &(content, code, text) in files {
        let mut status = stage.node.status(&stage.cluster.endpoints());
        status.args(["--user", "root", "--password-file"]).arg(stage.cluster.scratch.write("password", content));
        expect(status, code, text).await;
    }
}

#[tokio::test]
async fn a_byte_order_mark_is_no_part_of_the_password() {
    expect_status(&[(b"\xef\xbb\xbfexample\r\n", 0, ""), (b"\xff\xfee\0x\0", 2, "save it as UTF-8")]).await;
}

#[tokio::test]
async fn a_large_file_is_refused_by_its_size() {
    expect_status(&[(&vec![b'x'; 1 << 20], 2, "the limit is 64")]).await;
}
