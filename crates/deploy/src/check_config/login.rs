//! Checks the company login.

use chat::{Grant, Password};
use plainsong_command::Failure;
use plainsong_server::company_login::{Provider, ProviderError};
use plainsong_server::config::{Config, ConfigError, Signup};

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
    let name = &login.name;
    let verdict = match result {
        Err(ProviderError::Refused(code)) if code == "invalid_client" => Finding(
            Level::Problem,
            format!("{name} refuses `login.client_id` or its secret (invalid_client), which may have expired"),
        ),
        Ok(()) | Err(ProviderError::Refused(_)) => {
            Finding(Level::Good, format!("the provider {name} answers at {}", login.issuer))
        }
        Err(error) => Finding(Level::Problem, format!("nobody can sign in with {name} at {}: {error}", login.issuer)),
    };
    Ok(vec![verdict, Finding(Level::Good, format!("register these redirect URIs at {name}: {}", uris.join(" ")))])
}
