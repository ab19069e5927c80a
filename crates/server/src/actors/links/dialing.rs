//! Keeps this replica linked with all others: decides which of two replicas dials, to which address, and when it tries again.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use actix::{ArbiterHandle, Recipient};
use futures_util::StreamExt;
use plainsong_consensus::{ReplicaId, Run};
use plainsong_replica::wire::handshake::LinkKind;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::Identity;
use crate::actors::directory::{LinkTable, Shared};
use crate::actors::messages::AttachLink;

/// The first pause after a failed dial. It doubles up to the longest one.
const REDIAL_MIN: Duration = Duration::from_millis(10);
const REDIAL_MAX: Duration = Duration::from_millis(500);
/// A link that ends sooner than this is dialed again only after a pause.
const SHORT_LIVED: Duration = Duration::from_secs(1);

/// The number of short-lived links in a row that causes a warning.
const SHORT_LIVED_WARN: u32 = 5;

/// How often a replica announces itself to a replica with a higher id that does not dial it.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);
/// After this many announcements in a row without effect, one side is assumed to have a wrong address for the other.
const FAILED_ANNOUNCEMENTS_MAX: u32 = 3;

/// Starts tasks for each replica that ever appears in the membership: two keep its data and heartbeat links dialed, and a third announces
/// this replica if the other has a higher id. The tasks consult the membership for whether and where to dial.
pub async fn dial_all_members(
    identity: Identity,
    me: ReplicaId,
    replicator: Recipient<AttachLink>,
    heartbeat: Recipient<AttachLink>,
    heartbeat_arbiter: ArbiterHandle,
) {
    let mut directory = identity.shared.directory.subscribe();
    let mut known = BTreeSet::from([me]);
    loop {
        let named: Vec<ReplicaId> = directory.borrow_and_update().addresses.keys().copied().collect();
        for id in named.into_iter().filter(|id| known.insert(*id)) {
            actix_rt::spawn(maintain_link(identity.clone(), me, id, LinkKind::Data, replicator.clone()));
            heartbeat_arbiter.spawn(maintain_link(identity.clone(), me, id, LinkKind::Heartbeat, heartbeat.clone()));
            if id > me {
                actix_rt::spawn(announce(identity.clone(), id));
            }
        }
        directory.changed().await.expect("`identity` holds the sender");
    }
}

/// Waits until this replica should dial replica `id`, and returns its addresses. The higher id dials, unless it does not know the address
/// of the lower one: then the lower one dials. While there is a link, neither does.
async fn addresses_to_dial(shared: &Shared, me: ReplicaId, id: ReplicaId, kind: LinkKind) -> Vec<String> {
    let links = &shared.links;
    let mut directory = shared.directory.subscribe();
    loop {
        let (addresses, dials_all) = {
            let directory = directory.borrow_and_update();
            (directory.internal(id), directory.dials_all)
        };
        let is_due = id < me || dials_all || links.get(id).lacks_our_address;
        if is_due && !addresses.is_empty() {
            if !links.get(id).is_linked(kind) {
                return addresses;
            }
            // The other replica has dialed. It notices first when its link has ended, and dials again. If both did, the links would replace
            // each other. Meanwhile the membership may change.
            let _ = timeout(REDIAL_MAX, directory.changed()).await;
            continue;
        }
        tokio::select! {
            () = links.until(id, |link| link.lacks_our_address), if !is_due => {}
            changed = directory.changed() => changed.expect("`shared` holds the sender"),
        }
    }
}

/// Probes a replica with a higher id as long as it does not dial this one. This ends its pause before the next dial ([`DialBackoff`]). It
/// also tells this replica if it was removed, or if another process has its id.
///
/// If one side has a wrong address of the other, it shows here:
///   - The other replica answers, but does not dial. Then this one dials.
///   - The other replica has dialed, but does not answer at its address. Then its death could not be proven.
async fn announce(identity: Identity, id: ReplicaId) {
    let links = &identity.shared.links;
    let mut failures = 0;
    loop {
        links.until(id, |link| !link.has_answered()).await;
        let linked = links.get(id).data;
        // A refusal takes effect where it is received.
        let has_answered = identity.probe_all_addresses(id).any(async |(_, answer)| answer.is_ok()).await;
        let addresses = identity.shared.directory.borrow().internal(id);
        failures = if has_answered == linked.is_none() && !addresses.is_empty() { failures + 1 } else { 0 };
        if failures == FAILED_ANNOUNCEMENTS_MAX && linked.is_some() {
            log::warn!(
                "replica {id} has linked with this one, but does not answer at {}: correct its address in config.yaml",
                addresses.join(" or ")
            );
        }
        let lacks_our_address = failures >= FAILED_ANNOUNCEMENTS_MAX && linked.is_none();
        links.change(id, |link| link.lacks_our_address = lacks_our_address);
        let is_relinked = links.until(id, |link| link.data.is_some() && link.data != linked);
        if timeout(ANNOUNCE_INTERVAL, is_relinked).await.is_ok() {
            links.change(id, |link| link.lacks_our_address = false);
            failures = 0;
        }
    }
}

/// The pauses between dials of one replica. They double each time, with jitter, so that replicas that start together do not always
/// dial at the same time. A pause ends when a new run of the replica shows itself ([`announce`]):
///   1. Replica 2 is down. 5 dials it, with growing pauses.
///   2. 2 starts, and is elected by 1 and 3, whose pauses have ended sooner.
///   3. Without this, 5 would not hear of the new leader, and could forward no request, until the end of its pause.
struct DialBackoff {
    id: ReplicaId,
    next: Duration,
    known: Option<Run>,
}

impl DialBackoff {
    fn new(id: ReplicaId) -> Self {
        Self { id, next: REDIAL_MIN, known: None }
    }

    async fn pause(&mut self, links: &LinkTable) {
        let pause = self.next.mul_f64(0.5 + fastrand::f64() / 2.0);
        let known = self.known;
        self.next = (self.next * 2).min(REDIAL_MAX);
        if timeout(pause, links.until(self.id, |link| link.shown != known)).await.is_ok() {
            self.known = links.get(self.id).shown;
            self.next = REDIAL_MIN;
        }
    }
}

/// Keeps a link of one kind to one replica: dials, passes the connection on, waits for its end, and dials again.
async fn maintain_link(identity: Identity, me: ReplicaId, id: ReplicaId, kind: LinkKind, to: Recipient<AttachLink>) {
    let mut pauses = DialBackoff::new(id);
    let mut last_error = String::new();
    let mut short_lived = 0;
    while to.connected() {
        let addresses = addresses_to_dial(&identity.shared, me, id, kind).await;
        let address = addresses.join(" or ");
        match identity.dial_any(&addresses, id, kind).await {
            Ok((stream, hello)) => {
                last_error.clear();
                let (alive, ended) = oneshot::channel();
                let attached = Instant::now();
                to.do_send(AttachLink { hello, stream, alive });
                // Never sent: resolves when the link drops its end.
                let _ = ended.await;
                if attached.elapsed() >= SHORT_LIVED {
                    pauses.next = REDIAL_MIN;
                    short_lived = 0;
                } else {
                    short_lived += 1;
                    if short_lived == SHORT_LIVED_WARN {
                        log::warn!(
                            "replica {id} at {address} accepts each link and closes it soon: does another process use \
                             this replica's id? Stop one of them"
                        );
                    }
                    // Without a pause, two processes with one id replaced each other's link a thousand times a second.
                    pauses.pause(&identity.shared.links).await;
                }
            }
            Err(error) => {
                let level = if error.needs_operator() { log::Level::Warn } else { log::Level::Info };
                let error = error.to_string();
                // Each is logged once, because a replica that is down is dialed many times a second.
                if error != last_error {
                    log::log!(level, "replica {id} at {address}: {error}");
                    last_error = error;
                }
                pauses.pause(&identity.shared.links).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::Boot;

    fn run(boot: u64, nonce: u32) -> Run {
        Run { boot: Boot(boot), nonce }
    }

    /// Whether the dialer goes on at once, without a pause.
    async fn should_continue(pauses: &mut DialBackoff, links: &LinkTable) -> bool {
        tokio::select! {
            biased;
            () = pauses.pause(links) => true,
            () = tokio::task::yield_now() => false,
        }
    }

    #[actix_macros::test]
    async fn each_new_run_of_a_peer_ends_the_backoff_once() {
        let links = LinkTable::default();
        let mut pauses = DialBackoff::new(ReplicaId(2));
        assert!(!should_continue(&mut pauses, &links).await, "no run has shown itself");
        links.change(ReplicaId(2), |link| link.shown = Some(run(1, 7)));
        links.change(ReplicaId(2), |link| link.shown = Some(run(2, 8)));
        assert!(should_continue(&mut pauses, &links).await, "also when it was shown during a dial");
        links.change(ReplicaId(2), |link| link.shown = Some(run(2, 8)));
        links.change(ReplicaId(3), |link| link.shown = Some(run(1, 9)));
        assert!(!should_continue(&mut pauses, &links).await, "that run was dialed, and the other replica is not meant");
    }

    #[actix_macros::test]
    async fn a_replica_is_announced_until_it_is_linked_and_has_answered() {
        let links = LinkTable::default();
        let id = ReplicaId(5);
        links.until(id, |link| !link.has_answered()).await;
        links.change(id, |link| {
            link.data = Some(run(1, 7));
            link.has_heartbeat_link = true;
        });
        links.until(id, |link| !link.has_answered()).await;
        links.record_answer(id, run(1, 7), "h:1");
        let ended = links.until(id, |link| !link.has_answered());
        tokio::pin!(ended);
        links.change(id, |link| link.has_heartbeat_link = false);
        assert!(timeout(Duration::ZERO, &mut ended).await.is_err(), "the data link stands");
        links.change(id, |link| link.data = None);
        ended.await;
    }
}
