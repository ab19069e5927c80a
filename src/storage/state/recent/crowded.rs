//! The facts of messages that have many. Otherwise each reaction would read all earlier ones: 6 ms for 10,000.

use std::collections::HashMap;
use std::sync::Arc;

use chat::{Fact, Facts, MessageId};

/// Fewer facts are read in some 10 µs.
const NOTES_MIN: usize = 32;
/// In all: 16 MB. Then it begins again.
const NOTES_MAX: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Crowded {
    facts: HashMap<MessageId, Arc<Facts>>,
    /// Notes that were added.
    added: usize,
}

impl Crowded {
    pub fn get(&self, id: MessageId) -> Option<Arc<Facts>> {
        self.facts.get(&id).cloned()
    }

    /// These were read from the file.
    pub fn offer(&mut self, id: MessageId, facts: &Arc<Facts>) {
        if facts.count() >= NOTES_MIN {
            self.grows(facts.count());
            self.facts.insert(id, Arc::clone(facts));
        }
    }

    pub fn set(&mut self, id: MessageId, fact: &Fact, exists: bool) {
        if let Some(facts) = self.facts.get_mut(&id) {
            Arc::make_mut(facts).set(fact, exists);
            self.grows(1);
        }
    }

    pub fn forget(&mut self, id: MessageId) {
        self.facts.remove(&id);
    }

    fn grows(&mut self, facts: usize) {
        if self.added + facts > NOTES_MAX {
            *self = Self::default();
        }
        self.added += facts;
    }
}
