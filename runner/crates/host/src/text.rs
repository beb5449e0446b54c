//! How the host formats sizes, and how much text it accepts from a guest.

/// Longest reason, message or remedy that is accepted from a guest, in characters. This is a terminal page; more is
/// never read there.
pub(super) const MAX_TEXT: usize = 2000;

/// Longest code or member id that is accepted from a guest, in characters.
pub(super) const MAX_NAME: usize = 80;

/// Longest path into settings that is accepted from a guest, in characters.
pub(super) const MAX_PATH: usize = 200;

/// Formats a number of bytes for people: `16 MiB`, `1.5 KiB`.
pub(super) fn bytes(n: u64) -> String {
    runner_core::human::bytes(n).replace(".0 ", " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_readable() {
        assert_eq!(["0 B", "1 KiB", "1.5 KiB", "16 MiB"].map(str::to_owned), [0, 1024, 1536, 16 << 20].map(bytes));
    }
}
