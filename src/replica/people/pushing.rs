//! The replica's part of Web Push: it asks the state and the log what [`super::pushes`] wants to know and to say.

use chat::{Answer, Command, MessageId, Millis, SubscriptionId};

use super::pushes::{PushEnd, PushQuestion};
use crate::consensus::Index;
use crate::machine::formats::PUSHES;
use crate::replica::Replica;
use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::requests::read_queue::{Asker, Read};
use crate::replica::requests::write_queue::Waiter;

impl Replica {
    /// Asks all that is due, and appends what was pushed.
    pub(super) fn look_after_pushes(&mut self) {
        let (now, leads) = (self.now.at, self.leads_on() && self.formats.allowed >= PUSHES);
        let Some(pushes) = &mut self.pushes else { return };
        pushes.lead(leads);
        let (progress, questions) = (pushes.progress(now), Vec::from_iter(std::iter::from_fn(|| pushes.next(now))));
        if let Some(pushed) = progress {
            self.write(Waiter::Nobody, &Command::Pushed(pushed), now, User::Replica);
        }
        for (question, query) in questions {
            let read = Read { asker: Asker::Push(question), arrived: now, query, user: User::Pushes };
            match question {
                // So a leader that was replaced sends nothing.
                PushQuestion::Unpushed(_) => self.read(read),
                PushQuestion::List(_) | PushQuestion::Listeners(..) => self.reads.push_local(read),
            }
            self.has_news = true;
        }
    }

    /// The state has answered, when it had applied this much.
    pub(crate) fn heard_of_pushes(&mut self, question: PushQuestion, answer: Answer, applied: Index) {
        let (now, wall, leads) = (self.now.at, Millis(self.agreed_time()), self.leads_on());
        let Some(pushes) = &mut self.pushes else { return };
        pushes.lead(leads);
        match (question, answer) {
            (PushQuestion::List(after), Answer::Subscriptions(found)) => pushes.listed(after, &found, now),
            (PushQuestion::Listeners(room, _), Answer::Listeners(accounts)) => pushes.listeners(room, &accounts, now),
            (PushQuestion::Unpushed(id), Answer::Unpushed(found)) => {
                let found = (found.map(|found| *found), MessageId(self.node.id_at(applied)));
                let push = pushes.unpushed(id, found, &self.activity, (now, wall));
                self.actions.extend(push.map(|push| Action::Push(Box::new(push))));
            }
            (question, answer) => unreachable!("{answer:?} is no answer to {question:?}"),
        }
        self.look_after_pushes();
    }

    pub(crate) fn push_ended(&mut self, id: SubscriptionId, end: PushEnd) {
        let outcome = match end {
            PushEnd::Done => 0,
            PushEnd::Gone => 1,
            PushEnd::Refused => 2,
            PushEnd::Failed(_) => 3,
        };
        self.meter.pushes[outcome] += 1;
        self.pushes.iter_mut().for_each(|pushes| pushes.ended(id, end, self.now.at));
        self.look_after_pushes();
    }
}
