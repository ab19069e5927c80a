//! Assigns the names of accounts and rooms. Pure.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;
use std::str::FromStr;

use chat::Name;
use chat::limits::NAME_BYTES_MAX;
use unicode_normalization::UnicodeNormalization as _;

use super::team::{ChatKind, Party, Team};
use crate::error::{MigrationError, Result};

/// The ASCII characters that no new name contains, besides spaces and control characters.
const FORBIDDEN: &str = "|>,*?!@:";
/// The characters with which no account name begins.
const FORBIDDEN_FIRST: [char; 7] = ['#', '~', '&', '%', '+', '-', '$'];

/// An operator's choice of another name for an account or a room: `OLD=NEW`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rename {
    /// The name in the export, or the name that the import would assign.
    old: String,
    new: Name,
}

impl FromStr for Rename {
    type Err = String;

    fn from_str(typed: &str) -> std::result::Result<Self, String> {
        let (old, new) = typed.split_once('=').ok_or("expected OLD=NEW, such as alice=alice2 or '#general=#old'")?;
        let new = if old.starts_with('#') { Name::fold_known_room(new) } else { Name::fold(new) };
        let new = new.and_then(|new| new.check_new_name().map(|()| new)).map_err(|bad| bad.to_string())?;
        Ok(Self { old: old.to_owned(), new })
    }
}

impl fmt::Display for Rename {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.old, self.new)
    }
}

/// The name of an account or a room in the export, and here.
#[derive(Clone, Debug)]
pub(super) struct Assigned {
    pub original: String,
    /// The name that a room would have by its [slug](super::team::Chat::slug).
    pub by_slug: Option<String>,
    /// The name before `--rename` or an earlier import has changed it.
    pub derived: Name,
    pub name: Name,
}

impl Assigned {
    pub fn is_renamed(&self) -> bool {
        self.name != self.derived
    }

    /// Returns the names that an earlier import may have chosen, the most likely one first.
    pub fn spellings(&self) -> impl Iterator<Item = &str> {
        [Some(self.name.as_str()), self.by_slug.as_deref(), Some(self.derived.as_str())].into_iter().flatten()
    }
}

/// The names of an import, in the order of [`Team::people`] and [`Team::chats`]. People who never appear, and direct chats, have none.
pub(super) struct Names {
    pub people: Vec<Option<Assigned>>,
    pub chats: Vec<Option<Assigned>>,
}

impl Names {
    /// Assigns all names, and applies the operator's `renames`. The people in the export's list of users come first, so that no bot gets
    /// the name of a person.
    pub fn assign(team: &Team, renames: &[Rename]) -> Result<Self> {
        let mut used = UsedNames::default();
        let mut people = vec![None; team.people.len()];
        let unlisted = (0..team.people.len()).filter(|id| !team.people[*id].is_listed && team.people[*id].appears);
        let mut order: Vec<usize> = team.listed.iter().copied().chain(unlisted).collect();
        let name_of =
            |id: usize| Some(&team.people[id].name).filter(|name| !name.is_empty()).unwrap_or(&team.people[id].key);
        order.sort_by_cached_key(|id| {
            (!team.people[*id].is_listed, team.people[*id].is_bot, loses_characters("", name_of(*id)))
        });
        for id in order {
            people[id] = Some(used.assign("", name_of(id)));
        }
        rename(&mut people, renames.iter().filter(|rename| !rename.new.is_room()))?;

        let mut chats = vec![None; team.chats.len()];
        let mut order: Vec<_> = team.chats.iter().enumerate().collect();
        order.sort_by_cached_key(|(_, chat)| (loses_characters("#", &chat.name), chat.slug.is_some()));
        for (id, chat) in order {
            if matches!(chat.kind, ChatKind::Public | ChatKind::Private) && (chat.is_listed || chat.messages > 0) {
                let by_slug = chat.slug.as_ref().map(|slug| format!("#{slug}"));
                chats[id] = Some(Assigned { by_slug, ..used.assign("#", &chat.name) });
            }
        }
        for (id, chat) in team.chats.iter().enumerate().filter(|(_, it)| it.kind == ChatKind::Group && it.messages > 0)
        {
            let members = chat.members.iter().filter_map(|member| people[*member].as_ref());
            let mut members: Vec<&str> = members.map(|member| member.name.as_str()).collect();
            members.sort_unstable();
            members.dedup();
            // The server recognizes a group chat by its people's names, and those in Cyrillic or Greek cannot follow a Latin word.
            let list = members.join("-");
            let prefixed = format!("group-{list}");
            let drops_prefix = loses_characters("#", &prefixed) && !loses_characters("#", &list);
            let name = used.assign("#", if drops_prefix { &list } else { &prefixed }).name;
            chats[id] = Some(Assigned { original: name.to_string(), by_slug: None, derived: name.clone(), name });
        }
        rename(&mut chats, renames.iter().filter(|rename| rename.new.is_room()))?;
        Ok(Self { people, chats })
    }

    pub fn of(&self, party: Party) -> Option<&Assigned> {
        match party {
            Party::Person(id) => self.people[id].as_ref(),
            Party::Chat(id) => self.chats[id].as_ref(),
        }
    }

    /// Gives parties the names that they got from `earlier` imports. Another party that would have one of those gets a number.
    pub fn keep(&mut self, earlier: &BTreeMap<Party, Name>) -> Result<()> {
        let kept: HashSet<&Name> = earlier.values().collect();
        let present = self.people.iter().chain(&self.chats).flatten().map(|assigned| &assigned.name);
        let mut used = UsedNames { used: present.chain(earlier.values()).cloned().collect(), ..UsedNames::default() };
        let people = (0..).map(Party::Person).zip(&mut self.people);
        for (party, assigned) in people.chain((0..).map(Party::Chat).zip(&mut self.chats)) {
            let Some(Assigned { name, derived, .. }) = assigned else { continue };
            if let Some(earlier) = earlier.get(&party) {
                *name = earlier.clone();
            } else if kept.contains(&*name) {
                if name != derived {
                    return Err(MigrationError::Refused(format!(
                        "--rename '{derived}={name}': an earlier import uses {name}"
                    )));
                }
                let (sign, base) = derived.as_str().split_at(usize::from(derived.is_room()));
                *name = used.assign(sign, base).name;
            }
        }
        Ok(())
    }
}

/// Applies the operator's renames. `OLD` is an assigned name, or else a name as the export spells it.
fn rename<'a>(all: &mut [Option<Assigned>], renames: impl Iterator<Item = &'a Rename>) -> Result<()> {
    let mut chosen: Vec<(usize, &Rename)> = Vec::new();
    for rename in renames {
        let refuse = |why: &str| MigrationError::Refused(format!("--rename '{rename}': {why}"));
        let find = |is_it: &dyn Fn(&Assigned) -> bool| all.iter().position(|one| one.as_ref().is_some_and(is_it));
        let at = find(&|one| one.name.as_str() == rename.old)
            .or_else(|| find(&|one| one.original == rename.old || one.by_slug.as_ref() == Some(&rename.old)))
            .or_else(|| find(&|one| Name::fold_either(&rename.old).is_ok_and(|old| old == one.name)))
            .ok_or_else(|| refuse("the export has no such name; the name of a room begins with '#'"))?;
        if chosen.iter().any(|(other, _)| *other == at) {
            return Err(refuse("that name is renamed twice"));
        }
        chosen.push((at, rename));
    }
    for (at, rename) in &chosen {
        all[*at].as_mut().expect("it was found").name = rename.new.clone();
    }
    match chosen.iter().find(|(_, rename)| all.iter().flatten().filter(|one| one.name == rename.new).count() > 1) {
        Some((_, rename)) => {
            Err(MigrationError::Refused(format!("--rename '{rename}': the import already uses {}", rename.new)))
        }
        None => Ok(()),
    }
}

#[derive(Default)]
struct UsedNames {
    used: HashSet<Name>,
    /// The last number that was appended to each base, so that many equal names do not take quadratic time.
    numbers: HashMap<String, u64>,
}

impl UsedNames {
    /// Derives an unused name from `original`. `sign` is `#` for a room, and empty for an account.
    fn assign(&mut self, sign: &str, original: &str) -> Assigned {
        let base = base_of(sign, original);
        let last = self.numbers.entry(format!("{sign}{base}")).or_default();
        // With a number, every base is allowed, and fewer numbers are used than there are names.
        let name = loop {
            *last += 1;
            if let Some(name) = numbered(sign, &base, *last).filter(|name| !self.used.contains(name)) {
                break name;
            }
        };
        self.used.insert(name.clone());
        Assigned { original: format!("{sign}{original}"), by_slug: None, derived: name.clone(), name }
    }
}

/// Returns a text from which [`numbered`] makes an allowed name, at least from the number 2 on. If the whole of `original` cannot be kept,
/// such as a mix of alphabets, it keeps the ASCII characters.
fn base_of(sign: &str, original: &str) -> String {
    let full = folded_with_hyphens(original);
    let ascii = with_hyphens(&full, |_| None);
    let fallback = if sign.is_empty() { "user" } else { "room" };
    let candidates = [&full, full.trim_start_matches(FORBIDDEN_FIRST), ascii.trim_matches(FORBIDDEN_FIRST)];
    let is_usable = |base: &&str| !base.is_empty() && [2, u64::MAX].iter().all(|n| numbered(sign, base, *n).is_some());
    candidates.into_iter().find(is_usable).unwrap_or(fallback).to_owned()
}

/// Returns whether only a part of `original` can be kept. Such a name is assigned after the others, because that part may be one of them.
pub(super) fn loses_characters(sign: &str, original: &str) -> bool {
    base_of(sign, original) != folded_with_hyphens(original)
}

/// Folds a name to lower case, and replaces the characters that names may not contain with hyphens.
fn folded_with_hyphens(original: &str) -> String {
    let folded = Name::fold(original).map_or_else(|_| original.to_lowercase().nfc().collect(), |name| name.to_string());
    with_hyphens(&folded, |char| Name::fold(&format!("{char}")).ok().map(|name| name.to_string()))
}

/// Replaces each run of characters that names may not contain with one hyphen. `fold` converts a character outside of ASCII, or refuses it.
fn with_hyphens(text: &str, fold: impl Fn(char) -> Option<String>) -> String {
    let mut converted = String::new();
    let mut is_in_run = false;
    for char in text.chars().take(8 * NAME_BYTES_MAX) {
        let kept = if char.is_ascii() { char.is_ascii_graphic().then(|| char.to_string()) } else { fold(char) };
        let kept = kept.filter(|kept| !kept.contains(|char| FORBIDDEN.contains(char)));
        match &kept {
            Some(kept) => converted += kept,
            None if is_in_run => {}
            None => converted.push('-'),
        }
        is_in_run = kept.is_none();
    }
    converted
}

/// Returns the name with this base and, unless it is 1, this number. It is shortened to fit. Returns `None` if it is not allowed.
fn numbered(sign: &str, base: &str, number: u64) -> Option<Name> {
    let suffix = if number == 1 { String::new() } else { format!("-{number}") };
    let base = &base[..base.floor_char_boundary(NAME_BYTES_MAX - sign.len() - suffix.len())];
    let typed = format!("{sign}{base}{suffix}");
    let name = if sign.is_empty() { Name::fold(&typed) } else { Name::fold_room(&typed) };
    name.ok().filter(|name| name.check_new_name().is_ok())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn names_are_folded_shortened_and_numbered() {
        let mut used = UsedNames::default();
        let long = "x".repeat(70);
        for (original, name) in [
            ("Jira Cloud", "jira-cloud"),
            ("Jürgen", "jürgen"),
            ("a: *b*", "a-b-"),
            ("all", "all-2"),
            ("bob", "bob"),
            ("bob-2", "bob-2"),
            ("Bob", "bob-3"),
            ("🤖 deploy", "deploy"),
            ("#1 fan", "1-fan"),
            ("аlice", "lice"),
            ("שרה", "שרה"),
            ("שרה", "שרה-2"),
            ("", "user"),
            (&long, &long[..64]),
            (&long, &format!("{}-2", &long[..62])),
        ] {
            assert_eq!(used.assign("", original).name.as_str(), name, "{original}");
        }
        assert_eq!(used.assign("#", &long).name.as_str(), format!("#{}", &long[..63]));
        assert_eq!(used.assign("#", "all").name.as_str(), "#all");
    }

    proptest! {
        #[test]
        fn any_text_gives_different_names_that_are_allowed(original in "(\\PC|[ -~]){0,40}", is_room: bool) {
            let mut used = UsedNames::default();
            let names = [(); 2].map(|()| used.assign(if is_room { "#" } else { "" }, &original).name);
            prop_assert_ne!(&names[0], &names[1]);
            for name in names {
                prop_assert_eq!((name.is_room(), name.check_new_name()), (is_room, Ok(())));
                prop_assert_eq!(Name::fold_either(name.as_str()), Ok(name));
            }
        }
    }
}
