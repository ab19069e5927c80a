//! The messages that mention a person on call, and the line in which a handoff links the unanswered ones.

use std::collections::{BTreeMap, BTreeSet};

use super::{Index, Model, number};

const LINKED_MAX: usize = 10;

#[derive(Default)]
pub struct Questions {
    /// Whether the log has allowed the format in which `@pager` sends links to people on call.
    pub has_links: bool,
    /// By message and name: whether the person on call could read the message.
    pub was_read: BTreeMap<(u64, String), bool>,
    /// By room: each message with the person whom it has asked.
    open: BTreeMap<u64, Vec<(u64, u64)>>,
}

impl Model {
    /// Records the people on call that the entry of a stored message names, as `name>room>account` with spaces between them.
    pub(super) fn record_on_call(&mut self, id: u64, from: u64, people: &str) {
        let mut linked = BTreeSet::new();
        for person in people.split(' ') {
            let [name, room, account] = person.split('>').collect::<Vec<_>>()[..] else { panic!("{person}") };
            let (room, account) = (number(room), number(account));
            let is_reader = account == from || self.is_visible_to(account, id);
            let public_room =
                self.rooms.message(id).map(|message| message.room).filter(|chat| self.rooms.is_open(*chat, id));
            let link_to = public_room.filter(|_| self.questions.has_links && !is_reader && !self.is_deleted(account));
            self.questions.was_read.insert((id, name.to_owned()), is_reader || link_to.is_some());
            if let Some(chat) = link_to
                && linked.insert(account)
                && !self.accounts[&account].profile.now().blocked.contains(&from)
            {
                let (writer, chat) = (self.name_of(from), self.rooms.name(chat));
                self.tell_person(account, format!("{writer} mentioned you as @{name} in {chat}: /{chat}/{id}"));
                self.tally("on_call_links");
            }
            if account != from && self.may_link(room, id, id) {
                let open = self.questions.open.entry(room).or_default();
                open.retain(|(earlier, _)| *earlier != id);
                open.push((id, account));
            }
        }
    }

    fn may_link(&self, room: u64, id: u64, now: u64) -> bool {
        let chat = self.rooms.message(id).filter(|_| self.rooms.has_message(id)).map(|message| message.room);
        chat.is_some_and(|chat| !self.rooms.has_ended(chat) && (chat == room || self.rooms.is_open(chat, now)))
    }

    fn is_answered_by(&self, account: u64, id: u64, at: Index) -> bool {
        let is_answer = |reply: &u64| {
            self.rooms.has_message(*reply)
                && self.rooms.message(*reply).is_some_and(|message| message.from == account)
                && self.root_of(*reply, at) == self.root_of(id, at)
        };
        self.has_reacted(account, id) || self.originals.range(id + 1..).any(|(reply, _)| is_answer(reply))
    }

    /// Ends the questions for everybody but the `next` person on call, and returns the line that the handoff `now` has about them.
    pub(super) fn hand_over_questions(&mut self, now: u64, room: u64, next: Option<u64>) -> Option<String> {
        let open = self.questions.open.get_mut(&room)?;
        let ended = Vec::from_iter(open.extract_if(.., |(_, account)| Some(*account) != next));
        let mut links = Vec::new();
        for (id, account) in ended {
            if self.may_link(room, id, now) && !self.is_answered_by(account, id, Self::index_of(now)) {
                links.push(format!("/{}/{id}", self.rooms.name(self.rooms.message(id)?.room)));
            }
        }
        if links.len() > LINKED_MAX {
            let more = links.split_off(LINKED_MAX).len();
            links.push(format!("and {more} more"));
        }
        (!links.is_empty()).then(|| format!("Unanswered questions: {}.", links.join(", ")))
    }
}
