//! The files of the page. `cargo xtask` builds them, and puts them into the program with the feature `page`.

use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use std::borrow::Cow;

/// Whether this program has them.
pub(crate) const IS_INSIDE: bool = cfg!(feature = "page") && option_env!("PAGE").is_some();
/// What a program without them says instead.
pub(crate) const MISSING: &str =
    "The page is not in this program. `cargo xtask serve --kafka` builds one that has it, and so do the releases.";

/// Tells the page that there is a cluster, and where it can follow its run.
const CLUSTER: &str = r#"<head><meta name="cluster" content="run">"#;

pub(super) async fn file(uri: Uri) -> Response {
    let path = uri.path().trim_start_matches('/');
    let path = if path.is_empty() { "lab.html" } else { path };
    let Some((kind, content)) = read(path) else {
        let why = if IS_INSIDE { "There is no such file." } else { MISSING };
        return (StatusCode::NOT_FOUND, format!("{why}\n")).into_response();
    };
    // Another site could show the page in a frame, and have its buttons clicked.
    let headers = [(CONTENT_TYPE, &*kind), (CACHE_CONTROL, "no-cache"), (CONTENT_SECURITY_POLICY, "frame-ancestors 'self'")];
    if path != "lab.html" {
        return (headers, content.into_owned()).into_response();
    }
    (headers, String::from_utf8_lossy(&content).replacen("<head>", CLUSTER, 1)).into_response()
}

/// A file with its media type.
#[cfg(feature = "page")]
fn read(path: &str) -> Option<(String, Cow<'static, [u8]>)> {
    /// With the profile `dev`, the program reads them from this folder each time.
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
