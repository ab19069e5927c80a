//! Threads. Those of terminals are too short to reach the limits on their length.

use std::collections::BTreeSet;

use super::{Index, Model, OrRefused, number};

impl Model {
    pub(super) fn sees(&self, me: u64, id: u64, at: Index) -> bool {
        let now = self.id_at(at);
        match self.rooms.message(id) {
            Some(message) => {
                self.rooms.had_message(id, now) && self.rooms.was_member_between(message.room, me, now, now + 1)
            }
            None => self.past(me, at).any(|past| past.id == id),
        }
    }

    /// Like `sees`, but includes the public rooms that the account has not joined.
    fn may_read(&self, me: u64, id: u64, at: Index) -> bool {
        let now = self.id_at(at);
        let is_open = |room| self.rooms.had_message(id, now) && self.rooms.can_see(me, room, now);
        self.rooms.message(id).is_some_and(|message| is_open(message.room)) || self.sees(me, id, at)
    }

    /// Returns the message to which one replies. The link is lost when nobody has the reply any more.
    fn original(&self, id: u64, at: Index) -> Option<u64> {
        self.originals.get(&id).copied().filter(|_| match self.mail(id) {
            Some((to, mail)) => self.sees(to, id, at) || self.sees(mail.from, id, at),
            None => self.rooms.had_message(id, self.id_at(at)),
        })
    }

    pub(super) fn root_of(&self, id: u64, at: Index) -> u64 {
        std::iter::successors(Some(id), |id| self.original(*id, at)).last().unwrap_or(id)
    }

    /// Returns the root and the replies of the thread that contains a message.
    pub(super) fn thread(&self, me: u64, id: u64, at: Index) -> OrRefused<Vec<u64>> {
        self.thread_among(|id| self.sees(me, id, at), id, at)
    }

    fn thread_among(&self, is_visible: impl Fn(u64) -> bool, id: u64, at: Index) -> OrRefused<Vec<u64>> {
        if !is_visible(id) && !self.originals.iter().any(|(reply, to)| *to == id && is_visible(*reply)) {
            return Err("NO_SUCH_MESSAGE");
        }
        let mut thread = vec![self.root_of(id, at)];
        for (reply, original) in &self.originals {
            if thread.contains(original) && self.original(*reply, at).is_some() {
                thread.push(*reply);
            }
        }
        Ok(thread)
    }

    pub(super) fn list_thread(&self, me: u64, [id, position, limit]: [&str; 3], at: Index) -> OrRefused<Vec<String>> {
        let mut ids = self.thread_among(|id| self.may_read(me, id, at), number(id), at)?;
        let root = ids[0];
        if let Some(after) = position.strip_prefix('>') {
            ids.retain(|id| *id > number(after));
        } else {
            ids.retain(|id| position.is_empty() || *id < number(position));
            ids.reverse();
        }
        let limit = number(limit) as usize;
        let next = if ids.len() > limit { ids[limit - 1].to_string() } else { String::new() };
        let page: BTreeSet<u64> = ids.into_iter().take(limit).filter(|id| self.may_read(me, *id, at)).collect();
        let lines = page.iter().map(|id| format!("past|{id}|+|+|+|+"));
        Ok(lines.chain([format!("ok|thread|{root}|{}|{next}", page.len())]).collect())
    }

    pub(super) fn count_replies(&self, me: u64, ids: &str, at: Index) -> Vec<String> {
        let mut lines = Vec::new();
        for thread in BTreeSet::from_iter(ids.split(',').map(number)).into_iter().flat_map(|id| self.thread(me, id, at))
        {
            let replies = thread[1..].iter().filter(|id| self.sees(me, **id, at)).count();
            let line = format!("thread|{}|{replies}", thread[0]);
            if replies > 0 && !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines.push(format!("ok|threads|{}", lines.len()));
        lines
    }
}
