//! The profile of an account: its display name, its role, when it wants no notifications, and who has reset its password.

use std::fmt;

use unicode_normalization::UnicodeNormalization as _;

use super::daily_period::{DAY_MINUTES, is_zone_name, parse_daily_period};
use super::{AccountId, Name};
use crate::grammar::control::{Quoted, has_control};
use crate::grammar::{ErrCode, Millis, Refusal, number};
use crate::limits::DISPLAY_NAME_BYTES_MAX;

/// The settings of an account besides its name and password. An account that has set nothing has the default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// The name that clients show next to the account name.
    pub display_name: Option<DisplayName>,
    /// Whether the operator has made the account an admin.
    pub is_admin: bool,
    /// When the account wants no notifications.
    pub pause: Pause,
    /// The last times that somebody else has set the account's password, the oldest first.
    pub resets: Vec<PasswordReset>,
}

/// The times at which an account's notifications are held back. Evaluating them needs a clock and the time zone database, so the rules
/// only store them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pause {
    /// The end of a single pause, which may be in the past.
    pub until: Option<Millis>,
    /// The hours that are quiet every day.
    pub quiet_hours: Option<QuietHours>,
}

/// The record that an admin's link or the operator has set an account's password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PasswordReset {
    /// The admin who created the link, or [`OPERATOR`](crate::OPERATOR).
    pub by: AccountId,
    /// When the password was set.
    pub time: Millis,
}

/// The name by which a person wants to be shown, such as `Zoë O'Brien`. It identifies nobody: two accounts can have the same one. People
/// share names, and look-alike letters would defeat any comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DisplayName(Box<str>);

/// The at sign and its look-alikes. Clients show `@name` next to a display name, which must not be able to imitate that.
const AT_SIGNS: [char; 3] = ['@', '＠', '﹫'];

impl DisplayName {
    /// Validates and normalizes a display name that a user typed. Returns `None` if it has no visible character.
    pub fn new(typed: &str) -> Result<Option<Self>, Refusal> {
        let name = normalize(typed);
        let problem = if name.len() > DISPLAY_NAME_BYTES_MAX {
            format!("a display name has at most {DISPLAY_NAME_BYTES_MAX} bytes")
        } else if name.contains(AT_SIGNS) {
            "a display name cannot contain '@', which marks account names".to_owned()
        } else if has_control(&name) {
            "a display name cannot contain control characters".to_owned()
        } else {
            return Ok(name.contains(|char| char != ' ' && !is_modifier(char)).then(|| Self(name.into())));
        };
        Err(Refusal::new(ErrCode::BadText, problem))
    }

    /// Converts a name from another chat system. Forbidden characters become spaces, and a name that is too long is cut.
    pub fn from_foreign(name: &str) -> Option<Self> {
        let name = normalize(&name.replace(|char: char| char.is_control() || AT_SIGNS.contains(&char), " "));
        Self::new(&name[..name.floor_char_boundary(DISPLAY_NAME_BYTES_MAX)]).ok().flatten()
    }

    /// Reads a display name from the log, the state or a reply. Only its shape is checked, because normalization depends on the Unicode
    /// version of the build.
    pub fn parse(printed: &str) -> Option<Self> {
        let fits = (1..=DISPLAY_NAME_BYTES_MAX).contains(&printed.len()) && !has_control(printed);
        fits.then(|| Self(printed.into()))
    }

    /// Returns the display name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for DisplayName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Drops invisible characters, composes accents, and replaces each run of white space with one space.
pub(crate) fn normalize(typed: &str) -> String {
    let visible: String = typed.chars().filter(|char| !is_invisible(*char)).nfc().collect();
    visible.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns whether a character is a blank filler, or changes the direction of text. Names that are pasted from an address book often have
/// the latter.
fn is_invisible(char: char) -> bool {
    let is_directional = matches!(char, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}');
    let is_filler = matches!(
        char,
        '\u{ad}' | '\u{115f}' | '\u{1160}' | '\u{200b}' | '\u{2800}' | '\u{3164}' | '\u{feff}' | '\u{ffa0}'
    );
    is_directional || is_filler || ('\u{2060}'..='\u{206f}').contains(&char)
}

/// Returns whether a character is a joiner or a variation selector. Persian names and emoji need them, but alone they show nothing.
fn is_modifier(char: char) -> bool {
    matches!(char, '\u{200c}' | '\u{200d}' | '\u{fe00}'..='\u{fe0f}')
}

/// A period of each day in a time zone, such as `22:00-07:00[Europe/Berlin]`. Only the form of the zone's name is checked here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuietHours {
    /// The first quiet minute, counted from local midnight.
    pub from: u16,
    /// The first minute that is no longer quiet. If it is less than `from`, the period ends on the next day.
    pub until: u16,
    /// The name of the time zone.
    pub zone: Box<str>,
}

impl QuietHours {
    /// Parses the form that `Display` prints. An hour may have one digit.
    pub fn parse(text: &str) -> Option<Self> {
        let (times, zone) = text.strip_suffix(']')?.split_once('[')?;
        let (from, until) = times.split_once('-')?;
        let (from, until) = (minute_of_day(from)?, minute_of_day(until)?);
        (from != until && is_zone_name(zone)).then(|| Self { from, until, zone: zone.into() })
    }

    /// Parses quiet hours that a user typed, such as `22-24[UTC]`, or explains what is wrong with them.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        let period = parse_daily_period(typed);
        let hours = period.map(|(from, until, zone)| Self { from, until: until % DAY_MINUTES, zone: zone.into() });
        hours.filter(|hours| hours.from != hours.until).ok_or_else(|| {
            let form = "write two different times and a time zone, such as 22:00-07:00[Europe/Berlin]";
            Refusal::bad_request(format!("{} are not quiet hours; {form}", Quoted(typed)))
        })
    }
}

fn minute_of_day(clock: &str) -> Option<u16> {
    let (hour, minute) = clock.split_once(':').filter(|(hour, minute)| hour.len() <= 2 && minute.len() == 2)?;
    let hour = number::parse(hour).filter(|hour| *hour < 24)?;
    let minute = number::parse(minute).filter(|minute| *minute < 60)?;
    u16::try_from(60 * hour + minute).ok()
}

impl fmt::Display for QuietHours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, until, zone } = self;
        write!(f, "{:02}:{:02}-{:02}:{:02}[{zone}]", from / 60, from % 60, until / 60, until % 60)
    }
}

/// An account as other accounts see it: the content of a `person` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The account name.
    pub name: Name,
    /// Whether the account is an admin.
    pub is_admin: bool,
    /// Whether the account is suspended.
    pub is_suspended: bool,
    /// When the account's notifications resume, if they are paused now.
    pub paused_until: Option<Millis>,
    /// The display name, if the account has one.
    pub display_name: Option<DisplayName>,
}

/// Returns the protocol's word for an account's role.
pub const fn role_word(is_admin: bool) -> &'static str {
    if is_admin { "admin" } else { "member" }
}

impl Person {
    /// Parses the `person|…` line that `Display` prints. A role or a state of a later release counts as `member` or `active`.
    pub fn parse(line: &str) -> Option<Self> {
        let mut fields = line.strip_prefix("person|")?.splitn(5, '|');
        Some(Self {
            name: Name::from_log(fields.next()?).ok()?,
            is_admin: fields.next()? == role_word(true),
            is_suspended: fields.next()? == "suspended",
            paused_until: Millis::parse(fields.next()?),
            display_name: DisplayName::parse(fields.next()?),
        })
    }
}

impl fmt::Display for Person {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = if self.is_suspended { "suspended" } else { "active" };
        let paused_until = self.paused_until.map_or_else(|| "-".to_owned(), |time| time.to_string());
        let display_name = self.display_name.as_ref().map_or("", DisplayName::as_str);
        write!(f, "person|{}|{}|{state}|{paused_until}|{display_name}", self.name, role_word(self.is_admin))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(text: &str) -> Result<Option<String>, ErrCode> {
        DisplayName::new(text).map(|name| name.map(|name| name.to_string())).map_err(|refusal| refusal.code)
    }

    #[test]
    fn display_names_keep_what_is_visible() {
        for (text, kept) in [
            ("Zoë O'Brien", "Zoë O'Brien"),
            ("  Zoe\u{308}\u{a0}\tO’Brien\u{2028}", "Zoë O’Brien"),
            ("\u{202a}Anna Berg\u{202c}", "Anna Berg"),
            ("bob\u{202e}ecila", "bobecila"),
            ("علی\u{200c}رضا", "علی\u{200c}رضا"),
            ("田中 | SRE 👩\u{200d}💻", "田中 | SRE 👩\u{200d}💻"),
        ] {
            assert_eq!(typed(text), Ok(Some(kept.to_owned())), "{text:?}");
        }
        for blank in ["", "  ", "\u{3164}", "\u{200d} \u{fe0f}"] {
            assert_eq!(typed(blank), Ok(None), "{blank:?}");
        }
    }

    #[test]
    fn a_display_name_cannot_imitate_an_account_name_or_break_a_line() {
        for text in ["Alice @alice", "＠alice", "a\u{1b}[2J", &"é".repeat(65)] {
            assert_eq!(typed(text), Err(ErrCode::BadText), "{text:?}");
        }
    }

    #[test]
    fn a_foreign_name_is_adapted_instead_of_refused() {
        let adapted = |name: &str| DisplayName::from_foreign(name).map(|name| name.to_string());
        assert_eq!(adapted("Anna @ Berlin\n").as_deref(), Some("Anna Berlin"));
        assert_eq!(adapted(&"語".repeat(50)), Some("語".repeat(42)));
        assert_eq!(adapted("@"), None);
    }

    #[test]
    fn quiet_hours_are_printed_and_read_back() {
        let hours = QuietHours::parse("22:30-7:05[Europe/Berlin]").expect("valid");
        assert_eq!((hours.from, hours.until), (1_350, 425));
        assert_eq!(hours.to_string(), "22:30-07:05[Europe/Berlin]");
        for wrong in
            ["22:00-07:00", "22:00-22:00[UTC]", "24:00-07:00[UTC]", "22:60-07:00[UTC]", "22-7[UTC]", "1:00-2:00[a|b]"]
        {
            assert_eq!(QuietHours::parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_person_is_printed_and_read_back() {
        for line in ["person|zoe|admin|active|2026-11-21T09:30:00.000Z|Zoë | SRE", "person|bob|member|suspended|-|"] {
            assert_eq!(Person::parse(line).expect("valid").to_string(), line);
        }
    }
}
