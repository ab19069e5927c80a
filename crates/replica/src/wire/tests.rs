//! Every frame round-trips however its bytes are split, and no input makes the decoder panic.
//!
//! Holds: No input crashes a replica or makes its memory grow without a bound.

use bytes::{Bytes, BytesMut};
use chat::{AccountId, DisplayName, FileHash, FormerTicket, Name, TicketId};
use plainsong_consensus::Checkpoint;
use plainsong_consensus::*;

use super::handshake::{Credentials, Hello, LinkRefusal, Side, Transcript, parse_refusal, print_nonce};
use super::testkit::{hello, member};
use super::*;

fn lingering(label: Option<&str>) -> PeerLine {
    let ticket = FormerTicket { id: TicketId(57), label: label.and_then(DisplayName::parse) };
    PeerLine::Lingering(LingeringLine::Began { account: AccountId(3), session: 9, ticket })
}
use crate::machine::FLOOR;

fn address(id: u16) -> Address {
    Address::new(ReplicaId(id), format!("127.0.0.1:500{id}"), format!("[::1]:700{id}"))
}

fn samples() -> Vec<PeerLine> {
    let record = Founding {
        cluster: ClusterId(0xbeef),
        mode: Mode::Quorum,
        members: vec![member(1), member(2)],
        format: Format(0),
    };
    let entry = |index, body| Entry { index: Index(index), term: Term(3), time: 1_795_185_601_123, body };
    let entries = vec![
        entry(1, Body::Founding(record.clone())),
        entry(2, Body::Noop),
        entry(
            3,
            Body::Membership(Membership {
                voters: vec![member(1)],
                removed: vec![member(2)],
                addresses: vec![address(1)],
            }),
        ),
        entry(4, Body::Command(Bytes::from_static(b"+1.a0.7.41|bob#12|5|alice|hi|there"))),
        entry(5, Body::Allow(Format(1))),
    ];
    let snapshot = Snapshot {
        base: Base { index: Index(3), term: Term(3), time: 1_795_185_601_123, digest: u64::MAX },
        named: vec![entries[0].clone(), entries[2].clone()],
        cluster: None,
        bytes: 81_920,
        checksum: 0xdead_beef,
    };
    let name = |n| Name::fold(n).expect("a good name");
    let term = Term(3);
    let last = Index(9);
    let last_term = Term(2);
    let run = |boot| Run { boot: Boot(boot), nonce: 0xbeef };
    let id = ViewId { number: 9, proposer: member(2), boot: Boot(4) };
    let view = View { id, base: ViewId::NONE, members: vec![(member(1), run(3)), (member(2), run(4))] };
    let frames = vec![
        Frame::PreVote { term, last, last_term },
        Frame::PreVoteReply { term, granted: true },
        Frame::Vote { term, last, last_term },
        Frame::VoteReply { term, granted: false },
        Frame::Append { term, prev: Index(0), prev_term: Term(0), commit: Index(2), entries: entries.clone() },
        Frame::Append { term, prev: last, prev_term: last_term, commit: Index(2), entries: vec![] },
        Frame::Snapshot { term, snapshot: Snapshot { named: entries[..1].to_vec(), ..snapshot.clone() } },
        Frame::Snapshot { term, snapshot: Snapshot { cluster: Some(ClusterId(7)), ..snapshot } },
        Frame::AppendOk { term, matched: DurableIndex::claimed_by_peer(Index(7)) },
        Frame::AppendReject { term, prev: last, hint: Index(4), hint_term: Term(1) },
        Frame::TimeoutNow { term },
        Frame::ReadIndex { term, id: 77 },
        Frame::ReadIndexReply { term, id: 77, index: Index(u64::try_from(i64::MAX).expect("positive")) },
        Frame::Forward { term, payloads: vec![Bytes::from_static(b"-1.a0.7.41|x"), Bytes::from_static(b"y|z")] },
        Frame::Forward { term, payloads: vec![] },
        Frame::Change { term, id: 7, change: MemberChange::Join(member(6), address(6)) },
        Frame::Change { term, id: 8, change: MemberChange::Remove(ReplicaId(2)) },
        Frame::ChangeReply { term, id: 7, verdict: ChangeVerdict::Noted },
        Frame::ChangeReply { term, id: 8, verdict: ChangeVerdict::Refused(ChangeRefusal::Unknown(ReplicaId(2))) },
        Frame::Heartbeat { term, round: Round(5), commit: Index(4) },
        Frame::HeartbeatReply { term, round: Round(5), received: Index(4) },
        Frame::Found(record),
        Frame::FoundingStatus { cluster: None, state: FoundingState::Blank },
        Frame::FoundingStatus { cluster: Some(ClusterId(7)), state: FoundingState::Sealed },
        Frame::View(ViewFrame::Propose(view.clone())),
        Frame::View(ViewFrame::Accepted(id)),
        Frame::View(ViewFrame::Installed(view)),
        Frame::View(ViewFrame::Report { installed: ViewId::NONE, promised: id, warm: true }),
    ];
    let hash = FileHash([0xa0; 32]);
    let news = ReplicaReport {
        id: ReplicaId(3),
        up: true,
        votes: false,
        full: true,
        applied: Index(12),
        checkpoint: Checkpoint { index: Index(64), digest: u64::MAX },
    };
    frames
        .into_iter()
        .map(PeerLine::Frame)
        .chain([
            PeerLine::Presence(Presence { full: true, ..Presence::default() }),
            PeerLine::Presence(Presence { online: vec![name("alice"), name("bob")], ..Presence::default() }),
            PeerLine::Presence(Presence { offline: vec![name("carol")], ..Presence::default() }),
            PeerLine::Restored(member(2), Run { boot: Boot(3), nonce: 0xdead }),
            PeerLine::Removed(member(2), Run { boot: Boot(3), nonce: 0xdead }),
            PeerLine::Fetch(FetchChunk { copy: 0xdead_beef, offset: 0 }),
            PeerLine::Chunk(Chunk { copy: u64::MAX, offset: 7, bytes: Bytes::from_static(b"|\n\0news|\xff\n") }),
            PeerLine::Chunk(Chunk { copy: 1, offset: 0, bytes: Bytes::new() }),
            PeerLine::Report(vec![]),
            PeerLine::Clock(1_795_000_000_000),
            PeerLine::Disk(2_000),
            PeerLine::Behind(true),
            PeerLine::LowSpace(true),
            lingering(None),
            lingering(Some("a|b")),
            PeerLine::Lingering(LingeringLine::Ended { account: AccountId(3), session: 9 }),
            PeerLine::Release("0.3.0".into()),
            PeerLine::Ping(41),
            PeerLine::Pong(41),
            PeerLine::StandIn(ReplicaId(2)),
            PeerLine::Links(LinkReport { from: ReplicaId(2), leader: None, is_complete: false, links: Vec::new() }),
            PeerLine::Links(LinkReport {
                from: ReplicaId(2),
                leader: Some(ReplicaId(1)),
                is_complete: true,
                links: vec![PeerLink { peer: ReplicaId(3), is_up: false, round_trip_ms: 90 }],
            }),
            PeerLine::File(FileLine::Keep { hash, bytes: 9, upto: Index(7) }),
            PeerLine::File(FileLine::Kept { hash, upto: Index(7) }),
            PeerLine::File(FileLine::Behind(true)),
            PeerLine::File(FileLine::Fetch { hash, offset: 3 }),
            PeerLine::File(FileLine::Part { hash, offset: 3, bytes: Bytes::from_static(b"\nfile|\xff\n") }),
            PeerLine::File(FileLine::Part { hash, offset: 9, bytes: Bytes::new() }),
            PeerLine::Report(vec![news, news]),
        ])
        .collect()
}

#[test]
fn every_frame_round_trips_however_the_bytes_are_split() {
    let mut bytes = BytesMut::new();
    for line in &samples() {
        encode(line, &mut bytes);
    }
    for cut in [1, 2, 3, 7, 64, bytes.len()] {
        let mut decoder = Decoder::new(4096);
        let mut buffer = BytesMut::new();
        let mut read = Vec::new();
        for chunk in bytes.chunks(cut) {
            buffer.extend_from_slice(chunk);
            while let Some(line) = decoder.next(&mut buffer).expect("our own lines are good") {
                read.push(line);
            }
        }
        assert_eq!(read, samples(), "cut into pieces of {cut}");
        assert!(buffer.is_empty());
    }
}

#[test]
fn the_decoder_never_panics_and_buffers_a_bounded_number_of_bytes() {
    let mut random = fastrand::Rng::with_seed(7);
    let mut good = BytesMut::new();
    for line in &samples() {
        encode(line, &mut good);
    }
    for _ in 0..2_000 {
        let mut bytes = good.to_vec();
        for _ in 0..random.usize(1..8) {
            let at = random.usize(..bytes.len());
            bytes[at] = random.u8(..);
        }
        let mut decoder = Decoder::new(512);
        let mut buffer = BytesMut::from(&bytes[..]);
        while let Ok(Some(_)) = decoder.next(&mut buffer) {}
    }
    let mut endless = BytesMut::from(&vec![b'x'; 600][..]);
    assert_eq!(Decoder::new(512).next(&mut endless), Err(BadLine::TooLong(512)));
}

/// The limit also applies when the end of the line arrives in the same read.
#[test]
fn a_line_over_the_limit_is_refused_however_it_arrives() {
    let lines = format!("forward|1|1\n{}\n", "x".repeat(511));
    let head = "forward|1|1\n".len();
    for (line_bytes_max, taken) in [(512, true), (511, false)] {
        for cut in [1, head, lines.len() - 1, lines.len()] {
            let mut decoder = Decoder::new(line_bytes_max);
            let mut buffer = BytesMut::new();
            let mut read = Ok(None);
            for chunk in lines.as_bytes().chunks(cut) {
                buffer.extend_from_slice(chunk);
                read = decoder.next(&mut buffer);
                if read.is_err() {
                    break;
                }
            }
            assert_eq!(matches!(read, Ok(Some(_))), taken, "{line_bytes_max}, cut into pieces of {cut}");
            assert_eq!(read.is_err(), !taken);
        }
    }
}

/// For example, the store cannot hold a boot count of 2^64 - 1.
#[test]
fn a_hello_with_a_number_too_large_to_store_is_refused() {
    let good = "hello|2|data|plainsong|3|1.a0|7|dead|-|blank|beef|0|41|0|0|1234";
    assert!(Hello::parse(good).is_ok());
    for (from, to) in
        [("|7|", "|18446744073709551615|"), ("|41|", "|9223372036854775808|"), ("|3|", "|+3|"), ("|7|", "|+7|")]
    {
        let bad = good.replacen(from, to, 1);
        assert_eq!(Hello::parse(&bad), Err(LinkRefusal::NotAReplica), "{bad}");
    }
}

#[test]
fn a_corrupt_or_oversized_chunk_ends_the_link() {
    let read = |lines: &[u8]| Decoder::new(4096).next(&mut BytesMut::from(lines));
    let mut good = BytesMut::new();
    let chunk = PeerLine::Chunk(Chunk { copy: 1, offset: 0, bytes: Bytes::from_static(b"hello") });
    encode(&chunk, &mut good);
    assert_eq!(read(&good), Ok(Some(chunk)));
    for at in good.len() - 6..good.len() {
        let mut bad = good.to_vec();
        bad[at] ^= 1;
        assert!(read(&bad).is_err(), "byte {at}");
    }
    assert!(read(format!("chunk|1|0|{}|1\n", super::limits::CHUNK_BYTES_MAX + 1).as_bytes()).is_err());
}

/// Each of these would otherwise fail an assertion in the log.
#[test]
fn an_append_that_contradicts_itself_is_refused() {
    let read = |lines: &str| Decoder::new(4096).next(&mut BytesMut::from(lines));
    let good = "append|3|41|2|40|2\nentry|42|2|7|0|noop\nentry|43|3|6|0|noop\n";
    assert!(matches!(read(good), Ok(Some(PeerLine::Frame(Frame::Append { .. })))));
    let bad = [
        ("a gap after the entry before", "append|3|41|2|40|1\nentry|43|3|7|0|noop\n"),
        ("a gap between", "append|3|41|2|40|2\nentry|42|3|7|0|noop\nentry|44|3|7|0|noop\n"),
        ("a term that falls", "append|3|41|2|40|2\nentry|42|3|7|0|noop\nentry|43|2|7|0|noop\n"),
        ("a term below that of the entry before", "append|3|41|2|40|1\nentry|42|1|7|0|noop\n"),
        ("a term above the leader's", "append|3|41|2|40|1\nentry|42|4|7|0|noop\n"),
        ("no entry can follow", "append|3|9223372036854775807|2|40|1\nentry|9223372036854775807|3|7|0|noop\n"),
    ];
    for (what, lines) in bad {
        assert!(matches!(read(lines), Err(BadLine::Unknown { .. })), "{what}");
    }
}

#[test]
fn a_snapshot_whose_founding_record_is_not_the_first_entry_is_refused() {
    for (index, is_valid) in [(1, true), (2, false)] {
        let mut offer = samples().into_iter().find(|line| matches!(line, PeerLine::Frame(Frame::Snapshot { .. })));
        let Some(PeerLine::Frame(Frame::Snapshot { snapshot, .. })) = &mut offer else { panic!("there is a sample") };
        snapshot.named[0].index = Index(index);
        let mut bytes = BytesMut::new();
        encode(&offer.expect("there is a sample"), &mut bytes);
        assert_eq!(Decoder::new(4096).next(&mut bytes).is_ok(), is_valid, "at index {index}");
    }
}

/// The error is logged, and the line may contain a password hash.
#[test]
fn the_error_for_a_bad_line_does_not_quote_it() {
    let transcript = |lines: &str| Decoder::new(4096).next(&mut BytesMut::from(lines)).expect_err(lines).to_string();
    for lines in ["forward|x|$argon2id$x\n", "append|3|41|2|40|1\nentry|42|x|7|1|+1.a0.7.41||1|bob|$argon2id$x\n"] {
        assert!(!transcript(lines).contains("argon2"), "{}", transcript(lines));
    }
    assert!(transcript("append|x\n").contains("8 bytes that begin with \"append\""), "{}", transcript("append|x\n"));
    assert!(transcript("GET / HTTP/1.1\r\n").contains("\"GET\""));
}

#[test]
fn malformed_member_changes_and_verdicts_are_rejected() {
    for text in ["", "join", "join|6.a0|7 h:1 h:2", "join|6.a0|6 h:1", "remove|x", "remove|70000", "no|quorum|1|2"] {
        assert_eq!((parse::<MemberChange>(text), parse::<ChangeVerdict>(text)), (None, None), "{text}");
    }
}

#[test]
fn a_hello_round_trips_and_a_mismatch_is_refused_with_the_reason() {
    let members = [ReplicaId(1), ReplicaId(2)];
    let dialer = hello(2, 1);
    let acceptor = hello(1, 2);
    assert_eq!(Hello::parse(&dialer.print()), Ok(dialer.clone()));
    assert_eq!(Hello::parse(&format!("{}|abc", acceptor.print())), Err(LinkRefusal::NotAReplica), "one field too many");
    assert_eq!(dialer.check(&acceptor, |id| members.contains(&id)), Ok(()));
    assert_eq!(Hello::parse("1|bob"), Err(LinkRefusal::NotAReplica));
    assert_eq!(Hello::parse("hello"), Err(LinkRefusal::NotAReplica));
    assert_eq!(Hello::parse("hello|9|data"), Err(LinkRefusal::Version("9".into())));
    assert_eq!(
        hello(3, 1).check(&acceptor, |id| members.contains(&id)),
        Err(LinkRefusal::UnknownReplica(ReplicaId(3)))
    );
    assert_eq!(
        hello(1, 1).check(&acceptor, |id| members.contains(&id)),
        Err(LinkRefusal::UnknownReplica(ReplicaId(1)))
    );
    assert_eq!(hello(2, 2).check(&acceptor, |id| members.contains(&id)), Err(LinkRefusal::OtherReplica(ReplicaId(2))));
    let mut other = dialer.clone();
    other.who.cluster = Some(ClusterId(8));
    assert_eq!(other.check(&acceptor, |id| members.contains(&id)), Err(LinkRefusal::OtherCluster));
    other.who.cluster = None;
    assert_eq!(
        other.check(&acceptor, |id| members.contains(&id)),
        Ok(()),
        "a blank replica may meet any cluster of its name"
    );
    other.cluster_name = "other".into();
    assert_eq!(
        other.check(&acceptor, |id| members.contains(&id)),
        Err(LinkRefusal::ClusterNameMismatch("plainsong".into()))
    );
    let mut older = dialer.clone();
    older.who.reads = Format(FLOOR.0 - 1);
    let mut acceptor = acceptor.clone();
    acceptor.who.uses = Format(0);
    assert_eq!(older.check(&acceptor, |id| members.contains(&id)), Err(LinkRefusal::BelowFloor(ReplicaId(2))));
    older.who.reads = FLOOR;
    acceptor.who.reads = Format(FLOOR.0 + 1);
    acceptor.who.uses = acceptor.who.reads;
    assert_eq!(older.check(&acceptor, |id| members.contains(&id)), Err(LinkRefusal::Outdated(ReplicaId(2))));
    assert_eq!(
        acceptor.check(&older, |id| members.contains(&id)),
        Err(LinkRefusal::Outdated(ReplicaId(2))),
        "nor is it dialed"
    );
    acceptor.who.uses = FLOOR;
    assert_eq!(older.check(&acceptor, |id| members.contains(&id)), Ok(()), "what nobody uses it need not read");
}

/// What was said when the dialer is about to prove itself.
fn conversation(secret: &str, nonces: (u128, u128)) -> Transcript {
    let mut transcript = Transcript::new(&Credentials::new("plainsong", secret), None);
    transcript.add(&Hello { nonce: nonces.0, ..hello(2, 1) }.print());
    transcript.add(&print_nonce(nonces.1));
    transcript
}

#[test]
fn a_proof_is_bound_to_its_side_secret_and_connection() {
    let transcript = conversation("friend", (1, 2));
    let line = transcript.clone().prove(Side::Dialer, "proof");
    assert_eq!(transcript.clone().check(Side::Dialer, &line), Ok("proof"));
    let hears = |mut transcript: Transcript, side, line: &str| transcript.check(side, line).map(str::to_owned);
    for (what, heard) in [
        ("another secret", hears(conversation("mellon", (1, 2)), Side::Dialer, &line)),
        ("the other side's", hears(transcript.clone(), Side::Acceptor, &line)),
        ("of an earlier dial", hears(conversation("friend", (3, 2)), Side::Dialer, &line)),
        ("of an earlier answer", hears(conversation("friend", (1, 3)), Side::Dialer, &line)),
        ("of another line", hears(transcript.clone(), Side::Dialer, &line.replace("proof", "found"))),
        ("none", hears(transcript.clone(), Side::Dialer, "proof")),
        ("an empty one", hears(transcript.clone(), Side::Dialer, "proof|")),
    ] {
        assert_eq!(heard, Err(LinkRefusal::WrongSecret), "{what}");
    }
    let mut other_cluster = Transcript::new(&Credentials::new("another", "friend"), None);
    assert_ne!(other_cluster.prove(Side::Dialer, "x"), {
        Transcript::new(&Credentials::new("plainsong", "friend"), None).prove(Side::Dialer, "x")
    });
}

/// Otherwise a replica of another cluster, reached through a wrong address, could end this process.
#[test]
fn a_fatal_refusal_needs_a_proof_of_the_secret() {
    let ours = conversation("friend", (1, 2));
    let theirs = conversation("mellon", (1, 2));
    let earlier = conversation("friend", (3, 2));
    let hears = |line: &str| parse_refusal(line, &mut ours.clone()).map(|why| why.map(str::to_owned));
    for refused in [LinkRefusal::DuplicateId(ReplicaId(2)), LinkRefusal::Removed(member(2))] {
        assert_eq!(hears(&refused.print(&mut ours.clone())), Ok(Some(refused.to_string())));
        assert_eq!(hears(&refused.print(&mut theirs.clone())), Err(LinkRefusal::WrongSecret));
        assert_eq!(
            hears(&refused.print(&mut earlier.clone())),
            Err(LinkRefusal::WrongSecret),
            "said to an earlier hello"
        );
        assert_eq!(hears(&format!("refuse|{refused}")), Err(LinkRefusal::WrongSecret), "unproven");
    }
    // What ends nothing needs no proof: the secrets may be what differs.
    let why = LinkRefusal::OtherCluster;
    assert_eq!(hears(&why.print(&mut theirs.clone())), Ok(Some(why.to_string())));
    assert_eq!(hears("nonce|1"), Ok(None));
}

/// Otherwise a small entry could keep a whole read buffer in memory.
#[test]
fn an_entry_does_not_retain_its_read_buffer() {
    let body = Body::Command(Bytes::from_static(b"+1.a0.7.41;a9|ann#1|5|bob|hi"));
    let entries = vec![Entry { index: Index(2), term: Term(1), time: 1, body }];
    let append = Frame::Append { term: Term(1), prev: Index(1), prev_term: Term(1), commit: Index(1), entries };
    let mut buffer = BytesMut::with_capacity(4096);
    let mut decoder = Decoder::new(4096);
    encode(&PeerLine::Frame(append.clone()), &mut buffer);
    let read = decoder.next(&mut buffer);
    assert!(buffer.try_reclaim(4096), "the buffer is shared");
    assert_eq!(read, Ok(Some(PeerLine::Frame(append))));
}
