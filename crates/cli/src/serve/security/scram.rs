//! The server's side of the SCRAM exchange (RFC 5802), as Kafka's `ScramSaslServer` speaks it. `ring` does the hashing.
//!
//! General SASL libraries do not fit: Kafka applies no SASLprep, and accepts the repeated nonce that librdkafka sent before 2.6.1.

use base64::prelude::{BASE64_STANDARD, Engine};
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use subtle::ConstantTimeEq;

/// Kafka's default and minimum (`ScramMechanism`).
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).expect("not zero");

#[derive(Clone, Copy)]
pub(super) enum Hash {
    Sha256,
    Sha512,
}

/// What the server keeps of a password (`ScramCredential`).
#[derive(Clone)]
pub(super) struct Credential {
    salt: String,
    stored_key: digest::Digest,
    server_key: hmac::Key,
}

impl Credential {
    pub(super) fn new(hash: Hash, password: &str, salt: &str) -> Credential {
        let (derivation, algorithm) = match hash {
            Hash::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
            Hash::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, hmac::HMAC_SHA512),
        };
        let mut salted_password = vec![0; algorithm.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, ITERATIONS, salt.as_bytes(), password.as_bytes(), &mut salted_password);
        let key = |name: &[u8]| hmac::sign(&hmac::Key::new(algorithm, &salted_password), name);
        Credential {
            salt: BASE64_STANDARD.encode(salt),
            stored_key: digest::digest(algorithm.digest_algorithm(), key(b"Client Key").as_ref()),
            server_key: hmac::Key::new(algorithm, key(b"Server Key").as_ref()),
        }
    }
}

/// The client's first message: `n,[a=AUTHORIZATION_ID],n=USER,r=NONCE[,EXTENSIONS]`.
pub(super) struct ClientFirst<'a> {
    pub(super) authorization_id: &'a str,
    pub(super) user: String,
    nonce: &'a str,
    /// The message from the user's name on.
    bare: &'a str,
}

impl<'a> ClientFirst<'a> {
    pub(super) fn parse(message: &'a str) -> Option<ClientFirst<'a>> {
        let (authorization_id, bare) = message.strip_prefix("n,")?.split_once(',')?;
        let authorization_id = if authorization_id.is_empty() { "" } else { authorization_id.strip_prefix("a=")? };
        let mut fields = bare.split(',');
        let user = fields.next()?.strip_prefix("n=")?.replace("=2C", ",").replace("=3D", "=");
        let nonce = fields.next()?.strip_prefix("r=").filter(|nonce| !nonce.is_empty())?;
        Some(ClientFirst { authorization_id, user, nonce, bare })
    }

    /// Returns the exchange so far, and the server's first message.
    pub(super) fn challenge(&self, credential: &Credential, server_nonce: &str) -> (Exchange, String) {
        let nonce = format!("{}{server_nonce}", self.nonce);
        let server_first = format!("r={nonce},s={},i={ITERATIONS}", credential.salt);
        (Exchange { credential: credential.clone(), nonce, messages: format!("{},{server_first}", self.bare) }, server_first)
    }
}

/// An exchange that waits for the client's proof.
pub(super) struct Exchange {
    credential: Credential,
    nonce: String,
    /// The first two messages, which the proof covers.
    messages: String,
}

impl Exchange {
    /// Checks the client's final message, `c=BINDING,r=NONCE[,EXTENSIONS],p=PROOF`. Returns the server's final message if it is right.
    pub(super) fn verify(&self, message: &str) -> Option<String> {
        let Credential { stored_key, server_key, .. } = &self.credential;
        let (without_proof, proof) = message.rsplit_once(",p=")?;
        without_proof.strip_prefix("c=")?.split(',').nth(1)?.strip_prefix("r=").filter(|nonce| nonce.ends_with(&self.nonce))?;
        let signed = format!("{},{without_proof}", self.messages);
        let signature = hmac::sign(&hmac::Key::new(server_key.algorithm(), stored_key.as_ref()), signed.as_bytes());
        let proof = BASE64_STANDARD.decode(proof).ok().filter(|proof| proof.len() == signature.as_ref().len())?;
        let client_key: Vec<u8> = proof.iter().zip(signature.as_ref()).map(|(proof, signature)| proof ^ signature).collect();
        let is_right = digest::digest(stored_key.algorithm(), &client_key).as_ref().ct_eq(stored_key.as_ref());
        bool::from(is_right).then(|| format!("v={}", BASE64_STANDARD.encode(hmac::sign(server_key, signed.as_bytes()))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_fits_only_its_own_exchange() {
        // Why: an eavesdropper must not be able to log in by repeating a proof. Python's `hashlib` computed these values.
        let first = ClientFirst::parse("n,,n=user,r=client").expect("a valid message");
        let exchange = |password, nonce| first.challenge(&Credential::new(Hash::Sha256, password, "salt"), nonce).0;
        let (proof, repeated_nonce) = (
            "c=biws,r=clientserver,p=CFQgWvxVZUYSi1mqsHDXP722uJHKDtyvcbmFOCc757A=",
            "c=biws,r=clientclientserver,p=fq42i15nFoerTde0f8y8jVIw/ilqJFxVVkFmtaZOtGc=",
        );
        assert_eq!(exchange("pencil", "server").verify(proof).as_deref(), Some("v=U796hJH+W+NKXETWiomkC9FpsLHJPykLpJJtSzkgu/I="));
        assert!(exchange("pencil", "server").verify(repeated_nonce).is_some());
        assert_eq!(exchange("pencil", "other").verify(proof), None);
        assert_eq!(exchange("pen", "server").verify(proof), None);
        assert_eq!(exchange("pencil", "server").verify("c=biws,r=clientserver,p="), None);
    }
}
