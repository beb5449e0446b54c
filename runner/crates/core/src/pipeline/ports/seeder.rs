//! The seeder, as a trait: copies another member's database for the new member, before the cluster is changed. It is a
//! trait because a copy depends on etcd's protocol and files.

use std::time::Duration;

use async_trait::async_trait;

use crate::Problem;
use crate::cluster::{Member, MemberId, Result as ClusterResult};
use crate::pipeline::Identity;

/// A member whose database is copied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// Its id.
    pub id: MemberId,
    /// Its name.
    pub name: String,
    /// The endpoint at which it answers.
    pub endpoint: String,
    /// The size of its database in bytes, as it last reported it.
    pub db_size: u64,
}

/// The description of a finished copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Copied {
    /// The member whose database was copied.
    pub source: MemberId,
    /// The index of the last log entry in the copy.
    pub index: u64,
    /// That entry's term.
    pub term: u64,
    /// The members at that entry, with their roles.
    pub members: Vec<Member>,
    /// The size of the database in bytes.
    pub bytes: u64,
}

/// A copy that failed. What was written of it is still on the disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyError {
    /// Whether another try may succeed: from another member, or a moment later.
    pub again: bool,
    /// What went wrong.
    pub problem: Problem,
}

/// The result of comparing two members' data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// The data is the same up to this revision.
    Same {
        /// The revision of the key-value store.
        revision: i64,
    },
    /// The data differs at this revision.
    Differs {
        /// The revision of the key-value store.
        revision: i64,
    },
    /// The data cannot be compared at the moment, for this reason.
    Later(String),
    /// The other member would not answer requests for longer than it may.
    TooLong,
}

/// Receives the progress of a copy: how many bytes have arrived, and how many there are in all.
pub type Tell<'a> = &'a (dyn Fn(u64, u64) + Send + Sync);

/// Copies a member's database to this node, and turns the copy into the new member's initial data.
#[async_trait]
pub trait Seeder: Send + Sync {
    /// Checks whether the new member can start with a copy of this many bytes on this node. Changes nothing.
    ///
    /// # Errors
    ///
    /// Fails with the reason if it cannot.
    async fn preflight(&self, bytes: u64) -> Result<(), Problem>;

    /// Returns the most bytes that it copies per second, or `None` if there is no limit.
    fn rate(&self) -> Option<u64>;

    /// Copies the source's database. Removes an earlier copy first. Returns once the copy is on the disk and was read
    /// back. A call that is cancelled halfway leaves what it has written.
    ///
    /// # Errors
    ///
    /// Fails if the source, the network or the disk fails, or if no member can start with this copy.
    async fn copy(&self, source: &Source, tell: Tell<'_>) -> Result<Copied, CopyError>;

    /// Turns the last copy into the data of this member, which was added after the copy was made. The data appears all
    /// at once, when it is complete.
    ///
    /// # Errors
    ///
    /// Fails if there is no copy, if the copy already contains this member, or if the disk fails.
    async fn finish(&self, whose: &Identity) -> Result<(), Problem>;

    /// Whether [`Self::finish_at_start`] keeps etcd from its initial corruption check on this node. Changes nothing.
    async fn can_skip_initial_check(&self) -> bool;

    /// Like [`Self::finish`], but the data appears only while etcd starts, so that it skips its initial corruption check as at
    /// any first start. If this process ends before, the member starts without data.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::finish`].
    async fn finish_at_start(&self, whose: &Identity) -> Result<(), Problem>;

    /// Returns the `--snapshot-catchup-entries` of the member at this endpoint, or `None` if it is not known to have one.
    async fn read_kept_entries(&self, endpoint: &str) -> Option<u64>;

    /// Compares the data of this node's member, which has the peer URL `own`, with that of the member at the endpoint
    /// `other`, at a revision that both have. Each of them reads all of its data for that; meanwhile it accepts no
    /// writes and answers hardly any requests. So this node's member goes first. If it takes longer than `at_most`, the
    /// other member is not asked. The other member gets a few times as long before the comparison is given up.
    ///
    /// # Errors
    ///
    /// Fails if one of them does not answer.
    async fn compare(&self, own: &str, other: &str, at_most: Duration) -> ClusterResult<Comparison>;

    /// Removes a copy that has not become a member's data, and returns whether there was anything to remove. With
    /// `folder`, also removes the data directory if nothing else is in it.
    ///
    /// # Errors
    ///
    /// Fails if the disk fails.
    async fn discard(&self, folder: bool) -> Result<bool, Problem>;
}
