//! The steps of the retention: which messages each one removes.

use super::{Account, Expected, Model, NEVER, limit};

impl Account {
    /// Groups the ids into ranges of messages that are adjacent among the next `2 * ids.len()` messages of the mailbox.
    pub(super) fn runs_of(&self, ids: &[u64]) -> Vec<(u64, u64)> {
        let mailbox = self.past.iter().filter(|past| past.erased == NEVER && past.id >= ids[0]);
        let mailbox: Vec<u64> = mailbox.map(|past| past.id).take(2 * ids.len()).collect();
        let runs = ids.chunk_by(|one, next| mailbox.windows(2).any(|pair| pair == [*one, *next]));
        runs.map(|run| (run[0], run[run.len() - 1])).collect()
    }
}

impl Model {
    /// Records the time at which `upto` was the newest id. Returns the newest id that existed `kept` ms earlier.
    fn record_time(&mut self, time: u64, upto: u64, kept: u64) -> u64 {
        let last = self.dates.last().copied();
        if last.is_none_or(|(newest, _)| newest < upto) {
            let since = last.map_or(0, |(_, last)| last);
            let passed = time.saturating_sub(since).min(3_600_000.max(kept / 30));
            for (_, at) in self.dates.iter_mut() {
                *at = time.saturating_sub(since - *at + passed);
            }
            let count = self.dates.len();
            if count > 1 && time < self.dates[count - 2].1 + kept / 30 {
                self.dates.truncate(count - 1);
            }
            self.dates.push((upto, time));
        }
        let now = self.dates.last().map_or(0, |(_, at)| *at);
        let over = self.dates.iter().filter(|(_, at)| at + kept <= now).map(|(id, _)| *id).max();
        self.dates.retain(|(id, _)| over.is_none_or(|over| *id >= over));
        over.unwrap_or(0)
    }

    /// Applies one retention step, which deletes at most 32 messages. A delivery with no messages left counts as one.
    pub(super) fn expire(&mut self, index: u64, limits: &str, now: &str) -> Expected {
        let mut gone = 0;
        let mut left = 32_usize;
        let (time, upto) = now.split_once('|').expect("a time and an id");
        let time: u64 = time.parse().expect("a number");
        let upto: u64 = upto.parse().expect("a number");
        let kept = limit(limits, 'r').map(|seconds| seconds as u64);
        let over = kept.map(|seconds| self.record_time(time, upto, seconds * 1_000));
        while let Some((seconds, over)) = kept.zip(over).filter(|_| left > 0) {
            let Some((at, account, from, to)) = self.deliveries.pop_front_if(|first| first.0 <= over) else { break };
            if self.rooms.is_room(account) {
                match self.paging.incidents.get_mut(&to).filter(|one| one.resolved == NEVER) {
                    Some(incident) => incident.has_expired = true,
                    None => gone += u64::from(self.rooms.expire(index, to)),
                }
                left -= 1;
                continue;
            }
            let lives = self.accounts.get(&account).filter(|owner| owner.deleted == NEVER);
            let seen =
                lives.into_iter().flat_map(|o| &o.mail).filter(|m| m.erased == NEVER && m.id >= from && m.id <= to);
            let most = left.min((to - from) as usize + 1);
            let page: Vec<u64> = seen.map(|mail| mail.id).take(most).collect();
            let last = page.last().copied().unwrap_or(to);
            let goes_on = lives.is_some_and(|o| o.past.iter().any(|past| past.erased == NEVER && past.id > last));
            for past in self.accounts.values_mut().filter(|o| o.deleted == NEVER) {
                for p in past.past.iter_mut().filter(|p| p.erased == NEVER && page.contains(&p.id)) {
                    p.erased = index;
                }
                for m in past.mail.iter_mut().filter(|m| m.erased == NEVER && page.contains(&m.id)) {
                    m.erased = index;
                }
            }
            gone += page.len() as u64;
            left = left.saturating_sub(page.len().max(1));
            self.gone.extend(page.iter().map(|id| (*id, seconds)));
            if page.len() == most && last < to && goes_on {
                self.deliveries.push_front((at, account, last + 1, to));
            }
        }
        self.expired += gone;
        Expected::Expired { messages: gone, more: left == 0 }
    }
}
