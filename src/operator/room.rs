//! `plainsong room`: an operator lists all rooms, gives one to another owner, or deletes one.

use chat::{AccountChange, Name, RoomOverview};
use clap::{Args, Subcommand};
use plainsong_command::operator::OperatorArgs;
use plainsong_command::{Failure, output};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;

use super::{deletion, operate, print_all};

pub(crate) const HELP: &str = "\
This command needs the cluster's secret, so run it as the user that runs the replicas. Any member of the cluster can answer it.

Examples:
  plainsong room list
  plainsong room list | grep '^#test'
  plainsong room owner '#ops' carol
  plainsong room end '#test-1'

Exit codes: 0 success, 1 refused, 69 no replica answers, 75 temporary failure (try again), 78 invalid config.";

/// The arguments of `plainsong room`.
#[derive(Args, Debug)]
pub struct RoomArgs {
    #[command(subcommand)]
    action: RoomAction,
}

#[derive(Debug, Subcommand)]
enum RoomAction {
    /// List all rooms, including private ones: name, number of members, `open` or `closed`, creator, time of the newest message, topic,
    /// and owner
    #[command(after_help = "Example:\n  plainsong room list | grep '^#test'")]
    List(OperatorArgs),
    /// Give a room to another of its members, for example because its owner is suspended
    #[command(after_help = "Example:\n  plainsong room owner '#ops' carol")]
    Owner {
        /// The name of the room, quoted for the shell: '#ops'
        #[arg(value_parser = Name::fold_known_room)]
        name: Name,
        /// The member that becomes the owner, or any account if the room has no members
        #[arg(value_parser = Name::fold)]
        owner: Name,
        #[command(flatten)]
        operator: OperatorArgs,
    },
    /// Delete a room and its messages
    #[command(after_help = "Example:\n  plainsong room end '#test-1'")]
    End {
        /// The name of the room, quoted for the shell: '#ops'
        #[arg(value_parser = Name::fold_known_room)]
        name: Name,
        #[command(flatten)]
        operator: OperatorArgs,
    },
}

impl RoomArgs {
    pub(crate) fn operator(&self) -> &OperatorArgs {
        match &self.action {
            RoomAction::List(operator) | RoomAction::Owner { operator, .. } | RoomAction::End { operator, .. } => {
                operator
            }
        }
    }
}

/// Runs `plainsong room`.
pub fn run(args: &RoomArgs, config: &Config) -> Result<(), Failure> {
    match &args.action {
        RoomAction::List(operator) => list(operator, config),
        RoomAction::Owner { name, owner, operator } => set_owner(operator, config, name, owner),
        RoomAction::End { name, operator } => deletion::run(operator, config, name),
    }
}

fn set_owner(operator: &OperatorArgs, config: &Config, room: &Name, owner: &Name) -> Result<(), Failure> {
    operate(operator, config, room, AccountChange::Owner(owner.clone()))?;
    output::print_stderr(&format!("{owner} now owns {room}"));
    Ok(())
}

fn list(operator: &OperatorArgs, config: &Config) -> Result<(), Failure> {
    print_all(operator, config, OperatorRequest::Rooms, |reply| {
        let OperatorReply::Rooms(rooms) = reply else { return None };
        Some(rooms.iter().map(|room| (row(room), room.name.clone())).collect())
    })
}

/// Formats a room as one row, separated by tabs so that `cut` finds the columns.
fn row(room: &RoomOverview) -> String {
    let RoomOverview { name, members, open, creator, newest, topic, owner } = room;
    let access = if *open { "open" } else { "closed" };
    let newest = newest.map_or_else(|| "-".to_owned(), |time| time.to_string());
    let [creator, owner] = [creator, owner].map(|account| account.as_deref().unwrap_or("-"));
    let [name, creator, topic, owner] = [name, creator, topic, owner].map(output::column);
    format!("{name}\t{members}\t{access}\t{creator}\t{newest}\t{topic}\t{owner}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_stays_in_one_column_and_cannot_control_the_terminal() {
        let name = "#ops".to_owned();
        let topic = "a\tb\u{2028}#fake\u{202e}".to_owned();
        let room = RoomOverview { name, members: 1, open: true, creator: None, newest: None, topic, owner: None };
        assert_eq!(row(&room), "#ops\t1\topen\t-\t-\ta\\u{9}b\\u{2028}#fake\\u{202e}\t-\n");
    }
}
