//! The cryptography of Web Push: the cluster's key, its tokens (RFC 8292), and the encryption for a browser (RFC 8291).

use std::collections::HashMap;
use std::time::{Duration, SystemTime};

use base64ct::{Base64UrlUnpadded as Base64, Encoding as _};
use chat::{Device, Hex, PushKey};
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::agreement::{ECDH_P256, EphemeralPrivateKey, UnparsedPublicKey, agree_ephemeral};
use ring::hmac;
use ring::rand::{SystemRandom, generate};
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair as _};
use serde_json::json;

/// The length to which every encrypted body is padded, so that a push service learns nothing from it. Mozilla's bridge to Android takes at
/// most 3,015 bytes.
const BODY_BYTES: usize = 2800;
/// The maximum plaintext length: the body without the salt, the record size, the sender's key with its length, the delimiter and the tag.
pub(super) const PLAIN_BYTES_MAX: usize = BODY_BYTES - (16 + 4 + 1 + 65) - 1 - 16;
/// The record size that the body's header declares. It exceeds the length of the body's only record.
const RECORD_BYTES: u32 = 4096;
/// The delimiter that follows the plaintext of the last record.
const LAST_RECORD: u8 = 2;
/// How long a token is valid.
const TOKEN_VALID: Duration = Duration::from_secs(12 * 3600);
/// How long a token is reused. Apple asks that tokens are not renewed more than once an hour.
const TOKEN_USED: Duration = Duration::from_secs(3600);
const HAS_RANDOMNESS: &str = "the system has random bits";

/// Generates the key pair with which a cluster signs its Web Push tokens (VAPID).
pub fn generate_key() -> PushKey {
    let random = SystemRandom::new();
    let private = EcdsaKeyPair::generate_pkcs8(&ES256, &random).expect(HAS_RANDOMNESS);
    let pair = EcdsaKeyPair::from_pkcs8(&ES256, private.as_ref(), &random).expect("it was just made");
    let halves = [pair.public_key().as_ref(), private.as_ref()].map(Base64::encode_string);
    PushKey::parse(&halves.join("|")).expect("a point has 65 bytes")
}

/// Returns whether the public key of a browser's Web Push subscription is a valid point on the P-256 curve.
pub fn is_point(device: &Device) -> bool {
    Base64::decode_vec(device.keys()[0]).is_ok_and(|point| agree(&point).is_some())
}

/// Performs ECDH with a fresh key pair. Returns the new public key and the secret shared with `point`, or `None` if `point` is invalid.
fn agree(point: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let private = EphemeralPrivateKey::generate(&ECDH_P256, &SystemRandom::new()).expect(HAS_RANDOMNESS);
    let public = private.compute_public_key().ok()?.as_ref().to_vec();
    Some((public, agree_ephemeral(private, &UnparsedPublicKey::new(&ECDH_P256, point), <[u8]>::to_vec).ok()?))
}

fn mac(key: &[u8], parts: &[&[u8]]) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), &parts.concat())
}

/// Derives 32 bytes of key material with HKDF-SHA256.
fn derive(salt: &[u8], secret: &[u8], info: &[u8]) -> hmac::Tag {
    mac(mac(salt, &[secret]).as_ref(), &[info, &[1]])
}

/// Encrypts `plain`, of at most [`PLAIN_BYTES_MAX`] bytes, into a body that only this browser can read. Returns `None` if the browser's
/// keys are invalid.
pub(super) fn encrypt(device: &Device, mut plain: Vec<u8>) -> Option<Vec<u8>> {
    let [Ok(point), Ok(auth)] = device.keys().map(Base64::decode_vec) else { return None };
    let (public, shared) = agree(&point)?;
    let salt: [u8; 16] = generate(&SystemRandom::new()).expect(HAS_RANDOMNESS).expose();
    let secret = derive(&auth, &shared, &[b"WebPush: info\0", &point[..], &public].concat());
    let key = derive(&salt, secret.as_ref(), b"Content-Encoding: aes128gcm\0");
    let nonce = derive(&salt, secret.as_ref(), b"Content-Encoding: nonce\0");
    let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key.as_ref()[..16]).ok()?);
    let nonce = Nonce::try_assume_unique_for_key(&nonce.as_ref()[..12]).ok()?;
    plain.push(LAST_RECORD);
    plain.resize(PLAIN_BYTES_MAX + 1, 0);
    key.seal_in_place_append_tag(nonce, Aad::empty(), &mut plain).ok()?;
    Some([&salt[..], &RECORD_BYTES.to_be_bytes(), &[u8::try_from(public.len()).ok()?], &public, &plain].concat())
}

/// Returns the `Topic` header for a chat on this device. A push service replaces a waiting push with a newer one of the same topic. It
/// cannot guess the chat's name from the topic, because it lacks the `auth` secret.
pub(super) fn topic(device: &Device, chat: &str) -> String {
    let tag = mac(device.keys()[1].as_bytes(), &[device.url().as_bytes(), b" ", chat.as_bytes()]);
    Hex(&tag.as_ref()[..16]).to_string()
}

/// A cache of VAPID tokens by host and port, each with its time of creation. The key of a cluster never changes.
#[derive(Debug, Default)]
pub(super) struct Tokens(HashMap<String, (SystemTime, String)>);

impl Tokens {
    /// Returns a cached or newly signed token for the push service at `authority`, or `None` if `key` is invalid. `contact` says how push
    /// services reach the operator, and is left out if empty.
    pub(super) fn get(&mut self, key: &PushKey, authority: &str, contact: &str, now: SystemTime) -> Option<String> {
        self.0.retain(|_, (at, _)| now.duration_since(*at).unwrap_or_else(|back| back.duration()) < TOKEN_USED);
        if let Some((_, token)) = self.0.get(authority) {
            return Some(token.clone());
        }
        let expires = (now + TOKEN_VALID).duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs();
        let mut claims = json!({ "aud": format!("https://{authority}"), "exp": expires });
        if !contact.is_empty() {
            claims["sub"] = json!(contact);
        }
        let parts = [json!({ "typ": "JWT", "alg": "ES256" }), claims];
        let signed = parts.map(|part| Base64::encode_string(part.to_string().as_bytes())).join(".");
        let random = SystemRandom::new();
        let pair = EcdsaKeyPair::from_pkcs8(&ES256, &Base64::decode_vec(key.private()).ok()?, &random).ok()?;
        let token = format!("{signed}.{}", Base64::encode_string(pair.sign(&random, signed.as_bytes()).ok()?.as_ref()));
        self.0.insert(authority.to_owned(), (now, token.clone()));
        Some(token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_on_the_curve_and_all_bodies_have_one_length() {
        let device = |point: &str| Device::new(point, &"A".repeat(22), "https://a/").expect("it has the form");
        let good = device(generate_key().public());
        assert!(is_point(&good) && !is_point(&device(&format!("B{}", "A".repeat(86)))));
        for bytes in [0, PLAIN_BYTES_MAX] {
            assert_eq!(encrypt(&good, vec![b'x'; bytes]).map(|body| body.len()), Some(BODY_BYTES));
        }
    }

    #[test]
    fn each_origin_gets_a_new_token_once_an_hour() {
        let key = generate_key();
        let mut tokens = Tokens::default();
        let now = SystemTime::now();
        let first = tokens.get(&key, "a", "", now).expect("the key is good");
        assert_ne!(tokens.get(&key, "b", "", now).as_ref(), Some(&first));
        assert_eq!(tokens.get(&key, "a", "", now + TOKEN_USED / 2).as_ref(), Some(&first));
        assert_ne!(tokens.get(&key, "a", "", now + TOKEN_USED).as_ref(), Some(&first));
    }
}
