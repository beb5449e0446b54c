//! Receives a member's database. The next batch arrives and is hashed while the last one is written.

use futures::future::try_join;

use super::{StreamCheck, StreamError};
use runner_core::Problem;
use runner_core::cluster::{BackupSource, ClusterError, advice};
use runner_core::ports::Tell;
use runner_etcd::{EtcdCluster, Snapshot};

const BATCH_BYTES: usize = 2 << 20;

/// A database whose first piece has arrived, so that its state is fixed.
pub(crate) struct Transfer<'a> {
    source: &'a BackupSource,
    stream: Snapshot,
    check: StreamCheck,
    total_bytes: u64,
    has_ended: bool,
    first_piece: Vec<u8>,
}

impl<'a> Transfer<'a> {
    pub(crate) async fn begin(cluster: &EtcdCluster, source: &'a BackupSource) -> Result<Self, Problem> {
        let stream = cluster.snapshot(&source.endpoint).await.map_err(|error| unreached(&error))?;
        let check = StreamCheck::default();
        let mut transfer = Self { source, stream, check, total_bytes: 0, has_ended: false, first_piece: Vec::new() };
        transfer.first_piece = transfer.fill(Vec::new(), 1).await?;
        Ok(transfer)
    }

    /// Passes the whole stream to `write`, with its checksum, and returns the length of the database. `write` gives each
    /// buffer back: a new one would cost a page fault for every page.
    pub(crate) async fn write_all<Written: Future<Output = Result<Vec<u8>, Problem>>>(
        mut self,
        write: impl Fn(Vec<u8>) -> Written,
        tell: Tell<'_>,
    ) -> Result<u64, Problem> {
        let mut received = std::mem::take(&mut self.first_piece);
        let mut spare = Vec::new();
        while !received.is_empty() {
            (spare, received) = try_join(write(received), self.fill(spare, BATCH_BYTES)).await?;
            if !self.has_ended {
                tell(self.check.length(), self.total_bytes);
            }
        }
        let length = self.check.finish().map_err(|error| describe(self.source, error))?;
        tell(length, length);
        Ok(length)
    }

    /// Returns the buffer with the next bytes: at least `wanted`, unless the stream ends.
    async fn fill(&mut self, mut buffer: Vec<u8>, wanted: usize) -> Result<Vec<u8>, Problem> {
        buffer.clear();
        while buffer.len() < wanted && !self.has_ended {
            let Some(piece) = self.stream.next().await.map_err(|error| unreached(&error))? else {
                self.has_ended = true;
                break;
            };
            self.check.push(&piece.bytes, piece.remaining).map_err(|error| describe(self.source, error))?;
            self.total_bytes = self.total_bytes.max(self.check.length() + piece.remaining);
            buffer.extend_from_slice(&piece.bytes);
        }
        Ok(buffer)
    }
}

fn describe(source: &BackupSource, error: StreamError) -> Problem {
    Problem::new(format!("{}: {error}", source.name))
}

pub(crate) fn unreached(error: &ClusterError) -> Problem {
    advice(error.reason).into_iter().fold(Problem::new(format!("cannot copy: {error}")), Problem::hint)
}
