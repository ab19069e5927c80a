//! Chooses the limits that the leader stamps on a command.

use super::command;
use crate::core::quota::Quota;
use crate::grammar::numbers::{
    ACK, ACKNOWLEDGE, CREATE, EDIT, HEARTBEAT, INTEGRATION, JOIN, MAINTENANCE, OVERRIDE, REDEEM, REPLY, SEND, SET,
    SWAP, TRIGGER,
};
use crate::pager::LeaderEntry;
use crate::pager::intake::monitors::MONITOR;
use crate::requests::paging::schedule;
use crate::types::import::IMPORT;

impl Quota {
    /// Returns only the limits that are needed to apply a command, which is given in its text form in the log.
    #[inline]
    pub fn for_command(self, command_line: &str) -> Self {
        if self == Self::NONE {
            return self;
        }
        let Self { mailbox_messages, mailbox_bytes, accounts, retention, account_rooms, room_members, rooms, .. } =
            self;
        let paging_min_seconds = self.paging_min_seconds;
        match command::op_of(command_line) {
            Some((false, CREATE, _)) => Self { accounts, ..Self::NONE },
            Some((false, REDEEM, _)) => {
                Self { accounts: self.invited_accounts.or(accounts), account_rooms, room_members, ..Self::NONE }
            }
            Some((true, SEND | REPLY, args)) if !args.starts_with('#') => {
                Self { mailbox_messages, mailbox_bytes, ..Self::NONE }
            }
            Some((true, INTEGRATION, _)) => Self { accounts: self.invited_accounts.or(accounts), ..Self::NONE },
            Some((true, EDIT, _)) => Self { mailbox_bytes, ..Self::NONE },
            Some((true, SEND | REPLY | ACK | IMPORT, _) | (false, "mark" | "expire", _)) => {
                Self { retention, ..Self::NONE }
            }
            Some((true, JOIN, _)) => Self { account_rooms, room_members, rooms, ..Self::NONE },
            Some(
                (true, TRIGGER, _)
                | (
                    false,
                    LeaderEntry::MISSED
                    | LeaderEntry::NOTICE
                    | LeaderEntry::HANDOFF
                    | LeaderEntry::ANNOUNCE
                    | LeaderEntry::CLUSTER,
                    _,
                ),
            ) => Self { retention, ..Self::NONE },
            Some((true, OVERRIDE | SWAP | MAINTENANCE | ACKNOWLEDGE | HEARTBEAT | MONITOR, _)) => {
                Self { retention, paging_min_seconds, ..Self::NONE }
            }
            // Earlier releases cannot read this limit, so the settings that they know must not carry it.
            Some((true, SET, args))
                if args.split('|').nth(1).is_some_and(|what| schedule::SETTINGS.contains(&what)) =>
            {
                Self { paging_min_seconds, ..Self::NONE }
            }
            _ => Self::NONE,
        }
    }
}
