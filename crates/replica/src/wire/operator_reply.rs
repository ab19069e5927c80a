//! The part of an answer to an operator that follows the verdict and the addresses. [`super::operator`] shows the whole exchange.

use std::fmt;

use chat::{
    Access, AccountId, AccountOverview, Code, ErasurePage, ImportStatus, MessageId, PagingImpact, PagingImpacts, Reply,
    RetryCode, RoomOverview, SurveyPage,
};

use super::fields;
use super::forget::ForgetStatus;
use super::operator::{LeaderChange, OperatorRequest};
use crate::on_call::finding::Finding;

/// The result of an operator's request, for the requests that have one besides their verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperatorReply {
    /// An account or a room was changed. This holds the `ok` line that a client would get for the same change.
    Changed(String),
    /// The chat's rules refused a change.
    Refused {
        /// The error code. It is text, because a later release may know more codes.
        code: String,
        /// The explanation for people.
        text: String,
    },
    /// The request failed for a temporary reason.
    Retry {
        /// The retry code. It is text, because a later release may know more codes.
        code: String,
        /// The explanation for people.
        text: String,
    },
    /// A page of the list of rooms. An empty page ends the list.
    Rooms(Vec<RoomOverview>),
    /// A page of the list of accounts. An empty page ends the list.
    Accounts(Vec<AccountOverview>),
    /// One step of counting the messages of an account or a room.
    Count {
        /// The number of messages in this step. It is 0 at the end.
        messages: u64,
        /// The id after which the next step continues.
        last: MessageId,
    },
    /// A page of the messages that an operator wants to erase.
    Erasable(ErasurePage),
    /// What a deletion or an erasure would do to paging in some rooms.
    PagingImpact(PagingImpacts),
    /// What is wrong with paging, with the problems first.
    PagingVerdict(Vec<Finding>),
    /// The descriptions of the rooms' holds and paging hours.
    Holds(Vec<String>),
    /// The invitations and keys that an account knows.
    Access(Vec<Access>),
    /// The changes of leader that the replica has seen, oldest first.
    Leaders(Vec<LeaderChange>),
    /// The requested replica leads, or the leader has begun to hand over to it.
    LeaderMoves,
    /// This replica cannot move the leader: it does not lead, or cannot decide yet.
    NotLeader,
    /// How far the replica has come with forgetting.
    Forgetting(ForgetStatus),
    /// How far an import has come, and which names are taken.
    ImportStatus(ImportStatus),
    /// A page of what an import must not add again.
    ImportSurvey(SurveyPage),
    /// The number of the last record of an import that has been applied.
    Imported(u64),
    /// Enough replicas store the file.
    FileKept,
    /// The bytes that the attached files count towards `limits.files_total`.
    FileUsage(u64),
    /// The request cannot be carried out, for this reason.
    Impossible(String),
    /// A line that this release cannot read.
    Unreadable(String),
}

impl OperatorReply {
    /// Creates the reply for a temporary failure.
    pub fn retry(code: RetryCode, text: &str) -> Self {
        Self::from(Reply::retry(code, text))
    }

    /// Returns whether this is a temporary failure with the code `wanted`.
    pub fn is_retry(&self, wanted: RetryCode) -> bool {
        matches!(self, Self::Retry { code, .. } if code == wanted.as_str())
    }

    /// Returns whether the answer to `request` includes an `OperatorReply` besides its verdict.
    pub fn follows(request: &OperatorRequest) -> bool {
        !matches!(request, OperatorRequest::MemberDirectory | OperatorRequest::Found | OperatorRequest::Change(_))
    }

    /// Returns whether `line` is a row of a list, after which the reply has more lines.
    pub fn is_row(line: &str) -> bool {
        ["room|", "account|", "leader|", "impact|", "finding|", "hold|", "access|"]
            .iter()
            .any(|start| line.starts_with(start))
    }

    /// Parses the reply to `request` from its `rows` and its `last` line. Rows that this release cannot read are skipped.
    pub fn parse(request: &OperatorRequest, rows: &[String], last: &str) -> Self {
        fn parse_all<T>(rows: &[String], parse: impl Fn(&str) -> Option<T>) -> Vec<T> {
            rows.iter().filter_map(|row| parse(row)).collect()
        }
        let (status, rest) = last.split_once('|').unwrap_or((last, ""));
        let reply = match (request, status) {
            (OperatorRequest::Rooms(_), "ok") => {
                Some(Self::Rooms(RoomOverview::parse_all(rows.iter().map(String::as_str))))
            }
            (OperatorRequest::Accounts(_) | OperatorRequest::Admins(_) | OperatorRequest::AnyAccount, "ok") => {
                Some(Self::Accounts(AccountOverview::parse_all(rows.iter().map(String::as_str))))
            }
            (OperatorRequest::PagingVerdict, "ok") => Some(Self::PagingVerdict(parse_findings(rows, rest))),
            (OperatorRequest::Holds, "ok") => {
                Some(Self::Holds(parse_all(rows, |row| row.strip_prefix("hold|").map(str::to_owned))))
            }
            (OperatorRequest::Access(_), "ok") => Some(Self::Access(parse_all(rows, Access::parse))),
            (OperatorRequest::Leaders, "ok") => Some(Self::Leaders(parse_all(rows, LeaderChange::parse))),
            (OperatorRequest::Count(..), "ok") => Self::parse_count(rest),
            (OperatorRequest::Erasable(_), "ok") => ErasurePage::parse(rest).map(Self::Erasable),
            (OperatorRequest::PagingImpact(_), "ok") => rest.parse().ok().map(|next| {
                let impacts = parse_all(rows, PagingImpact::parse);
                Self::PagingImpact(PagingImpacts { impacts, next: (next > 0).then_some(AccountId(next)) })
            }),
            (OperatorRequest::Lead(_), "ok") => Some(Self::LeaderMoves),
            (OperatorRequest::Lead(_), "retry") => Some(Self::NotLeader),
            (OperatorRequest::ForgetStatus, "ok") => fields::parse(rest).map(Self::Forgetting),
            (OperatorRequest::ImportStatus(_), "ok") => ImportStatus::parse(rest).map(Self::ImportStatus),
            (OperatorRequest::ImportSurvey(_), "ok") => SurveyPage::parse(rest).map(Self::ImportSurvey),
            (OperatorRequest::Import(_), "ok") => rest.parse().ok().map(Self::Imported),
            (OperatorRequest::KeepFile(..), "ok") => Some(Self::FileKept),
            (OperatorRequest::FileUsage, "ok") => rest.parse().ok().map(Self::FileUsage),
            (OperatorRequest::Count(..) | OperatorRequest::Lead(_) | OperatorRequest::ForgetStatus, "err") => {
                Some(Self::Impossible(rest.to_owned()))
            }
            _ => Reply::parse(last).map(Self::from),
        };
        reply.unwrap_or_else(|| Self::Unreadable(last.to_owned()))
    }

    fn parse_count(fields: &str) -> Option<Self> {
        let (messages, last) = fields.split_once('|')?;
        Some(Self::Count { messages: messages.parse().ok()?, last: MessageId(last.parse().ok()?) })
    }
}

impl From<Reply<'_>> for OperatorReply {
    fn from(reply: Reply<'_>) -> Self {
        match reply {
            Reply::Ok(_) => Self::Changed(reply.to_string()),
            Reply::Err { code, text } => Self::Refused { code: code.as_str().to_owned(), text: text.into_owned() },
            Reply::Retry { code, text } => Self::Retry { code: code.as_str().to_owned(), text: text.into_owned() },
        }
    }
}

/// Parses findings, with the list of their kinds.
fn parse_findings(rows: &[String], kinds: &str) -> Vec<Finding> {
    let parse =
        |(row, kind): (&String, &str)| Some(Finding { is_failed_probe: kind == "probe", ..Finding::parse(row)? });
    rows.iter().zip(kinds.split(',')).filter_map(parse).collect()
}

/// Prints the reply's lines, without the last LF.
impl fmt::Display for OperatorReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fn write_rows(f: &mut fmt::Formatter<'_>, rows: &[impl fmt::Display]) -> fmt::Result {
            rows.iter().try_for_each(|row| writeln!(f, "{row}"))
        }
        match self {
            Self::Changed(line) | Self::Unreadable(line) => f.write_str(line),
            Self::Refused { code, text } => Reply::Err { code: Code::Later(code), text: text.into() }.fmt(f),
            Self::Retry { code, text } => Reply::Retry { code: Code::Later(code), text: text.into() }.fmt(f),
            Self::Rooms(rooms) => {
                write_rows(f, rooms)?;
                write!(f, "ok|{}", rooms.len())
            }
            Self::Accounts(accounts) => {
                write_rows(f, accounts)?;
                write!(f, "ok|{}", accounts.len())
            }
            Self::PagingVerdict(findings) => {
                write_rows(f, &Vec::from_iter(findings.iter().map(Finding::line)))?;
                let kinds = findings.iter().map(|finding| if finding.is_failed_probe { "probe" } else { "other" });
                write!(f, "ok|{}", Vec::from_iter(kinds).join(","))
            }
            Self::Holds(holds) => {
                write_rows(f, &Vec::from_iter(holds.iter().map(|hold| format!("hold|{hold}"))))?;
                f.write_str("ok")
            }
            Self::Access(access) => {
                write_rows(f, &Vec::from_iter(access.iter().map(Access::line)))?;
                f.write_str("ok")
            }
            Self::Leaders(changes) => {
                write_rows(f, changes)?;
                f.write_str("ok")
            }
            Self::Count { messages, last } => write!(f, "ok|{messages}|{last}"),
            Self::Erasable(page) => write!(f, "ok|{page}"),
            Self::PagingImpact(PagingImpacts { impacts, next }) => {
                write_rows(f, impacts)?;
                write!(f, "ok|{}", next.unwrap_or_default())
            }
            Self::Forgetting(status) => f.write_str(&fields::print("ok", status)),
            Self::ImportStatus(status) => write!(f, "ok|{status}"),
            Self::ImportSurvey(page) => write!(f, "ok|{page}"),
            Self::Imported(number) | Self::FileUsage(number) => write!(f, "ok|{number}"),
            Self::LeaderMoves | Self::FileKept => f.write_str("ok"),
            Self::NotLeader => f.write_str("retry"),
            Self::Impossible(why) => write!(f, "err|{why}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::Command;
    use plainsong_consensus::ReplicaId;

    use super::*;

    /// Parses the lines of a reply, and checks that it is printed as the same lines, which earlier releases exchange too.
    fn parse(request: &OperatorRequest, text: &str) -> OperatorReply {
        let mut rows: Vec<String> = text.split('\n').map(str::to_owned).collect();
        let last = rows.pop().expect("there is a line");
        assert!(rows.iter().all(|row| OperatorReply::is_row(row)) && !OperatorReply::is_row(&last), "{text}");
        let reply = OperatorReply::parse(request, &rows, &last);
        assert_eq!(reply.to_string(), text);
        reply
    }

    #[test]
    fn the_reply_to_a_change_of_an_account_is_a_clients_reply() {
        let request = OperatorRequest::Account(Command::parse("operator|@k|4|bob").expect("a command"));
        assert!(matches!(parse(&request, "ok|delete|bob"), OperatorReply::Changed(_)));
        let refused = OperatorReply::Refused { code: "NEW_CODE".to_owned(), text: "a|b".to_owned() };
        assert_eq!(parse(&request, "err|NEW_CODE|a|b"), refused);
        assert!(!OperatorReply::retry(RetryCode::Busy, "a\nb").to_string().contains('\n'), "a text cannot add a line");
        assert!(parse(&request, "retry|UPGRADING|wait").is_retry(RetryCode::Upgrading));
        assert!(!parse(&request, "retry|BUSY|wait").is_retry(RetryCode::Upgrading));
        assert_eq!(parse(&request, ""), OperatorReply::Unreadable(String::new()));
    }

    #[test]
    fn lists_and_counts_are_read_back() {
        let (name, topic) = ("#ops".to_owned(), "a|b".to_owned());
        let room = RoomOverview { name, members: 3, open: true, creator: None, newest: None, topic, owner: None };
        let owned = RoomOverview { owner: Some("ann".to_owned()), ..room.clone() };
        let rooms = OperatorRequest::Rooms(String::new());
        assert_eq!(parse(&rooms, &format!("{owned}\n{room}\nok|2")), OperatorReply::Rooms(vec![owned, room]));
        assert!(parse(&rooms, "retry|NO_LEADER|wait").is_retry(RetryCode::NoLeader));
        assert_eq!(parse(&OperatorRequest::Accounts(String::new()), "ok|0"), OperatorReply::Accounts(Vec::new()));
        let leaders =
            parse(&OperatorRequest::Leaders, "leader|4|2|2026-01-02T03:04:05.006Z|1|replica 1 handed over\nok");
        assert!(matches!(leaders, OperatorReply::Leaders(changes) if changes.len() == 1));
        let count = OperatorRequest::Count("#ops".to_owned(), 0);
        assert_eq!(parse(&count, "ok|7|41"), OperatorReply::Count { messages: 7, last: MessageId(41) });
        assert_eq!(parse(&count, "err|bad name"), OperatorReply::Impossible("bad name".to_owned()));
    }

    #[test]
    fn a_failed_probe_is_known_by_its_kind() {
        let probes = |reply| match reply {
            OperatorReply::PagingVerdict(findings) => Vec::from_iter(findings.iter().map(|it| it.is_failed_probe)),
            other => panic!("{other:?}"),
        };
        let request = OperatorRequest::PagingVerdict;
        let rows = ["finding|warning|a|b", "finding|warning|c (seen by replica 1)|d"].map(str::to_owned);
        assert_eq!(probes(parse(&request, &format!("{}\nok|probe,other", rows.join("\n")))), [true, false]);
    }

    #[test]
    fn pages_of_messages_to_erase_are_read_back() {
        let request = OperatorRequest::parse("erasable|0:0|sender|bob").expect("a request");
        for (line, ids) in [("ok|12:57|false|true|52,57", 2), ("ok|12:57|true|false|", 0)] {
            assert!(matches!(parse(&request, line), OperatorReply::Erasable(page) if page.ids.len() == ids), "{line}");
        }
        assert!(matches!(parse(&request, "err|NO_SUCH_USER|no"), OperatorReply::Refused { .. }));
    }

    #[test]
    fn the_replies_to_a_move_of_the_leader_are_read_back() {
        let request = OperatorRequest::Lead(ReplicaId(2));
        assert_eq!(parse(&request, "ok"), OperatorReply::LeaderMoves);
        assert_eq!(parse(&request, "retry"), OperatorReply::NotLeader);
        assert_eq!(parse(&request, "err|replica 2 lags"), OperatorReply::Impossible("replica 2 lags".to_owned()));
    }
}
