//! What a copy cannot do without: receiving the database, and writing it.

use std::fs::File;
use std::io::Write;
use std::thread;

use anyhow::{Result, anyhow};
use runner_harness::{ClientFiles, connect};

use super::site::Site;

const BLOCK_BYTES: usize = 1 << 20;

/// Receives the database of a follower, if there is one, and returns its size.
pub(super) async fn drop_stream(site: &Site<'_>) -> Result<usize> {
    let follower = (site.cluster.leader().await + 1) % site.case.voters;
    let endpoint = site.cluster.members[follower].client_url.clone();
    let files = site.cluster.client_files();
    // A connection begins on the host of the thread that opens it.
    let start = || thread::spawn(move || count_bytes(endpoint, files));
    let receiver = match site.host {
        Some(host) => host.inside(start),
        None => start(),
    };
    tokio::task::spawn_blocking(|| receiver.join()).await?.map_err(|_| anyhow!("the receiver has panicked"))?
}

#[tokio::main(flavor = "current_thread")]
async fn count_bytes(endpoint: String, files: Option<ClientFiles>) -> Result<usize> {
    let mut stream = connect(&[endpoint], files.as_ref()).await?.snapshot().await?;
    let mut bytes = 0;
    while let Some(piece) = stream.message().await? {
        bytes += piece.blob().len();
    }
    Ok(bytes)
}

/// Writes a file in the new member's data directory, and syncs it once.
pub(super) async fn write_file(site: &Site<'_>, bytes: usize) -> Result<()> {
    std::fs::create_dir_all(&site.newcomer.data_dir)?;
    let mut file = File::create(site.newcomer.data_dir.join("baseline"))?;
    let write = move || {
        let block = vec![b'x'; BLOCK_BYTES];
        (0..bytes.div_ceil(BLOCK_BYTES)).try_for_each(|_| file.write_all(&block))?;
        file.sync_all()
    };
    Ok(tokio::task::spawn_blocking(write).await??)
}
