//! The batches of an import on one connection.

use std::ops::RangeInclusive;

use chat::ImportRecord;
use plainsong_replica::wire::operator::{ImportBatch, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::PeerAccess;
use plainsong_server::config::Config;
use plainsong_server::operator::{ImportStream, OperatorConnection};

use super::*;

fn batch(numbers: RangeInclusive<u64>) -> OperatorRequest {
    let record = |number| {
        let step = if number == 1 { "begin|9|0|8192|0".to_owned() } else { format!("room|#r{number}|") };
        ImportRecord::parse(&format!("{:016}|{number}|{step}", 1)).expect("a record")
    };
    OperatorRequest::Import(ImportBatch(numbers.map(record).collect()))
}

#[test]
fn batches_are_answered_in_their_order_and_a_repeat_or_a_gap_has_no_effect() {
    let _turn = together();
    let cluster = start(1, "");
    let access = PeerAccess::of(&Config::load(&cluster.config()).expect("a config")).expect("the secret is readable");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let address = cluster.internal_address(1).to_string();
        let connection = OperatorConnection::open(&address, &access).await.expect("it answers");
        let (answer, stream) = ImportStream::open(connection, &batch(1..=1)).await.expect("an answer");
        assert_eq!(answer.reply, Some(OperatorReply::Imported(1)));
        let mut stream = stream.expect("the member takes more");
        for round in [vec![(2..=3, 3), (4..=4, 4), (3..=5, 5), (8..=9, 5)], vec![(6..=6, 6)]] {
            for (numbers, _) in &round {
                stream.send(&batch(numbers.clone())).await.expect("sent");
            }
            for (_, applied) in round {
                assert_eq!(stream.receive().await.expect("an answer").reply, Some(OperatorReply::Imported(applied)));
            }
        }
    });
    assert_eq!(printed(&cluster, &["room", "list"]).matches("#r").count(), 5);
}
