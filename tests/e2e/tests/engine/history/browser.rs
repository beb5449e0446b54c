//! Opens reports in headless Chromium. `cargo xtask browser` runs this.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc::{self, Receiver};
use std::{env, fs, thread};

use runner_harness::{SOON, Scratch, Spawned};

use super::render_record;

const FLAGS: &str = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
                     --disable-component-update --disable-sync";

/// Starts a server on loopback. Returns its URL, and the first lines of the requests that it gets.
fn start_server() -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (sender, requests) = mpsc::channel();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let sender = sender.clone();
            thread::spawn(move || {
                if let Some(Ok(line)) = BufReader::new(&stream).lines().next() {
                    let _ = sender.send(line);
                }
                let _ = stream.write_all(b"HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            });
        }
    });
    (url, requests)
}

/// Loads the page with this further flag, and returns what Chromium prints.
async fn open(page: &str, flag: &str) -> String {
    let scratch = Scratch::new();
    let mut command = Command::new(env::var_os("RUNNER_CHROMIUM").expect("run `cargo xtask browser`"));
    command.args(FLAGS.split_whitespace()).arg(format!("--user-data-dir={}", scratch.join("profile").display()));
    // Chromium does not start as root with its sandbox.
    command.args(rustix::process::geteuid().is_root().then_some("--no-sandbox"));
    command.arg(flag).arg(format!("file://{}", scratch.write("page.html", page).display()));
    Spawned::start(command).finish(SOON).await.expect_code(0).stdout
}

/// Returns the names of the tags in a DOM that Chromium has written out, with `<` escaped in all text.
fn list_tags(dom: &str) -> Vec<&str> {
    dom.split('<').filter_map(|tag| tag.split([' ', '>']).next()).collect()
}

fn remove_policy(page: &str) -> String {
    assert!(page.contains("Content-Security-Policy"));
    page.replace("Content-Security-Policy", "none")
}

fn build_markup(url: &str) -> String {
    format!("\"'></title></text></svg></style><img src={url}/image><script>document.body.id='r'+'an'</script><!--")
}

#[tokio::test]
#[ignore = "needs Chromium: cargo xtask browser"]
async fn hostile_names_and_verdicts_are_shown_as_text_even_without_the_policy() {
    let (url, requests) = start_server();
    let markup = build_markup(&url);
    let plain = open(&render_record("plain").await, "--dump-dom").await;
    let page = render_record(&format!("{markup}\u{202e}gpj.exe")).await;
    let shown = format!("{markup}<U+202E>gpj.exe").replace('<', "&lt;").replace('>', "&gt;");

    for page in [remove_policy(&page), page] {
        let dom = open(&page, "--dump-dom").await;
        assert_eq!(list_tags(&dom), list_tags(&plain));
        for id in ["overrides", "members", "timeline", "plugins", "findings"] {
            assert!(super::read_section(&dom, id).contains(&shown), "{id}: {dom}");
        }
    }
    assert_eq!(requests.try_recv().ok(), None);
}

#[tokio::test]
#[ignore = "needs Chromium: cargo xtask browser"]
async fn the_policy_stops_markup_that_got_into_the_page() {
    let (url, requests) = start_server();
    let page = render_record("plain").await.replace("<footer>", &format!("<footer>{}", build_markup(&url)));
    assert!(!open(&page, "--dump-dom").await.contains("id=\"ran\""));
    assert_eq!(requests.try_recv().ok(), None);

    // Without the policy, the same markup does have an effect.
    assert!(open(&remove_policy(&page), "--dump-dom").await.contains("id=\"ran\""));
    assert!(requests.recv_timeout(SOON).unwrap().starts_with("GET /image"));
}

#[tokio::test]
#[ignore = "needs Chromium: cargo xtask browser"]
async fn a_report_with_every_part_is_printed_on_two_sheets_at_most() {
    let scratch = Scratch::new();
    let file = scratch.join("page.pdf");
    open(&render_record("plain").await, &format!("--print-to-pdf={}", file.display())).await;
    let pdf = fs::read(file).unwrap();
    let sheets = String::from_utf8_lossy(&pdf).matches("/Type /Page\n").count();
    assert!((1..=2).contains(&sheets), "{sheets}");
}
