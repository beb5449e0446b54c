//! Reads bbolt's file format, as far as a few small buckets need it: pages, trees of pages, and buckets inside pages.
//!
//! A file is an array of pages. The first two are metas. The one with the higher transaction is the current one, and
//! names the first page of the root bucket, which contains all other buckets. A page has a header of 16 bytes (id,
//! flags, count, overflow: how many more pages belong to it), followed by its elements: those of a branch (position,
//! key size, page) or of a leaf (flags, position, key size, value size). Positions count from the element itself. The
//! value of a bucket is the number of its first page, or zero followed by the page itself. All numbers are in the
//! machine's byte order. Only those of little-endian machines are read here, and a copy from another machine is refused
//! by its magic number.
//! Source: go.etcd.io/bbolt 1.3 (`page.go`, `db.go`, `bucket.go`), 1.4 and 1.5 (`internal/common`), which etcd 3.4 to
//! 3.7 use.
//!
//! The file may come from anyone, so nothing in it is trusted. What is read is limited in bytes and in depth.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

/// The size of a page's header in bytes. The page's elements follow it.
pub(super) const PAGE_HEADER: usize = 16;
/// The size of an element in bytes, in a leaf and in a branch.
const ELEMENT: usize = 16;
/// The size in bytes of the header in a bucket's value: its first page and a sequence number.
const BUCKET_HEADER: usize = 16;
/// The size in bytes of a meta with its checksum. It follows the page's header.
pub(super) const META: usize = 64;

const MAGIC: u32 = 0xED0C_DAED;
const FORMAT: u32 = 2;

pub(super) const BRANCH: u16 = 0x01;
pub(super) const LEAF: u16 = 0x02;
pub(super) const META_PAGE: u16 = 0x04;
/// The flag of a leaf's element whose value is a bucket.
pub(super) const IS_BUCKET: usize = 0x01;

/// The valid page sizes in bytes. bbolt uses the system's, and 64 KiB is the largest on any system that etcd runs on.
const PAGE_SIZES: std::ops::RangeInclusive<u32> = 512..=65_536;

/// The largest page that is read, with its overflow, in bytes. A member's entry takes a few hundred bytes, so only a
/// foreign file has longer pages in the buckets that are read here.
const LARGEST_PAGE: usize = 1 << 20;

/// The largest page with clients' values that is read, in bytes. bbolt splits no page of four values, and etcd advises
/// against requests above 10 MiB.
const LARGEST_PAGE_OF_KEYS: usize = 64 << 20;

/// How deep a tree may be. Each branch of a real tree has at least two children, so 32 levels would be 4 billion pages.
const DEEPEST: usize = 32;

/// The most bytes that are read to list one bucket. The limit applies to its pages and, separately, to its keys and
/// values, which could overlap in a page. A member takes a few hundred bytes, and a removed member about thirty.
const MOST: usize = 16 << 20;

/// A file that can be read at any position.
pub trait ReadAt {
    /// Fills `buffer` with the bytes from `offset` on.
    ///
    /// # Errors
    ///
    /// Fails if the file ends earlier or cannot be read.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Returns the file's length in bytes.
    ///
    /// # Errors
    ///
    /// Fails if the length cannot be determined.
    fn length(&self) -> io::Result<u64>;
}

impl ReadAt for File {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        FileExt::read_exact_at(self, buffer, offset)
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }
}

impl ReadAt for [u8] {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let from = usize::try_from(offset).ok();
        let found = from.and_then(|from| self.get(from..from.checked_add(buffer.len())?));
        buffer.copy_from_slice(found.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.len() as u64)
    }
}

/// Why a database cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum BoltError {
    /// The file cannot be read.
    #[error("the database cannot be read: {0}")]
    Io(#[from] io::Error),
    /// The file is not an etcd database.
    #[error("this is not an etcd database: {0}")]
    NotBolt(&'static str),
    /// A page contradicts itself or another page.
    #[error("the database is damaged at page {page}: {what}")]
    Damaged {
        /// The page's number.
        page: u64,
        /// What is wrong with it, as a clause.
        what: &'static str,
    },
    /// A bucket has more of something than any real one has. The text names it.
    #[error("a bucket of the database has too many {0}")]
    TooMuch(&'static str),
}

type Result<T> = std::result::Result<T, BoltError>;

/// A database, opened for reading.
pub(super) struct Database<'a, F: ?Sized> {
    file: &'a F,
    page_size: usize,
    largest_page: usize,
    /// The first page that is not in use.
    end: u64,
    root: u64,
}

/// The direction in which keys are visited.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Direction {
    Ascending,
    Descending,
}

/// A bucket of a database.
pub(super) enum Bucket {
    /// The number of its first page.
    At(u64),
    /// The bucket itself, if it is so small that it is stored inside another bucket's page.
    Inside(Page),
}

/// A page with its overflow, or a page that is stored inside a value of another page.
#[derive(Clone, Debug)]
pub(super) struct Page {
    /// Its number, or that of the page that contains it, for messages.
    id: u64,
    bytes: Vec<u8>,
    kind: u16,
    count: usize,
}

/// A key and its value.
pub(super) type Pair = (Vec<u8>, Vec<u8>);

/// The beginning and end of a part of a page's bytes.
type Range = (usize, usize);

struct Leaf {
    is_bucket: bool,
    key: Range,
    value: Range,
}

struct Branch {
    key: Range,
    child: u64,
}

struct Meta {
    page_size: u32,
    root: u64,
    end: u64,
    transaction: u64,
}

impl<'a, F: ReadAt + ?Sized> Database<'a, F> {
    /// Opens a database. Both metas must be intact, and the file must have all pages that are in use.
    pub(super) fn open(file: &'a F) -> Result<Self> {
        let first = Meta::read(file, 0)?;
        let page_size = first.page_size;
        if !PAGE_SIZES.contains(&page_size) || !page_size.is_power_of_two() {
            return Err(BoltError::NotBolt("its page size is invalid"));
        }
        let second = Meta::read(file, u64::from(page_size))?;
        if second.page_size != page_size {
            return Err(BoltError::Damaged { page: 1, what: "its page size differs from that of page 0" });
        }
        let newer = if second.transaction > first.transaction { second } else { first };
        let in_use = newer.end.checked_mul(u64::from(page_size));
        let length = file.length()?;
        if in_use.is_none_or(|in_use| in_use > length) {
            return Err(BoltError::NotBolt("its length does not match its pages"));
        }
        Ok(Self { file, page_size: page_size as usize, largest_page: LARGEST_PAGE, end: newer.end, root: newer.root })
    }

    /// Returns the bucket with this name, or `None` if there is none.
    pub(super) fn bucket(&self, name: &[u8]) -> Result<Option<Bucket>> {
        let found = self.seek(self.page(self.root)?, name)?;
        found.map(|(page, leaf)| page.bucket(&leaf)).transpose()
    }

    /// Returns the value of this key, or `None` if there is none.
    pub(super) fn get(&self, bucket: &Bucket, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let first = match bucket {
            Bucket::At(id) => self.page(*id)?,
            Bucket::Inside(page) => page.clone(),
        };
        let found = self.seek(first, key)?;
        found.map(|(page, leaf)| page.value(&leaf).map(<[u8]>::to_vec)).transpose()
    }

    /// Shows each key of a bucket of any size with its value to `visit`, until that returns false.
    pub(super) fn visit(
        &self,
        bucket: &Bucket,
        direction: Direction,
        visit: &mut dyn FnMut(&[u8], &[u8]) -> bool,
    ) -> Result<()> {
        let mut first = Some(match bucket {
            Bucket::At(id) => self.page(*id)?,
            Bucket::Inside(page) => page.clone(),
        });
        let mut waiting = Vec::new();
        // A tree has no page twice.
        for _ in 0..self.end {
            let page = match (first.take(), waiting.pop()) {
                (Some(page), _) => page,
                (None, Some(id)) => self.page(id)?,
                (None, None) => return Ok(()),
            };
            for index in 0..page.count {
                let index = if direction == Direction::Ascending { index } else { page.count - 1 - index };
                if page.kind == BRANCH {
                    waiting.push(page.branch(page.count - 1 - index)?.child);
                    continue;
                }
                let leaf = page.leaf(index)?;
                if !visit(page.part(leaf.key), page.value(&leaf)?) {
                    return Ok(());
                }
            }
            if waiting.len() as u64 > self.end {
                break;
            }
        }
        Err(BoltError::TooMuch("pages"))
    }

    /// Also reads the pages of the bucket `key`, whose values are the clients'.
    pub(super) fn allow_large_pages(self) -> Self {
        Self { largest_page: LARGEST_PAGE_OF_KEYS, ..self }
    }

    /// Returns all keys with their values, in order.
    pub(super) fn entries(&self, bucket: &Bucket) -> Result<Vec<Pair>> {
        let mut listing = Listing::default();
        match bucket {
            Bucket::At(id) => self.list(&self.page(*id)?, 0, &mut listing)?,
            Bucket::Inside(page) => self.list(page, 0, &mut listing)?,
        }
        Ok(listing.entries)
    }

    fn list(&self, page: &Page, depth: usize, listing: &mut Listing) -> Result<()> {
        listing.read += page.bytes.len();
        if listing.read > MOST || depth > DEEPEST {
            return Err(BoltError::TooMuch("pages"));
        }
        for index in 0..page.count {
            if page.kind == BRANCH {
                self.list(&self.page(page.branch(index)?.child)?, depth + 1, listing)?;
            } else {
                listing.add(page, &page.leaf(index)?)?;
            }
        }
        Ok(())
    }

    /// Returns the element with this key and its page, or `None` if there is none.
    fn seek(&self, mut page: Page, key: &[u8]) -> Result<Option<(Page, Leaf)>> {
        for _ in 0..=DEEPEST {
            if page.kind == LEAF {
                let mut found = None;
                let mut order = Order::default();
                for index in 0..page.count {
                    let leaf = page.leaf(index)?;
                    order.next(&page, leaf.key)?;
                    if page.part(leaf.key) == key {
                        found = Some(leaf);
                    }
                }
                return Ok(found.map(|leaf| (page, leaf)));
            }
            // The last child whose first key is not greater than the key.
            let mut child = page.branch(0)?.child;
            let mut order = Order::default();
            for index in 0..page.count {
                let branch = page.branch(index)?;
                order.next(&page, branch.key)?;
                if page.part(branch.key) <= key {
                    child = branch.child;
                }
            }
            page = self.page(child)?;
        }
        Err(BoltError::TooMuch("levels"))
    }

    /// Reads a branch or a leaf with its overflow.
    fn page(&self, id: u64) -> Result<Page> {
        let damaged = |what| BoltError::Damaged { page: id, what };
        // The metas do not belong to any tree.
        if id < 2 || id >= self.end {
            return Err(damaged("there is no such page"));
        }
        let at = id * self.page_size as u64;
        let mut header = [0; PAGE_HEADER];
        self.file.read_exact_at(&mut header, at)?;
        let overflow = u64::from(u32_at(&header, 12));
        if overflow >= self.end - id {
            return Err(damaged("it is longer than the file"));
        }
        let length = usize::try_from(overflow + 1).ok().and_then(|pages| pages.checked_mul(self.page_size));
        let length = length.filter(|length| *length <= self.largest_page).ok_or(BoltError::TooMuch("bytes in a page"))?;
        if u64_at(&header, 0) != id {
            return Err(damaged("it has the number of another page"));
        }
        let mut bytes = vec![0; length];
        self.file.read_exact_at(&mut bytes, at)?;
        Page::new(id, bytes)
    }
}

/// Checks that the keys in a page ascend. bbolt uses a binary search, so if they did not, it could find another value
/// than this module.
#[derive(Default)]
struct Order(Option<Range>);

impl Order {
    fn next(&mut self, page: &Page, key: Range) -> Result<()> {
        match self.0.replace(key) {
            Some(last) if page.part(last) >= page.part(key) => Err(page.damaged("its keys are not in order")),
            _ => Ok(()),
        }
    }
}

/// What a listing has found so far.
#[derive(Default)]
struct Listing {
    entries: Vec<Pair>,
    /// The bytes of pages that were read.
    read: usize,
    /// The bytes of keys and values that were copied.
    copied: usize,
}

impl Listing {
    fn add(&mut self, page: &Page, leaf: &Leaf) -> Result<()> {
        let (key, value) = (page.part(leaf.key), page.value(leaf)?);
        self.copied += key.len() + value.len();
        if self.copied > MOST {
            return Err(BoltError::TooMuch("bytes"));
        }
        // This also finds a page that is listed twice.
        if self.entries.last().is_some_and(|(last, _)| last.as_slice() >= key) {
            return Err(page.damaged("its keys are not in order"));
        }
        self.entries.push((key.to_vec(), value.to_vec()));
        Ok(())
    }
}

impl Meta {
    fn read<F: ReadAt + ?Sized>(file: &F, at: u64) -> Result<Self> {
        let id = u64::from(at > 0);
        let mut bytes = [0; PAGE_HEADER + META];
        file.read_exact_at(&mut bytes, at).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => BoltError::NotBolt("it is too short"),
            _ => BoltError::Io(error),
        })?;
        let (header, meta) = bytes.split_at(PAGE_HEADER);
        if u32_at(meta, 0) != MAGIC {
            return Err(BoltError::NotBolt("its magic number is wrong"));
        }
        if u32_at(meta, 4) != FORMAT {
            return Err(BoltError::NotBolt("its format version is not supported"));
        }
        let damaged = |what| BoltError::Damaged { page: id, what };
        if u16_at(header, 8) & META_PAGE == 0 || u64_at(header, 0) != id {
            return Err(damaged("it is not a meta page"));
        }
        let (content, checksum) = meta.split_at(META - 8);
        if fnv_1a(content) != u64_at(checksum, 0) {
            return Err(damaged("its checksum does not match"));
        }
        Ok(Self { page_size: u32_at(meta, 8), root: u64_at(meta, 16), end: u64_at(meta, 40), transaction: u64_at(meta, 48) })
    }
}

impl Page {
    fn new(id: u64, bytes: Vec<u8>) -> Result<Self> {
        let damaged = |what| BoltError::Damaged { page: id, what };
        if bytes.len() < PAGE_HEADER {
            return Err(damaged("it is too short"));
        }
        let page = Self { id, kind: u16_at(&bytes, 8), count: usize::from(u16_at(&bytes, 10)), bytes };
        match page.kind {
            // Only the page of an empty bucket has no elements.
            BRANCH if page.count == 0 => Err(damaged("it is a branch without elements")),
            BRANCH | LEAF if PAGE_HEADER + page.count * ELEMENT <= page.bytes.len() => Ok(page),
            BRANCH | LEAF => Err(damaged("its elements do not fit into it")),
            _ => Err(damaged("it is neither a branch nor a leaf")),
        }
    }

    fn leaf(&self, index: usize) -> Result<Leaf> {
        let at = PAGE_HEADER + index * ELEMENT;
        let [flags, position, key, value] = [0, 4, 8, 12].map(|offset| u32_at(&self.bytes, at + offset) as usize);
        let key = self.range(at, position, key)?;
        let value = self.range(key.1, 0, value)?;
        Ok(Leaf { is_bucket: flags & IS_BUCKET != 0, key, value })
    }

    fn branch(&self, index: usize) -> Result<Branch> {
        let at = PAGE_HEADER + index * ELEMENT;
        let [position, key] = [0, 4].map(|offset| u32_at(&self.bytes, at + offset) as usize);
        Ok(Branch { key: self.range(at, position, key)?, child: u64_at(&self.bytes, at + 8) })
    }

    /// Returns the range of a key or a value, if it is within the page.
    fn range(&self, at: usize, position: usize, length: usize) -> Result<Range> {
        let from = at.checked_add(position);
        let range = from.and_then(|from| Some((from, from.checked_add(length).filter(|to| *to <= self.bytes.len())?)));
        range.ok_or_else(|| self.damaged("an element points outside of it"))
    }

    fn part(&self, (from, to): Range) -> &[u8] {
        &self.bytes[from..to]
    }

    fn value(&self, leaf: &Leaf) -> Result<&[u8]> {
        if leaf.is_bucket { Err(self.damaged("an element is a bucket, not a value")) } else { Ok(self.part(leaf.value)) }
    }

    fn bucket(&self, leaf: &Leaf) -> Result<Bucket> {
        let value = self.part(leaf.value);
        if !leaf.is_bucket || value.len() < BUCKET_HEADER {
            return Err(self.damaged("an element is not a valid bucket"));
        }
        match u64_at(value, 0) {
            0 => Page::new(self.id, value[BUCKET_HEADER..].to_vec()).map(Bucket::Inside),
            id => Ok(Bucket::At(id)),
        }
    }

    fn damaged(&self, what: &'static str) -> BoltError {
        BoltError::Damaged { page: self.id, what }
    }
}

fn u16_at(bytes: &[u8], at: usize) -> u16 {
    u16::from_le_bytes(std::array::from_fn(|i| bytes[at + i]))
}

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(std::array::from_fn(|i| bytes[at + i]))
}

fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(std::array::from_fn(|i| bytes[at + i]))
}

/// Returns the checksum of a meta: 64-bit FNV-1a, with its two constants.
pub(super) fn fnv_1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

#[cfg(test)]
mod tests;
