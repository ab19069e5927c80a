//! Tests of link authentication against a peer that knows everything about the cluster except its secret, as dialer and as acceptor.
//!
//! Holds: Links between hosts are encrypted, and no relay can read them.

use plainsong_consensus::{Address, Boot, ClusterId, Run};
use plainsong_replica::wire::handshake::VERSION;
use plainsong_testkit::wire::{hello, member};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;
use crate::actors::directory::MemberDirectory;
use crate::actors::testkit::identity;
use crate::config::{Config, PeerTls};

const SECRETS: [&str; 2] = ["speak, friend, and enter", "mellon, mellon, mellon"];

/// A replica of a cluster of three, which is linked with another run of replica 2, and has removed replica 4.
pub(super) fn replica(id: u16, secret: &str) -> Identity {
    replica_with(id, secret, PeerTls::BetweenHosts)
}

fn replica_with(id: u16, secret: &str, peer_tls: PeerTls) -> Identity {
    let place = |id| (ReplicaId(id), Address::new(ReplicaId(id), "127.0.0.1:1", "127.0.0.1:1"));
    let directory = MemberDirectory {
        addresses: (1..=3).map(place).collect(),
        gone: [member(4)].into(),
        ..MemberDirectory::default()
    };
    let identity = identity(id, &Config { peer_tls, ..Config::default() }, secret, directory);
    let other = Run { boot: Boot(3), nonce: 8 };
    identity.shared.links.change(ReplicaId(2), |link| link.data = Some(other));
    identity
}

async fn pair() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let address = listener.local_addr().expect("bound");
    let (dialed, accepted) = tokio::join!(TcpStream::connect(address), listener.accept());
    (dialed.expect("it listens"), accepted.expect("a connection waits").0)
}

/// All that a replica answers to a stranger who says this, with `…` for the nonce, which is all that is random.
async fn answer(replica: &Identity, lines: &str) -> String {
    let (mut stranger, accepted) = pair().await;
    stranger.write_all(lines.as_bytes()).await.expect("there is room");
    stranger.shutdown().await.expect("it is open");
    let mut heard = String::new();
    let (refused, read) = tokio::join!(replica.accept(accepted), stranger.read_to_string(&mut heard));
    refused.expect_err("a stranger is let in");
    read.expect("it is text");
    let masked = heard.lines().map(|line| match line.strip_prefix("nonce|") {
        Some(nonce) if nonce.len() <= 32 => "nonce|…",
        _ => line,
    });
    masked.collect::<Vec<_>>().join("\n")
}

#[actix_macros::test]
async fn a_dialer_without_the_secret_gets_nothing_that_depends_on_it() {
    let [ours, others] = SECRETS.map(|secret| replica(1, secret));
    let known = hello(2, 1).print();
    let named = |cluster: &str| Hello { cluster_name: cluster.to_owned(), ..hello(2, 1) }.print();
    let mut foreign = hello(2, 1);
    foreign.who.cluster = Some(ClusterId(8));
    let proof = "0".repeat(64);
    let admin = format!("admin|{VERSION}|plainsong|5");
    let cases = [
        ("1|bob\n".to_owned(), "err|BAD_REQUEST|"),
        ("proof|\n".to_owned(), "err|BAD_REQUEST|"),
        ("refuse|TWIN|you\n".to_owned(), "err|BAD_REQUEST|"),
        ("x".repeat(2000) + "\n", "err|BAD_REQUEST|"),
        ("hello|9|data\n".to_owned(), "refuse|the other replica uses version 9"),
        (format!("{}\n", named("khazad")), "refuse|this is cluster"),
        (format!("{}\n", hello(5, 1).print()), "refuse|replica id 5"),
        (format!("{}\n", hello(2, 3).print()), "refuse|this is not replica 3"),
        // So it cannot raise the alert for a second cluster.
        (format!("{}\nproof|{proof}\n", foreign.print()), "nonce|…\nrefuse|the proof of `secret` is wrong"),
        // In the name of a replica that is linked, of another member, and of one that was removed.
        (format!("{known}\n"), "nonce|…"),
        (format!("{known}\nproof|{proof}\n"), "nonce|…\nrefuse|the proof of `secret` is wrong"),
        (format!("{}\nproof|{proof}\n", hello(3, 1).print()), "nonce|…\nrefuse|the proof of `secret`"),
        (format!("{}\nproof|{proof}\n", hello(4, 1).print()), "nonce|…\nrefuse|the proof of `secret`"),
        ("admin|9|x|1\n".to_owned(), "refuse|the other replica uses version 9"),
        (format!("admin|{VERSION}|khazad|5\n"), "refuse|this is cluster"),
        (format!("{admin}\n"), "nonce|…"),
        (format!("{admin}\nbook\n"), "nonce|…\nrefuse|the proof of `secret` is wrong"),
        (format!("{admin}\nbook|{proof}\n"), "nonce|…\nrefuse|the proof of `secret` is wrong"),
    ];
    for (lines, begin) in cases {
        let heard = answer(&ours, &lines).await;
        assert!(heard.starts_with(begin), "{lines}is answered {heard}");
        assert_eq!(heard, answer(&others, &lines).await, "to {lines}");
    }
}

/// The lines that a replica says to whatever answers at the address of replica 2, and how its dial ends.
async fn dialed(replica: &Identity, answers: &[&str]) -> (Vec<String>, LinkError) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let address = listener.local_addr().expect("bound").to_string();
    let stranger = async {
        let mut stream = PeerStream::Plain(listener.accept().await.expect("a connection comes").0);
        let mut heard = Vec::new();
        for answer in answers {
            heard.push(receive_line(&mut stream).await.expect("a line comes"));
            send_line(&mut stream, answer).await.expect("it listens");
        }
        let mut rest = String::new();
        stream.io().read_to_string(&mut rest).await.expect("it is text");
        heard.extend(rest.lines().map(str::to_owned));
        heard
    };
    let (ended, heard) = tokio::join!(replica.dial(&address, ReplicaId(2), LinkKind::Data), stranger);
    (heard, ended.expect_err("a stranger is taken for a replica"))
}

#[actix_macros::test]
async fn an_acceptor_without_the_secret_gets_one_proof_and_stops_no_process() {
    let ours = replica(3, SECRETS[0]);
    let duplicate = format!("refuse|{}", LinkRefusal::DuplicateId(ReplicaId(3)));
    let gone = format!("refuse|{}", LinkRefusal::Removed(member(3)));
    for word in [duplicate, gone, hello(2, 3).print()] {
        let proven = format!("{word}|{}", "0".repeat(64));
        let (heard, why) = dialed(&ours, &["nonce|5", &proven]).await;
        assert!(matches!(why, LinkError::Refused(LinkRefusal::WrongSecret)), "{why}");
        assert!(heard.len() == 2 && heard[1].starts_with("proof|"), "{heard:?}");
        let (heard, _) = dialed(&ours, &[&proven]).await;
        assert_eq!(heard.len(), 1, "without a nonce there is no proof: {heard:?}");
    }
    assert!(timeout(Duration::ZERO, ours.shared.shutdown_signal.triggered()).await.is_err(), "it serves on");
}

#[actix_macros::test]
async fn replicas_that_share_the_secret_are_linked_and_a_removed_one_is_told_so() {
    let acceptor = replica(1, SECRETS[0]);
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let address = listener.local_addr().expect("bound").to_string();
    let meets = async |dialer: &Identity| {
        let accepting = async { acceptor.accept(listener.accept().await.expect("a connection comes").0).await };
        tokio::join!(dialer.dial(&address, ReplicaId(1), LinkKind::Data), accepting)
    };
    let (dialed, accepted) = meets(&replica(3, SECRETS[0])).await;
    assert_eq!(dialed.expect("linked").1.who, hello(1, 3).who);
    assert!(matches!(accepted, Ok((_, Caller::Replica(dialer))) if dialer.who == hello(3, 1).who));

    let removed = replica(4, SECRETS[0]);
    let (dialed, accepted) = meets(&removed).await;
    assert!(matches!(dialed, Err(LinkError::RefusedByPeer(why)) if why.starts_with(REMOVED)));
    assert!(matches!(accepted, Err(LinkError::Refused(LinkRefusal::Removed(_)))));
    assert_eq!(removed.shared.shutdown_signal.triggered().await, StopReason::Removed);

    let (dialed, accepted) = meets(&replica(3, SECRETS[1])).await;
    assert!(matches!(dialed, Err(LinkError::RefusedByPeer(why)) if why == LinkRefusal::WrongSecret.to_string()));
    assert!(matches!(accepted, Err(LinkError::Refused(LinkRefusal::WrongSecret))));
}

/// Dials `acceptor` through a relay. Returns whether the link is encrypted at the dialer.
async fn through(
    between: impl AsyncFnOnce(TcpStream, String),
    dialer: &Identity,
    acceptor: &Identity,
) -> Result<bool, LinkError> {
    let bind = async || {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
        let address = listener.local_addr().expect("bound").to_string();
        (listener, address)
    };
    let (entrance, at) = bind().await;
    let (exit, beyond) = bind().await;
    let passing = async { between(entrance.accept().await.expect("a connection comes").0, beyond).await };
    let accepting = async {
        let accepted = acceptor.accept(exit.accept().await.expect("a connection comes").0).await;
        // It stands until the dialer has judged it.
        std::future::pending::<()>().await;
        drop(accepted);
    };
    tokio::select! {
        dialed = dialer.dial(&at, ReplicaId(1), LinkKind::Data) => {
            dialed.map(|(stream, _)| matches!(stream, PeerStream::Encrypted(_)))
        }
        _ = async { tokio::join!(passing, accepting) } => unreachable!("the acceptor's end stands"),
    }
}

#[actix_macros::test]
async fn a_relay_that_terminates_tls_is_refused_and_a_transparent_one_is_harmless() {
    let [one, three] = [1, 3].map(|id| replica_with(id, SECRETS[0], PeerTls::Always));
    let wire = async |mut near: TcpStream, beyond: String| {
        let mut far = TcpStream::connect(beyond).await.expect("it listens");
        let _ = tokio::io::copy_bidirectional(&mut near, &mut far).await;
    };
    assert!(through(wire, &three, &one).await.expect("linked"), "it is encrypted");

    // It knows all but the secret, and speaks TLS like any replica.
    let relay = replica_with(2, SECRETS[1], PeerTls::Always).access.encryption;
    let ends_tls = async |near: TcpStream, beyond: String| {
        let mut near = relay.accept(near).await.expect("any key will do");
        let far = TcpStream::connect(beyond).await.expect("it listens");
        let mut far = relay.connect(far, true).await.expect("any key will do");
        let _ = tokio::io::copy_bidirectional(&mut near.io(), &mut far.io()).await;
    };
    let refused = through(ends_tls, &three, &one).await.expect_err("a relay reads everything");
    assert!(
        matches!(&refused, LinkError::RefusedByPeer(why) if *why == LinkRefusal::WrongSecret.to_string()),
        "{refused}"
    );
}

#[actix_macros::test]
async fn a_plain_dial_is_refused_and_repeated_over_tls_and_no_relay_can_strip_it() {
    let [always, usual] = [PeerTls::Always, PeerTls::BetweenHosts];
    let one = replica_with(1, SECRETS[0], always);
    let three = replica_with(3, SECRETS[0], usual);
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let address = listener.local_addr().expect("bound").to_string();
    let accepting = async {
        let mut ended = Vec::new();
        for _ in 0..2 {
            ended.push(one.accept(listener.accept().await.expect("a connection comes").0).await);
        }
        ended
    };
    let (dialed, accepted) = tokio::join!(three.dial(&address, ReplicaId(1), LinkKind::Data), accepting);
    assert!(matches!(dialed, Ok((PeerStream::Encrypted(_), _))), "{dialed:?}");
    assert!(matches!(accepted[0], Err(LinkError::Refused(LinkRefusal::Plain))), "{:?}", accepted[0]);

    // A relay that speaks TLS to the dialer and plain text to the acceptor, on whose machine it is.
    let one = replica_with(1, SECRETS[0], usual);
    let three = replica_with(3, SECRETS[0], always);
    let strips = async |near: TcpStream, beyond: String| {
        let mut near = three.access.encryption.accept(near).await.expect("any key will do");
        let mut far = TcpStream::connect(beyond).await.expect("it listens");
        let _ = tokio::io::copy_bidirectional(&mut near.io(), &mut far).await;
    };
    let refused = through(strips, &three, &one).await.expect_err("a relay reads everything");
    assert!(
        matches!(&refused, LinkError::RefusedByPeer(why) if *why == LinkRefusal::WrongSecret.to_string()),
        "{refused}"
    );
}
