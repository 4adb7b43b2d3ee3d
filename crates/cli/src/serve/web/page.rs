//! Serves the page's static files. `cargo xtask` builds them, and the `page` feature embeds them in the binary.

use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use std::borrow::Cow;

/// Whether this binary contains the page's files.
pub(crate) const IS_EMBEDDED: bool = cfg!(feature = "page") && option_env!("PAGE").is_some();
/// The message shown when the binary does not contain the page.
pub(crate) const NOT_EMBEDDED_MESSAGE: &str =
    "This binary does not include the web page. Use a release binary, or build one with `cargo xtask serve --kafka`.";

/// The replacement for `<head>` in `lab.html`. It adds a meta tag with the URL of the live cluster's event stream.
const HEAD_WITH_CLUSTER_META: &str = r#"<head><meta name="cluster" content="run">"#;

pub(super) async fn file(uri: Uri) -> Response {
    let path = uri.path().trim_start_matches('/');
    let path = if path.is_empty() { "lab.html" } else { path };
    let Some((kind, content)) = read(path) else {
        let why = if IS_EMBEDDED { "There is no such file." } else { NOT_EMBEDDED_MESSAGE };
        return (StatusCode::NOT_FOUND, format!("{why}\n")).into_response();
    };
    // Prevent clickjacking: other sites must not show the page in a frame.
    let headers = [(CONTENT_TYPE, &*kind), (CACHE_CONTROL, "no-cache"), (CONTENT_SECURITY_POLICY, "frame-ancestors 'self'")];
    if path != "lab.html" {
        return (headers, content.into_owned()).into_response();
    }
    (headers, String::from_utf8_lossy(&content).replacen("<head>", HEAD_WITH_CLUSTER_META, 1)).into_response()
}

/// Returns the media type and the contents of an embedded file.
#[cfg(feature = "page")]
fn read(path: &str) -> Option<(String, Cow<'static, [u8]>)> {
    /// The page's files, embedded in the binary. In the `dev` profile they are instead read from the `$PAGE` folder on every request.
    #[derive(rust_embed::Embed)]
    #[folder = "$PAGE"]
    #[allow_missing = true]
    struct Files;

    let file = Files::get(path)?;
    Some((file.metadata.mimetype().to_owned(), file.data))
}

#[cfg(not(feature = "page"))]
fn read(_: &str) -> Option<(String, Cow<'static, [u8]>)> {
    None
}
