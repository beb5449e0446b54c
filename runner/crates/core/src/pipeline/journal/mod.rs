//! The journal of a run: what the run intended to do, and what the results were. The cluster itself is the truth; the
//! journal only says which part of it belongs to this run.
//!
//! Each line is one record with a checksum in front, synced to the disk before the change that it announces. An
//! incomplete last line (the machine died while it was written) is dropped, because the change that it announced had
//! not begun. A complete line that does not match its checksum is an error, even if it is the last one, because the
//! change that it announced may have been made.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use jiff::Timestamp;
use rustix::fs::{FallocateFlags, FileType, OFlags};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

pub use self::beginning::{Beginning, stored_plan};
use crate::cluster::{MemberId, MemberList};
use crate::lockable_file::LockableFile;
use crate::owned::{ours, refused};
use crate::ports::{DataDir, Identity};
use crate::terms::Outcome;
use crate::user_file::{check_size, describe_excess};
use crate::{Failure, clock};

mod beginning;

/// The size of the largest journal that is read. One usually has a few KiB, but 0.1.0 has kept all of a run's rule files in it.
const MAX_JOURNAL_BYTES: u64 = 64 << 20;

/// One record of the journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "record", rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub enum Record {
    /// The run began.
    Begun(Box<Beginning>),
    /// Another member's database is about to be copied to this node. Only journals up to runner 0.3.0 have copies.
    CopyIntended {
        /// The state of the data directory before the copy. What was in it does not belong to this run.
        data_dir: DataDir,
    },
    /// The member whose place the new one takes is about to be removed, before the new one is added.
    ReplaceIntended,
    /// The member whose place the new one has taken stays, because the operator has called off its removal.
    ReplaceGivenUp,
    /// The member is about to be added.
    AddIntended {
        /// The member list before the add. The members in it do not belong to this run.
        before: MemberList,
        /// The state of the data directory before the add. What was in it does not belong to this run.
        data_dir: DataDir,
    },
    /// The voters' client URLs have changed.
    Seen {
        /// The new member list.
        list: MemberList,
    },
    /// The member was added, according to etcd's answer or, if that was lost, to the member list.
    Added {
        /// Its id.
        id: MemberId,
    },
    /// A member that this run did not add was taken over.
    Adopted {
        /// Its id.
        id: MemberId,
    },
    /// The member's process is about to be started.
    StartIntended {
        /// Whether the process was already running. If so, the undo leaves a member that was taken over running.
        #[serde(default)]
        running: bool,
    },
    /// A copy is about to become the member's initial data.
    Seeded {},
    /// The copy did not become the member's initial data: the member starts without data.
    Unseeded,
    /// The member cannot use its copy. It is about to be removed, and added again without a copy.
    SeedGivenUp,
    /// The member that could not use its copy is removed, with its data. The run is where it was before the add, and
    /// makes no other copy.
    SeedUndone,
    /// The promotion is about to be requested.
    PromoteIntended,
    /// The member is a voter.
    Promoted,
    /// The undo began. This run will not promote the member any more.
    UndoIntended,
    /// The undo was given up because the member is a voter. The run goes on to verify it.
    UndoGivenUp,
    /// The run is over.
    Finished {
        /// How it ended.
        outcome: Outcome,
    },
}

/// The state of a run, as its journal's records describe it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JournalState {
    /// The join as it was requested, or `None` if no run has begun.
    pub begun: Option<Beginning>,
    /// The state of the data directory before the first copy, or `None` if no copy was intended.
    pub copy_intended: Option<DataDir>,
    /// Whether the member whose place the new one takes may have been removed before the new one was added.
    pub replace_intended: bool,
    /// Whether the member whose place the new one has taken stays after all.
    pub replace_given_up: bool,
    /// The member list and the state of the data directory before the first add, or `None` if no add was intended.
    pub before: Option<(MemberList, DataDir)>,
    /// The newest member list.
    pub members: Option<MemberList>,
    /// The number of adds that may have been sent.
    pub add_intents: usize,
    /// The id of the member that this run added.
    pub added: Option<MemberId>,
    /// The id of the member that this run took over.
    pub adopted: Option<MemberId>,
    /// Whether the member's process may have been started.
    pub start_intended: bool,
    /// Whether the process was already running before this run would have started it.
    pub was_running: bool,
    /// Whether the promotion may have been requested.
    pub promote_intended: bool,
    /// Whether the member is known to be a voter.
    pub promoted: bool,
    /// Whether the run has paused between its promotion and the removal of the member that it replaces.
    pub has_paused: bool,
    /// Whether the undo has begun.
    pub undo_intended: bool,
    /// How the run ended, or `None` if it has not ended.
    pub finished: Option<Outcome>,
}

/// The storage for the journal's lines.
trait Store: Send + Sync {
    fn append(&mut self, line: &[u8]) -> io::Result<()>;
}

/// A journal that is open for writing.
pub struct Journal {
    store: Box<dyn Store>,
    state: JournalState,
    place: String,
}

/// The content of a journal that was only read.
#[derive(Clone, Debug, PartialEq)]
pub struct Peeked {
    /// The state of the run.
    pub state: JournalState,
    /// Whether a runner process has the journal open.
    pub busy: bool,
}

/// Why a journal cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The journal cannot be read or written.
    #[error("cannot use the journal {path}: {error}")]
    Io {
        /// The path of the journal.
        path: String,
        /// The system's error.
        error: io::Error,
    },
    /// A complete line does not match its checksum or cannot be read.
    #[error("the journal {path} is damaged in line {line}: {what}")]
    Damaged {
        /// The path of the journal.
        path: String,
        /// The number of the line, counted from 1.
        line: usize,
        /// What is wrong with the line.
        what: String,
    },
    /// The journal may contain what another user has written: it is a link or not a regular file, or it or its folder
    /// belongs to another user or can be written by other users.
    #[error("the journal {path} cannot be trusted: {why}")]
    Untrusted {
        /// The path of the journal.
        path: String,
        /// The reason.
        why: String,
    },
    /// Another runner process has the journal open.
    #[error("another runner process is working on this node: it holds {path}")]
    Busy {
        /// The path of the journal.
        path: String,
    },
}

/// A record with its time.
#[derive(Serialize, Deserialize)]
struct Line {
    at: Timestamp,
    /// Whether the run has paused here, as the operator asked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    paused: bool,
    #[serde(flatten)]
    record: Record,
}

impl Journal {
    /// Opens the journal in this file and reads its records. Creates the file (mode 0600) and its folder (mode 0700) if
    /// they do not exist. Only one process at a time can have a journal open.
    ///
    /// # Errors
    ///
    /// See [`JournalError`]. A journal that other users could have written is refused, because the undo removes the
    /// member that the journal names.
    pub fn open(path: &Path) -> Result<Self, JournalError> {
        let failed = |error| JournalError::Io { path: path.display().to_string(), error };
        let untrusted = |what: &str, error: io::Error| JournalError::Untrusted {
            path: path.display().to_string(),
            why: format!("{what}{error}"),
        };
        if let Some(folder) = path.parent() {
            make_folder(folder).map_err(failed)?;
            let folder = File::open(folder).map_err(failed)?;
            ours(&folder, FileType::Directory).map_err(|e| untrusted("its directory is unsafe: ", e))?;
        }
        let mut options = OpenOptions::new();
        options.read(true).append(true).create(true).mode(0o600).custom_flags(OFlags::NOFOLLOW.bits() as i32);
        let mut file = loop {
            let file = options.open(path).map(LockableFile::from).map_err(|error| match Errno::from_io_error(&error) {
                Some(Errno::LOOP) => untrusted("", refused("it is a link")),
                _ => failed(error),
            })?;
            ours(&file, FileType::RegularFile).map_err(|e| untrusted("", e))?;
            match patiently(&file) {
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => return Err(JournalError::Busy { path: path.display().to_string() }),
                Err(TryLockError::Error(error)) => return Err(failed(error)),
            }
            // Another runner may have moved the file aside after we opened it and before we locked it. The path then
            // leads to another file, or to none.
            match fs::symlink_metadata(path) {
                Ok(named) if same_file(&named, &file.metadata().map_err(failed)?) => break file,
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(failed(error)),
            }
        };
        check_size(path, MAX_JOURNAL_BYTES).map_err(failed)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(failed)?;
        let Content { state, good } = read(&bytes, &path.display().to_string())?;
        if good < bytes.len() {
            file.set_len(good as u64).map_err(failed)?;
            file.seek(SeekFrom::End(0)).map_err(failed)?;
        }
        let store = Box::new(FileStore::new(file, path, good as u64));
        Ok(Self { store, state, place: path.display().to_string() })
    }

    /// Reads the journal in this file without changing it, for commands that do not write to it. Returns `None` if
    /// there is no journal.
    ///
    /// # Errors
    ///
    /// See [`JournalError`]. Never returns `Busy`.
    pub fn peek(path: &Path) -> Result<Option<Peeked>, JournalError> {
        let failed = |error| JournalError::Io { path: path.display().to_string(), error };
        let mut options = OpenOptions::new();
        let mut file = match options.read(true).custom_flags(OFlags::NOFOLLOW.bits() as i32).open(path) {
            Ok(file) => LockableFile::from(file),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(failed(error)),
        };
        let busy = matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock));
        check_size(path, MAX_JOURNAL_BYTES).map_err(failed)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(failed)?;
        let state = read(&bytes, &path.display().to_string())?.state;
        Ok(Some(Peeked { state, busy }))
    }

    /// Reads a finished run's journal, but leaves out its plan and its set-up if those are large. Returns `None` if it cannot be read.
    pub fn skim(path: &Path) -> Option<JournalState> {
        let size = fs::symlink_metadata(path).ok().filter(fs::Metadata::is_file)?.len();
        if let Some(start) = size.checked_sub(KEPT) {
            let mut end = vec![0; KEPT as usize];
            File::open(path).ok()?.read_exact_at(&mut end, start).ok()?;
            // Only the first record can be this long.
            if let Some(at) = end.iter().position(|byte| *byte == b'\n').filter(|at| *at > end.len() / 2) {
                return read(&end[at + 1..], "").ok().map(|content| content.state);
            }
        }
        Some(Self::peek(path).ok()??.state)
    }

    /// Creates a journal that ends with the process, for a run that has nothing to resume or to undo.
    pub(super) fn transient() -> Self {
        Self { store: Box::new(MemoryStore(Arc::default())), state: JournalState::default(), place: "(memory)".to_owned() }
    }

    /// Opens a journal in memory, and reads the records in `lines`. It is for the simulated cluster, where `lines` survives a
    /// simulated crash.
    pub fn in_memory(lines: &Arc<Mutex<Vec<u8>>>) -> Result<Self, JournalError> {
        let place = "(memory)".to_owned();
        let mut held = lines.lock().unwrap_or_else(PoisonError::into_inner);
        let Content { state, good } = read(&held, &place)?;
        held.truncate(good);
        drop(held);
        Ok(Self { store: Box::new(MemoryStore(Arc::clone(lines))), state, place })
    }

    /// Returns the state of the run.
    pub fn state(&self) -> &JournalState {
        &self.state
    }

    /// Writes one record and waits until it is on the disk.
    pub fn write(&mut self, record: Record) -> Result<(), JournalError> {
        self.append(record, false)
    }

    /// Records such a pause.
    pub(super) fn write_pause(&mut self) -> Result<(), JournalError> {
        self.append(Record::Promoted, true)
    }

    fn append(&mut self, record: Record, paused: bool) -> Result<(), JournalError> {
        let line = encode(&Line { at: clock::now(), paused, record: record.clone() });
        let failed = |error| JournalError::Io { path: self.place.clone(), error };
        // The run's other records must fit, too.
        let (size, limit) = (line.len() as u64, MAX_JOURNAL_BYTES - KEPT);
        if size > limit {
            let text = format!("its policies and settings are too large to keep: {}", describe_excess(size, limit));
            return Err(failed(io::Error::new(io::ErrorKind::FileTooLarge, text)));
        }
        self.store.append(&line).map_err(failed)?;
        self.state.apply(record);
        self.state.has_paused |= paused;
        Ok(())
    }
}

impl JournalState {
    fn apply(&mut self, record: Record) {
        match record {
            Record::Begun(beginning) => self.begun = Some(*beginning),
            // The first record counts: later, the directory may have been created by this run.
            Record::CopyIntended { data_dir } => drop(self.copy_intended.get_or_insert(data_dir)),
            Record::ReplaceIntended => self.replace_intended = true,
            Record::ReplaceGivenUp => self.replace_given_up = true,
            Record::AddIntended { before, data_dir } => {
                self.add_intents += 1;
                self.members = Some(before.clone());
                // The first record counts: a repeated one comes after an add that may have been applied.
                self.before.get_or_insert((before, data_dir));
            }
            Record::Seen { list } => self.members = Some(list),
            Record::Added { id } => self.added = Some(id),
            Record::Adopted { id } => self.adopted = Some(id),
            Record::StartIntended { running } => {
                // The first record counts: after it, a running process may be the one that this run started.
                self.was_running = if self.start_intended { self.was_running } else { running };
                self.start_intended = true;
            }
            // The member starts from whatever data it has.
            Record::Seeded {} | Record::Unseeded => {}
            Record::SeedUndone => {
                (self.before, self.add_intents, self.added) = (None, 0, None);
                (self.start_intended, self.was_running, self.undo_intended) = (false, false, false);
            }
            Record::PromoteIntended => self.promote_intended = true,
            Record::Promoted => self.promoted = true,
            Record::UndoIntended | Record::SeedGivenUp => self.undo_intended = true,
            Record::UndoGivenUp => self.undo_intended = false,
            Record::Finished { outcome } => self.finished = Some(outcome),
        }
    }

    /// Returns the join as it was requested.
    ///
    /// # Errors
    ///
    /// Fails if no run has begun.
    pub fn require_beginning(&self) -> Result<&Beginning, Failure> {
        self.begun.as_ref().ok_or_else(|| Failure::bad_input("the journal holds no run"))
    }

    /// Returns the client URLs of the voters, as far as they are known.
    pub fn endpoints(&self) -> impl Iterator<Item = &String> {
        self.members.iter().flat_map(MemberList::voters).flat_map(|member| &member.client_urls)
    }

    /// Returns the ids of our member, as they are in its write-ahead log. `None` as long as there is no such member.
    pub fn identity(&self) -> Option<Identity> {
        let (before, _) = self.before.as_ref()?;
        Some(Identity { cluster_id: before.cluster_id, member_id: self.member()? })
    }

    /// Returns the members before the run's first change, or `None` if no add was intended.
    pub fn members_at_start(&self) -> Option<MemberList> {
        let mut list = self.before.as_ref()?.0.clone();
        let replaced = self.begun.as_ref().and_then(|begun| begun.join.replaces.as_ref());
        // A member that leaves first is gone by the time of the add.
        if let Some(old) = replaced.filter(|old| list.get(old.member.id).is_none()) {
            list.members.push(old.member.clone());
        }
        Some(list)
    }

    /// Returns the member that this run works on, whether it was added or taken over.
    pub fn member(&self) -> Option<MemberId> {
        self.added.or(self.adopted)
    }

    /// Whether the journal holds a run that has not ended. A stuck run has not ended.
    pub fn unfinished(&self) -> bool {
        self.begun.is_some() && !matches!(self.finished, Some(outcome) if outcome != Outcome::Stuck)
    }
}

/// Encodes a record as a line: the CRC-32 of the JSON in hex, a space, the JSON, a newline.
fn encode(line: &Line) -> Vec<u8> {
    let json = serde_json::to_string(line).unwrap_or_default();
    format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes())).into_bytes()
}

/// What a journal's lines say.
#[derive(Debug)]
struct Content {
    state: JournalState,
    /// The length of all complete lines in bytes.
    good: usize,
}

/// Reads all records.
fn read(bytes: &[u8], path: &str) -> Result<Content, JournalError> {
    let mut state = JournalState::default();
    let mut good = 0;
    let mut number = 0;
    while good < bytes.len() {
        number += 1;
        let rest = &bytes[good..];
        let Some(end) = rest.iter().position(|b| *b == b'\n') else { break };
        match decode(&rest[..end]) {
            Ok(line) => {
                state.has_paused |= line.paused;
                state.apply(line.record);
            }
            Err(what) => return Err(JournalError::Damaged { path: path.to_owned(), line: number, what }),
        }
        good += end + 1;
    }
    Ok(Content { state, good })
}

fn decode(line: &[u8]) -> Result<Line, String> {
    let text = std::str::from_utf8(line).map_err(|_| "not UTF-8".to_owned())?;
    let (sum, json) = text.split_once(' ').ok_or("no checksum")?;
    let sum = u32::from_str_radix(sum, 16).map_err(|_| "no checksum".to_owned())?;
    if sum != crc32fast::hash(json.as_bytes()) {
        return Err("its checksum does not match".to_owned());
    }
    serde_json::from_str(json).map_err(|e| format!("it may be from another version of runner: {e}"))
}

struct FileStore {
    file: LockableFile,
    path: PathBuf,
    /// The length of all complete lines in bytes.
    good: u64,
    /// Whether an incomplete line could not be cut off. Another line after it would make the journal unreadable.
    spoilt: bool,
}

/// The disk space in bytes that is reserved when the journal is opened. A run's records take about 10 kB, and the undo
/// must be able to write its records even if the learner's own database has filled the disk.
const KEPT: u64 = 64 << 10;

impl FileStore {
    fn new(file: LockableFile, path: &Path, good: u64) -> Self {
        // Some file systems cannot reserve space; the run goes on without it.
        let _ = rustix::fs::fallocate(&*file, FallocateFlags::KEEP_SIZE, 0, good + KEPT);
        Self { file, path: path.to_owned(), good, spoilt: false }
    }

    /// Writes a line and waits until it is on the disk. If that fails, cuts off what was written of it.
    fn write(&mut self, line: &[u8]) -> io::Result<()> {
        if self.spoilt {
            return Err(io::Error::other("an earlier line was written only in part and cannot be removed"));
        }
        let written = self.file.write_all(line).and_then(|()| self.file.sync_data());
        match &written {
            Ok(()) => self.good += line.len() as u64,
            Err(_) => self.spoilt = self.file.set_len(self.good).and_then(|()| self.file.sync_data()).is_err(),
        }
        written
    }
}

/// Creates the folder and its missing parents with mode 0700. All new directory entries are on the disk when this
/// returns.
fn make_folder(folder: &Path) -> io::Result<()> {
    let missing: Vec<&Path> = folder.ancestors().take_while(|path| !path.as_os_str().is_empty() && !path.exists()).collect();
    fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    for made in missing {
        if let Some(parent) = made.parent() {
            File::open(if parent.as_os_str().is_empty() { Path::new(".") } else { parent })?.sync_all()?;
        }
    }
    Ok(())
}

/// Locks the file, and waits a moment if it is locked: [`Journal::peek`] holds the lock only briefly, but a runner
/// holds it until it ends.
fn patiently(file: &File) -> Result<(), TryLockError> {
    for _ in 0..20 {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => std::thread::sleep(std::time::Duration::from_millis(10)),
            other => return other,
        }
    }
    file.try_lock()
}

fn same_file(a: &fs::Metadata, b: &fs::Metadata) -> bool {
    (a.dev(), a.ino()) == (b.dev(), b.ino())
}

impl Store for FileStore {
    fn append(&mut self, line: &[u8]) -> io::Result<()> {
        self.write(line)?;
        // With the first line, the file's directory entry must be on the disk, too, or a power cut could lose the file.
        if self.file.metadata()?.len() == line.len() as u64
            && let Some(folder) = self.path.parent()
        {
            File::open(folder)?.sync_all()?;
        }
        Ok(())
    }
}

struct MemoryStore(Arc<Mutex<Vec<u8>>>);

impl Store for MemoryStore {
    fn append(&mut self, line: &[u8]) -> io::Result<()> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(line);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
