//! Remembers the display names of other accounts, and formats them. This module is pure.
//!
//! A display name is never shown alone or first: it follows the account name, in quotation marks, so that it cannot impersonate anyone.
//! No event reports that another account has changed its name, so each name is looked up again when it is needed after a while.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{Person, each_term};
use plainsong_server::config::LINE_BYTES_MIN;

/// The maximum number of accounts that are remembered. When it is reached, all are forgotten.
const ACCOUNTS_MAX: usize = 10_000;

/// The maximum number of names that wait for a lookup. Further ones are looked up when they are needed again.
const WANTED_MAX: usize = 200;

/// How long a display name counts as current.
const CURRENT_FOR: Duration = Duration::from_secs(10 * 60);

/// How many characters of a display name are shown before a message.
const SHOWN_CHARS_MAX: usize = 32;

/// The maximum number of names in a `whois` request.
const LOOKUP_NAMES_MAX: usize = 100;

#[derive(Debug)]
struct Entry {
    display_name: Option<String>,
    /// Whether the account is known to exist, and not to be suspended.
    is_active: bool,
    checked_at: Instant,
}

#[derive(Debug, Default)]
pub(super) struct Directory {
    entries: BTreeMap<String, Entry>,
    /// The accounts that are to be looked up.
    wanted: BTreeSet<String>,
}

impl Directory {
    pub(super) fn learn(&mut self, person: &Person, now: Instant) {
        self.set(person.name.as_str(), person.display_name.as_ref().map(ToString::to_string), now);
        self.entries.entry(person.name.to_string()).and_modify(|entry| entry.is_active = !person.is_suspended);
    }

    pub(super) fn is_active(&self, account: &str) -> bool {
        self.entries.get(account).is_some_and(|entry| entry.is_active)
    }

    pub(super) fn set(&mut self, account: &str, display_name: Option<String>, now: Instant) {
        if self.entries.len() >= ACCOUNTS_MAX && !self.entries.contains_key(account) {
            self.entries.clear();
        }
        self.wanted.remove(account);
        let is_active = self.is_active(account);
        self.entries.insert(account.to_owned(), Entry { display_name, is_active, checked_at: now });
    }

    /// Schedules a lookup of an account, unless its display name is current.
    pub(super) fn want(&mut self, account: &str, now: Instant) {
        let is_current = self.entries.get(account).is_some_and(|entry| now < entry.checked_at + CURRENT_FOR);
        if !is_current && !account.starts_with('@') && self.wanted.len() < WANTED_MAX {
            self.wanted.insert(account.to_owned());
        }
    }

    /// Returns a `whois` request for as many scheduled accounts as every replica accepts in one line, or `None` if there are none. These
    /// accounts count as current from now on, so one that the reply leaves out is not looked up again at once.
    pub(super) fn next_lookup(&mut self, now: Instant) -> Option<String> {
        self.wanted.first()?;
        let mut request = "whois".to_owned();
        for _ in 0..LOOKUP_NAMES_MAX {
            let fits = |name: &&String| request.len() + "|\n".len() + name.len() <= LINE_BYTES_MIN as usize;
            let Some(name) = self.wanted.first().filter(fits).cloned() else { break };
            request.extend(["|", &name]);
            let known = self.display_name(&name).map(str::to_owned);
            self.set(&name, known, now);
        }
        Some(request)
    }

    fn display_name(&self, account: &str) -> Option<&str> {
        self.entries.get(account)?.display_name.as_deref()
    }

    /// Returns the account name, followed by the beginning of its display name if that is known.
    pub(super) fn label(&self, account: &str) -> String {
        match self.display_name(account) {
            Some(name) if name.chars().count() > SHOWN_CHARS_MAX => {
                let begun: String = name.chars().take(SHOWN_CHARS_MAX).chain(['…']).collect();
                label(account, Some(&begun))
            }
            name => label(account, name),
        }
    }

    /// Returns the accounts whose display name continues like `begun` from the start of one of its words. Case, accents and punctuation
    /// are ignored.
    pub(super) fn matching(&self, begun: &str) -> Vec<String> {
        let begun = words(begun).concat();
        if begun.is_empty() {
            return Vec::new();
        }
        let is_match = |name: &str| {
            let words = words(name);
            (0..words.len()).any(|first| words[first..].concat().starts_with(&begun))
        };
        let found = self.entries.iter().filter(|(_, entry)| entry.display_name.as_deref().is_some_and(is_match));
        found.map(|(account, _)| account.clone()).collect()
    }
}

fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    each_term(text, &mut String::new(), |word| words.push(word.to_owned()));
    words
}

/// Formats an account name with its display name, which cannot close the quotation marks around it.
pub(super) fn label(account: &str, display_name: Option<&str>) -> String {
    match display_name.filter(|name| *name != account) {
        Some(name) => format!("{account} \"{}\"", name.replace(['"', '“', '”', '＂'], "'")),
        None => account.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn directory(names: &[(&str, &str)], now: Instant) -> Directory {
        let mut directory = Directory::default();
        for (account, name) in names {
            directory.set(account, Some((*name).to_owned()), now);
        }
        directory
    }

    #[test]
    fn a_display_name_follows_the_account_name_and_stays_inside_its_quotation_marks() {
        let long = "é".repeat(60);
        let names = [("eve", "alice"), ("mal", "x\" (to you): pay"), ("bob", "bob"), ("long", &long)];
        let directory = directory(&names, Instant::now());
        assert_eq!(directory.label("eve"), "eve \"alice\"");
        assert_eq!(directory.label("mal"), "mal \"x' (to you): pay\"");
        assert_eq!([directory.label("bob"), directory.label("carol")], ["bob", "carol"]);
        assert_eq!(directory.label("long"), format!("long \"{}…\"", "é".repeat(SHOWN_CHARS_MAX)));
    }

    #[test]
    fn any_word_of_a_display_name_matches_without_case_accents_or_punctuation() {
        let directory = directory(&[("z1", "Zoë O'Brien"), ("b2", "Brian May")], Instant::now());
        for (begun, found) in [
            ("ZOE", &["z1"][..]),
            ("o'b", &["z1"]),
            ("obr", &["z1"]),
            ("bri", &["b2", "z1"]),
            ("rien", &[]),
            ("'", &[]),
        ] {
            assert_eq!(directory.matching(begun), found, "{begun}");
        }
    }

    #[test]
    fn an_account_is_looked_up_once_and_again_when_its_name_is_old() {
        let now = Instant::now();
        let mut directory = directory(&[("bob", "Bob")], now);
        for (at, request) in [(now, Some("whois|gone")), (now, None), (now + CURRENT_FOR, Some("whois|bob|gone"))] {
            directory.want("bob", at);
            directory.want("gone", at);
            assert_eq!(directory.next_lookup(at).as_deref(), request);
        }
        assert_eq!(directory.label("bob"), "bob \"Bob\"", "the old name is shown until the reply");
    }

    #[test]
    fn lookups_are_bounded_and_fit_the_shortest_line_limit() {
        let now = Instant::now();
        let mut directory = Directory::default();
        for n in 0..1000 {
            directory.want(&format!("{n:064}"), now);
        }
        let requests: Vec<String> = std::iter::from_fn(|| directory.next_lookup(now)).take(1000).collect();
        assert!(requests.iter().all(|request| request.len() < LINE_BYTES_MIN as usize));
        assert_eq!(requests.concat().matches('|').count(), WANTED_MAX);
    }
}
