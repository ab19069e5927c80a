//! Checks the company login.

use chat::{Grant, Password};
use plainsong_command::Failure;
use plainsong_server::company_login::{INVALID_CLIENT, INVALID_GRANT, Provider, ProviderError};
use plainsong_server::config::{Config, ConfigError, LoginConfig, Signup};

use super::findings::{Finding, Level};

/// Returns what is wrong with the settings alone.
pub(super) fn warnings(config: &Config) -> Vec<String> {
    let Some(login) = &config.login else { return Vec::new() };
    let open = format!("anyone can still sign up without {}: set `accounts.signup` to `closed`", login.name);
    login.read_secret().err().into_iter().chain((config.accounts.signup == Signup::Open).then_some(open)).collect()
}

/// Reads the provider's discovery document, and tries the client's secret with a code that cannot be valid.
pub(super) async fn check(config: &Config) -> Result<Vec<Finding>, Failure> {
    let Some(login) = &config.login else { return Ok(Vec::new()) };
    let provider = Provider::new(login.clone(), config.own_authorities().map_err(ConfigError::from)?);
    let uris = config.redirect_uris();
    let filler = Password::new(&"0".repeat(64)).expect("it is not empty");
    let grant = Grant { redirect_uri: uris[0].clone(), verifier: filler.clone(), code: filler };
    let result = if login.read_secret().is_ok() {
        provider.identify(&grant).await.map(drop)
    } else {
        provider.page().await.map(drop)
    };
    let advice = format!("register these redirect URIs at {}: {}", login.name, uris.join(" "));
    Ok(vec![verdict(login, result), Finding(Level::Good, advice)])
}

fn verdict(LoginConfig { name, issuer, .. }: &LoginConfig, result: Result<(), ProviderError>) -> Finding {
    match result {
        Err(ProviderError::Refused(code)) if code == INVALID_CLIENT => Finding(
            Level::Problem,
            format!("{name} refuses `login.client_id` or its secret ({code}), which may have expired"),
        ),
        Err(ProviderError::Refused(code)) if code != INVALID_GRANT => Finding(
            Level::Warning,
            format!(
                "the answer of {name} ({code}) does not show that the client's secret is right: sign in once to try it"
            ),
        ),
        Ok(()) | Err(ProviderError::Refused(_)) => {
            Finding(Level::Good, format!("the provider {name} answers at {issuer}"))
        }
        Err(error) => Finding(Level::Problem, format!("nobody can sign in with {name} at {issuer}: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_refusal_of_the_code_confirms_the_secret() {
        for (code, expected) in [
            ("invalid_grant", Level::Good),
            ("invalid_client", Level::Problem),
            ("unauthorized_client", Level::Warning),
            ("404", Level::Warning),
        ] {
            let Finding(level, text) = verdict(&LoginConfig::default(), Err(ProviderError::Refused(code.to_owned())));
            assert_eq!((level, text.contains(code)), (expected, expected != Level::Good), "{text}");
        }
    }
}
