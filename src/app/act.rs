//! What a person can ask of the page: the one closed enum that every control sends upward.

pub(crate) use kafka_playground::scene::place::{MainView, RailPage};
use kafka_playground::incident::File;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::routine::Routine;
use kafka_playground::lab::what_if::Failure;
use kafka_playground::lab::why::Question;
use kafka_playground::question::{Choice, Texts};
use kafka_playground::scene::inside::members::Glance;
use kafka_playground::scene::metrics::Metric;
use kafka_playground::search::fault::{Kind, Role};
use kafka_playground::search::inquiry::News;
use kafka_playground::search::odds::{Event, Plan};
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::Lang;
use kafka_playground::world::command::{Acknowledgement, Command};
use kafka_playground::world::fate::OffsetAndEpoch;
use std::rc::Rc;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Selected {
    Broker(i32),
    Controller(i32),
    /// A partition with all its replicas.
    Partition(TopicPartition),
    /// A record, even one that no log has any more.
    Record(TopicPartition, OffsetAndEpoch),
    Topic(Rc<str>),
    Producer(NodeId),
    Consumer(NodeId),
    /// A program outside of the simulation, whatever it does.
    Outside(NodeId),
    Group(Rc<str>),
    Link(NodeId, NodeId),
    Message(u64),
    /// What was asked about elsewhere: a fact, a sentence, a producer's error.
    Why(Question),
}

/// Whose configuration a form changes: a topic's, one broker's, every broker's, or a client's.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ConfigOf {
    Topic(Rc<str>),
    Broker(i32),
    Brokers,
    Client(Rc<str>),
}

/// Which facts are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Filter {
    /// Records and the cluster.
    #[default]
    Main,
    /// What happens to records.
    Records,
    /// What happens to nodes, leaders and groups.
    Cluster,
    All,
}

impl Filter {
    /// All of them, in the order of the menu.
    pub(crate) const ALL: [Filter; 4] = [Filter::Main, Filter::Records, Filter::Cluster, Filter::All];
}

/// A side of an opened thing's inside; a thing with several has a tab for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Inside {
    /// A producer's batches, from `send()` to their end.
    Batches,
    /// A group's latest rebalance, in this run and under other protocols.
    Rebalance,
    /// A group's members at a glance.
    Members,
    /// A partition's log with its transactions and readers.
    Transactions,
    /// The records of a share group.
    Records,
}

/// The tabs of the sheet that the rail becomes on narrow windows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Tab {
    Facts,
    /// The upper part of the rail.
    #[default]
    Selected,
    /// The form that sends.
    Send,
    Console,
}

/// How much of the rail is seen where it is a drawer (shut or open) or a sheet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sheet {
    /// The sheet stands below the dock, where it covers nothing; the drawer is shut.
    #[default]
    Peek,
    /// Half the window.
    Half,
    /// The window up to the bar.
    Full,
}

impl Sheet {
    /// One size larger, if there is one.
    pub(crate) fn larger(self) -> Sheet {
        if self == Sheet::Peek { Sheet::Half } else { Sheet::Full }
    }

    /// One size smaller, if there is one.
    pub(crate) fn smaller(self) -> Sheet {
        if self == Sheet::Full { Sheet::Half } else { Sheet::Peek }
    }
}

/// A move of the playhead or of its pace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Time {
    /// Play or pause.
    Toggle,
    /// Forward by this many events, or back.
    Steps(i32),
    PreviousMark,
    NextMark,
    /// To a point of the timeline, in ten-thousandths of its width.
    Scrub(u32),
    First,
    /// To the newest instant of the run; with a server's cluster this is live.
    Last,
    /// Back to the latest mark, and on from there at the director's speed.
    Replay,
    /// The director chooses the speed.
    Director,
    /// A fixed speed, in millionths of real time.
    Fixed(u64),
    /// To an instant.
    At(Micros),
}

/// Which part of a run is summed up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Summary {
    /// Since the latest outage began.
    #[default]
    Outage,
    Run,
}

/// An act in the "What if" table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WhatIf {
    /// How brokers fail, and for how long.
    Fail(Failure),
    /// Opens a row, and shows it in the scene; closes it if it is open.
    Select(Option<usize>),
    /// Shows pairs of brokers, too.
    Pairs(bool),
    /// Makes a row happen.
    Do(usize),
}

/// What a search is to find out.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SearchForm {
    /// What must hold, as it stands behind `promise`; empty if a person wrote that.
    pub(crate) chosen: String,
    pub(crate) own: String,
    pub(crate) kinds: Vec<Kind>,
    /// Who may fail, and the names of those among them who don't.
    pub(crate) roles: Vec<Role>,
    pub(crate) spared: Vec<String>,
    /// Where producers write meanwhile, if not where they did last.
    pub(crate) topic: Option<String>,
    /// At most so many in one run.
    pub(crate) faults: usize,
}

impl Default for SearchForm {
    fn default() -> SearchForm {
        SearchForm {
            chosen: "nothing-lost".into(),
            own: "describe records answer=\"\"".into(),
            kinds: Kind::USUAL.to_vec(),
            roles: vec![Role::Brokers],
            spared: Vec::new(),
            topic: None,
            faults: 1,
        }
    }
}

impl SearchForm {
    /// The line that says what must hold.
    pub(crate) fn promise(&self) -> String {
        format!("promise {}", if self.chosen.is_empty() { &self.own } else { &self.chosen })
    }
}

/// An act in the search for faults that break a promise.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Search {
    Choose(SearchForm),
    /// Leaves a node out, or takes it in again.
    Spare(Rc<str>),
    Begin,
    /// Begins another search.
    Next(SearchForm),
    Stop,
    /// Goes on with what was stopped.
    GoOn,
    /// Goes on with random runs.
    AtRandom,
    /// Shows the same run with `acks=1`, and searches that.
    TryAcks1,
    /// Shows the form with all options.
    AskAgain,
    /// What the worker tells; nothing if it broke off.
    News(Option<Rc<News>>),
    /// Shows the run that was found, from its beginning or at an instant.
    Replay(Option<Micros>),
    /// Shows the run behind a square.
    Open(usize),
    /// Copies the link of the run that was found.
    CopyLink,
    /// Shows that run beside itself with another setting.
    Compare(Rc<str>),
}

/// An act in counting how many runs of a plan lose a record.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Odds {
    /// Asks about what is offered elsewhere.
    Ask(Event),
    Choose(Plan),
    Begin,
    Stop,
    GoOn,
    AskAgain,
    /// What the worker tells; nothing if it broke off.
    News(Option<Rc<News>>),
    /// Shows a run, by the index of its setting and by whether it loses a record.
    Open(usize, bool),
    /// Shows an instant of the run that was opened.
    At(Micros),
}

/// An act about questions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Questions {
    /// Fetches the question in this folder.
    Open(Rc<str>),
    /// Asks it. There are no texts where they could not be fetched.
    Ask(Rc<str>, Option<Texts>),
    /// The list of questions, if it could be fetched.
    Shelf(Option<Rc<str>>),
    /// Answers with an option, by its index.
    Guess(usize),
    /// Shows a run of "Try it".
    Try(Choice),
    /// Asks once more.
    Again,
    /// Opens the next question without an answer.
    Next,
    /// Goes back to the run before.
    Leave,
}

/// What can be copied of a run, to be shown elsewhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Share {
    Link,
    Frame,
    /// How the run kept its promises, as a text.
    Report,
}

/// An act in the list of runs, which are known by numbers.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Run {
    /// Goes on with a run that was left.
    Return(u64),
    Rename(u64, Rc<str>),
    Delete(u64),
    /// Copies the present run's link, or the HTML that shows it in another page.
    Share(Share),
    /// Whether the browser let it be copied.
    Copied(bool),
    /// Saves the present run as a file.
    Save,
    /// Begins a run of another cluster, by its scenario.
    New(Rc<str>),
    /// Opens a file, by its name and text.
    File(Rc<str>, Rc<str>),
}

/// An act about a real cluster's past.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Incident {
    /// Reads these files of a folder.
    Read(Rc<str>, Rc<Vec<File>>),
    /// One of the logs that lie beside the page could not be fetched.
    Unavailable,
    /// Lets go of what is read or shown.
    Leave,
    /// Follows a line of the report, by its section, to its instant.
    Line(usize, usize),
    /// Goes to an event.
    Event(usize),
    /// Goes to a change.
    Moment(usize),
    /// Asks why a partition is as it is.
    Ask((u32, i32)),
    /// The same of the partition that the report's line is about.
    Why,
    Report,
    /// Replaces the names of topics and racks.
    Neutral(bool),
    /// Copies the report.
    Copy,
    /// Goes on in a simulation.
    GoOn,
    /// Begins again in a simulation, before the first failure.
    TryAgain,
}

/// Which keys are listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Which {
    #[default]
    All,
    /// Those that the clients send to different partitions.
    Differ,
    /// Those that move when partitions are added.
    Move,
}

/// An act in the view Keys.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum KeysAct {
    /// A list of keys.
    Paste(Rc<str>),
    /// Keys by a pattern such as `user-{1..200}`.
    Generate(Rc<str>),
    /// Chooses the first client (0) or the second, by its index.
    Client(usize, usize),
    Topic(Rc<str>),
    /// So many partitions are supposed.
    Partitions(u32),
    List(Which),
    MoreRows,
    Select(Option<usize>),
}

/// What can be wrong with a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkFault {
    /// In both directions.
    Cut,
    /// In one direction; the next time in the other.
    OneWay,
    Slow,
    Lossy,
}

/// A choice about the page itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setting {
    Language(Lang),
    /// From light to dark and back.
    Theme,
    /// Whether the scene shows high watermarks, the ISR, epochs, ports and the legend.
    Details(bool),
    /// Whether the rail shows the list of events and the console.
    Events(bool),
    /// Whether the dock shows all lanes, single steps and the speed.
    Timeline(bool),
    /// Whether background traffic is shown.
    Background(bool),
    /// Whether single keys are shortcuts.
    SingleKeys(bool),
}

/// What a producer's card sends next.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NextRecord {
    pub(crate) key: Option<Rc<str>>,
    /// None: the first topic.
    pub(crate) topic: Option<Rc<str>>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Act {
    /// A command of the scenario language.
    Do(Command),
    /// Several commands, one after another.
    Routine(Routine),
    /// A line of the console.
    Line(Rc<str>),
    /// The answer of a line, by its number; none when its run was left.
    Answered(u64, Option<Vec<String>>),
    /// A producer's Send button: one record with the key of its card.
    Send(NodeId),
    /// Starts or stops a producer's stream of records.
    KeepSending(NodeId),
    /// Chooses what a producer's card sends next.
    Next(NodeId, NextRecord),
    /// Kills a broker, or starts it.
    Power(i32),
    /// Puts a fault on a link, or takes it off.
    Link(NodeId, NodeId, LinkFault),
    /// Changes a configuration, and restarts or reopens whatever needs it.
    Configure {
        of: ConfigOf,
        name: Rc<str>,
        value: Rc<str>,
    },
    Time(Time),
    /// Takes the last act back.
    Undo,
    /// Begins again with the opening scene.
    StartOver,
    /// Shows the charts of metrics, or hides them.
    Metrics,
    /// Adds or removes a chart.
    Metric(Metric),
    Select(Option<Selected>),
    /// Selects a thing of the run that stands beside this one.
    SelectInTwin(Selected),
    /// Shows the inside of a thing in the scene's place, or the scene again.
    OpenInside(Option<Selected>),
    /// Shows another tab of the opened thing.
    Inside(Inside),
    /// Lets a consumer join a group, or a new one.
    Join(Option<Rc<str>>, Rc<str>),
    /// Dims all members but these.
    Glance(Option<Glance>),
    Keys(KeysAct),
    /// Goes on with a run that the opened thing was compared with.
    OpenTwin(Change),
    /// Shows the run beside itself with one thing changed, or alone again.
    Compare(Option<Change>),
    /// Goes on with the run that stands beside this one.
    KeepTwin,
    /// Answers for the selected record in the name of the share consumer that has it.
    Answer(Acknowledgement),
    Open(RailPage),
    /// Shows another view.
    Go(MainView),
    /// Switches between the cluster and Import/export.
    GoInOut,
    Paste(Rc<str>),
    /// Corrects a pasted line as suggested.
    Mend(usize),
    /// Loads the pasted cluster.
    Load,
    /// Closes the bar over the scene.
    CloseNotice,
    /// Shows the explanation under the rack that came so many before; 0: the present one.
    Reread(usize),
    /// Says something in the live region.
    Say(&'static str),
    /// Copies the address at which applications find the cluster.
    CopyAddress,
    /// Whether the browser let it.
    AddressCopied(bool),
    Sheet(Sheet),
    Tab(Tab),
    /// The table "What if".
    WhatIf(WhatIf),
    Search(Search),
    Odds(Odds),
    /// Chooses what is summed up.
    Summary(Summary),
    Questions(Questions),
    /// The list of runs.
    Run(Run),
    Incident(Incident),
    /// Which facts the log shows.
    Filter(Filter),
    /// Stops time, and lists more facts.
    EarlierFacts,
    /// A choice about the page itself.
    Set(Setting),
}
