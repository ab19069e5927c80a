//! Passwords: as typed, until they are hashed; and as hashes, the only form that is stored or replicated.
//!
//! One password arrives as different characters: a keyboard sends `é`, a file name or another system `e` and an accent, an editor adds
//! a byte order mark or a space. So a new password is hashed in one form ([`Password::normalized`]), and a given one is compared in that
//! form first. Earlier releases hashed passwords as typed, so that form is compared, too ([`Password::forms`]).
//!
//! `Debug` prints neither form, so no log line can contain one.

use std::borrow::Cow;
use std::fmt::{self, Write as _};
use std::iter;
use std::sync::Arc;

use precis_profiles::OpaqueString;
use precis_profiles::precis_core::profile::Rules as _;

use super::TICKET_PREFIX;
use crate::fnv::Fnv1a;
use crate::grammar::Refusal;
use crate::grammar::control::has_control;
use crate::limits::PASSWORD_HASH_BYTES_MAX;

/// No password can begin like a ticket, and no ticket goes on like this.
const PASS_PREFIX: &str = "ticket-pass-";

/// A password as typed: at least one byte, up to the end of the line, `|` included.
///
/// Drop it as soon as it is hashed.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(Box<str>);

impl Password {
    /// Wraps a typed password. Returns `None` if `typed` is empty, which means no password.
    pub fn new(typed: &str) -> Option<Self> {
        let normalized = normalized(typed);
        // A ticket has no other form.
        let text = if normalized.starts_with(TICKET_PREFIX) { &normalized } else { typed };
        if text.is_empty() { None } else { Some(Self(text.into())) }
    }

    /// Wraps a password that a user has newly chosen, and refuses one that looks like a ticket. Returns `None` if `typed` is empty.
    pub fn chosen(typed: &str) -> Result<Option<Self>, Refusal> {
        let password = Self::new(typed);
        if password.as_ref().is_some_and(Self::is_ticket) {
            return Err(Refusal::bad_request(format!(
                "a password cannot begin with '{TICKET_PREFIX}'; choose another"
            )));
        }
        Ok(password)
    }

    /// Creates a ticket from random bits.
    pub fn ticket(bits: u128) -> Self {
        Self(format!("{TICKET_PREFIX}{bits:032x}").into())
    }

    /// Creates the pass of a company login from random bits.
    pub fn pass(bits: u128) -> Self {
        Self(format!("{PASS_PREFIX}{bits:032x}").into())
    }

    /// Returns whether this is the pass of a company login.
    pub fn is_pass(&self) -> bool {
        self.0.starts_with(PASS_PREFIX)
    }

    /// Returns whether this is a ticket or a pass, rather than a password.
    pub fn is_ticket(&self) -> bool {
        self.0.starts_with(TICKET_PREFIX)
    }

    /// Returns the secret as text. Show it to nobody but its owner.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the normalized form of the password, which is the one to hash.
    pub fn normalized(&self) -> Cow<'_, str> {
        normalized(&self.0)
    }

    /// Returns the forms of the password to check against a stored hash: the normalized one, and then the one as typed
    /// if that differs, which is rare.
    pub fn forms(&self) -> impl Iterator<Item = Cow<'_, str>> {
        let normalized = self.normalized();
        let typed = (normalized != *self.0).then_some(Cow::Borrowed(&*self.0));
        iter::once(normalized).chain(typed)
    }
}

/// Normalizes a password by PRECIS `OpaqueString` (RFC 8265, section 4.2): spaces become ASCII spaces, and accents are composed with their
/// letter. A leading byte order mark and trailing white space are dropped, unless the password has nothing else.
///
/// No character is refused, as earlier releases took all of them.
fn normalized(typed: &str) -> Cow<'_, str> {
    let bare = match typed.trim_start_matches('\u{feff}').trim_end() {
        "" => typed,
        bare => bare,
    };
    if bare.is_ascii() {
        return bare.into();
    }
    let rules = OpaqueString::new();
    let spaced = rules.additional_mapping_rule(bare);
    spaced.and_then(|spaced| rules.normalization_rule(spaced)).unwrap_or(bare.into())
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(…)")
    }
}

/// A ticket in a reply to a client. `Debug` does not print it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TicketText<'a>(pub &'a str);

impl fmt::Debug for TicketText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The prefix of the password hash of a suspended account, like `!` in `/etc/shadow`. No PHC string begins with it. A `send` already reads
/// both accounts, so the check needs no further lookup.
const SUSPENDED: &str = "$suspended";

/// The password hash of every program account. It is like [`PasswordHash::unmatchable`], but has a salt of its own.
const PROGRAM: &str = "$argon2id$v=19$m=19456,t=2,p=1$aW50ZWdyYXRpb24$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

/// An Argon2id hash in PHC form (`$argon2id$v=19$…`), with everything that is needed to check a password.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct PasswordHash(Arc<str>);

impl PasswordHash {
    /// Wraps a PHC string. Returns `None` unless it fits a line of the log: it begins with `$`, and has at most [`PASSWORD_HASH_BYTES_MAX`]
    /// bytes, no `|` and no control characters. Only the hasher checks whether it is a valid Argon2id hash.
    pub fn new(phc: &str) -> Option<Self> {
        let fits = phc.starts_with('$') && phc.len() <= PASSWORD_HASH_BYTES_MAX;
        if fits && !phc.contains('|') && !has_control(phc) { Some(Self(phc.into())) } else { None }
    }

    /// Wraps a password hash from storage, which was validated before it was stored. Only debug builds check again.
    pub fn from_stored(stored: &str) -> Self {
        let hash = stored.strip_prefix(SUSPENDED).unwrap_or(stored);
        debug_assert!(hash.is_empty() || Self::new(hash).is_some(), "what was stored is no password hash");
        Self(stored.into())
    }

    /// Returns `hash` with the prefix that marks a suspended account. This also invalidates a login that was checked against the plain
    /// hash.
    pub fn suspended(hash: Option<&Self>) -> Self {
        Self(format!("{SUSPENDED}{}", hash.map_or("", Self::as_str)).into())
    }

    /// Returns whether the account is suspended. A suspension is stored as a prefix of the hash, like `!` in `/etc/shadow`.
    #[inline]
    pub fn is_suspended(&self) -> bool {
        self.0.starts_with(SUSPENDED)
    }

    /// Returns the hash without any suspension mark, or `None` if the account has no password.
    pub fn without_suspension(&self) -> Option<Self> {
        match self.0.strip_prefix(SUSPENDED) {
            None => Some(self.clone()),
            Some("") => None,
            Some(hash) => Some(Self(hash.into())),
        }
    }

    /// Returns a hash that no known password matches: its output is all zeros. A check against it takes as long as any other.
    pub fn unmatchable() -> Self {
        Self("$argon2id$v=19$m=19456,t=2,p=1$bm8gcGFzc3dvcmQ$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA".into())
    }

    /// Returns an unmatchable hash whose salt is a log index, so that it has a fingerprint of its own.
    pub(crate) fn of_linked_account(index: u64) -> Self {
        Self(format!("$argon2id$v=19$m=19456,t=2,p=1${index:020}$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA").into())
    }

    /// Returns the hash that marks a program account. No password matches it.
    pub(crate) fn program() -> Self {
        Self(PROGRAM.into())
    }

    /// Returns whether this is the hash of a program account, which may be suspended.
    #[inline]
    pub fn is_program(&self) -> bool {
        self.0.ends_with(PROGRAM)
    }

    /// Returns the hash as a string in PHC format (`$argon2id$v=19$…`).
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PasswordHash(…)")
    }
}

/// A fingerprint of a password hash, which tells an account's successive passwords apart. Each hash has its own salt, so setting the same
/// password again gives another fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PasswordFingerprint(u64);

impl PasswordFingerprint {
    /// Computes the fingerprint of a password hash. Pass `None` for an account without a password.
    pub fn of(password: Option<&PasswordHash>) -> Self {
        let mut digest = Fnv1a::new();
        digest.write_str(password.map_or("", PasswordHash::as_str)).expect("writing to a digest cannot fail");
        Self(digest.0)
    }

    /// Parses the 16 hexadecimal digits that `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let mark = u64::from_str_radix(printed, 16).ok().map(Self)?;
        // Only the printed form.
        (mark.to_string() == printed).then_some(mark)
    }
}

impl fmt::Display for PasswordFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TicketHash;

    #[test]
    fn debug_never_prints_a_password() {
        let password = Password::new("hunter2").expect("not empty");
        let hash = PasswordHash::new("$argon2id$hunter2").expect("a PHC string");
        let ticket = TicketHash([0xab; 32]);
        let printed = format!("{password:?} {:?} {hash:?} {ticket:?}", TicketText("hunter2"));
        assert!(!printed.contains("hunter2") && !printed.contains("ab"), "{printed}");
    }

    #[track_caller]
    fn forms(typed: &str) -> Vec<String> {
        let password = Password::new(typed).expect("not empty");
        assert_eq!(password.as_str(), typed);
        password.forms().map(Cow::into_owned).collect()
    }

    #[test]
    fn a_password_is_compared_as_typed_and_needs_one_hash() {
        assert!(Password::new("").is_none());
        for typed in [" ", "a|b", " a  b", "Ä", "Gr\u{fc}\u{df}e 9!", "\u{1b}", "ＡＢＣ", "👩\u{200d}🚀", "\u{feff}"]
        {
            assert_eq!(forms(typed), [typed]);
        }
    }

    /// A keyboard, a file name and an editor may each encode the same password differently.
    #[test]
    fn variants_of_a_password_normalize_to_one_form() {
        for (typed, normalized) in [
            ("Gru\u{308}\u{df}e 9!", "Gr\u{fc}\u{df}e 9!"),
            ("a\u{a0}b\u{3000}c", "a b c"),
            ("geheim ", "geheim"),
            ("geheim\r", "geheim"),
            ("geheim\u{a0}", "geheim"),
            ("\u{feff}geheim", "geheim"),
            ("e\u{301}👩\u{200d}🚀\u{1b}", "é👩\u{200d}🚀\u{1b}"),
        ] {
            assert_eq!(forms(typed), [normalized, typed], "earlier releases stored it as typed");
            assert_eq!(forms(normalized), [normalized]);
        }
    }

    #[test]
    fn a_ticket_cannot_be_chosen_as_a_password() {
        let ticket = Password::ticket(0xbeef);
        assert_eq!(ticket.as_str(), "ticket-0000000000000000000000000000beef");
        assert!(
            ticket.is_ticket() && Password::chosen(ticket.as_str()).is_err() && Password::chosen("ticket-").is_err()
        );
        for typed in ["ticket-00 ", "\u{feff}ticket-00\r"] {
            let given = Password::new(typed).expect("not empty");
            assert!(given.is_ticket() && given.as_str() == "ticket-00", "{typed:?}");
            assert!(Password::chosen(typed).is_err());
        }
        for typed in ["ticket", "Ticket-1", " ticket-1"] {
            assert!(!Password::chosen(typed).expect("a good one").expect("not empty").is_ticket(), "{typed}");
        }
    }

    #[test]
    fn a_suspended_account_keeps_its_password_or_none() {
        let hash = PasswordHash::new("$argon2id$x").expect("a PHC string");
        assert!(!hash.is_suspended() && hash.without_suspension() == Some(hash.clone()));
        for before in [Some(&hash), None] {
            let marked = PasswordHash::suspended(before);
            assert!(marked.is_suspended() && PasswordHash::from_stored(marked.as_str()) == marked);
            assert_eq!(marked.without_suspension().as_ref(), before);
            assert_ne!(PasswordFingerprint::of(Some(&marked)), PasswordFingerprint::of(before));
        }
    }

    #[test]
    fn a_hash_fits_a_line() {
        assert!(PasswordHash::new("$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA").is_some());
        for bad in ["", "plain", "$a|b", "$a\n", &format!("${}", "x".repeat(PASSWORD_HASH_BYTES_MAX))] {
            assert!(PasswordHash::new(bad).is_none(), "{bad}");
        }
    }
}
