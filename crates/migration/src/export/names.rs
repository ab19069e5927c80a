//! Chooses the names that accounts and rooms have in an export, because Mattermost allows fewer characters. Pure.

use std::collections::{BTreeMap, HashSet};

use chat::limits::NAME_BYTES_MAX;
use chat::{AccountId, Name};

/// The user names that Mattermost reserves.
const RESERVED: [&str; 4] = ["all", "channel", "matterbot", "system"];

/// The name of an account or a room in the export, and its true one if that differs.
pub(super) struct ExportedName {
    pub name: String,
    pub original: Option<Name>,
}

/// Chooses a different name for each of these accounts, or each of these rooms. Of several with the same name, the first keeps it.
pub(super) fn choose(all: &[(AccountId, Name)]) -> BTreeMap<AccountId, ExportedName> {
    let mut used = HashSet::new();
    let mut chosen = BTreeMap::new();
    for (id, name) in all {
        let bare = name.as_str().trim_start_matches('#');
        if substitute(name) == bare && used.insert(bare.to_owned()) {
            chosen.insert(*id, ExportedName { name: bare.to_owned(), original: None });
        }
    }
    for (id, name) in all {
        chosen.entry(*id).or_insert_with(|| {
            let base = substitute(name);
            let numbered = (2..).map(|number| {
                let suffix = format!("-{number}");
                format!("{}{suffix}", &base[..base.len().min(NAME_BYTES_MAX - suffix.len())])
            });
            let free = [base.clone()].into_iter().chain(numbered).find(|candidate| used.insert(candidate.clone()));
            ExportedName { name: free.expect("there are more numbers than names"), original: Some(name.clone()) }
        });
    }
    chosen
}

/// Returns a name that Mattermost accepts. That of a channel has no dot, and begins with a letter or a digit.
fn substitute(name: &Name) -> String {
    let is_kept = |char: char| matches!(char, 'a'..='z' | '0'..='9' | '_' | '-') || char == '.' && !name.is_room();
    let kept = name.as_str().trim_start_matches('#').replace(|char| !is_kept(char), "-");
    let kept = if name.is_room() { kept.trim_start_matches(['-', '_']) } else { kept.trim_start_matches('-') };
    match kept {
        "" if name.is_room() => "room".to_owned(),
        "" => "user".to_owned(),
        reserved if RESERVED.contains(&reserved) && !name.is_room() => format!("{reserved}-user"),
        reserved if name.is_room() && is_name_of_chat(reserved) => format!("{reserved}-room"),
        kept => kept.to_owned(),
    }
}

/// Returns whether Mattermost reserves a channel name for its group chats, which are named by a hash, or its direct chats, by two ids.
fn is_name_of_chat(name: &str) -> bool {
    let is_id = |part: &str| part.len() == 26 && part.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let is_hash = name.len() == 40 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash || name.split_once("__").is_some_and(|(first, second)| is_id(first) && is_id(second))
}

/// Returns a valid mail address for an exported user name. Different names get different addresses, because no such name has a `+`.
pub(super) fn mail_address(name: &str) -> String {
    let has_stray_dot = name.split('.').any(str::is_empty);
    let local = if has_stray_dot { &name.replace('.', "+") } else { name };
    format!("{local}@plainsong.invalid")
}
