//! Receives a member's database.

use std::time::Duration;

use etcd_client::SnapshotStreaming;
use tokio::time::timeout;

use super::connect::Target;
use super::{ClusterError, EtcdCluster, Reason, Result, error};

/// How long a member may send nothing. It commits and opens its database before it sends the first piece, and reads the
/// others from its own disk, in pieces of 32 KiB (server/etcdserver/api/v3rpc/maintenance.go).
const PIECE_TIMEOUT: Duration = Duration::from_secs(15);

/// A database that is being received. Dropping it ends the transfer.
pub struct Snapshot {
    stream: SnapshotStreaming,
    endpoint: String,
    target: Target,
}

/// The next bytes of a database.
#[derive(Debug)]
pub struct Piece {
    /// The bytes.
    pub bytes: Vec<u8>,
    /// How many bytes are still to come, as the member reports it; without the hash at the end.
    pub remaining: u64,
}

impl EtcdCluster {
    /// Starts to receive the database of the member at this endpoint, in the state that it has when the first piece
    /// comes.
    ///
    /// # Errors
    ///
    /// Fails like every call. A member whose own disk fails sends no error: see `StreamCheck` of `runner-database`.
    pub async fn snapshot(&self, endpoint: &str) -> Result<Snapshot> {
        let target = Target::parse(endpoint, self.tls.as_ref())?;
        let stream =
            self.call(endpoint, PIECE_TIMEOUT, |client| async move { client.maintenance_client().snapshot().await }).await?;
        Ok(Snapshot { stream, endpoint: endpoint.to_owned(), target })
    }
}

impl Snapshot {
    /// Returns the next piece, or `None` at the end.
    ///
    /// # Errors
    ///
    /// Fails if the connection breaks or if nothing comes for 15 s.
    pub async fn next(&mut self) -> Result<Option<Piece>> {
        match timeout(PIECE_TIMEOUT, self.stream.message()).await {
            Ok(Ok(piece)) => {
                Ok(piece.map(|piece| Piece { bytes: piece.blob().to_owned(), remaining: piece.remaining_bytes() }))
            }
            Ok(Err(failure)) => Err(error::classify(failure, &self.target, &self.endpoint)),
            Err(_) => {
                let text = format!("no part of the database arrived for {}", humantime::format_duration(PIECE_TIMEOUT));
                Err(ClusterError::new(Reason::DeadlineExceeded, text, &self.endpoint))
            }
        }
    }
}
