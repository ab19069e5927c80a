//! Changes a cluster's members: adds replicas, moves them to other addresses, and removes them.

use std::ffi::OsString;
use std::fs;
use std::net::Ipv4Addr;
use std::process::{Command, Output, Stdio};

use super::layout::config_text;
use super::{Cluster, Placing, Replica};
use crate::{DrillError, free_ports};

impl Cluster {
    /// Starts an additional replica with `--join` and a config that lists only itself. Returns its id.
    pub fn join(&mut self) -> Result<u16, DrillError> {
        let ports = free_ports(2)?;
        let id = u16::try_from(self.replicas.len() + 1).expect("few replicas");
        let host = self.replicas[0].placing.host;
        let placing = Placing { id, host, port: ports[0], internal_port: ports[1] };
        let config = self.dir.join(format!("replica-{id}.yaml"));
        fs::write(&config, config_text(&[placing], "")).map_err(DrillError::io("write a config file"))?;
        self.replicas.push(Replica {
            own_config: Some(config),
            joins: true,
            ..Replica::new(placing, &self.replicas[0].enter)
        });
        self.spawn(id)?;
        Ok(id)
    }

    /// Moves a stopped replica to other ports, in a config file of its own that is otherwise unchanged. Its later starts use `--join`, and
    /// its data stays where it is.
    pub fn move_to_other_ports(&mut self, id: u16) -> Result<(), DrillError> {
        let now = self.other_ports(id)?;
        self.write_own_config(id, now)?;
        let replica = self.replica_mut(id);
        replica.placing = now;
        replica.joins = true;
        Ok(())
    }

    /// Moves a stopped replica to other ports in the shared config file, which each replica reads at its next start. It does not use
    /// `--join`.
    pub fn move_in_every_file(&mut self, id: u16) -> Result<(), DrillError> {
        self.replica_mut(id).placing = self.other_ports(id)?;
        self.write_placings()
    }

    /// Moves all replicas to other ports and to the hosts that `host` returns, in the shared config file. All must be stopped. Each reads
    /// that file at its next start, including those that joined.
    pub fn move_all(&mut self, host: impl Fn(u16) -> Ipv4Addr) -> Result<(), DrillError> {
        for id in self.ids() {
            let now = Placing { host: host(id), ..self.other_ports(id)? };
            let replica = self.replica_mut(id);
            replica.placing = now;
            replica.own_config = None;
            replica.joins = false;
        }
        self.write_placings()
    }

    /// Swaps the hosts and ports of two stopped replicas in the shared config file.
    pub fn exchange(&mut self, one: u16, other: u16) -> Result<(), DrillError> {
        let first = self.replica(one).placing;
        let second = self.replica(other).placing;
        self.replica_mut(one).placing = Placing { id: one, ..second };
        self.replica_mut(other).placing = Placing { id: other, ..first };
        self.write_placings()
    }

    /// Writes the addresses of all replicas to the shared config file.
    fn write_placings(&self) -> Result<(), DrillError> {
        let text = fs::read_to_string(self.config()).map_err(DrillError::io("read a config file"))?;
        let replicas: String = self.placings().iter().map(|placing| format!("  {}\n", placing.line())).collect();
        let rest: String = text.split_inclusive('\n').filter(|line| !line.starts_with("  - { id: ")).collect();
        let text = rest.replace("replicas:\n", &format!("replicas:\n{replicas}"));
        fs::write(self.config(), text).map_err(DrillError::io("write a config file"))
    }

    /// Gives a replica its own config file with a `wrong` address for another replica, from its next start on. `None` restores the shared
    /// file.
    pub fn misguide(&mut self, id: u16, wrong: Option<Placing>) -> Result<(), DrillError> {
        match wrong {
            Some(wrong) => self.write_own_config(id, wrong),
            None => {
                self.replica_mut(id).own_config = None;
                Ok(())
            }
        }
    }

    fn other_ports(&self, id: u16) -> Result<Placing, DrillError> {
        if self.replica(id).child.is_some() {
            return Err(DrillError::WrongState { id, state: "running" });
        }
        let ports = free_ports(2)?;
        Ok(Placing { port: ports[0], internal_port: ports[1], ..self.replica(id).placing })
    }

    /// Writes a config file for replica `id` alone: a copy of its current one, in which the entry of `line.id` is replaced.
    fn write_own_config(&mut self, id: u16, line: Placing) -> Result<(), DrillError> {
        let read_from = self.replica(id).own_config.clone().unwrap_or_else(|| self.config());
        let text = fs::read_to_string(read_from).map_err(DrillError::io("read a config file"))?;
        let text = text.replace(&self.replica(line.id).placing.line(), &line.line());
        let config = self.dir.join(format!("replica-{id}.yaml"));
        fs::write(&config, text).map_err(DrillError::io("write a config file"))?;
        self.replica_mut(id).own_config = Some(config);
        Ok(())
    }

    /// Runs `plainsong WORD -i ID` against the running members, where `word` is `leave` or `remove`. Returns the command's output.
    pub fn take_out(&mut self, word: &str, id: u16) -> Result<Output, DrillError> {
        let mut command = Command::new(&self.binary);
        command.args([word, "-i", &id.to_string(), "--config"]).arg(self.config()).stdin(Stdio::null());
        for member in self.running() {
            command.args(["--member", &self.internal_address(member).to_string()]);
        }
        let output = command.output().map_err(DrillError::io("run plainsong"))?;
        if output.status.success() {
            self.replica_mut(id).gone = true;
        }
        Ok(output)
    }

    /// Returns the arguments that name a replica's config file and, if it joins, the address of a member.
    pub(super) fn start_arguments(&self, id: u16) -> Vec<OsString> {
        let Replica { own_config, joins, .. } = self.replica(id);
        let mut words: Vec<OsString> =
            vec!["--config".into(), own_config.clone().unwrap_or_else(|| self.config()).into()];
        if *joins {
            let contact = self.running().into_iter().find(|member| *member != id).unwrap_or(1);
            words.extend(["--join".into(), self.internal_address(contact).to_string().into()]);
        }
        words
    }
}
