//! The empty world for guests that import WASI 0.2 out of habit: no sockets, no arguments, no environment, and no files but the
//! time zone database.
//! Clocks and randomness come from the host, and what the guest writes to stdout and stderr goes into the plugin's log.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use jiff::Timestamp;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::io::AsyncWrite;
use tokio::time::Instant;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamError, StreamResult};
use wasmtime_wasi::random::Deterministic;
use wasmtime_wasi::{FsPerms, HostMonotonicClock, HostWallClock, WasiCtx};

use super::limits::{Hit, Limits};
use super::log::GuestLog;
use super::zones::{self, Zones};
use runner_core::terms::LogLevel;

/// Most bytes that one write to stdout or stderr may contain, as in wasmtime's own streams.
const MAX_WRITE: usize = 64 << 10;

/// Most random bytes that a guest may ask for at once. A seed needs 32.
pub(super) const MAX_RANDOM: u64 = 64 << 10;

/// Longest unfinished line that is kept, in bytes. The log cuts lines long before.
const MAX_LINE: usize = 8 << 10;

/// What the host keeps of an empty world, to read the guest's output after the call.
pub(super) struct Outputs {
    stdout: Output,
    stderr: Output,
    tape: Arc<Mutex<Tape>>,
}

/// The readings of the clocks in a call, so that a replay can show them again.
#[derive(Default)]
struct Tape {
    /// The next readings, in nanoseconds since the call began. After them the clocks run by themselves.
    next: VecDeque<u64>,
    /// The readings so far.
    shown: Vec<u64>,
}

/// Most clock readings that are kept. A guest reads the clocks a few times when it starts. A guest that waits by
/// reading them over and over is not replayed beyond this.
const MAX_LOOKS: usize = 10_000;

/// The call's own time, moved on by tokio's clock while the call lasts: a guest that sleeps sees that time has passed.
#[derive(Clone)]
struct CallClock {
    now: Timestamp,
    start: Instant,
    tape: Arc<Mutex<Tape>>,
}

/// The guest's stdout or stderr. Each line becomes a line of the plugin's log.
#[derive(Clone)]
struct Output {
    level: LogLevel,
    log: GuestLog,
    /// Most bytes that may be written to both streams together.
    limit: u64,
    /// Bytes written to both streams so far.
    written: Arc<AtomicU64>,
    /// The current, unfinished line.
    line: Arc<Mutex<Vec<u8>>>,
}

/// Creates an empty world for one call, with `random` as its randomness. Its clocks first show the readings in `shown`,
/// in nanoseconds since the call began.
pub(super) fn empty_world(
    random: &[u8],
    zones: Option<&Zones>,
    now: Timestamp,
    shown: &[u64],
    limits: &Limits,
    log: &GuestLog,
) -> wasmtime::Result<(WasiCtx, Outputs)> {
    let tape = Arc::new(Mutex::new(Tape { next: shown.iter().copied().collect(), shown: Vec::new() }));
    let outputs = Outputs::new(limits, log, tape.clone());
    let clock = CallClock { now, start: Instant::now(), tape };
    let mut short = [0; 16];
    short.copy_from_slice(&random[..16]);
    let mut builder = WasiCtx::builder();
    builder
        .stdout(outputs.stdout.clone())
        .stderr(outputs.stderr.clone())
        .secure_random(Deterministic::new(random.to_vec()))
        .insecure_random(Deterministic::new(random.to_vec()))
        .insecure_random_seed(u128::from_le_bytes(short))
        .max_random_size(MAX_RANDOM)
        .wall_clock(clock.clone())
        .monotonic_clock(clock)
        .allow_tcp(false)
        .allow_udp(false)
        .allow_ip_name_lookup(false);
    if let Some(zones) = zones {
        builder.preopened_dir(zones.path(), zones::GUEST_PATH, FsPerms::ReadOnly)?;
    }
    Ok((builder.build(), outputs))
}

/// Returns the random bytes for a plugin, from a seed that is normally the component's digest: 4 KiB that look random,
/// and repeat after that. They are the same in each call, so that the same inputs give the same verdict. See
/// [`super::wasi_random`] for fresh bytes.
pub(super) fn random(seed: &[u8; 32]) -> Vec<u8> {
    (0..128u32).flat_map(|i| Sha256::new().chain_update(seed).chain_update(i.to_le_bytes()).finalize()).collect()
}

impl Outputs {
    fn new(limits: &Limits, log: &GuestLog, tape: Arc<Mutex<Tape>>) -> Self {
        let (line, written) = (Arc::default(), Arc::<AtomicU64>::default());
        let stdout = Output { level: LogLevel::Info, log: log.clone(), limit: limits.bytes, written: written.clone(), line };
        let stderr = Output { level: LogLevel::Warn, line: Arc::default(), ..stdout.clone() };
        Self { stdout, stderr, tape }
    }

    /// Logs the unfinished lines. Returns how many bytes were written in all, and the readings of the clocks.
    pub(super) fn finish(&self) -> (u64, Vec<u64>) {
        self.stdout.finish();
        self.stderr.finish();
        let shown = std::mem::take(&mut self.tape.lock().shown);
        (self.stdout.written.load(Relaxed), shown)
    }
}

impl CallClock {
    /// Returns the nanoseconds since the call began.
    fn look(&self) -> u64 {
        let mut tape = self.tape.lock();
        let live = self.start.elapsed().as_nanos() as u64;
        // After the last reading on the tape, the clock continues from there and never goes back.
        let shows = tape.next.pop_front().unwrap_or_else(|| tape.shown.last().map_or(live, |last| live.max(*last)));
        if tape.shown.len() < MAX_LOOKS {
            tape.shown.push(shows);
        }
        shows
    }
}

impl Output {
    fn take(&self, bytes: &[u8]) -> Result<(), Hit> {
        let written = self.written.fetch_add(bytes.len() as u64, Relaxed) + bytes.len() as u64;
        if written > self.limit {
            return Err(Hit::Bytes);
        }
        let mut line = self.line.lock();
        for part in bytes.split_inclusive(|b| *b == b'\n') {
            let room = MAX_LINE.saturating_sub(line.len());
            line.extend_from_slice(&part[..part.len().min(room)]);
            if part.ends_with(b"\n") {
                self.log.say(self.level, &String::from_utf8_lossy(&std::mem::take(&mut *line)));
            }
        }
        Ok(())
    }

    fn finish(&self) {
        let rest = std::mem::take(&mut *self.line.lock());
        if !rest.is_empty() {
            self.log.say(self.level, &String::from_utf8_lossy(&rest));
        }
    }
}

impl HostWallClock for CallClock {
    fn resolution(&self) -> Duration {
        Duration::from_millis(1)
    }

    fn now(&self) -> Duration {
        Duration::from_millis(self.now.as_millisecond().max(0) as u64) + Duration::from_nanos(self.look())
    }
}

impl HostMonotonicClock for CallClock {
    fn resolution(&self) -> u64 {
        1_000
    }

    fn now(&self) -> u64 {
        // The clock does not start at zero, because guests subtract from it.
        1_000_000_000 + self.look()
    }
}

impl IsTerminal for Output {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Output {
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Output {
    async fn ready(&mut self) {}
}

impl OutputStream for Output {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.take(&bytes).map_err(|hit| StreamError::Trap(hit.into()))
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(MAX_WRITE)
    }
}

impl AsyncWrite for Output {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(self.take(bytes).map(|()| bytes.len()).map_err(io::Error::other))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
