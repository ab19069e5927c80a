//! Display names, quiet hours, pins and links: parsers for the replies to their requests, and a shorthand for `redeem`.

use std::fmt;

use chat::{DataLine, ErrCode, Millis, ON_CALL, ON_CALL_PREFIX, OkLine, Person, Refusal};

use crate::{Client, FinalLine, Reply, RequestError};

/// The settings of the logged-in account, from the reply to `profile`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Profile {
    /// The display name, which is empty if the account has none.
    pub display_name: String,
    /// Whether the account is an admin.
    pub is_admin: bool,
    /// When the pause of the account's notifications ends, if one is set. This does not include the quiet hours.
    pub paused_until: Option<Millis>,
    /// The daily quiet hours, such as `22:00-07:00[Europe/Berlin]`, or an empty string for none.
    pub quiet_hours: String,
    /// The latest resets of the account's password, the oldest first.
    pub resets: Vec<PasswordReset>,
}

/// A reset of an account's password, which its owner should be told about.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PasswordReset {
    /// The admin who created the reset link, or `@operator`.
    pub by: String,
    /// When the password was reset.
    pub time: Millis,
}

/// An `@name` that has alerted no one, from the reply to `mentions`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnmatchedMention {
    /// The name, without its `@`.
    pub name: String,
    /// Whether the account exists, but is not in the message's chat. Otherwise no account has the name.
    pub is_outside: bool,
}

/// An `@name` that has mentioned the account of that name, and not a person on call, from the reply to `mentions`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShadowedMention {
    /// The name, without its `@`.
    pub name: String,
    /// The room whose person on call it would have meant.
    pub room: String,
}

impl fmt::Display for ShadowedMention {
    /// Prints a warning for the writer.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, room } = self;
        write!(f, "@{name} means the account of that name, and not the person on call in {room}")?;
        if name == ON_CALL {
            write!(f, "; @{ON_CALL_PREFIX}{} mentions them", room.trim_start_matches('#'))?;
        }
        Ok(())
    }
}

impl Reply {
    /// Returns the accounts in the reply to `people` or `whois`. Display names are not unique, so always show the account name too.
    pub fn people(&self) -> impl Iterator<Item = Person> {
        self.data.iter().filter_map(|line| Person::parse(line))
    }

    /// Returns the account's settings if this is the successful reply to a `profile` without arguments.
    pub fn profile(&self) -> Option<Profile> {
        let OkLine::Profile { .. } = self.final_line.ok_line()? else { return None };
        let mut profile = Profile::default();
        for line in self.data_lines() {
            match line {
                DataLine::ProfileName { display_name } => display_name.clone_into(&mut profile.display_name),
                DataLine::ProfileRole { is_admin } => profile.is_admin = is_admin,
                DataLine::ProfilePause { until } => profile.paused_until = until,
                DataLine::ProfileQuiet { hours } => hours.clone_into(&mut profile.quiet_hours),
                DataLine::PasswordReset { by, time } => profile.resets.push(PasswordReset { by: by.to_owned(), time }),
                _ => {}
            }
        }
        Some(profile)
    }

    /// Returns the names in the reply to `mentions` that an account has kept from a person on call.
    pub fn shadowed_mentions(&self) -> impl Iterator<Item = ShadowedMention> {
        self.data_lines().filter_map(|line| {
            let DataLine::Shadowed { name, room } = line else { return None };
            Some(ShadowedMention { name: name.to_owned(), room: room.to_owned() })
        })
    }

    /// Returns the names in the reply to `mentions` that have alerted no one.
    pub fn unmatched_mentions(&self) -> impl Iterator<Item = UnmatchedMention> {
        self.data_lines().filter_map(|line| {
            let DataLine::Unmatched { name, has_account } = line else { return None };
            Some(UnmatchedMention { name: name.to_owned(), is_outside: has_account })
        })
    }
}

impl FinalLine {
    /// If this line ends a page of `people` that is not the last, returns the name after which the next page begins.
    pub fn next_people_after(&self) -> Option<&str> {
        let OkLine::People { next_after, .. } = self.ok_line()? else { return None };
        next_after
    }

    /// If this line ends the reply to `pins`, returns whether every member of the room can set its topic.
    pub fn members_can_set_topic(&self) -> Option<bool> {
        let OkLine::Pins { members_set_topic, .. } = self.ok_line()? else { return None };
        Some(members_set_topic)
    }
}

impl Client {
    /// Uses an invitation or a reset link, and logs in to the account. The client logs in again after every reconnect.
    ///
    /// The result is that of `create` for an invitation, and that of `login` for a reset. If the reply was lost, the client finds out
    /// what happened by logging in, and the result is then that of `login` in both cases.
    pub async fn redeem(&self, token: &str, name: &str, password: &str) -> Result<FinalLine, RequestError> {
        if token.contains('|') || name.contains('|') {
            let text = "the token or the name contains a '|'; the request was not sent";
            return Ok(FinalLine::new(Refusal::new(ErrCode::BadRequest, text)));
        }
        self.final_line(format!("redeem|{token}|{name}|{password}")).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: &str = "2026-11-21T14:40:00.000Z";

    fn reply(lines: &str) -> Reply {
        let mut data: Vec<String> = lines.replace("TIME", TIME).lines().map(str::to_owned).collect();
        let final_line = FinalLine::from_wire(&data.pop().expect("a final line"), None);
        Reply { data, key: None, final_line }
    }

    #[test]
    fn a_profile_is_parsed_only_from_the_reply_that_lists_it() {
        let time = Millis::parse(TIME).expect("a time");
        let listed = "profile|name|A | B\nprofile|role|admin\nprofile|pause|TIME\nprofile|quiet|\nprofile|later|x\n\
                      reset|@operator|TIME\nok|profile|6";
        let expected = Profile {
            display_name: "A | B".to_owned(),
            is_admin: true,
            paused_until: Some(time),
            quiet_hours: String::new(),
            resets: vec![PasswordReset { by: "@operator".to_owned(), time }],
        };
        assert_eq!(reply(listed).profile(), Some(expected));
        assert_eq!(["ok|profile|name", "err|BAD_REQUEST|no such op"].map(|last| reply(last).profile()), [None, None]);
    }

    #[test]
    fn final_lines_give_the_next_page_and_who_can_set_the_topic() {
        assert_eq!(reply("ok|people|0|bob").final_line.next_people_after(), Some("bob"));
        assert_eq!(reply("ok|people|2|").final_line.next_people_after(), None);
        for (last, can_set) in
            [("ok|pins|#ops|0|members", Some(true)), ("ok|pins|#ops|3|owner", Some(false)), ("ok|pin|3", None)]
        {
            assert_eq!(reply(last).final_line.members_can_set_topic(), can_set, "{last}");
        }
    }
}
