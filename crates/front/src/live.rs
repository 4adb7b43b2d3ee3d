//! Plays a figure in the browser, replacing its pre-rendered picture. Animation frames are only requested while the figure is moving and in
//! view.

use crate::figure::{FigureInput, FigurePlacement, PageContext, figure};
use crate::frames::FrameLoop;
use js_sys::Array;
use kafka_playground::question::Wording;
use kafka_playground::story::{ControlPress, Figure, Playback};
use kafka_playground::text::Lang;
use std::rc::Rc;
use wasm_bindgen::prelude::*;
use web_sys::{Element, HtmlElement, IntersectionObserver, IntersectionObserverEntry};
use yew::prelude::*;

/// Makes the pre-rendered figure in `root` interactive, reading its sources from the `data-` attributes.
///
/// # Errors
/// Fails if the figure's text or scenario cannot be parsed, or if its playback cannot be started.
#[wasm_bindgen]
#[allow(unreachable_pub)] // called from JavaScript
pub fn mount(root: Element) -> Result<(), JsError> {
    let data = |name: &str| root.get_attribute(&format!("data-{name}")).unwrap_or_default();
    let words = Wording::parse("", &data("words")).map_err(|error| JsError::new(&error.to_string()))?;
    let figure = Figure::parse(&data("figure"), &data("scenario"))?;
    let playback = Playback::new(Rc::new(figure), Rc::new(words), Lang::from_tag(&data("lang")))?;
    let place = data("place").parse().unwrap_or(FigurePlacement::Chapter);
    let surroundings =
        PageContext { place, title: data("title"), site_root: data("site"), link_text: data("link-text"), link: data("link") };
    root.set_inner_html("");
    let props = Props { root: root.clone(), start: Rc::new((playback, surroundings)) };
    yew::Renderer::<LiveFigure>::with_root_and_props(root, props).render();
    Ok(())
}

#[derive(Properties)]
struct Props {
    root: Element,
    start: Rc<(Playback, PageContext)>,
}

impl PartialEq for Props {
    fn eq(&self, other: &Props) -> bool {
        Rc::ptr_eq(&self.start, &other.start)
    }
}

enum Message {
    Input(FigureInput),
    /// An animation frame, with the elapsed wall-clock time in microseconds.
    Frame(i64),
    InView(bool),
}

struct LiveFigure {
    playback: Playback,
    /// The URL fragment that opens the run in the lab. Cached, because encoding the run on every frame would be too slow.
    run_link: String,
    on_input: Callback<FigureInput>,
    frames: Option<FrameLoop>,
    is_in_view: bool,
    /// Whether the figure had focus before this render, which may remove the focused button.
    had_focus: bool,
    _on_intersection: Closure<dyn FnMut(Array)>,
}

impl Component for LiveFigure {
    type Message = Message;
    type Properties = Props;

    fn create(context: &Context<Self>) -> LiveFigure {
        let (playback, surroundings) = &*context.props().start;
        let link = context.link().clone();
        let on_intersection = Closure::new(move |entries: Array| {
            let latest = entries.at(-1).unchecked_into::<IntersectionObserverEntry>();
            link.send_message(Message::InView(latest.is_intersecting()));
        });
        if let Ok(observer) = IntersectionObserver::new(on_intersection.as_ref().unchecked_ref()) {
            observer.observe(&context.props().root);
        }
        let mut playback = playback.clone();
        playback.reduced_motion = prefers_reduced_motion();
        LiveFigure {
            run_link: playback.url_fragment(&surroundings.title),
            playback,
            on_input: context.link().callback(Message::Input),
            frames: FrameLoop::new(context.link().callback(Message::Frame)),
            is_in_view: true,
            had_focus: false,
            _on_intersection: on_intersection,
        }
    }

    fn update(&mut self, context: &Context<Self>, message: Message) -> bool {
        let Props { root, start } = context.props();
        // Yew may yield to the browser between a render and `rendered`, so this update can come after the focused button was removed.
        let had_focus = self.had_focus || has_focus(root);
        let wants_link = matches!(message, Message::Input(FigureInput::NeedLink));
        match message {
            Message::Input(FigureInput::Press(press)) => {
                if matches!(press, ControlPress::Action(_) | ControlPress::Switch(_)) {
                    self.playback.reduced_motion = prefers_reduced_motion();
                }
                // The build tests every control, but the user may press them in another order. If the cluster then rejects a command, the
                // figure stays unchanged.
                if let Err(error) = self.playback.press(press) {
                    web_sys::console::warn_1(&error.to_string().into());
                }
            }
            Message::Input(FigureInput::NeedLink) => {}
            Message::Frame(real) => self.playback.advance(real),
            Message::InView(is_in_view) => {
                self.is_in_view = is_in_view;
                self.schedule();
                return false;
            }
        }
        if wants_link || !self.playback.needs_frames() {
            self.run_link = self.playback.url_fragment(&start.1.title);
        }
        self.schedule();
        self.had_focus = had_focus;
        true
    }

    fn view(&self, context: &Context<Self>) -> Html {
        figure(&self.playback, &context.props().start.1, &self.run_link, &self.on_input)
    }

    fn rendered(&mut self, context: &Context<Self>, _: bool) {
        let root = &context.props().root;
        if std::mem::take(&mut self.had_focus) && !has_focus(root) {
            let successor =
                ["[data-answer]", "[data-leads-on]", "[data-caption]"].iter().find_map(|what| root.query_selector(what).ok()?);
            if let Some(successor) = successor.and_then(|element| element.dyn_into::<HtmlElement>().ok()) {
                let options = web_sys::FocusOptions::new();
                options.set_prevent_scroll(true);
                _ = successor.focus_with_options(&options);
            }
        }
    }
}

impl LiveFigure {
    fn schedule(&self) {
        match &self.frames {
            Some(frames) if self.is_in_view && self.playback.needs_frames() => frames.wake(),
            Some(frames) => frames.set_idle(),
            None => {}
        }
    }
}

fn has_focus(root: &Element) -> bool {
    root.owner_document().and_then(|document| document.active_element()).is_some_and(|focused| root.contains(Some(&focused)))
}

fn prefers_reduced_motion() -> bool {
    let media = web_sys::window().and_then(|window| window.match_media("(prefers-reduced-motion: reduce)").ok()?);
    media.is_some_and(|media| media.matches())
}
