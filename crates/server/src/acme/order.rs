//! Orders one certificate: finds or creates the account, has the authority validate each name, and fetches the result.
//!
//! Each step first asks for the order's status, so it can be repeated after any error. That also covers an answer that was lost, and a
//! step that another replica has taken: an authority may give one order to all replicas that ask for the same names.

use std::collections::BTreeSet;
use std::time::Duration;

use instant_acme::{
    Account, AuthorizationStatus, ChallengeStatus, ChallengeType, Error, Identifier, NewOrder, Order, OrderStatus,
};
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use tokio::time::{Instant, sleep, timeout};

use super::AccountKey;
use super::transport::Transport;
use crate::config::{Pem, TlsConfig, TlsError};

/// The first pause between two steps. It grows by half each time.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// After this many errors in a row, the schedule decides when to go on.
const ERRORS_MAX: u32 = 4;
/// The time limit for placing an order, and for each attempt to complete it.
const ATTEMPT_MAX: Duration = Duration::from_secs(300);
/// The age at which an unfinished order is given up.
const AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Why an attempt has brought no certificate. The texts come from the authority.
#[derive(Debug, thiserror::Error)]
pub(super) enum OrderError {
    /// The authority is unreachable or busy. The same order can be continued later.
    #[error("{0}")]
    Unavailable(String),
    #[error("the authority refuses: {0}")]
    Refused(String),
    #[error("the authority cannot validate {0}")]
    Validation(String),
    #[error("a replica with the same names has completed the order, so this one needs another")]
    Taken,
    #[error("the certificate that the authority has issued cannot be used: {0}")]
    Unusable(String),
}

impl OrderError {
    /// Returns whether the attempt has used up one of the few failed validations or certificates that the rate limits allow.
    pub fn is_rationed(&self) -> bool {
        matches!(self, Self::Validation(_) | Self::Unusable(_))
    }
}

impl From<Error> for OrderError {
    fn from(error: Error) -> Self {
        let is_final = match &error {
            Error::Api(problem) => {
                let kind = problem.r#type.as_deref().and_then(|kind| kind.rsplit(':').next());
                let is_temporary = matches!(kind, None | Some("badNonce" | "rateLimited" | "serverInternal"));
                !is_temporary && problem.status.is_none_or(|status| status < 500)
            }
            other => matches!(other, Error::Unsupported(_)),
        };
        if is_final { Self::Refused(error.to_string()) } else { Self::Unavailable(error.to_string()) }
    }
}

/// An order that the authority has accepted, with the private key of its certificate.
pub(super) struct PlacedOrder {
    order: Order,
    transport: Transport,
    key_pem: String,
    signing_request: Vec<u8>,
    /// The URLs of the challenges that the authority has agreed to validate.
    begun: BTreeSet<String>,
    placed_at: Instant,
}

impl PlacedOrder {
    /// Orders a certificate for `names` from the authority at the URL `directory`. The first order of a cluster creates its account
    /// there, and so accepts the authority's terms.
    pub async fn place(
        transport: Transport,
        directory: &str,
        key: &AccountKey,
        names: &[String],
    ) -> Result<Self, OrderError> {
        let identifiers: Vec<_> = names.iter().cloned().map(Identifier::Dns).collect();
        let (key_pem, signing_request) = generate_key(names).map_err(|error| Error::Other(error.into()))?;
        let placing = async {
            let builder = Account::builder_with_http(Box::new(transport.clone()));
            let (account, _) = builder.create_from_key(key.for_signing()?, directory.to_owned()).await?;
            account.new_order(&NewOrder::new(&identifiers)).await
        };
        let order = timeout(ATTEMPT_MAX, placing).await.unwrap_or(Err(Error::Timeout(None)))?;
        Ok(Self { order, transport, key_pem, signing_request, begun: BTreeSet::new(), placed_at: Instant::now() })
    }

    pub fn is_stale(&self) -> bool {
        self.placed_at.elapsed() > AGE_MAX
    }

    /// Continues the order to its end. Returns the private key followed by its chain of certificates, in PEM format.
    pub async fn complete(&mut self) -> Result<String, OrderError> {
        let deadline = Instant::now() + ATTEMPT_MAX;
        let mut pause = PAUSE_MIN;
        let mut errors = 0;
        while Instant::now() < deadline {
            match self.step().await {
                Ok(Some(outcome)) => return outcome,
                Ok(None) => errors = 0,
                Err(error) => {
                    errors += 1;
                    if errors == ERRORS_MAX || self.transport.retry_after().is_some_and(|wait| wait > PAUSE_MAX) {
                        return Err(error.into());
                    }
                }
            }
            sleep(pause.max(self.transport.retry_after().unwrap_or_default()).min(ATTEMPT_MAX)).await;
            pause = pause.mul_f64(1.5).min(PAUSE_MAX);
        }
        Err(Error::Timeout(None).into())
    }

    /// Does what the order's status asks for. Returns the outcome if the order has ended.
    async fn step(&mut self) -> Result<Option<Result<String, OrderError>>, Error> {
        match self.order.refresh().await?.status {
            OrderStatus::Pending => self.begin_validations().await?,
            OrderStatus::Ready => self.order.finalize_csr(&self.signing_request).await?,
            OrderStatus::Processing => {}
            OrderStatus::Valid => return Ok(self.order.certificate().await?.map(|chain| self.join_with_key(&chain))),
            OrderStatus::Invalid => return Ok(Some(Err(self.find_failure().await?))),
        }
        Ok(None)
    }

    async fn begin_validations(&mut self) -> Result<(), Error> {
        let mut authorizations = self.order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let is_begun = authorization.challenges.iter().any(|challenge| self.begun.contains(&challenge.url));
            if is_begun || authorization.refresh().await?.status != AuthorizationStatus::Pending {
                continue;
            }
            let challenge = authorization.challenge(ChallengeType::Http01);
            let mut challenge = challenge.ok_or(Error::Unsupported("the HTTP-01 challenge"))?;
            if challenge.status == ChallengeStatus::Pending {
                challenge.set_ready().await?;
            }
            self.begun.insert(challenge.url.clone());
        }
        Ok(())
    }

    fn join_with_key(&self, chain: &str) -> Result<String, OrderError> {
        let pem = format!("{}{chain}", self.key_pem);
        match TlsConfig::default().server_config(&Pem::combined(&pem)) {
            Err(TlsError::NoPair { .. }) => Err(OrderError::Taken),
            _ => Ok(pem),
        }
    }

    /// Finds out why the order is invalid.
    async fn find_failure(&mut self) -> Result<OrderError, Error> {
        let mut authorizations = self.order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let state = authorization.refresh().await?;
            let problem = state.challenges.iter().find_map(|challenge| challenge.error.as_ref());
            if problem.is_some() || state.status == AuthorizationStatus::Invalid {
                let why = problem.map_or_else(|| "it gives no reason".to_owned(), ToString::to_string);
                return Ok(OrderError::Validation(format!("{}: {why}", state.identifier())));
            }
        }
        let problem = self.order.state().error.as_ref();
        Ok(OrderError::Refused(problem.map_or_else(|| "the order is invalid".to_owned(), ToString::to_string)))
    }
}

/// Returns a new private key as PEM, and its signing request as DER. The library could do this, but loses the key if a request fails.
fn generate_key(names: &[String]) -> Result<(String, Vec<u8>), rcgen::Error> {
    let key = KeyPair::generate()?;
    let mut params = CertificateParams::new(names)?;
    params.distinguished_name = DistinguishedName::new();
    Ok((key.serialize_pem(), params.serialize_request(&key)?.der().to_vec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_real_refusal_ends_an_order_and_none_counts_as_a_failed_validation() {
        for (kind, status, is_refusal) in [
            ("serverInternal", 500, false),
            ("rateLimited", 429, false),
            ("badNonce", 400, false),
            ("malformed", 503, false),
            ("caa", 403, true),
        ] {
            let problem = serde_json::json!({ "type": format!("urn:ietf:params:acme:error:{kind}"), "status": status });
            let error = OrderError::from(Error::Api(serde_json::from_value(problem).expect("a problem")));
            assert_eq!((matches!(error, OrderError::Refused(_)), error.is_rationed()), (is_refusal, false), "{kind}");
        }
    }
}
