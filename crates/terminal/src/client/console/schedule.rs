//! The commands for a room's schedule and holds: `/shifts`, `/rotation`, `/then`, `/callers`, `/override`, `/maintenance` and `/hours`,
//! and for a person's own: `/schedule` and `/absence`.

use std::time::Instant;

use chat::pager::PagingHours;
use chat::{DataLine, ErrCode, Millis, Name};
use jiff::tz::TimeZone;
use plainsong_client::{Reply, Verdict};

use super::oncall::{account_name, fold_keywords, room_and_rest};
use super::{Console, PendingRequest};
use crate::client::oncall::describe_shifts;
use crate::client::periods::{Period, parse_period, parse_start};
use crate::client::quiet_hours::{parse_duration, with_zone};
use crate::client::render::refusal;
use crate::client::rooms::is_room;

/// The number of shifts that `/rotation` shows.
const PREVIEW_SHIFTS: usize = 5;

/// A request of one of these commands that is waiting for its reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ScheduleRequest {
    room: String,
    step: Step,
}

#[derive(Debug, PartialEq, Eq)]
enum Step {
    /// The reply is printed.
    Show,
    /// A change, with the lines that confirm it.
    Change(Vec<String>),
    /// `/hours warnings`, after which the alerts that would have waited are listed.
    HoldWarnings,
    /// An override for this account, with the line that confirms it.
    Override(Name, String),
    /// `/override NAME shift` asks when the shift ends.
    FindEnd(Name),
    /// `/rotation` asks whose turn it is, and for `shift|start` unless that was typed.
    ReadRotation { names: String, timing: Option<String>, may_hand_over: bool },
    /// `/then`, after which the order and the skipped targets are shown.
    SetTargets,
    /// `/rotation` previews its change, which must keep this [`current_shift`], if one is given.
    Preview(Option<[String; 2]>),
}

/// A request line with its purpose, or the notice that explains why there is none.
type Translation = Result<(String, Step), String>;

fn usage(command: &str) -> String {
    let forms = match command {
        "/shifts" => "/shifts, or /shifts #ROOM",
        "/rotation" => {
            "/rotation anna bob names the people in today's order; add every 1w 2027-01-04T09:00 [ZONE] to set the shifts, or \
             every 1d mon-fri 2027-01-04T09:00 for working days"
        }
        "/then" => {
            "/then 1 #leads max pages whoever is on call in #leads, and then max, after the first person; /then off removes that"
        }
        "/callers" => {
            "/callers lists the rooms that anyone can page; /callers anyone allows that here, and /callers members ends it"
        }
        "/maintenance" => {
            "/maintenance 2h holds the room's pages back, and /maintenance off ends that; put a start such as 2027-01-12T22:00 first \
             to plan or cancel it for later; a date that exists means that day"
        }
        "/schedule" => "/schedule lists your own duties, and /schedule #ROOM those of a room",
        "/absence" => {
            "/absence 2027-02-01 2027-02-07 puts you last in every on-call order on these days, a date that exists on that day, and /absence 3d from now on; \
             an admin can put a name first; /absence lists yours, and /absence off ID removes one"
        }
        "/hours" => {
            "/hours mon-fri 9-17 [ZONE] holds pages back at all other times, and /hours off removes that; semicolons separate \
             several periods. After /hours warnings they hold only warnings, and after /hours all every severity"
        }
        _ => {
            "/override NAME 8h puts someone on call from now on, /override NAME shift until the shift ends, and /override NAME \
             2027-01-12T22:00 8h from that time; a date that exists means that day; /override NAME off removes their overrides"
        }
    };
    format!("usage: {forms}")
}

fn translate(command: &str, room: &str, rest: &str, zone: &TimeZone) -> Translation {
    let change = |line: String, done: String| Ok((line, Step::Change(vec![done])));
    let rest = fold_keywords(rest);
    let words = Vec::from_iter(rest.split_whitespace());
    match (command, &words[..]) {
        ("/shifts" | "/rotation", []) => Ok((format!("shifts|{room}"), Step::Show)),
        ("/callers", []) if room.is_empty() => Ok(("oncall".to_owned(), Step::Show)),
        ("/callers", ["anyone"]) => {
            change(format!("set|{room}|callers|anyone"), format!("anyone can page {room}, and see who is on call"))
        }
        ("/callers", ["members"]) => {
            change(format!("set|{room}|callers|members"), format!("only members can page {room}"))
        }
        ("/then", ["off"]) => Ok((format!("set|{room}|then|"), Step::SetTargets)),
        ("/then", [count, targets @ ..]) if count.parse::<u64>().is_ok() && !targets.is_empty() => {
            let target = |word: &str| match is_room(word) {
                true => Name::fold_room(word).map_err(|bad| bad.to_string()),
                false => account_name(word),
            };
            Ok((format!("set|{room}|then|{count}|{}", join_names(targets, target)?), Step::SetTargets))
        }
        ("/maintenance" | "/hours" | "/then" | "/callers", []) => Ok((format!("oncall|{room}"), Step::Show)),
        ("/maintenance", ["off" | "0"]) => {
            change(format!("maintenance|{room}|0"), format!("{room} is out of maintenance"))
        }
        ("/maintenance", [from, "off" | "0"]) => {
            let from = parse_start(from, zone).ok_or_else(|| usage(command))?;
            change(format!("maintenance|{room}|{from}|0"), format!("cancelled that maintenance in {room}"))
        }
        ("/maintenance", period) => {
            let Period { from, until, words } = parse_period(period, zone).ok_or_else(|| usage(command))?;
            let fields = match parse_duration(&until) {
                _ if !from.is_empty() => format!("{from}|{until}"),
                Some(_) => until,
                None => return Err(usage(command)),
            };
            change(format!("maintenance|{room}|{fields}"), format!("pages in {room} are held {words}"))
        }
        ("/hours", ["off"]) => change(format!("set|{room}|hours|"), format!("{room} pages at all hours")),
        ("/hours", ["warnings"]) => Ok((format!("set|{room}|hours_for|warnings"), Step::HoldWarnings)),
        ("/hours", ["all"]) => {
            change(format!("set|{room}|hours_for|all"), format!("the paging hours of {room} hold every severity"))
        }
        ("/hours", _) => {
            let hours = parse_hours(&rest, zone)?;
            change(format!("set|{room}|hours|{hours}"), format!("{room} has the paging hours {hours}"))
        }
        ("/schedule", []) if room.is_empty() => Ok(("schedule".to_owned(), Step::Show)),
        ("/schedule", []) => Ok((format!("schedule|{room}"), Step::Show)),
        ("/absence", []) => Ok(("absence".to_owned(), Step::Show)),
        ("/absence", ["off", id]) if id.parse::<u64>().is_ok() => {
            change(format!("absence|remove|{id}"), "removed that absence".to_owned())
        }
        ("/absence", [name, period @ ..])
            if !period.is_empty() && !name.starts_with(|char: char| char.is_ascii_digit()) =>
        {
            let name = account_name(name)?;
            let Period { from, until, words } = parse_period(period, zone).ok_or_else(|| usage(command))?;
            change(format!("absence|for|{name}|{from}|{until}"), format!("{name} is absent {words}, and is told"))
        }
        ("/absence", period) => {
            let Period { from, until, words } = parse_period(period, zone).ok_or_else(|| usage(command))?;
            change(format!("absence|{from}|{until}"), format!("you are absent {words}; /absence lists your absences"))
        }
        ("/rotation", _) => {
            let before_now = words.strip_suffix(&["now"]).filter(|names| !names.is_empty());
            let words = before_now.unwrap_or(&words);
            let (names, timing) = match words.iter().position(|word| *word == "every") {
                Some(at @ 1..) => (&words[..at], Some(parse_timing(&words[at + 1..], zone)?)),
                _ => (words, None),
            };
            let names = join_names(names, account_name)?;
            Ok((format!("shifts|{room}|1"), Step::ReadRotation { names, timing, may_hand_over: before_now.is_some() }))
        }
        ("/override", [name, period @ ..]) => {
            translate_override(room, account_name(name)?, period, zone).ok_or_else(|| usage(command))
        }
        _ => Err(usage(command)),
    }
}

/// Turns names with spaces or commas between them into a list of the protocol.
fn join_names(words: &[&str], parse: impl Fn(&str) -> Result<Name, String>) -> Result<String, String> {
    let names: Vec<Name> =
        words.iter().flat_map(|word| word.split_terminator(',')).map(parse).collect::<Result<_, _>>()?;
    Ok(Vec::from_iter(names.iter().map(Name::as_str)).join(","))
}

/// Parses `length [days] start [zone]`, and returns `shift|start`. The replica explains what is wrong with the parts.
fn parse_timing(words: &[&str], local: &TimeZone) -> Result<String, String> {
    let is_start = |word: &&str| word.starts_with(|char: char| char.is_ascii_digit());
    let at = words.iter().skip(1).position(is_start).ok_or_else(|| usage("/rotation"))? + 1;
    Ok(format!("{}|{}", words[..at].join(" ").to_ascii_lowercase(), with_zone(&words[at..].join(" "), local)?))
}

/// Parses `[days] 9-17[; [days] 9-17…] [zone]`.
fn parse_hours(typed: &str, local: &TimeZone) -> Result<PagingHours, String> {
    let mut periods = Vec::new();
    let mut parts = typed.split(';').map(str::trim).peekable();
    while let Some(part) = parts.next() {
        let has_days = !part.starts_with(|char: char| char.is_ascii_digit());
        let (days, rest) =
            if has_days { part.split_once(' ').ok_or_else(|| usage("/hours"))? } else { ("mon-sun", part) };
        let rest = rest.trim_start();
        if let Some(question) = ask_about_afternoon(rest.split([' ', '[']).next().unwrap_or_default()) {
            return Err(question);
        }
        let rest = if parts.peek().is_none() { with_zone(rest, local)? } else { rest.to_owned() };
        periods.push(format!("{days} {rest}"));
    }
    PagingHours::parse(&periods.join(";")).ok_or_else(|| usage("/hours"))
}

/// Returns the question that hours such as `9-5` raise. With a leading zero, the end is in the morning beyond doubt.
fn ask_about_afternoon(times: &str) -> Option<String> {
    let (from, until) = times.split_once('-').filter(|(_, until)| !until.starts_with('0'))?;
    let (until_hour, minutes) = until.split_at(until.find(':').unwrap_or(until.len()));
    let hours: (u8, u8) = (from.split(':').next()?.parse().ok()?, until_hour.parse().ok()?);
    (hours.1 < hours.0.min(10) && hours.0 <= 12).then(|| {
        format!(
            "not saved: do you mean {from}-{}{minutes}? For a period that ends the next morning, type {from}-0{until}",
            hours.1 + 12
        )
    })
}

fn translate_override(room: &str, name: Name, period: &[&str], zone: &TimeZone) -> Option<(String, Step)> {
    let (request, done) = match period {
        ["shift"] => return Some((format!("shifts|{room}|1"), Step::FindEnd(name))),
        ["off"] => (format!("override|{room}|{name}"), format!("removed the overrides of {name} in {room}")),
        _ => {
            let Period { from, until, words } = parse_period(period, zone)?;
            (format!("override|{room}|{name}|{from}|{until}"), format!("{name} is on call in {room} {words}"))
        }
    };
    Some((request, Step::Override(name, done)))
}

/// Returns whose turn it is, and who is on call, in a reply to `shifts`. They differ during an override or a suspension.
fn current_shift(reply: &Reply) -> Option<[String; 2]> {
    let turn = reply.data_lines().find_map(|line| match line {
        DataLine::Turns { names } => names.first().copied(),
        _ => None,
    });
    Some([turn?, first_shift(reply)?.0].map(str::to_owned))
}

fn first_shift(reply: &Reply) -> Option<(&str, Option<Millis>)> {
    reply.data_lines().find_map(|line| match line {
        DataLine::Shift { name, until, .. } => Some((name, until)),
        _ => None,
    })
}

/// Returns the names and the `shift|start` of the rotation in a reply to `shifts`.
fn rotation_fields(reply: &Reply) -> Result<(String, String), String> {
    let fields = reply.data_lines().find_map(|line| match line {
        DataLine::Rotation { names, shift, start, .. } => Some((names.join(","), format!("{shift}|{start}"))),
        _ => None,
    });
    fields.ok_or_else(|| "error: the replica's reply has no rotation".to_owned())
}

impl Console {
    pub(super) fn run_schedule_command(&mut self, command: &str, rest: &str, now: Instant) {
        let local = self.formatter.local_time(self.wall_clock);
        if command == "/absence" || ["/schedule", "/callers"].contains(&command) && rest.trim().is_empty() {
            return self.take_step(translate(command, "", rest, local.time_zone()), String::new(), now);
        }
        match room_and_rest(command, rest, self.to.as_deref().filter(|chat| is_room(chat))) {
            Ok((room, rest)) => self.take_step(translate(command, &room, rest, local.time_zone()), room, now),
            Err(notice) => self.print_notice(&notice),
        }
    }

    fn take_step(&mut self, translation: Translation, room: String, now: Instant) {
        match translation {
            Ok((line, step)) => {
                self.submit_as(line, PendingRequest::Schedule(ScheduleRequest { room, step }), now);
                if !self.outages.has_no_reported_outage() {
                    self.print_notice("not sent yet: waiting for a connection");
                }
            }
            Err(notice) => self.print_notice(&notice),
        }
    }

    pub(super) fn on_schedule_reply(&mut self, request: ScheduleRequest, reply: &Reply, now: Instant) {
        let ScheduleRequest { room, step } = request;
        let verdict = reply.final_line.verdict();
        let next = match step {
            Step::Override(name, _) if verdict == Verdict::Err(Some(ErrCode::NotAMember)) => {
                Err(format!("error: both you and {name} must be members of {room}; /members lists them"))
            }
            Step::Preview(_) if verdict == Verdict::Err(Some(ErrCode::NotAMember)) => {
                Err(format!("error: everyone in the rotation must be a member of {room}; /members lists them"))
            }
            _ if verdict != Verdict::Ok => Err(format!("error: {}", refusal(&reply.final_line))),
            Step::Show => return self.print_reply(reply),
            Step::Change(lines) => return lines.iter().for_each(|line| self.print_notice(line)),
            Step::HoldWarnings => {
                self.print_notice(&format!("the paging hours of {room} hold only warnings"));
                return self.list_waiting_alerts(&room, now);
            }
            Step::Override(_, done) => return self.print_notice(&done),
            Step::FindEnd(name) => self.cover_shift(&room, name, reply),
            Step::SetTargets => Ok((format!("oncall|{room}"), Step::Show)),
            Step::ReadRotation { names, timing, may_hand_over } => rotation_fields(reply).map(|(_, present)| {
                let timing = timing.unwrap_or(present);
                let kept = current_shift(reply).filter(|_| !may_hand_over);
                (format!("shifts|{room}|{PREVIEW_SHIFTS}|{names}|{timing}"), Step::Preview(kept))
            }),
            Step::Preview(kept) => self.save_rotation(&room, kept, reply),
        };
        self.take_step(next, room, now);
    }

    fn cover_shift(&self, room: &str, name: Name, shifts: &Reply) -> Translation {
        let Some((_, Some(until))) = first_shift(shifts) else {
            return Err(format!("the shift in {room} has no end; give a duration, as in /override {name} 8h"));
        };
        let done = format!("{name} is on call in {room} until {}", self.formatter.day_and_time(until));
        Ok((format!("override|{room}|{name}||{until}"), Step::Override(name, done)))
    }

    fn save_rotation(&self, room: &str, kept: Option<[String; 2]>, preview: &Reply) -> Translation {
        if let Some((before, after)) = kept.zip(current_shift(preview))
            && let Some((old, new)) = before.iter().zip(&after).find(|(old, new)| !old.is_empty() && old != new)
        {
            return Err(format!(
                "not saved: {new} would take over the current shift from {old}; put {old} first, or end the command with: now"
            ));
        }
        let (names, timing) = rotation_fields(preview)?;
        let mut lines = vec![format!("saved the rotation of {room}")];
        lines.extend(describe_shifts(preview, &self.formatter));
        Ok((format!("set|{room}|rotation|{names}|{timing}"), Step::Change(lines)))
    }
}
