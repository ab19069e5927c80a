//! The reads whose whole reply the model knows, including the final line. The lines are patterns, as in [`super::listings`].

use std::ops::RangeInclusive;

use super::calendar::parse_time;
use super::{Index, Model, OrRefused, number};

/// What a reply depends on, besides the state.
pub struct Asker<'a> {
    /// The connection's account, or 0.
    pub account: u64,
    pub by_ticket: bool,
    /// The ways to page that its replica has in its config.
    pub channels: &'a [&'static str],
    /// What the replica's clock can have shown.
    pub clocks: RangeInclusive<u64>,
    /// When the first shift in the reply begins. Of the possible times, the model uses the nearest.
    pub first_shift: u64,
}

impl Model {
    /// Returns the lines or the refusal for a request, or `None` if it is not one of these reads.
    pub fn reply_to(&self, asker: &Asker, request: &[&str], at: Index) -> Option<OrRefused<Vec<String>>> {
        let now = self.id_at(at);
        let me = asker.account;
        Some(match *request {
            ["key", purpose, room, secret] => self.accept_key([purpose, room, secret], now),
            ["integration", room] => self.list_keys(me, room, false, now),
            ["integration", room, "readings"] => self.list_keys(me, room, true, now),
            ["device"] => Ok(self.list_devices(me, now)),
            ["contact"] => Ok(self.list_contacts(asker, now)),
            ["contact", room] if room.starts_with('#') => self.list_reach(asker, room, now),
            ["shifts", room, ref args @ ..] => self.list_shifts(asker, room, args, at),
            ["oncall", room, time] => self.list_on_call(me, room, parse_time(time), now),
            ["incidents", room, "resolved", from, until] => self.list_resolved(me, [room, from, until], now),
            ["incidents", id, "timeline"] => self.list_timeline(me, number(id), now),
            ["incidents", id, "cards"] => Ok(self.list_card(me, number(id), now)?),
            ["thread", id] => self.list_thread(me, [id, "", "20"], at),
            ["thread", id, position, limit] => self.list_thread(me, [id, position, limit], at),
            ["threads", ids] => Ok(self.count_replies(me, ids, at)),
            ["toplevel", room] => self.list_top_level(me, room, at),
            ["star"] => Ok(self.list_stars(me, now)),
            ["versions", chats] => Ok(self.list_versions(me, chats, at)),
            ["later"] => Ok(self.list_saved(me, at)),
            ["groups"] => Ok(self.list_groups(me, now)),
            ["traits", ref names @ ..] => Ok(self.list_traits(me, names, at)),
            ["admin", "setup"] if self.accounts[&me].profile.at(now).is_admin => {
                Ok(vec!["ok|admin|setup|other".to_owned()])
            }
            ["admin", "setup"] => Err("FORBIDDEN"),
            ["admin", "newcomers"] => self.list_newcomers(me, "", at),
            ["admin", "newcomers", after] => self.list_newcomers(me, &after[1..], at),
            _ => return None,
        })
    }

    /// The model knows which chats are listed, and their newest messages.
    fn list_versions(&self, me: u64, chats: &str, at: Index) -> Vec<String> {
        let now = self.id_at(at);
        let mut lines = Vec::new();
        for chat in chats.split(',') {
            let newest = if !chat.starts_with('#') {
                self.past(me, at).filter(|past| past.with == chat).last().map(|past| past.id)
            } else if self.room_of_member_at(me, chat, now).is_ok() {
                self.rooms.past(chat, now).next_back().map(|message| message.id)
            } else {
                continue;
            };
            lines.push(format!("version|{chat}|+|{}", newest.unwrap_or(0)));
        }
        lines.push(format!("ok|versions|{}", lines.len()));
        lines
    }

    pub(super) fn room_of_member_at(&self, me: u64, name: &str, at: u64) -> OrRefused<u64> {
        let room = self.rooms.named_at(name, at).ok_or("NO_SUCH_ROOM")?;
        if self.rooms.was_member_between(room, me, at, at + 1) { Ok(room) } else { Err("NOT_A_MEMBER") }
    }
}
