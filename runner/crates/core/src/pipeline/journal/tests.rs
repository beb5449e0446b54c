use std::os::unix::fs::PermissionsExt as _;

use super::*;

fn written(records: &[Record]) -> Vec<u8> {
    records.iter().flat_map(|r| encode(&Line { paused: false, at: Timestamp::UNIX_EPOCH, record: r.clone() })).collect()
}

#[test]
fn what_is_written_is_read_again() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state/journal");
    let mut journal = Journal::open(&path).unwrap();
    journal.write(Record::AddIntended { before: MemberList::default(), data_dir: DataDir::Absent }).unwrap();
    journal.write(Record::Added { id: MemberId(0xabc) }).unwrap();
    assert!(matches!(Journal::open(&path), Err(JournalError::Busy { .. })));
    drop(journal);
    let journal = Journal::open(&path).unwrap();
    assert_eq!(journal.state().added, Some(MemberId(0xabc)));
    assert_eq!(journal.state().before, Some((MemberList::default(), DataDir::Absent)));
}

#[test]
fn what_others_could_have_written_is_not_believed() {
    let folder = tempfile::tempdir().unwrap();
    let state = folder.path().join("state");
    let path = state.join("journal");
    drop(Journal::open(&path).unwrap());
    let refused = |said: &str| match Journal::open(&path) {
        Err(error @ JournalError::Untrusted { .. }) => {
            let words = error.to_string();
            assert!(words.ends_with(said), "{words}");
        }
        Err(error) => panic!("{error}"),
        Ok(_) => panic!("taken, not {said}"),
    };
    let mode = |path: &Path, mode| fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    for open in [0o620, 0o602, 0o666] {
        mode(&path, open);
        refused("cannot be trusted: other users can write to it");
    }
    mode(&path, 0o600);
    mode(&state, 0o777);
    refused("cannot be trusted: its directory is unsafe: other users can write to it");
    mode(&state, 0o700);
    drop(Journal::open(&path).unwrap());
    let elsewhere = folder.path().join("elsewhere");
    fs::rename(&path, &elsewhere).unwrap();
    std::os::unix::fs::symlink(&elsewhere, &path).unwrap();
    refused("cannot be trusted: it is a link");
    fs::remove_file(&path).unwrap();
    rustix::fs::mknodat(rustix::fs::CWD, &path, FileType::Fifo, rustix::fs::Mode::RUSR | rustix::fs::Mode::WUSR, 0).unwrap();
    refused("cannot be trusted: it has the wrong file type");
    // Only root can change the owner of a file.
    if rustix::process::geteuid().is_root() {
        fs::remove_file(&path).unwrap();
        fs::rename(&elsewhere, &path).unwrap();
        std::os::unix::fs::chown(&path, Some(65_534), None).unwrap();
        refused("cannot be trusted: it belongs to another user");
    }
}

#[test]
fn who_only_looks_changes_nothing_and_is_in_nobodys_way() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state/journal");
    assert_eq!(Journal::peek(&path).unwrap(), None);
    assert!(!path.parent().unwrap().exists());
    let mut journal = Journal::open(&path).unwrap();
    journal.write(Record::PromoteIntended).unwrap();
    let seen = Journal::peek(&path).unwrap().unwrap();
    assert!(seen.busy && seen.state.promote_intended);
    drop(journal);
    assert!(!Journal::peek(&path).unwrap().unwrap().busy);
    // `peek` does not cut off an incomplete line.
    fs::OpenOptions::new().append(true).open(&path).unwrap().write_all(b"torn").unwrap();
    let length = fs::metadata(&path).unwrap().len();
    assert!(Journal::peek(&path).unwrap().unwrap().state.promote_intended);
    assert_eq!(fs::metadata(&path).unwrap().len(), length);
}

#[test]
fn a_line_that_was_written_in_part_is_taken_back() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("journal");
    let mut journal = Journal::open(&path).unwrap();
    journal.write(Record::PromoteIntended).unwrap();
    drop(journal);
    let good = fs::metadata(&path).unwrap().len();
    // A failed write has left half a line, as on a full disk.
    let file = OpenOptions::new().read(true).append(true).open(&path).unwrap();
    (&file).write_all(b"0123").unwrap();
    let mut store = FileStore::new(OpenOptions::new().read(true).open(&path).unwrap().into(), &path, good);
    assert!(store.write(b"a whole line\n").is_err(), "the handle is for reading only");
    assert!(store.spoilt, "and cannot cut anything off either");
    assert!(store.write(b"another\n").unwrap_err().to_string().contains("cannot be removed"));
    let mut store = FileStore { file: file.into(), path: path.clone(), good, spoilt: false };
    store.file.set_len(good).unwrap();
    store.write(b"next\n").unwrap();
    assert_eq!(store.good, good + 5);
}

#[test]
fn a_torn_tail_is_dropped_at_every_length() {
    let records = [Record::StartIntended { running: false }, Record::PromoteIntended];
    let whole = written(&records);
    let first = written(&records[..1]).len();
    for length in first..whole.len() {
        let Content { state, good, .. } = read(&whole[..length], "j").unwrap();
        assert_eq!((state.start_intended, state.promote_intended, good), (true, false, first), "cut at {length}");
    }
}

#[test]
fn a_flipped_bit_is_never_misread() {
    let whole = written(&[Record::StartIntended { running: false }, Record::PromoteIntended, Record::Promoted]);
    let honest = read(&whole, "j").unwrap().state;
    for place in 0..whole.len() {
        for bit in 0..8 {
            let mut damaged = whole.clone();
            damaged[place] ^= 1 << bit;
            if let Ok(Content { state, .. }) = read(&damaged, "j") {
                // A flipped bit may make a hex digit upper case (the same checksum), or remove the last newline (an
                // incomplete line).
                let promoted_lost = JournalState { promoted: false, ..honest.clone() };
                assert!(state == honest || state == promoted_lost, "byte {place} bit {bit} was misread");
            }
        }
    }
}

#[test]
fn damage_in_the_middle_is_refused_with_its_line() {
    let mut bytes = written(&[Record::StartIntended { running: false }, Record::PromoteIntended]);
    bytes[12] ^= 1;
    let error = read(&bytes, "journal").unwrap_err().to_string();
    assert_eq!(error, "the journal journal is damaged in line 1: its checksum does not match");
}

#[test]
fn the_lock_ends_although_a_child_has_the_descriptor() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("journal");
    let file = File::create(&path).unwrap();
    patiently(&file).unwrap();
    // A duplicate shares the lock exactly as a forked child's descriptor does.
    let _inherited = file.try_clone().unwrap();
    let store = FileStore::new(file.into(), &path, 0);

    let is_busy = || Journal::peek(&path).unwrap().unwrap().busy;
    assert!(is_busy());
    assert!(is_busy(), "a reader has released the writer's lock");
    drop(store);
    assert!(!is_busy());
}
