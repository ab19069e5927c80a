//! The demo's temporary folder, with the config and the paging command.
//!
//! The paging command stands in for a phone. It writes each page to a named pipe, from which the demo reads it.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{self, Path, PathBuf};

use drill::{Cleanup, free_ports};
use plainsong_command::{Exit, Failure};
use plainsong_platform::disk::create_named_pipe;
use plainsong_server::config::{Config, program_problem};
use tokio::io::{AsyncBufReadExt as _, BufReader, Split};
use tokio::net::unix::pipe;

use super::state::REPLICAS;
use super::team::ROOM;

/// Its parent is the replica that sends the page. With `1<>`, opening the pipe does not wait for a reader.
const PAGING_COMMAND: &str = r#"#!/bin/sh
printf '%s|%s|%s\0' "$PPID" "$1" "$PLAINSONG_TITLE" 1<>"${0%/*}/pages"
"#;

/// A page that the paging command has delivered.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Page {
    /// The process id of the replica that ran the command.
    pub process: u32,
    pub account: String,
    pub title: String,
}

/// The content of the folder.
pub(super) struct Site {
    pub config: Config,
    pub config_file: PathBuf,
    pages: Split<BufReader<pipe::Receiver>>,
    _sender: pipe::Sender,
}

impl Site {
    /// Creates the folder, with a config that has free ports. It is removed when the returned [`Cleanup`] is dropped, or this process dies.
    pub(super) fn create() -> Result<(Self, Cleanup), Failure> {
        let parent = path::absolute(std::env::temp_dir())?;
        let unusable =
            |why: String| Failure::new(Exit::Io, format!("{}: {why}; name another folder in TMPDIR", parent.display()));
        let folder = tempfile::Builder::new().prefix("plainsong-demo-").tempdir_in(&parent);
        let folder = folder.map_err(|error| unusable(format!("cannot create a folder here ({})", error.kind())))?;
        let cleanup = Cleanup::start(folder.path()).map_err(|error| Failure::of(Exit::Io, &error))?;
        let folder = folder.keep();

        let command = folder.join("page.sh");
        fs::write(&command, PAGING_COMMAND)?;
        fs::set_permissions(&command, Permissions::from_mode(0o700))?;
        if program_problem(&command).is_some() {
            return Err(unusable("scripts cannot run from here".to_owned()));
        }
        let config_file = folder.join("config.yaml");
        let ports = free_ports(3 * REPLICAS.len()).map_err(|error| Failure::of(Exit::Unavailable, &error))?;
        fs::write(&config_file, config_text(&ports))?;
        let (receiver, _sender) = create_pipe(&folder.join("pages"))?;
        let pages = BufReader::new(receiver).split(0);
        Ok((Self { config: Config::load(&config_file)?, config_file, pages, _sender }, cleanup))
    }

    /// Returns the addresses at which clients reach the replicas.
    pub(super) fn addresses(&self) -> Vec<String> {
        self.config.replicas.iter().map(|replica| replica.client_address()).collect()
    }

    pub(super) fn web_url(&self, id: u16) -> String {
        let url = self.config.replica(id).and_then(|replica| self.config.web_url(replica));
        url.expect("each replica of the demo has a web port")
    }

    /// Waits for the next page. Cancel-safe.
    pub(super) async fn next_page(&mut self) -> io::Result<Page> {
        let record = self.pages.next_segment().await?.unwrap_or_default();
        parse_page(&String::from_utf8_lossy(&record))
            .ok_or_else(|| io::Error::other("the paging command has written something that is not a page"))
    }
}

/// Returns both ends of a new named pipe. As long as this process could also write, the pipe does not end with each command.
fn create_pipe(path: &Path) -> io::Result<(pipe::Receiver, pipe::Sender)> {
    create_named_pipe(path)?;
    Ok((pipe::OpenOptions::new().open_receiver(path)?, pipe::OpenOptions::new().open_sender(path)?))
}

fn parse_page(record: &str) -> Option<Page> {
    let (process, rest) = record.split_once('|')?;
    let (account, title) = rest.split_once('|')?;
    Some(Page { process: process.parse().ok()?, account: account.to_owned(), title: title.to_owned() })
}

/// Returns the config for replicas with three of `ports` each.
fn config_text(ports: &[u16]) -> String {
    let mut text = format!(
        "cluster: demo\npush: {{ hosts: [] }}\naccounts: {{ require_password: true }}\n\
         oncall: {{ command: page.sh, rooms: [\"{ROOM}\"] }}\nreplicas:\n"
    );
    for (id, [port, internal, web]) in REPLICAS.into_iter().zip(ports.as_chunks().0) {
        text +=
            &format!("  - {{ id: {id}, host: 127.0.0.1, port: {port}, internal_port: {internal}, web_port: {web} }}\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_config_names_nothing_outside_this_machine() {
        let config = Config::parse(config_text(&[1, 2, 3, 4, 5, 6, 7, 8, 9]).as_bytes()).expect("it is valid");
        assert_eq!(config.replicas.len(), 3);
        assert!(config.replicas.iter().all(|replica| replica.exposed().is_none()));
        assert!(config.push.hosts.is_empty() && config.oncall.services().is_empty());
        assert!(config.acme.is_none() && config.oncall.watchdog().is_none());
    }

    #[test]
    fn the_title_of_a_page_may_contain_the_separator() {
        let page = Page { process: 7, account: "anna".to_owned(), title: "a|b\nc".to_owned() };
        assert_eq!(parse_page("7|anna|a|b\nc"), Some(page));
        assert_eq!(parse_page("7|anna"), None);
    }
}
