//! The sentences that compare two runs, such as a run and its twin: their outcomes, and the events that occur in only one of them.

use super::facts::{FactSentence, describe_fact, format_position};
use super::say::say;
use super::{Arg, Lang, PieceStyle, Rich, describe_cause_step, format_clock, format_duration_us, format_list};
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::lab::alternatives::{Alternative, ChangeKind};
use crate::lab::change::Change;
use crate::lab::comparison::{
    Comparison, DifferenceKind, NoCommonTopicError, ResentRecord, RunDifference, RunMetrics, Side, durations_differ_significantly,
};
use crate::lab::twin::TwinStopReason;
use crate::lab::why::{CauseKind, WhyTarget, cause_chain};
use crate::lab::{Lab, RecordedCommand};
use crate::scene::names::node_name;
use crate::sim::{EPOCH, Micros};
use crate::world::canon::format_fact;
use std::rc::Rc;

/// One statistic, with its value in both runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComparedStat {
    pub label: &'static str,
    pub values: [String; 2],
    pub differs: bool,
    /// For each of the two runs, whether this statistic shows that the run lost records.
    pub is_loss: [bool; 2],
}

/// The statistics of both runs. The rarer kinds of harm are listed only if a run has any.
pub fn compared_stats(lang: Lang, [a, b]: [&RunMetrics; 2]) -> Vec<ComparedStat> {
    let count = |en, ko, of: fn(&RunMetrics) -> u64| ComparedStat {
        label: lang.pick(en, ko),
        values: [a, b].map(|outcome| of(outcome).to_string()),
        differs: of(a) != of(b),
        is_loss: [false; 2],
    };
    let time = |en, ko, of: fn(&RunMetrics) -> i64| ComparedStat {
        label: lang.pick(en, ko),
        values: [a, b].map(|outcome| if of(outcome) > 0 { format_duration_us(lang, of(outcome)) } else { "–".to_owned() }),
        differs: durations_differ_significantly(of(a), of(b)),
        is_loss: [false; 2],
    };
    let if_any = |en, ko, of: fn(&RunMetrics) -> u64| (of(a) + of(b) > 0).then(|| count(en, ko, of));
    let skipped = ComparedStat {
        is_loss: [a.skipped > 0, b.skipped > 0],
        ..count("skipped by a reader", "읽지 않고 건너뛴 레코드", |of| of.skipped)
    };
    let stats = [
        Some(count("acknowledged", "ack 받은 레코드", |outcome| outcome.acknowledged)),
        Some(ComparedStat { is_loss: [a.lost > 0, b.lost > 0], ..count("lost after ack", "ack 후 유실", |outcome| outcome.lost) }),
        if_any("promises broken", "위반한 조건", |of| of.broken_promises.len() as u64)
            .map(|stat| ComparedStat { differs: a.broken_promises != b.broken_promises, ..stat }),
        if_any("promises not tested", "시험하지 못한 조건", |of| of.untested_promises.len() as u64)
            .map(|stat| ComparedStat { differs: a.untested_promises != b.untested_promises, ..stat }),
        if_any("may still be lost", "아직 유실될 수 있음", |of| of.maybe_lost),
        if_any("lost with acks=0", "acks=0 유실", |of| of.missing_without_ack),
        if_any("failed writes", "실패한 쓰기", |of| of.failed),
        if_any("internal partitions with a loss", "유실이 있는 내부 파티션", |of| of.coordinator_losses),
        (a.skipped + b.skipped > 0).then_some(skipped),
        if_any("still unread", "아직 읽지 않은 레코드", |of| of.unread),
        if_any("read", "읽은 레코드", |of| of.read),
        Some(count("stored twice", "중복 저장", |outcome| outcome.stored_twice)),
        if_any("out of order", "순서 뒤바뀜", |of| of.out_of_order),
        Some(count("read twice", "중복 읽기", |outcome| outcome.read_twice)),
        if_any("read although not committed", "커밋되지 않았는데 읽힘", |of| of.aborted_reads),
        if_any("processed twice or not at all", "두 번 처리 또는 미처리", |of| of.wrong_effects),
        if_any("faults and commands without effect", "적용되지 않은 장애와 명령", |of| of.unapplied),
        (a.slowest_read + b.slowest_read > 0).then(|| time("slowest read", "가장 느린 읽기", |of| of.slowest_read)),
        Some(time("longest time without a leader", "리더 없던 최장 시간", |outcome| outcome.leaderless)),
        Some(time("slowest ack", "가장 느린 ack", |outcome| outcome.slowest_ack)),
    ];
    stats.into_iter().flatten().collect()
}

/// Summarizes a run in one line. Duplicates and leaderless time are omitted if they are zero; losses are always shown.
pub fn summarize_run(lang: Lang, outcome: &RunMetrics) -> String {
    let stats = compared_stats(lang, [outcome; 2]);
    let last = stats.len() - 1;
    let is_shown = |(index, stat): &(usize, ComparedStat)| *index < 2 || *index == last || !matches!(stat.values[0].as_str(), "0" | "–");
    let all = stats.into_iter().enumerate().filter(is_shown).map(|(_, stat)| stat);
    all.map(|ComparedStat { label, values: [value, _], .. }| format!("{label} {value}")).collect::<Vec<_>>().join(", ")
}

/// Summarizes in a few words how a change would have affected the run.
pub fn summarize_comparison(lang: Lang, comparison: &Comparison) -> String {
    let [a, b] = &comparison.metrics;
    if comparison.differences.is_empty() && a.is_similar_to(b) && !comparison.is_change_recent {
        return lang.pick("no difference so far", "아직 차이 없음").to_owned();
    }
    let figures = compared_stats(lang, [a, b]).into_iter().filter(|figure| figure.differs);
    let changed: Vec<String> = figures.map(|ComparedStat { label, values: [_, b], .. }| format!("{label} {b}")).collect();
    if changed.is_empty() { lang.pick("same outcome so far", "아직 결과는 같음").to_owned() } else { changed.join(", ") }
}

/// A group of alternative changes that are of the same kind and have the same result.
#[derive(Clone, Debug, PartialEq)]
pub struct ChangeGroup {
    pub sort: ChangeKind,
    /// The first change of the group.
    pub change: Change,
    /// The labels of all changes in the group, joined by commas.
    pub label: String,
    /// A summary of the changes' effect, or `None` while the group's first change is still being simulated.
    pub result: Option<String>,
}

/// Lists the alternative changes with their results. Adjacent Kafka versions or seeds that have the same result form one group.
pub fn group_alternatives(lang: Lang, rows: &[Alternative]) -> Vec<ChangeGroup> {
    let mut all: Vec<ChangeGroup> = Vec::new();
    for Alternative { sort, change, result: tried } in rows {
        let result = tried.as_ref().map(|tried| match tried {
            Ok(comparison) => summarize_comparison(lang, comparison),
            Err(stopped) => explain_twin_stop(lang, stopped).text(),
        });
        match all
            .last_mut()
            .filter(|last| last.sort == *sort && last.result == result && matches!(sort, ChangeKind::Version | ChangeKind::Chance))
        {
            Some(last) => last.label += &format!(", {change}"),
            None => all.push(ChangeGroup { sort: *sort, change: change.clone(), label: label(lang, change), result }),
        }
    }
    all
}

/// The label of a change in the list of alternatives. The English label is the text that a user would type for the change.
fn label(lang: Lang, change: &Change) -> String {
    match (lang, change) {
        (Lang::Ko, Change::Without(command)) => format!("{command} 없이"),
        (Lang::Ko, Change::Instead { of, command }) => format!("{of} 대신 {command}"),
        _ => change.to_string(),
    }
}

/// Describes an event that occurs in only one of two runs, and its cause.
pub fn difference_caption(lang: Lang, runs: [&Lab; 2], difference: &RunDifference) -> (Rich, Rich) {
    let RunDifference { side, number, entry, kind: contrast, instead } = difference;
    let run = runs[*side as usize];
    let said = |side: Side, entry: &TraceEntry| {
        let name = |node| node_name(runs[side as usize].world(), node).to_string();
        let FactSentence { who, said, .. } = describe_fact(lang, &entry.fact, &name(entry.node), entry.at, &name);
        with_subject(lang, &who, said)
    };
    let letter = side_letter(*side);
    let here = Arg::Text(&letter);
    match contrast {
        DifferenceKind::Order { producer, offset, is_send_order_different: is_sent_so } => {
            let Some(partition) = entry.fact.partition() else { return Default::default() };
            return in_another_order(lang, &node_name(run.world(), *producer), &format_position(partition, *offset), *is_sent_so);
        }
        DifferenceKind::SentAgain(again) => return sent_again(lang, runs, (*side, entry), again),
        DifferenceKind::Acks(acks) => {
            let acks = if *acks < 0 { "acks=all".to_owned() } else { format!("acks={acks}") };
            let args = [here, Arg::Name(&node_name(run.world(), entry.node)), Arg::Code(&acks)];
            return (say(lang, "Only in %0 does %1 write with %2.", "%0에서만 %1|이 %2 설정으로 씁니다.", &args), Rich::default());
        }
        DifferenceKind::OnlyHere | DifferenceKind::EarlyAck => {}
    }
    let chain = cause_chain(run, &WhyTarget::Fact(*number));
    let (acked, acks) = match &entry.fact {
        Fact::RecordAcknowledged { partition, offset: Some(offset), .. }
        | Fact::BatchAcknowledged { partition, last_offset: offset, .. } => {
            (format_position(partition, *offset), chain.iter().rev().find_map(|moment| moment.acks.clone()))
        }
        _ => Default::default(),
    };
    if *contrast == DifferenceKind::EarlyAck {
        let args = [here, Arg::Name(&node_name(run.world(), entry.node)), Arg::Code(&acked)];
        let headline = say(
            lang,
            "Only in %0 does %1 get an ack before the record is committed: %2.",
            "%0에서만 %1|이 레코드가 커밋되기 전에 ack를 받습니다: %2.",
            &args,
        );
        let acks = acks.map(|acks| format!("acks={acks}")).unwrap_or_default();
        let (en, ko) = ("With %0, a leader doesn't wait for its followers.", "%0이면 리더가 팔로워를 기다리지 않습니다.");
        return (headline, if acks.is_empty() { Rich::default() } else { say(lang, en, ko, &[Arg::Code(&acks)]) });
    }
    let (there, other) = (side.other(), side_letter(side.other()));
    let headline = match instead {
        // The sentence of a fact leaves out some of its fields, such as the assignor of a group.
        Some(instead) if said(*side, entry) == said(there, instead) => {
            let (own, others) = (format_fact(run.world(), &entry.fact), format_fact(runs[there as usize].world(), &instead.fact));
            let args = [here, Arg::Code(&own), Arg::Text(&other), Arg::Code(&others)];
            said(*side, entry).append(say(
                lang,
                ". The details differ: %1 in %0, and %3 in %2",
                ". 세부 내용이 다릅니다. %0: %1, %2: %3",
                &args,
            ))
        }
        Some(instead) => {
            let first = say(lang, "In %0, ", "%0: ", &[here]).append(said(*side, entry));
            first.append(say(lang, "; in %0, ", ". %0: ", &[Arg::Text(&other)])).append(said(there, instead))
        }
        None => say(lang, "Only in %0: ", "%0에서만 발생: ", &[here]).append(said(*side, entry)),
    };
    let is_it = |what: &CauseKind| matches!(what, CauseKind::Fact(fact) if fact == entry);
    let reason = chain.iter().rev().find(|moment| !is_it(&moment.what)).map(|cause| {
        let told = describe_cause_step(lang, run.world(), cause);
        say(lang, "Cause: ", "원인: ", &[]).append(with_subject(lang, &told.who, told.said)).append(Rich::plain("."))
    });
    (headline.append(Rich::plain(".")), reason.unwrap_or_default())
}

fn in_another_order(lang: Lang, producer: &str, record: &str, is_sent_so: bool) -> (Rich, Rich) {
    let args = [Arg::Code(&record), Arg::Name(&producer)];
    let (en, ko) = if is_sent_so {
        ("%1 also sent them in a different order.", "%1|이 보낸 순서도 다릅니다.")
    } else {
        ("%1 sent them in the same order.", "%1|이 보낸 순서는 같았습니다.")
    };
    let headline =
        say(lang, "From %0 on, the records from %1 are in a different order.", "%0부터 %1|이 보낸 레코드의 순서가 서로 다릅니다.", &args);
    (headline, say(lang, en, ko, &args))
}

/// Explains why a record is in one run but not in the other.
fn sent_again(lang: Lang, runs: [&Lab; 2], (side, entry): (Side, &TraceEntry), again: &ResentRecord) -> (Rich, Rich) {
    let ResentRecord { partition, offset, producer, successor } = again;
    let [here, there] = [side, side.other()].map(|side| runs[side as usize].world());
    let [own, other] = [side, side.other()].map(side_letter);
    let (lost, producer) = (format_position(partition, *offset), here.name(*producer));
    let args = [Arg::Text(&other), Arg::Name(&node_name(there, *successor)), Arg::Code(&lost), Arg::Name(&producer)];
    let headline = say(
        lang,
        "In %0, %1 became the leader without %2. %3 already has the ack, so it does not retry.",
        "%0에서는 %1|이 %2 없이 리더가 되었습니다. %3|은 이미 ack를 받아 다시 보내지 않습니다.",
        &args,
    );
    let args = [Arg::Text(&own), Arg::Name(&producer), Arg::Name(&node_name(here, entry.node))];
    let because = say(
        lang,
        "In %0, %1 had no ack yet, so it sent the record to %2.",
        "%0에서는 %1|이 아직 ack를 받지 못해 레코드를 %2에 보냈습니다.",
        &args,
    );
    (headline, because)
}

/// Prefixes a statement with its subject, adding a colon if the statement starts with another name.
fn with_subject(lang: Lang, who: &str, said: Rich) -> Rich {
    let is_about_another = said.0.first().is_some_and(|first| matches!(first.kind, PieceStyle::Name | PieceStyle::Code));
    let who = [Arg::Name(&who)];
    if is_about_another { say(lang, "%0: ", "%0: ", &who) } else { say(lang, "%0 ", "%0 ", &who) }.append(said)
}

pub fn side_letter(side: Side) -> &'static str {
    match side {
        Side::A => "A",
        Side::B => "B",
    }
}

/// The label of the button that shows a run beside its twin.
pub fn side_by_side_button_label(lang: Lang, change: &Change) -> Rich {
    say(lang, "Side by side with %0", "%0|과 나란히 보기", &[Arg::Code(change)])
}

/// The headings of a run and its twin when they are shown side by side.
pub fn side_headings(lang: Lang, change: &Change, run: &[RecordedCommand]) -> [Rich; 2] {
    let own = match change.original_setting(run) {
        Some(own) => say(lang, "this run, %0", "이 실행, %0", &[Arg::Code(&own)]),
        None => say(lang, "this run", "이 실행", &[]),
    };
    [own, say(lang, "the same run, %0", "같은 실행, %0", &[Arg::Code(change)])]
}

/// The caption that says that two compared runs are still the same. It is shown until the twin's change has its first consequence.
pub fn same_so_far_caption(lang: Lang, is_all_the_same: bool) -> Rich {
    if is_all_the_same {
        return say(lang, "Up to here, both runs are the same.", "여기까지는 두 실행이 같습니다.", &[]);
    }
    say(lang, "So far, only the highlighted parts differ.", "지금까지는 색으로 표시한 부분만 다릅니다.", &[])
}

/// Says up to which time the twin has been simulated.
pub fn describe_twin_progress(lang: Lang, at: Micros) -> Rich {
    say(
        lang,
        "Repeating the run. B has reached %0.",
        "같은 실행을 반복하는 중입니다. B는 %0까지 진행했습니다.",
        &[Arg::Text(&format_clock(at - EPOCH))],
    )
}

/// The name of a run that was created from a twin. The name is the twin's change, shown as code.
pub fn twin_name(lang: Lang, change: &str) -> Rich {
    say(lang, "%0", "%0", &[Arg::Code(&change)])
}

/// Says how many of the differences between the runs are before the playhead.
pub fn differences_passed_label(lang: Lang, passed: usize, count: usize) -> String {
    say(lang, "Differences up to this point: %0 of %1", "이 시점까지의 차이: %1개 중 %0개", &[Arg::Text(&passed), Arg::Text(&count)]).text()
}

/// Formats a comparison as lines of text. The lines give the statistics of both runs, the first difference with its cause, and up to `more`
/// later differences.
pub fn comparison_lines(lang: Lang, runs: [&Lab; 2], comparison: &Comparison, more: usize) -> Vec<String> {
    let [a, b] = &comparison.metrics;
    let figures = compared_stats(lang, [a, b]);
    let wide = figures.iter().map(|figure| figure.label.chars().count()).max().unwrap_or(0);
    let line = |label: &str, [a, b]: [&str; 2]| format!("{label:wide$}  {a:>8}  {b:>8}");
    let mut lines = vec![line("", ["A", "B"])];
    lines.extend(figures.iter().map(|ComparedStat { label, values: [a, b], .. }| line(label, [a, b])));
    lines.push(String::new());
    let Some((first, rest)) = comparison.differences.split_first() else {
        lines.push(match a.is_similar_to(b) {
            true => lang
                .pick(
                    "No difference so far, apart from timing. Not compared: the events of the last second, values, and offset commits.",
                    "아직 타이밍 외에는 차이가 없습니다. 마지막 1초의 이벤트, 값, 오프셋 커밋은 비교하지 않았습니다.",
                )
                .to_owned(),
            false => {
                lang.pick("The figures differ, but no event does so far.", "수치는 다르지만, 이벤트에는 아직 차이가 없습니다.").to_owned()
            }
        });
        return lines;
    };
    let told = |one: &RunDifference| {
        let (headline, because) = difference_caption(lang, runs, one);
        (format!("{}  {}", format_clock(one.entry.at - EPOCH), headline.text()), because.text())
    };
    let (headline, because) = told(first);
    lines.push(lang.pick("First difference:", "첫 차이:").to_owned());
    lines.push(headline);
    lines.extend(Some(because).filter(|because| !because.is_empty()));
    if !rest.is_empty() {
        lines.extend([String::new(), lang.pick("Then:", "그 뒤:").to_owned()]);
        lines.extend(rest.iter().take(more).map(|one| told(one).0));
    }
    lines
}

/// Explains why two recordings can't be compared.
pub fn explain_nothing_in_common(lang: Lang, NoCommonTopicError([a, b]): &NoCommonTopicError) -> Rich {
    let topics = |topics: &[Rc<str>]| if topics.is_empty() { lang.pick("none", "없음").to_owned() } else { format_list(topics) };
    say(
        lang,
        "There is nothing to compare: A has the topics %0, and B has %1. They need at least one topic in common.",
        "비교할 것이 없습니다. A의 토픽은 %0, B의 토픽은 %1입니다. 이름이 같은 토픽이 양쪽에 있어야 합니다.",
        &[Arg::Code(&topics(a)), Arg::Code(&topics(b))],
    )
}

/// Explains why a run can't be repeated with a change.
pub fn explain_twin_stop(lang: Lang, stopped: &TwinStopReason) -> Rich {
    match stopped {
        TwinStopReason::Unknown => {
            say(lang, "Brokers of this version don't support this protocol.", "이 버전의 브로커는 이 프로토콜을 지원하지 않습니다.", &[])
        }
        TwinStopReason::Refused(command) => say(
            lang,
            "The run can't be repeated with this change: %0 is refused.",
            "이렇게 바꾸면 %0 명령이 거부되어 같은 실행을 반복할 수 없습니다.",
            &[Arg::Code(command)],
        ),
        TwinStopReason::UnreachedTopic(topic) => say(
            lang,
            "The setting would not reach %0, which a client has created. Create it with a %1 line, or put the name of another topic before the setting.",
            "클라이언트가 만든 %0에는 이 설정이 적용되지 않습니다. %1 명령으로 만들거나, 설정 앞에 다른 토픽의 이름을 쓰세요.",
            &[Arg::Name(topic), Arg::Code(&"topic")],
        ),
        TwinStopReason::Wait => say(
            lang,
            "A repeated run keeps the times of all commands. Change the scenario instead.",
            "반복 실행은 모든 명령의 시각을 그대로 따릅니다. 대신 시나리오를 바꾸세요.",
            &[],
        ),
        TwinStopReason::Outside => say(
            lang,
            "External clients took part in this run, and the simulation can't tell what they would have done.",
            "외부 클라이언트가 참여한 실행이라, 그 클라이언트가 어떻게 동작했을지 알 수 없습니다.",
            &[],
        ),
        TwinStopReason::TooLong => say(
            lang,
            "This run is too long to repeat here. Start a new run to compare.",
            "실행이 너무 길어 여기서 반복할 수 없습니다. 비교하려면 새 실행을 시작하세요.",
            &[],
        ),
    }
}
