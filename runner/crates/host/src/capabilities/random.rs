//! `random`: random bytes, recorded with the run.

use super::expect_reply;
use crate::bindings::runner::plugin::random::Host;
use crate::state::Ctx;
use crate::wasi;
use runner_config::capabilities::HostRequest;

/// Most bytes that one call may ask for, as the contract says.
const MAX: u32 = 4096;

impl Host for Ctx {
    async fn bytes(&mut self, len: u32) -> wasmtime::Result<Vec<u8>> {
        if len > MAX {
            return Err(wasmtime::Error::msg(format!("random.bytes returns at most {MAX} bytes, not {len}")));
        }
        let bytes = expect_reply!(self.ask(HostRequest::Random { len }, 0).await?, Bytes);
        // Go asks at every start, also where a component is only inspected, or replays the run of an earlier build.
        let bytes = match bytes {
            Ok(bytes) => bytes,
            Err(_) => wasi::random(&[0; 32])[..len as usize].to_vec(),
        };
        self.meter.give(bytes.len())?;
        Ok(bytes)
    }
}
