//! Which clusters a recovered cluster has replaced, and how replicas prove that to each other.
//!
//! `plainsong recover` makes a cluster with a new id, which *succeeds* the one that it was made from. A replica of a succeeded cluster
//! exits. Otherwise the hosts that were taken for lost would return as a second cluster.
//!
//! A succession names only clusters that existed before its own id was drawn. So two clusters never succeed each other, and a succession
//! stays true for ever: a proof that is replayed stops only replicas that have to stop. A mistake is reversed by another recovery, which
//! succeeds both clusters.
//!
//! Every member of the recovered cluster passes it on:
//!
//! ```text
//! internal port, as the dialer:    proof|<succession>|<proof>
//! internal port, as the acceptor:  refuse|REMOVED|text|<succession>|<proof>       only to a replica that it succeeds
//! web port, request and response:  succession|<nonce>|<succession or ->|<proof>
//! ```
//!
//! The web port is for a host that the firewalls no longer admit, because another has taken its place. There too, the caller proves first.

use std::fmt;

use plainsong_consensus::ClusterId;

use super::fields::hex;
use super::handshake::{Credentials, Side, Transcript};

/// The most predecessors of one cluster. They fit in a line of the handshake.
const PREDECESSORS_MAX: usize = 64;
/// The most successions that a replica remembers.
const KNOWN_MAX: usize = 16;
/// The first word of both lines at the web port. No transcript of the internal port begins with it.
const WEB_WORD: &str = "succession|";

/// A recovered cluster, and those that it has replaced. It is printed as `CLUSTER:PREDECESSOR,…`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Succession {
    pub cluster: ClusterId,
    /// The newest comes first.
    pub predecessors: Vec<ClusterId>,
}

impl Succession {
    pub fn parse(text: &str) -> Option<Self> {
        let id = |text| Some(ClusterId(hex(text)?.try_into().ok()?));
        let (cluster, predecessors) = text.split_once(':')?;
        let predecessors: Vec<ClusterId> = predecessors.split(',').map(id).collect::<Option<_>>()?;
        let cluster = id(cluster)?;
        (predecessors.len() <= PREDECESSORS_MAX && !predecessors.contains(&cluster))
            .then_some(Self { cluster, predecessors })
    }

    /// Returns the succession in the last field of a line whose proof is checked and removed, if it has one.
    pub fn at_end_of(line: &str) -> Option<Self> {
        Self::parse(line.rsplit_once('|')?.1)
    }

    pub fn succeeds(&self, cluster: ClusterId) -> bool {
        self.predecessors.contains(&cluster)
    }
}

impl fmt::Display for Succession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let predecessors = Vec::from_iter(self.predecessors.iter().map(ClusterId::to_string));
        write!(f, "{}:{}", self.cluster, predecessors.join(","))
    }
}

/// The successions that one replica knows, oldest first. It is printed with one on each line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage(Vec<Succession>);

impl Lineage {
    /// Passes over damaged lines, because the other replicas tell them again.
    pub fn parse(text: &str) -> Self {
        Self(text.lines().filter_map(Succession::parse).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the succession with which `cluster` has begun, if it was recovered.
    pub fn of(&self, cluster: ClusterId) -> Option<&Succession> {
        self.0.iter().find(|known| known.cluster == cluster)
    }

    /// Returns the successions that have replaced `cluster`, oldest first.
    pub fn replacing(&self, cluster: ClusterId) -> impl Iterator<Item = &Succession> {
        self.0.iter().filter(move |known| known.succeeds(cluster))
    }

    /// Returns the newest cluster that is known to succeed `cluster`.
    pub fn successor_of(&self, cluster: ClusterId) -> Option<ClusterId> {
        self.replacing(cluster).last().map(|known| known.cluster)
    }

    /// Remembers a proven succession if it concerns a replica of the cluster `own`, and returns whether it is new. An empty replica takes
    /// any, because it learns of its cluster only after the handshakes.
    pub fn learn(&mut self, proven: Succession, own: Option<ClusterId>) -> bool {
        let is_relevant = own.is_none_or(|own| proven.cluster == own || proven.succeeds(own));
        if !is_relevant || self.of(proven.cluster).is_some() {
            return false;
        }
        if self.0.len() >= KNOWN_MAX {
            self.0.remove(0);
        }
        self.0.push(proven);
        true
    }

    /// Records that the cluster `new` is made from a replica of `old`. It also succeeds the predecessors of `old`, and any known successor:
    /// that recovery is thereby reversed.
    pub fn record_recovery(&mut self, old: ClusterId, new: ClusterId) {
        let related = self.0.iter().rev().filter(|known| known.cluster == old || known.succeeds(old));
        let mut predecessors = vec![old];
        for cluster in related.flat_map(|known| [known.cluster].into_iter().chain(known.predecessors.iter().copied())) {
            if !predecessors.contains(&cluster) && predecessors.len() < PREDECESSORS_MAX {
                predecessors.push(cluster);
            }
        }
        self.learn(Succession { cluster: new, predecessors }, Some(old));
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|known| writeln!(f, "{known}"))
    }
}

/// One request and its response at a web port, in which each side tells the succession of its own cluster.
pub struct WebExchange(Transcript);

/// A line at the web port was not written by a replica with this cluster's secret.
#[derive(Debug, PartialEq, Eq)]
pub struct NotProven;

impl WebExchange {
    pub fn new(credentials: &Credentials) -> Self {
        Self(Transcript::new(credentials, None))
    }

    /// Prints the line of this `side`.
    pub fn print(&mut self, side: Side, nonce: u128, own: Option<&Succession>) -> String {
        let own = own.map_or_else(|| "-".to_owned(), Succession::to_string);
        self.0.prove(side, &format!("{WEB_WORD}{nonce:x}|{own}"))
    }

    /// Reads the line of the other `side`.
    pub fn read(&mut self, side: Side, line: &[u8]) -> Result<Option<Succession>, NotProven> {
        let line = str::from_utf8(line).ok().filter(|line| line.starts_with(WEB_WORD)).ok_or(NotProven)?;
        self.0.check(side, line.trim_end()).map(Succession::at_end_of).map_err(|_| NotProven)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::handshake::LinkRefusal;
    use crate::wire::limits::HANDSHAKE_LINE_BYTES;

    const A: ClusterId = ClusterId(0xa);
    const B: ClusterId = ClusterId(0xb);
    const C: ClusterId = ClusterId(0xc);
    const D: ClusterId = ClusterId(0xd);

    fn succession(text: &str) -> Succession {
        Succession::parse(text).expect(text)
    }

    #[test]
    fn a_chain_of_recoveries_succeeds_every_earlier_cluster() {
        let mut lineage = Lineage::default();
        lineage.record_recovery(A, B);
        lineage.record_recovery(B, C);
        assert_eq!(lineage.of(C), Some(&succession("c:b,a")));
        assert_eq!([A, B, C].map(|cluster| lineage.successor_of(cluster)), [Some(C), Some(C), None]);
        assert_eq!(Lineage::parse(&format!("damaged\n{lineage}")), lineage);
    }

    #[test]
    fn a_reversal_succeeds_both_clusters_and_the_reversed_proof_no_longer_stops_it() {
        let mut stopped = Lineage::default();
        assert!(stopped.learn(succession("c:b,a"), Some(A)));
        stopped.record_recovery(A, D);
        assert_eq!(stopped.of(D), Some(&succession("d:a,c,b")));
        assert!(!stopped.learn(succession("b:a"), Some(D)));
        assert_eq!(stopped.successor_of(D), None);
    }

    #[test]
    fn a_recovery_takes_over_nothing_from_an_unrelated_cluster() {
        let mut lineage = Lineage::parse("b:a");
        lineage.record_recovery(C, D);
        assert_eq!(lineage.of(D), Some(&succession("d:c")));
    }

    #[test]
    fn a_member_or_an_empty_replica_learns_a_succession_once() {
        for (own, is_learned) in [(Some(B), true), (None, true), (Some(C), false)] {
            let mut lineage = Lineage::default();
            assert_eq!([(); 2].map(|()| lineage.learn(succession("b:a"), own)), [is_learned, false]);
        }
    }

    #[test]
    fn any_number_of_recoveries_fits_in_a_handshake() {
        let mut lineage = Lineage::default();
        for id in 1..200 {
            lineage.record_recovery(ClusterId(id), ClusterId(id + 1));
        }
        let newest = lineage.of(ClusterId(200)).expect("it is known").clone();
        assert!(lineage.0.len() == KNOWN_MAX && newest.succeeds(ClusterId(199)));
        let refusal = LinkRefusal::Succeeded(newest.to_string());
        assert_eq!(Succession::at_end_of(&refusal.to_string()), Some(newest));
        assert!(refusal.print(&mut Transcript::new(&Credentials::new("a", "b"), None)).len() < HANDSHAKE_LINE_BYTES);
        assert_eq!(["a:a", "a:", "a", "a:b,x"].map(Succession::parse), [const { None }; 4]);
    }

    #[test]
    fn the_web_port_believes_only_a_line_with_the_secret_and_from_the_right_side() {
        let [ours, theirs] = ["one secret", "another"].map(|secret| Credentials::new("choir", secret));
        let own = succession("b:a");
        let (mut caller, mut callee) = (WebExchange::new(&ours), WebExchange::new(&ours));
        let request = caller.print(Side::Dialer, 7, None);
        assert_eq!(callee.read(Side::Dialer, request.as_bytes()), Ok(None));
        let response = callee.print(Side::Acceptor, 8, Some(&own));
        assert_eq!(caller.read(Side::Acceptor, response.as_bytes()), Ok(Some(own)));

        let mut handshake = Transcript::new(&ours, None);
        let of_internal_port = handshake.prove(Side::Dialer, "proof|b:a");
        for (credentials, line) in
            [(&theirs, &request), (&ours, &request.replace('-', "b:a")), (&ours, &response), (&ours, &of_internal_port)]
        {
            assert_eq!(WebExchange::new(credentials).read(Side::Dialer, line.as_bytes()), Err(NotProven), "{line}");
        }
    }
}
