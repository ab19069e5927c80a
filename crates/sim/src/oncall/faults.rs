//! The faults that concern only paging: commands and services that break, forged taps, and changes to accounts.

use chat::pager::ServiceFailure;
use chat::{AccountChange, Command, Key};
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::wire::operator::OperatorRequest;

use super::SERVICES;
use super::services::ServiceState;
use crate::clients::name;
use crate::world::{Event, MS, SECOND, World};

/// What `oncall.command` does on a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandState {
    Works,
    Fails,
    Hangs,
    Missing,
}

impl World {
    /// Injects or ends a fault, and schedules the next one.
    pub fn inject_paging_fault(&mut self) {
        use CommandState::{Fails, Hangs, Missing, Works};
        if self.faults_stopped {
            return;
        }
        let pause = self.rng.u64(MS..3 * SECOND);
        self.after(pause, Event::PagingFault);
        let host = self.rng.usize(..self.scenario.hosts);
        let state =
            self.rng.choice([Works, Works, Works, Fails, Fails, Fails, Missing, Hangs]).expect("there are some");
        // Random upgrades alone would seldom reach all hosts while incidents are being paged.
        if self.scenario.upgrades
            && self.now > self.scenario.fault_duration / 3
            && let Some(older) = self.hosts.iter().position(|host| !host.is_newer)
        {
            self.change_build(older);
        }
        if self.channels_of(host).contains(&"ntfy") {
            self.inject_phone_fault(host);
        }
        if self.rng.u8(..6) == 0 {
            let request = format!("{}|{}", self.pick(&["suspend", "resume", "resume", "4"]), self.draw_program());
            self.change(&request);
        }
        match self.rng.u8(..8) {
            0 => self.set_command(host, state),
            1 | 2 => self.set_command(self.leader().unwrap_or(host), state),
            3 => self.set_all_commands(state),
            4 | 5 => {
                let accounts = self.terminal_accounts();
                if let Some((account, _)) = self.rng.choice(accounts) {
                    self.change_account(host, &account, AccountChange::Suspend);
                }
            }
            _ => _ = self.resume_accounts(host),
        }
    }

    fn inject_phone_fault(&mut self, host: usize) {
        let method = SERVICES[self.rng.usize(..SERVICES.len())];
        let state = match self.rng.u8(..14) {
            0 => ServiceState::Hangs,
            1 => ServiceState::LosesAnswers,
            2 => ServiceState::Fails(ServiceFailure::Broken),
            3 => ServiceState::Fails(ServiceFailure::Quota),
            4 => ServiceState::Fails(ServiceFailure::InvalidToken),
            5 => ServiceState::Fails(ServiceFailure::Certificate),
            6 => ServiceState::Buffers,
            7 => ServiceState::Unreachable,
            _ => ServiceState::Works,
        };
        match self.rng.u8(..12) {
            0 => {
                let name = self.draw_account();
                self.change(&format!("13|{name}|$sim$x"));
            }
            1..6 => self.set_service(self.leader().unwrap_or(host), method, state),
            _ => self.set_service_everywhere(method, state),
        }
        if let Some(at) = self.rng.choice(0..self.services.notifications.len()) {
            if self.services.notifications[at].is_tapped {
                self.tap(at);
            }
            let incident = self.draw_message(super::ROOMS[0]);
            self.forge_taps(at, incident);
        }
    }

    pub fn set_command(&mut self, host: usize, state: CommandState) {
        self.note(|| format!("the command of host {host}: {state:?}"));
        self.hosts[host].command = state;
        let problem =
            (state == CommandState::Missing && self.channels_of(host).contains(&"command")).then_some("does not exist");
        self.post_to_current(host, ReplicaEvent::PageCommandChecked(problem));
    }

    pub fn set_all_commands(&mut self, state: CommandState) {
        for host in 0..self.scenario.hosts {
            self.set_command(host, state);
        }
    }

    /// Asks a replica to resume all suspended accounts, and returns their number.
    pub fn resume_accounts(&mut self, contact: usize) -> usize {
        let mut accounts = self.terminal_accounts();
        accounts.retain(|(_, id)| self.checkers.model.rooms.is_suspended(*id));
        for (account, _) in &accounts {
            self.change_account(contact, account, AccountChange::Resume);
        }
        accounts.len()
    }

    /// Sends a replica an operator's request.
    pub(super) fn change_account(&mut self, contact: usize, account: &str, change: AccountChange) {
        self.sessions += 1;
        let key = Key::new(&format!("o{}", self.sessions)).expect("a key");
        let request = OperatorRequest::Account(Command::Operator { key, name: name(account), change });
        self.post_to_current(contact, ReplicaEvent::OperatorRequest(self.sessions, request));
    }
}
