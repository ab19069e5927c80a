//! Finds the roots of threads that began before the period of a Slack export.
//!
//! A reply names its root by its time in microseconds, of which the cluster knows the millisecond. In old exports the decimals are only a
//! counter, so several messages of a chat can have that millisecond. The root's author tells them apart.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, ImportId, MessageId, Millis, NameHolder};

use super::stamps::Stamps;
use crate::error::Result;
use crate::import::spool::MissingRoot;
use crate::import::team::{ChatKind, Party, Team};

/// Returns those of the `missing` roots that one of the `imports` has stored, by the numbers of their threads.
pub(super) fn find_roots(
    team: &Team,
    missing: &BTreeMap<u64, MissingRoot>,
    holders: &BTreeMap<Party, NameHolder>,
    stamps: &Stamps,
    imports: &[ImportId],
) -> Result<BTreeMap<u64, MessageId>> {
    let mut roots = BTreeMap::new();
    if !team.has_ids {
        return Ok(roots);
    }
    let id_of = |party| holders.get(&party).map(|holder| holder.id);
    // An export can name a bot differently as the author of a root, and may not list it at all.
    let humans = (0..team.people.len()).filter(|person| !team.people[*person].is_bot);
    let humans: BTreeSet<AccountId> = humans.filter_map(|person| id_of(Party::Person(person))).collect();
    for (thread, root) in missing {
        let mut candidates = Vec::new();
        for import in imports {
            candidates.extend(stamps.messages_at(*import, Millis(root.key / 1_000))?);
        }
        let chat = &team.chats[root.chat];
        if chat.kind == ChatKind::Direct {
            let members: BTreeSet<_> = chat.members.iter().filter_map(|member| id_of(Party::Person(*member))).collect();
            candidates.retain(|message| {
                let is_from_bot = members.contains(&message.to) && !humans.contains(&message.from);
                is_from_bot || BTreeSet::from([message.from, message.to]) == members
            });
        } else {
            candidates.retain(|message| Some(message.to) == id_of(Party::Chat(root.chat)));
        }
        let author = root.author.and_then(|author| id_of(Party::Person(author)));
        if candidates.iter().any(|message| Some(message.from) == author) {
            candidates.retain(|message| Some(message.from) == author);
        } else if author.is_some() {
            candidates.retain(|message| !humans.contains(&message.from));
        }
        // Several messages from one sender are usually the parts of one post, of which the first has the replies.
        if let Some(first) = candidates.first()
            && candidates.iter().all(|message| message.from == first.from)
        {
            roots.insert(*thread, first.id);
        }
    }
    Ok(roots)
}
