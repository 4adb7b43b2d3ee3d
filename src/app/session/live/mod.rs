//! The connection to the live cluster on this page's server: receives its run and sends it commands.

pub(crate) mod view;

use super::PendingOutput;
use crate::app::browser::fetch::post;
use crate::app::browser::listener::Listener;
use futures_channel::oneshot;
use kafka_playground::lab::player::Player;
use kafka_playground::sim::SortedMap;
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use wasm_bindgen_futures::spawn_local;
use web_sys::{Document, Event, EventSource, MessageEvent};
use yew::Callback;

/// A server-sent event, or the loss of the connection.
pub(crate) enum ServerEvent {
    /// The server's whole run so far, as a scenario.
    Begin(String),
    /// The scenario lines added since the previous event.
    More(String),
    /// The hash of the cluster's state.
    State(String),
    /// The server has discarded its history before this instant.
    Forgotten(String),
    /// The connection was lost. The browser reconnects automatically.
    Lost,
}

/// The data received from the server, and the callback to notify of new events.
#[derive(Default)]
struct Inbox {
    /// The address at which applications reach each broker.
    brokers: RefCell<BTreeMap<i32, (String, u16)>>,
    events: RefCell<VecDeque<ServerEvent>>,
    on_event: RefCell<Callback<()>>,
    /// The id of the last event that had one. A new stream continues after it.
    bookmark: RefCell<String>,
}

/// One HTTP connection on which the server sends its run.
struct EventStream {
    source: EventSource,
    _listeners: Vec<Listener>,
}

impl EventStream {
    fn open(url: &str, document: &Document, inbox: &Rc<Inbox>) -> Option<EventStream> {
        let bookmark = inbox.bookmark.borrow().clone();
        let source = EventSource::new(&if bookmark.is_empty() { url.to_owned() } else { format!("{url}?after={bookmark}") }).ok()?;
        let data = |event: &Event| event.dyn_ref::<MessageEvent>().and_then(|event| event.data().as_string()).unwrap_or_default();
        let on = |kind: &'static str, news: fn(String) -> ServerEvent| {
            let (inbox, document, stream) = (inbox.clone(), document.clone(), source.clone());
            Listener::new(&source, kind, move |event: Event| {
                if let Some(id) = event.dyn_ref::<MessageEvent>().map(MessageEvent::last_event_id).filter(|id| !id.is_empty()) {
                    inbox.bookmark.replace(id);
                    // Browsers open at most six HTTP/1.1 connections to a server, for all tabs together. If hidden tabs kept theirs, none
                    // would be left for commands.
                    if document.hidden() {
                        stream.close();
                    }
                }
                inbox.events.borrow_mut().push_back(news(data(&event)));
                let on_news = inbox.on_event.borrow().clone();
                on_news.emit(());
            })
        };
        let told = inbox.clone();
        // The server sends the broker addresses before the run.
        let brokers = Listener::new(&source, "brokers", move |event: Event| _ = told.brokers.replace(addresses(&data(&event))));
        let news = [
            on("begin", ServerEvent::Begin),
            on("more", ServerEvent::More),
            on("state", ServerEvent::State),
            on("forgotten", ServerEvent::Forgotten),
        ];
        let listeners = news.into_iter().chain([brokers, on("error", |_| ServerEvent::Lost)]).collect();
        Some(EventStream { source, _listeners: listeners })
    }
}

/// The events from the server that serves this page. They pause while the page is hidden.
pub(crate) struct ServerConnection {
    inbox: Rc<Inbox>,
    /// Owns the stream, and replaces a closed one when the page becomes visible.
    _on_visible: Listener,
}

impl PartialEq for ServerConnection {
    fn eq(&self, other: &ServerConnection) -> bool {
        std::ptr::eq(self, other)
    }
}

impl ServerConnection {
    /// Connects and waits for the first event. Returns `None` if the page wasn't served with a live cluster.
    pub(crate) async fn open() -> Option<Rc<ServerConnection>> {
        let document = web_sys::window()?.document()?;
        let run = document.query_selector("meta[name=cluster]").ok()??.get_attribute("content")?;
        let inbox = Rc::new(Inbox::default());
        let mut stream = EventStream::open(&run, &document, &inbox)?;
        let (page, shared) = (document.clone(), inbox.clone());
        let on_visible = Listener::new(&document, "visibilitychange", move |_| {
            if !page.hidden()
                && stream.source.ready_state() == EventSource::CLOSED
                && let Some(resumed) = EventStream::open(&run, &page, &shared)
            {
                stream = resumed;
            }
        });
        let (tell, told) = oneshot::channel();
        let tell = RefCell::new(Some(tell));
        inbox.on_event.replace(Callback::from(move |()| _ = tell.take().map(|tell| tell.send(()))));
        _ = told.await;
        Some(Rc::new(ServerConnection { inbox, _on_visible: on_visible }))
    }

    /// Sets the callback that is notified of each new event.
    pub(crate) fn set_event_callback(&self, on_news: Callback<()>) {
        self.inbox.on_event.replace(on_news);
    }
}

/// Parses `1=127.0.0.1:9092,2=127.0.0.1:9093` into hosts and ports. With `--advertise`, a host can be a name.
fn addresses(text: &str) -> BTreeMap<i32, (String, u16)> {
    let address = |broker: &str| {
        let (id, address) = broker.split_once('=')?;
        let (host, port) = address.rsplit_once(':')?;
        Some((id.parse().ok()?, (host.to_owned(), port.parse().ok()?)))
    };
    text.split(',').filter_map(address).collect()
}

/// The server's live cluster.
pub(crate) struct RemoteCluster {
    connection: Rc<ServerConnection>,
    /// The player of the server's run, kept here while another run is displayed.
    background_player: Option<Player>,
    /// Whether the connection to the server is lost.
    is_disconnected: bool,
}

impl RemoteCluster {
    pub(super) fn new(connection: Rc<ServerConnection>) -> RemoteCluster {
        RemoteCluster { connection, background_player: None, is_disconnected: false }
    }

    /// The `bootstrap.servers` value for the cluster.
    pub(crate) fn address(&self) -> Rc<str> {
        let brokers = self.connection.inbox.brokers.borrow();
        brokers.values().next().map(|(host, port)| format!("{host}:{port}")).unwrap_or_default().into()
    }

    /// The port of each broker.
    pub(super) fn ports(&self) -> SortedMap<i32, u16> {
        self.connection.inbox.brokers.borrow().iter().map(|(id, (_, port))| (*id, *port)).collect()
    }

    /// Takes the events received since the last call.
    pub(super) fn take_events(&mut self) -> VecDeque<ServerEvent> {
        let news = self.connection.inbox.events.take();
        if let Some(last) = news.back() {
            self.is_disconnected = matches!(last, ServerEvent::Lost);
        }
        news
    }

    /// Sends a command to the server, which responds with the command's output or its error.
    pub(super) fn send_command(&self, line: String) -> PendingOutput {
        let (tell, answer) = oneshot::channel();
        spawn_local(async move {
            if let Some(text) = post("command", &line).await {
                _ = tell.send(text.lines().map(str::to_owned).collect());
            }
        });
        answer
    }

    /// Keeps `player` in the background if it plays the server's live run. Called before another run is displayed.
    pub(super) fn set_aside(&mut self, player: Player) {
        if player.lab.is_remote() {
            self.background_player = Some(player);
        }
    }

    pub(super) fn background_player(&mut self) -> Option<&mut Player> {
        self.background_player.as_mut()
    }

    /// Takes the player of the server's run out of the background, with its playhead at the newest instant.
    pub(super) fn take_background_player(&mut self) -> Option<Player> {
        let mut player = self.background_player.take()?;
        player.go_live();
        Some(player)
    }
}
