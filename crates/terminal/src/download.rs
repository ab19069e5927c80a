//! Saves the file of a message, for `/save` in the client.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::{FileName, MessageId};
use http_body_util::{BodyExt as _, Empty};
use hyper::header::{CONTENT_DISPOSITION, HeaderMap};
use percent_encoding::percent_decode_str;
use plainsong_command::Failure;
use plainsong_command::access::Servers;
use plainsong_command::access::web::{AttemptOutcome, WebClient, at_any_replica};
use plainsong_command::escape::{escape_for_terminal, needs_escaping};

use crate::upload::reason;

/// How many files of one name are tried in a folder: `a.png`, `a (2).png`, and so on.
const SAME_NAME_MAX: u32 = 1_000;

/// A request to download the file attached to a message.
#[derive(Clone, Debug)]
pub(super) struct Download {
    pub id: MessageId,
    pub account: String,
    /// The account's password, or a ticket.
    pub secret: String,
}

impl Download {
    /// Saves the file in the current folder without replacing any file there, and returns its name.
    pub(super) async fn save(&self, servers: &Servers, wait: Duration) -> Result<String, Failure> {
        let saved = at_any_replica(servers, wait, async |url| {
            let web = WebClient::connect(url, servers).await?;
            self.get(web).await
        });
        let path = saved.await.map_err(|failure| failure.within(&format!("cannot save file {}", self.id)))?;
        Ok(escape_for_terminal(&path.display().to_string()).into_owned())
    }

    async fn get(&self, mut web: WebClient) -> io::Result<AttemptOutcome<PathBuf>> {
        let request = web.request(&format!("/files/{}", self.id), &self.account, &self.secret);
        let request =
            request.body(Empty::new().map_err(|never| match never {}).boxed_unsync()).map_err(io::Error::other)?;
        let mut answer = web.sender.send_request(request).await.map_err(io::Error::other)?;
        if !answer.status().is_success() {
            let status = answer.status();
            let response = answer.into_body().collect().await.map_err(io::Error::other)?.to_bytes();
            let response = String::from_utf8_lossy(&response).trim_end().to_owned();
            return Ok(if status.is_server_error() {
                AttemptOutcome::Later(response)
            } else {
                AttemptOutcome::Refused(reason(&response))
            });
        }
        let name = name_in(answer.headers()).unwrap_or_else(|| format!("file {}", self.id));
        let (path, mut file) = match create(&name) {
            Ok(made) => made,
            Err(error) => return Ok(AttemptOutcome::Refused(format!("{name}: {error}"))),
        };
        while let Some(frame) = answer.body_mut().frame().await {
            let written = frame.map_err(io::Error::other).and_then(|frame| match frame.data_ref() {
                Some(data) => file.write_all(data),
                None => Ok(()),
            });
            if let Err(error) = written {
                // Delete the incomplete file.
                let _ = fs::remove_file(&path);
                return Err(error);
            }
        }
        Ok(AttemptOutcome::Done(path))
    }
}

fn name_in(headers: &HeaderMap) -> Option<String> {
    let (_, encoded) = headers.get(CONTENT_DISPOSITION)?.to_str().ok()?.split_once("filename*=UTF-8''")?;
    let name = percent_decode_str(encoded).decode_utf8().ok()?;
    // A valid file name cannot point into another folder.
    FileName::new(&name).ok().map(|name| safe_file_name(name.as_str()))
}

/// Makes a file name that the sender has chosen safe to save: a shell would run `.profile`, and `rm *` would take `-rf` for an option.
fn safe_file_name(name: &str) -> String {
    let name = name.replace(needs_escaping, "_");
    if name.starts_with(['.', '-']) { format!("_{name}") } else { name }
}

/// Creates a file of this name, or with a number added if the name is taken.
fn create(name: &str) -> io::Result<(PathBuf, File)> {
    let (stem, end) = match name.rfind('.') {
        Some(at @ 1..) => name.split_at(at),
        _ => (name, ""),
    };
    for number in 1..=SAME_NAME_MAX {
        let name = if number == 1 { name.to_owned() } else { format!("{stem} ({number}){end}") };
        match File::create_new(Path::new(&name)) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            made => return made.map(|file| (name.into(), file)),
        }
    }
    Err(ErrorKind::AlreadyExists.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_saved_file_is_neither_hidden_nor_an_option() {
        for (sent, saved) in [
            ("the%20load.gif", Some("the load.gif")),
            (".zshenv", Some("_.zshenv")),
            ("-rf", Some("_-rf")),
            ("a%E2%80%AEgpj.sh", Some("a_gpj.sh")),
            ("..%2Fa", None),
        ] {
            let value = format!("attachment; filename*=UTF-8''{sent}").parse().expect("ASCII");
            assert_eq!(name_in(&HeaderMap::from_iter([(CONTENT_DISPOSITION, value)])).as_deref(), saved);
        }
    }
}
