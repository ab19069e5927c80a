//! Checks the company login.

use chat::{Grant, Password};
use plainsong_command::Failure;
use plainsong_server::company_login::{INVALID_CLIENT, INVALID_GRANT, Provider, ProviderError};
use plainsong_server::config::{Config, ConfigError, LoginConfig};

use super::findings::{Finding, Level};

const WRONG_SECRET: &str = "a-wrong-secret-from-plainsong-check-config";

/// Returns what is wrong with the settings alone.
pub(super) fn warnings(config: &Config) -> Vec<String> {
    let Some(login) = &config.login else { return Vec::new() };
    let place = if config.accounts.signup.is_none() { " on a private network" } else { "" };
    let open = format!("anyone can still sign up without {}{place}: set `accounts.signup` to `closed`", login.name);
    login.read_secret().err().into_iter().chain((!config.is_signup_closed()).then_some(open)).collect()
}

/// Reads the provider's discovery document, and tries the client's secret with a code that cannot be valid.
pub(super) async fn check(config: &Config) -> Result<Vec<Finding>, Failure> {
    let Some(login) = &config.login else { return Ok(Vec::new()) };
    let provider = Provider::new(login.clone(), config.own_authorities().map_err(ConfigError::from)?);
    let uris = config.redirect_uris();
    let filler = Password::new(&"0".repeat(64)).expect("it is not empty");
    let grant = Grant { redirect_uri: uris[0].clone(), verifier: filler.clone(), code: filler };
    let result = match login.read_secret() {
        Ok(secret) => probe(&provider, &secret, &grant).await,
        Err(_) => provider.page().await.map(|_| Probe::NoSecret),
    };
    let advice = format!("register these redirect URIs at {}: {}", login.name, uris.join(" "));
    Ok(vec![verdict(login, result), Finding(Level::Good, advice)])
}

/// What the provider's answers say about the client's secret.
enum Probe {
    /// There is no secret to try, which has a warning of its own.
    NoSecret,
    Refused,
    Confirmed,
    /// The provider has given this answer, which it may give for any secret.
    Unconfirmed(String),
}

/// Tries the secret, and then a wrong one, because Entra refuses a made-up code before it looks at the client.
async fn probe(provider: &Provider, secret: &str, grant: &Grant) -> Result<Probe, ProviderError> {
    let answer = provider.try_secret(secret, grant).await?.unwrap_or_else(|| "success".to_owned());
    if answer == INVALID_CLIENT {
        return Ok(Probe::Refused);
    }
    let to_wrong_secret = provider.try_secret(WRONG_SECRET, grant).await.ok().flatten();
    Ok(compare(answer, to_wrong_secret.as_deref()))
}

/// Compares the error codes for the configured secret and for a wrong one, if that has got one.
fn compare(answer: String, to_wrong_secret: Option<&str>) -> Probe {
    match to_wrong_secret {
        Some(other) if other != answer && (answer == INVALID_GRANT || other == INVALID_CLIENT) => Probe::Confirmed,
        _ => Probe::Unconfirmed(answer),
    }
}

fn verdict(LoginConfig { name, issuer, .. }: &LoginConfig, result: Result<Probe, ProviderError>) -> Finding {
    match result {
        Ok(Probe::Refused) => Finding(
            Level::Problem,
            format!(
                "{name} refuses `login.client_id` or its secret ({INVALID_CLIENT}), which may have expired; at Authentik, \
                this can also mean that a redirect URI is not registered"
            ),
        ),
        Ok(Probe::Unconfirmed(code)) => Finding(
            Level::Warning,
            format!("the answer of {name} ({code}) leaves the client's secret unconfirmed: sign in once to try it"),
        ),
        Ok(Probe::Confirmed | Probe::NoSecret) => {
            Finding(Level::Good, format!("the provider {name} answers at {issuer}"))
        }
        Err(error) => Finding(Level::Problem, format!("nobody can sign in with {name} at {issuer}: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_confirmed_only_if_a_wrong_one_gets_another_answer() {
        for (answer, to_wrong_secret, is_confirmed) in [
            ("invalid_grant", Some("invalid_client"), true),
            ("invalid_grant", Some("unauthorized_client"), true),
            ("invalid_request", Some("invalid_client"), true),
            ("invalid_grant", Some("invalid_grant"), false),
            ("invalid_grant", None, false),
            ("unauthorized_client", Some("unauthorized_client"), false),
            ("404", Some("403"), false),
        ] {
            let Finding(level, text) =
                verdict(&LoginConfig::default(), Ok(compare(answer.to_owned(), to_wrong_secret)));
            assert_eq!(level, if is_confirmed { Level::Good } else { Level::Warning }, "{answer} {to_wrong_secret:?}");
            assert_eq!(text.contains("unconfirmed") && text.contains(answer), !is_confirmed, "{text}");
        }
    }

    #[test]
    fn a_refused_client_may_lack_its_redirect_uri() {
        let Finding(level, text) = verdict(&LoginConfig::default(), Ok(Probe::Refused));
        assert!(level == Level::Problem && text.contains("redirect URI"), "{text}");
    }
}
