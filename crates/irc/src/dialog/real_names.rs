//! Looks up display names, which IRC clients get as real names. An account without one has its account name as its real name, and so
//! has every account if the replica cannot answer.

use std::collections::BTreeMap;

use chat::{ErrCode, Person};

use super::{Dialog, ReplyResult, code};
use crate::caps::Caps;

/// The maximum number of names in one lookup. With the longest names, the reply still fits one page.
const BATCH_NAMES_MAX: usize = 80;
/// The number of names that fit a request under the smallest `limits.line_bytes`.
const SHORT_LINE_NAMES_MAX: usize = 3;

/// The real names of the accounts in one batch.
#[derive(Debug, Default)]
pub(super) struct RealNames(BTreeMap<String, String>);

impl RealNames {
    pub(super) fn of<'a>(&'a self, account: &'a str) -> &'a str {
        self.0.get(account).map_or(account, String::as_str)
    }
}

impl FromIterator<Person> for RealNames {
    fn from_iter<I: IntoIterator<Item = Person>>(people: I) -> Self {
        let entry = |person: Person| Some((person.name.to_string(), person.display_name?.to_string()));
        Self(people.into_iter().filter_map(entry).collect())
    }
}

/// Splits `names` into batches that [`Dialog::look_up`] accepts.
pub(super) fn batches<'a>(mut names: impl Iterator<Item = &'a str>) -> impl Iterator<Item = Vec<&'a str>> {
    std::iter::from_fn(move || {
        let batch: Vec<&str> = names.by_ref().take(BATCH_NAMES_MAX).collect();
        (!batch.is_empty()).then_some(batch)
    })
}

impl Dialog {
    /// Asks the replica about one batch of accounts, whose names are folded.
    pub(super) async fn look_up(&mut self, names: &[&str]) -> ReplyResult<Vec<Person>> {
        match self.ask(format!("whois|{}", names.join("|"))).await {
            Err(last) if code(&last) == Some(ErrCode::TooLong) => {}
            answered => return Ok(answered?.people().collect()),
        }
        let mut people = Vec::new();
        for names in names.chunks(SHORT_LINE_NAMES_MAX) {
            people.extend(self.ask(format!("whois|{}", names.join("|"))).await?.people());
        }
        Ok(people)
    }

    /// Returns the real names for the `JOIN` lines of one batch of accounts. Only a client with `extended-join` needs them.
    pub(super) async fn real_names_for_joins(&mut self, names: &[&str]) -> RealNames {
        let mut real_names = RealNames::default();
        if !self.has(Caps::EXTENDED_JOIN) {
            return real_names;
        }
        let mut missing = Vec::new();
        for &name in names {
            match self.gateway_state.borrow().display_names.get(name, self.now()) {
                Some(cached) => drop(real_names.0.insert(name.to_owned(), cached.to_owned())),
                None => missing.push(name),
            }
        }
        if missing.is_empty() || self.gateway_state.borrow().display_names.has_failed_recently(self.now()) {
            return real_names;
        }
        let found = self.look_up(&missing).await;
        let cache = &mut self.gateway_state.borrow_mut().display_names;
        let Ok(people) = found else {
            cache.record_failure(self.now());
            return real_names;
        };
        real_names.0.extend(RealNames::from_iter(people).0);
        for name in missing {
            cache.insert(name, real_names.of(name), self.now());
        }
        real_names
    }
}
