//! Tests of the Replicator with real stores: no event may be lost between the replica and the threads.

use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use actix::{Actor, Addr, Arbiter};
use plainsong_consensus::mode::Core;
use plainsong_consensus::{ClusterId, Format, Mode, ReplicaId, Run, Settings};
use plainsong_replica::machine::Formats;
use plainsong_replica::replica::ExpiryPace;
use plainsong_replica::replica::ReplicaSettings;
use plainsong_replica::replica::events::{Event, ToHeartbeat};
use plainsong_replica::replica::maintenance::log_retention::LogRetentionLimits;
use plainsong_replica::session::messages::SessionId;
use plainsong_replica::wire::operator::Addresses;
use plainsong_storage::{Opened, Reserve};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::directory::Shared;
use super::messages::ActionTargets;
use super::replicator::Replicator;
use super::testkit::listener;
use crate::actors::envelope::{ActorSender, Envelope};
use crate::actors::threads::disk_space::DiskSpace;
use crate::actors::threads::files::FileThreads;
use crate::actors::threads::kept::KeptThreads;
use crate::actors::threads::prefetching::PrefetchPool;
use crate::actors::threads::store;

/// Longer than a turn takes on a busy machine.
const ANSWER_WAIT: Duration = Duration::from_secs(10);

struct Prepared {
    replicator: Addr<Replicator>,
    shared: Arc<Shared>,
    action_targets: ActionTargets,
    heartbeats: UnboundedReceiver<ToHeartbeat>,
}

fn prepare(dir: &Path) -> Prepared {
    let Opened { log, state, recovered, .. } =
        plainsong_storage::open(dir, ReplicaId(1), "plainsong").expect("it opens");
    let me = recovered.me;
    let run = Run { boot: recovered.boot, nonce: 7 };
    let settings = Settings {
        run,
        ids: vec![me.id],
        addresses: Vec::new(),
        config_digest: 7,
        joins: false,
        fresh_cluster: ClusterId(9),
        reads: Format(0),
    };
    let node = Core::new(Mode::Quorum, &recovered, settings);
    let shared = Arc::new(Shared::new(node.introduction()));
    let settings = ReplicaSettings {
        me,
        boot: run.boot,
        request_timeout: ANSWER_WAIT,
        election_timeout_max: ANSWER_WAIT,
        quota: chat::Quota::default(),
        expiry_pace: ExpiryPace::USUAL,
        keep: LogRetentionLimits::default(),
        forgetting: Default::default(),
        given: Addresses::default(),
        joins: false,
        avoided: Vec::new(),
        away: None,
        push: None,
        paging: Default::default(),
        watchdog: None,
        is_in_container: false,
        host_setup: Default::default(),
        cluster_room: None,
        ntfy_url: String::new(),
        formats: Formats::RELEASED,
        allowed: Format(0),
    };
    let replicator = Replicator::new(settings, node, Arc::clone(&shared)).start();
    let (heartbeat, heartbeats) = listener(&Arbiter::current());
    let space = DiskSpace::start(Reserve::of(dir), ActorSender::to(&replicator)).expect("a thread").0;
    let identity = super::testkit::identity(1, &crate::config::Config::default(), "a secret", Default::default());
    let kept = KeptThreads::start(dir, chat::Millis(0), identity, Vec::new(), ActorSender::to(&replicator));
    let action_targets = ActionTargets {
        kept: kept.expect("threads").0,
        prefetching: PrefetchPool::new(state.prefetcher().expect("it has a path"), ActorSender::to(&replicator)),
        log: store::start_log(log, space.clone(), ActorSender::to(&replicator)).expect("a thread").jobs,
        state: store::start_state(state, me, run.boot, space, None, ActorSender::to(&replicator)).expect("a thread").0,
        transfer: mpsc::channel().0,
        files: FileThreads::start(dir, ActorSender::to(&replicator)).expect("threads").0,
        away_command: None,
        paging_command: None,
        phones: None,
        watchdog: None,
        pusher: None,
        compaction: None,
        heartbeat,
        election: listener(&Arbiter::current()).0,
        ending: oneshot::channel().0,
    };
    Prepared { replicator, shared, action_targets, heartbeats }
}

/// Heartbeat runs on its own thread, and can tick before this actor has its action targets. If that tick were dropped, Heartbeat would wait
/// forever, and the replica would seem silent to its peers.
#[actix_macros::test]
async fn a_tick_before_the_action_targets_arrive_is_handled_like_any_other() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let Prepared { replicator, action_targets, mut heartbeats, .. } = prepare(dir.path());
    replicator.do_send(Envelope(Event::HeartbeatDue(Vec::new())));
    replicator.do_send(action_targets);
    for _ in 0..3 {
        let answer = async {
            let is_tick = |message| matches!(message, ToHeartbeat::Heartbeats { ticked: true, .. });
            while !is_tick(heartbeats.recv().await.expect("it lives")) {}
        };
        timeout(ANSWER_WAIT, answer).await.expect("or Heartbeat never ticks again");
        replicator.do_send(Envelope(Event::HeartbeatDue(Vec::new())));
    }
}

#[actix_macros::test]
async fn a_due_round_begins_before_earlier_client_requests_are_handled() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let Prepared { replicator, shared, action_targets, .. } = prepare(dir.path());
    replicator.do_send(action_targets);
    shared.round_is_due.store(true, Ordering::Release);
    // The first of many that stand before Heartbeat's question.
    replicator.send(Envelope(Event::Closed(SessionId(1)))).await.expect("it lives");
    assert!(!shared.round_is_due.load(Ordering::Acquire));
}
