//! The monitors of a world that loses its majority. Each says that its alert fires, perhaps that it is critical, and perhaps that it is over.

use super::plan::{ALERT_ROOM, Keying, Monitor};
use super::ports::{ARRIVAL, Post};
use crate::checkers::{Fate, News, alert_name};
use crate::world::{SECOND, Time, World};

/// The shortest time between two requests of a monitor. The cluster cannot order those that are closer than its clocks.
const PAUSE_MIN: Time = SECOND;

/// The state of a [`Monitor`].
pub struct Sender {
    number: usize,
    monitor: Monitor,
    host: usize,
    /// What it has said last, and when.
    said: Option<News>,
    said_at: Time,
    retry_at: Option<Time>,
    /// Its requests in progress, each with its position in the checker's list.
    posts: Vec<(usize, News, Post)>,
}

impl Sender {
    pub fn new(number: usize, monitor: Monitor) -> Self {
        Self { number, host: monitor.host, monitor, said: None, said_at: 0, retry_at: None, posts: Vec::new() }
    }

    pub fn is_busy(&self) -> bool {
        self.retry_at.is_some() || !self.posts.is_empty()
    }

    fn news_at(&self, time: Time) -> Option<News> {
        let Monitor { fires, worsens, recovers, .. } = self.monitor;
        let all = [(recovers, News::Recovered), (worsens, News::Critical), (Some(fires), News::Firing)];
        all.into_iter().find(|(at, _)| at.is_some_and(|at| at <= time)).map(|(_, news)| news)
    }

    fn on_failure(&mut self, now: Time, hosts: usize) {
        self.retry_at = self.monitor.retry_pause.map(|pause| now + pause);
        self.host = (self.host + usize::from(self.monitor.roams)) % hosts;
    }

    /// Returns the request into which a port turns the news. `fresh` is a number that no other request has.
    fn request(&self, news: News, fresh: u64) -> String {
        let name = alert_name(self.number);
        let keying = self.monitor.keying;
        let key = if keying == Keying::Idempotency { format!("own{}", self.number) } else { format!("new{fresh}") };
        let fingerprint = if keying == Keying::Group { (1 + news as u8).to_string() } else { String::new() };
        let dedup = if matches!(keying, Keying::Dedup | Keying::Group) { name.as_str() } else { "" };
        let list = "firing=1\ttitle=down\t";
        let trigger = |severity| {
            let details = format!("severity={severity}|arrival={ARRIVAL}|alerts={}:{list}", list.len());
            format!("{details}|trigger|{ALERT_ROOM}||{dedup}|{name} is {severity}")
        };
        let request = match news {
            News::Firing => trigger("error"),
            News::Critical => trigger("critical"),
            News::Recovered => format!("arrival={ARRIVAL}|resolve|{ALERT_ROOM}|{dedup}"),
        };
        format!("@{key}|monitor|{fingerprint}|||{request}")
    }
}

impl World {
    /// Sends what is due at the plan's `time`, and advances the requests in progress.
    pub(super) fn run_sender(&mut self, sender: &mut Sender, time: Time, login: &str) {
        let is_due = sender.news_at(time) != sender.said || sender.retry_at.is_some_and(|at| at <= time);
        let may_send = sender.said.is_none() || sender.said_at + PAUSE_MIN <= time;
        if let Some(news) = sender.news_at(time).filter(|_| is_due && may_send) {
            (sender.said, sender.said_at, sender.retry_at) = (Some(news), time, None);
            let host = sender.host;
            self.note(|| format!("monitor {} sends {news:?} to host {host}", sender.number));
            if self.hosts[host].replica.is_some() {
                let position =
                    self.checkers.alone.record_arrival(time, (host, self.hosts[host].life), sender.number, news);
                let post = self.begin_post(
                    host,
                    login.to_owned(),
                    sender.request(news, position as u64),
                    sender.monitor.recoveries(),
                );
                sender.posts.push((position, news, post));
            } else {
                sender.on_failure(time, self.scenario.hosts);
            }
        }
        for (position, news, mut post) in std::mem::take(&mut sender.posts) {
            let Some(fate) = self.advance_post(&mut post) else {
                sender.posts.push((position, news, post));
                continue;
            };
            self.note(|| format!("{news:?} of monitor {}: {fate:?}", sender.number));
            self.checkers.alone.record_fate(position, time, fate);
            if !matches!(fate, Fate::Stored { .. }) && sender.said == Some(news) {
                sender.on_failure(time, self.scenario.hosts);
            }
        }
    }
}
