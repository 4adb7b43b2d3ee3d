//! The security settings of the brokers' ports: TLS, and SASL users.

mod certificates;
mod login;
mod scram;
mod tls;

use super::span;
use kafka_playground::language::command::Profile;
use kafka_playground::sim::Micros;
use login::Users;
pub(super) use login::{Login, LoginReply, MAX_LOGIN_FRAME_BYTES};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::TlsAcceptor;

const HEADING: &str = "Security";

#[derive(clap::Args)]
#[command(group(clap::ArgGroup::new("certificate").args(["tls", "tls_cert"])))]
pub(crate) struct SecurityArgs {
    /// Use TLS with a generated certificate. The folder gets the files for clients: ca.pem, truststore.p12, client.pem, client.key and
    /// client.p12. They stay valid when the server starts again
    #[arg(long, value_name = "FOLDER", help_heading = HEADING)]
    tls: Option<PathBuf>,
    /// Use TLS with your own certificate chain, as PEM or PKCS#12
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    tls_cert: Option<PathBuf>,
    /// The private key of --tls-cert as PEM, unless that file contains it
    #[arg(long, value_name = "FILE", requires = "tls_cert", conflicts_with = "tls", help_heading = HEADING)]
    tls_key: Option<PathBuf>,
    /// Require client certificates that this authority has signed, such as the generated ca.pem
    #[arg(long, value_name = "FILE", requires = "certificate", help_heading = HEADING)]
    tls_client_ca: Option<PathBuf>,
    /// The password of all PKCS#12 files
    #[arg(long, value_name = "PASSWORD", default_value = "changeit", help_heading = HEADING)]
    tls_password: String,
    /// Require a SASL login with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, and add this user
    #[arg(long, value_name = "NAME:PASSWORD", help_heading = HEADING)]
    user: Vec<String>,
    /// How long a login lasts until the client must authenticate again, as connections.max.reauth.ms
    #[arg(long, value_name = "TIME", value_parser = span, requires = "user", help_heading = HEADING)]
    reauth: Option<Micros>,
}

/// What a client has to present before a broker serves it. The default is nothing.
#[derive(Clone, Default)]
pub(crate) struct Security {
    pub(super) tls: Option<TlsAcceptor>,
    users: Option<Arc<Users>>,
    profile: Profile,
    /// Whether clients need a password or a certificate.
    pub(super) identifies_clients: bool,
}

impl SecurityArgs {
    /// Reads or generates the certificates. A generated one is valid for localhost and for `hosts`.
    pub(crate) fn load(&self, hosts: &[String]) -> io::Result<Security> {
        let password = &self.tls_password;
        let identity = match (&self.tls, &self.tls_cert) {
            (Some(folder), _) => Some(certificates::generate(folder, hosts, password)?),
            (_, Some(file)) => Some(tls::read_identity(file, self.tls_key.as_deref(), password)?),
            _ => None,
        };
        let tls = identity.map(|identity| tls::acceptor(identity, self.tls_client_ca.as_deref(), password)).transpose()?;
        let lifetime = self.reauth.map(|micros| Duration::from_micros(micros.unsigned_abs()));
        let users = (!self.user.is_empty()).then(|| Users::new(&self.user, lifetime).map(Arc::new)).transpose()?;
        Ok(Security { identifies_clients: users.is_some() || self.tls_client_ca.is_some(), tls, users, ..Default::default() })
    }
}

impl Security {
    /// The same settings for a broker of this release.
    pub(super) fn for_profile(&self, profile: Profile) -> Security {
        Security { profile, ..self.clone() }
    }

    /// Whether clients need TLS or SASL.
    pub(crate) fn is_enabled(&self) -> bool {
        self.tls.is_some() || self.users.is_some()
    }

    /// The value of a client's `security.protocol`.
    pub(super) fn protocol(&self) -> &'static str {
        match (&self.users, &self.tls) {
            (None, None) => "PLAINTEXT",
            (None, Some(_)) => "SSL",
            (Some(_), None) => "SASL_PLAINTEXT",
            (Some(_), Some(_)) => "SASL_SSL",
        }
    }

    /// The SASL state of a new connection, if clients have to log in.
    pub(super) fn new_login(&self) -> Option<Login> {
        self.users.clone().map(|users| Login::new(users, self.profile))
    }
}

/// Returns random text for a nonce, a salt or a token. It is safe in a URL.
pub(super) fn random_text() -> io::Result<String> {
    let random = ring::rand::generate::<[u8; 16]>(&ring::rand::SystemRandom::new());
    let bytes = random.map_err(|_| io::Error::other("the operating system gives no random numbers"))?.expose();
    Ok(format!("{:032x}", u128::from_be_bytes(bytes)))
}
