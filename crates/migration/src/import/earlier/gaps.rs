//! Keeps the erased messages of an untraced import from being imported again.
//!
//! An import stores its messages in the order of their times, and a message's id is the index of its log entry. So an erased message leaves
//! a *gap*: unexplained ids between two remaining messages, whose times enclose its own. A post without a message is new if it lies in no
//! gap, and was erased if its gap has an id for each such post. If there are more posts, or nothing ends the gap, the operator decides.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, Millis, NameHolder};

use super::matching::{Comparison, Match};
use super::stamps::PostStamp;
use crate::error::{MigrationError, Result};
use crate::import::team::Party;

const NEVER: Millis = Millis(u64::MAX);
/// How many senders and recipients of doubtful posts an error names.
const EXAMPLES_MAX: usize = 10;

struct Gap {
    first: Millis,
    last: Millis,
    /// The number of unexplained ids. Some may belong to other entries that came between those of the import.
    ids: u64,
}

/// What is left of an import's messages.
struct Remains {
    /// The gaps, newest first. They do not touch.
    gaps: Vec<Gap>,
    /// The times of the oldest and the newest message.
    oldest: Millis,
    newest: Millis,
    /// The sender and the recipient of each message.
    pairs: BTreeSet<[AccountId; 2]>,
}

impl Remains {
    fn find(comparison: &Comparison<'_>, after: AccountId) -> Result<Self> {
        let Comparison { inventory, import, .. } = comparison;
        let mut remains = Self { gaps: Vec::new(), oldest: NEVER, newest: Millis(0), pairs: BTreeSet::new() };
        let mut next = import.last_message.0 + 1;
        let mut ids = 0;
        inventory.stamps.visit_messages(import.id, after.0, |message| {
            ids += next.saturating_sub(message.id.0 + 1 + message.reactions);
            next = message.id.0;
            // A message that is out of order was sent while the import ran.
            if message.time <= remains.oldest {
                remains.extend_to(message.time, std::mem::take(&mut ids));
                remains.newest = remains.newest.max(message.time);
                remains.pairs.insert([message.from, message.to]);
            }
        })?;
        let oldest = remains.oldest;
        remains.extend_to(import.progress.settings.oldest, ids + next.saturating_sub(after.0 + 1));
        Ok(Self { oldest, ..remains })
    }

    /// Goes back to `time`, over this many unexplained ids.
    fn extend_to(&mut self, time: Millis, ids: u64) {
        match self.gaps.last_mut() {
            _ if ids == 0 => {}
            Some(gap) if gap.first == self.oldest => {
                gap.first = time;
                gap.ids += ids;
            }
            _ => self.gaps.push(Gap { first: time, last: self.oldest, ids }),
        }
        self.oldest = time;
    }

    /// Returns the position of the gap that includes `time`.
    fn gap_at(&self, time: Millis) -> Option<usize> {
        let at = self.gaps.partition_point(|gap| gap.first > time);
        self.gaps.get(at).filter(|gap| time <= gap.last).map(|_| at)
    }
}

/// Marks the posts as old that were erased since the import. Where that is in doubt, it marks those up to `imported_until`, and refuses if
/// that is not given. Returns whether it has marked any.
pub(super) fn mark_erased_posts(
    comparison: &Comparison<'_>,
    found: &Match,
    imported_until: Option<Millis>,
) -> Result<bool> {
    let Comparison { inventory, .. } = comparison;
    let mut remains = Remains::find(comparison, *found.created.end())?;
    let pairs = std::mem::take(&mut remains.pairs);
    let ids_of = |post: &PostStamp| comparison.parties_of(post).map(|party| found.identities.get(&party).copied());
    let is_in_known_chat = |post: &PostStamp| {
        found.identities.contains_key(&Party::Chat(post.chat))
            || matches!(ids_of(post), [Some(from), Some(to)] if pairs.contains(&[from, to]) || pairs.contains(&[to, from]))
    };

    // A chat was not in the earlier export if its first post of that period has neither a message nor a gap.
    let mut is_new_chat = BTreeMap::new();
    let has_open_end = remains.gap_at(NEVER).is_some();
    let mut posts_at_end = 0;
    inventory.stamps.visit_new_posts(|post| {
        let gap = remains.gap_at(post.time);
        if !is_in_known_chat(&post) {
            if (remains.oldest..remains.newest).contains(&post.time) {
                is_new_chat.entry(post.chat).or_insert(gap.is_none());
            }
        } else if has_open_end && gap == Some(0) && post.time >= remains.oldest {
            // If the import went beyond this post, it has used one of the gap's ids for it.
            posts_at_end += 1;
            if posts_at_end == remains.gaps[0].ids {
                remains.gaps[0].last = post.time;
            }
        }
        Ok(())
    })?;
    let gap_of = |post: &PostStamp| remains.gap_at(post.time).filter(|_| is_new_chat.get(&post.chat) != Some(&true));

    // Any other chat may be missing from the earlier export, so its posts only count as erased if the gap has room for all reactions too.
    let mut known_posts_in = vec![0; remains.gaps.len()];
    let mut entries_in = known_posts_in.clone();
    inventory.stamps.visit_new_posts(|post| {
        if let Some(gap) = gap_of(&post) {
            known_posts_in[gap] += u64::from(is_in_known_chat(&post));
            entries_in[gap] += 1 + post.reactions;
        }
        Ok(())
    })?;

    let mut has_marked = false;
    let mut doubtful = None;
    let mut examples = BTreeSet::new();
    inventory.stamps.visit_new_posts(|post| {
        let Some(gap) = gap_of(&post) else { return Ok(()) };
        let needed = if is_in_known_chat(&post) { known_posts_in[gap] } else { entries_in[gap] };
        let is_certain = needed <= remains.gaps[gap].ids && (gap > 0 || !has_open_end);
        // The post of a deleted account or room is left out in either case.
        let has_lost_party =
            ids_of(&post).iter().flatten().filter_map(|id| inventory.holders.get(id)).any(NameHolder::is_gone);
        if is_certain || imported_until.map_or(has_lost_party, |until| post.time <= until) {
            has_marked = true;
            inventory.stamps.mark_old(&post, None)?;
        } else if imported_until.is_none() {
            let (count, first, _) = doubtful.unwrap_or((0_u64, post.time, post.time));
            if let [Some(from), Some(to)] = comparison.parties_of(&post).map(|party| comparison.names.of(party))
                && examples.len() < EXAMPLES_MAX
            {
                examples.insert(format!("{} to {}", from.name, to.name));
            }
            doubtful = Some((count + 1, first, post.time));
        }
        Ok(())
    })?;
    let Some((count, first, last)) = doubtful else { return Ok(has_marked) };
    let examples = Vec::from_iter(examples).join(", ");
    Err(MigrationError::Refused(format!(
        "{count} of the export's messages, from {first} to {last}, may be new, or may have been erased after release 0.5.0 imported them\n  \
        they include messages from {examples}\n  \
        add --imported-until TIME with the time at which the earlier export was made: those up to then are left out\n  \
        if that export had none of them, add --imported-until 1970-01-01\n\
        nothing was imported"
    )))
}
