//! Checks the stream that `Maintenance.Snapshot` sends: a database, and its SHA-256 as the last 32 bytes.
//!
//! Source: etcd's `server/etcdserver/api/v3rpc/maintenance.go` (`Snapshot`) and `etcdutl/snapshot/v3_snapshot.go`, the
//! same from 3.4 to 3.7. A database consists of pages, so its length is a multiple of 512. A stream that is 32 bytes
//! longer has the hash.

use sha2::{Digest, Sha256};

/// The length of the hash in bytes.
const HASH: usize = 32;

/// The smallest size of a page in bytes.
const SECTOR: u64 = 512;

/// Checks a stream piece by piece, and tells at its end whether it was received completely. This proves the stream, not
/// the member that sent it.
#[derive(Default)]
pub(crate) struct StreamCheck {
    hasher: Sha256,
    /// The last bytes so far, which may be the hash.
    tail: Vec<u8>,
    length: u64,
    /// The length of the database, according to the first piece. `None` before that.
    told: Option<u64>,
}

/// Why a copy cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum StreamError {
    /// The stream ended early, or the member sends no hash.
    #[error("the copy is incomplete: {0} bytes are not a database followed by its hash")]
    Cut(u64),
    /// The stream does not end: etcd sends empty pieces forever if its own disk fails during the copy.
    #[error("the member keeps sending past the end of its database, or sends empty pieces: check its disk")]
    Endless,
    /// The data was changed in transit.
    #[error("the copy was damaged in transit: its SHA-256 does not match the one that was sent")]
    Damaged,
}

impl StreamCheck {
    /// Takes the next piece of the stream. `remaining` is the number of bytes still to come, as sent with the piece.
    ///
    /// # Errors
    ///
    /// Fails if the piece is empty or goes beyond the expected length: such a stream would never end.
    pub(crate) fn push(&mut self, piece: &[u8], remaining: u64) -> Result<(), StreamError> {
        self.length += piece.len() as u64;
        let told = *self.told.get_or_insert_with(|| remaining.saturating_add(self.length));
        if piece.is_empty() || self.length > told.saturating_add(HASH as u64) {
            return Err(StreamError::Endless);
        }
        let (body, end) = piece.split_at(piece.len().saturating_sub(HASH));
        let sure = (self.tail.len() + end.len()).saturating_sub(HASH);
        self.hasher.update(&self.tail[..sure]);
        self.hasher.update(body);
        self.tail.drain(..sure);
        self.tail.extend_from_slice(end);
        Ok(())
    }

    /// Returns the number of bytes so far, including the hash.
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// Returns the length of the database, without the hash.
    ///
    /// # Errors
    ///
    /// Fails if the stream is incomplete or damaged.
    pub(crate) fn finish(self) -> Result<u64, StreamError> {
        let database = self.length.saturating_sub(HASH as u64);
        if database == 0 || !database.is_multiple_of(SECTOR) {
            return Err(StreamError::Cut(self.length));
        }
        if self.hasher.finalize().as_slice() == self.tail { Ok(database) } else { Err(StreamError::Damaged) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn sent(database: &[u8]) -> Vec<u8> {
        [database, Sha256::digest(database).as_slice()].concat()
    }

    fn received(stream: &[u8], piece: usize) -> Result<u64, StreamError> {
        let mut check = StreamCheck::default();
        let mut remaining = (stream.len() as u64).saturating_sub(32);
        for piece in stream.chunks(piece) {
            remaining = remaining.saturating_sub(piece.len() as u64);
            check.push(piece, remaining)?;
        }
        check.finish()
    }

    #[test]
    fn what_is_no_database_with_a_hash_is_refused() {
        for length in [0, 31, 32, 512, 513, 543, 545, 1024] {
            assert_eq!(received(&vec![7; length], 100), Err(StreamError::Cut(length as u64)), "{length}");
        }
        assert_eq!(received(&[7; 544], 100), Err(StreamError::Damaged));
    }

    #[test]
    fn a_stream_without_an_end_is_given_up() {
        let mut check = StreamCheck::default();
        check.push(&[7; 512], 512).unwrap();
        assert_eq!(check.push(&[], 512), Err(StreamError::Endless));
        check.push(&[7; 512], 0).unwrap();
        check.push(&[7; 32], 0).unwrap();
        assert_eq!(check.push(&[7], 0), Err(StreamError::Endless));
    }

    proptest! {
        /// Proves that a complete stream is accepted in pieces of any size, and refused if a single bit is changed.
        #[test]
        fn the_whole_is_accepted_and_nothing_else(sectors in 1usize..6, fill in any::<u8>(), piece in 1usize..2000, at in any::<prop::sample::Index>(), bit in 0u8..8) {
            let mut stream = sent(&vec![fill; sectors * 512]);
            prop_assert_eq!(received(&stream, piece), Ok(sectors as u64 * 512));
            let at = at.index(stream.len());
            stream[at] ^= 1u8 << bit;
            prop_assert_eq!(received(&stream, piece), Err(StreamError::Damaged));
            stream.truncate(at);
            prop_assert!(received(&stream, piece).is_err());
        }
    }
}
