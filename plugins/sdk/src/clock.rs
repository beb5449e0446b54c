//! The time of the call, which runner provides and records.

use std::time::{Duration, SystemTime};

/// Returns the same time as [`now_ms`], as the standard library's type.
pub fn now() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(now_ms())
}

/// Returns the time in milliseconds since 1970 (UTC). On targets other than WebAssembly it is what
/// [`fake::set_now_ms`](crate::fake::set_now_ms) has set.
pub fn now_ms() -> u64 {
    #[cfg(target_family = "wasm")]
    return crate::guest::now_ms();
    #[cfg(not(target_family = "wasm"))]
    return crate::fake::now_ms();
}
