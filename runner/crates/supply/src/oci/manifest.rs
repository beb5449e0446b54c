//! Manifests and configurations in the CNCF Wasm OCI artifact layout.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Digest, SupplyError};
use runner_core::text::one_line;
use runner_host::ComponentNames;

/// The media types of documents and blobs.
pub(super) const IMAGE_MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
pub(super) const DOCKER_MANIFEST: &str = "application/vnd.docker.distribution.manifest.v2+json";
pub(super) const IMAGE_INDEX: &str = "application/vnd.oci.image.index.v1+json";
pub(super) const DOCKER_INDEX: &str = "application/vnd.docker.distribution.manifest.list.v2+json";
pub(super) const IMAGE_CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const WASM_CONFIG: &str = "application/vnd.wasm.config.v0+json";
const WASM_LAYER: &str = "application/wasm";
const POLICY_CONFIG: &str = "application/vnd.runner.policy.config.v1+json";
const POLICY_LAYER: &str = "application/vnd.runner.policy.v1+json";

/// A policy's configuration. A registry needs one, and shows its media type as the kind of the artifact.
pub(super) const EMPTY_CONFIG: &[u8] = b"{}";

/// The annotation with the name of a layer's file; `oras pull` writes no layer without it.
const TITLE: &str = "org.opencontainers.image.title";

/// The annotation of a manifest in an index that is about another one.
const ATTESTS: &str = "vnd.docker.reference.type";

/// The largest configuration, in bytes; real ones have a few kilobytes.
const MAX_CONFIG: u64 = 1 << 20;

/// An image manifest.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Manifest {
    schema_version: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    media_type: Option<String>,
    pub(super) config: Descriptor,
    #[serde(default)]
    pub(super) layers: Vec<Descriptor>,
}

/// The description of a blob: its media type, digest and size.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Descriptor {
    pub(super) media_type: String,
    pub(crate) digest: Digest,
    pub(super) size: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) annotations: BTreeMap<String, String>,
}

/// A plugin's configuration in a registry.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct WasmConfig {
    created: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    author: Option<String>,
    architecture: String,
    os: String,
    layer_digests: Vec<String>,
    /// Required if `os` is `wasip2`, as it is for all components.
    component: Option<WasmComponent>,
}

#[derive(Debug, Serialize, Deserialize)]
struct WasmComponent {
    #[serde(default)]
    exports: Vec<String>,
    #[serde(default)]
    imports: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    target: Option<String>,
}

impl Descriptor {
    /// The descriptor of this blob.
    pub(super) fn of(media_type: &str, blob: &[u8]) -> Self {
        Self {
            media_type: media_type.to_owned(),
            digest: Digest::of(blob),
            size: blob.len() as u64,
            annotations: BTreeMap::new(),
        }
    }
}

impl Manifest {
    /// A manifest of these blobs.
    pub(super) fn new(config: Descriptor, layers: Vec<Descriptor>) -> Self {
        Self { schema_version: 2, media_type: Some(IMAGE_MANIFEST.to_owned()), config, layers }
    }

    /// The manifest of a plugin: its configuration and one layer, named after the plugin.
    pub(super) fn of_plugin(config: &[u8], component: &[u8], name: &str) -> Self {
        let mut layer = Descriptor::of(WASM_LAYER, component);
        layer.annotations.insert(TITLE.to_owned(), format!("{name}.wasm"));
        Self::new(Descriptor::of(WASM_CONFIG, config), vec![layer])
    }

    /// The manifest of a policy: a layer with its document, and one for each component.
    pub(super) fn of_policy<'a>(document: &[u8], components: impl Iterator<Item = &'a [u8]>) -> Self {
        let mut first = Descriptor::of(POLICY_LAYER, document);
        first.annotations.insert(TITLE.to_owned(), "policy.json".to_owned());
        let mut layers = vec![first];
        for component in components {
            let mut layer = Descriptor::of(WASM_LAYER, component);
            layer.annotations.insert(TITLE.to_owned(), format!("{}.wasm", layer.digest.hex()));
            layers.push(layer);
        }
        Self::new(Descriptor::of(POLICY_CONFIG, EMPTY_CONFIG), layers)
    }

    /// Returns the layer with a policy's document, or says what the artifact is instead.
    pub(crate) fn find_policy_layer(&self) -> Result<&Descriptor, String> {
        match self.layers.first() {
            Some(layer) if layer.media_type == POLICY_LAYER => Ok(layer),
            _ if self.plugin().is_ok() => Err("it is a plugin".to_owned()),
            _ => Err(format!("its first layer does not have the media type {POLICY_LAYER}")),
        }
    }

    /// Parses an image manifest.
    ///
    /// # Errors
    ///
    /// The document is an index or something else; the error says so as a sentence without a full stop.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, String> {
        /// The fields that tell the kinds of documents apart.
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Kind {
            media_type: Option<String>,
            manifests: Option<serde_json::Value>,
        }
        let kind: Kind = serde_json::from_slice(bytes).map_err(|_| "its manifest is not valid".to_owned())?;
        if kind.manifests.is_some() || matches!(kind.media_type.as_deref(), Some(IMAGE_INDEX | DOCKER_INDEX)) {
            return Err("it is an index of several manifests; name one of them by its digest".to_owned());
        }
        if let Some(other) = kind.media_type.filter(|kind| ![IMAGE_MANIFEST, DOCKER_MANIFEST].contains(&kind.as_str())) {
            return Err(format!("its manifest has the media type {}", one_line(&other, 100)));
        }
        let manifest: Self = serde_json::from_slice(bytes)
            .map_err(|e| format!("its manifest cannot be read: {}", one_line(&e.to_string(), 200)))?;
        match manifest.schema_version {
            2 => Ok(manifest),
            other => Err(format!("its manifest has schema version {other}, not 2")),
        }
    }

    /// The manifest as it is sent.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Returns the one manifest of an image in an index, or `None` if this is not an index. Docker's tools push an index
    /// for a single image, too, with a second manifest that says how the image was built.
    ///
    /// # Errors
    ///
    /// The index has several images, or none; the error says so as a sentence without a full stop.
    pub(super) fn in_index(bytes: &[u8]) -> Result<Option<Digest>, String> {
        #[derive(Deserialize)]
        struct Index {
            manifests: Option<Vec<Listed>>,
        }
        #[derive(Deserialize)]
        struct Listed {
            digest: Digest,
            #[serde(default)]
            annotations: BTreeMap<String, String>,
        }
        let Ok(Index { manifests: Some(listed) }) = serde_json::from_slice(bytes) else { return Ok(None) };
        let images: Vec<Digest> =
            listed.into_iter().filter(|one| !one.annotations.contains_key(ATTESTS)).map(|one| one.digest).collect();
        match images.as_slice() {
            [one] => Ok(Some(*one)),
            [] => Err("it is an index without an image".to_owned()),
            several => {
                let all: Vec<String> = several.iter().take(10).map(ToString::to_string).collect();
                Err(format!(
                    "it is an index of {} images; name one of them by its digest: {}",
                    several.len(),
                    all.join(", ")
                ))
            }
        }
    }

    /// Returns the one layer that is the component. The configuration does not matter: runner reads from the component
    /// itself what it imports, and `oras push` adds an empty one.
    ///
    /// # Errors
    ///
    /// Why this is not the manifest of a plugin, as a sentence without a full stop.
    pub(crate) fn plugin(&self) -> Result<&Descriptor, String> {
        let layer = match self.layers.as_slice() {
            [first, ..] if first.media_type == POLICY_LAYER => return Err("it is a policy".to_owned()),
            [layer] => layer,
            layers => return Err(format!("it has {} layers, but a plugin has exactly one", layers.len())),
        };
        if layer.media_type != WASM_LAYER {
            return Err(format!("its layer has the media type {}, not {WASM_LAYER}", one_line(&layer.media_type, 100)));
        }
        Ok(layer)
    }

    /// Whether the configuration describes a component.
    pub(super) fn is_described(&self) -> bool {
        self.config.media_type == WASM_CONFIG
    }

    /// Returns the descriptors of the configuration and of the component. Fails if either is larger than allowed.
    pub(super) fn blobs(&self, what: &str) -> Result<(&Descriptor, &Descriptor), SupplyError> {
        let layer = self.plugin().map_err(|why| SupplyError::NotAPlugin { what: what.to_owned(), why })?;
        for (blob, part, limit) in [(&self.config, "configuration", MAX_CONFIG), (layer, "component", runner_host::MAX_SIZE)]
        {
            if blob.size > limit {
                return Err(SupplyError::TooLarge { what: format!("the {part} of {what}"), size: blob.size, limit });
            }
        }
        Ok((&self.config, layer))
    }
}

impl WasmConfig {
    /// The configuration of a component. `created` is a time in RFC 3339.
    pub(super) fn of(names: &ComponentNames, component: &Digest, created: String) -> Self {
        Self {
            created: Some(created),
            author: None,
            architecture: "wasm".to_owned(),
            os: "wasip2".to_owned(),
            layer_digests: vec![component.to_string()],
            component: Some(WasmComponent { exports: names.exports.clone(), imports: names.imports.clone(), target: None }),
        }
    }

    /// The configuration as it is sent.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Fails unless this is the configuration of that component. The imports in it are not trusted: they are read from
    /// the component itself.
    pub(super) fn check(bytes: &[u8], component: &Digest) -> Result<(), String> {
        let config: Self = serde_json::from_slice(bytes)
            .map_err(|e| format!("its configuration cannot be read: {}", one_line(&e.to_string(), 200)))?;
        if config.architecture != "wasm" {
            return Err(format!("it is for the architecture {:?}", one_line(&config.architecture, 40)));
        }
        if config.layer_digests != [component.to_string()] {
            return Err("its configuration belongs to another component".to_owned());
        }
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    fn names() -> ComponentNames {
        ComponentNames {
            contract: Some("0.1.1".into()),
            imports: vec!["runner:plugin/facts@0.1.1".into()],
            exports: vec!["runner:plugin/promotion@0.1.1".into()],
        }
    }

    /// The manifest that a registry has of this component.
    pub(crate) fn manifest_of(component: &[u8]) -> String {
        let config = WasmConfig::of(&names(), &Digest::of(component), "2024-09-25T12:00:00Z".into()).to_bytes();
        String::from_utf8(Manifest::of_plugin(&config, component, "a").to_bytes()).unwrap()
    }

    #[test]
    fn the_layout_is_the_published_one() {
        let config = WasmConfig::of(&names(), &Digest::of(b"x"), "2024-09-25T12:00:00Z".into()).to_bytes();
        insta::assert_snapshot!(String::from_utf8(config.clone()).unwrap(), @r#"{"created":"2024-09-25T12:00:00Z","architecture":"wasm","os":"wasip2","layerDigests":["sha256:2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"],"component":{"exports":["runner:plugin/promotion@0.1.1"],"imports":["runner:plugin/facts@0.1.1"]}}"#);
        insta::assert_snapshot!(manifest_of(b"x"), @r#"{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{"mediaType":"application/vnd.wasm.config.v0+json","digest":"sha256:1a33d2c3ab2f2e02af0e97c4193cb1eb3ad0c390f989b88450c20beb6e55ca64","size":259},"layers":[{"mediaType":"application/wasm","digest":"sha256:2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881","size":1,"annotations":{"org.opencontainers.image.title":"a.wasm"}}]}"#);
        WasmConfig::check(&config, &Digest::of(b"x")).unwrap();
        assert!(WasmConfig::check(&config, &Digest::of(b"y")).unwrap_err().contains("another component"));
        assert!(WasmConfig::check(b"{}", &Digest::of(b"x")).unwrap_err().contains("missing field"));
    }

    #[test]
    fn an_index_of_one_image_leads_to_it() {
        let [a, b] = [b"a", b"b"].map(|bytes| Digest::of(bytes));
        let index = |listed: &str| Manifest::in_index(format!(r#"{{"schemaVersion":2,"manifests":[{listed}]}}"#).as_bytes());
        let image = |digest| format!(r#"{{"digest":"{digest}","size":1}}"#);
        let attests = format!(r#"{{"digest":"{b}","annotations":{{"{ATTESTS}":"attestation-manifest"}}}}"#);
        assert_eq!(index(&format!("{},{attests}", image(a))), Ok(Some(a)));
        assert_eq!(Manifest::in_index(manifest_of(b"x").as_bytes()), Ok(None));
        assert_eq!(index(&attests), Err("it is an index without an image".to_owned()));
        let several = index(&format!("{},{}", image(a), image(b))).unwrap_err();
        assert!(several.contains("of 2 images") && several.contains(&a.to_string()) && several.contains(&b.to_string()));
    }

    #[test]
    fn what_is_no_plugin_says_what_it_is() {
        let good = manifest_of(b"x");
        let why = |text: &str| Manifest::parse(text.as_bytes()).and_then(|m| m.plugin().cloned()).unwrap_err();
        assert!(why("nonsense").contains("is not valid"));
        assert!(why(&good.replace(IMAGE_MANIFEST, IMAGE_INDEX)).contains("an index"));
        assert!(why(r#"{"schemaVersion":2,"manifests":[]}"#).contains("an index"));
        let empty = good.replace(WASM_CONFIG, "application/vnd.oci.empty.v1+json");
        assert!(Manifest::parse(empty.as_bytes()).is_ok_and(|m| m.plugin().is_ok() && !m.is_described()));
        assert!(
            why(&good.replace(WASM_LAYER, "application/x-tar")).contains("its layer has the media type application/x-tar")
        );
        assert!(why(&good.replace("\"schemaVersion\":2", "\"schemaVersion\":1")).contains("schema version 1"));
        let mut two = Manifest::parse(good.as_bytes()).unwrap();
        two.layers.push(two.layers[0].clone());
        assert!(two.plugin().unwrap_err().contains("2 layers"));
        two.layers.truncate(1);
        two.layers[0].size = runner_host::MAX_SIZE + 1;
        assert!(two.blobs("oci://r/a").unwrap_err().to_string().contains("the component of oci://r/a is 128.0 MiB"));
    }
}
