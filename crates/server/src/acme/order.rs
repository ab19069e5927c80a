//! Orders one certificate: finds or creates the account, has the authority validate each name, and fetches the result.

use std::time::Duration;

use instant_acme::{
    Account, AuthorizationStatus, ChallengeType, Error, Identifier, NewOrder, Order, OrderStatus, RetryPolicy,
};
use tokio::time::timeout;

use super::AccountKey;
use super::transport::Transport;

/// How the authority is polled while it validates names, and again while it issues the certificate.
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(120));
/// The time limit for each of the two halves of an order.
const HALF_MAX: Duration = Duration::from_secs(300);

/// An order that the authority has accepted, and whose names it has not been asked to validate yet.
pub(super) struct PlacedOrder(Order);

impl PlacedOrder {
    /// Orders a TLS certificate for the DNS `names` from the ACME certificate authority at the URL `directory`. The
    /// first order of a cluster creates its account there, and so accepts the authority's terms.
    pub async fn place(
        transport: Transport,
        directory: &str,
        key: &AccountKey,
        names: &[String],
    ) -> Result<Self, String> {
        let identifiers: Vec<_> = names.iter().cloned().map(Identifier::Dns).collect();
        with_time_limit(async {
            let builder = Account::builder_with_http(Box::new(transport));
            let (account, _) = builder.create_from_key(key.for_signing()?, directory.to_owned()).await?;
            Ok(Self(account.new_order(&NewOrder::new(&identifiers)).await?))
        })
        .await
    }

    /// Completes this ACME certificate order: has the certificate authority validate the DNS names, and returns a new
    /// private key followed by its chain of certificates, in PEM format.
    pub async fn complete(mut self) -> Result<String, String> {
        with_time_limit(async {
            self.validate().await?;
            let key = self.0.finalize().await?;
            Ok(key + &self.0.poll_certificate(&POLLING).await?)
        })
        .await
    }

    async fn validate(&mut self) -> Result<(), Error> {
        let mut authorizations = self.0.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            if authorization.status != AuthorizationStatus::Pending {
                continue;
            }
            let challenge = authorization.challenge(ChallengeType::Http01);
            match challenge.ok_or(Error::Unsupported("the HTTP-01 challenge"))?.set_ready().await {
                // Another replica may have begun the same validation, because they share the account. The order's status will tell.
                Err(Error::Api(problem)) => log::debug!("the authority has not begun a validation: {problem}"),
                begun => begun?,
            }
        }
        match self.0.poll_ready(&POLLING).await {
            Ok(OrderStatus::Ready) => Ok(()),
            Ok(_) => Err(self.failed_challenge().await.unwrap_or(Error::Other("the order is invalid".into()))),
            Err(error) => Err(self.failed_challenge().await.unwrap_or(error)),
        }
    }

    /// Returns why the authority could not validate a name, if it says so.
    async fn failed_challenge(&mut self) -> Option<Error> {
        let mut authorizations = self.0.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization.ok()?;
            let state = authorization.refresh().await.ok()?;
            if let Some(problem) = state.challenges.iter().find_map(|challenge| challenge.error.as_ref()) {
                return Some(Error::Other(
                    format!("the authority cannot validate {}: {problem}", state.identifier()).into(),
                ));
            }
        }
        None
    }
}

/// Limits the time of `work`, and turns its error into one line for the log. The line contains text from the authority.
async fn with_time_limit<T>(work: impl Future<Output = Result<T, Error>>) -> Result<T, String> {
    let result = timeout(HALF_MAX, work).await.unwrap_or(Err(Error::Timeout(None)));
    result.map_err(|error| error.to_string().replace(char::is_control, " "))
}
