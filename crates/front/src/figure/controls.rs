//! The controls of a figure: native HTML buttons, radio groups and switches, on the picture and beside the caption.
//!
//! The `data-press` attribute identifies a control, so that `front_start.js` can replay a click made before the wasm loaded.

use super::brokers::broker_name;
use super::layout::{FigureLayout, Rect};
use super::shapes::{embed, path, text};
use super::{FigureInput, icon, rich};
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::BrokerStatus;
use kafka_playground::story::picture::FigureView;
use kafka_playground::story::{ControlPress, FigureDetail, Playback, PlaybackControl};
use kafka_playground::text::story::{self, StoryLabel};
use yew::prelude::*;

/// The progress dots are hidden if there are more captions than this.
const MAX_PROGRESS_DOTS: usize = 8;

fn on_press<E: 'static>(on_input: &Callback<FigureInput>, press: ControlPress) -> Callback<E> {
    on_input.reform(move |_| FigureInput::Press(press))
}

/// The story's text for a key.
fn label(playback: &Playback, key: &str) -> Html {
    playback.wording().get(key).map_or_else(|| key.into(), |text| rich(&text))
}

/// Renders a radio group for the figure's choices. The wide and narrow layouts each render a copy, so `group` gives each copy its own name.
fn choices(playback: &Playback, class: &'static str, name: StoryLabel, group: &str, on_input: &Callback<FigureInput>) -> Html {
    let figure = playback.figure();
    let options = figure.choices.iter().enumerate().map(|(index, choice)| {
        html! {
            <label>
                <input
                    type="radio"
                    name={format!("{}-{group}", figure.name)}
                    checked={index == playback.choice()}
                    data-press={format!("choose-{index}")}
                    onchange={on_press(on_input, ControlPress::Choose(index))}
                />
                <span>{ if figure.choice_restarts { label(playback, choice) } else { choice.into() } }</span>
            </label>
        }
    });
    html! { <div {class} role="radiogroup" aria-label={name.text(playback.lang())}>{ for options }</div> }
}

/// The controls on the producer's card: the key choices, the Send button, and the calculation that maps the chosen key to a partition.
pub(super) fn producer_controls(
    playback: &Playback,
    layout: &FigureLayout,
    picture: &FigureView,
    on_input: &Callback<FigureInput>,
) -> Html {
    let (card, figure) = (layout.producer, playback.figure());
    let keys_height = layout.key_choices.div_ceil(2) as f64 * 44.0;
    // Each area has a margin for the focus rings of its controls.
    let (keys, send) = match layout.is_narrow {
        false => (
            Rect::new(12.0, card.y + 46.0, card.width - 24.0, keys_height + 2.0),
            Rect::new(12.0, card.y + 46.0 + keys_height, card.width - 24.0, 56.0),
        ),
        true if layout.key_choices > 0 => (Rect::new(15.0, 24.0, 246.0, 52.0), Rect::new(261.0, 4.0, 100.0, 72.0)),
        true => (Rect::default(), Rect::new(card.right() - 132.0, 4.0, 128.0, 52.0)),
    };
    let send_button = figure.send_button_index().map(|index| {
        let onclick = on_press(on_input, ControlPress::Action(index));
        embed(send, html! { <button type="button" class="send" data-press="send" {onclick}>{ label(playback, &figure.actions()[index].key) }</button> })
    });
    html! {
        <>
            if layout.key_choices > 0 { { embed(keys, choices(playback, "keys", StoryLabel::Key, layout.pick("broad", "narrow"), on_input)) } }
            { for send_button }
            if layout.shows_detail(FigureDetail::Hash) { { for hash(playback, layout, picture, send.bottom()) } }
        </>
    }
}

fn hash(playback: &Playback, layout: &FigureLayout, picture: &FigureView, top: f64) -> Option<Html> {
    let (lang, count) = (playback.lang(), layout.partitions as u32);
    let key = playback.figure().choices.get(playback.choice())?;
    let hash = picture.cluster.producers.first()?.key_hash;
    let digits = hash.positive_hash(key.as_bytes()).to_string();
    let groups: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    let (number, remainder) = (groups.join(","), hash.partition(key.as_bytes(), count));
    if layout.is_narrow {
        let result = html! { <tspan class="name">{ format!("{} {remainder}", StoryLabel::Remainder.text(lang)) }</tspan> };
        return Some(text("plain", 22.0, top + 12.0, 13.0, html! { <>{ format!("{key} → {number} ÷ {count} → ") }{ result }</> }));
    }
    let right = layout.producer.width - 16.0;
    let lines = [
        ("pale", format!("{key} →"), number),
        ("pale", StoryLabel::DividedBy.text(lang).into(), count.to_string()),
        ("name", StoryLabel::Remainder.text(lang).into(), remainder.to_string()),
    ];
    let lines = (0..).zip(lines).map(|(index, (class, name, value))| {
        let y = top + 22.0 + 23.0 * f64::from(index);
        html! { <>{ text(class, 16.0, y, 14.0, name) }<g class="to-left">{ text(if index == 2 { "name" } else { "plain" }, right, y, 14.0, value) }</g></> }
    });
    Some(
        html! { <>{ path("wire", format!("M16 {}H{}M16 {}H{}", svg_number(top + 6.0), svg_number(right), svg_number(top + 84.0), svg_number(right))) }{ for lines }</> },
    )
}

pub(super) fn power_switches(playback: &Playback, layout: &FigureLayout, picture: &FigureView, on_input: &Callback<FigureInput>) -> Html {
    let switched = picture.cluster.brokers.iter().filter(|broker| playback.figure().switches.contains(&broker.id));
    let switches = switched.map(|broker| {
        let row = layout.row(broker.id);
        let area = layout.pick(Rect::new(row.x + 20.0, row.y + 51.0, 66.0, 52.0), Rect::new(row.right() - 58.0, row.y - 11.0, 60.0, 54.0));
        let button = html! {
            <button
                type="button"
                class="switch"
                role="switch"
                aria-checked={(broker.state != BrokerStatus::Down).to_string()}
                aria-label={broker_name(picture, broker.id, playback.lang())}
                data-press={format!("switch-{}", broker.id)}
                onclick={on_press(on_input, ControlPress::Switch(broker.id))}
            >
                <span><span>{ icon::POWER.html() }</span></span>
            </button>
        };
        embed(area, button)
    });
    switches.collect()
}

/// The controls beside the caption: progress dots, settings, and buttons that are not on the picture. `None` if there are no such controls.
pub(super) fn caption_controls(playback: &Playback, on_input: &Callback<FigureInput>) -> Option<Html> {
    let (figure, lang) = (playback.figure(), playback.lang());
    let others =
        figure.actions().iter().enumerate().filter(|(index, action)| !action.is_step && Some(*index) != figure.send_button_index());
    let others: Vec<Html> = others
        .map(|(index, action)| {
            let onclick = on_press(on_input, ControlPress::Action(index));
            html! { <button type="button" class="control" data-press={action.key.clone()} {onclick}>{ label(playback, &action.key) }</button> }
        })
        .collect();
    let (step, steps) = playback.progress();
    let has_pips = (2..=MAX_PROGRESS_DOTS).contains(&steps)
        && playback.quiz().is_none()
        && (!playback.is_finished() || playback.figure().waits_for_next);
    let has_pips = has_pips && playback.control() != Some(PlaybackControl::Skip);
    // All these controls share one element, so that focus is kept when one replaces another.
    let leads_on = playback.control().map(|control| {
        let (class, press, content) = match control {
            PlaybackControl::Pause => {
                ("control is-quiet", ControlPress::Pause, html! { <>{ icon::PAUSE.html() }{ StoryLabel::Pause.text(lang) }</> })
            }
            PlaybackControl::Resume => {
                ("control", ControlPress::Pause, html! { <>{ icon::PLAY.html() }{ StoryLabel::Resume.text(lang) }</> })
            }
            PlaybackControl::Skip => ("control", ControlPress::Skip, html! { <>{ icon::SKIP.html() }{ StoryLabel::Skip.text(lang) }</> }),
            PlaybackControl::Next => {
                ("control is-main", ControlPress::Next, html! { <>{ StoryLabel::Next.text(lang) }{ icon::ARROW_RIGHT.html() }</> })
            }
            PlaybackControl::Step(index) => ("control is-main", ControlPress::Action(index), label(playback, &figure.actions()[index].key)),
        };
        html! { <button type="button" {class} data-press="step" data-leads-on="" onclick={on_press(on_input, press)}>{ content }</button> }
    });
    let has_back = playback.can_go_back() && (!playback.is_finished() || figure.waits_for_next);
    let is_empty = others.is_empty() && leads_on.is_none() && !has_back && !figure.choice_restarts;
    (!is_empty).then(|| html! {
        <div class="controls">
            if has_pips {
                <span class="pips" role="img" aria-label={story::progress_label(lang, step, steps)}>
                    { for (1..=steps).map(|pip| html! { <i class={classes!((pip <= step).then_some("is-done"))} /> }) }
                </span>
            }
            if figure.choice_restarts { { choices(playback, "settings", StoryLabel::Setting, "setting", on_input) } }
            <>{ for others }</>
            if has_back { <button type="button" class="control" onclick={on_press(on_input, ControlPress::Back)}>{ StoryLabel::Back.text(lang) }</button> }
            <>{ for leads_on }</>
        </div>
    })
}

/// Renders the answer buttons of the figure's quiz. They stay visible after the user has guessed. The correct answer is marked once
/// playback has revealed it.
pub(super) fn quiz(playback: &Playback, on_input: &Callback<FigureInput>) -> Html {
    let Some(quiz) = playback.quiz() else { return Html::default() };
    let lang = playback.lang();
    let answers = quiz.options.iter().enumerate().map(|(index, option)| {
        let (is_guess, is_right) = (quiz.guess == Some(index), quiz.correct_option == Some(index));
        html! {
            <button
                type="button"
                class={classes!("answer", is_guess.then_some("is-guess"), is_right.then_some("is-right"))}
                aria-disabled={quiz.guess.map(|_| "true")}
                data-answer={quiz.guess.is_none().then_some("")}
                onclick={on_press(on_input, ControlPress::Answer(index))}
            >
                if is_right { { icon::CHECK_MARK.html() } }
                { label(playback, option) }
                if is_guess { <small>{ StoryLabel::YourGuess.text(lang) }</small> }
                if is_right { <span class="unseen">{ StoryLabel::RightAnswer.text(lang) }</span> }
            </button>
        }
    });
    let wrong = quiz.guess.filter(|guess| quiz.correct_option.is_some_and(|right| right != *guess));
    let reply = wrong.and_then(|guess| playback.wording().get(&format!("wrong.{}", quiz.options[guess])));
    html! {
        <div class="quiz">
            <div class="answers">{ for answers }</div>
            <p class="reply" aria-live="polite">{ for reply.as_ref().map(rich) }</p>
        </div>
    }
}
