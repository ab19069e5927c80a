//! Links between replicas whose secrets differ only in a byte order mark or white space, also with replicas of release 0.2.0, which take
//! these characters for a part of the secret.

use plainsong_consensus::ChangeVerdict;
use plainsong_replica::wire::handshake::Credentials;
use plainsong_replica::wire::operator::{Addresses, OperatorRequest};
use tokio::net::TcpListener;

use super::authentication_tests::replica;
use super::*;

const BARE: &str = "0123456789abcdef0123456789abcdef";
const WITH_MARK: &str = "\u{feff}0123456789abcdef0123456789abcdef";
const WITH_SPACE: &str = "0123456789abcdef0123456789abcdef ";

/// A replica of release 0.2.0: it has one key.
fn released(id: u16, secret: &str) -> Identity {
    let mut replica = replica(id, secret);
    replica.access.credentials = Credentials::new("plainsong", secret);
    replica
}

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
async fn replicas_of_both_releases_are_linked_while_a_cluster_whose_secret_has_white_space_is_upgraded() {
    for secret in [WITH_MARK, WITH_SPACE] {
        let dialers = [released(3, secret), replica(3, secret)];
        let acceptors = [released(1, secret), replica(1, secret)];
        for (before, dialer) in dialers.iter().enumerate() {
            for (after, acceptor) in acceptors.iter().enumerate() {
                assert!(reaches(dialer, acceptor).await, "{secret:?}: {before} dials {after}");
            }
        }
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
    // It has no file with white space, so the form with it is not accepted.
    assert!(!reaches(&released(3, WITH_SPACE), &acceptors[0]).await);
    assert!(!reaches(&released(3, WITH_SPACE), &acceptors[1]).await);
    for other in ["0123456789abcdef 0123456789abcdef", "0123456789abcdef0123456789abcde", "\u{feff}"] {
        assert!(!reaches(&replica(3, other), &acceptors[2]).await, "{other:?}");
    }
}
