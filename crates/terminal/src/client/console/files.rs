//! `/file` sends a file to the open chat, and `/save` saves one. Both go over HTTP, with a ticket of the account.

use std::iter;
use std::path::{Path, PathBuf};
use std::time::Instant;

use chat::{MessageId, Name, OkLine};
use plainsong_client::Reply;
use plainsong_server::random_key;
use plainsong_server::text::one_line;

use super::team_mentions::{Outgoing, OutgoingForm};
use super::{Console, PendingRequest};
use crate::client::render::refusal;
use crate::download::Download;
use crate::upload::Upload;

/// An upload or download that is waiting for the ticket that authenticates it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PendingTransfer {
    Send { to: String, path: PathBuf, text: Option<String> },
    Save(MessageId),
}

/// A file transfer that runs in the background while the user keeps chatting.
#[derive(Debug)]
pub(in crate::client) enum FileTransfer {
    Upload(Upload),
    Download(Download),
}

impl FileTransfer {
    pub(in crate::client) fn ticket(&self) -> &str {
        match self {
            Self::Upload(upload) => &upload.secret,
            Self::Download(download) => &download.secret,
        }
    }
}

impl Console {
    pub(super) fn send_file(&mut self, typed: &str, now: Instant) {
        let Some(to) = self.to.clone().filter(|_| self.account.is_some()) else {
            self.print_notice("open a chat first, with /to #ROOM or /to NAME");
            return;
        };
        if typed.is_empty() {
            self.print_notice(
                "usage: /file PATH [TEXT]; in most terminals you can drag a file here to insert its path",
            );
            return;
        }
        let (path, text) = path_and_text(typed, std::env::home_dir().as_deref(), Path::is_file);
        let caption = one_line(text.as_deref().unwrap_or_default());
        let form = OutgoingForm::File(PendingTransfer::Send { to: to.clone(), path, text });
        self.send_outgoing(Outgoing { to, text: caption, form }, now);
    }

    pub(super) fn save_file(&mut self, typed: &str, now: Instant) {
        match (typed.parse(), &self.account) {
            (Ok(id), Some(_)) => self.request_transfer(PendingTransfer::Save(MessageId(id)), now),
            (_, None) => self.print_notice("log in first"),
            _ => self.print_notice("usage: /save ID, where ID is the number shown before the file's name"),
        }
    }

    pub(super) fn request_transfer(&mut self, pending: PendingTransfer, now: Instant) {
        match self.ticket.clone() {
            Some(ticket) => self.start_transfer(pending, &ticket),
            None => self.submit_as("ticket".to_owned(), PendingRequest::Ticket(pending), now),
        }
    }

    /// Handles the reply to a `ticket` request, and starts the transfer that waited for it.
    pub(super) fn on_ticket(&mut self, pending: PendingTransfer, reply: &Reply) {
        match reply.final_line.ok_line() {
            Some(OkLine::Ticket { ticket }) => {
                let ticket = ticket.0.to_owned();
                self.start_transfer(pending, &ticket);
                self.ticket = Some(ticket);
            }
            _ => self.print_notice(&format!("error: {}", refusal(&reply.final_line))),
        }
    }

    fn start_transfer(&mut self, pending: PendingTransfer, ticket: &str) {
        let (Some(account), secret) = (self.account.clone(), ticket.to_owned()) else { return };
        let transfer = match pending {
            PendingTransfer::Save(id) => FileTransfer::Download(Download { id, account, secret }),
            PendingTransfer::Send { to, path, text } => {
                let Ok(to) = Name::fold_either(&to) else { return };
                self.print_notice(&format!("sending {} to {to}", path.display()));
                FileTransfer::Upload(Upload { path, text, to, key: random_key(), sender: account, secret })
            }
        };
        self.transfers.push_back(transfer);
    }
}

/// Splits the argument of `/file` into a path and the message's text. The path may be quoted or have backslash escapes, as people and
/// terminals write it. Without quotes, the longest prefix that names an existing file is the path.
fn path_and_text(typed: &str, home: Option<&Path>, is_there: impl Fn(&Path) -> bool) -> (PathBuf, Option<String>) {
    let full = |path: &str| match (path.strip_prefix("~/"), home) {
        (Some(rest), Some(home)) => home.join(rest),
        _ => path.into(),
    };
    let text = |rest: &str| Some(rest.trim().to_owned()).filter(|rest| !rest.is_empty());
    if let Some((path, rest)) = first_word(typed).filter(|_| typed.starts_with(['\'', '"'])) {
        return (full(&path), text(rest));
    }
    let plain = |path: &str| full(&unescaped(path));
    let ends = iter::once(typed.len()).chain(typed.rmatch_indices(' ').map(|(at, _)| at));
    let mut tries = ends.map(|end| typed.split_at(end)).map(|(path, rest)| (plain(path), text(rest)));
    tries.find(|(path, _)| is_there(path)).unwrap_or_else(|| (plain(typed), None))
}

/// Splits off the first word as a shell would read it. Returns `None` if a quote is not closed.
fn first_word(typed: &str) -> Option<(String, &str)> {
    let mut word = String::new();
    let mut open = None;
    let mut chars = typed.char_indices();
    while let Some((at, char)) = chars.next() {
        match open {
            None if char == ' ' => return Some((word, &typed[at..])),
            None if matches!(char, '\'' | '"') => open = Some(char),
            Some(quote) if char == quote => open = None,
            None | Some('"') if char == '\\' => word.extend(chars.next().map(|(_, escaped)| escaped)),
            _ => word.push(char),
        }
    }
    open.is_none().then_some((word, ""))
}

/// Removes the backslashes that terminals write before spaces, brackets and the like.
fn unescaped(path: &str) -> String {
    let mut chars = path.chars();
    iter::from_fn(|| chars.next().map(|char| if char == '\\' { chars.next().unwrap_or(char) } else { char })).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_read_as_terminals_write_it_and_may_have_a_text() {
        let there = ["/tmp/a b.png", "/tmp/c (1).png", "/tmp/it's.png", "/home/ann/a.png", "/tmp/a"].map(PathBuf::from);
        let read = |typed| {
            let (path, text) = path_and_text(typed, Some(Path::new("/home/ann")), |path| there.contains(&path.into()));
            (path.display().to_string(), text.unwrap_or_default())
        };
        for (typed, path, text) in [
            ("graph.png", "graph.png", ""),
            ("no such.png", "no such.png", ""),
            ("'/tmp/a b.png'", "/tmp/a b.png", ""),
            ("'/tmp/a b.png' the load", "/tmp/a b.png", "the load"),
            ("\"/tmp/it's.png\"", "/tmp/it's.png", ""),
            ("/tmp/a\\ b.png", "/tmp/a b.png", ""),
            ("/tmp/c\\ \\(1\\).png", "/tmp/c (1).png", ""),
            ("/tmp/c\\ \\(1\\).png the load", "/tmp/c (1).png", "the load"),
            (r"'/tmp/it'\''s.png' the load", "/tmp/it's.png", "the load"),
            ("'/tmp/a", "'/tmp/a", ""),
            ("/tmp/a\\ b.png the load", "/tmp/a b.png", "the load"),
            ("/tmp/a b.png the load", "/tmp/a b.png", "the load"),
            ("/tmp/a the load", "/tmp/a", "the load"),
            ("~/a.png it's here", "/home/ann/a.png", "it's here"),
        ] {
            assert_eq!(read(typed), (path.to_owned(), text.to_owned()), "{typed}");
        }
    }
}
