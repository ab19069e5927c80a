//! Prints a room's on-call schedule, or a person's duties in all rooms, as iCalendar (RFC 5545).

use bytes::Bytes;
use chat::{DataLine, Millis, Name};
use hyper::Response;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use xxhash_rust::xxh3::xxh3_64;

/// The maximum length of a line in bytes, without its CRLF. Longer lines are folded.
const LINE_BYTES_MAX: usize = 75;

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1_000;

/// For how many more days a period without an end is shown. An event without an end would have no duration at all.
const ENDLESS_DAYS: u64 = 90;

/// A calendar needs at least one component, and nobody sees this one.
const UTC_ZONE: [&str; 8] = [
    "BEGIN:VTIMEZONE",
    "TZID:UTC",
    "BEGIN:STANDARD",
    "DTSTART:19700101T000000",
    "TZOFFSETFROM:+0000",
    "TZOFFSETTO:+0000",
    "END:STANDARD",
    "END:VTIMEZONE",
];

/// One event of a calendar.
struct Period {
    /// Together with its end, this identifies the event.
    series: String,
    summary: String,
    description: Option<&'static str>,
    from: Millis,
    until: Option<Millis>,
}

impl Period {
    /// Parses a `shift` or `own_duty` line of the calendar of `owner`. Returns `None` for any other line.
    fn parse(line: &str, owner: &Name) -> Option<Self> {
        Some(match DataLine::parse(line)? {
            DataLine::Shift { name, from, until } => Self {
                series: owner.to_string(),
                summary: format!("{} on call in {owner}", if name.is_empty() { "Nobody" } else { name }),
                description: name.is_empty().then_some("Incidents page the members of the room."),
                from,
                until,
            },
            DataLine::OwnDuty { room, is_backup, from, until } => Self {
                series: format!("{owner}|{room}|{is_backup}"),
                summary: format!("{} in {room}", if is_backup { "Backup" } else { "On call" }),
                description: is_backup.then_some("You are paged if the person on call does not answer."),
                from,
                until,
            },
            _ => return None,
        })
    }
}

/// Returns the request whose reply lists the periods of a room or a person. Only the session of an HTTP request accepts it.
pub fn request(owner: &Name) -> String {
    format!("calendar|{owner}")
}

/// Builds the calendar from the data lines of the reply to [`request`]. `cluster_id` keeps the events of different clusters apart.
pub fn response(owner: &Name, cluster_id: &str, lines: &[String], now: Millis) -> Response<Bytes> {
    let mut calendar = Writer::default();
    calendar.line("BEGIN:VCALENDAR");
    calendar.line("VERSION:2.0");
    calendar.line("PRODID:-//Plainsong//On call//EN");
    calendar.text("X-WR-CALNAME", &format!("On call{} {owner}", if owner.is_room() { " in" } else { ":" }));
    calendar.line("REFRESH-INTERVAL;VALUE=DURATION:PT1H");
    calendar.line("X-PUBLISHED-TTL:PT1H");
    for period in lines.iter().filter_map(|line| Period::parse(line, owner)) {
        calendar.event(xxh3_64(format!("{cluster_id}{}", period.series).as_bytes()), &period, now);
    }
    if !calendar.0.ends_with("END:VEVENT\r\n") {
        for line in UTC_ZONE {
            calendar.line(line);
        }
    }
    calendar.line("END:VCALENDAR");
    let mut response = Response::new(Bytes::from(calendar.0));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/calendar; charset=utf-8"));
    response
}

/// The text of a calendar that is being written.
#[derive(Default)]
struct Writer(String);

impl Writer {
    fn event(&mut self, schedule_id: u64, period: &Period, now: Millis) {
        let horizon = || Millis((period.from.max(now).0 + ENDLESS_DAYS * DAY_MILLIS).next_multiple_of(DAY_MILLIS));
        let start = date_time(period.from);
        let end = date_time(period.until.unwrap_or_else(horizon));
        // The format has only whole seconds, and an event must end after its start.
        if start == end {
            return;
        }
        // The end identifies a period, because the start of the one in progress is the time of the request if no earlier change is known.
        let id = period.until.map_or_else(|| "endless".to_owned(), |until| until.0.to_string());
        self.line("BEGIN:VEVENT");
        self.line(&format!("UID:{schedule_id:016x}-{id}@plainsong"));
        self.line(&format!("DTSTAMP:{}", date_time(now)));
        self.line(&format!("DTSTART:{start}"));
        self.line(&format!("DTEND:{end}"));
        self.text("SUMMARY", &period.summary);
        if let Some(description) = period.description {
            self.text("DESCRIPTION", description);
        }
        // A shift does not make the subscriber appear busy.
        self.line("TRANSP:TRANSPARENT");
        self.line("END:VEVENT");
    }

    /// Writes a property whose value is text. The value must have no control characters, which holds for all names.
    fn text(&mut self, name: &str, value: &str) {
        let escaped = value.replace('\\', "\\\\").replace(';', "\\;").replace(',', "\\,");
        self.line(&format!("{name}:{escaped}"));
    }

    /// Writes a line, and folds it between characters.
    fn line(&mut self, line: &str) {
        let mut bytes = 0;
        for char in line.chars() {
            if bytes + char.len_utf8() > LINE_BYTES_MAX {
                self.0.push_str("\r\n ");
                bytes = 1;
            }
            self.0.push(char);
            bytes += char.len_utf8();
        }
        self.0.push_str("\r\n");
    }
}

/// Formats a time in UTC and in whole seconds, such as `20270111T080000Z`.
fn date_time(time: Millis) -> String {
    let printed = time.to_string();
    let (seconds, _) = printed.split_once('.').expect("a time is printed with milliseconds");
    format!("{}Z", seconds.replace(['-', ':'], ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn calendar(room: &str, shifts: &[&str], now: &str) -> String {
        let lines: Vec<String> = shifts.iter().map(|shift| format!("shift|{shift}")).collect();
        let room = Name::fold_room(room).expect("a name");
        let response = response(&room, "cluster", &lines, Millis::parse_typed(now).expect("a time"));
        String::from_utf8(response.into_body().to_vec()).expect("it is UTF-8")
    }

    fn values<'a>(calendar: &'a str, name: &str) -> Vec<&'a str> {
        calendar.split("\r\n").filter_map(|line| line.strip_prefix(name)?.strip_prefix(':')).collect()
    }

    #[test]
    fn each_period_is_an_event() {
        let shifts = [
            "anna|2027-01-04T08:00:00.000Z|2027-01-11T08:00:00.000Z",
            "bob|2027-01-11T08:00:00.000Z|2027-01-11T08:00:00.500Z",
            "|2027-01-11T08:00:00.500Z|-",
        ];
        let calendar = calendar("#ops", &shifts, "2027-01-05T03:10:00.125Z");
        assert!(calendar.starts_with("BEGIN:VCALENDAR\r\nVERSION:2.0\r\n") && calendar.ends_with("END:VCALENDAR\r\n"));
        assert_eq!(values(&calendar, "SUMMARY"), ["anna on call in #ops", "Nobody on call in #ops"]);
        assert_eq!(values(&calendar, "DTSTAMP"), ["20270105T031000Z"; 2]);
        assert_eq!(values(&calendar, "DTSTART"), ["20270104T080000Z", "20270111T080000Z"]);
        assert_eq!(values(&calendar, "DTEND"), ["20270111T080000Z", "20270412T000000Z"]);
    }

    #[test]
    fn duties_of_a_person_that_end_together_are_separate_events() {
        let lines = ["#ops|on_call", "#db|backup"].map(|duty| format!("own_duty|{duty}|2027-01-04T08:00:00.000Z|-"));
        let body = response(&Name::from_stored("anna"), "cluster", &lines, Millis(0)).into_body();
        let calendar = str::from_utf8(&body).expect("it is UTF-8");
        assert_eq!(values(calendar, "SUMMARY"), ["On call in #ops", "Backup in #db"]);
        assert_ne!(values(calendar, "UID")[0], values(calendar, "UID")[1]);
    }

    #[test]
    fn an_event_keeps_its_uid_while_time_passes() {
        let uids = |room, now: &str| {
            let first = format!("anna|{now}|2027-01-11T08:00:00.000Z");
            let calendar = calendar(room, &[&first, "bob|2027-01-11T08:00:00.000Z|-"], now);
            values(&calendar, "UID").into_iter().map(str::to_owned).collect::<Vec<_>>()
        };
        let monday = uids("#ops", "2027-01-04T10:00:00.000Z");
        assert_ne!(monday[0], monday[1]);
        assert_eq!(monday, uids("#ops", "2027-01-05T10:00:00.000Z"));
        assert!(uids("#dev", "2027-01-04T10:00:00.000Z").iter().all(|uid| !monday.contains(uid)));
    }

    #[test]
    fn names_are_escaped_and_long_lines_are_folded_between_characters() {
        let room = format!("#{}", "漢".repeat(21));
        let account = format!("a;b,c\\n{}", "é".repeat(28));
        let calendar = calendar(&room, &[&format!("{account}|2027-01-04T08:00:00.000Z|-")], "2027-01-05");
        assert!(calendar.split("\r\n").all(|line| line.len() <= LINE_BYTES_MAX), "{calendar}");
        let summary = format!("a\\;b\\,c\\\\n{} on call in {room}", "é".repeat(28));
        assert_eq!(values(&calendar.replace("\r\n ", ""), "SUMMARY"), [summary]);
    }

    #[test]
    fn a_calendar_without_shifts_has_a_component() {
        let body = response(&Name::from_stored("ann"), "c", &[], Millis(0)).into_body();
        assert!(body.ends_with(b"END:VTIMEZONE\r\nEND:VCALENDAR\r\n"));
    }
}
