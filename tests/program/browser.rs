//! Runs the web client's tests in `tests/browser`: its logic in Node.js, and the whole client in Chromium.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use crate::node::{find_program, run_tests};

const BROWSERS: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];

#[test]
#[ignore = "needs Node.js"]
fn the_unit_tests_of_the_web_client_pass() {
    run_tests(&mut Command::new("node"), "browser", &[]);
}

/// Runs the tests of a file in a browser, against the cluster in memory or replicas that the file starts.
fn browse(file: &str) {
    browse_with(&mut Command::new("node"), file);
}

fn browse_with(node: &mut Command, file: &str) {
    let browser = env::var_os("PLAINSONG_BROWSER").map_or_else(|| find_program(&BROWSERS), PathBuf::from);
    run_tests(node.env("PLAINSONG_BROWSER", browser), "browser", &[file]);
}

/// The built-in config has fixed ports, so this runs in a network of its own.
#[test]
#[ignore = "needs root, Chromium and ntfy"]
fn the_readme_and_the_screens_lead_from_an_empty_directory_to_an_acknowledged_page() {
    let mut node = Command::new("unshare");
    node.args(["--net", "sh", "-c", "ip link set lo up && exec node \"$@\"", "sh"]).env("PLAINSONG_ISOLATED", "1");
    browse_with(&mut node, "accounts/first-minutes.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_shows_and_keeps_an_account_only_while_it_is_signed_in() {
    browse("accounts/account.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_supports_everyday_use_by_a_team() {
    browse("chat/team.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_has_stars_quotes_and_a_search_of_all_public_rooms() {
    browse("chat/everyday.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_monday_morning_with_many_rooms_and_faces_is_accessible() {
    browse("chat/monday-morning.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_sends_and_shows_pictures_and_files() {
    browse("chat/files.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn each_action_in_a_browser_takes_effect_once_or_is_shown_as_refused() {
    browse("connection/outbox.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn an_action_that_has_waited_too_long_needs_a_confirmation() {
    browse("connection/overdue-actions.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn an_edit_in_a_browser_neither_cuts_a_message_nor_overwrites_a_later_one() {
    browse("connection/edits.mjs");
}

#[test]
#[ignore = "needs the previous release and Chromium"]
fn old_tabs_and_what_they_have_stored_cause_no_late_action_and_no_cut_text() {
    browse("connection/old-tabs.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_signs_out_at_all_addresses_and_keeps_releases_apart() {
    browse("connection/addresses.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_leaves_a_replica_that_cannot_reach_the_leader() {
    browse("connection/cut-off-replica.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_preserves_the_content_of_pictures() {
    browse("chat/pictures.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_shows_faces_statuses_and_the_previews_of_photos() {
    browse("chat/faces.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_removes_the_location_from_videos() {
    browse("chat/videos.mjs");
}

#[test]
#[ignore = "needs Chromium, ImageMagick, ExifTool and FFmpeg"]
fn photos_and_videos_tell_nothing_that_their_sender_does_not_see() {
    browse("chat/hidden-content.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_keeps_order_and_shows_the_true_status_during_outages() {
    browse("connection/outages.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_draws_only_what_has_changed_and_is_within_its_size_budget() {
    browse("chat/drawing.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_handles_hundreds_of_chats() {
    browse("chat/many-chats.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_works_on_slow_phones_and_after_sleep() {
    browse("connection/slow-phones.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_supports_a_team_on_its_first_day() {
    browse("chat/first-day.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_supports_habits_from_other_chat_programs() {
    browse("chat/habits.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_books_a_holiday_and_swaps_a_shift() {
    browse("oncall/holiday.mjs");
    browse("oncall/schedule-entries.mjs");
    browse("oncall/duty-reminders.mjs");
}

#[test]
#[ignore = "needs Chromium and ntfy"]
fn schedules_that_are_entered_in_a_browser_page_the_lead_and_the_manager_in_order() {
    browse("oncall/escalation.mjs");
}

#[test]
#[ignore = "needs Node.js"]
fn the_second_run_of_the_schedules_in_the_manual_changes_nothing() {
    run_tests(&mut Command::new("node"), "browser", &["oncall/moving-in.mjs"]);
}

#[test]
#[ignore = "needs Chromium"]
fn ordinary_slips_in_a_browser_silence_no_outage_and_wake_no_other_team() {
    browse("oncall/seen-answers.mjs");
}

#[test]
#[ignore = "needs Chromium, OpenSSL and ntfy"]
fn each_way_of_losing_access_leaves_what_the_manual_says() {
    browse("accounts/access-table.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_signs_a_lost_device_out() {
    browse("accounts/devices.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_deletes_the_chats_to_which_it_has_lost_access() {
    browse("accounts/lost-access.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_says_what_a_new_password_or_a_suspension_does() {
    browse("accounts/no-surprises.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_sets_up_a_rotation_and_acknowledges_incidents() {
    browse("oncall/basics.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn every_state_of_the_web_client_is_accessible_and_fits_its_screen() {
    browse("chat/accessibility.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_states_of_names_links_admins_and_pins_are_accessible_and_fit_their_screen() {
    browse("chat/accessibility-of-people.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_web_client_works_in_a_real_browser_while_replicas_die_and_hang() {
    browse("chat/run.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_team_of_six_is_set_up_with_one_shell_command_and_a_browser() {
    browse("accounts/onboarding.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn an_imported_team_finds_its_accounts_and_group_chats() {
    browse("accounts/imported-team.mjs");
}

#[test]
#[ignore = "needs Chromium, curl, nginx, Alertmanager and Apprise"]
fn the_recipes_that_a_browser_shows_for_integrations_work() {
    browse("oncall/integrations.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn an_integration_key_works_only_where_it_belongs() {
    browse("oncall/integration-keys.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_shows_the_result_of_each_page() {
    browse("oncall/page-results.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_serves_a_team_through_a_week_on_call() {
    browse("oncall/week.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_looks_back_at_a_week_of_incidents() {
    browse("oncall/look-back.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn replicas_keep_the_past_of_incidents() {
    browse("oncall/incident-archive.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_opens_old_messages_and_threads() {
    browse("chat/history.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_hands_out_links_to_the_common_name() {
    browse("connection/common-name.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_push_rings_in_a_real_browser_and_a_tap_opens_its_chat() {
    browse("connection/push.mjs");
}

#[test]
#[ignore = "needs Chromium, ntfy and Alertmanager"]
fn a_phone_that_is_added_in_the_browser_acknowledges_after_the_leader_has_died() {
    browse("oncall/lock-screen.mjs");
}

#[test]
#[ignore = "needs Chromium, ntfy, Prometheus and Alertmanager"]
fn a_critical_alert_in_a_storm_leads_the_page_and_the_banner() {
    browse("oncall/cards.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_saved_message_is_listed_on_all_devices_and_its_reminder_arrives() {
    browse("chat/later.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn no_answer_or_mention_is_missed_among_threads_and_unread_messages() {
    browse("chat/catch-up.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn activity_lists_all_that_waits_and_clears_only_that() {
    browse("chat/inbox.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn a_message_reaches_the_person_on_call_or_the_members_of_a_room() {
    browse("chat/team-mentions.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn texts_searches_and_files_arrive_as_they_were_written() {
    browse("chat/texts.mjs");
}

#[test]
#[ignore = "needs Chromium and Gitea"]
fn a_team_signs_in_through_two_real_providers() {
    browse("accounts/company-login.mjs");
}

#[test]
#[ignore = "needs Chromium and Gitea"]
fn after_a_sign_out_the_company_login_asks_who_is_there() {
    browse("accounts/company-sign-out.mjs");
}

#[test]
#[ignore = "needs the previous release, Chromium and nginx"]
fn web_clients_keep_working_behind_nginx_while_the_cluster_is_upgraded() {
    browse("connection/upgrade.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn the_chats_and_the_place_of_the_reader_are_kept_on_the_device() {
    browse("chat/stored-copy.mjs");
}

#[test]
#[ignore = "needs Chromium"]
fn stored_copies_follow_the_cluster_through_random_deeds_and_a_restore() {
    browse("connection/random-days.mjs");
}

#[test]
#[ignore = "nightly: it starts fifty browser pages, with this release and the previous one"]
fn fifty_stored_copies_do_not_delay_an_acknowledgement_during_a_failover() {
    browse("connection/crowd.mjs");
}
