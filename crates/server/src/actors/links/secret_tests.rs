//! Links between replicas whose secrets differ only in a byte order mark or white space.

use plainsong_consensus::ChangeVerdict;
use plainsong_replica::wire::operator::{Addresses, OperatorRequest};
use tokio::net::TcpListener;

use super::authentication_tests::replica;
use super::*;

const BARE: &str = "0123456789abcdef0123456789abcdef";
const WITH_MARK: &str = "\u{feff}0123456789abcdef0123456789abcdef";
const WITH_SPACE: &str = "0123456789abcdef0123456789abcdef ";

/// Whether the first can dial the second, as a replica and as a command.
async fn reaches(dialer: &Identity, acceptor: &Identity) -> bool {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let address = listener.local_addr().expect("bound").to_string();
    let accepting = async {
        loop {
            let accepted = acceptor.accept(listener.accept().await.expect("a connection comes").0).await;
            if let Ok((mut stream, Caller::Operator(_))) = accepted {
                let answer = operator::OperatorAnswer {
                    verdict: ChangeVerdict::Later,
                    members: Addresses::default(),
                    reply: None,
                };
                operator::reply(&mut stream, &answer).await.expect("it listens");
            }
        }
    };
    let dialing = async {
        let linked = dialer.dial(&address, ReplicaId(1), LinkKind::Data).await.map(drop);
        let asked = operator::ask(&address, &dialer.access, &OperatorRequest::MemberDirectory).await.map(drop);
        for ended in [&linked, &asked] {
            assert!(matches!(ended, Ok(()) | Err(LinkError::RefusedByPeer(_))), "{ended:?}");
        }
        assert_eq!(linked.is_ok(), asked.is_ok());
        linked.is_ok()
    };
    tokio::select! {
        is_linked = dialing => is_linked,
        () = accepting => unreachable!("it accepts for ever"),
    }
}

#[actix_macros::test]
async fn only_surrounding_white_space_is_ignored_when_secrets_are_compared() {
    let secrets = [BARE, WITH_MARK, WITH_SPACE, "0123456789abcdef0123456789abcdef\r\n\n"];
    let acceptors = secrets.map(|secret| replica(1, secret));
    for secret in secrets {
        let dialer = replica(3, secret);
        for (acceptor, other) in acceptors.iter().zip(secrets) {
            assert!(reaches(&dialer, acceptor).await, "{secret:?} dials {other:?}");
        }
    }
    for other in ["0123456789abcdef 0123456789abcdef", "0123456789abcdef0123456789abcde", "\u{feff}"] {
        assert!(!reaches(&replica(3, other), &acceptors[2]).await, "{other:?}");
    }
}
