//! Reads the provider's discovery document and its ID tokens, and builds the request for a token. Pure.

use base64ct::{Base64, Base64UrlUnpadded, Encoding as _};
use bytes::Bytes;
use chat::{CompanyIdentity, Grant, Hex, TicketHash};
use http_body_util::Full;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, Response};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::ProviderError::{self, Invalid, Refused};
use crate::config::{LoginConfig, is_https_url};

/// Its tokens may name it without the scheme.
const GOOGLE: &str = "https://accounts.google.com";
const CLOCK_TOLERANCE_SECONDS: i64 = 30;
/// These keep a reply within one line of the protocol.
const URL_BYTES_MAX: usize = 1_000;
const QUOTED_CHARS_MAX: usize = 120;

/// What the discovery document says.
#[derive(Clone, Debug)]
pub struct Endpoints {
    authorization: String,
    token: String,
    /// Whether the client's secret goes into a header, or else into the form.
    takes_basic: bool,
}

impl Endpoints {
    pub fn read(config: &LoginConfig, response: &Response<Bytes>) -> Result<Self, ProviderError> {
        let document: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        let Some(issuer) = document["issuer"].as_str().filter(|_| response.status().is_success()) else {
            return Err(Invalid(format!(
                "`login.issuer` has no discovery document (status {})",
                response.status().as_u16()
            )));
        };
        if issuer != config.issuer {
            return Err(Invalid(format!(
                "`login.issuer` must be exactly what the provider calls itself: {}",
                quoted(issuer)
            )));
        }
        let endpoint = |name: &str| {
            let url = document[name].as_str().filter(|url| url.len() <= URL_BYTES_MAX && is_https_url(url));
            url.map(str::to_owned).ok_or_else(|| Invalid(format!("the provider has no `{name}` with https://")))
        };
        let methods = document["token_endpoint_auth_methods_supported"].as_array();
        Ok(Self {
            authorization: endpoint("authorization_endpoint")?,
            token: endpoint("token_endpoint")?,
            takes_basic: methods.is_none_or(|methods| methods.contains(&"client_secret_basic".into())),
        })
    }

    pub fn page(&self, config: &LoginConfig) -> String {
        let separator = if self.authorization.contains('?') { '&' } else { '?' };
        format!("{}{separator}client_id={}", self.authorization, encoded(&config.client_id))
    }

    pub fn token_request(
        &self,
        config: &LoginConfig,
        secret: &str,
        grant: &Grant,
    ) -> hyper::http::Result<Request<Full<Bytes>>> {
        let mut request = Request::post(&self.token)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(ACCEPT, "application/json");
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs([
            ("grant_type", "authorization_code"),
            ("code", grant.code.as_str()),
            ("code_verifier", grant.verifier.as_str()),
            ("redirect_uri", &grant.redirect_uri),
        ]);
        if self.takes_basic {
            let login = format!("{}:{}", encoded(&config.client_id), encoded(secret));
            request = request.header(AUTHORIZATION, format!("Basic {}", Base64::encode_string(login.as_bytes())));
        } else {
            form.extend_pairs([("client_id", &*config.client_id), ("client_secret", secret)]);
        }
        request.body(form.finish().into())
    }
}

/// Returns for whom the token endpoint vouches. `now` is a Unix time in seconds.
pub fn read_identity(
    config: &LoginConfig,
    response: &Response<Bytes>,
    verifier: &str,
    now: i64,
) -> Result<CompanyIdentity, ProviderError> {
    let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    if !response.status().is_success() {
        // Its description of the error may repeat the code.
        return Err(Refused(quoted(body["error"].as_str().unwrap_or(response.status().as_str()))));
    }
    let claims = body["id_token"]
        .as_str()
        .and_then(read_claims)
        .ok_or_else(|| Invalid("the provider has sent no readable ID token".to_owned()))?;
    let LoginConfig { issuer, client_id, .. } = config;
    let subject = claims["sub"].as_str().unwrap_or_default();
    let checks = [
        ("iss", claims["iss"] == *issuer || issuer == GOOGLE && claims["iss"] == "accounts.google.com"),
        ("aud", claims["aud"] == *client_id || claims["aud"] == json!([client_id])),
        ("azp", claims["azp"].is_null() || claims["azp"] == *client_id),
        ("exp", claims["exp"].as_f64().is_some_and(|expires| now - CLOCK_TOLERANCE_SECONDS < expires as i64)),
        ("nonce", claims["nonce"] == nonce_of(verifier)),
        ("sub", !subject.is_empty()),
    ];
    match checks.into_iter().find(|(_, holds)| !holds) {
        Some((claim, _)) => Err(Invalid(format!("the provider's ID token has a wrong `{claim}`"))),
        None => Ok(CompanyIdentity(TicketHash(Sha256::digest(format!("{issuer}|{subject}")).into()))),
    }
}

fn read_claims(token: &str) -> Option<Value> {
    let [_, claims, _] = token.split('.').collect::<Vec<_>>()[..] else { return None };
    serde_json::from_slice(&Base64UrlUnpadded::decode_vec(claims.trim_end_matches('=')).ok()?).ok()
}

/// Ties a token to the browser that began the sign-in, even if the provider ignores PKCE.
fn nonce_of(verifier: &str) -> String {
    Hex(&Sha256::digest(format!("plainsong nonce|{verifier}"))).to_string()
}

fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

fn quoted(text: &str) -> String {
    text.chars().filter(char::is_ascii_graphic).take(QUOTED_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> LoginConfig {
        LoginConfig { issuer: GOOGLE.into(), client_id: "chat".into(), ..LoginConfig::default() }
    }

    fn response(status: u16, body: &Value) -> Response<Bytes> {
        Response::builder().status(status).body(body.to_string().into()).expect("it is valid")
    }

    fn identify(status: u16, claim: &str, value: Value) -> Result<CompanyIdentity, ProviderError> {
        let mut claims = json!({ "iss": GOOGLE, "aud": "chat", "exp": 1_060, "nonce": nonce_of("v"), "sub": "7" });
        claims[claim] = value;
        let token = format!("h.{}.s", Base64UrlUnpadded::encode_string(claims.to_string().as_bytes()));
        let body = json!({ "id_token": token, "error": "invalid_grant", "error_description": "code 123 was used" });
        read_identity(&config(), &response(status, &body), "v", 1_000)
    }

    #[test]
    fn only_a_fresh_token_for_this_client_and_browser_is_accepted() {
        let person = identify(200, "email", json!("a@example.org")).expect("it is valid");
        for (claim, value) in [("iss", json!("accounts.google.com")), ("aud", json!(["chat"])), ("azp", json!("chat"))]
        {
            assert_eq!(identify(200, claim, value), Ok(person), "{claim}");
        }
        assert!(identify(200, "sub", json!("8")).is_ok_and(|other| other != person));
        let wrong = [
            ("iss", json!("https://other.example")),
            ("aud", json!("wiki")),
            ("aud", json!(["chat", "wiki"])),
            ("azp", json!("wiki")),
            ("exp", json!(970)),
            ("nonce", json!(nonce_of("w"))),
        ];
        for (claim, value) in
            wrong.into_iter().chain(["iss", "aud", "exp", "nonce", "sub"].map(|claim| (claim, Value::Null)))
        {
            assert_eq!(
                identify(200, claim, value),
                Err(Invalid(format!("the provider's ID token has a wrong `{claim}`")))
            );
        }
        assert_eq!(identify(400, "sub", json!("7")), Err(Refused("invalid_grant".to_owned())), "a used code");
    }

    #[test]
    fn the_discovery_document_must_name_the_issuer_and_use_https() {
        let read = |status, issuer, token| {
            let document = json!({ "issuer": issuer, "authorization_endpoint": "https://a.example/?p=1", "token_endpoint": token });
            Endpoints::read(&config(), &response(status, &document)).map(|endpoints| endpoints.page(&config())).ok()
        };
        assert_eq!(read(200, GOOGLE, "https://a.example/t").as_deref(), Some("https://a.example/?p=1&client_id=chat"));
        assert_eq!(read(302, GOOGLE, "https://a.example/t"), None);
        assert_eq!(read(200, "https://a.example", "https://a.example/t"), None);
        assert_eq!(read(200, GOOGLE, "http://a.example/t"), None);
    }
}
