//! The rules: the effect of a command on the state.
//!
//! [`apply`] is deterministic and total. It never panics, whatever its input. It reads nothing local: no clock, no
//! configuration, no presence. Values that could differ between replicas are arguments, and so are limits (see
//! [`Quota`]).
//!
//! **The principal.** A command names its principal: the account to which its connection was logged in. If that account was deleted before
//! the command is applied, the deletion has logged the connection out. So the command is refused like one without a login: `NOT_LOGGED_IN`.
//! Only `delete` gets `NO_SUCH_USER`: the protocol promises that this code means "done" after a delete whose answer was lost. A new account
//! of the same name is never changed. The same holds for an account that was suspended, which can still revoke its tickets.
//!
//! **Passwords.** A connection can be logged in with a password that has just been replaced. So a command whose effect outlasts the
//! connection (a new password, a ticket, a deletion) names the password of its login, and is refused if that has changed.
//!
//! **Formats.** A rule that came with a later release applies from the log entry that enabled its format ([`crate::StorageBase::has_feature`]).
//!
//! **Keys.** The key is looked up before the state. So a repeat gets the first answer even if the request would now be
//! refused, perhaps because the recipient was deleted meanwhile. Only `ok` is remembered.

use super::command::Command;
use crate::core::context::{ApplyContext, OrRefused, Refused, catch_refusal};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::grammar::{ErrCode, Millis};
use crate::limits::{KEYS_PER_ACCOUNT_MAX, OPERATOR_KEYS_MAX};
use crate::requests::change::Change;
use crate::requests::company::links::is_linked;
use crate::requests::rooms::messages::room_for_message;
use crate::requests::{accounts, forget, import, message_changes, messages, retention, tickets};
use crate::storage::{Account, IdempotencyRecord, OPERATOR, Storage};
use crate::types::{AccountId, MessageId, PasswordFingerprint};

/// Applies one committed command to the storage.
///
/// `index` is the index of its log entry, and the id of what it creates. Indexes ascend from call to call. The leader has added `time`,
/// `online` (whether the recipient of a `send` was online) and `quota` to the entry. What connected clients must be told is appended to
/// `effects`, in order. An error comes from the storage: the caller then rolls back the whole transaction.
pub fn apply<S: Storage>(
    storage: &mut S,
    index: u64,
    time: Millis,
    online: bool,
    quota: &Quota,
    command: &Command,
    effects: &mut Vec<Effect>,
) -> Result<Outcome, S::Error> {
    if let Some(outcome) = early_outcome(storage, command)? {
        return Ok(outcome);
    }
    let mut entry = ApplyContext { index, time, online, quota, deliveries: 0, effects };
    let outcome = catch_refusal(execute(storage, command, &mut entry))?.unwrap_or_else(Outcome::refused);
    // A command that takes several entries continues under the same key.
    if let Some(key) = command.key()
        && !matches!(outcome, Outcome::Refused(_) | Outcome::Unfinished)
    {
        let record = IdempotencyRecord { request: command.request_digest(), outcome: outcome.to_string(), time };
        let (account, keep) = key_owner(storage, command)?;
        storage.insert_key(account, key, index, &record, keep)?;
    }
    Ok(outcome)
}

fn execute<S: Storage>(storage: &mut S, command: &Command, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
    let index = entry.index;
    Ok(match command {
        Command::Create { name, password } => {
            accounts::may_sign_up(storage, name, entry.quota)?;
            accounts::create(storage, Account { id: AccountId(index), name: name.clone(), password: password.clone() })?
        }
        Command::Redeem(redemption) => redemption.apply(storage, entry)?,
        Command::Delete { principal, .. } => accounts::delete(storage, principal, entry)?,
        Command::Send { principal, to, text, context, .. } if to.is_room() => {
            entry.post_to_room(storage, principal, to, text, context)?
        }
        Command::Send { principal, to, text, context, .. } => {
            messages::send(storage, principal, to, text, context, entry)?
        }
        Command::Erase { principal, ids, .. } => messages::erase(storage, principal, ids, entry)?,
        Command::Change { principal, change, .. } => change.apply(storage, principal, entry)?,
        Command::Company(company) => company.apply(storage, entry)?,
        Command::Passwd { principal, .. } if is_linked(storage, principal.id)? => {
            return Err(Refused(ErrCode::Forbidden));
        }
        Command::Passwd { principal, password, .. } => {
            accounts::change_own_password(storage, entry, principal.id, password)?
        }
        Command::Ticket { principal, ticket, ends: false, .. } => {
            tickets::create(storage, entry, principal.id, ticket)?
        }
        Command::Ticket { principal, ticket, ends: true, password_fingerprint } => {
            tickets::revoke(storage, entry, principal.id, ticket, password_fingerprint.is_some())?
        }
        Command::Operator { name, change, .. } => accounts::apply_operator_change(storage, entry, name, change)?,
        Command::OperatorErase(erasure) => erasure.apply(storage, entry)?,
        Command::Ack { principal, id, ranges, .. } => {
            messages::mark(storage, principal.id, ranges, (*id).min(newest_before(index)), entry)?;
            Outcome::Acked(*id)
        }
        Command::Mark { marks, reads } => {
            for (account, ranges) in marks {
                messages::mark(storage, *account, ranges, newest_before(index), entry)?;
            }
            for mark in reads.iter() {
                entry.read(storage, mark)?;
            }
            Outcome::Marked
        }
        Command::ActivityRecord { activity_kind, accounts } => {
            activity_kind.apply(storage, accounts, entry)?;
            Outcome::Noted
        }
        Command::Forget => forget::apply(storage, entry)?,
        Command::RevokeLinks => {
            entry.revoke_links(storage, |_| true)?;
            Outcome::Noted
        }
        Command::FirstAdminLink(hash) => entry.create_first_admin_link(storage, *hash)?,
        Command::Import(record) => import::apply(storage, record, entry)?,
        Command::Pushed(pushed) => pushed.apply(storage, entry)?,
        Command::ShownPushes(shown) => shown.apply(storage, index)?,
        Command::Paging(record) => record.apply(storage, entry)?,
        Command::Phone(record) => record.apply(storage, entry)?,
        Command::Kept(kept) => kept.apply(storage, entry)?,
        Command::Tell(account) => entry.send_pager_message(storage, *account)?,
        Command::Expire(now) => retention::expire(storage, now.clamped_to(newest_before(index)), entry)?,
    })
}

/// Returns the outcome of a command that must not be carried out: its account was deleted or suspended, its password has changed, or its
/// idempotency key is already known. Returns `None` for any other command.
fn early_outcome<S: Storage>(storage: &S, command: &Command) -> Result<Option<Outcome>, S::Error> {
    if let Some(principal) = command.principal()
        && (storage.account_id(&principal.name)? != Some(principal.id)
            || storage.is_suspended(principal.id)? && !matches!(command, Command::Ticket { ends: true, .. }))
    {
        return Ok(Some(Outcome::refused(ErrCode::NotLoggedIn)));
    }
    if let Some((principal, password_fingerprint)) = command.password_fingerprint()
        && let Some(account) = storage.account(&principal.name)?
        && account.id == principal.id
        && PasswordFingerprint::of(account.password.as_ref()) != password_fingerprint
    {
        return Ok(Some(Outcome::refused(ErrCode::NotLoggedIn)));
    }
    let Some(key) = command.key() else { return Ok(None) };
    let Some(record) = storage.key(key_owner(storage, command)?.0, key)? else { return Ok(None) };
    // A key's record that cannot be read counts as that of another request: a refusal is safe, a second run is not.
    Ok(Some(match Outcome::parse(&record.outcome, record.time) {
        Some(outcome) if record.request == command.request_digest() => outcome,
        _ => Outcome::refused(ErrCode::KeyReused),
    }))
}

/// Returns the account under which a command's idempotency key is stored, and how many keys that account keeps. A program's keys are
/// stored under the room, because other rooms can use the same program account.
#[inline]
fn key_owner<S: Storage>(storage: &S, command: &Command) -> Result<(AccountId, usize), S::Error> {
    let Some(principal) = command.principal() else { return Ok((OPERATOR, OPERATOR_KEYS_MAX)) };
    Ok((room_of_program(storage, command)?.unwrap_or(principal.id), KEYS_PER_ACCOUNT_MAX))
}

/// Predicts the outcome of a command that would change nothing if it were applied now: a refusal, or the stored outcome of its idempotency
/// key. Such a command needs no entry in the log. Returns `None` if it would change the state, or if only applying it shows the outcome.
pub fn predict_outcome<S: Storage>(storage: &S, quota: &Quota, command: &Command) -> Result<Option<Outcome>, S::Error> {
    if let Some(outcome) = early_outcome(storage, command)? {
        return Ok(Some(outcome));
    }
    Ok(catch_refusal(check(storage, quota, command))?.err().map(Outcome::refused))
}

/// Checks a command for the refusals that can be detected without modifying the state.
fn check<S: Storage>(storage: &S, quota: &Quota, command: &Command) -> OrRefused<(), S> {
    match command {
        Command::Create { name, .. } => accounts::may_sign_up(storage, name, quota),
        Command::Company(company) => company.check(storage, quota),
        Command::Redeem(redemption) => redemption.check(storage, quota).map(drop),
        Command::Send { principal, to, text, context, .. } => {
            let to = match to.is_room() {
                true => room_for_message(storage, principal.id, to)?.id,
                false => messages::recipient(storage, principal.id, to, text, quota)?,
            };
            context.facts(storage, principal, to).map(drop)
        }
        Command::Erase { principal, ids, .. } => messages::find_all(storage, principal.id, ids).map(drop),
        Command::Change { principal, change: Change::Message(request), .. }
            if message_changes::is_blocked(storage, principal.id, request)? =>
        {
            Err(Refused(ErrCode::Forbidden))
        }
        Command::Change { principal, change, .. } => change.check(storage, quota, principal),
        _ => Ok(()),
    }
}

/// Returns the greatest message id before the entry at `index`. A connection cannot have been shown more, so a greater id is not accepted.
#[inline]
fn newest_before(index: u64) -> MessageId {
    MessageId(index.saturating_sub(1))
}

/// Returns the room of a command, if a program account has sent it.
pub(crate) fn room_of_program<S: Storage>(storage: &S, command: &Command) -> Result<Option<AccountId>, S::Error> {
    let (principal, room) = match command {
        Command::Send { principal, to, .. } => (principal, to.is_room().then_some(to)),
        Command::Change { principal, change: Change::Paging(request), .. } => (principal, request.room()),
        Command::Change { principal, change: Change::Monitor(monitor), .. } => (principal, monitor.request.room()),
        _ => return Ok(None),
    };
    match room {
        Some(room) if storage.account(&principal.name)?.is_some_and(|account| account.is_program()) => {
            storage.account_id(room)
        }
        _ => Ok(None),
    }
}
