//! The names by which a person mentions a team: `@oncall`, `@oncall-ops` and `@ops`.

use std::fmt;

use super::{BETWEEN_MENTIONS, BETWEEN_NAMES};
use crate::grammar::number;
use crate::types::name::ALL;
use crate::types::{AccountId, Mentions, Name};

/// The name of whoever is on call in the message's own room.
pub const ON_CALL: &str = "oncall";
/// What precedes the name of another room, without its `#`.
pub const ON_CALL_PREFIX: &str = "oncall-";

/// Who was on call for one name in a message. That depends on the time zone database, so the replica that receives the message works
/// it out, and writes it into the entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnCallMention {
    /// The name after the `@`.
    pub name: Name,
    /// The room that it stands for.
    pub room: AccountId,
    /// The person on call there.
    pub account: AccountId,
}

impl OnCallMention {
    /// Prints several as one field of a log entry.
    pub(crate) fn write_list(list: &[Self], out: &mut impl fmt::Write) -> fmt::Result {
        for (at, Self { name, room, account }) in list.iter().enumerate() {
            if at > 0 {
                out.write_char(BETWEEN_MENTIONS)?;
            }
            write!(out, "{name}{BETWEEN_NAMES}{room}{BETWEEN_NAMES}{account}")?;
        }
        Ok(())
    }

    /// Reads what [`Self::write_list`] prints.
    pub(crate) fn parse_list(printed: &str) -> Option<Box<[Self]>> {
        let parse = |one: &str| {
            let (name, ids) = one.split_once(BETWEEN_NAMES)?;
            let (room, account) = ids.split_once(BETWEEN_NAMES)?;
            let name = Name::from_log(name).ok()?;
            Some(Self { name, room: AccountId(number::parse(room)?), account: AccountId(number::parse(account)?) })
        };
        printed.split(BETWEEN_MENTIONS).map(parse).collect()
    }
}

impl Mentions {
    /// Whether one of the mentions means a person on call, unless an account has its name.
    pub fn may_mean_on_call(&self) -> bool {
        self.iter().flat_map(team_names).any(is_on_call_name)
    }

    /// Whether one of the mentions could mean a team, given the names that are known to be those of people.
    pub fn may_mean_team(&self, is_person: impl Fn(&str) -> bool) -> bool {
        self.iter()
            .any(|names| team_names(names).next().is_some() && !names.iter().any(|name| is_person(name.as_str())))
    }
}

/// Returns whether a name has the form of `oncall` or `oncall-ops`.
pub(crate) fn is_on_call_name(name: &Name) -> bool {
    name.as_str() == ON_CALL || name.as_str().starts_with(ON_CALL_PREFIX)
}

/// Returns those candidates of one mention that can mean a team, the longest first. A name before a slash, as in `@types/node`, cannot.
pub(crate) fn team_names(names: &[Name]) -> impl Iterator<Item = &Name> {
    let before_slash = names.first().and_then(|longest| longest.as_str().split_once('/')).map(|(scope, _)| scope);
    let means_all = names.iter().any(|name| name.as_str() == ALL || name.is_alias_of_all());
    names.iter().filter(move |name| !means_all && Some(name.as_str()) != before_slash)
}
