//! Reads the provider's discovery document and its ID tokens, and builds the request for a token. Pure.

use base64ct::{Base64, Base64UrlUnpadded, Encoding as _};
use bytes::Bytes;
use chat::{CompanyIdentity, CompanyLabel, Grant, Hex, TicketHash};
use http_body_util::Full;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, Response, StatusCode};
use plainsong_replica::session::jobs::CompanyAccount;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::ProviderError::{self, Invalid, Refused};
use super::{INVALID_CLIENT, INVALID_GRANT};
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
    user_info: Option<String>,
}

/// How the client's secret is sent. Discovery documents do not tell reliably which one a client must use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SecretForm {
    /// `client_secret_basic`, in a header.
    #[default]
    Basic,
    /// `client_secret_post`, in the body.
    Post,
}

impl SecretForm {
    pub fn other(self) -> Self {
        if self == Self::Basic { Self::Post } else { Self::Basic }
    }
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
        Ok(Self {
            authorization: endpoint("authorization_endpoint")?,
            token: endpoint("token_endpoint")?,
            user_info: endpoint("userinfo_endpoint").ok(),
        })
    }

    pub fn page(&self, config: &LoginConfig) -> String {
        let separator = if self.authorization.contains('?') { '&' } else { '?' };
        format!("{}{separator}client_id={}", self.authorization, encoded(&config.client_id))
    }

    pub fn token_request(
        &self,
        config: &LoginConfig,
        (secret, secret_form): (&str, SecretForm),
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
        if secret_form == SecretForm::Basic {
            let login = format!("{}:{}", encoded(&config.client_id), encoded(secret));
            request = request.header(AUTHORIZATION, format!("Basic {}", Base64::encode_string(login.as_bytes())));
        } else {
            form.extend_pairs([("client_id", &*config.client_id), ("client_secret", secret)]);
        }
        request.body(form.finish().into())
    }

    /// Returns the request for the person's name, if the ID token has none and the provider can be asked.
    pub fn name_request(&self, token: &Token) -> Option<hyper::http::Result<Request<Full<Bytes>>>> {
        let (url, access) =
            self.user_info.as_ref().zip(token.access.as_ref()).filter(|_| name_in(&token.claims).is_none())?;
        Some(Request::get(url).header(AUTHORIZATION, format!("Bearer {access}")).body(Full::default()))
    }
}

/// An answer of the token endpoint that has passed all checks.
pub struct Token {
    claims: Value,
    access: Option<String>,
}

impl Token {
    /// Returns for whom the provider vouches. `user_info` is the answer to [`Endpoints::name_request`]. Without any name, `sub` is shown.
    pub fn account(&self, issuer: &str, user_info: Option<&Response<Bytes>>) -> CompanyAccount {
        let subject = self.claims["sub"].as_str().unwrap_or_default();
        let info = user_info.and_then(|response| serde_json::from_slice::<Value>(response.body()).ok());
        let claims = info.as_ref().filter(|info| info["sub"] == subject).unwrap_or(&self.claims);
        CompanyAccount {
            identity: CompanyIdentity(TicketHash(Sha256::digest(format!("{issuer}|{subject}")).into())),
            label: CompanyLabel::new(issuer, name_in(claims).unwrap_or(subject)),
        }
    }
}

/// `name` comes last, because a private and a work account often share it.
fn name_in(claims: &Value) -> Option<&str> {
    ["email", "preferred_username", "name"]
        .into_iter()
        .filter_map(|claim| claims[claim].as_str())
        .find(|name| !name.trim().is_empty())
}

/// Returns the error code of a refusal, or else its status. The description of the error is not read, because it may repeat the code.
pub fn error_code(response: &Response<Bytes>) -> Option<String> {
    let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    (!response.status().is_success()).then(|| quoted(body["error"].as_str().unwrap_or(response.status().as_str())))
}

/// Returns whether the token endpoint has accepted the client's secret, and so has looked at the code.
pub fn confirms_secret(response: &Response<Bytes>) -> bool {
    error_code(response).is_none_or(|code| code == INVALID_GRANT)
}

/// Returns whether the secret's other form is worth a try.
pub fn may_want_other_form(response: &Response<Bytes>) -> bool {
    let blames_client = |code: String| [INVALID_CLIENT, "unauthorized_client", "invalid_request"].contains(&&*code);
    !confirms_secret(response)
        && (response.status() == StatusCode::UNAUTHORIZED || error_code(response).is_some_and(blames_client))
}

/// Returns which of the answers to the secret's two forms counts. The second may only say that its form is not allowed.
pub fn decisive(first: Response<Bytes>, second: Response<Bytes>) -> Response<Bytes> {
    if confirms_secret(&second) || error_code(&second).is_some_and(|code| code == INVALID_CLIENT) {
        second
    } else {
        first
    }
}

/// Checks the answer of the token endpoint. `now` is a Unix time in seconds.
pub fn read_token(
    config: &LoginConfig,
    response: &Response<Bytes>,
    verifier: &str,
    now: i64,
) -> Result<Token, ProviderError> {
    if let Some(code) = error_code(response) {
        return Err(Refused(code));
    }
    let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    let claims = body["id_token"]
        .as_str()
        .and_then(read_claims)
        .ok_or_else(|| Invalid("the provider has sent no readable ID token".to_owned()))?;
    let LoginConfig { issuer, client_id, .. } = config;
    let subject = claims["sub"].as_str().unwrap_or_default();
    let is_for_us = match claims["aud"].as_array() {
        Some(audiences) => {
            audiences.contains(&json!(client_id)) && (audiences.len() == 1 || claims["azp"] == *client_id)
        }
        None => claims["aud"] == *client_id,
    };
    let checks = [
        ("iss", claims["iss"] == *issuer || issuer == GOOGLE && claims["iss"] == "accounts.google.com"),
        ("aud", is_for_us),
        ("azp", claims["azp"].is_null() || claims["azp"] == *client_id),
        ("exp", claims["exp"].is_number()),
        ("nonce", claims["nonce"] == nonce_of(verifier)),
        ("sub", !subject.is_empty()),
    ];
    if let Some((claim, _)) = checks.into_iter().find(|(_, holds)| !holds) {
        return Err(Invalid(format!("the provider's ID token has a wrong `{claim}`")));
    }
    let expired_for = now.saturating_sub(claims["exp"].as_f64().unwrap_or_default() as i64);
    if expired_for >= CLOCK_TOLERANCE_SECONDS {
        // The token was made a moment ago.
        return Err(Invalid(format!(
            "the provider's new ID token expired {expired_for} s ago, so its clock and this replica's differ; tell the operator"
        )));
    }
    Ok(Token { claims, access: body["access_token"].as_str().map(str::to_owned) })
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

    impl Endpoints {
        /// Returns endpoints that all have this URL, which needs no TLS.
        pub fn at(url: &str) -> Self {
            Self { authorization: url.to_owned(), token: url.to_owned(), user_info: Some(url.to_owned()) }
        }
    }

    fn config() -> LoginConfig {
        LoginConfig { issuer: GOOGLE.into(), client_id: "chat".into(), ..LoginConfig::default() }
    }

    fn response(status: u16, body: &Value) -> Response<Bytes> {
        Response::builder().status(status).body(body.to_string().into()).expect("it is valid")
    }

    fn identify(status: u16, claim: &str, value: Value) -> Result<CompanyIdentity, ProviderError> {
        token_with(status, &json!({ claim: value })).map(|token| token.account(GOOGLE, None).identity)
    }

    fn token_with(status: u16, changed: &Value) -> Result<Token, ProviderError> {
        let mut claims = json!({ "iss": GOOGLE, "aud": "chat", "exp": 1_060, "nonce": nonce_of("v"), "sub": "7" });
        for (claim, value) in changed.as_object().expect("an object") {
            claims[claim] = value.clone();
        }
        let token = format!("h.{}.s", Base64UrlUnpadded::encode_string(claims.to_string().as_bytes()));
        let body = json!({ "id_token": token, "error": "invalid_grant", "error_description": "code 123 was used" });
        read_token(&config(), &response(status, &body), "v", 1_000)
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
    fn further_audiences_are_accepted_only_if_the_token_was_issued_to_this_client() {
        for (audience, party, is_accepted) in [
            (json!(["7741", "chat"]), json!("chat"), true),
            (json!(["7741", "chat"]), json!("7741"), false),
            (json!(["7741", "chat"]), Value::Null, false),
            (json!(["7741", "wiki"]), json!("chat"), false),
            (json!("7741"), json!("chat"), false),
            (json!([]), json!("chat"), false),
        ] {
            let claims = json!({ "aud": audience, "azp": party });
            assert_eq!(token_with(200, &claims).is_ok(), is_accepted, "{claims}");
        }
    }

    #[test]
    fn the_name_is_the_first_claim_that_tells_accounts_apart() {
        for (claims, user_info, name) in [
            (json!({ "email": "rob@work", "preferred_username": "rob", "name": "Rob" }), None, "rob@work"),
            (json!({ "email": "", "preferred_username": "rob", "name": "Rob" }), None, "rob"),
            (json!({ "name": "Rob" }), None, "Rob"),
            (json!({}), Some(json!({ "sub": "7", "email": "rob@work" })), "rob@work"),
            (json!({}), Some(json!({ "sub": "8", "email": "ann@work" })), "7"),
        ] {
            let user_info = user_info.map(|info| response(200, &info));
            let account = token_with(200, &claims).expect("it is valid").account(GOOGLE, user_info.as_ref());
            assert_eq!(account.label.name(), name, "{claims}");
        }
    }

    #[test]
    fn an_expired_token_is_blamed_on_the_clocks() {
        assert!(identify(200, "exp", json!(971)).is_ok());
        let refusal = identify(200, "exp", json!(970)).expect_err("it has expired").to_string();
        assert!(refusal.contains("expired 30 s ago, so its clock and this replica's differ"), "{refusal}");
    }

    #[test]
    fn the_other_form_of_the_secret_is_tried_only_if_the_client_is_blamed() {
        let refusal = |status, code: &str| response(status, &json!({ "error": code }));
        for (status, code, is_tried) in [
            (401, "access_denied", true),
            (400, "invalid_client", true),
            (403, "unauthorized_client", true),
            (400, "invalid_request", true),
            (400, "invalid_grant", false),
            (401, "invalid_grant", false),
            (404, "not_found", false),
            (200, "", false),
        ] {
            assert_eq!(may_want_other_form(&refusal(status, code)), is_tried, "{status} {code}");
        }
        for (first, second, counts) in [
            ("invalid_client", "invalid_grant", "invalid_grant"),
            ("invalid_client", "invalid_request", "invalid_client"),
            ("invalid_request", "invalid_client", "invalid_client"),
        ] {
            assert_eq!(error_code(&decisive(refusal(400, first), refusal(400, second))).as_deref(), Some(counts));
        }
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
        let long = format!("https://a.example/{}", "t".repeat(URL_BYTES_MAX));
        assert_eq!(read(200, GOOGLE, &long), None);
    }

    #[test]
    fn only_google_may_name_itself_without_the_scheme() {
        let claims = json!({ "iss": "accounts.google.com" });
        let token = format!("h.{}.s", Base64UrlUnpadded::encode_string(claims.to_string().as_bytes()));
        let other = LoginConfig { issuer: "https://id.example".into(), ..config() };
        let refusal = read_token(&other, &response(200, &json!({ "id_token": token })), "v", 1_000).err();
        assert_eq!(refusal, Some(Invalid("the provider's ID token has a wrong `iss`".to_owned())));
    }

    #[test]
    fn the_provider_is_asked_for_a_name_only_if_the_token_has_none() {
        for (claims, is_asked) in [(json!({}), true), (json!({ "name": "Rob" }), false)] {
            let token = Token { claims, access: Some("a".to_owned()) };
            assert_eq!(Endpoints::at("https://id.example/").name_request(&token).is_some(), is_asked);
        }
    }
}
