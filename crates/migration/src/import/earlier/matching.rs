//! Compares an export with one earlier import.
//!
//! A post and a message of the same millisecond form an *anchor* if they have the same text, or the same author and chat, and neither has
//! an equally good alternative. Each anchor is a vote on which account a person became, and which room a chat. People and chats without
//! anchors are recognized by their origin or, in an untraced import, by their name.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::ops::RangeInclusive;

use chat::{AccountId, Fingerprint, HolderState, MessageId, Millis};

use super::inventory::{EarlierImport, Inventory};
use super::stamps::{MessageStamp, PostStamp};
use crate::error::Result;
use crate::import::names::Names;
use crate::import::team::{Party, Team};

/// How many posts and messages of one millisecond are searched for anchors.
const COMPARED_MAX: usize = 32;
/// An import is of the same workspace if one in this many times of the common period has an anchor. A few can be chance, or a shared
/// channel.
const TIMES_PER_ANCHOR_MAX: u64 = 4;

/// The account or room of each recognized party. No two have the same.
pub(super) type Identities = BTreeMap<Party, AccountId>;

#[derive(Clone, Copy)]
pub(super) struct Comparison<'a> {
    pub team: &'a Team,
    pub names: &'a Names,
    pub inventory: &'a Inventory,
    pub import: &'a EarlierImport,
}

/// What a comparison has found out about an import that is, or may be, of the same workspace.
pub(super) struct Match {
    /// It is empty if the import only has some of the export's names, and no message is left that could settle the question.
    pub identities: Identities,
    /// The ids of accounts and rooms that an untraced import has certainly created.
    pub created: RangeInclusive<AccountId>,
    /// The accounts and rooms that are known to stand for a party of the earlier export.
    pub used: BTreeSet<AccountId>,
}

#[derive(Default)]
struct Anchors {
    votes: BTreeMap<(Party, AccountId), u64>,
    /// The number of milliseconds that have one.
    times: u64,
    first: Option<MessageId>,
}

impl Comparison<'_> {
    /// Returns `None` if the import is of another workspace. `before` is the result of the imports that precede it.
    pub fn find_match(&self, before: &Identities) -> Result<Option<Match>> {
        let with_origin = |party| Some((party, *self.import.origins.get(&self.team.origin(party))?));
        let by_origin: Identities = self.team.parties().filter_map(with_origin).collect();
        let anchors = self.find_anchors(&by_origin)?;
        let created = self.created_ids(&anchors);
        let (common_times, mut used) = self.survey_common_period(*created.end())?;
        let by_name = self.find_by_name(&created, &used);

        let has_anchors = anchors.times > 0 && anchors.times * TIMES_PER_ANCHOR_MAX >= common_times;
        // Slack can export a period that an earlier export did not cover.
        let has_same_room = by_origin.iter().any(|(party, id)| {
            matches!(party, Party::Chat(_))
                && (before.get(party) == Some(id) || self.team.has_ids && self.has_name(*party, *id))
        });
        if !has_anchors && !has_same_room {
            let is_possible = common_times == 0 && !by_name.is_empty();
            return Ok(is_possible.then(|| Match { identities: Identities::new(), created, used: BTreeSet::new() }));
        }

        let mut votes: Vec<_> = anchors.votes.into_iter().collect();
        votes.sort_by_key(|(_, count)| Reverse(*count));
        // An id is certain, but a name has probably passed to another if the messages under it are no anchors.
        let certain = by_origin.clone().into_iter().filter(|_| self.team.has_ids);
        let likely = by_origin.into_iter().filter(|(party, id)| {
            !used.contains(id) || matches!(party, Party::Person(person) if !self.team.people[*person].mail.is_empty())
        });
        // This import may have no message in a room whose messages in an earlier one show that it was renamed.
        let earlier: BTreeMap<AccountId, Party> = before.iter().map(|(party, id)| (*id, *party)).collect();
        let likely = likely.filter(|(party, id)| earlier.get(id).is_none_or(|known| known == party));
        let mut identities = Identities::new();
        let mut taken = BTreeSet::new();
        for (party, id) in certain.chain(votes.into_iter().map(|(vote, _)| vote)).chain(likely).chain(by_name) {
            if !identities.contains_key(&party) && taken.insert(id) {
                identities.insert(party, id);
            }
        }
        used.extend(self.import.origins.values());
        used.extend(self.inventory.holders.range(created.clone()).map(|(id, _)| *id));
        Ok(Some(Match { identities, created, used }))
    }

    /// Returns the sender and the recipient that this import would have given a post.
    pub fn parties_of(&self, post: &PostStamp) -> [Party; 2] {
        // Release 0.5.0 attributed the posts of a webhook to its owner.
        let from = if self.import.is_traced() { post.author } else { post.user };
        [Party::Person(from), self.team.recipient(post.chat, post.user)]
    }

    fn has_name(&self, party: Party, id: AccountId) -> bool {
        let both = self.names.of(party).zip(self.inventory.holders.get(&id));
        both.is_some_and(|(assigned, holder)| assigned.spellings().any(|name| name == holder.name.as_str()))
    }

    fn find_anchors(&self, by_origin: &Identities) -> Result<Anchors> {
        let agrees = |party, id| {
            if self.import.is_traced() { by_origin.get(&party) == Some(&id) } else { self.has_name(party, id) }
        };
        let likeness = |post: &PostStamp, message: &MessageStamp| {
            let [from, to] = self.parties_of(post);
            let is_in_room = self.inventory.holders.get(&message.to).is_some_and(|to| to.name.is_room());
            let has_same_text = post.text.compare(message.text) == Some(true);
            let points =
                2 * u8::from(has_same_text) + u8::from(agrees(from, message.from)) + u8::from(agrees(to, message.to));
            Some(points).filter(|points| *points >= 2 && is_in_room == matches!(to, Party::Chat(_)))
        };
        let mut anchors = Anchors::default();
        self.inventory.stamps.visit_shared_times(self.import.id, |posts, messages| {
            let posts = &posts[..posts.len().min(COMPARED_MAX)];
            let messages = &messages[..messages.len().min(COMPARED_MAX)];
            let mut has_anchor = false;
            for post in posts {
                let Some(best) = messages.iter().max_by_key(|message| likeness(post, message)) else { continue };
                let points = likeness(post, best);
                let parties = self.parties_of(post);
                if points.is_none()
                    || messages
                        .iter()
                        .any(|other| (other.from, other.to) != (best.from, best.to) && likeness(post, other) >= points)
                    || posts.iter().any(|other| self.parties_of(other) != parties && likeness(other, best) >= points)
                {
                    continue;
                }
                has_anchor = true;
                anchors.first.get_or_insert(best.id);
                *anchors.votes.entry((parties[0], best.from)).or_default() += 1;
                if self.possible_recipients(post).len() == 1 {
                    *anchors.votes.entry((parties[1], best.to)).or_default() += 1;
                }
            }
            anchors.times += u64::from(has_anchor);
            Ok(())
        })?;
        Ok(anchors)
    }

    /// A bot's post in a direct chat went to the first of the two, and the earlier export may have had them in the other order.
    fn possible_recipients(&self, post: &PostStamp) -> Vec<Party> {
        let members = &self.team.chats[post.chat].members;
        match self.team.recipient(post.chat, post.user) {
            Party::Person(_) if !members.contains(&post.user) => members.iter().copied().map(Party::Person).collect(),
            only => vec![only],
        }
    }

    /// An import creates its accounts and rooms in consecutive entries, after an entry that creates nothing. So the unbroken run of ids
    /// around one of its rooms is its own. If other entries came between, the run has only a part of them.
    fn created_ids(&self, anchors: &Anchors) -> RangeInclusive<AccountId> {
        let holders = &self.inventory.holders;
        let rooms = anchors.votes.keys().filter(|(party, _)| matches!(party, Party::Chat(_)));
        let first_message = AccountId(anchors.first.unwrap_or(self.import.last_message).0);
        let inside = rooms.map(|(_, id)| id).max().or_else(|| Some(holders.range(..first_message).next_back()?.0));
        let Some(inside) = inside.filter(|_| !self.import.is_traced()) else { return AccountId(0)..=AccountId(0) };
        let is_named = |id: &AccountId| holders.contains_key(id);
        let first = (0..inside.0).rev().map(AccountId).take_while(is_named).last();
        let last = (inside.0..first_message.0).map(AccountId).take_while(is_named).last();
        first.unwrap_or(*inside)..=last.unwrap_or(*inside)
    }

    /// Returns the most times that could have an anchor, and the accounts and rooms that should have one.
    fn survey_common_period(&self, after: AccountId) -> Result<(u64, BTreeSet<AccountId>)> {
        let stamps = &self.inventory.stamps;
        let period = stamps.period()?;
        let mut parties = BTreeSet::new();
        let mut times = 0;
        let mut first = Millis(u64::MAX);
        let mut last = Millis(0);
        stamps.visit_messages(self.import.id, after.0, |message| {
            // Slack's export can lack old messages, but that is no reason to trust a name with a private chat.
            let is_public = self
                .inventory
                .holders
                .get(&message.to)
                .is_some_and(|to| to.name.is_room() && to.state == HolderState::Open);
            if period.contains(&message.time) || !self.team.has_ids || !is_public {
                parties.extend([message.from, message.to]);
            }
            if period.contains(&message.time) {
                times += u64::from(message.time < first);
                first = first.min(message.time);
                last = last.max(message.time);
            }
        })?;
        Ok((times.min(stamps.count_post_times(first, last)?), parties))
    }

    /// Pairs parties with the `created` accounts and rooms of the same names. One that is `used` has messages, which would be anchors if it
    /// were the same. Another display name also suggests that the name has passed to someone else.
    fn find_by_name(&self, created: &RangeInclusive<AccountId>, used: &BTreeSet<AccountId>) -> Identities {
        let silent = self.inventory.holders.range(created.clone()).filter(|(id, _)| !used.contains(id));
        let silent: HashMap<&str, _> = silent.map(|(_, holder)| (holder.name.as_str(), holder)).collect();
        let find = |party| {
            let holder = self.names.of(party)?.spellings().find_map(|name| silent.get(name))?;
            if let Party::Person(person) = party
                && let Some(display_name) = &self.team.people[person].display_name
                && Fingerprint::of(display_name.as_str()).compare(holder.display_name) == Some(false)
            {
                return None;
            }
            Some((party, holder.id))
        };
        self.team.parties().filter_map(find).collect()
    }

    /// Marks each post as old for which the import has a message with the same time and parties.
    pub fn mark_old_posts(&self, identities: &Identities) -> Result<()> {
        let stamps = &self.inventory.stamps;
        stamps.visit_shared_times(self.import.id, |posts, messages| {
            // A post that an earlier import has stored, or that this one may have skipped, must not take the message of another post,
            // which would then be imported again.
            let mut ranked = Vec::new();
            for post in posts {
                let is_old = posts.len() > 1 && stamps.why_old(post.number)?.is_some();
                ranked.push(((is_old, post.was_skipped), post));
            }
            ranked.sort_by_key(|(rank, _)| *rank);
            let mut unmarked: Vec<&PostStamp> = ranked.into_iter().map(|(_, post)| post).collect();
            let mut used = BTreeSet::new();
            // The text only tells posts of one millisecond apart, since it may have been edited. In a room, so does the sender, since an
            // export can attribute a post to another bot than before.
            for (by_text, by_sender) in [(true, true), (false, true), (false, false)] {
                let key = |from: Option<AccountId>, to: AccountId, text: Fingerprint| {
                    (by_sender.then_some(from), to, by_text.then_some(text.0))
                };
                let mut unused: HashMap<_, VecDeque<MessageId>> = HashMap::new();
                for message in messages.iter().filter(|message| !used.contains(&message.id)) {
                    unused.entry(key(Some(message.from), message.to, message.text)).or_default().push_back(message.id);
                }
                for post in std::mem::take(&mut unmarked) {
                    let from = identities.get(&self.parties_of(post)[0]).copied();
                    let mut recipients = self
                        .possible_recipients(post)
                        .into_iter()
                        .filter(|to| by_sender || matches!(to, Party::Chat(_)));
                    match recipients
                        .find_map(|to| unused.get_mut(&key(from, *identities.get(&to)?, post.text))?.pop_front())
                    {
                        Some(message) => {
                            used.insert(message);
                            stamps.mark_old(post, Some(message))?;
                        }
                        None => unmarked.push(post),
                    }
                }
            }
            Ok(())
        })
    }
}
