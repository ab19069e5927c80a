//! Probes another replica with short connections, to find out whether one of its runs is still alive.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use plainsong_consensus::{ReplicaId, Run};
use plainsong_replica::replica::cluster::liveness::{self, AddressProbe, ProbeResult};
use plainsong_replica::wire::handshake::{Hello, LinkKind};
use tokio::time::timeout;

use super::{CONNECT_TIMEOUT, Identity, LinkError};

/// The base time limit for probing whether an already linked process with the caller's id is alive. Round trips are added to it.
const DUPLICATE_PROBE_MIN: Duration = Duration::from_millis(200);
/// How many round trips are allowed for the probe of a duplicate id. It takes four; the rest is for jitter.
const DUPLICATE_PROBE_ROUND_TRIPS: u32 = 6;
/// The longest time limit for the probe of a duplicate id. The probe must end before the handshake that waits for it.
const DUPLICATE_PROBE_MAX: Duration = Duration::from_secs(3);
/// How long a probe waits for DNS to confirm an address that refuses connections. The next probe joins the same lookup.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(3);

impl Identity {
    /// Probes all addresses of replica `id` at once. The stream yields each address with its result as soon as that arrives.
    pub fn probe_all_addresses(&self, id: ReplicaId) -> impl StreamExt<Item = (String, Result<Hello, LinkError>)> {
        let probes = self.shared.directory.borrow().internal(id).into_iter().map(|address| async move {
            let answer = self.dial(&address, id, LinkKind::Probe).await.map(|(_, hello)| hello);
            (address, answer)
        });
        probes.collect::<FuturesUnordered<_>>()
    }

    /// Probes all addresses of replica `id` for at most `patience`, to find out whether its process `run` is alive. An answer from that
    /// process ends the probe.
    pub async fn probe(&self, id: ReplicaId, run: Run, patience: Duration) -> ProbeResult {
        let probing = async {
            let mut answers = self.probe_all_addresses(id);
            let mut probes = Vec::new();
            while let Some((address, answer)) = answers.next().await {
                probes.push(match answer {
                    Ok(hello) if hello.who.run == run => return ProbeResult::Alive,
                    Ok(_) => AddressProbe::Replaced,
                    Err(LinkError::Io(error)) if error.kind() == io::ErrorKind::ConnectionRefused => {
                        timeout(CONFIRM_TIMEOUT, self.judge_refusal(id, run, &address))
                            .await
                            .unwrap_or(AddressProbe::Nothing)
                    }
                    Err(_) => AddressProbe::Nothing,
                });
            }
            liveness::judge(&probes)
        };
        timeout(patience, probing).await.unwrap_or(ProbeResult::Unknown)
    }

    /// Decides what a refused connection to `address` proves about whether `run` is alive.
    ///
    /// A remembered address proves nothing: the replica may have a new one, while another host refuses connections at the old one. So a
    /// name is looked up, and the addresses in the answer are tried.
    async fn judge_refusal(&self, id: ReplicaId, run: Run, address: &str) -> AddressProbe {
        let has_answered_at = |at: &SocketAddr| self.shared.links.get(id).has_answered_at(run, &at.to_string());
        if let Ok(at) = address.parse() {
            return AddressProbe::Refused { was_here: has_answered_at(&at) };
        }
        let resolver = &self.access.resolver;
        let Ok(found) = resolver.look_up(address).await else { return AddressProbe::Nothing };
        let is_closed = async |at: &SocketAddr| match resolver.connect(&at.to_string(), CONNECT_TIMEOUT).await {
            Ok(_) => false,
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => true,
            // This machine cannot use that address at all, as with IPv6 on many hosts.
            Err(error) => {
                matches!(error.kind(), io::ErrorKind::AddrNotAvailable | io::ErrorKind::NetworkUnreachable)
                    && found.iter().any(has_answered_at)
                    && !has_answered_at(at)
            }
        };
        if join_all(found.iter().map(is_closed)).await.contains(&false) {
            return AddressProbe::Nothing;
        }
        AddressProbe::Refused { was_here: found.iter().any(has_answered_at) }
    }

    /// Returns whether a process other than `run` is connected as replica `id`, and still answers at one of its
    /// addresses. That distinguishes a second process with the same id, which is refused, from a restart, after which
    /// the former process does not answer, although its connection may still seem to be up.
    ///
    /// `round_trip` was measured to `run`. The process that is already connected may be farther away.
    pub(super) async fn has_duplicate(&self, id: ReplicaId, run: Run, round_trip: Duration) -> bool {
        let link = self.shared.links.get(id);
        let Some(linked) = link.data.filter(|linked| *linked != run) else { return false };
        let round_trip = round_trip.max(link.handshake_round_trip);
        let patience = (DUPLICATE_PROBE_MIN + round_trip * DUPLICATE_PROBE_ROUND_TRIPS).min(DUPLICATE_PROBE_MAX);
        // Boxed, because it is a handshake within a handshake. A probe of the linked run itself goes no deeper.
        Box::pin(self.probe(id, linked, patience)).await == ProbeResult::Alive
    }
}
