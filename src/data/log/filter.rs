//! Selects the entries that `plainsong log` prints. Pure.

use chat::{AccountChange, ChangeKind, Command, Erasure, Millis, Name};
use clap::{Args, ValueEnum};
use plainsong_command::time::past;
use plainsong_consensus::{Body, Entry, Index};
use plainsong_replica::machine::payload;

/// The kind of an entry, with its word on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum EntryKind {
    /// The start of a term
    Noop,
    /// The creation of the cluster
    Founding,
    /// A change to the set of voting replicas
    Voters,
    /// The enabling of a later release's log format
    Allow,
    /// A new account
    Create,
    /// The deletion of an account
    Delete,
    /// A message
    Send,
    /// The removal of messages from a mailbox
    Erase,
    /// A new password
    Passwd,
    /// The creation, labelling or revocation of a login ticket
    Ticket,
    /// A change that an operator made to an account or a room, or messages that an operator erased
    Operator,
    /// An admin's action, or the use of an invitation or a reset link
    Admin,
    /// A client's acknowledgement of messages
    Ack,
    /// Account activity that replicas recorded: logins, and who is away
    Notice,
    /// Joining, leaving, changing or deleting a room
    Room,
    /// An edit of a message, a reaction to it, or a pin
    Message,
    /// An account's settings: its display name, which messages alert it and when, and who can write to it
    Choice,
    /// Web Push subscriptions, and records of what was pushed
    Push,
    /// On-call paging: rotations, overrides, incidents and their messages, pages, and the heartbeats of jobs
    Oncall,
    /// Delivery receipts and read marks
    Mark,
    /// The deletion of messages whose retention period has passed
    Expire,
    /// Entries that this release cannot read
    Other,
}

/// The options that select log entries. An entry must meet all conditions.
#[derive(Args, Clone, Debug, Default)]
pub struct Filter {
    /// Start at the entry with this index
    #[arg(long, value_name = "INDEX")]
    pub from: Option<u64>,
    /// Stop after the entry with this index
    #[arg(long, value_name = "INDEX")]
    pub to: Option<u64>,
    /// Start after the last entry that is older than this time. Accepted forms are 2026-11-21T09:30:00Z, '2026-11-21 09:30' (local time),
    /// 2026-11-21 (midnight) and 2h (two hours ago)
    #[arg(long, value_name = "TIME", value_parser = past)]
    pub since: Option<Millis>,
    /// Stop after the last entry written at or before this time
    #[arg(long, value_name = "TIME", value_parser = past)]
    pub until: Option<Millis>,
    /// Print only this account's entries and the messages sent to it, or the entries of a room such as '#ops'. Delivery receipts, and the
    /// leader's records of pages and missed heartbeats, are left out, because they contain no names
    #[arg(long, value_name = "NAME", value_parser = Name::fold_either)]
    pub account: Option<Name>,
    /// Print only entries of this kind; may be repeated
    #[arg(long, value_name = "KIND")]
    pub kind: Vec<EntryKind>,
}

impl Filter {
    /// Returns whether the filter selects only by position and time, so that every entry in the range is printed.
    pub fn is_range(&self) -> bool {
        self.account.is_none() && self.kind.is_empty()
    }

    /// Returns the filter with its `--since` and `--until` times converted to log indexes. `last_at` returns the index of the last entry
    /// whose time is at most the given one. Times can go backwards where a clock was corrected, so a time stands for the latest such entry.
    /// That way `--until` prints exactly the entries that a replay of the log up to that time applies.
    pub fn resolve_times<E>(&self, last_at: impl Fn(Millis) -> Result<Index, E>) -> Result<Self, E> {
        let before =
            self.since.and_then(|since| since.0.checked_sub(1)).map(|time| last_at(Millis(time))).transpose()?;
        let until = self.until.map(last_at).transpose()?;
        let from = before.map(|before| before.next().0).max(self.from);
        let to = until.map(|until| until.0).into_iter().chain(self.to).min();
        Ok(Self { from, to, since: None, until: None, ..self.clone() })
    }

    /// Returns whether the entry is selected. Time conditions are ignored unless [`Filter::resolve_times`] has converted them.
    pub fn wants(&self, entry: &Entry) -> bool {
        if !(self.from.unwrap_or(0)..=self.to.unwrap_or(u64::MAX)).contains(&entry.index.0) {
            return false;
        }
        if self.is_range() {
            return true;
        }
        let command = command(&entry.body);
        let of_kind = self.kind.is_empty() || self.kind.contains(&kind(&entry.body, command.as_ref()));
        let of_account = |account: &Name| command.as_ref().is_some_and(|command| concerns(command, account));
        of_kind && self.account.as_ref().is_none_or(of_account)
    }
}

/// Returns the chat command in a log entry's body, or `None` if it has none that this version can parse.
pub(super) fn command(body: &Body) -> Option<Command> {
    match body {
        Body::Command(bytes) => Command::parse(payload::decode(bytes).ok()?.command),
        Body::Noop | Body::Founding(_) | Body::Membership(_) | Body::Allow(_) => None,
    }
}

fn kind(body: &Body, command: Option<&Command>) -> EntryKind {
    match (body, command) {
        (Body::Noop, _) => EntryKind::Noop,
        (Body::Founding(_), _) => EntryKind::Founding,
        (Body::Membership(_), _) => EntryKind::Voters,
        (Body::Allow(_), _) => EntryKind::Allow,
        (Body::Command(_), None) => EntryKind::Other,
        (Body::Command(_), Some(command)) => match command {
            Command::Create { .. } => EntryKind::Create,
            Command::Delete { .. } => EntryKind::Delete,
            Command::Send { .. } | Command::Tell(_) => EntryKind::Send,
            Command::Erase { .. } => EntryKind::Erase,
            Command::Passwd { .. } => EntryKind::Passwd,
            Command::Ticket { .. } => EntryKind::Ticket,
            Command::Operator { .. }
            | Command::OperatorErase(_)
            | Command::Forget
            | Command::RevokeLinks
            | Command::FirstAdminLink(_)
            | Command::Import(_) => EntryKind::Operator,
            Command::Ack { .. } => EntryKind::Ack,
            Command::Change { change, .. } => match change.kind() {
                ChangeKind::Admin => EntryKind::Admin,
                ChangeKind::Choice => EntryKind::Choice,
                ChangeKind::Message => EntryKind::Message,
                ChangeKind::Oncall => EntryKind::Oncall,
                ChangeKind::Push => EntryKind::Push,
                ChangeKind::Room => EntryKind::Room,
                ChangeKind::Ticket => EntryKind::Ticket,
            },
            Command::Redeem(_) | Command::Company(_) => EntryKind::Admin,
            Command::Pushed(_) | Command::ShownPushes(_) => EntryKind::Push,
            Command::Paging(_) | Command::Phone(_) | Command::Kept(_) => EntryKind::Oncall,
            Command::Mark { .. } => EntryKind::Mark,
            Command::ActivityRecord { .. } => EntryKind::Notice,
            Command::Expire(_) => EntryKind::Expire,
        },
    }
}

/// Whether the account sent this command or receives the message; or whether it concerns the room.
fn concerns(command: &Command, account: &Name) -> bool {
    match command {
        Command::Operator { name, change: AccountChange::Owner(owner), .. } => name == account || owner == account,
        Command::Create { name, .. }
        | Command::Operator { name, .. }
        | Command::OperatorErase(Erasure::Batch { of: name, .. }) => name == account,
        Command::Send { principal, to, .. } => principal.name == *account || to == account,
        Command::Delete { principal, .. }
        | Command::Erase { principal, .. }
        | Command::Passwd { principal, .. }
        | Command::Ticket { principal, .. }
        | Command::Ack { principal, .. } => principal.name == *account,
        Command::Change { principal, change, .. } => principal.name == *account || change.concerns(account),
        Command::Kept(kept) => kept.command().is_some_and(|command| concerns(command, account)),
        Command::Company(company) => company.name == *account,
        Command::Redeem(redemption) => redemption.name == *account,
        Command::Import(record) => record.step.concerns(account),
        Command::OperatorErase(Erasure::Listed { .. })
        | Command::Mark { .. }
        | Command::ActivityRecord { .. }
        | Command::Pushed(_)
        | Command::ShownPushes(_)
        | Command::Forget
        | Command::RevokeLinks
        | Command::FirstAdminLink(_)
        | Command::Paging(_)
        | Command::Phone(_)
        | Command::Tell(_)
        | Command::Expire(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::{Membership, Term};

    /// One entry of each kind, a second apart.
    fn entries() -> Vec<Entry> {
        let commands = [
            "|1|bob",
            "bob#5|@k|5|alice|hi",
            "alice#3|5|bob|hi",
            "bob#5|8|7",
            "alice#3|9|7|",
            "|mark|5:7-7",
            "|expire|1763717400125|9",
            "bob#5|14|#ops|eve",
            "alice#3|5|#ops|hi",
            "operator|@k|13|carol|$x",
        ];
        let bodies = [Body::Noop, Body::Membership(Membership::default()), Body::Command("what".into())];
        let commands = commands.map(|line| Body::Command(format!("+1.a0.7.41|{line}").into()));
        let entry =
            |(body, index): (Body, u64)| Entry { index: Index(index), term: Term(1), time: 1_000 * index, body };
        bodies.into_iter().chain(commands).zip(1..).map(entry).collect()
    }

    fn wanted(filter: &Filter) -> Vec<u64> {
        entries().iter().filter(|entry| filter.wants(entry)).map(|entry| entry.index.0).collect()
    }

    #[test]
    fn an_empty_filter_selects_every_entry() {
        assert_eq!(wanted(&Filter::default()), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
    }

    #[test]
    fn bounds_are_inclusive() {
        assert_eq!(wanted(&Filter { from: Some(3), to: Some(5), ..Filter::default() }), [3, 4, 5]);
    }

    #[test]
    fn time_bounds_are_resolved_to_log_indexes() {
        let last_at = |time: Millis| if time.0 < 5_000 { Ok::<_, ()>(Index(4)) } else { Ok(Index(8)) };
        let times = Filter { since: Some(Millis(5_000)), until: Some(Millis(9_999)), ..Filter::default() };
        assert_eq!(times.resolve_times(last_at).map(|filter| wanted(&filter)), Ok(vec![5, 6, 7, 8]));
        let both = Filter { from: Some(6), to: Some(7), ..times };
        assert_eq!(both.resolve_times(last_at).map(|filter| wanted(&filter)), Ok(vec![6, 7]));
        let all = Filter { since: Some(Millis(0)), ..Filter::default() };
        assert_eq!(all.resolve_times(last_at).map(|filter| wanted(&filter).len()), Ok(13));
    }

    #[test]
    fn an_account_matches_as_sender_or_recipient() {
        let of = |name: &str| Filter { account: Some(Name::from_stored(name)), ..Filter::default() };
        assert_eq!(wanted(&of("bob")), [4, 5, 6, 7, 11]);
        assert_eq!(wanted(&of("alice")), [5, 6, 8, 12]);
        assert_eq!(wanted(&of("eve")), [11]);
        assert_eq!(wanted(&of("#ops")), [11, 12]);
        assert_eq!(wanted(&of("carol")), [13], "or what an operator does to it");
        assert_eq!(wanted(&of("nobody")), [] as [u64; 0]);
    }

    #[test]
    fn on_call_entries_have_their_own_kind_and_match_the_names_in_them() {
        let of_kind = |kind| Filter { kind: vec![kind], ..Filter::default() };
        let of_account = |name| Filter { account: Some(Name::from_stored(name)), ..Filter::default() };
        for (line, names) in [
            ("bob#5|20|#ops|rotation|anna bob", &["#ops", "anna", "bob"][..]),
            ("bob#5|34|#ops|anna||8h", &["#ops", "anna", "bob"]),
            ("bob#5|@k|35|#ops|anna|db1||disk 3 is full", &["#ops", "anna", "bob"]),
            ("anna#6|36|52|", &["anna"]),
            ("bob#5|38|#ops|db1", &["#ops", "bob"]),
            ("bob#5|40|#ops|backup|2h", &["#ops", "bob"]),
            ("|paged|7|6|52:52", &[]),
            ("|missed|7|backup|80", &[]),
        ] {
            let body = Body::Command(format!("+1.a0.7.41|{line}").into());
            let entry = Entry { index: Index(1), term: Term(1), time: 0, body };
            assert!(of_kind(EntryKind::Oncall).wants(&entry) && !of_kind(EntryKind::Room).wants(&entry), "{line}");
            let matched: Vec<_> =
                ["#ops", "anna", "bob"].into_iter().filter(|name| of_account(name).wants(&entry)).collect();
            assert_eq!(matched, names, "{line}");
        }
    }

    #[test]
    fn an_operators_erasures_and_changes_of_owner_match_the_names_in_them() {
        let of_operator = Filter { kind: vec![EntryKind::Operator], ..Filter::default() };
        let of_account = |name| Filter { account: Some(Name::from_stored(name)), ..Filter::default() };
        for (line, names) in [
            ("operator|@k|8|52,57", &[][..]),
            ("operator|erase|#ops|52,53", &["#ops"]),
            ("operator|erase|bob|52,57", &["bob"]),
            ("operator|@k|4|bob|5", &["bob"]),
            ("operator|@k|20|#ops|owner|bob", &["#ops", "bob"]),
        ] {
            let body = Body::Command(format!("+1.a0.7.41|{line}").into());
            let entry = Entry { index: Index(1), term: Term(1), time: 0, body };
            assert!(of_operator.wants(&entry), "{line}");
            let matched: Vec<_> = ["#ops", "bob"].into_iter().filter(|name| of_account(name).wants(&entry)).collect();
            assert_eq!(matched, names, "{line}");
        }
    }

    #[test]
    fn kinds_are_distinguished_and_combine_with_other_filters() {
        let of = |kind: &[EntryKind]| Filter { kind: kind.to_vec(), ..Filter::default() };
        let all = EntryKind::value_variants();
        let each: Vec<Vec<u64>> = all.iter().map(|kind| wanted(&of(&[*kind]))).collect();
        assert_eq!(
            each,
            [
                vec![1],
                vec![],
                vec![2],
                vec![],
                vec![4],
                vec![],
                vec![5, 6, 12],
                vec![7],
                vec![],
                vec![],
                vec![13],
                vec![],
                vec![8],
                vec![],
                vec![11],
                vec![],
                vec![],
                vec![],
                vec![],
                vec![9],
                vec![10],
                vec![3]
            ]
        );
        assert_eq!(wanted(&of(&[EntryKind::Noop, EntryKind::Send])), [1, 5, 6, 12]);
        let both = Filter { account: Some(Name::from_stored("bob")), from: Some(6), ..of(&[EntryKind::Send]) };
        assert_eq!(wanted(&both), [6]);
    }
}
