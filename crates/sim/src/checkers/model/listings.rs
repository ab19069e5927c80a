//! The lines that a request for a list must print at a given index.
//!
//! Each line is a pattern. The field `*` matches any value, `+` any but an empty one or `-`, and `a/b` either of the two.

use chat::Picture;
use plainsong_consensus::Index;

use super::links::Link;
use super::{Model, OrRefused, number};

/// A lifetime, in milliseconds, that is longer than any world.
const LONG_LIFETIME: u64 = 12 * 60 * 60 * 1_000;

impl Model {
    /// Returns the lines or the refusal for a request of the account `me`, or `None` if it does not ask for one of these lists.
    pub fn listing(&self, me: u64, request: &[&str], at: Index) -> Option<OrRefused<Vec<String>>> {
        let now = self.id_at(at);
        Some(match *request {
            ["list"] => Ok(self.names(at).iter().map(|name| format!("user|{name}")).collect()),
            ["whois", ref names @ ..] => Ok(names.iter().flat_map(|name| self.describe_person(name, at)).collect()),
            ["picture", name] => self.list_picture(name, at),
            ["people", text] => {
                let mut names = self.names(at);
                names.retain(|name| self.account(name, at).is_some_and(|account| !self.is_program(account)));
                Ok(self.list_people(&names, text, at))
            }
            ["profile"] => Ok(self.list_profile(me, now)),
            ["block"] => Ok(self.list_blocked(me, at)),
            ["rooms"] => Ok(self.list_rooms(me, now)),
            ["members", room] => self.list_members(me, room, now),
            ["pins", room] => self.list_pins(me, room, now),
            ["mentions", id] => self.list_unmatched(me, number(id), at),
            ["admin", "links"] => self.list_links(me, now),
            ["link", token] => {
                let link = self.link_of(token).filter(|link| link.id <= now);
                link.map(|link| vec![self.describe_link(link, now)]).ok_or("FORBIDDEN")
            }
            _ => return None,
        })
    }

    /// Returns whether a line may be missing, because it shows a link that may have expired by the replica's clock.
    pub fn is_optional(&self, line: &str) -> bool {
        self.links.iter().any(|link| self.may_have_expired(link) && line.starts_with(&format!("link|{}|", link.id)))
    }

    fn may_have_expired(&self, link: &Link) -> bool {
        self.has_wrong_clocks || link.lifetime < LONG_LIFETIME
    }

    /// Returns the pattern for the end of a pause that is longer than any world.
    fn end_of_pause(&self) -> &'static str {
        if self.has_wrong_clocks { "*" } else { "+" }
    }

    pub(super) fn list_people(&self, names: &[&str], text: &str, at: Index) -> Vec<String> {
        let now = self.id_at(at);
        let mut lines = Vec::new();
        for name in names {
            let Some(account) = self.account(name, at) else { continue };
            let profile = self.accounts[&account].profile.at(now);
            let state = if self.rooms.was_suspended(account, now..now + 1) { "suspended" } else { "active" };
            // The quiet hours that terminals choose include the whole time of a world.
            let pause = if profile.is_paused || !profile.quiet_hours.is_empty() { self.end_of_pause() } else { "-" };
            if name.contains(text) || profile.display_name.to_lowercase().contains(text) {
                lines.push(format!(
                    "person|{name}|{}|{state}|{pause}|{}",
                    role(profile.is_admin),
                    profile.display_name
                ));
                lines.extend(
                    Picture::parse(&profile.picture).map(|picture| format!("picture|{name}|{}", picture.hash())),
                );
            }
        }
        lines
    }

    fn describe_person(&self, name: &str, at: Index) -> Vec<String> {
        let mut lines = self.list_people(&[name], "", at);
        if let Some(account) = self.account(name, at)
            && let Some((until, text)) = self.accounts[&account].profile.at(self.id_at(at)).status.split_once('|')
        {
            lines.push(format!("status|{name}|{}|{text}", if until.is_empty() { "-" } else { "+" }));
        }
        lines
    }

    /// The pictures of terminals fit into one line.
    fn list_picture(&self, name: &str, at: Index) -> OrRefused<Vec<String>> {
        let account = self.account(name, at).ok_or("NO_SUCH_USER")?;
        let profile = self.accounts[&account].profile.at(self.id_at(at));
        if profile.picture.is_empty() {
            Err("NO_SUCH_USER")
        } else {
            Ok(vec![format!("picture_part|{}", profile.picture)])
        }
    }

    fn list_profile(&self, me: u64, now: u64) -> Vec<String> {
        let profile = self.accounts[&me].profile.at(now);
        let mut lines = vec![
            format!("profile|name|{}", profile.display_name),
            format!("profile|role|{}", role(profile.is_admin)),
            format!("profile|pause|{}", if profile.is_paused { self.end_of_pause() } else { "" }),
            format!("profile|quiet|{}", profile.quiet_hours),
        ];
        lines.extend(profile.resets.iter().map(|by| format!("reset|{by}|+")));
        lines
    }

    fn list_blocked(&self, me: u64, at: Index) -> Vec<String> {
        let blocked = self.accounts[&me].profile.at(self.id_at(at)).blocked;
        let is_blocked = |name: &&str| self.account(name, at).is_some_and(|account| blocked.contains(&account));
        self.names(at).into_iter().filter(is_blocked).map(|name| format!("user|{name}")).collect()
    }

    fn list_rooms(&self, me: u64, now: u64) -> Vec<String> {
        let line = |name| {
            let room = self.rooms.named_at(name, now).filter(|room| self.rooms.can_see(me, *room, now))?;
            let access = if self.rooms.is_open(room, now) { "open" } else { "closed" };
            Some(format!("room|{name}|{}|{access}|", self.rooms.members_at(room, now).count()))
        };
        self.rooms.names().into_iter().filter_map(line).collect()
    }

    fn list_members(&self, me: u64, name: &str, now: u64) -> OrRefused<Vec<String>> {
        let room = self.rooms.named_at(name, now).ok_or("NO_SUCH_ROOM")?;
        if !self.rooms.can_see(me, room, now) {
            return Err("NOT_A_MEMBER");
        }
        let is_owner = |account| self.rooms.owner_at(room, now) == Some(account);
        let mut members: Vec<u64> = self.rooms.members_at(room, now).collect();
        members.sort_by_key(|member| (!is_owner(*member), self.name_of(*member)));
        let line =
            |member| format!("member|{}|{}|+", self.name_of(member), if is_owner(member) { "owner" } else { "member" });
        Ok(members.into_iter().map(line).collect())
    }

    fn list_pins(&self, me: u64, room: &str, now: u64) -> OrRefused<Vec<String>> {
        self.room_of_member_at(me, room, now)?;
        Ok(self.pins_at(room, now).iter().map(|id| format!("past|{id}|+|{room}|+|+")).collect())
    }

    fn list_unmatched(&self, me: u64, id: u64, at: Index) -> OrRefused<Vec<String>> {
        let now = self.id_at(at);
        let (text, from, readers) = if let Some(message) = self.rooms.message(id) {
            let mut readers: Vec<u64> = self.rooms.members_at(message.room, now).collect();
            if !readers.contains(&me) || !self.rooms.past(self.rooms.name(message.room), now).any(|one| one.id == id) {
                return Err("NO_SUCH_MESSAGE");
            }
            readers.push(message.from);
            (&message.text, message.from, readers)
        } else {
            let is_mine = self.past(me, at).any(|past| past.id == id);
            let (to, mail) = self.mail(id).filter(|_| is_mine).ok_or("NO_SUCH_MESSAGE")?;
            (&mail.text, mail.from, vec![to, mail.from])
        };
        let names = text.split(' ').filter_map(|word| word.strip_prefix('@')).filter(|name| *name != "all");
        let line = |name| match self.account(name, at) {
            None => match self.team_has_reader(me, (id, from), name, &readers, now) {
                Some(true) => None,
                Some(false) => Some(format!("unmatched|{name}|outside")),
                None => Some(format!("unmatched|{name}|unknown")),
            },
            Some(account) => (!readers.contains(&account)).then(|| format!("unmatched|{name}|outside")),
        };
        Ok(names.filter_map(line).collect())
    }

    /// Returns whether a reader of the message is in the team with this name, or `None` if `me` knows no such team, or it is empty.
    fn team_has_reader(&self, me: u64, (id, from): (u64, u64), name: &str, readers: &[u64], now: u64) -> Option<bool> {
        let room_called = |word: &str| self.rooms.named_at(&format!("#{word}"), now);
        let may_call =
            |room: &u64| self.rooms.can_see(me, *room, now) || self.paging.roster_at(*room, now).takes_callers;
        let on_call_in = match name.strip_prefix("oncall") {
            Some("") => self.rooms.message(id)?.room,
            Some(rest) => room_called(&rest[1..]).filter(may_call)?,
            None => {
                let room = room_called(name).filter(|room| self.rooms.can_see(me, *room, now))?;
                let is_reached = |one: u64| one != from && !self.rooms.was_suspended(one, now..now + 1);
                return Some(self.rooms.members_at(room, now).any(|one| readers.contains(&one) && is_reached(one)));
            }
        };
        let stored = self.questions.was_read.get(&(id, name.to_owned())).copied();
        stored.or_else(|| self.duty_at(on_call_in, now).on_call.map(|account| readers.contains(&account)))
    }

    fn list_links(&self, me: u64, now: u64) -> OrRefused<Vec<String>> {
        if !self.accounts[&me].profile.at(now).is_admin {
            return Err("FORBIDDEN");
        }
        let line = |link: &Link| {
            let creator = self.name_of(link.creator);
            let targets = self.targets(link, me, now);
            format!("link|{}|{}|{creator}|+|{}|{targets}", link.id, kind(link), link.uses_left.at(now))
        };
        Ok(self.links.iter().filter(|link| link.is_open(now)).map(line).collect())
    }

    /// Returns the final line of `link`, which has no data lines.
    fn describe_link(&self, link: &Link, now: u64) -> String {
        let targets = self.targets(link, link.creator, now);
        let (state, targets) = if link.is_revoked.at(now) {
            ("revoked", String::new())
        } else if !link.is_open(now) {
            ("used", String::new())
        } else if self.may_have_expired(link) {
            ("valid/expired", targets + "/")
        } else {
            ("valid", targets)
        };
        let creator = if link.is_for_first_admin() { super::operator::OPERATOR } else { self.name_of(link.creator) };
        format!("ok|link|{}|{state}|{creator}|+|{targets}", kind(link))
    }

    /// Returns the name that a link resets, or those of its rooms that an admin can see.
    fn targets(&self, link: &Link, admin: u64, now: u64) -> String {
        let rooms = link.rooms.iter().filter(|room| self.rooms.can_see(admin, **room, now));
        let names = rooms.map(|room| self.rooms.name(*room)).chain(link.resets.map(|account| self.name_of(account)));
        names.collect::<Vec<_>>().join(" ")
    }
}

fn role(is_admin: bool) -> &'static str {
    if is_admin { "admin" } else { "member" }
}

fn kind(link: &Link) -> &'static str {
    if link.is_for_first_admin() {
        "admin"
    } else if link.is_welcome {
        "welcome"
    } else if link.resets.is_some() {
        "reset"
    } else {
        "invite"
    }
}
