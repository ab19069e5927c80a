//! Tests of the session actor and its I/O, over in-memory pipes and over loopback TCP.

use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::{Command, Name, Principal, Text};
use plainsong_replica::replica::fair_use::user::User;
use plainsong_testkit::session::config;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::timeout;

use super::Session;
use super::testkit::{Bench, Client, Pipe, run};
use crate::actors::clients::client_listener::{ClientPorts, ConnectionSettings, PortProtocol, SessionFactory};
use crate::actors::clients::connection_limits::ConnectionLimit;
use crate::tier::time_limit;

#[test]
#[ignore = "slow"]
fn after_five_wrong_passwords_checks_take_turns() {
    const GUESSERS: usize = 20;
    run(async {
        let bench = Bench::new();
        let mut owner = bench.pipe(10_000);
        owner.line().await;
        assert_eq!(owner.ask("1|bob|geheim|1").await, "ok|create|bob");
        let mut guessers: Vec<_> = (0..GUESSERS).map(|_| bench.pipe(10_000)).collect();
        let began = Instant::now();
        for client in &mut guessers {
            client.line().await;
            client.say("2|bob|falsch").await;
        }
        let mut wrong = 0;
        for client in &mut guessers {
            let answer = client.line().await;
            wrong += u64::from(answer.starts_with("err|WRONG_PASSWORD|"));
            assert!(answer.starts_with("err|WRONG_PASSWORD|") || answer.starts_with("retry|SLOW_DOWN|"), "{answer}");
        }
        let most = 5 + began.elapsed().as_secs();
        assert!((5..=most).contains(&wrong), "{wrong} guesses in {:?}", began.elapsed());
        assert_eq!(owner.ask("2|bob|geheim|1").await, "ok|login|bob|0", "it waits for its turn");
        assert_eq!(owner.ask("3").await, "ok|logout|bob");
    });
}

#[test]
fn messages_are_marked_soon_after_the_kernels_acknowledgement() {
    run(async {
        let bench = Bench::new();
        let mut eve = bench.client("eve").await;
        let mut bob = bench.client("bob").await;
        // Bob's program reads nothing: his kernel has it. The quickest of ten, as other tests run beside this one.
        let mut quickest = Duration::MAX;
        for _ in 0..10 {
            assert!(eve.ask("5|bob|hi").await.starts_with("ok|sent|bob|"));
            quickest = quickest.min(bench.until_undelivered("bob", 0).await);
        }
        assert!(quickest < time_limit(Duration::from_millis(100)), "{quickest:?}");
        for _ in 0..10 {
            assert!(bob.line().await.starts_with("msg|"));
        }
        eve.ask("5|bob|again").await;
        drop(eve);
        bob.line().await;
        let started = Instant::now();
        assert_eq!(bob.ask("6").await, "ok|deliver|0|0");
        assert!(started.elapsed() < time_limit(Duration::from_millis(50)), "{:?}", started.elapsed());
    });
}

#[test]
fn the_backlog_is_marked_before_its_final_line() {
    run(async {
        let bench = Bench::new();
        let mut eve = bench.client("bob").await;
        eve.ask("1|eve").await;
        for _ in 0..3 {
            eve.ask("5|bob|hi").await;
        }
        let mut bob = bench.tcp().await;
        bob.line().await;
        assert_eq!(bob.ask("2|bob").await, "ok|login|bob|3");
        let started = Instant::now();
        assert!(bob.ask("6").await.starts_with("msg|3|"));
        assert!(bob.line().await.starts_with("msg|4|"));
        assert!(bob.line().await.starts_with("msg|5|"));
        assert_eq!(bob.line().await, "ok|deliver|3|0");
        assert!(started.elapsed() < time_limit(Duration::from_millis(500)), "{:?}", started.elapsed());
        assert_eq!(bench.undelivered("bob").await, 0);
    });
}

#[test]
fn a_message_pushed_into_a_reset_connection_stays_undelivered() {
    run(async {
        let bench = Bench::new();
        let _eve = bench.client("eve").await;
        let bob = bench.client("bob").await;
        let bob = bob.stream.into_inner();
        socket2::SockRef::from(&bob).set_linger(Some(Duration::ZERO)).expect("a socket");
        drop(bob);
        bench
            .on_replica(|replicator| {
                // Committed before the reset is noticed.
                let eve = replicator.replica.account("eve").expect("it is there");
                let principal = Principal { name: Name::from_stored("eve"), id: eve };
                let to = Name::from_stored("bob");
                let text = Text::new("lost?").expect("a text");
                let mut updates = Vec::new();
                replicator.replica.apply(
                    &Command::Send { principal, key: None, to, text, context: Default::default() },
                    &mut updates,
                );
                assert_eq!(updates.len(), 2, "bob counts as connected, and eve is told that it has its place");
                replicator.tell(updates);
            })
            .await;
        bench.until_closed(1).await;
        assert_eq!(bench.undelivered("bob").await, 1);
    });
}

#[test]
#[ignore = "slow"]
fn a_stalled_reader_stays_connected_and_catches_up_later() {
    run(async {
        let bench = Bench::new();
        let mut eve = bench.client("eve").await;
        let mut bob = bench.client("bob").await;
        let text = "x".repeat(8000);
        let mut sent = Vec::new();
        for _ in 0..3000 {
            let answer = eve.ask(&format!("5|bob|{text}")).await;
            let id = answer.strip_prefix("ok|sent|bob|").and_then(|rest| rest.split('|').next());
            sent.push(id.expect("bob is online").to_owned());
        }
        let undelivered = bench.undelivered("bob").await;
        assert!(undelivered > 100, "24 MB cannot all be in bob's kernel: {undelivered}");
        for id in sent {
            assert!(bob.line().await.starts_with(&format!("msg|{id}|eve|")));
        }
        bench.until_undelivered("bob", 0).await;
    });
}

#[test]
fn quit_takes_effect_although_the_client_keeps_sending() {
    run(async {
        let bench = Bench::new();
        let mut client = bench.tcp().await;
        client.line().await;
        client.say(&format!("12|a\nquit\n{}", "12|ignored\n".repeat(10_000))).await;
        assert_eq!(client.rest().await, "ok|ping|a\nok|quit\n");
        bench.until_closed(1).await;
    });
}

#[test]
fn client_ports_limit_and_count_connections() {
    run(async {
        let bench = Bench::new();
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let connection_limit = ConnectionLimit { all: 2, per_address: None };
        let (change, limits) = watch::channel(ConnectionSettings { session: Arc::new(config()), connection_limit });
        let mut client_ports = ClientPorts::new(Rc::new(SessionFactory::new(limits, bench.links.clone(), Vec::new())));
        client_ports.open(listener, PortProtocol::Lines);
        let mut clients = Vec::new();
        for _ in 0..2 {
            let mut client = Client::new(TcpStream::connect(address).await.expect("open"));
            assert!(client.line().await.starts_with("hello|1|1|"));
            clients.push(client);
        }
        let mut third = Client::new(TcpStream::connect(address).await.expect("open"));
        third.say("12").await;
        assert!(third.rest().await.starts_with("bye|TOO_MANY_CONNECTIONS|"));
        assert_eq!(client_ports.connections(), 2);
        drop(clients.pop());
        bench.until_closed(1).await;
        let mut fourth = Client::new(TcpStream::connect(address).await.expect("open"));
        assert!(fourth.line().await.starts_with("hello|"));
        change.send_modify(|limits| limits.connection_limit.all = 3);
        let mut fifth = Client::new(TcpStream::connect(address).await.expect("open"));
        assert!(fifth.line().await.starts_with("hello|"), "the limit was raised");
        client_ports.close();
        drop((clients, fourth, fifth));
        let all_gone = async {
            while client_ports.connections() > 0 {
                tokio::task::yield_now().await;
            }
        };
        timeout(Duration::from_secs(5), all_gone).await.expect("all are gone");
        assert!(TcpStream::connect(address).await.is_err(), "the door is closed");
    });
}

#[test]
fn a_gateway_session_is_charged_to_its_account_or_else_to_its_address() {
    run(async {
        let bench = Bench::new();
        let (near, far) = tokio::io::duplex(1000);
        let (reader, half) = tokio::io::split(far);
        let writer = Pipe { half, unacknowledged: Rc::default(), asked: Rc::default() };
        let user = Session::start_for_gateway(bench.peer(), reader, writer, Arc::new(config()), bench.links.clone());
        let mut lines = BufReader::new(near).lines();
        lines.next_line().await.expect("it greets");
        for (request, is_account) in [("ping\n", false), ("create|bob\n", true), ("logout\n", false)] {
            lines.get_mut().write_all(request.as_bytes()).await.expect("the session reads");
            let reply = lines.next_line().await.expect("the pipe works").expect("the session answers");
            assert_eq!(matches!(user.get(), User::Account(..)), is_account, "{reply}");
        }
    });
}
