//! The model: three replicas, the links between them, and everything that may happen next, within a budget.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use plainsong_consensus::{Body, Frame, Index, Input, NodeRole, ReplicaId, Term};
use stateright::{Model, Property};

use crate::replica::{Fingerprinted, REPLICAS, Replica, Turn, member};

/// Limits on the external events in a run. All other events are explored in every order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Budget {
    /// The number of campaigns that may start.
    pub campaigns: u8,
    /// The number of payloads that may be proposed.
    pub proposals: u8,
    /// Crashes, each with a restart; what is not durable is lost.
    pub crashes: u8,
    /// Whether every fsync is over before anything else happens; else each is a step of its own.
    pub fast_disks: bool,
}

/// One direction of a link: ordered, and nothing is lost while it stands.
type Queue = Vec<Fingerprinted<Frame>>;

/// One state of the model.
#[derive(Clone, Debug, PartialEq, Hash)]
pub struct World {
    pub replicas: Vec<Replica>,
    /// The frames in flight, by sender and receiver.
    links: Vec<Vec<Queue>>,
    left: Budget,
    pub history: History,
}

/// The facts observed so far, which no replica may contradict.
#[derive(Clone, Debug, Default, PartialEq, Hash)]
pub struct History {
    leaders: BTreeMap<Term, ReplicaId>,
    /// The term of each entry that some replica considered committed, starting at index 1.
    pub committed: Vec<Term>,
    /// The entries that some replica has applied, starting at index 2.
    applied: Vec<(Term, Option<Bytes>)>,
    /// How much was committed when a replica crashed.
    committed_at_crash: Option<usize>,
    /// A leader of a second term committed something of its own.
    pub committed_by_a_second: bool,
    /// A follower dropped what another leader had sent.
    pub truncated: bool,
    /// The first invariant that was violated.
    pub violation: Option<Violation>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Violation {
    TwoLeaders,
    Committed,
    Refused,
    Assertion,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// The frame that has waited longest arrives.
    Deliver {
        from: usize,
        to: usize,
    },
    /// The store makes its oldest batch durable.
    Store(usize),
    Campaign(usize),
    Propose(usize),
    Crash(usize),
}

impl World {
    /// Three replicas of a founded cluster, linked, before the first election.
    pub fn new(budget: Budget) -> Self {
        let mut world = Self {
            replicas: (0..REPLICAS).map(Replica::new).collect(),
            links: vec![vec![Queue::new(); REPLICAS]; REPLICAS],
            left: budget,
            history: History { committed: vec![Term(0)], ..History::default() },
        };
        for (a, b) in pairs() {
            world.connect(a, b);
        }
        world
    }

    fn leads(&self, at: usize) -> bool {
        self.replicas[at].node.status().role == NodeRole::Leader
    }

    fn turn(&mut self, at: usize, inputs: Vec<Input>) {
        if self.history.violation.is_some() {
            return;
        }
        let replica = &mut self.replicas[at];
        let fast_disks = self.left.fast_disks;
        // A failed assertion in the core is recorded as a violation, so that the checker reports the path to it.
        match catch_unwind(AssertUnwindSafe(|| replica.turn(inputs, fast_disks))) {
            Ok(turn) => self.record_turn(at, turn),
            Err(_) => self.history.violation = Some(Violation::Assertion),
        }
    }

    fn record_turn(&mut self, at: usize, turn: Turn) {
        for (to, frame) in turn.sent {
            self.links[at][usize::from(to.0) - 1].push(Fingerprinted::new(frame));
        }
        let node = &self.replicas[at].node;
        self.history.observe(node.status().role == NodeRole::Leader, at, node);
        self.history.truncated |= turn.truncated;
        for entry in turn.applied {
            let payload = if let Body::Command(payload) = entry.body { Some(payload) } else { None };
            self.history.record_applied(entry.index, (entry.term, payload));
        }
        if turn.refused {
            self.history.record_violation(Violation::Refused);
        }
    }

    fn connect(&mut self, a: usize, b: usize) {
        let [shown_by_a, shown_by_b] = [a, b].map(|at| self.replicas[at].node.introduction());
        self.turn(a, vec![Input::LinkUp(shown_by_b)]);
        self.turn(b, vec![Input::LinkUp(shown_by_a)]);
    }

    /// Breaks a link, drops its frames, and reconnects at once. A longer outage is equivalent to a delay in delivery, which is
    /// explored anyway.
    fn cut(&mut self, a: usize, b: usize) {
        for (from, to) in [(a, b), (b, a)] {
            self.links[from][to].clear();
            self.turn(from, vec![Input::LinkDown(member(to).id)]);
        }
        // What either says to a link that is down goes nowhere.
        for (from, to) in [(a, b), (b, a)] {
            self.links[from][to].clear();
        }
        self.connect(a, b);
    }

    /// Crashes and restarts a replica. A longer downtime is equivalent to a delay in delivery.
    fn crash(&mut self, at: usize) {
        self.replicas[at].crash();
        for peer in (0..REPLICAS).filter(|peer| *peer != at) {
            self.cut(at, peer);
        }
    }

    /// Applies an action. Returns `false` if it has no effect.
    fn apply_action(&mut self, action: Action) -> bool {
        match action {
            Action::Deliver { from, to } => {
                let frame = self.links[from][to].remove(0);
                self.turn(to, vec![Input::Frame(member(from), (*frame).clone())]);
            }
            Action::Store(at) => {
                let ticket = self.replicas[at].store();
                self.turn(at, vec![Input::Stored(ticket)]);
            }
            Action::Campaign(at) => {
                self.left.campaigns -= 1;
                return self.campaign(at);
            }
            Action::Propose(at) => {
                self.left.proposals -= 1;
                let payload = Bytes::from(vec![b'a' + self.left.proposals]);
                self.turn(at, vec![Input::Propose(vec![payload])]);
            }
            Action::Crash(at) => {
                self.left.crashes -= 1;
                self.history.committed_at_crash = Some(self.history.committed.len());
                self.crash(at);
            }
        }
        true
    }

    /// Starts a campaign. Pre-votes change no state at their receiver, so they are delivered at once. Returns `false` if no peer
    /// grants one.
    fn campaign(&mut self, at: usize) -> bool {
        let asked = self.replicas[at].turn(vec![Input::Campaign], self.left.fast_disks).sent;
        for peer in (0..REPLICAS).filter(|peer| *peer != at) {
            self.replicas[peer].turn(vec![Input::LeaderLost], self.left.fast_disks);
        }
        for (to, request) in asked {
            let to = usize::from(to.0) - 1;
            let answered = self.replicas[to].turn(vec![Input::Frame(member(at), request)], self.left.fast_disks).sent;
            for (_, answer) in answered {
                if matches!(answer, Frame::PreVoteReply { granted: true, .. }) {
                    self.turn(at, vec![Input::Frame(member(to), answer)]);
                    return true;
                }
            }
        }
        false
    }

    /// Returns whether every entry that was ever committed is on a majority of the disks.
    fn committed_is_durable(&self) -> bool {
        self.history.committed.iter().enumerate().all(|(at, term)| {
            let index = Index(at as u64 + 1);
            self.replicas.iter().filter(|replica| replica.store.disk.term_at(index) == Some(*term)).count()
                > REPLICAS / 2
        })
    }
}

fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..REPLICAS).flat_map(|a| (a + 1..REPLICAS).map(move |b| (a, b)))
}

impl History {
    fn record_violation(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }

    fn observe(&mut self, leads: bool, at: usize, node: &plainsong_consensus::mode::Core) {
        let term = node.status().term;
        if leads && *self.leaders.entry(term).or_insert(member(at).id) != member(at).id {
            self.record_violation(Violation::TwoLeaders);
        }
        for index in 1..=node.commit().0 {
            let of = node.log().term_at(Index(index)).expect("nobody commits beyond its log");
            match self.committed.get(usize::try_from(index - 1).expect("a short log")) {
                Some(known) if *known == of => {}
                Some(_) => self.record_violation(Violation::Committed),
                None => {
                    self.committed.push(of);
                    self.committed_by_a_second |= of > Term(1);
                }
            }
        }
    }

    fn record_applied(&mut self, index: Index, what: (Term, Option<Bytes>)) {
        let at = usize::try_from(index.0 - 2).expect("the founding is applied at the start");
        match self.applied.get(at) {
            Some(known) if *known == what => {}
            None if at == self.applied.len() => self.applied.push(what),
            Some(_) | None => self.record_violation(Violation::Committed),
        }
    }
}

impl Model for Budget {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(*self)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if world.history.violation.is_some() {
            return;
        }
        let left = world.left;
        for (from, to) in pairs().flat_map(|(a, b)| [(a, b), (b, a)]) {
            if !world.links[from][to].is_empty() {
                actions.push(Action::Deliver { from, to });
            }
        }
        // The replicas differ only in their ids, so by symmetry the first candidate can be replica 0.
        let candidates = if left.campaigns == self.campaigns { 0..1 } else { 0..REPLICAS };
        let stand = candidates.filter(|at| left.campaigns > 0 && !world.leads(*at));
        actions.extend(stand.map(Action::Campaign));
        for at in 0..REPLICAS {
            if world.replicas[at].is_storing() {
                actions.push(Action::Store(at));
            }
            if left.proposals > 0 && world.leads(at) {
                actions.push(Action::Propose(at));
            }
            if left.crashes > 0 {
                actions.push(Action::Crash(at));
            }
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.apply_action(action).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        fn is_free_of(world: &World, violation: Violation) -> bool {
            world.history.violation != Some(violation)
        }
        let mut properties = vec![
            Property::always("one leader a term", |_, world: &World| is_free_of(world, Violation::TwoLeaders)),
            Property::always("what is committed never changes", |_, world: &World| {
                is_free_of(world, Violation::Committed)
            }),
            Property::always("what is committed is durable at a majority", |_, world: &World| {
                world.committed_is_durable()
            }),
            Property::always("no healthy disk is refused", |_, world: &World| is_free_of(world, Violation::Refused)),
            Property::always("no assertion of the core fails", |_, world: &World| {
                is_free_of(world, Violation::Assertion)
            }),
        ];
        if self.campaigns > 1 {
            properties.extend([
                Property::sometimes("a second leader commits", |_, world: &World| world.history.committed_by_a_second),
                Property::sometimes("a second leader truncates", |_, world: &World| world.history.truncated),
            ]);
        }
        if self.crashes > 0 {
            let commits = |_: &Self, world: &World| {
                world.history.committed_at_crash.is_some_and(|committed| committed < world.history.committed.len())
            };
            properties.push(Property::sometimes("something is committed after a crash", commits));
        }
        properties
    }
}
