//! Handles the commands that ask who exists and who is online: `WHO`, `WHOIS`, `ISON`, `USERHOST`, `MONITOR` and `LUSERS`.

use chat::limits::PATTERN_BYTES_MAX;
use chat::{DataLine, ErrCode, Name, OkLine};
use plainsong_client::Reply;

use super::presence::AWAY;
use super::real_names::{RealNames, batches};
use super::{Dialog, ReplyResult, account_name, refusal, room_name};
use crate::line::IrcLine;
use crate::name_set::{NameSet, NameSetBuilder};
use crate::numerics::*;
use crate::shared::MemberList;
use crate::text::pattern;
use crate::writer::{HOST, USER};

const MONITORED_MAX: usize = 100;
/// The maximum total bytes of the names in one regex. Escaping can double them.
const ASKED_NAMES_BYTES_MAX: usize = PATTERN_BYTES_MAX / 4;
/// The maximum number of pages of accounts that a `WHO` with a wildcard examines.
const ACCOUNT_PAGES_MAX: usize = 4;
/// The fields of `WHOX`, in the order of its answer.
const WHOX_FIELDS: &str = "tcuihsnfdlaor";

/// Iterates over the account names in a reply to `list` or `who`.
pub(super) fn users(reply: &Reply) -> impl Iterator<Item = &str> {
    reply
        .data
        .iter()
        .filter_map(|line| if let Some(DataLine::User(name)) = DataLine::parse(line) { Some(name) } else { None })
}

fn folded<'a>(words: impl Iterator<Item = &'a str>) -> Vec<String> {
    words.filter_map(|word| Name::fold(word).ok()).map(|name| name.to_string()).collect()
}

impl Dialog {
    // ---- queries

    pub(super) async fn check_monitored(&mut self) {
        if let Ok(online) = self.online_among(&self.presence.monitored.keys().cloned().collect::<Vec<_>>()).await {
            self.send_monitored(&online).await;
        }
    }

    /// Asks the replica which of `names` are online.
    async fn online_among(&mut self, mut names: &[String]) -> ReplyResult<NameSet> {
        let mut online = NameSetBuilder::default();
        while !names.is_empty() {
            let mut bytes = 0;
            let fits = |name: &&String| {
                bytes += name.len() + "|".len();
                bytes <= ASKED_NAMES_BYTES_MAX
            };
            let (asked, rest) = names.split_at(names.iter().take_while(fits).count().max(1));
            names = rest;
            let reply = self.ask(format!("who|{}", pattern(asked.iter().map(String::as_str)))).await?;
            for name in users(&reply) {
                online.add(name);
            }
        }
        Ok(online.finish())
    }

    /// Fetches the names of the accounts that match a mask, up to `ACCOUNT_PAGES_MAX` pages.
    async fn accounts(&mut self, mask: &str) -> ReplyResult<NameSet> {
        let mut names = NameSetBuilder::default();
        let mut after = String::new();
        for _ in 0..ACCOUNT_PAGES_MAX {
            let reply = self.ask(format!("list|{after}{}", pattern([mask]))).await?;
            for name in users(&reply) {
                names.add(name);
            }
            if let Some(last) = users(&reply).last() {
                after = format!(">{last}|");
            }
            if !matches!(reply.final_line.ok_line(), Some(OkLine::List { matching, .. }) if (reply.data.len() as u64) < matching)
            {
                break;
            }
        }
        Ok(names.finish())
    }

    pub(super) async fn exists(&mut self, name: &str) -> ReplyResult<bool> {
        Ok(self.accounts(name).await?.contains(name))
    }

    // ---- commands

    pub(super) async fn who(&mut self, line: &IrcLine) {
        let mask = line.param(0);
        let (room, list) = self.matching(mask).await.unwrap_or_default();
        let whox = line.param(1).split_once('%').map(|(_, asked)| asked.split_once(',').unwrap_or((asked, "0")));
        let server = self.out.server.clone();
        let mut is_offline = list.offline.contains_ascending();
        let mut needs_real_names = whox.is_none_or(|(fields, _)| fields.contains('r'));
        for names in batches(list.members.iter()) {
            let found = if needs_real_names { self.look_up(&names).await.ok() } else { None };
            // After a failure, the rest of the list does not wait for further attempts.
            needs_real_names = found.is_some();
            let real_names: RealNames = found.into_iter().flatten().collect();
            for name in names {
                self.wait_for_room().await;
                let real_name = real_names.of(name);
                let flags = format!(
                    "{}{}",
                    if is_offline(name) { "G" } else { "H" },
                    if name == list.owner { "@" } else { "" }
                );
                let Some((fields, token)) = whox else {
                    self.out.numeric(
                        RPL_WHOREPLY,
                        &[&room, USER, HOST, &server, name, &flags],
                        &format!("0 {real_name}"),
                    );
                    continue;
                };
                let all = [token, &room, USER, "255.255.255.255", HOST, &server, name, &flags, "0", "0", name, "n/a"];
                let asked = WHOX_FIELDS.chars().zip(all).filter(|(field, _)| fields.contains(*field));
                let words: Vec<&str> = asked.map(|(_, word)| word).collect();
                self.out.addressed(RPL_WHOSPCRPL, &words, fields.contains('r').then_some(real_name));
            }
        }
        let mask = Name::fold_either(mask).map_or(mask.to_owned(), |mask| mask.to_string());
        self.out.numeric(RPL_ENDOFWHO, &[&mask], "End of WHO list");
    }

    /// Returns the channel to show in a `WHO` reply (the room, or `*`), and the accounts that match `mask`.
    async fn matching(&mut self, mask: &str) -> ReplyResult<(String, MemberList)> {
        if mask.starts_with('#') {
            let room = room_name(mask)?;
            return Ok((room.to_string(), self.members(room.as_str()).await?));
        }
        let mask = account_name(if matches!(mask, "" | "0") { "*" } else { mask })?.to_string();
        // All accounts are `+i`: a wildcard finds only those in the client's rooms.
        let accounts = self.accounts(&mask).await?;
        let mut members = self.members_among(&accounts).await;
        for name in [&mask, &self.me].into_iter().filter(|name| accounts.contains(name)) {
            members.insert(name);
        }
        let online = if members.len() <= MONITORED_MAX {
            self.online_among(&members.iter().map(str::to_owned).collect::<Vec<_>>()).await?
        } else {
            self.refresh_presence().await;
            self.gateway_state.borrow().round.online.clone()
        };
        let mut is_online = online.contains_ascending();
        let offline = members.iter().filter(|name| !is_online(name)).collect();
        Ok(("*".to_owned(), MemberList { members, offline, owner: String::new() }))
    }

    pub(super) async fn whois(&mut self, typed: &str) {
        if typed.is_empty() {
            self.out.numeric(ERR_NONICKNAMEGIVEN, &[], "WHOIS needs a name");
            return;
        }
        let found = async {
            let name = account_name(typed)?.to_string();
            if !self.exists(&name).await? {
                return Err(refusal(ErrCode::NoSuchUser));
            }
            Ok((self.online_among(std::slice::from_ref(&name)).await?.contains(&name), name))
        };
        let (is_online, name) = match found.await {
            Ok(found) => found,
            Err(last) => {
                self.refuse("WHOIS", "", typed, &last);
                self.out.numeric(RPL_ENDOFWHOIS, &[typed], "End of WHOIS list");
                return;
            }
        };
        let people = self.look_up(&[&name]).await.unwrap_or_default();
        let paused_until = people.first().and_then(|person| person.paused_until);
        let real_names: RealNames = people.into_iter().collect();
        self.out.numeric(RPL_WHOISUSER, &[&name, USER, HOST, "*"], real_names.of(&name));
        let shared = self.rooms.iter().filter(|(_, joined)| joined.members.contains(name.as_str()));
        let shared = shared.map(|(room, joined)| format!("{}{room}", if joined.owner == name { "@" } else { "" }));
        let shared: Vec<String> = shared.collect();
        self.send_list(RPL_WHOISCHANNELS, &[&name], shared.iter().map(|room| ["", room, ""]), " ").await;
        self.out.numeric(RPL_WHOISSERVER, &[&name, &self.out.server.clone()], "Plainsong");
        if !is_online {
            self.out.numeric(RPL_AWAY, &[&name], AWAY);
        }
        if let Some(until) = paused_until {
            self.out.numeric(RPL_WHOISSPECIAL, &[&name], &format!("has paused notifications until {until}"));
        }
        self.out.numeric(RPL_ENDOFWHOIS, &[&name], "End of WHOIS list");
    }

    pub(super) async fn ison(&mut self, line: &IrcLine) {
        let mut names = folded(line.params.iter().flat_map(|param| param.split(' ')));
        match self.online_among(&names).await {
            Ok(online) => {
                names.retain(|name| online.contains(name));
                self.out.numeric(RPL_ISON, &[], &names.join(" "));
            }
            Err(last) => self.refuse("ISON", "", "", &last),
        }
    }

    pub(super) async fn userhost(&mut self, line: &IrcLine) {
        /// The maximum number of names in a `USERHOST`, as in RFC 2812.
        const NAMES_MAX: usize = 5;
        let names = folded(line.params.iter().flat_map(|param| param.split(' ')).take(NAMES_MAX));
        let online = self.online_among(&names).await.unwrap_or_default();
        let mut found = Vec::new();
        for name in names {
            if online.contains(&name) {
                found.push(format!("{name}=+{USER}@{HOST}"));
            } else if self.exists(&name).await.unwrap_or(false) {
                found.push(format!("{name}=-{USER}@{HOST}"));
            }
        }
        self.out.numeric(RPL_USERHOST, &[], &found.join(" "));
    }

    pub(super) async fn monitor(&mut self, line: &IrcLine) {
        let mut names = folded(line.param(1).split(',').filter(|word| !word.contains(['!', '*'])));
        let monitored = &mut self.presence.monitored;
        match line.param(0).to_ascii_uppercase().as_str() {
            "+" => {
                let mut free = MONITORED_MAX - monitored.len();
                let mut fits = |name: &String| {
                    monitored.contains_key(name) || free.checked_sub(1).map(|left| free = left).is_some()
                };
                let refused: Vec<String> = names.extract_if(.., |name| !fits(name)).collect();
                let online = self.online_among(&names).await.unwrap_or_default();
                self.send_status(&names, &online).await;
                for name in refused {
                    self.wait_for_room().await;
                    self.out.numeric(ERR_MONLISTFULL, &[&MONITORED_MAX.to_string(), &name], "the MONITOR list is full");
                }
            }
            "-" => monitored.retain(|name, _| !names.contains(name)),
            "C" => monitored.clear(),
            "L" => {
                names = monitored.keys().cloned().collect();
                self.send_list(RPL_MONLIST, &[], names.iter().map(|name| ["", name, ""]), ",").await;
                self.out.numeric(RPL_ENDOFMONLIST, &[], "End of MONITOR list");
            }
            "S" => {
                names = monitored.keys().cloned().collect();
                let online = self.online_among(&names).await.unwrap_or_default();
                self.send_status(&names, &online).await;
            }
            _ => self.out.numeric(ERR_UNKNOWNERROR, &["MONITOR"], "MONITOR takes +, -, C, L or S"),
        }
    }

    pub(super) async fn lusers(&mut self) {
        let online = match self.ask("who").await {
            Ok(reply) => {
                if let Some(OkLine::Who { count }) = reply.final_line.ok_line() {
                    count
                } else {
                    0
                }
            }
            Err(last) => {
                self.refuse("LUSERS", "", "", &last);
                return;
            }
        };
        self.out.numeric(RPL_LUSERCLIENT, &[], &format!("There are {online} users and 0 invisible on 1 servers"));
        self.out.numeric(RPL_LUSERME, &[], &format!("I have {online} clients and 0 servers"));
        self.out.numeric(RPL_LOCALUSERS, &[], &format!("Current local users: {online}"));
        self.out.numeric(RPL_GLOBALUSERS, &[], &format!("Current global users: {online}"));
    }
}
