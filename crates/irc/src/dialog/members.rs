//! Fetches the member lists of rooms. Asking for the list of a large room at each login would take quadratic time, so connections share the
//! answers.
//!
//! A connection applies each event since its login to its own list, so it needs a list that is at least as new as that. There are two ways
//! to get one without asking for it:
//! - A list that another connection has asked for *after* this one found that it needs it is exact.
//! - A list from shortly before is taken on trust if the room still has as many members. It is compared with an exact one a little later.

use std::time::{Duration, Instant};

use chat::{DataLine, Millis, OkLine};
use plainsong_client::Reply;

use super::real_names::batches;
use super::{Dialog, PAGES_MAX, ReplyResult, code};
use crate::name_set::NameSetBuilder;
use crate::shared::MemberList;
use crate::writer::Author;

/// A shared list is taken on trust up to this age, and is compared with an exact one after the same time.
const TRUSTED_FOR: Duration = Duration::from_secs(2);
/// The minimum time between two requests for a shared member list, per member of the room.
const PAUSE_PER_MEMBER: Duration = Duration::from_micros(40);
/// How often a connection checks for the list that another connection is fetching. It checks at most `POLLS_MAX` times.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const POLLS_MAX: usize = 50;
/// The number of empty pages after which a listing stops. A replica cuts a page short, even to nothing, if it is read slowly.
const EMPTY_PAGES_MAX: usize = 3;

/// Returns the total number of a room's members from a reply to `members`.
fn member_count(reply: &Reply) -> u64 {
    if let Some(OkLine::Members { all, .. }) = reply.final_line.ok_line() { all } else { 0 }
}

impl Dialog {
    /// Fetches all members of a room from the replica, and offers the list to other connections.
    pub(super) async fn members(&mut self, room: &str) -> ReplyResult<MemberList> {
        let mut members = NameSetBuilder::default();
        let mut offline = NameSetBuilder::default();
        let asked_at = self.now();
        let mut after = String::new();
        let mut count = 0;
        let mut empty_pages = 0;
        // The owner is listed first, whatever its name.
        let mut owner = None;
        // If the owner changes meanwhile, the list can begin again.
        let mut greatest = String::new();
        for _ in 0..PAGES_MAX {
            let reply = self.ask(format!("members|{room}{after}")).await?;
            let mut last = None;
            for line in &reply.data {
                let Some(DataLine::Member { name, owner: is_owner, online }) = DataLine::parse(line) else { continue };
                if is_owner {
                    owner = Some((name.to_owned(), online));
                } else if name <= greatest.as_str() {
                    continue;
                } else {
                    name.clone_into(&mut greatest);
                    members.add(name);
                    if !online {
                        offline.add(name);
                    }
                }
                last = Some(name);
                count += 1;
            }
            match last {
                Some(name) => after = format!("|>{name}"),
                None => empty_pages += 1,
            }
            if count >= member_count(&reply) || empty_pages == EMPTY_PAGES_MAX {
                break;
            }
        }
        let mut list = MemberList { members: members.finish(), offline: offline.finish(), owner: String::new() };
        if let Some((name, is_online)) = owner {
            list.members.insert(&name);
            if !is_online {
                list.offline.insert(&name);
            }
            list.owner = name;
        }
        self.gateway_state.borrow_mut().share_members(room, &list, asked_at);
        Ok(list)
    }

    /// Returns a room's member list as it was at `since` or later, from another connection or from the replica. Returns
    /// `None` if this connection's account is not in the room.
    pub(super) async fn members_since(&mut self, room: &str, since: Instant) -> ReplyResult<Option<MemberList>> {
        let list = match self.wait_for_shared_members(room, since).await {
            Some(list) => Ok(list),
            None => self.members(room).await,
        };
        match list {
            Err(last) if code(&last).is_none() => Err(last),
            list => Ok(list.ok().filter(|list| list.members.contains(&self.me))),
        }
    }

    /// Waits for another connection to fetch a list that is newer than `since`. Returns `None` if this connection has to fetch it itself.
    async fn wait_for_shared_members(&mut self, room: &str, since: Instant) -> Option<MemberList> {
        for _ in 0..POLLS_MAX {
            {
                let now = self.now();
                let mut gateway_state = self.gateway_state.borrow_mut();
                let shared = gateway_state.members.get_mut(room)?;
                if shared.asked_at > since {
                    return Some(shared.list.clone());
                }
                if now >= shared.claimed_at + PAUSE_PER_MEMBER.mul_f64(shared.list.members.len() as f64) {
                    shared.claimed_at = now;
                    return None;
                }
            }
            self.pause(POLL_INTERVAL, |_| false).await;
        }
        None
    }

    /// Returns the member list of a room that another connection has fetched, with this account added. Returns `None`
    /// unless the list is recent and its size matches the replica's count. `verify_members` checks it later.
    pub(super) async fn trusted_members(&mut self, room: &str) -> Option<MemberList> {
        let request = {
            let gateway_state = self.gateway_state.borrow();
            let shared = gateway_state.members.get(room)?;
            if shared.is_outdated || self.now() >= shared.asked_at + TRUSTED_FOR {
                return None;
            }
            // The page after the last member is empty, but has their number. After the owner, the list would begin again.
            format!("members|{room}|>{}", shared.list.members.greatest().find(|name| *name != shared.list.owner)?)
        };
        let count = member_count(&self.ask(request).await.ok()?);
        let mut gateway_state = self.gateway_state.borrow_mut();
        let list = &mut gateway_state.members.get_mut(room).filter(|shared| !shared.is_outdated)?.list;
        if (list.members.len() + usize::from(!list.members.contains(&self.me))) as u64 != count {
            return None;
        }
        list.members.insert(&self.me);
        list.offline.remove(&self.me);
        self.verifies_at.get_or_insert(self.exchange.borrow().now + TRUSTED_FOR);
        Some(list.clone())
    }

    /// Compares the lists that were taken on trust with up-to-date ones, and sends the client the differences.
    pub(super) async fn verify_members(&mut self) {
        self.verifies_at = None;
        let unverified =
            self.rooms.iter_mut().filter_map(|(room, joined)| Some((room.clone(), joined.unverified_since.take()?)));
        for (room, since) in unverified.collect::<Vec<_>>() {
            match self.members_since(&room, since).await {
                Ok(Some(list)) => self.show_member_differences(&room, &list, self.date()).await,
                Ok(None) | Err(_) => self.is_stale = true,
            }
        }
    }

    /// Sends the `JOIN`, `PART` and `MODE` lines that bring the client's view of a room's members and owner in line with `list`.
    pub(super) async fn show_member_differences(&mut self, room: &str, list: &MemberList, time: Millis) {
        let Some(joined) = self.rooms.get(room) else { return };
        let mut changed = joined.members.clone();
        changed.toggle(&list.members);
        for name in changed.iter() {
            self.take_step().await;
            if !list.members.contains(name) {
                self.on_member_left(room, name, time, None).await;
            }
        }
        for mut names in batches(changed.iter()) {
            self.take_step().await;
            names.retain(|name| list.members.contains(name));
            self.on_members_joined(room, &names, time).await;
        }
        self.owner_changed(room, Author::at("", time), &list.owner);
    }
}
