//! On-call paging: shorthands for its requests, and parsers for its replies and events.
//!
//! Several requests have more than one form, which their fields select. An empty `dedup` would turn the acknowledgement of one incident
//! into that of a whole room, and the timeout `0` would remove a heartbeat. The shorthands refuse such a field with `BAD_REQUEST` without
//! sending anything. The replica checks everything else.

use chat::pager::TriggerResult;
use chat::{DataLine, ErrCode, MessageId, Millis, OkLine, Refusal};

use crate::{ChatEvent, Client, FinalLine, Reply, RequestError};

/// An unresolved incident, as the reply to `incidents` lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incident {
    /// The id of the incident, which is also the id of its message.
    pub id: MessageId,
    /// The room, including its `#`.
    pub room: String,
    /// Whether a member has acknowledged the incident. Otherwise it is triggered, and pages one account after another.
    pub is_acknowledged: bool,
    /// The account that acknowledged the incident. While the incident is triggered, it is the account that was paged last, or `@all`. It
    /// is empty before the first page.
    pub account: String,
    /// The first 300 characters of the incident's message. Escape them before you print them.
    pub text: String,
}

/// The result of a successful `trigger`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Triggered {
    /// The id of the incident.
    pub id: MessageId,
    /// Whether the request opened the incident. Otherwise an unresolved incident had the same deduplication key.
    pub is_new: bool,
    /// The time at which the leader accepted the request.
    pub time: Millis,
}

impl Incident {
    /// Parses an `incident` line.
    pub fn parse(line: &str) -> Option<Incident> {
        let DataLine::Incident { id, room, is_acknowledged, account, text } = DataLine::parse(line)? else {
            return None;
        };
        Some(Incident {
            id,
            room: room.to_owned(),
            is_acknowledged,
            account: account.to_owned(),
            text: text.to_owned(),
        })
    }
}

impl Reply {
    /// Returns the incidents in the reply to an `incidents`.
    pub fn incidents(&self) -> impl Iterator<Item = Incident> {
        self.data.iter().filter_map(|line| Incident::parse(line))
    }
}

impl ChatEvent {
    /// Returns the id of the incident if this event is `triggered`, `paged`, `acknowledged`, `escalated`, `expired` or `resolved`.
    pub fn incident(&self) -> Option<MessageId> {
        match self.what.as_str() {
            "triggered" | "paged" | "acknowledged" | "escalated" | "expired" | "resolved" => {
                self.value.parse().ok().map(MessageId)
            }
            _ => None,
        }
    }
}

impl FinalLine {
    /// Returns the result of an `ok|trigger` line, or `None` for any other line.
    pub fn triggered(&self) -> Option<Triggered> {
        let OkLine::Trigger { id, result, time } = self.ok_line()? else { return None };
        Some(Triggered { id, is_new: result == TriggerResult::New.into(), time })
    }

    /// Returns how many unresolved incidents an `acknowledge`, an `escalate` or a `resolve` has matched, or `None` for any other line.
    pub fn incidents_matched(&self) -> Option<u64> {
        match self.ok_line()? {
            OkLine::Acknowledge { matched } | OkLine::Escalate { matched } | OkLine::Resolve { matched } => {
                Some(matched)
            }
            _ => None,
        }
    }
}

/// A request line, or the reason why a field cannot be a part of it.
type CheckedLine = Result<String, Refusal>;

fn bad_request(text: String) -> Refusal {
    Refusal::new(ErrCode::BadRequest, text)
}

/// Checks that `value` is exactly one field. `what` names it in the refusal.
fn field<'a>(what: &str, value: &'a str) -> Result<&'a str, Refusal> {
    if value.is_empty() {
        return Err(bad_request(format!("{what} is empty; the request was not sent")));
    }
    // A carriage return at the end of a line is dropped, which could leave the field empty.
    if value.contains(['|', '\r']) {
        return Err(bad_request(format!("{what} contains a '|' or a carriage return; the request was not sent")));
    }
    Ok(value)
}

fn optional_field<'a>(what: &str, value: Option<&'a str>) -> Result<&'a str, Refusal> {
    value.map_or(Ok(""), |value| field(what, value))
}

/// Checks the name of a room. Without its `#`, a name such as `52` would be taken for the id of an incident.
fn room_field(room: &str) -> Result<&str, Refusal> {
    if !room.starts_with('#') {
        return Err(bad_request("the name of a room begins with '#'; the request was not sent".to_owned()));
    }
    field("the room", room)
}

/// Checks that a duration has a number and a unit, which the keywords that can stand in its place, `0` and `fail`, do not have.
fn duration_field(duration: &str) -> Result<&str, Refusal> {
    if !duration.starts_with(|char: char| char.is_ascii_digit()) || !duration.ends_with(char::is_alphabetic) {
        return Err(bad_request("a duration is a number with a unit, such as 8h; the request was not sent".to_owned()));
    }
    field("the duration", duration)
}

fn trigger_line(room: &str, account: Option<&str>, dedup: Option<&str>, text: &str) -> CheckedLine {
    let room = room_field(room)?;
    let account = optional_field("the account", account)?;
    let dedup = optional_field("the deduplication key", dedup)?;
    Ok(format!("trigger|{room}|{account}|{dedup}|{text}"))
}

fn dedup_line(op: &str, room: &str, dedup: &str) -> CheckedLine {
    Ok(format!("{op}|{}|{}", room_field(room)?, field("the deduplication key", dedup)?))
}

fn room_line(op: &str, room: &str) -> CheckedLine {
    Ok(format!("{op}|{}", room_field(room)?))
}

fn override_line(room: &str, account: &str) -> CheckedLine {
    Ok(format!("override|{}|{}", room_field(room)?, field("the account", account)?))
}

fn heartbeat_line(room: &str, job: &str) -> CheckedLine {
    Ok(format!("heartbeat|{}|{}", room_field(room)?, field("the name of the job", job)?))
}

fn with_duration(line: CheckedLine, duration: Option<&str>) -> CheckedLine {
    match duration {
        Some(duration) => Ok(format!("{}|{}", line?, duration_field(duration)?)),
        None => line,
    }
}

impl Client {
    async fn request_checked(&self, line: CheckedLine) -> Result<Reply, RequestError> {
        match line {
            Ok(line) => self.request(line).await,
            Err(refusal) => Ok(Reply { data: Vec::new(), key: None, final_line: FinalLine::new(refusal) }),
        }
    }

    async fn change_checked(&self, line: CheckedLine) -> Result<FinalLine, RequestError> {
        Ok(self.request_checked(line).await?.final_line)
    }

    /// Stores `text` in a room and opens an incident, which pages `account`, or else whoever is on call. While the incident is unresolved,
    /// another trigger with the same `dedup` pages nobody. [`FinalLine::triggered`] returns the incident's id.
    pub async fn trigger(
        &self,
        room: &str,
        account: Option<&str>,
        dedup: Option<&str>,
        text: &str,
    ) -> Result<FinalLine, RequestError> {
        self.change_checked(trigger_line(room, account, dedup, text)).await
    }

    /// Acknowledges an incident, which stops its pages for `duration`, such as `2h`, or else for the room's `ack_timeout`.
    pub async fn acknowledge(&self, incident: MessageId, duration: Option<&str>) -> Result<FinalLine, RequestError> {
        self.change_checked(with_duration(Ok(format!("acknowledge|{incident}")), duration)).await
    }

    /// Acknowledges the incident that this account has triggered in a room with the key `dedup`.
    pub async fn acknowledge_by_dedup(&self, room: &str, dedup: &str) -> Result<FinalLine, RequestError> {
        self.change_checked(dedup_line("acknowledge", room, dedup)).await
    }

    /// Acknowledges all triggered incidents of a room. [`FinalLine::incidents_matched`] returns their number.
    pub async fn acknowledge_all(&self, room: &str) -> Result<FinalLine, RequestError> {
        self.change_checked(room_line("acknowledge", room)).await
    }

    /// Ends any acknowledgement of an incident, and pages the next account now.
    pub async fn escalate(&self, incident: MessageId) -> Result<FinalLine, RequestError> {
        self.final_line(format!("escalate|{incident}")).await
    }

    /// Resolves an incident, so that it pages nobody any more.
    pub async fn resolve(&self, incident: MessageId) -> Result<FinalLine, RequestError> {
        self.final_line(format!("resolve|{incident}")).await
    }

    /// Resolves the incident that this account has triggered in a room with the deduplication key `dedup`.
    pub async fn resolve_by_dedup(&self, room: &str, dedup: &str) -> Result<FinalLine, RequestError> {
        self.change_checked(dedup_line("resolve", room, dedup)).await
    }

    /// Lists the unresolved incidents of a room, or else of all the account's rooms. [`Reply::incidents`] returns them.
    pub async fn incidents(&self, room: Option<&str>) -> Result<Reply, RequestError> {
        self.request_checked(room.map_or_else(|| Ok("incidents".to_owned()), |room| room_line("incidents", room))).await
    }

    /// Lists incidents like [`Client::incidents`], with the result of each one's last page and the expiry of its acknowledgement.
    /// [`Reply::incidents_with_details`] returns them.
    pub async fn incidents_with_details(&self, room: Option<&str>) -> Result<Reply, RequestError> {
        let line = room.map_or(Ok(""), room_field).map(|room| format!("incidents|{room}|details"));
        self.request_checked(line).await
    }

    /// Requests a room's rotation, its overrides and its present on-call order, which are the lines of [`Reply::data`].
    pub async fn oncall(&self, room: &str) -> Result<Reply, RequestError> {
        self.request_checked(room_line("oncall", room)).await
    }

    /// Puts an account on call, beginning at `from` or else now. `until` is a time, or a duration such as `8h`.
    pub async fn add_override(
        &self,
        room: &str,
        account: &str,
        from: Option<Millis>,
        until: &str,
    ) -> Result<FinalLine, RequestError> {
        let from = from.map(|from| from.to_string()).unwrap_or_default();
        let line = override_line(room, account)
            .and_then(|line| Ok(format!("{line}|{from}|{}", field("the end of the override", until)?)));
        self.change_checked(line).await
    }

    /// Removes all overrides of an account in a room.
    pub async fn remove_overrides(&self, room: &str, account: &str) -> Result<FinalLine, RequestError> {
        self.change_checked(override_line(room, account)).await
    }

    /// Reports that a scheduled job has run. An incident opens if the next report does not arrive within `timeout`, such as `25h`. With
    /// `None`, the job's heartbeat keeps its timeout.
    pub async fn report_heartbeat(
        &self,
        room: &str,
        job: &str,
        timeout: Option<&str>,
    ) -> Result<FinalLine, RequestError> {
        self.change_checked(with_duration(heartbeat_line(room, job), timeout)).await
    }

    /// Reports that a scheduled job has failed, which triggers an incident. `text` may be empty.
    pub async fn fail_heartbeat(&self, room: &str, job: &str, text: &str) -> Result<FinalLine, RequestError> {
        let separator = if text.is_empty() { "" } else { "|" };
        self.change_checked(heartbeat_line(room, job).map(|line| format!("{line}|fail{separator}{text}"))).await
    }

    /// Stops watching a scheduled job, and resolves its incident.
    pub async fn remove_heartbeat(&self, room: &str, job: &str) -> Result<FinalLine, RequestError> {
        self.change_checked(heartbeat_line(room, job).map(|line| format!("{line}|0"))).await
    }

    /// Lists the heartbeats of a room, which are the lines of [`Reply::data`].
    pub async fn heartbeats(&self, room: &str) -> Result<Reply, RequestError> {
        self.request_checked(room_line("heartbeat", room)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn final_line(line: &str) -> FinalLine {
        FinalLine::from_wire(line, None)
    }

    #[test]
    fn a_field_that_would_change_the_form_of_a_request_is_refused() {
        for line in [
            trigger_line("#ops|bob", None, None, "text"),
            trigger_line("#ops", Some("bob|x"), None, "text"),
            trigger_line("#ops", Some(""), None, "text"),
            trigger_line("#ops", None, Some("db1|disk"), "text"),
            dedup_line("acknowledge", "#ops", ""),
            dedup_line("acknowledge", "#ops", "\r"),
            dedup_line("acknowledge", "52", "1h"),
            room_line("acknowledge", "52"),
            room_line("heartbeat", "#ops|backup|0"),
            override_line("#ops", "bob||8h"),
            heartbeat_line("#ops", ""),
            heartbeat_line("#ops", "backup|0"),
            with_duration(heartbeat_line("#ops", "backup"), Some("0")),
            with_duration(heartbeat_line("#ops", "backup"), Some("fail")),
        ] {
            assert!(line.as_ref().is_err_and(|refusal| refusal.code == ErrCode::BadRequest), "{line:?}");
        }
        assert_eq!(trigger_line("#ops", None, Some("db1"), "a|b"), Ok("trigger|#ops||db1|a|b".to_owned()));
    }

    #[test]
    fn results_and_incidents_are_parsed() {
        let time = Millis::parse("2027-01-05T03:10:00.125Z").expect("a time");
        for (word, is_new) in [("new", true), ("changed", false), ("same", false)] {
            let triggered = final_line(&format!("ok|trigger|52|{word}|{time}")).triggered();
            assert_eq!(triggered, Some(Triggered { id: MessageId(52), is_new, time }));
        }
        assert_eq!(final_line("ok|resolve|0").incidents_matched(), Some(0));
        for line in ["ok|incidents|1", "ok|ack|1", "err|BAD_REQUEST|trigger|1"] {
            assert_eq!((final_line(line).triggered(), final_line(line).incidents_matched()), (None, None), "{line}");
        }
        let incident = Incident::parse("incident|52|#ops|acknowledged|bob|a|b").expect("an incident");
        assert_eq!((incident.is_acknowledged, incident.account.as_str(), incident.text.as_str()), (true, "bob", "a|b"));
        assert_eq!(Incident::parse("incident|52|#ops"), None);
    }
}
