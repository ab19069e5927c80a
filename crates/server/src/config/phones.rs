//! The settings `oncall.ntfy` and `oncall.pushover`.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use chat::pager::ContactMethod;
use serde::{Deserialize, Serialize};

use super::check::Violation;
use super::oncall::parse_url;
use super::{Secret, utf8};
use crate::text::without_mark;

const PUSHOVER_URL: &str = "https://api.pushover.net";
/// The limit keeps the URL within one line of the protocol.
const URL_BYTES_MAX: usize = 200;
const TOKEN_FILE_BYTES_MAX: u64 = 4 << 10;

/// The settings of ntfy or Pushover, as the file has them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct ServiceConfig {
    /// The address of the server. For Pushover, an empty text means the public one.
    pub url: String,
    /// The address at which phones reach ntfy, or an empty text if that is `url` too.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub public_url: String,
    /// The file with the operator's token, or an empty path for none.
    pub token_file: PathBuf,
}

/// A service through which phones are paged.
#[derive(Clone, Debug)]
pub struct PhoneService {
    /// Which service it is.
    pub method: ContactMethod,
    /// The URL to which the paths of the API are appended.
    pub url: String,
    /// The same for phones.
    pub public_url: String,
    /// The file with the operator's token.
    pub token_file: Option<PathBuf>,
}

impl PhoneService {
    pub(super) fn new(method: ContactMethod, ServiceConfig { url, public_url, token_file }: &ServiceConfig) -> Self {
        let url = match url.trim() {
            "" if method == ContactMethod::Pushover => PUSHOVER_URL,
            // Pushover's own documentation gives the whole URL.
            url if method == ContactMethod::Pushover => url.trim_end_matches("/1/messages.json"),
            url => url,
        };
        let token_file = (!token_file.as_os_str().is_empty()).then(|| token_file.clone());
        let public_url = Some(public_url.trim()).filter(|given| !given.is_empty()).unwrap_or(url);
        let [url, public_url] = [url, public_url].map(|url| url.trim_end_matches('/').to_owned());
        Self { method, url, public_url, token_file }
    }

    /// Reads the token, if a file is set. The error names the setting, and not its value, which may be a pasted token.
    pub fn read_token(&self) -> Result<Option<Secret>, String> {
        let token = self.token_file.as_deref().map(read_token).transpose();
        token.map_err(|error| format!("`oncall.{}.token_file` cannot be used: {error}", self.method))
    }

    pub(super) fn violations(&self) -> Vec<Violation> {
        let key = format!("oncall.{}", self.method);
        let mut found = Vec::new();
        let is_bad = |url: &str| parse_url(url).is_none() || url.contains(['?', '#', '|']) || url.len() > URL_BYTES_MAX;
        if let Some((name, _)) =
            [("url", &self.url), ("public_url", &self.public_url)].into_iter().find(|(_, url)| is_bad(url))
        {
            let advice =
                "write the address of the server, with https:// or http://, and without a user name or a query";
            found.push(Violation::new(
                &[&format!("{key}.{name}"), &key],
                format!("`{key}.{name}` is missing or invalid"),
                advice,
            ));
        }
        if self.method == ContactMethod::Pushover && self.token_file.is_none() {
            let advice = "name a file that contains the API token of your Pushover application";
            found.push(Violation::new(&[&key], format!("`{key}` has no `token_file`"), advice));
        }
        found
    }
}

/// Reads a file that contains one word.
pub(super) fn read_token(file: &Path) -> io::Result<Secret> {
    let mut bytes = Vec::new();
    File::open(file)?.take(TOKEN_FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    let text = String::from_utf8(utf8(bytes)).unwrap_or_default();
    let token = without_mark(&text).trim();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(io::Error::other("it must contain the token, and nothing else"));
    }
    Ok(token.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(method: ContactMethod, url: &str, token_file: impl Into<PathBuf>) -> PhoneService {
        PhoneService::new(
            method,
            &ServiceConfig { url: url.to_owned(), token_file: token_file.into(), ..ServiceConfig::default() },
        )
    }

    #[test]
    fn ntfy_needs_a_url_and_pushover_a_token_file() {
        use ContactMethod::{Ntfy, Pushover};
        assert_eq!(service(Pushover, "", "token").url, PUSHOVER_URL);
        for (method, url, file, violations) in [
            (Ntfy, "http://127.0.0.1:8080/", "", 0),
            (Ntfy, "", "token", 1),
            (Ntfy, "ntfy.example", "", 1),
            (Ntfy, "https://me:pw@ntfy.example", "", 1),
            (Ntfy, "https://ntfy.example/?auth=a", "", 1),
            (Pushover, "", "token", 0),
            (Pushover, "", "", 1),
        ] {
            assert_eq!(service(method, url, file).violations().len(), violations, "{method} {url}");
        }
    }

    #[test]
    fn phones_get_the_public_url_of_ntfy() {
        let oncall: crate::config::OnCallConfig =
            serde_yaml::from_str("ntfy: { url: 'http://ntfy', public_url: 'https://ntfy.example/' }").expect("valid");
        assert_eq!(oncall.services()[0].url, "http://ntfy");
        assert_eq!(oncall.setup().ntfy_url, "https://ntfy.example");
    }

    #[test]
    fn a_token_is_one_word_however_an_editor_has_saved_it() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        for (text, token) in [("tk_a", Some("tk_a")), ("\u{feff}tk_a\r\n", Some("tk_a")), ("\n", None), ("a\nb", None)]
        {
            std::fs::write(&file, text).expect("written");
            assert_eq!(read_token(file.path()).ok(), token.map(Secret::from), "{text:?}");
        }
    }
}
