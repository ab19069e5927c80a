//! Permanent refusals of requests. Each has a code for scripts and a sentence for people.

use std::borrow::Cow;

use super::ErrCode;
use crate::types::BadName;
use crate::types::name::trim_forbidden_suffix;

/// Why a request was refused; nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {text}")]
pub struct Refusal {
    /// The error code, for scripts to test.
    pub code: ErrCode,
    /// The explanation for people. It may quote the client's input; the reply escapes it.
    pub text: Cow<'static, str>,
}

impl Refusal {
    /// The error text of [`Refusal::suspended`].
    pub const SUSPENDED: &'static str = "this account is suspended; ask the operator of this server";

    /// Creates a refusal with a custom error text.
    pub fn new(code: ErrCode, text: impl Into<Cow<'static, str>>) -> Self {
        Self { code, text: text.into() }
    }

    /// Creates a refusal with the standard error text for its code. The results of log entries hold only such refusals, so that they are
    /// byte for byte the same on every replica.
    pub const fn of(code: ErrCode) -> Self {
        Self { code, text: Cow::Borrowed(sentence(code)) }
    }

    /// Creates a refusal of a request about the account or room `name`. Where possible, the sentence suggests the name that was probably
    /// meant. It is only a hint: the server never looks up a room in place of an account.
    pub fn about(code: ErrCode, name: &str) -> Self {
        let bare = trim_forbidden_suffix(name);
        let text = match (code, bare) {
            (ErrCode::NoSuchUser, _) if !name.starts_with('#') => {
                format!("{}; a room is written as #{}", sentence(code), bare.unwrap_or(name))
            }
            (ErrCode::Forbidden, _) if !name.starts_with('#') => {
                "this account does not accept messages from you".to_owned()
            }
            (ErrCode::NoSuchRoom, Some(bare)) => format!("{}; perhaps it is {bare}", sentence(code)),
            // The rules refuse only new names with this code.
            (ErrCode::BadName, Some(bare)) => format!("{}; perhaps it is {bare}", BadName::New),
            (ErrCode::BadName, None) => BadName::New.to_string(),
            _ => return Self::of(code),
        };
        Self::new(code, text)
    }

    /// Creates the refusal of a message to the account or room `to`.
    pub fn of_send(code: ErrCode, to: &str) -> Self {
        match code {
            ErrCode::Forbidden if to.starts_with('#') => {
                Self::new(code, "this room is archived; its owner or an admin can reopen it")
            }
            _ => Self::about(code, to),
        }
    }

    /// Returns the refusal of a `create` without a password when the setting `accounts.require_password` is on.
    pub const fn password_required() -> Self {
        Self { code: ErrCode::Forbidden, text: Cow::Borrowed("every account needs a password here: 1|name|password") }
    }

    /// Returns the refusal of a login to an account without a password when the setting `accounts.require_password` is on.
    pub const fn has_no_password() -> Self {
        let text = "every account needs a password here, and this one has none; its operator sets one: plainsong account \
                    password NAME";
        Self { code: ErrCode::Forbidden, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of a login to a suspended account with the right password or ticket. The account's open connections are closed
    /// with the same error text.
    pub const fn suspended() -> Self {
        Self { code: ErrCode::Forbidden, text: Cow::Borrowed(Self::SUSPENDED) }
    }

    /// Returns the refusal of any failed login when the setting `accounts.names` is `members`, which hides from strangers whether an
    /// account exists. Its error text must therefore fit every reason for the failure.
    pub const fn login_failed() -> Self {
        let text = "no account has this name and this password; the operator can set another password: plainsong account \
                    password NAME";
        Self { code: ErrCode::WrongPassword, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of a `create`. `Forbidden` means that `limits.accounts` is reached, or that `accounts.signup` is closed.
    pub fn create_failed(code: ErrCode) -> Self {
        match code {
            ErrCode::Forbidden => {
                Self::new(code, "new accounts are not allowed here for now; ask the operator of this server for one")
            }
            _ => Self::of(code),
        }
    }

    /// Returns the refusal of a stranger's `create`.
    pub const fn stranger_signup() -> Self {
        let text = "sign-up is closed to connections from outside (`accounts.signup`); ask an admin for an invitation, or \
                    the operator for an account";
        Self { code: ErrCode::Forbidden, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of a stranger's login without a password. It is the same for every name.
    pub const fn stranger_without_password() -> Self {
        let text = "a login from outside needs a password while `accounts.signup` is not set; the operator can set one: \
                    plainsong account password NAME";
        Self { code: ErrCode::WrongPassword, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of a stranger's `list` or `who` before a login.
    pub const fn stranger_listing() -> Self {
        let text = "log in first: names are hidden from outside while `accounts.signup` is not set";
        Self { code: ErrCode::NotLoggedIn, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of a `passwd` or a `delete` on a connection that logged in with a ticket.
    pub const fn by_ticket() -> Self {
        let text = "a connection that logged in with a ticket may not do that; log in with the password first";
        Self { code: ErrCode::Forbidden, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of `ticket|end` on a connection that has no ticket.
    pub const fn no_ticket() -> Self {
        let text = "this connection has no ticket: it did not log in with one, and did not create one";
        Self { code: ErrCode::Forbidden, text: Cow::Borrowed(text) }
    }

    /// Returns the refusal of a request that needs the connection's ticket, which is no longer valid.
    pub const fn ticket_revoked() -> Self {
        Self {
            code: ErrCode::Forbidden,
            text: Cow::Borrowed("the ticket of this connection was revoked; log in again"),
        }
    }

    /// Creates a `BAD_REQUEST` refusal with a custom sentence.
    pub(crate) fn bad_request(text: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrCode::BadRequest, text)
    }
}

const fn sentence(code: ErrCode) -> &'static str {
    match code {
        ErrCode::BadRequest => "not a request; 'help' lists all requests",
        ErrCode::TooLong => "the line is too long and was skipped; send a shorter one",
        ErrCode::NotUtf8 => "the line is not UTF-8 and was skipped; send it as UTF-8",
        ErrCode::BadName => "this is not a valid name",
        ErrCode::BadText => "a text has at least 1 byte, and no control characters except tab",
        ErrCode::BadRegex => "the regex does not compile",
        ErrCode::NameTaken => "this name is already taken; choose another name, or log in",
        ErrCode::NoSuchUser => "no account has this name; 'list' shows all names",
        ErrCode::WrongPassword => "this is not the password of the account",
        ErrCode::NotLoggedIn => "log in first: login|name|password, or create an account: create|name|password",
        ErrCode::NoSuchMessage => "no such message in your mailbox or your rooms; 'history' shows the newest",
        ErrCode::MailboxFull => {
            "the recipient's mailbox is full, and nothing was stored; try again when they have read their messages"
        }
        ErrCode::KeyReused => "this key was already used for a different request; use a new key",
        ErrCode::Forbidden => {
            "only a room's owner may do that, the room is closed, or the limit of accounts is reached"
        }
        ErrCode::NoSuchRoom => "no room has this name; 'rooms' lists all rooms, and 'join' creates one",
        ErrCode::NotAMember => "not a member of this room; 'join' enters it",
        ErrCode::TooMany => {
            "the limit of members of this room, of rooms of this account or of rooms in the cluster is reached"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For example, `plainsong send ops` probably means the room `#ops`.
    #[test]
    fn a_refusal_for_an_unknown_name_suggests_the_likely_one() {
        for (code, name, cause, meant) in [
            (ErrCode::NoSuchUser, "ops", "no account", " #ops"),
            (ErrCode::NoSuchUser, "ops!", "no account", " #ops"),
            (ErrCode::NoSuchRoom, "#ops!", "no room", " #ops"),
            (ErrCode::BadName, "#ops?", "cannot contain", " #ops"),
            (ErrCode::BadName, "#~ops", "begin with", "'~"),
        ] {
            let Refusal { text, .. } = Refusal::about(code, name);
            assert!(text.contains(cause) && text.contains(meant), "{name}: {text}");
        }
        for (code, name) in
            [(ErrCode::NoSuchRoom, "#ops"), (ErrCode::NoSuchUser, "#ops"), (ErrCode::MailboxFull, "ops!")]
        {
            assert_eq!(Refusal::about(code, name), Refusal::of(code));
        }
    }
}
