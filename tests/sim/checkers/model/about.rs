//! Edits, reactions and replies, interpreted from the log's text without the product's code.

use std::collections::BTreeMap;

use super::{Mail, Model, NEVER, Res, limit};

/// What was said about messages.
#[derive(Default)]
pub struct About {
    /// The texts that replaced the first one.
    texts: BTreeMap<u64, Vec<String>>,
    /// By message and reaction: who has reacted so.
    reactions: BTreeMap<(u64, String), Vec<u64>>,
}

impl Model {
    /// Whether `history` shows the message to the account now.
    fn sees(&self, account: u64, id: u64) -> bool {
        let is_past = self.owners[&account].past.iter().any(|past| past.id == id && past.erased == NEVER);
        is_past || self.rooms.may_erase(account, id) != Err("NO_SUCH_MESSAGE")
    }

    /// `edit`, `react` or `unreact`.
    pub(super) fn say_about(&mut self, account: u64, op: &str, args: &str) -> Res {
        let (id, value) = args.split_once('|').expect("an id and a value");
        let id: u64 = id.parse().expect("a number");
        if !self.sees(account, id) {
            return Res::Refused("NO_SUCH_MESSAGE");
        }
        if op == "23" {
            let from = self.mail(id).map(|(_, mail)| mail.from).or_else(|| self.rooms.said(id).map(|said| said.from));
            if from != Some(account) {
                return Res::Refused("FORBIDDEN");
            }
            self.about.texts.entry(id).or_default().push(value.to_owned());
            return Res::Noted;
        }
        let by = self.about.reactions.entry((id, value.to_owned())).or_default();
        by.retain(|one| *one != account);
        if op == "24" {
            by.push(account);
        }
        Res::Noted
    }

    pub(super) fn unsend(&mut self, index: u64, account: u64, id: &str) -> Res {
        let id: u64 = id.parse().expect("a number");
        let sent_to = self.mail(id).filter(|(_, mail)| mail.from == account).map(|(recipient, _)| recipient);
        let is_kept = sent_to.is_some_and(|to| self.owners[&to].deleted == NEVER && self.sees(to, id));
        if !self.sees(account, id) && !is_kept {
            return Res::Refused("NO_SUCH_MESSAGE");
        }
        match sent_to {
            None if self.rooms.said(id).is_some_and(|said| said.from == account) => self.rooms.erase(index, id),
            None => return Res::Refused("FORBIDDEN"),
            Some(recipient) => {
                for side in [account, recipient] {
                    let owner = self.owners.get_mut(&side).expect("an account");
                    owner
                        .past
                        .iter_mut()
                        .filter(|past| past.id == id)
                        .for_each(|past| past.erased = past.erased.min(index));
                    owner
                        .mail
                        .iter_mut()
                        .filter(|mail| mail.id == id)
                        .for_each(|mail| mail.erased = mail.erased.min(index));
                }
            }
        }
        Res::Noted
    }

    /// A `send` that replies to another message.
    pub(super) fn reply(
        &mut self,
        at: (u64, u64),
        stamp: (bool, &str),
        reply: &str,
        effect: &mut Option<usize>,
    ) -> Res {
        let mut fields = reply.splitn(3, '|');
        let mut field = || fields.next().expect("a name, an id and a text");
        let (to, id, text) = (field(), field(), field());
        let id: u64 = id.parse().expect("a number");
        // What is wrong with the chat is said first.
        let is_open = match to.starts_with('#') {
            true => self.rooms.lets_speak(at.1, to),
            false => self.living.get(to).is_some_and(|recipient| !self.is_full(*recipient, text, stamp.1)),
        };
        if is_open && !self.sees(at.1, id) {
            return Res::Refused("NO_SUCH_MESSAGE");
        }
        if is_open && let Some((recipient, mail)) = self.mail(id) {
            let other = if mail.from == at.1 { recipient } else { mail.from };
            if self.living.get(to) != Some(&other) {
                return Res::Refused("NO_SUCH_USER");
            }
        }
        self.send(at, stamp, &format!("{to}|{text}"), effect)
    }

    /// Whether one more message is too much for a mailbox.
    pub(super) fn is_full(&self, recipient: u64, text: &str, limits: &str) -> bool {
        // What is erased waits no more, though it was never delivered.
        let waiting: Vec<usize> =
            self.owners[&recipient].mail.iter().filter(|mail| Mail::waits(mail)).map(|mail| mail.text.len()).collect();
        let bytes = waiting.iter().sum::<usize>() + text.len();
        limit(limits, 'm').is_some_and(|max| waiting.len() >= max) || limit(limits, 'b').is_some_and(|max| bytes > max)
    }

    /// Whether the message has or had this text.
    pub fn has_had_text(&self, id: u64, text: &str) -> bool {
        let first = self.mail(id).map(|(_, mail)| &mail.text).or_else(|| self.rooms.said(id).map(|said| &said.text));
        let later = self.about.texts.get(&id).into_iter().flatten();
        first.into_iter().chain(later).any(|one| one == text)
    }

    /// How many accounts can have reacted so: each once.
    pub fn reactors(&self) -> usize {
        self.owners.len()
    }
}
