//! The settings that come from environment variables, which is how containers are configured. They take precedence over the file.
//!
//! [`Config::load`] applies them, so a replica and the commands that run beside it agree. An empty variable counts as not set.

use std::env::{self, VarError};
use std::net::{IpAddr, Ipv4Addr};
use std::path;

use plainsong_web::origins::host_of;

use super::check::{SITE, is_web_url};
use super::{
    Config, ConfigError, SECRET_BYTES_MIN, Secret, SuppliedSecret, is_loopback, pasted_secrets, without_brackets,
    without_password,
};

/// The variable that the container image sets. It makes a replica run as the owner of its data.
pub const IMAGE_VARIABLE: &str = "PLAINSONG_AS_OWNER";
/// The variable with the URL at which browsers reach a single replica in a container.
pub const URL_VARIABLE: &str = "PLAINSONG_URL";
pub(super) const SECRET_VARIABLE: &str = "PLAINSONG_SECRET";
const SECRET_FILE_VARIABLE: &str = "PLAINSONG_SECRET_FILE";

/// The values of the variables.
#[derive(Debug, Default)]
pub(super) struct Environment {
    url: Option<String>,
    secret: Option<Secret>,
    secret_file: Option<String>,
}

impl Environment {
    /// Reads the variables of this process.
    pub(super) fn read() -> Result<Self, ConfigError> {
        // Elsewhere, a user's scripts may have a variable of this name, which must not open a port.
        let url = if variable(IMAGE_VARIABLE)?.is_some() { variable(URL_VARIABLE)? } else { None };
        let secret = variable(SECRET_VARIABLE)?.as_deref().map(Secret::from);
        Ok(Self { url, secret, secret_file: variable(SECRET_FILE_VARIABLE)? })
    }

    /// Changes a config that is parsed, but not checked yet.
    pub(super) fn apply(&self, config: &mut Config) -> Result<(), ConfigError> {
        self.apply_secret(config).map_err(ConfigError::Environment)?;
        self.url.as_deref().map_or(Ok(()), |url| apply_url(url, config)).map_err(ConfigError::Environment)
    }

    /// Returns whether other machines can reach the replica, while the config with this `text` does not say who may see names.
    pub(super) fn hides_names(&self, text: &str) -> bool {
        let sets_names = || {
            serde_yaml::from_str::<serde_yaml::Value>(text).is_ok_and(|config| !config["accounts"]["names"].is_null())
        };
        self.url.as_deref().is_some_and(is_elsewhere) && !sets_names()
    }

    fn apply_secret(&self, config: &mut Config) -> Result<(), String> {
        match (&self.secret, &self.secret_file) {
            (None, None) => {}
            (Some(_), Some(_)) => {
                return Err(format!("{SECRET_VARIABLE} and {SECRET_FILE_VARIABLE} are both set: keep one of them"));
            }
            (Some(secret), None) => {
                let bytes = secret.trim().len();
                if bytes < SECRET_BYTES_MIN {
                    return Err(format!(
                        "{SECRET_VARIABLE} has only {bytes} bytes, and could be guessed: use at least {SECRET_BYTES_MIN}; \
                         `openssl rand -hex 32` generates one"
                    ));
                }
                config.supplied_secret = SuppliedSecret::Variable(secret.clone());
            }
            (None, Some(file)) => {
                // Later messages quote the path.
                if pasted_secrets::may_be_secret("".as_ref(), file.as_ref()) {
                    return Err(format!(
                        "{SECRET_FILE_VARIABLE} names no file: give it a path, or put the secret itself into {SECRET_VARIABLE}"
                    ));
                }
                config.secret = Secret::default();
                config.secret_file =
                    path::absolute(file).map_err(|error| format!("{SECRET_FILE_VARIABLE}: {error}"))?;
            }
        }
        Ok(())
    }
}

/// Opens the web port of the only replica to other machines, for the origin `url`. The other ports stay as they are.
fn apply_url(url: &str, config: &mut Config) -> Result<(), String> {
    if !is_web_url(url) {
        return Err(format!("{URL_VARIABLE} is {:?}: {SITE}", without_password(url)));
    }
    let [replica] = &mut config.replicas[..] else {
        return Err(format!(
            "{URL_VARIABLE} is for a single replica, and the config has {}: remove the variable, and give each replica `web_url` and \
             `bind: 0.0.0.0`",
            config.replicas.len()
        ));
    };
    if replica.web_port.is_none() {
        return Err(format!("{URL_VARIABLE} is set, but the replica has no `web_port`: add one to the config"));
    }
    replica.web_url = Some(url.to_owned());
    replica.web_bind = Some(replica.bind.filter(IpAddr::is_unspecified).unwrap_or(Ipv4Addr::UNSPECIFIED.into()));
    Ok(())
}

/// Returns whether a URL is meant for other machines than this one.
pub(super) fn is_elsewhere(url: &str) -> bool {
    host_of(url).is_some_and(|host| host != "localhost" && !without_brackets(&host).parse().is_ok_and(is_loopback))
}

/// Returns whether this process runs in the container image.
#[must_use]
pub fn is_in_image() -> bool {
    env::var_os(IMAGE_VARIABLE).is_some_and(|value| !value.is_empty())
}

fn variable(name: &str) -> Result<Option<String>, ConfigError> {
    match env::var(name) {
        Ok(value) => Ok(Some(value).filter(|value| !value.is_empty())),
        Err(VarError::NotPresent) => Ok(None),
        Err(VarError::NotUnicode(_)) => Err(ConfigError::Environment(format!("{name} is not UTF-8: correct it"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SINGLE: &str = "replicas: [{id: 1, host: 127.0.0.1, port: 1, internal_port: 2, web_port: 3}]";
    const SECRET: &str = "9f86d081884c7d659a2feaa0c55ad015";

    fn applied(text: &str, environment: &Environment) -> Result<Config, String> {
        let mut config: Config = serde_yaml::from_str(text).expect("it is YAML");
        environment.apply(&mut config).map_err(|error| error.to_string())?;
        Ok(config)
    }

    fn with_url(url: &str) -> Environment {
        Environment { url: Some(url.to_owned()), ..Environment::default() }
    }

    #[test]
    fn the_url_opens_only_the_web_port() {
        let config = applied(SINGLE, &with_url("http://localhost:9000/")).expect("it is valid");
        let replica = &config.replicas[0];
        let listening = [1, 2, 3].map(|port| replica.listening(port).expect("an address").to_string());
        assert_eq!(listening, ["127.0.0.1:1", "127.0.0.1:2", "0.0.0.0:3"]);
        assert_eq!(config.web_url(replica).as_deref(), Some("http://localhost:9000"));
    }

    #[test]
    fn a_url_that_is_not_local_closes_signup() {
        let is_closed = |url| applied(SINGLE, &with_url(url)).expect(url).is_signup_closed();
        for url in ["http://localhost:8001", "http://LOCALHOST", "http://127.0.0.1:8001", "http://[::1]:8001"] {
            assert!(!is_closed(url), "{url}");
        }
        for url in
            ["https://chat.example", "http://192.168.1.5:8001", "http://0.0.0.0:8001", "http://localhost.example"]
        {
            assert!(is_closed(url), "{url}");
        }
        let closed = applied(&format!("{SINGLE}\naccounts: {{signup: closed}}"), &with_url("http://localhost"));
        assert!(closed.expect("it is valid").is_signup_closed(), "the variable never opens it");
    }

    #[test]
    fn a_url_that_cannot_be_used_is_refused_with_its_cause() {
        let two =
            "replicas: [{id: 1, host: a, port: 1, internal_port: 2}, {id: 2, host: b, port: 1, internal_port: 2}]";
        for (text, url, cause) in [
            (SINGLE, "localhost:8001", "write scheme, host and port"),
            (SINGLE, "https://chat.example/team", "and no path"),
            (SINGLE, "https://ann:hush@chat.example", "write scheme"),
            (two, "https://chat.example", "the config has 2"),
            (&SINGLE.replace(", web_port: 3", ""), "https://chat.example", "no `web_port`"),
        ] {
            let error = applied(text, &with_url(url)).expect_err(url);
            assert!(error.starts_with("PLAINSONG_URL ") && error.contains(cause) && !error.contains("hush"), "{error}");
        }
    }

    #[test]
    fn a_secret_from_the_environment_replaces_that_of_the_file() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("secret");
        std::fs::write(&file, SECRET).expect("written");
        let by_value = Environment { secret: Some(SECRET.into()), ..Environment::default() };
        let by_file = Environment { secret_file: file.to_str().map(str::to_owned), ..Environment::default() };
        for environment in [by_value, by_file] {
            for setting in ["", "secret: another-one-that-is-long", "secret_file: missing"] {
                let config = applied(&format!("{SINGLE}\n{setting}"), &environment).expect("it is valid");
                assert_eq!(&*config.read_secret().expect("it is there"), SECRET, "{setting}");
                assert!(!format!("{config:?}").contains(SECRET));
            }
        }
    }

    #[test]
    fn a_misplaced_secret_is_refused_and_not_quoted() {
        for (secret, file, cause) in [
            (Some("9f86d081"), None, "only 8 bytes"),
            (Some(SECRET), Some("/run/secret"), "both set"),
            (None, Some(SECRET), "names no file"),
        ] {
            let environment =
                Environment { url: None, secret: secret.map(Secret::from), secret_file: file.map(str::to_owned) };
            let error = applied(SINGLE, &environment).expect_err(cause);
            assert!(error.contains(cause) && !error.contains("9f86d081"), "{error}");
        }
    }

    #[test]
    fn a_public_url_hides_names_unless_the_config_shows_them() {
        let hides =
            |url: &str, text| Environment { url: Some(url.to_owned()), ..Environment::default() }.hides_names(text);
        assert!(hides("https://chat.example", "accounts: { signup: closed }"));
        assert!(
            !hides("https://chat.example", "accounts: { names: everyone }")
                && !hides("http://localhost:8001", "cluster: a")
        );
    }
}
