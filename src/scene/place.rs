//! Which views and panels of the lab are open. Links and the browser's storage hold this as JSON.

use super::view::Counter;
use crate::lab::change::Change;
use serde::{Deserialize, Serialize};

/// What the stage shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum MainView {
    #[default]
    Cluster,
    /// The same run as lanes over time.
    SpaceTime,
    /// Where keys go.
    Keys,
    /// Clusters pasted in, this run taken away.
    InOut,
    /// A real cluster's past.
    Incident,
}

/// What the upper part of the rail shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RailPage {
    /// How to read the picture.
    Reading,
    Selection,
    Add,
    /// How an application connects.
    Connect,
    /// The form for a new cluster.
    NewCluster,
    /// What would happen to partitions if brokers failed.
    WhatIf,
    /// What could have been different in the run.
    Alternatives,
    /// "Can this lose my data?"
    Search,
    /// "How likely is it?"
    Odds,
    /// What the run did to each client.
    Summary,
    /// The list of questions.
    Questions,
    /// The question that is open.
    Question,
    /// The runs that can be returned to.
    Runs,
    /// Which metrics are shown.
    Metrics,
    /// What a counter of the bar counts.
    #[serde(skip)]
    Counted(Counter),
    Help,
    /// "Tools": everything that the bar leaves out.
    Menu,
    /// The rail is folded, or the list of events takes all of it.
    #[default]
    None,
}

impl RailPage {
    /// Whether the page computes its answer from the run at one instant.
    pub fn is_about_an_instant(self) -> bool {
        matches!(self, RailPage::WhatIf | RailPage::Search | RailPage::Odds | RailPage::Alternatives)
    }

    /// Whether it has nothing to do with the run on the screen.
    pub fn is_about_the_page(self) -> bool {
        matches!(self, RailPage::Questions | RailPage::Runs | RailPage::NewCluster | RailPage::Help | RailPage::Menu)
    }
}

/// What is open, besides the run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Place {
    #[serde(skip_serializing_if = "is_default")]
    pub main: MainView,
    pub page: RailPage,
    #[serde(skip_serializing_if = "is_default")]
    pub selected: Option<String>,
    /// What is different in the run that stands beside this one, as it is typed.
    #[serde(skip_serializing_if = "is_default")]
    pub twin: Option<String>,
    /// The folder of a question without an outcome.
    #[serde(skip_serializing_if = "is_default")]
    pub question: Option<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Place {
    /// The JSON for a link that shows a run beside its twin with this change.
    pub fn with_twin(change: &Change) -> String {
        let place = Place { page: RailPage::Alternatives, twin: Some(change.to_string()), ..Place::default() };
        serde_json::to_string(&place).unwrap_or_default()
    }
}
