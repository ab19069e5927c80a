//! The notes of messages that have many. Otherwise each reaction would read all earlier ones: 6 ms for 10,000.

use std::collections::HashMap;
use std::sync::Arc;

use chat::{MessageId, Note, Notes};

/// Fewer notes are read in some 10 µs.
const NOTES_MIN: usize = 32;
/// In all: 16 MB. Then it begins again.
const NOTES_MAX: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Crowded {
    notes: HashMap<MessageId, Arc<Notes>>,
    /// Notes that were added.
    added: usize,
}

impl Crowded {
    pub fn get(&self, id: MessageId) -> Option<Arc<Notes>> {
        self.notes.get(&id).cloned()
    }

    /// These were read from the file.
    pub fn offer(&mut self, id: MessageId, notes: &Arc<Notes>) {
        if notes.count() >= NOTES_MIN {
            self.grows(notes.count());
            self.notes.insert(id, Arc::clone(notes));
        }
    }

    pub fn set(&mut self, id: MessageId, note: &Note, exists: bool) {
        if let Some(notes) = self.notes.get_mut(&id) {
            Arc::make_mut(notes).set(note, exists);
            self.grows(1);
        }
    }

    pub fn forget(&mut self, id: MessageId) {
        self.notes.remove(&id);
    }

    fn grows(&mut self, notes: usize) {
        if self.added + notes > NOTES_MAX {
            *self = Self::default();
        }
        self.added += notes;
    }
}
