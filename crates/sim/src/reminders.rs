//! Simulates stars and reminders. The model knows which entry must send each reminder; this module checks that none is left over.
//!
//! Holds: A reminder is sent exactly once.

use super::checkers::ensure;
use super::world::{MS, SECOND, Time, World};

/// The longest duration of a reminder that comes due within a run, in milliseconds, plus the usual difference between clocks.
const HORIZON_MS: u64 = 4_000 + 7_000;
/// The time within which a healthy cluster must send all that is due within the horizon.
const SENT_MAX: Time = HORIZON_MS * MS + 20 * SECOND;

impl World {
    /// Returns the lines that star a chat or save a message of the account, and then list those, and the chat's version.
    pub fn draw_later_request(&mut self, account: u64) -> Vec<String> {
        let room = self.draw_room();
        if self.rng.u8(..4) == 0 {
            let chat = match self.rng.u8(..6) {
                0 => "@pager".to_owned(),
                1 => self.draw_account(),
                _ => room,
            };
            let star = format!("star|{chat}{}", self.pick(&["", "", "|off"]));
            return vec![star, "star".to_owned(), format!("versions|{chat},pat")];
        }
        let model = &self.checkers.model;
        let direct = model.past(account, self.checkers.ledger.committed()).map(|past| past.id);
        let in_rooms = model.rooms.between(account, 0, u64::MAX).map(|message| message.id);
        let seen = Vec::from_iter(direct.chain(in_rooms));
        let id = self.rng.choice(seen).filter(|_| self.rng.u8(..6) > 0).unwrap_or_else(|| self.draw_message(&room));
        let when = self.pick(&["", "|done", "|1s", "|1s", "|2s", "|4s", "|9999999s"]);
        vec![format!("later|{id}{when}"), "later".to_owned()]
    }

    /// Runs until `@pager` has sent all that is due soon.
    pub fn await_reminders(&mut self) {
        let deadline = self.now + SENT_MAX;
        // A clock may be wrong, and may have been when the newest entry was stamped.
        let newest = self.checkers.ledger.entry(self.checkers.ledger.committed()).map_or(0, |entry| entry.time);
        let now = (0..self.hosts.len()).map(|host| self.wall_clock(host)).fold(newest, u64::min);
        while let Some(account) = self.checkers.model.find_owed_message(now + HORIZON_MS) {
            ensure!(Reminders, self.now < deadline, "{account} never gets a message that is due");
            self.run_for(20 * MS);
        }
    }
}

#[cfg(test)]
mod tests {
    use plainsong_consensus::{Body, Entry, Index};

    use super::*;
    use crate::scenario::Scenario;
    use crate::trace::Trace;

    /// The crashes move in steps of a millisecond across the moment at which the leader proposes and commits the entry.
    #[test]
    fn a_reminder_is_sent_once_whenever_the_leader_or_the_whole_cluster_dies() {
        for round in 0..12 {
            let mut world = World::new(round, Some(Scenario::plain(SECOND)), Trace::off());
            world.clients_enabled = false;
            // A retention could delete the saved message.
            for host in &mut world.hosts {
                host.quota = chat::Quota::NONE;
            }
            world.run_for(3 * SECOND);
            let leader = world.leader().expect("there is a leader");
            world.log_terminal_in(0, leader, "pat");
            let sent = world.ask(0, "send|pat|x1");
            let id = sent.split('|').nth(3).expect("an id");
            assert_eq!(world.ask(0, &format!("later|{id}|1s")), "ok|later");

            let saved = world.hosts[leader].disk.last();
            let deadline = world.now + 900 * MS + round.min(1) * SECOND;
            let has_proposed = |world: &World| {
                let entry = |index| world.hosts[leader].disk.entry(Index(index));
                let is_tell = |entry: &Entry| matches!(&entry.body, Body::Command(bytes) if String::from_utf8_lossy(bytes).contains("|tell|"));
                (saved.0..=world.hosts[leader].disk.last().0).filter_map(entry).any(is_tell)
            };
            while world.now < deadline && !has_proposed(&world) {
                world.run_for(MS / 10);
            }
            world.run_for(round / 4 * MS);
            for host in (0..3).filter(|host| *host == leader || round % 2 == 0) {
                world.crash(host);
                world.start_after(host, 3 * SECOND);
            }
            world.run_for(5 * SECOND);
            world.await_reminders();
            world.run_for(3 * SECOND);
            let texts = Vec::from_iter(world.checkers.model.later.sent.values().map(|(_, text)| text.clone()));
            assert_eq!(texts, [format!("Reminder: /#@pat/{id}")], "round {round}");
        }
    }
}
