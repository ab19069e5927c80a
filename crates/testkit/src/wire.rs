//! Sample values for tests of the links between replicas.

use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{Boot, ClusterId, Format, FoundingState, Incarnation, Index, Member, ReplicaId, Run};
use plainsong_replica::machine::FLOOR;
use plainsong_replica::wire::handshake::{Hello, LinkKind};

/// Returns the member with this id and a fixed incarnation.
pub fn member(id: u16) -> Member {
    Member { id: ReplicaId(id), incarnation: Incarnation(0xa0 + u64::from(id)) }
}

/// Returns a valid greeting for a data link between these two replicas.
pub fn hello(from: u16, to: u16) -> Hello {
    Hello {
        kind: LinkKind::Data,
        cluster_name: "plainsong".into(),
        to: ReplicaId(to),
        who: Introduction {
            member: member(from),
            run: Run { boot: Boot(3), nonce: 0xdead },
            cluster: Some(ClusterId(9)),
            founding: FoundingState::Sealed,
            config_digest: 0xb00c,
            joins: false,
            last: Index(41),
            reads: FLOOR,
            uses: Format(1),
        },
        nonce: 0x1234,
    }
}
