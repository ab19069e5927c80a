//! The requests to the OpenID Connect provider of the company login. [`documents`] checks its answers.
//!
//! An ID token is taken only from the token endpoint, over TLS and without redirects. By section 3.1.3.7 of OpenID Connect Core, that
//! replaces the check of its signature.

mod documents;
#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::Grant;
use http_body_util::Full;
use hyper::{Request, Response, StatusCode};
use jiff::Timestamp;
use plainsong_replica::session::jobs::CompanyAccount;
use rustls::pki_types::CertificateDer;

use crate::config::LoginConfig;
use crate::outbound::{HttpClient, with_causes};
use documents::{Endpoints, SecretForm};

/// The error code of OAuth for a code that is not valid. Most providers check the secret first, but Entra does not.
pub const INVALID_GRANT: &str = "invalid_grant";
/// The error code of OAuth for a wrong client id or secret. Authentik also gives it for a redirect URI that is not registered.
pub const INVALID_CLIENT: &str = "invalid_client";

/// The time limit of one request. Two must fit into the 20 seconds for which the web client waits.
const REQUEST_MAX: Duration = Duration::from_secs(8);
/// The time limit of the request for a name that the ID token lacks.
const NAME_WAIT: Duration = Duration::from_secs(3);
/// This is short, so that a person is told of the provider's outage, and not sent to an error page.
const DISCOVERY_KEPT: Duration = Duration::from_secs(5);

/// Why the provider has not vouched for anybody. No text has a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProviderError {
    /// It has not answered, or has reported a failure of its own.
    #[error("the provider cannot be reached: {0}")]
    Unavailable(String),
    /// It has refused a code, with this error code of OAuth.
    #[error("the provider has refused the sign-in ({0}); {advice}", advice = advice_for(.0))]
    Refused(String),
    /// Its answer does not fit the settings.
    #[error("{0}")]
    Invalid(String),
}

fn advice_for(code: &str) -> &'static str {
    match code {
        INVALID_GRANT => "its code has waited too long or was used already, so start again",
        INVALID_CLIENT => {
            "tell the operator that the client's secret is wrong or has expired, or that this address is not a registered redirect URI"
        }
        "invalid_scope" => "tell the operator that the client must be allowed the scopes `openid` and `profile`",
        _ => "start again, and tell the operator if that does not help",
    }
}

/// A client of the provider.
pub struct Provider {
    config: LoginConfig,
    client: HttpClient,
    discovered: RefCell<Option<(Instant, Endpoints)>>,
    /// The form in which the secret was last accepted.
    secret_form: Cell<SecretForm>,
}

impl Provider {
    /// Creates a client that trusts `authorities` in addition to those of the system. It sends nothing yet.
    #[must_use]
    pub fn new(config: LoginConfig, authorities: Vec<CertificateDer<'static>>) -> Self {
        Self {
            config,
            client: HttpClient::from_env(authorities),
            discovered: RefCell::default(),
            secret_form: Cell::default(),
        }
    }

    /// Returns the URL at which a sign-in begins.
    pub async fn page(&self) -> Result<String, ProviderError> {
        Ok(self.discover().await?.page(&self.config))
    }

    /// Returns that URL if it is known without asking the provider.
    pub fn known_page(&self) -> Option<String> {
        self.recently_discovered().map(|endpoints| endpoints.page(&self.config))
    }

    /// Redeems a code. The secret is read each time, so a new one needs no restart.
    pub async fn identify(&self, grant: &Grant) -> Result<CompanyAccount, ProviderError> {
        let endpoints = self.discover().await?;
        let secret = self.config.read_secret().map_err(ProviderError::Invalid)?;
        let response = self.request_token(&endpoints, &secret, grant).await?;
        let token =
            documents::read_token(&self.config, &response, grant.verifier.as_str(), Timestamp::now().as_second())?;
        // A sign-in does not fail for want of a name.
        let user_info = match endpoints.name_request(&token) {
            Some(request) => tokio::time::timeout(NAME_WAIT, self.fetch(request)).await.ok().and_then(Result::ok),
            None => None,
        };
        Ok(token.account(&self.config.issuer, user_info.as_ref()))
    }

    /// Tries to redeem a code with this secret. Returns the error code of the refusal, if any.
    pub async fn try_secret(&self, secret: &str, grant: &Grant) -> Result<Option<String>, ProviderError> {
        let response = self.request_token(&self.discover().await?, secret, grant).await?;
        Ok(documents::error_code(&response))
    }

    async fn request_token(
        &self,
        endpoints: &Endpoints,
        secret: &str,
        grant: &Grant,
    ) -> Result<Response<Bytes>, ProviderError> {
        let send = |form| self.fetch(endpoints.token_request(&self.config, (secret, form), grant));
        let form = self.secret_form.get();
        let first = send(form).await?;
        if !documents::may_want_other_form(&first) {
            return Ok(first);
        }
        let second = send(form.other()).await?;
        if documents::confirms_secret(&second) {
            self.secret_form.set(form.other());
        }
        Ok(documents::decisive(first, second))
    }

    fn recently_discovered(&self) -> Option<Endpoints> {
        self.discovered.borrow().clone().filter(|(at, _)| at.elapsed() < DISCOVERY_KEPT).map(|(_, endpoints)| endpoints)
    }

    async fn discover(&self) -> Result<Endpoints, ProviderError> {
        if let Some(endpoints) = self.recently_discovered() {
            return Ok(endpoints);
        }
        let url = format!("{}/.well-known/openid-configuration", self.config.issuer.trim_end_matches('/'));
        let endpoints = Endpoints::read(&self.config, &self.fetch(Request::get(url).body(Full::default())).await?)?;
        self.discovered.replace(Some((Instant::now(), endpoints.clone())));
        Ok(endpoints)
    }

    async fn fetch(
        &self,
        request: hyper::http::Result<Request<Full<Bytes>>>,
    ) -> Result<Response<Bytes>, ProviderError> {
        let request = request.map_err(|error| ProviderError::Invalid(error.to_string()))?;
        let is_failure = |status: StatusCode| status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS;
        Err(ProviderError::Unavailable(match tokio::time::timeout(REQUEST_MAX, self.client.fetch(request)).await {
            Ok(Ok(response)) if !is_failure(response.status()) => return Ok(response),
            Ok(Ok(response)) => format!("it answers {}", response.status()),
            Ok(Err(error)) => with_causes(&*error),
            Err(_) => format!("no answer within {} s", REQUEST_MAX.as_secs()),
        }))
    }
}
