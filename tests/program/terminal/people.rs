//! Display names, pauses, pins and mentions in a terminal.

use super::{ask, client_at, cluster};

const BELL: char = '\x07';

#[test]
#[ignore = "slow"]
fn a_team_uses_display_names_pauses_and_pins() {
    let cluster = cluster();
    let mut alice = client_at(&cluster, 1, "alice");
    alice.type_in("/name Zoë O'Brien\r");
    alice.expect("others see you as alice \"Zoë O'Brien\"");
    alice.type_in("/join #ops\r");
    alice.expect("nobody else is here yet");
    alice.type_in("the runbook, for @bob and @bbo and @here\r");
    alice.expect("@bob alerted no one: bob is not in #ops");
    alice.expect("@bbo alerted no one: no account has this name");
    alice.type_in("/pin\r");
    alice.expect("you pinned alice: the runbook");
    alice.type_in("/quiet 22-7 Europe/Berlin\r");
    alice.expect("your quiet hours are 22:00-07:00 (Europe/Berlin)");
    alice.type_in("/quiet off\r");
    alice.expect("you have no quiet hours");
    alice.type_in("/pause tomorrow\r");
    alice.expect("notifications are paused until ");

    // Bob finds her by her display name, and sees the pin.
    let mut bob = client_at(&cluster, 2, "bob");
    bob.type_in("/people zoe\r");
    bob.expect("alice \"Zoë O'Brien\"  paused until ");
    bob.type_in("/join #ops\r");
    bob.expect("alice \"Zoë O'Brien\": the runbook");
    bob.expect("pinned by alice");
    bob.type_in("/pins\r");
    bob.expect("alice to #ops: the runbook");
    bob.expect("1 pinned message in #ops");
    bob.type_in("/unpin\r");
    alice.expect("bob unpinned alice: the runbook");
    alice.type_in("/topicby members\r");
    bob.expect("alice let all members set the topic");
    bob.type_in("/topic ours\r");
    alice.expect("bob set the topic: ours");

    // While she is paused, only a page rings.
    bob.type_in("/to alice\r");
    bob.expect("alice has paused notifications until ");
    bob.type_in("are you there?\r");
    alice.expect("bob (to you): are you there?");
    let shown = alice.everything();
    assert!(!shown.contains(BELL) && !shown.contains("@here alerted"), "{shown:?}");
    let mut pager = super::bob(&cluster);
    ask(&mut pager, "trigger|#ops|alice||disk 3 is full");
    alice.expect(&BELL.to_string());
    alice.expect("paged you");
    alice.type_in("/resume\r");
    alice.expect("notifications are on");
    ask(&mut pager, "send|#ops|@channel it is back");
    alice.expect(&BELL.to_string());
    alice.expect("bob: @channel it is back");
}
