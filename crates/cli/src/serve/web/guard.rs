//! Lets only the server's own page in, and programs that are no browser. Any site that a browser has open can send requests to this machine.

use axum::extract::Request;
use axum::http::header::{HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::net::IpAddr;

pub(super) async fn check(request: Request, next: Next) -> Response {
    match refusal(request.headers()) {
        Some(why) => (StatusCode::FORBIDDEN, format!("{why}\n")).into_response(),
        None => next.run(request).await,
    }
}

/// Why a request is not answered.
fn refusal(headers: &HeaderMap) -> Option<String> {
    let header = |name: &str| headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
    let host = header(HOST.as_str()).unwrap_or_default();
    // Whoever owns a name can point it at this machine, and then the browser takes his page for ours. Nobody owns an address.
    if !host.parse::<Authority>().is_ok_and(|host| is_address(host.host())) {
        return Some(format!("found the host {host:?}, expected localhost or an IP address"));
    }
    let origin = header(ORIGIN.as_str());
    if let Some(origin) = origin.filter(|origin| *origin != format!("http://{host}")) {
        return Some(format!("found a page of {origin}, expected one of http://{host}"));
    }
    // Pictures and scripts are asked for without an origin. A link to the page may stand anywhere.
    let is_from_elsewhere = header("sec-fetch-site").is_some_and(|site| !matches!(&*site, "same-origin" | "none"));
    let is_link = header("sec-fetch-mode").is_some_and(|mode| mode == "navigate");
    (is_from_elsewhere && !is_link).then(|| format!("found a page of another site, expected one of http://{host}"))
}

fn is_address(host: &str) -> bool {
    host == "localhost" || host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>().is_ok()
}
