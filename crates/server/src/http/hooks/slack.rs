//! Reads the alerts of monitors that speak only Slack's format, which has neither an id nor a state.
//!
//! A message is a recovery if all its attachments are green, or Uptime Kuma says so. Two checks must never get one id, because the recovery
//! of one would close the incident of the other. So the id is the whole text without its word for the state, unless the layout is known.

use chat::Reading;
use chat::limits::LINE_BYTES_DEFAULT;
use chat::pager::shorten;
use serde_json::Value;

use super::notification::Notification;
use super::values::text_at;
use crate::http::posts::colors::{Hue, severity_of_colors};
use crate::http::posts::layout::clean;
use crate::http::posts::monitor::Fingerprint;
use crate::http::posts::slack;
use crate::text::{LINE_SEPARATOR, without_markup};

const FIRING_WORDS: [&str; 9] =
    ["down", "firing", "triggered", "alerting", "critical", "warning", "problem", "failing", "failed"];
const RESOLVED_WORDS: [&str; 7] = ["up", "resolved", "recovered", "ok", "recovery", "passing", "passed"];

/// Reads a body, or says why it cannot be read.
pub fn read(body: &str) -> Result<Notification, String> {
    let payload = slack::parse_payload(body.as_bytes()).map_err(|_| "it is not in Slack's format")?;
    let text = slack::alert_text(&payload).unwrap_or_default();
    let plain = without_markup("", &shorten(&clean(&slack::with_rare_emoji(&text)), LINE_BYTES_DEFAULT));
    // The id must not depend on which emoji a release knows.
    let text = clean(&text);
    if text.is_empty() {
        return Err("it has no text".to_owned());
    }
    let attachments = payload["attachments"].as_array().map_or(&[][..], Vec::as_slice);
    let is_green = !attachments.is_empty() && attachments.iter().all(|one| Hue::of(one) == Some(Hue::Green));
    let only = if let [only] = attachments { only } else { &Value::Null };
    let gatus = gatus_check(only);

    let own_text = payload["text"].as_str().unwrap_or_default();
    let kuma = KumaReport::find(own_text).filter(|report| is_green || !report.is_up || attachments.is_empty());
    let is_resolved = kuma.map_or(is_green, |report| report.is_up);
    // Gatus and Uptime Kuma give all alerts the same title.
    let after_title = plain.split_once('\n').filter(|_| gatus.is_some()).map(|(_, rest)| rest);
    let mut alert = slack::read_alert(after_title.or(kuma.map(|report| report.text)).unwrap_or(&plain));
    alert.severity = slack::severity(&payload);

    let check = gatus.or_else(|| healthchecks_check(only)).or_else(|| netdata_check(only));
    let check = check.or(kuma.map(|report| format!("kuma {}", report.monitor)));
    let check =
        check.unwrap_or_else(|| without_state(&text, if is_resolved { &RESOLVED_WORDS } else { &FIRING_WORDS }));
    let id = Fingerprint::of([text_at(&payload, "/username"), check]);
    let reading = if is_resolved { Reading::Recovery } else { Reading::Alert };
    let message = clean(&slack::with_rare_emoji(&slack::message_text(&payload).unwrap_or_default()));
    Ok(Notification {
        id: Some(format!("slack:{id}")),
        posts_recovery: true,
        implied_severity: severity_of_colors(&payload),
        alert,
        ..Notification::of_text(reading, message)
    })
}

/// Uptime Kuma writes `[monitor] [✅ Up] details`, and by default has no colour.
#[derive(Clone, Copy)]
struct KumaReport<'a> {
    monitor: &'a str,
    is_up: bool,
    /// The message from that line on.
    text: &'a str,
}

impl<'a> KumaReport<'a> {
    fn find(message: &'a str) -> Option<Self> {
        // The details of an outage may quote anything.
        let down = message.find("] [🔴 Down]");
        let end = down.or_else(|| message.find("] [✅ Up]"))?;
        let start = message[..end].rfind('\n').map_or(0, |at| at + 1);
        Some(Self { monitor: &message[start..end], is_up: down.is_none(), text: &message[start..] })
    }
}

/// Gatus names the endpoint in bold, and quotes the description that tells its alerts apart.
fn gatus_check(attachment: &Value) -> Option<String> {
    let text = text_at(attachment, "/text");
    if !text_at(attachment, "/title").ends_with("Gatus") && !text.starts_with("An alert for *") {
        return None;
    }
    let (first, description) = text.split_once(LINE_SEPARATOR).unwrap_or((&text, ""));
    let (endpoint, _) = first.split_once('*')?.1.rsplit_once('*')?;
    Some(format!("gatus {endpoint}{LINE_SEPARATOR}{description}"))
}

/// Healthchecks quotes the name of the check in its title, which links to that check.
fn healthchecks_check(attachment: &Value) -> Option<String> {
    let title = text_at(attachment, "/title");
    let name = title.strip_suffix("” is DOWN.").or_else(|| title.strip_suffix("” is UP."))?;
    let link = text_at(attachment, "/title_link");
    (!link.is_empty()).then(|| format!("healthchecks {name} {link}"))
}

/// Netdata's link names the host, the chart and the alarm, among values that change.
fn netdata_check(attachment: &Value) -> Option<String> {
    let link = text_at(attachment, "/title_link");
    let query = form_urlencoded::parse(link.split_once('?')?.1.as_bytes());
    let value = |wanted| Some(query.into_iter().find(|(name, _)| name == wanted)?.1);
    Some(format!("netdata {:?}", [value("host")?, value("chart")?, value("alarm")?]))
}

/// Removes the word for the state from each line that has exactly one. In a line with several, one may be part of a name.
fn without_state(text: &str, states: &[&str]) -> String {
    let is_state = |word: &&str| {
        let word = word.trim_matches(|char: char| !char.is_alphanumeric());
        states.iter().any(|state| word.eq_ignore_ascii_case(state))
    };
    let strip = |line: &str| match line.split(' ').filter(is_state).count() {
        1 => Vec::from_iter(line.split(' ').filter(|word| !is_state(word))).join(" "),
        _ => line.to_owned(),
    };
    Vec::from_iter(text.split(LINE_SEPARATOR).map(strip)).join("\n")
}
