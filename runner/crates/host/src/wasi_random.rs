//! `wasi:random/random`, from which a language takes its UUIDs and tokens.
//!
//! With the grant `random`, each call draws a fresh seed, which is recorded like any other request. Without the grant,
//! every call gets the same bytes, so that the same inputs give the same answer.

use sha2::{Digest as _, Sha256};
use wasmtime::component::Linker;
use wasmtime_wasi::p2::bindings::random::random::Host as _;
use wasmtime_wasi::random::WasiRandomView as _;

use super::state::Ctx;
use super::wasi::MAX_RANDOM;
use runner_core::terms::LogLevel;

/// The interface, without its version.
pub(super) const INTERFACE: &str = "wasi:random/random";

/// The version that wasmtime-wasi links. This module replaces its two functions.
const VERSION: &str = "0.2.12";

/// The size of a fresh seed, in bytes.
#[doc(hidden)]
pub const WASI_SEED_BYTES: u32 = 32;

/// The longest read that is taken for an identifier, in bytes. Runtimes read more to seed their own generators when they
/// start, and a warning about that would be in every call.
const MAX_IDENTIFIER_BYTES: u64 = 64;

/// The size of a UUID, in bytes. A runtime may read one number as a seed.
const MIN_IDENTIFIER_BYTES: u64 = 16;

const REPEAT_WARNING: &str =
    "random bytes and UUIDs are the same in every call; for fresh ones, add `random: true` to the plugin's grants";

/// Where the random bytes of a call come from.
pub(super) enum Randomness {
    /// The bytes of the empty world, which are the same in every call.
    Repeating {
        /// How many bytes the guest has taken in short reads.
        identifier_bytes: u64,
    },
    /// A seed will be drawn when the guest first reads.
    Granted,
    /// The SHA-256 of the seed and a counter.
    Fresh { seed: Vec<u8>, blocks_used: u64 },
}

impl Randomness {
    pub(super) fn new(is_granted: bool) -> Self {
        if is_granted { Self::Granted } else { Self::Repeating { identifier_bytes: 0 } }
    }
}

/// Replaces the functions that wasmtime-wasi has linked, which cannot wait for a seed.
pub(super) fn link(linker: &mut Linker<Ctx>) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    let mut instance = linker.instance(&format!("{INTERFACE}@{VERSION}"))?;
    instance.func_wrap_async("get-random-bytes", |mut store, (len,): (u64,)| {
        Box::new(async move { Ok((store.data_mut().read_random_bytes(len).await?,)) })
    })?;
    instance.func_wrap_async("get-random-u64", |mut store, (): ()| {
        Box::new(async move { Ok((store.data_mut().read_random_number().await?,)) })
    })?;
    linker.allow_shadowing(false);
    Ok(())
}

impl Ctx {
    async fn read_random_bytes(&mut self, len: u64) -> wasmtime::Result<Vec<u8>> {
        wasmtime::ensure!(len <= MAX_RANDOM, "get-random-bytes returns at most {MAX_RANDOM} bytes, not {len}");
        if let Some(bytes) = self.read_fresh_bytes(len as usize).await {
            return Ok(bytes);
        }
        self.warn_of_repeats(len);
        self.random().get_random_bytes(len)
    }

    async fn read_random_number(&mut self) -> wasmtime::Result<u64> {
        if let Some(bytes) = self.read_fresh_bytes(size_of::<u64>()).await {
            return Ok(u64::from_le_bytes(bytes.as_slice().try_into()?));
        }
        // Rust's `getrandom` takes a UUID as two numbers.
        self.warn_of_repeats(size_of::<u64>() as u64);
        self.random().get_random_u64()
    }

    /// Warns once, when the guest has read enough repeating bytes for an identifier.
    fn warn_of_repeats(&mut self, len: u64) {
        let Randomness::Repeating { identifier_bytes } = &mut self.randomness else { return };
        if len > MAX_IDENTIFIER_BYTES || *identifier_bytes >= MIN_IDENTIFIER_BYTES {
            return;
        }
        *identifier_bytes += len;
        if *identifier_bytes >= MIN_IDENTIFIER_BYTES {
            self.log.say(LogLevel::Warn, REPEAT_WARNING);
        }
    }

    /// Returns `None` if the call has no fresh seed.
    async fn read_fresh_bytes(&mut self, len: usize) -> Option<Vec<u8>> {
        if matches!(self.randomness, Randomness::Granted) {
            self.randomness = match self.requests.draw_seed(WASI_SEED_BYTES).await {
                Some(seed) => Randomness::Fresh { seed, blocks_used: 0 },
                // The recording of an earlier release has no seed, and its run had the repeating bytes.
                None => Randomness::new(false),
            };
        }
        let Randomness::Fresh { seed, blocks_used } = &mut self.randomness else { return None };
        let mut bytes = Vec::new();
        while bytes.len() < len {
            bytes.extend(Sha256::new().chain_update(&*seed).chain_update(blocks_used.to_le_bytes()).finalize());
            *blocks_used += 1;
        }
        bytes.truncate(len);
        Some(bytes)
    }
}
