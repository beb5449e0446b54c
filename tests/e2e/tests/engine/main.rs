//! Tests of joins with real etcd: all ways to begin and to end one, and what etcd really answers.

mod backup;
mod certificates;
mod concurrent_joins;
mod demo;
mod etcd_adapter;
mod etcd_lock;
mod external;
mod harness;
mod joins;
mod kill9;
mod launch;
mod mixed_versions;
mod ownership;
mod plan;
mod proof;
mod refusals;
mod removal;
mod replace;
mod seed;
mod silent_learner;
mod snapshot;
mod standby;
mod users;
mod wal_dir;
mod watch;
mod ways_on;
