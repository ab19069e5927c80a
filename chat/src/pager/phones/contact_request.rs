//! The `contact` request, with which people add, test and remove their own phones.
//!
//! ```text
//! bob#12|54|add|ntfy|<password fingerprint>|<key>:<topic>     the key is used if the cluster has none yet
//! bob#12|54|remove|ntfy|<password fingerprint>                and likewise `confirm`
//! bob#12|54|test|ntfy|member                                  counts a test page, before it is sent
//! bob#12|54|tested|push|52                                    subscription 52 has acknowledged a test page
//! ```

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, Hex, Millis, OkLine, Refusal, number, numbers};
use crate::limits::{ACCOUNT_TEST_PAGES_MAX, MEMBER_TEST_PAGES_MAX, OTHER_TEST_PAGES_MAX, PHONE_PAGE_MILLIS};
use crate::pager::notices::Loss;
use crate::storage::Storage;
use crate::types::pager::{Contact, ContactMethod, ContactState, Contacts, PhoneKey, PhoneLedger, ServiceId};
use crate::types::{Name, PasswordFingerprint, Principal, SubscriptionId};

const DAY_MILLIS: u64 = 24 * 60 * 60 * 1_000;

/// The forms of the `contact` request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ContactRequest {
    /// Lists the account's contacts.
    List,
    /// Lists the methods of the people in a room's schedule.
    Reach(Name),
    /// Says whether a room can page now.
    Verdict(Name),
    /// Prints the link to the account's ntfy topic as a QR code.
    Qr,
    /// Creates a random topic.
    AddNtfy,
    /// Stores a user key.
    AddPushover(ServiceId),
    /// Removes a contact.
    Remove(ContactMethod),
    /// Lets a phone show texts and acknowledge again after a change of the password.
    Confirm(ContactMethod),
    /// Sends a test page.
    Test(ContactMethod),
    /// Acknowledges a test page that came by Web Push.
    Tested,
}

/// The change that a `contact` request causes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContactChange {
    /// The method of the contact.
    pub method: ContactMethod,
    /// What happens to it.
    pub action: ContactAction,
}

/// What happens to a contact. An action with a fingerprint is refused if that password has been replaced meanwhile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ContactAction {
    /// It gets this address.
    Add(PasswordFingerprint, PhoneKey, ServiceId),
    /// It is removed.
    Remove(PasswordFingerprint),
    /// It becomes active again.
    Confirm(PasswordFingerprint),
    /// It may get a test page. The outcome has the index of the entry.
    Test {
        /// Whether the account is in one of `oncall.rooms`. Others cannot use up the allowance of those who are.
        is_member: bool,
    },
    /// This subscription has acknowledged a test page.
    Tested(SubscriptionId),
}

impl Rule for ContactChange {
    const KIND: ChangeKind = ChangeKind::Oncall;

    fn read(op: &str, args: &str) -> Option<Self> {
        if op != numbers::CONTACT {
            return None;
        }
        let fields: Vec<&str> = args.split('|').collect();
        let action = match fields[..] {
            ["add", "ntfy" | "pushover", password, secrets] => {
                let (key, address) = secrets.split_once(':')?;
                ContactAction::Add(
                    PasswordFingerprint::parse(password)?,
                    PhoneKey::parse(key)?,
                    ServiceId::parse(address)?,
                )
            }
            ["remove", _, password] => ContactAction::Remove(PasswordFingerprint::parse(password)?),
            ["confirm", _, password] => ContactAction::Confirm(PasswordFingerprint::parse(password)?),
            ["test", _, who @ ("member" | "other")] => ContactAction::Test { is_member: who == "member" },
            ["tested", "push", id] => ContactAction::Tested(SubscriptionId(number::parse(id)?)),
            _ => return None,
        };
        Some(Self { method: ContactMethod::from_token(fields[1])?, action })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let method = self.method;
        write!(out, "{}|", numbers::CONTACT)?;
        match &self.action {
            ContactAction::Add(password, key, address) => {
                write!(out, "add|{method}|{password}|{}:{}", Hex(&key.0), address.as_str())
            }
            ContactAction::Remove(password) => write!(out, "remove|{method}|{password}"),
            ContactAction::Confirm(password) => write!(out, "confirm|{method}|{password}"),
            ContactAction::Test { is_member } => {
                write!(out, "test|{method}|{}", if *is_member { "member" } else { "other" })
            }
            ContactAction::Tested(id) => write!(out, "tested|{method}|{}", id.0),
        }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        if let ContactAction::Add(given, ..) | ContactAction::Remove(given) | ContactAction::Confirm(given) =
            &self.action
        {
            let password = storage.account(&me.name)?.and_then(|account| account.password);
            if PasswordFingerprint::of(password.as_ref()) != *given {
                return Err(Refused(ErrCode::NotLoggedIn));
            }
        }
        let contacts = storage.contacts(me.id)?;
        let contact = contacts.get(self.method);
        let is_allowed = match self.action {
            ContactAction::Confirm(_) => contact.is_some_and(Contact::rings),
            ContactAction::Test { .. } => {
                self.method == ContactMethod::Push
                    || contact.is_some_and(|contact| contact.state == ContactState::Active)
            }
            ContactAction::Add(..) | ContactAction::Remove(_) | ContactAction::Tested(_) => true,
        };
        if is_allowed { Ok(()) } else { Err(Refused(ErrCode::Forbidden)) }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        self.check(storage, entry.quota, me)?;
        let method = self.method;
        let mut contacts = storage.contacts(me.id)?;
        contacts.tests.retain(|(_, time)| time.0.abs_diff(entry.time.0) < PHONE_PAGE_MILLIS);
        let had_phone = contacts.has_phone();
        let state = ContactState::Active;
        let mut outcome = Outcome::Noted;
        match &self.action {
            ContactAction::Add(_, key, address) => {
                if storage.phone_ledger()?.is_none() {
                    storage.set_phone_ledger(&PhoneLedger { key: *key, day: 0, member_tests: 0, other_tests: 0 })?;
                }
                if contacts.get(method).is_none_or(|known| known.address != *address || known.state != state) {
                    contacts.set(Contact {
                        method,
                        version: entry.index,
                        state,
                        tested: None,
                        address: address.clone(),
                    });
                }
            }
            ContactAction::Remove(_) => contacts.list.retain(|contact| contact.method != method),
            ContactAction::Confirm(_) => {
                // The new version keeps a tap from counting that was made before the confirmation.
                if let Some(contact) = contacts.get(method).filter(|contact| contact.state != state) {
                    contacts.set(Contact { version: entry.index, state, ..contact.clone() });
                }
            }
            ContactAction::Test { is_member } => {
                count_test(storage, &mut contacts, method, *is_member, entry.time)?;
                outcome = Outcome::Counted(entry.index);
            }
            ContactAction::Tested(id) => {
                if contacts.tests.iter().all(|(tested, _)| *tested != method) {
                    return Err(Refused(ErrCode::Forbidden));
                }
                let tested = Some((entry.index, entry.time));
                contacts.set(Contact { method, version: id.0, state, tested, address: ServiceId::default() });
            }
        }
        storage.set_contacts(me.id, &contacts)?;
        if had_phone && !contacts.has_phone() {
            entry.report_loss(storage, me.id, Loss::Phone)?;
        }
        Ok(outcome)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let service = self.method.title();
        let text = match (code, &self.action) {
            (ErrCode::Forbidden, ContactAction::Tested(_)) => {
                "no test page was sent in the last hour; send another one".to_owned()
            }
            (ErrCode::Forbidden, ContactAction::Confirm(_)) => {
                format!("you have no {service} phone to confirm; add one")
            }
            (ErrCode::Forbidden, _) => format!("you have no active {service} phone; add or confirm it first"),
            (ErrCode::TooMany, _) => format!(
                "too many test pages; you can send {ACCOUNT_TEST_PAGES_MAX} in an hour, and the cluster also has a daily limit"
            ),
            _ => return Refusal::of(code),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, _: &Outcome) -> Option<OkLine<'_>> {
        let method = self.method.as_str();
        match &self.action {
            ContactAction::Add(.., topic) if self.method == ContactMethod::Ntfy => {
                Some(OkLine::ContactNtfy { topic: topic.as_str() })
            }
            ContactAction::Add(..) => Some(OkLine::ContactPushover),
            ContactAction::Remove(_) => Some(OkLine::ContactRemove { method }),
            ContactAction::Confirm(_) => Some(OkLine::ContactConfirm { method }),
            ContactAction::Tested(_) => Some(OkLine::ContactTested),
            ContactAction::Test { .. } => None,
        }
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(crate::limits::TICKETS_PER_ACCOUNT_MAX)
    }
}

/// Counts a test page, or refuses it. Tests use up the same quota at the services as real pages do.
fn count_test<S: Storage>(
    storage: &mut S,
    contacts: &mut Contacts,
    method: ContactMethod,
    is_member: bool,
    now: Millis,
) -> OrRefused<(), S> {
    if contacts.tests.len() >= ACCOUNT_TEST_PAGES_MAX {
        return Err(Refused(ErrCode::TooMany));
    }
    contacts.tests.push((method, now));
    let Some(mut ledger) = storage.phone_ledger()?.filter(|_| method != ContactMethod::Push) else { return Ok(()) };
    let day = now.0 / DAY_MILLIS;
    if ledger.day != day {
        ledger = PhoneLedger { day, member_tests: 0, other_tests: 0, ..ledger };
    }
    let (count, max) = if is_member {
        (&mut ledger.member_tests, MEMBER_TEST_PAGES_MAX)
    } else {
        (&mut ledger.other_tests, OTHER_TEST_PAGES_MAX)
    };
    if *count >= max {
        return Err(Refused(ErrCode::TooMany));
    }
    *count += 1;
    Ok(storage.set_phone_ledger(&ledger)?)
}
