//! The lab page: Yew components that render the scene and send user actions (`Act`) up to the root component.

pub(crate) mod act;
mod browser;
mod incident;
pub(crate) mod js;
pub(crate) mod page;
mod panels;
mod run_view;
mod screen;
mod session;
mod stage;
mod timeline;
mod ui;

pub(crate) use browser::panic_report;
use web_sys::Element;

/// Renders the page into `place`. If the page has a live cluster, the element keeps its placeholder content until the server responds.
pub(crate) async fn start(place: Element) {
    let connection = session::live::ServerConnection::open().await;
    place.set_inner_html("");
    yew::Renderer::<page::Page>::with_root_and_props(place, page::PageProps { connection }).render();
}
