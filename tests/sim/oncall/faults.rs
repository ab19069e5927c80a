//! The faults that concern only paging: commands that break on some hosts, and suspended accounts.

use chat::{AccountChange, Command, Key};
use plainsong_replica::replica::events::Event as ReplicaEvent;
use plainsong_replica::wire::operator::OperatorRequest;

use crate::sim::clients::name;
use crate::sim::world::{Event, MS, SECOND, World};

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

    pub fn set_command(&mut self, host: usize, state: CommandState) {
        self.note(|| format!("the command of host {host}: {state:?}"));
        self.hosts[host].command = state;
        let problem = (state == CommandState::Missing && self.is_configured(host)).then_some("does not exist");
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
