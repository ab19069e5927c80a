//! Stars and reminders on real replicas.
//!
//! Holds: A reminder is sent exactly once.

use drill::wait_until;

use crate::support::harness::{PATIENCE, says, three, together};
use crate::support::person::Person;

#[test]
#[ignore = "slow"]
fn a_reminder_outlasts_an_outage_and_is_a_direct_message_like_any_other() {
    let _turn = together();
    let mut cluster = three();
    let mut anna = Person::new(&cluster, 1, "anna");
    anna.expect("join|#ops", "ok|join|#ops|1");
    let [first, second] = ["rotate the keys", "renew the lease"].map(|text| anna.sends("#ops", text).1);
    anna.expect("star|#ops", "ok|star");
    anna.expect(&format!("later|{first}|2000-01-01"), "ok|later");
    let reminder = anna.hears();
    assert_eq!((&*reminder.from, &reminder.text), ("@pager", &format!("Reminder: /#ops/{first}")));
    anna.expect(&format!("later|{second}|2s"), "ok|later");
    let all = cluster.ids();
    cluster.kill_all(&all).expect("they ran");
    for id in &all {
        cluster.spawn(*id).expect("it starts");
    }
    cluster.await_whole().expect("it serves again");

    let (mut anna, _) = Person::back(&cluster, 2, "anna");
    let both = || Some(anna.reply_to("history|@pager").data).filter(|lines| lines.len() >= 2);
    let history = wait_until("the second reminder comes", PATIENCE, both).expect("it is due");
    assert!(history.len() == 2 && history[1].ends_with(&format!("|Reminder: /#ops/{second}")), "{history:?}");
    assert_eq!(anna.reply_to("later").data, [first, second].map(|id| format!("later|{id}|#ops|-")));
    assert_eq!(anna.reply_to("star").data, ["star|#ops"]);
    anna.expect(&format!("read|@pager|{}", reminder.id), &format!("ok|read|@pager|{}", reminder.id));
    let chats = anna.reply_to("chats").data;
    assert!(chats[0].starts_with("chat|@pager|") && chats[0].ends_with("|1|"), "{chats:?}");
    anna.expect(&format!("erase|{}", reminder.id), "ok|erase|1");
    anna.expect("delete", "ok|delete|anna");
    cluster.terminate(2).expect("it ran");
    assert!(says(&cluster, 0, &["verify", "-i", "2"]).contains("it matches the log"));
}
