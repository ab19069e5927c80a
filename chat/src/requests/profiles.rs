//! Profiles: `profile` shows and changes the account's own, and `people` and `whois` show those of others.

use std::fmt::{self, Write};

use super::arguments::{BadArguments, after_name, pair};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::control::Quoted;
use crate::grammar::field::given;
use crate::grammar::{ErrCode, Millis, OkLine, Refusal, number, numbers, split_field};
use crate::limits::{DISPLAY_NAME_BYTES_MAX, PASSWORD_RESETS_MAX, PAUSE_MILLIS_MAX, PEOPLE_MAX};
use crate::pager::Until;
use crate::storage::Storage;
use crate::types::pager::TimeSpan;
use crate::types::{AccountId, DisplayName, EventKind, Name, PasswordReset, Principal, QuietHours, Status, StatusText};

pub(super) const PEOPLE: Op = Op {
    name: "people",
    deeds: &[Deed::FindPeople],
    kind: |_| OpKind::Read,
    help: "people|text or people|>after|text: the accounts whose name or display name contains the text (empty: all)",
    examples: &["people|b"],
    reply: ReplyShape::Pages(&["person", "picture"]),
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
    deeds: &[Deed::FindPeople],
    kind: |_| OpKind::Read,
    help: "whois|name or whois|name|name…: the role, pause, display name, picture and status of up to 100 accounts",
    examples: &["whois|bob"],
    reply: ReplyShape::Pages(&["person", "picture", "status"]),
    read: |args| account_names(args).map(Request::Whois),
};

pub(super) const TRAITS: Op = Op {
    name: "traits",
    deeds: &[Deed::FindPeople],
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
    deeds: &[Deed::ManageOwnAccount],
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Keyed },
    help: "profile or profile|name|text or profile|status|until|text or profile|pause|1h or profile|quiet|22:00-07:00[Europe/Berlin]: shows \
           your settings, or sets your display name, status, pause of notifications, or daily quiet hours; an empty value removes it",
    examples: &[
        "profile",
        "profile|name|Bob",
        "profile|status|2h|lunch",
        "profile|pause|8h",
        "profile|quiet|22:00-07:00[UTC]",
    ],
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
            "pause" => ProfileChange::Pause(typed_end(value?, "pause")?),
            "status" => ProfileChange::Status(typed_status(value?)?),
            "quiet" => ProfileChange::QuietHours(given(value?).map(QuietHours::new).transpose()?),
            _ => return Err(BadArguments::unknown("setting", what, ["name", "pause", "quiet", "status"])),
        };
        Ok(Request::Change(Change::Profile(change)))
    },
};

/// Parses the end of a pause or a status, which `what` names. Returns `None` for an empty field.
fn typed_end(typed: &str, what: &str) -> Result<Option<Until>, Refusal> {
    let until = TimeSpan::parse_typed(typed).map(Until::After).or_else(|| Millis::parse_typed(typed).map(Until::Time));
    if until.is_none() && !typed.is_empty() {
        let forms = "write a duration such as 30m, 1h or 2d, or a time such as 2027-01-04T09:00:00Z";
        return Err(Refusal::bad_request(format!("{} is not the end of a {what}; {forms}", Quoted(typed))));
    }
    Ok(until)
}

/// Parses `until|text`. Returns `None` if there is no text.
fn typed_status(typed: &str) -> Result<Option<Box<NewStatus>>, BadArguments> {
    let Some(typed) = given(typed) else { return Ok(None) };
    let (until, text) = pair(typed, "end", "text")?;
    let until = typed_end(until, "status")?;
    Ok(StatusText::new(text)?.map(|text| Box::new(NewStatus { until, text })))
}

/// Reads what [`write_end`] writes for an end.
fn read_end(printed: &str) -> Option<Until> {
    match number::parse(printed) {
        Some(time) => Some(Until::Time(Millis(time))),
        None => TimeSpan::parse(printed).map(Until::After),
    }
}

fn write_end(until: Option<&Until>, out: &mut impl Write) -> fmt::Result {
    match until {
        Some(Until::Time(time)) => write!(out, "{}", time.0),
        Some(Until::After(duration)) => out.write_str(duration.as_str()),
        None => Ok(()),
    }
}

/// Returns the time at which a pause or a status ends that begins `now`. Refuses one that is past, or too far ahead.
fn time_of_end<S: Storage>(until: Option<&Until>, now: Millis) -> OrRefused<Option<Millis>, S> {
    let millis = match until {
        Some(Until::Time(time)) => time.0.saturating_sub(now.0),
        Some(Until::After(duration)) => duration.millis(),
        None => return Ok(None),
    };
    if !(1..=PAUSE_MILLIS_MAX).contains(&millis) {
        return Err(Refused(ErrCode::BadRequest));
    }
    Ok(Some(Millis(now.0.saturating_add(millis))))
}

/// A status as it is requested, whose end may be a duration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewStatus {
    until: Option<Until>,
    text: StatusText,
}

/// A change that an account makes to its own profile. `None` removes the setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProfileChange {
    /// `profile|name`: sets the display name.
    DisplayName(Option<DisplayName>),
    /// `profile|status`: sets the status.
    Status(Option<Box<NewStatus>>),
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
            Self::Status(_) => "status",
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
            ("pause", until) => Self::Pause(Some(read_end(until)?)),
            ("status", "") => Self::Status(None),
            ("status", status) => {
                let (until, text) = split_field(status)?;
                let until = if until.is_empty() { None } else { Some(read_end(until)?) };
                Self::Status(Some(Box::new(NewStatus { until, text: StatusText::parse(text)? })))
            }
            ("quiet", "") => Self::QuietHours(None),
            ("quiet", hours) => Self::QuietHours(Some(QuietHours::parse(hours)?)),
            _ => return None,
        })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}|", numbers::PROFILE, self.setting())?;
        match self {
            Self::DisplayName(Some(name)) => write!(out, "{name}"),
            Self::Pause(until) => write_end(until.as_ref(), out),
            Self::Status(Some(status)) => {
                write_end(status.until.as_ref(), out)?;
                write!(out, "|{}", status.text)
            }
            Self::QuietHours(Some(hours)) => write!(out, "{hours}"),
            Self::DisplayName(None) | Self::Status(None) | Self::QuietHours(None) => Ok(()),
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
            Self::Pause(until) => profile.pause.until = time_of_end::<S>(until.as_ref(), entry.time)?,
            Self::Status(None) => storage.remove_row::<Status>(me.id, &())?,
            Self::Status(Some(status)) => {
                let until = time_of_end::<S>(status.until.as_ref(), entry.time)?;
                storage.set_row(me.id, &(), entry.index, &Status { until, text: status.text.clone() })?;
            }
        }
        storage.set_profile(me.id, &profile)?;
        entry.notify_of_profile(me, &me.name, self.setting());
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::BadRequest => {
                Refusal::new(code, format!("a {} must end in the future, and within 366 days", self.setting()))
            }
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
        Cost::Flat(3)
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
