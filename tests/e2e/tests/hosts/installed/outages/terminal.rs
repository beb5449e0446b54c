//! An operator's terminal of 80 columns, on which printed commands are pasted as they are.

use std::fs;
use std::process::Command;

use regex::Regex;
use runner_harness::{SOON, Spawned, compiled_cache, eventually, find_etcdutl, repository, runner_bin};

use crate::installed::machine::Machine;

const COLUMNS: usize = 80;
const MAX_SCREEN_LINES: usize = 24;
const MAX_QUESTION_LINES: usize = 10;

/// What differs between two runs of a test, and what stands for it.
const VARIABLES: [(&str, &str); 15] = [
    (r" --profile=[^ `]+", ""),
    (r"/\S+/etcd/\d+\.log", "/var/log/pods/kube-system_etcd-cp-1_UID/etcd/2.log"),
    (r"/\S+/data/proxy", "/var/lib/etcd/proxy"),
    (r"127\.0\.0\.1:\d+", "10.0.0.1:2379"),
    (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "2027-01-01T00:00:00Z"),
    (r"\b[0-9a-f]{8}-[0-9a-f-]{27}\b", "01a2ba55-d2ed-7109-91ff-683de1f1dbe0"),
    (r"\b[0-9a-f]{12,16}\b", "8e9e05c52164694d"),
    (r"(revision|entry)(\s+)\d{1,9}\b", "${1}${2}9"),
    (r"(revision\s+1)\d{9}\b", "${1}000000009"),
    (r"\b3\.\d\.\d+ +[\d.]+ KiB +\d+ +\d+", "3.7.0    20.0 KiB        9    0"),
    (r"up(\s+)to(\s+)\d+", "up${1}to${2}40"),
    // Members are listed in the order of their ids, which are random.
    (r"`(\s+)for(\s+)cp-\d", "`${1}for${2}cp-N"),
    (r"leader \*", "voter   "),
    (r"by(\s+)\S+(?:\s+as\s+\S+)?(\s+)on(\s+)[^\s,;]+", "by${1}root${2}on${3}node"),
    (r",\s+at\s+least\s+\d+\s+minutes?\s+old", ""),
];

/// What a command has left on the terminal.
#[derive(Debug)]
pub(super) struct Screen {
    pub(super) code: i32,
    pub(super) text: String,
}

impl Machine {
    /// Types a line, and answers a question with `answer`. The profile only says where this machine's files and ports are.
    pub(super) async fn type_answering(&self, line: &str, answer: &str) -> Screen {
        let (code, received) = self.type_at_width(line, answer, COLUMNS).await;
        Screen { code, text: received.replace('\r', "") }
    }

    /// Returns the exit status, and all that the terminal has received.
    pub(super) async fn type_at_width(&self, line: &str, answer: &str, columns: usize) -> (i32, String) {
        let node = &self.node;
        let profile = format!(
            "apiVersion = \"runner.dev/v1alpha1\"\nname = \"test\"\n\
             [paths]\npki = {:?}\ndata = {:?}\nstate = {:?}\netcd = {:?}\nmanifests = {:?}\n\
             [ports]\npeer = {}\nclient = {}\nmetrics = {}\n[launcher]\nunitDir = {:?}\n",
            node.pki_dir,
            node.data_dir,
            node.state_dir,
            node.binary.path,
            self.kubelet.manifests,
            node.peer_port,
            node.client_port,
            node.metrics_url.rsplit_once(':').unwrap().1,
            self.systemd.units,
        );
        fs::write(self.folder.join("p.toml"), profile).unwrap();
        let programs = [runner_bin(), node.binary.path.clone(), find_etcdutl()];
        let path = programs.map(|program| program.parent().unwrap().display().to_string()).join(":");
        // The stand-in for systemd starts etcd on this terminal, whose end must not stop that etcd.
        let typed = format!("trap '' HUP; stty cols {columns} rows 50 -echo; PATH='{path}':$PATH; {line}");

        let mut terminal = Command::new("/bin/sh");
        terminal.args(["-c", r#"echo "$0" | script --quiet --return --command "$1" /dev/null"#, answer, &typed]);
        terminal.env_clear().env("TERM", "xterm").env("NO_COLOR", "1").current_dir(&self.folder);
        terminal.env("RUNNER_PROFILE", self.folder.join("p.toml")).env("RUNNER_CACHE_DIR", compiled_cache());
        self.systemd.serve(&mut terminal);
        let ended = Spawned::start(terminal).finish(2 * SOON).await;
        // The terminal may have echoed the answer before `stty` has run.
        let received = ended.stdout.strip_prefix(&format!("{answer}\r\n")).unwrap_or(&ended.stdout);
        (ended.code().unwrap(), received.to_owned())
    }

    pub(super) async fn type_line(&self, line: &str) -> Screen {
        self.type_answering(line, "y").await
    }

    /// Pastes a command that adds this node. All nodes of a test have one host name and one address.
    pub(super) async fn paste_join(&self, line: &str) {
        self.type_line(&format!("{line} --name {} --advertise-address 127.0.0.1", self.node.name)).await.expect(0);
    }

    /// Types `runner status` until it shows this finding.
    pub(super) async fn await_finding(&self, code: &str) -> Screen {
        self.await_status(&format!("[{code}]")).await
    }

    /// Types `runner status` until it shows these words.
    pub(super) async fn await_status(&self, words: &str) -> Screen {
        eventually(words, SOON, async || {
            let status = self.type_line("runner status").await;
            if status.text.contains(words) { Ok(status) } else { Err(status.text) }
        })
        .await
    }
}

impl Screen {
    #[track_caller]
    pub(super) fn expect(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}", self.text);
        self
    }

    /// Returns the first printed command that begins with these words. It must stand on one line.
    #[track_caller]
    pub(super) fn find_command(&self, start: &str) -> &str {
        let mut commands = self.text.lines().flat_map(|line| line.split('`').skip(1).step_by(2));
        commands.find(|command| command.starts_with(start)).unwrap_or_else(|| panic!("no `{start}` in:\n{}", self.text))
    }

    /// Compares `status` with its file. It has one next step, and fits the screen.
    #[track_caller]
    pub(super) fn pin_status(self, name: &str) -> Self {
        assert_eq!(self.text.lines().filter(|line| line.starts_with("next: ")).count(), 1, "{}", self.text);
        self.pin(name, MAX_SCREEN_LINES);
        self
    }

    /// Compares all up to the question with its file.
    #[track_caller]
    pub(super) fn pin_question(self, name: &str) -> Self {
        let (before, _) = self.text.split_once("[y/N]").unwrap_or_else(|| panic!("no question in:\n{}", self.text));
        Self { code: self.code, text: format!("{before}[y/N]\n") }.pin(name, MAX_QUESTION_LINES);
        self
    }

    /// Ids and ports have various lengths, so a line may break at another word than in the file.
    #[track_caller]
    fn pin(&self, name: &str, max_lines: usize) {
        for line in self.text.lines().filter(|line| line.chars().count() > COLUMNS) {
            let outside: String = line.split('`').step_by(2).collect();
            assert!(!outside.trim().contains(' '), "this line could have been broken: {line}");
        }
        let replace = |text: String, (pattern, value): &(&str, &str)| {
            Regex::new(pattern).unwrap().replace_all(&text, *value).into_owned()
        };
        let text = VARIABLES.iter().fold(self.text.clone(), replace);
        let rows: usize = text.lines().map(|line| line.chars().count().div_ceil(COLUMNS).max(1)).sum();
        assert!(rows <= max_lines, "{rows} lines:\n{text}");

        let file = repository().join(format!("tests/e2e/tests/hosts/installed/outages/screens/{name}.txt"));
        if std::env::var_os("RUNNER_BLESS").is_some() {
            fs::write(&file, &text).unwrap();
        }
        let pinned = fs::read_to_string(&file).unwrap_or_default();
        assert!(pinned.split_whitespace().eq(text.split_whitespace()), "with RUNNER_BLESS=1, {name}.txt becomes:\n{text}");
    }
}
