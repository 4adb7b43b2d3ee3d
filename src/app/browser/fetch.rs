//! HTTP requests to the page's own origin: files that are loaded on demand, and commands for the server's cluster.

use js_sys::Uint8Array;
use wasm_bindgen::JsCast;
use wasm_bindgen_futures::JsFuture;
use web_sys::{RequestInit, Response};

/// Fetches a file from the site. Returns `None` on a network error or an error status.
async fn file(path: &str) -> Option<Response> {
    let answer = JsFuture::from(web_sys::window()?.fetch_with_str(path)).await.ok()?;
    answer.dyn_into::<Response>().ok().filter(Response::ok)
}

pub(crate) async fn text(path: &str) -> Option<String> {
    JsFuture::from(file(path).await?.text().ok()?).await.ok()?.as_string()
}

/// Posts `text` and returns the response body, or `None` if the request fails.
pub(crate) async fn post(path: &str, text: &str) -> Option<String> {
    let request = RequestInit::new();
    request.set_method("POST");
    request.set_body(&text.into());
    let answer = JsFuture::from(web_sys::window()?.fetch_with_str_and_init(path, &request)).await.ok()?;
    JsFuture::from(answer.dyn_into::<Response>().ok()?.text().ok()?).await.ok()?.as_string()
}

pub(crate) async fn bytes(path: &str) -> Option<Vec<u8>> {
    let buffer = JsFuture::from(file(path).await?.array_buffer().ok()?).await.ok()?;
    Some(Uint8Array::new(&buffer).to_vec())
}
