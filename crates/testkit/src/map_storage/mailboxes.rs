//! Keeps in memory the message history of each account and room, and the read marks of direct chats.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use chat::limits::MAILBOX_SCAN_MAX;
use chat::{
    AccountId, HistoryPage, MailboxItem, MailboxStorage, Message, MessageId, Name, Received, Text, TicketDetails,
    TicketHash, TicketId,
};

use super::keys::Keys;
use super::{MapResult, MapStorage};

/// The data of one existing account or room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MapMailbox {
    pub(super) owner: Name,
    /// Sent and received messages. One that is in two mailboxes is stored once.
    pub(super) messages: BTreeMap<MessageId, Arc<Message>>,
    /// The ids in `messages` that are not delivered yet.
    pub(super) undelivered: BTreeSet<MessageId>,
    /// The total bytes of the texts of the undelivered messages.
    pub(super) undelivered_bytes: u64,
    pub(super) keys: Keys,
    /// The login tickets, oldest first.
    pub(super) tickets: BTreeMap<TicketId, (TicketHash, TicketDetails)>,
}

impl MapMailbox {
    /// Creates an empty mailbox for `owner`.
    pub(super) fn of(owner: &Name) -> Self {
        Self {
            owner: owner.clone(),
            messages: BTreeMap::new(),
            undelivered: BTreeSet::new(),
            undelivered_bytes: 0,
            keys: Keys::default(),
            tickets: BTreeMap::new(),
        }
    }

    /// Returns the name of the other party of a message, or the owner's for a message to oneself. Names identify accounts here, because no
    /// other account has the owner's name while the owner exists.
    pub(super) fn other<'a>(&self, message: &'a Message) -> &'a Name {
        if message.from == self.owner { &message.to } else { &message.from }
    }

    /// Replaces the text of a message, if it is here.
    pub(super) fn set_text(&mut self, id: MessageId, text: &Text) {
        let Some(message) = self.messages.get_mut(&id) else { return };
        if self.undelivered.contains(&id) {
            self.undelivered_bytes -= message.text.as_str().len() as u64;
            self.undelivered_bytes += text.as_str().len() as u64;
        }
        Arc::make_mut(message).text = text.clone();
    }
}

impl MapStorage {
    /// Returns the mailbox of an account or a room, which must exist.
    pub(super) fn mailbox_mut(&mut self, account: AccountId) -> &mut MapMailbox {
        self.mailboxes.get_mut(&account).expect("the rules write only for existing accounts")
    }
}

impl MailboxStorage for MapStorage {
    fn history(
        &self,
        account: AccountId,
        with: Option<&Name>,
        page: HistoryPage,
        limit: usize,
    ) -> MapResult<Vec<MessageId>> {
        let Some(mailbox) = self.mailboxes.get(&account) else {
            return Ok(Vec::new());
        };
        let is_with = |message: &Message| with.is_none_or(|name| mailbox.other(message) == name);
        let of = |range: (Bound<MessageId>, Bound<MessageId>)| {
            mailbox.messages.range(range).filter(|(_, message)| is_with(message)).map(|(id, _)| *id)
        };
        Ok(match page {
            HistoryPage::After(id) => of((Bound::Excluded(id), Bound::Unbounded)).take(limit).collect(),
            HistoryPage::Before(id) => {
                let mut newest: Vec<_> = of((Bound::Unbounded, Bound::Excluded(id))).rev().take(limit).collect();
                newest.reverse();
                newest
            }
        })
    }

    fn entries_before(
        &self,
        mailbox: AccountId,
        with: Option<AccountId>,
        before: MessageId,
        visit: &mut dyn FnMut(MailboxItem) -> bool,
    ) -> MapResult<()> {
        let Some(mailbox) = self.mailboxes.get(&mailbox) else { return Ok(()) };
        for (id, message) in mailbox.messages.range(..before).rev() {
            let received = message.to == mailbox.owner;
            let other = self.accounts.first_by_name[mailbox.other(message)];
            if with.is_none_or(|with| with == other) && !visit(MailboxItem { id: *id, received, other }) {
                break;
            }
        }
        Ok(())
    }

    fn partners(&self, account: AccountId, limit: usize) -> MapResult<Vec<AccountId>> {
        let Some(mailbox) = self.mailboxes.get(&account) else { return Ok(Vec::new()) };
        let all = mailbox.messages.values().map(|message| self.accounts.first_by_name[mailbox.other(message)]);
        Ok(all.collect::<BTreeSet<_>>().into_iter().take(limit).collect())
    }

    fn received(&self, account: AccountId, after: MessageId, limit: usize) -> MapResult<Received> {
        let Some(mailbox) = self.mailboxes.get(&account) else {
            return Ok(Received::default());
        };
        let mut found = Received { messages: Vec::new(), read_to: Some(after) };
        let newer = mailbox.messages.range((Bound::Excluded(after), Bound::Unbounded));
        for (read, (id, message)) in newer.enumerate() {
            if found.messages.len() >= limit || read >= MAILBOX_SCAN_MAX {
                return Ok(found);
            }
            found.read_to = Some(*id);
            if message.to == mailbox.owner {
                found.messages.push(Message::clone(message));
            }
        }
        Ok(Received { read_to: None, ..found })
    }

    fn message_in_mailbox(&self, account: AccountId, id: MessageId) -> MapResult<Option<Message>> {
        let found = self.mailboxes.get(&account).and_then(|mailbox| mailbox.messages.get(&id));
        Ok(found.map(|message| Message::clone(message)))
    }

    fn read_up_to(&self, account: AccountId, with: AccountId) -> MapResult<MessageId> {
        Ok(self.read_marks.get(&(account, with)).copied().unwrap_or_default())
    }

    fn set_read(&mut self, account: AccountId, with: AccountId, up_to: MessageId) -> MapResult<()> {
        self.read_marks.insert((account, with), up_to);
        Ok(())
    }
}
