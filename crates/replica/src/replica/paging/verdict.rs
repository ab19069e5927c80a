//! Decides whether a listed room can page now. The checks, the metrics, handoffs and the clients all show this one *verdict*.
//!
//! A room can page while anybody in its on-call order has a way to be woken. What is broken beside that is only a warning.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::pager::{
    ContactMethod, Incident, PageResult, PagedPerson, PagedPhone, PagingProblem, RoomReadiness, ServiceFailure,
    TESTED_DAYS, Team,
};
use chat::{AccountId, Millis, Name, comma_separated, notice_time};

use super::phone_tests::Unproven;
use crate::on_call::finding::{Finding, Level};
use crate::on_call::order::Order;
use crate::on_call::skips;
use crate::replica::cluster::paging_health::PagingHealth;
use crate::replica::context::Context;
use crate::wire::paging::Channel;

/// An incident that pages on after this many rounds shows that its pages wake nobody.
const UNANSWERED_ROUNDS_MAX: u64 = 3;
/// A finding names this many people, and counts the others.
const NAMES_MAX: usize = 5;
/// The pause between two probes of a service that works, and the time limit of one.
const PROBED_WITHIN: Duration = Duration::from_secs(45);
const CERTIFICATE_REMEDY: &str = "renew that certificate, or add its authority to `tls.ca`";

#[derive(Debug)]
pub(crate) struct Verdict {
    pub room: Name,
    /// Whether the room is public.
    pub is_open: bool,
    /// What only members and the operator may know. It names people, and anybody could create a room that is missing.
    pub private: Vec<Finding>,
    /// The pages that have failed, which `status` shows to all who can see the room.
    pub failures: Vec<Finding>,
    /// The people whose phones are all broken or overdue for a test, each with a position in `private` that says why.
    unreachable: BTreeMap<AccountId, usize>,
}

/// Why a person's phone does not ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    Outage(ContactMethod, ServiceFailure),
    OtherServer,
    InvalidKey,
    NoPhone,
}

/// What a verdict needs besides the state.
struct Judge<'a> {
    health: &'a PagingHealth,
    channels: Vec<Channel>,
    at: Instant,
    now: Millis,
}

impl Verdict {
    pub fn of(cx: &Context, room: &RoomReadiness) -> Self {
        let channels = cx.paging_setups.channels(&room.name);
        let judge = Judge { health: &cx.paging_health, channels, at: cx.now.at, now: Millis(cx.agreed_time()) };
        let mut verdict = Self {
            room: room.name.clone(),
            is_open: room.team.as_ref().is_some_and(|team| team.is_open),
            private: Vec::new(),
            failures: Vec::new(),
            unreachable: BTreeMap::new(),
        };
        match &room.team {
            Some(_) if !cx.paging_setups.is_listed(&room.name) => verdict.add(
                Level::Problem,
                "it is no longer in `oncall.rooms`, so no phone rings",
                "list it again, or retire it by removing its rotation and revoking its page keys",
            ),
            Some(team) => judge.examine(&mut verdict, team, &room.problems),
            None if room.name.as_str().contains(',') => verdict.add(
                Level::Problem,
                "this room does not exist",
                "give each room its own quotes in `oncall.rooms`",
            ),
            None => verdict.add(Level::Problem, "this room does not exist", "create it, or correct `oncall.rooms`"),
        }
        verdict
    }

    pub fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.private.iter().chain(&self.failures)
    }

    /// Returns what a handoff to this account must warn of.
    pub fn for_handoff(&self, account: Option<AccountId>) -> Option<&Finding> {
        let own = || self.unreachable.get(&account?).map(|position| &self.private[*position]);
        self.findings().find(|finding| finding.is_problem()).or_else(own)
    }

    fn add(&mut self, level: Level, cause: &str, remedy: &str) {
        let consequence = if level == Level::Problem { " cannot page" } else { "" };
        self.private.push(Finding::new(level, format!("{}{consequence}: {cause}", self.room), remedy));
    }
}

impl Judge<'_> {
    fn examine(&self, verdict: &mut Verdict, team: &Team, problems: &[PagingProblem]) {
        let (whole, at) = (Order::new(&team.schedule), team.schedule.duty.time_at(self.now));
        let (order, soon) = (whole.with_fallback(at, Some(team.room)), whole.on_duty_soon(at));
        let is_paged = |account: &AccountId| order.is_empty() || order.contains(account) || order.contains(&team.room);
        let mut on_duty = Vec::from_iter(team.people.iter().map(|(account, person)| (*account, person)));
        on_duty.retain(|(account, _)| is_paged(account) || soon.contains(account));
        let people = Vec::from_iter(on_duty.iter().copied().filter(|(account, _)| is_paged(account)));
        let can_page = people.iter().any(|(_, person)| self.can_wake(person));
        if self.channels.is_empty() {
            verdict.add(
                Level::Problem,
                "nothing is set up that wakes a phone",
                "set `oncall.ntfy`, `oncall.pushover` or `oncall.command`",
            );
        } else if people.is_empty() {
            verdict.add(Level::Problem, "it has nobody to page", "add people to the room, and set up a rotation");
        } else {
            self.examine_phones(verdict, &on_duty, can_page);
            self.examine_tests(verdict, &on_duty, order.first().copied());
        }
        for (cause, remedy) in skips::describe(&team.schedule, &team.schedule.skips(at)) {
            verdict.add(Level::Warning, &cause, remedy);
        }
        verdict
            .private
            .extend(team.most_paged.as_ref().and_then(|incident| unanswered(&verdict.room, incident, order.len())));
        let can_page_all = can_page && (order.is_empty() || people.iter().all(|(_, person)| self.can_wake(person)));
        let can_page_another =
            people.iter().any(|(_, person)| self.has_working_phone(person)) || can_page && people.len() > 1;
        let is_past = |result, time| match result {
            PageResult::NoPhone | PageResult::Nobody | PageResult::NoCommand => {
                can_page_all || can_page && !team.has_open_failure
            }
            // These concern one person, so the next alert passes on to somebody else.
            PageResult::NoContact | PageResult::Service(_, ServiceFailure::InvalidKey) => {
                can_page_another && !team.has_open_failure
            }
            _ => self.is_repaired(result, time),
        };
        verdict.failures.extend(problems.iter().map(|problem| Self::judge_failure(problem, is_past)));
    }

    /// Looks at the `people` who are on duty now or soon. `can_page` is whether one of today's can be woken.
    fn examine_phones(&self, verdict: &mut Verdict, people: &[(AccountId, &PagedPerson)], can_page: bool) {
        let mut affected = BTreeMap::<Obstacle, Vec<(AccountId, &PagedPerson)>>::new();
        for &(account, person) in people {
            // A broken command is a finding of its own.
            let lacks_phone = self.phones(person).next().is_none() && !self.channels.contains(&Channel::Command);
            for obstacle in self
                .phones(person)
                .filter_map(|phone| self.obstacle(phone))
                .chain(lacks_phone.then_some(Obstacle::NoPhone))
            {
                affected.entry(obstacle).or_default().push((account, person));
            }
        }
        for (obstacle, people) in &affected {
            let is_cause = !can_page && (*obstacle != Obstacle::NoPhone || affected.len() == 1);
            // A handoff has its own line for a person without a phone.
            for (account, _) in
                people.iter().filter(|(_, person)| *obstacle != Obstacle::NoPhone && !self.can_wake(person))
            {
                verdict.unreachable.insert(*account, verdict.private.len());
            }
            let (cause, remedy) = obstacle.describe(&list_names(people));
            verdict.add(if is_cause { Level::Problem } else { Level::Warning }, &cause, &remedy);
        }
        let mut unconfirmed = people.to_vec();
        unconfirmed.retain(|(_, person)| self.phones(person).any(|phone| !phone.is_confirmed));
        if !unconfirmed.is_empty() {
            let names = list_names(&unconfirmed);
            verdict.add(
                Level::Warning,
                &format!("a phone of {names} is unconfirmed after a new password, so its pages have no text"),
                "they can confirm or replace it under \"Set up your phone\", or with /phone",
            );
        }
        let phones = Vec::from_iter(people.iter().flat_map(|(_, person)| self.phones(person)));
        if can_page && !phones.is_empty() && !phones.iter().any(|phone| phone.tested.is_some()) {
            verdict.add(
                Level::Warning,
                "no phone has ever answered a page",
                "have everybody on call send a test page, and acknowledge it",
            );
        }
        for &method in ContactMethod::ALL.iter().filter(|method| self.channels.contains(&Channel::Phone(**method))) {
            let failures = || self.health.failures.iter().filter(|(service, ..)| *service == method);
            if let Some(&(.., failure)) = failures().next()
                && !affected.contains_key(&Obstacle::Outage(method, failure))
            {
                let (cause, remedy) = describe_failure(method, failure);
                let replicas = comma_separated(failures().map(|(_, id, _)| id));
                verdict.add(Level::Warning, &format!("{cause} (seen by replica {replicas})"), &remedy);
                verdict.private.last_mut().expect("it was added").is_failed_probe = true;
            }
        }
    }

    fn examine_tests(&self, verdict: &mut Verdict, people: &[(AccountId, &PagedPerson)], on_call: Option<AccountId>) {
        for &(account, person) in people {
            let unproven = Unproven::of(person, &self.channels, self.now);
            let Some(Unproven { tested, .. }) = unproven.filter(|one| one.is_overdue(on_call == Some(account))) else {
                continue;
            };
            let last =
                tested.map_or_else(|| "never tested".to_owned(), |time| format!("last tested {}", notice_time(time)));
            verdict.unreachable.entry(account).or_insert(verdict.private.len());
            verdict.add(
                Level::Warning,
                &format!("the phone of {} has had no tap for {TESTED_DAYS} days ({last})", person.name),
                "they can test it under \"Set up your phone\", or with /phone",
            );
        }
    }

    /// Only the command knows whom it can reach, so it counts for everybody.
    fn can_wake(&self, person: &PagedPerson) -> bool {
        self.channels.contains(&Channel::Command) && !self.health.outages.contains_key(&Channel::Command)
            || self.has_working_phone(person)
    }

    fn has_working_phone(&self, person: &PagedPerson) -> bool {
        self.phones(person).any(|phone| self.obstacle(phone).is_none())
    }

    fn phones(&self, person: &PagedPerson) -> impl Iterator<Item = PagedPhone> {
        person.phones.iter().copied().filter(|phone| self.channels.contains(&Channel::Phone(phone.method)))
    }

    fn obstacle(&self, phone: PagedPhone) -> Option<Obstacle> {
        match self.health.outages.get(&Channel::Phone(phone.method)) {
            Some(outage) if outage.is_lasting(self.at) => Some(Obstacle::Outage(phone.method, outage.failure)),
            _ if phone.is_left_behind => Some(Obstacle::OtherServer),
            _ if phone.method == ContactMethod::Pushover && self.health.is_invalid_key(phone.proven_at) => {
                Some(Obstacle::InvalidKey)
            }
            _ => None,
        }
    }

    fn judge_failure(problem: &PagingProblem, is_past: impl Fn(PageResult, Millis) -> bool) -> Finding {
        let (level, remedy) = match problem {
            PagingProblem::LastPageFailed(_, result, time) if is_past(*result, *time) => {
                (Level::Warning, "the cause stops no alert now, and the next page that succeeds clears this")
            }
            PagingProblem::LastPageFailed(..) => {
                (Level::Problem, "the replicas' logs have the details, and a successful test page clears this")
            }
            PagingProblem::RoundFailed(..) => {
                (Level::Problem, "acknowledge it, and repair what the results of its pages name")
            }
            PagingProblem::Overdue(_) => {
                (Level::Problem, "look for a command or a service that hangs in the leader's log")
            }
        };
        Finding::new(level, problem.to_string(), remedy)
    }

    /// Returns whether the cause of a page's failure at `time` is known to be gone.
    fn is_repaired(&self, result: PageResult, time: Millis) -> bool {
        match result {
            // No probe can tell.
            PageResult::Service(ContactMethod::Pushover, ServiceFailure::Quota)
            | PageResult::Service(_, ServiceFailure::Refused) => false,
            // Only repeats are held back.
            PageResult::Service(_, ServiceFailure::Reserved) => true,
            PageResult::Service(method, failure) => {
                let age = Duration::from_millis(self.now.0.saturating_sub(time.0));
                // A short outage can fall between two probes.
                let has_answered_since = failure == ServiceFailure::NoAnswer && age > PROBED_WITHIN;
                self.health
                    .working_since
                    .get(&method)
                    .is_some_and(|since| has_answered_since || self.at.duration_since(*since) < age)
            }
            _ => false,
        }
    }
}

fn unanswered(room: &Name, incident: &Incident, people: usize) -> Option<Finding> {
    let rounds = incident.steps.saturating_sub(1) / people.max(1) as u64;
    let what = match incident.timer {
        None => "has given up paging, unanswered".to_owned(),
        Some(_) if rounds >= UNANSWERED_ROUNDS_MAX => format!("has gone unanswered for {rounds} rounds"),
        Some(_) => return None,
    };
    let remedy = "acknowledge or resolve it, and have everybody on call send a test page";
    Some(Finding::new(Level::Problem, format!("incident {} in {room} {what}", incident.id), remedy))
}

/// Returns the findings that concern all rooms. Their causes are public.
pub(crate) fn cluster_findings(cx: &Context, now: Instant) -> Vec<Finding> {
    let mut findings = cx.paging_setups.problems(|id| cx.cluster.links.contains(id), now);
    if let Some(outage) = cx.paging_health.watchdog {
        let (cause, remedy) = match outage.failure {
            ServiceFailure::InvalidToken => {
                ("refuses its URL, or does not know it", "copy the URL of its check into `oncall.watchdog_url`")
            }
            ServiceFailure::Certificate => ("has a certificate that is not trusted", CERTIFICATE_REMEDY),
            _ => (
                "does not answer, or answers with an error",
                "check `oncall.watchdog_url`, and that the leader can reach it",
            ),
        };
        let level = if outage.is_lasting(now) { Level::Problem } else { Level::Warning };
        findings.push(Finding::new(level, format!("the watchdog {cause}"), remedy));
    }
    findings
}

impl Obstacle {
    /// Returns the cause and the remedy.
    fn describe(self, names: &str) -> (String, String) {
        let (cause, remedy) = match self {
            Self::Outage(method, failure) => return describe_failure(method, failure),
            Self::OtherServer => (
                format!("`oncall.ntfy.url` has changed since {names} set up ntfy, or `public_url` has"),
                "they must acknowledge a test page, after subscribing at the new server if phones use another address",
            ),
            Self::InvalidKey => (
                format!("the Pushover user key of {names} is invalid, or has no device"),
                "they must correct that, and acknowledge a test page",
            ),
            Self::NoPhone => (
                format!("no phone is set up for {names}"),
                "they can add one under \"Set up your phone\", or with /phone",
            ),
        };
        (cause, remedy.to_owned())
    }
}

/// Returns the cause and the remedy of a failed probe.
fn describe_failure(method: ContactMethod, failure: ServiceFailure) -> (String, String) {
    let remedy = match (method, failure) {
        (ContactMethod::Ntfy, ServiceFailure::Refused) => {
            let remedy = "check `oncall.ntfy`, and let its token read the topics `plainsong-*`";
            return ("taps cannot be read from ntfy, which refuses the request".to_owned(), remedy.to_owned());
        }
        (_, ServiceFailure::Certificate) => CERTIFICATE_REMEDY.to_owned(),
        (_, ServiceFailure::InvalidToken | ServiceFailure::NotSetUp) => {
            format!("put a valid token into `oncall.{method}.token_file`")
        }
        (_, ServiceFailure::Terms) => {
            format!(
                "sign in to {}'s web app with that account, and accept them; a new token does not help",
                method.title()
            )
        }
        (_, ServiceFailure::RateLimit) => {
            "exempt the replicas from it, and set `behind-proxy` if ntfy has a proxy".to_owned()
        }
        (_, ServiceFailure::Quota | ServiceFailure::Reserved) => {
            "raise the quota, or set up a second service".to_owned()
        }
        _ => format!("check that it runs at `oncall.{method}.url`, and that the replicas can reach it"),
    };
    (PageResult::Service(method, failure).reason(), remedy)
}

fn list_names(people: &[(AccountId, &PagedPerson)]) -> String {
    let names = comma_separated(people.iter().take(NAMES_MAX).map(|(_, person)| &person.name));
    if people.len() > NAMES_MAX { format!("{names} and {} more", people.len() - NAMES_MAX) } else { names }
}
