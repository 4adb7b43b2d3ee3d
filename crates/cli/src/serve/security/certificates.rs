//! Generates a certificate authority for tests, the files that clients need to trust it, and the server's certificate.

use super::tls::{Identity, file_error};
use p12_keystore::{KeyStore, KeyStoreEntry, Pkcs12ImportPolicy, PrivateKey, PrivateKeyChain};
use rcgen::{BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose};
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use tempfile::{Builder, NamedTempFile};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

const AUTHORITY_NAME: &str = "Kafka Playground test authority";
const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
const AUTHORITY_KEY_FILE: &str = "ca.key";

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Issues a certificate for localhost and `hosts`. Creates the files that `folder` lacks, and overwrites none.
pub(super) fn generate(folder: &Path, hosts: &[String], password: &str) -> io::Result<Identity> {
    let issue_for_server = || -> Result<Identity> {
        let (authority, key) = (prepare_folder(folder, password)?, KeyPair::generate()?);
        let names = LOCAL_HOSTS.map(str::to_owned).into_iter().chain(hosts.iter().cloned()).collect();
        let certificate = issue(&authority, &key, "broker", names, ExtendedKeyUsagePurpose::ServerAuth)?;
        Ok(Identity { chain: vec![certificate.into()], key: PrivatePkcs8KeyDer::from(key.serialize_der()).into() })
    };
    issue_for_server().map_err(|error| file_error(folder, error))
}

/// Each file is made from those before it, so servers that start at the same time end up with files that fit together.
fn prepare_folder(folder: &Path, password: &str) -> Result<Issuer<'static, KeyPair>> {
    let parse = |pem: Vec<u8>| -> Result<_> { Ok(p12_keystore::Certificate::from_der(&CertificateDer::from_pem_slice(&pem)?)?) };
    if let Ok(root) = fs::read(folder.join("ca.pem"))
        && !(folder.join(AUTHORITY_KEY_FILE).exists() && parse(root)?.subject().contains(AUTHORITY_NAME))
    {
        return Err("found another authority's ca.pem, expected a new folder. For your own certificate, use --tls-cert".into());
    }
    fs::create_dir_all(folder)?;
    let key = |name| -> Result<KeyPair> {
        Ok(KeyPair::from_pem(str::from_utf8(&read_or_create(folder, name, || Ok(KeyPair::generate()?.serialize_pem().into()))?)?)?)
    };
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name.push(DnType::CommonName, AUTHORITY_NAME);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let (authority_key, client_key) = (key(AUTHORITY_KEY_FILE)?, key("client.key")?);
    let root = parse(read_or_create(folder, "ca.pem", || Ok(parameters.self_signed(&authority_key)?.pem().into()))?)?;
    let authority = Issuer::new(parameters, authority_key);
    let issue_for_client = || Ok(issue(&authority, &client_key, "client", Vec::new(), ExtendedKeyUsagePurpose::ClientAuth)?.pem().into());
    let client = parse(read_or_create(folder, "client.pem", issue_for_client)?)?;

    let chain = PrivateKeyChain::new("client", PrivateKey::from_der(client_key.serialized_der())?, [client, root.clone()]);
    read_or_create(folder, "client.p12", || key_store("client", KeyStoreEntry::PrivateKeyChain(chain), password))?;
    let trust_store = read_or_create(folder, "truststore.p12", || key_store("ca", KeyStoreEntry::Certificate(root), password))?;
    KeyStore::from_pkcs12(&trust_store, password, Pkcs12ImportPolicy::Relaxed)
        .map_err(|_| "found PKCS#12 files with another password than that of --tls-password. Delete them to get new ones")?;
    Ok(authority)
}

/// Returns a file's content. A missing file is created atomically; if another server is quicker, its file is used.
fn read_or_create(folder: &Path, name: &str, content: impl FnOnce() -> Result<Vec<u8>>) -> Result<Vec<u8>> {
    let path = folder.join(name);
    if !path.exists() {
        // Only its owner can read an ordinary temporary file. The certificates are public.
        let mut file = match name {
            AUTHORITY_KEY_FILE | "client.key" | "client.p12" => NamedTempFile::new_in(folder)?,
            _ => Builder::new().make_in(folder, |path| File::create_new(path))?,
        };
        file.write_all(&content()?)?;
        _ = file.persist_noclobber(&path);
    }
    Ok(fs::read(path)?)
}

fn issue(
    authority: &Issuer<KeyPair>,
    key: &KeyPair,
    name: &str,
    hosts: Vec<String>,
    usage: ExtendedKeyUsagePurpose,
) -> Result<Certificate> {
    let mut parameters = CertificateParams::new(hosts)?;
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.extended_key_usages = vec![usage];
    // Python 3.13 rejects a certificate without these extensions.
    (parameters.use_authority_key_identifier_extension, parameters.is_ca) = (true, IsCa::ExplicitNoCa);
    Ok(parameters.signed_by(key, authority)?)
}

/// Encodes a PKCS#12 file with one entry.
fn key_store(alias: &str, entry: KeyStoreEntry, password: &str) -> Result<Vec<u8>> {
    let mut store = KeyStore::new();
    store.add_entry(alias, entry);
    Ok(store.writer(password).write()?)
}
