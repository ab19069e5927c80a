//! Simulates rolling upgrades and downgrades between today's release and one that reads no format after [`FLOOR`].
//!
//! Holds: A new release can be installed on one replica at a time.

use chat::Command;
use plainsong_consensus::{Body, Entry, Format};
use plainsong_replica::machine::{FLOOR, Formats, MachineStorage as _, payload};

use super::checkers::ensure;
use super::world::{MS, World, id};

/// The time within which a host restarts after another build was installed.
const INSTALLED_WITHIN: u64 = 300 * MS;
/// The formats of the newer release. In it, `erase` needs the newest format, so that even the simplest clients need the upgrade.
const NEWER: Formats = Formats { needs, ..Formats::RELEASED };

fn needs(command: &Command) -> Format {
    match command {
        Command::Erase { .. } => Formats::RELEASED.newest,
        _ => (Formats::RELEASED.needs)(command),
    }
}

impl World {
    /// Returns the formats that the build on a host supports.
    pub fn formats(&self, host: usize) -> Formats {
        match self.scenario.upgrades {
            false => Formats::RELEASED,
            true if self.hosts[host].is_newer => NEWER,
            true => Formats { newest: FLOOR, ..NEWER },
        }
    }

    /// Restarts a host after an upgrade, or occasionally after a downgrade.
    pub fn change_build(&mut self, host: usize) {
        let stays = self.rng.u8(..) < 160;
        self.hosts[host].is_newer = !self.hosts[host].is_newer || stays;
        let newer = self.hosts[host].is_newer;
        self.note(|| format!("{} gets the {} build", id(host), if newer { "newer" } else { "older" }));
        self.restart(host, INSTALLED_WITHIN);
    }

    /// Installs the newer build on all hosts that still have the older one.
    pub fn finish_upgrade(&mut self) {
        for host in 0..self.scenario.hosts {
            if self.scenario.upgrades && !self.hosts[host].is_newer {
                self.hosts[host].is_newer = true;
                self.crash(host);
            }
        }
    }

    /// Installs the newer build if the host's data requires it, because the older build would refuse to start.
    pub fn upgrade_if_required(&mut self, host: usize) {
        let machine = &mut self.hosts[host];
        let applied = machine.saved.applied();
        let last = machine.disk.last();
        let allows = |entry: &Entry| entry.body.allows().is_some_and(|format| format > FLOOR);
        let waits = (applied.0 + 1..=last.0)
            .any(|index| machine.disk.entry(plainsong_consensus::Index(index)).is_some_and(allows));
        machine.is_newer |= waits || machine.saved.format() > FLOOR;
    }

    /// Upgrades and restarts one of two hosts if it cannot read the other's format. Returns whether it did, in which case their
    /// handshake fails.
    pub fn upgrade_outdated_peer(&mut self, one: usize, other: usize) -> bool {
        let introduction_of =
            |host: usize| self.hosts[host].replica.as_ref().map(|process| process.replica.introduction());
        let (Some(first), Some(second)) = (introduction_of(one), introduction_of(other)) else { return false };
        let outdated = [(one, first.can_follow(&second)), (other, second.can_follow(&first))];
        let Some((host, _)) = outdated.into_iter().find(|(_, can_follow)| !can_follow) else { return false };
        self.hosts[host].is_newer = true;
        self.restart(host, INSTALLED_WITHIN);
        true
    }

    /// Upgrades and restarts a process that stopped because it cannot read the allowed format.
    pub fn on_stopped_outdated(&mut self, host: usize) {
        ensure!(Formats, !self.hosts[host].is_newer, "{} cannot read what it has allowed", id(host));
        self.end_process_cleanly(host);
        self.hosts[host].is_newer = true;
        self.start_after(host, INSTALLED_WITHIN);
    }
}

/// Checks that each entry comes after the entry that allows its format, and that the build supports that format.
pub fn check_formats(formats: Formats, mut allowed: Format, entries: &[Entry]) {
    for entry in entries {
        let needed = match &entry.body {
            Body::Allow(format) => {
                allowed = allowed.max(*format);
                *format
            }
            Body::Command(bytes) => {
                let command = payload::decode(bytes).ok().and_then(|decoded| Command::parse(decoded.command));
                command.map_or(Format(0), |command| (formats.needs)(&command))
            }
            Body::Founding(record) => {
                allowed = allowed.max(record.format);
                record.format
            }
            Body::Noop | Body::Membership(_) => Format(0),
        };
        ensure!(Formats, needed <= allowed, "{} needs format {needed}, and {allowed} is allowed", entry.index);
        ensure!(Formats, needed <= formats.newest, "a build applies {}, which it does not know", entry.index);
    }
}
