//! Handlers for `ticket`, which creates and revokes login tickets.
//!
//! A ticket is shown once, to the connection that asked for it. A stolen one does not let a thief take the account over: a connection
//! that logged in with a ticket gets no other ticket, and can neither set a password nor delete the account. But what it has done
//! in rooms stays: it can add members, and make another account the owner.

pub(in crate::session) mod devices;
pub(in crate::session) mod push;

use chat::{
    Command, Name, OkLine, Outcome, Password, PasswordFingerprint, Principal, Refusal, Reply, TicketHash, TicketText,
    reads,
};
use sha2::{Digest, Sha256};

use super::context::{HandlerContext, HandlerOutcome, HandlerResult};
use super::operations::unexpected_answer;
use crate::session::messages::SessionOp;

/// What a request does with a ticket.
pub enum TicketAction {
    /// Create a new ticket. `password_fingerprint` identifies the password with which the connection logged in.
    New { password_fingerprint: Option<PasswordFingerprint> },
    /// Return the ticket with which the connection logged in.
    Same(Password),
    /// Revoke the ticket with this hash.
    Ended(TicketHash),
}

/// Returns the SHA-256 of a ticket, which is all that the state stores of it.
pub fn hash(ticket: &Password) -> TicketHash {
    TicketHash(Sha256::digest(ticket.as_str()).into())
}

pub async fn ticket(ctx: HandlerContext, principal: Principal, wanted: TicketAction) -> HandlerResult {
    let password_fingerprint = match wanted {
        TicketAction::Ended(ticket) => {
            let command = Command::Ticket { principal, password_fingerprint: None, ticket, ends: true };
            return match ctx.write(command).await? {
                Outcome::Ticket => Ok(show(&ctx, None)),
                other => Err(ticket_refusal_reply(other)),
            };
        }
        // The same ticket again, if it is still valid.
        TicketAction::Same(ticket) => {
            ctx.read(reads::CheckTicket { name: principal.name, hash: hash(&ticket) }).await?;
            return Ok(show(&ctx, Some(ticket)));
        }
        TicketAction::New { password_fingerprint } => password_fingerprint,
    };
    let ticket = Password::ticket(ctx.random_bits().await?);
    match ctx.write(Command::Ticket { principal, password_fingerprint, ticket: hash(&ticket), ends: false }).await? {
        Outcome::Ticket => Ok(show(&ctx, Some(ticket))),
        other => Err(ticket_refusal_reply(other)),
    }
}

/// Revokes a ticket of which the client has only the hash. The answer is the same if there is none, and costs no log entry.
pub async fn revoke(ctx: HandlerContext, name: Name, ticket: TicketHash) -> HandlerResult {
    if let Ok((principal, _)) = ctx.try_read(SessionOp::Read, reads::CheckTicket { name, hash: ticket }).await? {
        ctx.write(Command::Ticket { principal, password_fingerprint: None, ticket, ends: true }).await?;
    }
    Ok(show(&ctx, None))
}

/// Writes the final line with `ticket`, or with an empty field after a revocation (`None`).
fn show(ctx: &HandlerContext, ticket: Option<Password>) -> HandlerOutcome {
    let end = ctx.done(OkLine::Ticket { ticket: TicketText(ticket.as_ref().map_or("", Password::as_str)) });
    ticket.map_or(end, HandlerOutcome::Ticket)
}

fn ticket_refusal_reply(outcome: Outcome) -> Reply<'static> {
    match outcome {
        Outcome::Refused(refusal) => Refusal::into(refusal),
        other => unexpected_answer(&other),
    }
}
