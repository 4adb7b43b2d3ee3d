//! Middleware that accepts only same-origin and non-browser requests, and asks for the token if there is one. Without these checks, any
//! website open in the user's browser could send requests to this server.

use axum::extract::{Request, State};
use axum::http::header::{AUTHORIZATION, COOKIE, HOST, LOCATION, ORIGIN, SET_COOKIE, WWW_AUTHENTICATE};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::net::IpAddr;
use subtle::ConstantTimeEq;

const TOKEN_EXPECTED: &str = "expected the server's token: open /?token=TOKEN, or send the header `Authorization: Bearer TOKEN`\n";

#[derive(Clone)]
pub(super) struct Guard {
    pub(super) advertised_host: Option<String>,
    pub(super) token: Option<String>,
}

pub(super) async fn check(State(guard): State<Guard>, request: Request, next: Next) -> Response {
    if let Some(why) = rejection_reason(&guard, request.headers()) {
        return (StatusCode::FORBIDDEN, format!("{why}\n")).into_response();
    }
    match guard.token.and_then(|token| demand_token(&token, &request)) {
        Some(response) => response,
        None => next.run(request).await,
    }
}

/// Returns `None` if the request has the token in a header or a cookie. A browser that has it in the URL gets the cookie and is redirected,
/// so that the token is in no link that the page makes.
fn demand_token(token: &str, request: &Request) -> Option<Response> {
    let is_token = |given: &str| bool::from(given.as_bytes().ct_eq(token.as_bytes()));
    let values = |name| request.headers().get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    // Browsers share cookies among the ports of a host.
    let port = values(HOST).find_map(|host| host.parse::<Authority>().ok()?.port_u16());
    let cookie = format!("playground-token-{}=", port.unwrap_or_default());
    let in_url = request.uri().query().and_then(|query| query.strip_prefix("token="));
    if request.method() == Method::GET && in_url.is_some_and(is_token) {
        let headers = [(SET_COOKIE, format!("{cookie}{token}; Path=/; HttpOnly; SameSite=Lax")), (LOCATION, "/".to_owned())];
        return Some((StatusCode::SEE_OTHER, headers).into_response());
    }
    let cookies = values(COOKIE).flat_map(|all| all.split("; ")).filter_map(|one| one.strip_prefix(&cookie));
    let bearers =
        values(AUTHORIZATION).filter_map(|value| value.split_once(' ')).filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
    let has_token = bearers.map(|(_, token)| token).chain(cookies).any(is_token);
    (!has_token).then(|| (StatusCode::UNAUTHORIZED, [(WWW_AUTHENTICATE, "Bearer")], TOKEN_EXPECTED).into_response())
}

/// Returns the reason for rejecting a request, or `None` if it is allowed.
fn rejection_reason(guard: &Guard, headers: &HeaderMap) -> Option<String> {
    let header = |name: &str| headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
    let host = header(HOST.as_str()).unwrap_or_default();
    // Prevent DNS rebinding: an attacker can point a domain at this machine to make their page same-origin. That is not possible with an IP
    // address, and does not give them the token.
    let is_known =
        |host: &str| is_localhost_or_ip(host) || guard.advertised_host.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(host));
    if guard.token.is_none() && !host.parse::<Authority>().is_ok_and(|host| is_known(host.host())) {
        return Some(format!("found the host {host:?}, expected localhost, an IP address or the host of --advertise"));
    }
    // A proxy may add TLS and replace the Host header. The browser's own verdict holds then too, and no page can forge it.
    if header("sec-fetch-site").is_some_and(|site| site == "same-origin") {
        return None;
    }
    let is_own = |origin: &str| ["http", "https"].iter().any(|scheme| origin == format!("{scheme}://{host}"));
    if let Some(origin) = header(ORIGIN.as_str()).filter(|origin| !is_own(origin)) {
        return Some(format!("found the origin {origin}, expected http://{host} or https://{host}"));
    }
    // Browsers request images and scripts without an Origin header, so also check Sec-Fetch-Site. Following a link from another site is
    // allowed.
    let is_from_elsewhere = header("sec-fetch-site").is_some_and(|site| site != "none");
    let is_link = header("sec-fetch-mode").is_some_and(|mode| mode == "navigate");
    (is_from_elsewhere && !is_link).then(|| format!("found a cross-site request, expected one from http://{host}"))
}

fn is_localhost_or_ip(host: &str) -> bool {
    host == "localhost" || host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>().is_ok()
}
