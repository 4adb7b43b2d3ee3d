//! The server's side of the SCRAM exchange (RFC 5802), as Kafka's `ScramSaslServer` speaks it. `ring` does the hashing.
//!
//! General SASL libraries do not fit: Kafka applies no SASLprep, and its releases check the nonce in different ways.

use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_playground::language::command::Profile;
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
        // Kafka's grammar (`ScramMessages`) allows only ASCII, and `=` in a name only as an escape.
        let message = Some(message).filter(|message| message.is_ascii() && !message.contains('\0'))?;
        let is_name =
            |name: &&str| !name.is_empty() && name.split('=').skip(1).all(|rest| rest.starts_with("2C") || rest.starts_with("3D"));
        let (authorization_id, bare) = message.strip_prefix("n,")?.split_once(',')?;
        let authorization_id = if authorization_id.is_empty() { "" } else { authorization_id.strip_prefix("a=").filter(is_name)? };
        let mut fields = bare.split(',');
        let user = fields.next()?.strip_prefix("n=").filter(is_name)?.replace("=2C", ",").replace("=3D", "=");
        let nonce =
            fields.next()?.strip_prefix("r=").filter(|nonce| !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic()))?;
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
    pub(super) fn verify(&self, message: &str, profile: Profile) -> Option<String> {
        let Credential { stored_key, server_key, .. } = &self.credential;
        let (without_proof, proof) = message.rsplit_once(",p=")?;
        let accepts = |nonce: &&str| match profile {
            Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40 => *nonce == self.nonce,
            // librdkafka before 2.6.1 repeats its own part of the nonce.
            Profile::Kafka39Kraft | Profile::Kafka39Zk | Profile::Kafka38Kraft => nonce.ends_with(&self.nonce),
            // These releases do not check it (CVE-2024-56128).
            Profile::Kafka34Kraft | Profile::Kafka23Zk => true,
        };
        without_proof.strip_prefix("c=")?.split(',').nth(1)?.strip_prefix("r=").filter(accepts)?;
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

    // Python's `hashlib` computed these values.
    const PROOF: &str = "c=biws,r=clientserver,p=CFQgWvxVZUYSi1mqsHDXP722uJHKDtyvcbmFOCc757A=";
    const REPEATED_NONCE: &str = "c=biws,r=clientclientserver,p=fq42i15nFoerTde0f8y8jVIw/ilqJFxVVkFmtaZOtGc=";

    fn exchange(password: &str, nonce: &str) -> Exchange {
        let first = ClientFirst::parse("n,,n=user,r=client").expect("a valid message");
        first.challenge(&Credential::new(Hash::Sha256, password, "salt"), nonce).0
    }

    #[test]
    fn a_proof_fits_only_its_own_exchange() {
        // Why: an eavesdropper must not be able to log in by repeating a proof.
        for profile in [Profile::Kafka44, Profile::Kafka23Zk] {
            let server_final = exchange("pencil", "server").verify(PROOF, profile);
            assert_eq!(server_final.as_deref(), Some("v=U796hJH+W+NKXETWiomkC9FpsLHJPykLpJJtSzkgu/I="));
            assert_eq!(exchange("pencil", "other").verify(PROOF, profile), None);
            assert_eq!(exchange("pen", "server").verify(PROOF, profile), None);
            assert_eq!(exchange("pencil", "server").verify("c=biws,r=clientserver,p=", profile), None);
        }
    }

    #[test]
    fn kafka_4_refuses_a_repeated_nonce() {
        // Why: librdkafka before 2.6.1 logged in here, and then could not in production.
        let exchange = exchange("pencil", "server");
        let profiles = [Profile::Kafka44, Profile::Kafka40, Profile::Kafka39Kraft, Profile::Kafka23Zk];
        assert_eq!(profiles.map(|profile| exchange.verify(REPEATED_NONCE, profile).is_some()), [false, false, true, true]);
    }

    #[test]
    fn the_first_message_must_fit_kafkas_grammar() {
        // Why: a user whose name is not ASCII logged in here, but can't on a real broker.
        assert_eq!(ClientFirst::parse("n,,n=a=2Cb=3D,r=x").map(|first| first.user).as_deref(), Some("a,b="));
        for message in ["n,,n=철수,r=x", "n,,n=a=b,r=x", "n,,n=,r=x", "n,a=,n=a,r=x", "n,,n=a,r=x y"] {
            assert!(ClientFirst::parse(message).is_none(), "{message}");
        }
    }
}
