//! Tries ntfy and Pushover again while an incident's last page has reached nobody, and the cause can pass.
//!
//! ```text
//!  a pause ends  ->  read the unreached incidents  ->  page the first person  ->  failed: a longer pause
//!                                                                             ->  accepted: page any others, and log it
//! ```
//!
//! A *retry* uses one service and no step, and is logged only if it succeeds. Each room and service has its own pauses. The failures are in
//! the state, so a new leader continues. The command is never retried, because a call costs money. A retry is no step, because steps are
//! limited and pass the turn on: a short outage would use them up, and wake the wrong person.

use std::collections::BTreeSet;

use chat::pager::{ContactMethod, LeaderEntry, PageResult, ServiceFailure};
use chat::{AccountId, reads};
use plainsong_consensus::Term;

use super::dispatcher::OpenPage;
use super::page::PageId;
use super::retry_plan::{Pass, Retries, RetryKey, can_pass, retry_records};
use super::{Cx, Pager, Tag, confirm, now};
use crate::replica::fair_use::user::User;
use crate::replica::tasks::{Consistency, TaskReply};
use crate::wire::paging::{Channel, PageRequest};

/// The maximum number of retries in flight for one room and service.
const OPEN_MAX: usize = 4;

impl Pager {
    /// Returns the retries of a room through a service, and schedules the first if there were none.
    pub(super) fn ensure_retries(&mut self, cx: &Cx<'_>, key: RetryKey) -> Option<&mut Retries> {
        let leading = self.leading.as_mut()?;
        Some(leading.retries.entry(key).or_insert_with(|| Retries::new(cx, key.1)))
    }

    /// Handles a page of a step that a service has failed to take on all replicas.
    pub(super) fn on_service_failed(
        &mut self,
        cx: &Cx<'_>,
        key: RetryKey,
        account: AccountId,
        failure: ServiceFailure,
    ) {
        if let Some(retries) = self.ensure_retries(cx, key) {
            retries.failures.insert(account, Some(failure));
            retries.start_over(cx.now.at);
        }
    }

    /// Begins the passes that are due, and the pages that they may send.
    pub(super) fn advance_retries(&mut self, cx: &mut Cx<'_>) {
        let Some(leading) = &mut self.leading else { return };
        for (&(room, method), retries) in &mut leading.retries {
            retries.notice_recovery(cx);
            if let Some(pass) = &mut retries.pass {
                while pass.open.len() < if pass.is_service_back { OPEN_MAX } else { 1 }
                    && let Some(request) = pass.waiting.pop_front()
                {
                    let id = self.dispatcher.begin_retry(request.clone(), method, pass.escalate);
                    pass.open.insert(id);
                    confirm(cx, Tag::Confirm(leading.term, id), request, true);
                }
            } else if !self.journal.is_writing(room) && retries.due.take_if(|due| *due <= cx.now.at).is_some() {
                retries.pass = Some(Pass::default());
                retries.passes += 1;
                let query = reads::FindUnreached { room, method };
                cx.read(Tag::Unreached(leading.term, (room, method)), query, Consistency::Local, User::Replica);
            }
        }
    }

    pub(super) fn on_unreached(&mut self, cx: &Cx<'_>, term: Term, key @ (room, method): RetryKey, reply: TaskReply) {
        let Some(leading) = self.leading.as_mut().filter(|leading| leading.term == term) else { return };
        let retries = leading.retries.get_mut(&key).expect("they are kept during a pass");
        if let Some(unreached) = reply.answer::<reads::FindUnreached>() {
            let may_get_failures =
                self.dispatcher.is_paging(room) || self.journal.is_writing(room) || retries.due.is_some();
            let Some(unreached) = unreached.filter(|unreached| may_get_failures || !unreached.incidents.is_empty())
            else {
                leading.retries.remove(&key);
                return;
            };
            let stalled = self.dispatcher.stalled_pages(room, method).map(|(_, page)| page.request.clone()).collect();
            retries.pass = Some(retries.plan(room, &unreached, stalled, now(cx)));
        }
        self.end_pass_if_done(cx, key);
    }

    pub(super) fn on_retry_ended(&mut self, cx: &Cx<'_>, id: PageId, method: ContactMethod, page: &OpenPage) {
        let PageRequest { room, account, .. } = page.request;
        let Some(retries) = self.leading.as_mut().and_then(|leading| leading.retries.get_mut(&(room, method))) else {
            return;
        };
        let Some(pass) = retries.pass.as_mut().filter(|pass| pass.open.contains(&id)) else { return };
        pass.open.remove(&id);
        match page.report.result {
            PageResult::Service(_, failure) => {
                retries.failures.insert(account, Some(failure));
                if can_pass(failure) && !pass.is_service_back {
                    pass.waiting.clear();
                }
            }
            result if result.is_accepted() => {
                pass.is_service_back = true;
                for step in &page.steps {
                    pass.steps_for_all.entry(*step).and_modify(|reached| *reached += 1);
                }
                let own = Vec::from_iter(page.steps.iter().copied().filter(|step| pass.steps.contains(step)));
                for record in retry_records(account, result, &own) {
                    self.journal.push(LeaderEntry { room, record }, true);
                }
                self.accept_stalled_page(cx, method, page);
            }
            _ => {}
        }
        self.end_pass_if_done(cx, (room, method));
    }

    /// Lets a retry count for the page that still waits for another channel, if it had all of that page's incidents.
    fn accept_stalled_page(&mut self, cx: &Cx<'_>, method: ContactMethod, retry: &OpenPage) {
        let PageRequest { room, account, steps, .. } = &retry.request;
        let steps = BTreeSet::from_iter(steps);
        let is_covered = |page: &OpenPage| {
            page.request.account == *account && page.request.steps.iter().all(|step| steps.contains(step))
        };
        let stalled = self.dispatcher.stalled_pages(*room, method).find(|(_, page)| is_covered(page)).map(|(id, _)| id);
        if let Some(id) = stalled {
            self.end_channel(cx, id, Channel::Phone(method), Some(PageResult::Accepted));
        }
    }

    fn end_pass_if_done(&mut self, cx: &Cx<'_>, key @ (room, _): RetryKey) {
        let Some(retries) = self.leading.as_mut().and_then(|leading| leading.retries.get_mut(&key)) else { return };
        let Some(pass) = retries.pass.take_if(|pass| pass.waiting.is_empty() && pass.open.is_empty()) else { return };
        retries.pause(cx.now.at);
        for record in pass.records_for_all(room) {
            self.journal.push(LeaderEntry { room, record }, true);
        }
    }
}
