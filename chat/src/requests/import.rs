//! The rules of an import: each record is applied exactly once, in order, and alerts nobody.
//!
//! The outcome of every record is the number of the import's last applied record. So a repeat, or a record after a gap, has no effect, and
//! tells the command where to continue. The count is in the state, because it changes there in the same step as the record. A file of the
//! command's could be lost, or be behind.
//!
//! The import remembers the id of each account and room that it creates, and finds them by that id later. Otherwise:
//!   1. The command is killed. An operator closes the imported account `bob`, and gives the name to someone else.
//!   2. The command is repeated, and the new `bob` receives the private messages of the old one.
//!
//! A record whose account or room is gone counts as applied, and changes nothing else.

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::followers::add_quiet_reply;
use crate::core::outcome::Outcome;
use crate::core::versions;
use crate::features::Feature;
use crate::grammar::{ErrCode, Millis};
use crate::limits::{IMPORT_CLEAN_IDS_MAX, QUIET_RANGES_MAX, UNREAD_MAX};
use crate::storage::{Account, ActivityRecord, HistoryPage, Storage};
use crate::types::room::access_word;
use crate::types::{
    AccountId, Choice, Departure, EventKind, Fact, IdRange, ImportId, ImportRecord, ImportStep, ImportTrace,
    ImportedMessage, MessageId, Name, PasswordHash, Principal, Profile, Room,
};

/// The key under which an import that leaves traces remembers the index of its first entry. No name contains a `>`.
pub(crate) const BEGIN_KEY: &str = ">begin";

/// Applies a record if it is the next one of its import. Refuses it only if it would create a name that is taken or reserved.
pub(crate) fn apply<S: Storage>(
    storage: &mut S,
    record: &ImportRecord,
    entry: &mut ApplyContext<'_>,
) -> OrRefused<Outcome, S> {
    let import = record.import;
    let (mut progress, mut last_message) = storage.import_progress(import)?;
    let is_begin = matches!(record.step, ImportStep::Begin { .. } | ImportStep::BeginTraced { .. });
    if record.number != progress.applied + 1 || is_begin != (record.number == 1) {
        return Ok(Outcome::Counted(progress.applied));
    }
    match &record.step {
        ImportStep::Begin { records, settings } | ImportStep::BeginTraced { records, settings } => {
            progress.records = *records;
            progress.settings = *settings;
            if record.step.needs_traces() {
                storage.set_imported_id(import, BEGIN_KEY, entry.index)?;
                storage.insert_import_trace(import, MessageId(entry.index), ImportTrace::Begun)?;
            }
        }
        ImportStep::Identify { name, origin, earlier, is_bot } => {
            if let Some(earlier) = earlier {
                storage.set_imported_id(import, name.as_str(), earlier.0)?;
            }
            if let Some(id) = storage.imported_id(import, name.as_str())?.map(AccountId) {
                leave_trace(storage, import, entry, ImportTrace::Identity { origin: *origin, id })?;
            }
            if *is_bot
                && !name.is_room()
                && let Some(id) = resolve(storage, import, name)?
            {
                storage.set_activity_record(id, ActivityRecord::Bot, Some(1))?;
            }
        }
        ImportStep::Thread { thread, to, message } => {
            if let Some(to) = resolve(storage, import, to)?
                && storage.message_in_mailbox(to, *message)?.is_some()
            {
                storage.set_imported_id(import, &thread_key(*thread), message.0)?;
            }
        }
        ImportStep::Account { name, is_suspended, may_merge, display_name, password } => {
            let id = match storage.account(name)? {
                Some(existing) if *may_merge && !existing.is_program() => existing.id,
                Some(_) => return Err(Refused(ErrCode::NameTaken)),
                None if storage.has_feature(Feature::ImportTraces) && storage.is_name_reserved(name)? => {
                    return Err(Refused(ErrCode::NameTaken));
                }
                None => {
                    let id = AccountId(entry.index);
                    let password =
                        if *is_suspended { PasswordHash::suspended(Some(password)) } else { password.clone() };
                    storage.insert_account(&Account { id, name: name.clone(), password: Some(password) })?;
                    if display_name.is_some() {
                        storage
                            .set_profile(id, &Profile { display_name: display_name.clone(), ..Profile::default() })?;
                    }
                    id
                }
            };
            storage.set_imported_id(import, name.as_str(), id.0)?;
        }
        ImportStep::Room { name, topic, is_archived } => {
            if storage.account_id(name)?.is_some() {
                return Err(Refused(ErrCode::NameTaken));
            }
            storage.insert_room(&Room {
                id: AccountId(entry.index),
                name: name.clone(),
                topic: topic.clone(),
                open: false,
                owner: None,
                creator: None,
                members: 0,
                newest: MessageId(0),
                oldest: MessageId(0),
            })?;
            storage.set_imported_id(import, name.as_str(), entry.index)?;
            if *is_archived {
                storage.set_choice(AccountId(entry.index), AccountId(entry.index), Choice::Archived, true)?;
            }
        }
        ImportStep::Message(message) => {
            store_message(storage, import, message, entry)?;
            last_message = MessageId(entry.index);
        }
        ImportStep::React { by, to, reaction } => {
            if let (Some(by), Some(to)) = (resolve(storage, import, by)?, resolve(storage, import, to)?)
                && let Some(message) = storage.message_in_mailbox(to, last_message)?
            {
                let fact = Fact::Reacted { at: MessageId(entry.index), by, reaction: reaction.clone() };
                storage.set_fact(last_message, &fact, true)?;
                versions::advance(storage, entry.index, to, &message)?;
                if !message.to.is_room()
                    && let Some(sender) = storage.account_id(&message.from)?
                {
                    versions::advance(storage, entry.index, sender, &message)?;
                }
            }
        }
        ImportStep::Member { room, account } => {
            if let (Some(room), Some(id)) = (resolve_room(storage, import, room)?, resolve(storage, import, account)?) {
                let is_traced =
                    leave_trace(storage, import, entry, ImportTrace::Member { room: room.id, account: id })?.is_some();
                let was_removed =
                    is_traced && storage.has_departure(&Departure { room: room.id, account: id, added_by: None })?;
                if !was_removed && storage.member(room.id, id)?.is_none() {
                    let member = Principal { name: account.clone(), id };
                    entry.enter(storage, &member, room, &member)?;
                }
            }
        }
        ImportStep::Open(name) => {
            if let Some(room) = resolve_room(storage, import, name)? {
                storage.set_room(&Room { open: true, ..room })?;
                let event = entry.event(name, EventKind::Access, &Name::operator(), access_word(true));
                entry.effects.push(Effect::Event(event));
            }
        }
        ImportStep::Clean => storage.remove_imported_ids(import, IMPORT_CLEAN_IDS_MAX)?,
    }
    progress.applied = record.number;
    storage.set_import_progress(import, &progress, last_message)?;
    Ok(Outcome::Counted(progress.applied))
}

/// If the import leaves traces, stores this one, and returns the index of the import's first entry.
fn leave_trace<S: Storage>(
    storage: &mut S,
    import: ImportId,
    entry: &ApplyContext<'_>,
    trace: ImportTrace,
) -> Result<Option<u64>, S::Error> {
    let begin = storage.imported_id(import, BEGIN_KEY)?;
    if begin.is_some() {
        storage.insert_import_trace(import, MessageId(entry.index), trace)?;
    }
    Ok(begin)
}

/// Returns the account or room that the import has created or merged under this name, if it still exists.
fn resolve<S: Storage>(storage: &S, import: ImportId, name: &Name) -> Result<Option<AccountId>, S::Error> {
    let imported = storage.imported_id(import, name.as_str())?;
    Ok(storage.account_id(name)?.filter(|id| Some(id.0) == imported))
}

fn resolve_room<S: Storage>(storage: &S, import: ImportId, name: &Name) -> Result<Option<Room>, S::Error> {
    resolve(storage, import, name)?.map_or(Ok(None), |id| storage.room(id))
}

/// Returns the key under which the first message of a thread is remembered. No name contains a `>`.
fn thread_key(thread: u64) -> String {
    format!(">{thread}")
}

fn store_message<S: Storage>(
    storage: &mut S,
    import: ImportId,
    message: &ImportedMessage,
    entry: &mut ApplyContext<'_>,
) -> Result<(), S::Error> {
    let (Some(from), Some(to)) = (resolve(storage, import, &message.from)?, resolve(storage, import, &message.to)?)
    else {
        return Ok(());
    };
    let id = MessageId(entry.index);
    let only_this = IdRange::new(id, id);
    let begin = leave_trace(storage, import, entry, ImportTrace::Message { time: message.time, from, to })?;
    if let Some(room) = storage.room(to)? {
        // The room of an earlier import has members already, and may have newer messages.
        if begin.is_some_and(|begin| room.id.0 < begin) {
            note_if_backdated(storage, to, id, message.time)?;
            let continued = storage.quiet_ranges(to, 1)?.pop().filter(|(_, range)| range.to == room.newest);
            storage.set_quiet_range(to, to, IdRange::new(continued.map_or(id, |(_, range)| range.from), id))?;
        } else if message.replies_to.is_some() && storage.has_feature(Feature::EarlyReplies) {
            // A reply follows its root even if it is older.
            note_if_backdated(storage, to, id, message.time)?;
        }
        storage.insert_imported_message(id, from, to, message.time, &message.text)?;
        storage.set_room(&Room { newest: id, ..room })?;
    } else {
        for account in [from, to] {
            note_if_backdated(storage, account, id, message.time)?;
        }
        if let Some(partner) = storage.first_account_named(&message.from)? {
            keep_from_unread(storage, to, partner, id)?;
        }
        storage.insert_imported_message(id, from, to, message.time, &message.text)?;
        storage.mark_delivered(to, only_this)?;
    }
    if entry.quota.retention.is_some() {
        entry.record_delivery(storage, to, only_this)?;
    }

    if let Some(thread) = message.replies_to
        && let Some(original) = storage.imported_id(import, &thread_key(thread))?
    {
        storage.set_fact(id, &Fact::Replied(MessageId(original)), true)?;
        if message.is_broadcast {
            storage.set_fact(id, &Fact::Broadcast, true)?;
        }
        add_quiet_reply(storage, to, MessageId(original), from, &[])?;
    }
    if let Some(thread) = message.thread {
        storage.set_imported_id(import, &thread_key(thread), id.0)?;
    }
    if let Some(time) = message.edited {
        storage.set_fact(id, &Fact::Edited(time), true)?;
    }
    if let Some(file) = &message.file {
        storage.set_fact(id, &Fact::File(file.clone()), true)?;
        entry.effects.push(Effect::FileImported { at: id, hash: file.hash, bytes: file.bytes });
    }
    Ok(())
}

/// Records the message `id` as backdated if it is older than the newest one in the account's mailbox, so that a search by time can allow
/// for that.
fn note_if_backdated<S: Storage>(
    storage: &mut S,
    account: AccountId,
    id: MessageId,
    time: Millis,
) -> Result<(), S::Error> {
    let Some(newest) = storage.history(account, None, HistoryPage::Before(id), 1)?.pop() else { return Ok(()) };
    if storage.message_in_mailbox(account, newest)?.is_some_and(|newest| time < newest.time) {
        storage.insert_backdated_message(account, id)?;
    }
    Ok(())
}

/// Keeps the direct message `id` from counting as unread. Usually that moves the read mark. If the account has unread messages from this
/// partner, they must stay so, and the message joins a quiet range instead.
fn keep_from_unread<S: Storage>(
    storage: &mut S,
    account: AccountId,
    partner: AccountId,
    id: MessageId,
) -> Result<(), S::Error> {
    let read = storage.read_up_to(account, partner)?;
    let mut newest_unread = None;
    let mut left = UNREAD_MAX;
    storage.entries(account, Some(partner), &mut |item| {
        newest_unread = (item.received && item.id > read).then_some(item.id);
        left -= 1;
        !item.received && item.id > read && left > 0
    })?;
    let Some(newest_unread) = newest_unread else { return storage.set_read(account, partner, id) };
    let ranges = storage.quiet_ranges(account, QUIET_RANGES_MAX)?;
    let continued = ranges.iter().find(|(with, range)| *with == partner && range.to == newest_unread);
    storage.set_quiet_range(account, partner, IdRange::new(continued.map_or(id, |(_, range)| range.from), id))
}
