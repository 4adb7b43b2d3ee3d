//! The SASL state of one connection: handshake, authentication and re-authentication (`SaslServerAuthenticator`, KIP-368).

use super::random_text;
use super::scram::{ClientFirst, Credential, Exchange, Hash};
use kafka_playground::language::command::Profile;
use kafka_wire::{ApiKey, Bytes, Request, RequestHeader, Response, SaslAuthenticateResponse, SaslHandshakeResponse};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, mem};
use subtle::ConstantTimeEq;

/// The default of `sasl.server.max.receive.size`.
pub(in crate::serve) const MAX_LOGIN_FRAME_BYTES: i32 = 512 << 10;
const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
const UNSUPPORTED_SASL_MECHANISM: i16 = 33;
const SASL_AUTHENTICATION_FAILED: i16 = 58;

struct User {
    password: String,
    sha_256: Credential,
    sha_512: Credential,
}

pub(super) struct Users {
    by_name: BTreeMap<String, User>,
    /// How long a login lasts. `None` is for ever.
    session_lifetime: Option<Duration>,
}

impl Users {
    /// Each entry is `NAME:PASSWORD`. An error does not quote the entry, because it may be a password.
    pub(super) fn new(entries: &[String], session_lifetime: Option<Duration>) -> io::Result<Users> {
        let user = |entry: &String| {
            let parts = entry.split_once(':').filter(|(name, password)| !name.is_empty() && !password.is_empty());
            let (name, password) = parts.ok_or_else(|| io::Error::other("expected NAME:PASSWORD after --user"))?;
            let salt = random_text()?;
            let [sha_256, sha_512] = [Hash::Sha256, Hash::Sha512].map(|hash| Credential::new(hash, password, &salt));
            Ok((name.to_owned(), User { password: password.to_owned(), sha_256, sha_512 }))
        };
        let by_name: BTreeMap<_, _> = entries.iter().map(user).collect::<io::Result<_>>()?;
        if by_name.len() < entries.len() {
            return Err(io::Error::other("found a name twice after --user, expected one password for each user"));
        }
        Ok(Users { by_name, session_lifetime })
    }
}

/// The response to one step of a login.
pub(in crate::serve) struct LoginReply {
    /// The bytes for the client, including the length prefix.
    pub(in crate::serve) frame: Vec<u8>,
    /// Why the login has failed. The connection is closed after this reply.
    pub(in crate::serve) failure: Option<String>,
}

/// What the server waits for.
enum State {
    Handshake,
    FirstToken,
    ScramProof { user: String, exchange: Box<Exchange> },
    LoggedIn { expires_at: Option<Instant> },
}

pub(in crate::serve) struct Login {
    users: Arc<Users>,
    profile: Profile,
    state: State,
    mechanism: &'static str,
    /// The user and the mechanism of the first login. Re-authentication must not change them.
    first: Option<(String, &'static str)>,
    /// The header of the handshake, if its version is 0. The tokens then follow as bare frames (KIP-43).
    bare_handshake: Option<RequestHeader>,
}

impl Login {
    pub(super) fn new(users: Arc<Users>, profile: Profile) -> Login {
        Login { users, profile, state: State::Handshake, mechanism: "", first: None, bare_handshake: None }
    }

    pub(in crate::serve) fn is_complete(&self) -> bool {
        matches!(self.state, State::LoggedIn { .. })
    }

    /// Fails unless a request of this API may be served now. The error is the reason for closing the connection.
    pub(in crate::serve) fn admit(&self, api: ApiKey) -> Result<(), String> {
        match (&self.state, api) {
            (State::Handshake | State::LoggedIn { .. }, ApiKey::SaslHandshake) | (State::Handshake, ApiKey::ApiVersions) => Ok(()),
            (State::FirstToken | State::ScramProof { .. }, ApiKey::SaslAuthenticate) => Ok(()),
            (State::LoggedIn { expires_at: Some(at) }, _) if *at < Instant::now() => {
                Err("the client did not authenticate again before its session expired".to_owned())
            }
            (State::LoggedIn { .. }, _) => Ok(()),
            _ => Err(format!("found a {api:?} request, expected a SASL login")),
        }
    }

    /// Handles a frame if it is a bare token. Returns the header of the handshake that it belongs to, and the reply.
    pub(in crate::serve) fn on_bare_frame(&mut self, frame: &Bytes) -> Option<(RequestHeader, LoginReply)> {
        let header = self.bare_handshake.clone().filter(|_| matches!(self.state, State::FirstToken | State::ScramProof { .. }))?;
        let reply = match self.on_token(frame) {
            Ok(token) => LoginReply { frame: [&(token.len() as u32).to_be_bytes(), token.as_bytes()].concat(), failure: None },
            Err(message) => LoginReply { frame: Vec::new(), failure: Some(message) },
        };
        Some((header, reply))
    }

    /// Handles an admitted request if it is a step of the login.
    pub(in crate::serve) fn on_request(&mut self, header: &RequestHeader, request: &Request) -> Option<LoginReply> {
        let (response, failure): (Response, _) = match request {
            Request::SaslHandshake(request) if !matches!(self.state, State::LoggedIn { expires_at: None }) => {
                let known = MECHANISMS.into_iter().find(|known| *known == &*request.mechanism);
                (self.state, self.mechanism) = (State::FirstToken, known.unwrap_or_default());
                self.bare_handshake = (header.version == 0).then(|| header.clone());
                let error_code = if known.is_some() { 0 } else { UNSUPPORTED_SASL_MECHANISM };
                let response = SaslHandshakeResponse { error_code, mechanisms: MECHANISMS.map(Into::into).into() };
                (response.into(), known.is_none().then(|| format!("expected one of the SASL mechanisms {}", MECHANISMS.join(", "))))
            }
            Request::SaslAuthenticate(request) if !self.is_complete() => {
                let mut response = SaslAuthenticateResponse { error_message: Some("".into()), ..Default::default() };
                let token = self.on_token(&request.auth_bytes);
                match &token {
                    Ok(token) => response.auth_bytes = token.clone().into(),
                    Err(message) => (response.error_code, response.error_message) = (SASL_AUTHENTICATION_FAILED, Some((&**message).into())),
                }
                let lifetime = self.users.session_lifetime.filter(|_| self.is_complete());
                response.session_lifetime_ms = lifetime.map_or(0, |lifetime| lifetime.as_millis() as i64);
                (response.into(), token.err())
            }
            _ => return None,
        };
        Some(LoginReply { frame: response.encode(header.version, header.correlation_id), failure })
    }

    /// Returns the server's next token, or Kafka's error message.
    fn on_token(&mut self, token: &[u8]) -> Result<String, String> {
        let (token, mechanism) = (str::from_utf8(token).unwrap_or_default(), self.mechanism);
        if let Some((_, before)) = self.first.as_ref().filter(|(_, before)| *before != mechanism) {
            return Err(format!(
                "SASL mechanism '{mechanism}' requested by client is not supported for re-authentication of mechanism '{before}'"
            ));
        }
        let phase = if self.first.is_some() { "re-authentication" } else { "authentication" };
        let invalid = || format!("Authentication failed during {phase} due to invalid credentials with SASL mechanism {mechanism}");
        match mem::replace(&mut self.state, State::Handshake) {
            State::ScramProof { user, exchange } => {
                let server_final = exchange.verify(token, self.profile).ok_or_else(invalid)?;
                self.complete(&user).map(|()| server_final)
            }
            _ if mechanism == "PLAIN" => self.complete(self.check_plain(token)?).map(|()| String::new()),
            _ => {
                let first = ClientFirst::parse(token).ok_or_else(invalid)?;
                let user = self.users.by_name.get(&first.user).ok_or_else(invalid)?;
                check_authorization_id(first.authorization_id, &first.user)?;
                let credential = if mechanism == "SCRAM-SHA-256" { &user.sha_256 } else { &user.sha_512 };
                let (exchange, server_first) = first.challenge(credential, &random_text().map_err(|error| error.to_string())?);
                self.state = State::ScramProof { user: first.user, exchange: exchange.into() };
                Ok(server_first)
            }
        }
    }

    /// Checks a token of PLAIN (`PlainSaslServer`), and returns the user's name.
    fn check_plain<'a>(&self, token: &'a str) -> Result<&'a str, String> {
        let parts: Vec<&str> = token.split('\0').take(4).collect();
        let [authorization_id, name, password] = parts[..] else {
            return Err(format!("Invalid SASL/PLAIN response: expected 3 tokens, got {}", parts.len()));
        };
        let is_right = |user: &User| user.password.as_bytes().ct_eq(password.as_bytes()).into();
        let reason = match (name, password) {
            ("", _) => "username not specified",
            (_, "") => "password not specified",
            _ if !self.users.by_name.get(name).is_some_and(is_right) => "Invalid username or password",
            _ => return check_authorization_id(authorization_id, name).map(|()| name),
        };
        Err(format!("Authentication failed: {reason}"))
    }

    fn complete(&mut self, user: &str) -> Result<(), String> {
        let (first_user, _) = self.first.get_or_insert_with(|| (user.to_owned(), self.mechanism));
        if first_user != user {
            return Err(format!("Cannot change principals during re-authentication from User.{first_user}: User.{user}"));
        }
        self.state = State::LoggedIn { expires_at: self.users.session_lifetime.and_then(|lifetime| Instant::now().checked_add(lifetime)) };
        Ok(())
    }
}

fn check_authorization_id(id: &str, user: &str) -> Result<(), String> {
    match id.is_empty() || id == user {
        true => Ok(()),
        false => Err("Authentication failed: Client requested an authorization id that is different from username".to_owned()),
    }
}
