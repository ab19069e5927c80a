//! The account or the integration key that sends a `POST`.

use base64ct::{Base64, Encoding};
use chat::{ErrCode, IntegrationKey, KeyLogin, KeyPurpose, Name, Refusal};

/// What an HTTP request has presented to prove who sends it.
#[derive(Clone, PartialEq, Eq)]
pub enum Sender {
    /// An account's password or ticket.
    Account(PostCredentials),
    /// An integration key, with what the route asks of it.
    Key(KeyLogin),
}

/// The purpose and the chat that a key must have to be accepted at a route, or `None` if the route accepts no key.
pub type KeyScope<'a> = Option<(KeyPurpose, &'a Name)>;

impl Sender {
    /// Reads the text that a request has given as its key. No refusal quotes it.
    pub fn from_key(given: &str, scope: KeyScope<'_>) -> Result<Self, Refusal> {
        let key = IntegrationKey::parse(given).ok_or_else(IntegrationKey::unknown)?;
        let (purpose, chat) =
            scope.ok_or_else(|| Refusal::new(ErrCode::NotLoggedIn, "an integration key does not work at this URL"))?;
        Ok(Self::Key(KeyLogin { purpose, chat: Some(chat.clone()), key }))
    }

    /// Returns whether the sender has named an account, and nothing that proves it.
    pub fn lacks_password(&self) -> bool {
        matches!(self, Self::Account(credentials) if credentials.password.is_empty())
    }

    /// Returns the request line that proves the sender to a session.
    pub fn login(&self) -> String {
        match self {
            Self::Account(credentials) => credentials.login(),
            Self::Key(login) => login.line(),
        }
    }
}

/// The account name and password of a `POST`'s sender, usually from HTTP Basic authentication.
#[derive(Clone, PartialEq, Eq)]
pub struct PostCredentials {
    /// The name of the sending account.
    pub name: Name,
    /// The password or ticket, or an empty string for none.
    password: String,
}

impl PostCredentials {
    /// Reads an `Authorization` header.
    pub fn parse(header: Option<&str>) -> Result<Self, Refusal> {
        let none = || Refusal::new(ErrCode::NotLoggedIn, "name the account: curl -u name:password");
        let (scheme, encoded) = header.and_then(|header| header.split_once(' ')).ok_or_else(none)?;
        if !scheme.eq_ignore_ascii_case("basic") {
            return Err(none());
        }
        let decoded = Base64::decode_vec(encoded.trim()).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let (name, password) = decoded.as_deref().and_then(|pair| pair.split_once(':')).ok_or_else(none)?;
        Self::new(Name::fold(name)?, password)
    }

    /// Creates credentials from an account's name and its password or ticket.
    pub fn new(name: Name, password: &str) -> Result<Self, Refusal> {
        // A file saved on Windows ends so.
        let password = password.trim_end_matches(['\r', '\n']);
        // No line can contain such a password, so no account has it.
        if password.contains(['\n', '\r', '\0']) {
            return Err(Refusal::of(ErrCode::WrongPassword));
        }
        Ok(Self { name, password: password.to_owned() })
    }

    /// Returns the `login` request line for these credentials.
    pub fn login(&self) -> String {
        format!("login|{}|{}", self.name, self.password)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(pair: &str) -> Result<String, ErrCode> {
        let header = format!("Basic {}", Base64::encode_string(pair.as_bytes()));
        PostCredentials::parse(Some(&header)).map(|sender| sender.login()).map_err(|refusal| refusal.code)
    }

    #[test]
    fn an_authorization_header_yields_exactly_one_login_or_is_refused() {
        assert_eq!(login("Cron:a|b:c"), Ok("login|cron|a|b:c".to_owned()));
        assert_eq!(login("cron:"), Ok("login|cron|".to_owned()));
        assert_eq!(login("cron"), Err(ErrCode::NotLoggedIn));
        for pair in ["cron|x:y", "cron\n4:y", ":y", "#ops:y", "a b:c"] {
            assert_eq!(login(pair), Err(ErrCode::BadName), "{pair:?}");
        }
        assert_eq!(login("cron:x\r\n"), Ok("login|cron|x".to_owned()));
        for pair in ["cron:x\n4", "cron:x\r4", "cron:x\r\x004"] {
            assert_eq!(login(pair), Err(ErrCode::WrongPassword), "{pair:?}");
        }
        for header in [None, Some(""), Some("Bearer x"), Some("Basic ???"), Some("Basic /w==")] {
            assert!(
                PostCredentials::parse(header).is_err_and(|refusal| refusal.code == ErrCode::NotLoggedIn),
                "{header:?}"
            );
        }
    }
}
