//! How keys are created, revoked and marked as used. In the log, the op is followed by one of these forms:
//!
//! ```text
//! #ops|create|page|grafana|<password fingerprint>|<SHA-256 of the key>
//! #ops|revoke|57
//! #ops|used|57
//! #ops|reading|57|alert|61
//! ```

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::membership::room;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, room_for};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::numbers::INTEGRATION;
use crate::grammar::{ErrCode, OkLine, Refusal, number};
use crate::limits::{CREATED_PROGRAMS_MAX, MESSAGE_ID_MAX, PROGRAM_KEYS_BATCH, ROOM_KEYS_MAX};
use crate::pager::chat_changes;
use crate::requests::accounts::check_new_account;
use crate::storage::{Account, ActivityRecord, IntegrationFilter, Storage};
use crate::types::{
    AccountId, Integration, IntegrationId, KeyPurpose, KeyReadings, MessageId, Name, PasswordFingerprint, PasswordHash,
    Principal, Reading, Room, TicketHash,
};

/// The text of the refusal for a member who may not manage a room's keys.
pub const ONLY_KEY_MANAGERS: &str = "only the owner of the room, or an admin in it, may manage its integrations";

/// A change to the keys of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntegrationChange {
    /// The name of the room.
    pub room: Name,
    /// The change.
    pub action: IntegrationAction,
}

/// What an [`IntegrationChange`] does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IntegrationAction {
    /// Adds a key. The outcome is [`Outcome::Counted`] with its id.
    Create(NewIntegration),
    /// Removes a key.
    Revoke(IntegrationId),
    /// Records that a key is being used. No client can ask for this.
    RecordUse(IntegrationId),
    /// Records how a request with a key was understood, and which message it has stored. Only the web port can ask for this.
    RecordReading(IntegrationId, Reading, Option<MessageId>),
}

impl IntegrationChange {
    /// Parses the arguments of the web port's `integration|#ops|reading|57|alert|61`. Returns `None` for any other form.
    pub(crate) fn parse_reading(args: &str) -> Option<Box<Self>> {
        <Box<Self>>::read(INTEGRATION, args)
            .filter(|change| matches!(change.action, IntegrationAction::RecordReading(..)))
    }
}

/// A key that is to be created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewIntegration {
    /// What it allows.
    pub purpose: KeyPurpose,
    /// The name of its program account.
    pub name: Name,
    /// Identifies the password with which the creator logged in. No key is created if that has been replaced meanwhile.
    pub password_fingerprint: PasswordFingerprint,
    /// The SHA-256 of the key.
    pub hash: TicketHash,
}

impl NewIntegration {
    /// Validates the request. Returns the id of the room, and that of the program account if it exists.
    fn check<S: Storage>(
        &self,
        storage: &S,
        quota: &Quota,
        me: &Principal,
        room: &Name,
    ) -> OrRefused<(AccountId, Option<AccountId>), S> {
        let password = storage.account(&me.name)?.and_then(|account| account.password);
        if PasswordFingerprint::of(password.as_ref()) != self.password_fingerprint {
            return Err(Refused(ErrCode::NotLoggedIn));
        }
        let room = room_for(storage, me.id, Deed::ManageKeys, room)?.id;
        if storage.integrations(IntegrationFilter::Room(room))?.len() >= ROOM_KEYS_MAX {
            return Err(Refused(ErrCode::TooMany));
        }
        if let Some(program) = storage.account(&self.name)?.filter(Account::is_program)
            && !storage.is_suspended(program.id)?
        {
            return Ok((room, Some(program.id)));
        }
        check_new_account(storage, &self.name, None)?;
        // A limit of zero stands for `signup: closed`, which keeps out only people.
        let accounts_max = quota.invited_accounts.or(quota.accounts).filter(|max| *max > 0);
        if storage.accounts_count()? >= accounts_max.unwrap_or(u64::MAX)
            || count_programs(storage, me.id)? >= CREATED_PROGRAMS_MAX && !storage.profile(me.id)?.is_admin
        {
            return Err(Refused(ErrCode::TooMany));
        }
        Ok((room, None))
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        me: &Principal,
        room: &Name,
    ) -> OrRefused<Outcome, S> {
        let Self { purpose, ref name, hash, .. } = *self;
        let (room, existing) = self.check(storage, entry.quota, me, room)?;
        let program = existing.unwrap_or(AccountId(entry.index));
        if existing.is_none() {
            storage.insert_account(&Account {
                id: program,
                name: name.clone(),
                password: Some(PasswordHash::program()),
            })?;
            let count = count_programs(storage, me.id)? + 1;
            storage.set_activity_record(me.id, ActivityRecord::CreatedPrograms, Some(count))?;
        }
        let id = IntegrationId(entry.index);
        storage.set_integration(&Integration {
            id,
            hash,
            room,
            purpose,
            program,
            creator: me.id,
            created: entry.time,
            used: None,
        })?;
        let line = format!("{} has created the {purpose} key {id} for {name}.", me.name);
        chat_changes::after_key_change(storage, entry, room, line, None)?;
        Ok(Outcome::Counted(id.0))
    }
}

fn count_programs<S: Storage>(storage: &S, creator: AccountId) -> Result<u64, S::Error> {
    Ok(storage.activity_record(creator, ActivityRecord::CreatedPrograms)?.unwrap_or_default())
}

fn find_key<S: Storage>(storage: &S, room: &Room, id: IntegrationId) -> OrRefused<Integration, S> {
    let keys = storage.integrations(IntegrationFilter::Room(room.id))?;
    keys.into_iter().find(|key| key.id == id).ok_or(Refused(ErrCode::BadRequest))
}

fn find_own_key<S: Storage>(storage: &S, me: &Principal, name: &Name, id: IntegrationId) -> OrRefused<Integration, S> {
    let key = find_key(storage, &room(storage, name)?, id)?;
    if key.program == me.id { Ok(key) } else { Err(Refused(ErrCode::Forbidden)) }
}

impl Rule for Box<IntegrationChange> {
    const KIND: ChangeKind = ChangeKind::Room;

    fn read(op: &str, args: &str) -> Option<Self> {
        let fields: Vec<&str> = (op == INTEGRATION).then_some(args)?.split('|').collect();
        let (room, fields) = fields.split_first()?;
        let action = match fields {
            ["create", purpose, name, password_fingerprint, hash] => IntegrationAction::Create(NewIntegration {
                purpose: KeyPurpose::from_token(purpose)?,
                name: Name::from_log(name).ok()?,
                password_fingerprint: PasswordFingerprint::parse(password_fingerprint)?,
                hash: TicketHash::parse(hash)?,
            }),
            ["revoke", id] => IntegrationAction::Revoke(IntegrationId(number::parse(id)?)),
            ["used", id] => IntegrationAction::RecordUse(IntegrationId(number::parse(id)?)),
            ["reading", id, reading, message] => IntegrationAction::RecordReading(
                IntegrationId(number::parse(id)?),
                Reading::from_token(reading)?,
                Some(MessageId(number::parse(message).filter(|id| *id <= MESSAGE_ID_MAX)?)).filter(|id| id.0 != 0),
            ),
            _ => return None,
        };
        Some(Box::new(IntegrationChange { room: Name::either_from_log(room).ok().filter(Name::is_room)?, action }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{INTEGRATION}|{}|", self.room)?;
        match &self.action {
            IntegrationAction::Create(NewIntegration { purpose, name, password_fingerprint, hash }) => {
                write!(out, "create|{purpose}|{name}|{password_fingerprint}|{hash}")
            }
            IntegrationAction::Revoke(id) => write!(out, "revoke|{id}"),
            IntegrationAction::RecordUse(id) => write!(out, "used|{id}"),
            IntegrationAction::RecordReading(id, reading, message) => {
                write!(out, "reading|{id}|{reading}|{}", message.unwrap_or_default())
            }
        }
    }

    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
        match &self.action {
            IntegrationAction::Create(new) => new.check(storage, quota, me, &self.room).map(drop),
            IntegrationAction::Revoke(id) => {
                find_key(storage, &room_for(storage, me.id, Deed::ManageKeys, &self.room)?, *id).map(drop)
            }
            IntegrationAction::RecordUse(id) => find_key(storage, &room(storage, &self.room)?, *id).map(drop),
            IntegrationAction::RecordReading(id, ..) => find_own_key(storage, me, &self.room, *id).map(drop),
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        match &self.action {
            IntegrationAction::Create(new) => return new.apply(storage, entry, me, &self.room),
            IntegrationAction::Revoke(id) => {
                let key = find_key(storage, &room_for(storage, me.id, Deed::ManageKeys, &self.room)?, *id)?;
                storage.remove_integration(key.id)?;
                if let Some(name) = storage.name_of(key.program)? {
                    let line = format!("{} has revoked the {} key {id} of {name}.", me.name, key.purpose);
                    chat_changes::after_key_change(storage, entry, key.room, line, None)?;
                }
            }
            IntegrationAction::RecordUse(id) => {
                let key = find_key(storage, &room(storage, &self.room)?, *id)?;
                storage.set_integration(&Integration { used: Some(entry.time), ..key })?;
            }
            &IntegrationAction::RecordReading(id, first, message) => {
                let key = find_own_key(storage, me, &self.room, id)?;
                let known = storage.key_readings(id)?.unwrap_or(KeyReadings { first, message, recovered: None });
                let recovered = known.recovered.or(first.is_recovery().then_some(entry.time));
                storage.set_key_readings(&key, KeyReadings { recovered, ..known })?;
            }
        }
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let room = &self.room;
        let text = match (code, &self.action) {
            (ErrCode::Forbidden, _) => ONLY_KEY_MANAGERS.to_owned(),
            (ErrCode::BadRequest, _) => format!("the room has no key with this id; 'integration|{room}' lists its keys"),
            (ErrCode::NameTaken, _) => "this name belongs to another account, or is suspended or reserved; choose another".to_owned(),
            (ErrCode::TooMany, _) => format!(
                "too many keys ({ROOM_KEYS_MAX} for a room) or accounts; revoke a key, or reuse the name of an earlier one"
            ),
            (ErrCode::KeyReused, IntegrationAction::Create(_)) => {
                "this idempotency key was used before, and a key is shown only once; if you missed it, revoke it and create another".to_owned()
            }
            _ => return Refusal::about(code, room.as_str()),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        match self.action {
            IntegrationAction::Revoke(id) => (*outcome == Outcome::Noted).then_some(OkLine::IntegrationRevoked { id }),
            IntegrationAction::RecordReading(..) => (*outcome == Outcome::Noted).then_some(OkLine::ReadingRecorded),
            // Only the handler knows a new key.
            IntegrationAction::Create(_) | IntegrationAction::RecordUse(_) => None,
        }
    }

    fn concerns(&self, name: &Name) -> bool {
        self.room == *name || matches!(&self.action, IntegrationAction::Create(new) if new.name == *name)
    }

    fn cost(&self) -> Cost {
        Cost::Flat(ROOM_KEYS_MAX)
    }
}

impl ApplyContext<'_> {
    /// Tells the rooms of one batch of the account's keys, and mentions their owners. `what` follows the account's name. Returns the keys.
    pub(crate) fn tell_rooms_of_keys<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
        what: &str,
    ) -> Result<Vec<Integration>, S::Error> {
        let keys = storage.integrations(IntegrationFilter::Program(account))?;
        for key in &keys {
            if let (Some(name), Some(room)) = (storage.name_of(account)?, storage.room(key.room)?) {
                chat_changes::after_key_change(storage, self, room.id, format!("{name} {what}."), room.owner)?;
            }
        }
        Ok(keys)
    }

    /// Revokes one batch of the keys of an account that is being deleted. Returns whether there may be more.
    pub(crate) fn revoke_some_keys<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
    ) -> Result<bool, S::Error> {
        let keys = self.tell_rooms_of_keys(storage, account, "was deleted, so its keys are revoked")?;
        for key in &keys {
            storage.remove_integration(key.id)?;
        }
        Ok(keys.len() == PROGRAM_KEYS_BATCH)
    }
}
