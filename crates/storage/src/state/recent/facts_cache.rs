//! A cache of the facts of messages that have many. Without it, each reaction would read all earlier ones: 6 ms for 10,000.
//!
//! It also has the recipients of mentions, which the index of mentions lacks. A message never gets another recipient, so they stay true.

use std::collections::HashMap;
use std::sync::Arc;

use chat::{AccountId, Fact, Facts, MessageId};

/// The number of facts from which a message is cached. Fewer are read in about 10 µs.
const FACTS_MIN: usize = 32;
/// The maximum total number of cached facts, about 16 MB. Beyond it, the cache is cleared.
const FACTS_MAX: usize = 1 << 20;
/// The most mentions whose recipients are cached, about 1.6 MB. Beyond it, they are cleared.
const MENTIONS_MAX: usize = 50_000;

#[derive(Debug, Default)]
pub(crate) struct FactsCache {
    facts: HashMap<MessageId, Arc<Facts>>,
    /// How many facts were added since the cache was last cleared.
    added: usize,
    /// The recipient of a message, by an account that it has mentioned and its id.
    recipients: foldhash::HashMap<(AccountId, MessageId), AccountId>,
}

impl FactsCache {
    pub fn get(&self, id: MessageId) -> Option<Arc<Facts>> {
        self.facts.get(&id).cloned()
    }

    /// Caches the facts of a message that were read from the database. Does nothing if there are so few that reading them again is cheap.
    pub fn offer(&mut self, id: MessageId, facts: &Arc<Facts>) {
        if facts.count() >= FACTS_MIN {
            self.record_added(facts.count());
            self.facts.insert(id, Arc::clone(facts));
        }
    }

    pub fn set(&mut self, id: MessageId, fact: &Fact, exists: bool) {
        if let Some(facts) = self.facts.get_mut(&id) {
            Arc::make_mut(facts).set(fact, exists);
            self.record_added(1);
        }
    }

    pub fn forget(&mut self, id: MessageId) {
        self.facts.remove(&id);
    }

    pub fn recipient_of_mention(&self, account: AccountId, id: MessageId) -> Option<AccountId> {
        self.recipients.get(&(account, id)).copied()
    }

    pub fn add_mention(&mut self, account: AccountId, id: MessageId, recipient: AccountId) {
        if self.recipients.len() == MENTIONS_MAX {
            self.recipients.clear();
        }
        self.recipients.insert((account, id), recipient);
    }

    fn record_added(&mut self, facts: usize) {
        if self.added + facts > FACTS_MAX {
            *self = Self::default();
        }
        self.added += facts;
    }
}
