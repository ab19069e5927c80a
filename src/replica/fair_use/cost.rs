//! A first guess of what a write costs, in microseconds: it enters the log before its time is known. Its user pays the rest when it is
//! applied.

use chat::{AccountChange, Command, Name};

/// Changing a few rows.
const FEW_ROWS: usize = 4;
/// Remembering a key, and forgetting the oldest.
const KEY: usize = 12;
/// A write that can touch thousands of rows. Most touch few, but hundreds of such writes must not be in flight at once.
const MANY_ROWS: usize = 200;
/// Pushing to one more connection, on whichever replica.
pub const PUSH: usize = 4;
/// This many bytes are checked, sent and stored in a microsecond.
const BYTES: usize = 64;

/// Of a command that is printed with so many bytes. `sessions` returns the connections here that get a message to this name.
pub fn first_guess(command: &Command, bytes: usize, sessions: impl Fn(&Name) -> u32) -> u32 {
    let more = match command {
        Command::Send { to, context, .. } => {
            PUSH * sessions(to).saturating_sub(1) as usize + FEW_ROWS * context.mentions.names()
        }
        Command::Change { .. } | Command::Delete { .. } | Command::Ticket { .. } => MANY_ROWS,
        Command::Operator { change: AccountChange::Close, .. } => MANY_ROWS,
        Command::Erase { ids, .. } => ids.as_slice().len(),
        Command::Mark { marks, reads } => marks.len() + reads.len(),
        _ => 0,
    };
    u32::try_from(FEW_ROWS + bytes / BYTES + command.key().map_or(0, |_| KEY) + more).unwrap_or(u32::MAX)
}
