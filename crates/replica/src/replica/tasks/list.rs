//! The list of the leader's tasks. A new [`LeaderTask`](super::LeaderTask) is registered here, and nowhere else.

use std::time::Instant;

use chat::Effect;

use super::{AnyTask, TaskReply, TaskRunner};
use crate::replica::alone::Alone;
use crate::replica::context::Context;
use crate::replica::delivery::presence::Online;
use crate::replica::forgetting::schedule::ForgetSchedule;
use crate::replica::maintenance::expiry::Expiry;
use crate::replica::notifications::Notifier;
use crate::replica::paging::Pager;
use crate::replica::paging::cluster_watch::ClusterWatch;
use crate::replica::paging::direct_messages::PagerMessages;
use crate::replica::paging::watch::PagingWatch;
use crate::replica::requests::{Requests, TaskRequest};
use crate::replica::settings::ReplicaSettings;

/// All work that the leader does on a timer.
#[derive(Debug)]
pub(crate) struct LeaderTasks {
    pub expiry: TaskRunner<Expiry>,
    pub notifier: TaskRunner<Notifier>,
    pub alone: TaskRunner<Alone>,
    pub pager: TaskRunner<Pager>,
    pub pager_messages: TaskRunner<PagerMessages>,
    pub paging_watch: TaskRunner<PagingWatch>,
    pub cluster_watch: TaskRunner<ClusterWatch>,
    pub forget_schedule: TaskRunner<ForgetSchedule>,
}

impl LeaderTasks {
    pub fn new(settings: &ReplicaSettings, now: Instant) -> Self {
        Self {
            expiry: TaskRunner::new(Expiry::new(settings.expiry_pace)),
            notifier: TaskRunner::new(Notifier::new(settings.away, settings.push, now)),
            alone: TaskRunner::new(Alone::new(now)),
            pager: TaskRunner::new(Pager::default()),
            pager_messages: TaskRunner::new(PagerMessages::default()),
            paging_watch: TaskRunner::new(PagingWatch::new(now)),
            cluster_watch: TaskRunner::new(ClusterWatch::new(now)),
            forget_schedule: TaskRunner::new(ForgetSchedule::new(&settings.forgetting)),
        }
    }

    fn all(&mut self) -> [&mut dyn AnyTask; 8] {
        [
            &mut self.expiry,
            &mut self.notifier,
            &mut self.alone,
            &mut self.pager,
            &mut self.pager_messages,
            &mut self.paging_watch,
            &mut self.cluster_watch,
            &mut self.forget_schedule,
        ]
    }

    /// Passes the effects of applied entries to all tasks. Followers do this too, so that their tasks are ready when they are elected.
    pub fn on_applied(&mut self, effects: &[Effect], now: Instant) {
        for task in self.all() {
            task.on_applied(effects, now);
        }
    }

    /// Lets all tasks do the work that is due.
    pub fn tick(&mut self, cx: &mut Context, requests: &mut Requests, online: &Online) {
        for task in self.all() {
            task.tick(cx, requests, online);
        }
    }

    /// Passes the reply to a request to the task that made it.
    pub fn on_reply(
        &mut self,
        cx: &mut Context,
        requests: &mut Requests,
        online: &Online,
        request: TaskRequest,
        reply: TaskReply,
    ) {
        let task = self.all().into_iter().find(|task| task.is_waiting_for(request));
        task.expect("each request of a task gets one reply").on_reply(cx, requests, online, request, reply);
    }
}
