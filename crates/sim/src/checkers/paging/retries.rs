//! Checks the retries: each follows a failed page, goes only to a phone, and is logged only if a service has accepted it.

use chat::pager::PageResult;
use plainsong_consensus::Term;
use plainsong_replica::replica::paging::Page;

use super::{Channel, Pager, Paging, SentPage};
use crate::checkers::ensure;
use crate::checkers::model::{Model, Target};
use crate::world::Time;

impl Paging {
    pub fn check_retry(
        &mut self,
        model: &Model,
        now: Time,
        (pager, term): (Pager, Term),
        page: &Page,
        channel: Channel,
    ) {
        ensure!(Retries, matches!(channel, Channel::Phone(_)), "{page:?} is retried by {channel:?}");
        self.check_phone_page(page);
        let incident = Self::check_description(model, page);
        let accounts = model.accounts_named(page.account.as_str()).into_iter();
        let account = accounts
            .filter(|account| model.contacts.owners.values().any(|all| all.contains(account)))
            .max()
            .expect("it has a phone");

        // Only the retry that was on its way can follow the end of a step.
        let is_same = |one: &&SentPage| (one.pager, one.room, one.account) == (pager, incident.room, account);
        let previous =
            self.retries.iter().filter(is_same).rfind(|one| one.term == term && one.outcome(channel).is_some());
        let checked = previous.map_or(0, |one| one.committed);
        let has_failed_here = self.may_have_skipped(pager, channel, self.commits[&incident.id].at)
            || self
                .pages
                .iter()
                .filter(is_same)
                .any(|one| one.outcome(channel).is_some_and(|outcome| !outcome.is_accepted()));
        let mut steps = incident.steps.iter().filter(|step| step.stopped_by().is_none_or(|id| id > checked));
        ensure!(
            Retries,
            steps.any(|step| step.follows_failure || has_failed_here),
            "{page:?} is needless for {incident:?}"
        );

        self.retries.push(SentPage {
            running: vec![channel],
            ..self.new_page(now, (pager, term), page, incident.room, account)
        });
        self.count("retries");
    }

    pub(super) fn check_logged_retry(&mut self, model: &Model, id: u64, target: Target) {
        let room = model.paging.incident(id).expect("it was logged").room;
        let is_meant = |account| target == Target::All || target == Target::Account(account);
        let own = self.retries.iter().filter(|one| one.room == room && one.committed >= id && is_meant(one.account));
        let attempts = self.attempts.iter().filter(|one| {
            is_meant(one.request.account.0) && one.request.steps.iter().any(|step| step.incident.0 == id)
        });
        let mut outcomes =
            own.flat_map(|one| &one.outcomes).map(|(_, outcome)| outcome).chain(attempts.flat_map(|one| &one.outcomes));
        ensure!(
            Retries,
            outcomes.any(|outcome| *outcome == PageResult::Accepted),
            "no retry for {id} has reached {target:?}"
        );
        self.count("logged_retries");
    }
}
