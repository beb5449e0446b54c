//! The cache of compiled code: kept where only our user can write, and used only if there is no doubt about it.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::time::{Duration, UNIX_EPOCH};

use super::*;
use crate::cache::{Cache, MAX_BYTES, file_name};
use crate::engine::Engine;
use runner_config::capabilities::NoCapabilities;

const DIGEST: [u8; 32] = [7; 32];

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// A cache with one component in it, and the file that it is kept in.
fn filled(engine: &Engine, folder: &Path) -> (Cache, PathBuf) {
    let cache = Cache::open(folder).unwrap();
    let component = engine.compile(&wat::parse_str("(component)").unwrap()).unwrap();
    cache.put(engine, &DIGEST, &component).unwrap();
    let files: Vec<_> = fs::read_dir(folder).unwrap().map(|e| e.unwrap().path()).collect();
    assert_eq!(files.len(), 1, "{files:?}");
    (cache, files[0].clone())
}

#[test]
fn what_was_kept_is_found_again_in_private_files() {
    let (files, engine) = (Files::new(), Engine::get().unwrap());
    let folder = files.path().join("a/b");
    let (cache, file) = filled(&engine, &folder);
    assert!(cache.get(&engine, &DIGEST).unwrap().is_some());
    assert!(cache.get(&engine, &[8; 32]).unwrap().is_none());
    assert_eq!((mode(&folder), mode(&file)), (0o700, 0o600));
    // An engine with other settings looks for another file.
    let other = wasmtime::Engine::default();
    assert_eq!(file.file_name().unwrap(), &*file_name(engine.compatibility(), &DIGEST));
    assert_ne!(file.file_name().unwrap(), &*file_name(other.precompile_compatibility_hash(), &DIGEST));
}

#[test]
fn damaged_and_foreign_files_are_not_used() {
    let (files, engine) = (Files::new(), Engine::get().unwrap());
    let folder = files.path().join("cache");
    let (cache, file) = filled(&engine, &folder);
    let whole = fs::read(&file).unwrap();
    let usable = || cache.get(&engine, &DIGEST).is_ok_and(|kept| kept.is_some());

    let mut damaged = whole.clone();
    *damaged.last_mut().unwrap() ^= 1;
    for bytes in [&damaged[..], &whole[..whole.len() - 1], &whole[..20], b""] {
        fs::write(&file, bytes).unwrap();
        assert!(!usable(), "{} bytes", bytes.len());
    }
    fs::write(&file, &whole).unwrap();
    assert!(usable());

    set_mode(&file, 0o620);
    assert!(!usable());
    set_mode(&file, 0o600);

    let aside = files.path().join("aside");
    fs::rename(&file, &aside).unwrap();
    symlink(&aside, &file).unwrap();
    assert!(!usable(), "a link was followed");
}

#[test]
fn a_folder_that_others_may_change_is_not_used() {
    let files = Files::new();
    let open = files.path().join("open");
    fs::create_dir(&open).unwrap();
    set_mode(&open, 0o777);
    assert_eq!(Cache::open(&open).err().unwrap().to_string(), "other users can write to it");

    let (private, link) = (files.path().join("private"), files.path().join("link"));
    Cache::open(&private).unwrap();
    symlink(&private, &link).unwrap();
    assert!(Cache::open(&link).is_err(), "a link was followed");
    assert!(Cache::open(&files.write("file", b"")).is_err());
    if rustix::process::geteuid().is_root() {
        let foreign = files.path().join("foreign");
        fs::create_dir(&foreign).unwrap();
        std::os::unix::fs::chown(&foreign, Some(12345), None).unwrap();
        assert_eq!(Cache::open(&foreign).err().unwrap().to_string(), "it belongs to another user");
    } else {
        assert_eq!(Cache::open(Path::new("/")).err().unwrap().to_string(), "it belongs to another user");
    }
}

#[tokio::test]
async fn plugins_work_with_and_without_a_usable_folder() {
    let (files, folder) = (Files::new(), Files::new());
    let (cache, open) = (folder.path().join("cache"), folder.path().join("open"));
    fs::create_dir(&open).unwrap();
    set_mode(&open, 0o777);
    for (dir, kept) in [(&cache, true), (&cache, true), (&open, false)] {
        let seen = Arc::new(Seen::default());
        let plugins = Plugins::load(
            vec![files.component("p", &plain("(call $ok)"))],
            Loading::new(Some(dir.clone()), Arc::new(NoCapabilities), seen.clone()),
        );
        notify(&plugins).await.remove(0).0.unwrap();
        assert_eq!(seen.notes().is_empty(), kept, "{:?}", seen.notes());
    }
    assert_eq!(fs::read_dir(&cache).unwrap().count(), 1);
    assert_eq!(fs::read_dir(&open).unwrap().count(), 0);
}

#[tokio::test]
async fn compiled_code_that_was_tampered_with_is_refused_aloud_and_made_anew() {
    let (files, folder) = (Files::new(), Files::new());
    let cache = folder.path().join("cache");
    let load = async || {
        let seen = Arc::new(Seen::default());
        let config = vec![files.component("p", &plain("(call $ok)"))];
        let plugins = Plugins::load(config, Loading::new(Some(cache.clone()), Arc::new(NoCapabilities), seen.clone()));
        notify(&plugins).await.remove(0).0.unwrap();
        seen.notes().join("\n")
    };
    assert_eq!(load().await, "");
    let file = fs::read_dir(&cache).unwrap().next().unwrap().unwrap().path();
    let whole = fs::read(&file).unwrap();
    let mut altered = whole.clone();
    *altered.last_mut().unwrap() ^= 1;
    fs::write(&file, altered).unwrap();
    assert!(load().await.contains("was not used, and it was compiled again: its content does not match"));
    assert_eq!((load().await, fs::read(&file).unwrap()), (String::new(), whole));
}

#[test]
fn a_thousand_versions_leave_the_cache_within_its_size_and_what_is_used_stays() {
    let (files, engine) = (Files::new(), Engine::get().unwrap());
    let folder = files.path().join("cache");
    let (cache, used) = filled(&engine, &folder);
    let code = engine.compile(&wat::parse_str("(component)").unwrap()).unwrap();
    let make_digest = |version: u16| <[u8; 32]>::try_from(version.to_be_bytes().repeat(16)).unwrap();
    let locate = |version| folder.join(file_name(engine.compatibility(), &make_digest(version)));
    let open = |path: &Path| fs::File::options().write(true).open(path).unwrap();
    open(&used).set_modified(UNIX_EPOCH).unwrap();
    fs::write(folder.join(".draft-of-a-killed-process"), "half").unwrap();

    for version in 0..1000 {
        assert!(cache.get(&engine, &DIGEST).unwrap().is_some());
        cache.put(&engine, &make_digest(version), &code).unwrap();
        let sizes = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().metadata().unwrap().len());
        assert!(sizes.sum::<u64>() <= MAX_BYTES, "{version}");
        // A hole makes the file as large as a Python guest's.
        let file = open(&locate(version));
        file.set_len(50 << 20).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_secs(u64::from(version) + 1)).unwrap();
    }

    assert_eq!([988, 989, 999].map(|version| locate(version).exists()), [false, true, true]);
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 12);
}
