//! The lines on a [relay link](super::relay). A call has two, and its reply one. Replies may come in any order.
//!
//! ```text
//! dialer:   7|192.0.2.1|login|alerts|ticket-…         the call's number, the client's address, and its login
//! dialer:   @key|resolve|#ops|db1                     empty if only the login is to be checked
//! acceptor: 7|16|5210|ok|resolve|1                    the number, the log's format and commit index, and the final line
//! ```

use std::net::IpAddr;

use plainsong_consensus::Format;

use crate::http::posts::reply::{self, PostReply};

/// A client's request that another replica is to carry out. It has no `Debug`, because the login is a secret.
pub struct RelayCall {
    pub client: IpAddr,
    pub login: String,
    pub request: Option<String>,
}

/// How far a replica's log had come when it answered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogProgress {
    /// The newest format that is enabled. Only the previous release looks at it.
    pub format: Format,
    pub committed: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct RelayReply {
    pub progress: LogProgress,
    /// The reply to the request, or to the login if that was refused or came alone.
    pub reply: PostReply,
}

impl RelayCall {
    pub(super) fn bytes(&self) -> usize {
        self.login.len() + self.request.as_ref().map_or(0, String::len)
    }

    pub(super) fn print(&self, number: u64) -> String {
        format!("{number}|{}|{}\n{}\n", self.client, self.login, self.request.as_deref().unwrap_or_default())
    }

    pub(super) fn parse(head: &str, request: String) -> Option<(u64, Self)> {
        let [number, client, login] = head.splitn(3, '|').collect::<Vec<_>>()[..] else { return None };
        let request = Some(request).filter(|request| !request.is_empty());
        Some((number.parse().ok()?, Self { client: client.parse().ok()?, login: login.to_owned(), request }))
    }
}

impl RelayReply {
    pub(super) fn print(&self, number: u64) -> String {
        format!("{number}|{}|{}|{}\n", self.progress.format.0, self.progress.committed, reply::final_line(&self.reply))
    }

    pub(super) fn parse(line: &str) -> Option<(u64, Self)> {
        let [number, format, committed, line] = line.splitn(4, '|').collect::<Vec<_>>()[..] else { return None };
        let progress = LogProgress { format: Format(format.parse().ok()?), committed: committed.parse().ok()? };
        Some((number.parse().ok()?, Self { progress, reply: reply::parse(line)? }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_and_replies_are_read_back() {
        for request in ["", "@k|resolve|#ops|db1"] {
            let head = "7|2001:db8::1|login|alerts|a|b";
            let (number, call) = RelayCall::parse(head, request.to_owned()).expect("it is a call");
            assert_eq!((call.login.as_str(), call.request.is_none()), ("login|alerts|a|b", request.is_empty()));
            assert_eq!(call.print(number), format!("{head}\n{request}\n"));
        }
        let (number, reply) = RelayReply::parse("7|16|5210|ok|resolve|1").expect("it is a reply");
        assert_eq!(reply.progress, LogProgress { format: Format(16), committed: 5210 });
        assert_eq!(reply.print(number), "7|16|5210|ok|resolve|1\n");
        assert!(RelayCall::parse("7|host|login|a|", String::new()).is_none() && RelayReply::parse("7|16").is_none());
    }
}
