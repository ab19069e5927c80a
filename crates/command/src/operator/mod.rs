//! How a command asks the members for a change, as their operator.
//!
//! All attempts carry the same idempotency key, so the change takes effect once, however many members are asked.

pub mod client;

use std::io::{self, IsTerminal as _};
use std::sync::OnceLock;

use chat::{Command, RetryCode};
use clap::Args;
use plainsong_consensus::{ChangeVerdict, Index};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::PeerAccess;
use plainsong_server::config::{Config, ConfigError, ReplicaConfig};

use crate::{DataArg, Exit, Failure, block_on, output};
use client::{ChangeAnswer, MemberAnswer, ask_for_change};

/// The options of a command that asks members for a change.
#[derive(Args, Debug, Default)]
pub struct OperatorArgs {
    /// Contact the member with this internal address instead of those in the config; may be repeated
    #[arg(long = "member", value_name = "HOST:PORT", value_parser = crate::access::internal_address)]
    pub members: Vec<String>,
    /// Do not ask for confirmation (the command asks only in a terminal)
    #[arg(short, long)]
    pub yes: bool,
    /// The data directory, which can hold the secret.
    #[command(flatten)]
    pub data: DataArg,
    #[arg(skip)]
    access: OnceLock<PeerAccess>,
}

impl OperatorArgs {
    /// Returns what proves to the members that an operator is asking. Its key is derived only once, because that is slow on purpose.
    pub fn access(&self, config: &Config) -> Result<PeerAccess, Failure> {
        if let Some(known) = self.access.get() {
            return Ok(known.clone());
        }
        let loaded = load_access(config)?;
        Ok(self.access.get_or_init(|| loaded).clone())
    }

    /// Returns the internal addresses of the members to ask: those of `--member`, or else those in the config.
    pub fn contacts(&self, config: &Config) -> Vec<String> {
        match &self.members[..] {
            [] => config.replicas.iter().map(ReplicaConfig::internal_address).collect(),
            named => named.to_vec(),
        }
    }

    /// Asks the operator whether to continue, and fails unless the answer is yes. A script is not asked.
    pub fn confirm(&self) -> Result<(), Failure> {
        self.confirm_with("continue?")
    }

    /// Returns whether the command asks for confirmation.
    pub fn is_asked(&self) -> bool {
        !self.yes && io::stdin().is_terminal()
    }

    /// Fails unless the operator answers this question with yes. A script is not asked.
    pub fn confirm_with(&self, question: &str) -> Result<(), Failure> {
        if !self.is_asked() {
            return Ok(());
        }
        match output::ask(&format!("{question} [y/N] "))?.trim() {
            "y" | "Y" | "yes" => Ok(()),
            _ => Err(Failure::new(Exit::Failed, "nothing was done: to confirm, answer y or use --yes")),
        }
    }
}

/// Loads the cluster's secret, which proves to the members that an operator is asking.
pub fn load_access(config: &Config) -> Result<PeerAccess, Failure> {
    PeerAccess::of(config).map_err(|error| match error {
        // Without files of a replica, none runs here.
        ConfigError::NoSecret { .. } => Failure::of(Exit::Unavailable, &error),
        _ => error.into(),
    })
}

/// The result of an operator's command that the cluster has applied.
pub struct Submitted {
    /// The index of its log entry.
    pub entry: Index,
    /// Whether that entry may repeat an earlier one.
    pub is_repeat: bool,
    /// The `ok` line that a client would get for the same change.
    pub reply: String,
    /// The internal address of the member that has answered.
    pub member: String,
}

/// Has the members append an operator's command to the log, and waits until it is applied.
pub fn submit(operator: &OperatorArgs, config: &Config, command: Command) -> Result<Submitted, Failure> {
    let access = operator.access(config)?;
    let request = OperatorRequest::Account(command);
    let ChangeAnswer { answered: MemberAnswer { member, answer }, is_repeat } =
        block_on(ask_for_change(&operator.contacts(config), &access, &request))??;
    match answer.reply {
        Some(OperatorReply::Changed(reply)) if let ChangeVerdict::Done(entry) = answer.verdict => {
            Ok(Submitted { entry, is_repeat, reply, member })
        }
        Some(OperatorReply::Refused { code, text }) => Err(Failure::new(Exit::Failed, format!("{text} ({code})"))),
        Some(OperatorReply::Retry { code, text }) if code != RetryCode::Unknown.as_str() => {
            Err(Failure::new(Exit::Temporary, format!("{text} ({code})")))
        }
        other => {
            let response = describe(other);
            let next = "check with `plainsong client`, and repeat the command";
            Err(Failure::new(Exit::Temporary, format!("the outcome is unknown ({response}): {next}")))
        }
    }
}

/// Returns the line of a reply that is not the expected one, for an error message.
pub fn describe(reply: Option<OperatorReply>) -> String {
    reply.map(|reply| reply.to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_reads_the_secret_and_derives_its_key_only_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let [file, secret] = ["config.yaml", "secret"].map(|name| folder.path().join(name));
        let replicas = "replicas: [{ id: 1, host: 127.0.0.1, port: 1, internal_port: 2 }]";
        std::fs::write(&file, format!("secret_file: secret\n{replicas}")).expect("written");
        let mut written = tempfile::NamedTempFile::new_in(folder.path()).expect("a private file");
        io::Write::write_all(&mut written, &[b's'; 32]).expect("written");
        written.persist(&secret).expect("renamed");
        let config = crate::load(&file, &DataArg::default()).expect("a config");
        let operator = OperatorArgs::default();
        assert!(operator.access(&config).is_ok());
        std::fs::remove_file(secret).expect("removed");
        assert!(operator.access(&config).is_ok() && load_access(&config).is_err());
    }
}
