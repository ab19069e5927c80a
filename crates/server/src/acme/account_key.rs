//! The private key of the cluster's account at the certificate authority.

use std::path::Path;

use base64ct::{Base64UrlUnpadded, Encoding as _};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use sha2::{Digest as _, Sha256};

use crate::config::{ConfigError, read_error_advice, read_pem};

/// The advice for a key that cannot be used. With a new key on one host, the other hosts would give wrong answers to its challenges.
const ADVICE: &str = "copy the file from another host of the cluster: all have the same one. Only for a new cluster, create one with \
                      `plainsong init`, or with `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out FILE`";

/// The private key of an ACME account, which all replicas of a cluster share. It has no `Debug` output, so it cannot be logged.
pub struct AccountKey {
    der: PrivatePkcs8KeyDer<'static>,
    thumbprint: String,
}

impl AccountKey {
    /// Generates a new key, and returns it as the text of a PEM file.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn generate_pem() -> Result<String, rcgen::Error> {
        Ok(rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?.serialize_pem())
    }

    /// Reads the key from a PEM file. An error never quotes the file.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let unusable = |what: String, advice| ConfigError::Secret { path: path.to_owned(), what, advice };
        let pem = read_pem(path).map_err(|cause| {
            unusable(format!("the ACME account key cannot be read ({cause})"), read_error_advice(&cause, ADVICE))
        })?;
        Self::parse(&pem)
            .ok_or_else(|| unusable("this is not a P-256 private key in PKCS #8 format".to_owned(), ADVICE))
    }

    fn parse(pem: &[u8]) -> Option<Self> {
        let der = PrivatePkcs8KeyDer::from_pem_slice(pem).ok()?;
        let pair =
            EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, der.secret_pkcs8_der(), &SystemRandom::new());
        let thumbprint = thumbprint(pair.ok()?.public_key().as_ref());
        Some(Self { der, thumbprint })
    }

    /// Returns the hash of the public key (RFC 7638) with which every answer to a challenge ends. It is not secret.
    #[must_use]
    pub fn thumbprint(&self) -> &str {
        &self.thumbprint
    }

    /// Returns the key in the form that the ACME library takes.
    pub(super) fn for_signing(&self) -> Result<(instant_acme::Key, PrivateKeyDer<'static>), instant_acme::Error> {
        Ok((instant_acme::Key::from_pkcs8_der(self.der.clone_key())?, self.der.clone_key().into()))
    }
}

/// Computes the thumbprint of an uncompressed P-256 point. The ACME library reveals it only for the challenges of its own orders.
fn thumbprint(point: &[u8]) -> String {
    let (x, y) = point[1..].split_at(32);
    let [x, y] = [x, y].map(Base64UrlUnpadded::encode_string);
    let jwk = format!(r#"{{"crv":"P-256","kty":"EC","x":"{x}","y":"{y}"}}"#);
    Base64UrlUnpadded::encode_string(&Sha256::digest(jwk))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The key and its thumbprint are the examples of RFC 9449, sections 4.1 and 6.1.
    #[test]
    fn the_thumbprint_follows_rfc_7638() {
        let coordinates =
            ["l8tFrhx-34tV3hRICRDY9zCkDlpBhF42UQUfWVAWBFs", "9VE4jf_Ok_o64zbTTlcuNJajHmt6v9TDVrU0CdvGRDA"];
        let [x, y] = coordinates.map(|text| Base64UrlUnpadded::decode_vec(text).expect("Base64"));
        assert_eq!(thumbprint(&[&[4][..], &x, &y].concat()), "0ZcOCORZNYy-DWpqq30jZyJGHTN0d2HglBV3uiguA4I");
    }

    #[test]
    fn a_key_is_read_as_windows_saves_it_and_a_damaged_one_is_not_quoted() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("account.key");
        let pem = AccountKey::generate_pem().expect("a key");
        let read = |text: &str| {
            std::fs::write(&file, text).expect("written");
            AccountKey::read(&file).map(|key| key.thumbprint).map_err(|error| error.to_string())
        };
        let thumbprint = read(&pem).expect("it is valid");
        assert_eq!(read(&format!("\u{feff}{}", pem.replace('\n', "\r\n"))), Ok(thumbprint));
        let error = read(&pem.replace('\n', " ")).expect_err("it has lost its line breaks");
        assert!(error.contains("not a P-256 private key") && pem.lines().all(|line| !error.contains(line)), "{error}");
    }
}
