//! Turns the outcome of a command into its reply.

use super::command::Command;
use crate::core::outcome::Outcome;
use crate::grammar::{ErrCode, OkLine, Refusal, Reply};
use crate::requests::admin::first_admin::HAS_ADMIN;
use crate::requests::operator::AccountChange;
use crate::types::Principal;

impl Outcome {
    /// Builds the final line of the reply to `command`. Returns `None` for delivery receipts, for which no client waits; for a ticket,
    /// which only its connection knows; for a [`crate::Change`], which builds its own line; and for an outcome that this command cannot
    /// have.
    pub fn reply<'a>(&'a self, command: &'a Command) -> Option<Reply<'a>> {
        let done = match (self, command) {
            (Outcome::Refused(Refusal { code, .. }), Command::Send { to, .. }) => {
                return Some(Refusal::of_send(*code, to.as_str()).into());
            }
            (Outcome::Refused(_), Command::Change { .. }) => return None,
            (Outcome::Refused(refusal), Command::Operator { name: room, change: AccountChange::Owner(owner), .. }) => {
                let text = match refusal.code {
                    ErrCode::NoSuchRoom => format!("there is no room {room}"),
                    ErrCode::NoSuchUser => format!("there is no account {owner}"),
                    ErrCode::NotAMember => format!("{owner} is not a member of {room}; any member can add the account"),
                    _ => return Some(refusal.into()),
                };
                return Some(Refusal::new(refusal.code, text).into());
            }
            (Outcome::Refused(Refusal { code: code @ ErrCode::NoSuchMessage, .. }), Command::OperatorErase(_)) => {
                return Some(Refusal::new(*code, "one of these messages does not exist; nothing was erased").into());
            }
            (
                Outcome::Refused(Refusal { code: code @ ErrCode::Forbidden, .. }),
                Command::Operator { name, change: AccountChange::Admin(_), .. },
            ) => {
                return Some(
                    Refusal::new(
                        *code,
                        format!("an admin needs a password; set one first: plainsong account password {name}"),
                    )
                    .into(),
                );
            }
            (
                Outcome::Refused(Refusal { code: code @ ErrCode::BadName, .. }),
                Command::Operator { name, change: AccountChange::Password(_) | AccountChange::Admin(_), .. },
            ) => {
                let text = format!(
                    "{name} is an integration, as which nobody can log in; the owner of a room manages its keys"
                );
                return Some(Refusal::new(*code, text).into());
            }
            (Outcome::Refused(refusal), Command::FirstAdminLink(_)) => {
                return Some(Refusal::new(refusal.code, HAS_ADMIN).into());
            }
            (Outcome::Refused(refusal), _) => return Some(refusal.into()),
            (Outcome::Created(_), Command::Create { name, .. } | Command::Operator { name, .. }) => {
                OkLine::Create { name: name.as_str() }
            }
            (
                Outcome::Deleted,
                Command::Delete { principal: Principal { name, .. }, .. } | Command::Operator { name, .. },
            ) => OkLine::Delete { name: name.as_str() },
            (Outcome::Sent { id, online, time }, Command::Send { to, .. }) => {
                OkLine::Sent { to: to.as_str(), id: *id, online: *online, time: *time }
            }
            (Outcome::RoomEnded, Command::Operator { name: room, .. }) => OkLine::End { room: room.as_str() },
            (Outcome::RoomSet, Command::Operator { name: room, .. }) => OkLine::Set { room: room.as_str() },
            (Outcome::Erased(count), Command::Erase { .. } | Command::OperatorErase(_)) => {
                OkLine::Erase { count: *count }
            }
            (
                Outcome::PasswordSet,
                Command::Passwd { principal: Principal { name, .. }, .. } | Command::Operator { name, .. },
            ) => OkLine::Passwd { name: name.as_str() },
            (Outcome::Noted, Command::Operator { .. } | Command::Forget | Command::FirstAdminLink(_)) => OkLine::Noted,
            (Outcome::Acked(id), Command::Ack { .. }) => OkLine::Ack { id: *id },
            _ => return None,
        };
        Some(Reply::Ok(done))
    }
}
