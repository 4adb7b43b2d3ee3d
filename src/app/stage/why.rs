//! The answer to "Why?": a numbered chain of causes for the selected item. The scene and the timeline show the same numbers.

use crate::app::act::{Act, Selected, TimeAct};
use crate::app::ui::{Ui, bold_name, format_run_time, rich};
use kafka_playground::cluster::trace::TraceEntry;
use kafka_playground::lab::Lab;
use kafka_playground::lab::why::{CauseKind, CauseStep, WhyTarget, combined_cause_chain};
use kafka_playground::scene::cursor::FactCursor;
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{FactSentence, Lang, Rich, SubjectRole, Word, describe_cause_step, describe_command};
use kafka_playground::world::World;
use std::rc::Rc;
use yew::prelude::*;

/// One row in the list of causes: a step of the chain and the sentence that describes it.
#[derive(Debug, PartialEq)]
pub(crate) struct ChainLine {
    pub(crate) at: Micros,
    /// The node where the step happened.
    pub(crate) node: Option<NodeId>,
    pub(crate) moment: CauseStep,
    sentence: FactSentence,
}

impl ChainLine {
    pub(crate) fn new(lang: Lang, world: &World, step: &CauseStep) -> ChainLine {
        ChainLine { sentence: describe_cause_step(lang, world, step), node: step.node(world), at: step.at, moment: step.clone() }
    }

    /// Builds the row for a step that comes from a question's script or the scenario's setup. The row does not attribute the step to the
    /// user.
    pub(crate) fn scripted(lang: Lang, world: &World, step: &CauseStep) -> ChainLine {
        let line = ChainLine::new(lang, world, step);
        match &step.what {
            CauseKind::Command(command) => ChainLine { sentence: describe_command(lang, world, command, step.acks.as_deref()), ..line },
            _ => line,
        }
    }

    pub(crate) fn is_user_action(&self) -> bool {
        self.sentence.voice == SubjectRole::You
    }
}

/// The chain of causes for the selected item. It is recomputed only after a fact that may change it.
#[derive(Default)]
pub(crate) struct CauseChain {
    pub(crate) lines: Rc<Vec<ChainLine>>,
    /// Whether the run belongs to a quiz question.
    pub(crate) is_question_run: bool,
    selected: Option<Selected>,
    question: Option<WhyTarget>,
    /// The subject of the quiz question that was just decided, and the deciding fact, which ends the chain. The fact is `None` unless the
    /// subject is a partition: for other subjects, the question's own explanation replaces the chain.
    outcome: Option<(Selected, Option<Rc<TraceEntry>>)>,
    lang: Lang,
    /// How far the run's facts have been read.
    cursor: FactCursor,
}

impl CauseChain {
    /// Called when a question about the selected item is decided. `outcome` is the number of the deciding fact.
    pub(crate) fn on_question_decided(&mut self, lab: &Lab, selected: Option<&Selected>, outcome: Option<u64>) {
        let fact = outcome.and_then(|fact| lab.facts().get(fact)).cloned();
        let fact = fact.filter(|_| matches!(selected, Some(Selected::Partition(_))));
        self.outcome = selected.cloned().map(|selected| (selected, fact));
        self.selected = None;
    }

    pub(crate) fn refresh(&mut self, lang: Lang, lab: &Lab, selected: Option<&Selected>) {
        let (facts, all) = (lab.facts(), lab.first_facts(usize::MAX));
        let is_same = self.selected.as_ref() == selected && self.lang == lang;
        let read = self.cursor.next_unread(all).filter(|_| is_same);
        // Keep the chain when the playhead moves back: clicking a row of the chain seeks into the past, which must not shorten the chain.
        if read.is_some_and(|read| facts.next_number() <= read) {
            return;
        }
        let world = lab.world();
        self.outcome.take_if(|(of, _)| Some(&*of) != selected);
        // Keep explaining a selected message after it has arrived.
        let is_gone = is_same && matches!(selected, Some(Selected::Message(_)));
        let question = selected.and_then(|selected| why_target(world, selected)).map(|question| question.resolve_send_to_record(world));
        let question = question.or_else(|| self.question.clone().filter(|_| is_gone));
        let changes = |(_, entry): (u64, &Rc<TraceEntry>)| question.as_ref().is_some_and(|question| question.is_affected_by(entry));
        if question != self.question || read.is_none_or(|read| facts.since(read).any(changes)) {
            // Find the fact by identity, because fact numbers differ between runs.
            let number = |fact: &Rc<TraceEntry>| all.since(0).rev().find(|(_, entry)| Rc::ptr_eq(entry, fact)).map(|(number, _)| number);
            let asked: Vec<WhyTarget> = match &self.outcome {
                Some((_, None)) => Vec::new(),
                Some((_, Some(fact))) => question.iter().cloned().chain(number(fact).map(WhyTarget::Fact)).collect(),
                None => question.iter().cloned().collect(),
            };
            let chain = combined_cause_chain(lab, &asked);
            let set_up = || lab.commands().iter().take(lab.setup_len());
            let is_of_scene = |told: &CauseStep| match &told.what {
                CauseKind::Command(command) => self.is_question_run || set_up().any(|recorded| Rc::ptr_eq(&recorded.command, command)),
                _ => false,
            };
            let line = |told| if is_of_scene(told) { ChainLine::scripted(lang, world, told) } else { ChainLine::new(lang, world, told) };
            self.lines = Rc::new(chain.iter().map(line).collect());
        }
        (self.selected, self.question, self.lang) = (selected.cloned(), question, lang);
        self.cursor = FactCursor::after(facts);
    }
}

fn why_target(world: &World, selected: &Selected) -> Option<WhyTarget> {
    Some(match selected {
        Selected::Broker(id) | Selected::Controller(id) => WhyTarget::Node(NodeId(*id)),
        Selected::Producer(node) | Selected::Consumer(node) => WhyTarget::Node(*node),
        Selected::Outside(node) => WhyTarget::Ack(*node),
        Selected::Partition(partition) => WhyTarget::Partition(partition.clone()),
        Selected::Record(partition, position) => WhyTarget::Record(partition.clone(), *position),
        Selected::Topic(topic) => WhyTarget::Topic(topic.clone()),
        Selected::Group(group) => WhyTarget::Group(group.clone()),
        Selected::Link(from, to) => WhyTarget::Link(*from, *to),
        Selected::Message(id) => WhyTarget::Origin(world.messages().find(|(flight, ..)| flight.id == *id)?.0.origin),
        Selected::Why(question) => question.clone(),
    })
}

pub(crate) fn render_chain(ui: &Ui, lines: &[ChainLine]) -> Html {
    html! { <ol class="chain" aria-label={ui.translate(Word::Why)}>{ for lines.iter().enumerate().map(|line| render_row(ui, line)) }</ol> }
}

/// Renders one numbered row of a chain of causes. Clicking the row moves the playhead to the time of that cause.
pub(crate) fn render_row(ui: &Ui, line: (usize, &ChainLine)) -> Html {
    render_row_with_action(ui, line, Act::Time(TimeAct::At(line.1.at)))
}

/// Renders one numbered row of a chain of causes. Clicking the row emits `act`.
pub(crate) fn render_row_with_action(ui: &Ui, (index, line): (usize, &ChainLine), act: Act) -> Html {
    html! {
        <li class={subject_class(line.sentence.voice)}>
            <button type="button" onclick={ui.callback(act)}>
                <span class="chain-number num">{ index + 1 }</span>
                <span class="chain-said">{ render_statement(ui, &line.sentence.who, &line.sentence.said) }</span>
                <time>{ &*format_run_time(line.at) }</time>
            </button>
        </li>
    }
}

/// Renders a subject's name followed by a sentence about it. Korean needs a colon between them, because the name has no particle.
pub(crate) fn render_statement(ui: &Ui, who: &str, sentence: &Rich) -> Html {
    html! { <>{ bold_name(who) }{ if who.is_empty() { "" } else { ui.lang.pick(" ", ": ") } }{ rich(sentence) }</> }
}

/// The CSS class for a sentence whose subject has the given role.
pub(crate) fn subject_class(voice: SubjectRole) -> &'static str {
    match voice {
        SubjectRole::Producer => "voice-producer",
        SubjectRole::Consumer => "voice-consumer",
        SubjectRole::Leader => "voice-leader",
        SubjectRole::Follower => "voice-follower",
        SubjectRole::Controller => "voice-controller",
        SubjectRole::You => "voice-you",
    }
}
