//! Tests of who inherits a room, and whom the owner of a private room can add again.

use crate::access::accounts::{done, operator};
use crate::support::harness::{three, together};
use crate::support::person::Person;

#[test]
#[ignore = "slow"]
fn the_next_person_and_no_program_inherits_the_room_of_a_closed_account() {
    let _turn = together();
    let cluster = three();
    done(&operator(&cluster, &["create", "cron", "--generate", "--join", "#ops"], ""));
    let mut ann = Person::new(&cluster, 1, "ann");
    ann.expect("join|#ops", "ok|join|#ops|2");
    done(&operator(&cluster, &["create", "monitor", "--ticket", "--join", "#ops"], ""));
    let mut bob = Person::new(&cluster, 2, "bob");
    bob.expect("join|#ops", "ok|join|#ops|4");
    bob.expect("set|#ops|topic|disks", "err|FORBIDDEN|*");
    done(&operator(&cluster, &["close", "ann"], ""));
    bob.expect("set|#ops|topic|disks", "ok|set|#ops");
}

#[test]
fn the_owner_adds_someone_who_left_a_private_room_again_once_a_day() {
    let _turn = together();
    let cluster = three();
    let mut ann = Person::new(&cluster, 1, "ann");
    let mut bob = Person::new(&cluster, 2, "bob");
    ann.expect("join|#ops", "ok|join|#ops|1");
    ann.expect("set|#ops|access|closed", "ok|set|#ops");
    ann.expect("join|#ops|bob", "ok|join|#ops|2");
    bob.expect("leave|#ops", "ok|leave|#ops");
    bob.expect("block|ann", "ok|block|ann");
    ann.expect("join|#ops|bob", "err|FORBIDDEN|*");
    bob.expect("unblock|ann", "ok|unblock|ann");
    ann.expect("@k|join|#ops|bob", "@k|ok|join|#ops|2");
    bob.expect("leave|#ops", "ok|leave|#ops");
    ann.expect("@k|join|#ops|bob", "@k|ok|join|#ops|2");
    ann.expect("@k|join|#ops|ann", "@k|err|KEY_REUSED|*");
    ann.expect("join|#ops|bob", "err|FORBIDDEN|*");
    bob.expect("send|#ops|am I in?", "err|NOT_A_MEMBER|*");
}
