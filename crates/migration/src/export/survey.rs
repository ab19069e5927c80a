//! Finds out what an export contains, before anything is written: its accounts, rooms, direct chats and threads.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, Envelope, Fact, Message, MessageId, Name, Room, Storage};
use rusqlite::{Connection, OptionalExtension as _};

use super::names::{self, ExportedName};
use crate::error::{MigrationError, Result};

/// How many messages are listed at a time.
const PAGE_MESSAGES: usize = 4_096;
/// The database has no name, so the system deletes it even if the process is killed.
const SETUP: &str = "
    PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF;
    CREATE TABLE replies (id INTEGER PRIMARY KEY, first INTEGER);
    CREATE INDEX threads ON replies (first);
    BEGIN;";

/// Which messages an export contains.
#[derive(Clone, Debug)]
pub enum Selection {
    /// All accounts, rooms and messages.
    Everything,
    /// What the newest account with this name has written, even if it is deleted. Other people's texts and reactions are left out.
    Account(Name),
}

/// The contents of an export.
pub(super) struct Survey<'a, S> {
    pub state: &'a S,
    /// The only account whose messages are exported, if there is one.
    pub author: Option<AccountId>,
    /// The accounts, including deleted ones that a message refers to.
    pub users: BTreeMap<AccountId, ExportedName>,
    /// The accounts that exist.
    pub existing: BTreeSet<AccountId>,
    pub rooms: BTreeMap<AccountId, Room>,
    pub channels: BTreeMap<AccountId, ExportedName>,
    /// The two accounts of each direct chat, in ascending order.
    pub direct_chats: BTreeSet<[AccountId; 2]>,
    pub messages: u64,
    /// The first message of the thread of each reply.
    threads: Connection,
}

impl<'a, S: Storage> Survey<'a, S>
where
    MigrationError: From<S::Error>,
{
    pub fn of(state: &'a S, selection: &Selection) -> Result<Self> {
        let mut survey = Self {
            state,
            author: find_author(state, selection)?,
            users: BTreeMap::new(),
            existing: existing_accounts(state)?,
            rooms: BTreeMap::new(),
            channels: BTreeMap::new(),
            direct_chats: BTreeSet::new(),
            messages: 0,
            threads: Connection::open("")?,
        };
        survey.threads.execute_batch(SETUP)?;
        state.rooms(None, &mut |room| survey.rooms.insert(room.id, room).is_none())?;

        let mut referenced: BTreeSet<AccountId> = survey.author.into_iter().collect();
        let mut direct_chats = BTreeSet::new();
        let mut messages = 0;
        survey.visit_messages(|envelope, _| {
            messages += 1;
            referenced.extend([envelope.from, envelope.to]);
            if !survey.rooms.contains_key(&envelope.to) {
                direct_chats.insert(parties(envelope));
            }
            let facts = state.facts(envelope.id)?;
            referenced.extend(facts.reactions().flat_map(|(_, by)| by).filter(|by| survey.includes(*by)));
            facts.non_reactions().iter().try_for_each(|fact| match fact {
                Fact::Replied(original) => survey.add_reply(envelope, *original),
                _ => Ok(()),
            })
        })?;
        survey.direct_chats = direct_chats;
        survey.messages = messages;
        survey.choose_names(referenced)?;
        Ok(survey)
    }

    fn choose_names(&mut self, mut referenced: BTreeSet<AccountId>) -> Result<()> {
        if self.author.is_none() {
            referenced.extend(self.existing.iter().chain(self.rooms.keys()));
        }
        self.rooms.retain(|id, _| referenced.contains(id));
        let mut users = Vec::new();
        for id in referenced.into_iter().filter(|id| !self.rooms.contains_key(id)) {
            users.extend(self.state.name_of(id)?.map(|name| (id, name)));
        }
        // An existing account keeps its name if a deleted one had it too.
        users.sort_by_key(|(id, _)| !self.existing.contains(id));
        self.users = names::choose(&users);
        self.channels =
            names::choose(&self.rooms.values().map(|room| (room.id, room.name.clone())).collect::<Vec<_>>());
        Ok(())
    }

    /// Returns whether the export has the messages, reactions and memberships of this account.
    pub fn includes(&self, account: AccountId) -> bool {
        self.author.is_none_or(|author| author == account)
    }

    /// Passes each message of the export to `visit`, in the order of their ids.
    pub fn visit_messages(&self, mut visit: impl FnMut(Envelope, Message) -> Result<()>) -> Result<()> {
        let mut after = MessageId(0);
        loop {
            let page = self.state.envelopes(after, PAGE_MESSAGES)?;
            let Some(last) = page.last() else { return Ok(()) };
            after = last.id;
            for envelope in page {
                if let Some(message) = self.message(envelope)? {
                    visit(envelope, message)?;
                }
            }
        }
    }

    /// Returns the message with this id, if the export has it.
    pub fn message_by_id(&self, id: MessageId) -> Result<Option<(Envelope, Message)>> {
        let Some((from, to)) = self.state.sender_and_recipient(id)? else { return Ok(None) };
        let envelope = Envelope { id, from, to };
        Ok(self.message(envelope)?.map(|message| (envelope, message)))
    }

    /// Returns a message if it is selected, and is in a room or in the mailbox of either party.
    fn message(&self, Envelope { id, from, to }: Envelope) -> Result<Option<Message>> {
        if !self.includes(from) {
            return Ok(None);
        }
        match self.state.message_in_mailbox(to, id)? {
            None => Ok(self.state.message_in_mailbox(from, id)?),
            found => Ok(found),
        }
    }

    /// Adds a reply to the thread of its original, if the export has that in the same chat.
    fn add_reply(&self, reply: Envelope, original: MessageId) -> Result<()> {
        let Some((parent, _)) = self.message_by_id(original)? else { return Ok(()) };
        let is_in_room = self.rooms.contains_key(&reply.to);
        let is_in_same_chat = if is_in_room { parent.to == reply.to } else { parties(parent) == parties(reply) };
        if is_in_same_chat {
            let first = self.thread_of(original)?.unwrap_or(original);
            let row = [reply.id.0, first.0].map(u64::cast_signed);
            self.threads.prepare_cached("INSERT INTO replies VALUES (?, ?)")?.execute(row)?;
        }
        Ok(())
    }

    /// Returns the first message of the thread to which a reply belongs, or `None` for any other message.
    pub fn thread_of(&self, id: MessageId) -> Result<Option<MessageId>> {
        let mut statement = self.threads.prepare_cached("SELECT first FROM replies WHERE id = ?")?;
        let first = statement.query_row([id.0.cast_signed()], |row| row.get::<_, i64>(0)).optional()?;
        Ok(first.map(|first| MessageId(first.cast_unsigned())))
    }

    /// Returns the replies in the thread that a message begins, in ascending order.
    pub fn replies_to(&self, first: MessageId) -> Result<Vec<MessageId>> {
        let mut statement = self.threads.prepare_cached("SELECT id FROM replies WHERE first = ? ORDER BY id")?;
        let ids = statement.query_map([first.0.cast_signed()], |row| row.get::<_, i64>(0))?;
        Ok(ids.map(|id| id.map(|id| MessageId(id.cast_unsigned()))).collect::<rusqlite::Result<_>>()?)
    }
}

/// Returns the two accounts of a direct message, in ascending order.
pub(super) fn parties(Envelope { from, to, .. }: Envelope) -> [AccountId; 2] {
    [from.min(to), from.max(to)]
}

fn find_author<S: Storage>(state: &S, selection: &Selection) -> Result<Option<AccountId>>
where
    MigrationError: From<S::Error>,
{
    let Selection::Account(name) = selection else { return Ok(None) };
    let newest = state.accounts_ever_named(name, AccountId(0), 1)?.pop();
    newest.map(Some).ok_or_else(|| MigrationError::Refused(format!("there has never been an account {name}")))
}

fn existing_accounts<S: Storage>(state: &S) -> std::result::Result<BTreeSet<AccountId>, S::Error> {
    let mut names = Vec::new();
    state.names(None, &mut |name| {
        names.push(name.clone());
        true
    })?;
    names.iter().filter_map(|name| state.account_id(name).transpose()).collect()
}
