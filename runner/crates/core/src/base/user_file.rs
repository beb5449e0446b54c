//! Reads the files that users name. A wrong path may lead to a database or a device, so each read
//! has a limit, and a file that is too large is refused before any of it is read.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use crate::human::bytes;

/// The cause inside the [`io::Error`] for a file that exceeds its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is {}", describe_excess(*.size, *.limit))]
pub struct TooLarge {
    /// The file's size in bytes.
    pub size: u64,
    /// The largest allowed size in bytes.
    pub limit: u64,
}

/// Returns `4.0 GiB; the limit is 1.0 MiB`, with exact numbers if the rounded ones are equal.
pub fn describe_excess(size: u64, limit: u64) -> String {
    if bytes(size) == bytes(limit) {
        format!("{} ({size} bytes); the limit is {} ({limit} bytes)", bytes(size), bytes(limit))
    } else {
        format!("{}; the limit is {}", bytes(size), bytes(limit))
    }
}

/// Reads a file or a pipe of at most `limit` bytes.
///
/// # Errors
///
/// Fails if it cannot be read or is too large. The message does not name the path.
pub fn read(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    read_open(File::open(path)?, limit)
}

/// Like [`read`], for a file that is open.
///
/// # Errors
///
/// Fails with [`ErrorKind::FileTooLarge`] if the file exceeds the limit.
pub fn read_open(file: File, limit: u64) -> io::Result<Vec<u8>> {
    compare(file.metadata()?.len(), limit)?;

    let mut content = Vec::new();
    file.take(limit.saturating_add(1)).read_to_end(&mut content)?;
    if content.len() as u64 > limit {
        return Err(io::Error::new(ErrorKind::FileTooLarge, format!("it is too long; the limit is {}", bytes(limit))));
    }
    Ok(content)
}

/// Like [`read`], for UTF-8 text. Drops the byte order mark that Windows editors write.
///
/// # Errors
///
/// Also fails if the content is not UTF-8.
pub fn read_text(path: &Path, limit: u64) -> io::Result<String> {
    let mut text = String::from_utf8(read(path, limit)?)
        .map_err(|_| io::Error::new(ErrorKind::InvalidData, "it is not valid UTF-8; save it as UTF-8"))?;
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    Ok(text)
}

/// Checks a file that a library will read without a limit. Leaves a missing file to that library.
///
/// # Errors
///
/// Fails for a file that is too large, and for a device, whose size is unknown.
pub fn check_size(path: &Path, limit: u64) -> io::Result<()> {
    let Ok(metadata) = fs::metadata(path) else { return Ok(()) };
    let kind = metadata.file_type();
    if (kind.is_block_device() || kind.is_char_device()) && path != Path::new("/dev/null") {
        return Err(io::Error::new(ErrorKind::InvalidInput, "it is a device, not a file"));
    }
    compare(metadata.len(), limit)
}

fn compare(size: u64, limit: u64) -> io::Result<()> {
    if size > limit { Err(io::Error::new(ErrorKind::FileTooLarge, TooLarge { size, limit })) } else { Ok(()) }
}
