//! "Why?": the numbered chain of causes for the selected item. The scene and the timeline show the same numbers.

use crate::app::act::{Act, Selected, Time};
use crate::app::ui::{Ui, clock_at, rich};
use kafka_playground::lab::Lab;
use kafka_playground::lab::why::{CauseStep, Question, What, why_all};
use kafka_playground::scene::cursor::Cursor;
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{Lang, Rich, Sentence, Voice, Word, happens, moment};
use kafka_playground::world::World;
use kafka_playground::world::trace::Entry;
use std::rc::Rc;
use yew::prelude::*;

/// One step of a chain of causes, with its sentence.
#[derive(Debug, PartialEq)]
pub(crate) struct Line {
    pub(crate) at: Micros,
    /// The node where the step happened.
    pub(crate) node: Option<NodeId>,
    pub(crate) moment: CauseStep,
    told: Sentence,
}

impl Line {
    pub(crate) fn new(lang: Lang, world: &World, told: &CauseStep) -> Line {
        Line { told: moment(lang, world, told), node: told.node(world), at: told.at, moment: told.clone() }
    }

    /// Builds a line for a step of a question's scenario or of the scene's setup. Its commands aren't attributed to the user.
    pub(crate) fn of_story(lang: Lang, world: &World, told: &CauseStep) -> Line {
        let line = Line::new(lang, world, told);
        match &told.what {
            What::Command(command) => Line { told: happens(lang, world, command, told.acks.as_deref()), ..line },
            _ => line,
        }
    }

    pub(crate) fn is_yours(&self) -> bool {
        self.told.voice == Voice::You
    }
}

/// The chain of causes for the selected item. It is recomputed only after a fact that may change it.
#[derive(Default)]
pub(crate) struct Chain {
    pub(crate) lines: Rc<Vec<Line>>,
    /// Whether the run belongs to a question.
    pub(crate) is_story: bool,
    selected: Option<Selected>,
    question: Option<Question>,
    /// The subject of a question that has just been decided. For a partition, it includes the deciding fact, with which the chain ends.
    /// Other subjects get no chain, because the question explains them better.
    outcome: Option<(Selected, Option<Rc<Entry>>)>,
    lang: Lang,
    /// How far the run's facts have been read.
    cursor: Cursor,
}

impl Chain {
    /// Called when a question about the selected item is decided. `outcome` is the number of the deciding fact.
    pub(crate) fn decided(&mut self, lab: &Lab, selected: Option<&Selected>, outcome: Option<u64>) {
        let fact = outcome.and_then(|fact| lab.facts().get(fact)).cloned();
        let fact = fact.filter(|_| matches!(selected, Some(Selected::Partition(_))));
        self.outcome = selected.cloned().map(|selected| (selected, fact));
        self.selected = None;
    }

    pub(crate) fn refresh(&mut self, lang: Lang, lab: &Lab, selected: Option<&Selected>) {
        let (facts, all) = (lab.facts(), lab.first_facts(usize::MAX));
        let is_same = self.selected.as_ref() == selected && self.lang == lang;
        let read = self.cursor.next(all).filter(|_| is_same);
        // Keep the chain when the playhead moves back: clicking a line seeks into the past, and that must not shorten the chain.
        if read.is_some_and(|read| facts.end() <= read) {
            return;
        }
        let world = lab.world();
        self.outcome.take_if(|(of, _)| Some(&*of) != selected);
        // Keep explaining a selected message after it has arrived.
        let is_gone = is_same && matches!(selected, Some(Selected::Message(_)));
        let question = selected.and_then(|selected| question(world, selected)).map(|question| question.settled(world));
        let question = question.or_else(|| self.question.clone().filter(|_| is_gone));
        let changes = |(_, entry): (u64, &Rc<Entry>)| question.as_ref().is_some_and(|question| question.may_change_by(entry));
        if question != self.question || read.is_none_or(|read| facts.since(read).any(changes)) {
            // Find the fact by identity, because fact numbers differ between runs.
            let number = |fact: &Rc<Entry>| all.since(0).rev().find(|(_, entry)| Rc::ptr_eq(entry, fact)).map(|(number, _)| number);
            let asked: Vec<Question> = match &self.outcome {
                Some((_, None)) => Vec::new(),
                Some((_, Some(fact))) => question.iter().cloned().chain(number(fact).map(Question::Fact)).collect(),
                None => question.iter().cloned().collect(),
            };
            let chain = why_all(lab, &asked);
            let set_up = || lab.commands().iter().take(lab.opening());
            let is_of_scene = |told: &CauseStep| match &told.what {
                What::Command(command) => self.is_story || set_up().any(|recorded| Rc::ptr_eq(&recorded.command, command)),
                _ => false,
            };
            let line = |told| if is_of_scene(told) { Line::of_story(lang, world, told) } else { Line::new(lang, world, told) };
            self.lines = Rc::new(chain.iter().map(line).collect());
        }
        (self.selected, self.question, self.lang) = (selected.cloned(), question, lang);
        self.cursor = Cursor::after(facts);
    }
}

fn question(world: &World, selected: &Selected) -> Option<Question> {
    Some(match selected {
        Selected::Broker(id) | Selected::Controller(id) => Question::Node(NodeId(*id)),
        Selected::Producer(node) | Selected::Consumer(node) => Question::Node(*node),
        Selected::Outside(node) => Question::Ack(*node),
        Selected::Partition(partition) => Question::Partition(partition.clone()),
        Selected::Record(partition, position) => Question::Record(partition.clone(), *position),
        Selected::Topic(topic) => Question::Topic(topic.clone()),
        Selected::Group(group) => Question::Group(group.clone()),
        Selected::Link(from, to) => Question::Link(*from, *to),
        Selected::Message(id) => Question::Origin(world.messages().find(|(flight, ..)| flight.id == *id)?.0.origin),
        Selected::Why(question) => question.clone(),
    })
}

pub(crate) fn chain(ui: &Ui, lines: &[Line]) -> Html {
    html! { <ol class="chain" aria-label={ui.say(Word::Why)}>{ for lines.iter().enumerate().map(|line| row(ui, line)) }</ol> }
}

/// Renders a numbered line of a chain. Clicking it seeks to its instant.
pub(crate) fn row(ui: &Ui, line: (usize, &Line)) -> Html {
    row_to(ui, line, Act::Time(Time::At(line.1.at)))
}

/// Renders a numbered line of a chain. Clicking it emits `act`.
pub(crate) fn row_to(ui: &Ui, (index, line): (usize, &Line), act: Act) -> Html {
    html! {
        <li class={voice_class(line.told.voice)}>
            <button type="button" onclick={ui.act(act)}>
                <span class="chain-number num">{ index + 1 }</span>
                <span class="chain-said">{ statement(ui, &line.told.who, &line.told.said) }</span>
                <time>{ &*clock_at(line.at) }</time>
            </button>
        </li>
    }
}

/// Renders a subject's name followed by a sentence about it. Korean needs a colon between them, because the name has no particle.
pub(crate) fn statement(ui: &Ui, who: &str, said: &Rich) -> Html {
    html! { <><b>{ who }</b>{ if who.is_empty() { "" } else { ui.lang.pick(" ", ": ") } }{ rich(said) }</> }
}

/// The CSS class for a sentence, by the kind of its subject.
pub(crate) fn voice_class(voice: Voice) -> &'static str {
    match voice {
        Voice::Producer => "voice-producer",
        Voice::Consumer => "voice-consumer",
        Voice::Leader => "voice-leader",
        Voice::Follower => "voice-follower",
        Voice::Controller => "voice-controller",
        Voice::You => "voice-you",
    }
}
