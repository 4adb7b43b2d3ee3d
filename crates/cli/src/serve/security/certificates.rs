//! Generates a certificate authority for tests, the files that clients need to trust it, and the server's certificate.

use super::tls::{Identity, file_error};
use p12_keystore::{KeyStore, KeyStoreEntry, PrivateKey, PrivateKeyChain};
use rcgen::{BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose};
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;

const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
const AUTHORITY_KEY_FILE: &str = "ca.key";

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Issues a certificate for localhost and `hosts`. The authority in `folder` is created if there is none.
pub(super) fn generate(folder: &Path, hosts: &[String], password: &str) -> io::Result<Identity> {
    let issue_for_server = || -> Result<Identity> {
        if !folder.join(AUTHORITY_KEY_FILE).exists() {
            create_authority(folder, password)?;
        }
        let authority = Issuer::new(authority_parameters(), KeyPair::from_pem(&fs::read_to_string(folder.join(AUTHORITY_KEY_FILE))?)?);
        let names = LOCAL_HOSTS.map(str::to_owned).into_iter().chain(hosts.iter().cloned()).collect();
        let (certificate, key) = issue(&authority, "broker", names, ExtendedKeyUsagePurpose::ServerAuth)?;
        Ok(Identity { chain: vec![certificate.into()], key: PrivatePkcs8KeyDer::from(key.serialize_der()).into() })
    };
    issue_for_server().map_err(|error| file_error(folder, error))
}

fn authority_parameters() -> CertificateParams {
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name.push(DnType::CommonName, "Kafka Playground test authority");
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    parameters
}

fn issue(authority: &Issuer<KeyPair>, name: &str, hosts: Vec<String>, usage: ExtendedKeyUsagePurpose) -> Result<(Certificate, KeyPair)> {
    let (mut parameters, key) = (CertificateParams::new(hosts)?, KeyPair::generate()?);
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.extended_key_usages = vec![usage];
    // Python 3.13 rejects a certificate without these extensions.
    (parameters.use_authority_key_identifier_extension, parameters.is_ca) = (true, IsCa::ExplicitNoCa);
    Ok((parameters.signed_by(&key, authority)?, key))
}

fn create_authority(folder: &Path, password: &str) -> Result<()> {
    let authority_key = KeyPair::generate()?;
    let (root, authority_pem) = (authority_parameters().self_signed(&authority_key)?, authority_key.serialize_pem());
    let authority = Issuer::new(authority_parameters(), authority_key);
    let (client, key) = issue(&authority, "client", Vec::new(), ExtendedKeyUsagePurpose::ClientAuth)?;

    let stored = |certificate: &Certificate| p12_keystore::Certificate::from_der(certificate.der());
    let chain = PrivateKeyChain::new("client", PrivateKey::from_der(key.serialized_der())?, [stored(&client)?, stored(&root)?]);
    let files = [
        ("ca.pem", root.pem().into_bytes()),
        ("truststore.p12", key_store("ca", KeyStoreEntry::Certificate(stored(&root)?), password)?),
        ("client.pem", client.pem().into_bytes()),
        ("client.key", key.serialize_pem().into_bytes()),
        ("client.p12", key_store("client", KeyStoreEntry::PrivateKeyChain(chain), password)?),
    ];
    if let Some((name, _)) = files.iter().find(|(name, _)| folder.join(name).exists()) {
        return Err(
            format!("found {name} without {AUTHORITY_KEY_FILE}, expected a new folder. For your own certificate, use --tls-cert").into()
        );
    }
    fs::create_dir_all(folder)?;
    files.iter().try_for_each(|(name, bytes)| File::create_new(folder.join(name))?.write_all(bytes))?;
    // Only its owner can read a temporary file. It appears last, so a folder that has it is complete.
    let mut private = tempfile::NamedTempFile::new_in(folder)?;
    private.write_all(authority_pem.as_bytes())?;
    private.persist(folder.join(AUTHORITY_KEY_FILE))?;
    Ok(())
}

/// Encodes a PKCS#12 file with one entry.
fn key_store(alias: &str, entry: KeyStoreEntry, password: &str) -> Result<Vec<u8>> {
    let mut store = KeyStore::new();
    store.add_entry(alias, entry);
    Ok(store.writer(password).write()?)
}
