//! The entry point of the lab page: Yew panels, canvas, DOM and the JavaScript API on top of the library.

#[cfg(target_arch = "wasm32")]
mod app;

#[cfg(not(target_arch = "wasm32"))]
fn main() {
    println!("This is the page's program; it runs in a browser. Build and serve it with: cargo xtask serve");
}

#[cfg(target_arch = "wasm32")]
fn main() {
    app::panic_report::install_hook();
    let place = web_sys::window().and_then(|w| w.document()).and_then(|d| d.get_element_by_id("app"));
    // If the program is loaded only for its JavaScript API, the page may have no element to render into.
    if let Some(place) = place {
        wasm_bindgen_futures::spawn_local(app::start(place));
    }
}
