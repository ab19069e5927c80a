//! Follows a page from its confirmation to its result: the command and the phones, their attempts on other replicas, and the pushes.

use std::sync::Arc;
use std::time::Duration;

use chat::{
    Command, ConfirmedPage, ContactState, PageResult, PagingAnswer, PhonePage, Pushed, ServiceFailure, SubscriptionId,
};
use plainsong_consensus::ReplicaId;

use super::channels::{Content, Requester};
use super::dispatcher::PageEnd;
use super::page::{Page, PageId, PagePush};
use super::{Cx, Pager, Tag, confirm, now};
use crate::replica::events::Action;
use crate::replica::notifications::pushes::PushEnd;
use crate::wire::paging::{AttemptEnd, AttemptId, Channel, PageRequest};

/// How long a page with phones still waits for its other channels once one has accepted it. That is enough for another replica to step in
/// after a quick failure, but a channel that hangs holds up neither the escalation nor the person's next page.
const GRACE: Duration = Duration::from_secs(2);

fn new_page(id: PageId, request: &PageRequest, confirmed: &ConfirmedPage, escalate: Duration) -> Arc<Page> {
    let ConfirmedPage { account, incident, from, text, count, incidents, .. } = confirmed.clone();
    Arc::new(Page { id, account, room: request.room_name.clone(), incident, from, text, count, incidents, escalate })
}

impl Pager {
    /// Starts all channels and pushes of a page that a majority has confirmed.
    pub(super) fn send_page(&mut self, cx: &mut Cx<'_>, id: PageId, confirmed: ConfirmedPage) {
        let Some(open) = self.dispatcher.page(id) else { return };
        open.keep_confirmed(&confirmed.steps);
        open.report.is_online = cx.is_online(&confirmed.account);
        let request = open.request.clone();
        let page = new_page(id, &request, &confirmed, open.escalate);
        let mut channels = Vec::new();
        if open.is_listed() {
            let available = cx.paging_setups.channels(&page.room);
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
        let push_key = confirmed.key.clone().filter(|_| cx.settings.push.is_some());
        if push_key.is_some() {
            open.awaited_pushes = confirmed.subscriptions.iter().map(|subscription| subscription.id).collect();
        }
        for channel in channels {
            self.start_channel(cx, channel, &request, &confirmed, page.clone());
        }
        if let Some(key) = push_key {
            for subscription in confirmed.subscriptions {
                cx.act(Action::PushPage(Box::new(PagePush { page: page.clone(), subscription, key: key.clone() })));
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
                let named = PhonePage::new(request.account, phone, request.room, &confirmed.steps, now(cx));
                let content = Content::Page { page, can_acknowledge: phone.state == ContactState::Active };
                self.channels.ring(cx, Requester::Pager(id), key, phone, named, content);
            }
        }
    }

    /// Handles the end of a run of `oncall.command` on this replica.
    pub fn on_command_ended(&mut self, cx: &mut Cx<'_>, id: PageId, result: PageResult) {
        self.dispatcher.late_commands.remove(&id);
        self.on_tried_here(cx, id, Channel::Command, result);
        self.advance(cx);
    }

    fn on_tried_here(&mut self, cx: &mut Cx<'_>, id: PageId, channel: Channel, result: PageResult) {
        match self.dispatcher.page(id) {
            Some(_) if result.is_accepted() => self.end_channel(cx, id, channel, Some(result)),
            Some(page) => {
                page.phones.results.insert(channel, result);
                self.failovers.begin((id, channel), cx.node.status().term, page.request.clone(), result, cx.now.at)
            }
            None => self.dispatcher.standby.end(cx, id, AttemptEnd::Ran(result)),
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
            if !self.failovers.give_up(id) && self.dispatcher.page(id).is_some_and(|page| page.awaits_command) {
                self.dispatcher.late_commands.insert(id);
            }
            self.end_page(cx, id, PageEnd::Sent);
        }
    }

    /// Handles the end of a Web Push request. A failed one is not repeated.
    pub fn on_push_ended(&mut self, cx: &mut Cx<'_>, id: PageId, subscription: SubscriptionId, end: PushEnd) {
        if end == PushEnd::Gone {
            cx.write_unawaited(&Command::Pushed(Pushed(vec![(subscription, Pushed::GONE)])));
        }
        if let Some(page) = self.dispatcher.page(id) {
            page.awaited_pushes.remove(&subscription);
            // Web Push cannot wake a silenced phone, so it decides only where there is nothing else.
            if !page.is_listed() && !page.report.result.is_accepted() {
                page.report.result = if end == PushEnd::Done { PageResult::Accepted } else { PageResult::PushFailed };
            }
        }
        self.end_page_if_sent(cx, id);
        self.advance(cx);
    }

    /// Handles a new link to a peer that reads log format 16.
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
        if self.dispatcher.standby.contains(attempt) {
            return;
        }
        let can_run = !cx.is_stopping
            && (attempt.channel != Channel::Command || self.dispatcher.free_slots(true) > 0)
            && cx.paging_setups.can_send(cx.id(), attempt.channel, &request.room_name);
        let id = self.dispatcher.next_id();
        self.dispatcher.standby.begin(id, leader, attempt, request.clone());
        if can_run {
            confirm(cx, Tag::ConfirmAttempt(id), request, true);
        } else {
            self.dispatcher.standby.end(cx, id, AttemptEnd::Declined);
        }
    }

    pub(super) fn on_attempt_confirmed(&mut self, cx: &mut Cx<'_>, id: PageId, answer: Option<PagingAnswer>) {
        match answer {
            Some(PagingAnswer::ConfirmPage(Some(confirmed))) => {
                let (channel, request) = self.dispatcher.standby.request(id);
                // Only Web Push needs `escalate`, and the leader has sent that.
                let page = new_page(id, &request, &confirmed, Duration::ZERO);
                self.start_channel(cx, channel, &request, &confirmed, page);
            }
            Some(_) => self.dispatcher.standby.end(cx, id, AttemptEnd::Obsolete),
            None => self.dispatcher.standby.end(cx, id, AttemptEnd::Declined),
        }
    }

    /// Handles the answer of a replica that was asked to send a page.
    pub fn on_attempt_ended(&mut self, cx: &mut Cx<'_>, from: ReplicaId, attempt: AttemptId, end: AttemptEnd) {
        self.failovers.on_answer(from, attempt, end, cx.now.at);
        self.advance(cx);
    }

    /// Records the final result of a page's channel. Without one, the page is left to the next leader.
    fn end_channel(&mut self, cx: &Cx<'_>, id: PageId, channel: Channel, result: Option<PageResult>) {
        let Some(page) = self.dispatcher.page(id) else { return };
        let had_phones = !page.phones.methods.is_empty();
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
        self.end_page_if_sent(cx, id);
    }

    /// Logs the steps of a page once all of its channels and pushes have ended. A crash before then repeats the page.
    fn end_page_if_sent(&mut self, cx: &Cx<'_>, id: PageId) {
        if let Some(page) = self
            .dispatcher
            .page(id)
            .filter(|page| !page.awaits_command && page.awaited_pushes.is_empty() && page.phones.methods.is_empty())
        {
            let end = page.end;
            self.end_page(cx, id, end);
        }
    }

    pub(super) fn end_page(&mut self, cx: &Cx<'_>, id: PageId, end: PageEnd) {
        let Some((page, entries)) = self.dispatcher.end_page(id, end, now(cx)) else { return };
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
