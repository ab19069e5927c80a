//! People's phones, their test pages, and the acknowledgements that come from them.

use std::collections::{BTreeMap, BTreeSet};

use chat::pager::PageRecord;
use chat::{AccountId, MessageId, Millis};

use super::calendar::{DAY, HOUR, format_minute, format_time};
use super::replies::Asker;
use super::{Applying, Expected, Loss, Model, NEVER, OrRefused, Timeline, Transition, number};
use crate::oncall::{COMMAND_ROOMS, NTFY_URL};

const PHONES: [&str; 2] = ["ntfy", "pushover"];
const TESTS_IN_AN_HOUR_MAX: usize = 6;
const DAILY_MEMBER_TESTS_MAX: u64 = 60;
const DAILY_OTHER_TESTS_MAX: u64 = 20;

#[derive(Clone, Debug)]
struct Contact {
    /// The id since which its pages can be acknowledged, or that of the tested subscription.
    version: u64,
    state: &'static str,
    /// The id as of which a tap has proven it, and the time of that tap.
    tested: Option<(u64, u64)>,
    address: String,
}

#[derive(Default)]
pub struct Contacts {
    /// The contacts, by account and method.
    all: BTreeMap<(u64, String), Timeline<Option<Contact>>>,
    /// The method and the time of each account's recent test pages.
    tests: BTreeMap<u64, Vec<(String, u64)>>,
    /// The id of the entry that last asked each account for a test.
    asked: BTreeMap<u64, u64>,
    /// A day, and its test pages for other accounts and for members of listed rooms.
    daily_tests: (u64, [u64; 2]),
    /// The accounts that have added each address. A terminal can type a key while it is logged in to another account than it expects.
    pub owners: BTreeMap<String, BTreeSet<u64>>,
    /// Each `ringing` entry, as its page and its receipt.
    pub ringing: Vec<(PhonePage, String)>,
    /// Those that were taken from `ringing`, because the time of a later entry was past their hour.
    pub expired: Vec<(PhonePage, String)>,
    /// The page of each `acknowledged` entry.
    pub taps: Vec<PhonePage>,
    /// Those that have been used up.
    used_taps: Vec<PhonePage>,
    /// The incidents of the large pages that the log has recorded, by their digests.
    large_pages: BTreeMap<u64, Vec<u64>>,
}

/// A page as tokens and the log name it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PhonePage {
    pub account: u64,
    method: String,
    contact: u64,
    /// The room, or 0 for a test page.
    room: u64,
    as_of: u64,
    expires: u64,
    pub incidents: Vec<u64>,
}

impl Contacts {
    pub fn parse_page(&self, word: &str) -> PhonePage {
        let (word, digest) = word.split_once('=').unwrap_or((word, ""));
        let fields: Vec<&str> = word.split('.').collect();
        let [account, contact, room, as_of, expires] = [0, 2, 3, 4, 5].map(|at| number(fields[at]));
        let incidents = match digest {
            "" => fields[6..].iter().map(|id| number(id)).collect(),
            _ => self.large_pages.get(&number(digest)).cloned().unwrap_or_default(),
        };
        PhonePage { account, method: fields[1].to_owned(), contact, room, as_of, expires, incidents }
    }
}

impl Model {
    fn contact(&self, account: u64, method: &str, at: u64) -> Option<Contact> {
        self.contacts.all.get(&(account, method.to_owned()))?.at(at)
    }

    fn set_contact(&mut self, entry: Applying, account: u64, method: &str, contact: Option<Contact>) {
        *self.contacts.all.entry((account, method.to_owned())).or_default().change(entry.id) = contact;
    }

    fn phone(&self, account: u64, method: &str) -> Option<Contact> {
        self.contact(account, method, NEVER).filter(|contact| contact.state != "disabled" && method != "push")
    }

    /// Returns whether the account has had the same phone at a service since an id.
    pub fn has_phone_since(&self, account: u64, method: &str, since: u64) -> bool {
        !self.is_deleted(account) && self.phone(account, method).is_some_and(|phone| phone.version <= since)
    }

    fn has_phone(&self, account: u64) -> bool {
        PHONES.iter().any(|method| self.phone(account, method).is_some())
    }

    pub(super) fn is_reached_by(&self, account: u64, way: &str) -> bool {
        match way {
            "command" => true,
            "push" => self.tickets.is_subscribed_since(account, NEVER),
            method => self.phone(account, method).is_some(),
        }
    }

    fn change_phones(&mut self, entry: Applying, account: u64, change: impl Fn(Contact) -> Contact) {
        for method in PHONES {
            if let Some(phone) = self.phone(account, method) {
                self.set_contact(entry, account, method, Some(change(phone)));
            }
        }
    }

    pub(super) fn unconfirm_phones(&mut self, entry: Applying, account: u64) {
        self.change_phones(entry, account, |phone| Contact { state: "unconfirmed", ..phone });
    }

    pub(super) fn disable_phones(&mut self, entry: Applying, account: u64) {
        if self.has_phone(account) {
            self.change_phones(entry, account, |phone| Contact {
                state: "disabled",
                tested: None,
                address: String::new(),
                ..phone
            });
            self.report_loss(entry, account, Loss::PhonesByReset);
            self.count("disabled_phones");
        }
    }

    /// Ends a suspension. A page from before then cannot be acknowledged any more.
    pub(super) fn resume(&mut self, entry: Applying, account: u64) {
        if self.rooms.is_suspended(account) {
            self.rooms.resume(entry.id, account);
            self.change_phones(entry, account, |phone| Contact { version: entry.id, ..phone });
        }
    }

    pub(super) fn contact_request(&mut self, entry: Applying, me: u64, args: &str) -> OrRefused<Expected> {
        let fields: Vec<&str> = args.split('|').collect();
        let method = fields[1];
        let had_phone = self.has_phone(me);
        let known = self.phone(me, method);
        let active = known.clone().filter(|phone| phone.state == "active");
        let new = Contact { version: entry.id, state: "active", tested: None, address: String::new() };
        let mut tests = self.contacts.tests.get(&me).cloned().unwrap_or_default();
        tests.retain(|(_, time)| time.abs_diff(entry.time) < HOUR);
        let contact = match fields[0] {
            "add" => {
                let address = fields[3].split_once(':').expect("a key and an address").1.to_owned();
                self.contacts.owners.entry(address.clone()).or_default().insert(me);
                active.filter(|phone| phone.address == address).or(Some(Contact { address, ..new }))
            }
            "remove" => None,
            "confirm" => active.or(Some(Contact { version: entry.id, state: "active", ..known.ok_or("FORBIDDEN")? })),
            "tested" if tests.iter().any(|(tested, _)| tested == method) => {
                Some(Contact { version: number(fields[2]), tested: Some((entry.id, entry.time)), ..new })
            }
            "test" if active.is_some() || method == "push" => {
                if tests.len() >= TESTS_IN_AN_HOUR_MAX
                    || method != "push" && !self.take_daily_test(entry, fields[2] == "member")
                {
                    return Err("TOO_MANY");
                }
                tests.push((method.to_owned(), entry.time));
                self.contact(me, method, NEVER)
            }
            _ => return Err("FORBIDDEN"),
        };
        self.contacts.tests.insert(me, tests);
        self.set_contact(entry, me, method, contact);
        if had_phone && !self.has_phone(me) {
            self.report_loss(entry, me, Loss::Phone);
        }
        Ok(if fields[0] == "test" { Expected::Counted(entry.id) } else { Expected::Noted })
    }

    /// Applies a leader's `account|version|[shift]`.
    pub(super) fn ask_for_test(&mut self, entry: Applying, room: u64, fields: &[&str]) {
        let account = number(fields[0]);
        let is_available = self.rooms.available_throughout(room, entry.id, entry.id + 1).contains(&account);
        if !is_available || self.contacts.asked.get(&account).copied().unwrap_or(0) != number(fields[1]) {
            return;
        }
        self.contacts.asked.insert(account, entry.id);
        let from = fields[2].parse().map_or_default(|from| format!(" from {}", format_minute(from)));
        let text = format!(
            "You are on call in {}{from}, and your phone has had no tap for 30 days. Please test it: /#/phone in the web client, or \
             /phone in the terminal.",
            self.rooms.name(room)
        );
        self.tell_person(account, text);
    }

    fn take_daily_test(&mut self, entry: Applying, is_member: bool) -> bool {
        if self.contacts.daily_tests.0 != entry.time / DAY {
            self.contacts.daily_tests = (entry.time / DAY, [0; 2]);
        }
        let count = &mut self.contacts.daily_tests.1[usize::from(is_member)];
        *count += 1;
        *count <= if is_member { DAILY_MEMBER_TESTS_MAX } else { DAILY_OTHER_TESTS_MAX }
    }

    pub(super) fn phone_entry(&mut self, entry: Applying, args: &str) -> OrRefused<Expected> {
        let fields: Vec<&str> = args.split('|').collect();
        // All worlds keep their ntfy server.
        if fields[0] == "server" {
            return Ok(Expected::Noted);
        }
        if let ["covers", room, _, ids] = fields[..] {
            let ids = Vec::from_iter(ids.split(',').map(number));
            let record = PageRecord::of_incidents(
                AccountId(number(room)),
                ids.iter().copied().map(MessageId).collect(),
                Millis(0),
            );
            self.contacts.large_pages.insert(record.digest, ids);
            return Ok(Expected::Noted);
        }
        let page = self.contacts.parse_page(fields[1]);
        if fields[0] == "acknowledged" {
            return self.apply_tap(entry, &page);
        }
        let Contacts { ringing, expired, .. } = &mut self.contacts;
        expired.extend(ringing.extract_if(.., |(page, _)| page.expires <= entry.time));
        if fields[0] == "ringing" {
            ringing.push((page, fields[3].to_owned()));
        }
        Ok(Expected::Noted)
    }

    fn apply_tap(&mut self, entry: Applying, page: &PhonePage) -> OrRefused<Expected> {
        self.contacts.taps.push(page.clone());
        let incidents = self.awaiting_tap(page).filter(|_| entry.time < page.expires).ok_or("FORBIDDEN")?;
        self.paging.transitions.push(Transition::Tap { page: page.clone(), acknowledged: incidents.clone() });
        let phone = self.phone(page.account, &page.method).expect("it may acknowledge");
        if page.room == 0 && phone.tested.is_none_or(|(id, _)| id < page.as_of) {
            self.set_contact(
                entry,
                page.account,
                &page.method,
                Some(Contact { tested: Some((entry.id, entry.time)), ..phone }),
            );
            self.count("tested_phones");
            return Ok(Expected::Counted(1));
        }
        let proven = page.as_of.max(phone.version);
        if phone.tested.is_none_or(|(id, _)| id < proven) {
            self.set_contact(
                entry,
                page.account,
                &page.method,
                Some(Contact { tested: Some((proven, entry.time)), ..phone }),
            );
        }
        let is_unused = !self.contacts.used_taps.contains(page);
        if is_unused {
            self.contacts.used_taps.push(page.clone());
            page.incidents.iter().for_each(|id| self.answer_late(entry, page.account, *id));
        }
        for id in &incidents {
            self.acknowledge(entry, page.account, *id, None, page.as_of);
        }
        if !is_unused || page.room == 0 {
            return Ok(Expected::Counted(incidents.len() as u64));
        }
        let pages =
            self.paging.unresolved(page.room).filter(|one| one.acknowledgement.is_none() || one.group.is_pending);
        let paging = Vec::from_iter(pages.map(|one| one.id).filter(|id| page.incidents.contains(id)));
        Ok(Expected::Tapped(incidents.iter().filter(|id| !paging.contains(id)).count() as u64, paging.len() as u64))
    }

    /// Returns the incidents that a tap on the page would acknowledge now, or `None` if its phone may not acknowledge.
    pub fn awaiting_tap(&self, page: &PhonePage) -> Option<Vec<u64>> {
        self.phone(page.account, &page.method)
            .filter(|phone| phone.state == "active" && phone.version == page.contact)?;
        let is_member = page.room == 0 || self.rooms.member_ids(page.room).any(|member| member == page.account);
        let awaits = |id: &u64| {
            !self.was_answered_since(*id, page.as_of)
                && !self.contacts.used_taps.contains(page)
                && self.paging.incidents[id].named.is_none_or(|named| named == page.account)
        };
        (is_member && !self.is_deleted(page.account) && !self.rooms.is_suspended(page.account))
            .then(|| page.incidents.iter().copied().filter(awaits).collect())
    }

    /// Returns whether an incident is resolved or acknowledged, or has been acknowledged since an id.
    pub fn was_answered_since(&self, id: u64, since: u64) -> bool {
        self.paging
            .incident(id)
            .is_none_or(|one| one.resolved != NEVER || one.acknowledgement.is_some() || one.last_acknowledged > since)
    }

    /// Returns an account's contacts, which include Web Push while it has a subscription.
    fn contacts_at(&self, account: u64, now: u64) -> Vec<(&'static str, Contact)> {
        let mut all =
            Vec::from_iter(PHONES.into_iter().filter_map(|method| Some((method, self.contact(account, method, now)?))));
        let subscriptions = self.tickets.subscriptions_at(account, now);
        if !subscriptions.is_empty() {
            let tested = self.contact(account, "push", now).filter(|one| subscriptions.contains(&one.version));
            all.push((
                "push",
                tested.unwrap_or(Contact { version: 0, state: "active", tested: None, address: String::new() }),
            ));
        }
        if self.rooms.was_suspended(account, now..now + 1) { Vec::new() } else { all }
    }

    pub(super) fn list_contacts(&self, asker: &Asker, now: u64) -> Vec<String> {
        let mut lines = Vec::new();
        if asker.channels.contains(&"ntfy") {
            lines.extend([format!("service|ntfy|{NTFY_URL}"), "service|pushover|".to_owned()]);
        }
        let contacts = self.contacts_at(asker.account, now);
        for (method, Contact { state, tested, address, .. }) in &contacts {
            let tested = tested.map(|(_, time)| format_time(time)).unwrap_or_default();
            lines.push(format!("contact|{method}|{state}|{tested}|{}", if asker.by_ticket { "" } else { address }));
        }
        lines.push(format!("ok|contact|{}", contacts.len()));
        lines
    }

    pub(super) fn list_devices(&self, account: u64, now: u64) -> Vec<String> {
        let mut lines = Vec::from_iter(self.tickets.ids_at(account, now).iter().map(|id| format!("device|{id}|*|*|*")));
        for (method, contact) in self.contacts_at(account, now) {
            if PHONES.contains(&method) && contact.state != "disabled" {
                lines.push(format!("device|{method}|*|+|+"));
            }
        }
        if let Some(((_, created), true)) = self.paging.calendar_keys.range((account, 0)..=(account, now)).next_back() {
            let password =
                |at| self.accounts[&account].passwords.iter().rfind(|(since, _)| *since <= at).map(|(_, tag)| tag);
            lines.extend((password(*created) == password(now)).then(|| "device|calendar|*|*|+".to_owned()));
        }
        lines.push(format!("ok|device|{}", lines.len()));
        lines
    }

    pub(super) fn list_reach(&self, asker: &Asker, name: &str, now: u64) -> OrRefused<Vec<String>> {
        let room = self.room_of_member_at(asker.account, name, now)?;
        let is_listed = COMMAND_ROOMS.contains(&name);
        let mut people = self.rooms.available_throughout(room, now, now + 1);
        let roster = self.paging.roster_at(room, now);
        let is_of_target = |account| roster.targets.iter().any(|target| target.available.contains(&account));
        people.retain(|account| roster.accounts().any(|one| one == *account) || is_of_target(*account));
        people.sort_unstable();
        let methods = |contacts: &[(&str, Contact)]| Vec::from_iter(contacts.iter().map(|one| one.0)).join(",");
        let mut lines = Vec::new();
        for account in people {
            let mut contacts = self.contacts_at(account, now);
            contacts.retain(|(method, one)| {
                *method == "push" || is_listed && one.state != "disabled" && asker.channels.contains(method)
            });
            let ringing = methods(&contacts);
            contacts.retain(|(_, one)| one.tested.is_some() && one.state == "active");
            lines.push(format!("reach|{}|{ringing}|{}", self.name_of(account), methods(&contacts)));
            for (method, (_, time)) in contacts.iter().filter_map(|(method, one)| Some((method, one.tested?))) {
                lines.push(format!("reach_tested|{}|{method}|{}", self.name_of(account), format_time(time)));
            }
        }
        let listing = match (is_listed, asker.channels) {
            (false, _) => "unlisted",
            // A replica without the `oncall` section may not have heard of the rooms.
            (true, []) => "listed/unlisted",
            (true, _) => "listed",
        };
        lines.push(format!("ok|contact|{name}|{listing}|{}", asker.channels.join(",")));
        Ok(lines)
    }
}
