//! The pool that calls take their memory from: no plugin may notice it.

use futures::future::join_all;

use super::*;
use crate::engine::Engine;

/// Returns a notifier with a further module that has these items.
fn with(items: &str) -> String {
    notifier(&format!("(core module $more {items}) (core instance (instantiate $more))"), "", "", "(call $ok)")
}

#[tokio::test]
async fn components_that_do_not_fit_run_without_the_pool() {
    let (files, engine) = (Files::new(), Engine::get().unwrap());
    let memories = "(memory 1) ".repeat(10);
    let tables = "(table 1 funcref) ".repeat(15);
    for (name, items, pooled) in [("small", "(memory 1)", true), ("memories", &memories, false), ("tables", &tables, false)]
    {
        let text = with(items);
        let component = engine.load(&engine.compile(&wat::parse_str(&text).unwrap()).unwrap()).unwrap();
        assert_eq!(engine.room(component.engine()).await.is_some(), pooled, "{name}");
        call(files.component(name, &text), &Arc::default()).await.0.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn more_calls_than_the_pool_has_room_for_wait_for_it() {
    let files = Files::new();
    // A guest that runs for some milliseconds, so that the calls overlap.
    let body = "(local $n i32) (loop $again (local.set $n (i32.add (local.get $n) (i32.const 1)))
        (br_if $again (i32.lt_u (local.get $n) (i32.const 5000000)))) (call $ok)";
    let configs = vec![files.component("one", &plain(body)), files.component("two", &plain(body))];
    let plugins = Plugins::load(configs, Loading::new(None, Arc::new(NoCapabilities), Arc::<Seen>::default()));
    plugins.ready().await.unwrap();
    let answers = join_all((0..50).map(|_| notify(&plugins))).await.concat();
    assert_eq!(answers.len(), 100);
    answers.into_iter().for_each(|(result, _)| result.unwrap());
}
