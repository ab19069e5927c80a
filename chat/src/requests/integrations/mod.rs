//! The `integration` request, which manages the keys of a room. This file parses it.
//!
//! A key acts as a *program account*: an account that no password matches, and that is never a member of a room. So it cannot read, own a
//! room or be paged, and no rule for members needs an exception for it. The few requests that it may make ask
//! [`crate::core::rights::room_for`].
//!
//! The account is created with the first key of its name, and outlasts its keys. Incidents belong to the account, so a new key of the
//! same name continues where a revoked one stopped. Any room can use the name, so nothing that can be used up is counted for the account.
//! Rooms share names because every team has an `alertmanager`. Rate limits therefore count by key, and idempotency keys by room.

pub(crate) mod changes;

use super::arguments::{BadArguments, id, pair, required};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::rights::Deed;
use crate::grammar::split_field;
use crate::types::{IntegrationId, KeyPurpose, Name};
use changes::{IntegrationAction, IntegrationChange};

pub(super) const INTEGRATION: Op = Op {
    name: "integration",
    deeds: &[Deed::ManageKeys],
    kind: |args| match split_field(args) {
        None | Some((_, "" | "readings")) => OpKind::Read,
        Some(_) => OpKind::Keyed,
    },
    help: "integration|#room[|revoke|id] or integration|#room|create|page, post or calendar|name: the keys of programs",
    examples: &["integration|#ops|readings", "integration|#ops|create|page|bob", "integration|#ops|revoke|7"],
    reply: ReplyShape::Pages(&["integration", "reading"]),
    read: |args| {
        let (room, args) = split_field(args).unwrap_or((args, ""));
        let room = required(room, "room")?;
        if matches!(args, "" | "readings") {
            return Ok(Request::Integrations { room: Name::fold_room(room)?, with_readings: !args.is_empty() });
        }
        match split_field(args).unwrap_or((args, "")) {
            ("create", args) => parse_create(room, args),
            ("revoke", digits) => {
                let action = IntegrationAction::Revoke(IntegrationId(id(digits)?.0));
                Ok(Request::Change(Change::Integration(Box::new(IntegrationChange {
                    room: Name::fold_room(room)?,
                    action,
                }))))
            }
            (other, _) => Err(BadArguments::unknown("action", other, ["create", "revoke", "readings"])),
        }
    },
};

fn parse_create(room: &str, args: &str) -> Result<Request, BadArguments> {
    let (purpose, name) = pair(args, "purpose", "name")?;
    let purpose =
        KeyPurpose::from_token(purpose).ok_or_else(|| BadArguments::unknown("purpose", purpose, KeyPurpose::ALL))?;
    let name = Name::fold(required(name, "name")?)?;
    name.check_new_name()?;
    Ok(Request::CreateIntegration { room: Name::fold_room(room)?, purpose, name })
}
