//! Describes the events and replies of on-call paging in words. This module is pure. Callers escape its lines for the terminal.

use chat::pager::{HoldReason, Severity, SkipCause, TriggerResult, Urgency};
use chat::{Code, DataLine, EventDetail, MessageEvent, MessageId, Millis, OkLine};
use plainsong_client::{AckExpiry, ChatEvent, Incident, IncidentDetails, Reply};
use plainsong_server::text::LINE_SEPARATOR;

use super::cards::{describe_cards, severity_label, title_of_text};
use super::render::{MessageFormatter, counted};

/// The name under which a page for all members of a room is logged.
const EVERYONE: &str = "@all";

/// Returns whether a page that is addressed to `name` is meant for the account `me`. A page to everyone is.
pub(super) fn is_page_for(name: &str, me: &str) -> bool {
    name == me || name == EVERYONE
}

/// Describes an event of an incident, or a change of a room's schedule, for the account `me`.
pub(super) fn describe_event(event: &ChatEvent, me: &str) -> String {
    if let Some(result) = event.page_result() {
        return format!("incident {}: {}", result.incident, result.describe(me));
    }
    if let Some(MessageEvent { id, detail: EventDetail::Severity { word, .. } }) = event.about_message() {
        return describe_severity(id, word);
    }
    let ChatEvent { what, by, value: id, .. } = event;
    let who = if by == me { "you" } else { by };
    match what.as_str() {
        "oncall" => format!("{who} changed the on-call schedule"),
        "paged" => format!("incident {id} paged {who}"),
        "expired" => format!("the acknowledgement of incident {id} by {who} expired"),
        _ => format!("{who} {what} incident {id}"),
    }
}

pub(super) fn describe_severity(id: MessageId, word: &str) -> String {
    if word.is_empty() {
        format!("incident {id} has no severity now")
    } else {
        format!("incident {id} has the severity {word}")
    }
}

/// Says how long an acknowledgement lasts.
pub(super) fn describe_expiry(expiry: AckExpiry, formatter: &MessageFormatter) -> String {
    match expiry {
        AckExpiry::At(time) => format!("until {}", formatter.day_and_time(time)),
        AckExpiry::Never => "until resolved".to_owned(),
    }
}

/// Joins the lines of a text, for a list or a notice.
pub(super) fn on_one_line(text: &str) -> String {
    text.replace(LINE_SEPARATOR, " / ")
}

/// Formats a successful reply to a request of on-call paging. Returns `None` for any other reply.
pub(super) fn describe_reply(reply: &Reply, formatter: &MessageFormatter) -> Option<Vec<String>> {
    let local = |time| formatter.day_and_time(time);
    let mut lines = Vec::new();
    let summary = match reply.final_line.ok_line()? {
        OkLine::OnCall { room, next_change } => return Some(describe_schedule(room, next_change, reply, local)),
        OkLine::Callable { count: 0 } => "no room takes pages from people who are no members".to_owned(),
        OkLine::Callable { .. } => {
            for line in reply.data_lines() {
                if let DataLine::Callable { room, on_call } = line {
                    lines.push(format!("  {room}: {} is on call", if on_call.is_empty() { "nobody" } else { on_call }));
                }
            }
            "/page #ROOM TEXT pages one of these rooms".to_owned()
        }
        OkLine::Shifts { .. } => return Some(describe_shifts(reply, formatter)),
        OkLine::Schedule { count: 0, .. } => "you have no duties in the next 90 days".to_owned(),
        OkLine::Absences { count: 0 } => "no absences".to_owned(),
        OkLine::SchedulePast { count: 0, .. } => "nobody was on call in this period".to_owned(),
        OkLine::AbsencePreview { count: 0 } => "you have no shifts in this period".to_owned(),
        OkLine::Schedule { .. }
        | OkLine::SchedulePast { .. }
        | OkLine::Absences { .. }
        | OkLine::AbsencePreview { .. } => {
            return Some(reply.data_lines().filter_map(|line| describe_duty(&line, formatter)).collect());
        }
        OkLine::Maintenance { room } => format!("updated the maintenance of {room}"),
        OkLine::Incidents { .. } if matches!(reply.data_lines().next(), Some(DataLine::Card { .. })) => {
            return Some(describe_cards(reply, formatter));
        }
        OkLine::Incidents { count: 0 } => "no unresolved incidents".to_owned(),
        OkLine::Incidents { count } => {
            for (incident, IncidentDetails { ack_expiry, last_page, severity, .. }) in reply.incidents_with_details() {
                let mut parts = vec![describe_incident(&incident, &severity)];
                parts.extend(
                    last_page
                        .filter(|result| result.is_failure() || !result.reason.is_empty())
                        .map(|result| result.describe("")),
                );
                parts.extend(
                    ack_expiry.map(|expiry| format!("stays acknowledged {}", describe_expiry(expiry, formatter))),
                );
                lines.push(parts.join("; "));
            }
            format!(
                "{}; /ack ID stops the pages, /resolve ID ends one, /incidents ID shows one",
                counted(count, "unresolved incident")
            )
        }
        OkLine::Heartbeat { room, jobs } => {
            for line in reply.data_lines() {
                if let DataLine::Heartbeat { job, timeout, reported, is_up } = line {
                    let state = if is_up { "up" } else { "down" };
                    lines.push(format!("  {job}  {state}, timeout {timeout}, last report {}", local(reported)));
                }
            }
            format!("{room} has {}", counted(jobs, "heartbeat"))
        }
        OkLine::Trigger { id, result: Code::Known(TriggerResult::New), .. } => format!("triggered incident {id}"),
        OkLine::Trigger { id, result: Code::Known(TriggerResult::Changed), .. } => {
            format!("incident {id} is still unresolved; the new text was added to it")
        }
        OkLine::Trigger { id, .. } => format!("incident {id} is still unresolved, with the same text"),
        OkLine::Acknowledge { matched } => format!("acknowledged {}", counted(matched, "incident")),
        OkLine::Escalate { matched } => format!("escalated {}", counted(matched, "incident")),
        OkLine::Resolve { matched } => format!("resolved {}", counted(matched, "incident")),
        OkLine::Override { room } => format!("updated the overrides of {room}"),
        _ => return None,
    };
    lines.push(summary);
    Some(lines)
}

/// Returns the urgency of a severity as the protocol prints it.
pub(super) fn urgency_of(word: &str) -> Urgency {
    Urgency::of_alert(Severity::parse(word).as_ref())
}

/// Returns whether a severity may be higher than `before`. An unknown word can mean anything up to `critical`.
pub(super) fn may_be_worse(severity: &str, before: &str) -> bool {
    match urgency_of(severity) {
        Urgency::Unrated if !severity.is_empty() => severity != before && urgency_of(before) <= Urgency::Error,
        urgency => urgency > urgency_of(before),
    }
}

/// Puts the most serious incidents of a list first.
pub(super) fn sort_by_severity(list: &Reply) -> Reply {
    let ranks = list.incidents_with_details().map(|(_, details)| std::cmp::Reverse(urgency_of(&details.severity)));
    let mut groups = Vec::from_iter(ranks.zip(list.data.chunk_by(|_, next| !next.starts_with("incident|"))));
    groups.sort_by_key(|(rank, _)| *rank);
    Reply { data: groups.into_iter().flat_map(|(_, lines)| lines).cloned().collect(), ..list.clone() }
}

pub(super) fn describe_incident(
    Incident { id, room, is_acknowledged, account, text, .. }: &Incident,
    severity: &str,
) -> String {
    let state = match (is_acknowledged, account.as_str()) {
        (true, _) => format!("acknowledged by {account}"),
        (false, "") => "triggered".to_owned(),
        (false, _) => format!("triggered, paged {account}"),
    };
    format!("  {id}  {room}  {state}: {}{}", severity_label(severity), title_of_text(text))
}

fn describe_period(from: Millis, until: Option<Millis>, formatter: &MessageFormatter) -> String {
    let end = until.map_or("onwards".to_owned(), |until| format!("to {}", formatter.day_and_time(until)));
    format!("  {} {end}", formatter.day_and_time(from))
}

/// Formats a line of a reply to `schedule` or `absence`.
fn describe_duty(line: &DataLine<'_>, formatter: &MessageFormatter) -> Option<String> {
    let (from, until, what) = match *line {
        DataLine::Duty { on_call: "", from, until, .. } => (from, until, "nobody".to_owned()),
        DataLine::Duty { on_call, backup: "", from, until } => (from, until, on_call.to_owned()),
        DataLine::Duty { on_call, backup, from, until } => (from, until, format!("{on_call}, backup {backup}")),
        DataLine::OwnDuty { room, is_backup, from, until } => {
            (from, until, format!("{} in {room}", if is_backup { "backup" } else { "on call" }))
        }
        DataLine::Absence { id, name, from, until } => (from, Some(until), format!("{name} is absent ({id})")),
        DataLine::Planned { by, from, until } => (from, Some(until), format!("maintenance, planned by {by}")),
        DataLine::Cover { room, name, from, until } => (from, Some(until), format!("{name} in {room}")),
        DataLine::PagingRoom { room } => return Some(format!("  {room}")),
        DataLine::Pages { name, count } => return Some(format!("  {name}: {}", counted(count, "page"))),
        _ => return None,
    };
    Some(format!("{}: {what}", describe_period(from, until, formatter)))
}

/// Formats the reply to `shifts`.
pub(super) fn describe_shifts(reply: &Reply, formatter: &MessageFormatter) -> Vec<String> {
    let describe = |line| match line {
        DataLine::Turns { names } if names.is_empty() => Some("no rotation".to_owned()),
        DataLine::Turns { names } => Some(format!("today's order: {}", names.join(", "))),
        DataLine::Shift { name, from, until } => Some(format!(
            "{}: {}",
            describe_period(from, until, formatter),
            if name.is_empty() { "nobody" } else { name }
        )),
        _ => None,
    };
    reply.data_lines().filter_map(describe).collect()
}

/// Returns whether `oncall|#room` was answered as it is for somebody who is no member.
pub(super) fn is_for_caller(reply: &Reply) -> bool {
    matches!(reply.final_line.ok_line(), Some(OkLine::OnCall { .. }))
        && !reply.data_lines().any(|line| matches!(line, DataLine::Rotation { .. }))
}

fn describe_skip(target: &str, name: &str, cause: &str) -> String {
    let why = match SkipCause::from_token(cause) {
        Some(SkipCause::NoMember) if name.is_empty() => "it has people on call who are no members here".to_owned(),
        Some(SkipCause::NoMember) => format!("{name} is no member; /add {name} changes that"),
        Some(SkipCause::Suspended) => "suspended".to_owned(),
        Some(SkipCause::Gone) => "deleted".to_owned(),
        Some(SkipCause::Private) => "private, and has another owner".to_owned(),
        Some(SkipCause::Empty) => "nobody is on call there".to_owned(),
        None => cause.to_owned(),
    };
    format!("  skipped: {target} ({why})")
}

/// Formats the reply to `oncall`. `local` converts a time of the protocol to the user's time zone.
fn describe_schedule(
    room: &str,
    next_change: Option<Millis>,
    reply: &Reply,
    local: impl Fn(Millis) -> String,
) -> Vec<String> {
    let mut order = Vec::new();
    let mut without_push = Vec::new();
    let mut details = Vec::new();
    let mut held_by_hours = "pages";
    for line in reply.data_lines() {
        match line {
            DataLine::Rotation { names, shift, start, escalate, ack_timeout } => {
                let names = names.join(", ");
                details.push(match (names.as_str(), shift) {
                    ("", _) => "  no rotation; the room's owner can set one with /rotation".to_owned(),
                    (_, "") => format!("  rotation: {names}, in a fixed order"),
                    _ => format!("  rotation: {names}, in shifts of {shift} from {start}"),
                });
                let expiry =
                    if ack_timeout == "0" { "never expires".to_owned() } else { format!("lasts {ack_timeout}") };
                details.push(format!("  the next person is paged after {escalate}; an acknowledgement {expiry}"));
            }
            DataLine::Then { after, targets } => {
                let first = if after == 1 { "person".to_owned() } else { format!("{after} people") };
                details.push(format!("  after the first {first}: {}", targets.join(", ")));
            }
            DataLine::Skipped { target, name, cause } => details.push(describe_skip(target, name, cause)),
            DataLine::Callers { .. } => details.push("  anyone can page this room".to_owned()),
            DataLine::Override { name, from, until } => {
                details.push(format!("  override: {name} from {} until {}", local(from), local(until)));
            }
            DataLine::OverrideVoided { from, until } => {
                details.push(format!("    voided by an absence from {} until {}", local(from), local(until)));
            }
            DataLine::Maintenance { by, until } => {
                details.push(format!("  maintenance by {by} until {}", local(until)))
            }
            DataLine::Hours { hours, .. } => details.push(format!("  paging hours: {hours}")),
            DataLine::HoursFor { scope } => {
                held_by_hours = scope;
                details.push(format!("  paging hours hold only {scope}"));
            }
            DataLine::Hold { reason, until } => {
                let held = if reason == HoldReason::Hours.as_str() { held_by_hours } else { "pages" };
                details.push(format!("  {held} are held until {}, unless they name a person", local(until)));
            }
            DataLine::OnCall { name, subscriptions } => {
                order.push(name);
                if subscriptions == 0 && !is_for_caller(reply) {
                    without_push.push(name);
                }
            }
            _ => {}
        }
    }
    let mut lines = vec![match order[..] {
        [] => format!("nobody is on call in {room}, so an incident pages all members"),
        [only] => format!("on call in {room}: {only}"),
        [first, ref others @ ..] => format!("on call in {room}: {first}, then {}", others.join(", ")),
    }];
    if let Some(next_change) = next_change {
        lines.push(format!("  next change: {}", local(next_change)));
    }
    lines.append(&mut details);
    if !without_push.is_empty() {
        lines.push(format!("  no device with push notifications: {}", without_push.join(", ")));
    }
    lines
}

#[cfg(test)]
mod tests {
    use chat::OkLine;
    use jiff::Timestamp;
    use jiff::tz::{TimeZone, offset};
    use plainsong_client::FinalLine;

    use super::*;

    /// Formats a reply for a user who is two hours ahead of UTC.
    fn shown(data: &[&str], result: &str) -> Vec<String> {
        let data = data.iter().map(|line| (*line).to_owned()).collect();
        let reply = Reply { data, key: None, final_line: FinalLine::new(OkLine::Later(result)) };
        MessageFormatter::new(false, TimeZone::fixed(offset(2)), Timestamp::UNIX_EPOCH).reply(&reply)
    }

    #[test]
    fn the_schedule_is_shown_with_local_times() {
        let data = [
            "rotation|anna,bob|1w|2027-01-04T09:00[Europe/Berlin]|5m|1h",
            "override|dave|2027-01-12T22:00:00.000Z|2027-01-13T06:00:00.000Z",
            "oncall|dave|1",
            "oncall|anna|2",
            "oncall|bob|0",
        ];
        let expected = [
            "on call in #ops: dave, then anna, bob",
            "  next change: Wed 2027-01-13 08:00",
            "  rotation: anna, bob, in shifts of 1w from 2027-01-04T09:00[Europe/Berlin]",
            "  the next person is paged after 5m; an acknowledgement lasts 1h",
            "  override: dave from Wed 2027-01-13 00:00 until Wed 2027-01-13 08:00",
            "  no device with push notifications: bob",
        ];
        assert_eq!(shown(&data, "oncall|#ops|2027-01-13T06:00:00.000Z"), expected);
        let empty = shown(&["rotation||||5m|0"], "oncall|#ops|-");
        assert!(empty[0].starts_with("nobody is on call") && empty[2].ends_with("never expires"), "{empty:?}");
    }

    #[test]
    fn targets_are_shown_with_their_skips_and_a_caller_sees_only_the_person() {
        let data = ["rotation|anna|||5m|1h", "then|1|#leads,max", "skipped|#leads|lea|no_member", "callers|anyone"];
        let expected = [
            "  after the first person: #leads, max",
            "  skipped: #leads (lea is no member; /add lea changes that)",
            "  anyone can page this room",
        ];
        assert_eq!(shown(&data, "oncall|#ops|-")[3..], expected);
        assert_eq!(shown(&["oncall|anna|0"], "oncall|#ops|-"), ["on call in #ops: anna"]);
        assert_eq!(shown(&["callable|#ops|anna"], "oncall||1")[0], "  #ops: anna is on call");
    }

    #[test]
    fn the_text_of_an_incident_stays_on_its_line_and_cannot_control_the_terminal() {
        let data = ["incident|52|#ops|triggered||a|b\u{202e}\u{2028}c", "incident|53|#ops|acknowledged|bob|full"];
        let expected = [r"  52  #ops  triggered: a|b\u{202e}", "  53  #ops  acknowledged by bob: full"];
        assert_eq!(shown(&data, "incidents|2")[..2], expected);
    }

    #[test]
    fn duties_are_listed_with_the_backup_and_the_absences() {
        let data = [
            "duty|anna|bob|2027-01-04T08:00:00.000Z|-",
            "absence|52|cy|2027-01-05T22:00:00.000Z|2027-01-06T22:00:00.000Z",
        ];
        let expected = [
            "  Mon 2027-01-04 10:00 onwards: anna, backup bob",
            "  Wed 2027-01-06 00:00 to Thu 2027-01-07 00:00: cy is absent (52)",
        ];
        assert_eq!(shown(&data, "schedule|#ops|1"), expected);
    }

    #[test]
    fn heartbeats_are_listed_with_local_times() {
        let lines = shown(&["heartbeat|backup|2h|2027-01-05T02:00:07.250Z|up"], "heartbeat|#ops|1");
        assert_eq!(lines, ["  backup  up, timeout 2h, last report Tue 2027-01-05 04:00", "#ops has 1 heartbeat"]);
    }
}
