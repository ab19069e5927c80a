//! Tells clients when their replica has lost the leader or the majority, and when it serves again.

use chat::NoteCode;

use super::registry::Registry;
use crate::replica::context::Context;
use crate::session::messages::{SessionId, SessionUpdate};

const CUT_OFF: &str = "this replica cannot reach the leader, but others can: use another replica";

/// The note that last told the clients why this replica does not serve, if it still applies.
#[derive(Debug, Default)]
pub(super) struct OutageNotes(Option<NoteCode>);

impl OutageNotes {
    /// Notifies all sessions if an outage has begun, changed its cause, or ended.
    pub fn tick(&mut self, cx: &Context, registry: &mut Registry) {
        let Some(lost) = cx.out_of_contact() else {
            if let Some(note) = self.0.take() {
                let text = match note {
                    NoteCode::NoLeader => "the leader is in reach again",
                    _ => "a majority is in reach again",
                };
                log::info!("{text}");
                registry.notify_all(&SessionUpdate::Note(NoteCode::QuorumBack, text));
            }
            return;
        };
        let (note, text) = if cx.is_cut_off_from_leader(lost) {
            (NoteCode::NoLeader, CUT_OFF)
        } else if lost >= cx.cluster.silence_timeout && !cx.cluster.is_majority_reachable(cx.now.at) {
            (NoteCode::NoQuorum, "no majority of the replicas is in reach: nothing can be sent or read for now")
        } else {
            return;
        };
        if self.0 != Some(note) {
            self.0 = Some(note);
            log::warn!("{text}");
            registry.notify_all(&SessionUpdate::Note(note, text));
        }
    }

    /// Tells a new session to use another replica, if this one is cut off from the leader.
    pub fn on_opened(&self, cx: &Context, registry: &mut Registry, session: SessionId) {
        let is_cut_off = cx.out_of_contact().is_some_and(|lost| cx.is_cut_off_from_leader(lost));
        if is_cut_off && self.0 == Some(NoteCode::NoLeader) {
            registry.notify(session, SessionUpdate::Note(NoteCode::NoLeader, CUT_OFF));
        }
    }
}
