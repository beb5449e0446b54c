//! etcd's version numbers.

/// An etcd release by its three numbers. A suffix such as `-rc.0` is ignored: a release candidate behaves like its
/// release.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{major}.{minor}.{patch}")]
pub struct Version {
    /// The major version: 3, so far.
    pub major: u32,
    /// The minor version: 5 for 3.5.
    pub minor: u32,
    /// The patch version: 16 for 3.5.16.
    pub patch: u32,
}

impl Version {
    /// The newest release line that runner is tested with.
    pub(crate) const NEWEST_TESTED_LINE: (u32, u32) = (3, 7);

    /// Parses `3.5.16`, `v3.5.16` or `3.7.0-rc.1`. Returns `None` for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        let plain = text.trim().trim_start_matches('v').split(['-', '+']).next()?;
        let mut numbers = plain.split('.').map(|number| number.parse().ok());
        let version = Self { major: numbers.next()??, minor: numbers.next()??, patch: numbers.next()?? };
        numbers.next().is_none().then_some(version)
    }

    /// Returns the release line: major and minor version.
    pub fn line(self) -> (u32, u32) {
        (self.major, self.minor)
    }

    /// Returns a warning if this release line is newer than the tested ones.
    pub fn warn_if_untested(self) -> Option<String> {
        let (major, minor) = Self::NEWEST_TESTED_LINE;
        (self.line() > Self::NEWEST_TESTED_LINE).then(|| {
            format!(
                "etcd {self} is not tested with this runner: the rules of {major}.{minor} are \
                 applied, and no member begins with a copy"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_read_and_compared() {
        assert_eq!(Version::parse("v3.7.0-rc.1"), Some(Version { major: 3, minor: 7, patch: 0 }));
        assert_eq!(Version::parse("3.5"), None);
        assert_eq!(Version::parse("3.5.x"), None);
        assert_eq!(Version::parse("3.5.1.2"), None);
        assert!(Version::parse("3.5.16") < Version::parse("3.10.0"));
    }
}
