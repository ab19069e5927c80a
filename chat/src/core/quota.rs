//! Limits on the growth of accounts and mailboxes: the limits of the state itself.
//!
//! `apply` must not read a limit from a config file, because each replica has its own file:
//!   1. Replica 1 allows 100 undelivered messages. Replica 2 allows 200, after an edit. Bob has 100.
//!   2. An entry sends Bob another one. Replica 1 refuses it, replica 2 stores it, and their states differ.
//!
//! So the leader stamps its limits on the entry, like the time, and every replica applies these. If the files differ, a
//! refusal depends on which replica leads, but the states are always equal. The leader stamps only the limits that a
//! command needs, and none that are off. So unused limits cost no byte.

use std::fmt::{self, Write as _};

use crate::grammar::number;

/// The limits under which a command is applied. A field that is `None` is unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Quota {
    /// The maximum number of undelivered messages of one account.
    pub mailbox_messages: Option<u64>,
    /// The maximum total size, in bytes, of the texts of one account's undelivered messages.
    pub mailbox_bytes: Option<u64>,
    /// The maximum number of accounts. With 0, sign-up is closed.
    pub accounts: Option<u64>,
    /// The maximum number of accounts for invitations, if it differs from `accounts`. An entry carries it as its `accounts`.
    pub invited_accounts: Option<u64>,
    /// Seconds for which a message is kept after its delivery, or after it was sent to a room.
    pub retention: Option<u64>,
    /// The maximum number of rooms of one account.
    pub account_rooms: Option<u64>,
    /// The maximum number of members of one room.
    pub room_members: Option<u64>,
    /// The maximum number of rooms in the cluster.
    pub rooms: Option<u64>,
    /// The shortest duration that an on-call request may use, in seconds.
    pub paging_min_seconds: Option<u64>,
}

impl Quota {
    /// The maximum length of a quota's text form, which `Display` prints.
    pub const TEXT_BYTES_MAX: usize = 8 * "m18446744073709551615".len();

    /// The quota that limits nothing.
    pub const NONE: Self = Self {
        mailbox_messages: None,
        mailbox_bytes: None,
        accounts: None,
        invited_accounts: None,
        retention: None,
        account_rooms: None,
        room_members: None,
        rooms: None,
        paging_min_seconds: None,
    };

    /// Returns the most bytes that this quota adds to the payload of a log entry, including the `;` before it.
    #[inline]
    pub fn text_bytes(self) -> usize {
        if self == Self::NONE { 0 } else { 1 + Self::TEXT_BYTES_MAX }
    }

    /// Parses the form that `Display` prints, such as `m1000a50`: each limit at most once, and in the same order.
    pub fn parse(printed: &str) -> Option<Self> {
        let mut rest = printed;
        let mut field = |letter: char| -> Option<Option<u64>> {
            let Some(tail) = rest.strip_prefix(letter) else { return Some(None) };
            let end = tail.find(|c: char| !c.is_ascii_digit()).unwrap_or(tail.len());
            rest = &tail[end..];
            number::parse(&tail[..end]).map(Some)
        };
        let quota = Self {
            mailbox_messages: field('m')?,
            mailbox_bytes: field('b')?,
            accounts: field('a')?,
            invited_accounts: None,
            retention: field('r')?,
            account_rooms: field('j')?,
            room_members: field('p')?,
            rooms: field('h')?,
            paging_min_seconds: field('s')?,
        };
        rest.is_empty().then_some(quota)
    }
}

impl fmt::Display for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let limits = [
            ('m', self.mailbox_messages),
            ('b', self.mailbox_bytes),
            ('a', self.accounts),
            ('r', self.retention),
            ('j', self.account_rooms),
            ('p', self.room_members),
            ('h', self.rooms),
            ('s', self.paging_min_seconds),
        ];
        for (letter, limit) in limits {
            if let Some(limit) = limit {
                f.write_char(letter)?;
                write!(f, "{limit}")?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn quotas_round_trip(
            limits in any::<[Option<u64>; 8]>(),
        ) {
            let [mailbox_messages, mailbox_bytes, accounts, retention, account_rooms, room_members, rooms, paging_min_seconds] = limits;
            let quota = Quota {
                mailbox_messages, mailbox_bytes, accounts, retention, account_rooms, room_members, rooms, paging_min_seconds, ..Quota::NONE
            };
            prop_assert!(quota.to_string().len() <= Quota::TEXT_BYTES_MAX);
            prop_assert_eq!(Quota::parse(&quota.to_string()), Some(quota));
        }

        #[test]
        fn reading_never_panics(text in "[mbarjph0-9é|]{0,30}") {
            let _ = Quota::parse(&text);
        }
    }

    #[test]
    fn malformed_quotas_are_rejected() {
        for text in ["m", "mm1", "a1m1", "m1 ", "x1", "m-1", "m18446744073709551616"] {
            assert_eq!(Quota::parse(text), None, "{text:?}");
        }
        assert_eq!(Quota::parse(""), Some(Quota::NONE));
    }

    #[test]
    fn a_command_carries_only_the_limits_that_apply_to_it() {
        let all = Quota::parse("m1b2a3r4j5p6h7s8").expect("a quota");
        let printed = |line| all.for_command(line).to_string();
        assert_eq!(printed("|1|bob"), "a3");
        assert_eq!(printed("|50|9|zoe|$x"), "a3j5p6");
        assert_eq!(printed("operator|@k|1|bob|$x"), "", "an operator knows why");
        assert_eq!(printed("bob#1|@k|5|ann|hi"), "m1b2");
        assert_eq!(printed("bob#1|@k|23|7|hi"), "b2", "no message comes, but it can become longer");
        for line in
            ["|mark|1:1-2", "bob#1|9|7|1-2", "bob#1|@k|9|7|1-2", "|expire|1|2", "bob#1|5|#ops|hi", "bob#1|26|#ops|7|hi"]
        {
            assert_eq!(printed(line), "r4", "{line}");
        }
        assert_eq!(printed("bob#1|@k|14|#ops|ann"), "j5p6h7");
        assert_eq!(printed("bob#1|20|#ops|escalate|5m"), "s8");
        assert_eq!(printed("bob#1|20|#ops|topic|escalate"), "", "earlier releases read this entry");
        assert_eq!([printed("bob#1|35|#ops||||hi"), printed("|missed|7|backup|9")], ["r4", "r4"]);
        assert_eq!(printed("bob#1|40|#ops|backup|2h"), "r4s8");
        for line in ["bob#1|15|#ops", "bob#1|4", "|9|7|1-2", "bob#1|mark|1:1-2", "|expired", "nonsense"] {
            assert_eq!(printed(line), "", "{line}");
        }
    }
}
