//! A launcher for a member that the operator starts: runner says exactly how, and watches.

use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::message::Message;

use super::data_dir::Directories;
use super::flags::{self, Flag, FlagInput};
use super::{EtcdVersion, ExternalConfig, data_dir, host_names};
use runner_core::cluster::{Member, MemberId};
use runner_core::ports::{
    DEFAULT_ELECTION_TIMEOUT, DEFAULT_MAX_LEARNERS, DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running,
    Started,
};
use runner_core::text::quote_for_shell;
use runner_core::{Finding, Problem};

/// Tells the operator what to do, in several lines.
pub type Announce = Box<dyn Fn(String) + Send + Sync>;

/// A launcher that starts and stops nothing itself, but tells the operator (or their tool) what to do.
pub struct ExternalLauncher {
    config: ExternalConfig,
    announce: Announce,
}

impl ExternalLauncher {
    /// Creates a launcher that passes its instructions to `announce`.
    pub fn new(mut config: ExternalConfig, announce: Announce) -> Self {
        if config.local {
            config.data_dir = data_dir::resolved(&config.data_dir);
        }
        Self { config, announce }
    }

    /// Returns the configuration, for the journal.
    pub fn config(&self) -> &ExternalConfig {
        &self.config
    }

    fn flags(&self, spec: &MemberSpec) -> Result<Vec<Flag>, Problem> {
        let config = &self.config;
        let version = config.version.as_deref().map(str::parse::<EtcdVersion>).transpose()?;
        let input = FlagInput {
            minor: version.map(|version| version.minor),
            data_dir: &config.data_dir,
            listen_peer_urls: config.listen_peer_urls.as_deref(),
            listen_client_urls: config.listen_client_urls.as_deref(),
            metrics_url: config.metrics_url.as_deref(),
            tls: config.tls.as_ref(),
            cluster_token: None,
        };
        let mut flags = flags::flags(spec, &input);
        // The operator decides where the log goes.
        flags.retain(|(name, _)| *name != "log-outputs");
        Ok(flags)
    }
}

impl ExternalLauncher {
    /// Returns the member's directories. Whether the operator's etcd keeps its log elsewhere is not known.
    fn directories(&self) -> Directories {
        Directories::of(&self.config.data_dir)
    }

    /// Returns what is in the data directory, if runner can see it and it is not this member's.
    async fn others(&self, whose: &Identity) -> Result<Option<String>, Problem> {
        if !self.sees_owner().await? {
            return Ok(None);
        }
        Ok(data_dir::claimed(self.directories(), whose).await?.into_evidence())
    }

    /// Whether runner can see whose data is in the directory. The operator's etcd may keep its log elsewhere.
    async fn sees_owner(&self) -> Result<bool, Problem> {
        Ok(!matches!(self.data_dir().await?, DataDir::Unknown | DataDir::Incomplete { .. }))
    }

    /// Returns the condition that the operator must check first, if runner cannot see whose data is in the directory.
    async fn only_if(&self, whose: &Identity) -> Result<String, Problem> {
        if self.sees_owner().await? {
            return Ok(String::new());
        }
        Ok(format!(
            "; do so only if its log contains `local-member-id\":\"{}`: any other member on that machine is not from this join",
            whose.member_id
        ))
    }
}

#[async_trait]
impl Launcher for ExternalLauncher {
    /// Checks only that runner knows the flags of this etcd version: the member may run on another machine.
    async fn preflight(&self) -> Result<(), Problem> {
        self.config.version.as_deref().map_or(Ok(()), |version| version.parse::<EtcdVersion>().map(drop))
    }

    async fn check_new_member(&self, peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
        host_names::check_external(peer_urls, client_urls, others).await
    }

    fn version(&self) -> Option<String> {
        self.config.version.clone()
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        if !self.config.local {
            return Ok(DataDir::Unknown);
        }
        data_dir::inspected(self.directories()).await
    }

    fn knows_log_dir(&self) -> bool {
        false
    }

    fn data_dir_path(&self) -> PathBuf {
        self.config.data_dir.clone()
    }

    /// Tells the operator how to start the member. If the member runs already, there is nothing to do.
    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem> {
        let flags = self.flags(spec)?;
        (self.announce)(instructions(spec, &flags));
        Ok(Started::Now)
    }

    async fn running(&self) -> Running {
        Running::Unknown
    }

    /// Tells the operator to stop the member. runner cannot know whether that was done.
    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem> {
        if let Some(theirs) = self.others(whose).await? {
            return Ok(Guarded::NotOurs(theirs));
        }
        (self.announce)(format!(
            "stop the etcd of member {} now: its join is being undone, and runner did not start it{}",
            whose.member_id,
            self.only_if(whose).await?
        ));
        Ok(Guarded::Done(()))
    }

    /// Tells the operator to move the data away. Touches nothing, because runner cannot know that the data is not in
    /// use.
    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        if let Some(theirs) = self.others(whose).await? {
            return Ok(Guarded::NotOurs(theirs));
        }
        let path = self.config.data_dir.display();
        let what = if how.folder { format!("{path}") } else { format!("the contents of {path}") };
        (self.announce)(format!(
            "first disable any unit or manifest that would start it again; once that etcd has stopped, move {what} aside: member {} can never start from this data again{}",
            whose.member_id,
            self.only_if(whose).await?
        ));
        Ok(Guarded::Done(None))
    }

    async fn data_size(&self) -> u64 {
        if !self.config.local {
            return 0;
        }
        data_dir::sized(&self.config.data_dir).await
    }

    async fn free_space(&self) -> Option<u64> {
        if !self.config.local {
            return None;
        }
        data_dir::free_space(&self.config.data_dir).await
    }

    fn metrics_url(&self) -> Option<String> {
        self.config.metrics_url.clone()
    }

    /// The operator starts the member, perhaps on another machine.
    async fn check_former_member(&self, _: Option<MemberId>) -> Result<(), Problem> {
        Ok(())
    }

    async fn taken_over(&self, _: &Identity) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    fn quota(&self) -> Option<u64> {
        None
    }

    fn data_dir_name(&self) -> String {
        self.data_dir_path().display().to_string()
    }

    async fn restart(&self, _spec: &MemberSpec) -> Result<bool, Problem> {
        Ok(false)
    }

    fn restart_takes(&self) -> Duration {
        Duration::ZERO
    }

    async fn age(&self) -> Option<Duration> {
        None
    }

    async fn is_orphaned(&self) -> bool {
        false
    }

    fn max_learners(&self) -> usize {
        DEFAULT_MAX_LEARNERS
    }

    fn election_timeout(&self) -> Duration {
        DEFAULT_ELECTION_TIMEOUT
    }

    async fn where_to_look(&self) -> Vec<Message> {
        Vec::new()
    }
}

fn instructions(spec: &MemberSpec, flags: &[Flag]) -> String {
    let what = match spec.started {
        true => format!("make sure that the member {} runs, with its existing data and these flags:", spec.name),
        false => format!("start the member {} now, with an empty data directory and exactly these flags:", spec.name),
    };
    let mut lines = vec![what];
    let arguments: Vec<_> =
        flags.iter().map(|(name, value)| format!("  {}", quote_for_shell(&format!("--{name}={value}")))).collect();
    lines.push(String::new());
    lines.push(format!("  etcd \\\n  {}", arguments.join(" \\\n  ")));
    lines.push(String::new());
    lines.push("or with these variables in its environment:".to_owned());
    lines.push(String::new());
    lines.extend(flags::variables(flags).map(|(name, value)| format!("  {name}={}", quote_for_shell(value))));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    fn launcher(config: ExternalConfig) -> (ExternalLauncher, Arc<Mutex<String>>) {
        let said = Arc::new(Mutex::new(String::new()));
        let ear = Arc::clone(&said);
        (ExternalLauncher::new(config, Box::new(move |text| *ear.lock().unwrap() = text)), said)
    }

    #[tokio::test]
    async fn the_person_is_told_exactly_what_to_do() {
        let config =
            ExternalConfig { version: Some("3.6.16".into()), data_dir: "/var/lib/my etcd".into(), ..Default::default() };
        let (launcher, said) = launcher(config);
        let whose = Identity { cluster_id: 7, member_id: MemberId(0xbeef) };
        let spec = MemberSpec {
            identity: Some(whose),
            started: false,
            name: "n2".into(),
            peer_urls: vec!["http://10.0.0.2:2380".into()],
            client_urls: vec!["http://10.0.0.2:2379".into()],
            initial_cluster: vec![
                ("n1".into(), "http://10.0.0.1:2380".into()),
                ("n2".into(), "http://10.0.0.2:2380".into()),
            ],
            existing: true,
        };
        launcher.start(&spec).await.unwrap();
        insta::assert_snapshot!(said.lock().unwrap().clone(), @r"
        start the member n2 now, with an empty data directory and exactly these flags:

          etcd \
            --name=n2 \
            '--data-dir=/var/lib/my etcd' \
            --listen-peer-urls=http://10.0.0.2:2380 \
            --initial-advertise-peer-urls=http://10.0.0.2:2380 \
            --listen-client-urls=http://10.0.0.2:2379 \
            --advertise-client-urls=http://10.0.0.2:2379 \
            --initial-cluster=n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380 \
            --initial-cluster-state=existing \
            --feature-gates=InitialCorruptCheck=true

        or with these variables in its environment:

          ETCD_NAME=n2
          ETCD_DATA_DIR='/var/lib/my etcd'
          ETCD_LISTEN_PEER_URLS=http://10.0.0.2:2380
          ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.2:2380
          ETCD_LISTEN_CLIENT_URLS=http://10.0.0.2:2379
          ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.2:2379
          ETCD_INITIAL_CLUSTER=n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380
          ETCD_INITIAL_CLUSTER_STATE=existing
          ETCD_FEATURE_GATES=InitialCorruptCheck=true
        ");
        assert_eq!(launcher.running().await, Running::Unknown);
        assert_eq!(launcher.data_dir().await, Ok(DataDir::Unknown));
        launcher.stop(&whose).await.unwrap();
        let only_if = "; do so only if its log contains `local-member-id\":\"beef`: any other member on that machine is not \
                       from this join";
        let told = said.lock().unwrap().clone();
        assert_eq!(
            told,
            format!("stop the etcd of member beef now: its join is being undone, and runner did not start it{only_if}")
        );
        launcher.discard_data(&whose, Discard { folder: true, keep: false }).await.unwrap();
        let told = said.lock().unwrap().clone();
        let what = "first disable any unit or manifest that would start it again; once that etcd has stopped, move /var/lib/my etcd aside: member beef can never start from this data again";
        assert_eq!(told, format!("{what}{only_if}"));
        // A member that has run must keep its data, whoever starts it.
        launcher.start(&MemberSpec { started: true, ..spec }).await.unwrap();
        let told = said.lock().unwrap().clone();
        assert!(told.starts_with("make sure that the member n2 runs, with its existing data and these flags:"), "{told}");
        assert!(!told.contains("empty"), "{told}");
    }

    #[tokio::test]
    async fn an_unknown_version_is_refused_and_a_local_directory_looked_into() {
        let folder = tempfile::tempdir().unwrap();
        let config = ExternalConfig { data_dir: folder.path().to_owned(), local: true, ..Default::default() };
        assert_eq!(launcher(config.clone()).0.data_dir().await, Ok(DataDir::Empty));
        let config = ExternalConfig { version: Some("3.9.0".into()), ..config };
        assert!(launcher(config).0.preflight().await.is_err());
    }
}
