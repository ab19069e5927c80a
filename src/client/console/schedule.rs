//! The commands for a room's schedule and holds: `/shifts`, `/rotation`, `/override`, `/maintenance` and `/hours`.

use std::time::Instant;

use chat::{DataLine, ErrCode, Millis, Name, PagingHours};
use jiff::tz::TimeZone;
use plainsong_client::{Reply, Verdict};

use super::oncall::{account_name, fold_keywords, room_and_rest};
use super::{Console, PendingRequest};
use crate::client::oncall::describe_shifts;
use crate::client::quiet_hours::{parse_duration, parse_time, with_zone};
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
    /// An override for this account, with the line that confirms it.
    Override(Name, String),
    /// `/override NAME shift` asks when the shift ends.
    FindEnd(Name),
    /// `/rotation` asks for the length and the start of the shifts.
    ReadRotation { names: String, may_hand_over: bool },
    /// `/rotation` previews its change, which must keep this [`current_shift`], if one is given.
    Preview(Option<[String; 2]>),
}

/// A request line with its purpose, or the notice that explains why there is none.
type Translation = Result<(String, Step), String>;

fn usage(command: &str) -> String {
    let forms = match command {
        "/shifts" => "/shifts, or /shifts #ROOM",
        "/maintenance" => "/maintenance 2h holds the room's pages back, and /maintenance off ends that",
        "/hours" => "/hours mon-fri 9-17 [ZONE] holds pages back at all other times, and /hours off removes that",
        _ => {
            "/override NAME 8h puts someone on call from now on, /override NAME shift until the shift ends, and /override NAME \
             2027-01-12T22:00 8h from that time; /override NAME off removes their overrides"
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
        ("/maintenance" | "/hours", []) => Ok((format!("oncall|{room}"), Step::Show)),
        ("/maintenance", ["off" | "0"]) => {
            change(format!("maintenance|{room}|0"), format!("{room} is out of maintenance"))
        }
        ("/maintenance", [typed]) => {
            let duration = parse_duration(typed).ok_or_else(|| usage(command))?;
            change(
                format!("maintenance|{room}|{duration}"),
                format!("pages in {room} are held for the next {duration}"),
            )
        }
        ("/hours", ["off"]) => change(format!("set|{room}|hours|"), format!("{room} pages at all hours")),
        ("/hours", [first, others @ ..]) => {
            let has_days = !first.starts_with(|char: char| char.is_ascii_digit());
            let (days, period) = if has_days { (*first, others) } else { ("mon-sun", &words[..]) };
            let period = with_zone(&period.join(" "), zone)?;
            let hours = PagingHours::parse(&format!("{days} {period}")).ok_or_else(|| usage(command))?;
            change(format!("set|{room}|hours|{hours}"), format!("{room} pages only {hours}"))
        }
        ("/rotation", _) => {
            let before_now = words.strip_suffix(&["now"]).filter(|names| !names.is_empty());
            let typed = before_now.unwrap_or(&words).iter().flat_map(|word| word.split_terminator(','));
            let names: Vec<Name> = typed.map(account_name).collect::<Result<_, _>>()?;
            let names = Vec::from_iter(names.iter().map(Name::as_str)).join(",");
            Ok((format!("shifts|{room}|1"), Step::ReadRotation { names, may_hand_over: before_now.is_some() }))
        }
        ("/override", [name, period @ ..]) => {
            translate_override(room, account_name(name)?, period, zone).ok_or_else(|| usage(command))
        }
        _ => Err(usage(command)),
    }
}

fn translate_override(room: &str, name: Name, period: &[&str], zone: &TimeZone) -> Option<(String, Step)> {
    let (from, until) = match period {
        ["off"] => {
            let done = format!("removed the overrides of {name} in {room}");
            return Some((format!("override|{room}|{name}"), Step::Override(name, done)));
        }
        ["shift"] => return Some((format!("shifts|{room}|1"), Step::FindEnd(name))),
        [until] => (String::new(), until),
        [from, until] => (parse_time(from, zone)?, until),
        _ => return None,
    };
    let (until, how_long) = match parse_duration(until) {
        Some(duration) => (duration.to_string(), if from.is_empty() { "for the next" } else { "for" }),
        None => (parse_time(until, zone)?, "until"),
    };
    let start = if from.is_empty() { String::new() } else { format!(" from {from}") };
    let done = format!("{name} is on call in {room}{start} {how_long} {until}");
    Some((format!("override|{room}|{name}|{from}|{until}"), Step::Override(name, done)))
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
            Step::Override(_, done) => return self.print_notice(&done),
            Step::FindEnd(name) => self.cover_shift(&room, name, reply),
            Step::ReadRotation { names, may_hand_over } => rotation_fields(reply).map(|(_, timing)| {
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
