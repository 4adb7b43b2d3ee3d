//! The state of the Keys view. The view takes a list of record keys, shows the partition that each of two clients chooses for each key, and
//! shows which keys move when partitions are added.

mod moves;
mod table;
pub(crate) mod view;

use crate::app::act::{KeyFilter, KeysAct, MainView, RailPage, SheetTab};
use crate::app::browser::window_width;
use crate::app::screen::Screen;
use crate::app::ui::{Ui, set_if_changed};
use kafka_playground::scene::inside::keys::{
    CLIENTS, KeyCounts, KeyMovement, KeyPlacement, MAX_PARTITIONS, count_agreeing_keys, example_keys,
};
use std::rc::Rc;
use view::{KeyDetail, KeysMain, KeysView};
use yew::{AttrValue, Html, html};

/// How many keys are rendered initially, because rendering all keys would be slow. The "more" button shows further keys.
const INITIAL_ROWS: usize = 100;

pub(crate) struct KeysState {
    text: AttrValue,
    keys: Rc<KeyCounts>,
    /// The two compared clients, as indexes into `CLIENTS`. They are equal until the user picks a second client.
    clients: [usize; 2],
    topic: Option<Rc<str>>,
    /// The increased partition count that the user wants to preview.
    new_partition_count: Option<u32>,
    which: KeyFilter,
    rows: usize,
    selected: Option<usize>,
    view: Rc<KeysView>,
}

impl Default for KeysState {
    fn default() -> KeysState {
        let text = example_keys();
        KeysState {
            keys: Rc::new(KeyCounts::parse(&text)),
            text: text.into(),
            clients: [0, 0],
            topic: None,
            new_partition_count: None,
            which: KeyFilter::All,
            rows: INITIAL_ROWS,
            selected: None,
            view: Rc::default(),
        }
    }
}

impl KeysState {
    pub(crate) fn handle_action(&mut self, act: KeysAct, screen: &mut Screen) {
        if matches!(act, KeysAct::Select(Some(_))) {
            screen.select(None);
            screen.open.show_page(RailPage::None);
            screen.open.show_tab(SheetTab::Selected);
        }
        match act {
            KeysAct::Paste(text) => self.read(&text),
            KeysAct::Generate(pattern) => self.read(&KeyCounts::expand_pattern(&pattern)),
            KeysAct::Client(which, client) => self.clients[which % 2] = client,
            KeysAct::Topic(topic) => (self.topic, self.new_partition_count) = (Some(topic), None),
            KeysAct::Partitions(count) => self.new_partition_count = Some(count),
            KeysAct::List(which) => (self.which, self.rows) = (which, INITIAL_ROWS),
            KeysAct::MoreRows => self.rows += INITIAL_ROWS * 4,
            KeysAct::Select(key) => self.selected = key,
        }
    }

    fn read(&mut self, text: &str) {
        (self.text, self.keys) = (text.to_owned().into(), Rc::new(KeyCounts::parse(text)));
        (self.rows, self.selected) = (INITIAL_ROWS, None);
    }

    /// Rebuilds the view for the current state of the cluster.
    pub(crate) fn refresh(&mut self, screen: &Screen) {
        if screen.open.main != MainView::Keys {
            return;
        }
        let (cluster, window) = (&screen.run.scene.view, window_width());
        let chosen = cluster.topics.iter().find(|topic| Some(&topic.name) == self.topic.as_ref());
        let topic = chosen.or(cluster.topics.first());
        let partitions = topic.map_or(4, |topic| topic.partitions.len() as u32).max(1);
        let more = self.new_partition_count.filter(|more| *more > partitions).unwrap_or(partitions + 2).min(MAX_PARTITIONS);
        let clients = self.clients.map(|index| CLIENTS[index.min(CLIENTS.len() - 1)]);
        let before = &self.view;
        let is_known = Rc::ptr_eq(&before.keys, &self.keys) && before.clients == self.clients && before.placed.partitions == partitions;
        let (placed, agree) = if is_known {
            (before.placed.clone(), before.agree.clone())
        } else {
            let agree =
                CLIENTS.iter().map(|client| count_agreeing_keys(&self.keys, clients[0].hash(), client.hash(), partitions)).collect();
            (Rc::new(KeyPlacement::new(&self.keys, clients.map(|client| client.hash()), partitions)), agree)
        };
        let is_same =
            is_known && (before.moved[0].to, before.which, before.rows, before.selected) == (more, self.which, self.rows, self.selected);
        if is_same && before.window == window && before.topics.iter().eq(cluster.topics.iter().map(|topic| &topic.name)) {
            return;
        }
        let moved = match is_known && before.moved[0].to == more {
            true => before.moved.clone(),
            false => Rc::new(clients.map(|client| KeyMovement::new(&self.keys, client.hash(), partitions, more))),
        };
        let moves = |key: &str, places: &[u32; 2]| {
            [0, 1].map(|which| Some(clients[which].hash().partition(key.as_bytes(), more)).filter(|to| *to != places[which]))
        };
        let all = self.keys.rows.iter().zip(&placed.places).enumerate().map(|(at, (row, places))| (at, *places, moves(&row.key, places)));
        let listed = all.filter(|(_, places, moves)| match self.which {
            KeyFilter::All => true,
            KeyFilter::Differ => places[0] != places[1],
            KeyFilter::Move => moves.iter().any(Option::is_some),
        });
        let mut listed: Vec<_> = listed.collect();
        let hidden = listed.len().saturating_sub(self.rows);
        listed.truncate(self.rows);
        let view = KeysView {
            text: self.text.clone(),
            keys: self.keys.clone(),
            clients: self.clients,
            agree,
            topics: cluster.topics.iter().map(|topic| topic.name.clone()).collect(),
            topic: topic.map(|topic| topic.name.clone()),
            placed,
            moved,
            which: self.which,
            listed,
            hidden,
            selected: self.selected,
            rows: self.rows,
            window,
        };
        set_if_changed(&mut self.view, view);
    }

    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <KeysMain {ui} view={&self.view} /> }
    }

    /// Renders the rail's details for the selected key.
    pub(crate) fn detail(&self, ui: &Ui) -> Html {
        html! { <KeyDetail {ui} view={&self.view} /> }
    }
}
