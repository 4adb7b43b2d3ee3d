//! Reads certificates and keys from PEM and PKCS#12 files, and configures rustls with them.

use p12_keystore::{KeyStore, KeyStoreEntry, Pkcs12ImportPolicy};
use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig};

const SUPPORTED: &str = "Expected X.509 version 3, with a key of RSA-2048 or more, P-256, P-384 or Ed25519.";

/// The server's certificate chain, beginning with its own certificate, and its private key.
pub(super) struct Identity {
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) key: PrivateKeyDer<'static>,
}

/// What a PEM or PKCS#12 file contains.
#[derive(Default)]
struct Contents {
    certificates: Vec<CertificateDer<'static>>,
    key: Option<PrivateKeyDer<'static>>,
}

/// Adds the path to an error's message.
pub(super) fn file_error(file: &Path, error: impl Display) -> io::Error {
    io::Error::other(format!("{}: {error}", file.display()))
}

fn read(file: &Path, password: &str) -> io::Result<Contents> {
    let bytes = fs::read(file).map_err(|error| file_error(file, error))?;
    if String::from_utf8_lossy(&bytes).contains("-----BEGIN") {
        let certificates = CertificateDer::pem_slice_iter(&bytes).collect::<Result<_, _>>();
        let certificates = certificates.map_err(|error| file_error(file, error))?;
        return Ok(Contents { certificates, key: PrivateKeyDer::from_pem_slice(&bytes).ok() });
    }
    let store = KeyStore::from_pkcs12(&bytes, password, Pkcs12ImportPolicy::Relaxed)
        .map_err(|error| file_error(file, format!("expected PEM, or PKCS#12 with the password of --tls-password ({error})")))?;
    let to_der = |certificate: &p12_keystore::Certificate| CertificateDer::from(certificate.as_der().to_vec());
    if let Some((_, chain)) = store.private_key_chain() {
        let key = PrivatePkcs8KeyDer::from(chain.key().as_der().to_vec()).into();
        return Ok(Contents { certificates: chain.certs().iter().map(to_der).collect(), key: Some(key) });
    }
    let trusted = store.entries().filter_map(|(_, entry)| if let KeyStoreEntry::Certificate(one) = entry { Some(one) } else { None });
    Ok(Contents { certificates: trusted.map(to_der).collect(), key: None })
}

fn read_certificates(file: &Path, password: &str) -> io::Result<Vec<CertificateDer<'static>>> {
    Some(read(file, password)?.certificates).filter(|all| !all.is_empty()).ok_or_else(|| file_error(file, "found no certificate"))
}

pub(super) fn read_identity(certificate_file: &Path, key_file: Option<&Path>, password: &str) -> io::Result<Identity> {
    let (chain, key_file) = (read_certificates(certificate_file, password)?, key_file.unwrap_or(certificate_file));
    let no_key = || file_error(key_file, "found no private key, expected one here or in --tls-key. A PEM key must not be encrypted");
    Ok(Identity { chain, key: read(key_file, password)?.key.ok_or_else(no_key)? })
}

/// With `client_authority`, clients must present a certificate, as with `ssl.client.auth=required`.
pub(super) fn acceptor(identity: Identity, client_authority: Option<&Path>, password: &str) -> io::Result<TlsAcceptor> {
    #[allow(deprecated)] // ring has no post-quantum key exchange, which a test cluster does not need.
    let provider = Arc::new(ring::default_provider());
    let verifier = match client_authority {
        None => WebPkiClientVerifier::no_client_auth(),
        Some(file) => {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(read_certificates(file, password)?);
            WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone()).build().map_err(|error| file_error(file, error))?
        }
    };
    let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().map_err(io::Error::other)?;
    let config = builder.with_client_cert_verifier(verifier).with_single_cert(identity.chain, identity.key);
    let config = config.map_err(|error| io::Error::other(format!("the certificate and its key can't be used: {error}. {SUPPORTED}")))?;
    Ok(Arc::new(config).into())
}
