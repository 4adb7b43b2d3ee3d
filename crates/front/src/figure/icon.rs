//! The outline icons beside the labels of controls.

use yew::prelude::*;

/// SVG path data for a 16×16 view box.
#[derive(Clone, Copy)]
pub(crate) struct Icon(&'static str);

pub(crate) const ARROW_RIGHT: Icon = Icon("M2 8h12M9.5 3.5 14 8l-4.5 4.5");
pub(super) const ARROW_DOWN: Icon = Icon("M8 2v12M3.5 9.5 8 14l4.5-4.5");
pub(super) const RESTART: Icon = Icon("M2.5 3v3.5H6M3 6.3A5.4 5.4 0 1 1 2.9 9.8");
pub(super) const PAUSE: Icon = Icon("M5.5 3.5v9M10.5 3.5v9");
pub(super) const PLAY: Icon = Icon("M4.5 3 12 8l-7.5 5z");
pub(super) const SKIP: Icon = Icon("M3 3.5 9.5 8 3 12.5zM13 3.5v9");
pub(super) const POWER: Icon = Icon("M8 2.5v5M4.6 4.7a4.9 4.9 0 1 0 6.8 0");
pub(super) const CHECK_MARK: Icon = Icon("M3 8.5 6.5 12 13 4.5");

impl Icon {
    pub(crate) fn html(self) -> Html {
        html! { <svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d={self.0} /></svg> }
    }
}
