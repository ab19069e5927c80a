//! `plainsong message`: an operator erases messages for everyone. This module has the arguments, and [`super::erasure`] does the work.

use chat::{MessageId, MessageIds, Millis, Name};
use clap::{Args, Subcommand};
use plainsong_command::operator::OperatorArgs;
use plainsong_command::time::utc;
use plainsong_command::{Exit, Failure};
use plainsong_server::config::Config;

use super::erasure;

pub(crate) const HELP: &str = "\
This command needs the cluster's secret, so run it as the user that runs the replicas. Any member of the cluster can carry it out.

Examples:
  plainsong message erase 52,57
  plainsong message erase --room '#ops' --before 2026-01-01

A message disappears from its room, or from the mailboxes of both its sender and its recipient. Its text stays in the replicas' files: \
to remove it from the disks too, run `plainsong forget` afterwards.

Exit codes: 0 success, 1 refused, 69 no replica answers, 74 the output cannot be written, 75 not finished (repeat the command), 78 \
invalid config.";

/// The arguments of `plainsong message`.
#[derive(Args, Debug)]
pub struct MessageArgs {
    #[command(subcommand)]
    action: MessageAction,
}

#[derive(Debug, Subcommand)]
enum MessageAction {
    /// Erase messages for everyone: those with the given ids, or all messages of a room before a time
    #[command(after_help = HELP)]
    Erase(EraseArgs),
}

#[derive(Args, Debug)]
struct EraseArgs {
    /// The ids of up to 1000 messages, separated by commas. If one of them does not exist, nothing is erased
    #[arg(value_name = "ID", value_delimiter = ',', required_unless_present = "room", conflicts_with_all = ["room", "before"])]
    ids: Vec<u64>,
    /// Erase messages of this room, quoted for the shell: '#ops'
    #[arg(long, value_name = "ROOM", value_parser = Name::fold_known_room, requires = "before")]
    room: Option<Name>,
    /// Erase the room's messages from before this time: 2026-11-21T09:30:00Z, or 2026-11-21 for midnight. It is in UTC unless it has an
    /// offset
    #[arg(long, value_name = "TIME", value_parser = utc, requires = "room")]
    before: Option<Millis>,
    #[command(flatten)]
    operator: OperatorArgs,
}

impl MessageArgs {
    pub(crate) fn operator(&self) -> &OperatorArgs {
        let MessageAction::Erase(args) = &self.action;
        &args.operator
    }
}

/// Runs `plainsong message`.
pub fn run(args: &MessageArgs, config: &Config) -> Result<(), Failure> {
    let MessageAction::Erase(EraseArgs { ids, room, before, operator }) = &args.action;
    match (MessageIds::new(ids.iter().copied().map(MessageId).collect()), room, before) {
        (Some(ids), None, None) => erasure::erase_listed(operator, config, ids),
        (None, Some(room), Some(before)) => erasure::erase_room(operator, config, room, *before),
        _ => Err(Failure::new(Exit::Usage, "give either the ids of messages, or --room and --before")),
    }
}
