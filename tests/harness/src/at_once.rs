//! Runs the cases of one test at once.

use tokio::runtime::Builder;

/// Runs `run` on all cases at once and waits for them. Panics if one of them does.
///
/// Each has a thread and a runtime of its own. Tests block at times, when they make certificates or end processes; on a
/// shared thread the connections of all others would stand still meanwhile, for long enough to time out on a busy
/// machine.
pub fn at_once<T: Send>(cases: impl IntoIterator<Item = T>, run: impl AsyncFn(T) + Sync) {
    std::thread::scope(|scope| {
        for case in cases {
            let run = &run;
            scope.spawn(move || {
                let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime can be made");
                runtime.block_on(run(case));
            });
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_case_that_blocks_delays_no_other() {
        let both = Barrier::new(2);
        at_once([true, false], async |blocks| {
            if !blocks {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            // On a shared thread, the first case would wait here for ever.
            both.wait();
        });
    }

    #[test]
    #[should_panic(expected = "a scoped thread panicked")]
    fn a_case_that_panics_fails_the_test() {
        at_once([1, 2], async |case| assert_eq!(case, 1));
    }
}
