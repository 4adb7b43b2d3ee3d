//! Runs work on all cores, until a time limit or Ctrl-C, with regular progress reports.

use crate::interrupt::is_interrupted;
use kafka_playground::search::report::Shard;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// How often the main thread looks at the others.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How often a thread hands over its results so far.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(250);
/// The time until the first progress report, and between the later ones.
const FIRST_REPORT_DELAY: Duration = Duration::from_secs(1);
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// What one thread knows about the whole work.
pub(super) struct Worker<'a, T> {
    /// The thread's index, and the number of threads.
    pub(super) core: Shard,
    is_stopped: &'a AtomicBool,
    latest: &'a Mutex<Option<T>>,
    published_at: Instant,
}

impl<T> Worker<'_, T> {
    /// Returns whether the thread should go on. From time to time, also hands `results()` to the progress report.
    pub(super) fn goes_on(&mut self, results: impl FnOnce() -> T) -> bool {
        if self.published_at.elapsed() >= PUBLISH_INTERVAL {
            let results = results();
            *self.latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(results);
            self.published_at = Instant::now();
        }
        !self.is_stopped.load(Ordering::Relaxed)
    }
}

/// Runs `work` once on each core, and returns the results. While it runs, `report` regularly gets the latest results of all threads. The
/// threads are told to stop at `deadline`.
///
/// # Panics
/// If a thread panics, stops the others and panics too. A result without that thread's part must not be taken for a complete one.
pub(super) fn on_all_cores<T: Send + Clone>(
    deadline: Option<Instant>,
    work: impl Fn(&mut Worker<T>) -> T + Sync,
    mut report: impl FnMut(Vec<T>),
) -> Vec<T> {
    let cores = thread::available_parallelism().map_or(1, usize::from) as u64;
    let latest: Vec<Mutex<Option<T>>> = (0..cores).map(|_| Mutex::new(None)).collect();
    let (is_stopped, work) = (&AtomicBool::new(false), &work);
    thread::scope(|scope| {
        let spawn = |(index, latest)| {
            scope.spawn(move || work(&mut Worker { core: Shard { index, of: cores }, is_stopped, latest, published_at: Instant::now() }))
        };
        let mut threads: Vec<_> = (0..).zip(&latest).map(spawn).map(Some).collect();
        let mut report_at = Instant::now() + FIRST_REPORT_DELAY;
        let results =
            || latest.iter().filter_map(|latest| latest.lock().unwrap_or_else(PoisonError::into_inner).clone()).collect::<Vec<T>>();
        while threads.iter().any(Option::is_some) {
            thread::sleep(POLL_INTERVAL);
            is_stopped.fetch_or(is_interrupted() || deadline.is_some_and(|deadline| Instant::now() >= deadline), Ordering::Relaxed);
            for (thread, latest) in threads.iter_mut().zip(&latest) {
                match thread.take_if(|thread| thread.is_finished()).map(|thread| thread.join()) {
                    Some(Ok(result)) => *latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(result),
                    Some(Err(panic)) => {
                        is_stopped.store(true, Ordering::Relaxed);
                        std::panic::resume_unwind(panic);
                    }
                    None => {}
                }
            }
            if Instant::now() >= report_at {
                report(results());
                report_at = Instant::now() + REPORT_INTERVAL;
            }
        }
        results()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "a bug")]
    fn a_panic_in_one_thread_ends_all() {
        // Why: the other threads once waited for ever for the one that had panicked.
        let work = |worker: &mut Worker<()>| {
            assert!(worker.core.index > 0, "a bug");
            while worker.goes_on(|| ()) {
                thread::sleep(POLL_INTERVAL);
            }
        };
        on_all_cores(None, work, |_| {});
    }
}
