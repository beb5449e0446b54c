//! `wasi:random/random`, from which a language takes its UUIDs and tokens.
//!
//! Each call draws a fresh seed, which is recorded like any other request.

use sha2::{Digest as _, Sha256};
use wasmtime::component::Linker;
use wasmtime_wasi::p2::bindings::random::random::Host as _;
use wasmtime_wasi::random::WasiRandomView as _;

use super::state::Ctx;
use super::wasi::MAX_RANDOM;

/// The version that wasmtime-wasi links. This module replaces their functions.
const VERSION: &str = "0.2.12";

/// The size of a fresh seed, in bytes.
pub const WASI_SEED_BYTES: u32 = 32;

/// The interfaces with random bytes, and the names of their two functions.
const INTERFACES: [[&str; 3]; 2] = [
    ["wasi:random/random", "get-random-bytes", "get-random-u64"],
    ["wasi:random/insecure", "get-insecure-random-bytes", "get-insecure-random-u64"],
];

/// Where the random bytes of a call come from.
pub(super) enum Randomness {
    /// A seed will be drawn when the guest first reads.
    Undrawn,
    /// The SHA-256 of the seed and a counter.
    Fresh { seed: Vec<u8>, blocks_used: u64 },
    /// The bytes of the empty world. An inspection gets no seed, and a recording of an earlier release may have none.
    Repeating,
}

/// Replaces the functions that wasmtime-wasi has linked, which cannot wait for a seed.
pub(super) fn link(linker: &mut Linker<Ctx>) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    for [interface, get_bytes, get_number] in INTERFACES {
        let mut instance = linker.instance(&format!("{interface}@{VERSION}"))?;
        instance.func_wrap_async(get_bytes, |mut store, (len,): (u64,)| {
            Box::new(async move { Ok((store.data_mut().read_random_bytes(len).await?,)) })
        })?;
        instance.func_wrap_async(get_number, |mut store, (): ()| {
            Box::new(async move { Ok((store.data_mut().read_random_number().await?,)) })
        })?;
    }
    linker.allow_shadowing(false);
    Ok(())
}

impl Ctx {
    async fn read_random_bytes(&mut self, len: u64) -> wasmtime::Result<Vec<u8>> {
        wasmtime::ensure!(len <= MAX_RANDOM, "get-random-bytes returns at most {MAX_RANDOM} bytes, not {len}");
        if let Some(bytes) = self.read_fresh_bytes(len as usize).await {
            return Ok(bytes);
        }
        self.random().get_random_bytes(len)
    }

    async fn read_random_number(&mut self) -> wasmtime::Result<u64> {
        if let Some(bytes) = self.read_fresh_bytes(size_of::<u64>()).await {
            return Ok(u64::from_le_bytes(bytes.as_slice().try_into()?));
        }
        self.random().get_random_u64()
    }

    /// Returns `None` if the call has no fresh seed.
    async fn read_fresh_bytes(&mut self, len: usize) -> Option<Vec<u8>> {
        if matches!(self.randomness, Randomness::Undrawn) {
            self.randomness = match self.requests.draw_seed(WASI_SEED_BYTES).await {
                Some(seed) => Randomness::Fresh { seed, blocks_used: 0 },
                None => Randomness::Repeating,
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
