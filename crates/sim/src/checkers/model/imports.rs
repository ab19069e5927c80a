//! Imports: each record counts once and in order, and an imported message is neither undelivered nor unread.

use std::collections::BTreeMap;

use super::{Applying, Expected, Model, OrRefused, limit, number};

/// The progress of one import.
#[derive(Default)]
pub struct Import {
    applied: u64,
    /// The id of its first entry.
    began: u64,
    /// The accounts and rooms that it has created or merged.
    ids: BTreeMap<String, u64>,
}

impl Model {
    pub fn is_imported(&self, message: u64) -> bool {
        self.imported.contains(&message)
    }

    pub(super) fn import(&mut self, entry: Applying, import: &str, record: u64, step: &[&str]) -> OrRefused<Expected> {
        let Import { applied, began, .. } = *self.imports.entry(import.to_owned()).or_default();
        if record != applied + 1 {
            self.tally("skipped_import_records");
            return Ok(Expected::Counted(applied));
        }
        let mut created = None;
        match *step {
            ["begin" | "begin-traced", ..] => self.imports.entry(import.to_owned()).or_default().began = entry.id,
            ["react", ..] | ["identify", _, _, ""] => {}
            ["identify", name, _, "", "bot"] => {
                if let Some(account) = self.imported_id(import, name) {
                    self.profile_mut(entry.id, account).is_bot = true;
                }
            }
            ["identify", name, _origin, earlier] => created = Some((name.to_owned(), number(earlier))),
            ["account", name, state, origin, display_name, password] => {
                let merged = self.living.get(name).copied().filter(|_| origin == "merge");
                if merged.is_none() {
                    self.import_account(entry.id, [name, state, display_name, password])?;
                }
                created = Some((name.to_owned(), merged.unwrap_or(entry.id)));
            }
            ["room", name, _topic] => {
                if self.rooms.living(name).is_some() {
                    return Err("NAME_TAKEN");
                }
                self.rooms.create(entry.id, name, 0);
                created = Some((name.to_owned(), entry.id));
            }
            ["message", from, to, .., text] => {
                if let (Some(from), Some(to)) = (self.imported_id(import, from), self.imported_id(import, to)) {
                    self.import_message(entry, from, to, text);
                    if self.rooms.is_room(to) && to < began {
                        self.rooms.never_unread.insert(entry.id);
                        self.tally("imported_into_earlier_rooms");
                    }
                }
            }
            ["member", room, name] => {
                if let (Some(room), Some(account)) = (self.imported_id(import, room), self.imported_id(import, name)) {
                    self.rooms.enter(entry.id, account, room);
                }
            }
            ["open", room] => {
                if let Some(room) = self.imported_id(import, room) {
                    self.rooms.set_open(entry.id, room, true);
                }
            }
            ["clean"] => self.tally("finished_imports"),
            _ => panic!("no import has the step {step:?}"),
        }
        let import = self.imports.get_mut(import).expect("it was added above");
        import.applied = record;
        import.ids.extend(created);
        Ok(Expected::Counted(record))
    }

    /// Returns what an import means by a name, unless that is gone. A later account or room of the same name does not count.
    fn imported_id(&self, import: &str, name: &str) -> Option<u64> {
        let present = self.living.get(name).copied().or_else(|| self.rooms.living(name));
        present.filter(|id| self.imports[import].ids.get(name) == Some(id))
    }

    fn import_account(&mut self, id: u64, [name, state, display_name, password]: [&str; 4]) -> OrRefused<()> {
        if self.living.contains_key(name) || self.reserved_names.contains(name) {
            return Err("NAME_TAKEN");
        }
        self.add_account(id, name, password);
        display_name.clone_into(&mut self.profile_mut(id, id).display_name);
        if state == "suspended" {
            self.rooms.suspend(id, id);
        }
        Ok(())
    }

    fn import_message(&mut self, entry: Applying, from: u64, to: u64, text: &str) {
        let id = entry.id;
        if self.rooms.is_room(to) {
            self.rooms.store_message(id, from, to, text);
        } else {
            // The read mark passes the message, unless that would hide an unread one.
            let partner = self.name_of(from);
            let at = Self::index_of(id);
            let read = self.read_of(to, partner, at);
            if !self.received(to, at).any(|mail| mail.id > read && self.name_of(mail.from) == partner) {
                let chat = self.accounts_named(partner)[0];
                self.reads.entry((to, chat)).or_default().push((id, id));
            }
            self.store_mail(id, from, to, text).delivered = id;
            self.marked.push(id);
        }
        if limit(entry.limits, 'r').is_some() {
            self.deliveries.push_back((id, to, id, id));
        }
        self.imported.insert(id);
        self.tally("imported_messages");
    }
}
