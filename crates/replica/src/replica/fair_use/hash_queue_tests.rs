//! Tests of the hash queue's fairness, with two threads in simulated time.
//!
//! Holds: One client cannot stop the others.

use core::net::{IpAddr, Ipv4Addr};
use std::cell::Cell;
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::AccountId;

use super::hash_queue::{HashHistory, HashPurpose, HashQueue, HashRequest, JOBS_MAX, TICK, TURN_WAIT_MAX};
use super::login_throttle::{FREE_FAILURES, PAUSE};
use super::user::ClientAddress;
use crate::session::jobs::JobResult;

const HASH: Duration = Duration::from_millis(25);
const THREADS: usize = 2;
const BOB: AccountId = AccountId(7);

struct Job {
    client: usize,
    is_right: bool,
    is_gone: Rc<Cell<bool>>,
}

/// One connection after the other of one program.
struct Client {
    origin: ClientAddress,
    connection: u64,
    hashed: HashHistory,
    asked: Instant,
    is_gone: Rc<Cell<bool>>,
}

struct World {
    now: Instant,
    queue: HashQueue<Job>,
    threads: Vec<(Instant, HashRequest, Job)>,
    clients: Vec<Client>,
    connections: u64,
    hashes: u32,
    ticked: Instant,
    answers: Vec<(usize, JobResult)>,
}

fn origin(n: usize) -> ClientAddress {
    IpAddr::V4(Ipv4Addr::from_bits(u32::try_from(n).expect("small"))).into()
}

impl World {
    fn new() -> Self {
        let now = Instant::now();
        let queue = HashQueue::new(|job: &Job| !job.is_gone.get());
        let threads = Vec::new();
        let clients = Vec::new();
        let answers = Vec::new();
        Self { now, queue, threads, clients, connections: 0, hashes: 0, ticked: now, answers }
    }

    fn connect(&mut self, from: usize) -> usize {
        let asked = self.now;
        let is_gone = Rc::default();
        self.clients.push(Client {
            origin: origin(from),
            connection: 0,
            hashed: HashHistory::default(),
            asked,
            is_gone,
        });
        self.reconnect(self.clients.len() - 1);
        self.clients.len() - 1
    }

    fn reconnect(&mut self, client: usize) {
        self.connections += 1;
        let client = &mut self.clients[client];
        client.connection = self.connections;
        client.hashed = HashHistory::default();
    }

    fn ask(&mut self, client: usize, purpose: HashPurpose, is_right: bool) {
        let Client { origin, connection, hashed: before, ref is_gone, .. } = self.clients[client];
        let request = HashRequest { origin, purpose, connection, before };
        let job = Job { client, is_right, is_gone: Rc::clone(is_gone) };
        self.clients[client].asked = self.now;
        if let Some(job) = self.queue.push(request, job, self.now) {
            self.answer(job.client, JobResult::Busy);
        }
    }

    fn answer(&mut self, n: usize, answer: JobResult) {
        self.clients[n].hashed.add(&answer);
        self.answers.push((n, answer));
    }

    /// Hands out jobs, goes on to the next event, and returns the answers that came of it.
    fn step(&mut self) -> Vec<(usize, JobResult)> {
        while self.threads.len() < THREADS
            && let Some((request, job)) = self.queue.next(self.now)
        {
            self.threads.push((self.now + HASH, request, job));
        }
        let tick = self.ticked + TICK;
        self.now = self.threads.iter().map(|(end, ..)| *end).min().map_or(tick, |end| end.min(tick));
        if self.now == tick {
            self.ticked = tick;
            for (refusal, job) in self.queue.tick(self.now) {
                self.answer(job.client, refusal);
            }
        }
        while let Some(at) = self.threads.iter().position(|(end, ..)| *end <= self.now) {
            let (_, request, job) = self.threads.remove(at);
            self.hashes += 1;
            let is_check = matches!(request.purpose, HashPurpose::Login(_));
            self.queue.end(request, is_check.then_some(job.is_right), self.now);
            self.answer(job.client, if job.is_right { JobResult::Right } else { JobResult::Wrong });
        }
        std::mem::take(&mut self.answers)
    }

    /// Goes on until this client is answered. All others ask again at once.
    fn until_answered(&mut self, client: usize, again: &mut impl FnMut(&mut Self, usize)) -> (JobResult, Duration) {
        loop {
            let mut answered = None;
            for (n, answer) in self.step() {
                if n == client {
                    answered = Some((answer, self.now - self.clients[n].asked));
                } else {
                    again(self, n);
                }
            }
            if let Some(answered) = answered {
                return answered;
            }
        }
    }

    fn run(&mut self, time: Duration, again: &mut impl FnMut(&mut Self, usize)) {
        let end = self.now + time;
        while self.now < end {
            for (n, _) in self.step() {
                again(self, n);
            }
        }
    }
}

/// Thousands of logins arrive together, and none may get `BUSY`.
#[test]
#[ignore = "slow"]
fn all_logins_of_a_company_succeed_when_it_reconnects_after_an_outage() {
    const PEOPLE: usize = 3_000;
    for (is_office, is_one_account) in [(true, false), (false, false), (true, true)] {
        let mut world = World::new();
        for n in 0..PEOPLE {
            let client = world.connect(if is_office { 1 } else { n });
            world.ask(client, HashPurpose::Login(if is_one_account { BOB } else { AccountId(n as u64) }), true);
        }
        let mut done = 0;
        while done < PEOPLE {
            for (_, answer) in world.step() {
                assert_eq!(answer, JobResult::Right, "after {done}");
                done += 1;
            }
        }
    }
}

/// How often `bob` must ask, and how long it takes, while as many workers guess at his password from his address.
fn owner_beside(workers: usize, again: &mut impl FnMut(&mut World, usize)) -> (u32, Duration) {
    let mut world = World::new();
    for _ in 0..workers {
        let client = world.connect(1);
        world.ask(client, HashPurpose::Login(BOB), false);
    }
    const TIME: u32 = 60;
    world.run(TIME * PAUSE, again);
    assert!((TIME / 2..=TIME + FREE_FAILURES).contains(&world.hashes), "{} guesses in {TIME} s", world.hashes);
    let owner = world.connect(1);
    let began = world.now;
    for tries in 1.. {
        world.ask(owner, HashPurpose::Login(BOB), true);
        let (answer, took) = world.until_answered(owner, again);
        assert!(took <= TURN_WAIT_MAX + TICK, "{answer:?} after {took:?}");
        if answer == JobResult::Right {
            return (tries, world.now - began);
        }
        assert_eq!(answer, JobResult::SlowDown);
    }
    unreachable!("he tries for ever")
}

#[test]
fn an_owner_can_log_in_while_a_guesser_shares_the_address() {
    let mut stay = |world: &mut World, client| world.ask(client, HashPurpose::Login(BOB), false);
    let mut reconnect = |world: &mut World, client| {
        world.reconnect(client);
        world.ask(client, HashPurpose::Login(BOB), false);
    };
    for workers in [1, 2, 10, 50, 200] {
        let (tries, took) = owner_beside(workers, &mut stay);
        assert!(tries == 1 && took <= TURN_WAIT_MAX, "{workers} that stay: {tries} tries, {took:?}");
        let (tries, took) = owner_beside(workers, &mut reconnect);
        let enough = if workers <= 2 { 1 } else { 2 };
        assert!(
            tries <= enough && took <= TURN_WAIT_MAX + 2 * PAUSE + TICK,
            "{workers} that reconnect: {tries} tries, {took:?}"
        );
    }
}

#[test]
fn a_job_of_a_closed_connection_costs_no_turn_and_no_hash() {
    let mut world = World::new();
    for _ in 0..FREE_FAILURES {
        let client = world.connect(1);
        world.ask(client, HashPurpose::Login(BOB), false);
    }
    world.run(PAUSE / 2, &mut |_, _| ());
    for _ in 0..100 {
        let client = world.connect(1);
        world.ask(client, HashPurpose::Login(BOB), false);
        world.clients[client].is_gone.set(true);
    }
    let owner = world.connect(1);
    world.ask(owner, HashPurpose::Login(BOB), true);
    let (answer, took) = world.until_answered(owner, &mut |_, _| ());
    assert!(answer == JobResult::Right && took <= PAUSE, "{answer:?} after {took:?}");
    assert_eq!(world.hashes, FREE_FAILURES + 1);
    world.run(2 * TURN_WAIT_MAX, &mut |_, _| ());
    assert!(world.queue.is_empty() && world.hashes == FREE_FAILURES + 1);
}

/// An attack: its name, the tries that a first login from the attacker's address needs, and the next action of each attacking connection.
type Attack<'a> = (&'a str, u32, &'a mut dyn FnMut(&mut World, usize));

/// A flood of 200 connections, `here` of them from address 1, the others from an address each.
fn flood(here: usize, again: &mut impl FnMut(&mut World, usize)) -> World {
    let mut world = World::new();
    for n in 0..200 {
        let client = world.connect(if n < here { 1 } else { n });
        again(&mut world, client);
    }
    world.run(Duration::from_secs(30), again);
    world
}

/// The slowest login from this address, of accounts that never logged in from there, and the slowest when they do it again. And how
/// many tries the first ones need.
fn logins(world: &mut World, from: usize, again: &mut impl FnMut(&mut World, usize)) -> (Duration, Duration, u32) {
    let mut first = Duration::ZERO;
    let mut second = Duration::ZERO;
    let mut most_tries = 0;
    for account in 0..5 {
        for slowest in [&mut first, &mut second] {
            let client = world.connect(from);
            let began = world.now;
            for tries in 1.. {
                world.ask(client, HashPurpose::Login(AccountId(account)), true);
                most_tries = tries.max(most_tries);
                if world.until_answered(client, again).0 == JobResult::Right {
                    break;
                }
            }
            *slowest = (world.now - began).max(*slowest);
        }
    }
    (first, second, most_tries)
}

#[test]
#[ignore = "slow"]
fn a_flood_stops_no_login() {
    /// What a login waits for when it is next: a hash under way, and its own.
    const AT_ONCE: Duration = Duration::from_millis(4 * 25);
    let mut names = 1000;
    let mut guess = |world: &mut World, client: usize| {
        names += 1;
        // Names are picked from `list`, and tried once.
        world.ask(client, HashPurpose::Login(AccountId(names)), false);
    };
    let mut create = |world: &mut World, client: usize| world.ask(client, HashPurpose::Create, true);
    let mut others = 1_000_000;
    let mut connect_and_guess = |world: &mut World, client: usize| {
        others += 1;
        world.reconnect(client);
        world.ask(client, HashPurpose::Login(AccountId(others)), false);
    };
    let attacks: [Attack<'_>; 3] =
        [("guess", 1, &mut guess), ("create", 1, &mut create), ("connect and guess", 2, &mut connect_and_guess)];
    for (attack, tries_max, mut again) in attacks {
        for here in [1, 100, 180, 200] {
            let mut world = flood(here, &mut again);
            let (first, second, tries) = logins(&mut world, 1, &mut again);
            println!("{attack}, {here} from here: {first:?} with {tries} tries, then {second:?}");
            assert!(second <= AT_ONCE, "{attack}, {here} from here: {second:?} after a first login");
            assert!(tries <= tries_max, "{attack}, {here} from here: {tries} tries");
            assert!(tries > 1 || first <= Duration::from_secs(3), "{attack}, {here} from here: {first:?}");
            let (elsewhere, ..) = logins(&mut world, 999, &mut again);
            assert!(elsewhere <= AT_ONCE, "{attack}, {here} from here: {elsewhere:?} from elsewhere");
        }
    }
}

#[test]
fn a_full_queue_evicts_a_job_of_the_flood() {
    let mut world = World::new();
    let mut flooders = 0;
    while world.queue.len() < JOBS_MAX {
        let client = world.connect(1);
        world.ask(client, HashPurpose::Create, true);
        flooders += 1;
    }
    for from in 0..100 {
        let client = world.connect(from);
        world.ask(client, HashPurpose::Login(AccountId(from as u64)), true);
        let (given_up, answer) = world.answers.pop().expect("it was full");
        assert!(given_up < flooders && answer == JobResult::Busy, "{given_up} of {flooders}: {answer:?}");
        assert_eq!(world.queue.len(), JOBS_MAX);
    }
}

#[test]
#[ignore = "slow"]
fn accounts_can_be_created_during_a_flood_of_logins_from_elsewhere() {
    let mut names = 1000;
    let mut guess = |world: &mut World, client: usize| {
        names += 1;
        world.ask(client, HashPurpose::Login(AccountId(names)), false);
    };
    let mut world = flood(0, &mut guess);
    for _ in 0..20 {
        let client = world.connect(999);
        world.ask(client, HashPurpose::Create, true);
        let (answer, took) = world.until_answered(client, &mut guess);
        assert!(answer == JobResult::Right && took <= Duration::from_secs(3), "{answer:?} after {took:?}");
    }
}

#[test]
fn an_office_that_has_just_signed_up_logs_in_in_order_and_in_turn_with_another() {
    let mut world = World::new();
    let first_logins = [(1, HashPurpose::Login(BOB)), (2, HashPurpose::Login(BOB))];
    for (from, purpose) in [(1, HashPurpose::Create); 20].into_iter().chain(first_logins) {
        let client = world.connect(from);
        world.ask(client, purpose, true);
        world.until_answered(client, &mut |_, _| ());
    }
    let clients: Vec<_> = (0..20).map(|n| world.connect(1 + n % 2)).collect();
    for &client in &clients {
        world.ask(client, HashPurpose::Login(AccountId(client as u64)), true);
    }
    let mut answered = Vec::new();
    world.run(20 * HASH, &mut |_, client| answered.push(client));
    assert_eq!(answered, clients);
}
