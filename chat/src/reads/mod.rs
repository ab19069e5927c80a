//! Queries: reads of the applied state. They change nothing, and run where the state is, once it is current enough.
//!
//! All clients of a replica wait for a query. So one that can have much to read stops after a few milliseconds of work, and its answer
//! says where to continue.
//!
//! This module builds on `requests` and `rules`, and neither of them imports it.

pub(super) mod activity;
pub(crate) mod alerts;
pub(super) mod answers;
pub(super) mod away;
mod batch;
mod by_time;
mod chats;
mod choices;
pub(super) mod devices;
pub(super) mod erasable;
pub(super) mod groups;
mod history;
pub(super) mod import_survey;
pub(super) mod imports;
pub(super) mod integrations;
mod login;
mod metadata;
pub(super) mod people;
pub(super) mod query;
mod rooms;
mod search;
pub(super) mod shown;
#[cfg(test)]
mod tests;
pub(super) mod threads;
mod top_level;
mod undelivered;
pub(super) mod unpushed;

use crate::requests::names::NameCollector;
use crate::requests::{typing, unread_marks};
use crate::rules::context::{OrRefused, catch_refusal};
use crate::rules::operator;
use crate::{Answer, ErrCode, HistoryPage, PasswordHash, Query, Storage, Subscribed, pager, predict_outcome};
use batch::MessageBatch;

/// Answers a read-only query from `storage`. The caller must ensure that the storage has applied enough of the log for
/// the answer to be up to date.
pub fn answer<S: Storage>(storage: &S, query: &Query) -> Result<Answer, S::Error> {
    Ok(catch_refusal(answer_or_refuse(storage, query))?.unwrap_or_else(Answer::Refused))
}

fn answer_or_refuse<S: Storage>(storage: &S, query: &Query) -> OrRefused<Answer, S> {
    Ok(match query {
        Query::Names => Answer::Names(storage.names_snapshot()?),
        Query::List { regex, after, limit } => {
            let mut listing = NameCollector::new(regex.clone(), *limit);
            storage.names(after.as_ref(), &mut |name| {
                listing.add_name(name.as_str());
                true
            })?;
            let NameCollector { names, matching, .. } = listing;
            Answer::List { names, matching }
        }
        Query::Account(name) => Answer::Account(storage.account(name)?),
        Query::Ticket(name, ticket) => login::by_ticket(storage, name, ticket)?,
        Query::Devices(account) => Answer::Devices(devices::list(storage, *account)?),
        Query::Login(name, id, credential) => match storage.account(name)?.filter(|account| account.id == *id) {
            None => Answer::Refused(ErrCode::NoSuchUser),
            Some(account) if account.password.as_ref().is_some_and(PasswordHash::is_suspended) => {
                Answer::Refused(ErrCode::Forbidden)
            }
            Some(account) if !login::is_credential_valid(storage, &account, credential.as_ref())? => {
                Answer::Refused(ErrCode::WrongPassword)
            }
            Some(_) => Answer::Login(login::logged_in(storage, *id, credential.as_ref())?),
        },
        Query::Predict(request) => Answer::Predicted(predict_outcome(storage, &request.1, &request.0)?),
        Query::Undelivered { account, shown, again_after, counts_left, limit, bytes_max } => {
            let batch = MessageBatch::new(*limit, *bytes_max);
            undelivered::undelivered(storage, *account, shown, *again_after, *counts_left, batch)?
        }
        Query::History { account, with, page, limit, bytes_max } => {
            history::history(storage, *account, with.as_ref(), *page, *limit, *bytes_max)?
        }
        // It was removed from the room meanwhile, and messages may have been corrected since.
        Query::HistoryRest { account, mailbox: Some(room), .. }
            if room != account && storage.member(*room, *account)?.is_none() =>
        {
            Answer::HistoryChanged
        }
        Query::HistoryRest { account, mailbox, ids, noted, bytes_max } => {
            history::render(storage, *account, *mailbox, ids, *noted, Vec::new(), *bytes_max)?
        }
        Query::Thread { account, id, page, limit } => threads::thread(storage, *account, *id, *page, *limit)?,
        Query::ReplyCounts { account, ids, with_details } => {
            threads::reply_counts(storage, *account, ids, *with_details)?
        }
        Query::TopLevel { account, room, page, limit } => top_level::top_level(storage, *account, room, *page, *limit)?,
        Query::Activity(query) => Answer::Activity(activity::activity(storage, query)?),
        Query::Partner { account, id, key } => {
            Answer::Partner(metadata::partner(storage, *account, *id, key.as_ref())?)
        }
        Query::File { account, id } => Answer::File(metadata::file(storage, *account, *id)?),
        Query::Files { after, limit } => {
            Answer::Files { files: storage.files(*after, *limit)?, is_purging: storage.is_purging() }
        }
        Query::SearchScope(principal, wanted) => Answer::SearchScope(search::scope(storage, principal, wanted)?),
        Query::Newest { mailboxes, after, before } => search::newest(storage, mailboxes, (*after, *before))?,
        Query::Changed { after, limit } => {
            Answer::Candidates { ids: storage.changed_after(*after, *limit)?, more: None }
        }
        Query::Among { principal, wanted, ids } => search::among(storage, principal, wanted, ids)?,
        Query::Levels(principal) => Answer::Levels(choices::levels(storage, principal)?),
        Query::RoomLevels(account, room) => choices::room_levels(storage, *account, room)?,
        Query::Paging(query) => Answer::Paging(pager::answer(storage, query)?),
        Query::Integrations(query) => Answer::Integrations(integrations::answer(storage, query)?),
        Query::Contacts(query) => Answer::Contacts(pager::answer_about_contacts(storage, query)?),
        Query::People(query) => Answer::People(people::answer(storage, query)?),
        Query::Blocked(account) => Answer::Blocked(choices::blocked(storage, *account)?),
        Query::Rooms { account, after, limit } => {
            let (rooms, next) = rooms::rooms(storage, *account, after.as_ref(), *limit)?;
            Answer::Rooms { rooms, next }
        }
        Query::AllRooms { after, limit } => Answer::AllRooms(operator::rooms(storage, after.as_ref(), *limit)?),
        Query::AllAccounts { after, limit } => {
            Answer::AllAccounts(operator::accounts(storage, after.as_ref(), *limit)?)
        }
        Query::Admins { after, limit } => Answer::AllAccounts(operator::admins(storage, after.as_ref(), *limit)?),
        Query::Count { name, after, limit } => {
            let page = |id| storage.history(id, None, HistoryPage::After(*after), *limit);
            let ids = storage.account_id(name)?.map(page).transpose()?.unwrap_or_default();
            Answer::Count { messages: ids.len(), last: ids.last().copied().unwrap_or(*after) }
        }
        Query::Erasable(search) => Answer::Erasable(erasable::search(storage, search)?),
        Query::PagingImpact(search) => Answer::PagingImpact(pager::search_impact(storage, search)?),
        Query::ImportSurvey(survey) => Answer::ImportSurvey(survey.answer(storage)?),
        Query::ImportStatus(inquiry) => Answer::ImportStatus(inquiry.answer(storage)?),
        Query::UnreadSummary(account) => Answer::UnreadSummary(away::summarize_unread(storage, *account)?),
        Query::GroupMembers(room) => Answer::Listeners(groups::members(storage, *room)?),
        Query::Recent(ids) => Answer::Recent(away::recent(storage, ids)?),
        Query::AccountActivity(what) => Answer::AccountActivity(storage.accounts_with_activity(*what)?),
        Query::Subscription(of) => login::subscription(storage, *of)?,
        Query::Subscriptions { after, limit } => {
            let found = storage.subscriptions(Subscribed::After(*after, *limit))?;
            Answer::Subscriptions(found.iter().map(|one| (one.account, one.id)).collect())
        }
        Query::Listeners { room, to_all } => Answer::Listeners(unpushed::listeners(storage, *room, *to_all)?),
        Query::Unpushed(id, sent) => Answer::Unpushed(unpushed::unpushed(storage, *id, sent)?.map(Box::new)),
        Query::Members { account, room, after, limit } => {
            rooms::members(storage, *account, room, after.as_ref(), *limit)?
        }
        Query::Chats { principal, after, limit } => {
            Answer::Chats(chats::chats(storage, principal, after.as_ref(), *limit)?)
        }
        Query::UnreadCounts { account, rooms, begun } => top_level::count_unread(storage, *account, rooms, *begun)?,
        Query::UnreadMarks(account) => Answer::UnreadMarks(unread_marks::list(storage, *account)?),
        Query::ArchivedRooms { account, after, limit } => rooms::archived(storage, *account, after.as_ref(), *limit)?,
        Query::Audience(account, chat) => Answer::Audience(typing::audience(storage, *account, chat)?),
        Query::Read { account, chat, up_to } => chats::read(storage, *account, chat, *up_to)?,
        Query::AckStep { account, shown, to, limit } => undelivered::ack_step(storage, *account, shown, *to, *limit)?,
        Query::Feed { account, after, limit, bytes_max } => {
            history::feed(storage, *account, *after, MessageBatch::new(*limit, *bytes_max))?
        }
    })
}
