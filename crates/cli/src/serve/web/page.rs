//! Serves the static files of the site, which `build.rs` chooses.

use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};

/// The message shown when the binary does not contain the page.
pub(crate) const NOT_EMBEDDED_MESSAGE: &str = "This binary does not include the web page. Use a release binary, install it with \
    `cargo install --locked --git URL kafka-playground-cli`, or run `cargo xtask serve --kafka` in a clone.";

const LAB: &str = "lab.html";
/// The replacement for `<head>` in `lab.html`. It adds a meta tag with the URL of the live cluster's event stream.
const HEAD_WITH_CLUSTER_META: &str = r#"<head><meta name="cluster" content="run">"#;

/// The site's files. With debug assertions, they are not embedded but read from their folder on every request.
#[derive(rust_embed::Embed)]
#[folder = "$SITE_FOLDER"]
struct Files;

/// Whether this binary contains the page's files.
pub(crate) fn is_embedded() -> bool {
    Files::get(LAB).is_some()
}

/// Serves the site as a static host does.
pub(super) async fn file(uri: Uri) -> Response {
    let index = if uri.path().ends_with('/') { "index.html" } else { "" };
    respond(&format!("{}{index}", uri.path().trim_start_matches('/')), |content| content)
}

/// Serves the lab that shows this server's cluster.
pub(super) async fn live_lab() -> Response {
    respond(LAB, |content| String::from_utf8_lossy(&content).replacen("<head>", HEAD_WITH_CLUSTER_META, 1).into_bytes())
}

fn respond(path: &str, edit: fn(Vec<u8>) -> Vec<u8>) -> Response {
    let Some(file) = Files::get(path) else {
        let why = if is_embedded() { "There is no such file." } else { NOT_EMBEDDED_MESSAGE };
        return (StatusCode::NOT_FOUND, format!("{why}\n")).into_response();
    };
    // Prevent clickjacking: other sites must not show the page in a frame.
    let headers =
        [(CONTENT_TYPE, file.metadata.mimetype()), (CACHE_CONTROL, "no-cache"), (CONTENT_SECURITY_POLICY, "frame-ancestors 'self'")];
    (headers, edit(file.data.into_owned())).into_response()
}
