//! What the process, static pod and systemd launchers answer alike, from the member's settings.

/// Implements the methods of `Launcher` that read only `self.config.member`. The trait's crate does
/// not know that type, so they cannot be default methods.
macro_rules! forward_member_settings {
    () => {
        fn data_dir_path(&self) -> std::path::PathBuf {
            self.config.member.data_dir.clone()
        }

        fn data_dir_name(&self) -> String {
            self.config.member.directories().name()
        }

        fn metrics_url(&self) -> Option<String> {
            self.config.member.metrics_url.clone()
        }

        fn quota(&self) -> Option<u64> {
            self.config.member.quota()
        }

        fn max_learners(&self) -> usize {
            self.config.member.max_learners()
        }

        fn election_timeout(&self) -> std::time::Duration {
            self.config.member.election_timeout()
        }
    };
}

pub(crate) use forward_member_settings;
