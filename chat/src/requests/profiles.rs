//! Profiles: `profile` shows and changes the account's own, and `people` and `whois` show those of others.

use std::fmt::{self, Write};

use super::arguments::{BadArguments, after_name, given};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request, numbers};
use crate::grammar::control::Quoted;
use crate::grammar::number;
use crate::limits::{DISPLAY_NAME_BYTES_MAX, PASSWORD_RESETS_MAX, PAUSE_MILLIS_MAX, PEOPLE_MAX};
use crate::rules::context::{ApplyContext, OrRefused, Refused};
use crate::rules::rule::{ChangeKind, Cost, Rule};
use crate::{
    AccountId, DisplayName, Effect, ErrCode, EventKind, Feature, Millis, Name, OkLine, Outcome, PasswordReset,
    Principal, QuietHours, Quota, Refusal, Storage, TimeSpan, Until, split_field,
};

pub(super) const PEOPLE: Op = Op {
    name: "people",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "people|text or people|>after|text: the accounts whose name or display name contains the text (empty: all)",
    examples: &["people|b"],
    reply: ReplyShape::Pages(&["person"]),
    read: |args| {
        let (after, text) = after_name(args, Name::fold)?;
        if text.len() > DISPLAY_NAME_BYTES_MAX {
            return Err(Refusal::bad_request(format!("no name has more than {DISPLAY_NAME_BYTES_MAX} bytes")).into());
        }
        Ok(Request::People { after, text: text.to_owned() })
    },
};

pub(super) const WHOIS: Op = Op {
    name: "whois",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "whois|name or whois|name|name…: the role, the pause and the display name of up to 100 accounts",
    examples: &["whois|bob"],
    reply: ReplyShape::Pages(&["person"]),
    read: |args| account_names(args).map(Request::Whois),
};

pub(super) const TRAITS: Op = Op {
    name: "traits",
    needs_login: true,
    kind: |_| OpKind::Read,
    help: "traits|name or traits|name|name…: what is special about up to 100 accounts, such as being an imported bot",
    examples: &["traits|bob"],
    reply: ReplyShape::Pages(&["company", "traits"]),
    read: |args| account_names(args).map(Request::Traits),
};

pub(crate) fn account_names(args: &str) -> Result<Vec<Name>, BadArguments> {
    let names: Vec<&str> = args.split('|').filter(|name| !name.is_empty()).take(PEOPLE_MAX + 1).collect();
    if names.is_empty() {
        return Err(BadArguments::Missing("name"));
    }
    if names.len() > PEOPLE_MAX {
        return Err(BadArguments::Malformed(format!("more than {PEOPLE_MAX} names")));
    }
    Ok(names.into_iter().map(Name::fold).collect::<Result<_, _>>()?)
}

pub(super) const PROFILE: Op = Op {
    name: "profile",
    needs_login: true,
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Keyed },
    help: "profile or profile|name|text or profile|pause|1h or profile|quiet|22:00-07:00[Europe/Berlin]: shows your settings, or sets your \
           display name, a pause of notifications, or daily quiet hours; an empty value removes the setting",
    examples: &["profile", "profile|name|Bob", "profile|pause|8h", "profile|quiet|22:00-07:00[UTC]"],
    reply: ReplyShape::Pages(&["profile", "reset"]),
    read: |args| {
        if args.is_empty() {
            return Ok(Request::Profile);
        }
        let (what, value) = match split_field(args) {
            Some((what, value)) => (what, Ok(value)),
            None => (args, Err(BadArguments::Missing("value"))),
        };
        let change = match what.to_ascii_lowercase().as_str() {
            "name" => ProfileChange::DisplayName(DisplayName::new(value?)?),
            "pause" => ProfileChange::Pause(given(value?).map(end_of_pause).transpose()?),
            "quiet" => ProfileChange::QuietHours(given(value?).map(QuietHours::new).transpose()?),
            _ => return Err(BadArguments::unknown("setting", what, ["name", "pause", "quiet"])),
        };
        Ok(Request::Change(Change::Profile(change)))
    },
};

fn end_of_pause(typed: &str) -> Result<Until, Refusal> {
    let until = TimeSpan::parse_typed(typed).map(Until::After).or_else(|| Millis::parse_typed(typed).map(Until::Time));
    until.ok_or_else(|| {
        let forms = "write a duration such as 30m, 1h or 2d, or a time such as 2027-01-04T09:00:00Z";
        Refusal::bad_request(format!("{} is not the end of a pause; {forms}", Quoted(typed)))
    })
}

/// A change that an account makes to its own profile. `None` removes the setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProfileChange {
    /// `profile|name`: sets the display name.
    DisplayName(Option<DisplayName>),
    /// `profile|pause`: pauses notifications once.
    Pause(Option<Until>),
    /// `profile|quiet`: pauses notifications every day.
    QuietHours(Option<QuietHours>),
}

impl ProfileChange {
    /// Returns the protocol's name of the setting.
    fn setting(&self) -> &'static str {
        match self {
            Self::DisplayName(_) => "name",
            Self::Pause(_) => "pause",
            Self::QuietHours(_) => "quiet",
        }
    }
}

impl Rule for ProfileChange {
    const KIND: ChangeKind = ChangeKind::Choice;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (what, value) = split_field(args).filter(|_| op == numbers::PROFILE)?;
        Some(match (what, value) {
            ("name", "") => Self::DisplayName(None),
            ("name", name) => Self::DisplayName(Some(DisplayName::parse(name)?)),
            ("pause", "") => Self::Pause(None),
            ("pause", until) => Self::Pause(Some(match number::parse(until) {
                Some(time) => Until::Time(Millis(time)),
                None => Until::After(TimeSpan::parse(until)?),
            })),
            ("quiet", "") => Self::QuietHours(None),
            ("quiet", hours) => Self::QuietHours(Some(QuietHours::parse(hours)?)),
            _ => return None,
        })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}|", numbers::PROFILE, self.setting())?;
        match self {
            Self::DisplayName(Some(name)) => write!(out, "{name}"),
            Self::Pause(Some(Until::Time(time))) => write!(out, "{}", time.0),
            Self::Pause(Some(Until::After(duration))) => out.write_str(duration.as_str()),
            Self::QuietHours(Some(hours)) => write!(out, "{hours}"),
            Self::DisplayName(None) | Self::Pause(None) | Self::QuietHours(None) => Ok(()),
        }
    }

    fn check<S: Storage>(&self, _: &S, _: &Quota, _: &Principal) -> OrRefused<(), S> {
        Ok(())
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let mut profile = storage.profile(me.id)?;
        match self {
            Self::DisplayName(name) => profile.display_name = name.clone(),
            Self::QuietHours(hours) => profile.pause.quiet_hours = hours.clone(),
            Self::Pause(None) => profile.pause.until = None,
            Self::Pause(Some(until)) => {
                let millis = match until {
                    Until::Time(time) => time.0.saturating_sub(entry.time.0),
                    Until::After(duration) => duration.millis(),
                };
                if !(1..=PAUSE_MILLIS_MAX).contains(&millis) {
                    return Err(Refused(ErrCode::BadRequest));
                }
                profile.pause.until = Some(Millis(entry.time.0.saturating_add(millis)));
            }
        }
        storage.set_profile(me.id, &profile)?;
        entry.notify_of_profile(me, &me.name, self.setting());
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::BadRequest => Refusal::new(code, "a pause must end in the future, and within 366 days"),
            _ => Refusal::of(code),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then(|| OkLine::ProfileSet { setting: self.setting() })
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(2)
    }
}

impl ApplyContext<'_> {
    /// Tells the connections of an account that `by` has changed a setting of its profile.
    pub(super) fn notify_of_profile(&mut self, account: &Principal, by: &Name, setting: &str) {
        let event = self.event(&account.name, EventKind::Profile, by, setting);
        self.effects.push(Effect::NotifyAccount { account: account.id, event });
    }

    /// Records in an account's profile that `by` has reset its password. Does nothing before log format 15.
    pub(super) fn record_reset<S: Storage>(
        &self,
        storage: &mut S,
        account: AccountId,
        by: AccountId,
    ) -> Result<(), S::Error> {
        if !storage.has_feature(Feature::Profiles) {
            return Ok(());
        }
        let mut profile = storage.profile(account)?;
        profile.resets.push(PasswordReset { by, time: self.time });
        profile.resets.drain(..profile.resets.len().saturating_sub(PASSWORD_RESETS_MAX));
        storage.set_profile(account, &profile)
    }
}
