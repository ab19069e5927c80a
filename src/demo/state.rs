//! Decides what the demo does and says. This module is pure: it takes events and returns actions.

use std::collections::BTreeMap;
use std::time::Instant;

use chat::MessageId;
use plainsong_command::output;

use super::team::{ESCALATE, ROOM, USER};

/// The ids of the replicas.
pub(super) const REPLICAS: [u16; 3] = [1, 2, 3];

const KEYS: &str = "  k  kill the leader     r  restart it     a  fire an alert     q  quit";
const CTRL_D: u8 = 4;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Event {
    Key(u8),
    /// This replica has become the leader.
    Leads(u16),
    /// A replica's process has ended. `code` is `None` after a signal, and `log` has its last lines.
    Exited {
        id: u16,
        code: Option<i32>,
        log: String,
    },
    /// The cluster has opened an incident for the alert, or has refused it.
    AlertAnswered(Result<MessageId, String>),
    /// The paging command has run, at the replica `sender` if that still runs.
    Paged {
        sender: Option<u16>,
        account: String,
        title: String,
    },
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    Say(String),
    /// Rings the terminal's bell.
    Ring,
    Kill(u16),
    Start(u16),
    /// Fires the alert with this number.
    Fire(usize),
    Quit,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Running,
    /// The user has killed the replica, and its process has yet to end.
    Dying {
        restarts: bool,
    },
    Down,
}

pub(super) struct DemoState {
    phases: BTreeMap<u16, Phase>,
    leader: Option<u16>,
    alerts: usize,
    is_alert_waiting: bool,
    user_paged_at: Option<Instant>,
    has_keyboard: bool,
}

impl DemoState {
    /// Returns the state of a cluster in which all replicas run.
    pub(super) fn new(leader: u16, has_keyboard: bool) -> Self {
        let phases = REPLICAS.map(|id| (id, Phase::Running)).into();
        Self { phases, leader: Some(leader), alerts: 0, is_alert_waiting: false, user_paged_at: None, has_keyboard }
    }

    /// Returns a replica that does not lead.
    pub(super) fn follower(&self) -> u16 {
        REPLICAS.into_iter().find(|id| self.leader != Some(*id)).expect("there are several replicas")
    }

    /// Returns the text with which the demo begins.
    pub(super) fn welcome(&self, link: &str, password: &str) -> String {
        let keys = if self.has_keyboard {
            KEYS
        } else {
            "There is no terminal for keys. The demo runs until SIGINT or SIGTERM."
        };
        let leader = self.leader.map(|id| format!("Replica {id} leads.\n")).unwrap_or_default();
        format!(
            "\nOpen this link, which signs you in:\n\n  {link}\n\n\
             You are {USER}, an admin, and on call in {ROOM}. Your password, and that of bob\nand carol, is {password}\n\n\
             {keys}\n\n{leader}"
        )
    }

    pub(super) fn on_event(&mut self, event: Event, now: Instant) -> Vec<Action> {
        match event {
            Event::Key(b'k') => self.kill_leader(),
            Event::Key(b'r') => self.restart(),
            Event::Key(b'a') => self.fire_alert(),
            Event::Key(b'q' | CTRL_D) => vec![Action::Quit],
            Event::Key(b'?' | b'h' | b'\n') => vec![say(KEYS)],
            Event::Key(_) => Vec::new(),
            // A report may be older than the death of the replica that it names.
            Event::Leads(id) if self.phases.get(&id) != Some(&Phase::Running) => Vec::new(),
            Event::Leads(id) => {
                self.leader = Some(id);
                vec![say(format!("Replica {id} leads now, and the cluster serves."))]
            }
            Event::Exited { id, log, .. } => self.on_exit(id, &log),
            Event::AlertAnswered(result) => self.on_alert_answered(result, now),
            Event::Paged { sender, account, title } => self.on_page(sender, &account, &title, now),
        }
    }

    fn has_majority(&self) -> bool {
        self.phases.values().filter(|phase| **phase == Phase::Running).count() > REPLICAS.len() / 2
    }

    fn kill_leader(&mut self) -> Vec<Action> {
        if !self.has_majority() {
            return vec![say("There is no leader without a majority. Press r to restart the replicas.")];
        }
        let Some(id) = self.leader.take() else {
            return vec![say("There is no leader yet. Try again in a moment.")];
        };
        self.phases.insert(id, Phase::Dying { restarts: false });
        let mut actions = vec![Action::Kill(id), say(format!("Killed replica {id}, the leader, with SIGKILL."))];
        if !self.has_majority() {
            actions.push(say("One replica is no majority, so messages and alerts wait. Press r to go on."));
        }
        actions
    }

    fn restart(&mut self) -> Vec<Action> {
        if self.phases.values().all(|phase| *phase == Phase::Running) {
            return vec![say("All replicas are running. Press k to kill the leader.")];
        }
        let mut actions = Vec::new();
        for (id, phase) in self.phases.clone() {
            match phase {
                Phase::Running => {}
                // The old process still has the ports and the data directory.
                Phase::Dying { .. } => _ = self.phases.insert(id, Phase::Dying { restarts: true }),
                Phase::Down => actions.extend(self.start(id)),
            }
        }
        actions
    }

    fn start(&mut self, id: u16) -> [Action; 2] {
        self.phases.insert(id, Phase::Running);
        [Action::Start(id), say(format!("Restarted replica {id}. It catches up with the others."))]
    }

    fn on_exit(&mut self, id: u16, log: &str) -> Vec<Action> {
        self.leader.take_if(|leader| *leader == id);
        match self.phases.insert(id, Phase::Down) {
            Some(Phase::Dying { restarts: true }) => self.start(id).into(),
            Some(Phase::Dying { restarts: false }) => Vec::new(),
            _ => {
                let next = if self.has_keyboard { " Press r to restart it." } else { "" };
                vec![say(format!("Replica {id} has stopped.{next}\n{log}").trim_end())]
            }
        }
    }

    fn fire_alert(&mut self) -> Vec<Action> {
        if self.is_alert_waiting {
            return vec![say("The previous alert still waits for the cluster.")];
        }
        self.is_alert_waiting = true;
        let mut actions = vec![Action::Fire(self.alerts)];
        self.alerts += 1;
        if !self.has_majority() {
            actions.push(say("The monitor repeats its alert until a majority is back. Press r."));
        }
        actions
    }

    fn on_alert_answered(&mut self, result: Result<MessageId, String>, now: Instant) -> Vec<Action> {
        self.is_alert_waiting = false;
        let id = match result {
            Ok(id) => id,
            Err(why) => return vec![say(format!("The alert was refused: {}", output::column(&why)))],
        };
        let mut actions = vec![say(format!("The monitor has fired an alert: incident {id} in {ROOM}."))];
        // After a page, a room collects that person's incidents for a fifth of `escalate`.
        let pause = ESCALATE / 5;
        if self.user_paged_at.is_some_and(|at| now.duration_since(at) < pause) {
            actions.push(say(format!(
                "Your pages are at least {} seconds apart, so this one takes a moment.",
                pause.as_secs()
            )));
        }
        actions
    }

    fn on_page(&mut self, sender: Option<u16>, account: &str, title: &str, now: Instant) -> Vec<Action> {
        let from = sender.map(|id| format!(", from replica {id}")).unwrap_or_default();
        let title = output::column(title);
        if account != USER {
            return vec![say(format!("Page for {}{from}: {title}", output::column(account)))];
        }
        let mut actions = vec![say(format!("PAGE for you{from}: {title}"))];
        if self.user_paged_at.replace(now).is_none() {
            let seconds = ESCALATE.as_secs();
            actions
                .push(say(format!("Acknowledge it in the browser, or the next person is paged in {seconds} seconds.")));
        }
        actions.extend(self.has_keyboard.then_some(Action::Ring));
        actions
    }
}

fn say(text: impl Into<String>) -> Action {
    Action::Say(text.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the actions for an event, apart from texts, and then the texts.
    fn react(state: &mut DemoState, event: Event) -> (Vec<Action>, String) {
        let mut actions = Vec::new();
        let mut said = String::new();
        for action in state.on_event(event, Instant::now()) {
            match action {
                Action::Say(text) => said += &text,
                other => actions.push(other),
            }
        }
        (actions, said)
    }

    fn exited(id: u16) -> Event {
        Event::Exited { id, code: None, log: "the disk is full".to_owned() }
    }

    #[test]
    fn only_a_known_leader_that_runs_is_killed() {
        let mut state = DemoState::new(2, true);
        assert_eq!(react(&mut state, Event::Key(b'k')).0, [Action::Kill(2)]);
        assert_eq!(react(&mut state, Event::Leads(2)), (vec![], String::new()), "the report is outdated");
        assert_eq!(react(&mut state, Event::Key(b'k')).0, []);
        react(&mut state, Event::Leads(3));
        let (actions, said) = react(&mut state, Event::Key(b'k'));
        assert!(actions == [Action::Kill(3)] && said.contains("no majority"), "{said}");
        react(&mut state, Event::Leads(1));
        assert_eq!(react(&mut state, Event::Key(b'k')).0, [], "the last replica stays");
    }

    #[test]
    fn a_restart_waits_until_the_killed_process_has_ended() {
        let mut state = DemoState::new(1, true);
        assert_eq!(react(&mut state, Event::Key(b'r')).0, []);
        react(&mut state, Event::Key(b'k'));
        assert_eq!(react(&mut state, Event::Key(b'r')).0, []);
        assert_eq!(react(&mut state, exited(1)).0, [Action::Start(1)]);
        assert_eq!(react(&mut state, Event::Key(b'r')).0, []);
    }

    #[test]
    fn a_replica_that_stops_by_itself_shows_its_log_and_can_be_restarted() {
        let mut state = DemoState::new(1, true);
        assert!(react(&mut state, exited(3)).1.contains("the disk is full"));
        assert_eq!(react(&mut state, Event::Key(b'r')).0, [Action::Start(3)]);
    }

    #[test]
    fn one_alert_waits_at_a_time() {
        let mut state = DemoState::new(1, true);
        assert_eq!(react(&mut state, Event::Key(b'a')).0, [Action::Fire(0)]);
        assert_eq!(react(&mut state, Event::Key(b'a')).0, []);
        assert!(react(&mut state, Event::AlertAnswered(Ok(MessageId(9)))).1.contains("incident 9"));
        assert_eq!(react(&mut state, Event::Key(b'a')).0, [Action::Fire(1)]);
    }

    #[test]
    fn the_title_of_a_page_cannot_control_the_terminal() {
        let page = Event::Paged { sender: Some(2), account: USER.to_owned(), title: "a\x1b[2Jb".to_owned() };
        let (actions, said) = react(&mut DemoState::new(1, true), page);
        assert!(actions == [Action::Ring] && said.starts_with("PAGE for you, from replica 2: a"), "{said}");
        assert!(!said.contains('\x1b'), "{said:?}");
    }
}
