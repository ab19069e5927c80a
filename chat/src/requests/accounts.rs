//! The requests for accounts and logins: `create`, `login`, `logout`, `delete` and `passwd`.

use super::arguments::{BadArguments, no_args};
use super::company::links::{end_pass, unlink};
use super::operator::AccountChange;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::membership::room;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::features::Feature;
use crate::grammar::{ErrCode, split_field};
use crate::pager::chat_changes;
use crate::storage::{Account, ActivityRecord, OPERATOR, Storage};
use crate::types::{AccountId, MessageId, Name, Password, PasswordHash, Principal};

pub(super) const CREATE: Op = Op {
    name: "create",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Unkeyed,
    help: "create|name or create|name|password: creates an account and logs in to it",
    examples: &["create|bob", "create|bob|secret"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (name, password) = name_and_password(args)?;
        name.check_name_for_create()?;
        Ok(Request::Create { name, password: Password::chosen(password)? })
    },
};

pub(super) const LOGIN: Op = Op {
    name: "login",
    deeds: &[Deed::Connect],
    kind: |_| OpKind::Unkeyed,
    help: "login|name or login|name|password: logs in to the account",
    examples: &["login|bob|secret"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (name, password) = name_and_password(args)?;
        Ok(Request::Login { name, password: Password::new(password) })
    },
};

pub(super) const LOGOUT: Op = Op {
    name: "logout",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Unkeyed,
    help: "logout: logs out",
    examples: &["logout"],
    reply: ReplyShape::FinalLine,
    read: |args| no_args(args, Request::Logout),
};

pub(super) const DELETE: Op = Op {
    name: "delete",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Unkeyed,
    help: "delete: deletes your account and its mailbox; recipients keep what it sent",
    examples: &["delete"],
    reply: ReplyShape::FinalLine,
    read: |args| no_args(args, Request::Delete),
};

pub(super) const PASSWD: Op = Op {
    name: "passwd",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Unkeyed,
    help: "passwd|new: sets a new password for your account; every later login needs it",
    examples: &["passwd|secret"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(Request::Passwd { new: Password::chosen(args)?.ok_or(BadArguments::Missing("password"))? }),
};

/// Parses the arguments `name[|password]`.
fn name_and_password(args: &str) -> Result<(Name, &str), BadArguments> {
    let (name, password) = split_field(args).unwrap_or((args, ""));
    if name.is_empty() && password.is_empty() {
        return Err(BadArguments::Missing("name"));
    }
    Ok((Name::fold(name)?, password))
}

pub(crate) fn create<S: Storage>(storage: &mut S, account: Account) -> OrRefused<Outcome, S> {
    if storage.account(&account.name)?.is_some() {
        return Err(Refused(ErrCode::NameTaken));
    }
    storage.insert_account(&account)?;
    if account.name.is_alias_of_all() && storage.has_feature(Feature::Safeguards) {
        storage.set_activity_record(account.id, ActivityRecord::NewerThanAlias, Some(1))?;
    }
    Ok(Outcome::Created(account.id))
}

/// Checks that a client may create an account with this name: sign-up is open, the name is free, and the account limit is not reached.
pub(crate) fn may_sign_up<S: Storage>(storage: &S, name: &Name, quota: &Quota) -> OrRefused<(), S> {
    // No client may create one, whatever the name.
    if quota.accounts == Some(0) {
        return Err(Refused(ErrCode::Forbidden));
    }
    check_new_account(storage, name, quota.accounts)
}

/// Checks that the name is free, and that there are fewer accounts than `accounts_max`.
pub(super) fn check_new_account<S: Storage>(storage: &S, name: &Name, accounts_max: Option<u64>) -> OrRefused<(), S> {
    if storage.account(name)?.is_some() || storage.is_name_reserved(name)? {
        return Err(Refused(ErrCode::NameTaken));
    }
    match accounts_max {
        Some(max) if storage.accounts_count()? >= max => Err(Refused(ErrCode::Forbidden)),
        _ => Ok(()),
    }
}

pub(crate) fn delete<S: Storage>(
    storage: &mut S,
    me: &Principal,
    entry: &mut ApplyContext<'_>,
) -> OrRefused<Outcome, S> {
    let account = storage.account(&me.name)?.filter(|account| account.id == me.id);
    let account = account.ok_or(Refused(ErrCode::NoSuchUser))?;
    entry.revoke_links_of(storage, account.id)?;
    entry.revoke_used_invitations(storage, me, "was deleted")?;
    if entry.leave_some_rooms(storage, account.id)? || entry.release_abandoned_rooms(storage, me)? {
        return Ok(Outcome::Unfinished);
    }
    if entry.revoke_some_keys(storage, account.id)? {
        return Ok(Outcome::Unfinished);
    }
    entry.tell_of_created_keys(storage, me, "was deleted", None)?;
    unlink(storage, account.id)?;
    storage.remove_account(&account)?;
    entry.effects.push(Effect::Gone { at: MessageId(entry.index), account: account.id });
    Ok(Outcome::Deleted)
}

/// Sets a password at the request of the account itself, and logs out its other connections.
pub(crate) fn change_own_password<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
    password: &PasswordHash,
) -> Result<Outcome, S::Error> {
    entry.effects.push(Effect::PasswordChanged { at: MessageId(entry.index), account });
    if storage.has_feature(Feature::Safeguards) {
        // Whoever knew the old password could have created links with it.
        entry.revoke_links_of(storage, account)?;
    } else {
        entry.revoke_resets_of(storage, account)?;
    }
    set_password(storage, entry, account, password)
}

/// Sets the password of an account. This also ends its tickets and its company login, because they belong to the previous password.
pub(crate) fn set_password<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
    password: &PasswordHash,
) -> Result<Outcome, S::Error> {
    storage.set_password(account, Some(password))?;
    storage.remove_tickets(account, None)?;
    unlink(storage, account)?;
    chat_changes::after_new_password(storage, entry, account)?;
    super::tickets::push::remove_orphaned_subscriptions(storage, entry, account)?;
    Ok(Outcome::PasswordSet)
}

/// Suspends an account and closes its connections, or lifts its suspension. A repeat changes nothing.
pub(super) fn set_suspended<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    Account { id: account, name, password }: Account,
    suspends: bool,
) -> Result<(), S::Error> {
    if storage.is_suspended(account)? == suspends {
        return Ok(());
    }
    if !suspends {
        chat_changes::before_resumption(storage, entry, account)?;
        return storage.set_password(account, password.and_then(|marked| marked.without_suspension()).as_ref());
    }
    chat_changes::before_suspension(storage, entry, account)?;
    end_pass(storage, entry.index, account)?;
    storage.set_password(account, Some(&PasswordHash::suspended(password.as_ref())))?;
    entry.effects.push(Effect::Suspended { at: MessageId(entry.index), account });
    entry.tell_rooms_of_keys(storage, account, "is suspended, so its keys are refused")?;
    chat_changes::after_suspension(storage, entry, account)?;
    entry.revoke_links_of(storage, account)?;
    let leaver = Principal { name, id: account };
    entry.revoke_used_invitations(storage, &leaver, "is suspended")?;
    entry.tell_of_created_keys(storage, &leaver, "is suspended", None)
}

/// Applies an operator's change to the account or room `name`.
pub(crate) fn apply_operator_change<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    name: &Name,
    change: &AccountChange,
) -> OrRefused<Outcome, S> {
    let at = MessageId(entry.index);
    match (change, storage.account(name)?) {
        (AccountChange::Create(password), _) => {
            let account = Account { id: AccountId(entry.index), name: name.clone(), password: Some(password.clone()) };
            create(storage, account)
        }
        (AccountChange::EndRoom, _) => Ok(entry.end(storage, &Name::operator(), &room(storage, name)?)?),
        (AccountChange::MakePrivate, _) => Ok(entry.make_private(storage, room(storage, name)?)?),
        (AccountChange::Owner(owner), _) => {
            entry.admit_if_abandoned(storage, name, owner)?;
            entry.appoint_owner(storage, &Name::operator(), name, owner)
        }
        (AccountChange::CloseById(id), found) if found.as_ref().is_none_or(|found| found.id != *id) => {
            let was_deleted = storage.name_of(*id)?.as_ref() == Some(name);
            if was_deleted { Ok(Outcome::Deleted) } else { Err(Refused(ErrCode::NoSuchUser)) }
        }
        (_, None) => Err(Refused(ErrCode::NoSuchUser)),
        (AccountChange::Password(_) | AccountChange::Admin(true), Some(account)) if account.is_program() => {
            Err(Refused(ErrCode::BadName))
        }
        (AccountChange::Password(password), Some(Account { id: account, .. })) => {
            // A suspended account stays so.
            let marked = storage.is_suspended(account)?.then(|| PasswordHash::suspended(Some(password)));
            entry.effects.push(Effect::Gone { at, account });
            entry.revoke_links_of(storage, account)?;
            chat_changes::before_password_reset(storage, entry, account)?;
            entry.record_reset(storage, account, OPERATOR)?;
            Ok(set_password(storage, entry, account, marked.as_ref().unwrap_or(password))?)
        }
        (AccountChange::Suspend | AccountChange::Resume, Some(account)) => {
            set_suspended(storage, entry, account, *change == AccountChange::Suspend)?;
            Ok(Outcome::Noted)
        }
        (AccountChange::Admin(is_admin), Some(account)) => entry.set_admin(storage, account, *is_admin),
        (AccountChange::Close | AccountChange::CloseById(_), Some(found)) => {
            let account = found.id;
            let outcome = delete(storage, &Principal { name: found.name.clone(), id: account }, entry)?;
            if outcome == Outcome::Deleted && storage.has_feature(Feature::ReservedNames) {
                // Others still write to this name.
                storage.reserve_name(&found)?;
            }
            if outcome == Outcome::Unfinished {
                // Logged in, the account could join rooms faster than it leaves them, and never be closed.
                entry.effects.push(Effect::Gone { at, account });
                set_password(storage, entry, account, &PasswordHash::unmatchable())?;
            }
            Ok(outcome)
        }
    }
}
