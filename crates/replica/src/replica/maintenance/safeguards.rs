//! Enables [`Feature::Safeguards`] after an upgrade, if the state has something that its rules protect.
//!
//! A plain `join`, `leave` or `passwd` asks for no format, because that would rule out a rollback in every cluster. They can do harm only
//! where there is an imported room, a suspended account or an admin. The commands that create those ask for the format, and this task
//! looks for the ones that an earlier release has created.

use chat::{Answer, Feature, Name, Query, reads};

use crate::machine::format_of;
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, LeaderTask, TaskContext, TaskReply};

/// The number of rooms or accounts that one query lists.
const PAGE_SIZE: usize = 64;

/// The list that a query reads, in the order of the search.
#[derive(Clone, Copy, Debug)]
pub(crate) enum List {
    Admins,
    Rooms,
    Accounts,
}

/// How far the search of the state has come.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum SafeguardSearch {
    #[default]
    Due,
    Running,
    Found,
    NothingFound,
}

impl LeaderTask for SafeguardSearch {
    type Tag = List;

    fn tick(&mut self, cx: &mut TaskContext<'_, List>) {
        if !cx.formats.allows(Feature::Suspension) || cx.formats.allows(Feature::Safeguards) || *self == Self::Running {
            return;
        }
        if !cx.is_leader() || !cx.voters_without(format_of(Feature::Safeguards)).is_empty() {
            // Commands cannot enable the format while a voter is down or outdated, so the search must be repeated afterwards.
            *self = Self::Due;
        } else if *self == Self::Due {
            *self = read_page(cx, List::Admins, None);
        } else if *self == Self::Found {
            cx.require_feature(Feature::Safeguards);
        }
    }

    fn on_reply(&mut self, cx: &mut TaskContext<'_, List>, list: List, reply: TaskReply) {
        let TaskReply::Answer(answer, _) = reply else {
            *self = Self::Due;
            return;
        };
        *self = match (list, answer) {
            (_, Answer::ListAdmins(admins)) if !admins.is_empty() => Self::Found,
            (List::Admins, _) if cx.formats.allows(Feature::Import) => read_page(cx, List::Rooms, None),
            (List::Admins, _) => read_page(cx, List::Accounts, None),
            (_, Answer::ListAllRooms(rooms)) => match rooms.last() {
                _ if rooms.iter().any(|room| room.creator.is_none()) => Self::Found,
                Some(last) => read_page(cx, List::Rooms, Some(&last.name)),
                None => read_page(cx, List::Accounts, None),
            },
            (_, Answer::ListAllAccounts(accounts)) => match accounts.last() {
                _ if accounts.iter().any(|account| account.suspended) => Self::Found,
                Some(last) => read_page(cx, List::Accounts, Some(&last.name)),
                None => Self::NothingFound,
            },
            (_, other) => unreachable!("{other:?} is not a list"),
        };
        if *self == Self::Found {
            cx.require_feature(Feature::Safeguards);
        }
    }
}

fn read_page(cx: &mut TaskContext<'_, List>, list: List, after: Option<&str>) -> SafeguardSearch {
    let after = after.map(Name::from_stored);
    let query: Query = match list {
        List::Admins => reads::ListAdmins { after, limit: 1 }.into(),
        List::Rooms => reads::ListAllRooms { after, limit: PAGE_SIZE }.into(),
        List::Accounts => reads::ListAllAccounts { after, limit: PAGE_SIZE }.into(),
    };
    cx.read(list, query, Consistency::Linearizable, User::Replica);
    SafeguardSearch::Running
}
