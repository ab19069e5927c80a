//! Routes the results of the jobs that the state has done.

use chat::Effect;
use plainsong_consensus::Input;

use crate::replica::Replica;
use crate::replica::events::{Action, ProposalResult, StateEvent, StopReason};
use crate::replica::state::act_on_comparison;

impl Replica {
    pub(super) fn on_state_events(&mut self, events: Vec<StateEvent>) {
        for event in events {
            // A report of damage answers no job, and can come from the thread that reads names.
            if !matches!(event, StateEvent::Damaged) {
                self.state.on_answered();
            }
            match event {
                StateEvent::Applied { until, own, effects, checkpoints } => {
                    self.on_applied(own, effects);
                    for checkpoint in checkpoints {
                        let comparison = self.cx.cluster.record_checkpoint(checkpoint);
                        act_on_comparison(&mut self.cx, comparison);
                    }
                    self.cx.step(Input::Applied(until));
                }
                StateEvent::Synced(index) => {
                    self.snapshots.retention.on_state_synced(index);
                    self.cx.step(Input::StateDurable(index));
                }
                StateEvent::Draft(result) => self.on_draft_result(result),
                StateEvent::Damaged => self.cx.act(Action::End(StopReason::StateDamaged)),
                StateEvent::Answer(number, answer, applied) => self.deliver_answer(number, answer, applied),
            }
        }
    }

    /// Handles effects and outcomes in log order, so that nothing from a room follows the answer to `leave`.
    fn on_applied(&mut self, own: Vec<ProposalResult>, effects: Vec<Effect>) {
        self.files.track_references(&effects, self.cx.now.at);
        self.forgetting.on_applied(&effects);
        if self.cx.draft.is_open() {
            let Self { cx, requests, clients, tasks, .. } = self;
            tasks.alone.run(cx, requests, &clients.online, |alone, cx| alone.on_state_changed(cx));
        }
        self.tasks.on_applied(&effects, self.cx.now.at);
        self.tasks
            .paging_watch
            .run(&mut self.cx, &mut self.requests, &self.clients.online, |watch, cx| watch.read_news(cx));
        self.tasks
            .pager
            .run(&mut self.cx, &mut self.requests, &self.clients.online, |pager, cx| pager.read_newly_due(cx));
        let mut own = own.into_iter().peekable();
        for effect in effects {
            while let Some(result) = own.next_if(|result| self.cx.message_id_at(result.index) <= effect.at()) {
                self.deliver_outcome(result);
            }
            self.clients.on_applied(&mut self.cx, effect);
        }
        for result in own {
            self.deliver_outcome(result);
        }
    }
}
