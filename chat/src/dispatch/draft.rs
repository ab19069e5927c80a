//! How a draft differs from the state: what changes it, and which of its incidents page.

use super::command::Command;
use super::kept::KeptEntry;
use super::reads::{Answer, Query};
use crate::core::context::{ApplyContext, OrRefused, catch_refusal};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::grammar::Millis;
use crate::pager::alone::names::{AlertName, KeptTraces};
use crate::pager::alone::steps;
use crate::pager::health::cluster_reports;
use crate::pager::incidents::records;
use crate::pager::{ConfirmedPage, Due, DueWork, FIRST_DRAFT_INDEX, LeaderEntry, LonePage, PageSummary};
use crate::storage::Storage;
use crate::types::pager::{AlertList, Incident};
use crate::types::{Name, Text};

/// A change of a draft.
#[derive(Clone, Debug)]
pub enum DraftChange {
    /// The replica has restarted since it last had a leader. Any stored answer or maintenance may have ended long ago.
    Restarted,
    /// The replica tells the first person of this room that it lacks a majority.
    Outage(Name, Text),
    /// Something that the replica has kept.
    Kept(KeptEntry),
    /// What the pager would have logged.
    Pager(Command),
}

/// A [`DraftChange`], with the values that a leader would give to a log entry.
#[derive(Clone, Debug)]
pub struct DraftEntry {
    /// Its index, from [`FIRST_DRAFT_INDEX`] on.
    pub index: u64,
    /// Its time.
    pub time: Millis,
    /// The limits in force.
    pub quota: Quota,
    /// What it does.
    pub change: DraftChange,
}

/// The result of a [`DraftEntry`].
#[derive(Debug)]
pub struct Drafted {
    /// Its outcome.
    pub outcome: Outcome,
    /// The timers that it has started.
    pub timers: Vec<Effect>,
    /// What the replica must keep of an entry of its pager.
    pub kept: Option<KeptEntry>,
}

/// What a replica may do with its draft.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DraftScope {
    /// Whether it goes on with the incidents that were open in its state.
    pub pages_open: bool,
    /// Whether it pages for the alerts that it has kept.
    pub pages_kept: bool,
    /// Whether the draft began with [`DraftChange::Restarted`].
    pub has_restarted: bool,
    /// Whether its state is so old that a person may have left since, and must be shown no alert's text.
    pub is_outdated: bool,
}

impl DraftEntry {
    /// Applies the entry to a draft.
    pub fn apply<S: Storage>(&self, storage: &mut S) -> Result<Drafted, S::Error> {
        let (mut effects, mut kept) = (Vec::new(), None);
        let Self { index, time, ref quota, .. } = *self;
        let mut entry = ApplyContext { index, time, online: false, quota, deliveries: 0, effects: &mut effects };
        let outcome = catch_refusal(self.execute(storage, &mut entry, &mut kept))?.unwrap_or_else(Outcome::refused);
        effects.retain(|effect| matches!(effect, Effect::PagingTimer { .. }));
        Ok(Drafted { outcome, timers: effects, kept })
    }

    fn execute<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        kept: &mut Option<KeptEntry>,
    ) -> OrRefused<Outcome, S> {
        match &self.change {
            DraftChange::Restarted => LeaderEntry::RECOVERED.apply(storage, entry),
            DraftChange::Outage(room, text) => {
                cluster_reports::open_outage(storage, entry, room, text).map(|()| Outcome::Noted)
            }
            DraftChange::Kept(earlier) => earlier.apply(storage, entry),
            DraftChange::Pager(Command::Paging(record)) => {
                if record.paged_steps().is_some() {
                    *kept = KeptEntry::new(self.time, Command::Paging(steps::name(storage, entry, record)?));
                }
                record.apply(storage, entry)
            }
            DraftChange::Pager(command) => {
                *kept = KeptEntry::new(self.time, command.clone());
                kept.as_ref().map_or(Ok(Outcome::Noted), |kept| kept.apply(storage, entry))
            }
        }
    }
}

impl DraftScope {
    /// Answers a query of the pager from a draft.
    pub fn answer<S: Storage>(self, storage: &S, query: &Query) -> Result<Answer, S::Error> {
        let mut query = query.clone();
        if let Query::ConfirmPage(page) = &mut query {
            for step in std::mem::take(&mut page.steps) {
                if let Some(incident) = storage.incident(step.incident)?
                    && self.includes(storage, &incident)?
                {
                    page.steps.push(step);
                }
            }
        }
        let mut answer = super::reads::answer(storage, &query)?;
        match &mut answer {
            Answer::FindDueWork(Due::Work(work)) => self.restrict(storage, work)?,
            Answer::ConfirmPage(Some(page)) => self.prepare(storage, page)?,
            _ => {}
        }
        Ok(answer)
    }

    fn includes<S: Storage>(self, storage: &S, incident: &Incident) -> Result<bool, S::Error> {
        let is_new = incident.id.0 >= FIRST_DRAFT_INDEX;
        if is_new && cluster_reports::is_report(storage, incident)? {
            let has_reached_nobody = incident.steps == 0 || records::of(storage, incident)?.failures > 0;
            return Ok(incident.acknowledged_by.is_none() && has_reached_nobody);
        }
        let is_kept = is_new || KeptTraces::read(storage, incident.id)?.alerted >= FIRST_DRAFT_INDEX;
        Ok(self.pages_kept && is_kept || self.pages_open && !is_new)
    }

    /// Leaves only pages to be sent. The incidents count only the steps that the draft has taken.
    fn restrict<S: Storage>(self, storage: &S, work: &mut DueWork) -> Result<(), S::Error> {
        for incident in std::mem::take(&mut work.incidents) {
            if self.includes(storage, &incident)? {
                work.incidents.push(Incident { steps: steps::taken_alone(storage, incident.id)?, ..incident });
            }
        }
        // A job may well have reported to another replica.
        work.missed.clear();
        work.unforwarded = None;
        work.untold = None;
        if self.has_restarted {
            work.schedule.duty.planned.clear();
        }
        Ok(())
    }

    fn prepare<S: Storage>(self, storage: &S, page: &mut ConfirmedPage) -> Result<(), S::Error> {
        let mut names = Vec::new();
        for id in &page.incidents {
            if let Some(incident) = storage.incident(*id)? {
                names.push(AlertName::of(storage, &incident)?.to_id());
            }
        }
        names.sort_unstable();
        names.dedup();
        if self.is_outdated {
            let PageSummary { lead, urgency, .. } = page.summary;
            page.summary = PageSummary { lead, urgency, alerts: AlertList::default(), ..PageSummary::default() };
            page.from = Name::pager();
            page.text = "An alert needs you.".to_owned();
        }
        page.text = format!("{} ({})", page.text, LonePage::REMARK);
        page.summary.as_of = 0;
        page.summary.alone = Some(LonePage { names });
        Ok(())
    }
}
