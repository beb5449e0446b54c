use proptest::prelude::*;

use super::super::testing::{branch, bucket_at, bucket_inside, file, leaf, plain, seal};
use super::*;

fn sound() -> Vec<u8> {
    // Longer than a page.
    let long = "x".repeat(900);
    file(&[
        leaf(3, &[bucket_inside("inside", &[plain("a", "1"), plain("b", "")]), bucket_at("tree", 4), plain("value", "v")]),
        branch(4, &[("a", 5), ("m", 7)]),
        leaf(5, &[plain("a", "first"), plain("c", &long)]),
        leaf(7, &[plain("m", "middle"), plain("z", "last")]),
    ])
}

/// Reads everything that can be asked for.
fn walk(file: &[u8]) -> Result<Vec<Pair>> {
    let database = Database::open(file)?;
    let mut found = Vec::new();
    for name in [b"inside".as_slice(), b"tree", b"none"] {
        let Some(bucket) = database.bucket(name)? else { continue };
        for key in [b"a".as_slice(), b"c", b"l", b"z", b"zz"] {
            found.extend(database.get(&bucket, key)?.map(|value| (key.to_vec(), value)));
        }
        found.extend(database.entries(&bucket)?);
    }
    Ok(found)
}

#[test]
fn what_is_there_is_found() {
    let file = sound();
    let database = Database::open(file.as_slice()).unwrap();
    let (inside, tree) = (database.bucket(b"inside").unwrap().unwrap(), database.bucket(b"tree").unwrap().unwrap());
    assert!(database.bucket(b"other").unwrap().is_none());
    let get = |bucket, key: &str| database.get(bucket, key.as_bytes()).unwrap().map(|v| String::from_utf8(v).unwrap());
    assert_eq!(get(&inside, "b").as_deref(), Some(""));
    assert_eq!(get(&tree, "a").as_deref(), Some("first"));
    assert_eq!(get(&tree, "c").map(|value| value.len()), Some(900));
    assert_eq!(get(&tree, "z").as_deref(), Some("last"));
    for none in ["", "b", "l", "n", "zz"] {
        assert_eq!(get(&tree, none), None, "{none}");
    }
    let keys: Vec<_> = database.entries(&tree).unwrap().into_iter().map(|(key, _)| key).collect();
    assert_eq!(keys, [b"a", b"c", b"m", b"z"]);
    assert_eq!(database.entries(&inside).unwrap().len(), 2);
}

fn refused(file: &[u8]) -> String {
    walk(file).expect_err("it is not to be believed").to_string()
}

#[test]
fn each_fault_has_its_sentence() {
    assert_eq!(refused(b""), "this is not an etcd database: it is too short");
    assert_eq!(refused(&[7; 4096]), "this is not an etcd database: its magic number is wrong");
    let whole = sound();
    assert_eq!(refused(&whole[..whole.len() - 1]), "this is not an etcd database: its length does not match its pages");
    let changed = |at: usize, bytes: &[u8]| {
        let mut file = sound();
        file[at..at + bytes.len()].copy_from_slice(bytes);
        file
    };
    assert_eq!(refused(&changed(60, &[1])), "the database is damaged at page 0: its checksum does not match");
    let mut odd = changed(24, &1000u32.to_le_bytes());
    seal(&mut odd);
    assert_eq!(refused(&odd), "this is not an etcd database: its page size is invalid");
    let fourth = 4 * 512;
    assert_eq!(refused(&changed(fourth, &[9])), "the database is damaged at page 4: it has the number of another page");
    assert_eq!(refused(&changed(fourth + 8, &[64])), "the database is damaged at page 4: it is neither a branch nor a leaf");
    assert_eq!(refused(&changed(fourth + 12, &[99])), "the database is damaged at page 4: it is longer than the file");
    assert_eq!(
        refused(&changed(5 * 512 + 20, &[0xff; 4])),
        "the database is damaged at page 5: an element points outside of it"
    );
}

#[test]
fn a_bucket_that_is_none_is_refused() {
    let value = file(&[leaf(3, &[plain("tree", "")])]);
    assert_eq!(refused(&value), "the database is damaged at page 3: an element is not a valid bucket");
    let nested = file(&[leaf(3, &[bucket_inside("tree", &[bucket_at("a", 3)])])]);
    assert_eq!(refused(&nested), "the database is damaged at page 3: an element is a bucket, not a value");
}

#[test]
fn a_tree_without_an_end_ends() {
    let circle = file(&[leaf(3, &[bucket_at("tree", 4)]), branch(4, &[("a", 4), ("b", 4)])]);
    assert_eq!(refused(&circle), "a bucket of the database has too many levels");
    assert_eq!(listed(&circle), "a bucket of the database has too many pages");
    let twice = file(&[leaf(3, &[bucket_at("tree", 4)]), branch(4, &[("a", 5), ("b", 5)]), leaf(5, &[plain("a", "")])]);
    assert_eq!(refused(&twice), "the database is damaged at page 5: its keys are not in order");
    // A tree without any key, but with more pages than can be read: each level is read twice as often as the one
    // above it.
    let mut pages = vec![leaf(3, &[bucket_at("tree", 4)])];
    pages.extend((4..29).map(|id| branch(id, &[("", id + 1), ("", id + 1)])));
    pages.push(leaf(29, &[]));
    assert_eq!(listed(&file(&pages)), "a bucket of the database has too many pages");
}

fn listed(file: &[u8]) -> String {
    let database = Database::open(file).unwrap();
    let tree = database.bucket(b"tree").unwrap().unwrap();
    database.entries(&tree).expect_err("it is not to be believed").to_string()
}

/// Proves that overlapping elements take no memory. This page of 1 MiB would expand to 16 GiB of keys and values:
/// all elements begin at the same place, and each has a longer key than the one before.
#[test]
fn elements_over_each_other_take_no_memory() {
    let elements = 32_000;
    let mut page = leaf(4, &[plain("", vec![b'x'; 1 << 19])]);
    page[10..12].copy_from_slice(&u16::try_from(elements).unwrap().to_le_bytes());
    page.resize(1 << 20, b'x');
    page[12..16].copy_from_slice(&((1u32 << 20) / 512 - 1).to_le_bytes());
    for index in 0..elements {
        let at = 16 + index * 16;
        let data = 16 + elements * 16;
        let numbers = [0, data - at, index + 1, (1 << 20) - data - index - 1];
        let bytes: Vec<u8> = numbers.iter().flat_map(|n| u32::try_from(*n).unwrap().to_le_bytes()).collect();
        page[at..at + 16].copy_from_slice(&bytes);
    }
    let file = file(&[leaf(3, &[bucket_at("tree", 4)]), page]);
    assert_eq!(listed(&file), "a bucket of the database has too many bytes");
}

proptest! {
    #[test]
    fn damage_is_answered(changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..6), cut in any::<prop::sample::Index>(), whole in any::<bool>()) {
        let mut file = sound();
        for (at, byte) in changes {
            let at = at.index(file.len());
            file[at] = byte;
        }
        seal(&mut file);
        if !whole {
            file.truncate(cut.index(file.len()));
        }
        let _ = walk(&file);
    }

    #[test]
    fn garbage_in_pages_with_sound_headers_is_answered(body in prop::collection::vec(any::<u8>(), 4096), small in any::<bool>()) {
        let mut file = sound();
        for at in 3 * 512..file.len() {
            if at % 512 >= PAGE_HEADER {
                // Small numbers point to places within the page.
                file[at] = if small && at % 4 > 1 { 0 } else { body[at % body.len()] };
            }
        }
        let _ = walk(&file);
    }
}
