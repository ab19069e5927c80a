//! Sends a file with a message, for `plainsong send --file` and for `/file` in the client. Files are uploaded over HTTP to the web port of
//! any replica. If that replica fails, the request is repeated at the next one, and its idempotency key ensures that the message is stored
//! once.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::BytesMut;
use chat::limits::FILE_NAME_BYTES_MAX;
use chat::{Key, Name, Reply};
use futures_util::stream;
use http_body_util::{BodyExt as _, Empty, StreamBody};
use hyper::Method;
use hyper::body::Frame;
use hyper::header::CONTENT_LENGTH;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use plainsong_command::access::Servers;
use plainsong_command::access::web::{AttemptOutcome, WebClient, at_any_replica};
use plainsong_command::escape::escape_for_terminal;
use plainsong_command::{Exit, Failure};
use plainsong_server::text::size;

/// The reason for refusing anything but a regular file, which must be read again for another replica.
const NOT_SAVED: &str = "it is not a regular file; save the output to a file first";
/// The longest file name extension, with its dot. A longer ending counts as part of the name.
const EXTENSION_BYTES_MAX: usize = 16;
/// How many bytes of the file are read at a time.
const STEP_BYTES: usize = 64 << 10;

/// A request to send a file with a message.
#[derive(Clone, Debug)]
pub(super) struct Upload {
    pub path: PathBuf,
    /// The text of the message that carries the file. Without one, recipients see the file's name.
    pub text: Option<String>,
    pub to: Name,
    pub key: Key,
    pub sender: String,
    /// The sender's password, or a ticket.
    pub secret: String,
}

impl Upload {
    /// Sends the file, and retries until it is stored or refused, or `wait` has passed.
    pub(super) async fn send(&self, servers: &Servers, wait: Duration) -> Result<(), Failure> {
        let unusable = |why: &dyn std::fmt::Display| {
            Failure::new(Exit::NoInput, format!("not sent: {} cannot be read: {why}", self.path.display()))
        };
        if self.path.as_os_str() == "-" {
            return Err(unusable(&NOT_SAVED));
        }
        let opened = File::open(&self.path).and_then(|file| Ok((file.metadata()?, file)));
        let (found, _) = opened.map_err(|error| unusable(&error))?;
        if !found.is_file() {
            return Err(unusable(&NOT_SAVED));
        }
        let sent = at_any_replica(servers, wait, async |url| {
            let web = WebClient::connect(url, servers).await?;
            self.post(web, found.len()).await
        });
        sent.await.map_err(|failure| match failure.exit() {
            Exit::Failed => failure.within(&format!("not sent to {}", self.to)),
            _ => failure,
        })
    }

    async fn post(&self, mut web: WebClient, bytes: u64) -> io::Result<AttemptOutcome<()>> {
        let ask = web.request("/files", &self.sender, &self.secret);
        let ask = ask.body(Empty::new().map_err(|never| match never {}).boxed_unsync()).map_err(io::Error::other)?;
        let limit = web.sender.send_request(ask).await.map_err(io::Error::other)?;
        let limit = limit.into_body().collect().await.map_err(io::Error::other)?.to_bytes();
        let most = str::from_utf8(&limit).ok().and_then(|limit| limit.trim().parse().ok());
        if let Some(most @ 1..) = most.filter(|most| bytes > *most) {
            return Ok(AttemptOutcome::Refused(format!("the file is too large; the limit is {}", size(most))));
        }
        let (kind, to) =
            if self.to.is_room() { ("rooms", &self.to.as_str()[1..]) } else { ("users", self.to.as_str()) };
        let encoded = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
        let text = self.text.as_deref().map(|text| format!("&text={}", encoded(text))).unwrap_or_default();
        let name = upload_name(&self.path);
        let path = format!("/{kind}/{}?file={}{text}", encoded(to), encoded(&name));
        let steps = stream::try_unfold(File::open(&self.path)?, |mut file| async {
            let mut step = BytesMut::zeroed(STEP_BYTES);
            let read = file.read(&mut step)?;
            step.truncate(read);
            Ok::<_, io::Error>((read > 0).then(|| (Frame::data(step.freeze()), file)))
        });
        let request = web.request(&path, &self.sender, &self.secret).method(Method::POST);
        let request = request.header(CONTENT_LENGTH, bytes).header("idempotency-key", self.key.as_str());
        let request = request.body(StreamBody::new(steps).boxed_unsync()).map_err(io::Error::other)?;
        let answer = web.sender.send_request(request).await.map_err(io::Error::other)?;
        let is_final = !answer.status().is_server_error() || answer.status().as_u16() == 507;
        let response = answer.into_body().collect().await.map_err(io::Error::other)?.to_bytes();
        let response = String::from_utf8_lossy(&response).trim_end().to_owned();
        Ok(match Reply::parse(&response) {
            Some(Reply::Ok(_)) => AttemptOutcome::Done(()),
            _ if !is_final => AttemptOutcome::Later(response),
            _ => AttemptOutcome::Refused(reason(&response)),
        })
    }
}

/// Returns the file's name in a form that a replica accepts. A long name is shortened but keeps its extension, as in the web client.
fn upload_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.replace(|char: char| char.is_control() || char == char::REPLACEMENT_CHARACTER, "_");
    let dot = name.rfind('.').filter(|dot| name.len() - dot <= EXTENSION_BYTES_MAX);
    let (begin, extension) = name.split_at(dot.unwrap_or(name.len()));
    format!("{}{extension}", &begin[..begin.floor_char_boundary(FILE_NAME_BYTES_MAX - extension.len())])
}

/// Extracts the reason for a refusal from the final reply line in an HTTP response, and escapes it for a terminal.
pub(super) fn reason(response: &str) -> String {
    let reason = match Reply::parse(response) {
        Some(Reply::Err { code, text }) => format!("{text} ({})", code.as_str()),
        _ => response.to_owned(),
    };
    escape_for_terminal(&reason).into_owned()
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt as _;

    use chat::FileName;

    use super::*;

    #[test]
    fn any_local_file_name_is_converted_to_a_valid_one() {
        let long = "ä".repeat(100);
        for (name, expected) in [
            ("graph.png".as_bytes(), "graph.png".to_owned()),
            (b"fa\xe7ade\n.png", "fa_ade_.png".to_owned()),
            (format!("{long}.png").as_bytes(), format!("{}.png", "ä".repeat(62))),
            (format!("a.{long}").as_bytes(), format!("a.{}", "ä".repeat(63))),
            (b".profile", ".profile".to_owned()),
        ] {
            let given = upload_name(Path::new(OsStr::from_bytes(name)));
            assert_eq!((&given, FileName::new(&given).is_ok()), (&expected, true));
        }
    }
}
