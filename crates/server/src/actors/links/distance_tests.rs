//! Handshakes and probes with distant replicas, and with host names while DNS is slow or down.

use std::net::SocketAddr;
use std::sync::Mutex;

use plainsong_client::Resolver;
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{Address, Run};
use plainsong_replica::replica::cluster::liveness::ProbeResult;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::task::JoinHandle;
use tokio::time::sleep_until;

use super::*;
use crate::actors::directory::MemberDirectory;
use crate::actors::testkit::identity;
use crate::config::{Config, PeerTls};

const ROUND_TRIP: Duration = Duration::from_millis(400);
const TWO: ReplicaId = ReplicaId(2);

/// A replica of a cluster of two, which looks for replica 2 at this address.
fn replica(id: u16, address_of_two: &str) -> Identity {
    let place = |id| (ReplicaId(id), Address::new(ReplicaId(id), address_of_two, address_of_two));
    let directory = MemberDirectory { addresses: (1..=2).map(place).collect(), ..MemberDirectory::default() };
    identity(id, &Config { peer_tls: PeerTls::Always, ..Config::default() }, "speak, friend, and enter", directory)
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let address = listener.local_addr().expect("bound");
    (listener, address)
}

/// Shakes hands with one caller after the other, until the task is aborted.
fn serve(replica: Identity, listener: TcpListener) -> JoinHandle<()> {
    actix_rt::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let _ = replica.accept(stream).await;
        }
    })
}

/// The address of a proxy that adds [`ROUND_TRIP`] to the way to `target`.
async fn far_from(target: SocketAddr) -> String {
    async fn delay(mut from: OwnedReadHalf, mut to: OwnedWriteHalf) -> io::Result<()> {
        let mut bytes = vec![0; 64 << 10];
        while let read @ 1.. = from.read(&mut bytes).await? {
            sleep_until(Instant::now() + ROUND_TRIP / 2).await;
            to.write_all(&bytes[..read]).await?;
        }
        Ok(())
    }
    let (listener, address) = listen().await;
    actix_rt::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let (near_read, near_write) = near.into_split();
            let (far_read, far_write) = TcpStream::connect(target).await.expect("it listens").into_split();
            actix_rt::spawn(delay(near_read, far_write));
            actix_rt::spawn(delay(far_read, near_write));
        }
    });
    address.to_string()
}

#[actix_macros::test]
#[ignore = "slow"]
async fn a_replica_400_ms_away_links_and_a_nearby_duplicate_is_refused() {
    let (at_one, one_address) = listen().await;
    let (at_two, two_address) = listen().await;
    let far_two = far_from(two_address).await;
    let one = replica(1, &far_two);
    let two = replica(2, &far_two);
    serve(one.clone(), at_one);
    serve(two.clone(), at_two);
    two.dial(&far_from(one_address).await, ReplicaId(1), LinkKind::Data).await.expect("linked");
    let who = two.shared.introduction();
    one.shared.links.change(TWO, |link| link.data = Some(who.run));

    let run = Run { nonce: who.run.nonce + 1, ..who.run };
    let duplicate = Identity { shared: Arc::new(Shared::new(Introduction { run, ..who })), ..two };
    let refused = duplicate.dial(&one_address.to_string(), ReplicaId(1), LinkKind::Data).await.expect_err("a twin");
    assert!(matches!(&refused, LinkError::RefusedByPeer(why) if why.starts_with(DUPLICATE_ID)), "{refused}");
}

#[actix_macros::test]
#[ignore = "slow"]
async fn a_lookup_that_outlasts_the_time_limit_for_connecting_does_not_prevent_a_link() {
    let (listener, address) = listen().await;
    let name = format!("two.test:{}", address.port());
    serve(replica(2, &name), listener);
    let (answer, answered) = std::sync::mpsc::channel();
    let mut one = replica(1, &name);
    let answered = Mutex::new(answered);
    one.access.resolver =
        Resolver::with_lookup(move |_| answered.lock().expect("no panic").recv().map_err(io::Error::other));
    let mut dialing = std::pin::pin!(one.dial(&name, TWO, LinkKind::Data));
    assert!(timeout(CONNECT_TIMEOUT + ROUND_TRIP, &mut dialing).await.is_err(), "it waits for the lookup");
    answer.send(vec![address]).expect("the lookup waits");
    dialing.await.expect("linked");
}

#[actix_macros::test]
async fn a_refusal_proves_a_death_only_at_an_address_that_dns_confirms_and_at_which_the_run_has_answered() {
    let (listener, address) = listen().await;
    let name = format!("two.test:{}", address.port());
    let mut one = replica(1, &name);
    let two = replica(2, &name);
    let run = two.shared.introduction().run;
    let dns = Arc::new(Mutex::new(Some(address)));
    let records = Arc::clone(&dns);
    one.access.resolver = Resolver::with_lookup(move |_| {
        records.lock().expect("no panic").map(|address| vec![address]).ok_or_else(|| io::Error::other("DNS is down"))
    });
    let serving = serve(two, listener);
    assert_eq!(one.probe(TWO, run, Duration::MAX).await, ProbeResult::Alive);
    *dns.lock().expect("no panic") = None;
    one.access.resolver.look_up(&name).await.expect_err("DNS is down");
    assert_eq!(one.probe(TWO, run, Duration::MAX).await, ProbeResult::Alive, "at the remembered address");

    serving.abort();
    serving.await.expect_err("aborted");
    let elsewhere = SocketAddr::from(([127, 0, 0, 2], 0));
    for (record, result) in
        [(None, ProbeResult::Unknown), (Some(elsewhere), ProbeResult::Unknown), (Some(address), ProbeResult::Dead)]
    {
        *dns.lock().expect("no panic") = record;
        let _ = one.access.resolver.look_up(&name).await;
        assert_eq!(one.probe(TWO, run, Duration::MAX).await, result, "with {record:?}");
    }
}
