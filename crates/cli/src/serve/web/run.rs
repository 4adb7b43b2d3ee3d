//! `GET /run`: streams the run as server-sent events. Each update is fetched only after the previous update has been sent, so a slow
//! subscriber uses no extra memory.

use super::ClusterHandle;
use crate::serve::live::{RunUpdate, ServerInput};
use crate::serve::recording::{Bookmark, RecordingChunk};
use axum::extract::{RawQuery, State};
use axum::http::HeaderMap;
use axum::response::Sse;
use axum::response::sse::Event;
use futures_util::{Stream, StreamExt, stream};
use kafka_playground::language::command::When;
use kafka_playground::sim::{EPOCH, Micros};
use std::convert::Infallible;
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};

/// How often each subscriber polls the simulation thread for updates.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// While there are no new commands, the subscriber gets the current time once every N polls. New commands are sent on every poll.
const POLLS_PER_TIME_UPDATE: u64 = 5;
/// The minimum interval between two state hashes sent to a subscriber. The subscriber uses the hashes to verify its copy of the state.
const MIN_STATE_HASH_INTERVAL: Duration = Duration::from_secs(5);
/// The delay before the next state hash is this factor times the duration of the last hash. Hashing thus takes at most 1% of the time.
const STATE_HASH_BACKOFF_FACTOR: u32 = 100;
/// How long a browser waits before it reconnects.
const RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// The state of one `GET /run` stream.
struct RunSubscriber {
    inputs: Sender<ServerInput>,
    bookmark: Option<Bookmark>,
    pace: Interval,
    poll_count: u64,
    state_due: Instant,
    /// The broker addresses that were last sent to the subscriber.
    brokers: String,
    /// The recording's start time, as last reported to the subscriber.
    begins_at: Micros,
}

pub(super) async fn stream_run(
    State(cluster): State<ClusterHandle>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Sse<impl Stream<Item = Result<Event, Infallible>>> {
    // A browser sends the header when it reconnects by itself. A page can't set it, so it resumes with `?after=ID`.
    let last_id = headers.get("last-event-id").and_then(|id| id.to_str().ok()).or_else(|| query.as_deref()?.strip_prefix("after="));
    let bookmark = last_id.and_then(|id| id.parse().ok());
    let mut pace = interval(POLL_INTERVAL);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let reader = RunSubscriber {
        inputs: cluster.inputs,
        bookmark,
        pace,
        poll_count: 0,
        state_due: Instant::now(),
        brokers: String::new(),
        begins_at: EPOCH,
    };
    Sse::new(stream::unfold(reader, RunSubscriber::next).flat_map(stream::iter).map(Ok))
}

impl RunSubscriber {
    /// Waits for the next events to send. Returns `None` after the cluster has shut down.
    async fn next(mut self) -> Option<(Vec<Event>, RunSubscriber)> {
        loop {
            self.pace.tick().await;
            let begun = Instant::now();
            let (tells_time, with_state) = (self.poll_count.is_multiple_of(POLLS_PER_TIME_UPDATE), begun >= self.state_due);
            self.poll_count += 1;
            let (answer, answered) = oneshot::channel();
            self.inputs.send(ServerInput::Poll { bookmark: self.bookmark, with_state, answer }).ok()?;
            let RunUpdate { unread: RecordingChunk { is_whole, text, bookmark }, reached, state_hash: state, brokers, begins_at } =
                answered.await.ok()?;
            if with_state {
                self.state_due = Instant::now() + MIN_STATE_HASH_INTERVAL.max(begun.elapsed() * STATE_HASH_BACKOFF_FACTOR);
            }
            let are_new = brokers != self.brokers;
            if text.is_empty() && !tells_time && !are_new && state.is_none() {
                continue;
            }
            self.bookmark = Some(bookmark);
            let kind = if is_whole { "begin" } else { "more" };
            let run = Event::default().event(kind).id(bookmark.to_string()).retry(RECONNECT_DELAY).data(format!("{text}{reached}"));
            let state = state.map(|state| Event::default().event("state").data(format!("{reached} {state:016x}")));
            let ports = are_new.then(|| Event::default().event("brokers").data(&brokers));
            // When the server discards old history, notify the subscriber so that it can discard that history too.
            let forgets = (begins_at != self.begins_at)
                .then(|| Event::default().event("forgotten").data(When { at: begins_at, steps: None }.to_string()));
            (self.brokers, self.begins_at) = (brokers, begins_at);
            return Some((ports.into_iter().chain([run]).chain(state).chain(forgets).collect(), self));
        }
    }
}
