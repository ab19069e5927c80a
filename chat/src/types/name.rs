//! Names of accounts: folded, so that `Alice` and `alice` are the same, and checked, so that no name breaks a line.
//!
//! [`Name::fold`] creates a [`Name`] from a typed word. Folding is PRECIS `UsernameCaseMapped` (RFC 8265, section 3.3), and its tables
//! depend on the Unicode version of the build. So a name is folded once, before it enters the log. The reader of the log checks only its
//! shape, and all replicas read the same name. A library does the folding, although it lengthens the first build, because a mistake would
//! give one account's messages to another.

use std::borrow::{Borrow, Cow};
use std::fmt;

use precis_profiles::UsernameCaseMapped;
use precis_profiles::precis_core::Error as PrecisError;
use precis_profiles::precis_core::profile::{PrecisFastInvocation, Rules as _};
use smol_str::SmolStr;
use unicode_script::{Script, UnicodeScript};

use crate::grammar::control::has_control;
use crate::grammar::{ErrCode, Refusal};
use crate::limits::NAME_BYTES_MAX;

/// The normalized (case-folded) name of an account, or of a room, which begins with `#`. Cheap to clone; ordered by bytes. A usual name
/// needs no allocation.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Name(SmolStr);

/// Why a string is not a valid account or room name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadName {
    /// The name is empty.
    #[error("a name cannot be empty")]
    Empty,
    /// The name is longer than [`NAME_BYTES_MAX`] after normalization.
    #[error("a name can have at most {NAME_BYTES_MAX} bytes")]
    TooLong,
    /// An account name begins with `#` or `@`, which have another meaning in a line.
    #[error("a name cannot begin with '@', and only the name of a room begins with '#'")]
    Leading,
    /// A room name was expected, but the `#` is missing.
    #[error("the name of a room must begin with '#', as in #ops")]
    NoRoom,
    /// The name has characters that IRC clients and mentions could not write. Refused for new accounts and rooms only.
    #[error("a new name cannot contain ',', '*', '?', '!', '@' or ':', or begin with one of '~&%+-$'")]
    New,
    /// The name mixes scripts, and could look like another name. Refused for new accounts and rooms only.
    #[error("a new name cannot mix alphabets whose letters look alike, such as Latin, Greek and Cyrillic")]
    Mixed,
    /// The name is `you`, so its messages would look like the reader's own. Refused for new accounts only.
    #[error("no account can be called '{READER}', because clients show your own messages under this name")]
    Reader,
    /// The name is `all` or one of its aliases, such as `here`, so it would be mistaken for the whole room. Refused for new accounts only.
    #[error("this name is reserved, because it mentions all members of a room")]
    All,
    /// The name contains `|`, `>`, a space or a control character, which would break a protocol line.
    #[error("a name cannot contain '|', '>', spaces or control characters")]
    Forbidden,
    /// The name contains a character that the PRECIS rules for user names do not allow.
    #[error("a name cannot contain {}", describe_refused(*.0))]
    Character(char),
    /// The name breaks the PRECIS rules for right-to-left text, which keep it from being displayed in a misleading order.
    #[error(
        "a name with right-to-left letters must begin with one, end with one or a digit, and have no left-to-right letters"
    )]
    Direction,
    /// The PRECIS rules for user names do not allow the name for another reason.
    #[error("this combination of characters is not allowed in a name (PRECIS UsernameCaseMapped, RFC 8265)")]
    Precis,
}

impl BadName {
    /// Returns the reason for an error of the PRECIS rules.
    fn from_precis(error: PrecisError) -> Self {
        match error {
            PrecisError::BadCodepoint(info) => match char::from_u32(info.cp) {
                Some(char) if char.is_whitespace() || char.is_control() => Self::Forbidden,
                Some(char) => Self::Character(char),
                None => Self::Precis,
            },
            // The only other invalid name is an empty one, which is refused earlier.
            PrecisError::Invalid => Self::Direction,
            PrecisError::Unexpected(_) => Self::Precis,
        }
    }
}

/// Names a character that is not allowed, and says what to type instead. Phones and word processors insert the first two kinds unasked.
fn describe_refused(char: char) -> String {
    let code = u32::from(char);
    match char {
        '’' | '‘' | '´' => format!("the curly apostrophe {char}; use the straight one (') or leave it out"),
        '‐'..='―' | '−' => format!("the dash {char}; use a hyphen (-)"),
        // An invisible character could change how the rest of the line is displayed.
        _ if char.escape_debug().len() > 1 => {
            format!("the invisible character U+{code:04X}; type the name instead of pasting it")
        }
        _ => format!("{char} (U+{code:04X}); use letters, digits and ASCII punctuation"),
    }
}

impl From<BadName> for Refusal {
    fn from(bad: BadName) -> Self {
        Refusal::new(ErrCode::BadName, bad.to_string())
    }
}

/// How often a folded name is folded again before it counts as unstable (RFC 8264, section 7).
const FOLDS_MAX: usize = 4;

/// The first character of a room's name.
const ROOM: char = '#';

/// The `#` of a room name, with its full-width and small forms, which keyboards for Chinese and Japanese type.
const ROOM_FORMS: [char; 3] = [ROOM, '＃', '﹟'];

/// The characters that a new name must not contain, because IRC uses them to separate names, or to match several.
const NOT_IN_NEW_NAMES: [char; 6] = [',', '*', '?', '!', '@', ':'];

/// The name under which the web client and `plainsong client` show the reader's own account.
const READER: &str = "you";

/// The sender of the cluster's own messages.
pub const PAGER: &str = "@pager";

/// `@all` mentions the members of the room.
pub(crate) const ALL: &str = "all";

/// The names by which other chat systems mention a whole room. They mean [`ALL`], unless a member of the room has such a name.
const ALL_ALIASES: [&str; 3] = ["here", "channel", "everyone"];

/// The scripts that a new name must not mix, because many of their letters look alike: `аlice` can begin with a Cyrillic `а`.
const ALIKE: [Script; 7] =
    [Script::Latin, Script::Greek, Script::Cyrillic, Script::Armenian, Script::Cherokee, Script::Coptic, Script::Lisu];

impl Name {
    /// Normalizes and validates a typed account name, so that `Alice` becomes `alice`.
    #[inline]
    pub fn fold(typed: &str) -> Result<Self, BadName> {
        if typed.is_ascii() { Self::fold_ascii(typed) } else { Self::fold_any(typed) }
    }

    /// Normalizes and validates a typed room name: `#`, followed by what would be a valid account name.
    pub fn fold_room(typed: &str) -> Result<Self, BadName> {
        Self::room(typed.strip_prefix(ROOM_FORMS).ok_or(BadName::NoRoom)?)
    }

    /// Normalizes and validates a typed room name where only a room can be meant, so that its `#` may be missing.
    pub fn fold_known_room(typed: &str) -> Result<Self, BadName> {
        Self::room(typed.strip_prefix(ROOM_FORMS).unwrap_or(typed))
    }

    fn room(typed: &str) -> Result<Self, BadName> {
        let name = Self::fold(typed)?;
        if name.0.len() < NAME_BYTES_MAX { Ok(Self(format!("{ROOM}{name}").into())) } else { Err(BadName::TooLong) }
    }

    /// Normalizes and validates a typed name that may be that of an account or of a room.
    #[inline]
    pub fn fold_either(typed: &str) -> Result<Self, BadName> {
        if typed.starts_with(ROOM_FORMS) { Self::fold_room(typed) } else { Self::fold(typed) }
    }

    /// Normalizes and validates the typed name of a chat that can be read: that of an account, of a room, or `@pager`.
    pub fn fold_chat(typed: &str) -> Result<Self, BadName> {
        if typed.eq_ignore_ascii_case(PAGER) { Ok(Self::pager()) } else { Self::fold_either(typed) }
    }

    /// Returns whether this is [`Name::pager`].
    pub fn is_pager(&self) -> bool {
        self.0 == PAGER
    }

    /// Returns whether this is the name of a room.
    #[inline]
    pub fn is_room(&self) -> bool {
        self.0.starts_with(ROOM)
    }

    /// Checks that a new account or room may be given this name: it must not be reserved, have reserved punctuation, or mix alphabets that
    /// look alike. Call it before a request enters the log, because the tables of scripts depend on the Unicode version of the build.
    pub fn check_new_name(&self) -> Result<(), BadName> {
        self.check_reserved_characters()?;
        match &*self.0 {
            READER => return Err(BadName::Reader),
            ALL => return Err(BadName::All),
            _ if self.is_alias_of_all() => return Err(BadName::All),
            _ => {}
        }
        let has = |script: &Script| self.0.chars().any(|char| char.script() == *script);
        if self.0.is_ascii() || ALIKE.iter().filter(|script| has(script)).count() < 2 {
            Ok(())
        } else {
            Err(BadName::Mixed)
        }
    }

    /// Like [`Name::check_new_name`], but accepts the aliases of `all`, as `create` did before they were introduced.
    pub fn check_name_for_create(&self) -> Result<(), BadName> {
        if self.is_alias_of_all() { Ok(()) } else { self.check_new_name() }
    }

    /// Returns whether this is `here`, `channel` or `everyone`, which mention a whole room like `all`.
    pub fn is_alias_of_all(&self) -> bool {
        ALL_ALIASES.contains(&self.as_str())
    }

    /// Checks that the name has no punctuation that is forbidden in new names, such as `@` or a leading `+`. Every
    /// replica repeats this part of [`Name::check_new_name`] when it applies a log entry, so it must never change.
    pub fn check_reserved_characters(&self) -> Result<(), BadName> {
        let is_refused = self.0.starts_with(['~', '&', '%', '+', '-', '$']) || self.0.contains(NOT_IN_NEW_NAMES);
        if is_refused { Err(BadName::New) } else { Ok(()) }
    }

    /// Folds an ASCII name without the tables: PRECIS allows `!` to `~`, and makes letters lower case.
    fn fold_ascii(typed: &str) -> Result<Self, BadName> {
        check_shape(typed)?;
        let name: SmolStr = if typed.bytes().any(|byte| byte.is_ascii_uppercase()) {
            typed.to_ascii_lowercase().into()
        } else {
            typed.into()
        };
        Ok(Self(name))
    }

    /// Folds a word only to look up an account. For a valid name the result equals that of [`Name::fold`], but this skips the PRECIS
    /// checks, which take most of the time.
    pub(crate) fn fold_for_lookup(typed: &str) -> Option<Self> {
        if typed.is_ascii() {
            return Self::fold_ascii(typed).ok();
        }
        let rules = UsernameCaseMapped::new();
        let lower = rules.case_mapping_rule(rules.width_mapping_rule(typed).ok()?).ok()?;
        Self::from_log(&rules.normalization_rule(lower).ok()?).ok()
    }

    fn fold_any(typed: &str) -> Result<Self, BadName> {
        if typed.is_empty() {
            return Err(BadName::Empty);
        }
        let mut folded = Cow::Borrowed(typed);
        for _ in 0..FOLDS_MAX {
            // Owned, because PRECIS may return a borrow of its argument.
            let again = UsernameCaseMapped::enforce(folded.as_ref()).map_err(BadName::from_precis)?.into_owned();
            if again == folded {
                // Only now, because folding turns the full-width forms of `|`, `>`, `#` and `@` into these characters.
                check_shape(&folded)?;
                return Ok(Self(folded.into()));
            }
            folded = Cow::Owned(again);
        }
        Err(BadName::Precis)
    }

    /// Wraps a name from storage or from the log, which hold only normalized names. Only debug builds check it.
    pub fn from_stored(stored: &str) -> Self {
        debug_assert!(check_either(stored).is_ok() || stored == PAGER, "{stored:?} was stored as a name");
        Self(stored.into())
    }

    /// Parses an account name in a line of the log. Only its shape is checked: folding depends on the build, and all replicas must read the
    /// same name.
    #[inline]
    pub(crate) fn from_log(word: &str) -> Result<Self, BadName> {
        check_shape(word)?;
        Ok(Self(word.into()))
    }

    /// Parses an account or room name in a line of the log. Only its shape is checked.
    #[inline]
    pub(crate) fn either_from_log(word: &str) -> Result<Self, BadName> {
        check_either(word)?;
        Ok(Self(word.into()))
    }

    /// Parses what [`Name::fold_chat`] has returned. Only its shape is checked.
    pub(crate) fn chat_from_log(word: &str) -> Result<Self, BadName> {
        if word == PAGER { Ok(Self::pager()) } else { Self::either_from_log(word) }
    }

    /// Returns the name that stands for an operator in events. No account can have it.
    pub(crate) fn operator() -> Self {
        Self("@operator".into())
    }

    /// Returns the sender of the cluster's own messages. No account can have this name.
    pub fn pager() -> Self {
        Self(PAGER.into())
    }

    /// Returns the name that stands for all members of a room in the events of incidents. No account can have it.
    pub(crate) fn everyone() -> Self {
        Self("@all".into())
    }

    /// Returns the normalized name as text.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Strips trailing punctuation that no new name may contain, so that `#ops!` becomes `#ops`. Returns `None` if there is none, or if no name
/// would be left.
pub(crate) fn trim_forbidden_suffix(name: &str) -> Option<&str> {
    let bare = name.trim_end_matches(NOT_IN_NEW_NAMES);
    (bare.len() < name.len() && !matches!(bare, "" | "#")).then_some(bare)
}

fn check_either(name: &str) -> Result<(), BadName> {
    match name.strip_prefix(ROOM) {
        None => check_shape(name),
        Some(_) if name.len() > NAME_BYTES_MAX => Err(BadName::TooLong),
        Some(rest) => check_shape(rest),
    }
}

/// Checks what keeps lines readable, whatever PRECIS allows.
fn check_shape(name: &str) -> Result<(), BadName> {
    match name.as_bytes() {
        [] => Err(BadName::Empty),
        [b'#' | b'@', ..] => Err(BadName::Leading),
        bytes if bytes.len() > NAME_BYTES_MAX => Err(BadName::TooLong),
        bytes if bytes.iter().any(|byte| matches!(byte, b'|' | b'>' | b' ')) || has_control(name) => {
            Err(BadName::Forbidden)
        }
        _ => Ok(()),
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&*self.0, f)
    }
}

impl Borrow<str> for Name {
    #[inline]
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl AsRef<str> for Name {
    #[inline]
    fn as_ref(&self) -> &str {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn folding_normalizes_case_width_and_composition() {
        for (typed, folded) in [
            ("bob", "bob"),
            ("Alice", "alice"),
            ("A-1_x.y!~", "a-1_x.y!~"),
            ("bob#1", "bob#1"),
            ("bob@home", "bob@home"),
            ("ÄRGER", "ärger"),
            ("e\u{301}", "é"),
            ("ＡＢＣ", "abc"),
            ("ΑΣ", "ασ"),
            ("Straße", "straße"),
        ] {
            let name = Name::fold(typed).unwrap_or_else(|bad| panic!("{typed}: {bad}"));
            assert_eq!(name.as_str(), folded, "{typed}");
        }
    }

    #[test]
    fn invalid_names_are_refused_with_the_reason() {
        let long = "x".repeat(NAME_BYTES_MAX + 1);
        for (typed, bad) in [
            ("", BadName::Empty),
            ("#a", BadName::Leading),
            ("@a", BadName::Leading),
            ("＃a", BadName::Leading),
            ("＠a", BadName::Leading),
            (&long, BadName::TooLong),
            ("a|b", BadName::Forbidden),
            ("a｜b", BadName::Forbidden),
            ("a>b", BadName::Forbidden),
            ("＞b", BadName::Forbidden),
            ("a b", BadName::Forbidden),
            ("a\tb", BadName::Forbidden),
            ("a\u{7f}", BadName::Forbidden),
            ("é b", BadName::Forbidden),
            ("a\u{a0}b", BadName::Forbidden),
            ("a\u{200b}b", BadName::Character('\u{200b}')),
            ("☺", BadName::Character('☺')),
            ("aא", BadName::Direction),
            ("a\u{85}", BadName::Forbidden),
        ] {
            assert_eq!(Name::fold(typed), Err(bad), "{typed:?}");
        }
        assert!(Name::fold(&"x".repeat(NAME_BYTES_MAX)).is_ok());
    }

    #[test]
    fn a_refusal_names_the_character_that_caused_it() {
        for (typed, reason) in [
            ("O’Brien", "the curly apostrophe ’; use the straight one (')"),
            ("#q1–q2", "the dash –; use a hyphen"),
            ("josé garcía", "spaces"),
            ("“bob”", "“ (U+201C)"),
            ("bob🎉", "🎉 (U+1F389)"),
            ("bob\u{202e}", "the invisible character U+202E"),
        ] {
            let text = Name::fold_either(typed).expect_err("an invalid name").to_string();
            assert!(text.contains(reason) && !text.contains('\u{202e}'), "{typed}: {text}");
        }
        assert_eq!(Name::fold("O'Brien").expect("a name").check_new_name(), Ok(()));
    }

    #[test]
    fn the_name_of_a_room_is_a_hash_sign_and_a_name() {
        assert_eq!(Name::fold_room("#Ops").map(|name| name.to_string()), Ok("#ops".to_owned()));
        let longest = format!("#{}", "x".repeat(NAME_BYTES_MAX - 1));
        assert_eq!(Name::fold_room(&longest).map(|name| name.to_string()), Ok(longest.clone()));
        for (typed, bad) in [
            ("ops", BadName::NoRoom),
            ("", BadName::NoRoom),
            ("#", BadName::Empty),
            ("＃＃ops", BadName::Leading),
            ("##ops", BadName::Leading),
            ("#a b", BadName::Forbidden),
            (&format!("{longest}x"), BadName::TooLong),
        ] {
            assert_eq!(Name::fold_room(typed), Err(bad), "{typed}");
        }
        for typed in ["＃ops", "＃Ｏｐｓ", "﹟ops"] {
            assert_eq!(Name::fold_either(typed).map(|name| name.to_string()), Ok("#ops".to_owned()), "{typed}");
        }
        for typed in ["ops", "#Ops", "＃ops"] {
            assert_eq!(Name::fold_known_room(typed).map(|name| name.to_string()), Ok("#ops".to_owned()), "{typed}");
        }
        assert_eq!(Name::fold_known_room("##ops"), Err(BadName::Leading));
        assert!(Name::fold_either("#ops").is_ok_and(|name| name.is_room()));
        assert!(Name::fold_either("ops").is_ok_and(|name| !name.is_room()));
    }

    #[test]
    fn new_names_exclude_characters_that_irc_and_mentions_reserve() {
        for typed in ["a,b", "a*", "a?", "a!", "a@b", "a:b", "~a", "&a", "%a", "+a", "-a", "$a", "#a:b"] {
            let name = Name::fold_either(typed).unwrap_or_else(|bad| panic!("{typed} can be looked up: {bad}"));
            assert_eq!(name.check_reserved_characters(), Err(BadName::New), "{typed}");
        }
        for typed in ["a-b", "a~", "a$", "a+b", "#ops", "#2026-q1", "élan"] {
            let name = Name::fold_either(typed).expect("a name");
            assert_eq!(name.check_reserved_characters(), Ok(()), "{typed}");
        }
    }

    #[test]
    fn trailing_punctuation_is_trimmed_from_a_name() {
        for (name, bare) in [("#ops!", Some("#ops")), ("bob?!", Some("bob")), ("#ops", None), ("#!", None), ("?", None)]
        {
            assert_eq!(trim_forbidden_suffix(name), bare, "{name}");
        }
    }

    /// `аlice` with a Cyrillic `а` would look like `alice`, but be another account.
    #[test]
    fn a_new_name_does_not_mix_letters_that_look_alike() {
        for typed in ["аlice", "aliсe", "ольга-ops", "αlice", "ΟЛЬГА", "#оps", "田中-aа", "e\u{301}а", "bօb"]
        {
            let name = Name::fold_either(typed).unwrap_or_else(|bad| panic!("{typed} can be looked up: {bad}"));
            assert_eq!(
                (name.check_reserved_characters(), name.check_new_name()),
                (Ok(()), Err(BadName::Mixed)),
                "{typed}"
            );
        }
        for typed in ["alice", "straße", "élan", "ольга", "ольга-2", "αλέξης", "田中", "田中-tokyo", "#ольга_2", "їжак"]
        {
            assert_eq!(Name::fold_either(typed).expect("a name").check_new_name(), Ok(()), "{typed}");
        }
        assert_eq!(Name::fold("a:b").expect("a name").check_new_name(), Err(BadName::New));
    }

    /// Its messages would look like the reader's own.
    #[test]
    fn a_new_account_cannot_be_named_you() {
        assert_eq!(Name::fold("You").expect("a name").check_new_name(), Err(BadName::Reader));
        assert_eq!(Name::fold_room("#you").expect("a name").check_new_name(), Ok(()));
    }

    #[test]
    fn a_new_account_cannot_be_named_like_a_mention_of_a_whole_room() {
        let all = Name::fold("All").expect("it can be looked up");
        assert_eq!((all.check_reserved_characters(), all.check_new_name()), (Ok(()), Err(BadName::All)));
        assert_eq!(Name::fold_room("#all").expect("a name").check_new_name(), Ok(()));
    }

    #[test]
    fn the_log_accepts_the_longest_room_name_and_no_longer_one() {
        let longest = format!("#{}", "x".repeat(NAME_BYTES_MAX - 1));
        assert_eq!(Name::either_from_log(&longest), Name::fold_room(&longest));
        assert_eq!(Name::either_from_log(&format!("{longest}x")), Err(BadName::TooLong));
    }

    #[test]
    fn the_limit_counts_folded_bytes() {
        let wide = "Ａ".repeat(NAME_BYTES_MAX);
        assert_eq!(Name::fold(&wide).map(|name| name.as_str().len()), Ok(NAME_BYTES_MAX));
        assert_eq!(Name::fold(&"é".repeat(NAME_BYTES_MAX / 2 + 1)), Err(BadName::TooLong));
    }

    /// Tries every character, alone and beside a letter of either direction. PRECIS must not panic on any of them.
    #[test]
    #[ignore = "slow"]
    fn folding_any_character_is_idempotent_or_fails() {
        for char in (0..=u32::from(char::MAX)).filter_map(char::from_u32) {
            for typed in [format!("{char}"), format!("a{char}"), format!("א{char}")] {
                if let Ok(name) = Name::fold(&typed) {
                    assert_eq!(Name::fold(name.as_str()).as_ref(), Ok(&name), "{typed:?}");
                }
            }
        }
    }

    proptest! {
        #[test]
        fn both_paths_agree_on_ascii(typed in "[ -~]{0,70}") {
            prop_assert_eq!(Name::fold_ascii(&typed).ok(), Name::fold_any(&typed).ok());
        }

        #[test]
        fn both_paths_agree_on_ascii_with_controls(typed in "[\\x00-\\x7f]{0,6}") {
            prop_assert_eq!(Name::fold_ascii(&typed).ok(), Name::fold_any(&typed).ok());
        }

        #[test]
        fn folding_is_idempotent_and_the_log_accepts_its_result(typed in "\\PC{0,12}") {
            if let Ok(name) = Name::fold(&typed) {
                prop_assert_eq!(Name::fold(name.as_str()), Ok(name.clone()));
                prop_assert_eq!(Name::from_log(name.as_str()), Ok(name));
            }
        }
    }
}
