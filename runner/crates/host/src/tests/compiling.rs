//! When a component is compiled.

use std::fs;

use futures::future::join_all;

use super::*;
use crate::Builtin;
use crate::components::Components;

async fn load(config: &PluginConfig, cache: &Path, seen: &Arc<Seen>) -> Plugins {
    let loading = Loading::new(Some(cache.to_owned()), Arc::new(NoCapabilities), seen.clone());
    let plugins = Plugins::load(vec![config.clone()], loading);
    plugins.ready().await.unwrap();
    plugins
}

#[test]
fn no_built_in_plugin_needs_a_compiler_or_a_cache() {
    let files = Files::new();
    let cache = files.path().join("cache");
    for builtin in Builtin::all() {
        for path in [builtin.source().into(), files.write("copy.wasm", builtin.component.0)] {
            let config = PluginConfig::new(PluginSource { path, name: None });
            let compiled = Components::new(Some(cache.clone()), false).get(&config, None, &|_| ()).unwrap();
            assert!(compiled.is_some(), "{}", builtin.name);
        }
    }
    assert!(!cache.exists());
}

#[test]
fn a_changed_copy_of_a_built_in_plugin_does_not_get_its_code() {
    let files = Files::new();
    let mut bytes = Builtin::all()[1].component.0.to_vec();
    *bytes.last_mut().unwrap() ^= 1;
    let config = PluginConfig::new(PluginSource { path: files.write("changed.wasm", &bytes), name: None });
    assert!(Components::new(None, false).get(&config, None, &|_| ()).unwrap().is_none());
}

#[tokio::test]
async fn many_clusters_compile_a_digest_once_with_or_without_a_cache() {
    let files = Files::new();
    let config = files.large_component("large", &plain("(call $ok)"));
    let size = fs::metadata(&config.path).unwrap().len();
    for cache in [files.path().join("cache"), files.write("no-folder", b"")] {
        let seen = Arc::new(Seen::default());
        for _ in 0..2 {
            for plugins in join_all((0..5).map(|_| load(&config, &cache, &seen))).await {
                notify(&plugins).await.remove(0).0.unwrap();
            }
        }
        assert_eq!(seen.list_compiled(), [size], "{}", cache.display());
    }
}
