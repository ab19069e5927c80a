//! Erases messages for everyone, for `plainsong message erase` and `plainsong account close --erase`.
//!
//! A large set is erased in two phases. Queries find the ids, which gives the number for the confirmation. Then each log entry erases one
//! batch of them, so that other requests are served in between.
//!
//! Promises
//! - An interrupted command is safe to repeat: it finds the messages that are left, even if their account is already closed.
//! - All steps concern the room or account for which the name stood at the start, never another one of that name.

use chat::limits::ERASE_IDS_MAX;
use chat::{
    AccountChange, Command, Erasure, ErasureCursor, ErasurePage, ErasureSearch, ErasureTarget, MessageId, MessageIds,
    Millis, Name, OkLine, PlannedRemoval, Reply,
};
use plainsong_command::operator::client::ask_any;
use plainsong_command::operator::{OperatorArgs, Submitted, describe, submit};
use plainsong_command::progress::ProgressLine;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;
use plainsong_server::random_key;

use super::paging_impact::{self, ImpactReport};
use super::{access, operate};

/// The number of messages that one log entry erases from a large set.
const BATCH_MESSAGES: usize = 256;
/// The maximum number of pages in one search, which is enough for a billion messages.
const PAGES_MAX: usize = 1_000_000;
/// The maximum number of missing messages whose ids a refusal lists.
const MISSING_LISTED_MAX: usize = 20;

const _: () = assert!(BATCH_MESSAGES <= ERASE_IDS_MAX);

/// Erases all of these messages, or none.
pub(super) fn erase_listed(operator: &OperatorArgs, config: &Config, ids: MessageIds) -> Result<(), Failure> {
    let count = ids.as_slice().len();
    if count > ERASE_IDS_MAX {
        let why = format!("one command takes at most {ERASE_IDS_MAX} ids, and this has {count}");
        return Err(Failure::new(Exit::Failed, format!("nothing was erased: {why}")));
    }
    let removal = Search::new(operator, config, ErasureTarget::Ids(ids.clone())).removal();
    let impacts = ImpactReport::fetch(operator, config, &removal)?;
    let erasure = Erasure::Listed { key: random_key(), ids: ids.clone() };
    match submit(operator, config, Command::OperatorErase(erasure)) {
        Ok(_) => {
            impacts.print();
            Ok(output::print(&format!("erased {}\n", messages(count)))?)
        }
        Err(failure) if failure.exit() == Exit::Failed => Err(name_missing(operator, config, &ids).unwrap_or(failure)),
        Err(failure) => Err(failure),
    }
}

/// Returns a refusal that says which of these messages do not exist, if that can be found out.
fn name_missing(operator: &OperatorArgs, config: &Config, ids: &MessageIds) -> Option<Failure> {
    let mut search = Search::new(operator, config, ErasureTarget::Ids(ids.clone()));
    search.run_to_end().ok()?;
    let missing: Vec<_> = ids.as_slice().iter().filter(|id| search.found.binary_search(id).is_err()).collect();
    let listed: Vec<_> = missing.iter().take(MISSING_LISTED_MAX).map(ToString::to_string).collect();
    let listed = listed.join(", ");
    let which = match missing.len() {
        0 => return None,
        1 => format!("there is no message with the id {listed}"),
        2..=MISSING_LISTED_MAX => format!("there are no messages with the ids {listed}"),
        all => format!("there are no messages with the ids {listed} and {} more", all - MISSING_LISTED_MAX),
    };
    Some(Failure::new(Exit::Failed, format!("nothing was erased: {which} (NO_SUCH_MESSAGE)")))
}

/// Erases the messages of a room from before a time.
pub(super) fn erase_room(operator: &OperatorArgs, config: &Config, room: &Name, before: Millis) -> Result<(), Failure> {
    let mut search = Search::new(operator, config, ErasureTarget::RoomBefore(room.clone(), before));
    search.run_to_end()?;
    // This erases only what the operator has confirmed, even if `before` is in the future and more messages arrive.
    if !search.found.is_empty() {
        let amount = messages(search.found.len());
        search.confirm(&format!("this erases {amount} of {room} for all members\ngo on?"))?;
    }
    erase_in_batches(operator, config, room, &search.found)
}

/// Closes an account, unless it is already deleted, and erases the messages that it has sent.
pub(super) fn close_account(operator: &OperatorArgs, config: &Config, name: &Name) -> Result<(), Failure> {
    let mut search = Search::new(operator, config, ErasureTarget::SentBy(name.clone()));
    search.run_to_end()?;
    let was_deleted = search.is_sender_deleted;
    let closing = if was_deleted {
        format!("{name} is already deleted; this")
    } else {
        format!("this deletes {name} with its mailbox, and")
    };
    let amount = messages(search.found.len());
    search.confirm(&format!("{closing} erases {amount} that it sent, for everyone\ngo on?"))?;
    if !was_deleted {
        let change = AccountChange::CloseById(search.cursor.subject);
        access::reporting(operator, config, name, || operate(operator, config, name, change))?;
        output::print_stderr(&format!("deleted account {name}"));
        // The account could still write until it was closed.
        search.run_to_end().map_err(|failure| unfinished(failure, 0, search.found.len()))?;
    }
    erase_in_batches(operator, config, name, &search.found)?;
    output::print_stderr(&format!(
        "not erased: the reactions of {name} to other people's messages, and the topics that {name} set"
    ));
    Ok(())
}

/// Erases those of these messages of a room or an account that still exist, and prints their number.
fn erase_in_batches(operator: &OperatorArgs, config: &Config, of: &Name, ids: &[MessageId]) -> Result<(), Failure> {
    let mut progress = ProgressLine::of("erasing", ids.len() as u64, "messages");
    let mut done = 0;
    let mut erased = 0;
    for batch in ids.chunks(BATCH_MESSAGES) {
        let erasure =
            Erasure::Batch { of: of.clone(), ids: MessageIds::new(batch.to_vec()).expect("no chunk is empty") };
        let Submitted { is_repeat, reply, .. } = submit(operator, config, Command::OperatorErase(erasure))
            .map_err(|failure| unfinished(failure, erased, ids.len()))?;
        erased += match Reply::parse(&reply) {
            // A repeat does not count what the first attempt has erased.
            Some(Reply::Ok(OkLine::Erase { count })) if !is_repeat => count as usize,
            _ => batch.len(),
        };
        done += batch.len();
        progress.at(done as u64);
    }
    drop(progress);
    Ok(output::print(&format!("erased {} of {of}\n", messages(erased)))?)
}

/// Adds to a failure how far the command has come.
fn unfinished(failure: Failure, erased: usize, all: usize) -> Failure {
    let next = format!("erased {erased} of {} so far: repeat the command to erase the rest", messages(all));
    Failure::new(failure.exit(), format!("{failure}\n{next}"))
}

fn messages(count: usize) -> String {
    format!("{count} message{}", if count == 1 { "" } else { "s" })
}

/// A search for the messages to erase, and what it has found so far.
struct Search<'a> {
    operator: &'a OperatorArgs,
    config: &'a Config,
    target: ErasureTarget,
    cursor: ErasureCursor,
    /// The ids of the messages, in ascending order.
    found: Vec<MessageId>,
    is_sender_deleted: bool,
    /// The member that has answered last. It is asked first, so that the others need not do the same work.
    member: Option<String>,
}

impl<'a> Search<'a> {
    fn new(operator: &'a OperatorArgs, config: &'a Config, target: ErasureTarget) -> Self {
        let cursor = ErasureCursor::default();
        Self { operator, config, target, cursor, found: Vec::new(), is_sender_deleted: false, member: None }
    }

    fn removal(&self) -> PlannedRemoval {
        PlannedRemoval::Erasure(ErasureSearch { target: self.target.clone(), cursor: self.cursor })
    }

    fn confirm(&self, question: &str) -> Result<(), Failure> {
        paging_impact::confirm(self.operator, self.config, &self.removal(), question)
    }

    /// Continues the search up to the newest message.
    fn run_to_end(&mut self) -> Result<(), Failure> {
        let mut progress = ProgressLine::of("searching", 0, "messages");
        for _ in 0..PAGES_MAX {
            let page = self.next_page()?;
            self.found.extend(page.ids);
            self.cursor = page.cursor;
            self.is_sender_deleted = page.is_sender_deleted;
            if page.is_last {
                return Ok(());
            }
            progress.so_far(self.found.len() as u64);
        }
        Err(Failure::new(Exit::Failed, "there are too many messages to search"))
    }

    fn next_page(&mut self) -> Result<ErasurePage, Failure> {
        let access = self.operator.access(self.config)?;
        let request = OperatorRequest::Erasable(ErasureSearch { target: self.target.clone(), cursor: self.cursor });
        if let Some(member) = self.member.clone()
            && let Ok(answered) = block_on(ask_any(&[member], &access, &request))?
            && let Some(OperatorReply::Erasable(page)) = answered.answer.reply
        {
            return Ok(page);
        }
        let answered = block_on(ask_any(&self.operator.contacts(self.config), &access, &request))??;
        self.member = Some(answered.member);
        match (answered.answer.reply, &self.target) {
            (Some(OperatorReply::Erasable(page)), _) => Ok(page),
            (Some(OperatorReply::Refused { code, .. }), ErasureTarget::RoomBefore(room, _)) => {
                Err(Failure::new(Exit::Failed, format!("there is no room {room} ({code})")))
            }
            (Some(OperatorReply::Refused { code, .. }), ErasureTarget::SentBy(name)) => {
                Err(Failure::new(Exit::Failed, format!("there is no account {name} ({code})")))
            }
            (other, _) => {
                let why = describe(other);
                Err(Failure::new(
                    Exit::Temporary,
                    format!("the messages cannot be read now ({why}): repeat the command"),
                ))
            }
        }
    }
}
