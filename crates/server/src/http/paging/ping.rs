//! Translates a job's ping, `/ping/<routing key>/<name>[/<exit status>]`, into a `heartbeat` request.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use bytes::Bytes;
use chat::pager::{Arrival, JobName, Severity, TimeSpan};
use chat::{ErrCode, Key, Name, Refusal};
use hyper::{Response, StatusCode};
use percent_encoding::percent_decode_str;

use super::routing_key::RoutingKey;
use crate::http::posts::monitor::MonitorPrefix;
use crate::text::{self, LINE_SEPARATOR};

/// The line that stands for the omitted middle of a job's output.
const GAP: &str = "\u{2028}[…]\u{2028}";
/// Windows has exit statuses of 32 bits, which programs print with or without a sign.
const EXIT_STATUSES: RangeInclusive<i64> = i32::MIN as i64..=u32::MAX as i64;
/// The values of the parameter `status` that report a failure. Uptime Kuma's push URLs have `down`.
const FAILURE_WORDS: [&str; 5] = ["down", "fail", "failed", "failure", "error"];
/// The parameters whose values never contain a slash.
const PLAIN_PARAMETERS: [&str; 5] = ["timeout", "severity", "status", "create", "rid"];

/// What a ping says about its job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// The job has run successfully.
    Success,
    /// The job has failed, with this exit status if it gave one. The body is its output.
    Failure(Option<i64>),
    /// The job has started or logs something, which changes nothing.
    Progress,
}

impl Signal {
    fn parse(suffix: &str) -> Option<Self> {
        match suffix {
            "" | "0" => Some(Self::Success),
            "fail" => Some(Self::Failure(None)),
            "start" | "log" => Some(Self::Progress),
            _ => {
                let status = suffix.parse::<i64>().ok().filter(|status| status.to_string() == suffix)?;
                EXIT_STATUSES.contains(&status).then_some(Self::Failure(Some(status)))
            }
        }
    }

    /// Returns the failure that the parameter `status` reports, if it reports one.
    fn parse_failure(status: &str) -> Option<Self> {
        if FAILURE_WORDS.iter().any(|word| status.eq_ignore_ascii_case(word)) {
            return Some(Self::Failure(None));
        }
        // Scripts pass on the status of an HTTP request here.
        Self::parse(status).filter(|signal| matches!(signal, Self::Failure(_)) && status != "200")
    }
}

/// Splits off a suffix that a program has appended to a whole URL, as in `?timeout=8d/fail`.
fn split_suffix(query: &str) -> (&str, Option<Signal>) {
    let query = query.trim_end_matches('/');
    let Some((before, suffix)) = query.rsplit_once('/') else { return (query, None) };
    let before = before.trim_end_matches('/');
    // A value such as `/var/log` or `2027/1/5` only looks as if it had a suffix.
    let parameter = before.rsplit('&').next().unwrap_or_default();
    let is_path = parameter.contains('/');
    let is_plain = parameter.split('=').next().is_some_and(|name| name.is_empty() || PLAIN_PARAMETERS.contains(&name));
    match Signal::parse(suffix) {
        // So does `1/2027`.
        Some(Signal::Failure(Some(..0 | 256..))) if !is_plain => (query, None),
        Some(signal) if !is_path || matches!(suffix, "fail" | "start") => (before, Some(signal)),
        _ => (query, None),
    }
}

/// A parsed ping, with which a job reports that it has started, succeeded or failed.
pub struct Ping {
    /// What the ping says about its job.
    pub signal: Signal,
    job: JobName,
    timeout: Option<TimeSpan>,
    severity: Option<Severity>,
}

impl Ping {
    /// Parses the path and the query of a ping. Returns the ping and its routing key.
    pub fn parse(path: &str, query: Option<&str>) -> Result<(Self, RoutingKey), Refusal> {
        let (key, job, suffix) = match path.splitn(5, '/').collect::<Vec<_>>()[..] {
            ["", "ping", key, job] => (key, job, "0"),
            ["", "ping", key, job, suffix] => (key, job, suffix),
            _ => {
                return Err(Refusal::new(
                    ErrCode::BadRequest,
                    "a ping names a routing key and a job: /ping/ops:cron:ticket-…/backup",
                ));
            }
        };
        let key = RoutingKey::parse(key)?;
        let job = JobName::new(&percent_decode_str(job).decode_utf8_lossy())?;
        let Some(mut signal) = Signal::parse(suffix.trim_matches('/')) else {
            let why =
                "the name of a job can be followed only by /fail, /start, /log or an exit status such as /0 or /1";
            return Err(Refusal::new(ErrCode::BadRequest, why));
        };
        let mut timeout = None;
        let mut severity = None;
        let mut failure = None;
        // After its suffix, borgmatic may append a second query: `?timeout=8d/fail?create=1`.
        for (query, appended) in query.unwrap_or_default().split('?').map(split_suffix) {
            if signal == Signal::Success {
                signal = appended.unwrap_or(signal);
            }
            for (name, value) in form_urlencoded::parse(query.as_bytes()) {
                // Only a checked duration may reach the request, where `0` and `fail` in its place are other forms.
                if name == "timeout" {
                    timeout = Some(TimeSpan::new(&value)?);
                } else if name == "severity" {
                    severity = Severity::new(&value);
                } else if name == "status" {
                    failure = failure.or(Signal::parse_failure(&value));
                }
            }
        }
        if signal == Signal::Success {
            signal = failure.unwrap_or(signal);
        }
        Ok((Self { signal, job, timeout, severity }, key))
    }

    /// Returns the `heartbeat` request for this ping. Only a failure uses the job's `output`, which must be empty or a valid text.
    pub fn request(&self, key: &Key, room: &Name, output: &str, arrival: Option<Arrival>) -> String {
        let Self { signal, job, timeout, severity } = self;
        let arguments = match (signal, output) {
            (Signal::Success, _) => timeout.as_ref().map(|timeout| format!("|{timeout}")).unwrap_or_default(),
            (Signal::Failure(None), "") => "|fail".to_owned(),
            (Signal::Failure(None), _) => format!("|fail|{output}"),
            (Signal::Failure(Some(status)), "") => format!("|fail|exit status {status}"),
            (Signal::Failure(Some(status)), _) => format!("|fail|exit status {status}{LINE_SEPARATOR}{output}"),
            // Listing the heartbeats changes nothing, but checks that the account is a member.
            (Signal::Progress, _) => return format!("heartbeat|{room}"),
        };
        let timeout = timeout.clone().filter(|_| *signal != Signal::Success);
        let prefix = MonitorPrefix { timeout, severity: severity.clone(), arrival, ..MonitorPrefix::default() };
        // A report needs the key too: a late attempt at another replica must not resolve a failure that came after it.
        format!("@{key}|{prefix}|heartbeat|{room}|{job}{arguments}")
    }
}

/// Builds the response to a successful ping. Its body is exactly `OK`, without a line feed.
pub fn success() -> Response<Bytes> {
    crate::http::text(StatusCode::OK, "").map(|_| Bytes::from_static(b"OK"))
}

/// Collects the beginning and the end of a job's output, so that output of any length takes a fixed amount of memory.
#[derive(Debug)]
pub struct JobOutput {
    head: Vec<u8>,
    tail: VecDeque<u8>,
    end_bytes: usize,
    has_gap: bool,
}

impl JobOutput {
    /// Creates an empty buffer that keeps only the first and the last `end_bytes` bytes of a job's output.
    pub fn new(end_bytes: usize) -> Self {
        Self { head: Vec::new(), tail: VecDeque::new(), end_bytes, has_gap: false }
    }

    /// Appends the next bytes of the output.
    pub fn push(&mut self, bytes: &[u8]) {
        let (head, tail) = bytes.split_at(bytes.len().min(self.end_bytes - self.head.len()));
        self.head.extend_from_slice(head);
        self.tail.extend(tail);
        let excess = self.tail.len().saturating_sub(self.end_bytes);
        self.tail.drain(..excess);
        self.has_gap |= excess > 0;
    }

    /// Returns the bytes that were kept, with a line that marks the omitted middle, if there is one.
    pub fn into_bytes(mut self) -> Vec<u8> {
        if self.has_gap {
            self.head.extend_from_slice(GAP.as_bytes());
        }
        self.head.extend(self.tail);
        self.head
    }
}

/// Converts a failed job's output into a message text of at most `bytes_max` bytes, which may be empty. It accepts any
/// output, because the failure must page someone. Long output keeps its beginning and its end, since the error is
/// usually at the end.
pub fn failure_text(output: &[u8], bytes_max: usize) -> String {
    let text = text::read(output).unwrap_or_else(|_| text::one_line(&String::from_utf8_lossy(output)));
    let text = text.trim();
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    let half = bytes_max.saturating_sub(GAP.len()) / 2;
    let head = text[..text.floor_char_boundary(half)].trim_end_matches(LINE_SEPARATOR);
    let tail = text[text.ceil_char_boundary(text.len() - half)..].trim_start_matches(LINE_SEPARATOR);
    format!("{head}{GAP}{tail}")
}

#[cfg(test)]
mod tests {
    use chat::Text;
    use proptest::prelude::*;

    use super::*;

    fn request(rest: &str, output: &str) -> Result<String, ErrCode> {
        let (path, query) = rest.split_once('?').map_or((rest, None), |(path, query)| (path, Some(query)));
        let parsed = Ping::parse(&format!("/ping/ops:cron:ticket-1f{path}"), query);
        parsed
            .map(|(ping, key)| ping.request(&Key::new("k").expect("a key"), &key.room.expect("a room"), output, None))
            .map_err(|refusal| refusal.code)
    }

    #[test]
    fn the_suffix_selects_the_request() {
        for (rest, output, line) in [
            ("/backup", "ignored", "@k|monitor||||heartbeat|#ops|backup"),
            ("/backup/0", "", "@k|monitor||||heartbeat|#ops|backup"),
            ("/backup/0?rid=7&timeout=2h", "", "@k|monitor||||heartbeat|#ops|backup|2h"),
            ("/backup/fail", "", "@k|monitor||||heartbeat|#ops|backup|fail"),
            ("/backup/1?timeout=2h", "a|b", "@k|monitor|||2h|heartbeat|#ops|backup|fail|exit status 1\u{2028}a|b"),
            ("/backup/255", "", "@k|monitor||||heartbeat|#ops|backup|fail|exit status 255"),
            ("/backup/-1", "", "@k|monitor||||heartbeat|#ops|backup|fail|exit status -1"),
            ("/backup/3010", "", "@k|monitor||||heartbeat|#ops|backup|fail|exit status 3010"),
            ("/backup/4294967295", "", "@k|monitor||||heartbeat|#ops|backup|fail|exit status 4294967295"),
            ("/backup/start?timeout=2h", "", "heartbeat|#ops"),
            ("/backup/log", "x", "heartbeat|#ops"),
        ] {
            assert_eq!(request(rest, output).as_deref(), Ok(line), "{rest}");
        }
    }

    #[test]
    fn a_suffix_may_follow_the_query_or_a_slash() {
        for (rest, usual) in [
            ("/", ""),
            ("/fail/", "/fail"),
            ("//fail", "/fail"),
            ("?timeout=8d/", "?timeout=8d"),
            ("?timeout=8d/0", "?timeout=8d"),
            ("?timeout=8d?create=1", "?timeout=8d"),
            ("?timeout=8d/fail", "/fail?timeout=8d"),
            ("/?timeout=8d//fail?create=1", "/fail?timeout=8d"),
            ("?timeout=8d&create=1/fail", "/fail?timeout=8d"),
            ("?timeout=8d/137", "/137?timeout=8d"),
            ("?timeout=8d/start", "/start"),
            ("?timeout=8d/log", "/log"),
            ("/fail?run=7/0", "/fail"),
            ("?timeout=8d/-1", "/-1?timeout=8d"),
            ("?timeout=8d&create=1/3010", "/3010?timeout=8d"),
            ("?month=1/2027", ""),
            ("?dir=/var/log", ""),
            ("?day=2027/1/5", ""),
            ("?dir=/var/log/fail", "/fail"),
        ] {
            let expected = request(&format!("/backup{usual}"), "").expect("it is valid");
            assert_eq!(request(&format!("/backup{rest}"), ""), Ok(expected), "{rest}");
        }
    }

    #[test]
    fn the_parameter_status_turns_a_success_into_a_failure() {
        for (rest, usual) in [
            ("?status=down&msg=OK&ping=", "/fail"),
            ("/0?status=DOWN", "/fail"),
            ("?status=down&status=up", "/fail"),
            ("?status=3", "/3"),
            ("?status=200", ""),
            ("?status=255", "/255"),
            ("/200?status=200", "/200"),
            ("?status=up&msg=OK&ping=", ""),
            ("?status=0", ""),
            ("?status=start", ""),
            ("/fail?status=up", "/fail"),
            ("/7?status=down", "/7"),
            ("/start?status=down", "/start"),
        ] {
            let expected = request(&format!("/backup{usual}"), "").expect("it is valid");
            assert_eq!(request(&format!("/backup{rest}"), ""), Ok(expected), "{rest}");
        }
    }

    #[test]
    fn no_part_of_the_url_becomes_another_form_of_the_request() {
        let suffixes =
            ["4294967296", "00", "01", "+1", "-0", "FAIL", "2h", "0/0"].map(|suffix| format!("/backup/{suffix}"));
        let timeouts = ["", "0", "fail", "25", "2h/01", "2h/x", "/fail", "2h%7Cx", "2h%0Adelete"]
            .map(|timeout| format!("/backup?timeout={timeout}"));
        let names = ["", "/", "/Backup", "/backup%7C0", "/a%0Ab", "/%FF"].map(str::to_owned);
        for rest in suffixes.iter().chain(&timeouts).chain(&names) {
            assert_eq!(request(rest, ""), Err(ErrCode::BadRequest), "{rest}");
        }
    }

    #[test]
    fn any_output_becomes_a_text() {
        for (output, text) in [
            (&b""[..], ""),
            (b" \r\n\n", ""),
            (b"\n\x1b[31mFAILED\x1b[0m\r\ndisk 3\n", "FAILED\u{2028}disk 3"),
            (b"K\xf6ln: no space", "K\u{fffd}ln: no space"),
            (b"a\0b", "ab"),
            (b"\xff\xfeo\0k\0", "ok"),
        ] {
            assert_eq!(failure_text(output, 100), text, "{output:?}");
        }
    }

    #[test]
    fn a_long_output_keeps_its_beginning_and_its_end() {
        let mut output = JobOutput::new(1_000);
        for line in 0..100_000 {
            output.push(format!("line {line}\n").as_bytes());
        }
        let kept = output.into_bytes();
        assert_eq!(kept.len(), 2_000 + GAP.len());
        for bytes_max in [200, 5_000] {
            let text = failure_text(&kept, bytes_max);
            assert!(text.starts_with("line 0\u{2028}") && text.ends_with("\u{2028}line 99999"), "{text}");
            assert_eq!(text.matches(GAP).count(), 1, "{text}");
        }
    }

    proptest! {
        #[test]
        fn output_that_fits_is_kept_whole(chunks in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..=5), 0..=4)) {
            let mut output = JobOutput::new(10);
            chunks.iter().for_each(|chunk| output.push(chunk));
            prop_assert_eq!(output.into_bytes(), chunks.concat());
        }

        #[test]
        fn a_replica_accepts_the_text_of_any_output(output in prop::collection::vec(any::<u8>(), 0..300)) {
            let text = failure_text(&output, 100);
            prop_assert!(text.len() <= 100 && (text.is_empty() || Text::new(&text).is_ok()), "{text:?}");
        }
    }
}
