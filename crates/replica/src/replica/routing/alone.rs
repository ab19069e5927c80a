//! Routes what concerns kept entries and the draft.

use chat::pager::{ContactMethod, PhoneEntry};
use chat::{Command, KeptEntry, Outcome};

use crate::replica::Replica;
use crate::replica::alone::KeptEvent;
use crate::replica::alone::draft::DraftResult;
use crate::replica::tasks::{AnyTask as _, TaskReply};
use crate::session::Recoveries;
use crate::session::messages::{SessionId, Slot};

/// A new draft reads the last hour of taps from ntfy, as a new leader does. Only those that have found an incident are worth keeping.
fn is_spent_tap(entry: &KeptEntry, outcome: &Outcome) -> bool {
    let Some(Command::Phone(phone)) = entry.command() else { return false };
    matches!(&**phone, PhoneEntry::Acknowledged(page) if page.method == ContactMethod::Ntfy)
        && matches!(outcome, Outcome::Counted(0) | Outcome::Tapped { acknowledged: 0, paging: 0 })
}

impl Replica {
    pub(super) fn keep_alert(&mut self, session: SessionId, slot: Slot, command: Command, recoveries: Recoveries) {
        let Self { cx, requests, clients, tasks, keepers, .. } = self;
        let kept =
            tasks.alone.run(cx, requests, &clients.online, |alone, cx| alone.keep_alert(cx, command, recoveries));
        keepers.add(clients, (session, slot), kept, cx.now.at);
    }

    pub(super) fn on_kept_event(&mut self, event: KeptEvent) {
        let Self { cx, requests, clients, tasks, keepers, .. } = self;
        if let KeptEvent::Written(file) = &event {
            return keepers.release(clients, Some(file), cx.now.at);
        }
        tasks.alone.run(cx, requests, &clients.online, |alone, cx| match event {
            KeptEvent::Loaded { files, last_entry } => alone.on_loaded(cx, files, last_entry),
            KeptEvent::OfferEnded(is_taken) => alone.on_offer_ended(cx, is_taken),
            KeptEvent::Offered(number, entries) => alone.on_offered(cx, number, entries),
            KeptEvent::Written(_) => {}
        });
    }

    pub(super) fn on_draft_result(&mut self, result: DraftResult) {
        let Self { cx, requests, clients, tasks, .. } = self;
        let online = &clients.online;
        let (request, reply) = match result {
            DraftResult::Changed(request, Some(drafted)) => {
                if let Some(entry) = drafted.kept.filter(|entry| !is_spent_tap(entry, &drafted.outcome)) {
                    tasks.alone.run(cx, requests, online, |alone, cx| alone.keep(cx, entry));
                }
                tasks.pager.on_applied(&drafted.timers, cx.now.at);
                tasks.pager.run(cx, requests, online, |pager, cx| pager.read_newly_due(cx));
                (request, TaskReply::Outcome(drafted.outcome))
            }
            DraftResult::Answered(request, Some(answer)) => {
                (Some(request), TaskReply::Answer(answer, cx.node.applied()))
            }
            DraftResult::Changed(request, None) => (request, TaskReply::Refused),
            DraftResult::Answered(request, None) => (Some(request), TaskReply::Refused),
            DraftResult::Closed => return,
        };
        if let Some(request) = request {
            tasks.on_reply(cx, requests, online, request, reply);
        }
    }
}
