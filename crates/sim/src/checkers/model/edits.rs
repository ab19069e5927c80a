//! Edits, reactions and replies, interpreted from the log's text without the product's code.

use std::collections::BTreeMap;

use super::{Expected, Model, NEVER, limit};

/// The edits of messages, and the reactions to them.
#[derive(Default)]
pub struct Edits {
    /// The texts that replaced the first one.
    texts: BTreeMap<u64, Vec<String>>,
    /// The accounts that have reacted, by message and reaction.
    reactions: BTreeMap<(u64, String), Vec<u64>>,
}

impl Model {
    /// Whether `history` shows the message to the account now.
    pub(super) fn is_visible_to(&self, account: u64, id: u64) -> bool {
        let is_past = self.accounts[&account].past.iter().any(|past| past.id == id && past.erased == NEVER);
        is_past || self.rooms.may_erase(account, id) != Err("NO_SUCH_MESSAGE")
    }

    /// Applies an `edit`, `react` or `unreact`.
    pub(super) fn edit_or_react(&mut self, account: u64, op: &str, args: &str) -> Expected {
        let (id, value) = args.split_once('|').expect("an id and a value");
        let id: u64 = id.parse().expect("a number");
        if !self.is_visible_to(account, id) {
            return Expected::Refused("NO_SUCH_MESSAGE");
        }
        if op == "23" {
            let from =
                self.mail(id).map(|(_, mail)| mail.from).or_else(|| self.rooms.message(id).map(|message| message.from));
            if from != Some(account) {
                return Expected::Refused("FORBIDDEN");
            }
            self.edits.texts.entry(id).or_default().push(value.to_owned());
            return Expected::Noted;
        }
        let by = self.edits.reactions.entry((id, value.to_owned())).or_default();
        by.retain(|one| *one != account);
        if op == "24" {
            by.push(account);
        }
        Expected::Noted
    }

    pub(super) fn has_reacted(&self, account: u64, id: u64) -> bool {
        self.edits.reactions.iter().any(|((message, _), by)| *message == id && by.contains(&account))
    }

    pub(super) fn unsend(&mut self, index: u64, account: u64, id: &str) -> Expected {
        let id: u64 = id.parse().expect("a number");
        let sent_to = self.mail(id).filter(|(_, mail)| mail.from == account).map(|(recipient, _)| recipient);
        let is_kept = sent_to.is_some_and(|to| self.accounts[&to].deleted == NEVER && self.is_visible_to(to, id));
        if !self.is_visible_to(account, id) && !is_kept {
            return Expected::Refused("NO_SUCH_MESSAGE");
        }
        match sent_to {
            None if self.rooms.message(id).is_some_and(|message| message.from == account) => {
                self.rooms.erase(index, id)
            }
            None => return Expected::Refused("FORBIDDEN"),
            Some(recipient) => {
                for side in [account, recipient] {
                    self.erase_from_mailbox(index, side, id);
                }
            }
        }
        Expected::Noted
    }

    pub(super) fn erase_from_mailbox(&mut self, index: u64, account: u64, id: u64) {
        let owner = self.accounts.get_mut(&account).expect("an account");
        for past in owner.past.iter_mut().filter(|past| past.id == id) {
            past.erased = past.erased.min(index);
        }
        for mail in owner.mail.iter_mut().filter(|mail| mail.id == id) {
            mail.erased = mail.erased.min(index);
        }
    }

    /// Applies a `send` that replies to another message.
    pub(super) fn reply(
        &mut self,
        at: (u64, u64),
        stamp: (bool, &str),
        reply: &str,
        effect: &mut Option<usize>,
    ) -> Expected {
        let mut fields = reply.splitn(3, '|');
        let mut field = || fields.next().expect("a name, an id and a text");
        let to = field();
        let id = field();
        let text = field();
        let id: u64 = id.parse().expect("a number");
        // An error about the chat takes precedence over one about the message.
        let is_open = match to.starts_with('#') {
            true => self.rooms.is_member(at.1, to),
            false => self.living.get(to).is_some_and(|recipient| {
                self.accepts_from(*recipient, at.1) && !self.is_full(*recipient, text, stamp.1)
            }),
        };
        if is_open && !self.is_visible_to(at.1, id) {
            return Expected::Refused("NO_SUCH_MESSAGE");
        }
        if is_open && let Some((recipient, mail)) = self.mail(id) {
            let other = if mail.from == at.1 { recipient } else { mail.from };
            if self.living.get(to) != Some(&other) {
                return Expected::Refused("NO_SUCH_USER");
            }
        }
        let outcome = self.send(at, stamp, &format!("{to}|{text}"), effect);
        if let Expected::Sent { .. } = outcome {
            self.originals.insert(at.0, id);
            self.notify_followers(at.0, at.1);
        }
        outcome
    }

    /// Returns whether one more message would exceed the quota of a mailbox.
    pub(super) fn is_full(&self, recipient: u64, text: &str, limits: &str) -> bool {
        // An erased message no longer counts, even if it was never delivered.
        let waiting: Vec<usize> = self.accounts[&recipient]
            .mail
            .iter()
            .filter(|mail| mail.is_waiting())
            .map(|mail| mail.text.len())
            .collect();
        let bytes = waiting.iter().sum::<usize>() + text.len();
        limit(limits, 'm').is_some_and(|max| waiting.len() >= max) || limit(limits, 'b').is_some_and(|max| bytes > max)
    }

    /// Whether the message has or had this text.
    pub fn has_had_text(&self, id: u64, text: &str) -> bool {
        let first =
            self.mail(id).map(|(_, mail)| &mail.text).or_else(|| self.rooms.message(id).map(|message| &message.text));
        let later = self.edits.texts.get(&id).into_iter().flatten();
        first.into_iter().chain(later).any(|one| one == text)
    }

    /// Returns the text that a message in a room has now, unless the message is gone.
    pub(super) fn current_room_text(&self, id: u64) -> Option<&str> {
        let first = &self.rooms.message(id).filter(|_| self.rooms.has_message(id))?.text;
        Some(self.edits.texts.get(&id).and_then(|texts| texts.last()).unwrap_or(first))
    }

    /// Returns the highest possible count of one reaction, which is the number of accounts.
    pub fn reaction_count_max(&self) -> usize {
        self.accounts.len()
    }
}
