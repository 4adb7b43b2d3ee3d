//! Renders a figure as HTML and SVG: its picture, caption and controls. It is stateless, so the build and the browser produce the same
//! markup.

mod brokers;
mod clients;
mod controls;
pub(crate) mod icon;
mod layout;
mod shapes;
mod tokens;

use kafka_playground::story::picture::{FigureView, MessageToken};
use kafka_playground::story::{ControlPress, Playback, Sentences};
use kafka_playground::text::story::StoryLabel;
use kafka_playground::text::{Lang, PieceStyle, Rich};
use layout::FigureLayout;
use std::rc::Rc;
use strum::{EnumString, IntoStaticStr};
use yew::prelude::*;

/// Where a figure is placed on the site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum FigurePlacement {
    /// At the top of a story.
    Opening,
    Chapter,
    /// On a page of its own, which other sites embed.
    Frame,
}

/// The information that a figure needs about the page that contains it.
pub(crate) struct PageContext {
    pub(crate) place: FigurePlacement,
    /// The heading of the figure's chapter.
    pub(crate) title: String,
    /// The relative path from the page to the site's root.
    pub(crate) site_root: String,
    /// The text of the hyperlink below the figure. Depending on `place`, it leads to the rest of the story, to the figure's own page, or
    /// back to the story.
    pub(crate) link_text: String,
    pub(crate) link: String,
}

#[cfg_attr(not(target_arch = "wasm32"), allow(dead_code))] // a static page takes no input
pub(crate) enum FigureInput {
    Press(ControlPress),
    /// The user is about to open or copy the link to the lab, so its URL must be updated.
    NeedLink,
}

/// Renders a figure. `run_link` is the URL fragment that opens the run in the lab.
pub(crate) fn figure(playback: &Playback, surroundings: &PageContext, run_link: &str, on_input: &Callback<FigureInput>) -> Html {
    let PageContext { place, title, site_root: site, link_text, link } = surroundings;
    let lang = playback.lang();
    let picture = Rc::new(playback.figure_view());
    let tokens = playback.messages_in_flight(&picture);
    // The window width is unknown at build time, so both layouts are rendered and the style sheet shows one.
    let folds = [false, true]
        .map(|is_narrow| Rc::new(FigureLayout::new(playback.figure(), &picture, *place != FigurePlacement::Chapter, is_narrow)));
    let is_wide = folds[0].width > 1000.0;
    let drawings = folds.into_iter().map(|layout| drawing(playback, layout, &picture, &tokens, on_input));

    let target = (*place == FigurePlacement::Frame).then_some("_blank");
    let to_lab = html! {
        <a
            class="to-lab"
            href={format!("{site}lab.html?lang={}#{run_link}", lang.tag())}
            {target}
            onpointerdown={on_input.reform(|_| FigureInput::NeedLink)}
            onfocus={on_input.reform(|_| FigureInput::NeedLink)}
            onclick={on_input.reform(|_| FigureInput::NeedLink)}
        >
            { StoryLabel::OpenInLab.text(lang) }{ icon::ARROW_RIGHT.html() }
        </a>
    };
    let restart = html! {
        if playback.is_modified() {
            <button type="button" class="restart" onclick={on_input.reform(|_| FigureInput::Press(ControlPress::Restart))}>
                { icon::RESTART.html() }<span>{ StoryLabel::StartOver.text(lang) }</span>
            </button>
        }
    };
    let controls = controls::caption_controls(playback, on_input);
    let (beside, below) = match (place, controls) {
        (FigurePlacement::Opening, Some(controls)) => (Html::default(), controls),
        (FigurePlacement::Opening, None) => {
            (Html::default(), html! { <a class="onward" href={link.clone()}>{ link_text }{ icon::ARROW_DOWN.html() }</a> })
        }
        (_, controls) => {
            let link = html! { <a class="related" href={link.clone()} {target}>{ link_text }</a> };
            (controls.unwrap_or_else(|| html! { <div class="controls" /> }), link)
        }
    };
    html! {
        <figure class={classes!("figure", is_wide.then_some("is-wide"))} aria-label={title.clone()}>
            <div class="panel">
                <div class="drawings">{ for drawings }</div>
                <div class="narration">
                    { caption(playback) }
                    { beside }
                    { controls::quiz(playback, on_input) }
                </div>
            </div>
            <div class="figure-foot">{ restart }{ below }{ to_lab }</div>
        </figure>
    }
}

fn drawing(
    playback: &Playback,
    layout: Rc<FigureLayout>,
    picture: &Rc<FigureView>,
    tokens: &[MessageToken],
    on_input: &Callback<FigureInput>,
) -> Html {
    let lang = playback.lang();
    html! {
        <svg class={classes!("drawing", if layout.is_narrow { "is-narrow" } else { "is-broad" })} viewBox={format!("0 0 {} {}", layout.width, layout.height)}>
            <StaticLayer layout={layout.clone()} picture={picture.clone()} {lang} />
            { controls::producer_controls(playback, &layout, picture, on_input) }
            { controls::power_switches(playback, &layout, picture, on_input) }
            <g class="tokens" aria-hidden="true">{ for tokens.iter().map(|token| tokens::draw_message(token, &layout, picture, lang)) }</g>
        </svg>
    }
}

#[derive(Properties, PartialEq)]
struct StaticLayerProps {
    layout: Rc<FigureLayout>,
    picture: Rc<FigureView>,
    lang: Lang,
}

/// Everything except the messages in flight. It is re-rendered only when it changes, not on every frame.
#[component]
fn StaticLayer(StaticLayerProps { layout, picture, lang }: &StaticLayerProps) -> Html {
    html! {
        <>
            { brokers::partition_lanes(layout, picture, *lang) }
            { clients::connection_lines(layout, picture) }
            { clients::producer(layout, picture, *lang) }
            { for picture.cluster.brokers.iter().map(|broker| brokers::broker(layout, picture, broker, *lang)) }
            { clients::consumers(layout, picture, *lang) }
            { brokers::cut_link_marks(layout, picture) }
            { brokers::controller(layout, picture, *lang) }
        </>
    }
}

fn caption(playback: &Playback) -> Html {
    // An invisible copy of the longest caption reserves its height, so that the buttons do not move when the caption changes.
    let longest = playback.longest_caption();
    html! {
        <div class="captions">
            <p class="caption" data-caption="" aria-live="polite" aria-atomic="true" tabindex="-1">{ render_sentences(&playback.caption_sentences()) }</p>
            <p class="caption is-spacer" aria-hidden="true">{ render_sentences(longest) }</p>
        </div>
    }
}

pub(crate) fn render_sentences(Sentences(first, rest): &Sentences) -> Html {
    html! { <><span>{ rich(first) }</span>{ " " }<span>{ rich(rest) }</span></> }
}

fn rich(text: &Rich) -> Html {
    let pieces = text.0.iter().map(|piece| match piece.kind {
        PieceStyle::Plain => html! { <>{ &piece.text }{ &piece.tail }</> },
        PieceStyle::Name | PieceStyle::Strong => html! { <><b>{ &piece.text }</b>{ &piece.tail }</> },
        PieceStyle::Code => html! { <><code>{ &piece.text }</code>{ &piece.tail }</> },
    });
    pieces.collect()
}
