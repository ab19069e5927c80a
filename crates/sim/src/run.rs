//! Runs one seed from start to end: inject faults, heal, wait until the cluster settles, send a last round of requests, and compare
//! the final states.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, MessageId, Name, reads};
use plainsong_consensus::{ReplicaId, Term};
use plainsong_replica::machine::FLOOR;
use plainsong_replica::machine::MachineStorage;

use super::alone::{self, ALONE_FROM};
use super::checkers::{Invariant, Model, ensure, fail};
use super::clients::name;
use super::scenario::Scenario;
use super::terminals::{Terminal, is_terminal_account};
use super::trace::Trace;
use super::world::{MS, SECOND, Time, World, id};

/// The time after the last fault within which pending stops and membership changes must finish.
const CHANGED_MAX: Time = 60 * SECOND;
/// The time within which the cluster must settle after the faults have ended.
const SETTLE_MAX: Time = 20 * SECOND;
/// The time within which each replica of a settled cluster must serve a request, not counting fsyncs and round trips.
const SERVED_MAX: Time = 3 * SECOND;
const FSYNCS_OF_A_REQUEST_MAX: Time = 8;
const ROUND_TRIPS_OF_A_REQUEST_MAX: Time = 12;

/// The counters of a run, by name.
pub type Summary = BTreeMap<String, u64>;

/// Adds the counters of one run to a total.
pub fn add(all: &mut Summary, one: Summary) {
    for (name, count) in one {
        *all.entry(name).or_default() += count;
    }
}

/// Runs a seed. Panics if an invariant is violated.
pub fn run(seed: u64, trace: Trace) -> (Summary, Trace) {
    if seed >= ALONE_FROM { alone::run(seed, trace) } else { run_scenario(seed, None, trace) }
}

/// Runs a seed with the given scenario, or with the seed's own if it is `None`. Panics if an invariant is violated.
pub fn run_scenario(seed: u64, scenario: Option<Scenario>, trace: Trace) -> (Summary, Trace) {
    let mut world = World::new(seed, scenario, trace);
    world.run_until(world.scenario.fault_duration);
    if world.scenario.long_outage {
        world.run_long_outage();
    }
    world.heal();
    let deadline = world.now + CHANGED_MAX;
    while world.poll_pending_changes() {
        ensure!(Serves, world.now < deadline, "a stop, or a change of members, does not end");
        world.run_until(world.now + 20 * MS);
    }
    world.run_until(world.now + 300 * MS);
    if world.scenario.forgets {
        // An entry that was requested just before the end of the faults may be committed only during the first round.
        world.await_all_forgotten();
        world.run_for(5 * SECOND);
        world.await_all_forgotten();
    }
    world.clients_enabled = false;
    if world.scenario.on_call.is_some() {
        await_leader(&mut world);
        if !world.checkers.has_model() {
            return finish_without_model(world);
        }
        world.await_paging_timers();
        await_all_messages_received(&mut world);
        world.await_typed_requests();
        world.resolve_all_incidents();
        world.await_paging_recovered();
    }
    await_all_messages_received(&mut world);
    await_settled(&mut world);
    await_presence_agreement(&mut world);
    for terminal in 0..world.terminals.len() {
        world.reset_connection(terminal);
    }
    for client in 0..world.clients.len() {
        world.hang_up(client);
    }
    await_settled(&mut world);
    world.await_reminders();
    world.await_all_pushed();
    await_settled(&mut world);
    check_each_replica_serves(&mut world);
    await_settled(&mut world);
    check_redelivery(&mut world);
    await_presence_agreement(&mut world);
    await_settled(&mut world);
    world.check_final_states();
    world.await_orphan_files_deleted();
    world.checkers.deliveries.close(&world.checkers.model);
    world.checkers.history.close();
    summarize(world)
}

/// Ends a healed world in which a replica has paged alone.
pub fn finish_without_model(mut world: World) -> (Summary, Trace) {
    world.await_nothing_kept();
    await_settled(&mut world);
    world.check_equal_states();
    summarize(world)
}

fn summarize(mut world: World) -> (Summary, Trace) {
    let requests = &world.checkers.requests;
    let model = &world.checkers.model;
    let counts = [
        // Microseconds.
        ("simulated", world.now),
        ("events", world.event_count),
        // Requests of clients and terminals.
        ("asked", world.request_count),
        ("committed", world.checkers.ledger.committed().0),
        ("acknowledged", requests.acknowledged),
        ("reads", requests.reads),
        ("refused", requests.refused),
        ("unknown", requests.unknown),
        ("files", world.checkers.files),
        ("pushes", world.service.pushes),
        ("turns", world.turns.len() as u64),
        ("histories", world.checkers.history.checked_count),
        // Requests that exceeded the quota of a mailbox or of accounts.
        ("over_quota", model.refused_with("MAILBOX_FULL") + model.refused_with("FORBIDDEN")),
        // Messages that the retention deleted, and messages that terminals received.
        ("expired", model.expired),
        ("shown", world.checkers.deliveries.shown),
        // Worlds in which entries of a newer release were allowed.
        ("upgraded", u64::from(world.scenario.upgrades && world.hosts[0].stores.state.format() > FLOOR)),
        // The error of the newest entry's timestamp.
        ("wrong_ms", world.stamped_ahead_ms().unsigned_abs()),
    ];
    let mut summary: Summary = counts.map(|(name, count)| (name.to_owned(), count)).into();
    add(&mut summary, world.checkers.paging.counts.clone());
    summary.extend(model.counts.iter().map(|(case, count)| ((*case).to_owned(), *count)));
    summary.extend(world.checkers.deliveries.succeeded.iter().map(|(op, count)| (format!("ok_{op}"), *count)));
    world.note(|| format!("{summary:?}"));
    (summary, world.trace)
}

fn served_max(world: &World) -> Time {
    SERVED_MAX + FSYNCS_OF_A_REQUEST_MAX * world.scenario.fsync.end + world.round_trips(ROUND_TRIPS_OF_A_REQUEST_MAX)
}

/// The deadlines for paging begin once there is a leader. After a disk has hung, an election may take several times as long as that.
fn await_leader(world: &mut World) {
    let deadline = world.now + SETTLE_MAX;
    while world.leader().is_none() {
        ensure!(Serves, world.now < deadline, "no leader {} ms after the last fault", SETTLE_MAX / MS);
        world.run_until(world.now + 20 * MS);
    }
}

fn await_settled(world: &mut World) {
    let deadline = world.now + SETTLE_MAX;
    while let Some(reason) = world.unsettled_reason() {
        world.rejoin_unknown_replicas();
        ensure!(Serves, world.now < deadline, "not settled {} ms after the last fault: {reason}", SETTLE_MAX / MS);
        world.run_until(world.now + 20 * MS);
    }
}

/// Runs until each terminal has received all messages to its account.
fn await_all_messages_received(world: &mut World) {
    world.resume_reading();
    let deadline = world.now + SETTLE_MAX;
    while let Some((terminal, id)) = world.find_missed_message() {
        ensure!(Rooms, world.now < deadline, "{id} is never shown to terminal {terminal}");
        world.run_until(world.now + 20 * MS);
    }
}

/// Runs until all replicas agree on the accounts that are online.
fn await_presence_agreement(world: &mut World) {
    let deadline = world.now + SERVED_MAX;
    while let Some(wrong) = world.find_wrong_presence() {
        ensure!(Presence, world.now < deadline, "{wrong}");
        world.run_until(world.now + 20 * MS);
    }
}

/// Checks that a client can create an account and log in at each replica.
fn check_each_replica_serves(world: &mut World) {
    // The limit on accounts would refuse the request. This only checks that each replica serves.
    for replica in world.hosts.iter_mut().filter_map(|host| host.replica.as_mut()) {
        replica.replica.allow_accounts();
    }
    for host in 0..world.scenario.hosts {
        let deadline = world.now + served_max(world);
        while world.clients[0].at.is_none() {
            ensure!(Serves, world.now < deadline, "{} does not answer", id(host));
            world.run_until(world.now + MS);
            world.connect_to(0, host);
        }
        world.look_up(0, name(&format!("z{host}")));
        while world.clients[0].principal.is_none() {
            ensure!(Serves, world.now < deadline, "{} serves nobody: {:?}", id(host), world.clients[0]);
            world.run_until(world.now + MS);
            // The replica may ask for a retry until the next heartbeat tells it that a full disk has space again, or that a paused
            // leader still leads.
            if world.clients[0].at.is_none() {
                world.connect_to(0, host);
            }
            if world.clients[0].pending.is_empty() && world.clients[0].principal.is_none() {
                world.look_up(0, name(&format!("z{host}")));
            }
        }
        world.hang_up(0);
    }
}

/// Logs in to each account of the terminals on a new connection, which must receive exactly the undelivered messages, in order.
fn check_redelivery(world: &mut World) {
    let at = world.checkers.ledger.committed();
    for (name, account) in world.terminal_accounts() {
        if world.checkers.model.rooms.is_suspended(account) {
            continue;
        }
        let waiting: Vec<u64> = world.checkers.model.undelivered(account, at).map(|mail| mail.id).collect();
        let host = world.rng.usize(0..world.scenario.hosts);
        world.read_undelivered(host, &name);
        let deadline = world.now + served_max(world);
        while world.terminals[0].is_connected() {
            ensure!(Serves, world.now < deadline, "{name} is not served: {:?}", world.terminals[0]);
            world.run_until(world.now + MS);
        }
        let mut shown = world.checkers.deliveries.take_delivered();
        // Where clocks were wrong, a reminder can still come due.
        shown.retain(|id| Model::index_of(*id) <= at || !world.checkers.model.later.sent.contains_key(id));
        ensure!(Delivery, shown == waiting, "{waiting:?} wait for {name}, who is shown {shown:?}");
    }
}

impl World {
    /// Returns why the cluster has not settled, such as a missing leader, different logs or open requests.
    fn unsettled_reason(&self) -> Option<String> {
        let mut leader: Option<(Term, ReplicaId)> = None;
        for (host, machine) in self.hosts.iter().enumerate() {
            let who = id(host);
            let Some(replica) = &machine.replica else { return Some(format!("{who} is down")) };
            let status = replica.node().status();
            let Some(known) = status.leader else { return Some(format!("{who} knows no leader")) };
            if *leader.get_or_insert((status.term, known)) != (status.term, known) {
                return Some(format!("{who} follows another leader"));
            }
            if !replica.node().voters().contains(&machine.disk.me) {
                return Some(format!("{} is no voter", machine.disk.me));
            }
            let last = replica.node().last();
            let commit = replica.node().commit();
            let applied = machine.stores.state.applied();
            if (last, commit, applied) != (self.checkers.ledger.committed(), last, last) {
                return Some(format!("{who}: last {last}, commit {commit}, applied {applied}"));
            }
            if self.scenario.moves && replica.replica.directory().needs_address_update {
                return Some(format!("the log does not say where {who} is"));
            }
            if let Some(waiting) = replica.replica.describe_unfinished() {
                return Some(format!("{who}: {waiting}"));
            }
            if replica.replica.health(self.instant()).status.details.iter().any(|it| &*it.value == "slow") {
                return Some(format!("{who} still knows of a slow disk"));
            }
            if let Some(lacks) = self.find_missing_file() {
                return Some(lacks);
            }
            if let Some(length) = self.describe_excess_log(host) {
                return Some(format!("{who}: {length}"));
            }
        }
        None
    }

    /// Returns a description of a replica whose list of online accounts is wrong, if there is one.
    fn find_wrong_presence(&self) -> Option<String> {
        let replicas = self.hosts.iter().filter_map(|host| host.replica.as_ref());
        let mut views = replicas.map(|process| (process.me, process.replica.online(None, usize::MAX)));
        let (first, online) = views.next()?;
        if let Some((other, differs)) = views.find(|(_, names)| *names != online) {
            return Some(format!("{online:?} are online by {first}, and {differs:?} by {other}"));
        }
        // A terminal's account may be uncertain, and its connection dead. So while terminals are connected, agreement is enough.
        let has_terminals = self.terminals.iter().any(Terminal::is_connected);
        let online: BTreeSet<&Name> =
            online.iter().filter(|name| !(has_terminals && is_terminal_account(name))).collect();
        let logged_in: BTreeSet<&Name> = self
            .clients
            .iter()
            .filter_map(|client| client.principal.as_ref().map(|principal| &principal.name))
            .collect();
        (online != logged_in).then(|| format!("{online:?} are online by all, and {logged_in:?} are connected"))
    }

    fn check_equal_states(&self) {
        let at = self.checkers.ledger.committed();
        let first = &self.hosts[0].stores.state;
        for (host, machine) in self.hosts.iter().enumerate() {
            ensure!(SameState, machine.stores.state == *first, "{} and {} differ after {at}", id(host), id(0));
        }
    }

    /// Checks that all replicas have the same state, and that it matches the model.
    fn check_final_states(&self) {
        self.check_equal_states();
        let at = self.checkers.ledger.committed();
        let first = &self.hosts[0].stores.state;
        for (name, account) in self.checkers.model.living() {
            let account = AccountId(account);
            let mut actual = Vec::new();
            let mut next = Some(MessageId(0));
            // Even without these limits, a page ends after a certain number of edits, reactions and mentions.
            while let Some(after) = next {
                let query = reads::ReadFeed { account, after, limit: usize::MAX, bytes_max: usize::MAX };
                let Ok((messages, rest)) = first.chat().read(query) else {
                    fail(Invariant::Mailbox, format!("{name} cannot be read"));
                };
                actual.extend(messages.iter().filter(|m| m.received).map(|m| m.id.0));
                next = rest.map(|rest| MessageId(rest.from.0 - 1));
                ensure!(Mailbox, next.is_none_or(|next| next > after), "the feed of {name} stays at {after}");
            }
            let all: Vec<u64> = self.checkers.model.received(account.0, at).map(|m| m.id).collect();
            ensure!(Mailbox, actual == all, "{name} holds {actual:?}, and was sent {all:?}");
        }
    }
}

/// Describes each kind of check of which many runs together have excused more than a twentieth.
pub fn excessive_excuses(sum: &Summary) -> Vec<String> {
    /// A few runs can have this many by chance.
    const TOLERATED: u64 = 20;
    let describe = |(name, excused): (&String, &u64)| {
        let kind = name.strip_prefix("oncall_excused_")?;
        let checked = sum.get(&format!("oncall_checked_{kind}")).copied().unwrap_or(0);
        (*excused > TOLERATED + (checked + excused) / 20)
            .then(|| format!("{excused} checks of {kind} were excused, and {checked} made"))
    };
    sum.iter().filter_map(describe).collect()
}
