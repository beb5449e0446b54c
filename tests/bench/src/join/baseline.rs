//! What a copy cannot do without: receiving the database, and writing it.

use std::fs::File;
use std::io::Write;

use anyhow::Result;

use super::site::Site;

const BLOCK_BYTES: usize = 1 << 20;

/// Receives the database of a follower, if there is one, and returns its size.
pub(super) async fn drop_stream(site: &Site) -> Result<usize> {
    let follower = (site.cluster.leader().await + 1) % site.case.voters;
    let mut stream = site.cluster.client_of(follower).await.snapshot().await?;
    let mut bytes = 0;
    while let Some(piece) = stream.message().await? {
        bytes += piece.blob().len();
    }
    Ok(bytes)
}

/// Writes a file in the new member's data directory, and syncs it once.
pub(super) async fn write_file(site: &Site, bytes: usize) -> Result<()> {
    std::fs::create_dir_all(&site.newcomer.data_dir)?;
    let mut file = File::create(site.newcomer.data_dir.join("baseline"))?;
    let write = move || {
        let block = vec![b'x'; BLOCK_BYTES];
        (0..bytes.div_ceil(BLOCK_BYTES)).try_for_each(|_| file.write_all(&block))?;
        file.sync_all()
    };
    Ok(tokio::task::spawn_blocking(write).await??)
}
