//! Rooms: what the client knows of them, and the commands that enter, leave and list them.
//!
//! A change is shown only if the client does not know it yet. So an event that is older than the last list of members does no harm.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Instant;

use chat::limits::CHATS_MAX;
use chat::{DataLine, ErrCode, MessageId, Millis, Name, OkLine};
use plainsong_client::{Chat, FinalLine};

use super::{Dialog, PAGES_MAX, ReplyResult, account_name, code, refusal, room_name};
use crate::caps::Caps;
use crate::line::IrcLine;
use crate::name_set::NameSet;
use crate::numerics::*;
use crate::shared::MemberList;
use crate::text::{LINE_BREAK, cut, pattern, without_colours};
use crate::writer::{Author, USER_AT_HOST};

const TOPIC_BYTES_MAX: usize = 300;
/// The size below which a page of chats counts as the last. It is small, because a replica cuts a page short if it is read slowly.
const LAST_PAGE_CHATS: usize = 20;
/// The maximum total bytes of topics that a list of chats keeps. Further topics are fetched when they are shown.
const TOPICS_BYTES_MAX: usize = 16 * 1024;

/// A hash that replaces a topic in comparisons. An account can have 1,000 rooms, whose topics would take 300 kB in each connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TopicHash(u64);

impl TopicHash {
    fn of(shown_topic: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        shown_topic.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// A room that the account is in, with what the IRC client has been told about it.
#[derive(Debug)]
pub(super) struct JoinedRoom {
    pub(super) members: NameSet,
    /// The name of the room's owner, or an empty string for none.
    pub(super) owner: String,
    /// When the member list last changed, if it was taken on trust and is not verified yet. Only a list that was requested later can verify
    /// it.
    pub(super) unverified_since: Option<Instant>,
    topic: TopicHash,
    /// Whether the room is private (`+i`), or `None` if the client does not know yet.
    pub(super) is_closed: Option<bool>,
    /// Whether only the owner can set the topic (`+t`), or `None` if the client does not know yet.
    pub(super) is_topic_locked: Option<bool>,
    pub(super) read: MessageId,
    /// Whether the gateway has sent a `JOIN` unasked, and the client's own `JOIN` has not arrived yet.
    awaits_join: bool,
}

impl JoinedRoom {
    /// Records that the members or the owner changed at `now`, so that only a later list can verify the room.
    pub(super) fn note_change(&mut self, now: Instant) {
        self.unverified_since = self.unverified_since.map(|_| now);
    }
}

/// A chat in the reply to `chats`.
pub(super) struct AccountChat {
    /// The chat. Its topic is ready to be shown, or empty if it was not kept.
    pub(super) chat: Chat,
    topic: TopicHash,
}

/// A room in the reply to `rooms`.
pub(super) struct ListedRoom {
    pub(super) is_closed: bool,
    topic: String,
}

fn shown_topic(topic: &str) -> String {
    cut(&topic.replace(LINE_BREAK, " "), TOPIC_BYTES_MAX).to_owned()
}

impl Dialog {
    // ---- queries

    /// Fetches all chats of the account, the one with the newest message first.
    pub(super) async fn chats(&mut self) -> ReplyResult<Vec<AccountChat>> {
        let mut chats = BTreeMap::new();
        let mut after = String::new();
        let mut topics_bytes = 0;
        for _ in 0..PAGES_MAX {
            let page: Vec<Chat> = self.ask(format!("chats|{after}{CHATS_MAX}")).await?.chats().collect();
            let Some(last) = page.last() else { break };
            after = format!(">{}|", last.name);
            let known = chats.len();
            let is_short = page.len() < LAST_PAGE_CHATS;
            for chat in page {
                let shown = shown_topic(&chat.topic);
                let topic = TopicHash::of(&shown);
                topics_bytes += shown.len();
                let chat = Chat { topic: if topics_bytes <= TOPICS_BYTES_MAX { shown } else { String::new() }, ..chat };
                chats.insert(chat.name.clone(), AccountChat { chat, topic });
            }
            if is_short || chats.len() == known {
                break;
            }
        }
        let mut chats: Vec<AccountChat> = chats.into_values().collect();
        chats.sort_by_key(|listed| std::cmp::Reverse(listed.chat.newest_id()));
        Ok(chats)
    }

    async fn topic_of(&mut self, listed: &AccountChat) -> ReplyResult<String> {
        if TopicHash::of(&listed.chat.topic) == listed.topic {
            return Ok(listed.chat.topic.clone());
        }
        match self.listed_room(&listed.chat.name).await {
            Ok(room) => Ok(room.topic),
            // An event says that the account has just left the room.
            Err(last) if code(&last).is_some() => Ok(String::new()),
            Err(last) => Err(last),
        }
    }

    pub(super) async fn listed_room(&mut self, room: &str) -> ReplyResult<ListedRoom> {
        let reply = self.ask(format!("rooms|{}", pattern([room]))).await?;
        let listed = reply.data.iter().find_map(|line| match DataLine::parse(line) {
            Some(DataLine::Room { name, open, topic, .. }) if name == room => {
                Some(ListedRoom { is_closed: !open, topic: shown_topic(topic) })
            }
            _ => None,
        });
        listed.ok_or_else(|| refusal(ErrCode::NoSuchRoom))
    }

    // ---- changes, whatever has caused them

    /// Shows the client that the account is in a room, with the topic and the members. `is_asked` says that the client has sent a `JOIN`.
    /// Returns whether the account is still in the room.
    pub(super) async fn show_room(&mut self, listed: &AccountChat, is_asked: bool) -> ReplyResult<bool> {
        let chat = &listed.chat;
        let room = listed.chat.name.as_str();
        let (list, unverified_since) = match self.trusted_members(room).await {
            Some(list) => (list, Some(self.now())),
            None => match self.members_since(room, self.now()).await? {
                Some(list) => (list, None),
                None => return Ok(false),
            },
        };
        let read_at = if self.has(Caps::READ_MARKER) { self.time_of_read(chat).await? } else { None };
        let topic = self.topic_of(listed).await?;
        let me = self.me.clone();
        let real_names = self.real_names_for_joins(&[&me]).await;
        self.wait_for_room().await;
        self.send_join(&me, real_names.of(&me), room, self.date());
        if !topic.is_empty() {
            self.out.numeric(RPL_TOPIC, &[room], &topic);
        }
        let joined = JoinedRoom {
            members: list.members.clone(),
            owner: list.owner.clone(),
            unverified_since,
            topic: TopicHash::of(&topic),
            is_closed: None,
            is_topic_locked: None,
            read: chat.read,
            awaits_join: !is_asked,
        };
        self.rooms.insert(room.to_owned(), joined);
        self.mark_seen(room, chat.newest_id());
        if self.has(Caps::READ_MARKER) {
            self.send_read_marker(room, read_at);
        }
        if !self.has(Caps::NO_NAMES) {
            self.send_names(room, &list).await;
        }
        self.note_presence(&list).await;
        Ok(true)
    }

    /// Looks up a room by name, and shows it like `show_room`. Returns whether the account is in the room.
    pub(super) async fn find_room(&mut self, room: &str, is_asked: bool) -> ReplyResult<bool> {
        let found = async {
            let listed = self.chats().await?.into_iter().find(|listed| listed.chat.name == room);
            let Some(listed) = listed else { return Ok(false) };
            let is_new = !self.rooms.contains_key(room);
            let is_there = self.show_room(&listed, is_asked).await?;
            if is_there && is_new && self.gets_missed() {
                // What was posted before the account joined is not missed at the next login.
                self.exchange.borrow_mut().add_ack_point(Some(listed.chat.newest_id()), None);
            }
            Ok(is_there)
        };
        let found = found.await;
        self.is_stale |= found.is_err();
        found
    }

    fn send_join(&mut self, name: &str, real_name: &str, room: &str, time: Millis) {
        if self.has(Caps::EXTENDED_JOIN) {
            self.out.line(Author::at(name, time), &["JOIN", room, name], Some(real_name))
        } else {
            self.out.line(Author::at(name, time), &["JOIN", room], None)
        }
    }

    async fn send_names(&mut self, room: &str, list: &MemberList) {
        let host = if self.has(Caps::HOSTS) { USER_AT_HOST } else { "" };
        let owner = (!list.owner.is_empty()).then_some(["@", &list.owner, host]);
        let others = list.members.iter().filter(|name| *name != list.owner).map(|name| ["", name, host]);
        self.send_list(RPL_NAMREPLY, &["=", room], owner.into_iter().chain(others), " ").await;
        self.out.numeric(RPL_ENDOFNAMES, &[room], "End of NAMES list");
    }

    /// Sends a `JOIN` for each of `names` that the client does not know as a member yet. `names` is at most one batch of a lookup.
    pub(super) async fn on_members_joined(&mut self, room: &str, names: &[&str], time: Millis) {
        let now = self.now();
        let Some(joined) = self.rooms.get_mut(room).filter(|_| !names.is_empty()) else { return };
        joined.note_change(now);
        let newcomers: Vec<&str> = names.iter().copied().filter(|name| joined.members.insert(name)).collect();
        let real_names = self.real_names_for_joins(&newcomers).await;
        for name in newcomers {
            self.wait_for_room().await;
            self.send_join(name, real_names.of(name), room, time);
            self.note_newcomer(name);
        }
    }

    /// Shows that a member has left a room, as `PART` or `KICK`. `kick` has the author and the reason, unless the member left voluntarily.
    pub(super) async fn on_member_left(&mut self, room: &str, name: &str, time: Millis, kick: Option<(&str, &str)>) {
        let now = self.now();
        let Some(joined) = self.rooms.get_mut(room) else { return };
        joined.note_change(now);
        if !joined.members.remove(name) {
            return;
        }
        self.gateway_state.borrow_mut().outdate_members(room);
        if joined.owner == name {
            joined.owner.clear();
        }
        match kick {
            Some((by, why)) => self.out.line(Author::at(by, time), &["KICK", room, name], Some(why)),
            None => self.out.line(Author::at(name, time), &["PART", room], None),
        }
        if name == self.me {
            self.rooms.remove(room);
            self.newest.remove(room);
            self.prune_presence().await;
        } else {
            self.forget_presence(name);
        }
    }

    pub(super) fn topic_changed(&mut self, room: &str, author: Author<'_>, topic: &str) {
        let topic = shown_topic(topic);
        let hash = TopicHash::of(&topic);
        if let Some(joined) = self.rooms.get_mut(room).filter(|joined| joined.topic != hash) {
            self.out.line(author, &["TOPIC", room], Some(&topic));
            joined.topic = hash;
        }
    }

    /// Fetches the account's rooms again, and sends the IRC client whatever differs from what it has been told.
    pub(super) async fn compare_rooms(&mut self) {
        self.is_stale = self.show_differences().await.is_err();
        self.compared_at = Some(self.now());
    }

    async fn show_differences(&mut self) -> ReplyResult<()> {
        // No push is shown from here on, so each list that is asked later is newer than what the client knows.
        let since = self.now();
        let chats = self.chats().await?;
        let me = self.me.clone();
        let time = self.date();
        let names: BTreeSet<&String> = chats.iter().map(|listed| &listed.chat.name).collect();
        let unlisted: Vec<String> = self.rooms.keys().filter(|room| !names.contains(room)).cloned().collect();
        drop(names);
        for room in unlisted {
            self.take_step().await;
            // The pages of `chats` can miss a room that gets a message meanwhile.
            if self.members_since(&room, self.now()).await?.is_none() {
                self.on_member_left(&room, &me, time, Some(("", "you are no longer in this room"))).await;
            }
        }
        for listed in chats.iter().filter(|listed| listed.chat.is_room()) {
            self.take_step().await;
            let compared = if self.rooms.contains_key(&listed.chat.name) {
                self.compare_room(listed, since, time).await
            } else {
                self.show_room(listed, false).await.map(drop)
            };
            // If the account has just left the room, an event says so.
            compared.or_else(|last| if code(&last).is_some() { Ok(()) } else { Err(last) })?;
        }
        Ok(())
    }

    async fn compare_room(&mut self, listed: &AccountChat, since: Instant, time: Millis) -> ReplyResult<()> {
        let chat = &listed.chat;
        let room = listed.chat.name.as_str();
        let server = Author::at("", time);
        let Some(list) = self.members_since(room, since).await? else { return Ok(()) };
        let Some(joined) = self.rooms.get_mut(room) else { return Ok(()) };
        joined.unverified_since = None;
        let knows_access = joined.is_closed.is_some();
        let knows_topic_lock = joined.is_topic_locked.is_some();
        let has_read_more = joined.read < chat.read;
        let has_new_topic = joined.topic != listed.topic;
        self.show_member_differences(room, &list, time).await;
        if has_new_topic {
            let topic = self.topic_of(listed).await?;
            self.topic_changed(room, server, &topic);
        }
        self.note_presence(&list).await;
        if knows_access {
            let is_closed = self.listed_room(room).await?.is_closed;
            self.access_changed(room, server, is_closed);
        }
        if knows_topic_lock {
            let is_locked = self.fetch_topic_lock(room).await?;
            self.topic_lock_changed(room, server, is_locked);
        }
        if has_read_more {
            self.read_moved(room, chat.read).await;
        }
        Ok(())
    }

    // ---- commands

    pub(super) async fn join(&mut self, typed: &str) {
        if typed == "0" {
            self.out.numeric(ERR_NOSUCHCHANNEL, &[typed], "JOIN 0 would leave all rooms on all your devices; use PART");
            return;
        }
        let joined = async {
            let room = room_name(typed)?;
            // irssi closes its window if a room is joined twice. A bot that waits for the answer asks again.
            if self.rooms.get_mut(room.as_str()).is_some_and(|joined| std::mem::take(&mut joined.awaits_join)) {
                return Ok(());
            }
            self.ask(format!("join|{room}")).await?;
            if self.find_room(room.as_str(), true).await? { Ok(()) } else { Err(refusal(ErrCode::NotAMember)) }
        };
        if let Err(last) = joined.await {
            self.refuse("JOIN", typed, "", &last);
        }
    }

    /// Sends `request` for the room that the client named as `typed`, followed by the fields in `rest`. Returns the room's case-folded
    /// name.
    pub(super) async fn change_room(&mut self, typed: &str, request: &str, rest: &str) -> ReplyResult<Name> {
        let room = room_name(typed)?;
        self.change(format!("{request}|{room}{rest}")).await?;
        Ok(room)
    }

    pub(super) async fn part(&mut self, typed: &str) {
        // Only members can read the schedule.
        let was_scheduled = self.is_in_schedule(typed).await;
        match self.change_room(typed, "leave", "").await {
            Ok(room) => {
                self.on_member_left(room.as_str(), &self.me.clone(), self.date(), None).await;
                if was_scheduled {
                    self.warn_about_leaving(room.as_str());
                }
            }
            Err(last) => self.refuse("PART", typed, "", &last),
        }
    }

    pub(super) async fn kick(&mut self, typed: &str, whom: &str) {
        let kicked = async {
            let name = account_name(whom)?;
            Ok((self.change_room(typed, "leave", &format!("|{name}")).await?, name))
        };
        match kicked.await {
            Ok((room, name)) => {
                let me = self.me.clone();
                self.on_member_left(room.as_str(), name.as_str(), self.date(), Some((&me, &me))).await;
            }
            Err(last) => self.refuse_about_member("KICK", typed, whom, &last),
        }
    }

    /// Sends the error for a refused command about the member `whom` of the room `typed`. The replica's `NOT_A_MEMBER`
    /// can mean either `whom` or the client's own account, so this works out which.
    pub(super) fn refuse_about_member(&mut self, command: &str, typed: &str, whom: &str, last: &FinalLine) {
        let is_mine = room_name(typed).is_ok_and(|room| self.rooms.contains_key(room.as_str()));
        match code(last) {
            Some(ErrCode::NotAMember) if is_mine => {
                self.out.numeric(ERR_USERNOTINCHANNEL, &[whom, typed], "is not in this room")
            }
            _ => self.refuse(command, typed, whom, last),
        }
    }

    pub(super) async fn invite(&mut self, whom: &str, typed: &str) {
        let invited = async {
            let name = account_name(whom)?;
            Ok((self.change_room(typed, "join", &format!("|{name}")).await?, name))
        };
        let (room, name) = match invited.await {
            Ok(names) => names,
            Err(last) => {
                self.refuse("INVITE", typed, whom, &last);
                return;
            }
        };
        if self.rooms.get(room.as_str()).is_some_and(|joined| joined.members.contains(name.as_str())) {
            self.out.numeric(ERR_USERONCHANNEL, &[whom, typed], "is in this room already");
            return;
        }
        self.out.addressed(RPL_INVITING, &[name.as_str(), room.as_str()], None);
        self.on_members_joined(room.as_str(), &[name.as_str()], self.date()).await;
    }

    pub(super) async fn topic(&mut self, line: &IrcLine) {
        let typed = line.param(0);
        let answered = async {
            if let Some(topic) = line.params.get(1).map(|topic| shown_topic(&without_colours(topic))) {
                let room = self.change_room(typed, "set", &format!("|topic|{topic}")).await?;
                self.own_line(&["TOPIC", room.as_str()], Some(&topic));
                self.rooms.entry(room.to_string()).and_modify(|joined| joined.topic = TopicHash::of(&topic));
                return Ok(());
            }
            let room = room_name(typed)?;
            match self.listed_room(room.as_str()).await?.topic.as_str() {
                "" => self.out.numeric(RPL_NOTOPIC, &[room.as_str()], "this room has no topic"),
                topic => self.out.numeric(RPL_TOPIC, &[room.as_str()], topic),
            }
            Ok(())
        };
        if let Err(last) = answered.await {
            self.refuse("TOPIC", typed, "", &last);
        }
    }

    pub(super) async fn names(&mut self, typed: &str) {
        if let Ok(room) = room_name(typed)
            && let Ok(list) = self.members(room.as_str()).await
        {
            self.send_names(room.as_str(), &list).await;
            return;
        }
        self.out.numeric(RPL_ENDOFNAMES, &[typed], "End of NAMES list");
    }

    /// Handles `LIST`. `masks` is a comma-separated list, or empty for all rooms.
    pub(super) async fn list(&mut self, masks: &str) {
        let wanted = if masks.is_empty() { String::new() } else { pattern(masks.to_lowercase().split(',')) };
        let mut after = String::new();
        self.out.numeric(RPL_LISTSTART, &["Channel"], "Users Name");
        for _ in 0..PAGES_MAX {
            let reply = match self.ask(format!("rooms|{after}{wanted}")).await {
                Ok(reply) => reply,
                Err(last) => {
                    self.refuse("LIST", masks, "", &last);
                    break;
                }
            };
            for line in &reply.data {
                let Some(DataLine::Room { name, members, topic, .. }) = DataLine::parse(line) else { continue };
                self.wait_for_room().await;
                self.out.numeric(RPL_LIST, &[name, &members.to_string()], &shown_topic(topic));
                after = format!(">{name}|");
            }
            if !matches!(reply.final_line.ok_line(), Some(OkLine::Rooms { matching, .. }) if (reply.data.len() as u64) < matching)
            {
                break;
            }
        }
        self.out.numeric(RPL_LISTEND, &[], "End of LIST");
    }
}
