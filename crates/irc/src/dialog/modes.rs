//! Handles `MODE`. Every room is `+n`, a private one is `+i`, and its owner is `+o`. A room is `+t` unless all members can set its topic.

use chat::{ErrCode, Refusal};
use plainsong_client::{FinalLine, Verdict};

use super::{Dialog, ReplyResult, account_name, refusal, room_name};
use crate::exchange::ReplyPart;
use crate::line::IrcLine;
use crate::numerics::*;
use crate::writer::Author;

impl Dialog {
    pub(super) fn owner_changed(&mut self, room: &str, author: Author<'_>, new: &str) {
        let Some(joined) = self.rooms.get_mut(room) else { return };
        let new = if joined.members.contains(new) { new } else { "" };
        if joined.owner != new {
            joined.note_change(self.exchange.borrow().now);
            self.gateway_state.borrow_mut().outdate_members(room);
        }
        match (std::mem::replace(&mut joined.owner, new.to_owned()).as_str(), new) {
            (old, new) if old == new => {}
            ("", new) => self.out.line(author, &["MODE", room, "+o", new], None),
            (old, "") => self.out.line(author, &["MODE", room, "-o", old], None),
            (old, new) => self.out.line(author, &["MODE", room, "-o+o", old, new], None),
        }
    }

    pub(super) fn access_changed(&mut self, room: &str, author: Author<'_>, is_closed: bool) {
        if self.rooms.get_mut(room).is_some_and(|joined| joined.is_closed.replace(is_closed) != Some(is_closed)) {
            self.out.line(author, &["MODE", room, if is_closed { "+i" } else { "-i" }], None);
        }
    }

    pub(super) fn topic_lock_changed(&mut self, room: &str, author: Author<'_>, is_locked: bool) {
        let Some(joined) = self.rooms.get_mut(room) else { return };
        if joined.is_topic_locked.replace(is_locked) != Some(is_locked) {
            self.out.line(author, &["MODE", room, if is_locked { "+t" } else { "-t" }], None);
        }
    }

    /// Asks whether only the owner can set a room's topic. That is assumed if the replica refuses to say, because the account is not in
    /// the room.
    pub(super) async fn fetch_topic_lock(&mut self, room: &str) -> ReplyResult<bool> {
        match self.ask_for(format!("pins|{room}"), ReplyPart::WithoutTexts).await {
            Ok(reply) => Ok(reply.final_line.members_can_set_topic() != Some(true)),
            Err(last) if matches!(last.verdict(), Verdict::Err(_)) => Ok(true),
            Err(last) => Err(last),
        }
    }

    pub(super) async fn mode(&mut self, line: &IrcLine) {
        let target = line.param(0);
        let modes = line.param(1);
        if !target.starts_with('#') {
            self.own_mode(target, modes).await;
            return;
        }
        let mut names = line.params.iter().skip(2).map(String::as_str);
        let mut is_set = true;
        let mut old_owner = None;
        let mut new_owner = None;
        if modes.is_empty()
            && let Err(last) = self.send_modes(target).await
        {
            self.refuse("MODE", target, "", &last);
            return;
        }
        for mode in modes.chars() {
            self.wait_for_room().await;
            match (mode, is_set) {
                ('+' | '-', _) => is_set = mode == '+',
                ('n', true) => {}
                ('t', _) => {
                    if let Err(last) = self.set_topic_lock(target, is_set).await {
                        self.refuse("MODE", target, "", &last);
                    }
                }
                ('i', _) => self.set_access(target, is_set).await,
                ('o', _) => match names.next() {
                    None => {
                        self.needs_more("MODE");
                        return;
                    }
                    name if is_set => new_owner = name,
                    name => old_owner = name,
                },
                ('b', true) if line.params.len() == 2 => {
                    let room = room_name(target).map_or(target.to_owned(), |room| room.to_string());
                    self.out.numeric(RPL_ENDOFBANLIST, &[&room], "End of ban list");
                }
                _ => {
                    self.out.numeric(ERR_UNKNOWNMODE, &[&mode.to_string()], "rooms have only the modes +n, t, i and o")
                }
            }
        }
        if let Some(whom) = new_owner.or(old_owner)
            && let Err(last) = self.hand_over(target, old_owner, new_owner).await
        {
            self.refuse_about_member("MODE", target, whom, &last);
        }
    }

    async fn send_modes(&mut self, typed: &str) -> ReplyResult<()> {
        let room = room_name(typed)?;
        let is_closed = self.listed_room(room.as_str()).await?.is_closed;
        let is_topic_locked = self.fetch_topic_lock(room.as_str()).await?;
        if let Some(joined) = self.rooms.get_mut(room.as_str()) {
            joined.is_closed = Some(is_closed);
            joined.is_topic_locked = Some(is_topic_locked);
        }
        let modes = format!("+n{}{}", if is_topic_locked { "t" } else { "" }, if is_closed { "i" } else { "" });
        self.out.addressed(RPL_CHANNELMODEIS, &[room.as_str(), &modes], None);
        Ok(())
    }

    async fn set_topic_lock(&mut self, typed: &str, is_locked: bool) -> ReplyResult<()> {
        // Bots send `+nt` when they join. If the topic is already locked, that succeeds without a `set` request, which would be refused
        // unless the bot owns the room and the replica supports `topic_by`.
        if is_locked && self.fetch_topic_lock(room_name(typed)?.as_str()).await? {
            return Ok(());
        }
        let room =
            self.change_room(typed, "set", if is_locked { "|topic_by|owner" } else { "|topic_by|members" }).await?;
        self.rooms.entry(room.to_string()).and_modify(|joined| joined.is_topic_locked = Some(is_locked));
        self.own_line(&["MODE", room.as_str(), if is_locked { "+t" } else { "-t" }], None);
        Ok(())
    }

    async fn set_access(&mut self, typed: &str, is_closed: bool) {
        match self.change_room(typed, "set", if is_closed { "|access|closed" } else { "|access|open" }).await {
            Ok(room) => {
                self.rooms.entry(room.to_string()).and_modify(|joined| joined.is_closed = Some(is_closed));
                self.own_line(&["MODE", room.as_str(), if is_closed { "+i" } else { "-i" }], None);
            }
            Err(last) => self.refuse("MODE", typed, "", &last),
        }
    }

    /// Transfers the ownership of a room. `+o` alone would not tell the owner that it loses the room, so the command must also have `-o`
    /// for it.
    async fn hand_over(&mut self, typed: &str, old: Option<&str>, new: Option<&str>) -> ReplyResult<()> {
        let room = room_name(typed)?;
        let me = self.me.clone();
        if let Some(new) = new.filter(|_| old.is_some_and(|old| account_name(old).is_ok_and(|old| old.as_str() == me)))
        {
            let new = account_name(new)?;
            self.change_room(typed, "set", &format!("|owner|{new}")).await?;
            self.owner_changed(room.as_str(), Author::at(&me, self.date()), new.as_str());
            return Ok(());
        }
        let list = self.members(room.as_str()).await?;
        if list.owner != me {
            return Err(if list.members.contains(&me) {
                FinalLine::new(Refusal::new(ErrCode::Forbidden, "only the owner may do that"))
            } else {
                refusal(ErrCode::NotAMember)
            });
        }
        let new = new.map(account_name).transpose()?;
        match new.as_ref().map(|new| new.as_str()) {
            Some(new) if new == me => {}
            Some(new) if !list.members.contains(new) => {
                return Err(refusal(if self.exists(new).await? { ErrCode::NotAMember } else { ErrCode::NoSuchUser }));
            }
            new => {
                let line = format!("MODE {room} -o+o {me} {}", new.unwrap_or("NAME"));
                self.out.numeric(
                    ERR_CHANOPRIVSNEEDED,
                    &[typed],
                    &format!("a room has one owner; to hand it over, send: {line}"),
                );
            }
        }
        Ok(())
    }

    /// Handles `MODE` for a user. Clients set `+i` when they start, which is accepted and has no effect.
    async fn own_mode(&mut self, target: &str, modes: &str) {
        if !account_name(target).is_ok_and(|name| name.as_str() == self.me) {
            self.out.numeric(ERR_USERSDONTMATCH, &[], "the modes of others cannot be seen or changed");
            return;
        }
        if modes.is_empty() {
            self.out.addressed(RPL_UMODEIS, &["+i"], None);
            return;
        }
        let mut sign = '+';
        for mode in modes.chars() {
            self.wait_for_room().await;
            match mode {
                '+' | '-' => sign = mode,
                'i' => self.own_line(&["MODE", &self.me.clone(), &format!("{sign}i")], None),
                _ => self.out.numeric(ERR_UNKNOWNMODE, &[&mode.to_string()], "accounts have only the mode i"),
            }
        }
    }
}
