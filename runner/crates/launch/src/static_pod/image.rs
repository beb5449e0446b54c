//! Finds out the etcd version in an image by the image's name.

use crate::{EtcdVersion, refuse};
use runner_core::Problem;

/// The hint for an image whose tag does not tell the etcd version.
const HINT: &str = "set the image's etcd version, for example --etcd-version 3.6.5";

/// Returns the etcd version in this image: the one in the tag, or `given`. If there are both, they must be equal.
///
/// Tags are read as their builders write them: `3.5.16-0` (kubeadm's, whose last number counts the builds),
/// `v3.5.21-k3s1`, `v3.5.6_vmware.3` (a tag cannot have the `+` of build metadata).
pub(super) fn version(image: &str, given: Option<&str>) -> Result<EtcdVersion, Problem> {
    check(image)?;
    let tagged = tag(image).and_then(etcd_in);
    match (given, tagged) {
        (Some(given), None) => given.parse(),
        (None, Some(tagged)) => tagged.parse(),
        (Some(given), Some(tagged)) => {
            let (given, tagged): (EtcdVersion, EtcdVersion) = (given.parse()?, tagged.parse()?);
            if given == tagged {
                return Ok(given);
            }
            let text = format!("the tag of the image {image} says etcd {tagged}, but --etcd-version says {given}");
            Err(refuse(text, &["omit --etcd-version, or use an image of the version that it says"]))
        }
        (None, None) => Err(refuse(format!("the name of the image {image} does not tell its etcd version"), &[HINT])),
    }
}

/// Refuses text that cannot be an image name. The kubelet would refuse it too, but only in its own log.
fn check(image: &str) -> Result<(), Problem> {
    if image.is_empty() {
        let hint = "set it with --image, for example --image registry.k8s.io/etcd:3.6.5-0";
        return Err(refuse("a static pod needs an etcd image", &[hint]));
    }
    let usable = |c: char| c.is_ascii_alphanumeric() || "-_./:@".contains(c);
    match image.chars().all(usable) && image.starts_with(|c: char| c.is_ascii_alphanumeric()) {
        true => Ok(()),
        false => Err(refuse(format!("{image:?} is not a valid image name"), &[])),
    }
}

/// Returns the tag: what follows the colon in the last part of the name. A colon further left belongs to a registry's
/// port.
fn tag(image: &str) -> Option<&str> {
    let name = image.split_once('@').map_or(image, |(name, _digest)| name);
    name.rsplit('/').next()?.split_once(':').map(|(_, tag)| tag)
}

/// Returns the etcd version in a tag: three numbers, and the mark of a pre-release if there is one.
fn etcd_in(tag: &str) -> Option<&str> {
    let tag = tag.strip_prefix('v').unwrap_or(tag);
    let (core, rest) = tag.split_once(['-', '_']).unwrap_or((tag, ""));
    let numbers = core.split('.').map(str::parse::<u32>);
    if core.split('.').count() != 3 || numbers.into_iter().any(|n| n.is_err()) {
        return None;
    }
    let early = ["alpha.", "beta.", "rc."].iter().any(|mark| rest.starts_with(mark));
    let end = rest.split_once(['-', '_']).map_or(tag.len(), |(mark, _)| core.len() + 1 + mark.len());
    Some(if early { &tag[..end] } else { core })
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    fn read(image: &str, given: Option<&str>) -> String {
        version(image, given).map_or_else(|error| error.message.plain(), |version| version.to_string())
    }

    #[test]
    fn the_tag_decides() {
        let digest = format!("registry.example/etcd:3.5.16-0@sha256:{}", "a".repeat(64));
        for (image, version) in [
            ("registry.k8s.io/etcd:3.5.16-0", "3.5.16"),
            ("registry.example:5000/team/etcd:v3.6.5", "3.6.5"),
            ("docker.io/rancher/hardened-etcd:v3.5.21-k3s1-build20250612", "3.5.21"),
            ("registry.example:5000/tkg/etcd:v3.5.6_vmware.3", "3.5.6"),
            ("etcd:v3.5.9_build.1", "3.5.9"),
            ("etcd:3.7.0-rc.0-0", "3.7.0-rc.0"),
            ("etcd:3.7.0-rc.0_build.1", "3.7.0-rc.0"),
            ("etcd:v3.7.0-rc.1", "3.7.0-rc.1"),
            (digest.as_str(), "3.5.16"),
        ] {
            assert_eq!(read(image, None), version, "{image}");
        }
    }

    #[test]
    fn where_the_tag_is_silent_somebody_must_say_it() {
        let digest = format!("registry.example:5000/etcd@sha256:{}", "a".repeat(64));
        for image in [digest.as_str(), "etcd:latest", "etcd", "registry.example:5000/etcd", "etcd:3.6", "etcd:3.6.x"] {
            assert_eq!(read(image, None), format!("the name of the image {image} does not tell its etcd version"));
            assert_eq!(read(image, Some("3.6.5")), "3.6.5");
        }
        assert_eq!(read("etcd:latest", Some("three")), "`three` is not an etcd version");
        assert_eq!(read("etcd:3.5.16-0", Some("3.5.16")), "3.5.16");
        assert_eq!(
            read("etcd:3.5.16-0", Some("3.6.5")),
            "the tag of the image etcd:3.5.16-0 says etcd 3.5.16, but --etcd-version says 3.6.5"
        );
    }

    #[test]
    fn what_is_no_image_or_no_known_etcd_is_refused() {
        assert_eq!(read("", None), "a static pod needs an etcd image");
        for image in ["-etcd:3.6.5", "etcd 3.6.5", "etcd:3.6.5\n", "étcd"] {
            assert_eq!(read(image, None), format!("{image:?} is not a valid image name"));
        }
        assert_eq!(read("etcd:3.9.1-0", None), "runner does not know the flags of etcd 3.9.1");
    }
}
