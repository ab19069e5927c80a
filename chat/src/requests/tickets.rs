//! The `ticket` request. A ticket is a random token that replaces the password at later logins.

pub(crate) mod devices;
pub(crate) mod lingering;
pub(crate) mod push;
pub(crate) mod shown_pushes;

use super::arguments::{BadArguments, pair};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::ApplyContext;
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::rights::Deed;
use crate::features::Feature;
use crate::limits::TICKETS_PER_ACCOUNT_MAX;
use crate::pager::chat_changes;
use crate::storage::{Storage, Subscribed};
use crate::types::{AccountId, MessageId, Name, TicketDetails, TicketHash, TicketId};

pub(super) const TICKET: Op = Op {
    name: "ticket",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Repeatable,
    help: "ticket or ticket|end or ticket|end|name|sha256: creates a ticket, which replaces the password at login; or \
           revokes this one, or the account's ticket with this SHA-256, which needs no login",
    examples: &["ticket", "ticket|end"],
    reply: ReplyShape::FinalLine,
    read: |args| match args {
        "" | "end" => Ok(Request::Ticket { ends: !args.is_empty() }),
        _ => revocation(args),
    },
};

/// Parses the arguments `end|name|sha256`. An error quotes none of them, because one may be a ticket.
fn revocation(args: &str) -> Result<Request, BadArguments> {
    let malformed = |mistake: &str| BadArguments::Malformed(mistake.to_owned());
    let args = args.strip_prefix("end|").ok_or_else(|| malformed("the first argument is not 'end'"))?;
    let (name, hash) = pair(args, "name", "SHA-256")?;
    let name = Name::fold(name).map_err(|_| malformed("the name is not valid"))?;
    let ticket = TicketHash::parse(hash).ok_or_else(|| malformed("the SHA-256 is not 64 lower-case hex digits"))?;
    Ok(Request::Revoke { name, ticket })
}

/// Adds a ticket, and evicts an old one if the account has too many. An eviction logs nobody out.
pub(crate) fn create<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
    ticket: &TicketHash,
) -> Result<Outcome, S::Error> {
    let known = storage.tickets(account)?;
    if known.len() >= TICKETS_PER_ACCOUNT_MAX && storage.has_feature(Feature::SubscribedTicketsLast) {
        // The oldest ticket is often that of the phone that gets the account's pages.
        let subscriptions = storage.subscriptions(Subscribed::Account(account))?;
        let unsubscribed =
            known.iter().find(|(_, hash)| subscriptions.iter().all(|subscription| subscription.ticket != *hash));
        remove(storage, entry, account, unsubscribed.unwrap_or(&known[0]))?;
        chat_changes::after_lost_ticket(storage, entry, account)?;
    }
    let id = TicketId(entry.index);
    storage.insert_ticket(account, ticket, id.0, TICKETS_PER_ACCOUNT_MAX)?;
    if storage.has_feature(Feature::Devices) {
        record_use(storage, entry, account, id)?;
    }
    entry.effects.push(Effect::TicketCreated { at: MessageId(entry.index), ticket: id });
    push::remove_orphaned_subscriptions(storage, entry, account)?;
    Ok(Outcome::Ticket)
}

/// Revokes a ticket, if the account has it. `is_sign_out` is described at [`Effect::TicketRevoked`].
pub(crate) fn revoke<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
    ticket: &TicketHash,
    is_sign_out: bool,
) -> Result<Outcome, S::Error> {
    let known = storage.tickets(account)?;
    if let Some(found @ (id, _)) = known.iter().find(|(_, hash)| hash == ticket) {
        entry.effects.push(Effect::TicketRevoked { at: MessageId(entry.index), account, ticket: *id, is_sign_out });
        remove(storage, entry, account, found)?;
        if known.len() == 1 {
            chat_changes::after_lost_ticket(storage, entry, account)?;
        }
    }
    push::remove_orphaned_subscriptions(storage, entry, account)?;
    Ok(Outcome::Ticket)
}

fn remove<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
    (ticket, hash): &(TicketId, TicketHash),
) -> Result<(), S::Error> {
    let label = storage.ticket_details(account, *ticket)?.and_then(|details| details.label);
    entry.effects.push(Effect::TicketRemoved { at: MessageId(entry.index), account, ticket: *ticket, label });
    storage.remove_tickets(account, Some(hash))
}

/// Records that a ticket is in use at the time of this entry, unless it has been revoked.
pub(crate) fn record_use<S: Storage>(
    storage: &mut S,
    entry: &ApplyContext<'_>,
    account: AccountId,
    id: TicketId,
) -> Result<(), S::Error> {
    let Some(details) = storage.ticket_details(account, id)? else { return Ok(()) };
    storage.set_ticket_details(account, id, &TicketDetails { used: Some(entry.time), ..details })
}
