//! Middleware that accepts only same-origin and non-browser requests. Without this check, any website open in the user's browser could send
//! requests to this server.

use axum::extract::Request;
use axum::http::header::{HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::net::IpAddr;

pub(super) async fn check(request: Request, next: Next) -> Response {
    match rejection_reason(request.headers()) {
        Some(why) => (StatusCode::FORBIDDEN, format!("{why}\n")).into_response(),
        None => next.run(request).await,
    }
}

/// Returns the reason for rejecting a request, or `None` if it is allowed.
fn rejection_reason(headers: &HeaderMap) -> Option<String> {
    let header = |name: &str| headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
    let host = header(HOST.as_str()).unwrap_or_default();
    // Prevent DNS rebinding: an attacker can point a domain at this machine to make their page same-origin. That is not possible with an IP
    // address.
    if !host.parse::<Authority>().is_ok_and(|host| is_localhost_or_ip(host.host())) {
        return Some(format!("found the host {host:?}, expected localhost or an IP address"));
    }
    let origin = header(ORIGIN.as_str());
    if let Some(origin) = origin.filter(|origin| *origin != format!("http://{host}")) {
        return Some(format!("found the origin {origin}, expected http://{host}"));
    }
    // Browsers request images and scripts without an Origin header, so also check Sec-Fetch-Site. Following a link from another site is
    // allowed.
    let is_from_elsewhere = header("sec-fetch-site").is_some_and(|site| !matches!(&*site, "same-origin" | "none"));
    let is_link = header("sec-fetch-mode").is_some_and(|mode| mode == "navigate");
    (is_from_elsewhere && !is_link).then(|| format!("found a cross-site request, expected one from http://{host}"))
}

fn is_localhost_or_ip(host: &str) -> bool {
    host == "localhost" || host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>().is_ok()
}
