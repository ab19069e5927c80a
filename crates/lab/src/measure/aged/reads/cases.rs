//! The reads that are measured.

use anyhow::Context as _;
use drill::{Cluster, LineClient};

use super::history::ABSENT;
use super::log_in;

/// The page with which the web client opens the largest room.
pub const PAGE: &str = "toplevel|#r00||60";

/// What p00 asks, who writes most.
const OF_THE_BUSIEST: [&str; 29] = [
    "ping",
    PAGE,
    "history|#r00||60",
    "history|#r00|2023-01-01|60",
    "history|p07||60",
    "chats|1000|toplevel",
    "activity||100",
    "activity||1000|new",
    "notify",
    "find|w0",
    "find|w29999",
    "find|\"w1 w2\"",
    "find|w*",
    "find|w0 from:p48 in:#r03",
    "find|from:p48",
    "find|w0 before:2022-02-01",
    "find|w0 after:2030-01-01",
    "find|w0 in:all",
    "find|has:file in:all",
    "find|has:link from:p07",
    "members|#r00",
    "list|",
    "people",
    "rooms",
    "archive",
    "incidents||details",
    "incidents|#ops|resolved|2020-01-01|2040-01-01",
    "schedule|#ops",
    "unread",
];
/// What an ordinary person asks, and one who has been away.
const OF_OTHERS: [&str; 4] = ["chats|1000|toplevel", "activity||100", "activity||1000|new", "notify"];

#[derive(Clone, Copy)]
pub enum Port {
    Lines,
    WebSocket,
    Http,
    Irc,
}

pub struct Case {
    pub name: String,
    pub port: Port,
    pub request: String,
    /// The name of the account that asks, and its ticket.
    pub login: (String, String),
}

/// Returns the ids of the messages that a request prints.
pub fn ids_of(client: &mut LineClient, request: &str) -> anyhow::Result<Vec<String>> {
    let lines = client.request_with_retries(request)?.data;
    Ok(lines.iter().filter_map(|line| Some(line.strip_prefix("past|")?.split('|').next()?.to_owned())).collect())
}

pub fn all(cluster: &Cluster, replica: u16) -> anyhow::Result<Vec<Case>> {
    let login = |name: &str| {
        let ticket = log_in(cluster, replica, name)?.request_with_retries("ticket")?.last.replace("ok|ticket|", "");
        anyhow::Ok((name.to_owned(), ticket))
    };
    let busiest = login("p00")?;
    let case = |name: &str, port, request: &str| Case {
        name: name.to_owned(),
        port,
        request: request.to_owned(),
        login: busiest.clone(),
    };
    let mut cases = Vec::from(OF_THE_BUSIEST.map(|request| case(request, Port::Lines, request)));

    let mut client = log_in(cluster, replica, "p00")?;
    let ids = ids_of(&mut client, "history|#r00||60")?.join(",");
    let counts = client.request_ok(&format!("threads|{ids}"))?.data;
    let longest = counts.iter().filter_map(|line| line.strip_prefix("thread|")?.split_once('|'));
    let (root, _) = longest.max_by_key(|(_, replies)| replies.parse::<u64>().ok()).context("there are threads")?;
    cases.push(case("thread", Port::Lines, &format!("thread|{root}")));
    cases.push(case("threads", Port::Lines, &format!("threads|{ids}|details")));
    for name in ["p20", ABSENT] {
        let login = login(name)?;
        let of_other =
            |request| Case { login: login.clone(), ..case(&format!("{request} as {name}"), Port::Lines, request) };
        cases.extend(OF_OTHERS.map(of_other));
    }

    cases.push(case(&format!("{PAGE} by WebSocket"), Port::WebSocket, PAGE));
    let file = ids_of(&mut client, "find|bin in:#r00")?.pop().context("there are files")?;
    cases.push(case("GET a file", Port::Http, &format!("/files/{file}")));
    cases.extend(
        ["/rooms/ops/oncall.ics", "/", "/health", "/metrics"]
            .map(|path| case(&format!("GET {path}"), Port::Http, path)),
    );
    cases.extend(["CHATHISTORY LATEST #r00 * 60", "WHO #r00", "LIST"].map(|command| case(command, Port::Irc, command)));
    Ok(cases)
}
