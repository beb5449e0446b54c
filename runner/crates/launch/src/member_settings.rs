//! What several launchers answer alike.

/// Implements the methods of `Launcher` that read only `self.config.member`.
macro_rules! forward_member_settings {
    () => {
        fn data_dir_path(&self) -> std::path::PathBuf {
            self.config.member.data_dir.clone()
        }

        fn data_dir_name(&self) -> String {
            self.config.member.directories().name()
        }

        fn knows_log_dir(&self) -> bool {
            true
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
