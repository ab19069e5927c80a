//! The keys of `plainsong demo`.

use super::pty::Terminal;

#[test]
#[ignore = "slow"]
fn an_alert_waits_while_the_demo_has_no_majority_and_pages_after_a_restart() {
    let mut demo = Terminal::run(&["demo"]);
    demo.expect("leads.");
    demo.type_in("k");
    demo.expect("Killed replica");
    demo.expect("leads now");
    demo.type_in("k");
    demo.expect("no majority");
    demo.type_in("a");
    demo.expect("until a majority is back");
    demo.type_in("r");
    demo.expect("Restarted replica");
    demo.expect("Restarted replica");
    demo.expect("PAGE for you");
    demo.type_in("q");
    demo.expect("its data is deleted");
    assert_eq!(demo.end(), 0);
}
