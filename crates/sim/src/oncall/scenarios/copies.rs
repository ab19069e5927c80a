//! The copies of a monitor's notification, when the clocks jump by more than the hour for which they are recognised.

use super::*;

impl World {
    fn send_by_hook(&mut self, key: &str, time: u64, request: &str) -> String {
        self.ask_with_key(self.follower(), "page", key, &format!("monitor|{time}|{time}||hook|{request}"))
    }

    /// Sends a hook's trigger for an outage that began at `time`, and returns the word of its reply.
    fn trigger_by_hook(&mut self, key: &str, time: u64) -> String {
        let answer = self.send_by_hook(key, time, &format!("trigger|#ops||shop|down since {time}"));
        answer.split('|').nth(3).expect("a result").to_owned()
    }

    fn jump_two_hours(&mut self) {
        self.set_all_clocks(self.scenario.clock_off + 2 * HOUR_MS);
        // The replicas tell each other their clocks once a second.
        self.run_for(2 * SECOND);
    }
}

#[test]
fn a_copy_gets_the_reply_of_its_original_for_an_hour_and_is_then_a_reminder() {
    let mut world = start_team(1, scenario());
    let [_, key] = world.create_key("page");
    assert_eq!([11, 12, 12].map(|time| world.trigger_by_hook(&key, time)), ["new", "changed", "changed"]);
    world.jump_two_hours();
    assert_eq!(world.trigger_by_hook(&key, 12), "same");
    assert_eq!(world.names_in_events("triggered").len(), 1);
    assert!(world.names_in_events("resolved").is_empty());
}

#[test]
fn a_resolve_holds_the_copies_of_an_older_trigger_back_for_an_hour() {
    let mut world = start_team(1, scenario());
    let [_, key] = world.create_key("page");
    assert_eq!(world.trigger_by_hook(&key, 11), "new");
    assert_eq!(world.send_by_hook(&key, 20, "resolve|#ops|shop"), "ok|resolve|1");
    assert_eq!(world.trigger_by_hook(&key, 12), "same");
    world.jump_two_hours();
    assert_eq!([12, 13].map(|time| world.trigger_by_hook(&key, time)), ["new", "changed"]);
}
