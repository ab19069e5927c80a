//! Follows a page from its confirmation to its result: the command, its attempts on other replicas, and the pushes.

use std::sync::Arc;

use chat::{Command, ConfirmedPage, PageResult, Pushed, SubscriptionId};
use plainsong_consensus::ReplicaId;

use super::dispatcher::PageEnd;
use super::page::{Page, PageId, PagePush};
use super::{Cx, Pager, Tag, confirm, now};
use crate::replica::events::Action;
use crate::replica::notifications::pushes::PushEnd;
use crate::wire::paging::{AttemptEnd, AttemptId, PageRequest};

impl Pager {
    /// Starts the command and the pushes of a page that a majority has confirmed.
    pub(super) fn send_page(&mut self, cx: &mut Cx<'_>, id: PageId, confirmed: ConfirmedPage) {
        let Some(open) = self.dispatcher.page(id) else { return };
        let ConfirmedPage { account, incident, from, text, count, incidents, subscriptions, key, .. } = confirmed;
        open.report.is_online = cx.is_online(&account);
        let room = open.request.room_name.clone();
        let page =
            Arc::new(Page { id, account, room, incident, from, text, count, incidents, escalate: open.escalate });
        if cx.paging_setups.has_command_for(cx.id(), &page.room) {
            cx.act(Action::RunPageCommand(page.clone()));
        } else if open.uses_command() {
            self.retries.begin(id, cx.node.status().term, open.request.clone(), PageResult::NoCommand, cx.now.at);
        }
        if let Some(key) = key.filter(|_| cx.settings.push.is_some()) {
            for subscription in subscriptions {
                open.awaited_pushes.insert(subscription.id);
                cx.act(Action::PushPage(Box::new(PagePush { page: page.clone(), subscription, key: key.clone() })));
            }
        }
        self.end_page_if_sent(cx, id);
    }

    /// Handles the end of a run of `oncall.command` on this replica.
    pub fn on_command_ended(&mut self, cx: &mut Cx<'_>, id: PageId, result: PageResult) {
        match self.dispatcher.page(id) {
            Some(_) if result.is_accepted() => self.end_command(cx, id, Some(result)),
            Some(page) => self.retries.begin(id, cx.node.status().term, page.request.clone(), result, cx.now.at),
            None => self.dispatcher.standby.end(cx, id, AttemptEnd::Ran(result)),
        }
        self.advance(cx);
    }

    /// Handles the end of a Web Push request. A failed one is not repeated.
    pub fn on_push_ended(&mut self, cx: &mut Cx<'_>, id: PageId, subscription: SubscriptionId, end: PushEnd) {
        if end == PushEnd::Gone {
            cx.write_unawaited(&Command::Pushed(Pushed(vec![(subscription, Pushed::GONE)])));
        }
        if let Some(page) = self.dispatcher.page(id) {
            page.awaited_pushes.remove(&subscription);
            // Web Push cannot wake a silenced phone, so it decides only where there is nothing else.
            if !page.uses_command() && !page.report.result.is_accepted() {
                page.report.result = if end == PushEnd::Done { PageResult::Accepted } else { PageResult::PushFailed };
            }
        }
        self.end_page_if_sent(cx, id);
        self.advance(cx);
    }

    /// Handles a new link to a peer that reads log format 16.
    pub fn on_link_up(&self, cx: &mut Cx<'_>, peer: ReplicaId) {
        self.retries.on_link_up(cx, peer);
    }

    /// Handles a leader's request to send a page. The leader repeats it on each new link.
    pub fn on_attempt_requested(
        &mut self,
        cx: &mut Cx<'_>,
        leader: ReplicaId,
        attempt: AttemptId,
        request: PageRequest,
    ) {
        if self.dispatcher.standby.contains(attempt) {
            return;
        }
        let can_run = !cx.is_stopping
            && self.dispatcher.free_slots(true) > 0
            && cx.paging_setups.has_command_for(cx.id(), &request.room_name);
        let id = self.dispatcher.next_id();
        self.dispatcher.standby.begin(id, leader, attempt, request.room_name.clone());
        if can_run {
            confirm(cx, Tag::ConfirmAttempt(id), request, true);
        } else {
            self.dispatcher.standby.end(cx, id, AttemptEnd::Declined);
        }
    }

    /// Handles the answer of a replica that was asked to send a page.
    pub fn on_attempt_ended(&mut self, cx: &mut Cx<'_>, from: ReplicaId, attempt: AttemptId, end: AttemptEnd) {
        self.retries.on_answer(from, attempt, end);
        self.advance(cx);
    }

    /// Records the final result of a page's command. Without one, the page is left to the next leader.
    pub(super) fn end_command(&mut self, cx: &Cx<'_>, id: PageId, result: Option<PageResult>) {
        let Some(page) = self.dispatcher.page(id) else { return };
        page.awaits_command = false;
        match result {
            Some(result) => page.report.result = result,
            None => page.end = PageEnd::Abandoned,
        }
        self.end_page_if_sent(cx, id);
    }

    /// Logs the steps of a page once its command and all of its pushes have ended. A crash before then repeats the page.
    fn end_page_if_sent(&mut self, cx: &Cx<'_>, id: PageId) {
        if let Some(page) =
            self.dispatcher.page(id).filter(|page| !page.awaits_command && page.awaited_pushes.is_empty())
        {
            let end = page.end;
            self.end_page(cx, id, end);
        }
    }

    pub(super) fn end_page(&mut self, cx: &Cx<'_>, id: PageId, end: PageEnd) {
        let Some((page, entries)) = self.dispatcher.end_page(id, end, now(cx)) else { return };
        for entry in entries {
            self.journal.push(entry, page.uses_command());
        }
        let room = page.request.room;
        match end {
            _ if self.leading.is_none() => self.dispatcher.abandon_broadcasts(Some(room)),
            PageEnd::Sent => self.wake_room(room, now(cx)),
            PageEnd::Obsolete | PageEnd::Abandoned => self.retry_room(room),
        }
    }
}
