//! The outcomes of applying commands. Their printed form is stored with idempotency keys, and is part of digests.
//!
//! A refusal prints only its code, and gets the sentence of that code when it is read. So a better wording in a later
//! version changes no digest and no stored key.

use std::fmt;

use crate::grammar::{ErrCode, Millis, Refusal, number};
use crate::types::pager::TriggerResult;
use crate::types::{AccountId, Level, LinkId, MessageId};

/// The result of applying a command from the log. It is the same on every replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The account was created; its id is the index of the log entry.
    Created(AccountId),
    /// The account was deleted.
    Deleted,
    /// The message is stored. A repeat with the same idempotency key returns the original `id` and `online`.
    Sent {
        /// The message's id.
        id: MessageId,
        /// Whether the recipient was online when the leader accepted it: `ok|sent` or `ok|queued`. Always true for a room.
        online: bool,
        /// The time of the log entry. `Display` leaves it out, because digests and idempotency records store it separately.
        time: Millis,
    },
    /// The account is a member of the room, which has this many members.
    Joined(u64),
    /// The account is no longer in the room.
    Left,
    /// A setting of the room was changed.
    RoomSet,
    /// The room was deleted.
    RoomEnded,
    /// The command has done a part of its work, and must be submitted again.
    Unfinished,
    /// The number of messages that were erased. A repeat with the same idempotency key returns the original count.
    Erased(u64),
    /// The command succeeded and has no result to report, as for an edit, a reaction, a block or internal bookkeeping.
    Noted,
    /// The account has this notification level for the chat.
    Level(Level),
    /// A `trigger` has opened or repeated an incident.
    Triggered {
        /// The incident's id.
        id: MessageId,
        /// Whether the trigger opened a new incident, added its text to an unresolved one, or changed nothing.
        result: TriggerResult,
        /// The time of the log entry, which `Display` leaves out as it does for `Sent`.
        time: Millis,
    },
    /// The command succeeded with a count: the incidents that a request matched, the job heartbeats that a room has
    /// after a `heartbeat` request, or the records of an import that have been applied so far.
    Counted(u64),
    /// A tap on a page was used. If neither number is above 0, all its incidents had been resolved or acknowledged.
    Tapped {
        /// The number of incidents that it has silenced.
        acknowledged: u64,
        /// The number of the page's incidents that go on paging, usually because they have got worse.
        paging: u64,
    },
    /// The account has the new password.
    PasswordSet,
    /// The ticket was created or revoked.
    Ticket,
    /// An invitation or a reset link was created.
    LinkCreated(LinkId),
    /// The messages up to this id were acknowledged, now or by an earlier request with the same idempotency key.
    Acked(MessageId),
    /// A `Command::Mark` was applied: its messages are marked as delivered or read.
    Marked,
    /// An `expire` command removed messages whose retention had passed.
    Expired {
        /// The number of removed messages.
        messages: u64,
        /// Whether the command reached its limit, so that there may be more to remove.
        more: bool,
    },
    /// The command was refused, and nothing changed. The refusal comes from [`Refusal::of`], so its error text follows from the code.
    Refused(Refusal),
}

impl Outcome {
    /// Creates the outcome of a refused command, with the standard error text for the code.
    pub fn refused(code: ErrCode) -> Self {
        Outcome::Refused(Refusal::of(code))
    }

    /// Parses the form that `Display` prints. `time` is the time of the log entry, which that form leaves out.
    pub fn parse(printed: &str, time: Millis) -> Option<Self> {
        let (word, rest) = printed.split_once('|')?;
        if word == "err" {
            return ErrCode::from_token(rest).map(Outcome::refused);
        }
        let (what, value) = rest.split_once('|').map_or((rest, None), |(what, value)| (what, Some(value)));
        let number = || value.and_then(number::parse);
        Some(match (word, what, value) {
            ("ok", "created", _) => Outcome::Created(AccountId(number()?)),
            ("ok", "deleted", None) => Outcome::Deleted,
            ("ok", "sent" | "queued", _) => Outcome::Sent { id: MessageId(number()?), online: what == "sent", time },
            ("ok", "joined", _) => Outcome::Joined(number()?),
            ("ok", "left", None) => Outcome::Left,
            ("ok", "set", None) => Outcome::RoomSet,
            ("ok", "ended", None) => Outcome::RoomEnded,
            ("ok", "parting", None) => Outcome::Unfinished,
            ("ok", "erased", _) => Outcome::Erased(number()?),
            ("ok", "noted", None) => Outcome::Noted,
            ("ok", "level", Some(word)) => Outcome::Level(Level::from_token(word)?),
            ("ok", "triggered", Some(value)) => {
                let (id, result) = value.split_once('|')?;
                Outcome::Triggered {
                    id: MessageId(number::parse(id)?),
                    result: TriggerResult::from_token(result)?,
                    time,
                }
            }
            ("ok", "counted", _) => Outcome::Counted(number()?),
            ("ok", "tapped", Some(value)) => {
                let (acknowledged, paging) = value.split_once('|')?;
                Outcome::Tapped { acknowledged: number::parse(acknowledged)?, paging: number::parse(paging)? }
            }
            ("ok", "passwd", None) => Outcome::PasswordSet,
            ("ok", "ticket", None) => Outcome::Ticket,
            ("ok", "link", _) => Outcome::LinkCreated(LinkId(number()?)),
            ("ok", "acked", _) => Outcome::Acked(MessageId(number()?)),
            ("ok", "marked", None) => Outcome::Marked,
            ("ok", "expired", Some(value)) => {
                let (messages, more) = value.strip_suffix("|more").map_or((value, false), |messages| (messages, true));
                Outcome::Expired { messages: number::parse(messages)?, more }
            }
            _ => return None,
        })
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Created(id) => write!(f, "ok|created|{id}"),
            Outcome::Deleted => f.write_str("ok|deleted"),
            // The digest of each message has this, so it avoids `write!`.
            Outcome::Sent { id, online, .. } => {
                f.write_str(if *online { "ok|sent|" } else { "ok|queued|" })?;
                f.write_str(itoa::Buffer::new().format(id.0))
            }
            Outcome::Joined(members) => write!(f, "ok|joined|{members}"),
            Outcome::Left => f.write_str("ok|left"),
            Outcome::RoomSet => f.write_str("ok|set"),
            Outcome::RoomEnded => f.write_str("ok|ended"),
            Outcome::Unfinished => f.write_str("ok|parting"),
            Outcome::Erased(count) => write!(f, "ok|erased|{count}"),
            Outcome::Noted => f.write_str("ok|noted"),
            Outcome::Level(level) => write!(f, "ok|level|{}", level.as_str()),
            Outcome::Triggered { id, result, .. } => write!(f, "ok|triggered|{id}|{result}"),
            Outcome::Counted(count) => write!(f, "ok|counted|{count}"),
            Outcome::Tapped { acknowledged, paging } => write!(f, "ok|tapped|{acknowledged}|{paging}"),
            Outcome::PasswordSet => f.write_str("ok|passwd"),
            Outcome::Ticket => f.write_str("ok|ticket"),
            Outcome::LinkCreated(id) => write!(f, "ok|link|{id}"),
            Outcome::Acked(id) => write!(f, "ok|acked|{id}"),
            Outcome::Marked => f.write_str("ok|marked"),
            Outcome::Expired { messages, more: false } => write!(f, "ok|expired|{messages}"),
            Outcome::Expired { messages, more: true } => write!(f, "ok|expired|{messages}|more"),
            Outcome::Refused(refusal) => write!(f, "err|{}", refusal.code),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TIME: Millis = Millis(9);

    #[test]
    fn outcomes_round_trip() {
        let mut table = vec![
            (Outcome::Created(AccountId(12)), "ok|created|12".to_owned()),
            (Outcome::Deleted, "ok|deleted".to_owned()),
            (Outcome::Sent { id: MessageId(77), online: true, time: TIME }, "ok|sent|77".to_owned()),
            (Outcome::Sent { id: MessageId(u64::MAX), online: false, time: TIME }, format!("ok|queued|{}", u64::MAX)),
            (Outcome::Joined(12), "ok|joined|12".to_owned()),
            (Outcome::Left, "ok|left".to_owned()),
            (Outcome::RoomSet, "ok|set".to_owned()),
            (Outcome::RoomEnded, "ok|ended".to_owned()),
            (Outcome::Unfinished, "ok|parting".to_owned()),
            (Outcome::Erased(3), "ok|erased|3".to_owned()),
            (Outcome::PasswordSet, "ok|passwd".to_owned()),
            (Outcome::Ticket, "ok|ticket".to_owned()),
            (Outcome::LinkCreated(LinkId(90)), "ok|link|90".to_owned()),
            (Outcome::Noted, "ok|noted".to_owned()),
            (Outcome::Level(Level::Mentioned), "ok|level|mentioned".to_owned()),
            (Outcome::Acked(MessageId(0)), "ok|acked|0".to_owned()),
            (
                Outcome::Triggered { id: MessageId(52), result: TriggerResult::Same, time: TIME },
                "ok|triggered|52|same".to_owned(),
            ),
            (Outcome::Counted(2), "ok|counted|2".to_owned()),
            (Outcome::Tapped { acknowledged: 2, paging: 1 }, "ok|tapped|2|1".to_owned()),
            (Outcome::Marked, "ok|marked".to_owned()),
            (Outcome::Expired { messages: 7, more: false }, "ok|expired|7".to_owned()),
            (Outcome::Expired { messages: 7, more: true }, "ok|expired|7|more".to_owned()),
        ];
        table.extend(ErrCode::ALL.iter().map(|code| (Outcome::refused(*code), format!("err|{code}"))));
        for (outcome, printed) in table {
            assert_eq!(outcome.to_string(), printed);
            assert_eq!(Outcome::parse(&printed, TIME), Some(outcome));
        }
    }

    #[test]
    fn malformed_outcomes_are_rejected() {
        for printed in [
            "",
            "ok",
            "ok|sent",
            "ok|sent|",
            "ok|sent|x",
            "ok|deleted|1",
            "ok|erased",
            "ok|passwd|x",
            "err",
            "err|NOPE",
            "err|BUSY|x",
        ] {
            assert_eq!(Outcome::parse(printed, TIME), None, "{printed:?}");
        }
    }

    proptest! {
        #[test]
        fn reading_never_panics(printed in "(ok|err)?[|a-zA-Z_0-9\\PC]{0,20}") {
            if let Some(outcome) = Outcome::parse(&printed, TIME) {
                prop_assert_eq!(Outcome::parse(&outcome.to_string(), TIME), Some(outcome));
            }
        }
    }
}
