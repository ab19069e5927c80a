//! One replica of the model: the real core, its disk, and the execution of its outputs.

use std::cell::RefCell;
use std::fmt::{self, Debug, Write as _};
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

use plainsong_consensus::mode::Core;
use plainsong_consensus::{
    Batch, Body, Boot, ClusterId, Entry, Format, Founding, FoundingState, Frame, Incarnation, Index, Input, Member,
    Mode, Output, ReplicaId, Run, Settings, Term, Ticket,
};
use xxhash_rust::xxh3::xxh3_64;

use crate::disk::Disk;

pub const REPLICAS: usize = 3;
const CLUSTER: ClusterId = ClusterId(1);

/// A value with a fingerprint of its contents, which is computed once and used for comparing and hashing.
///
/// The core has no `Hash` and needs none: every type in it derives `Debug`, which leaves out no field. Two nodes of one
/// text are the same node, and 64 bits are enough for some millions of them.
#[derive(Clone)]
pub struct Fingerprinted<T> {
    value: Arc<T>,
    fingerprint: u64,
}

impl<T: Debug> Fingerprinted<T> {
    pub fn new(value: T) -> Self {
        thread_local!(static TEXT: RefCell<String> = const { RefCell::new(String::new()) });
        let fingerprint = TEXT.with_borrow_mut(|text| {
            text.clear();
            write!(text, "{value:?}").expect("a String takes everything");
            xxh3_64(text.as_bytes())
        });
        Self { value: Arc::new(value), fingerprint }
    }
}

impl<T> Deref for Fingerprinted<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T: Debug> Debug for Fingerprinted<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl<T> PartialEq for Fingerprinted<T> {
    fn eq(&self, other: &Self) -> bool {
        self.fingerprint == other.fingerprint
    }
}

impl<T> Hash for Fingerprinted<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint.hash(hasher);
    }
}

/// A replica's disk, and the writes that are not durable yet.
#[derive(Clone, Debug)]
pub struct Store {
    pub disk: Disk,
    /// Batches that are not durable, in order.
    pending: Vec<Batch>,
}

/// A replica between two turns.
#[derive(Clone, Debug, PartialEq, Hash)]
pub struct Replica {
    pub node: Fingerprinted<Core>,
    pub store: Fingerprinted<Store>,
}

/// The effects of a turn outside the replica.
#[derive(Debug, Default)]
pub struct Turn {
    pub sent: Vec<(ReplicaId, Frame)>,
    pub applied: Vec<Entry>,
    pub truncated: bool,
    /// Whether a peer was refused as an old copy of its disk, which must never happen in this model.
    pub refused: bool,
}

pub fn member(at: usize) -> Member {
    Member { id: ReplicaId(u16::try_from(at + 1).expect("few replicas")), incarnation: Incarnation(1) }
}

impl Replica {
    /// A replica of a founded cluster, in its first run.
    pub fn new(at: usize) -> Self {
        let members = (0..REPLICAS).map(member).collect();
        let body = Body::Founding(Founding { cluster: CLUSTER, mode: Mode::Quorum, members, format: Format(0) });
        let append = vec![Entry { index: Index(1), term: Term(0), time: 0, body }];
        let run = Run { boot: Boot(1), nonce: 0 };
        let peer_runs = (0..REPLICAS).filter(|peer| *peer != at).map(|peer| (member(peer), run)).collect();
        let mut disk = Disk::blank(member(at));
        disk.write(&Batch { founding: Some(FoundingState::Sealed), append, peer_runs, ..Batch::default() });
        Self::start(disk)
    }

    /// Starts a replica from a disk. Its state is assumed to be lost, and is rebuilt from the log.
    fn start(mut disk: Disk) -> Self {
        let recovered = disk.recover(Index(1));
        let run = Run { boot: recovered.boot, nonce: 0 };
        let ids = (0..REPLICAS).map(|at| member(at).id).collect();
        let settings = Settings {
            run,
            ids,
            addresses: Vec::new(),
            config_digest: 0,
            joins: false,
            fresh_cluster: CLUSTER,
            reads: Format(0),
        };
        let node = Core::new(Mode::Quorum, &recovered, settings);
        Self { node: Fingerprinted::new(node), store: Fingerprinted::new(Store { disk, pending: Vec::new() }) }
    }

    /// Restarts the replica with only its durable data.
    pub fn crash(&mut self) {
        *self = Self::start(self.store.disk.clone());
    }

    /// Whether the store has something to finish.
    pub fn is_storing(&self) -> bool {
        !self.store.pending.is_empty()
    }

    /// The store finishes its oldest batch.
    pub fn store(&mut self) -> Ticket {
        let mut store = (*self.store).clone();
        let batch = store.pending.remove(0);
        store.disk.write(&batch);
        self.store = Fingerprinted::new(store);
        batch.ticket
    }

    /// Passes inputs to the node, and executes its outputs until there are none. Applying and reading the log complete at once, and
    /// so do writes if `fast_disk` is set.
    pub fn turn(&mut self, inputs: Vec<Input>, fast_disk: bool) -> Turn {
        let mut node = (*self.node).clone();
        let mut store = None;
        let mut turn = Turn::default();
        let mut inputs = inputs;
        loop {
            for input in inputs.drain(..) {
                node.step(0, input);
            }
            let outputs = node.outputs();
            if outputs.is_empty() {
                break;
            }
            for output in outputs {
                match output {
                    Output::Persist(batch) => {
                        turn.truncated |= batch.truncate_from.is_some();
                        let store = store.get_or_insert_with(|| (*self.store).clone());
                        if fast_disk {
                            inputs.push(Input::Stored(batch.ticket));
                            store.disk.write(&batch);
                        } else {
                            store.pending.push(batch);
                        }
                    }
                    Output::Send(to, frame) => turn.sent.push((to, frame)),
                    Output::Apply(entries) => {
                        inputs.push(Input::Applied(entries.last().expect("not empty").index));
                        turn.applied.extend(entries);
                    }
                    Output::Load(reader, from, to) => {
                        let store = store.as_ref().unwrap_or(&self.store);
                        inputs.push(Input::Loaded(reader, store.disk.load(from, to, usize::MAX)));
                    }
                    Output::RefuseRestored(..) => turn.refused = true,
                    Output::MakeSnapshot(_) | Output::Fetch(..) | Output::Install(_) => {
                        unreachable!("no log is cut here")
                    }
                    // The links of heartbeats are down, and nobody asks for a read or a change of members.
                    Output::Heartbeat(..) | Output::ReadReady(..) => {}
                    Output::ChangeAnswered(..) | Output::Dismissed | Output::RefuseRemoved(..) => {}
                    Output::ResetElectionTimer | Output::NodeStatus(_) | Output::CampaignSoon => {}
                    Output::Founded(_) | Output::Voters(_) => {}
                }
            }
        }
        self.node = Fingerprinted::new(node);
        if let Some(store) = store {
            self.store = Fingerprinted::new(store);
        }
        turn
    }
}
