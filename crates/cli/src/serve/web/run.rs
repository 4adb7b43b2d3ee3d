//! `GET /run`: the run as it happens. A reader asks for more only once the last part is on its way, so a slow one costs no memory.

use super::Cluster;
use crate::serve::live::{Input, News};
use crate::serve::recording::{Bookmark, Unread};
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Sse;
use axum::response::sse::Event;
use futures_util::{Stream, StreamExt, stream};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::world::command::When;
use std::convert::Infallible;
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};

/// How often a reader asks for news.
const PACE: Duration = Duration::from_millis(50);
/// It is told each time what clients and people did, but that only time has passed just once in so many times.
const TIME: u64 = 5;
/// How often it gets the hash of the state, to compare its own with. A large state takes long to hash, so it is rarer: one hundredth of the time.
const STATE: Duration = Duration::from_secs(5);
const SHARE: u32 = 100;
/// How long a browser waits before it connects again.
const RETRY: Duration = Duration::from_millis(500);

struct Reader {
    inputs: Sender<Input>,
    bookmark: Option<Bookmark>,
    pace: Interval,
    asked: u64,
    state_due: Instant,
    /// Where clients find each broker, as the reader knows it.
    brokers: String,
    /// When the run begins, as the reader knows it.
    begins_at: Micros,
}

pub(super) async fn follow(State(cluster): State<Cluster>, headers: HeaderMap) -> Sse<impl Stream<Item = Result<Event, Infallible>>> {
    let bookmark = headers.get("last-event-id").and_then(|id| id.to_str().ok()?.parse().ok());
    let mut pace = interval(PACE);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let reader =
        Reader { inputs: cluster.inputs, bookmark, pace, asked: 0, state_due: Instant::now(), brokers: String::new(), begins_at: EPOCH };
    Sse::new(stream::unfold(reader, Reader::next).flat_map(stream::iter).map(Ok))
}

impl Reader {
    /// Waits for news. There are none after the cluster has ended.
    async fn next(mut self) -> Option<(Vec<Event>, Reader)> {
        loop {
            self.pace.tick().await;
            let begun = Instant::now();
            let (tells_time, with_state) = (self.asked.is_multiple_of(TIME), begun >= self.state_due);
            self.asked += 1;
            let (answer, answered) = oneshot::channel();
            self.inputs.send(Input::Look { bookmark: self.bookmark, with_state, answer }).ok()?;
            let News { unread: Unread { is_whole, text, bookmark }, reached, state, brokers, begins_at } = answered.await.ok()?;
            if with_state {
                self.state_due = Instant::now() + STATE.max(begun.elapsed() * SHARE);
            }
            let are_new = brokers != self.brokers;
            if text.is_empty() && !tells_time && !are_new && state.is_none() {
                continue;
            }
            self.bookmark = Some(bookmark);
            let kind = if is_whole { "begin" } else { "more" };
            let run = Event::default().event(kind).id(bookmark.to_string()).retry(RETRY).data(format!("{text}{reached}"));
            let state = state.map(|state| Event::default().event("state").data(format!("{reached} {state:016x}")));
            let ports = are_new.then(|| Event::default().event("brokers").data(&brokers));
            // A long run begins with a stored world, and whoever follows it may forget what was before, too.
            let forgets = (begins_at != self.begins_at)
                .then(|| Event::default().event("forgotten").data(When { at: begins_at, steps: None }.to_string()));
            (self.brokers, self.begins_at) = (brokers, begins_at);
            return Some((ports.into_iter().chain([run]).chain(state).chain(forgets).collect(), self));
        }
    }
}
