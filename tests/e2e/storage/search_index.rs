//! A damaged search index: `verify` reports it, and the replica logs it and rebuilds it.

use rusqlite::Connection;

use drill::wait_until;

use crate::support::harness::{PATIENCE, await_log, says, start, together};
use crate::support::person::Person;

/// The bit is in the table `parts`. Both the diagnostic log and `verify` must report the damage.
#[test]
#[ignore = "slow"]
fn a_flipped_bit_in_the_index_is_reported_and_hides_no_message() {
    let _turn = together();
    let mut cluster = start(1, "");
    let mut ann = Person::new(&cluster, 1, "ann");
    ann.expect("join|#ops", "ok|join|*");
    // So many different words fill a segment, which is then written to the file.
    for n in 0..120 {
        let words: String = (0..900).map(|word| format!(" w{n}x{word}")).collect();
        ann.expect(&format!("send|#ops|group{}{words}", n % 3), "ok|sent|*");
    }
    let file = cluster.data_dir(1).join("search.db");
    let has_segment = || {
        ann.expect("find|group0", "ok|find|40");
        Connection::open(&file).ok()?.query_row("SELECT 1 FROM parts", [], |_| Ok(())).ok()
    };
    wait_until("a segment is written", PATIENCE, has_segment).expect("it is full");
    assert!(says(&cluster, 0, &["verify", "-i", "1"]).contains("index  search.db: sound"), "while it runs");
    cluster.terminate(1).expect("it ran");

    let flip = "UPDATE parts SET after = (after | 64) - (after & 64)";
    Connection::open(&file).and_then(|index| index.execute_batch(flip)).expect("it is changed");
    let report = says(&cluster, 65, &["verify", "-i", "1"]);
    assert!(report.contains("search.db is damaged") && report.contains("next: "), "{report}");

    cluster.restart(1).expect("it starts");
    let (mut ann, _) = Person::back(&cluster, 1, "ann");
    for group in 0..3 {
        ann.expect(&format!("find|group{group}"), "ok|find|40");
    }
    await_log(&cluster, 1, "search.db is damaged");
    says(&cluster, 0, &["verify", "-i", "1"]);
}
