//! The `ticket` request. A ticket is a random token that replaces the password at later logins.

pub(crate) mod push;

use super::arguments::{BadArguments, pair};
use super::paging::notices::Loss;
use super::{Op, OpKind, Request};
use crate::limits::TICKETS_PER_ACCOUNT_MAX;
use crate::rules::ApplyContext;
use crate::{AccountId, Feature, Name, Outcome, Storage, Subscribed, TicketHash};

pub(super) const TICKET: Op = Op {
    name: "ticket",
    needs_login: true,
    kind: |_| OpKind::Repeatable,
    help: "ticket or ticket|end or ticket|end|name|sha256: creates a ticket, which replaces the password at login; or \
           revokes this one, or the account's ticket with this SHA-256, which needs no login",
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

pub(crate) fn change<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
    ticket: &TicketHash,
    ends: bool,
) -> Result<Outcome, S::Error> {
    let known = storage.tickets(account)?;
    if ends {
        storage.remove_tickets(account, Some(ticket))?;
        if known == [*ticket] {
            entry.report_loss(storage, account, Loss::Ticket)?;
        }
    } else {
        if known.len() >= TICKETS_PER_ACCOUNT_MAX && storage.has_feature(Feature::SubscribedTicketsLast) {
            // The oldest ticket is often that of the phone that gets the account's pages.
            let subscriptions = storage.subscriptions(Subscribed::Account(account))?;
            let unsubscribed =
                known.iter().find(|one| subscriptions.iter().all(|subscription| subscription.ticket != **one));
            storage.remove_tickets(account, Some(unsubscribed.unwrap_or(&known[0])))?;
            entry.report_loss(storage, account, Loss::Ticket)?;
        }
        storage.insert_ticket(account, ticket, entry.index, TICKETS_PER_ACCOUNT_MAX)?;
    }
    push::remove_orphaned_subscriptions(storage, entry, account)?;
    Ok(Outcome::Ticket)
}
