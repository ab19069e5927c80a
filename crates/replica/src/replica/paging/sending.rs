//! Follows a page from its confirmation to its result: the command and the phones, their attempts on other replicas, and the pushes.

use std::sync::Arc;
use std::time::Duration;

use chat::pager::{ConfirmedPage, ContactState, PageResult, PhonePage, ServiceFailure, Step};
use chat::{MessageId, SubscriptionId, reads};
use plainsong_consensus::ReplicaId;

use super::channels::command::WaitingCommand;
use super::channels::{Content, Requester, web_push};
use super::dispatcher::PageEnd;
use super::page::{Page, PageId};
use super::{Cx, Pager, Tag, confirm, now};
use crate::replica::events::Action;
use crate::replica::notifications::pushes::PushEnd;
use crate::replica::tasks::TaskReply;
use crate::wire::paging::{AttemptEnd, AttemptId, Channel, PageRequest};

/// How long a page with phones still waits for its other channels once one has accepted it. That is enough for another replica to step in
/// after a quick failure, but a channel that hangs holds up neither the escalation nor the person's next page.
const GRACE: Duration = Duration::from_secs(2);

fn new_page(id: PageId, request: &PageRequest, confirmed: &ConfirmedPage, escalate: Duration) -> Page {
    let ConfirmedPage { account, incident, from, text, count, incidents, summary, .. } = confirmed.clone();
    Page {
        id,
        account,
        room: request.room_name.clone(),
        incident,
        from,
        text,
        count,
        incidents,
        summary,
        escalate,
        is_retry: false,
    }
}

impl Pager {
    /// Starts all channels and pushes of a page that a majority has confirmed.
    pub(super) fn send_page(&mut self, cx: &mut Cx<'_>, id: PageId, confirmed: ConfirmedPage) {
        let Some(open) = self.dispatcher.page(id) else { return };
        open.keep_confirmed(&confirmed.steps, confirmed.summary.urgency);
        open.report.is_online = cx.is_online(&confirmed.account);
        let request = open.request.clone();
        let page =
            Arc::new(Page { is_retry: open.retry.is_some(), ..new_page(id, &request, &confirmed, open.escalate) });
        let mut channels = Vec::new();
        if open.is_listed() {
            let available =
                open.retry.map_or_else(|| cx.paging_setups.channels(&page.room), |method| vec![Channel::Phone(method)]);
            let methods = confirmed.phones.iter().map(|phone| phone.method);
            open.phones.methods = methods.filter(|method| available.contains(&Channel::Phone(*method))).collect();
            for &method in &open.phones.methods {
                open.phones
                    .results
                    .insert(Channel::Phone(method), PageResult::Service(method, ServiceFailure::NoAnswer));
            }
            // A listed room without any channel fails for its missing command.
            open.awaits_command = available.is_empty() || available.contains(&Channel::Command);
            open.report.result = PageResult::NoPhone;
            channels.extend(open.awaits_command.then_some(Channel::Command));
            channels.extend(open.phones.methods.iter().copied().map(Channel::Phone));
        }
        if !page.is_retry {
            open.awaited_pushes = web_push::send(cx, &page, &confirmed);
        }
        for channel in channels {
            let runs_here = channel == Channel::Command && cx.paging_setups.has_command_for(cx.id(), &page.room);
            if runs_here && !self.channels.command.try_reserve(id, request.room) {
                let request = PageRequest { steps: confirmed.steps.clone(), ..request.clone() };
                let waiting = WaitingCommand { id, request, escalate: page.escalate };
                self.channels.command.wait(waiting, |id| self.dispatcher.is_unaccepted(id));
            } else {
                self.start_channel(cx, channel, &request, &confirmed, page.clone());
            }
        }
        self.end_page_if_sent(cx, id);
    }

    fn start_channel(
        &mut self,
        cx: &mut Cx<'_>,
        channel: Channel,
        request: &PageRequest,
        confirmed: &ConfirmedPage,
        page: Arc<Page>,
    ) {
        let id = page.id;
        match (channel, cx.paging_setups.can_send(cx.id(), channel, &page.room)) {
            (Channel::Command, true) => cx.act(Action::RunPageCommand(page)),
            (Channel::Command, false) => self.on_tried_here(cx, id, channel, PageResult::NoCommand),
            (Channel::Phone(method), false) => {
                self.on_tried_here(cx, id, channel, PageResult::Service(method, ServiceFailure::NotSetUp))
            }
            (Channel::Phone(method), true) => {
                let Some((phone, key)) =
                    confirmed.phones.iter().find(|phone| phone.method == method).zip(confirmed.phone_key)
                else {
                    return self.on_tried_here(cx, id, channel, PageResult::NoPhone);
                };
                let by_name = |name: &MessageId| Step { incident: *name, version: 0 };
                let steps = match &confirmed.summary.alone {
                    Some(alone) => alone.names.iter().map(by_name).collect(),
                    None => confirmed.covered_steps(),
                };
                let named = PhonePage {
                    as_of: confirmed.summary.as_of,
                    ..PhonePage::new(request.account, phone, request.room, &steps, now(cx))
                };
                let content = Content::Page {
                    page,
                    is_confirmed: phone.state == ContactState::Active,
                    is_repeat: confirmed.is_repeat,
                };
                self.channels.ring(cx, Requester::Pager(id), key, phone, named, content);
            }
        }
    }

    pub(super) fn confirm_waiting_commands(&mut self, cx: &mut Cx<'_>) {
        while let Some(page) = self.channels.command.reserve_next() {
            let request = page.request.clone();
            confirm(cx, Tag::ConfirmCommand(page), request, true);
        }
    }

    /// Leaves the pages that still wait for the command to the next leader, unless a phone has accepted them.
    pub(super) fn abandon_waiting_commands(&mut self, cx: &Cx<'_>) {
        for id in self.channels.command.withdraw(|id| self.dispatcher.is_unaccepted(id)) {
            self.end_channel(cx, id, Channel::Command, None);
        }
    }

    pub(super) fn on_command_confirmed(&mut self, cx: &mut Cx<'_>, page: &WaitingCommand, reply: TaskReply) {
        let id = page.id;
        let answer = reply.answer::<reads::ConfirmPage>();
        if let Some(Some(confirmed)) = answer {
            if let Some(open) = self.dispatcher.page(id).filter(|open| !open.report.result.is_accepted()) {
                open.keep_confirmed(&confirmed.steps, confirmed.summary.urgency);
            }
            cx.act(Action::RunPageCommand(Arc::new(new_page(id, &page.request, &confirmed, page.escalate))));
        } else {
            if answer.is_none() {
                log::warn!(
                    "`oncall.command` is not run for a page in {}: no majority has confirmed it",
                    page.request.room_name
                );
            }
            self.channels.command.release(id);
            self.end_channel(cx, id, Channel::Command, None);
        }
    }

    /// Handles the end of a run of `oncall.command` on this replica.
    pub fn on_command_ended(&mut self, cx: &mut Cx<'_>, id: PageId, result: PageResult) {
        self.channels.command.release(id);
        self.on_tried_here(cx, id, Channel::Command, result);
        self.advance(cx);
    }

    fn on_tried_here(&mut self, cx: &mut Cx<'_>, id: PageId, channel: Channel, result: PageResult) {
        match self.dispatcher.page(id) {
            Some(_) if result.is_accepted() => self.end_channel(cx, id, channel, Some(result)),
            Some(page) => {
                page.phones.results.insert(channel, result);
                let term = cx.paging_term().unwrap_or(cx.node.status().term);
                self.failovers.begin((id, channel), term, page.request.clone(), result, cx.now.at)
            }
            None => self.standby.end(cx, id, AttemptEnd::Ran(result)),
        }
    }

    /// Takes the results of phones and of other replicas, and ends the pages whose [`GRACE`] is over.
    pub(super) fn collect_results(&mut self, cx: &mut Cx<'_>) {
        for (id, method, result) in std::mem::take(&mut self.channels.ended_pages) {
            self.on_tried_here(cx, id, Channel::Phone(method), result);
        }
        for ((id, channel), result) in self.failovers.advance(cx) {
            self.end_channel(cx, id, channel, result);
        }
        for id in self.dispatcher.past_deadline(cx.now.at) {
            // No replica can confirm a page once it is logged, so the grace begins again after a pause.
            if self.failovers.pause_end(id).is_some_and(|end| cx.now.at < end + GRACE) {
                continue;
            }
            self.failovers.give_up(id);
            self.end_page(cx, id, PageEnd::Sent);
        }
    }

    /// Handles the end of a Web Push request.
    pub fn on_push_ended(&mut self, cx: &mut Cx<'_>, id: PageId, subscription: SubscriptionId, end: PushEnd) {
        let result = web_push::end(cx, subscription, end);
        if let Some(page) = self.dispatcher.page(id) {
            page.awaited_pushes.remove(&subscription);
            // Web Push cannot wake a silenced phone, so it decides only where there is nothing else.
            if !page.is_listed() && !page.report.result.is_accepted() {
                page.report.result = result;
            }
        }
        self.end_page_if_sent(cx, id);
        self.advance(cx);
    }

    /// Handles a new link to a peer.
    pub fn on_link_up(&self, cx: &mut Cx<'_>, peer: ReplicaId) {
        self.failovers.on_link_up(cx, peer);
    }

    /// Handles a leader's request to send a page. The leader repeats it on each new link.
    pub fn on_attempt_requested(
        &mut self,
        cx: &mut Cx<'_>,
        leader: ReplicaId,
        attempt: AttemptId,
        request: PageRequest,
    ) {
        if self.standby.contains(attempt) {
            return;
        }
        let id = self.dispatcher.next_id();
        let can_run = !cx.is_stopping
            && cx.paging_setups.can_send(cx.id(), attempt.channel, &request.room_name)
            && (attempt.channel != Channel::Command || self.channels.command.try_reserve(id, request.room));
        self.standby.begin(id, leader, attempt, request.clone());
        if can_run {
            confirm(cx, Tag::ConfirmAttempt(id), request, true);
        } else {
            self.standby.end(cx, id, AttemptEnd::Declined);
        }
    }

    pub(super) fn on_attempt_confirmed(&mut self, cx: &mut Cx<'_>, id: PageId, reply: TaskReply) {
        match reply.answer::<reads::ConfirmPage>() {
            Some(Some(confirmed)) => {
                let (channel, request) = self.standby.request(id);
                // Only Web Push needs `escalate`, and the leader has sent that.
                let page = Arc::new(new_page(id, &request, &confirmed, Duration::ZERO));
                self.start_channel(cx, channel, &request, &confirmed, page);
            }
            answer => {
                self.channels.command.release(id);
                self.standby.end(cx, id, if answer.is_some() { AttemptEnd::Obsolete } else { AttemptEnd::Declined });
            }
        }
    }

    /// Handles the answer of a replica that was asked to send a page.
    pub fn on_attempt_ended(&mut self, cx: &mut Cx<'_>, from: ReplicaId, attempt: AttemptId, end: AttemptEnd) {
        self.failovers.on_answer(from, attempt, end, cx.now.at);
        self.advance(cx);
    }

    /// Records the final result of a page's channel. Without one, the page is left to the next leader.
    pub(super) fn end_channel(&mut self, cx: &Cx<'_>, id: PageId, channel: Channel, result: Option<PageResult>) {
        let Some(page) = self.dispatcher.page(id) else { return };
        let had_phones = channel != Channel::Command || !page.phones.methods.is_empty();
        page.awaits_command &= channel != Channel::Command;
        page.phones.methods.retain(|method| channel != Channel::Phone(*method));
        page.phones.results.extend(result.map(|result| (channel, result)));
        match result {
            _ if page.report.result.is_accepted() => {}
            Some(result) if result.is_accepted() => {
                page.report.result = result;
                page.end = PageEnd::Sent;
                page.phones.deadline = had_phones.then_some(cx.now.at + GRACE);
            }
            // Something that is broken matters more than something that is not set up.
            Some(result) if page.report.result.is_unreachable() => page.report.result = result,
            Some(_) => {}
            None => page.end = PageEnd::Abandoned,
        }
        if let Some(PageResult::Service(method, failure)) = result.filter(|_| page.retry.is_none()) {
            let PageRequest { room, account, .. } = page.request;
            self.on_service_failed(cx, (room, method), account, failure);
        }
        self.end_page_if_sent(cx, id);
    }

    /// Logs the steps of a page once all of its channels and pushes have ended. A crash before then repeats the page.
    fn end_page_if_sent(&mut self, cx: &Cx<'_>, id: PageId) {
        let Some(page) = self.dispatcher.page(id).filter(|page| !page.awaits_services()) else { return };
        let (room, end) = (page.request.room, page.end);
        if !page.awaits_command {
            self.end_page(cx, id, end);
        } else if self.dispatcher.is_crowded(room) {
            self.wake_room(room, now(cx));
        }
    }

    pub(super) fn end_page(&mut self, cx: &Cx<'_>, id: PageId, end: PageEnd) {
        let Some((page, entries)) = self.dispatcher.end_page(id, end, now(cx)) else { return };
        if let Some(method) = page.retry {
            return self.on_retry_ended(cx, id, method, &page);
        }
        for entry in entries {
            self.journal.push(entry, page.is_listed());
        }
        let room = page.request.room;
        match end {
            _ if self.leading.is_none() => self.dispatcher.abandon_broadcasts(Some(room)),
            PageEnd::Sent => self.wake_room(room, now(cx)),
            PageEnd::Obsolete | PageEnd::Abandoned => self.retry_room(room),
        }
    }
}
